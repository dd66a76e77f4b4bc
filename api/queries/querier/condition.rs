//! Checks whether a condition holds on one node. The condition sees only the series of that node, and each of them must pass.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::{Duration, Instant};

use rscaler_handle::Handle;
use rscaler_labels::{Labels, Matcher, NAME};
use rscaler_model::{DataStatus, Name, Timestamp, rounded};
use rscaler_promql::{ConditionResult, Options, Query, StorageError};
use rscaler_state::State;

use crate::measured::{FreshnessQuery, FreshnessRule, LOG_LAG};
use crate::{Owner, Querier};

const TIMEOUT: Duration = Duration::from_secs(30);
const RECENT_MS: i64 = 3_600_000;
const SERIES_CHARS_MAX: usize = 200;

/// What the readings of a node say about a condition.
pub(crate) enum Finding {
    /// The condition holds for the readings of this time.
    Holds(Timestamp),
    /// A series fails the condition, or the readings themselves keep failing.
    Fails(String),
    /// More new readings are needed to decide.
    TooEarly,
    /// The condition has no data, or can't be evaluated.
    Unknown(String),
}

/// Why a condition can't be evaluated.
#[derive(Debug, thiserror::Error)]
enum ConditionError {
    #[error("the host was removed")]
    HostRemoved,
    #[error(transparent)]
    Promql(#[from] rscaler_promql::Error),
    #[error(transparent)]
    Storage(#[from] StorageError),
}

/// Evaluates a condition. If `since` is set, only later samples are used. This call blocks.
pub(crate) fn check(
    handle: &Handle,
    expression: &str,
    node: &Name,
    since: Option<Timestamp>,
    at: Timestamp,
) -> Finding {
    let (status, verdict) = match evaluate(handle, expression, node, since, at) {
        Ok(evaluated) => evaluated,
        Err(error) => return Finding::Unknown(error.to_string()),
    };
    match (status, verdict) {
        (DataStatus::Stopped(after), _) if since.is_some_and(|since| since <= after) => {
            Finding::Fails("its counter keeps failing".to_string())
        }
        (_, ConditionResult::NoData(Some(metric))) => Finding::Unknown(format!(
            "there is no data: the selector of `{metric}` finds no current series of the host"
        )),
        (DataStatus::Stopped(_) | DataStatus::Silent, _) => {
            Finding::Unknown("its series have no current samples".to_string())
        }
        (DataStatus::Measured(read), _) if since.is_some_and(|since| read <= since) => Finding::TooEarly,
        (DataStatus::Measured(read), ConditionResult::Holds) => Finding::Holds(read),
        (_, ConditionResult::TooEarly) => Finding::TooEarly,
        (_, ConditionResult::Fails(labels, value)) => Finding::Fails(describe_failure(&labels, value)),
        (_, ConditionResult::NoData(None)) => {
            Finding::Unknown("there is no data: the expression has no result for this host".to_string())
        }
    }
}

fn evaluate(
    handle: &Handle,
    expression: &str,
    node: &Name,
    since: Option<Timestamp>,
    at: Timestamp,
) -> Result<(DataStatus, ConditionResult), ConditionError> {
    let cluster =
        handle.read(|state| Some(state.node(node)?.cluster.clone())).ok_or(ConditionError::HostRemoved)?;
    let querier = querier_of(handle, node);
    let query = Query::parse(expression)?;
    // Check how fresh the readings are before the evaluation, so that a reading that arrives meanwhile is not counted without being
    // evaluated.
    let freshness_query = FreshnessQuery {
        cluster: &cluster,
        at,
        nodes: &BTreeSet::from([node.clone()]),
        rule: if since.is_some() { FreshnessRule::Strict } else { FreshnessRule::AllSeries },
    };
    let status = querier.freshness(&query.inputs(), &freshness_query)?.of_nodes.remove(node);
    let options = Options { ranges_after_ms: since.map(|since| (since + LOG_LAG).0), ..querier.options() };
    let verdict = query.judge(&querier, at.0, &options)?;
    Ok((status.unwrap_or(DataStatus::Measured(at)), verdict))
}

/// Finds a metric that the condition needs, and of which the node has had no sample for an hour. This call blocks.
pub fn missing_metric(handle: &Handle, expression: &str, node: &Name, at: Timestamp) -> Option<String> {
    let querier = querier_of(handle, node);
    let needed =
        Query::parse(expression).ok()?.inputs().selectors.into_iter().filter(|input| !input.is_alternative);
    // Look only at metric names, because a release may change the other labels.
    let mut names = needed
        .flat_map(|input| input.matchers)
        .filter(|matcher| matcher.name() == NAME && matcher.exact().is_some());
    names.find(|name| has_no_recent_samples(&querier, name, at)).map(|name| name.value().to_string())
}

/// Returns `false` if the lookup fails, because the metric may exist then.
fn has_no_recent_samples(querier: &Querier, name: &Matcher, at: Timestamp) -> bool {
    let mut found = BTreeSet::new();
    let times = (at.0 - RECENT_MS, at.0);
    querier.label_texts(std::slice::from_ref(name), times, Some(NAME), 1, &mut found).is_ok()
        && found.is_empty()
}

fn querier_of(handle: &Handle, node: &Name) -> Querier {
    let own = node.clone();
    let is_own = move |_: &State, owner: Owner<'_>| matches!(owner, Owner::Node(name, _) if *name == own);
    Querier::new(handle.clone(), Instant::now() + TIMEOUT, Arc::default(), is_own)
}

fn describe_failure(labels: &Labels, value: f64) -> String {
    let labels = labels.filter(|name| !["node", "cluster", "instance", "job"].contains(&name));
    let series: String = labels.to_string().chars().take(SERIES_CHARS_MAX).collect();
    let subject = if labels.is_empty() { "the value" } else { &series };
    format!("{subject} is {}", rounded(value))
}
