//! Expands the actions that deploy and remove hosts into steps, and reserves capacity for them. To deploy a host, a machine is launched,
//! actions set it up, and it enters service. The log entry that begins a run adds these steps to it, and also reserves the new and the
//! leaving hosts. So runs that begin at the same time can't exceed the bounds of a cluster together.

use std::collections::BTreeSet;
use std::sync::Arc;

use super::removals::removal;
use super::versioned;
use crate::State;
use crate::limits::STEPS_MAX;
use crate::planned_step::Planned;
use rscaler_command::{Rejection, RejectionKind};
use rscaler_decide::scale;
use rscaler_model::{
    Action, ActionKind, Cause, Choose, DeployNodeAction, DeployPart, Kind, MachineFacts, MachineSource,
    MachineStage, MachineStep, Name, Object, OnExecutorLoss, OnFailure, RemoveNodeAction, RemovePart, Scope,
    Target,
};

/// The hosts that a run reserves when it begins: those that it will add and those that it will remove.
#[derive(Default)]
pub(crate) struct Places {
    /// New nodes, each with its cluster and the source of its machine.
    pub(crate) new: Vec<(Name, Name, MachineSource)>,
    pub(crate) leaving: Vec<Name>,
}

impl State {
    /// Replaces actions that consist of several steps by these steps.
    pub(crate) fn unfold(
        &self,
        cause: &Cause,
        scope: &Scope,
        steps: Vec<Planned>,
    ) -> Result<(Vec<Planned>, Places), Rejection> {
        let mut places = Places::default();
        let mut unfolded = Vec::with_capacity(steps.len());
        for step in steps {
            let action = Arc::clone(step.action());
            match &action.kind {
                ActionKind::DeployNode(deploy) => {
                    let node = self.take_new_place(cause, deploy, scope, &mut places)?;
                    self.push_deployment(&step, deploy, &node, &mut unfolded)?;
                }
                ActionKind::RemoveNode(remove) => {
                    for node in self.take_leaving_places(cause, step.target(), remove, scope, &mut places)? {
                        self.push_removal(&step, remove, &node, &mut unfolded)?;
                    }
                }
                _ => unfolded.push(step),
            }
        }
        if unfolded.len() > STEPS_MAX {
            let message = format!(
                "a run has up to {STEPS_MAX} steps, and this one has {}, with those of its deploy-node and remove-node actions",
                unfolded.len()
            );
            return Err(Rejection::new(RejectionKind::Invalid, message));
        }
        Ok((unfolded, places))
    }

    fn push_deployment(
        &self,
        step: &Planned,
        deploy: &DeployNodeAction,
        node: &Name,
        steps: &mut Vec<Planned>,
    ) -> Result<(), Rejection> {
        let at = Target::Named(node.clone());
        if deploy.part == DeployPart::Check {
            steps.push(step.part(deploy_part(step, deploy, DeployPart::Check), &at, false));
            let deletion = removal(RemovePart::Terminate, Some(deploy.source.clone()));
            steps.push(step.part(Arc::new(deletion), &at, true));
            return Ok(());
        }
        steps.push(step.part(deploy_part(step, deploy, DeployPart::Launch), &at, false));
        for MachineStep { action, target, with, .. } in &deploy.steps {
            let target = target.as_ref().unwrap_or(&at);
            let named = self.plan_named(action, target, OnFailure::Stop)?;
            // Retry the step if its peer is lost, which is safe because the machine does not serve yet. If the step can't run twice, the
            // retry fails, and only then is the machine deleted.
            let repeated = Action { on_executor_loss: OnExecutorLoss::Retry, ..(**named.action()).clone() };
            steps.push(named.part(Arc::new(repeated), target, false).inside(step).also_with(with));
        }
        steps.push(step.part(deploy_part(step, deploy, DeployPart::EnterService), &at, true));
        Ok(())
    }

    fn push_removal(
        &self,
        step: &Planned,
        remove: &RemoveNodeAction,
        node: &Name,
        steps: &mut Vec<Planned>,
    ) -> Result<(), Rejection> {
        let at = Target::Named(node.clone());
        if remove.part == RemovePart::LeaveService {
            let leave = self.removal_part(step, remove, node, RemovePart::LeaveService);
            steps.push(step.part(leave, &at, false));
            for MachineStep { action, target, with, .. } in &remove.steps {
                // After a failed step, the gate of the next one decides whether the removal goes on.
                let named = self.plan_named(action, target.as_ref().unwrap_or(&at), OnFailure::Continue)?;
                steps.push(named.inside(step).also_with(with));
            }
        }
        let is_inner = remove.part == RemovePart::LeaveService;
        steps.push(step.part(self.removal_part(step, remove, node, RemovePart::Terminate), &at, is_inner));
        Ok(())
    }

    /// The action of one part of a node's removal.
    fn removal_part(
        &self,
        step: &Planned,
        remove: &RemoveNodeAction,
        node: &Name,
        part: RemovePart,
    ) -> Arc<Action> {
        let source = self.machine(node).map(|machine| machine.source.clone());
        let kind = ActionKind::RemoveNode(RemoveNodeAction { part, source, ..remove.clone() });
        let mut action = Arc::unwrap_or_clone(with_kind(step.action(), kind));
        // The first part waits for the load balancers. Their delay does not count against the action's timeout.
        if part == remove.part && self.may_drain(node) {
            action.timeout += MachineFacts::DRAIN_MAX;
        }
        Arc::new(action)
    }

    /// Finds a name for a new node, and checks that its cluster may have one more.
    fn take_new_place(
        &self,
        cause: &Cause,
        deploy: &DeployNodeAction,
        scope: &Scope,
        places: &mut Places,
    ) -> Result<Name, Rejection> {
        let host = self.noun(Kind::Node);
        // Only a person's request is refused if it names a host. A trigger may fire for a host and then add another host to its cluster.
        let is_for_node = scope.node.is_some() && matches!(cause, Cause::Person(_));
        let cluster = match &scope.cluster {
            Some(cluster) if !is_for_node => cluster,
            _ => {
                let message =
                    format!("this makes a new {host}: name the cluster that gets it, and no {host}");
                return Err(Rejection::new(RejectionKind::Invalid, message));
            }
        };
        let taken = places.new.iter().filter(|(_, of, _)| of == cluster).count();
        if let Some((name, policy)) = self.policy_of(cluster)
            && deploy.part != DeployPart::Check
        {
            let max = self.scaling(cluster).map_or(policy.max, |row| scale::bounds(policy, row).1);
            let size = self.size_of(cluster);
            if size.staying() as usize + taken >= max as usize {
                return Err(Rejection::conflict(format!(
                    "cluster `{cluster}` has {} {host}s, and scaling-policy `{name}` allows {max}",
                    size.staying() as usize + taken
                )));
            }
            // Machines whose removal is stuck count towards the maximum, because they still run and cost money. Otherwise each new try
            // would add one more.
            if (size.staying() + size.stuck) as usize + taken >= max as usize {
                return Err(Rejection::conflict(format!(
                    "scaling-policy `{name}` allows {max} machines, and {} of them could not be deleted: see the failed runs of cluster `{cluster}`",
                    size.stuck
                )));
            }
        }
        let mut names = (1..).map(|number| Name::new(&format!("{cluster}-{number}")));
        let free =
            names.find(|name| name.as_ref().map_or(true, |name| self.is_free_for_new_node(name, places)));
        let name = free.ok_or_else(|| Rejection::conflict("there is no free name"))?.map_err(|_| {
            let message = format!("the name of cluster `{cluster}` is too long for names of {host}s");
            Rejection::new(RejectionKind::Invalid, message)
        })?;
        places.new.push((name.clone(), cluster.clone(), deploy.source.clone()));
        Ok(name)
    }

    fn is_free_for_new_node(&self, name: &Name, places: &Places) -> bool {
        self.object(Kind::Node, name).is_none()
            && self.machine(name).is_none()
            && !places.new.iter().any(|(new, ..)| new == name)
    }

    /// The nodes that a step removes.
    fn take_leaving_places(
        &self,
        cause: &Cause,
        target: &Target,
        remove: &RemoveNodeAction,
        scope: &Scope,
        places: &mut Places,
    ) -> Result<Vec<Name>, Rejection> {
        let host = self.noun(Kind::Node);
        let is_own = matches!(cause, Cause::Scaling { .. });
        if remove.part == RemovePart::Terminate {
            // Only the control plane itself plans this part of a removal alone. If a person repeats such a run, the name may belong to
            // another node by then.
            return match target {
                Target::Named(node) if is_own => Ok(vec![node.clone()]),
                _ => Err(Rejection::conflict("the control plane repeats this itself if that is necessary")),
            };
        }
        let named: Vec<Name> = match target {
            Target::Named(node) => vec![node.clone()],
            Target::These(nodes) => nodes.iter().collect::<BTreeSet<_>>().into_iter().cloned().collect(),
            Target::Node | Target::FiringNode => scope.node.iter().cloned().collect(),
            Target::LastNode | Target::Cluster | Target::Nowhere => Vec::new(),
            Target::Selected(_) | Target::OtherNodes | Target::Script | Target::Job => {
                return Err(Rejection::new(
                    RejectionKind::Invalid,
                    format!("name the {host}s to remove, or their cluster"),
                ));
            }
        };
        let nodes = if named.is_empty() {
            let Some(cluster) = &scope.cluster else {
                return Err(Rejection::new(
                    RejectionKind::Invalid,
                    format!("name the {host} to remove, or its cluster"),
                ));
            };
            if super::ownership::awaits_provider(self, cluster) {
                return Err(Rejection::conflict(format!(
                    "cluster `{cluster}` was restored, and removes no host yet: `rscaler scale explain {cluster}` says why"
                )));
            }
            let choose = (*target != Target::LastNode).then_some(&remove.choose);
            let chosen = self.choose_leaving(cluster, choose, &places.leaving);
            vec![chosen.ok_or_else(|| {
                Rejection::conflict(format!(
                    "cluster `{cluster}` has no {host} to remove: only {host}s whose machine rscaler has made, that are not busy, and that have no label `protected: \"true\"`"
                ))
            })?]
        } else {
            named
        };
        for node in &nodes {
            self.check_may_leave(node, is_own, places)?;
            places.leaving.push(node.clone());
        }
        Ok(nodes)
    }

    fn check_may_leave(&self, node: &Name, is_own: bool, places: &Places) -> Result<(), Rejection> {
        let host = self.noun(Kind::Node);
        let Some(machine) = self.machine(node) else {
            return Err(match self.node(node) {
                Some(_) => Rejection::conflict(format!(
                    "rscaler has not made the machine of {host} `{node}`: `rscaler delete node {node}` deletes only the {host}"
                )),
                None => Rejection::not_found(host, node),
            });
        };
        if is_own && self.machine_facts(node).is_some_and(|facts| facts.unfinished.is_some()) {
            // The node was allowed to leave earlier, and this only repeats its removal.
            return Ok(());
        }
        if machine.stage != MachineStage::InService || places.leaving.contains(node) {
            return Err(Rejection::conflict(format!("{host} `{node}` is not in service")));
        }
        if self.cordon(node).is_some() {
            return Err(Rejection::conflict(format!("{host} `{node}` is cordoned: uncordon it first")));
        }
        if self.is_protected(node) {
            return Err(Rejection::conflict(format!("{host} `{node}` has the label `protected: \"true\"`")));
        }
        let cluster = &machine.cluster;
        if let Some((name, _)) =
            self.policy_of(cluster).filter(|(_, policy)| policy.dry_run && !policy.balancers.is_empty())
        {
            return Err(Rejection::conflict(format!(
                "scaling-policy `{name}` has `dry_run: true`, so its balancers would not learn that `{node}` has left"
            )));
        }
        if let Some((name, policy)) = self.policy_of(cluster)
            && !is_own
        {
            let min = self.scaling(cluster).map_or(policy.min, |row| scale::bounds(policy, row).0);
            let machines = places.leaving.iter().filter_map(|other| self.machine(other));
            let leaving = machines.filter(|machine| machine.cluster == *cluster).count();
            if versioned::size_before_removal(self, cluster, node) as usize <= min as usize + leaving {
                return Err(Rejection::conflict(format!(
                    "scaling-policy `{name}` wants at least {min} {host}s in service in cluster `{cluster}`"
                )));
            }
        }
        Ok(())
    }

    /// The node of a cluster that leaves next. The worst machine comes first.
    ///
    /// `choose` decides among the machines in the zones with the most machines, except those that are needed for `on_demand_base`. Without
    /// `choose`, the newest machine leaves, whatever its zone.
    pub(crate) fn choose_leaving(
        &self,
        cluster: &Name,
        choose: Option<&Choose>,
        without: &[Name],
    ) -> Option<Name> {
        versioned::choose_leaving(self, cluster, choose, without)
    }

    /// Whether scaling must leave a machine alone.
    pub(crate) fn is_exempt(&self, node: &Name) -> bool {
        self.is_protected(node) || self.machine(node).is_some_and(|machine| machine.is_launched_by_person())
    }

    pub(crate) fn is_protected(&self, node: &Name) -> bool {
        self.object(Kind::Node, node).is_some_and(|object| has_protection(object))
    }
}

/// Returns a copy of the action with another `kind`.
fn with_kind(action: &Action, kind: ActionKind) -> Arc<Action> {
    Arc::new(Action { kind, ..action.clone() })
}

/// The action of one part of a node's deployment.
fn deploy_part(step: &Planned, deploy: &DeployNodeAction, part: DeployPart) -> Arc<Action> {
    with_kind(step.action(), ActionKind::DeployNode(DeployNodeAction { part, ..deploy.clone() }))
}

pub(super) fn has_protection(host: &Object) -> bool {
    host.meta.labels.get(RemoveNodeAction::PROTECTED).is_some_and(|value| value == "true")
}
