//! Evaluates a query counter for a cluster, and turns its results into ordinary samples.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::{Duration, Instant};

use rscaler_handle::Handle;
use rscaler_labels::{Labels, NAME, STALE};
use rscaler_model::{
    ClusterSelector, Name, QueryCounter, QueryScope, SeriesId, SeriesKey, Timestamp, cluster_of_place,
    cluster_place,
};
use rscaler_promql::{Error, Query, StorageError, Value};
use rscaler_querier::Querier;
use rscaler_querier::measured::Vanished;
use rscaler_querier::results::{Key, key, place};
use rscaler_series::{KeyRef, VALUE_MAX};
use rscaler_state::State;

use super::endings::find_series;
use super::parse::INSTANCES_MAX;
use super::plan::Job;
use super::read_result::Measured;

/// A query may have at most this many results for one cluster.
const RESULTS_MAX: usize = 50_000;
/// A query may have at most this many results without a node, because triggers check them for each node.
const OF_CLUSTER_MAX: usize = 250;
/// A query may take at most this long, whatever its counter's timeout is, because other queries wait meanwhile.
const TIMEOUT_MAX: Duration = Duration::from_secs(30);
/// For how many intervals the end marker of a series is repeated, because a single reading may be lost.
const ENDED_FOR: u32 = 5;
/// How many results or nodes are looked up while the state is locked.
const AT_ONCE: usize = 1024;

/// Why a query counter has no results.
#[derive(Debug, thiserror::Error)]
pub(super) enum QueryError {
    #[error("the query took longer than its `timeout` of {0:?}")]
    TimedOut(Duration),
    #[error(transparent)]
    Promql(Error),
    #[error(transparent)]
    Storage(#[from] StorageError),
    #[error("a query may have 50,000 results for a cluster: aggregate them")]
    TooManyResults,
    #[error("several results differ only in their metric, such as {0}: name one metric")]
    DuplicateResults(Labels),
    #[error("it has waited too long for other queries: give those a shorter `timeout`")]
    WaitedTooLong,
    #[error("rscaler has a bug in this reading: see the peer's log")]
    Panicked,
}

/// What a query has yielded.
#[derive(Default)]
pub(super) struct Results {
    values: BTreeMap<Key, f64>,
    /// Whether the query has succeeded, and all its results are here.
    is_whole: bool,
    /// The series that have alerts, and that are missing from the results only because their sources were not read.
    unmeasured: BTreeSet<SeriesId>,
    /// What was wrong with some of the results.
    pub(super) warning: Option<String>,
    /// How many results were NaN, which ordinary samples can't store.
    pub(super) not_numbers: usize,
    /// The name of a metric for which a selector has found no series.
    pub(super) unmatched: Option<String>,
}

impl Results {
    /// Each value with its place.
    pub(super) fn into_measured(self) -> impl Iterator<Item = (Arc<str>, Measured)> {
        self.values.into_iter().map(|((place, target_labels, own_labels), value)| {
            (place, Measured { target_labels, own_labels, value, ..Measured::default() })
        })
    }

    /// Like `into_measured`, but adds an end marker for each series that is no longer in the results.
    pub(super) fn with_endings(
        mut self,
        handle: &Handle,
        job: &Job,
        cluster: &Name,
        tick: Timestamp,
    ) -> Vec<(Arc<str>, Measured)> {
        let is_whole = self.is_whole;
        let unmeasured = std::mem::take(&mut self.unmeasured);
        let mut all: Vec<_> = places(handle, cluster).into_iter().map(|place| (place, Vec::new())).collect();
        for (place, measured) in self.into_measured() {
            if let Ok(position) = all.binary_search_by(|(other, _)| other.cmp(&place)) {
                all[position].1.push(measured);
            }
        }
        for some in all.chunks_mut(AT_ONCE) {
            handle.read(|state| {
                for (place, measured) in some {
                    // A query has no result for a host that is down, but that must not end the host's alerts.
                    let is_down = measured.is_empty() && is_host_down(state, place);
                    let is_whole = is_whole && !is_down;
                    let ended = find_series(state, job, (place, tick), measured.iter_mut(), |id| {
                        is_whole && !unmeasured.contains(&id)
                    });
                    measured.extend(ended);
                }
            });
        }
        all.into_iter().flat_map(|(place, measured)| std::iter::repeat(place).zip(measured)).collect()
    }
}

/// Whether `place` is a host that peers read, and that does not answer. A host that only pushes samples has no checks, so it never counts
/// as down.
fn is_host_down(state: &State, place: &str) -> bool {
    Name::new(place).is_ok_and(|node| state.checks_of(&node).next().is_some() && !state.is_reached(&node))
}

/// Evaluates the query. This blocks for at most the counter's timeout.
pub(super) fn evaluate(
    handle: &Handle,
    job: &Job,
    counter: &QueryCounter,
    cluster: &Name,
    tick: Timestamp,
) -> Result<Results, QueryError> {
    let timeout = job.timeout.min(TIMEOUT_MAX);
    let querier = Querier::new(handle.clone(), Instant::now() + timeout, Arc::default(), |_, _| true)
        .without(&job.counter);
    let querier = if counter.scope == QueryScope::Cluster {
        querier.within(cluster)
    } else {
        querier.within_any(&[ClusterSelector::All])
    };
    let answer =
        Query::parse(&counter.query).and_then(|query| query.instant(&querier, tick.0, &querier.options()));
    let answer = answer.map_err(|error| match error {
        Error::Timeout => QueryError::TimedOut(timeout),
        other => QueryError::Promql(other),
    })?;
    let found = match answer.value {
        Value::Vector(_, found) if found.len() <= RESULTS_MAX => found,
        Value::Scalar(_, value) => vec![(Labels::default(), value)],
        _ => return Err(QueryError::TooManyResults),
    };
    let mut results =
        Results { is_whole: true, warning: answer.warnings.into_iter().next(), ..Results::default() };
    results.unmatched = querier.unmatched().map(String::from);
    let mut counts = BTreeMap::<Arc<str>, usize>::new();
    for some in found.chunks(AT_ONCE) {
        let places: Vec<_> = handle.read(|state| {
            some.iter().map(|(labels, _)| place(state, &job.definition, cluster, labels)).collect()
        });
        for ((labels, value), place) in some.iter().zip(places) {
            let Some(place) = place else { continue };
            let count = counts.entry(Arc::clone(&place)).or_default();
            *count += 1;
            // Clamp an infinite value instead of dropping it, so that it still exceeds every threshold.
            let value = value.clamp(-VALUE_MAX, VALUE_MAX);
            let count_max = if cluster_of_place(&place).is_some() { OF_CLUSTER_MAX } else { INSTANCES_MAX };
            if value.is_nan() {
                results.not_numbers += 1;
            } else if *count > count_max {
                let why = "only 1,000 results are stored for a node, and 250 for the cluster: aggregate them";
                results.warning = Some(why.to_string());
                results.is_whole = false;
            } else if results.values.insert(key(place, cluster, labels), value).is_some() {
                return Err(QueryError::DuplicateResults(labels.clone()));
            }
        }
    }
    hold_back_unmeasured(handle, &querier, job, counter, cluster, tick, &mut results)?;
    if let Some(default) = counter.default {
        fill_in(handle, job, cluster, tick, default, &mut results);
    }
    Ok(results)
}

/// Finds the series whose alerts would end only because their inputs were not measured. It notes them in `results`, and removes their
/// values, because a sum over only some of its series would look like a recovery.
fn hold_back_unmeasured(
    handle: &Handle,
    querier: &Querier,
    job: &Job,
    counter: &QueryCounter,
    cluster: &Name,
    tick: Timestamp,
    results: &mut Results,
) -> Result<(), StorageError> {
    let lost = lost_alerts(handle, job, cluster, &results.values);
    let (ids, vanished): (Vec<SeriesId>, Vec<Vanished>) = lost.into_iter().unzip();
    if ids.is_empty() {
        return Ok(());
    }
    let Ok(query) = Query::parse(&counter.query) else { return Ok(()) };
    // Allow some lag, because a sample may have arrived since the evaluation.
    let lag_ms = job.interval_ms().max(job.timeout.as_millis() as i64);
    let found = querier.find_unmeasured_of_counter(&query.inputs(), (tick.0, lag_ms), &vanished)?;
    results.unmeasured = ids.into_iter().zip(found).filter_map(|(id, missing)| missing.map(|_| id)).collect();
    let keys: Vec<Key> = handle.read(|state| {
        results.unmeasured.iter().filter_map(|id| Some(key_of(state.series().key(*id)?))).collect()
    });
    for key in &keys {
        results.values.remove(key);
    }
    Ok(())
}

fn key_of(key: &SeriesKey) -> Key {
    (Arc::clone(&key.node), key.jvm.clone(), key.instance.clone())
}

/// Returns the counter's series whose alerts would end, because they are missing from `values` or have a healthy value there.
fn lost_alerts(
    handle: &Handle,
    job: &Job,
    cluster: &Name,
    values: &BTreeMap<Key, f64>,
) -> Vec<(SeriesId, Vanished)> {
    if handle.read(|state| state.triggers_on(&job.counter).next().is_none()) {
        return Vec::new();
    }
    let mut lost = Vec::new();
    for some in places(handle, cluster).chunks(AT_ONCE) {
        handle.read(|state| {
            let ids = some.iter().flat_map(|place| state.series().of_counter_on(job.counter.as_str(), place));
            lost.extend(ids.filter_map(|id| lost_alert(state, id, values)));
        });
    }
    lost
}

fn lost_alert(state: &State, id: SeriesId, values: &BTreeMap<Key, f64>) -> Option<(SeriesId, Vanished)> {
    let key = state.series().key(id)?;
    if !state.has_alert_on(id) {
        return None;
    }
    let value = values.get(&key_of(key));
    let is_lost = value.is_none_or(|value| state.would_clear(id, *value));
    let node = key.parts().owner().node().map(|node| ("node", node));
    let own = key.parts().labels().filter(|(name, _)| *name != NAME);
    is_lost.then_some((
        id,
        Vanished { labels: Labels::new(own.chain(node)), seen_ms: state.series().latest(id)?.0 },
    ))
}

/// Returns the places of a cluster's nodes and of the cluster itself, in ascending order.
fn places(handle: &Handle, cluster: &Name) -> Vec<Arc<str>> {
    let mut places: Vec<Arc<str>> =
        handle.read(|state| state.nodes_of(cluster).map(|node| Arc::clone(node.as_arc())).collect());
    places.push(cluster_place(cluster.as_str()).into());
    places.sort_unstable();
    places
}

/// Gives `default` once to each series that has left the result, and to the cluster whenever there is no result.
fn fill_in(
    handle: &Handle,
    job: &Job,
    cluster: &Name,
    tick: Timestamp,
    default: f64,
    Results { values, unmeasured, .. }: &mut Results,
) {
    let own: Arc<str> = cluster_place(cluster.as_str()).into();
    let stand_in = KeyRef { counter: job.counter.as_str(), node: &own, jvm: None, instance: None };
    let last = handle.read(|state| state.series().id(stand_in).and_then(|id| state.series().latest(id)));
    if values.is_empty() && unmeasured.is_empty() {
        values.insert((Arc::clone(&own), None, None), default);
    } else if !values.is_empty()
        && last.is_some_and(|(at, value)| {
            value == default && tick.since(Timestamp(at)) <= job.interval * ENDED_FOR
        })
    {
        // End this series, because it gets no more samples now and must not keep a trigger firing.
        values.entry((Arc::clone(&own), None, None)).or_insert(STALE);
    }
    for some in places(handle, cluster).chunks(AT_ONCE) {
        handle.read(|state| {
            let store = state.series();
            let ids = some.iter().flat_map(|place| store.of_counter_on(job.counter.as_str(), place));
            let others = ids.filter(|id| {
                !unmeasured.contains(id) && store.latest(*id).is_some_and(|(_, value)| value != default)
            });
            for key in
                others.filter_map(|id| store.key(id)).filter(|key| !key.is_labelled() && !key.is_set_aside())
            {
                values.entry(key_of(key)).or_insert(default);
            }
        });
    }
}
