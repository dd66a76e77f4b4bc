//! A rule that may have an expression or a ready measure in place of a counter.

use std::borrow::Cow;

use rscaler_model::{Name, is_share};
use serde::de::Error as _;
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use serde_json::{Map, Value, json};
use utoipa::openapi::RefOr;
use utoipa::openapi::schema::Schema;
use utoipa::{PartialSchema, ToSchema};

use super::ScalingRule;
use crate::documents::extended::{Extended, LaterFields};

/// If it has a source, the released part has the title of that as its `counter`.
#[derive(Clone, PartialEq, Debug)]
pub(super) struct Rule(Extended<ScalingRule, Source>);

/// What a rule measures if it names no counter.
#[derive(Clone, PartialEq, Debug, Default, Serialize, Deserialize, ToSchema)]
struct Source {
    /// A ready measure of each host. The cluster needs a counter of type `linux`, or a node exporter.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    measure: Option<Measure>,
    /// PromQL over the series of the cluster, with a result for each host or one for the whole cluster.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(example = "sum by (node) (rate(http_requests_total[1m]))")]
    expr: Option<String>,
}

/// `cpu` and `memory` in use, in percent; or the `load` average of one minute.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "kebab-case")]
#[schema(as = ScalingMeasure)]
enum Measure {
    Cpu,
    Memory,
    Load,
}

impl Measure {
    const ALL: [Measure; 3] = [Measure::Cpu, Measure::Memory, Measure::Load];

    fn expression(self) -> &'static str {
        match self {
            // `irate` fits any interval of the counter. Its range would keep the last value of a silent host, so `and` drops that.
            // It also drops a host that stores only idle time, which would always read 0 %.
            Measure::Cpu => {
                r#"100 * (1 - sum by (node) (irate(node_cpu_seconds_total{mode="idle"}[5m])) / sum by (node) (irate(node_cpu_seconds_total[5m]))) and on (node) node_cpu_seconds_total{mode="user"}"#
            }
            Measure::Memory => {
                "100 * (1 - max by (node) (node_memory_MemAvailable_bytes) / max by (node) (node_memory_MemTotal_bytes))"
            }
            Measure::Load => "max by (node) (node_load1)",
        }
    }
}

impl LaterFields for Source {
    const REPLACED: &'static [&'static str] = &["counter"];

    fn belongs(_: &str, type_name: &str) -> bool {
        matches!(type_name, "target" | "step")
    }
}

impl Rule {
    pub(super) fn new(base: ScalingRule, expression: Option<&String>) -> Rule {
        let title = json!(base)["counter"].clone();
        let is_it = |measure: &Measure| {
            expression.is_some_and(|it| it == measure.expression()) && json!(measure) == title
        };
        let measure = Measure::ALL.into_iter().find(is_it);
        Rule(Extended::new(base, Source { measure, expr: expression.filter(|_| measure.is_none()).cloned() }))
    }

    pub(super) fn expression(&self) -> Option<String> {
        self.0
            .later
            .measure
            .map(|measure| measure.expression().to_string())
            .or_else(|| self.0.later.expr.clone())
    }

    pub(super) fn into_base(self) -> ScalingRule {
        self.0.base
    }
}

impl Serialize for Rule {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        if self.0.later == Source::default() {
            return self.0.base.serialize(serializer);
        }
        let Value::Object(mut fields) = json!(self.0) else { unreachable!("a rule must be an object") };
        fields.retain(|name, _| name != "counter");
        fields.serialize(serializer)
    }
}

impl<'de> Deserialize<'de> for Rule {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Rule, D::Error> {
        let mut fields = Map::<String, Value>::deserialize(deserializer)?;
        if Source::belongs("", fields.get("type").and_then(Value::as_str).unwrap_or_default()) {
            put_title(&mut fields).map_err(D::Error::custom)?;
        }
        serde_json::from_value(Value::Object(fields)).map(Rule).map_err(D::Error::custom)
    }
}

/// Gives a rule with a source the field `counter`, which the released part needs.
fn put_title(fields: &mut Map<String, Value>) -> Result<(), &'static str> {
    let given = |name: &str| fields.get(name).filter(|value| !value.is_null()).cloned();
    let is_target = given("type") == Some(json!("target"));
    let title = match (given("counter"), given("measure"), given("expr")) {
        (_, None, None) => return Ok(()),
        (Some(_), ..) | (_, Some(_), Some(_)) => {
            return Err("give only one of `counter`, `measure` and `expr`");
        }
        _ if given("instance").is_some() => {
            return Err("`instance` is for a counter: write a matcher into `expr`");
        }
        (None, Some(measure), None) => measure,
        (None, None, Some(expr)) => {
            let expr = expr.as_str().unwrap_or_default();
            if is_target && given("aggregate").is_none() && is_ambiguous(expr) {
                return Err(
                    "this is one value for the whole cluster: write `aggregate: sum` if it is a total, such as the length \
                            of a queue, or `aggregate: avg` if it is what each host has",
                );
            }
            json!(title_of(expr))
        }
    };
    if (title == "cpu" || title == "memory") && given("measure").is_some() {
        read_percent(fields, is_target)?;
    }
    fields.insert("counter".to_string(), title);
    Ok(())
}

fn read_percent(fields: &mut Map<String, Value>, is_target: bool) -> Result<(), &'static str> {
    let Some(value) = fields.get_mut(if is_target { "value" } else { "threshold" }) else { return Ok(()) };
    if let Some(percent) = value.as_str().and_then(|text| text.strip_suffix('%')?.trim().parse::<f64>().ok())
    {
        *value = json!(percent);
    }
    match value.as_f64() {
        Some(percent) if percent > 0.0 && percent < 1.0 => {
            Err("this measure is in percent: write `60%` or 60, not 0.6")
        }
        Some(percent) if is_target && percent >= 100.0 => {
            Err("a host can't exceed 100 %: give a target below 100 %")
        }
        _ => Ok(()),
    }
}

/// Whether an expression has one result, which may be a total although it looks like a share: `max(queue_length)`.
fn is_ambiguous(expression: &str) -> bool {
    let mut words =
        expression.split(|c: char| !c.is_alphanumeric() && c != '_').filter(|word| !word.is_empty());
    let aggregates =
        words.clone().any(|word| matches!(word, "sum" | "avg" | "min" | "max" | "count" | "quantile"));
    aggregates && is_share(expression) && !words.any(|word| matches!(word, "by" | "without"))
}

/// The first metric of an expression, as far as its text tells.
fn title_of(expression: &str) -> String {
    let is_part = |c: char| c.is_ascii_alphanumeric() || c == '_';
    let words = expression.split_inclusive(|c| !is_part(c)).filter(|word| !word.ends_with('('));
    let mut names = words.map(|word| word.trim_end_matches(|c| !is_part(c)));
    names.find(|name| name.contains('_') && Name::new(name).is_ok()).unwrap_or("expr").to_string()
}

impl PartialSchema for Rule {
    fn schema() -> RefOr<Schema> {
        Extended::<ScalingRule, Source>::schema()
    }
}

impl ToSchema for Rule {
    fn name() -> Cow<'static, str> {
        ScalingRule::name()
    }

    fn schemas(schemas: &mut Vec<(String, RefOr<Schema>)>) {
        Extended::<ScalingRule, Source>::schemas(schemas);
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]

    use rscaler_labels::Labels;
    use rscaler_promql::{Memory, Options, Query, Value};

    use super::*;

    #[test]
    fn a_host_that_stores_only_idle_time_does_not_count_as_idle() {
        let mut store = Memory::default();
        for (node, mode, seconds) in [("all", "idle", 1.0), ("all", "user", 3.0), ("idle-only", "idle", 1.0)]
        {
            let labels = [("__name__", "node_cpu_seconds_total"), ("node", node), ("mode", mode)];
            store.add(Labels::new(labels), [(0, 0.0), (4000, seconds)]);
        }
        let query = Query::parse(Measure::Cpu.expression()).unwrap();
        let Value::Vector(_, series) = query.instant(&store, 4000, &Options::default()).unwrap().value else {
            panic!("the result is no vector");
        };
        let values = Vec::from_iter(series.iter().map(|(labels, value)| (labels.get("node"), *value)));
        assert_eq!(values, [("all", 75.0)]);
    }
}
