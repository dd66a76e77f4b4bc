//! Marks machines for replacement. A marked machine does not count as capacity, so it gets a successor. It is removed once
//! that successor serves.

use std::cmp::Reverse;

use rscaler_command::cluster_changes::ClusterChange;
use rscaler_decide::observed::Host;
use rscaler_model::health::Verdict;
use rscaler_model::{DataStatus, FactCause, FactType, Machine, ReplaceReason};

use super::HOSTS_MAX;
use super::census::{Census, has_fault_mark, is_replaceable, launch_order};
use super::health::has_never_passed;
use super::memory::Memory;
use super::removals::is_only_unreadable;

/// Marks the machines that fail, and unmarks those that have recovered. Faults that the provider or the network reports mark at
/// most a quarter of a cluster, because many such faults at once usually have one temporary cause.
pub(super) fn plan_faults(census: &Census<'_>) -> Vec<ClusterChange> {
    let size = census.count(|host| host.is_set_up() && !host.orders.is_cordoned);
    let marked =
        census.count(|host| host.is_set_up() && has_fault_mark(host) && !census.has_shared_fault(host));
    let mut marks_left = (size / 4).max(1).saturating_sub(marked);
    let mut changes = Vec::new();
    for host in census.select(Host::is_set_up) {
        let Some(machine) = &host.machine else { continue };
        if changes.len() >= HOSTS_MAX {
            break;
        }
        if host.mark().is_some() {
            if host.orders.is_protected || has_recovered(host, machine) {
                changes.push(ClusterChange::Mark(host.name.clone(), None));
            }
        } else if is_replaceable(host) {
            if host.health.is_unhealthy && !host.health.notes.is_needed {
                changes.extend(mark_for_replacement(host, ReplaceReason::Unhealthy));
            } else if marks_left > 0
                && let Some(reason) = reported_fault(host, machine)
            {
                marks_left -= 1;
                changes.extend(mark_for_replacement(host, reason));
            }
        }
    }
    let stuck = census.select(|host| has_never_started(census, host));
    changes.extend(
        stuck
            .into_iter()
            .take(HOSTS_MAX)
            .flat_map(|host| mark_for_replacement(host, ReplaceReason::Unhealthy)),
    );
    changes
}

/// Whether a leaving machine has never passed the health check, and its reading still fails after the time that a new machine gets. No
/// sample will show it idle, and only the deletion of an unhealthy machine does not wait for one.
fn has_never_started(census: &Census<'_>, host: &Host) -> bool {
    let Some(check) = &census.cluster.check else { return false };
    let Some(machine) = &host.machine else { return false };
    host.is_leaving()
        && matches!(host.verdict, Verdict::Untried | Verdict::Unhealthy)
        && has_never_passed(census.cluster, host, Memory::of(host))
        && matches!(machine.replace, None | Some(ReplaceReason::Surplus))
        && matches!(host.readings.data_status, Some(DataStatus::Stopped(_)))
        && census.cluster.now.since(machine.since) >= check.warm_up + check.unhealthy_for
}

/// The fault that the provider, the application or the network reports for a machine, if any.
fn reported_fault(host: &Host, machine: &Machine) -> Option<ReplaceReason> {
    if machine.impaired {
        return Some(ReplaceReason::Impaired);
    }
    if machine.application.is_retiring || is_reported_unhealthy(machine) && !host.health.notes.is_needed {
        return Some(ReplaceReason::Unhealthy);
    }
    host.health.notes.is_dead.then_some(ReplaceReason::Unreachable)
}

pub(super) fn is_reported_unhealthy(machine: &Machine) -> bool {
    machine.application.is_retiring || machine.facts.as_ref().is_some_and(|facts| facts.unhealthy)
}

/// Whether the fault for which a machine was marked has ended.
fn has_recovered(host: &Host, machine: &Machine) -> bool {
    match host.mark() {
        Some(ReplaceReason::Unreachable) => machine.unreached_by.is_empty(),
        Some(ReplaceReason::Impaired) => !machine.impaired,
        Some(ReplaceReason::Unhealthy) => {
            // A host that has relapsed stays marked. Otherwise each short recovery would delete its successor. That does not apply
            // to a host that was recalled, because it may have failed only under the load of the others.
            let memory = Memory::of(host);
            let is_unreliable = memory.relapses() > 0 && memory.recalls == 0 && !host.readings.is_busy;
            let is_unhealthy = host.health.is_unhealthy || host.verdict == Verdict::Unhealthy;
            !(is_unhealthy || is_unreliable || is_reported_unhealthy(machine))
        }
        _ => false,
    }
}

/// Marks a machine, and records the event.
pub(super) fn mark_for_replacement(host: &Host, reason: ReplaceReason) -> [ClusterChange; 2] {
    let (kind, cause) = match reason {
        ReplaceReason::Renewed => (FactType::MachineRenewing, None),
        ReplaceReason::Impaired => (FactType::ReplacementStarted, Some(FactCause::Impaired)),
        ReplaceReason::Unreachable => (FactType::ReplacementStarted, Some(FactCause::Unreachable)),
        _ => (FactType::ReplacementStarted, Some(FactCause::Unhealthy)),
    };
    [
        ClusterChange::Mark(host.name.clone(), Some(reason)),
        ClusterChange::Record(Some(host.name.clone()), kind, cause),
    ]
}

/// Marks a machine as surplus, and cancels its launch if the provider has not created the instance yet.
pub(super) fn mark_as_surplus(host: &Host, event: FactType) -> Vec<ClusterChange> {
    let mut changes = vec![
        ClusterChange::Mark(host.name.clone(), Some(ReplaceReason::Surplus)),
        ClusterChange::Record(Some(host.name.clone()), event, None),
    ];
    if host.is_coming() && host.progress.is_own_run {
        changes.push(ClusterChange::CancelLaunch(host.name.clone()));
    }
    changes
}

/// Notes which hosts have a temporary replacement. If such a host counts as capacity again, the newest other machine leaves, and not the
/// one that the policy would choose.
pub(super) fn plan_stand_ins(census: &Census<'_>) -> Vec<ClusterChange> {
    let changed = census.select(|host| {
        if host.health.notes.has_stand_in {
            return host.is_capacity && host.is_member && host.verdict.may_serve();
        }
        host.is_set_up() && !host.is_capacity && host.mark() != Some(ReplaceReason::Surplus)
    });
    let mut changes = Vec::new();
    let mut returned = 0;
    for host in changed.into_iter().take(HOSTS_MAX) {
        let mut health = host.health;
        health.notes.has_stand_in = !host.is_capacity;
        returned += usize::from(host.is_capacity);
        changes.push(ClusterChange::SetHealth(host.name.clone(), health));
    }
    let surplus = census.staying().saturating_sub(census.desired).min(returned);
    if surplus > 0 {
        let mut others = census.select(|host| {
            let stays = host.is_capacity || host.is_coming() && host.mark().is_none();
            stays && host.machine.is_some() && !host.orders.is_protected && !host.health.notes.has_stand_in
        });
        others.sort_by_key(|host| Reverse(launch_order(host)));
        changes.extend(
            others
                .iter()
                .take(surplus)
                .flat_map(|host| mark_as_surplus(host, FactType::ReplacementCancelled)),
        );
    }
    changes
}

/// Marks the next batch of a renewal once the last one has been replaced. The worst machines come first, and then the oldest.
pub(super) fn plan_renewal(census: &Census<'_>) -> Vec<ClusterChange> {
    let Some(renewal) = census.policy.scaling.renewal.filter(|renewal| !renewal.paused) else {
        return Vec::new();
    };
    if census.cluster.hosts.iter().any(blocks_renewal) {
        let unreadable = census.select(|host| {
            let is_old = host.machine.as_ref().is_some_and(|machine| renewal.means(machine));
            is_old && host.is_capacity && is_replaceable(host) && is_only_unreadable(host)
        });
        return renew_unreadable_first(census, &unreadable);
    }
    let mut old = census.select(|host| {
        host.is_set_up()
            && !host.orders.is_protected
            && host.machine.as_ref().is_some_and(|machine| renewal.means(machine))
    });
    if old.is_empty() {
        let kind = if renewal.undoes.is_some() { FactType::RenewalUndone } else { FactType::RenewalFinished };
        return vec![ClusterChange::EndRenewal, ClusterChange::Record(None, kind, None)];
    }
    old.retain(|host| !host.orders.is_cordoned);
    old.sort_by_key(|host| (host.verdict, launch_order(host)));
    old.truncate((renewal.batch as usize).min(ClusterChange::COUNT_MAX / 2));
    old.into_iter().flat_map(|host| mark_for_replacement(host, ReplaceReason::Renewed)).collect()
}

/// Swaps healthy machines in the current renewal batch for machines without a health reading, which may not be serving at all.
fn renew_unreadable_first(census: &Census<'_>, unreadable: &[&Host]) -> Vec<ClusterChange> {
    let healthy = census.select(|host| {
        host.is_set_up() && host.mark() == Some(ReplaceReason::Renewed) && host.verdict == Verdict::Healthy
    });
    let mut changes = Vec::new();
    for (stays, leaves) in healthy.into_iter().zip(unreadable).take(HOSTS_MAX) {
        // Clear `has_stand_in`. Otherwise `plan_stand_ins` would dismiss the successor when this host counts as capacity again.
        let mut health = stays.health;
        health.notes.has_stand_in = false;
        changes.push(ClusterChange::SetHealth(stays.name.clone(), health));
        changes.push(ClusterChange::Mark(stays.name.clone(), None));
        changes.extend(mark_for_replacement(leaves, ReplaceReason::Renewed));
    }
    changes
}

/// Whether the next batch of a renewal has to wait for this host.
fn blocks_renewal(host: &Host) -> bool {
    if !host.is_leaving() {
        return host.is_coming() || host.mark().is_some();
    }
    // A machine that can't be deleted, for example while its zone is down, does not hold up the others.
    !host.progress.is_in_avoided_subnet && host.machine.as_ref().is_some_and(|machine| machine.failures == 0)
}
