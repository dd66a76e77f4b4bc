//! Runs the queries of a dashboard, and reports why a panel lacks series.

use std::collections::BTreeSet;

use rscaler_labels::{MatchOp, Matcher, NAME};
use rscaler_promql::{Error, Query, Value, selectors};
use rscaler_types::{Dashboard, LeftOut};

use super::choices::Choices;
use super::{Store, has_series, jobs};
use crate::notes::Notes;

/// A note names at most this many metrics of a panel.
const NAMED_MAX: usize = 3;
const NOT_TRIED: &str = "not tried, because the time was up or a variable's values could not be read";

pub(super) fn run(dashboard: &Dashboard, choices: &Choices, store: &dyn Store) -> Vec<LeftOut> {
    let mut notes = Notes::default();
    for panel in dashboard.rows.iter().flat_map(|row| &row.panels) {
        notes.enter_panel(&panel.title);
        let mut missing = BTreeSet::new();
        for query in &panel.queries {
            let (lacking, stored): (Vec<_>, Vec<_>) =
                jobs::metrics_in(&query.expr).partition(|metric: &String| lacks_metric(store, metric));
            if lacking.is_empty() {
                if let Some(why) = why_empty(&query.expr, choices, store) {
                    notes.add(why);
                }
                continue;
            }
            // `old_name or new_name` needs only one of its metrics.
            if stored.is_empty()
                || has_fallback(&query.expr)
                || why_empty(&query.expr, choices, store).is_some()
            {
                missing.extend(lacking);
            }
        }
        let missing = Vec::from_iter(missing.iter().map(|metric| format!("`{metric}`")));
        let (named, rest) = missing.split_at(missing.len().min(NAMED_MAX));
        let more = if rest.is_empty() { String::new() } else { format!(" and {} more", rest.len()) };
        notes.add_if(!missing.is_empty(), format!("no series of {}{more}", named.join(", ")));
    }
    notes.into_list()
}

/// Returns `false` if the store cannot be asked.
fn lacks_metric(store: &dyn Store, metric: &str) -> bool {
    has_series(store, &[Matcher::equal(NAME, metric)]) == Some(false)
}

/// Returns whether the query has a fallback such as `or vector(0)`, which gives a result even if no series matches.
fn has_fallback(expr: &str) -> bool {
    expr.split_whitespace().collect::<String>().contains("vector(")
}

/// Runs a query and explains why it gives no usable value. Returns `None` if it gives one that is not just its fallback.
fn why_empty(written: &str, choices: &Choices, store: &dyn Store) -> Option<String> {
    let Some(expr) = choices.expand(written) else { return Some(NOT_TRIED.to_string()) };
    let result = Query::parse(&expr).and_then(|query| store.evaluate(&query));
    let why = match result {
        Err(Error::Timeout | Error::Cancelled) => return Some(NOT_TRIED.to_string()),
        Err(why) => format!("a query fails: {why}"),
        Ok(Value::Vector(_, series)) if series.iter().any(|(_, value)| value.is_finite()) => {
            let matcher = has_fallback(&expr).then(|| unmet_matcher(&expr, store))??;
            format!("no series of a query fits `{matcher}`, so it may show only its fallback")
        }
        Ok(Value::Vector(_, series)) if series.is_empty() => match unmet_matcher(&expr, store) {
            Some(matcher) => format!("no series of a query fits `{matcher}`"),
            None => {
                "a query has no result now, although its series exist: a condition or a join leaves none, \
                     or a window holds too few samples"
                    .to_string()
            }
        },
        Ok(Value::Scalar(_, value)) if value.is_finite() => return None,
        Ok(Value::Vector(..) | Value::Scalar(..)) => "a query gives only NaN or infinity now".to_string(),
        Ok(_) => return None,
    };
    Some(match choices.empty_in(written).first() {
        Some(name) => format!("the variable `${name}` has no values, so {why}"),
        None => why,
    })
}

/// The first matcher that leaves a selector without series.
fn unmet_matcher(expr: &str, store: &dyn Store) -> Option<String> {
    selectors(expr).ok()?.into_iter().find_map(|mut matchers| {
        matchers.sort_by_key(|matcher| matcher.name() != NAME);
        let last = (0..matchers.len()).find(|last| has_series(store, &matchers[..=*last]) == Some(false))?;
        let matcher = &matchers[last];
        let operator = match matcher.op() {
            MatchOp::Equal => "=",
            MatchOp::NotEqual => "!=",
            MatchOp::Matches => "=~",
            MatchOp::DoesNotMatch => "!~",
        };
        let value = matcher.value();
        Some(format!("{}{operator}{:?}", matcher.name(), &value[..value.floor_char_boundary(100)]))
    })
}
