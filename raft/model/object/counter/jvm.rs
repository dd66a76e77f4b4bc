//! Counters that read JVMs as Prometheus's JMX exporter does.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::filter::MetricFilter;
use crate::{Kind, Name, References, ValidationErrors, stored};

const RULES_MAX: usize = 500;
const PATTERNS_MAX: usize = 200;
const PATTERN_BYTES_MAX: usize = 4096;

/// Reads the standard metrics of every JVM and of Tomcat, and the other MBeans that its rules match.
#[stored(fields = 7)]
#[derive(Clone, PartialEq, Debug, Default, Serialize, Deserialize)]
pub struct JvmCounter {
    /// The profiles of the JVMs to read. If the list is empty, all JVMs of the node are read.
    pub jvms: Vec<Name>,
    /// Which of the metrics are stored.
    pub filter: MetricFilter,
    /// The rules that turn MBean values into series. For each value, the first matching rule is used.
    pub rules: Vec<JvmRule>,
    /// The rules apply only to MBeans that match one of these patterns. If the list is empty, they apply to all.
    pub include: Vec<String>,
    /// The rules do not apply to MBeans that match one of these patterns.
    pub exclude: Vec<String>,
    /// Whether the rules yield names of metrics in lower case.
    pub lowercase_names: bool,
    /// Whether the rules yield names of labels in lower case.
    pub lowercase_labels: bool,
}

/// One of the `rules` of the JMX exporter. In its texts, `$1` stands for a group of the pattern.
#[stored(fields = 9)]
#[derive(Clone, PartialEq, Debug, Default, Serialize, Deserialize)]
pub struct JvmRule {
    /// A regular expression of Java. `None` matches everything.
    pub pattern: Option<String>,
    /// The name of the metric. With `None`, it is derived from the name of the MBean.
    pub name: Option<String>,
    /// If set, the sample has this value instead of the attribute's value.
    pub value: Option<String>,
    /// What the value is multiplied by.
    pub value_factor: Option<f64>,
    /// Names and values of labels.
    pub labels: BTreeMap<String, String>,
    /// What the metric measures.
    pub help: Option<String>,
    /// The type of the metric.
    pub kind: JvmRuleType,
    /// Whether the pattern sees the attribute's name in snake case.
    pub is_snake_case: bool,
    /// Whether the pattern sees `<cache>` in place of the value.
    pub hides_value: bool,
}

/// The type of the metric that a rule yields.
#[stored(variants = 3)]
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub enum JvmRuleType {
    /// The type of the metric is unknown.
    #[default]
    Untyped,
    /// It may go up and down.
    Gauge,
    /// It only grows.
    Counter,
}

impl JvmCounter {
    /// Whether it reads the JVM with this profile.
    pub fn reads(&self, jvm: &Name) -> bool {
        self.jvms.is_empty() || self.jvms.contains(jvm)
    }

    pub(super) fn refer(&self, references: &mut References) {
        references.add_all("/jvms", Kind::JvmProfile, &self.jvms);
    }

    pub(super) fn check(&self, errors: &mut ValidationErrors) {
        errors.require(self.jvms.len() <= 64, "/jvms", "at most 64");
        self.filter.check(errors);
        for (pointer, patterns) in
            [("/includeObjectNames", &self.include), ("/excludeObjectNames", &self.exclude)]
        {
            errors.require(patterns.len() <= PATTERNS_MAX, pointer, "at most 200");
            for (position, pattern) in patterns.iter().enumerate().take(PATTERNS_MAX) {
                errors.object_name(&format!("{pointer}/{position}"), pattern);
            }
        }
        errors.require(self.rules.len() <= RULES_MAX, "/rules", "at most 500");
        for (position, rule) in self.rules.iter().enumerate().take(RULES_MAX) {
            rule.check(errors, &format!("/rules/{position}"));
        }
    }

    /// Returns whether the counter is within the size limits, so that its patterns may be compiled.
    pub fn is_within_limits(&self) -> bool {
        self.rules.len() <= RULES_MAX && self.rules.iter().all(JvmRule::is_short)
    }
}

impl JvmRule {
    fn is_short(&self) -> bool {
        let texts = [&self.pattern, &self.name, &self.value, &self.help].into_iter().flatten();
        let labels = self.labels.iter().flat_map(|(name, value)| [name, value]);
        self.labels.len() <= 32 && texts.chain(labels).all(|text| text.len() <= PATTERN_BYTES_MAX)
    }

    fn check(&self, errors: &mut ValidationErrors, pointer: &str) {
        errors.require(self.is_short(), pointer, "at most 32 labels, and 4 KiB in each text");
        let needs_name = !self.labels.is_empty() || self.help.is_some();
        let needs_pattern = self.name.is_some() || self.value.is_some();
        errors.require(
            self.name.is_some() || !needs_name,
            &format!("{pointer}/name"),
            "`labels` and `help` need this",
        );
        let pattern = format!("{pointer}/pattern");
        errors.require(self.pattern.is_some() || !needs_pattern, &pattern, "`name` and `value` need this");
        errors.require(
            self.value_factor.is_none_or(f64::is_finite),
            &format!("{pointer}/valueFactor"),
            "a number",
        );
    }
}
