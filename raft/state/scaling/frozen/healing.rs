//! Replaces machines in `apply`. A machine is first marked, so that it no longer counts and its cluster gets another one. It is
//! removed when that one is in service. If it recovers before, it loses its mark.

use std::cell::LazyCell;
use std::sync::Arc;
use std::time::Duration;

use crate::State;
use crate::history::NewFact;
use crate::scaling::healing::TAKEN_BACK;
use rscaler_model::{
    Actor, Cause, FactCause, FactType, Machine, MachineStage, Name, RemovePart, ReplaceReason, ScalingPolicy,
    Supply,
};

/// How long the last member of a cluster serves after its provider's notice of two minutes. The rest is for draining.
const LAST_MEMBER_STAYS: Duration = Duration::from_secs(60);

fn replacement(cause: FactCause) -> NewFact {
    NewFact::new(FactType::ReplacementStarted).cause(cause)
}

impl State {
    /// Marks machines that fail: at most a quarter of a cluster at once, because many failures usually have one cause that passes.
    /// For those that the test of health has taken out of service, the quarter limits only deletions.
    pub(super) fn mark_failing(&mut self, cluster: &Name, policy: &ScalingPolicy) {
        let now = self.globals.clock.wall;
        let size = self.size_of(cluster);
        let machines =
            self.machines_of(cluster).filter(|(_, machine)| machine.stage == MachineStage::InService);
        let machines: Vec<_> = machines.map(|(node, machine)| (node.clone(), Arc::clone(machine))).collect();
        let marks = machines.iter().filter_map(|(_, machine)| machine.replace);
        let marked = marks
            .filter(|reason| {
                matches!(
                    reason,
                    ReplaceReason::Unreachable | ReplaceReason::Impaired | ReplaceReason::Unhealthy
                )
            })
            .count();
        let in_service = (size.serving + size.replaced) as usize;
        let mut left = (in_service / 4).max(1).saturating_sub(marked);
        // If none of several nodes answers, it is probably the control plane that is cut off.
        let is_blind =
            in_service > 1 && !self.nodes_of(cluster).any(|node| self.reachability(node).is_reached());
        let is_all_unhealthy = self.is_all_unhealthy(cluster);
        let mut kept = Vec::new();
        for (node, machine) in machines {
            if let Some(reason) = machine.replace {
                let stays = match reason {
                    ReplaceReason::Unreachable => machine.unreached_by.is_empty(),
                    ReplaceReason::Impaired => !machine.impaired,
                    ReplaceReason::Unhealthy => !self.is_unhealthy(&node),
                    _ => false,
                };
                if stays || self.is_protected(&node) {
                    kept.push(node);
                }
            } else if self.is_protected(&node)
                || self.cordon(&node).is_some()
                || self.turn_of(&node).is_some()
            {
                continue;
            } else if machine.application.is_unhealthy && !is_all_unhealthy && self.has_rotation() {
                self.replace(&node, ReplaceReason::Unhealthy, replacement(FactCause::Unhealthy));
            } else if left > 0 {
                let lost = machine.unreachable.zip(policy.replace_unreachable);
                let is_lost = lost.is_some_and(|(since, after)| now.since(since) >= after);
                if machine.impaired {
                    left -= 1;
                    self.replace(&node, ReplaceReason::Impaired, replacement(FactCause::Impaired));
                } else if self.is_unhealthy(&node) && !is_all_unhealthy {
                    left -= 1;
                    self.replace(&node, ReplaceReason::Unhealthy, replacement(FactCause::Unhealthy));
                } else if is_blind {
                    // This time does not count, so that all nodes can answer before one is replaced when the network is back.
                    if lost.is_some_and(|(since, after)| now.since(since) >= after / 4) {
                        self.change_machine(&node, |machine| machine.unreachable = Some(now));
                    }
                } else if is_lost && self.confirm_silence(&node, &machine) {
                    left -= 1;
                    self.replace(&node, ReplaceReason::Unreachable, replacement(FactCause::Unreachable));
                }
            }
        }
        self.keep_machines(cluster, &kept);
    }

    /// Whether enough peers got no answer from a node. If only one has tried, that one may be cut off: the node goes to another.
    fn confirm_silence(&mut self, node: &Name, machine: &Machine) -> bool {
        let has_tried = |peer| machine.unreached_by.contains(&peer);
        machine.unreached_by.len() >= Machine::WITNESSES
            || self.assignment(node).is_some_and(|assignment| has_tried(assignment.peer))
                && !self.assign_to_another_peer(node)
    }

    /// Takes the marks from these machines. Those that were made to replace them, which are the newest, leave instead.
    pub(super) fn keep_machines(&mut self, cluster: &Name, nodes: &[Name]) {
        if nodes.is_empty() {
            return;
        }
        let others = self.machines_of(cluster).filter(|(node, machine)| {
            let stays = machine.replace.is_none() && machine.stage != MachineStage::Leaving;
            stays && !self.is_protected(node) && !self.is_set_aside(node) && !nodes.contains(*node)
        });
        let mut others: Vec<_> = others.map(|(node, machine)| (machine.made_by, node.clone())).collect();
        others.sort();
        for node in nodes {
            self.change_machine(node, |machine| machine.replace = None);
        }
        let desired = self.scaling.clusters.get(cluster).map_or(u32::MAX, |row| row.desired);
        let surplus = self.size_of(cluster).staying().saturating_sub(desired) as usize;
        for (_, node) in others.iter().rev().take(surplus.min(nodes.len())) {
            self.replace(node, ReplaceReason::Surplus, NewFact::new(FactType::ReplacementCancelled));
            // It might wait for a machine until its time is over.
            let order = self
                .machine(node)
                .filter(|it| it.instance.is_none() && self.has_rotation())
                .and_then(|it| it.run);
            if let Some(run) =
                order.filter(|run| self.run(*run).is_some_and(|it| matches!(it.cause, Cause::Scaling { .. })))
            {
                let _ = self.cancel_run(run);
            }
        }
    }

    /// Keeps machines that were to leave again if the cluster lacks some, instead of launching further ones.
    pub(super) fn use_surplus(&mut self, cluster: &Name, desired: u32) {
        let missing = desired.saturating_sub(self.size_of(cluster).staying());
        let surplus = self.machines_of(cluster).filter(|(_, machine)| {
            machine.replace == Some(ReplaceReason::Surplus)
                && machine.stage != MachineStage::Leaving
                && !crate::scaling::versioned::is_withdrawn(self, machine)
        });
        for node in surplus.take(missing as usize).map(|(node, _)| node.clone()).collect::<Vec<_>>() {
            self.change_machine(&node, |machine| machine.replace = None);
        }
    }

    /// Cancels the newest of its own orders that have no machine yet, as far as the cluster does not need them any more.
    pub(super) fn withdraw_orders(&mut self, cluster: &Name, desired: u32) {
        if !self.scales_carefully() {
            return;
        }
        let is_own = |machine: &Machine| {
            machine
                .run
                .and_then(|run| self.run(run))
                .is_some_and(|run| matches!(run.cause, Cause::Scaling { .. }))
        };
        let coming: Vec<_> = self
            .machines_of(cluster)
            .filter(|(_, machine)| {
                machine.stage < MachineStage::InService && machine.replace.is_none() && is_own(machine)
            })
            .collect();
        let needless =
            (self.size_of(cluster).serving as usize + coming.len()).saturating_sub(desired as usize);
        let orders = coming.into_iter().filter(|(_, machine)| machine.instance.is_none());
        let mut orders: Vec<_> =
            orders.filter_map(|(node, machine)| Some((machine.run?, node.clone()))).collect();
        orders.sort();
        for (run, node) in orders.into_iter().rev().take(needless) {
            self.replace(&node, ReplaceReason::Surplus, NewFact::new(FactType::MachineOrderWithdrawn));
            let _ = self.cancel_run(run);
        }
    }

    /// Removes nodes whose place others have taken.
    pub(super) fn remove_replaced(&mut self, cluster: &Name) -> bool {
        let replaced = self.machines_of(cluster).filter_map(|(node, machine)| {
            (machine.stage == MachineStage::InService).then_some((node.clone(), machine.replace?))
        });
        let renewal = self.scaling.clusters.get(cluster).and_then(|row| row.renewal);
        let is_gated =
            renewal.is_some_and(|renewal| renewal.paused) || self.renewal_waits_for(cluster).is_some();
        let is_in_doubt = self.machines_of(cluster).any(|(node, machine)| {
            machine.stage == MachineStage::InService
                && machine.replace.is_none()
                && !self.is_set_aside(node)
                && self.is_in_doubt(cluster, node)
        });
        let size = self.size_of(cluster);
        let leaving = self
            .machines_of(cluster)
            .filter(|(_, it)| it.stage == MachineStage::Leaving && it.application.is_unhealthy);
        let mut left = (size.serving as usize / 4).max(1).saturating_sub(leaving.count());
        let mut begun = false;
        for (node, reason) in replaced.collect::<Vec<_>>() {
            let application = self.application(&node);
            match reason {
                ReplaceReason::Renewed if is_gated => continue,
                ReplaceReason::Requested if is_in_doubt => continue,
                ReplaceReason::Unhealthy if application.is_unhealthy && self.has_rotation() => {
                    // The fault may be one that its successor shares. One that never worked must not pile up for that.
                    if left == 0 || is_in_doubt && application.is_proven {
                        continue;
                    }
                    left -= 1;
                }
                _ => {}
            }
            begun |= self.remove_machine(&node, "another node has taken its place");
        }
        begun
    }

    /// If the cluster lacks a machine and its pool has none, returns a failed one to the pool, so that it is set up again. Returns
    /// whether a host is about to become free.
    pub(super) fn make_room_in_pool(&mut self, cluster: &Name, policy: &ScalingPolicy, missing: u32) -> bool {
        let size = self.size_of(cluster);
        let has_order = |(node, machine): (&Name, &Arc<Machine>)| {
            machine.stage < MachineStage::Started && self.standby_host(node).is_none()
        };
        let lacks =
            size.replaced + size.leaving > 0 && (missing > 0 || self.machines_of(cluster).any(has_order));
        let Some(pool) = (lacks && self.has_rotation()).then(|| self.full_pool_of(policy)).flatten() else {
            return false;
        };
        let may_restart = matches!(pool, Supply::Pool { start: Some(_), .. });
        let is_curable = |(node, machine): &(&Name, &Arc<Machine>)| {
            let is_failed = match machine.replace {
                Some(ReplaceReason::Unhealthy | ReplaceReason::Outdated) => true,
                Some(ReplaceReason::Unreachable) => may_restart,
                _ => false,
            };
            is_failed && self.standby_host(node).is_some()
        };
        let failed: Vec<_> =
            self.machines_of(cluster).filter(is_curable).map(|(node, it)| (node.clone(), it.stage)).collect();
        if failed.iter().any(|(_, stage)| *stage == MachineStage::Leaving) {
            return true;
        }
        failed.first().is_some_and(|(node, _)| {
            !self.is_all_unhealthy(cluster)
                && self.remove_machine(node, "its pool has no other host, so it is set up again")
        })
    }

    /// Drains the machines that their provider takes back. The last member serves on for a while, in case its successor is quick.
    pub(super) fn drain_interrupted(&mut self, cluster: &Name) -> bool {
        let now = self.globals.clock.wall;
        let is_interrupted =
            |node: &Name| self.machine(node).is_some_and(|it| it.replace == Some(ReplaceReason::Interrupted));
        let has_others =
            LazyCell::new(|| self.members_of(cluster).into_iter().any(|node| !is_interrupted(node)));
        let is_due = |node: &&Name| {
            let Some(at) = self.balancing.host(node).notice else { return false };
            is_interrupted(node)
                && self.is_set_up(node)
                && (now.since(at) >= LAST_MEMBER_STAYS || *has_others)
        };
        let due: Vec<Name> =
            self.machines_of(cluster).map(|(node, _)| node).filter(is_due).cloned().collect();
        due.iter()
            .filter(|node| self.begin_removal(node, RemovePart::LeaveService, TAKEN_BACK).is_some())
            .count()
            > 0
    }

    /// Continues the renewal of a cluster once the last machines have been replaced.
    pub(super) fn renew_some(&mut self, cluster: &Name) {
        let Some(renewal) = self.scaling.clusters.get(cluster).and_then(|row| row.renewal) else { return };
        let size = self.size_of(cluster);
        // A machine that can't be deleted, for example while its zone is down, does not hold up the others.
        let holds_up = |(node, machine): (&Name, &Arc<Machine>)| {
            let is_stuck = || machine.failures > 0 || self.is_in_avoided_subnet(node, cluster);
            machine.stage == MachineStage::Leaving && !(self.keeps_machine_facts() && is_stuck())
        };
        if renewal.paused || size.replaced + size.coming > 0 || self.machines_of(cluster).any(holds_up) {
            return;
        }
        let old: Vec<Name> = self.left_to_renew(cluster).into_iter().cloned().collect();
        if old.is_empty() {
            self.change_scaling(cluster, |row| row.renewal = None);
            let kind =
                if renewal.undoes.is_some() { FactType::RenewalUndone } else { FactType::RenewalFinished };
            self.record(Actor::System, NewFact::new(kind).cluster(cluster));
        }
        let free: Vec<Name> = old.into_iter().filter(|node| self.cordon(node).is_none()).collect();
        for node in free.into_iter().take(renewal.batch as usize) {
            self.replace(&node, ReplaceReason::Renewed, NewFact::new(FactType::MachineRenewing));
        }
    }

    /// Lets machines serve again that the cluster lacks, and whose removal has not got past a balancer that is down.
    pub(super) fn take_back_leaving(&mut self, cluster: &Name, desired: u32) {
        if !self.has_rotation() || self.balancing_failure(cluster).is_none() {
            return;
        }
        let held = self
            .machines_of(cluster)
            .filter_map(|(node, _)| Some((node.clone(), self.reversible_removal(node)?)));
        let missing = desired.saturating_sub(self.size_of(cluster).staying());
        for (node, run) in held.take(missing as usize).collect::<Vec<_>>() {
            self.reverse_removal(&node, run);
        }
    }
}
