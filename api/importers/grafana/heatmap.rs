//! Rewrites a heatmap as a graph, because the page draws no heatmaps.

use std::sync::LazyLock;

use regex_lite::Regex;
use serde_json::{Value, json};

use crate::json::{list, text};
use crate::notes::Notes;

const PERCENTILES: [(&str, &str); 3] =
    [("0.5", "median"), ("0.9", "90th percentile"), ("0.99", "99th percentile")];

/// Matches an aggregation that keeps the buckets of a histogram.
static BY_BUCKET: LazyLock<Option<Regex>> = LazyLock::new(|| Regex::new(r"\bby\s*\([\w\s,]*\ble\b").ok());

/// The buckets of a histogram become its percentiles. Other series are drawn as they are.
pub(crate) fn as_graph(source: &Value, notes: &mut Notes) -> Value {
    let (targets, note) = match list(&source["targets"]) {
        [target] if has_buckets(target) => {
            (percentiles(target), "it is drawn as a graph of three percentiles")
        }
        _ => (source["targets"].clone(), "it is drawn as a graph"),
    };
    notes.add(format!("the type `heatmap`: {note}"));
    let unit = source["options"]["yAxis"].get("unit").unwrap_or(&source["yAxis"]["format"]);
    json!({"type": "timeseries", "targets": targets, "fieldConfig": {"defaults": {"unit": unit}}})
}

fn has_buckets(target: &Value) -> bool {
    let expr = text(&target["expr"]);
    let keeps_buckets = BY_BUCKET.as_ref().is_some_and(|regex| regex.is_match(expr));
    expr.contains("_bucket")
        && !expr.contains("histogram_quantile")
        && (keeps_buckets || target["format"] == "heatmap")
}

fn percentiles(target: &Value) -> Value {
    let buckets = text(&target["expr"]).trim();
    // If the query may end in a PromQL comment, a line break keeps the closing parenthesis out of that comment.
    let end = if buckets.contains('#') { "\n" } else { "" };
    let mut queries = Vec::new();
    for (share, legend) in PERCENTILES {
        let expr = format!("histogram_quantile({share}, {buckets}{end})");
        queries.push(json!({"expr": expr, "legendFormat": legend, "datasource": target["datasource"], "hide": target["hide"]}));
    }
    Value::Array(queries)
}
