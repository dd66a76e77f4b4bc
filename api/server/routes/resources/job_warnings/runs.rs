//! The warnings that a run shows.

use rscaler_model::{Cause, Name, ReleaseConflict, Run, RunId, RunState, StepPart, StepState, When};
use rscaler_state::{State, job_queue};

pub(crate) fn of_run(state: &State, run: &Run) -> Vec<String> {
    let Some(job) = &run.job else { return super::automatic::of_run_without_job(state, run) };
    let mut warnings = Vec::new();
    // A person has got these at the start, and a host that catches up takes only some of the steps.
    if !matches!(run.cause, Cause::Person(_) | Cause::Scaling { .. }) {
        warnings = super::placement::of_steps(state, run).unwrap_or_default();
    }
    warnings.extend(of_conflicts(&job.name, &run.conflicts));
    warnings.extend(skipped_rollback(state, run));
    warnings
}

pub(crate) fn of_retry(state: &State, id: RunId) -> Vec<String> {
    let Some((run, job)) = state.run(id).zip(state.job_of(id)) else { return Vec::new() };
    of_conflicts(&job.name, &job_queue::conflicts_of(state, run))
}

pub(super) fn of_conflicts(job: &Name, conflicts: &[ReleaseConflict]) -> Vec<String> {
    let warnings = conflicts.iter().map(|conflict| match conflict {
        ReleaseConflict::Overlap(run, other) => format!(
            "run {run} of job `{other}` releases to the cluster at the same time, and may overwrite this release on some hosts: \
             cancel it, or give the jobs `overlap: queue-by-cluster`"
        ),
        ReleaseConflict::Order(other) => format!(
            "after this run, new hosts of the cluster get the release of job `{other}` before that of `{job}`: \
             that is right if both install the same application, but if `{other}` builds on it, give that job `after: {job}`"
        ),
    });
    warnings.collect()
}

/// A lost closing message undoes no release. But a step with `when: failed` may have been meant to clean up.
fn skipped_rollback(state: &State, run: &Run) -> Option<String> {
    if run.state != RunState::Failed || state.cluster_released_by(run).is_none() {
        return None;
    }
    let failed = run.steps.iter().position(|step| step.overall_state() == StepState::Failed)?;
    let step = &run.steps[failed];
    if !step.has_tasks() || !state.plan(&step.plan)?.kind.content().is_message() {
        return None;
    }
    let skipped = run.steps[failed..].iter().position(|step| {
        step.when == When::Failed && step.part == StepPart::Once && step.state == StepState::Skipped
    })?;
    Some(format!(
        "step {} has not run, because a lost closing message undoes no release: if it cleans up, give it `when: always`",
        failed + skipped + 1
    ))
}
