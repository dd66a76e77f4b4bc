//! Launches the machines that a cluster lacks, and cancels launches and removals that are no longer needed.

use std::cmp::Reverse;

use rscaler_command::cluster_changes::ClusterChange;
use rscaler_decide::observed::Host;
use rscaler_model::health::Verdict;
use rscaler_model::{DataStatus, FactType, MachineStage, ReplaceReason};

use super::census::{Census, has_fault_mark, is_replaceable, launch_order};
use super::guard::is_down;
use super::reasons::{Reason, ReasonKind};
use super::{HOSTS_MAX, marks};

/// Limits the launches of one plan times the hosts of the cluster, because `apply` counts all hosts for each launch. So a large cluster
/// gets fewer launches in one plan.
const HOSTS_COUNTED_MAX: usize = 25_000;

/// Reverses earlier decisions: keeps machines that were going to be removed, and cancels launches that are no longer needed.
pub(super) fn plan_reversals(census: &Census<'_>) -> Vec<ClusterChange> {
    let mut changes = keep_needed_machines(census);
    changes.extend(withdraw_needless_orders(census));
    changes
}

/// Unmarks surplus machines and cancels removals, as far as the cluster needs these machines again.
fn keep_needed_machines(census: &Census<'_>) -> Vec<ClusterChange> {
    let mut changes = Vec::new();
    let mut missing = census.desired.saturating_sub(census.staying());
    let worst =
        census.select(|host| host.is_capacity && is_replaceable(host)).iter().map(|host| host.verdict).min();
    for host in census.select(|host| host.mark() == Some(ReplaceReason::Surplus) && !host.is_leaving()) {
        // Unmark the machine if the cluster needs it or has a worse one. The cluster then shrinks by its worst machine instead.
        let is_better = host.is_member && worst.is_some_and(|worst| worst < host.verdict);
        if !host.progress.is_cancelled && (missing > 0 || is_better) {
            missing = missing.saturating_sub(1);
            changes.push(ClusterChange::Mark(host.name.clone(), None));
        }
    }
    let leaving = census.select(|host| {
        // Don't cancel the removal of a broken machine, because it would add no capacity and be removed again.
        let is_broken =
            host.verdict.is_broken() || host.machine.as_deref().is_some_and(marks::is_reported_unhealthy);
        host.progress.is_reversible && !is_broken && !shows_new_fault(host)
    });
    changes.extend(leaving.iter().take(missing).map(|host| ClusterChange::CancelRemoval(host.name.clone())));
    changes.truncate(HOSTS_MAX);
    changes
}

/// Cancels the newest launches that exceed the desired number, if the provider has not made their instances yet.
fn withdraw_needless_orders(census: &Census<'_>) -> Vec<ClusterChange> {
    let mut changes = Vec::new();
    let mut orders =
        census.select(|host| host.is_coming() && host.mark().is_none() && host.progress.is_own_run);
    let needless = (census.capacity + orders.len()).saturating_sub(census.desired);
    orders.retain(|host| host.machine.as_ref().is_some_and(|machine| machine.instance.is_none()));
    orders.sort_by_key(|host| Reverse(launch_order(host)));
    for host in orders.into_iter().take(needless.min(HOSTS_MAX)) {
        changes.extend(marks::mark_as_surplus(host, FactType::MachineOrderWithdrawn));
    }
    changes
}

/// Whether the last readings or the machine's state show a fault. A leaving host gets no health verdict, so only these show a new
/// failure.
fn shows_new_fault(host: &Host) -> bool {
    host.readings.is_named
        || matches!(host.readings.data_status, Some(DataStatus::Stopped(_)))
        || host.machine.as_ref().is_some_and(|machine| machine.is_failing())
}

/// Plans the launches, or the removal that frees a host of a full pool. Adds to `reasons` why launches are held back.
pub(super) fn plan(census: &Census<'_>, reasons: &mut Vec<Reason>) -> Vec<ClusterChange> {
    let missing = census.missing();
    let launches_left = census.launches_left();
    let deferred =
        census.select(|host| census.is_replacement_deferred(host) && !census.has_shared_fault(host));
    reasons.extend(Reason::about(ReasonKind::ReplacementDeferred, deferred));
    if missing > launches_left {
        let failed =
            census.select(|host| is_replaceable(host) && (host.verdict.is_broken() || has_fault_mark(host)));
        reasons.extend(Reason::about(ReasonKind::MachineLimit, [failed, census.kept.clone()].concat()));
    }
    if census.policy.scaling.not_before > census.cluster.elapsed {
        return Vec::new();
    }
    if let Some(host) = host_to_recycle(census, missing) {
        reasons.extend(Reason::about(ReasonKind::PoolFull, [host]));
        if host.is_leaving() || !census.may_remove(host) {
            return Vec::new();
        }
        let why = "its pool has no other host, so it is set up again";
        return vec![ClusterChange::Remove(host.name.clone(), why.to_string())];
    }
    let launches_per_plan =
        (HOSTS_COUNTED_MAX / census.cluster.hosts.len().max(1)).clamp(1, ClusterChange::RUNS_MAX);
    let count = missing.min(launches_left).min(launches_per_plan);
    if count == 0 {
        return Vec::new();
    }
    vec![ClusterChange::Launch(launch_reason(census)); count]
}

fn launch_reason(census: &Census<'_>) -> String {
    let scaling = &census.policy.scaling;
    let is_replacement =
        census.count(|host| host.is_set_up() && (host.mark().is_some() || host.verdict.is_broken())) > 0;
    match scaling.decisions.back() {
        Some(last) if last.to > last.from && !is_replacement && scaling.failures == 0 => last.reason.clone(),
        _ => format!("{} hosts are there, and {} should be", census.staying(), census.desired),
    }
}

/// Returns the failed machine that goes back to the pool, if the cluster lacks a machine and the pool is empty. Only one goes at a time.
fn host_to_recycle<'a>(census: &Census<'a>, missing: usize) -> Option<&'a Host> {
    let pool = census.policy.full_pool?;
    let waiting = census.count(|host| host.stage() < MachineStage::Started && !host.progress.has_pool_host);
    if missing + waiting == 0 {
        return None;
    }
    let untried = census.count(|host| {
        host.is_coming() && host.progress.has_pool_host
            || host.is_capacity && host.verdict == Verdict::Untried
    });
    let failed = census.select(|host| {
        let may_work_after_set_up = match host.mark() {
            _ if host.is_member => census.has_never_worked(host) && census.staying() == 0,
            Some(ReplaceReason::Unhealthy) => {
                // A host that passes the check again may be all that works, until the new machines have shown that they do.
                let may_be_needed = host.health.failing_since.is_none() && untried > 0;
                host.is_leaving() || is_down(census.cluster, host) && !may_be_needed
            }
            Some(ReplaceReason::Outdated) => true,
            Some(ReplaceReason::Unreachable) => pool.has_start_script,
            _ => false,
        };
        may_work_after_set_up && host.progress.has_pool_host
    });
    failed.into_iter().min_by_key(|host| (!host.is_leaving(), host.verdict))
}
