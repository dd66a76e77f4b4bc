//! Keeps the health check from amplifying an overload.
//!
//! Hosts that fail at the same time all leave the balancers. But if a host begins to fail soon after it has taken over the load of
//! others, the cause is probably that load. Then at least half of the answering hosts stay listed, healthy or not.
//! The same holds for hosts that fail in a peak, while the rules of the scaling policy ask for more hosts than there are members.
//! And if all hosts fail, one that has passed the check without requests shares their load before it takes it over.

use std::cmp::Reverse;
use std::time::Duration;

use rscaler_decide::observed::{Cluster, HealthCheck, Host};
use rscaler_model::health::{CheckResult, Doubt, Health, Verdict};
use rscaler_model::{Sign, Timestamp};

use super::health::is_judged;

/// Failures belong together if they are at most five times `unhealthy_for` apart, or this long.
const EPISODE_MIN: Duration = Duration::from_secs(60);

/// Decides which unhealthy hosts are needed. `judged` has the health that this round is about to store.
pub(super) fn keep(cluster: &Cluster, judged: &mut [(&Host, Health)]) {
    let Some(check) = &cluster.check else { return };
    let now = cluster.now;
    let episode = episode(check);
    note_peak(cluster, judged, episode);
    note_overload(judged, now, episode);
    keep_beside_newcomers(judged);
    let is_overloaded = judged.iter().any(|(_, health)| is_within(health.notes.overloaded_at, now, episode));

    let mut serving = Vec::new();
    let mut unhealthy = Vec::new();
    for (host, health) in judged {
        let can_help = can_take_requests(host, health);
        if can_help && health.doubt.is_some() {
            unhealthy.push(health);
            continue;
        }
        health.notes.is_needed = false;
        if can_help {
            serving.push(*health);
        }
    }
    let half = (serving.len() + unhealthy.len()).div_ceil(2);
    // A host that has just returned has not shown yet that it can carry its share.
    let steady =
        serving.iter().filter(|it| !fails(it) && !is_within(it.notes.joined_at, now, episode / 2)).count();
    let needed = unhealthy.iter().filter(|it| it.notes.is_needed).count();
    // A host with a relapse has recovered while it was out, so it fails under load. Without a policy, no new host will relieve it.
    let is_lasting =
        cluster.policy.is_none() && unhealthy.iter().any(|it| it.notes.is_needed && it.notes.relapses > 0);
    let goes_on = needed > 0 && (serving.is_empty() || steady < serving.len() || is_lasting);
    let mut count = 0;
    if steady < half && (is_overloaded || goes_on) {
        count = half.saturating_sub(serving.len()).max(needed);
        // All of them are listed now. The first host that the policy adds must share their load, and not take it over.
        if serving.is_empty() && cluster.policy.is_some() {
            count = unhealthy.len();
        }
    }
    // The host that has failed last has carried the most load.
    unhealthy.sort_by_key(|it| Reverse((it.notes.is_needed, it.notes.left_at)));
    for (position, health) in unhealthy.into_iter().enumerate() {
        health.notes.is_needed = position < count;
    }
}

/// Whether a member fails, or fewer than half of the answering hosts are in service.
pub(super) fn is_short(cluster: &Cluster) -> bool {
    let answering = cluster.hosts.iter().filter(|host| can_take_requests(host, &host.health));
    let serving = answering.clone().filter(|host| host.verdict.may_serve()).count();
    answering.clone().any(|host| host.is_member && fails(&host.health)) || serving * 2 < answering.count()
}

/// Whether the load may explain a host's recent failure.
pub(super) fn was_overloaded(cluster: &Cluster, host: &Host) -> bool {
    cluster
        .check
        .as_ref()
        .is_some_and(|check| is_within(host.health.notes.overloaded_at, cluster.now, episode(check)))
}

fn episode(check: &HealthCheck) -> Duration {
    (check.unhealthy_for * 5).max(EPISODE_MIN)
}

/// Keeps the unhealthy members if fewer hosts are about to take their place, and none of those has passed under load.
fn keep_beside_newcomers(judged: &mut [(&Host, Health)]) {
    let mut newcomers = 0;
    let mut members = Vec::new();
    for (host, health) in judged.iter_mut().filter(|(host, health)| can_take_requests(host, health)) {
        if health.doubt.is_none() {
            let has_had_requests = host.is_member && host.verdict != Verdict::Returning;
            // The job of a batch has probably repaired its host.
            if has_had_requests || host.orders.is_in_batch {
                return;
            }
            newcomers += 1;
        } else if host.is_member && matches!(host.readings.sign, Some(Sign::Measured(_))) {
            members.push(health);
        }
    }
    if newcomers > 0 && members.len() > newcomers {
        for health in members {
            health.notes.is_needed = true;
        }
    }
}

fn note_peak(cluster: &Cluster, judged: &mut [(&Host, Health)], episode: Duration) {
    let Some(policy) = &cluster.policy else { return };
    let listed = judged.iter().filter(|(host, _)| host.gets_requests).count();
    let is_peak = policy.demand.is_some_and(|demand| demand as usize > listed);
    for (host, health) in judged {
        // A failing balancer goes on overloading a host that has left.
        let is_loaded =
            is_peak && host.gets_requests || policy.has_stale_list && was_overloaded(cluster, host);
        // Each new time is an entry in the log, so it is renewed only now and then.
        if is_loaded && fails(health) && !is_within(health.notes.overloaded_at, cluster.now, episode / 2) {
            health.notes.overloaded_at = Some(cluster.now);
        }
    }
}

fn note_overload(judged: &mut [(&Host, Health)], now: Timestamp, episode: Duration) {
    let out = judged.iter().filter(|(host, _)| host.verdict.is_broken() && !host.is_member);
    let Some(last_left) = out.filter_map(|(host, _)| host.health.notes.left_at).max() else { return };
    for (host, health) in judged {
        let begins_to_fail = host.verdict.may_serve() && !fails(&host.health) && fails(health);
        let loaded_at = health.notes.joined_at.max(Some(last_left));
        if begins_to_fail && host.verdict != Verdict::Unconfirmed && is_within(loaded_at, now, episode) {
            health.notes.overloaded_at = Some(now);
        }
    }
}

/// Whether a host answers, and is in service or has left it only because of the health check.
fn can_take_requests(host: &Host, health: &Health) -> bool {
    let has_served = match health.doubt {
        None => true,
        Some((doubt, _)) => doubt == Doubt::Unhealthy && health.notes.left_at.is_some(),
    };
    let answers =
        host.readings.silence.is_none() && !matches!(host.verdict, Verdict::Dead | Verdict::Rejected);
    has_served && answers && !host.readings.seems_down && is_judged(host) && !host.orders.awaits_job
}

fn fails(health: &Health) -> bool {
    health.failing_since.is_some() || health.notes.last_check == Some(CheckResult::Failed)
}

fn is_within(time: Option<Timestamp>, now: Timestamp, length: Duration) -> bool {
    time.is_some_and(|time| now.since(time) < length)
}
