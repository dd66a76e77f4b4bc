//! Decides which failures neither stop nor undo a release.

use rscaler_model::{Name, OnFailure, Run, RunStep, SourceKind, When};

use crate::State;
use crate::balancing::drains::was_absent;

/// The search for a host that answers examines at most this many hosts.
pub(super) const WITNESSES_MAX: usize = 256;

pub(super) fn has_begun(state: &State, run: &Run) -> bool {
    run.steps.iter().any(|step| step.has_tasks() && state.is_step_for_members(step))
}

/// Whether a host is silent while another one answers. If none does, the fault is probably not the host's.
pub(super) fn is_silent_alone(state: &State, cluster: &Name, host: &Name) -> bool {
    let mut others = state.nodes_of(cluster).take(WITNESSES_MAX);
    state.reachability(host).is_silent()
        && others.any(|other| {
            state.reachability(other).is_reached() && state.is_set_up(other) && state.cordon(other).is_none()
        })
}

/// Records which hosts were already out of service. It is called before a step drains its hosts.
pub(super) fn note_absent_hosts(state: &mut State, run: &Run, step: &RunStep) {
    let Some(cluster) = state.cluster_released_by(run) else { return };
    if !step.when.is_forward() || !state.is_step_for_members(step) {
        return;
    }
    let batch = run.rollout.as_ref().map_or(&[][..], |rollout| &rollout.batch);
    for host in batch {
        if was_absent(state, run.id, host) && state.is_in_service(host) {
            state.balancing.change_host(host, |row| row.absent_before = None);
        }
    }
    if has_begun(state, run) || batch.iter().any(|host| state.is_drained_by_job(host)) {
        return;
    }
    let members = state.members_of(cluster);
    if members.is_empty() {
        return;
    }
    // If only one member is left, stranded hosts count as canaries and not as absent. Each bad release strands one more host, and a version
    // that fails on them again must not reach the last host that serves.
    let source = run.job.as_ref().and_then(|job| job.choices.source.as_ref());
    let guards_last_member =
        members.len() == 1 && source.is_none_or(|source| source.kind == SourceKind::Promotion);
    let absent = state.nodes_of(cluster).filter(|host| {
        let is_canary =
            guards_last_member && state.balancing.host(host).stranding.is_some() && !state.is_out(host);
        !is_canary
            && !members.contains(host)
            && state.is_set_up(host)
            && state.turn_of(host).is_none_or(|holder| holder == run.id)
    });
    for host in Vec::from_iter(absent.cloned()) {
        state.balancing.change_host(&host, |row| row.absent_before = Some(run.id));
    }
}

/// Whether a release counts although it has failed on a host, which then catches up. A host that has failed a check or a `verify` would
/// catch up without them, so that is not tolerated.
pub(super) fn is_failure_tolerated(state: &State, run: &Run, host: &Name) -> bool {
    let has_failed =
        run.rollout.as_ref().and_then(|rollout| rollout.hosts.get(host)).map(|host| host.has_failed);
    let mut failed =
        run.steps.iter().filter(|step| step.past.failed > 0).filter_map(|step| state.plan(&step.plan));
    has_failed == Some(true)
        && failed.clone().next().is_some()
        && failed.all(|action| action.kind.works_on_nodes())
}

/// Whether a step only sends a message, after all the work of a release.
pub(super) fn is_closing_message(state: &State, run: &Run, step: &RunStep) -> bool {
    let mut later = run.steps.iter().skip_while(|other| !std::ptr::eq(*other, step));
    is_message(state, step)
        && state.cluster_released_by(run).is_some()
        && run.rollout.as_ref().is_none_or(|rollout| rollout.is_over)
        && !later.any(|other| other.when.is_forward() && is_work_after(state, step, other))
}

/// Whether a `later` step counts as work of the release, if the step that sends a `message` fails.
fn is_work_after(state: &State, message: &RunStep, later: &RunStep) -> bool {
    // If the failure skips a step, such as one that removes a maintenance page, the steps with `when: failed` may have to do its work
    // instead.
    state.is_step_for_members(later)
        || message.on_failure == OnFailure::Stop
            && state.plan(&later.plan).is_some_and(|action| action.kind.works_on_nodes())
}

pub(super) fn is_message(state: &State, step: &RunStep) -> bool {
    state.plan(&step.plan).is_some_and(|action| action.kind.content().is_message())
}

/// Returns the steps that must succeed for a host to have the release: all except the optional steps after the last required step that
/// works on hosts.
pub(super) fn required_steps<'a>(
    state: &State,
    steps: impl Iterator<Item = &'a RunStep>,
) -> Vec<&'a RunStep> {
    let steps: Vec<&RunStep> = steps.filter(|step| step.when == When::Succeeded).collect();
    let last_work = steps.iter().rposition(|step| {
        step.on_failure == OnFailure::Stop
            && state.plan(&step.plan).is_some_and(|action| action.kind.works_on_nodes())
    });
    let (earlier, later) = steps.split_at(last_work.unwrap_or(steps.len()));
    earlier.iter().chain(later.iter().filter(|step| step.on_failure == OnFailure::Stop)).copied().collect()
}
