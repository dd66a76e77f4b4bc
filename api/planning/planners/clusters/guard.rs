//! Decides which hosts the balancers get. Every list passes through here, whatever has changed it.
//!
//! Hosts in service are listed, and cordoned or stopped ones are not. For all others:
//!
//! ```text
//!                        +-- at least half serve --> allow_leaving ---------+
//! unguarded_rule --------+                                                  +--> fall_back --> record_decision
//!                        +-- fewer serve ----------> keep_failing_hosts ----+
//! ```
//!
//! - An unhealthy host leaves the list only while at least half of the hosts serve.
//! - If fewer serve, the cause may be an overload. So hosts that have left are *recalled*: they are listed again, unless they are
//!   known to be broken.
//! - The cause may also be that most hosts are broken. To find out, one failing host leaves *on trial*. An overloaded host recovers
//!   once it gets no requests. If this one does not, the hosts that were failing with it leave, too.
//! - A host that has failed without requests is *broken*. It is listed only if the cluster has no better one.
//! - The list always has a host of the best [`Tier`] that the cluster has.
//! - A job can't drain a host that may be working, until another host serves.

use std::time::Duration;

use rscaler_decide::observed::{Cluster, Host};
use rscaler_decide::observed_balancers::Balancers;
use rscaler_model::health::{HealthGate, Verdict};
use rscaler_model::{Name, Timestamp};

use super::health::{Condition, Judgement, WAIT_MAX, has_lasted, has_never_passed, is_read, is_stopped};
use super::memory::Memory;
use super::placement::Rule;
use crate::issues::Hosts;

/// A host that the guard has kept stays for another `unhealthy_for`, and at least this long.
const GRACE_PERIOD_MIN: Duration = Duration::from_secs(10);
/// The grace period is multiplied by this factor whenever the host has to return to the list, because each failed removal loses requests.
const GRACE_PERIOD_FACTOR: u32 = 4;
/// A host that gets no requests has `unhealthy_for` to recover from an overload, and at least this long.
const RECOVERY_TIME_MIN: Duration = Duration::from_secs(20);

/// How likely a host is to serve requests, from the worst to the best.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Tier {
    /// The host is new, and has failed the health check without requests.
    NeverHealthy,
    /// The host has served, and has failed the health check without requests.
    Broken,
    /// The host is new, and not in service yet.
    Untried,
    /// The host has no current reading, a job has left it broken, or its SSH key has not identified it yet.
    Unread,
    /// The host has a current reading, but is not known to be healthy.
    Read,
    Serving,
}

/// Counts of the hosts, taken before the guard removes or returns any of them.
#[derive(Default)]
struct HostCounts {
    /// The number of hosts that may be working.
    hosts: usize,
    listed: usize,
    serving: usize,
    /// The last time at which a listed host began to fail. The cause may be the extra load from the hosts that have left the list.
    last_failure: Option<Timestamp>,
    /// The last time at which a host left the list, among the hosts that still fail after their recovery time.
    last_broken: Option<Timestamp>,
    /// Whether a host has left so recently that the effect is not known yet.
    has_open_trial: bool,
}

/// Sets the [`Rule`] of each host, and updates what the planner remembers about it.
pub(super) fn decide(cluster: &Cluster, judgements: &mut [Judgement<'_>]) {
    for judgement in &mut *judgements {
        judgement.rule = unguarded_rule(cluster, judgement);
        judgement.memory.is_broken = is_broken(cluster, judgement);
    }
    let count = count_hosts(cluster, judgements);
    let mut may_work = Vec::from_iter(judgements.iter_mut().filter(|judgement| !judgement.memory.is_broken));
    if count.serving * 2 < count.hosts {
        keep_failing_hosts(cluster, &mut may_work, &count);
    } else {
        may_work.into_iter().for_each(|judgement| allow_leaving(cluster, judgement));
    }
    fall_back(cluster, judgements);
    for judgement in judgements {
        record_decision(cluster, judgement);
    }
}

/// Returns the rule that would apply to a host if the guard did not intervene.
fn unguarded_rule(cluster: &Cluster, judgement: &Judgement<'_>) -> Rule {
    let host = judgement.host;
    let is_in_service =
        judgement.health.health_gate.is_none() && !judgement.is_dead() && host.verdict != Verdict::Rejected;
    let awaits_first_pass =
        matches!(judgement.health.health_gate, Some((HealthGate::New | HealthGate::Returning, _)));
    if host.orders.is_cordoned {
        Rule::Cordoned
    } else if is_stopped(host) && judgement.is_dead() {
        Rule::Stopped
    } else if host.orders.is_outdated {
        // A silent host that was listed is not treated as outdated. A release can't reach it, but its application may still serve.
        if host.readings.is_silent && was_listed(judgement) { Rule::Silent } else { Rule::Outdated }
    } else if host.orders.is_worked_on {
        Rule::Drained
    } else if host.orders.is_stranded {
        Rule::Stranded
    } else if is_in_service && !host.orders.awaits_key {
        Rule::InService
    } else if is_in_service || awaits_first_pass || has_never_passed(cluster, host, judgement.memory) {
        Rule::AwaitsReading
    } else {
        match judgement.condition() {
            Condition::Healthy => Rule::Relapsed,
            Condition::Failing => Rule::Failing,
            Condition::Unknown => Rule::Silent,
        }
    }
}

/// Whether a host has failed without requests. That holds until it passes the health check, even if it gets requests again.
fn is_broken(cluster: &Cluster, judgement: &Judgement<'_>) -> bool {
    let has_had_no_requests = if is_new(cluster, judgement) {
        !was_listed(judgement)
    } else {
        // Without a reading, `unhealthy` may match only that failure, while the application works.
        is_read(judgement.host) && has_had_recovery_time(cluster, judgement.memory)
    };
    judgement.condition() == Condition::Failing && (judgement.memory.is_broken || has_had_no_requests)
}

fn is_new(cluster: &Cluster, judgement: &Judgement<'_>) -> bool {
    judgement.host.verdict == Verdict::Untried || has_never_passed(cluster, judgement.host, judgement.memory)
}

/// Whether the host was in the list before this round. `is_member` is not enough, because a drain or a report of the provider clears it
/// before the guard has seen the change.
fn was_listed(judgement: &Judgement<'_>) -> bool {
    let host = judgement.host;
    host.is_member || host.is_attached || host.is_still_listed && judgement.memory.out_since.is_none()
}

fn count_hosts(cluster: &Cluster, judgements: &[Judgement<'_>]) -> HostCounts {
    let mut count = HostCounts::default();
    for judgement in judgements.iter().filter(|judgement| is_counted(judgement)) {
        if judgement.rule == Rule::InService || was_listed(judgement) {
            count.hosts += 1;
            count.listed += 1;
            count.serving += usize::from(judgement.condition() == Condition::Healthy);
            count.last_failure = count.last_failure.max(judgement.health.failing_since);
        } else if !has_had_recovery_time(cluster, judgement.memory) {
            count.hosts += 1;
            count.has_open_trial = true;
        } else if shows_failure(judgement) {
            count.last_broken = count.last_broken.max(judgement.memory.out_since);
        } else {
            count.hosts += 1;
        }
    }
    count
}

/// Whether a host fails, and a trial can show why. One that does not answer fails with and without requests, although it may be working.
fn shows_failure(judgement: &Judgement<'_>) -> bool {
    judgement.condition() == Condition::Failing && !judgement.host.readings.is_gone
}

/// Whether the guard counts this host. A host that a job waits to drain is counted, because it still takes its share of the requests.
fn is_counted(judgement: &Judgement<'_>) -> bool {
    match judgement.rule {
        Rule::Drained => judgement.host.health.notes.is_needed,
        rule => rule == Rule::InService || rule.is_out_for_health(),
    }
}

/// Handles a host while at least half of the hosts serve: a failing host may leave the list, in some cases after a wait.
fn allow_leaving(cluster: &Cluster, judgement: &mut Judgement<'_>) {
    if was_listed(judgement) {
        if judgement.rule.is_out_for_health() && is_in_grace_period(cluster, judgement) {
            judgement.rule = Rule::LeavesLater;
        }
    } else if judgement.rule == Rule::InService || has_had_recovery_time(cluster, judgement.memory) {
        // Reset the count of forced returns, because the other hosts have carried this host's load.
        judgement.memory.recalls = 0;
    }
}

/// Handles the case that fewer than half of the hosts serve: failing hosts stay in the list or return to it, unless they are known to be
/// broken or leave on trial.
fn keep_failing_hosts(cluster: &Cluster, judgements: &mut [&mut Judgement<'_>], count: &HostCounts) {
    let has_recall = judgements.iter().any(|judgement| is_recalled(judgement, count));
    // A restored cluster sends no list yet, so a trial would show nothing.
    let mut may_start_trial = !count.has_open_trial && !cluster.awaits_provider;
    let has_successor =
        cluster.policy.as_ref().is_some_and(|policy| count.listed > policy.scaling.desired as usize);
    for judgement in judgements {
        let is_failing = judgement.condition() == Condition::Failing;
        if is_recalled(judgement, count) || has_recall && was_listed(judgement) && is_failing {
            judgement.memory.recalls = judgement.memory.recalls.saturating_add(1);
            judgement.memory.spare_since = None;
        } else if was_listed(judgement) {
            judgement.memory.is_held = true;
            let is_replaced = has_successor && judgement.host.mark().is_some();
            if count.serving == 0 || !(shows_failure(judgement) || is_replaced) {
                judgement.memory.spare_since = None;
            } else if !is_in_grace_period(cluster, judgement) && judgement.rule.is_out_for_health() {
                let is_broken =
                    judgement.health.failing_since.is_some_and(|since| Some(since) <= count.last_broken);
                // The host leaves if it was failing together with a broken host, or as the one trial.
                if is_broken || std::mem::take(&mut may_start_trial) {
                    continue;
                }
            }
        } else {
            if judgement.rule == Rule::Failing && !has_had_recovery_time(cluster, judgement.memory) {
                judgement.rule = Rule::OnTrial;
            }
            continue;
        }
        if judgement.rule.is_out_for_health() {
            judgement.rule = Rule::TooFewServe;
        }
    }
}

/// Returns whether a host that left the list because it was unhealthy must be listed again, while too few hosts serve.
fn is_recalled(judgement: &Judgement<'_>, count: &HostCounts) -> bool {
    let host = judgement.host;
    let Memory { out_since, failures, .. } = judgement.memory;
    if was_listed(judgement) {
        return false;
    }
    let may_be_working = match judgement.rule {
        Rule::InService | Rule::Relapsed => return failures > 0,
        Rule::Silent => true,
        // The host had already left when its failure began, so requests are not the cause.
        Rule::Failing if out_since < judgement.health.failing_since => false,
        // Without a reading, `unhealthy` may match only that failure, while the application works.
        Rule::Failing => host.readings.is_named,
        _ => false,
    };
    may_be_working && count.last_failure > out_since
}

/// Whether a host that the guard has kept must stay listed. It leaves only after it has not been needed for some time, and each forced
/// return makes that time longer. The first call starts that time, by setting `spare_since`.
fn is_in_grace_period(cluster: &Cluster, judgement: &mut Judgement<'_>) -> bool {
    let memory = &mut judgement.memory;
    let base = unhealthy_for(cluster).max(GRACE_PERIOD_MIN);
    let grace_period = base.saturating_mul(GRACE_PERIOD_FACTOR.saturating_pow(memory.recalls)).min(WAIT_MAX);
    (memory.is_held || memory.recalls > 0)
        && cluster.now.since(*memory.spare_since.get_or_insert(cluster.now)) < grace_period
}

fn unhealthy_for(cluster: &Cluster) -> Duration {
    cluster.check.as_ref().map_or(Duration::ZERO, |check| check.unhealthy_for)
}

/// Whether a host has had no requests for long enough to recover from an overload.
fn has_had_recovery_time(cluster: &Cluster, memory: Memory) -> bool {
    has_lasted(cluster, memory.idle_since, unhealthy_for(cluster).max(RECOVERY_TIME_MIN))
}

/// Whether a host is still out for a fault, although it has had the time to recover without requests.
pub(super) fn is_down(cluster: &Cluster, host: &Host) -> bool {
    host.verdict.is_broken() && !host.is_member && has_had_recovery_time(cluster, Memory::of(host))
}

fn tier(cluster: &Cluster, judgement: &Judgement<'_>) -> Tier {
    let host = judgement.host;
    let is_new = is_new(cluster, judgement);
    if judgement.memory.is_broken {
        if is_new { Tier::NeverHealthy } else { Tier::Broken }
    } else if is_new && judgement.rule != Rule::InService {
        Tier::Untried
    } else if !is_read(host) || host.orders.is_stranded || host.orders.awaits_key {
        Tier::Unread
    } else if judgement.condition() == Condition::Healthy {
        Tier::Serving
    } else {
        Tier::Read
    }
}

/// The tier of a host, or `None` if the host must not be listed even as a last resort.
fn tier_as_last_resort(cluster: &Cluster, judgement: &Judgement<'_>, has_batch: bool) -> Option<Tier> {
    match judgement.rule {
        Rule::Cordoned | Rule::Stopped | Rule::Outdated | Rule::Drained => None,
        // A job that repairs stranded hosts must not send requests to those that it has not reached.
        Rule::Stranded if has_batch && !was_listed(judgement) => None,
        _ => Some(tier(cluster, judgement)),
    }
}

/// Keeps drained hosts that may be working, unless another host serves. Then adds the hosts of the best available tier, if the list has
/// none of them.
fn fall_back(cluster: &Cluster, judgements: &mut [Judgement<'_>]) {
    let has_batch = judgements.iter().any(|judgement| judgement.rule == Rule::Drained);
    let tier_of = |judgement: &Judgement<'_>| tier_as_last_resort(cluster, judgement, has_batch);
    let best = judgements.iter().filter_map(tier_of).max();
    if best < Some(Tier::Serving) && !has_one_host(cluster, judgements) {
        for judgement in &mut *judgements {
            if judgement.rule == Rule::Drained
                && was_listed(judgement)
                && judgement.condition() != Condition::Failing
            {
                judgement.rule = Rule::LastServing;
            }
        }
    }
    let listed = judgements
        .iter()
        .filter(|judgement| judgement.rule.is_listed())
        .map(|judgement| tier(cluster, judgement))
        .max();
    if best > listed {
        let mut hosts = Vec::from_iter(judgements.iter_mut().filter(|judgement| tier_of(judgement) == best));
        // Further untried hosts wait for a good reading, because they could only take requests from one that may work.
        if best == Some(Tier::Untried) && hosts.iter().any(|judgement| was_listed(judgement)) {
            hosts.retain(|judgement| was_listed(judgement));
        }
        for judgement in hosts {
            judgement.rule = Rule::LastResort;
        }
    }
}

/// Whether the cluster has no second host that could ever take the requests.
fn has_one_host(cluster: &Cluster, judgements: &[Judgement<'_>]) -> bool {
    let mut hosts = judgements.iter().filter(|judgement| {
        !matches!(judgement.rule, Rule::Cordoned | Rule::Stopped)
            && !matches!(tier(cluster, judgement), Tier::NeverHealthy | Tier::Untried)
    });
    hosts.nth(1).is_none()
}

/// Records whether the guard keeps the host listed, and since when the host is out of the list and without requests.
fn record_decision(cluster: &Cluster, judgement: &mut Judgement<'_>) {
    let is_listed = judgement.rule.is_listed();
    let is_healthy = serves(judgement);
    judgement.health.notes.is_needed = is_listed && judgement.rule != Rule::InService;
    let memory = &mut judgement.memory;
    if is_healthy || !is_listed {
        memory.is_held = false;
        memory.spare_since = None;
    }
    if is_listed {
        memory.out_since = None;
        // The host stays without requests while all balancers refuse the list that has it.
        let records = &cluster.balancers.records;
        let is_refused = records.iter().all(|record| {
            record.confirmed.as_ref().is_some_and(|confirmed| !confirmed.contains(&judgement.host.name))
        });
        memory.idle_since = memory.idle_since.filter(|_| is_refused && !records.is_empty());
    } else {
        memory.out_since.get_or_insert(cluster.now);
        if !judgement.host.is_member && !judgement.host.is_still_listed {
            memory.idle_since.get_or_insert(cluster.now);
        }
    }
}

/// Returns whether a host that has missed a release may now leave the balancers to install that release.
pub(super) fn may_drain(cluster: &Cluster, judgements: &[Judgement<'_>], host: &Name) -> bool {
    has_one_host(cluster, judgements)
        || judgements.iter().any(|judgement| judgement.host.name != *host && serves(judgement))
}

/// Returns the hosts that an inventory has dropped, if the balancers must keep them for now.
///
/// An inventory may drop hosts that work, or give them other names, before their successors serve. If it drops half of the list,
/// the balancers keep that list meanwhile. A list that also lacks an existing host, such as a cordoned one, is never held back.
pub(super) fn dropped_hosts_to_keep(cluster: &Cluster, judgements: &[Judgement<'_>]) -> Option<Hosts> {
    let Balancers { records, members, inventory, .. } = &cluster.balancers;
    let inventory = inventory.as_ref()?;
    let serving = judgements.iter().filter(|judgement| serves(judgement)).count();
    let lacks_successors = serving == 0 && inventory.listed > 0 || inventory.unidentified > serving;
    let sent = &records.first()?.sent;
    let dropped = Vec::from_iter(sent.keys().filter(|host| !members.contains_key(*host)));
    if !lacks_successors
        || dropped.len() * 2 < sent.len()
        || dropped.iter().any(|host| cluster.host(host).is_some())
    {
        return None;
    }
    Hosts::of(dropped)
}

fn serves(judgement: &Judgement<'_>) -> bool {
    judgement.rule == Rule::InService && judgement.condition() == Condition::Healthy
}
