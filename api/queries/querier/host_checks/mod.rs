//! Finds out whether a host works: whether it passes its cluster's [`health`] check, and whether its probes, exporters, JVMs and servers
//! answer.
//!
//! All answers come from stored samples, so any peer can tell which checks worked at an earlier time.

pub mod health;

use std::collections::BTreeMap;
use std::time::Duration;

use rscaler_handle::Handle;
use rscaler_labels::is_stale;
use rscaler_model::{Counter, CounterSource, Name, SeriesId, Timestamp};
use rscaler_state::State;
use rscaler_state::servers::{self, Health};
use rscaler_types::{PeerQuestion, Subject};
use tracing::debug;

const REQUEST_TIMEOUT: Duration = Duration::from_secs(5);
/// A reading counts for two intervals of its counter, and this much longer.
const AGE_MARGIN: Duration = Duration::from_secs(60);

/// The last reading of a counter on a host.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Reading {
    /// When it began.
    pub at: Timestamp,
    /// Whether the counter itself could be read. If so, a server that is not among the `checks` was removed on purpose.
    pub is_complete: bool,
    /// What it has checked, by name, each with its error if it has failed.
    pub checks: BTreeMap<String, Option<String>>,
}

/// The counters that check something on a host.
pub fn counters(state: &State, host: &Name) -> Vec<Name> {
    let Some(node) = state.node(host) else { return Vec::new() };
    let read = state.counters_of(&node.cluster).filter(|(name, counter)| {
        let checks = match counter.source {
            CounterSource::Scrape(_) | CounterSource::Jvm(_) | CounterSource::Jmx(_) => true,
            CounterSource::Ssh(_) => {
                !servers::of_metric(state, host.as_str(), name, servers::STATUS).is_empty()
            }
            _ => false,
        };
        checks && counter.is_read_on(node) && state.measures(counter, node)
    });
    read.map(|(name, _)| name.clone()).collect()
}

/// The last reading of one of a host's [`counters`] that began no later than `until`. Errors are those of the newest reading.
pub fn reading(state: &State, host: &Name, name: &Name, until: Timestamp) -> Option<Reading> {
    let counter = state.counter(name)?;
    let series = |metric| servers::of_metric(state, host.as_str(), name, metric);
    let last = |series: &[SeriesId]| {
        series.iter().filter_map(|id| last_sample(state, counter, *id, until)).max_by_key(|(at, _)| *at)
    };
    let error = || Some(failure(state, host, name).unwrap_or_else(|| "it has failed".to_string()));
    if matches!(counter.source, CounterSource::Jmx(_)) {
        // A failed reading stores no sample.
        let mut last_of = BTreeMap::<String, Timestamp>::new();
        for id in state.series().of_counter_on(name.as_str(), host.as_str()) {
            let jvm =
                state.series().key(id)?.target_labels.as_deref().and_then(|labels| labels.split('/').next());
            if let Some((jvm, (at, _))) = jvm.zip(last(&[id])) {
                last_of.entry(format!("jvm:{jvm}")).and_modify(|known| *known = at.max(*known)).or_insert(at);
            }
        }
        let at = *last_of.values().max()?;
        let checks = last_of.into_iter().map(|(jvm, read)| (jvm, if read == at { None } else { error() }));
        return Some(Reading { at, is_complete: false, checks: checks.collect() });
    }
    let (at, up) = last(&series("up"))?;
    let mut checks = BTreeMap::new();
    if let CounterSource::Scrape(scrape) = &counter.source {
        let works = if scrape.probe { last(&series("probe_success")) == Some((at, 1.0)) } else { up == 1.0 };
        checks.insert(name.to_string(), if works { None } else { error() });
    }
    let pack = servers::pack_of(state, name).unwrap_or(name.as_str());
    for id in series(servers::STATUS).into_iter().filter(|id| last(&[*id]) == Some((at, 1.0))) {
        let Some(server) = servers::server_in(state, id) else { continue };
        let works = matches!(server.health, Health::Up | Health::Partial);
        checks.insert(format!("{pack}:{}", server.name), (!works).then_some(server.reason));
    }
    Some(Reading { at, is_complete: up == 1.0, checks })
}

fn last_sample(state: &State, counter: &Counter, id: SeriesId, until: Timestamp) -> Option<(Timestamp, f64)> {
    let from = until - (counter.interval * 2 + AGE_MARGIN);
    let (at, value) = state.series().window(id, from.0, until.0 + 1).pop()?;
    (!is_stale(value)).then_some((Timestamp(at), value))
}

/// Why the newest reading of a counter on a host has failed.
pub fn failure(state: &State, host: &Name, counter: &Name) -> Option<String> {
    let (_, status) = state.checks_of(host).find(|(of, _)| *of == counter)?;
    status.failure.as_ref().map(|(_, why)| why.clone())
}

/// Asks the peer that reads a host to read these counters now. A failure is ignored, because callers ask again while they wait.
pub async fn request_readings(handle: &Handle, host: &Name, counters: impl IntoIterator<Item = Name>) {
    let Some(assignment) = handle.read(|state| state.assignment(host)) else { return };
    for counter in counters {
        let about = Subject::ReadNow { node: host.clone(), counter: Some(counter) };
        let Ok(question) = serde_json::to_vec(&PeerQuestion { version: PeerQuestion::VERSION, about }) else {
            return;
        };
        if let Err(error) = handle.ask(assignment.peer, question, REQUEST_TIMEOUT).await {
            return debug!(%host, %error, "a reading could not be requested");
        }
    }
}
