//! Finds out whether a job, as it is now, could have made an earlier release. Only the API asks this, so it is no part of `apply`.

use std::time::Duration;

use rscaler_model::{
    Action, Arguments, JobChoices, OnExecutorLoss, ScriptOptions, SourceKind, ValidationErrors,
    check_job_values,
};

use super::steps;
use crate::State;
use crate::planned_step::Planned;
use crate::releases::{HistoryEntry, is_for_members};

/// Why a job can no longer make a release or a run.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum JobEdit {
    /// The job refuses the values, for this reason.
    Values(String),
    /// The job has more or fewer steps.
    Steps,
    /// The step with this title, or its action, was edited.
    Step(String),
}

/// How the job has changed since a release that would now be installed with `values`. `None` if its steps could make this release today.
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

    let Ok(mut present) = state.plan_job(name, values, &JobChoices::default()) else {
        return Some(JobEdit::Steps);
    };
    let mut earlier = Vec::new();
    for step in steps::plan_all(state, entry) {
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
    let earlier_values = earlier.action().values(earlier.arguments());
    let mut present_values = present.action().values(present.arguments());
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
pub fn work_of(action: &Action) -> Action {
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
