//! Determines which hosts the health check applies to. The planner decides whether they are healthy.

use super::{HealthGate, versioned};
use crate::State;
use rscaler_model::{MachineStage, Name};

impl State {
    pub(crate) fn checks_health(&self, cluster: &Name) -> bool {
        self.service_of(cluster).unhealthy.is_some()
    }

    /// Whether the health check decides which hosts serve. The health check of a policy with `dry_run` does not.
    pub fn acts_on_health(&self, cluster: &Name) -> bool {
        let is_of_policy =
            self.policy_of(cluster).is_some_and(|(_, policy)| policy.unhealthy.is_some() && !policy.dry_run);
        self.has_rotation() && (is_of_policy || self.own_service_of(cluster).unhealthy.is_some())
    }

    /// Returns whether a healthy reading of this node would change anything.
    pub fn awaits_health(&self, node: &Name) -> bool {
        versioned::needs_reading(self, node)
    }

    /// Keeps a new host out of the balancers until it is healthy, unless they have no other host.
    pub(crate) fn await_first_reading(&mut self, cluster: &Name, node: &Name) {
        if self.acts_on_health(cluster) && versioned::has_other_members(self, cluster, node) {
            let now = self.globals.clock.wall;
            self.balancing.change_host(node, |host| host.health_gate = Some((HealthGate::New, now)));
        }
    }

    /// Whether a cluster has several checked hosts and all of them are unhealthy. The cause is then probably something that they share, or
    /// the health check itself. A host with a retirement notice does not count as unhealthy here, because that notice is certain.
    pub fn is_all_unhealthy(&self, cluster: &Name) -> bool {
        self.tested_nodes(cluster).all(|node| self.is_failing_and_not_retiring(node))
            && self.tested_nodes(cluster).nth(1).is_some()
    }

    fn is_failing_and_not_retiring(&self, node: &Name) -> bool {
        let application = self.application(node);
        (self.is_unhealthy(node) || application.failing_since.is_some()) && !application.is_retiring
    }

    pub(crate) fn tested_nodes<'a>(&'a self, cluster: &'a Name) -> impl Iterator<Item = &'a Name> {
        self.nodes_of(cluster).filter(|node| {
            let is_judged = self
                .machine(node)
                .map_or(self.has_rotation(), |machine| machine.stage == MachineStage::InService);
            is_judged
                && self.cordon(node).is_none()
                && !self.is_drained_by_job(node)
                && !(self.balancing.host(node).backlog.is_some() && self.is_catching_up(node))
        })
    }
}
