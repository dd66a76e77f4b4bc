//! Decides which hosts the balancers get. Every list passes through here, whatever has changed it.
//!
//! Hosts in service are listed, and cordoned or stopped ones are not. For all others:
//!
//! - A host leaves for its health only while at least half of the hosts serve.
//! - If fewer serve, the cause may be an overload. So hosts that have left return, unless they are known to be broken.
//! - The cause may also be that most hosts are broken. So one failing host leaves on trial. An overloaded host recovers without
//!   requests. If this one does not, the hosts that were failing with it leave, too.
//! - The list always has a host of the best [`Tier`] that the cluster has. A job can't drain the last of them.

use std::time::Duration;

use rscaler_decide::observed::{Cluster, Host};
use rscaler_decide::observed_balancers::Balancers;
use rscaler_model::health::{HealthGate, Verdict};
use rscaler_model::{Name, Timestamp};

use super::health::{Condition, Judgement, WAIT_MAX, has_lasted, has_never_passed, is_read, is_stopped};
use super::memory::Memory;
use super::placement::Rule;
use crate::troubles::Hosts;

/// A host that the guard has kept stays for another `unhealthy_for`, and at least this long.
const PATIENCE_MIN: Duration = Duration::from_secs(10);
/// That time is multiplied by this factor whenever the host has to return to the list, because each failed removal loses requests.
const PATIENCE_FACTOR: u32 = 4;
/// An overloaded host gets `unhealthy_for` to work off its backlog, and at least this long.
const REST_MIN: Duration = Duration::from_secs(20);

/// How far a list can rely on a host.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Tier {
    NeverHealthy,
    Untried,
    Unread,
    Read,
    Serving,
}

/// Counts of the hosts, taken before the guard removes or returns any of them.
#[derive(Default)]
struct Count {
    /// The hosts that may be working.
    hosts: usize,
    listed: usize,
    serving: usize,
    /// When a listed host last began to fail, which may be due to the load of those that have left.
    last_failure: Option<Timestamp>,
    /// When a host last left that has gone on failing without requests.
    last_broken: Option<Timestamp>,
    /// Whether a host has left so recently that the effect is not known yet.
    has_open_trial: bool,
}

pub(super) fn decide(cluster: &Cluster, all: &mut [Judgement<'_>]) {
    for judged in &mut *all {
        judged.rule = first_rule(cluster, judged);
    }
    let count = count(cluster, all);
    if count.serving * 2 < count.hosts {
        hold(cluster, all, &count);
    } else {
        all.iter_mut().for_each(|judged| release(cluster, judged));
    }
    fall_back(cluster, all);
    for judged in all {
        remember(cluster, judged);
    }
}

/// Returns the rule that would apply to a host if the guard did not intervene.
fn first_rule(cluster: &Cluster, judged: &Judgement<'_>) -> Rule {
    let host = judged.host;
    let is_in_service =
        judged.health.health_gate.is_none() && !judged.is_dead() && host.verdict != Verdict::Rejected;
    let awaits_first_pass =
        matches!(judged.health.health_gate, Some((HealthGate::New | HealthGate::Returning, _)));
    if host.orders.is_cordoned {
        Rule::Cordoned
    } else if is_stopped(host) && judged.is_dead() {
        Rule::Stopped
    } else if host.orders.is_outdated {
        // A release can't reach it, but its application may well serve.
        if host.readings.is_silent && was_listed(judged) { Rule::Silent } else { Rule::Outdated }
    } else if host.orders.is_worked_on {
        Rule::Drained
    } else if host.orders.is_stranded {
        Rule::Stranded
    } else if is_in_service && !host.orders.awaits_key {
        Rule::InService
    } else if is_in_service || awaits_first_pass || has_never_passed(cluster, host, judged.memory) {
        Rule::AwaitsReading
    } else {
        match judged.condition() {
            Condition::Healthy => Rule::Relapsed,
            Condition::Failing => Rule::Failing,
            Condition::Unknown => Rule::Silent,
        }
    }
}

/// Whether the host was in the list before this round. `is_member` is not enough, because a drain or a report of the provider clears it
/// before the guard has seen the change.
fn was_listed(judged: &Judgement<'_>) -> bool {
    let host = judged.host;
    host.is_member || host.is_attached || host.is_still_listed && judged.memory.out_since.is_none()
}

fn count(cluster: &Cluster, all: &[Judgement<'_>]) -> Count {
    let mut count = Count::default();
    for judged in all.iter().filter(|judged| is_counted(judged)) {
        if judged.rule == Rule::InService || was_listed(judged) {
            count.hosts += 1;
            count.listed += 1;
            count.serving += usize::from(judged.condition() == Condition::Healthy);
            count.last_failure = count.last_failure.max(judged.health.failing_since);
        } else if !has_rested(cluster, judged.memory) {
            count.hosts += 1;
            count.has_open_trial = true;
        } else if judged.rule == Rule::Failing {
            count.last_broken = count.last_broken.max(judged.memory.out_since);
        } else {
            count.hosts += 1;
        }
    }
    count
}

/// Whether the guard counts this host. A host that a job waits to drain is counted, because it still takes its share of the requests.
fn is_counted(judged: &Judgement<'_>) -> bool {
    match judged.rule {
        Rule::Drained => judged.host.health.notes.is_needed,
        rule => rule == Rule::InService || rule.is_up_to_guard(),
    }
}

/// Handles a host while at least half of the hosts serve: a failing host may leave the list, in some cases after a wait.
fn release(cluster: &Cluster, judged: &mut Judgement<'_>) {
    if was_listed(judged) {
        if judged.rule.is_up_to_guard() && must_wait(cluster, judged) {
            judged.rule = Rule::LeavesLater;
        }
    } else if judged.rule == Rule::InService || has_rested(cluster, judged.memory) {
        // Reset the count of forced returns, because the other hosts have carried this host's load.
        judged.memory.recalls = 0;
    }
}

/// Handles the case that fewer than half of the hosts serve: failing hosts stay in the list or return to it, unless they are known to be
/// broken or leave on trial.
fn hold(cluster: &Cluster, all: &mut [Judgement<'_>], count: &Count) {
    let has_recall = all.iter().any(|judged| is_recalled(cluster, judged, count));
    // A restored cluster sends no list yet, so a trial would show nothing.
    let mut may_try = !count.has_open_trial && !cluster.awaits_provider;
    let has_successor =
        cluster.policy.as_ref().is_some_and(|policy| count.listed > policy.scaling.desired as usize);
    for judged in all {
        let is_failing = judged.condition() == Condition::Failing;
        if is_recalled(cluster, judged, count) || has_recall && was_listed(judged) && is_failing {
            judged.memory.recalls = judged.memory.recalls.saturating_add(1);
            judged.memory.spare_since = None;
        } else if was_listed(judged) {
            judged.memory.is_held = true;
            let is_replaced = has_successor && judged.host.mark().is_some();
            if count.serving == 0 || !(is_failing || is_replaced) {
                judged.memory.spare_since = None;
            } else if !must_wait(cluster, judged) && judged.rule.is_up_to_guard() {
                let is_broken =
                    judged.health.failing_since.is_some_and(|since| Some(since) <= count.last_broken);
                if is_broken || std::mem::take(&mut may_try) {
                    continue;
                }
            }
        } else {
            if judged.rule == Rule::Failing && !has_rested(cluster, judged.memory) {
                judged.rule = Rule::OnTrial;
            }
            continue;
        }
        if judged.rule.is_up_to_guard() {
            judged.rule = Rule::TooFewServe;
        }
    }
}

/// Whether a host that has left for its health returns while too few hosts serve.
fn is_recalled(cluster: &Cluster, judged: &Judgement<'_>, count: &Count) -> bool {
    let host = judged.host;
    let Memory { out_since, failures, .. } = judged.memory;
    if was_listed(judged) {
        return false;
    }
    let may_be_working = match judged.rule {
        Rule::InService | Rule::Relapsed => return failures > 0,
        Rule::Silent => true,
        // It has not served since its failure began.
        Rule::Failing if out_since < judged.health.failing_since => false,
        Rule::Failing if is_read(host) => !has_rested(cluster, judged.memory),
        // It may fail only because `unhealthy` matches its failed reading.
        Rule::Failing => host.readings.is_named,
        _ => false,
    };
    may_be_working && count.last_failure > out_since
}

/// Whether a host that the guard has kept must stay listed. It leaves only after it has not been needed for some time, and each forced
/// return makes that time longer.
fn must_wait(cluster: &Cluster, judged: &mut Judgement<'_>) -> bool {
    let memory = &mut judged.memory;
    let base = unhealthy_for(cluster).max(PATIENCE_MIN);
    let patience = base.saturating_mul(PATIENCE_FACTOR.saturating_pow(memory.recalls)).min(WAIT_MAX);
    (memory.is_held || memory.recalls > 0)
        && cluster.now.since(*memory.spare_since.get_or_insert(cluster.now)) < patience
}

fn unhealthy_for(cluster: &Cluster) -> Duration {
    cluster.check.as_ref().map_or(Duration::ZERO, |check| check.unhealthy_for)
}

/// Whether a host has had no requests for long enough to recover from an overload.
fn has_rested(cluster: &Cluster, memory: Memory) -> bool {
    has_lasted(cluster, memory.idle_since, unhealthy_for(cluster).max(REST_MIN))
}

/// Whether a host is still out for a fault, although it has had the time to recover without requests.
pub(super) fn is_down(cluster: &Cluster, host: &Host) -> bool {
    host.verdict.is_broken() && has_rested(cluster, Memory::of(host))
}

fn tier(cluster: &Cluster, judged: &Judgement<'_>) -> Tier {
    let host = judged.host;
    let is_new = host.verdict == Verdict::Untried || has_never_passed(cluster, host, judged.memory);
    if is_new && judged.condition() == Condition::Failing {
        Tier::NeverHealthy
    } else if is_new && judged.rule != Rule::InService {
        Tier::Untried
    } else if !is_read(host) || host.orders.is_stranded || host.orders.awaits_key {
        Tier::Unread
    } else if judged.condition() == Condition::Healthy {
        Tier::Serving
    } else {
        Tier::Read
    }
}

/// Lists the hosts of the best tier, unless the list has one of them.
fn fall_back(cluster: &Cluster, all: &mut [Judgement<'_>]) {
    let has_batch = all.iter().any(|judged| judged.rule == Rule::Drained);
    let is_alone = has_one_host(cluster, all);
    let may_be_cut_off =
        all.iter().any(|judged| judged.rule == Rule::InService && judged.host.readings.is_silent);
    let offer = |judged: &Judgement<'_>| match judged.rule {
        Rule::Cordoned | Rule::Stopped | Rule::Outdated => None,
        // Don't fall back to a failing host while a host in service has only lost SSH, because that host's application may still work.
        Rule::Failing | Rule::OnTrial if may_be_cut_off => None,
        Rule::Drained if is_alone || !was_listed(judged) => None,
        // A job that repairs stranded hosts must not send requests to those that it has not reached.
        Rule::Stranded if has_batch && !was_listed(judged) => None,
        _ => Some(tier(cluster, judged)),
    };
    let listed =
        all.iter().filter(|judged| judged.rule.is_listed()).map(|judged| tier(cluster, judged)).max();
    let best = all.iter().filter_map(offer).max();
    if best <= listed {
        return;
    }
    // A job goes on if other hosts are as good as its batch.
    let keeps_batch = all.iter().all(|judged| judged.rule == Rule::Drained || offer(judged) < best);
    for judged in all.iter_mut().filter(|judged| offer(judged) == best) {
        if judged.rule != Rule::Drained {
            judged.rule = Rule::LastResort;
        } else if keeps_batch {
            judged.rule = Rule::LastServing;
        }
    }
}

/// Whether the cluster has no second host that could ever take the requests.
fn has_one_host(cluster: &Cluster, all: &[Judgement<'_>]) -> bool {
    let mut hosts = all.iter().filter(|judged| {
        !matches!(judged.rule, Rule::Cordoned | Rule::Stopped) && tier(cluster, judged) > Tier::Untried
    });
    hosts.nth(1).is_none()
}

fn remember(cluster: &Cluster, judged: &mut Judgement<'_>) {
    let is_listed = judged.rule.is_listed();
    let is_healthy = serves(judged);
    judged.health.notes.is_needed = is_listed && judged.rule != Rule::InService;
    let memory = &mut judged.memory;
    if is_healthy || !is_listed {
        memory.is_held = false;
        memory.spare_since = None;
    }
    if is_listed {
        memory.out_since = None;
        memory.idle_since = None;
    } else {
        memory.out_since.get_or_insert(cluster.now);
        if !judged.host.is_member && !judged.host.is_still_listed {
            memory.idle_since.get_or_insert(cluster.now);
        }
    }
}

/// Whether a host that has missed a release may leave the balancers for it now.
pub(super) fn may_drain(cluster: &Cluster, all: &[Judgement<'_>], host: &Name) -> bool {
    has_one_host(cluster, all) || all.iter().any(|judged| judged.host.name != *host && serves(judged))
}

/// An inventory may drop hosts that work, or give them other names, before their successors serve. If it drops half of the list,
/// the balancers keep that list meanwhile. A list that also lacks an existing host, such as a cordoned one, is never held back.
pub(super) fn dropped_hosts_to_keep(cluster: &Cluster, all: &[Judgement<'_>]) -> Option<Hosts> {
    let Balancers { records, members, inventory, .. } = &cluster.balancers;
    let inventory = inventory.as_ref()?;
    let serving = all.iter().filter(|judged| serves(judged)).count();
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

fn serves(judged: &Judgement<'_>) -> bool {
    judged.rule == Rule::InService && judged.condition() == Condition::Healthy
}
