//! The conditions that must hold before a machine enters service, and before it is deleted. Each tick checks a waiting step again.

use std::time::Duration;

use crate::State;
use crate::balancing::verdict::is_given_up_for_dead;
use crate::releases::catch_up::CatchUp;
use crate::runs::held_steps::Gate;
use rscaler_model::holds::StepWait;
use rscaler_model::{
    ActionKind, DeployPart, Machine, Name, RemovePart, ReplaceReason, Run, RunStep, StepState, Target,
    Timestamp,
};

/// How long a new machine waits for a running release to end. After that, it serves with the previous release and catches up later.
const RELEASE_WAIT: Duration = Duration::from_secs(300);
/// `NOTICE` is the time from a provider's interruption notice to the end of the machine. The removal steps begin at the latest
/// `NOTICE_FOR_STEPS` after the notice.
const NOTICE: Duration = Duration::from_secs(120);
const NOTICE_FOR_STEPS: Duration = Duration::from_secs(90);

impl State {
    /// The node that the step at `index` deploys or removes, if it is a part of such an action.
    pub(crate) fn machine_of_step<'a>(&self, run: &'a Run, index: u32) -> Option<&'a Name> {
        let first = first_part(run, index)?;
        let Target::Named(node) = &first.target else { return None };
        self.plan(&first.plan)?.kind.changes_machines().then_some(node)
    }

    pub(super) fn gate_of_machine(&mut self, run: &Run, index: u32) -> Gate {
        let Some(node) = self.machine_of_step(run, index) else {
            return Gate::Open;
        };
        let Some(machine) = self.machine(node).filter(|machine| machine.run == Some(run.id)).cloned() else {
            return Gate::Open;
        };
        if super::versioned::must_keep(self, run, index as usize, node) {
            return Gate::Failed(format!(
                "it was not run, and `{node}` is kept, because an earlier step has failed"
            ));
        }
        let kind_of = |step: &RunStep| self.plan(&step.plan).map(|action| &action.kind);
        let first = first_part(run, index).and_then(kind_of);
        let own = kind_of(&run.steps[index as usize]);
        let since = self.due_since(run, index);
        let is_deletion =
            matches!(own, Some(ActionKind::RemoveNode(remove)) if remove.part == RemovePart::Terminate);
        let gate = match (first, own) {
            (Some(ActionKind::RemoveNode(_)), _) | (_, Some(ActionKind::RemoveNode(_)))
                if self.cordon(node).is_some() =>
            {
                Gate::Closed(StepWait::MachineCordoned)
            }
            (_, Some(ActionKind::DeployNode(deploy))) if deploy.part == DeployPart::EnterService => {
                self.gate_to_service(node, &machine.cluster, since)
            }
            (_, Some(ActionKind::RemoveNode(remove))) if remove.part == RemovePart::LeaveService => {
                return Gate::Open;
            }
            (_, Some(ActionKind::RemoveNode(_))) => {
                self.gate_to_deletion(node, &machine, Some((since, self.has_run_steps(run, index, node))))
            }
            (Some(ActionKind::RemoveNode(_)), _) => self.gate_to_deletion(node, &machine, None),
            _ => return Gate::Open,
        };
        if is_deletion && matches!(gate, Gate::Open) && self.has_rotation() && self.node(node).is_some() {
            // Remember that the host was idle. If the deletion has to be repeated, the host may send no further sample to show that.
            self.balancing.change_host(node, |host| host.leaving.is_idle = true);
        }
        match &gate {
            Gate::Closed(why) => self.set_waiting(node, Some(&why.to_string())),
            Gate::Open if self.step_wait(run.id).is_some() => self.set_waiting(node, None),
            Gate::Open | Gate::Failed(_) => {}
        }
        gate
    }

    /// Returns when the steps before the one at `index` ended.
    fn due_since(&self, run: &Run, index: u32) -> Timestamp {
        let tasks =
            run.steps[..index as usize].iter().rev().find(|step| step.tasks.count > 0).map(|step| step.tasks);
        let ends = tasks.iter().flat_map(|tasks| tasks.iter()).filter_map(|id| self.task(id)?.finished);
        ends.max().unwrap_or(run.created)
    }

    /// Whether the removal whose last step is at `index` has run a step on its node, and all its steps have succeeded.
    fn has_run_steps(&self, run: &Run, index: u32, node: &Name) -> bool {
        let mut steps = run.steps[..index as usize].iter().rev().take_while(|step| step.is_inner);
        run.steps[index as usize].is_inner
            && steps.clone().any(|step| matches!(&step.target, Target::Named(name) if name == node))
            && steps.all(|step| step.state == StepState::Succeeded)
    }

    fn gate_to_service(&mut self, node: &Name, cluster: &Name, since: Timestamp) -> Gate {
        // A release that waits for a person may take hours, and the machine is needed now.
        let at_work = match crate::releases::versioned::release_at_work(self, cluster) {
            Some(run) if self.globals.clock.wall.since(since) < RELEASE_WAIT => Some(run),
            _ => None,
        };
        match (crate::releases::versioned::catch_up(self, node, cluster, at_work.is_none()), at_work) {
            (CatchUp::Failed(why), _) => Gate::Failed(why),
            (_, Some(run)) => Gate::Closed(StepWait::OpenRelease(Some(run))),
            (CatchUp::Running(why), None) => Gate::Closed(why),
            (CatchUp::Done, None) => Gate::Open,
        }
    }

    /// Decides whether the removal of a machine may continue. If `idle` is set, the machine must also have been found idle after the time
    /// in it; see [`State::why_busy`].
    fn gate_to_deletion(&self, node: &Name, machine: &Machine, idle: Option<(Timestamp, bool)>) -> Gate {
        use ReplaceReason::{Interrupted, Unhealthy};
        // After a restore, wait for the provider: the log entries that were lost may have put the machine back into service.
        if super::ownership::awaits_provider(self, &machine.cluster) {
            return Gate::Closed(StepWait::ClusterRestored);
        }
        let host = self.balancing.host(node);
        let grace = if idle.is_some() { NOTICE } else { NOTICE_FOR_STEPS };
        let is_taken_back = machine.replace == Some(Interrupted)
            && host.notice.is_none_or(|at| self.globals.clock.wall.since(at) >= grace);
        if machine.impaired || is_given_up_for_dead(machine) || is_taken_back {
            return Gate::Open;
        }
        if self.is_listed(&machine.cluster, node) {
            return Gate::Closed(StepWait::MachineListed);
        }
        if let Some(run) = self.turn_of(node) {
            return Gate::Closed(StepWait::MachineInBatch(run));
        }
        if let Some(run) = self.release_at_work_on(&machine.cluster, node) {
            return Gate::Closed(StepWait::MachineInRelease(run));
        }
        // Do not wait for an unhealthy machine to become idle, because an application that hangs may look busy forever.
        let has_worked = machine.replace != Some(Unhealthy) || self.application(node).is_retiring;
        let has_served = self.machine_facts(node).is_none_or(|facts| !facts.never_served);
        let must_be_idle = has_worked && has_served && !host.leaving.is_idle;
        if !must_be_idle {
            return Gate::Open;
        }
        let Some((since, may_have_stopped)) = idle else { return Gate::Open };
        let since = since.max(host.leaving.unlisted_at.unwrap_or(since));
        let why = self.why_busy(&machine.cluster, node, since, may_have_stopped);
        why.map_or(Gate::Open, |why| Gate::Closed(StepWait::MachineBusy(why)))
    }
}

fn first_part(run: &Run, index: u32) -> Option<&RunStep> {
    run.steps.get(..=index as usize)?.iter().rev().find(|step| !step.is_inner)
}
