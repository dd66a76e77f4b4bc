//! Observes failing readings, probed certificates, and the stored triggers that may report them.

use std::collections::BTreeMap;
use std::sync::Arc;

use rscaler_handle::Handle;
use rscaler_labels::NAME;
use rscaler_model::{Counter, CounterSource, Kind, Name, SeriesId, cluster_of_place};
use rscaler_planners::issues::finders::readings::{
    Certificate, ClusterReading, DAYS_LEFT, FailingServer, HostReading, Readings, Reported, Source, is_probe,
};
use rscaler_planners::issues::finders::stored_triggers::StoredTrigger;
use rscaler_planners::opinions::is_missed;
use rscaler_state::causes::{self, CheckCauses};
use rscaler_state::{Login, State, servers};

/// At most this many failing readings of hosts are copied into the planner's input.
const FAILING_MAX: usize = 5000;
/// At most this many failing readings are scanned to choose the ones to copy.
const SCANNED_MAX: usize = 50_000;

pub(super) fn observe(handle: &Handle) -> Readings {
    let mut readings = handle.read(failing);
    for (name, _) in readings.counters.iter().filter(|(_, object)| object.spec.get().is_some_and(is_probe)) {
        handle.read(|state| {
            let series = state.series().of_counter(name.as_str());
            readings.certificates.extend(series.into_iter().filter_map(|id| certificate(state, name, id)));
        });
    }
    if readings.on_hosts.is_empty() && readings.of_clusters.is_empty() {
        return readings;
    }
    let mut signals = BTreeMap::new();
    for trigger in &readings.triggers {
        let has_alerts = handle.read(|state| state.phases_of(&trigger.name).next().is_some());
        if has_alerts && let Some(signal) = trigger.signal(&readings.counters) {
            signals.insert(trigger.name.clone(), signal);
        }
    }
    handle.read(|state| {
        let causes = CheckCauses::new(state, &signals);
        for reading in &mut readings.on_hosts {
            reading.reported = reported(state, &causes, &reading.source, None);
            for server in &mut reading.servers {
                server.reported = reported(state, &causes, &reading.source, Some(&server.name));
            }
        }
        for reading in &mut readings.of_clusters {
            reading.reported = reported(state, &causes, &reading.source, None);
        }
    });
    readings
}

fn failing(state: &State) -> Readings {
    let on_hosts = failing_on_hosts(state);
    let of_clusters = state.cluster_reading_failures().map(|(counter, cluster, why)| ClusterReading {
        source: Source { counter: counter.clone(), node: None, cluster: cluster.clone() },
        why: why.to_string(),
        reported: None,
        reader: state
            .triggers_on(counter)
            .find(|name| {
                state.trigger(name).is_some_and(|trigger| trigger.enabled && trigger.covers(cluster))
            })
            .cloned(),
    });
    let triggers = state.watching_triggers().filter_map(|name| {
        Some(StoredTrigger::new(name.clone(), Arc::clone(state.object(Kind::Trigger, name)?)))
    });
    Readings {
        counters: state
            .objects_of(Kind::Counter)
            .map(|(name, object)| (name.clone(), Arc::clone(object)))
            .collect(),
        is_cut_off: on_hosts.len() == FAILING_MAX,
        on_hosts,
        of_clusters: of_clusters.collect(),
        minority_errors: crate::opinions::minority_errors(state),
        certificates: Vec::new(),
        triggers: triggers.collect(),
    }
}

fn failing_on_hosts(state: &State) -> Vec<HostReading> {
    let now = state.clock().wall;
    let readings = state.troubled_checks_after(None, None).filter_map(|((host, name), status)| {
        let counter = state.counter(name)?;
        let node = state.node(host).filter(|node| state.measures(counter, node))?;
        if !status.has_failed(now) && status.plugin_alert(counter).is_none() {
            return None;
        }
        // Skip the hosts that a job has drained: the job restarts them and waits for them itself, and a large batch must not use up
        // `FAILING_MAX`.
        if state.turn_of(host).is_some() && !state.is_in_service(host) {
            return None;
        }
        let fails_with_host = causes::fails_with_host(state, host, name);
        Some(HostReading {
            source: Source { counter: name.clone(), node: Some(host.clone()), cluster: node.cluster.clone() },
            status: Arc::clone(status),
            fails_with_host,
            reported: None,
            is_set_up: state.is_set_up(host),
            is_cordoned: state.cordon(host).is_some() && (fails_with_host || !answers(state, host))
                || fails_with_host && causes::is_behind_cordoned_host(state, host),
            servers: failing_servers(state, host, name, counter),
        })
    });
    // Hosts behind a failing jump host come last, so that the limit does not cut off the jump host itself or an unrelated failure.
    let mut found = Vec::new();
    let mut behind_jumps = Vec::new();
    for reading in readings.take(SCANNED_MAX) {
        let is_behind = reading.source.node.iter().any(|host| causes::is_behind_failing_jump(state, host));
        if is_behind {
            behind_jumps.push(reading)
        } else {
            found.push(reading)
        }
        if found.len() == FAILING_MAX {
            break;
        }
    }
    found.append(&mut behind_jumps);
    found.truncate(FAILING_MAX);
    found
}

/// Whether a host accepts logins, or its application answers, even with an error.
fn answers(state: &State, host: &Name) -> bool {
    let reachability = state.reachability(host);
    let mut failures = state
        .checks_of(host)
        .filter_map(|(name, status)| Some((name, state.counter(name)?, status.failure_kind())));
    reachability.login == Login::Succeeded
        || reachability.application_answers
        || failures.any(|(name, counter, kind)| {
            counter.needs_only_hostname()
                && kind.is_some_and(|kind| !is_missed(counter, kind) || has_http_status(state, host, name))
        })
}

/// Whether the last reading of a probe has got an answer, even a wrong one.
fn has_http_status(state: &State, host: &Name, counter: &Name) -> bool {
    let store = state.series();
    store.of_counter_on(counter.as_str(), host.as_str()).into_iter().any(|id| {
        store.key(id).is_some_and(|key| key.parts().metric() == "probe_http_status_code")
            && store.latest(id).is_some_and(|(_, status)| status > 0.0)
    })
}

/// Returns the servers that failed in the last reading. JVMs are left out: `jvm-down` reports each of them, and their check fails only if
/// all of them fail.
fn failing_servers(state: &State, host: &Name, name: &Name, counter: &Counter) -> Vec<FailingServer> {
    if !matches!(counter.source, CounterSource::Ssh(_)) || !counter.is_labelled() {
        return Vec::new();
    }
    let failing =
        servers::last_read(state, host, name).into_iter().filter(|server| server.health.is_failure());
    failing
        .map(|server| FailingServer {
            name: server.name,
            why: server.reason,
            has_grant: !server.grant.is_empty(),
            reported: None,
        })
        .collect()
}

fn reported(
    state: &State,
    causes: &CheckCauses<'_>,
    source: &Source,
    server: Option<&str>,
) -> Option<Reported> {
    let cause = causes.of(&source.counter, server, source.node.as_ref(), &source.cluster)?;
    let is_stored = !state.is_built_in(&cause.trigger);
    Some(Reported { trigger: is_stored.then_some(cause.trigger), is_pending: cause.is_pending })
}

/// The certificate that a probe's series describes. `None` unless the series measures the days until expiry.
fn certificate(state: &State, counter: &Name, id: SeriesId) -> Option<Certificate> {
    let store = state.series();
    let key = store.key(id)?.parts();
    let metric = key.labels().find(|(label, _)| *label == NAME).map_or("", |(_, value)| value);
    if metric != DAYS_LEFT || rscaler_state::why_missing(state, id) != rscaler_state::Missing::NoReading {
        return None;
    }
    let (_, mut days_left) = store.latest(id)?;
    // A failed probe has seen no certificate, so the last known value is used.
    if days_left.is_nan() {
        let samples = store.window(id, i64::MIN, i64::MAX);
        days_left = samples.into_iter().map(|(_, days)| days).rfind(|days| !days.is_nan())?;
    }
    let node = key.owner().node().and_then(|node| Name::new(node).ok());
    let cluster = match &node {
        Some(node) => state.node(node)?.cluster.clone(),
        None => Name::new(cluster_of_place(key.node)?).ok()?,
    };
    let has_probe_failed = match &node {
        Some(node) => state.checks_of(node).any(|(of, check)| of == counter && check.failure.is_some()),
        None => state.cluster_reading_failure(counter, &cluster).is_some(),
    };
    let source = Source { counter: counter.clone(), node, cluster };
    let labels = key.labels().map(|(label, value)| (label.to_string(), value.to_string())).collect();
    Some(Certificate { source, labels, days_left, has_probe_failed })
}
