//! The rules for clusters at earlier feature levels. Old logs replay through them, so their results must never change.

mod early;
mod healing;
mod health;
mod members;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use super::healing::is_given_up_for_dead;
use super::versioned::{Rules, TODAY};
use crate::{Absence, State};
use rscaler_model::health::HealthGate;
use rscaler_model::{
    Choose, Machine, MachineStage, Name, RemovePart, ReplaceReason, ScalingPolicy, Timestamp, level,
};

/// The most runs that one look at a cluster begins.
const RUNS_MAX: u32 = 50;
/// An hour in ms, for [`Choose::BillingHour`].
const HOUR_MS: i64 = 3_600_000;

pub(super) fn rules(level: u16) -> &'static Rules {
    if level < level::SCALING {
        &early::BEFORE_SCALING
    } else if level < level::ROTATION {
        &early::BEFORE_ROTATION
    } else if level < level::PLANS {
        &BEFORE_PLANS
    } else if level < level::GUARD {
        &BEFORE_GUARD
    } else {
        &TODAY
    }
}

/// The planner has no records of hosts, and `apply` fails open.
const BEFORE_GUARD: Rules = Rules {
    absences: members::absences,
    members: members::members,
    has_other_members: members::has_other_members,
    planner_record: |_, _| None,
    stop_keeping: |_, _| {},
    ..TODAY
};

/// `apply` decides about health, launches and removals. Balancers, capacity, shrinking and renewal each judge a host in their own way.
const BEFORE_PLANS: Rules = Rules {
    is_planned: |_, _| false,
    reads_targets: |_| false,
    scale: |state, cluster| state.follow_policy(cluster) | state.notify_balancers(cluster),
    meet: State::meet,
    send_members: |state, cluster| _ = state.notify_balancers(cluster),
    balancers_edited: super::service::balancers::frozen::entries_edited,
    judge_health: State::judge_health,
    keep_machines: State::keep_machines,
    absences: State::old_absences,
    members: State::old_members,
    has_other_members: |state, cluster, _| super::service::balancers::has_members(state, cluster),
    needs_sign: State::old_awaits_health,
    is_capacity: |state, node| !state.is_set_aside(node),
    has_fault,
    is_proven: |state, cluster, node| !has_fault(state, node) && !state.is_in_doubt(cluster, node),
    choose_leaving: State::old_choice,
    situation: State::situation_with,
    note_edit: |_, _, _| {},
    size_before_removal: |state, cluster, _| state.size_of(cluster).serving,
    size_without_hold: |_, _| None,
    measured_since: |_, _, _| None,
    ..BEFORE_GUARD
};

fn has_fault(state: &State, node: &Name) -> bool {
    state.machine(node).is_some_and(|machine| state.fails(node, machine))
}

impl State {
    /// Begins runs until the cluster has, or will have, the nodes that it should have.
    fn meet(&mut self, cluster: &Name, policy: &ScalingPolicy) -> bool {
        self.mark_failing(cluster, policy);
        self.renew_some(cluster);
        let Some(row) = self.scaling.clusters.get(cluster).map(Arc::clone) else { return false };
        self.use_surplus(cluster, row.desired);
        self.take_back_leaving(cluster, row.desired);
        let mut begun = self.drain_interrupted(cluster);
        self.withdraw_orders(cluster, row.desired);
        let size = self.size_of(cluster);
        let now = self.globals.clock.elapsed;
        let missing = row.desired.saturating_sub(size.staying());
        let may_order = row.not_before <= now && !self.make_room_in_pool(cluster, policy, missing);
        if missing > 0 && may_order {
            let reason = match row.decisions.back() {
                Some(last) if last.to > last.from && size.replaced == 0 && row.failures == 0 => {
                    last.reason.clone()
                }
                _ => format!("{} nodes are there, and {} should be", size.staying(), row.desired),
            };
            for _ in 0..missing.min(RUNS_MAX) {
                if let Err(refused) = self.begin_deployment(cluster, &policy.deploy, &reason) {
                    self.put_off(cluster, &refused.message);
                    break;
                }
                begun = true;
            }
        }
        // Nodes that are still on their way leave once they serve, so that the present ones stay until then.
        for _ in 0..size.serving.saturating_sub(row.desired).min(RUNS_MAX) {
            let choose = self.choose_of(policy);
            let Some(node) = self.choose_leaving(cluster, Some(&choose), &[]) else { break };
            begun |= self.begin_removal(&node, RemovePart::LeaveService, "the cluster shrinks").is_some();
        }
        if size.replaced > 0 && size.serving >= row.desired {
            begun |= self.remove_replaced(cluster);
        }
        begun
    }

    /// Whether the test of health has not shown yet that a machine works, or shows that it does not.
    fn is_in_doubt(&self, cluster: &Name, node: &Name) -> bool {
        let application = self.scaling.application(node);
        self.checks_health(cluster) && (!application.is_proven || application.ailing.is_some())
    }

    /// Whether it would change anything if a node were shown to be healthy.
    fn old_awaits_health(&self, node: &Name) -> bool {
        let application = self.scaling.application(node);
        self.scaling.host(node).health_gate.is_some()
            || application.ailing.is_some()
            || self.is_silent(node)
            || self.machine(node).is_some() && !application.is_proven
    }

    /// All reasons for which a node is out of service.
    fn old_absences(&self, node: &Name) -> Vec<Absence<'_>> {
        let host = self.scaling.host(node);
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
    fn is_set_aside(&self, node: &Name) -> bool {
        let host = self.scaling.host(node);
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
    fn fails(&self, node: &Name, machine: &Machine) -> bool {
        machine.is_failing() || self.is_unhealthy(node)
    }

    /// The node of a cluster that leaves next. Machines that fail come first. Those that are being replaced leave anyway.
    ///
    /// `choose` decides among the machines of the fullest zones that the base of on-demand machines does not need. Without it,
    /// the newest machine leaves, wherever it is.
    fn old_choice(&self, cluster: &Name, choose: Option<&Choose>, without: &[Name]) -> Option<Name> {
        let zones = BTreeMap::new();
        let census =
            (choose.is_some() && self.keeps_machine_facts()).then(|| self.census(cluster, &zones, without));
        let machines = self.machines_of(cluster).filter(|(node, machine)| {
            machine.stage == MachineStage::InService
                && machine.replace.is_none()
                && self.may_go(cluster, node)
                && !without.contains(*node)
        });
        let now = self.globals.clock.wall;
        // The smallest key leaves first. Equal ones leave in the order of their age and then of their names.
        let key = |(node, machine): &(&Name, &Arc<Machine>)| {
            let age = machine.created.0;
            let order = match choose.unwrap_or(&Choose::Newest) {
                Choose::Oldest => age as f64,
                Choose::Newest => -(age as f64),
                // Without data, a node may be idle or broken.
                Choose::Lowest(counter) => self.latest_on(counter, node).unwrap_or(f64::NEG_INFINITY),
                Choose::BillingHour => {
                    let Timestamp(now) = now;
                    -((now - age).rem_euclid(HOUR_MS) as f64)
                }
            };
            let place = census.as_ref().map(|census| {
                let base = self.on_demand_base(machine);
                (
                    base.is_some_and(|base| census.on_demand_serving <= base),
                    std::cmp::Reverse(census.beside(machine)),
                )
            });
            ((!self.fails(node, machine), place), order, age)
        };
        let first = machines.min_by(|one, other| {
            let (one_stays, one_order, one_age) = key(one);
            let (stays, order, age) = key(other);
            one_stays
                .cmp(&stays)
                .then(one_order.total_cmp(&order))
                .then(one_age.cmp(&age))
                .then(one.0.cmp(other.0))
        });
        first.map(|(node, _)| node.clone())
    }
}
