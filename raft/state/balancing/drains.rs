//! A job with `drain` takes a node out of service for its *turn*: the time in which the node is in the job's current batch. If the job
//! leaves the node broken, the node is *stranded*: it stays out until the job succeeds there, or a person says that it is fine.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use super::{Absence, HealthGate};
use crate::State;
use crate::history::NewFact;
use rscaler_command::Attachment;
use rscaler_model::holds::NotBack;
use rscaler_model::{Actor, FactType, Name, Origin, Run, RunId, Timestamp, stored};

/// One tick ends the alert suppression of at most this many hosts.
const EXPIRED_MAX: usize = 1000;

/// Marks a host as part of the current batch of a run. Meanwhile the host counts as capacity, and is neither replaced nor deleted.
#[stored(fields = 3)]
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(crate) struct BatchMembership {
    pub(crate) run: RunId,
    pub(crate) is_drained: bool,
    /// Whether the run waits until the host serves again. It does not wait for a host that was already unhealthy before its batch.
    pub(crate) must_return: bool,
}

/// The run that has left a node broken.
#[stored(fields = 2)]
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(crate) struct Stranding {
    pub(crate) run: RunId,
    pub(crate) job: Name,
}

impl State {
    /// Returns the run that has this node in its current batch, if that run drains the node.
    pub fn turn_of(&self, node: &Name) -> Option<RunId> {
        self.balancing.host(node).turn.map(|turn| turn.run)
    }

    pub(crate) fn is_drained_by_job(&self, node: &Name) -> bool {
        self.balancing.host(node).turn.is_some_and(|turn| turn.is_drained)
    }

    /// Returns the hosts that are in a draining batch in the clusters of these hosts, with their runs. Two such runs in one cluster could
    /// leave no host serving.
    pub(crate) fn batch_members_beside(
        &self,
        batch: &[Name],
    ) -> impl Iterator<Item = (RunId, &Name)> + use<'_> {
        let clusters: BTreeSet<&Name> =
            batch.iter().filter_map(|node| Some(&self.node(node)?.cluster)).collect();
        let turns = self.balancing.hosts.iter().filter_map(|(node, host)| Some((host.turn?.run, node)));
        turns.filter(move |(_, node)| self.node(node).is_some_and(|host| clusters.contains(&host.cluster)))
    }

    /// Returns whether a run that drains hosts currently has a batch in this cluster.
    pub(crate) fn has_batch_in(&self, cluster: &Name) -> bool {
        self.hosts_in_batches_of(cluster).next().is_some()
    }

    /// The hosts of a cluster that are in the current batch of a run that drains.
    pub fn hosts_in_batches_of<'a>(&'a self, cluster: &'a Name) -> impl Iterator<Item = &'a Name> {
        self.open_rollouts().flat_map(|rollout| &rollout.batch).filter(move |node| {
            self.turn_of(node).is_some() && self.node(node).is_some_and(|host| host.cluster == *cluster)
        })
    }

    pub(crate) fn join_batch(&mut self, node: &Name, run: RunId) {
        let must_return = !super::target_groups::stays_withheld(self, node)
            && self.absences(node).iter().all(|absence| {
                matches!(absence, Absence::Stranded(..) | Absence::Unproven | Absence::Untried)
            });
        self.balancing.change_host(node, |host| {
            host.turn = Some(BatchMembership { run, is_drained: false, must_return });
            host.catch_up_progress = None;
        });
    }

    pub(crate) fn leave_batch(&mut self, node: &Name, run: RunId) {
        if self.turn_of(node) == Some(run) {
            self.undrain_node(node);
            self.change_service_row(node, |host| host.turn = None);
        }
    }

    pub(crate) fn drain_node(&mut self, node: &Name) {
        let Some(BatchMembership { run, is_drained: false, .. }) = self.balancing.host(node).turn else {
            return;
        };
        self.record(Actor::System, NewFact::new(FactType::HostDrained).host(node).run(run));
        super::versioned::stop_keeping(self, node);
        self.change_service(node, |state| {
            state.balancing.change_host(node, |host| {
                host.turn = host.turn.map(|turn| BatchMembership { is_drained: true, ..turn });
                host.health_gate = None;
            });
            state.change_application(node, |application| {
                (application.failing_since, application.is_unhealthy) = (None, false)
            });
            state.balancing.quiet.insert(node.clone(), Timestamp(i64::MAX));
        });
        self.release_held_steps();
    }

    pub(crate) fn undrain_node(&mut self, node: &Name) {
        let Some(BatchMembership { run, is_drained: true, .. }) = self.balancing.host(node).turn else {
            return;
        };
        self.record(Actor::System, NewFact::new(FactType::HostUndrained).host(node).run(run));
        let now = self.globals.clock.wall;
        let until = now + self.time_for_new_readings(node);
        let is_tested = self.node(node).is_some_and(|host| self.acts_on_health(&host.cluster));
        self.forget_failures_of_machine(node);
        self.change_service(node, |state| {
            state.balancing.change_host(node, |host| {
                host.turn = host.turn.map(|turn| BatchMembership { is_drained: false, ..turn });
                host.health_gate = is_tested.then_some((HealthGate::Returning, now));
            });
            state.balancing.quiet.insert(node.clone(), until);
        });
    }

    /// Whether a balancer may still send requests to a node that is drained.
    pub fn may_get_requests(&self, node: &Name) -> bool {
        let Some(cluster) = self.node(node).map(|host| &host.cluster) else { return false };
        let has_balancers = !self.service_of(cluster).balancers.is_empty();
        // If a balancer lists a name that no host has, that may be this host's name from before a rename.
        let mut listed = super::balancers::records(self, cluster).flat_map(|record| &record.listed);
        let has_old_name = self.machine(node).is_none() && listed.any(|name| self.node(name).is_none());
        let is_unknown = has_old_name || self.awaits_hosts(cluster);
        has_balancers && (is_unknown || self.is_listed(cluster, node) || !self.is_unlisted(cluster, node))
            || super::target_groups::is_draining(self, node)
    }

    /// Why a host does not serve yet, although its run no longer drains it. Returns `None` if it serves, or if the run does not wait for
    /// it.
    pub(crate) fn not_back(&self, node: &Name) -> Option<NotBack> {
        let cluster = &self.node(node)?.cluster;
        self.balancing.host(node).turn.filter(|turn| turn.must_return)?;
        let absences = self.absences(node);
        if !absences.is_empty() {
            return absences.iter().all(is_for_health).then_some(NotBack::NoHealthyReading);
        }
        // Do not wait for a host that AWS withholds, because an Auto Scaling group may terminate an instance at any time. The exception is
        // a host that the job has changed, because the job may then be the cause.
        if matches!(self.attachment(node), Attachment::Withheld(_))
            && self.run_awaiting_target(node).is_none()
        {
            return None;
        }
        self.awaits_balancers(cluster, node).then_some(NotBack::Unlisted)
    }

    /// The run that has changed a host, and now waits until AWS finds it healthy.
    pub(super) fn run_awaiting_target(&self, node: &Name) -> Option<RunId> {
        let turn = self.balancing.host(node).turn.filter(|turn| turn.must_return && !turn.is_drained)?;
        let is_changed = self.run(turn.run)?.rollout.as_ref()?.hosts.get(node)?.changed.is_some();
        (is_changed && *self.attachment(node) != Attachment::Attached).then_some(turn.run)
    }

    /// Whether a balancer has yet to confirm that it sends requests to a node.
    pub(crate) fn awaits_balancers(&self, cluster: &Name, node: &Name) -> bool {
        let is_detached = *self.attachment(node) != Attachment::Attached && self.may_drain(node);
        self.is_unlisted(cluster, node) || is_detached
    }

    /// Whether the alerts of a host are suppressed. They are while it is drained, and afterwards until it has new readings.
    pub(crate) fn is_quiet(&self, node: &Name) -> bool {
        self.balancing.quiet.contains(node)
    }

    /// When the suppression of a host's alerts ends. Returns `None` while the host is still drained.
    pub(crate) fn quiet_until(&self, node: &Name) -> Option<Timestamp> {
        self.balancing.quiet.get(node).map(|until| **until).filter(|until| *until != Timestamp(i64::MAX))
    }

    pub(crate) fn has_quiet_nodes(&self) -> bool {
        !self.balancing.quiet.is_empty()
    }

    pub(crate) fn expire_quiet_times(&mut self) {
        let now = self.globals.clock.wall;
        let over = self.balancing.quiet.iter().filter(|(_, until)| ***until <= now).take(EXPIRED_MAX);
        for node in over.map(|(node, _)| node.clone()).collect::<Vec<_>>() {
            self.balancing.quiet.remove(&node);
            self.release_held_steps();
        }
    }

    pub(crate) fn strand(&mut self, node: &Name, run: &Run) {
        let Some(job) = run.job.as_ref().map(|job| job.name.clone()) else { return };
        let stranding = Some(Stranding { run: run.id, job });
        if self.balancing.host(node).stranding != stranding {
            self.change_service_row(node, |host| host.stranding = stranding);
            self.record(Actor::System, NewFact::new(FactType::HostStranded).host(node).run(run.id));
        }
    }

    /// Ends the stranding of a node if this job has caused it. It is called when the job has done its work on the node, or has undone it.
    pub(crate) fn end_stranding_by(&mut self, node: &Name, job: &Name) {
        if self.balancing.host(node).stranding.as_ref().is_some_and(|stranding| stranding.job == *job) {
            self.end_stranding(Actor::System.into(), node);
        }
    }

    pub(crate) fn end_stranding(&mut self, origin: Origin, node: &Name) {
        let Some(Stranding { run, .. }) = self.balancing.host(node).stranding.clone() else { return };
        let now = self.globals.clock.wall;
        let is_tested = self.node(node).is_some_and(|host| self.acts_on_health(&host.cluster))
            && !self.is_drained_by_job(node);
        self.change_service_row(node, |host| {
            host.stranding = None;
            host.health_gate = host.health_gate.or(is_tested.then_some((HealthGate::Returning, now)));
        });
        self.record(origin, NewFact::new(FactType::HostUnstranded).host(node).run(run));
    }
}

fn is_for_health(absence: &Absence<'_>) -> bool {
    matches!(absence, Absence::Unproven | Absence::Unhealthy | Absence::Silent | Absence::Failed)
}

/// Whether a host has been out of service since before this release changed any host. A failure there says little about the release.
pub fn was_absent(state: &State, run: RunId, host: &Name) -> bool {
    state.balancing.host(host).absent_before == Some(run)
}
