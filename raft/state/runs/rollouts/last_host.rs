//! The planner does not let a job drain the last serving host of a cluster. These rules keep a run from waiting for a drain that will
//! not happen.

use rscaler_command::Attachment;
use rscaler_model::health::Verdict;
use rscaler_model::holds::{NotBack, StepWait};
use rscaler_model::{Name, Run, RunStep, Timestamp};

use crate::State;
use crate::balancing::balancers::{has_failing_balancer, waits_only_for_failing};
use crate::balancing::verdict;
use crate::release_source::is_rollback;
use crate::target_groups::{is_rejected, serves};

/// Chooses up to `size` of the `waiting` hosts, so that their cluster keeps a host that serves.
pub(in crate::runs) fn batch_to_drain(
    state: &State,
    mut waiting: Vec<Name>,
    size: usize,
    is_canary: bool,
    cost: fn(&State, &Name) -> (bool, Timestamp),
) -> Vec<Name> {
    // Hosts that do not serve come first: draining them costs no capacity, and they may serve again afterwards. For a canary batch,
    // serving hosts come first, because the others would prove nothing.
    waiting.sort_by_cached_key(|host| {
        let is_serving = is_serving(state, host);
        let is_read = is_serving || !verdict::has_failing_reading(state, host);
        (is_unreachable(state, host), is_serving != is_canary, cost(state, host), is_read)
    });
    let later = waiting.split_off(size.min(waiting.len()));
    let mut batch = waiting;
    let Some(last) = batch.iter().rposition(|host| is_serving(state, host)) else { return batch };
    let Some(cluster) = state.node(&batch[last]).map(|node| &node.cluster) else { return batch };
    if state.nodes_of(cluster).any(|host| is_serving(state, host) && !batch.contains(host)) {
        return batch;
    }
    if batch.len() > 1 {
        batch.remove(last);
    } else if let Some(other) = later.first().filter(|host| !is_unreachable(state, host)) {
        batch[last] = other.clone();
    }
    batch
}

/// Orders hosts by what their drain costs: those without requests, and then those that have failed for longest. A later failure may only
/// be an overload.
pub(in crate::runs) fn cost_of_drain(state: &State, host: &Name) -> (bool, Timestamp) {
    (verdict::is_member(state, host), state.application(host).failing_since.unwrap_or(Timestamp(i64::MAX)))
}

/// Whether a host is in service, and shows no fault.
pub fn is_serving(state: &State, host: &Name) -> bool {
    serves(state, host) && !is_rejected(state, host) && verdict::of(state, host) != Verdict::Suspect
}

/// Whether a host in service does not answer, or is being stopped by AWS. Such a host is drained last, because its failure may end the
/// run.
fn is_unreachable(state: &State, host: &Name) -> bool {
    let is_silent = verdict::has_failing_reading(state, host) && state.reachability(host).is_silent();
    state.is_in_service(host) && (is_silent || *state.attachment(host) == Attachment::Withheld(None))
}

/// Why a drained host may still get requests. At earlier feature levels, a drained host is never a member.
pub(super) fn wait_for(state: &State, host: &Name) -> StepWait {
    let is_member = verdict::is_kept(state, host)
        && state.node(host).is_some_and(|node| state.members_of(&node.cluster).contains(host));
    if is_member { StepWait::LastServingHost(host.clone()) } else { StepWait::HostListed(host.clone()) }
}

/// Whether a step starts without waiting for a host to drain. Only rollbacks and cleanup steps do: if the wait has timed out, if the
/// planner keeps the host in service, or if only a failing load balancer still lists it.
pub(in crate::runs) fn skips_drain(
    state: &State,
    run: &Run,
    step: &RunStep,
    host: &Name,
    is_late: bool,
) -> bool {
    let is_urgent = !step.when.is_forward() || is_rollback(run);
    is_urgent && (is_late || verdict::is_kept(state, host) || waits_only_for_failing(state, host))
}

/// Returns why a batch waits for one of its hosts to serve again. A rollback does not wait for a balancer that is down.
pub(in crate::runs) fn awaited_return(state: &State, run: &Run, host: &Name) -> Option<NotBack> {
    let why = state.not_back(host)?;
    let is_excused = why == NotBack::Unlisted && is_rollback(run) && has_failing_balancer(state, host);
    (state.turn_of(host) == Some(run.id) && !is_excused).then_some(why)
}
