//! Removes machines. The worst goes first, and a working one goes only if the balancers have enough hosts that are as good.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::time::Duration;

use rscaler_command::cluster_changes::ClusterChange;
use rscaler_decide::observed::Host;
use rscaler_model::ReplaceReason;
use rscaler_model::health::{CheckResult, Verdict};

use super::census::{Census, has_fault_mark, launch_order};
use super::health::{is_read, is_stopped, is_unproven};
use super::memory::Memory;
use super::reasons::{Reason, ReasonKind};
use super::{guard, marks};

/// A provider gives two minutes' notice before it takes a machine back. The last member of a cluster serves for this part of that
/// time, and drains during the rest.
const LAST_MEMBER_SERVES_FOR: Duration = Duration::from_secs(60);
/// The load of a silent host is unknown. Once a successor answers, the rules get this long to find out how many hosts that load needs.
const LOAD_KNOWN_AFTER: Duration = Duration::from_secs(300);

pub(super) fn plan(census: &Census<'_>, reasons: &mut Vec<Reason>) -> Vec<ClusterChange> {
    let groups = [
        (interrupted(census), "its provider takes it back"),
        (excess_of_shared_fault(census), "it is as unhealthy as the others"),
        (surplus(census, reasons), "the cluster shrinks"),
        (replaced(census, reasons), "another host has taken its place"),
    ];
    let mut changes = Vec::new();
    for (hosts, why) in groups {
        for host in hosts.into_iter().filter(|host| census.may_remove(host)).take(ClusterChange::RUNS_MAX) {
            if host.mark().is_none() && census.has_never_worked(host) {
                // With this mark, the deletion does not wait for a sample that shows the host idle.
                changes.extend(marks::mark_for_replacement(host, ReplaceReason::Unhealthy));
            } else if has_recovered(host) {
                // With this mark, it does wait.
                changes.push(ClusterChange::Mark(host.name.clone(), Some(ReplaceReason::Surplus)));
            }
            changes.push(ClusterChange::Remove(host.name.clone(), why.to_string()));
        }
        // Remove only one group in a round, because each group was chosen on the assumption that the hosts of the others stay.
        if !changes.is_empty() {
            break;
        }
    }
    changes
}

/// Whether a machine passes the health check again, although it is replaced for its failures. It may have taken new work.
fn has_recovered(host: &Host) -> bool {
    (host.mark(), host.health.failing_since, host.health.is_proven)
        == (Some(ReplaceReason::Unhealthy), None, true)
        && is_read(host)
        && host.verdict != Verdict::Rejected
}

/// Returns how many hosts must remain. If a person removes a host, the desired number can fall below `min` for a moment.
fn required(census: &Census<'_>) -> usize {
    census.desired.max(census.policy.min as usize)
}

fn is_interrupted(host: &Host) -> bool {
    host.is_set_up() && host.mark() == Some(ReplaceReason::Interrupted)
}

/// The machines that the provider takes back, and that can be removed now.
fn interrupted<'a>(census: &Census<'a>) -> Vec<&'a Host> {
    let is_dispensable =
        required(census) == 0 || census.count(|host| host.gets_requests && !is_interrupted(host)) > 0;
    census.select(|host| {
        let is_due = host
            .progress
            .interrupted_at
            .is_none_or(|at| census.cluster.now.since(at) >= LAST_MEMBER_SERVES_FOR);
        is_interrupted(host) && (is_dispensable || is_due)
    })
}

/// The failing machines to remove during a shared fault. Idle ones are removed if the cluster has far more machines than it needs.
/// One that has never worked is also removed if a trial machine could not be launched otherwise.
fn excess_of_shared_fault<'a>(census: &Census<'a>) -> Vec<&'a Host> {
    let mut failed = census.select(|host| census.has_shared_fault(host));
    let required = required(census);
    let excess = (failed.len() + census.count(|host| host.is_capacity && host.verdict == Verdict::Healthy))
        .saturating_sub(required + required.div_ceil(2));
    let blocks_trial =
        census.staying() == 0 && census.launches_left() == 0 && census.count(Host::is_leaving) == 0;
    failed.retain(|host| !host.readings.is_busy || census.has_never_worked(host));
    failed.sort_by_key(|host| (!census.has_never_worked(host), Reverse(launch_order(host))));
    let has_one_that_never_worked = failed.first().is_some_and(|host| census.has_never_worked(host));
    failed.truncate(excess.max(usize::from(blocks_trial && has_one_that_never_worked)));
    failed
}

/// A number of hosts for each verdict.
struct VerdictCounts(BTreeMap<Verdict, usize>);

impl VerdictCounts {
    fn of(census: &Census<'_>, matches: impl Fn(&Host) -> bool) -> VerdictCounts {
        let mut counts = BTreeMap::new();
        for host in census.select(matches) {
            *counts.entry(host.verdict).or_default() += 1;
        }
        VerdictCounts(counts)
    }

    /// Counts the hosts whose verdict is at least as good as that of `host`. If `host` has just begun to fail, it may only be overloaded,
    /// so other suspect hosts don't count.
    fn as_good_as(&self, host: &Host) -> usize {
        let may_be_overloaded =
            host.verdict == Verdict::Suspect && is_read(host) && host.health.notes.last_check.is_some();
        let verdict = if may_be_overloaded { Verdict::Unconfirmed } else { host.verdict };
        self.0.range(verdict..).map(|(_, count)| count).sum()
    }

    fn remove(&mut self, host: &Host) {
        self.0.entry(host.verdict).and_modify(|count| *count = count.saturating_sub(1));
    }
}

/// The machines to remove because the cluster shrinks. Machines that are being set up don't count, so the present ones stay until
/// those are ready.
fn surplus<'a>(census: &Census<'a>, reasons: &mut Vec<Reason>) -> Vec<&'a Host> {
    let required = required(census);
    let count = census.capacity.saturating_sub(required).min(ClusterChange::RUNS_MAX);
    let mut capacity = VerdictCounts::of(census, |host| host.is_capacity);
    let mut serving = VerdictCounts::of(census, |host| host.is_capacity && host.gets_requests);
    let mut chosen = Vec::new();
    for name in census.policy.removable.clone().take(count) {
        let Some(host) = census.cluster.host(&name) else { continue };
        capacity.remove(host);
        if host.gets_requests {
            serving.remove(host);
        }
        let others = if host.gets_requests { &serving } else { &capacity };
        if others.as_good_as(host) < required || host.is_member && census.policy.has_stale_list {
            reasons.extend(Reason::about(ReasonKind::KeptForWorse, [host]));
            break;
        }
        chosen.push(host);
    }
    chosen
}

/// The marked machines whose successors are ready.
fn replaced<'a>(census: &Census<'a>, reasons: &mut Vec<Reason>) -> Vec<&'a Host> {
    let mut marked = census.select(|host| {
        host.is_set_up() && host.mark().is_some() && !is_interrupted(host) && !census.has_shared_fault(host)
    });
    if marked.is_empty() {
        return marked;
    }
    marked.sort_by_key(|host| (host.verdict, !census.has_never_worked(host)));
    let is_renewal_held = census.policy.renewal_waits_for.is_some()
        || census.policy.scaling.renewal.is_some_and(|renewal| renewal.paused);
    let is_at_limit = census.missing() > 0 && census.launches_left() == 0;
    let mut successors = Successors::new(census, marked.len());
    let mut deletions_left = census.deletions_left();
    let mut chosen = Vec::new();
    let mut waiting = Vec::new();
    for host in marked {
        let counts_as_unhealthy_deletion =
            host.mark() == Some(ReplaceReason::Unhealthy) && host.health.is_unhealthy;
        if counts_as_unhealthy_deletion && deletions_left == 0
            || is_renewal_held && host.mark() == Some(ReplaceReason::Renewed)
        {
            continue;
        }
        let blocks_launch = is_at_limit && census.has_never_worked(host) && !host.is_member;
        let must_stay = may_be_needed(census, host)
            || may_work(census, host)
            || !blocks_launch && successors.count_for(census, host) < required(census);
        if must_stay {
            waiting.push(host);
            continue;
        }
        deletions_left -= usize::from(counts_as_unhealthy_deletion);
        if has_failed(host) {
            successors.failed.remove(host);
        }
        chosen.push(host);
    }
    reasons.extend(Reason::about(ReasonKind::AwaitsSuccessor, waiting));
    chosen
}

/// Whether a marked machine stays because the desired number may be too low. The rules measure only the load of members, so they
/// can miss some of it.
fn may_be_needed(census: &Census<'_>, host: &Host) -> bool {
    match host.mark() {
        Some(ReplaceReason::Surplus) => host.is_member && census.policy.has_stale_list,
        Some(ReplaceReason::Renewed) => {
            let silent_since = Memory::of(host).silent_since;
            host.verdict == Verdict::Returning
                || host.orders.is_in_batch && !host.is_member && !host.verdict.is_broken()
                || host.is_member
                    && silent_since.is_some_and(|since| census.cluster.now.since(since) < LOAD_KNOWN_AFTER)
        }
        _ => false,
    }
}

/// The hosts that can take the place of a marked machine.
struct Successors {
    serving: VerdictCounts,
    /// Counts the serving hosts that pass the health check after their warm-up.
    proven: VerdictCounts,
    /// The failed machines. They are counted so that each waits for one successor, and not for the successors of all the others.
    failed: VerdictCounts,
    /// The serving hosts whose reading fails, except for the successors. Nothing replaces them, so a wait for them may never end.
    unreadable: usize,
    /// The hosts that count as capacity, and wait for their first healthy reading.
    untried: usize,
}

impl Successors {
    fn new(census: &Census<'_>, marked: usize) -> Successors {
        let mut capacity = census.select(|host| host.is_capacity);
        capacity.sort_by_key(|host| Reverse(launch_order(host)));
        Successors {
            unreadable: capacity.into_iter().skip(marked).filter(|host| is_only_unreadable(host)).count(),
            untried: census.count(|host| host.is_capacity && host.verdict == Verdict::Untried),
            serving: VerdictCounts::of(census, |host| host.is_capacity && host.gets_requests),
            proven: VerdictCounts::of(census, |host| {
                let passes = !is_unproven(census.cluster, host) && host.health.failing_since.is_none();
                host.is_capacity && host.gets_requests && passes
            }),
            failed: VerdictCounts::of(census, |host| {
                host.is_set_up() && has_failed(host) || census.is_replacement_deferred(host)
            }),
        }
    }

    /// How many hosts count towards the required number if `host` is removed.
    fn count_for(&self, census: &Census<'_>, host: &Host) -> usize {
        // Add the unreadable hosts only if this host is better than they are; otherwise the tallies already include them. They are not
        // added for a surplus machine, which has no successor.
        let is_better = host.verdict > Verdict::Suspect && host.mark() != Some(ReplaceReason::Surplus);
        let unreadable = if is_better { self.unreadable } else { 0 };
        let ready = match host.mark() {
            // Count only serving hosts: this one may have lost only SSH, and is needed again if its successor does not work.
            Some(ReplaceReason::Unreachable) if host.verdict == Verdict::Dead && !is_stopped(host) => {
                self.serving.as_good_as(host)
            }
            _ if host.verdict == Verdict::Dead || census.has_never_worked(host) && !host.is_member => {
                census.capacity
            }
            // Count only successors that have passed the health check, because they may have the same fault.
            Some(ReplaceReason::Unhealthy | ReplaceReason::Requested) if !is_retiring(host) => {
                self.proven.as_good_as(host) + unreadable
            }
            // Untried machines don't count, because only their first readings will show which of them work.
            Some(ReplaceReason::Surplus) if host.verdict == Verdict::Untried => {
                census.capacity - self.untried
            }
            _ if host.is_member => self.serving.as_good_as(host) + unreadable,
            _ => census.capacity,
        };
        let others = if has_failed(host) { self.failed.as_good_as(host).saturating_sub(1) } else { 0 };
        ready + others
    }
}

/// Whether a machine has failed. The verdict is checked too, because a machine that is already marked for renewal gets no fault mark.
fn has_failed(host: &Host) -> bool {
    has_fault_mark(host) || host.verdict.is_broken()
}

/// Whether a failed machine may only be overloaded or lack SSH, because it has not been without requests for long enough.
fn may_work(census: &Census<'_>, host: &Host) -> bool {
    host.verdict.is_broken()
        && !is_stopped(host)
        && !census.has_never_worked(host)
        && !guard::is_down(census.cluster, host)
}

/// Whether a host answers and gets requests, and is suspect only because the health check has no reading of it.
pub(super) fn is_only_unreadable(host: &Host) -> bool {
    host.gets_requests
        && host.verdict == Verdict::Suspect
        && host.health.notes.last_check == Some(CheckResult::Unreadable)
        && !host.readings.is_silent
}

fn is_retiring(host: &Host) -> bool {
    host.machine.as_ref().is_some_and(|machine| machine.application.is_retiring)
}
