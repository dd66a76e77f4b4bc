//! Stores what peers and providers find out about machines. The planner decides which machines are replaced because of that.

use std::collections::BTreeSet;
use std::sync::Arc;

use super::versioned;
use crate::State;
use crate::balancing::verdict::is_given_up_for_dead;
use crate::history::NewFact;
use crate::samples::reachability::is_answer;
use crate::text::shorten;
use rscaler_command::{MachineSeen, MachineState, Outcome, Reply};
use rscaler_model::{
    Actor, Elapsed, FactDetail, FactType, FailureKind, Machine, MachineStage, Name, RemovePart,
    ReplaceReason, Scaling,
};

pub(super) const TAKEN_BACK: &str = "its provider takes it back";

impl State {
    /// Records since when a host has been unreachable, and which peers failed to reach it. Does nothing if the control plane did not launch
    /// the host's machine.
    pub(crate) fn note_reachability(&mut self, node: &Name, failure: Option<FailureKind>) {
        let Some(machine) = self.machine(node) else { return };
        let now = self.globals.clock.wall;
        let answers = is_answer(failure);
        let since = if answers { now } else { machine.unreachable.unwrap_or(now) };
        let since = self.reachability(node).ssh_fault.is_some().then_some(since);
        let mut peers = machine.unreached_by.clone();
        if since.is_none() || answers {
            peers.clear();
        } else if failure == Some(FailureKind::Unreachable) && peers.len() < Machine::WITNESSES {
            peers.extend(self.assignment(node).map(|assignment| assignment.peer));
        }
        if (since, &peers) != (machine.unreachable, &machine.unreached_by) {
            self.change_machine(node, |machine| (machine.unreachable, machine.unreached_by) = (since, peers));
        }
    }

    /// Whether a machine is surplus and the run that launches it was cancelled.
    pub(super) fn is_withdrawn(&self, machine: &Machine) -> bool {
        let is_cancelled = machine.run.and_then(|run| self.run(run)).is_some_and(|run| run.cancel_requested);
        is_cancelled && machine.replace == Some(ReplaceReason::Surplus)
    }

    pub(crate) fn replace(&mut self, node: &Name, reason: ReplaceReason, fact: NewFact) {
        self.change_machine(node, |machine| machine.replace = Some(reason));
        self.record_machine_event(node, fact);
    }

    /// Begins to remove a machine in service. Returns whether a run has begun.
    pub(super) fn remove_machine(&mut self, node: &Name, why: &str) -> bool {
        self.avoid_failed_host(node);
        if !self.machine(node).is_some_and(|machine| is_given_up_for_dead(machine)) {
            return self.begin_removal(node, RemovePart::LeaveService, why).is_some();
        }
        // The machine is dead, so skip the removal steps that would run on it.
        if self.remove_dead(node, why).is_some() {
            return true;
        }
        let now = self.globals.clock.wall;
        self.change_machine(node, |machine| (machine.stage, machine.since) = (MachineStage::Leaving, now));
        self.begin_removal(node, RemovePart::Terminate, why).is_some()
    }

    /// Applies the machine states that providers have reported.
    pub(crate) fn see_machines(&mut self, index: u64, seen: &[MachineSeen]) -> Outcome {
        let mut clusters = BTreeSet::new();
        for seen in seen.iter().take(MachineSeen::MACHINES_MAX) {
            if seen.state == MachineState::Orphaned {
                let reason = shorten(&seen.reason, Scaling::REASON_BYTES_MAX);
                let fact =
                    NewFact::new(FactType::MachineOrphaned).with(FactDetail::Instance(seen.instance.clone()));
                self.record_machine_event(&seen.node, fact.reason(&reason));
                continue;
            }
            let Some(machine) = self.machine(&seen.node).map(Arc::clone) else { continue };
            let is_it = machine.instance.as_ref() == Some(&seen.instance) && machine.run.is_none();
            if !is_it || machine.stage != MachineStage::InService {
                continue;
            }
            let reason = shorten(&seen.reason, Scaling::REASON_BYTES_MAX);
            let node = &seen.node;
            match seen.state {
                // A provider may not list a machine that people have stopped.
                MachineState::Gone if self.cordon(node).is_some() => {}
                MachineState::Gone if self.remove_dead(node, "its machine is gone").is_some() => {
                    self.change_machine(node, |machine| machine.impaired = true);
                    self.record_machine_event(node, NewFact::new(FactType::MachineGone).reason(&reason));
                }
                MachineState::Gone if self.is_registered_by_address(node, &seen.instance) => {
                    self.record_machine_event(node, NewFact::new(FactType::MachineGone).reason(&reason));
                    let now = self.globals.clock;
                    // The next tick begins its removal, which takes the address out of the target groups.
                    self.change_machine(node, |machine| {
                        (machine.stage, machine.since) = (MachineStage::Leaving, now.wall);
                        machine.not_before = now.elapsed;
                    });
                }
                MachineState::Gone => {
                    self.forget_machine(node, NewFact::new(FactType::MachineGone).reason(&reason))
                }
                MachineState::Impaired | MachineState::Recovered => {
                    let impaired = seen.state == MachineState::Impaired;
                    if impaired != machine.impaired {
                        self.change_machine(node, |machine| machine.impaired = impaired);
                        let fact = if impaired {
                            NewFact::new(FactType::MachineImpaired).reason(&reason)
                        } else {
                            NewFact::new(FactType::MachineRecovered)
                        };
                        self.record_machine_event(node, fact);
                    }
                }
                MachineState::Unhealthy | MachineState::Retiring | MachineState::Healthy => {
                    let unhealthy = seen.state != MachineState::Healthy;
                    self.change_application(node, |application| {
                        application.is_retiring = seen.state == MachineState::Retiring
                    });
                    if unhealthy != self.machine_facts(node).is_some_and(|facts| facts.unhealthy) {
                        self.change_facts(node, |facts| facts.unhealthy = unhealthy);
                        let fact = if unhealthy {
                            NewFact::new(FactType::MachineUnhealthy).reason(&reason)
                        } else {
                            NewFact::new(FactType::MachineHealthy)
                        };
                        self.record_machine_event(node, fact);
                    }
                }
                MachineState::Interrupted => self.interrupt(node, &machine.cluster, &reason),
                MachineState::Moved => self.move_node(index, node, &seen.reason),
                MachineState::Unseen => {
                    self.set_waiting(node, Some(reason.as_str()).filter(|reason| !reason.is_empty()))
                }
                MachineState::Orphaned => {}
            }
            clusters.insert(machine.cluster.clone());
        }
        for cluster in &clusters {
            self.scale(cluster);
        }
        self.dispatch();
        Ok(Reply::Done)
    }

    /// Marks a machine for replacement after its provider's two-minute notice. No rate limit applies, because the provider ends the machine
    /// in any case.
    fn interrupt(&mut self, node: &Name, cluster: &Name, reason: &str) {
        self.record_machine_event(node, NewFact::new(FactType::MachineInterrupted).reason(reason));
        let is_kept = self.is_protected(node) || self.cordon(node).is_some();
        if is_kept || self.policy_of(cluster).is_some_and(|(_, policy)| policy.dry_run) {
            return;
        }
        self.change_machine(node, |machine| machine.replace = Some(ReplaceReason::Interrupted));
        versioned::take_notice(self, node, cluster);
        self.change_scaling(cluster, |row| row.not_before = Elapsed(0));
    }

    /// Records the time of an interruption notice. Without a policy, the removal begins at once. With a policy, the planner decides when
    /// the machine is drained.
    pub(super) fn take_notice(&mut self, node: &Name, cluster: &Name) {
        let now = self.globals.clock.wall;
        self.balancing.change_host(node, |host| _ = host.notice.get_or_insert(now));
        if self.policy_of(cluster).is_none() {
            self.begin_removal(node, RemovePart::LeaveService, TAKEN_BACK);
        }
    }

    fn record_machine_event(&mut self, node: &Name, fact: NewFact) {
        self.record(Actor::System, fact.host(node));
    }
}

impl State {
    /// Cancels the replacement of these hosts, so that their successors leave instead.
    pub(crate) fn cancel_replacement(&mut self, cluster: &Name, hosts: &[Name]) {
        versioned::keep_machines(self, cluster, hosts);
    }
}
