//! The warnings that a run or its start shows.

use rscaler_command::StartJob;
use rscaler_model::{Name, ReleaseConflict, Run, RunId, RunState, SourceKind, StepPart, StepState, When};
use rscaler_state::{State, StepPreview, job_queue, releases};

pub(crate) fn of_run(state: &State, run: &Run) -> Vec<String> {
    let Some(job) = &run.job else { return Vec::new() };
    let mut warnings = of_conflicts(&job.name, &run.conflicts);
    warnings.extend(skipped_rollback(state, run));
    let is_rollback = job.choices.source.as_ref().is_some_and(|source| source.kind != SourceKind::Promotion);
    let cluster = run.scope.cluster.as_ref().filter(|cluster| {
        is_rollback && releases::wanted(state, cluster, &job.name).is_some_and(|wanted| wanted.run <= run.id)
    });
    warnings.extend(cluster.and_then(|cluster| failing_balancer(state, cluster)));
    warnings
}

/// Warns if a load balancer of the cluster can't be updated, because a rollback does not wait for it.
pub(crate) fn failing_balancer(state: &State, cluster: &Name) -> Option<String> {
    state.balancing_failure(cluster)?;
    Some(format!(
        "a load balancer of cluster `{cluster}` can't be updated, so hosts may get requests while a rollback changes them"
    ))
}

/// The warnings for the start of a job that would have these steps.
pub(crate) fn of_start(state: &State, start: &StartJob, steps: &[StepPreview]) -> Vec<String> {
    let Some(job) = state.job(&start.job) else { return Vec::new() };
    let mut warnings = Vec::new();
    // A start for a single host has that host in its scope. This narrows the run, unless a step needs the host.
    let narrows = start.choices.narrows() || start.scope.node.is_some();
    for (position, preview) in steps.iter().enumerate() {
        if preview.is_skipped && narrows && !start.choices.skips(&preview.action) {
            let what = preview.action.summary();
            warnings.push(super::in_step(
                position,
                &format!("`{what}` is skipped, because the start leaves out all hosts of its target"),
            ));
        }
    }
    let is_rollback =
        start.choices.source.as_ref().is_some_and(|source| source.kind != SourceKind::Promotion);
    if job.is_release && !job.pins_files && !is_rollback {
        for (kind, name) in releases::too_large_to_record(state, steps) {
            warnings.push(format!(
                "the release is too large to record {kind} `{name}`, so new hosts and rollbacks can get it only until that {kind} changes"
            ));
        }
    }
    warnings.extend(of_conflicts(&start.job, &job_queue::open_runs(state, start).conflicts));
    warnings
}

pub(crate) fn of_retry(state: &State, id: RunId) -> Vec<String> {
    let Some((run, job)) = state.run(id).zip(state.job_of(id)) else { return Vec::new() };
    of_conflicts(&job.name, &job_queue::conflicts_of(state, run))
}

fn of_conflicts(job: &Name, conflicts: &[ReleaseConflict]) -> Vec<String> {
    let warnings = conflicts.iter().map(|conflict| match conflict {
        // Only peers of an earlier release let this happen.
        ReleaseConflict::Overlap(run, other) => format!("run {run} of job `{other}` has released to the cluster at the same time"),
        ReleaseConflict::Order(other) => format!(
            "after this run, new hosts of the cluster get the release of job `{other}` before that of `{job}`: \
             that is right if both install the same application, but if job `{other}` builds on it, give that job `after: {job}`"
        ),
    });
    warnings.collect()
}

/// Warns if a release failed only in sending its final message, and a step with `when: failed` was skipped. Such a failure does not undo
/// the release, but the step may have been meant to clean up.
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
