//! The rules of a scaling policy.

use rscaler_model::{MeasureSource, Name, ScalingMeasure, is_share};
use serde::de::Error as _;
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use serde_json::{Map, Value, json};
use utoipa::ToSchema;

use super::Amount;
use crate::cron::{Cron, normalize};
use crate::documents::variants::same_variants;
use crate::{Aggregate, Operator, Span};

/// A rule of a scaling policy:
///
/// - `target`: keeps the value of a counter for each host near a target, such as a load of 2.5.
/// - `step`: adds or removes hosts while the value of a counter is above or below a threshold.
/// - `schedule`: sets the bounds or the number of hosts at certain times.
/// - `forecast`: says how many hosts were needed at this time of earlier weeks, and can add them before the load comes.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, ToSchema)]
#[serde(remote = "Self", tag = "type", rename_all = "kebab-case", deny_unknown_fields)]
pub enum ScalingRule {
    /// Keeps the value of a counter for each host near a target.
    Target {
        /// The name of the counter to keep near `value`. Give this, `measure` or `expr`.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        #[schema(value_type = String, example = "load1", required = false)]
        counter: Option<Name>,
        /// A built-in measure of each host, from a counter of type `linux`, a node exporter, or the pack `spring-boot`.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        measure: Option<HostMeasure>,
        /// PromQL over the series of the cluster, with a result for each host or one for the whole cluster.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        #[schema(example = "sum by (node) (rate(http_requests_total[1m]))")]
        expr: Option<String>,
        /// If the counter has several values for a host: the one that counts. Empty: all of them.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        instance: Option<String>,
        /// How the values of the hosts are combined: `avg`, `min`, `max`, or `sum`, which is divided by the number of hosts.
        #[serde(default = "average")]
        #[schema(default = "avg")]
        aggregate: Aggregate,
        /// The target for each host, in the unit of the counter.
        #[schema(example = 2.5)]
        value: f64,
    },
    /// Adds or removes hosts while a condition holds.
    Step {
        /// The name of the counter to compare with `threshold`. Give this, `measure` or `expr`.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        #[schema(value_type = String, example = "queue", required = false)]
        counter: Option<Name>,
        /// A built-in measure of each host, from a counter of type `linux`, a node exporter, or the pack `spring-boot`.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        measure: Option<HostMeasure>,
        /// PromQL over the series of the cluster, with a result for each host or one for the whole cluster.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        #[schema(example = "sum by (node) (rate(http_requests_total[1m]))")]
        expr: Option<String>,
        /// If the counter has several values for a host: the one that counts. Empty: all of them.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        instance: Option<String>,
        /// How the values of the hosts are combined: `avg`, `min`, `max`, `sum` or `count`.
        #[serde(default = "average")]
        #[schema(default = "avg")]
        aggregate: Aggregate,
        /// How the value is compared with the threshold.
        op: Operator,
        /// The number to compare with.
        threshold: f64,
        /// How long the condition must hold.
        #[serde(default, rename = "for")]
        #[schema(default = "0s")]
        hold: Span,
        /// Add this many hosts, such as `2`, or this share of the present ones, such as `50%`. Give `add` or `remove`.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        add: Option<Amount>,
        /// Remove this many hosts, or this share of them.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        remove: Option<Amount>,
    },
    /// Sets the bounds or the number of hosts at certain times.
    Schedule {
        /// The times as in a crontab: minute, hour, day of the month, month, day of the week.
        #[schema(example = "0 7 * * 1-5")]
        cron: String,
        /// The time zone, such as `Europe/Madrid`.
        #[serde(default = "utc")]
        #[schema(default = "UTC")]
        time_zone: String,
        /// The minimum number of hosts from then on, until another schedule changes it.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        min: Option<u32>,
        /// The maximum number of hosts from then on, until another schedule changes it.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        max: Option<u32>,
        /// The number of hosts from then on. The other rules may change it again.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        desired: Option<u32>,
    },
    /// Expects as many hosts as the policy's targets wanted in the same hour of the last three weeks.
    Forecast {
        /// How far ahead of the expected load hosts are added. Give at least the time that a new host needs to start.
        #[serde(default = "ahead")]
        #[schema(default = "15m")]
        ahead: Span,
        /// Add the hosts that the forecast asks for, and keep them. Otherwise the forecast is only shown as advice.
        #[serde(default)]
        act: bool,
    },
}

fn ahead() -> Span {
    Span::secs(900)
}

fn average() -> Aggregate {
    Aggregate::Avg
}

fn utc() -> String {
    "UTC".to_string()
}

/// `cpu` and `memory` in use, in percent; or the `load` average of one minute. Of a Spring Boot application: `requests` in a second,
/// `errors` in percent of them, their mean `latency` in seconds, or the connections of its `pool`, in percent.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "kebab-case")]
#[schema(as = ScalingMeasure)]
pub enum HostMeasure {
    /// The CPU in use.
    Cpu,
    /// The memory in use.
    Memory,
    /// The load average.
    Load,
    /// The requests in a second.
    Requests,
    /// The share of server errors.
    Errors,
    /// The mean time of a request.
    Latency,
    /// The connections to a database that are in use or waited for.
    Pool,
}

same_variants! { HostMeasure { Cpu, Memory, Load, Requests, Errors, Latency, Pool } }

/// The fields of a rule that say what it measures.
#[derive(Default)]
struct Source {
    counter: Option<Name>,
    instance: Option<String>,
    measure: Option<HostMeasure>,
    expr: Option<String>,
}

impl Source {
    fn convert(self) -> Result<MeasureSource, (&'static str, String)> {
        match self {
            Source { counter: Some(counter), instance, .. } => {
                Ok(MeasureSource::Counter { counter, instance })
            }
            Source { measure: Some(measure), .. } => Ok(MeasureSource::Host(measure.into())),
            Source { expr: Some(expr), .. } => Ok(MeasureSource::Expression(expr)),
            _ => Err(("counter", "give `counter`, `measure` or `expr`".to_string())),
        }
    }
}

impl From<MeasureSource> for Source {
    fn from(source: MeasureSource) -> Source {
        match source {
            MeasureSource::Counter { counter, instance } => {
                Source { counter: Some(counter), instance, ..Source::default() }
            }
            MeasureSource::Host(measure) => Source { measure: Some(measure.into()), ..Source::default() },
            MeasureSource::Expression(expr) => Source { expr: Some(expr), ..Source::default() },
        }
    }
}

impl ScalingRule {
    /// Converts a rule, or returns the field that is wrong and the reason.
    pub(super) fn convert(self) -> Result<rscaler_model::ScalingRule, (&'static str, String)> {
        Ok(match self {
            ScalingRule::Target { counter, measure, expr, instance, aggregate, value } => {
                rscaler_model::ScalingRule::Target {
                    measure: ScalingMeasure {
                        source: Source { counter, instance, measure, expr }.convert()?,
                        aggregate: aggregate.into(),
                    },
                    value,
                }
            }
            ScalingRule::Step {
                counter,
                measure,
                expr,
                instance,
                aggregate,
                op,
                threshold,
                hold,
                add,
                remove,
            } => {
                let change = match (add, remove) {
                    (Some(Amount::Nodes(nodes)), None) => rscaler_model::ScalingChange::Add(nodes),
                    (Some(Amount::Percent(share)), None) => rscaler_model::ScalingChange::AddPercent(share),
                    (None, Some(Amount::Nodes(nodes))) => rscaler_model::ScalingChange::Remove(nodes),
                    (None, Some(Amount::Percent(share))) => {
                        rscaler_model::ScalingChange::RemovePercent(share)
                    }
                    _ => return Err(("add", "give `add` or `remove`: how many hosts".to_string())),
                };
                rscaler_model::ScalingRule::Step {
                    measure: ScalingMeasure {
                        source: Source { counter, instance, measure, expr }.convert()?,
                        aggregate: aggregate.into(),
                    },
                    op: op.into(),
                    threshold,
                    hold: hold.into(),
                    change,
                }
            }
            ScalingRule::Forecast { ahead, act } => {
                rscaler_model::ScalingRule::Forecast { ahead: ahead.into(), act }
            }
            ScalingRule::Schedule { cron, time_zone, min, max, desired } => {
                let cron = normalize(&cron).map_err(|error| ("cron", error.to_string()))?;
                Cron::new(&cron, &time_zone)?;
                rscaler_model::ScalingRule::Schedule { cron, time_zone, min, max, desired }
            }
        })
    }
}

impl From<&rscaler_model::ScalingRule> for ScalingRule {
    fn from(rule: &rscaler_model::ScalingRule) -> Self {
        match rule.clone() {
            rscaler_model::ScalingRule::Target { measure, value } => {
                let aggregate = measure.aggregate.into();
                let Source { counter, instance, measure, expr } = measure.source.into();
                ScalingRule::Target { counter, measure, expr, instance, aggregate, value }
            }
            rscaler_model::ScalingRule::Step { measure, op, threshold, hold, change } => {
                let (add, remove) = match change {
                    rscaler_model::ScalingChange::Add(nodes) => (Some(Amount::Nodes(nodes)), None),
                    rscaler_model::ScalingChange::AddPercent(share) => (Some(Amount::Percent(share)), None),
                    rscaler_model::ScalingChange::Remove(nodes) => (None, Some(Amount::Nodes(nodes))),
                    rscaler_model::ScalingChange::RemovePercent(share) => {
                        (None, Some(Amount::Percent(share)))
                    }
                };
                let aggregate = measure.aggregate.into();
                let Source { counter, instance, measure, expr } = measure.source.into();
                ScalingRule::Step {
                    counter,
                    measure,
                    expr,
                    instance,
                    aggregate,
                    op: op.into(),
                    threshold,
                    hold: hold.into(),
                    add,
                    remove,
                }
            }
            rscaler_model::ScalingRule::Forecast { ahead, act } => {
                ScalingRule::Forecast { ahead: ahead.into(), act }
            }
            rscaler_model::ScalingRule::Schedule { cron, time_zone, min, max, desired } => {
                ScalingRule::Schedule { cron, time_zone, min, max, desired }
            }
        }
    }
}

impl Serialize for ScalingRule {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        ScalingRule::serialize(self, serializer)
    }
}

impl<'de> Deserialize<'de> for ScalingRule {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<ScalingRule, D::Error> {
        let mut fields = Map::<String, Value>::deserialize(deserializer)?;
        if fields.get("type").is_some_and(|name| name == "target" || name == "step") {
            check_source(&mut fields).map_err(D::Error::custom)?;
        }
        ScalingRule::deserialize(Value::Object(fields)).map_err(D::Error::custom)
    }
}

/// Checks that a rule names only one thing to measure. It needs the fields as they were written, before they get their
/// defaults.
fn check_source(fields: &mut Map<String, Value>) -> Result<(), &'static str> {
    let given = |name: &str| fields.get(name).filter(|value| !value.is_null()).cloned();
    let is_target = given("type") == Some(json!("target"));
    match (given("counter"), given("measure"), given("expr")) {
        (_, None, None) => Ok(()),
        (Some(_), ..) | (_, Some(_), Some(_)) => Err("give only one of `counter`, `measure` and `expr`"),
        _ if given("instance").is_some() => Err("`instance` is for a counter: write a matcher into `expr`"),
        (_, Some(Value::String(measure)), _) => read_number(fields, &measure, is_target),
        (_, _, Some(Value::String(expr)))
            if is_target && given("aggregate").is_none() && is_ambiguous(&expr) =>
        {
            Err(
                "this is one value for the whole cluster: write `aggregate: sum` if it is a total, such as the length \
             of a queue, or `aggregate: max` if it is what each host has",
            )
        }
        _ => Ok(()),
    }
}

/// Removes the unit from the number of a rule, and refuses numbers that make no sense for its measure.
fn read_number(fields: &mut Map<String, Value>, measure: &str, is_target: bool) -> Result<(), &'static str> {
    let Some(value) = fields.get_mut(if is_target { "value" } else { "threshold" }) else { return Ok(()) };
    let units: &[(&str, f64)] = match measure {
        "cpu" | "memory" | "errors" | "pool" => &[("%", 1.0)],
        "latency" => &[("ms", 1000.0), ("s", 1.0)],
        _ => &[],
    };
    if let Some(number) = units.iter().find_map(|(unit, divisor)| number_in_unit(value, unit, *divisor)) {
        *value = json!(number);
    }
    match (measure, value.as_f64()) {
        ("cpu" | "memory" | "pool", Some(percent)) if percent > 0.0 && percent < 1.0 => {
            Err("this measure is in percent: write `60%` or 60, not 0.6")
        }
        ("cpu" | "memory", Some(percent)) if is_target && percent >= 100.0 => {
            Err("a host can't exceed 100 %: give a target below 100 %")
        }
        ("errors", _) if is_target => {
            Err("a target would remove hosts until requests fail: use a rule of type `step` for `errors`")
        }
        ("latency", Some(seconds)) if seconds > 60.0 => {
            Err("this measure is in seconds, up to 60: write `500ms` or 0.5, not 500")
        }
        _ => Ok(()),
    }
}

/// Reads a text such as `500ms`, if it ends with `unit`.
fn number_in_unit(value: &Value, unit: &str, divisor: f64) -> Option<f64> {
    Some(value.as_str()?.strip_suffix(unit)?.trim().parse::<f64>().ok()? / divisor)
}

/// Whether an expression has one result, which may be a total although it looks like a share: `max(queue_length)`.
fn is_ambiguous(expression: &str) -> bool {
    let mut words =
        expression.split(|c: char| !c.is_alphanumeric() && c != '_').filter(|word| !word.is_empty());
    let aggregates =
        words.clone().any(|word| matches!(word, "sum" | "avg" | "min" | "max" | "count" | "quantile"));
    aggregates && is_share(expression) && !words.any(|word| matches!(word, "by" | "without"))
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]

    use rscaler_labels::Labels;
    use rscaler_model::HostMeasure;
    use rscaler_promql::{Memory, Options, Query, Value};

    fn values_of(expression: &str, store: &Memory) -> Vec<String> {
        let query = Query::parse(expression).unwrap();
        let Value::Vector(_, series) = query.instant(store, 4000, &Options::default()).unwrap().value else {
            panic!("the result is no vector");
        };
        let mut values =
            Vec::from_iter(series.iter().map(|(labels, value)| format!("{} {value}", labels.get("node"))));
        values.sort();
        values
    }

    #[test]
    fn a_host_whose_agent_drops_modes_or_processors_does_not_count_as_idle() {
        let mut store = Memory::default();
        for (node, cpu, mode, seconds) in [
            ("all", "0", "idle", 1.0),
            ("all", "0", "user", 3.0),
            ("first-stands-still", "0", "idle", 0.0),
            ("first-stands-still", "0", "user", 0.0),
            ("first-stands-still", "1", "idle", 1.0),
            ("first-stands-still", "1", "user", 3.0),
            ("no-first", "1", "idle", 1.0),
            ("no-first", "1", "user", 3.0),
            ("idle-only", "0", "idle", 1.0),
            ("sum", "", "idle", 4.0),
            ("sum", "", "user", 12.0),
            ("sum-of-idle", "", "idle", 4.0),
        ] {
            let labels =
                [("__name__", "node_cpu_seconds_total"), ("node", node), ("cpu", cpu), ("mode", mode)];
            store.add(Labels::new(labels), [(0, 0.0), (4000, seconds)]);
        }
        let scaled_by = ["all 75", "first-stands-still 75", "no-first 75", "sum 75"];
        assert_eq!(values_of(HostMeasure::Cpu.expression(), &store), scaled_by);
        let shown = ["all 75", "first-stands-still 87.5", "idle-only 75"];
        assert_eq!(values_of(&rscaler_model::measures::latest("cpu", "5m"), &store), shown);
    }

    #[test]
    fn the_cache_of_zfs_is_no_used_memory() {
        let mut store = Memory::default();
        for (node, metric, bytes) in [
            ("plain", "node_memory_MemTotal_bytes", 8.0),
            ("plain", "node_memory_MemAvailable_bytes", 2.0),
            ("zfs", "node_memory_MemTotal_bytes", 8.0),
            ("zfs", "node_memory_MemAvailable_bytes", 2.0),
            ("zfs", "node_zfs_arc_size", 3.0),
            ("zfs", "node_zfs_arc_c_min", 1.0),
        ] {
            store.add(Labels::new([("__name__", metric), ("node", node)]), [(4000, bytes)]);
        }
        assert_eq!(values_of(HostMeasure::Memory.expression(), &store), ["plain 75", "zfs 50"]);
    }

    /// Each application was read at 0 and at 4 s. A row has a series, and by how much it has grown.
    fn applications() -> Memory {
        let mut store = Memory::default();
        for (node, metric, outcome, uri, growth) in [
            ("failing", "count", "SUCCESS", "", 6.0),
            ("failing", "count", "SERVER_ERROR", "", 2.0),
            ("failing", "sum", "SUCCESS", "", 4.0),
            ("scraped", "count", "SUCCESS", "/orders", 4.0),
            ("scraped", "sum", "SUCCESS", "/orders", 1.0),
            ("scraped", "count", "SERVER_ERROR", "/actuator/health", 4.0),
            ("scraped", "sum", "SERVER_ERROR", "/actuator/health", 9.0),
            ("idle", "count", "SUCCESS", "", 0.0),
            ("idle", "sum", "SUCCESS", "", 0.0),
            ("hung", "count", "SUCCESS", "", 0.0),
            ("hung", "sum", "SUCCESS", "", 0.0),
        ] {
            let name = format!("http_server_requests_seconds_{metric}");
            let labels = [("__name__", name.as_str()), ("node", node), ("outcome", outcome), ("uri", uri)];
            store.add(Labels::new(labels), [(0, 100.0), (4000, 100.0 + growth)]);
        }
        let oldest = [("__name__", "http_server_requests_active_seconds_max"), ("node", "hung")];
        store.add(Labels::new(oldest), [(4000, 40.0)]);
        let stopped = [("__name__", "http_server_requests_seconds_count"), ("node", "stopped")];
        store.add(Labels::new(stopped), [(0, 1.0), (2000, 2.0), (4000, rscaler_labels::STALE)]);
        store
    }

    #[test]
    fn an_idle_application_has_zeros_for_scaling_and_no_data_for_a_condition() {
        let store = applications();
        let scaled_by = |measure: HostMeasure| values_of(measure.expression(), &store);
        assert_eq!(scaled_by(HostMeasure::Requests), ["failing 2", "idle 0", "scraped 1"]);
        assert_eq!(scaled_by(HostMeasure::Errors), ["failing 25", "idle 0", "scraped 0"]);
        assert_eq!(scaled_by(HostMeasure::Latency), ["failing 0.5", "idle 0", "scraped 0.25"]);
        let errors = rscaler_model::measures::in_condition("round($errors)");
        assert_eq!(values_of(&errors, &store), ["failing 25", "scraped 0"]);
    }

    #[test]
    fn a_pool_counts_the_threads_that_wait() {
        let mut store = Memory::default();
        for (node, metric, value) in [
            ("hikari", "hikaricp_connections_active", 10.0),
            ("hikari", "hikaricp_connections_pending", 5.0),
            ("hikari", "hikaricp_connections_max", 10.0),
            ("other", "jdbc_connections_active", 2.0),
            ("other", "jdbc_connections_max", 8.0),
            ("unlimited", "jdbc_connections_active", 2.0),
            ("unlimited", "jdbc_connections_max", -1.0),
        ] {
            store.add(Labels::new([("__name__", metric), ("node", node)]), [(4000, value)]);
        }
        assert_eq!(values_of(HostMeasure::Pool.expression(), &store), ["hikari 150", "other 25"]);
    }

    #[test]
    fn the_number_of_a_rule_may_have_the_unit_of_its_measure() {
        let read = |measure: &str, written: &str, is_target: bool| {
            let field = if is_target { "value" } else { "threshold" };
            let value = serde_json::from_str(written).unwrap();
            let mut fields = serde_json::Map::from_iter([(field.to_string(), value)]);
            super::read_number(&mut fields, measure, is_target).ok().and(fields[field].as_f64())
        };
        assert_eq!(read("latency", r#""250ms""#, true), Some(0.25));
        assert_eq!(read("latency", r#""2s""#, false), Some(2.0));
        assert_eq!(read("errors", r#""0.5%""#, false), Some(0.5));
        assert_eq!(read("pool", "120", false), Some(120.0));
        for (measure, written) in [("latency", "250"), ("errors", "1"), ("pool", "0.6"), ("cpu", "100")] {
            assert_eq!(read(measure, written, true), None, "{measure}");
        }
    }
}
