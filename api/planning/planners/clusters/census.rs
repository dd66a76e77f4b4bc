//! Counts the hosts of a cluster that has a scaling policy.

use rscaler_decide::observed::{Cluster, Host, Policy};
use rscaler_model::health::{HealthGate, Verdict};
use rscaler_model::{Machine, ReplaceReason, RunId};

use super::health::has_never_passed;
use super::memory::Memory;

/// The counts from which launches, marks and removals are planned.
pub(super) struct Census<'a> {
    pub(super) cluster: &'a Cluster,
    pub(super) policy: &'a Policy,
    pub(super) desired: usize,
    /// How many hosts are set up and count towards `desired`.
    pub(super) capacity: usize,
    /// How many machines are being set up, and have no mark.
    pub(super) launching: usize,
    /// The machines that stay because a step of their removal has failed. They count only towards the limit of machines.
    pub(super) kept: Vec<&'a Host>,
    hosts: Vec<&'a Host>,
}

impl<'a> Census<'a> {
    pub(super) fn new(cluster: &'a Cluster, policy: &'a Policy) -> Self {
        let (kept, hosts): (Vec<_>, Vec<_>) =
            cluster.hosts.iter().partition(|host| host.machine.as_deref().is_some_and(Machine::is_kept));
        Census {
            cluster,
            policy,
            desired: policy.scaling.desired as usize,
            capacity: hosts.iter().filter(|host| host.is_capacity).count(),
            launching: hosts.iter().filter(|host| host.is_coming() && host.mark().is_none()).count(),
            kept,
            hosts,
        }
    }

    pub(super) fn select(&self, matches: impl Fn(&Host) -> bool) -> Vec<&'a Host> {
        self.hosts.iter().copied().filter(|host| matches(host)).collect()
    }

    pub(super) fn count(&self, matches: impl Fn(&Host) -> bool) -> usize {
        self.hosts.iter().filter(|host| matches(host)).count()
    }

    /// The size that the cluster will have once its launches and removals have ended.
    pub(super) fn staying(&self) -> usize {
        self.capacity + self.launching
    }

    /// Returns whether a machine is broken, but gets no replacement yet, because it has a shared fault or has not been marked so far.
    pub(super) fn is_replacement_deferred(&self, host: &Host) -> bool {
        let is_silent =
            matches!(host.health.health_gate, Some((HealthGate::Silent | HealthGate::Returning, _)));
        let awaits_mark = host.mark().is_none() && host.verdict.is_broken() && !is_silent;
        self.has_shared_fault(host) || awaits_mark && is_replaceable(host) && !host.orders.awaits_job()
    }

    /// Whether the guard keeps a failing machine. The load or a shared fault may be the cause, so replacing it may not help.
    pub(super) fn has_shared_fault(&self, host: &Host) -> bool {
        host.health.notes.is_needed
            && matches!(host.verdict, Verdict::Unhealthy | Verdict::Rejected)
            && matches!(host.mark(), None | Some(ReplaceReason::Unhealthy))
            && is_replaceable(host)
            && !host.orders.awaits_job()
    }

    /// Whether a machine is unhealthy, and has never passed the health check.
    pub(super) fn has_never_worked(&self, host: &Host) -> bool {
        host.health.is_unhealthy && has_never_passed(self.cluster, host, Memory::of(host))
    }

    /// How many machines the cluster lacks. During a shared fault it gets one more, which shows whether new machines work.
    pub(super) fn missing(&self) -> usize {
        let present = self.staying() + self.count(|host| self.is_replacement_deferred(host));
        let missing = (self.desired + usize::from(self.wants_trial_machine())).saturating_sub(present);
        missing.max(usize::from(self.wants_trial_machine() && self.staying() == 0))
    }

    /// Whether to launch one extra machine during a shared fault. There is no such trial if hosts keep failing because the load needs
    /// more than the cluster may have: the extra machine would cure them, be removed as surplus, and be launched again.
    fn wants_trial_machine(&self) -> bool {
        let failed = self.select(|host| self.has_shared_fault(host));
        let is_peak = self.policy.demand.is_some_and(|demand| demand as usize > self.desired);
        let is_too_small = is_peak && failed.iter().any(|host| Memory::of(host).relapses() > 0);
        self.desired > self.capacity && !failed.is_empty() && !is_too_small
    }

    /// How many more machines may be launched. Failed machines and their successors may exceed `max` by half.
    pub(super) fn launches_left(&self) -> usize {
        let max = self.policy.max as usize;
        let failed = self.count(|host| {
            let is_failed = host.verdict.is_broken() || has_fault_mark(host);
            let is_draining = host.is_leaving() && host.health.is_unhealthy && has_fault_mark(host);
            is_failed && is_replaceable(host) || is_draining
        });
        (max + (max / 2).max(1)).saturating_sub(self.staying() + failed + self.kept.len())
    }

    /// How many more unhealthy machines may be deleted now: a quarter of the cluster at a time.
    pub(super) fn deletions_left(&self) -> usize {
        (self.capacity / 4)
            .max(1)
            .saturating_sub(self.count(|host| host.is_leaving() && host.health.is_unhealthy))
    }

    /// Returns whether the machine's removal may be planned. This is false for a while after the state has refused to begin the removal.
    pub(super) fn may_remove(&self, host: &Host) -> bool {
        host.machine.as_ref().is_some_and(|machine| machine.not_before <= self.cluster.elapsed)
    }
}

/// Whether scaling may replace a host: it is a machine in service, and is not protected, cordoned or in the batch of a job.
pub(super) fn is_replaceable(host: &Host) -> bool {
    let orders = host.orders;
    host.machine.is_some()
        && host.is_set_up()
        && !(orders.is_protected || orders.is_cordoned || orders.is_in_batch)
}

pub(super) fn has_fault_mark(host: &Host) -> bool {
    matches!(
        host.mark(),
        Some(ReplaceReason::Unreachable | ReplaceReason::Impaired | ReplaceReason::Unhealthy)
    )
}

/// A key that sorts machines from the oldest to the newest.
pub(super) fn launch_order(host: &Host) -> Option<RunId> {
    host.machine.as_ref().map(|machine| machine.made_by)
}
