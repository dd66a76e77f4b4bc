//! Lists the metrics of the packs. Their scripts have no help texts, and build most names while they run, so a file beside them describes
//! the metrics. This module checks that file against each pack's triggers, dashboard and script.

use regex::Regex;
use rscaler_documents::packs::{self, Pack};
use rscaler_labels::NAME;
use rscaler_promql::Query;
use serde_json::Value;

use super::topics::{self, Topic};
use crate::manual::reference::{source, table};

const HELP_FILE: &str = "api/documents/packs/metrics.txt";

/// The beginnings of the metrics that packs query, but that are not specific to one pack.
const COMMON_METRICS: [&str; 3] = ["service_info", "rscaler_", "node_cgroup_"];

pub(super) fn section() -> String {
    let file = source::text_of(HELP_FILE);
    let topics = topics::parse(&file);
    let mut section = "\n## Packs\n\n\
         `rscaler counters try PACK` lists the series that a [pack](../guides/packs.md) finds on one of your hosts. If you have named a \
         server by its address, that address replaces the port, socket or file in its label. `NAME` stands for any end of a \
         metric's name.\n"
        .to_string();
    for pack in packs::ALL {
        let topic = topics.iter().find(|topic| topic.name == pack.name);
        let topic = topic.unwrap_or_else(|| panic!("{HELP_FILE} needs a line `## {} | TEXT`", pack.name));
        check_queried_metrics(pack, topic);
        check_printed_metrics(pack, topic);
        let rows = described(topic).map(|(name, meaning)| [format!("`{name}`"), meaning.to_string()]);
        section += &topic.beginning();
        section += &table(["Metric", "Meaning"], rows);
    }
    section
}

/// The name and the meaning of each metric of a pack.
fn described<'a>(topic: &Topic<'a>) -> impl Iterator<Item = (&'a str, &'a str)> {
    topic.lines.iter().map(|line| line.split_once(' ').unwrap())
}

/// Checks that each metric in the pack's triggers and dashboard is described.
fn check_queried_metrics(pack: &Pack, topic: &Topic) {
    let placeholder = Regex::new("[A-Z]+").unwrap();
    let names: Vec<_> = described(topic).map(|(name, _)| placeholder.replace(name, r"\w+")).collect();
    let described_name = Regex::new(&format!("^({})$", names.join("|"))).unwrap();
    for metric in pack.documents().iter().flat_map(expressions_in).flat_map(metrics_in) {
        let is_common = COMMON_METRICS.iter().any(|prefix| metric.starts_with(prefix));
        assert!(is_common || described_name.is_match(&metric), "{HELP_FILE} lacks `{metric}`");
    }
}

/// Checks the metrics that the pack's script prints with its function `put`. The argument of `put` is only a part of the name.
fn check_printed_metrics(pack: &Pack, topic: &Topic) {
    let script = pack.members()[0].document["script"].as_str().unwrap();
    let put_call = Regex::new(r#"\bput\((?:\w+ )?"(\w+)""#).unwrap();
    // Several packs print the metrics of the pack `certificates`.
    for call in put_call.captures_iter(script).filter(|call| !call[1].starts_with("ssl_cert_")) {
        let is_described = described(topic).any(|(name, _)| name.contains(&call[1]));
        assert!(is_described, "{HELP_FILE} lacks the metric `{}` of the pack `{}`", &call[1], pack.name);
    }
}

/// The values of all fields `expr` in a document, at any depth.
fn expressions_in(value: &Value) -> Vec<&str> {
    match value {
        Value::Array(items) => items.iter().flat_map(expressions_in).collect(),
        Value::Object(fields) => {
            value["expr"].as_str().into_iter().chain(fields.values().flat_map(expressions_in)).collect()
        }
        _ => Vec::new(),
    }
}

fn metrics_in(expression: &str) -> Vec<String> {
    let expression = expression.replace("$__rate_interval", "5m");
    let query = Query::parse(&expression).unwrap_or_else(|error| panic!("{expression}: {error}"));
    let matchers = query.inputs().selectors.into_iter().flat_map(|selector| selector.matchers);
    let names = matchers.filter(|matcher| matcher.name() == NAME);
    names.filter_map(|matcher| matcher.exact().map(String::from)).collect()
}
