//! Counters of type `jvm`. The fields for rules are spelt as in the configuration of Prometheus's JMX exporter, so that its files
//! can be pasted.

use std::collections::BTreeMap;

use rscaler_model::{MetricFilter, Name};
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};
use utoipa::ToSchema;

use super::exporters::patterns;
use crate::FieldError;
use crate::documents::variants::same_variants;

/// A counter that reads the metrics of JVMs, without an agent.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
pub struct JvmCounter {
    /// Only the JVMs with these profiles. Empty: all JVMs of a host. The hosts of a cluster that follows a tag get these JVMs.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schema(value_type = Vec<String>)]
    jvms: Vec<Name>,
    /// Only the metrics whose whole name matches one of these regular expressions, such as `jvm_memory.*`. Empty: all.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    keep: Vec<String>,
    /// Leave out the metrics whose whole name matches one of these regular expressions, such as `jvm_threads_state`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    drop: Vec<String>,
    /// Rules of the JMX exporter that turn further MBeans into metrics. The first matching rule applies.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    rules: Vec<JvmRule>,
    /// The MBeans that the rules see, such as `kafka.server:*`. Empty: all. Each MBean takes one call over RMI.
    #[serde(default, skip_serializing_if = "Vec::is_empty", alias = "whitelistObjectNames")]
    include_object_names: Vec<String>,
    /// The MBeans that the rules don't see.
    #[serde(default, skip_serializing_if = "Vec::is_empty", alias = "blacklistObjectNames")]
    exclude_object_names: Vec<String>,
    /// Turn this on to write the names of the rules' metrics in lower case.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    lowercase_output_name: bool,
    /// Turn this on to write the names of their labels in lower case.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    lowercase_output_label_names: bool,
}

/// Turns the values that match into a metric. In its texts, `$1` stands for the first group of the pattern.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
struct JvmRule {
    /// The rule applies to a value if this Java regular expression matches any part of
    /// `domain<key=value, key=value><composite>attribute: value`. Without a pattern, it applies to every value.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pattern: Option<String>,
    /// The name of the metric. By default it is made of the domain, the first key's value and the attribute.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    name: Option<String>,
    /// The value, in place of the attribute's.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    value: Option<String>,
    /// The number by which the value is multiplied, such as 0.001 for milliseconds.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    value_factor: Option<f64>,
    /// The labels of the series.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    labels: BTreeMap<String, String>,
    /// What the metric measures.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    help: Option<String>,
    /// The type of the metric. The name of a `COUNTER` ends with `_total`.
    #[serde(default, skip_serializing_if = "Option::is_none", rename = "type")]
    kind: Option<JvmRuleType>,
    /// Turn this on to let the pattern see `attribute_name` in place of `AttributeName`.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    attr_name_snake_case: bool,
    /// Turn this on to let the pattern see `<cache>` in place of the value.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    cache: bool,
}

/// The type of the metric that a rule yields.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "UPPERCASE")]
enum JvmRuleType {
    /// It is not known.
    #[serde(alias = "UNKNOWN")]
    Untyped,
    /// It may go up and down.
    Gauge,
    /// It only grows.
    Counter,
}

same_variants! {
    JvmRuleType { Untyped, Gauge, Counter }
}

/// Names the settings of the JMX exporter that a counter does not have.
pub(super) fn unsupported(fields: &Map<String, Value>) -> Vec<FieldError> {
    fields.keys().filter_map(|field| unsupported_error(field)).collect()
}

fn unsupported_error(field: &str) -> Option<FieldError> {
    let detail = format!("this setting of the JMX exporter is not supported: {}", advice(field)?);
    Some(FieldError::new(format!("/{field}"), detail))
}

fn advice(field: &str) -> Option<&'static str> {
    match field {
        "hostPort" | "jmxUrl" | "username" | "password" | "ssl" => {
            Some("a `jvm-profile` says how to connect")
        }
        "startDelaySeconds"
        | "autoExcludeObjectNameAttributes"
        | "attrNameSnakeCase"
        | "httpServer"
        | "openTelemetry"
        | "inferCounterTypeFromName" => Some("leave it out"),
        "scrapeTimeoutSeconds" => Some("write `timeout`"),
        "excludeJvmMetrics" => Some("write `drop: [jvm_.*, process_.*]`"),
        "includeObjectNameAttributes" | "excludeObjectNameAttributes" => Some("choose attributes by `rules`"),
        "metricCustomizers" => Some("a rule with `value: 1` can turn a text into a label"),
        _ => None,
    }
}

impl From<JvmCounter> for rscaler_model::JvmCounter {
    fn from(counter: JvmCounter) -> Self {
        rscaler_model::JvmCounter {
            jvms: counter.jvms,
            filter: MetricFilter::new(counter.keep, counter.drop),
            rules: counter.rules.into_iter().map(convert_rule).collect(),
            include: counter.include_object_names,
            exclude: counter.exclude_object_names,
            lowercase_names: counter.lowercase_output_name,
            lowercase_labels: counter.lowercase_output_label_names,
        }
    }
}

fn convert_rule(rule: JvmRule) -> rscaler_model::JvmRule {
    rscaler_model::JvmRule {
        pattern: rule.pattern,
        name: rule.name,
        value: rule.value,
        value_factor: rule.value_factor,
        labels: rule.labels,
        help: rule.help,
        kind: rule.kind.map(Into::into).unwrap_or_default(),
        is_snake_case: rule.attr_name_snake_case,
        hides_value: rule.cache,
    }
}

impl From<&rscaler_model::JvmCounter> for JvmCounter {
    fn from(counter: &rscaler_model::JvmCounter) -> Self {
        let (keep, drop) = patterns(&counter.filter);
        JvmCounter {
            jvms: counter.jvms.clone(),
            keep,
            drop,
            rules: counter.rules.iter().cloned().map(show_rule).collect(),
            include_object_names: counter.include.clone(),
            exclude_object_names: counter.exclude.clone(),
            lowercase_output_name: counter.lowercase_names,
            lowercase_output_label_names: counter.lowercase_labels,
        }
    }
}

fn show_rule(rule: rscaler_model::JvmRule) -> JvmRule {
    JvmRule {
        pattern: rule.pattern,
        name: rule.name,
        value: rule.value,
        value_factor: rule.value_factor,
        labels: rule.labels,
        help: rule.help,
        kind: Some(rule.kind.into()).filter(|kind| *kind != JvmRuleType::Untyped),
        attr_name_snake_case: rule.is_snake_case,
        cache: rule.hides_value,
    }
}
