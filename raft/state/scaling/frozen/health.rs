//! Judges the health of hosts in `apply`.

use std::time::Duration;

use crate::State;
use crate::history::NewFact;
use crate::scaling::readings::Values;
use rscaler_command::PolicyReadings;
use rscaler_model::health::HealthGate;
use rscaler_model::{Actor, DataStatus, FactCause, FactType, Name, Purpose, ScalingFailure, Timestamp};

/// What an evaluation of `unhealthy` says about a node.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Health {
    Bad,
    /// By a reading of this time.
    Good(Timestamp),
    Unknown,
}

impl State {
    pub(super) fn judge_health(&mut self, readings: &PolicyReadings, results: &Values) {
        let cluster = &readings.cluster;
        let now = self.globals.clock.wall;
        let health = |node: &Name| match readings.data_status(Purpose::Unhealthy, Some(node)) {
            _ if results.contains_key(&Some(node.clone())) => Health::Bad,
            Some(DataStatus::Measured(at)) => Health::Good(at),
            _ if self.has_rotation() && self.awaits_health(node) => Health::Unknown,
            _ => Health::Good(now),
        };
        let nodes: Vec<_> = self.tested_nodes(cluster).map(|node| (node.clone(), health(node))).collect();
        // After a fault that all have shared, each gets the whole time to recover before it is replaced.
        let starts_anew =
            self.is_all_unhealthy(cluster) && nodes.iter().any(|(_, it)| matches!(it, Health::Good(_)));
        let warm_up = self.policy_of(cluster).map_or(Duration::ZERO, |(_, policy)| policy.warm_up);
        let unhealthy_for = self.service_of(cluster).unhealthy_for();
        let acts = self.acts_on_health(cluster);
        // If none answers, it is probably the control plane that is cut off.
        let has_witness = nodes
            .iter()
            .any(|(node, _)| self.last_login(node).is_some() && !self.reachability(node).is_silent());
        for (node, health) in nodes {
            // A new machine may fail while it warms up.
            if self.machine(&node).is_none_or(|machine| now.since(machine.since) >= warm_up) {
                self.track_failing(cluster, &node, health, (unhealthy_for, starts_anew));
            }
            if acts {
                // Without any series, no reading could bring it back.
                let is_lost = has_witness
                    && readings.data_status(Purpose::Unhealthy, Some(&node)).is_some()
                    && self.silence_of(&node).is_some_and(|long| long >= unhealthy_for);
                self.settle_health_gate(&node, health, is_lost, warm_up.max(unhealthy_for));
            }
        }
    }

    /// Notes for how long a node has been among the results of `unhealthy`.
    fn track_failing(
        &mut self,
        cluster: &Name,
        node: &Name,
        health: Health,
        (unhealthy_for, starts_anew): (Duration, bool),
    ) {
        let now = self.globals.clock.wall;
        let made_by = self.machine(node).map(|machine| machine.made_by);
        let before = self.application(node);
        let failing_since = match health {
            Health::Bad if starts_anew => Some(now),
            Health::Bad => Some(before.failing_since.unwrap_or(now)),
            Health::Good(_) => None,
            Health::Unknown => return,
        };
        let is_unhealthy = failing_since.is_some_and(|since| now.since(since) >= unhealthy_for);
        let is_proven = made_by.is_some() && (before.is_proven || failing_since.is_none());
        self.change_application(node, |it| {
            (it.failing_since, it.is_unhealthy, it.is_proven) = (failing_since, is_unhealthy, is_proven)
        });
        if is_proven && !before.is_proven {
            self.reset_launch_backoff(cluster);
        }
        if is_unhealthy && !before.is_unhealthy && !is_proven && made_by.is_some() {
            self.node_failed(
                cluster,
                ScalingFailure { run: made_by, reason: format!("`{node}` was never healthy") },
            );
        }
        if is_unhealthy != before.is_unhealthy && (is_unhealthy || failing_since.is_none()) {
            let is_own = self.own_service_of(cluster).unhealthy.is_some();
            let cause = if is_own { FactCause::ClusterExpression } else { FactCause::PolicyExpression };
            let fact = if is_unhealthy {
                NewFact::new(FactType::HostUnhealthy).cause(cause)
            } else {
                NewFact::new(FactType::HostHealthy)
            };
            self.record(Actor::System, fact.host(node));
        }
    }

    /// A new node that has had no reading for `trial` serves all the same: its series may only begin with its first requests.
    fn settle_health_gate(&mut self, node: &Name, health: Health, is_lost: bool, trial: Duration) {
        let now = self.globals.clock.wall;
        let before = self.balancing.host(node).health_gate;
        let application = self.application(node);
        let after = match (before, health) {
            (Some((HealthGate::Unhealthy, _)), _) if application.is_unhealthy => before,
            _ if application.is_unhealthy => Some((HealthGate::Unhealthy, now)),
            (Some((HealthGate::Returning, since)), Health::Good(at)) if at <= since => before,
            (_, Health::Good(_)) => None,
            (None | Some((HealthGate::New, _)), Health::Unknown) if is_lost => {
                Some((HealthGate::Silent, now))
            }
            (Some((HealthGate::New, since)), Health::Unknown)
                if now.since(since) >= trial && application.failing_since.is_none() =>
            {
                None
            }
            _ => before,
        };
        if after != before {
            self.change_service_row(node, |host| host.health_gate = after);
        }
    }
}
