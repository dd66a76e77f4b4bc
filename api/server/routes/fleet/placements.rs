//! Whether each host of a cluster is in its balancers, and which rule has decided that.

use rscaler_command::Attachment;
use rscaler_model::{Name, Target};
use rscaler_planners::clusters::placement::{self, Condition, Placement, Rule};
use rscaler_state::{State, balancer_records, clusters, target_groups};
use rscaler_types::HostPlacement;

const SHOWN_MAX: usize = 1000;

/// Returns the load balancer status of each host, or nothing if the cluster has no balancers. Hosts that are healthy and in service come
/// last.
pub(super) fn of_cluster(state: &State, cluster: &Name) -> Vec<HostPlacement> {
    let service = state.service_of(cluster);
    let has_balancers = !service.balancers.is_empty()
        || !service.target_groups.is_empty()
        || state.nodes_of(cluster).any(|host| target_groups::is_draining(state, host));
    if !has_balancers || !clusters::is_planned(state, cluster) {
        return Vec::new();
    }
    let mut all = placement::of_hosts(&clusters::observe(state, cluster));
    all.sort_by_key(|placed| placed.rule == Rule::InService && placed.condition == Condition::Healthy);
    all.into_iter().take(SHOWN_MAX).map(|placed| show(state, placed, service.unhealthy.is_some())).collect()
}

/// Why a cordoned host may stay in a balancer that a selector chooses: that balancer was cordoned first, and so gets no list.
pub(super) fn why_list_is_missed(state: &State, host: &Name) -> Option<String> {
    let since = state.cordon(host)?.since;
    let cluster = &state.node(host)?.cluster;
    // This spares most hosts the costly look at their whole cluster.
    state.service_of(cluster).balancers.iter().find(|step| {
        let Target::Selected(selector) = &step.target else { return false };
        selector
            .cluster
            .as_ref()
            .is_none_or(|of| state.nodes_of(of).any(|other| state.cordon(other).is_some()))
    })?;
    let cordoned = clusters::observe(state, cluster).balancers.cordoned;
    let (balancer, _) = cordoned.iter().find(|(balancer, at)| *balancer != host && **at <= since)?;
    Some(format!("the load balancer on `{balancer}` gets no list until `rscaler uncordon {balancer}`"))
}

/// Why a balancer still has a host that should have left. `None` while an update is under way or due.
pub(super) fn why_not_dropped(state: &State, host: &Name) -> Option<String> {
    let cluster = &state.node(host)?.cluster;
    if state.is_plane_paused() {
        return Some("the control plane is paused: run `rscaler resume`".to_string());
    }
    if let Attachment::Changing(Some(why)) = state.attachment(host) {
        return Some(why.clone());
    }
    balancer_records(state, cluster).find_map(|record| {
        let may_list = record.listed.contains(host) || record.confirmed.is_none();
        let has_refused = may_list && record.run.is_none() && !record.sent.contains_key(host);
        let of_list = record.failure.as_ref().filter(|_| has_refused);
        let of_drain = record.drain_failure.as_ref().filter(|_| record.draining.get(host) == Some(&None));
        let failure = &of_list.or(of_drain)?.last;
        Some(format!(
            "{}{}",
            failure.run.map(|run| format!("run {run} has failed: ")).unwrap_or_default(),
            failure.reason
        ))
    })
}

fn show(state: &State, placed: Placement, is_checked: bool) -> HostPlacement {
    let in_balancer =
        placed.is_in_balancer || !placed.rule.is_listed() && target_groups::is_draining(state, &placed.host);
    let (rule, why) = describe(placed.rule, placed.condition);
    let detail = if in_balancer == placed.rule.is_listed() {
        why.to_string()
    } else {
        format!("{why}; the balancers have not followed yet")
    };
    let health = match placed.condition {
        Condition::Healthy if is_checked => "healthy",
        Condition::Healthy => "not checked",
        Condition::Failing => "failing",
        Condition::Unknown => "unknown",
    };
    HostPlacement {
        host: placed.host,
        health: health.to_string(),
        in_balancer,
        rule: rule.to_string(),
        detail,
    }
}

/// The rule's name in the API, and its explanation.
fn describe(rule: Rule, condition: Condition) -> (&'static str, &'static str) {
    match rule {
        Rule::InService => match condition {
            Condition::Healthy => ("in-service", "it serves"),
            Condition::Failing => ("in-service", "it has not failed for `unhealthy_for` yet"),
            Condition::Unknown => ("in-service", "a missing reading alone takes no host out"),
        },
        Rule::TooFewServe => ("too-few-serve", "it may be working, and fewer than half of the hosts serve"),
        Rule::LeavesLater => {
            ("leaves-later", "it was needed a short while ago, and leaves if the others keep serving")
        }
        Rule::LastServing => {
            ("last-serving", "a job waits to drain it until another host can take its place")
        }
        Rule::LastResort => ("last-resort", "the cluster has no better host"),
        Rule::Cordoned => ("cordoned", "a person has cordoned it"),
        Rule::Stopped => ("stopped", "its provider reports that its machine does not run"),
        Rule::Outdated => ("outdated", "it has missed a release"),
        Rule::Drained => ("drained", "a job works on it"),
        Rule::Stranded => ("stranded", "a job has left it broken"),
        Rule::AwaitsReading => ("awaits-reading", "it joins with its next good reading"),
        Rule::Failing => ("failing", "it has failed the health check"),
        Rule::OnTrial => ("on-trial", "it has left to show whether it recovers without requests"),
        Rule::Silent => ("silent", "it has stopped answering"),
        Rule::Relapsed => ("relapsed", "it failed again soon after its return, so it stays out for longer"),
        Rule::Changing => ("changing", "its machine is being set up or removed"),
    }
}
