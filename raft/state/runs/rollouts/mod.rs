//! Runs that go host by host. They use the steps and tasks of all runs, and only choose the next step differently:
//!
//! ```text
//! steps before -> batch: its steps -> back in service -> next batch ... -> steps after
//!                   |  a host fails
//!                   \-> `when: failed` on this batch -> with `hosts: changed`, on the earlier ones
//! ```
//!
//! [`batches`] chooses the hosts, [`outcomes`] follows what becomes of each, and [`drain`] takes them out of service meanwhile.

mod batches;
pub(in crate::runs) mod checks;
#[cfg(test)]
mod defaults_test;
pub(crate) mod drain;
pub(crate) mod last_host;
mod outcomes;
#[cfg(test)]
mod promises_test;
#[cfg(test)]
mod rollbacks_test;
#[cfg(test)]
mod rollouts_test;
mod strict;
pub(in crate::runs) mod yielding;

use super::jobs::placement;
use crate::State;
use rscaler_model::{
    HostState, Name, Rollout, RolloutHost, Run, RunId, RunStep, StepPart, StepState, Stop, When,
};

impl State {
    pub(super) fn rollout_of(&self, id: RunId) -> Option<(&Run, &Rollout)> {
        let run = self.run(id)?;
        Some((run, run.rollout.as_deref()?))
    }

    pub(crate) fn open_rollouts(&self) -> impl Iterator<Item = &Rollout> {
        self.runs.rollouts.iter().filter_map(|id| self.run(*id)?.rollout.as_deref())
    }

    fn change_rollout(&mut self, id: RunId, change: impl FnOnce(&mut Rollout)) {
        if let Some(rollout) = self.runs.by_id.get_mut(&id).and_then(|run| run.rollout.as_deref_mut()) {
            change(rollout);
        }
    }

    /// Starts the next step that is to run, in this batch or the next, or ends the run.
    pub(super) fn continue_rollout(&mut self, id: RunId) {
        while let Some((run, rollout)) = self.rollout_of(id) {
            let goes_on = match next_step(run, rollout) {
                Some(index) if self.is_due_in_rollout(run, rollout, index) => {
                    return self.start_step(id, index);
                }
                Some(index) => {
                    self.pass_over(id, index);
                    true
                }
                None if !rollout.batch.is_empty() => self.end_batch(id),
                None if !rollout.is_over => self.begin_batch(id),
                None => return self.finish_run(id),
            };
            if !goes_on {
                return;
            }
        }
    }

    fn is_due_in_rollout(&self, run: &Run, rollout: &Rollout, index: u32) -> bool {
        let step = &run.steps[index as usize];
        let is_wanted = match (step.part, step.when) {
            (StepPart::Batch | StepPart::FullRollback, _) => {
                !self.batch_hosts(run, index).is_empty() || needs_early_approval(run, rollout, step)
            }
            (StepPart::Once, When::Succeeded | When::Firing) => rollout.stop.is_none(),
            (StepPart::Once, When::Failed) => {
                // While failures stay within `max_failures`, the other hosts keep the change. Steps that only notify people then run,
                // but steps that would undo shared work do not.
                let only_notifies = self.plan(&step.plan).is_some_and(|action| !action.kind.works_on_nodes());
                rollout.stop == Some(Stop::Failure)
                    || rollout.failures > 0 && only_notifies
                    || run.steps.iter().filter(|step| step.part == StepPart::Once).any(|step| {
                        self.calls_for_rollback(run, step) || only_notifies && super::can_be_undone(step)
                    })
            }
            (StepPart::Once, When::Always | When::Finally) => true,
            (StepPart::Once, When::Cancelled) => run.cancel_requested,
        };
        is_wanted && !self.is_skipped_in_check(run, index) && !self.is_cut_short(run, index)
    }

    /// The hosts of the present batch on which a step runs.
    pub(crate) fn batch_hosts(&self, run: &Run, index: u32) -> Vec<Name> {
        let Some(rollout) = run.rollout.as_deref() else { return Vec::new() };
        let step = &run.steps[index as usize];
        let mut nodes = placement::hosts_in_batch(self, run, step);
        nodes.retain(|node| rollout.hosts.get(node).is_some_and(|host| takes_step(run, rollout, step, host)));
        nodes
    }
}

/// Whether a step that runs on only some hosts of each batch still needs its approval. Until it is approved, the other hosts must not run
/// the later steps.
fn needs_early_approval(run: &Run, rollout: &Rollout, step: &RunStep) -> bool {
    rollout.stop.is_none()
        && step.when.is_forward()
        && step.approval.as_ref().is_some_and(|approval| approval.decision.is_none())
        && placement::batch_target(&run.steps)
            .is_some_and(|hosts| placement::takes_part_of_batch(step, hosts))
}

/// Returns the first step that has neither run nor been skipped. It looks in the present batch, or else before or after the batches.
fn next_step(run: &Run, rollout: &Rollout) -> Option<u32> {
    let before = run.steps.iter().take_while(|step| step.part == StepPart::Once).count();
    for (index, step) in run.steps.iter().enumerate() {
        let is_in_batch = match step.part {
            StepPart::Once => rollout.batch.is_empty() && (index < before || rollout.is_over),
            StepPart::Batch | StepPart::FullRollback => !rollout.batch.is_empty(),
        };
        if is_in_batch && matches!(step.state, StepState::Waiting | StepState::NeedsApproval) {
            return Some(index as u32);
        }
    }
    None
}

/// Whether a step runs on a host of the present batch.
fn takes_step(run: &Run, rollout: &Rollout, step: &RunStep, host: &RolloutHost) -> bool {
    let is_running = host.state == HostState::Running;
    let is_changed = host.changed.is_some() && host.state != HostState::LeftOut;
    let has_failed_batch = rollout.stop == Some(Stop::Failure) && !rollout.is_rolling_back;
    match step.when {
        When::Succeeded | When::Firing => is_running && rollout.stop.is_none(),
        When::Failed if rollout.is_rolling_back => host.has_failed || step.part == StepPart::FullRollback,
        When::Failed => is_changed && (host.has_failed || has_failed_batch),
        When::Always | When::Finally => {
            is_changed || is_running && rollout.stop.is_none() && !run.cancel_requested
        }
        When::Cancelled => is_changed && run.cancel_requested && !rollout.is_rolling_back,
    }
}
