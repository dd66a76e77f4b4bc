//! Converts the queries of a panel, and its minimum step.

use std::sync::LazyLock;

use regex_lite::Regex;
use rscaler_types::{Dashboard, Panel, PanelQuery, Span};
use serde_json::Value;

use crate::error::PanelError;
use crate::json::{list, text};
use crate::notes::Notes;
use crate::{options, variables};

/// The minimum step for queries over `$__interval`: four readings at a counter's usual interval. An `increase` over a shorter window
/// may have no result.
const USUAL_STEP: Span = Span::secs(60);
const STEP_SECS_MAX: u64 = 366 * 86_400;

/// Matches a rate over `$__interval`. The group captures the text up to the bracket.
static RATE_OVER_STEP: LazyLock<Option<Regex>> = LazyLock::new(|| {
    Regex::new(r"((?:rate|deriv)\s*\(\s*[\w:]*\s*(?:\{(?:\$\{[^}]*\}|[^}])*\})?\s*)\[\$__interval\]").ok()
});

/// Matches a matcher that compares a bucket bound or a quantile with a whole number. The first group captures the label and the text
/// before it, and the second captures the number.
static WHOLE_BOUND: LazyLock<Option<Regex>> =
    LazyLock::new(|| Regex::new(r#"([{,]\s*(?:le|quantile))\s*=\s*["'](\d+)["']"#).ok());

/// A query, with the names by which overrides and transformations refer to it.
pub(crate) struct Target {
    pub(crate) query: PanelQuery,
    /// Its `refId`, such as `A`.
    pub(crate) id: String,
    /// Whether Grafana makes a table of its results, with a column for each label.
    pub(crate) is_table: bool,
    /// The name of the column that holds the values in such a table.
    pub(crate) value_name: String,
}

pub(crate) fn convert(source: &Value, notes: &mut Notes) -> Result<Vec<Target>, PanelError> {
    let mut targets = Vec::new();
    for (position, target) in list(&source["targets"]).iter().enumerate() {
        let expr = text(&target["expr"]).trim();
        let store = [target, source]
            .map(|owner| text(&owner["datasource"]["type"]))
            .into_iter()
            .find(|kind| !kind.is_empty());
        if target["hide"] == true {
            notes.add("queries that are switched off");
        } else if let Some(store) = store.filter(|store| !speaks_promql(store)) {
            notes.add(format!("queries of the data source `{store}`"));
        } else if expr.is_empty() {
            notes.add("queries without PromQL");
        } else if targets.len() == Panel::QUERIES_MAX {
            notes.add("the queries after the first 64");
        } else {
            let expr = with_decimal_bounds(&with_rate_interval(expr));
            variables::note_unknown(&expr, notes);
            options::note_unknown("query", "", target, notes);
            notes.add_if(
                target["format"] == "heatmap",
                "the format `heatmap`: each bucket includes the lower ones",
            );
            let legend = Some(text(&target["legendFormat"])).filter(|legend| *legend != "__auto");
            let query = PanelQuery {
                expr,
                legend: legend.unwrap_or_default().into(),
                instant: target["instant"] == true && target["range"] != true,
            };
            // Grafana gives letters to queries that have none.
            let letter = ('A'..='Z').nth(position).map(String::from);
            let id = target["refId"].as_str().map(String::from).or(letter).unwrap_or_default();
            let value_name = format!("Value #{id}");
            targets.push(Target { query, id, is_table: target["format"] == "table", value_name });
        }
    }
    match &mut targets[..] {
        [] => return Err(PanelError::NoPromql),
        [only] => only.value_name = "Value".to_string(),
        _ => {}
    }
    Ok(targets)
}

/// The PromQL of all panels and variables, except queries that are too long to run.
pub(crate) fn all_mut(dashboard: &mut Dashboard) -> impl Iterator<Item = &mut String> {
    let panels = dashboard.rows.iter_mut().flat_map(|row| &mut row.panels);
    let of_panels = panels.flat_map(|panel| &mut panel.queries).map(|query| &mut query.expr);
    let of_variables =
        dashboard.variables.iter_mut().flat_map(|variable| [&mut variable.of, &mut variable.query]);
    of_panels.chain(of_variables).filter(|expr| expr.len() <= variables::QUERY_BYTES_MAX)
}

/// Replaces `$__interval` with `$__rate_interval` in rates. One step may hold only one sample, which gives no rate, and a longer window
/// does not change what a rate means.
fn with_rate_interval(expr: &str) -> String {
    let expr = expr.replace("[${__interval}]", "[$__interval]").replace("[$__auto]", "[$__interval]");
    match RATE_OVER_STEP.as_ref() {
        Some(rate) if expr.len() <= variables::QUERY_BYTES_MAX => {
            rate.replace_all(&expr, "${1}[$$__rate_interval]").into_owned()
        }
        _ => expr,
    }
}

/// Makes a matcher such as `le="1"` also match `1.0`. A scrape stores `1.0`, as Prometheus 3 does, but agents may send either form.
fn with_decimal_bounds(expr: &str) -> String {
    match WHOLE_BOUND.as_ref() {
        Some(bound) if expr.len() <= variables::QUERY_BYTES_MAX => {
            bound.replace_all(expr, r#"${1}=~"${2}([.]0)?""#).into_owned()
        }
        _ => expr.to_string(),
    }
}

/// Returns the panel's minimum step if its results depend on the step. They do if a query uses `$__interval`, or if points are summed.
pub(crate) fn step(source: &Value, targets: &[Target], sums_points: bool, notes: &mut Notes) -> Option<Span> {
    let has_window = targets.iter().any(|target| target.query.expr.contains("$__interval"));
    let intervals = list(&source["targets"]).iter().chain([source]).map(|owner| text(&owner["interval"]));
    let written = intervals
        .map(|interval| interval.trim_start_matches('>'))
        .find(|interval| !interval.is_empty())
        .unwrap_or_default();
    let given = written.parse().ok().filter(|Span(step)| (1..=STEP_SECS_MAX).contains(&step.as_secs()));
    if !has_window && !sums_points {
        // Only a long minimum step gets a note. A short one only tells Grafana the sample interval, which peers measure themselves.
        let is_long = given.is_some_and(|step| step > USUAL_STEP);
        notes.add_if(is_long, format!("the minimum step `{written}`: the step follows the time range"));
        return None;
    }
    notes.add_if(
        given.is_none() && !written.is_empty(),
        format!("the minimum step `{written}`: the step follows the time range"),
    );
    given.max(has_window.then_some(USUAL_STEP))
}

/// Returns whether a type of data source takes PromQL. A panel whose queries use several data sources has the type `datasource`.
fn speaks_promql(store: &str) -> bool {
    store == "datasource"
        || store.contains("prometheus")
        || store.contains("victoriametrics") && !store.contains("logs")
}
