//! Copies a cluster into the planner's input. Fields that are costly to compute are filled in only if the planner may need them.

use std::sync::Arc;
use std::time::Duration;

use rscaler_command::{Attachment, PolicyReadings};
use rscaler_decide::observed::{Cluster, FullPool, HealthCheck, Host, Orders, Policy, Progress, Readings};
use rscaler_decide::scale;
use rscaler_decide::shrinking::Candidates;
use rscaler_model::health::Verdict;
use rscaler_model::{Cause, Kind, Machine, Name, Node, Object, Purpose, Supply};

use super::premise::fingerprint_of;
use super::rows::{self, HostRows};
use crate::balancing::{balancers, verdict};
use crate::scaling::{ownership, places, shrinking, versioned};
use crate::{Login, State};

/// Returns the clusters that the planner manages.
pub fn planned_clusters(state: &State) -> Vec<Name> {
    let names = state.objects_of(Kind::Cluster).map(|(name, _)| name);
    names.filter(|name| is_planned(state, name)).cloned().collect()
}

/// Returns whether the planner manages a cluster.
pub fn is_planned(state: &State, cluster: &Name) -> bool {
    versioned::is_planned(state, cluster)
}

/// The planner's input for one cluster.
pub fn observe(state: &State, cluster: &Name) -> Cluster {
    let readings = state.fresh_readings(cluster);
    let all_rows = rows::of_cluster(state, cluster);
    // `all_rows` and `members` are both sorted by name, and each member is in `all_rows`, so one pass finds all members.
    let mut members = state.members_of(cluster).into_iter().peekable();
    let mut addresses = Vec::new();
    let mut hosts = Vec::with_capacity(all_rows.len());
    for rows in &all_rows {
        let is_member = members.next_if_eq(&rows.name).is_some();
        if is_member && let Some(node) = rows.object.and_then(|object| object.spec.get::<Node>()) {
            addresses.push((rows.name.clone(), node.hostname.clone()));
        }
        let mut host = host(state, cluster, rows, is_member);
        host.readings = readings_of(state, cluster, &host, readings);
        host.progress = progress(state, cluster, &host);
        hosts.push(host);
    }
    add_witnesses(state, &mut hosts);
    Cluster {
        name: cluster.clone(),
        now: state.clock().wall,
        elapsed: state.clock().elapsed,
        fingerprint: fingerprint_of(state, cluster, &all_rows),
        check: health_check(state, cluster, readings),
        policy: policy(state, cluster, &hosts),
        balancers: balancers::observe(state, cluster, addresses.into_iter().collect()),
        releases: crate::releases::observe::observe(state, cluster),
        awaits_provider: ownership::awaits_provider(state, cluster),
        evidence: ownership::restore_verdict_of(state, cluster),
        hosts,
    }
}

fn host(state: &State, cluster: &Name, rows: &HostRows<'_>, is_member: bool) -> Host {
    let HostRows { name, object, row, machine } = *rows;
    let mut host = Host {
        name: name.clone(),
        machine: machine.cloned(),
        health: verdict::health(row, machine),
        record: row.record.clone(),
        verdict: verdict::of_rows(state, name, row, machine),
        is_capacity: false,
        is_member,
        gets_requests: is_member && !state.awaits_balancers(cluster, name),
        is_still_listed: !is_member && state.is_listed(cluster, name),
        is_attached: false,
        orders: Orders {
            is_protected: machine.is_some_and(|machine| is_protected(machine, object)),
            is_cordoned: state.cordon(name).is_some(),
            is_in_batch: row.turn.is_some(),
            is_worked_on: row.turn.is_some_and(|turn| turn.is_drained)
                || row.backlog.is_some() && state.is_catching_up(name),
            is_stranded: row.stranding.is_some(),
            is_outdated: row.backlog.is_some(),
            awaits_key: (!is_member || row.notes.is_needed) && state.is_out_until_identified(name),
        },
        readings: Readings::default(),
        progress: Progress::default(),
    };
    host.is_capacity = host.is_set_up()
        && host.mark().is_none()
        && verdict::is_expected_to_serve(row, machine)
        && !verdict::is_out_by_order(state, name);
    host.is_attached =
        host.verdict == Verdict::Untried && row.attachment == Attachment::Attached && state.may_drain(name);
    host
}

/// A person's machine is protected, until a person or its provider asks for its replacement.
fn is_protected(machine: &Machine, host: Option<&Arc<Object>>) -> bool {
    machine.is_launched_by_person() && machine.replace.is_none()
        || host.is_some_and(|host| places::has_protection(host))
}

fn readings_of(state: &State, cluster: &Name, host: &Host, all: Option<&PolicyReadings>) -> Readings {
    let name = &host.name;
    let mut readings = Readings::default();
    if let Some(all) = all
        && let Some(Ok(results)) = all.results.get(&Purpose::Unhealthy)
    {
        readings.is_named = results.contains_key(&Some(name.clone()));
        readings.data_status = all.data_status(Purpose::Unhealthy, Some(name));
        readings.lacks_series = all.without_series.contains(name);
    }
    // The index of failing readings spares a look at all checks of a healthy host.
    if verdict::has_failing_reading(state, name) {
        let reachability = state.reachability(name);
        (readings.is_silent, readings.is_gone) = (reachability.is_silent(), reachability.is_gone());
        readings.refuses_login = reachability.login == Login::Refused;
    }
    if let Some(machine) = host.machine.as_ref().filter(|machine| machine.unreachable.is_some()) {
        readings.is_outage_confirmed = crate::opinions::is_outage_confirmed(state, name, machine);
    }
    readings.is_busy = (host.mark().is_some() || host.verdict.is_broken()) && state.is_busy(cluster, name);
    readings
}

/// Finds out which hosts answer. That reads all checks of the cluster, and matters only if some host does not.
fn add_witnesses(state: &State, hosts: &mut [Host]) {
    let has_silent = hosts.iter().any(|host| host.readings.is_silent);
    if has_silent || hosts.iter().flat_map(|host| &host.machine).any(|machine| machine.is_failing()) {
        for host in hosts {
            host.readings.is_reached = state.reachability(&host.name).is_reached();
        }
    }
}

fn progress(state: &State, cluster: &Name, host: &Host) -> Progress {
    if host.is_capacity {
        return Progress::default();
    }
    let run = host.machine.as_ref().and_then(|machine| state.run(machine.run?));
    Progress {
        is_own_run: run.is_some_and(|run| matches!(run.cause, Cause::Scaling { .. })),
        is_cancelled: run.is_some_and(|run| run.cancel_requested),
        is_reversible: state.reversible_removal(&host.name).is_some(),
        is_in_avoided_subnet: host.is_leaving() && state.is_in_avoided_subnet(&host.name, cluster),
        has_pool_host: state.standby_host(&host.name).is_some(),
        interrupted_at: state.balancing.host(&host.name).notice,
    }
}

fn health_check(state: &State, cluster: &Name, readings: Option<&PolicyReadings>) -> Option<HealthCheck> {
    let service = state.service_of(cluster);
    service.unhealthy?;
    let evaluated =
        readings.filter(|readings| readings.results.get(&Purpose::Unhealthy).is_some_and(Result::is_ok));
    Some(HealthCheck {
        is_own: state.own_service_of(cluster).unhealthy.is_some(),
        is_enforced: state.acts_on_health(cluster),
        unhealthy_for: service.unhealthy_for(),
        warm_up: state.policy_of(cluster).map_or(Duration::ZERO, |(_, policy)| policy.warm_up),
        evaluated_at: evaluated.map(|readings| readings.at),
    })
}

fn policy(state: &State, cluster: &Name, hosts: &[Host]) -> Option<Policy> {
    let (_, policy) = state.policy_of(cluster)?;
    if policy.dry_run || state.awaits_inventory(cluster) {
        return None;
    }
    let scaling = Arc::clone(state.scaling(cluster)?);
    let (min, max) = scale::bounds(policy, &scaling);
    let needs_room = hosts.iter().any(|host| host.mark().is_some() || host.verdict.is_broken());
    let full_pool = if needs_room { state.full_pool_of(policy) } else { None };
    let mut removable = Candidates::default();
    let capacity = hosts.iter().filter(|host| host.is_capacity);
    if capacity.clone().count() > scaling.desired as usize && !state.has_batch_in(cluster) {
        let free = capacity
            .filter(|host| !host.orders.is_protected && !state.is_busy(cluster, &host.name))
            .filter_map(|host| Some((&host.name, host.machine.as_deref()?, host.verdict)));
        removable = shrinking::candidates(state, cluster, free, Some(&state.choose_of(policy)), &[]);
    }
    Some(Policy {
        scaling,
        min,
        max: max.max(policy.max),
        replace_unreachable: policy.replace_unreachable,
        renewal_waits_for: state.renewal_waits_for(cluster).cloned(),
        demand: demand(state, cluster, hosts),
        has_stale_list: (state.balancing_failure(cluster).is_some()
            || ownership::awaits_provider(state, cluster))
            && hosts.iter().any(|host| host.is_still_listed),
        full_pool: full_pool
            .map(|pool| FullPool { has_start_script: matches!(pool, Supply::Pool { start: Some(_), .. }) }),
        removable,
    })
}

fn demand(state: &State, cluster: &Name, hosts: &[Host]) -> Option<u32> {
    if !hosts.iter().any(|host| (host.is_member || host.is_still_listed) && host.readings.is_named) {
        return None;
    }
    let (_, rules) = state.scaling_verdict(cluster)?;
    rules.iter().filter_map(|rule| rule.want.nodes()).max()
}
