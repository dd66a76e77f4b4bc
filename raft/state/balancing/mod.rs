//! Which nodes of a cluster serve. A node is in service unless it has an [`Absence`], and the balancers get those that are.

mod attachments;
pub(crate) mod balancers;
pub(crate) mod cordons;
#[cfg(test)]
pub(crate) mod golden;
mod health;
pub(crate) mod inheritance;
#[cfg(test)]
pub(crate) mod service_test;
mod silence;
pub mod target_groups;
pub mod traffic;
pub(crate) mod turns;
pub(crate) mod verdict;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use serde::{Deserialize, Serialize};

use self::turns::{BatchMembership, Stranding};
use super::releases::catch_up::InstallFailure;
use super::releases::key_changes::KeyChange;
use super::releases::versions::{Backlog, HostRelease};
use super::versioned;
use crate::{Notice, State};
use rscaler_command::Attachment;
pub(crate) use rscaler_model::health::HealthGate;
use rscaler_model::health::HealthNotes;
use rscaler_model::{
    Application, Cluster, Cordon, Kind, Name, Node, Object, RunId, Service, Timestamp, level, stored,
};

/// The stored service state of a host: its health, its releases, and its registration in load balancers.
#[stored(fields = 7)]
#[derive(Clone, PartialEq, Debug, Default, Serialize, Deserialize)]
pub(crate) struct Host {
    /// Used only if the host has no machine. Otherwise the machine's row has this state.
    pub(crate) application: Application,
    /// Why it needs a healthy reading before it serves, and since when.
    pub(crate) health_gate: Option<(HealthGate, Timestamp)>,
    /// The installed release of each job.
    pub(crate) releases: BTreeMap<Name, HostRelease>,
    /// Set if it has missed a release, and does not serve until it has that.
    pub(crate) backlog: Option<Backlog>,
    pub(crate) attachment: Attachment,
    /// When its provider announced that it takes the machine back.
    pub(crate) notice: Option<Timestamp>,
    pub(crate) leaving: Leaving,
    #[since(level::ROLLOUTS)]
    pub(crate) turn: Option<BatchMembership>,
    #[since(level::ROLLOUTS)]
    pub(crate) stranding: Option<Stranding>,
    #[since(level::PLANS)]
    pub(crate) notes: HealthNotes,
    /// The address that the provider of its machine listed last. It is stored once the host is edited.
    #[since(level::PLANS)]
    pub(crate) listed_address: Option<String>,
    #[since(level::PLANS)]
    pub(crate) install_failure: Option<InstallFailure>,
    /// The last run of a release that found it out of service.
    #[since(level::PLANS)]
    pub(crate) absent_before: Option<RunId>,
    /// The SSH keys that a person has deleted. They identify the machine that has the host's releases, and are kept until the host has keys
    /// again.
    #[since(level::PLANS)]
    pub(crate) forgotten_keys: Vec<String>,
    /// Set from when all its SSH keys are replaced until it is known which releases it has.
    #[since(level::PLANS)]
    pub(crate) key_change: Option<KeyChange>,
    /// What the planner remembers about it. `apply` never decodes this.
    #[since(level::GUARD)]
    pub(crate) record: Vec<u8>,
}

/// What is known about the work of a node that is being removed.
#[stored(fields = 3)]
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub(crate) struct Leaving {
    /// When its balancers stopped sending it work.
    pub(crate) unlisted_at: Option<Timestamp>,
    /// The time of its last sample that showed work.
    pub(crate) busy_at: Option<Timestamp>,
    /// Whether it has been shown to be idle, or a person has said so.
    pub(crate) is_idle: bool,
}

/// Why a node is out of service.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Absence<'a> {
    /// A person has taken it out.
    Cordoned(&'a Cordon),
    /// It is in the present batch of this run.
    Drained(RunId),
    /// This run of this job has left it broken.
    Stranded(RunId, &'a Name),
    /// Its machine is being made or set up.
    SettingUp,
    /// Its machine is being removed.
    Leaving,
    /// It has missed a release. With the reason, if it has failed to get that.
    Outdated(Option<&'a str>),
    /// Its provider or its provider's load balancer finds that it does not work, or no peer can reach it.
    Failed,
    /// The cluster's health check has failed, and no healthy reading has followed.
    Unhealthy,
    /// It has stopped answering, and has had no healthy reading since.
    Silent,
    /// It returns with its next healthy reading.
    Unproven,
    /// It is new, and serves from its first healthy reading.
    Untried,
}

impl State {
    /// Whether all peers know the rules of [`level::ROTATION`].
    pub fn has_rotation(&self) -> bool {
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

    /// Whether the control plane looks after the size, the service or the release of a cluster.
    pub fn is_managed(&self, cluster: &Name) -> bool {
        self.policy_of(cluster).is_some()
            || self.has_own_service(cluster)
            || self.scaling.releases.contains(cluster)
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

    /// Whether a host counts towards the desired number.
    pub(super) fn is_capacity(&self, host: &Name) -> bool {
        versioned::is_capacity(self, host)
    }

    pub(super) fn has_fault(&self, host: &Name) -> bool {
        versioned::has_fault(self, host)
    }

    /// Cancels the replacement of these hosts, so that their successors leave instead.
    pub(super) fn cancel_replacement(&mut self, cluster: &Name, hosts: &[Name]) {
        versioned::keep_machines(self, cluster, hosts);
    }

    /// Applies a change that may take a host out of service or bring it back. If the host comes back, the machine that was launched in its
    /// place leaves.
    pub(crate) fn change_service(&mut self, node: &Name, change: impl FnOnce(&mut super::Tables)) {
        let was_aside = !self.is_capacity(node);
        change(&mut self.scaling);
        let Some(cluster) = self.node(node).map(|host| host.cluster.clone()) else { return };
        let is_unmarked = self.machine(node).is_none_or(|machine| machine.replace.is_none());
        if was_aside && is_unmarked && self.is_in_service(node) && self.acting_policy(&cluster).is_ok() {
            self.cancel_replacement(&cluster, std::slice::from_ref(node));
        }
        self.notify(Notice::Machine(node.clone()));
        self.notify(Notice::Scaling(cluster));
    }

    /// Called when a node was created, changed or deleted.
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
            self.scaling.hosts.remove(name);
            if let Some(run) = awaiting
                && !self.own_service_of(left).target_groups.is_empty()
            {
                self.fail_lost_host(run, name);
            }
            self.scaling.quiet.remove(name);
            super::releases::versioned::host_left(self, left, name);
            self.forget_in_rollouts(name);
        }
        match joined {
            None => drop(self.scaling.cordons.remove(name)),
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
            self.scaling.readings.remove(cluster);
        }
        let is_tested = self.acts_on_health(cluster);
        if before.unhealthy != after.unhealthy || before.unhealthy.is_some() && !is_tested {
            for node in self.nodes_of(cluster).cloned().collect::<Vec<_>>() {
                if before.unhealthy != after.unhealthy {
                    self.scaling.change_application(&node, |application| {
                        (application.ailing, application.is_unhealthy) = (None, false)
                    });
                    self.scaling.change_host(&node, |host| {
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
                if !is_tested && self.scaling.host(&node).health_gate.is_some() {
                    self.change_service(&node, |tables| {
                        tables.change_host(&node, |host| host.health_gate = None)
                    });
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
