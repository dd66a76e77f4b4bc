//! Finds out whether a job, as it is now, could have made an earlier release or run. Only the API asks this, so it is no part of `apply`.

use std::sync::Arc;
use std::time::Duration;

use rscaler_model::{
    Action, Argument, Arguments, Job, JobChoices, Kind, Name, OnExecutorLoss, ReleaseSource, Run,
    ScriptOptions, SourceKind, ValidationErrors, check_job_values, matches_any,
};

use super::steps;
use crate::State;
use crate::planned_step::Planned;
use crate::releases::{self, HistoryEntry, is_for_members};

/// The search for the run that first made a release follows at most this many promotions and rollbacks.
const SOURCES_FOLLOWED_MAX: usize = 64;

/// Why a job can no longer make a release or a run.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum JobEdit {
    /// The job refuses the values, for this reason.
    Values(String),
    /// The job does not allow the ref that the release came from, or that ref is no longer known.
    Reference,
    /// The job has more or fewer steps.
    Steps,
    /// The step with this title, or its action, was edited.
    Step(String),
}

/// How the job has changed since a release that would now be installed with `values`. `None` if the job could make this release today.
///
/// Approvals and the job's batches are left out, because a rollback and a promotion take those from today's job anyway.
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
        // An entry without `steps` has kept only the steps for new hosts, so compare only those.
        present.retain(|step| {
            is_for_members(step.action(), step.target()) && step.action().kind.works_on_nodes()
        });
    }
    if kind != SourceKind::Promotion {
        // A run stores these steps in parts that can't be compared with the job's, and a rollback never repeats them.
        present.retain(|step| !step.action().kind.changes_machines());
        earlier.retain(|step| !step.action().kind.changes_machines());
    }
    if present.len() != earlier.len() {
        return Some(JobEdit::Steps);
    }

    // A parameter that was added to the job since the release does not count as an edit of a step.
    let mut new_defaults = job.values(values);
    new_defaults.retain(|name, _| !values.contains_key(name));
    let both_have_batches = job.pace.is_some() && entry.pace.is_some();
    for (now, then) in present.iter().zip(&earlier) {
        if !is_same_step(now, then, &new_defaults) || both_have_batches && now.step.part != then.step.part {
            return Some(JobEdit::Step(title_of(now)));
        }
    }
    // The actions have parameters of their own, whose patterns may have changed.
    state.check_requested(&present).err().map(|refusal| JobEdit::Values(refusal.message))
}

/// How the stored actions of a job's run have changed since it began. A retry is refused anyway if the job itself has changed.
pub fn edit_of_actions(state: &State, run: &Run) -> Option<JobEdit> {
    let choices = &run.job.as_ref()?.choices;
    for step in run.steps.iter().filter(|step| !step.is_inner) {
        let Some((name, earlier)) = step.action.as_ref().zip(state.plan(&step.plan)) else { continue };
        let edited = JobEdit::Step(name.to_string());
        let Some(present) = state.action(name) else { return Some(edited) };
        let chosen = choices.applied_to(present);
        if !earlier.kind.changes_machines() && work_of(chosen.as_ref().unwrap_or(present)) != work_of(earlier)
        {
            return Some(edited);
        }
        let values = values_of(earlier, &step.with);
        for parameter in &present.parameters {
            if let Some(Argument::Text(value)) = values.get(&parameter.name)
                && let Err(why) = parameter.accept(value)
            {
                return Some(JobEdit::Values(format!("`{}`: {why}", parameter.name)));
            }
        }
    }
    None
}

fn title_of(step: &Planned) -> String {
    rscaler_model::step_title(step.step.action.as_ref(), step.action())
}

/// Whether a step of the current job equals the step of the earlier release. `new_defaults` holds the defaults of parameters that the
/// release had no value for; they are not a difference.
fn is_same_step(present: &Planned, earlier: &Planned, new_defaults: &Arguments) -> bool {
    let has_same_target = match (&present.step.target_template, &earlier.step.target_template) {
        (None, None) => present.target() == earlier.target() || !present.action().kind.content().needs_node(),
        (present, earlier) => present == earlier,
    };
    let earlier_values = values_of(earlier.action(), earlier.arguments());
    let mut present_values = values_of(present.action(), present.arguments());
    present_values
        .retain(|name, value| earlier_values.contains_key(name) || new_defaults.get(name) != Some(value));
    has_same_target
        && present.when() == earlier.when()
        && present.step.on_failure == earlier.step.on_failure
        && work_of(present.action()) == work_of(earlier.action())
        && present_values == earlier_values
}

/// Returns the action without the fields that the comparison ignores. Parameter values are compared separately instead of their
/// declarations, so that a stricter pattern does not invalidate the releases that still match it.
fn work_of(action: &Action) -> Action {
    Action {
        parameters: Vec::new(),
        timeout: Duration::ZERO,
        script: ScriptOptions { is_strict: false, has_default_timeout: false, ..action.script.clone() },
        // Ignore the next two fields, because rscaler itself changes them when it creates a run.
        on_executor_loss: OnExecutorLoss::Fail,
        spread: action.careful_spread().unwrap_or_else(|| action.spread.clone()),
        ..action.clone()
    }
}

/// The values that an action gets, with its defaults.
fn values_of(action: &Action, given: &Arguments) -> Arguments {
    let mut values = given.clone();
    for parameter in &action.parameters {
        if let Some(default) = &parameter.default {
            values.entry(parameter.name.clone()).or_insert_with(|| Argument::Text(default.clone()));
        }
    }
    values
}

/// Whether the release came from its project's own git ref, or from one that the job's `refs` name. A release stores only its commit, so
/// the ref is looked up in the run that first made the release.
fn allows_reference(state: &State, job: &Job, entry: &HistoryEntry) -> bool {
    let Some(commit) = &entry.release.reference else { return true };
    let allowed = job.refs.as_deref().unwrap_or_default();
    if matches_any(allowed, commit) {
        return true;
    }
    let Some(original) = original_of(state, entry) else { return false };
    let Some(start) = state.job_of(original.release.run) else {
        // The run has been deleted. Its ref is still allowed if neither the job nor its projects have changed since the release.
        let mut objects = original.release.needs();
        objects.retain(|(kind, _)| *kind == Kind::Project);
        objects.push((Kind::Job, entry.release.job.clone()));
        return objects.iter().all(|(kind, name)| {
            state.object(*kind, name).is_some_and(|object| object.meta.updated <= original.release.at)
        });
    };
    for (project, used) in state.used_versions(original.release.run) {
        let Some(commit) = &used.version.commit else { continue };
        let reference = start.choices.reference.as_ref().or(commit.reference.as_ref());
        if reference != own_reference(state, &project)
            && !reference.is_some_and(|chosen| matches_any(allowed, chosen))
        {
            return false;
        }
    }
    true
}

/// Returns the project's own Git ref, which a run uses if its start request names none.
fn own_reference<'a>(state: &'a State, project: &Name) -> Option<&'a String> {
    state.project(project)?.git.as_ref()?.reference.as_ref()
}

/// Follows rollbacks and promotions back to the history entry of the run that first made the release. Returns `None` if the history no
/// longer has it.
fn original_of(state: &State, entry: &HistoryEntry) -> Option<Arc<HistoryEntry>> {
    let mut entry = Arc::new(entry.clone());
    for _ in 0..SOURCES_FOLLOWED_MAX {
        let Some(ReleaseSource { cluster, number, .. }) = &entry.source else { return Some(entry) };
        entry = releases::entry(state, cluster, *number)?;
    }
    None
}
