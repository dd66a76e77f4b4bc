//! Finds out whether a job, as it is now, could have made an earlier release. Only the API asks this, so it is no part of `apply`.

use std::sync::Arc;

use rscaler_model::{
    Action, Argument, Arguments, Job, JobChoices, Kind, ReleaseSource, SourceKind, ValidationErrors,
    check_job_values, matches_any,
};

use super::steps;
use crate::State;
use crate::releases::{self, HistoryEntry, is_for_members};
use crate::runs::plans::Planned;

/// The most promotions and rollbacks that are followed back to the run which has made a release.
const SOURCES_FOLLOWED_MAX: usize = 64;

/// Why a job can no longer make a release.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum JobEdit {
    /// The job refuses the release's values, for this reason.
    Values(String),
    /// The job does not allow the ref that the release was started with, or that ref is no longer known.
    Reference,
    /// The job has other steps, or their actions were edited.
    Steps,
}

/// How the job has changed since a release that would now be installed with `values`. `None` if the job could make this release today.
///
/// Approvals and batches are left out, because a rollback and a promotion take those from today's job anyway.
pub fn edit_since(
    state: &State,
    entry: &HistoryEntry,
    kind: SourceKind,
    values: &Arguments,
) -> Option<JobEdit> {
    let name = &entry.release.job;
    let Some(job) = state.job(name) else { return Some(JobEdit::Steps) };
    let mut errors = ValidationErrors::default();
    check_job_values(job, values, &state.results_in(job, |action| state.action(action)), &mut errors);
    if let Some((pointer, detail)) = errors.found.first() {
        return Some(JobEdit::Values(format!("`{}`: {detail}", pointer.trim_start_matches("/with/"))));
    }
    if !allows_reference(state, job, entry) {
        return Some(JobEdit::Reference);
    }

    let Ok(mut present) = state.plan_job(name, values, &JobChoices::default()) else {
        return Some(JobEdit::Steps);
    };
    let mut earlier = Vec::new();
    for step in steps::plan_all(entry) {
        earlier.push(steps::with_values(step, &entry.release.with, values));
    }
    if entry.steps.is_empty() {
        // Such an entry has kept only its steps for new hosts.
        present.retain(|step| {
            is_for_members(step.action(), step.target()) && step.action().kind.works_on_nodes()
        });
    }
    if kind != SourceKind::Promotion {
        // A run stores these steps in parts that can't be compared with the job's, and a rollback never repeats them.
        present.retain(|step| !step.action().kind.changes_machines());
        earlier.retain(|step| !step.action().kind.changes_machines());
    }
    if present.len() != earlier.len()
        || !present.iter().zip(&earlier).all(|(now, then)| is_same_step(now, then))
    {
        return Some(JobEdit::Steps);
    }
    // The actions have parameters of their own, whose patterns may have changed.
    state.check_requested(&present).err().map(|refusal| JobEdit::Values(refusal.message))
}

fn is_same_step(present: &Planned, earlier: &Planned) -> bool {
    let has_same_target = match (&present.step.target_template, &earlier.step.target_template) {
        (None, None) => present.target() == earlier.target() || !present.action().kind.content().needs_node(),
        (present, earlier) => present == earlier,
    };
    has_same_target
        && present.when() == earlier.when()
        && present.step.on_failure == earlier.step.on_failure
        && work_of(present) == work_of(earlier)
        && values_of(present) == values_of(earlier)
}

/// What a step does. Its values are compared instead of its parameters, so that a narrower pattern keeps the releases that match it.
fn work_of(step: &Planned) -> Action {
    let action = step.action();
    Action {
        parameters: Vec::new(),
        timeout: Default::default(),
        spread: action.careful_spread().unwrap_or_else(|| action.spread.clone()),
        ..Action::clone(action)
    }
}

/// The values that a step gets, with the defaults of its action.
fn values_of(step: &Planned) -> Arguments {
    let mut values = step.arguments().clone();
    for parameter in &step.action().parameters {
        if let Some(default) = &parameter.default {
            values.entry(parameter.name.clone()).or_insert_with(|| Argument::Text(default.clone()));
        }
    }
    values
}

/// A release stores its commit, but only its first run knows the ref that led to that commit.
fn allows_reference(state: &State, job: &Job, entry: &HistoryEntry) -> bool {
    let Some((allowed, commit)) = job.refs.as_ref().zip(entry.release.reference.as_ref()) else {
        return true;
    };
    if matches_any(allowed, commit) {
        return true;
    }
    let Some(original) = original_of(state, entry) else { return false };
    match state.job_of(original.release.run) {
        Some(start) => start.choices.reference.as_ref().is_none_or(|chosen| matches_any(allowed, chosen)),
        None => state
            .object(Kind::Job, &entry.release.job)
            .is_some_and(|job| job.meta.updated <= original.release.at),
    }
}

/// The entry of the ordinary run that an entry goes back to. `None` if the history has lost it.
fn original_of(state: &State, entry: &HistoryEntry) -> Option<Arc<HistoryEntry>> {
    let mut entry = Arc::new(entry.clone());
    for _ in 0..SOURCES_FOLLOWED_MAX {
        let Some(ReleaseSource { cluster, number, .. }) = &entry.source else { return Some(entry) };
        entry = releases::entry(state, cluster, *number)?;
    }
    None
}
