//! Replaces machines that fail. A machine is first marked, so that it no longer counts and its cluster gets another one. It is
//! removed when that one is in service. If it recovers before, it loses its mark.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use super::State;
use super::tasks::shorten;
use crate::command::{MachineSeen, MachineState, Outcome, Reply};
use crate::model::{
    Actor, EventKind, MachineStage, Name, PeerId, RemovePart, ReplaceReason, Scaling, ScalingPolicy,
};

type Reach = BTreeMap<PeerId, (usize, bool)>;

impl State {
    /// Marks machines that fail: at most a quarter of a cluster at once, because many failures usually have one cause that passes.
    pub(super) fn mark_failing(&mut self, cluster: &Name, policy: &ScalingPolicy) {
        let now = self.globals.clock.wall;
        let size = self.size_of(cluster);
        let machines =
            self.machines_of(cluster).filter(|(_, machine)| machine.stage == MachineStage::InService);
        let machines: Vec<_> = machines.map(|(node, machine)| (node.clone(), Arc::clone(machine))).collect();
        let marks = machines.iter().filter_map(|(_, machine)| machine.replace);
        let marked = marks.filter(|reason| *reason != ReplaceReason::Renewed).count();
        let mut left = ((size.serving + size.replaced) as usize / 4).max(1).saturating_sub(marked);
        let mut reach = None;
        for (node, machine) in machines {
            if let Some(reason) = machine.replace {
                let has_recovered = match reason {
                    ReplaceReason::Unreachable => machine.unreachable.is_none(),
                    ReplaceReason::Impaired => !machine.impaired,
                    ReplaceReason::Renewed => false,
                };
                if has_recovered || self.is_protected(&node) {
                    self.change_machine(&node, |machine| machine.replace = None);
                }
            } else if left > 0 && !self.is_protected(&node) {
                let lost = machine.unreachable.zip(policy.replace_unreachable);
                if machine.impaired {
                    left -= 1;
                    self.replace(&node, ReplaceReason::Impaired, "is replaced: it does not work");
                } else if lost.is_some_and(|(since, after)| now.since(since) >= after)
                    && !self.is_blind_for(&node, reach.get_or_insert_with(|| self.reach_of_peers()))
                {
                    left -= 1;
                    self.replace(&node, ReplaceReason::Unreachable, "is replaced: no peer can reach it");
                }
            }
        }
    }

    /// For each peer that reads counters: of how many nodes, and whether it reaches any of them.
    fn reach_of_peers(&self) -> Reach {
        let mut peers = Reach::new();
        for (node, assignment) in self.assignments() {
            let (nodes, reaches_any) = peers.entry(assignment.peer).or_default();
            *nodes += 1;
            *reaches_any = *reaches_any || !self.has_unreachable_check(node);
        }
        peers
    }

    /// Whether it is probably the peer of an unreachable node that is cut off: it reaches none of its other nodes. If it has no
    /// others, those of the other peers tell.
    fn is_blind_for(&self, node: &Name, peers: &Reach) -> bool {
        match self.assignment(node).and_then(|assignment| peers.get(&assignment.peer)) {
            None => true,
            Some((1, _)) => peers.len() > 1 && !peers.values().any(|(_, reaches_any)| *reaches_any),
            Some((_, reaches_any)) => !reaches_any,
        }
    }

    pub(super) fn replace(&mut self, node: &Name, reason: ReplaceReason, what: &str) {
        self.change_machine(node, |machine| machine.replace = Some(reason));
        self.record(Actor::System, EventKind::Machine(node.clone()), format!("node `{node}` {what}"));
    }

    /// Removes nodes whose place others have taken.
    pub(super) fn remove_replaced(&mut self, cluster: &Name) -> bool {
        let replaced = self.machines_of(cluster).filter_map(|(node, machine)| {
            (machine.stage == MachineStage::InService).then_some((node.clone(), machine.replace?))
        });
        let (mut begun, is_gated) = (false, self.renewal_waits_for(cluster).is_some());
        for (node, reason) in replaced.collect::<Vec<_>>() {
            let part = match reason {
                ReplaceReason::Renewed if is_gated => continue,
                ReplaceReason::Renewed => RemovePart::LeaveService,
                // Nothing can be run there any more.
                ReplaceReason::Unreachable | ReplaceReason::Impaired => RemovePart::Terminate,
            };
            if part == RemovePart::Terminate {
                let now = self.globals.clock.wall;
                self.change_machine(&node, |machine| {
                    (machine.stage, machine.since) = (MachineStage::Leaving, now);
                });
            }
            begun |= self.begin_removal(&node, part, "another node has taken its place").is_some();
        }
        begun
    }

    /// Takes over what providers say about machines.
    pub(super) fn see_machines(&mut self, seen: &[MachineSeen]) -> Outcome {
        let mut clusters = BTreeSet::new();
        for seen in seen.iter().take(MachineSeen::MACHINES_MAX) {
            if seen.state == MachineState::Orphaned {
                let reason = shorten(&seen.reason, Scaling::REASON_BYTES_MAX);
                let message = format!("machine {} of node `{}`: {reason}", seen.instance, seen.node);
                self.record(Actor::System, EventKind::Machine(seen.node.clone()), message);
                continue;
            }
            let Some(machine) = self.machine(&seen.node).map(Arc::clone) else { continue };
            let is_it = machine.instance.as_ref() == Some(&seen.instance) && machine.run.is_none();
            if !is_it || machine.stage != MachineStage::InService {
                continue;
            }
            let reason = shorten(&seen.reason, Scaling::REASON_BYTES_MAX);
            let impaired = seen.state == MachineState::Impaired;
            if seen.state == MachineState::Gone {
                self.forget_machine(&seen.node, &format!("is gone: {reason}"));
            } else if impaired != machine.impaired {
                self.change_machine(&seen.node, |machine| machine.impaired = impaired);
                let what =
                    if impaired { format!("does not work: {reason}") } else { "works again".to_string() };
                let message = format!("the machine of node `{}` {what}", seen.node);
                self.record(Actor::System, EventKind::Machine(seen.node.clone()), message);
            }
            clusters.insert(machine.cluster.clone());
        }
        for cluster in &clusters {
            self.scale(cluster);
        }
        self.dispatch();
        Ok(Reply::Done)
    }
}
