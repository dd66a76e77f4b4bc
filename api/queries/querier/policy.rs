//! Evaluates the expressions of a cluster and its scaling policy.

use std::collections::{BTreeMap, BTreeSet};

use rscaler_command::PolicyReadings;
use rscaler_handle::Handle;
use rscaler_labels::Labels;
use rscaler_model::{DataStatus, Name, Purpose, Timestamp, level};
use rscaler_promql::{Query, StorageError, Value};
use rscaler_state::{State, clusters};

use crate::Querier;
use crate::measured::{FreshnessQuery, FreshnessRule};
use crate::results::locate;

/// At most this many results are looked up each time the state is locked.
const AT_ONCE: usize = 1024;
/// At most this many silent nodes are reported for a rule. One is enough to keep the cluster from shrinking.
const SILENT_MAX: usize = 100;
const REASON_CHARS_MAX: usize = 300;

/// Why an expression has no values.
#[derive(Debug, thiserror::Error)]
enum MeasureError {
    #[error(transparent)]
    Promql(#[from] rscaler_promql::Error),
    #[error(transparent)]
    Storage(#[from] StorageError),
    #[error("it has more than 20,000 results: aggregate them `by (node)`")]
    TooManyResults,
    #[error("a result belongs to no host of the cluster: it needs the label `node`")]
    ResultWithoutHost,
}

/// Blocks until all expressions are evaluated, each with a querier of its own. The caller sets the `version`.
pub fn read<'a>(
    handle: &Handle,
    cluster: &Name,
    expressions: impl Iterator<Item = (Purpose, &'a str)>,
    at: Timestamp,
    mut querier: impl FnMut() -> Querier,
) -> PolicyReadings {
    let mut results = BTreeMap::new();
    let mut unmatched = BTreeMap::new();
    let mut data_statuses = BTreeMap::new();
    let mut without_series = BTreeSet::new();
    for (purpose, expression) in expressions {
        let querier = querier().within(cluster);
        let measured = measure_with_freshness(handle, &querier, cluster, (purpose, expression), at);
        let measured = measured.map(|found| {
            data_statuses.extend((!found.statuses.is_empty()).then_some((purpose, found.statuses)));
            without_series.extend(found.without_series);
            found.values
        });
        // Don't report `ALERTS` as unmatched, because it has series only while something fires.
        let metric = querier
            .unmatched()
            .filter(|metric| *metric != "ALERTS" && measured.as_ref().is_ok_and(BTreeMap::is_empty));
        let metric = match metric {
            // Report only a metric that is missing altogether, because a healthy service has no series with the labels of an error.
            Some(_) if purpose == Purpose::Unhealthy => {
                Query::parse(expression).ok().and_then(|query| querier.unknown_metric(&query.inputs(), at))
            }
            other => other.map(String::from),
        };
        unmatched.extend(metric.map(|metric| (purpose, truncated(&metric))));
        results.insert(purpose, measured.map_err(|error| truncated(&error.to_string())));
    }
    PolicyReadings {
        cluster: cluster.clone(),
        version: (0, 0),
        at,
        results,
        unmatched,
        data_statuses,
        without_series,
    }
}

fn truncated(text: &str) -> String {
    text.chars().take(REASON_CHARS_MAX).collect()
}

type ByNode<T> = BTreeMap<Option<Name>, T>;

/// The results of one expression, and how well its hosts were measured.
#[derive(Default)]
struct Evaluation {
    values: ByNode<Vec<f64>>,
    statuses: ByNode<DataStatus>,
    without_series: BTreeSet<Name>,
}

fn measure_with_freshness(
    handle: &Handle,
    querier: &Querier,
    cluster: &Name,
    (purpose, expression): (Purpose, &str),
    at: Timestamp,
) -> Result<Evaluation, MeasureError> {
    let nodes = handle.read(|state| {
        let nodes = state.nodes_of(cluster).filter(|node| is_relevant(state, node, purpose));
        nodes.cloned().collect::<BTreeSet<_>>()
    });
    let is_rule = matches!(purpose, Purpose::Rule(_));
    if nodes.is_empty() && !is_rule {
        let values = measure(handle, querier, cluster, (purpose, expression), at)?;
        return Ok(Evaluation { values, ..Evaluation::default() });
    }
    let inputs = Query::parse(expression)?.inputs();
    let rule = match purpose {
        Purpose::Rule(_) => FreshnessRule::AnySeries,
        Purpose::Unhealthy => FreshnessRule::Reading,
        Purpose::Busy => FreshnessRule::AllSeries,
    };
    let freshness_query = FreshnessQuery { cluster, at, nodes: &nodes, rule };
    let before = querier.freshness(&inputs, &freshness_query)?;
    let values = measure(handle, querier, cluster, (purpose, expression), at)?;
    if is_rule {
        let silent =
            before.of_nodes.into_iter().filter(|(_, status)| status.measured().is_none()).take(SILENT_MAX);
        let sampled = before.sampled.map(|at| (None, DataStatus::Measured(at)));
        let statuses = silent.map(|(node, status)| (Some(node), status)).chain(sampled).collect();
        return Ok(Evaluation { values, statuses, ..Evaluation::default() });
    }
    // Check the readings again and keep the weaker result, because a reading may have arrived or failed during the evaluation.
    let after = querier.freshness(&inputs, &freshness_query)?.of_nodes;
    let both = before
        .of_nodes
        .into_iter()
        .filter_map(|(node, status)| Some((Some(node.clone()), status.weaker(*after.get(&node)?))));
    let mut evaluation = Evaluation { values, statuses: both.collect(), ..Evaluation::default() };
    if purpose == Purpose::Unhealthy && handle.read(|state| state.level_in_log() >= level::READING_FACTS) {
        // Only a host that has not proven itself is looked at, which spares most evaluations a second search.
        let mut nodes = nodes.clone();
        handle.read(|state| nodes.retain(|node| clusters::awaits_proof(state, node)));
        if !nodes.is_empty() {
            let query = FreshnessQuery { nodes: &nodes, ..freshness_query };
            evaluation.without_series = querier.nodes_without_series(&inputs, &query)?;
        }
    }
    Ok(evaluation)
}

fn is_relevant(state: &State, node: &Name, purpose: Purpose) -> bool {
    match purpose {
        Purpose::Rule(_) => state.is_in_service(node),
        // A healthy host is taken as measured, unless its reading has a `null`.
        Purpose::Unhealthy => {
            state.awaits_health(node) || state.checks_of(node).any(|(_, check)| check.facts.has_nulls)
        }
        Purpose::Busy => state.machine(node).is_some(),
    }
}

fn measure(
    handle: &Handle,
    querier: &Querier,
    cluster: &Name,
    (purpose, expression): (Purpose, &str),
    at: Timestamp,
) -> Result<ByNode<Vec<f64>>, MeasureError> {
    let answer = Query::parse(expression).and_then(|query| query.instant(querier, at.0, &querier.options()));
    let found = match answer?.value {
        Value::Vector(_, found) if found.len() <= PolicyReadings::VALUES_MAX => found,
        Value::Scalar(_, value) => vec![(Labels::default(), value)],
        _ => return Err(MeasureError::TooManyResults),
    };
    let is_rule = matches!(purpose, Purpose::Rule(_));
    let mut values: BTreeMap<_, Vec<f64>> = BTreeMap::new();
    for some in found.chunks(AT_ONCE) {
        let subjects: Vec<_> =
            handle.read(|state| some.iter().map(|(labels, _)| subject(state, cluster, labels)).collect());
        for ((_, value), subject) in some.iter().zip(subjects) {
            match subject {
                Some(None) if !is_rule => return Err(MeasureError::ResultWithoutHost),
                Some(node) if !is_rule => drop(values.entry(node).or_default()),
                // Skip values that are not finite, such as the result of a division by zero.
                Some(node) if value.is_finite() => values.entry(node).or_default().push(*value),
                _ => {}
            }
        }
    }
    Ok(values)
}

/// Returns the node that a result is about, or `Some(None)` if it is about the whole cluster. Returns `None` if its node has left the
/// cluster.
fn subject(state: &State, cluster: &Name, labels: &Labels) -> Option<Option<Name>> {
    let (node, _) = locate(state, labels, |candidate| candidate == cluster);
    (node.is_some() || labels.get("node").is_empty()).then_some(node)
}
