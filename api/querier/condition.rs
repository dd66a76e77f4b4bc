//! Whether a condition holds on one node. It sees only the series of that node, and each of them must pass.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::{Duration, Instant};

use rscaler_handle::Handle;
use rscaler_labels::{Labels, NAME};
use rscaler_model::{Name, Sign, Timestamp, rounded};
use rscaler_promql::{Query, Storage, Value};

use crate::signs::Question;
use crate::{Owner, Querier};

const TIMEOUT: Duration = Duration::from_secs(30);
const SERIES_CHARS_MAX: usize = 200;

/// Evaluates a condition, and returns the time of the readings for which it holds. It blocks.
///
/// # Errors
/// Why it does not hold, or why that is not known.
pub fn check(handle: &Handle, expression: &str, node: &Name, at: Timestamp) -> Result<Timestamp, String> {
    let cluster =
        handle.read(|state| Some(state.node(node)?.cluster.clone())).ok_or("the host was removed")?;
    let own = node.clone();
    let querier = Querier::new(
        handle.clone(),
        Instant::now() + TIMEOUT,
        Arc::default(),
        move |_, owner| matches!(owner, Owner::Node(it, _) if *it == own),
    );
    let inputs = Query::parse(expression).map_err(|error| error.to_string())?.inputs();
    // Asked first, so that a reading that comes during the evaluation is not counted without being judged.
    let question =
        Question { cluster: &cluster, at, nodes: &BTreeSet::from([node.clone()]), is_strict: true };
    let sign = querier.signs(&inputs, &question).map_err(|error| error.to_string())?.of_nodes.remove(node);
    match (judge(&querier, &querier.options(), expression, at)?, querier.unmatched()) {
        (Verdict::Fails(why), _) => Err(why),
        (Verdict::NoData, Some(metric)) => {
            Err(format!("there is no data: the host has no current series `{metric}`"))
        }
        (Verdict::NoData, None) => {
            Err("there is no data: the expression has no result for this host".to_string())
        }
        (Verdict::Holds, _) => {
            sign.map_or(Some(at), Sign::measured).ok_or("its series have no current samples".to_string())
        }
    }
}

#[derive(PartialEq, Eq, Debug)]
enum Verdict {
    Holds,
    Fails(String),
    NoData,
}

fn judge(
    storage: &dyn Storage,
    options: &rscaler_promql::Options,
    expression: &str,
    at: Timestamp,
) -> Result<Verdict, String> {
    let results = |query: &Query| match query
        .instant(storage, at.0, options)
        .map_err(|error| error.to_string())?
        .value
    {
        // A division by zero has measured nothing.
        Value::Vector(_, found) => Ok(Vec::from_iter(found.into_iter().filter(|(_, value)| !value.is_nan()))),
        Value::Scalar(_, value) => Ok(Vec::from_iter((!value.is_nan()).then(|| (Labels::default(), value)))),
        _ => Err("its result is neither a number nor a value for each series".to_string()),
    };
    let query = Query::parse(expression).map_err(|error| error.to_string())?;
    let passed = results(&query)?;
    let failed = if query.filters() {
        let without_name = |labels: &Labels| labels.filter(|name| name != NAME);
        let passed: BTreeSet<Labels> = passed.iter().map(|(labels, _)| without_name(labels)).collect();
        let judged = results(&Query::parse_judged(expression).map_err(|error| error.to_string())?)?;
        judged.into_iter().find(|(labels, _)| !passed.contains(&without_name(labels)))
    } else {
        // Without a comparison, as in `probe_success`, zero is false.
        passed.iter().find(|(_, value)| *value == 0.0).cloned()
    };
    Ok(match failed {
        Some((labels, value)) => Verdict::Fails(in_words(&labels, value)),
        None if passed.is_empty() => Verdict::NoData,
        None => Verdict::Holds,
    })
}

fn in_words(labels: &Labels, value: f64) -> String {
    let labels = labels.filter(|name| !["node", "cluster", "instance", "job"].contains(&name));
    let series: String = labels.to_string().chars().take(SERIES_CHARS_MAX).collect();
    let subject = if labels.is_empty() { "the value" } else { &series };
    format!("{subject} is {}", rounded(value))
}
