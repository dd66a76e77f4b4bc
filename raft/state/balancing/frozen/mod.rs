//! The rules for load balancing at earlier feature levels. Old logs replay through them, so their results must never change.

mod members;

use std::collections::BTreeSet;

use super::verdict::is_given_up_for_dead;
use super::versioned::{Rules, TODAY};
use super::{Absence, balancers};
use crate::State;
use rscaler_model::health::HealthGate;
use rscaler_model::{Machine, MachineStage, Name, ReplaceReason, level};

pub(super) fn rules(level: u16) -> &'static Rules {
    match level {
        ..level::PLANS => &BEFORE_PLANS,
        level::PLANS..level::GUARD => &BEFORE_GUARD,
        _ => &TODAY,
    }
}

/// `apply` fails open: it decides which hosts get requests if none is in service.
const BEFORE_GUARD: Rules = Rules {
    absences: members::absences,
    members: members::members,
    has_other_members: members::has_other_members,
    stop_keeping: |_, _| {},
    ..TODAY
};

/// `apply` updates the balancers. Membership and capacity each judge a host in their own way.
const BEFORE_PLANS: Rules = Rules {
    reads_targets: |_| false,
    send_members: |state, cluster| _ = state.notify_balancers(cluster),
    balancers_edited: balancers::frozen::entries_edited,
    absences: State::old_absences,
    members: State::old_members,
    has_other_members: |state, cluster, _| balancers::has_members(state, cluster),
    needs_reading: State::old_awaits_health,
    is_capacity: |state, node| !state.is_set_aside(node),
    has_fault,
    ..BEFORE_GUARD
};

pub(crate) fn has_fault(state: &State, node: &Name) -> bool {
    state.machine(node).is_some_and(|machine| state.fails(node, machine))
}

impl State {
    /// Whether it would change anything if a node were shown to be healthy.
    fn old_awaits_health(&self, node: &Name) -> bool {
        let application = self.application(node);
        self.balancing.host(node).health_gate.is_some()
            || application.failing_since.is_some()
            || self.reachability(node).is_silent()
            || self.machine(node).is_some() && !application.is_proven
    }

    /// All reasons for which a node is out of service.
    fn old_absences(&self, node: &Name) -> Vec<Absence<'_>> {
        let host = self.balancing.host(node);
        let machine = self.machine(node);
        let of_machine = machine.and_then(|machine| match machine.stage {
            MachineStage::InService => {
                let is_rejected = self.machine_facts(node).is_some_and(|facts| facts.unhealthy)
                    && !machine.application.is_retiring;
                (is_given_up_for_dead(machine) || is_rejected).then_some(Absence::Failed)
            }
            MachineStage::Leaving => Some(Absence::Leaving),
            _ => Some(Absence::SettingUp),
        });
        let is_marked = machine
            .is_some_and(|it| it.replace == Some(ReplaceReason::Unhealthy) && it.application.is_unhealthy);
        let of_health = match host.health_gate {
            Some((HealthGate::New, _)) => Some(Absence::Untried),
            Some((HealthGate::Returning, _)) => Some(Absence::Unproven),
            Some((HealthGate::Unhealthy, _)) => Some(Absence::Unhealthy),
            Some((HealthGate::Silent, _)) => Some(Absence::Silent),
            None => is_marked.then_some(Absence::Unhealthy),
        };
        let of_release = host.backlog.as_ref().map(|it| Absence::Outdated(it.failure.as_deref()));
        let of_turn = host.turn.filter(|turn| turn.is_drained).map(|turn| Absence::Drained(turn.run));
        let of_job = host.stranding.as_ref().map(|it| Absence::Stranded(it.run, &it.job));
        [self.cordon(node).map(Absence::Cordoned), of_turn, of_job, of_machine, of_release, of_health]
            .into_iter()
            .flatten()
            .collect()
    }

    /// The nodes that should get requests: those in service or, if only their health keeps all out, the unhealthy ones. The fault
    /// may then be one that they share, or that of the test.
    fn old_members(&self, cluster: &Name) -> BTreeSet<&Name> {
        if !self.has_rotation() {
            return self.members_of_older_peers(cluster);
        }
        // A run may hold a node for a later step that removes it.
        let is_held = |node: &Name| {
            self.machine(node).and_then(|it| it.run).is_some_and(|run| self.has_skipped(run, node))
        };
        let those = |is_excused: &dyn Fn(Absence<'_>) -> bool| {
            let counts = |node: &&Name| {
                self.absences(node)
                    .into_iter()
                    .all(|it| is_excused(it) || it == Absence::Leaving && is_held(node))
            };
            self.nodes_of(cluster).filter(counts).collect::<BTreeSet<_>>()
        };
        let serving = those(&|_| false);
        let has_batch =
            std::cell::LazyCell::new(|| self.nodes_of(cluster).any(|node| self.is_drained_by_job(node)));
        if serving.is_empty() {
            those(&|it| {
                matches!(it, Absence::Unhealthy | Absence::Silent | Absence::Unproven | Absence::Untried)
                    || matches!(it, Absence::Stranded(..)) && !*has_batch
            })
        } else {
            serving
        }
    }

    fn members_of_older_peers(&self, cluster: &Name) -> BTreeSet<&Name> {
        let has_others = self.size_of(cluster).serving > 0;
        let is_member = |node: &&Name| {
            self.machine(node).is_none_or(|machine| match machine.stage {
                MachineStage::InService => {
                    !(is_given_up_for_dead(machine)
                        || has_others && self.absences(node).contains(&Absence::Unhealthy))
                }
                MachineStage::Leaving => machine.run.is_some_and(|run| self.has_skipped(run, node)),
                _ => false,
            })
        };
        self.nodes_of(cluster).filter(is_member).collect()
    }

    /// Whether a node is out of service, and stays in its cluster all the same. Then it does not count as capacity.
    pub(crate) fn is_set_aside(&self, node: &Name) -> bool {
        let host = self.balancing.host(node);
        let is_doubted = match host.health_gate {
            Some((HealthGate::Returning | HealthGate::Silent, _)) => true,
            Some((HealthGate::Unhealthy, _)) => self.machine(node).is_none() || self.is_protected(node),
            Some((HealthGate::New, _)) | None => false,
        };
        is_doubted && host.turn.is_none()
            || host.backlog.is_some()
            || host.stranding.is_some()
            || self.cordon(node).is_some()
    }

    /// Whether its provider, a peer or a load balancer finds that a machine does not work.
    pub(crate) fn fails(&self, node: &Name, machine: &Machine) -> bool {
        machine.is_failing() || self.is_unhealthy(node)
    }
}
