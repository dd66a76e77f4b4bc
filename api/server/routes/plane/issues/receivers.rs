//! Advice about notifications: receivers that were not tried, and triggers that are silent or missing.

use std::collections::{BTreeMap, BTreeSet};

use rscaler_model::{Action, Kind, Name, Task, TaskState, Trigger};
use rscaler_planners::issues::{Cause, Issue};
use rscaler_querier::attribution::withheld_host;
use rscaler_state::State;

/// How many of the newest tasks are searched for the last message of each receiver.
const TASKS_SEARCHED: usize = 50_000;

fn receivers(state: &State) -> BTreeSet<&Name> {
    let all = state.objects_of(Kind::Action).filter(|(_, object)| {
        object.spec.get::<Action>().is_some_and(|action| action.kind.content().is_message())
    });
    all.map(|(name, _)| name).collect()
}

/// Returns advice about each receiver, based on the last attempt to send it a message.
pub(super) fn deliveries(state: &State) -> Vec<Issue> {
    let receivers = receivers(state);
    if receivers.is_empty() {
        return vec![Issue::new(Cause::NoReceivers)];
    }
    let mut last: BTreeMap<&Name, &Task> = BTreeMap::new();
    for task in
        state.tasks_before(None).take(TASKS_SEARCHED).map(|task| &**task).filter(|task| was_tried(task))
    {
        let action = state.run(task.run).and_then(|run| run.steps.get(task.step as usize)?.action.as_ref());
        if let Some(action) = action
            && receivers.contains(action)
        {
            last.entry(action).or_insert(task);
        }
        if last.len() == receivers.len() {
            break;
        }
    }
    // The planner already reports failing receivers, so they need no advice here.
    let failing = state.delivery_issues();
    let mut found = Vec::new();
    for name in receivers.into_iter().filter(|name| !failing.contains_key(*name)) {
        let cause = match last.get(name) {
            Some(task) if task.state == TaskState::Succeeded => Cause::LastMessageDelivered {
                ago: state.clock().wall.since(task.finished.unwrap_or(task.created)),
            },
            Some(task) => {
                let earlier = task.history.iter().rev().find_map(|attempt| attempt.reason.as_ref());
                Cause::LastMessageFailed { run: task.run, why: task.reason.as_ref().or(earlier).cloned() }
            }
            None => Cause::NoRecentMessage,
        };
        found.push(Issue::new(cause).about(Kind::Action, name));
    }
    found
}

fn was_tried(task: &Task) -> bool {
    task.state != TaskState::Cancelled && (task.finished.is_some() || !task.history.is_empty())
}

pub(super) fn silent_triggers(state: &State) -> Vec<Issue> {
    let settings = state.settings();
    let mut found = Vec::new();
    // `notify: []` says that a trigger is meant to be silent.
    let is_silent =
        |trigger: &Trigger| settings.notify.is_empty() && trigger.enabled && trigger.notify.to.is_none();
    let silent: Vec<&Name> = state
        .objects_of(Kind::Trigger)
        .filter(|(_, object)| object.spec.get().is_some_and(is_silent))
        .map(|(name, _)| name)
        .collect();
    if !silent.is_empty() {
        found.push(Cause::SilentTriggers { triggers: silent.into_iter().cloned().collect() });
    }
    if settings.notify.is_empty() && !receivers(state).is_empty() {
        found.push(Cause::NoDefaultReceiver);
    }
    if !settings.notify.is_empty() && settings.heartbeat.is_none() {
        found.push(Cause::NoHeartbeat);
    }
    for (receiver, route) in &settings.routes {
        if route.seeming_pattern().is_some() {
            found.push(Cause::RouteLooksLikePattern { receiver: receiver.clone(), route: route.to_string() });
        }
    }
    found.into_iter().map(Issue::new).collect()
}

/// Reports triggers whose alerts name a host in a label, but are not attributed to that host.
pub(super) fn withheld_hosts(state: &State) -> Vec<Issue> {
    let mut found = Vec::new();
    for (name, _) in state.objects_of(Kind::Trigger) {
        let Some(expression) = state.trigger(name).and_then(|trigger| trigger.expression()) else { continue };
        let hosts: BTreeSet<Name> = state
            .alerts_of(name)
            .filter_map(|active| withheld_host(state, &expression.clusters, &active.alert))
            .collect();
        if !hosts.is_empty() {
            found.push(
                Issue::new(Cause::HostsWithheld { hosts: Vec::from_iter(hosts) }).about(Kind::Trigger, name),
            );
        }
    }
    found
}

pub(super) fn unwatched_clusters(state: &State) -> Vec<Issue> {
    let triggers: Vec<&Trigger> = state
        .objects_of(Kind::Trigger)
        .filter_map(|(_, object)| object.spec.get::<Trigger>())
        .filter(|trigger| trigger.enabled)
        .collect();
    let clusters = state.objects_of(Kind::Cluster).map(|(name, _)| name);
    let unwatched = clusters.filter(|cluster| {
        !triggers.iter().any(|trigger| trigger.covers(cluster)) && has_checks(state, cluster)
    });
    unwatched.map(|cluster| Issue::new(Cause::ClusterUnwatched).in_cluster(cluster)).collect()
}

fn has_checks(state: &State, cluster: &Name) -> bool {
    state.nodes_of(cluster).any(|node| state.checks_of(node).next().is_some())
}
