//! Whether a condition holds on one node. It sees only the series of that node, and each of them must pass.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::{Duration, Instant};

use rscaler_handle::Handle;
use rscaler_labels::{Labels, Matcher, NAME};
use rscaler_model::{Name, Sign, Timestamp, rounded};
use rscaler_promql::{Query, Verdict};
use rscaler_state::State;

use crate::signs::{Evidence, Question};
use crate::{Owner, Querier};

const TIMEOUT: Duration = Duration::from_secs(30);
const RECENT_MS: i64 = 3_600_000;
const SERIES_CHARS_MAX: usize = 200;

/// Evaluates a condition, and returns the time of the readings for which it holds. It blocks.
///
/// # Errors
/// Why it does not hold, or why that is not known.
pub fn check(handle: &Handle, expression: &str, node: &Name, at: Timestamp) -> Result<Timestamp, String> {
    let cluster =
        handle.read(|state| Some(state.node(node)?.cluster.clone())).ok_or("the host was removed")?;
    let querier = querier_of(handle, node);
    let query = Query::parse(expression).map_err(|error| error.to_string())?;
    // Asked first, so that a reading that comes during the evaluation is not counted without being judged.
    let question = Question {
        cluster: &cluster,
        at,
        nodes: &BTreeSet::from([node.clone()]),
        evidence: Evidence::AllSeries,
    };
    let sign =
        querier.signs(&query.inputs(), &question).map_err(|error| error.to_string())?.of_nodes.remove(node);
    match query.judge(&querier, at.0, &querier.options()).map_err(|error| error.to_string())? {
        Verdict::Holds => {
            sign.map_or(Some(at), Sign::measured).ok_or("its series have no current samples".to_string())
        }
        Verdict::Fails(labels, value) => Err(in_words(&labels, value)),
        Verdict::NoData(Some(metric)) => {
            Err(format!("there is no data: the selector of `{metric}` finds no current series of the host"))
        }
        Verdict::NoData(None) => {
            Err("there is no data: the expression has no result for this host".to_string())
        }
    }
}

/// A metric that a condition needs, and of which a node has had no sample for an hour. It blocks.
pub fn missing_metric(handle: &Handle, expression: &str, node: &Name, at: Timestamp) -> Option<String> {
    let querier = querier_of(handle, node);
    let needed =
        Query::parse(expression).ok()?.inputs().selectors.into_iter().filter(|it| !it.is_alternative);
    // Other labels may well change with a release.
    let mut names = needed.flat_map(|it| it.matchers).filter(|it| it.name() == NAME && it.exact().is_some());
    let is_missing = |name: &Matcher| {
        let mut found = BTreeSet::new();
        let times = (at.0 - RECENT_MS, at.0);
        querier.label_texts(std::slice::from_ref(name), times, Some(NAME), 1, &mut found).is_ok()
            && found.is_empty()
    };
    names.find(is_missing).map(|name| name.value().to_string())
}

fn querier_of(handle: &Handle, node: &Name) -> Querier {
    let own = node.clone();
    let is_own = move |_: &State, owner: Owner<'_>| matches!(owner, Owner::Node(it, _) if *it == own);
    Querier::new(handle.clone(), Instant::now() + TIMEOUT, Arc::default(), is_own)
}

fn in_words(labels: &Labels, value: f64) -> String {
    let labels = labels.filter(|name| !["node", "cluster", "instance", "job"].contains(&name));
    let series: String = labels.to_string().chars().take(SERIES_CHARS_MAX).collect();
    let subject = if labels.is_empty() { "the value" } else { &series };
    format!("{subject} is {}", rounded(value))
}
