//! Stores the facts that the planner uses to distinguish a rotation of SSH keys from a new machine at the same address.

use std::ops::Range;

use rscaler_decide::observed_releases::{RekeyedHost, Uptime};
use rscaler_model::{CounterSource, Kind, Name, RunId, Timestamp};
use rscaler_series::SeriesId;

use crate::balancing::host::{KeyChange, Unconfirmed};
use crate::{Notice, State};

const BOOT_TIME: &str = "node_boot_time_seconds";
const SENT_BYTES: &str = "node_network_transmit_bytes_total";

/// Records a key change if none of a host's recorded keys is among the new `keys`. It is called before the keys are replaced.
pub(super) fn compare_keys(state: &mut State, host: &Name, keys: &[String]) {
    let mut known = state.host_keys(host);
    state.balancing.change_host(host, |row| known.append(&mut row.forgotten_keys));
    if known.is_empty() || state.releases_on(host).is_empty() || keys.iter().any(|key| known.contains(key)) {
        return;
    }
    if keys.is_empty() {
        return state.balancing.change_host(host, |row| row.forgotten_keys = known);
    }
    let last_samples = series_of(state, host, BOOT_TIME).into_iter().filter_map(|id| state.series.latest(id));
    let mut change = KeyChange {
        at: state.globals.clock.wall,
        was_reached: state.last_login(host).is_some_and(|(_, check)| check.failure.is_none()),
        read_until: last_samples.map(|(at, _)| Timestamp(at)).max(),
    };
    // If the keys change again, keep the facts of the first change, because the releases were installed on the machine from before it.
    if let Some(first) = state.balancing.host(host).key_change {
        change = KeyChange { at: change.at, was_reached: first.was_reached && change.was_reached, ..first };
    }
    store(state, host, change);
}

/// Records that a host may no longer be the machine on which its releases were installed. The planner then installs them again, host by
/// host.
pub(crate) fn assume_rebuild(state: &mut State, host: &Name) {
    if !state.releases_on(host).is_empty() {
        store(state, host, KeyChange { at: state.globals.clock.wall, was_reached: false, read_until: None });
    }
}

fn store(state: &mut State, host: &Name, change: KeyChange) {
    state.balancing.change_host(host, |row| {
        row.key_change = Some(change);
        for installed in row.releases.values_mut() {
            installed.unconfirmed.get_or_insert(Unconfirmed::KeyChanged);
        }
    });
    state.notify(Notice::Machine(host.clone()));
}

/// Returns when the keys of a host were replaced. Returns `None` once it is known which releases the host has.
pub(crate) fn changed_at(state: &State, host: &Name) -> Option<Timestamp> {
    state.balancing.host(host).key_change.map(|change| change.at)
}

/// Notes that a host has only rotated its keys.
pub(crate) fn confirm(state: &mut State, host: &Name) {
    state.balancing.change_host(host, |row| {
        row.key_change = None;
        for installed in row.releases.values_mut() {
            installed.unconfirmed.take_if(|why| *why == Unconfirmed::KeyChanged);
        }
    });
    state.notify(Notice::Machine(host.clone()));
}

/// Clears a host's key change once all its releases have run with the new keys. It then no longer matters which machine the host is.
pub(super) fn end_after_release(state: &mut State, host: &Name, run: RunId) {
    let row = state.balancing.host(host);
    let is_later = row.key_change.zip(state.run(run)).is_some_and(|(change, run)| run.created >= change.at);
    if is_later && row.releases.values().all(|installed| installed.unconfirmed.is_none()) {
        confirm(state, host);
    }
}

pub(super) fn observe(state: &State, cluster: &Name) -> Vec<RekeyedHost> {
    let mut hosts = Vec::new();
    for host in state.nodes_of(cluster) {
        let Some(change) = state.balancing.host(host).key_change else { continue };
        hosts.push(RekeyedHost {
            name: host.clone(),
            was_reached: change.was_reached,
            before: change.read_until.and_then(|until| uptime(state, host, 0..until.0.saturating_add(1))),
            after: uptime(state, host, change.at.0.saturating_add(1)..i64::MAX),
            is_unhealthy: state.is_unhealthy(host),
            is_in_service: state.is_in_service(host),
            has_other_member: state
                .nodes_of(cluster)
                .any(|other| other != host && state.is_in_service(other)),
        });
    }
    hosts
}

fn uptime(state: &State, host: &Name, times: Range<i64>) -> Option<Uptime> {
    Some(Uptime {
        boot_time_seconds: greatest_value(state, host, BOOT_TIME, &times)?,
        sent_bytes: greatest_value(state, host, SENT_BYTES, &times).unwrap_or(0),
    })
}

/// Returns the greatest value of a metric in the last reading within `times`. Peers may keep different samples in memory, so `apply` must
/// not call this.
fn greatest_value(state: &State, host: &Name, metric: &str, times: &Range<i64>) -> Option<u64> {
    let samples = series_of(state, host, metric)
        .into_iter()
        .flat_map(|id| state.series.window(id, times.start, times.end));
    let numbers = samples.filter(|(_, value)| value.is_finite());
    let (_, value) = numbers.map(|(at, value)| (at, value as u64)).max()?;
    Some(value)
}

/// Returns a host's series of a metric, only from `linux` counters. These read over SSH, so their samples come from the machine with the
/// trusted keys.
fn series_of(state: &State, host: &Name, metric: &str) -> Vec<SeriesId> {
    let mut series = Vec::new();
    for (counter, _) in state.objects_of(Kind::Counter) {
        if state.counter(counter).is_some_and(|counter| matches!(counter.source, CounterSource::Linux(_))) {
            series.extend(state.series.of_counter_on(counter.as_str(), host.as_str()));
        }
    }
    series.retain(|id| state.series.key(*id).is_some_and(|key| key.parts().metric() == metric));
    series
}
