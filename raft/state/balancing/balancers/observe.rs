//! Collects what the planner needs to know about the balancers of a cluster.

use std::collections::BTreeMap;
use std::sync::Arc;

use rscaler_codec::fingerprint;
use rscaler_decide::observed_balancers::{Balancers, Entry, HOSTS_MAX, Inventory, ServerReading};
use rscaler_labels::NAME;
use rscaler_model::balancers::{BalancerHost, BalancerId, Members};
use rscaler_model::{
    Argument, Cluster, Credential, Kind, Name, ObjectContent, References, RunId, SeriesId, Step, Target,
    Timestamp,
};
use rscaler_series::labelled::PLACE;

use super::{frozen, records};
use crate::State;
use crate::balancing::verdict::has_orders;
use crate::planned_step::Planned;

/// The series in which a pack reports a balancer's groups of servers.
struct ServerMetrics {
    /// The name of the argument with which an entry of `balancers` names its group of servers.
    argument: &'static str,
    group_metric: &'static str,
    group_label: &'static str,
    server_metric: &'static str,
    server_label: &'static str,
}

const SERVER_METRICS: [ServerMetrics; 2] = [
    ServerMetrics {
        argument: "backend",
        group_metric: "haproxy_backend_status",
        group_label: "proxy",
        server_metric: "haproxy_server_status",
        server_label: "server",
    },
    ServerMetrics {
        argument: "upstream",
        group_metric: "nginx_upstream_members",
        group_label: "upstream",
        server_metric: "nginx_upstream_member_info",
        server_label: "member",
    },
];

pub(crate) fn observe(state: &State, cluster: &Name, members: Members) -> Balancers {
    let steps = state.service_of(cluster).balancers;
    if steps.is_empty() {
        return Balancers::default();
    }
    let planned = state.plan_steps(steps, None).unwrap_or_default();
    let mut entries: Vec<Entry> =
        steps.iter().zip(&planned).map(|(step, planned)| entry(state, cluster, step, planned)).collect();
    let hosts = watched_hosts(state, &entries);
    for entry in &mut entries {
        for metrics in &SERVER_METRICS {
            let Some(Argument::Text(group)) = entry.step.options.with.get(metrics.argument) else { continue };
            for host in hosts.keys().filter(|host| entry.hosts.contains_key(*host)) {
                entry
                    .readings
                    .extend(servers(state, host, metrics, group).map(|server| (host.clone(), server)));
            }
        }
    }
    Balancers {
        version: version(state, cluster),
        entries,
        hosts,
        inventory: inventory(state, cluster),
        awaits_renamed_hosts: has_only_unproven_names(state, cluster, &members),
        cordoned: cordoned_targets(state, steps),
        members,
        records: records(state, cluster).cloned().collect(),
        handover: frozen::handover(state, cluster),
    }
}

fn inventory(state: &State, cluster: &Name) -> Option<Inventory> {
    state.spec(Kind::Cluster, cluster)?.get::<Cluster>()?.inventory.as_ref()?;
    let report = state.follow_report(cluster);
    let unidentified = state.hosts_expecting_key().filter(|host| {
        let is_in_cluster = state.node(host).is_some_and(|node| node.cluster == *cluster);
        is_in_cluster && !state.is_in_service(host) && !has_orders(state, host)
    });
    Some(Inventory {
        was_read: report.is_some(),
        listed: report
            .filter(|report| report.failure.is_none())
            .and_then(|report| report.listed)
            .unwrap_or(0),
        unidentified: unidentified.count(),
    })
}

/// Returns the balancer hosts that a selector leaves out because they are cordoned, each with the start of its cordon. A host that an entry
/// names directly gets its list despite a cordon.
fn cordoned_targets(state: &State, steps: &[Step]) -> BTreeMap<Name, Timestamp> {
    let mut cordoned = BTreeMap::new();
    for step in steps {
        let Target::Selected(selector) = &step.target else { continue };
        for host in state.select_among(selector, |_| true) {
            cordoned.extend(state.cordon(&host).map(|cordon| (host, cordon.since)));
        }
    }
    cordoned
}

/// Returns whether the outdated balancers have the right addresses, and lack only the names of hosts whose SSH key is still being checked.
/// Those hosts may turn out to be new machines.
fn has_only_unproven_names(state: &State, cluster: &Name, members: &Members) -> bool {
    let mut outdated = records(state, cluster).filter(|record| record.sent != *members).peekable();
    outdated.peek().is_some()
        && outdated.all(|record| {
            let mut renamed =
                members.iter().filter(|(host, address)| record.sent.get(*host) != Some(address));
            renamed.all(|(host, _)| state.is_being_identified(host))
                && sorted_addresses(&record.sent) == sorted_addresses(members)
        })
}

fn sorted_addresses(members: &Members) -> Vec<&String> {
    let mut addresses = Vec::from_iter(members.values());
    addresses.sort_unstable();
    addresses
}

/// A digest of a cluster's entries and their actions.
pub(super) fn version(state: &State, cluster: &Name) -> [u8; 32] {
    let steps = state.service_of(cluster).balancers;
    let actions: Vec<_> =
        steps.iter().map(|step| state.objects.plans_of_actions().get(step.named()?)).collect();
    fingerprint(&(steps, actions))
}

fn entry(state: &State, cluster: &Name, step: &Step, planned: &Planned) -> Entry {
    let names = match &step.target {
        Target::Named(host) => vec![host.clone()],
        Target::These(hosts) => hosts.clone(),
        Target::Selected(selector) => state.select(selector),
        Target::Cluster => {
            state.nodes_of(cluster).filter(|host| state.serves_in(RunId(0), host)).cloned().collect()
        }
        _ => Vec::new(),
    };
    let mut hosts = BTreeMap::new();
    for name in names {
        let uid = state.object(Kind::Node, &name).map(|object| object.meta.uid);
        let identity = fingerprint(&(&name, uid, state.host_path(&name)));
        hosts.insert(name, identity);
    }
    Entry {
        step: step.clone(),
        action: Arc::clone(planned.action()),
        content: content(state, step, planned),
        hosts,
        readings: BTreeMap::new(),
    }
}

fn content(state: &State, step: &Step, planned: &Planned) -> [u8; 32] {
    let mut references = References::default();
    planned.action().refer(&mut references);
    for argument in step.options.with.values() {
        if let Argument::Hidden(Credential::Secret(secret)) = argument {
            references.add("/with", Kind::Secret, secret);
        }
    }
    let mut objects = Vec::new();
    let mut projects = Vec::new();
    for ((kind, name), _) in &references.found {
        objects.push(state.object(*kind, name).map(|object| (object.meta.uid, object.meta.version)));
        if *kind == Kind::Project {
            projects.push(state.current_version(name).map(|version| version.number));
        }
    }
    fingerprint(&(planned.plan(), &step.options, step.on_failure, objects, projects))
}

fn watched_hosts(state: &State, entries: &[Entry]) -> BTreeMap<Name, BalancerHost> {
    let mut entries: Vec<&Entry> = entries.iter().collect();
    entries.sort_by_key(|entry| entry.hosts.len());
    let mut hosts = BTreeMap::new();
    for name in entries.into_iter().flat_map(|entry| entry.hosts.keys()) {
        if hosts.len() == HOSTS_MAX {
            break;
        }
        hosts.entry(name.clone()).or_insert_with(|| host(state, name));
    }
    hosts
}

fn host(state: &State, name: &Name) -> BalancerHost {
    let keys = state.host_keys(name);
    // Exporters for other machines may be read through this host, so always take the same series.
    let series = series_of(state, name, "node_boot_time_seconds").into_iter();
    let booted = series.filter_map(|id| state.series.latest(id)).find(|(_, seconds)| seconds.is_finite());
    BalancerHost {
        keys: (!keys.is_empty()).then(|| fingerprint(&keys)),
        booted: booted.map(|(_, seconds)| Timestamp((seconds * 1000.0) as i64)),
        is_unreachable: state.reachability(name).is_silent(),
    }
}

/// Returns the servers of `group` in the last complete reading. The group metric is reported after the metrics of its servers,
/// so its time shows when the last complete reading was taken.
fn servers(state: &State, host: &Name, metrics: &ServerMetrics, group: &str) -> Option<ServerReading> {
    // Ignore the reading if a quota is reached, because the series of a new server may then be missing.
    if state.checks_of(host).any(|(_, check)| check.full_at(state.clock().wall).is_some()) {
        return None;
    }
    let mut groups = series_of(state, host, metrics.group_metric);
    groups.retain(|id| label(state, *id, metrics.group_label) == Some(group));
    let at = groups.into_iter().filter_map(|id| state.series.live_at(id)).max()?;
    let mut servers = series_of(state, host, metrics.server_metric);
    servers.retain(|id| {
        label(state, *id, metrics.group_label) == Some(group) && state.series.live_at(*id) >= Some(at)
    });
    let servers =
        servers.into_iter().filter_map(|id| label(state, id, metrics.server_label)).map(str::to_string);
    Some(ServerReading { at: Timestamp(at), servers: servers.collect() })
}

/// Whether an HAProxy has reported since its last list that it sends nothing to a member, as after its own failed health check.
pub(crate) fn is_reported_down(state: &State, cluster: &Name, member: &Name) -> bool {
    let mut backends = Vec::new();
    for entry in state.service_of(cluster).balancers {
        if let Some(Argument::Text(backend)) = entry.options.with.get("backend") {
            backends.push(backend.as_str());
        }
    }
    records(state, cluster).any(|record| {
        let BalancerId::Host(host) = &record.id else { return false };
        series_of(state, host, "haproxy_server_status").into_iter().any(|id| {
            label(state, id, "server") == Some(member.as_str())
                && label(state, id, "proxy").is_some_and(|proxy| backends.contains(&proxy))
                && label(state, id, "state").is_some_and(|status| status != "UP")
                && state.series.live_at(id) > Some(record.since.0)
                && state.series.latest(id).is_some_and(|(_, value)| value > 0.0)
        })
    })
}

fn series_of(state: &State, host: &Name, metric: &str) -> Vec<SeriesId> {
    let postings = state.series.postings();
    let mut series = Vec::new();
    if let Some(of_metric) = postings.list(NAME, metric)
        && let Some(of_host) = postings.list(PLACE, host.as_str())
    {
        postings.intersect(of_metric, &[of_host], SeriesId(0), usize::MAX, &mut series);
    }
    series
}

fn label<'a>(state: &'a State, id: SeriesId, name: &str) -> Option<&'a str> {
    let mut labels = state.series.key(id)?.parts().labels();
    labels.find(|(label, _)| *label == name).map(|(_, value)| value)
}
