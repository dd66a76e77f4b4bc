//! Replaces machines that fail. A machine is first marked, so that it no longer counts and its cluster gets another one. It is
//! removed when that one is in service. If it recovers before, it loses its mark.

use std::sync::Arc;

use super::State;
use super::tasks::shorten;
use crate::command::{MachineSeen, MachineState, Outcome, Reply};
use crate::model::{Actor, EventKind, MachineStage, Name, RemovePart, ReplaceReason, Scaling, ScalingPolicy};

impl State {
    /// Replaces nodes that no peer has reached for a while: at most a quarter of them at once. They are removed only when
    /// others are in service.
    pub(super) fn mark_unreachable(&mut self, cluster: &Name, policy: &ScalingPolicy) {
        let now = self.globals.clock.wall;
        let size = self.size_of(cluster);
        let mut left = ((size.serving + size.replaced) / 4).max(1).saturating_sub(size.replaced);
        let machines =
            self.machines_of(cluster).filter(|(_, machine)| machine.stage == MachineStage::InService);
        let machines: Vec<_> = machines.map(|(node, machine)| (node.clone(), Arc::clone(machine))).collect();
        for (node, machine) in machines {
            let is_lost = || {
                let lost = machine.unreachable.zip(policy.replace_unreachable);
                lost.is_some_and(|(since, after)| now.since(since) >= after) && !self.is_blind_for(&node)
            };
            match machine.replace {
                Some(_) if self.is_protected(&node) => {
                    self.change_machine(&node, |machine| machine.replace = None);
                }
                None if left > 0 && !self.is_protected(&node) && is_lost() => {
                    left -= 1;
                    self.replace(&node, ReplaceReason::Unreachable, "is replaced: no peer can reach it");
                }
                Some(ReplaceReason::Unreachable) if machine.unreachable.is_none() => {
                    self.change_machine(&node, |machine| machine.replace = None);
                }
                _ => {}
            }
        }
    }

    /// Whether the peer that reads the counters of a node reaches none of its nodes. Then the peer is probably cut off.
    fn is_blind_for(&self, node: &Name) -> bool {
        let Some(peer) = self.assignment(node).map(|assignment| assignment.peer) else { return true };
        let mut others =
            self.assignments().filter(|(other, own)| own.peer == peer && *other != node).peekable();
        others.peek().is_some() && others.all(|(other, _)| self.has_unreachable_check(other))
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
        let mut begun = false;
        for (node, reason) in replaced.collect::<Vec<_>>() {
            let part = match reason {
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
            match seen.state {
                MachineState::Gone => self.forget_machine(&seen.node, &format!("is gone: {reason}")),
                MachineState::Impaired if machine.replace.is_none() && !self.is_protected(&seen.node) => {
                    self.replace(&seen.node, ReplaceReason::Impaired, &format!("is replaced: {reason}"));
                }
                MachineState::Impaired | MachineState::Orphaned => {}
            }
            self.scale(&machine.cluster);
        }
        self.dispatch();
        Ok(Reply::Done)
    }
}
