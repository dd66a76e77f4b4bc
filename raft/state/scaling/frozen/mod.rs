//! The rules for clusters at earlier feature levels. Old logs replay through them, so their results must never change.

mod early;
mod healing;
mod health;

use std::collections::BTreeMap;
use std::sync::Arc;

use super::versioned::{Rules, TODAY};
use crate::balancing::frozen::has_fault;
use crate::{Missing, State, why_missing};
use rscaler_model::{Choose, Machine, MachineStage, Name, RemovePart, ScalingPolicy, Timestamp, level};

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
    } else if level < level::KEPT_MACHINES {
        &BEFORE_KEPT_MACHINES
    } else {
        &TODAY
    }
}

/// Scaling deletes a machine whoever has launched it, and whatever became of its removal steps. A `null` counts as a missing key.
const BEFORE_KEPT_MACHINES: Rules = Rules {
    lacks_value: |state, id, has_value| !has_value && why_missing(state, id) == Missing::NoReading,
    is_by_person: |_, _| false,
    must_keep: |_, _, _, _| false,
    hosts_for,
    ..TODAY
};

/// A profile check prefers hosts whose SSH keys are not recorded yet.
fn hosts_for<'a>(state: &State, free: Vec<&'a String>, node: &Name) -> Vec<&'a String> {
    let known = state
        .machine(node)
        .filter(|machine| state.is_check(machine))
        .and_then(|machine| state.scaling.pool_keys.get(super::pools::profile_of(machine)?));
    let unknown: Vec<_> =
        free.iter().copied().filter(|host| known.is_some_and(|keys| !keys.contains_key(*host))).collect();
    if unknown.is_empty() { free } else { unknown }
}

/// `apply` decides about health, launches and removals. Shrinking and renewal each judge a host in their own way.
const BEFORE_PLANS: Rules = Rules {
    is_planned: |_, _| false,
    scale: |state, cluster| state.follow_policy(cluster) | state.notify_balancers(cluster),
    meet: State::meet,
    judge_health: State::judge_health,
    keep_machines: State::keep_machines,
    is_proven: |state, cluster, node| !has_fault(state, node) && !state.is_in_doubt(cluster, node),
    choose_leaving: State::old_choice,
    situation: State::situation_with,
    note_edit: |_, _, _| {},
    size_before_removal: |state, cluster, _| state.size_of(cluster).serving,
    size_without_hold: |_, _| None,
    measured_since: |_, _, _| None,
    ..BEFORE_KEPT_MACHINES
};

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
        let application = self.application(node);
        self.checks_health(cluster) && (!application.is_proven || application.failing_since.is_some())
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
