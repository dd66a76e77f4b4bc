//! Why a cluster is not as it should be. `scale explain` prints these reasons, and those that need a person become issues.

use std::time::Duration;

use rscaler_decide::observed::{Cluster, Host};
use rscaler_model::health::{CheckResult, Verdict};

use super::health::{are_all_failing, has_lasted, is_judged};
use super::memory::Memory;
use crate::issues::Hosts;

/// A host that has been healthy again for this long is no longer reported, although its relapses are remembered for longer.
const STEADY_AFTER: Duration = Duration::from_secs(120);

#[derive(Clone, Debug)]
pub struct Reason {
    pub kind: ReasonKind,
    pub hosts: Hosts,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum ReasonKind {
    AllUnhealthy,
    /// The guard keeps unhealthy hosts listed, because the others may not carry the load.
    Overloaded,
    /// A member fails the health check.
    Failing,
    /// A host has had no healthy reading yet.
    Untried,
    /// The health check has no reading of a host that has worked.
    Unreadable,
    /// The health check has no reading of most members, so the site may be down.
    MostUnreadable,
    Relapsed,
    ReplacementDeferred,
    /// No further machine is launched, because failed machines have used up the allowance above `max`.
    MachineLimit,
    PoolFull,
    AwaitsSuccessor,
    /// The cluster does not shrink, because too few of the remaining hosts would be as healthy as the one that would be removed.
    KeptForWorse,
    /// The balancers keep hosts that the inventory has dropped.
    ListKept,
    /// A cordoned balancer has missed an update of the list of members.
    BalancerCordoned,
}

impl ReasonKind {
    /// The name in the API.
    pub fn name(self) -> &'static str {
        match self {
            ReasonKind::AllUnhealthy => "all-unhealthy",
            ReasonKind::Overloaded => "overloaded",
            ReasonKind::Failing => "failing",
            ReasonKind::Untried => "untried",
            ReasonKind::Unreadable => "unreadable",
            ReasonKind::MostUnreadable => "most-unreadable",
            ReasonKind::Relapsed => "relapsed",
            ReasonKind::ReplacementDeferred => "replacement-deferred",
            ReasonKind::MachineLimit => "machine-limit",
            ReasonKind::PoolFull => "pool-full",
            ReasonKind::AwaitsSuccessor => "awaits-successor",
            ReasonKind::KeptForWorse => "kept-for-worse",
            ReasonKind::ListKept => "list-kept",
            ReasonKind::BalancerCordoned => "balancer-cordoned",
        }
    }

    /// Whether the reason is an issue, because it may last until a person acts.
    pub fn needs_person(self) -> bool {
        matches!(
            self,
            ReasonKind::AllUnhealthy
                | ReasonKind::Overloaded
                | ReasonKind::Relapsed
                | ReasonKind::MachineLimit
                | ReasonKind::ListKept
                | ReasonKind::BalancerCordoned
        )
    }

    /// Whether hosts that count towards the cluster's size are not known to work.
    pub fn is_degraded(self) -> bool {
        matches!(
            self,
            ReasonKind::AllUnhealthy
                | ReasonKind::Overloaded
                | ReasonKind::Failing
                | ReasonKind::Untried
                | ReasonKind::MostUnreadable
        )
    }
}

impl Reason {
    /// Creates a reason that is about these hosts. Returns `None` if there are none.
    pub(super) fn about<'a>(kind: ReasonKind, hosts: impl IntoIterator<Item = &'a Host>) -> Option<Reason> {
        Some(Reason { kind, hosts: Hosts::of(hosts.into_iter().map(|host| &host.name))? })
    }
}

pub(super) fn of_health(cluster: &Cluster) -> Vec<Reason> {
    if cluster.check.as_ref().is_some_and(|check| !check.is_enforced) {
        return Vec::new();
    }
    let hosts = cluster.hosts.iter().filter(|host| is_judged(host));
    let failing = hosts.clone().filter(|host| {
        host.is_member
            && (host.verdict == Verdict::Rejected
                || host.health.notes.last_check == Some(CheckResult::Failed))
    });
    let of_members = if are_all_failing(cluster) {
        Reason::about(ReasonKind::AllUnhealthy, hosts.clone())
    } else {
        Reason::about(
            ReasonKind::Overloaded,
            hosts.clone().filter(|host| host.health.notes.is_needed && host.verdict == Verdict::Unhealthy),
        )
        .or_else(|| Reason::about(ReasonKind::Failing, failing))
    };
    let untried =
        Reason::about(ReasonKind::Untried, hosts.clone().filter(|host| host.verdict == Verdict::Untried));
    let unread = hosts
        .clone()
        .filter(|host| host.is_member && host.health.notes.last_check == Some(CheckResult::Unreadable));
    let are_most = unread.clone().count() * 2 > hosts.clone().filter(|host| host.is_member).count();
    let unreadable =
        Reason::about(if are_most { ReasonKind::MostUnreadable } else { ReasonKind::Unreadable }, unread);
    let relapsed = Reason::about(ReasonKind::Relapsed, hosts.filter(|host| is_relapsing(cluster, host)));
    [of_members, untried, unreadable, relapsed].into_iter().flatten().collect()
}

/// The cordoned balancers that have missed a list which the others got.
pub(super) fn of_cordoned_balancers(cluster: &Cluster) -> Option<Reason> {
    let last_list = cluster.balancers.records.iter().map(|record| record.since).max()?;
    let stale = cluster.balancers.cordoned.iter().filter(|(_, since)| **since < last_list);
    Some(Reason { kind: ReasonKind::BalancerCordoned, hosts: Hosts::of(stale.map(|(host, _)| host))? })
}

fn is_relapsing(cluster: &Cluster, host: &Host) -> bool {
    let memory = Memory::of(host);
    let is_flapping = memory.relapses() > 1 && !has_lasted(cluster, memory.recovered_at, STEADY_AFTER);
    is_flapping || memory.relapses() > 0 && host.verdict != Verdict::Healthy
}
