//! Decides which nodes of a cluster serve. A node is in service unless it has an [`Absence`]. The balancers get the nodes that are in
//! service.
//!
//! `verdict` computes this from the row of a [`host`], its cordon and its drain. `balancers` records the member lists that were sent to a
//! cluster's own load balancers, and `target_groups` does the same for those of AWS.

mod attachments;
pub(crate) mod balancers;
pub(crate) mod cordons;
pub(crate) mod drains;
pub(crate) mod frozen;
#[cfg(test)]
pub(crate) mod golden;
mod health;
pub(crate) mod host;
#[cfg(test)]
pub(crate) mod service_test;
mod tables;
pub mod target_groups;
pub mod traffic;
pub(crate) mod verdict;
pub(crate) mod versioned;

use std::collections::BTreeSet;
use std::sync::Arc;

use self::host::Host;
pub(super) use self::tables::Tables;
use crate::{Notice, State};
pub(crate) use rscaler_model::health::HealthGate;
use rscaler_model::{Cluster, Cordon, Kind, Name, Node, Object, RunId, Service, level};

/// Why a node is out of service.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Absence<'a> {
    /// A person has taken the node out of service.
    Cordoned(&'a Cordon),
    /// The node is in the current batch of this run.
    Drained(RunId),
    /// This run of this job has left the node broken.
    Stranded(RunId, &'a Name),
    /// Its machine is being made or set up.
    SettingUp,
    /// Its machine is being removed.
    Leaving,
    /// The node has missed a release. If an attempt to install the release has failed, this holds the reason.
    Outdated(Option<&'a str>),
    /// The node's provider or the provider's load balancer reports that the node does not work, or no peer can reach the node.
    Failed,
    /// The cluster's health check has failed, and no healthy reading has followed.
    Unhealthy,
    /// It has stopped answering, and has had no healthy reading since.
    Silent,
    /// The node returns to service with its next healthy reading.
    Unproven,
    /// The node is new, and begins to serve after its first healthy reading.
    Untried,
}

impl State {
    /// Whether all peers know the rules of [`level::ROTATION`].
    pub(crate) fn has_rotation(&self) -> bool {
        self.level_in_log() >= level::ROTATION
    }

    /// The balancers and the health check of a cluster: its own, or else those of its policy. The balancers of a policy with `dry_run` are
    /// left out.
    pub fn service_of(&self, cluster: &Name) -> Service<'_> {
        let own = self.own_service_of(cluster);
        let Some((_, policy)) = self.policy_of(cluster) else { return own };
        let test = if own.unhealthy.is_some() { own } else { policy.service() };
        let balancers =
            if own.balancers.is_empty() && !policy.dry_run { &policy.balancers } else { own.balancers };
        Service { balancers, target_groups: own.target_groups, ..test }
    }

    /// Whether a cluster has balancers or a health check besides those of its policy.
    pub fn has_own_service(&self, cluster: &Name) -> bool {
        self.own_service_of(cluster) != Service::default()
    }

    /// Returns whether the control plane manages a cluster's size, which of its hosts serve, or its releases.
    pub fn is_managed(&self, cluster: &Name) -> bool {
        self.policy_of(cluster).is_some()
            || self.has_own_service(cluster)
            || self.releases.by_cluster().contains(cluster)
    }

    pub(crate) fn own_service_of(&self, cluster: &Name) -> Service<'_> {
        self.spec(Kind::Cluster, cluster)
            .and_then(|spec| spec.get())
            .map(Cluster::service)
            .unwrap_or_default()
    }

    /// Whether a node has no reason to be out of service.
    pub fn is_in_service(&self, node: &Name) -> bool {
        self.absences(node).is_empty()
    }

    /// All reasons for which a node is out of service.
    pub fn absences(&self, node: &Name) -> Vec<Absence<'_>> {
        versioned::absences(self, node)
    }

    /// The nodes that should get requests: those in service, and those that the planner keeps in the balancers.
    pub fn members_of(&self, cluster: &Name) -> BTreeSet<&Name> {
        versioned::members(self, cluster)
    }

    /// Returns whether a host counts towards the desired size of its cluster.
    pub(super) fn is_capacity(&self, host: &Name) -> bool {
        versioned::is_capacity(self, host)
    }

    pub(super) fn has_fault(&self, host: &Name) -> bool {
        versioned::has_fault(self, host)
    }

    /// Applies a change that may take a host out of service or bring it back. If the host comes back, the machine that was launched in its
    /// place leaves.
    pub(crate) fn change_service(&mut self, node: &Name, change: impl FnOnce(&mut State)) {
        let was_aside = !self.is_capacity(node);
        change(self);
        let Some(cluster) = self.node(node).map(|host| host.cluster.clone()) else { return };
        let is_unmarked = self.machine(node).is_none_or(|machine| machine.replace.is_none());
        if was_aside && is_unmarked && self.is_in_service(node) && self.acting_policy(&cluster).is_ok() {
            self.cancel_replacement(&cluster, std::slice::from_ref(node));
        }
        self.notify(Notice::Machine(node.clone()));
        self.notify(Notice::Scaling(cluster));
    }

    /// Like [`State::change_service`], for a change of the host's row alone.
    pub(crate) fn change_service_row(&mut self, node: &Name, change: impl FnOnce(&mut Host)) {
        self.change_service(node, |state| state.balancing.change_host(node, change));
    }

    /// Updates the service state of a host that has joined or left a cluster. It is called when a node was created, changed or deleted.
    pub(crate) fn host_changed(
        &mut self,
        name: &Name,
        before: Option<&Arc<Object>>,
        after: Option<&Arc<Object>>,
    ) {
        let left = cluster_of_node(before);
        let joined = cluster_of_node(after);
        if left == joined {
            return;
        }
        if let Some(left) = &left {
            let awaiting = self.run_awaiting_target(name);
            self.balancing.hosts.remove(name);
            if let Some(run) = awaiting
                && !self.own_service_of(left).target_groups.is_empty()
            {
                self.fail_lost_host(run, name);
            }
            self.balancing.quiet.remove(name);
            crate::releases::versioned::host_left(self, left, name);
            self.forget_in_rollouts(name);
        }
        match joined {
            None => drop(self.balancing.cordons.remove(name)),
            Some(joined) if self.machine(name).is_none() => {
                self.forget_removal(&joined, name);
                self.await_first_reading(&joined, name);
                self.await_releases(&joined, name);
            }
            Some(_) => {}
        }
    }

    /// Called when a cluster or its policy has changed. Forgets what was measured or sent for the service that it had `before`.
    pub(crate) fn service_changed(&mut self, cluster: &Name, before: Service<'_>, after: Service<'_>) {
        if before.unhealthy != after.unhealthy {
            self.scaling.forget_readings(cluster);
        }
        let is_tested = self.acts_on_health(cluster);
        if before.unhealthy != after.unhealthy || before.unhealthy.is_some() && !is_tested {
            for node in self.nodes_of(cluster).cloned().collect::<Vec<_>>() {
                if before.unhealthy != after.unhealthy {
                    self.change_application(&node, |application| {
                        (application.failing_since, application.is_unhealthy) = (None, false)
                    });
                    self.balancing.change_host(&node, |host| {
                        if !host.notes.is_needed {
                            host.record.clear();
                        }
                        // If there is still a health check, keep the notes about an overload, which the edit does not end. Reset the
                        // backoff, because the old expression may have caused it.
                        if !is_tested {
                            host.notes = host.notes.without_check();
                        } else if !host.notes.is_needed {
                            host.notes.relapses = 0;
                        }
                    });
                }
                if !is_tested && self.balancing.host(&node).health_gate.is_some() {
                    self.change_service_row(&node, |host| host.health_gate = None);
                }
            }
        }
        if self.service_of(cluster).balancers.is_empty() {
            balancers::delete_records(self, cluster);
        } else if before.balancers != after.balancers {
            versioned::balancers_edited(self, cluster);
        }
    }
}

fn cluster_of_node(object: Option<&Arc<Object>>) -> Option<Name> {
    Some(object?.spec.get::<Node>()?.cluster.clone())
}
