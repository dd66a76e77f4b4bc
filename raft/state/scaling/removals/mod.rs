//! The runs with which the control plane removes machines by itself, and repeats removals that have failed.

pub(super) mod kept;

use std::sync::Arc;
use std::time::Duration;

use crate::State;
use crate::history::NewFact;
use crate::planned_step::Planned;
use rscaler_command::Attachment;
use rscaler_model::{
    Action, ActionKind, Actor, Argument, Arguments, Cause, Choose, FactCause, FactDetail, FactType, Machine,
    MachineSource, MachineStage, Name, Node, OnExecutorLoss, OnFailure, RemoveNodeAction, RemovePart,
    ReplaceReason, Retry, RetryOn, RunId, Scope, Spread, StepState, Target,
};
use rscaler_util::backoff;

/// The pause before a failed removal is repeated. It doubles each time.
pub(super) const REMOVAL_PAUSE: Duration = Duration::from_secs(10);
const REMOVAL_PAUSE_MAX: Duration = Duration::from_secs(900);
/// One tick begins at most this many removals.
const REMOVALS_MAX: usize = 100;
/// How many removed nodes of a cluster are remembered.
const REMEMBERED_MAX: usize = 500;

impl State {
    /// The names and addresses of the last hosts of a cluster that were deleted together with their machines.
    pub fn removed_hosts(&self, cluster: &Name) -> impl Iterator<Item = &(Name, String)> {
        self.scaling.removed.get(cluster).into_iter().flat_map(|all| all.iter())
    }

    pub(super) fn remember_removal(&mut self, name: &Name) {
        let Some(Node { cluster, hostname, .. }) = self.node(name).cloned() else {
            return;
        };
        let entry = (name.clone(), hostname);
        let mut all = self.scaling.removed.get(&cluster).map(|all| (**all).clone()).unwrap_or_default();
        all.retain(|removed| *removed != entry);
        all.truncate(REMEMBERED_MAX - 1);
        all.push_front(entry);
        self.scaling.removed.insert(cluster, all);
    }

    /// Forgets the removed hosts with this name, because a person has given the name to a host.
    pub(crate) fn forget_removal(&mut self, cluster: &Name, name: &Name) {
        if self.scaling.removed.get(cluster).is_some_and(|all| all.iter().any(|(old, _)| old == name))
            && let Some(all) = self.scaling.removed.get_mut(cluster)
        {
            all.retain(|(old, _)| old != name);
        }
    }

    /// Returns the run that removes a healthy machine, if the removal can still be undone because it is waiting for a balancer that fails.
    pub(super) fn reversible_removal(&self, node: &Name) -> Option<RunId> {
        let machine = self
            .machine(node)
            .filter(|machine| machine.stage == MachineStage::Leaving && machine.failures == 0)?;
        self.balancing_failure(&machine.cluster)?;
        let run = self.run(machine.run?)?;
        let is_sound =
            matches!(machine.replace, None | Some(ReplaceReason::Surplus)) && self.cordon(node).is_none();
        let is_untouched = matches!(run.cause, Cause::Scaling { .. })
            && run.current == 1
            && self.step_wait(run.id).is_some();
        (is_sound && is_untouched && self.is_listed(&machine.cluster, node)).then_some(run.id)
    }

    pub(super) fn reverse_removal(&mut self, node: &Name, run: RunId) {
        let now = self.globals.clock.wall;
        self.change_machine(node, |machine| {
            (machine.stage, machine.since, machine.run, machine.replace) =
                (MachineStage::InService, now, None, None)
        });
        self.set_waiting(node, None);
        let attachment = if self.may_drain(node) { Attachment::Detached } else { Attachment::Attached };
        self.balancing
            .change_host(node, |host| (host.attachment, host.leaving) = (attachment, Default::default()));
        self.drop_run(run, "its cluster needs the node again");
    }

    /// Notes that a run has ended without deleting the machine that it was to remove.
    pub(crate) fn removal_failed(&mut self, run: RunId, node: &Name, reason: &str) {
        let now = self.globals.clock.elapsed;
        self.change_machine(node, |machine| {
            machine.run = None;
            machine.failures += 1;
            machine.not_before = now + backoff::pause(machine.failures, REMOVAL_PAUSE, REMOVAL_PAUSE_MAX);
        });
        let unfinished = self.unreached_steps(run, node);
        let is_kept = unfinished.is_none()
            && self.run(run).is_some_and(|run| super::versioned::must_keep(self, run, run.steps.len(), node));
        self.change_facts(node, |facts| (facts.unfinished, facts.is_kept) = (unfinished, is_kept));
        let outcome = if is_kept {
            "it is kept, because a step of its removal failed"
        } else {
            "its removal failed and will be repeated"
        };
        self.set_waiting(node, Some(&format!("{outcome}: {reason}")));
    }

    /// Returns the `remove-node` action of a run and its arguments, if the action has steps that the run did not reach.
    fn unreached_steps(&self, run: RunId, node: &Name) -> Option<(Name, Arguments)> {
        let mut on_node = self
            .run(run)?
            .steps
            .iter()
            .filter(|step| matches!(&step.target, Target::Named(name) if name == node));
        let step =
            on_node.find(|step| self.plan(&step.plan).is_some_and(|action| has_steps_to_come(action)))?;
        if step.state == StepState::Succeeded {
            return None;
        }
        Some((step.action.clone()?, step.with.clone()))
    }

    /// Begins to remove machines that never came into service, and those whose removal has failed before.
    pub(crate) fn begin_removals(&mut self) {
        let now = self.globals.clock.elapsed;
        for _ in 0..REMOVALS_MAX {
            let Some((at, node)) = self.scaling.removals.first().cloned() else { return };
            if at > now {
                return;
            }
            if self.repeat_removal(&node).is_none() {
                self.change_machine(&node, |machine| machine.not_before = now + REMOVAL_PAUSE);
            }
        }
    }

    /// Whether a leaving host is kept because it has the label `protected`. This does not apply to a host that never served, because it has
    /// the label only from its deployment.
    pub(crate) fn is_spared(&self, node: &Name) -> bool {
        self.scales_carefully()
            && self.is_protected(node)
            && self.machine_facts(node).is_none_or(|facts| !facts.never_served)
    }

    /// Begins a new run for a removal that is not finished. Steps that the last run did not reach are run before the machine is deleted,
    /// because they may save data from its disks.
    fn repeat_removal(&mut self, node: &Name) -> Option<RunId> {
        const WHY: &str = "its removal is not finished";
        if self.machine(node)?.is_kept() {
            return None;
        }
        if self.is_spared(node) {
            self.set_waiting(
                node,
                Some("it is out of service, and is deleted once its label `protected` is gone"),
            );
            return None;
        }
        if let Some((name, arguments)) = self.machine_facts(node).and_then(|facts| facts.unfinished.clone()) {
            let step = self.plan_named(&name, &Target::Named(node.clone()), OnFailure::Stop).ok();
            let cause = match step.filter(|step| has_steps_to_come(step.action())) {
                None => FactCause::ActionChanged,
                Some(_) if arguments.values().any(|argument| *argument == Argument::Erased) => {
                    FactCause::SecretsErased
                }
                Some(step) => return self.run_removal(node, step.with(arguments), WHY),
            };
            self.change_facts(node, |facts| facts.unfinished = None);
            let fact = NewFact::new(FactType::RemovalStepsSkipped).cause(cause).host(node);
            self.record(Actor::System, fact.with(FactDetail::Action(name)));
        }
        self.begin_removal(node, RemovePart::Terminate, WHY)
    }

    /// Begins a run that removes the machine of a node, starting with `part` of the removal.
    pub(crate) fn begin_removal(&mut self, node: &Name, part: RemovePart, why: &str) -> Option<RunId> {
        let policy = self.policy_of(&self.machine(node)?.cluster);
        let named = policy.and_then(|(_, policy)| policy.remove.clone());
        let at = Target::Named(node.clone());
        let step = match named {
            Some(action) if part == RemovePart::LeaveService => {
                self.plan_named(&action, &at, OnFailure::Stop).ok()?
            }
            _ => Planned::inline(&Arc::new(removal(part, None)), &at, OnFailure::Stop),
        };
        self.run_removal(node, step, why)
    }

    /// Arranges that the policy's removal steps run for a machine whose deployment has failed. They undo what the deployment steps have
    /// changed elsewhere, such as a DNS entry.
    pub(super) fn owe_removal_steps(&mut self, node: &Name, machine: &Machine) {
        let was_reached = machine.stage >= MachineStage::Reachable && !self.is_protected(node);
        let named = self.policy_of(&machine.cluster).and_then(|(_, policy)| policy.remove.clone());
        if let Some(name) = named.filter(|name| self.action(name).is_some_and(has_steps_to_come))
            && was_reached
            && !self.is_check(machine)
        {
            self.change_facts(node, |facts| facts.unfinished = Some((name, Arguments::new())));
        }
    }

    /// Begins to remove a machine in service on which nothing can run any more, with those steps of its policy's removal that run
    /// on other nodes. `None` if there are no such steps.
    pub(super) fn remove_dead(&mut self, node: &Name, why: &str) -> Option<RunId> {
        let name = self.policy_of(&self.machine(node)?.cluster)?.1.remove.as_ref()?;
        let step = self.plan_named(name, &Target::Named(node.clone()), OnFailure::Stop).ok()?;
        let ActionKind::RemoveNode(remove) = &step.action().kind else { return None };
        let steps = Vec::from_iter(remove.steps.iter().filter(|step| step.target.is_some()).cloned());
        steps.first()?;
        let kind = ActionKind::RemoveNode(RemoveNodeAction { steps, ..remove.clone() });
        self.run_removal(node, step.changed(|action| Some(Action { kind, ..action.clone() })), why)
    }

    fn run_removal(&mut self, node: &Name, step: Planned, why: &str) -> Option<RunId> {
        let cluster = self.machine(node)?.cluster.clone();
        let scope = Scope { cluster: Some(cluster.clone()), node: None };
        let cause = Cause::Scaling { cluster, reason: format!("`{node}`: {why}") };
        let run = self.create_run(cause, scope, vec![step], None).ok()?;
        // Link the machine to the run here, because a run that only deletes the machine does not reserve it when it begins.
        self.change_machine(node, |machine| machine.run = Some(run));
        Some(run)
    }
}

/// Whether an action takes a node out of service, and then runs steps on it.
fn has_steps_to_come(action: &Action) -> bool {
    matches!(&action.kind, ActionKind::RemoveNode(remove) if remove.part == RemovePart::LeaveService && !remove.steps.is_empty())
}

/// The action with which the control plane removes machines by itself.
pub fn removal(part: RemovePart, source: Option<MachineSource>) -> Action {
    Action {
        kind: ActionKind::RemoveNode(RemoveNodeAction {
            choose: Choose::Oldest,
            steps: Vec::new(),
            part,
            source,
        }),
        timeout: Duration::from_secs(900),
        retry: Retry {
            attempts: 3,
            backoff: Duration::from_secs(5),
            on: vec![RetryOn::Failed, RetryOn::TimedOut],
        },
        on_executor_loss: OnExecutorLoss::Retry,
        spread: Spread::default(),
        result: None,
        script: Default::default(),
        peer_labels: Default::default(),
        parameters: Vec::new(),
        ssh_profile: None,
    }
}
