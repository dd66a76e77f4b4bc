//! A run that only waits changes no host. So it neither keeps hosts from catching up nor delays a rollback.

use rscaler_model::holds::StepWait;
use rscaler_model::{HostState, Name, Run, RunId, RunStep, SourceKind, StepPart};

use crate::State;
use crate::clusters::is_serving;
use crate::release_source::kind_of;
use crate::runs::waiting::only_waits;

/// The release for which a new machine waits. It waits for none while a batch has left no host serving: the release may then wait for a
/// host that is overloaded, and recovers only with that very machine.
pub(super) fn release_at_work(state: &State, cluster: &Name) -> Option<RunId> {
    let run = first_at_work(state, cluster)?;
    (!state.has_batch_in(cluster) || state.nodes_of(cluster).any(|host| is_serving(state, host)))
        .then_some(run)
}

/// A paused release does not count, because it may take hours, even if its last task still runs. Nor does a release that can't drain the
/// last serving host.
pub(super) fn first_at_work(state: &State, cluster: &Name) -> Option<RunId> {
    state.open_releases(cluster).find(|run| is_at_work(state, run)).map(|run| run.id)
}

fn is_at_work(state: &State, run: &Run) -> bool {
    let needs_host = matches!(state.step_wait(run.id), Some(StepWait::LastServingHost(_)));
    !run.is_paused && !needs_host && !only_waits(state, run)
}

/// Returns whether a run has begun its work on a host. In a rollout, a batch that still awaits its approval does not count.
pub(super) fn is_changing(state: &State, run: &Run, host: &Name) -> bool {
    let Some(rollout) = &run.rollout else { return state.has_worked_on(run, run.steps.len() as u32, host) };
    let Some(progress) = rollout.hosts.get(host) else { return false };
    let mut batch_steps = run.steps.iter().filter(|step| step.part != StepPart::Once);
    progress.changed.is_some()
        || progress.state == HostState::Running && batch_steps.any(|step| step.tasks.count > 0)
}

/// Whether a host that is set up must not catch up now, because it could lose what an open release gives it.
pub(super) fn is_busy_with_release(state: &State, cluster: &Name, host: &Name) -> bool {
    state.is_set_up(host)
        && state
            .open_releases(cluster)
            .any(|run| !only_waits(state, run) || is_changing(state, run, host) && !is_left_out(run, host))
}

fn is_left_out(run: &Run, host: &Name) -> bool {
    run.left_out.iter().any(|left_out| left_out.node == *host)
}

/// Returns whether a run waits for the `other` run. `is_ahead` says whether `other` is earlier in the queue. A rollback overtakes the
/// releases of other jobs that are only waiting, and those then wait for the rollback.
pub(crate) fn waits_for_run(state: &State, run: &Run, other: &Run, is_ahead: bool) -> bool {
    let is_same_job = run.job.as_ref().map(|job| &job.name) == other.job.as_ref().map(|job| &job.name);
    if is_same_job || run.scope.cluster != other.scope.cluster {
        is_ahead
    } else if is_ahead {
        !is_requested_rollback(run) || !only_waits(state, other)
    } else {
        let is_queued = matches!(state.step_wait(other.id), Some(StepWait::EarlierRun(_)));
        let goes_first =
            is_queued && !run.steps.iter().any(RunStep::has_tasks) && !is_requested_rollback(run);
        is_requested_rollback(other) && other.id > run.id && (goes_first || !only_waits(state, other))
    }
}

/// Whether a run is a rollback that a person has requested, and not an automatic one.
fn is_requested_rollback(run: &Run) -> bool {
    kind_of(run) == Some(SourceKind::Rollback)
}
