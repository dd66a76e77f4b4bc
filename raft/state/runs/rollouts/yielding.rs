//! Runs that drain hosts take turns in a cluster. However, a run that is only waiting in the middle of a batch (for an approval, for
//! example) does not block a release. The release then runs on the hosts that still serve, and leaves out the drained ones.

use rscaler_model::{LeftOut, MachineStage, Name, Run, RunId};

use crate::State;
use crate::runs::versioned;
use crate::runs::waiting::only_waits;

/// Returns the other run that a new batch has to wait for, and the host that this run holds.
pub(in crate::runs) fn conflict_before_batch(
    state: &State,
    run: &Run,
    batch: &[Name],
) -> Option<(RunId, Name)> {
    if state.cluster_released_by(run).is_some() {
        return conflicting_batch_member(state, run, batch);
    }
    state.batch_members_beside(batch).next().map(|(other, host)| (other, host.clone()))
}

/// Claims the batch's hosts again before each step, because a release may have taken them in the meantime. If the step has to wait,
/// returns the other run and the host that it holds.
pub(in crate::runs) fn rejoin_batch(state: &mut State, run: &Run, hosts: &[Name]) -> Option<(RunId, Name)> {
    // Steps that clean up must not wait.
    let is_stopped =
        run.cancel_requested || run.rollout.as_ref().is_some_and(|rollout| rollout.stop.is_some());
    if !is_stopped && let Some(turn) = conflicting_batch_member(state, run, hosts) {
        return Some(turn);
    }
    for host in hosts {
        if state.turn_of(host) != Some(run.id) && !state.is_drained_by_job(host) && state.node(host).is_some()
        {
            state.join_batch(host, run.id);
        }
    }
    None
}

fn conflicting_batch_member(state: &State, run: &Run, hosts: &[Name]) -> Option<(RunId, Name)> {
    let mut others = state.batch_members_beside(hosts).filter(|(other, _)| *other != run.id);
    let (other, host) = others.find(|(other, host)| {
        !is_waiting(state, *other) || hosts.contains(host) && state.is_drained_by_job(host)
    })?;
    Some((other, host.clone()))
}

/// Splits the hosts that await their turn in a release into those that it can take, and those that a waiting run has drained.
pub(in crate::runs) fn split_off_drained(
    state: &State,
    run: &Run,
    mut hosts: Vec<Name>,
) -> (Vec<Name>, Vec<Name>) {
    // If the release would have no host left at all, it waits instead of leaving out the drained hosts.
    let has_other_host = run.rollout.as_ref().is_some_and(|rollout| !rollout.hosts.is_empty())
        || !hosts.iter().all(|host| is_drained_by_waiting_run(state, host));
    if state.cluster_released_by(run).is_none() || !state.drains(run) || !has_other_host {
        return (hosts, Vec::new());
    }
    let drained = hosts.extract_if(.., |host| is_drained_by_waiting_run(state, host)).collect();
    (hosts, drained)
}

fn is_drained_by_waiting_run(state: &State, host: &Name) -> bool {
    state.is_drained_by_job(host) && state.turn_of(host).is_some_and(|other| is_waiting(state, other))
}

fn is_waiting(state: &State, run: RunId) -> bool {
    state.run(run).is_some_and(|run| only_waits(state, run))
}

impl State {
    /// Records the hosts that another run has drained as left out of this release. They catch up before they serve again.
    pub(super) fn leave_out_drained(&mut self, run: RunId, step: u32, hosts: Vec<Name>) {
        if !hosts.is_empty() {
            let left_out = hosts.into_iter().map(|node| LeftOut {
                step,
                node,
                stage: MachineStage::InService,
                reason: None,
            });
            versioned::note_left_out(self, run, left_out.collect());
        }
    }
}
