//! The health verdicts in a backup may be outdated. So a restored cluster checks its hosts again before it changes its balancers.

use std::time::Duration;

use rscaler_model::health::CheckResult;
use rscaler_model::{Kind, Name, Purpose, Timestamp};

use crate::State;
use crate::balancing::Absence;

/// The longest wait for the first health readings of the hosts that a provider has added.
const FIRST_READINGS_MAX: Duration = Duration::from_secs(120);

/// Whether a health check decides which hosts of this cluster get requests.
pub(super) fn are_needed(state: &State, cluster: &Name) -> bool {
    let has_balancers = !state.service_of(cluster).balancers.is_empty()
        || !state.own_service_of(cluster).target_groups.is_empty()
        || state.nodes_of(cluster).any(|host| state.may_drain(host));
    state.acts_on_health(cluster) && has_balancers
}

/// Whether a restored cluster still waits for new health readings. `known_at` is the time since which the cluster has its present hosts.
pub(super) fn are_pending(state: &State, cluster: &Name, known_at: Timestamp) -> bool {
    if !state.acts_on_health(cluster) {
        return false;
    }
    // No host is read during a pause, so that time does not count.
    if state.is_plane_paused() {
        return true;
    }
    let since = known_at.max(state.resumed_at());
    let waited = state.clock().wall.since(since);
    if waited < FIRST_READINGS_MAX && state.nodes_of(cluster).any(|host| is_untried(state, host, since)) {
        return true;
    }
    waited < state.service_of(cluster).unhealthy_for() * 3 && !do_members_pass(state, cluster, known_at)
}

fn is_untried(state: &State, host: &Name, created_by: Timestamp) -> bool {
    state.object(Kind::Node, host).is_some_and(|object| object.meta.created <= created_by)
        && state.absences(host) == [Absence::Untried]
}

pub(super) fn do_members_pass(state: &State, cluster: &Name, known_at: Timestamp) -> bool {
    // Ignore early evaluations of the health check, because they may have run before the hosts were first read.
    let not_before = known_at.max(state.resumed_at()) + state.service_of(cluster).unhealthy_for() / 2;
    let readings = state.fresh_readings(cluster).filter(|readings| readings.at >= not_before);
    let Some(Ok(named)) = readings.and_then(|readings| readings.results.get(&Purpose::Unhealthy)) else {
        return false;
    };
    state.members_of(cluster).into_iter().all(|host| {
        // The planner may not have stored its view of this evaluation yet.
        !named.contains_key(&Some(host.clone()))
            && state.balancing.host(host).notes.last_check.is_none_or(|result| result == CheckResult::Passed)
    })
}
