//! Evaluates a query counter for a cluster, and turns its results into ordinary samples.

mod missing_results;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::{Duration, Instant};

use rscaler_handle::Handle;
use rscaler_labels::{Labels, STALE};
use rscaler_model::{
    ClusterSelector, Name, QueryCounter, QueryScope, SeriesId, SeriesKey, Timestamp, cluster_of_place,
    cluster_place,
};
use rscaler_promql::{Error, Query, StorageError, Value};
use rscaler_querier::Querier;
use rscaler_querier::results::{Key, key, place};
use rscaler_series::{KeyRef, VALUE_MAX};
use rscaler_state::State;

use self::missing_results::MissingResults;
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
    /// The series that have no result although their inputs were measured. All other series without a result were not measured.
    gone: BTreeSet<SeriesId>,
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
        let gone = std::mem::take(&mut self.gone);
        let mut all: Vec<_> = places(handle, cluster).into_iter().map(|place| (place, Vec::new())).collect();
        for (place, measured) in self.into_measured() {
            if let Ok(position) = all.binary_search_by(|(other, _)| other.cmp(&place)) {
                all[position].1.push(measured);
            }
        }
        for some in all.chunks_mut(AT_ONCE) {
            handle.read(|state| {
                for (place, measured) in some {
                    let is_silent = measured.is_empty() && is_host_down(state, place);
                    let ended = find_series(state, job, (place, tick), measured.iter_mut(), |id| {
                        !is_silent && gone.contains(&id)
                    });
                    measured.extend(ended);
                }
            });
        }
        all.into_iter().flat_map(|(place, measured)| std::iter::repeat(place).zip(measured)).collect()
    }
}

/// Whether `place` is a host that peers read, and that does not answer. If such a host has no result at all, none of its series counts as
/// gone, because not every query can be traced back to its inputs. A host that only pushes samples has no checks, so it is never down.
fn is_host_down(state: &State, place: &str) -> bool {
    Name::new(place)
        .is_ok_and(|node| state.checks_of(&node).next().is_some() && !state.reachability(&node).is_reached())
}

/// Evaluates the query, and then finds out why series are missing from its results. Each of the two steps blocks for at most the counter's
/// timeout.
pub(super) fn evaluate(
    handle: &Handle,
    job: &Job,
    counter: &QueryCounter,
    cluster: &Name,
    tick: Timestamp,
) -> Result<Results, QueryError> {
    let query = Query::parse(&counter.query).map_err(QueryError::Promql)?;
    let (mut results, is_complete) =
        run(handle, job, &query, &querier_of(handle, job, counter, cluster), cluster, tick)?;
    let missing = MissingResults {
        handle,
        querier: querier_of(handle, job, counter, cluster),
        job,
        inputs: query.inputs(),
        default: counter.default,
        cluster,
        tick,
    };
    let of_alerts = missing.check_alerts(&results.values)?;
    missing.discard(&of_alerts.unmeasured, &mut results.values);
    if let Some(default) = counter.default {
        fill_in(handle, job, cluster, tick, default, &of_alerts.unmeasured, &mut results.values);
    }
    if is_complete {
        results.gone = of_alerts.measured;
        match missing.check_others(&results.values) {
            Ok(others) => results.gone.extend(others.measured),
            Err(error) => {
                results
                    .warning
                    .get_or_insert(format!("could not check why some results are missing: {error}"));
            }
        }
    }
    Ok(results)
}

/// Returns a querier that sees what the counter may read, and whose timeout begins now.
fn querier_of(handle: &Handle, job: &Job, counter: &QueryCounter, cluster: &Name) -> Querier {
    let deadline = Instant::now() + job.timeout.min(TIMEOUT_MAX);
    let querier = Querier::new(handle.clone(), deadline, Arc::default(), |_, _| true).without(&job.counter);
    if counter.scope == QueryScope::Cluster {
        querier.within(cluster)
    } else {
        querier.within_any(&[ClusterSelector::All])
    }
}

/// Runs the query. Also returns whether there was room for all its results.
fn run(
    handle: &Handle,
    job: &Job,
    query: &Query,
    querier: &Querier,
    cluster: &Name,
    tick: Timestamp,
) -> Result<(Results, bool), QueryError> {
    let answer = query.instant(querier, tick.0, &querier.options()).map_err(|error| match error {
        Error::Timeout => QueryError::TimedOut(job.timeout.min(TIMEOUT_MAX)),
        other => QueryError::Promql(other),
    })?;
    let found = match answer.value {
        Value::Vector(_, found) if found.len() <= RESULTS_MAX => found,
        Value::Scalar(_, value) => vec![(Labels::default(), value)],
        _ => return Err(QueryError::TooManyResults),
    };
    let mut is_complete = true;
    let mut results = Results { warning: answer.warnings.into_iter().next(), ..Results::default() };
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
                let why = "only 1,000 results are stored for a host, and 250 for the cluster: aggregate them";
                results.warning = Some(why.to_string());
                is_complete = false;
            } else if results.values.insert(key(place, cluster, labels), value).is_some() {
                return Err(QueryError::DuplicateResults(labels.clone()));
            }
        }
    }
    Ok((results, is_complete))
}

fn key_of(key: &SeriesKey) -> Key {
    (Arc::clone(&key.node), key.target_labels.clone(), key.own_labels.clone())
}

/// Returns the places of a cluster's nodes and of the cluster itself, in ascending order.
fn places(handle: &Handle, cluster: &Name) -> Vec<Arc<str>> {
    let mut places: Vec<Arc<str>> =
        handle.read(|state| state.nodes_of(cluster).map(|node| Arc::clone(node.as_arc())).collect());
    places.push(cluster_place(cluster.as_str()).into());
    places.sort_unstable();
    places
}

/// Gives `default` once to each series that has left the result, and to the cluster whenever there is no result. The series in
/// `unmeasured` get none, because it could resolve their alerts.
fn fill_in(
    handle: &Handle,
    job: &Job,
    cluster: &Name,
    tick: Timestamp,
    default: f64,
    unmeasured: &BTreeSet<SeriesId>,
    values: &mut BTreeMap<Key, f64>,
) {
    let own: Arc<str> = cluster_place(cluster.as_str()).into();
    let stand_in =
        KeyRef { counter: job.counter.as_str(), node: &own, target_labels: None, own_labels: None };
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
