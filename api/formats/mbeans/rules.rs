//! The `rules` of Prometheus's JMX exporter.
//!
//! Source: jmx_exporter 1.6, `JmxCollector` and `MatchedRuleToMetricSnapshotsConverter`.

use std::collections::{BTreeMap, HashSet};
use std::fmt::Write as _;
use std::time::Instant;

use fancy_regex::Regex;
use rscaler_labels::{Labels, Metadata, NAME};
use rscaler_model::{JvmCounter, JvmRule, JvmRuleType};

use crate::pattern::{self, PatternError, Template};
use crate::{Answer, Metrics, ObjectName, Request, Selection, Value, ValueKind};

/// Prometheus's Java client removes these from the end of a name.
const RESERVED_SUFFIXES: [&str; 4] = ["_total", "_created", "_bucket", "_info"];

/// The compiled rules of a counter.
#[derive(Debug)]
pub struct Rules {
    rules: Vec<Rule>,
    request: Request,
    lowercase_names: bool,
    lowercase_labels: bool,
}

#[derive(Debug)]
struct Rule {
    given: JvmRule,
    pattern: Regex,
    name: Option<Template>,
    value: Option<Template>,
    help: Option<Template>,
    labels: Vec<(Template, Template)>,
}

/// A series that a rule has produced, before the type of its metric is decided.
struct Series {
    name: String,
    labels: Labels,
    value: f64,
    kind: JvmRuleType,
    help: String,
    /// The MBean and the attribute, as a pattern sees them.
    source: String,
}

/// A value with all keys of its MBean and its tables.
struct Placed<'a> {
    domain: &'a str,
    keys: Vec<(String, &'a str)>,
    value: &'a Value,
}

/// A field of a rule that can't be compiled.
struct InvalidField {
    field: &'static str,
    cause: PatternError,
}

/// The pattern of a rule could not be matched against a line within its limits.
#[derive(Debug, thiserror::Error)]
#[error("the pattern of rule {rule_number} takes too long on `{line:.200}`")]
struct PatternTooSlow {
    /// The position of the rule, counted from 1.
    rule_number: usize,
    line: String,
}

impl Rule {
    fn new(given: &JvmRule) -> Result<Rule, InvalidField> {
        let pattern = pattern::compile(given.pattern.as_deref().unwrap_or_default())
            .map_err(|cause| InvalidField { field: "pattern", cause })?;
        let name = given.name.as_ref().map(|name| template("name", name, &pattern)).transpose()?;
        let value = given.value.as_ref().filter(|value| !value.is_empty());
        let value = value.map(|value| template("value", value, &pattern)).transpose()?;
        let help = given.help.as_ref().map(|help| template("help", help, &pattern)).transpose()?;
        let mut labels = Vec::new();
        for (name, value) in &given.labels {
            labels.push((template("labels", name, &pattern)?, template("labels", value, &pattern)?));
        }
        Ok(Rule { given: given.clone(), pattern, name, value, help, labels })
    }
}

fn template(field: &'static str, text: &str, pattern: &Regex) -> Result<Template, InvalidField> {
    Template::new(text, pattern).map_err(|cause| InvalidField { field, cause })
}

impl Rules {
    /// # Errors
    /// The JSON pointer to the first wrong field of a rule, and what is wrong.
    pub fn new(counter: &JvmCounter) -> Result<Rules, (String, String)> {
        // If a counter includes MBeans but has no rules, a default rule gives their metrics the exporter's default names.
        let usual = (counter.rules.is_empty() && !counter.include.is_empty()).then(JvmRule::default);
        let mut rules = Vec::new();
        for (position, rule) in counter.rules.iter().chain(&usual).enumerate() {
            match Rule::new(rule) {
                Ok(rule) => rules.push(rule),
                Err(InvalidField { field, cause }) => {
                    return Err((format!("/rules/{position}/{field}"), cause.to_string()));
                }
            }
        }
        let patterns =
            if counter.include.is_empty() { vec!["*:*".to_string()] } else { counter.include.clone() };
        let selections =
            patterns.into_iter().map(|pattern| Selection { pattern, attributes: Vec::new() }).collect();
        Ok(Rules {
            rules,
            request: Request { selections, excluded: counter.exclude.clone(), ..Request::default() },
            lowercase_names: counter.lowercase_names,
            lowercase_labels: counter.lowercase_labels,
        })
    }

    /// Returns the request that reads the MBeans for these rules, or `None` if there are no rules.
    pub fn request(&self) -> Option<&Request> {
        (!self.rules.is_empty()).then_some(&self.request)
    }

    /// Applies the rules to the answer. If `deadline` passes, it returns the metrics so far and sets `problem`.
    pub fn metrics(&self, answer: &Answer, deadline: Instant) -> Metrics {
        let mut families = BTreeMap::<String, Vec<Series>>::new();
        let mut problem = answer.problem.clone();
        'all: for mbean in &answer.mbeans {
            let name = ObjectName::parse(&mbean.name);
            for value in &mbean.values {
                match self.series(&Placed::new(&name, value), deadline) {
                    Ok(Some(series)) => families.entry(series.name.clone()).or_default().push(series),
                    Ok(None) => {}
                    Err(why) => problem = problem.or_else(|| Some(why.to_string())),
                }
                if Instant::now() > deadline {
                    problem = Some(
                        "the rules took too long: raise `timeout`, or narrow `includeObjectNames`"
                            .to_string(),
                    );
                    break 'all;
                }
            }
        }
        let mut metrics = Metrics { problem, ..Metrics::default() };
        families.into_values().for_each(|family| add_family(&family, &mut metrics));
        metrics
    }

    /// Converts a value to a series with the first rule that matches it.
    fn series(&self, placed: &Placed<'_>, deadline: Instant) -> Result<Option<Series>, PatternTooSlow> {
        let mut line = placed.prefix();
        let value = placed.value;
        let prefix_end = line.len();
        let snake_case = snake_case(&value.name);
        for (position, rule) in self.rules.iter().enumerate() {
            if Instant::now() > deadline {
                break;
            }
            let attribute = if rule.given.is_snake_case { &snake_case } else { &value.name };
            line.truncate(prefix_end);
            line.extend([
                attribute.as_str(),
                ": ",
                if rule.given.hides_value { "<cache>" } else { &value.text },
            ]);
            let Ok(groups) = rule.pattern.captures(line.as_str()) else {
                return Err(PatternTooSlow { rule_number: position + 1, line });
            };
            let Some(groups) = groups else { continue };
            let factor = rule.given.value_factor.unwrap_or(1.0);
            let number = match &rule.value {
                Some(template) => {
                    template.fill(&groups).trim().parse().ok().map(|number: f64| number * factor)
                }
                None if value.kind == ValueKind::Flag => value.number(),
                None => value.number().map(|number| number * factor),
            };
            let (name, labels) = match &rule.name {
                Some(name) => {
                    let labels =
                        rule.labels.iter().map(|(name, value)| (name.fill(&groups), value.fill(&groups)));
                    (name.fill(&groups), labels.collect())
                }
                None => placed.usual_name(attribute),
            };
            let name = self.metric_name(&name);
            let source = line[..prefix_end + attribute.len()].to_string();
            let help = rule.help.as_ref().map_or_else(|| source.clone(), |help| help.fill(&groups));
            let labels = self.labels(labels);
            let kind = rule.given.kind;
            if name.is_empty() {
                return Ok(None);
            }
            return Ok(number.map(|value| Series { name, labels, value, kind, help, source }));
        }
        Ok(None)
    }

    fn metric_name(&self, text: &str) -> String {
        let mut name = safe_name(text, self.lowercase_names);
        while let Some(stem) = RESERVED_SUFFIXES.iter().find_map(|suffix| name.strip_suffix(suffix)) {
            if stem.is_empty() {
                return name.split_off(1);
            }
            name.truncate(stem.len());
        }
        name
    }

    fn labels(&self, mut labels: Vec<(String, String)>) -> Labels {
        labels
            .iter_mut()
            .for_each(|(name, _)| *name = safe_name(name, self.lowercase_labels).replace(':', "_"));
        Labels::new(
            labels.iter().filter(|(name, _)| !name.is_empty()).map(|(name, value)| (&**name, &**value)),
        )
    }
}

impl<'a> Placed<'a> {
    fn new(name: &ObjectName<'a>, value: &'a Value) -> Placed<'a> {
        let mut keys: Vec<_> = name.keys.iter().map(|(key, value)| (key.to_string(), *value)).collect();
        for (key, value) in &value.row {
            let mut key = key.clone();
            while keys.iter().any(|(other, _)| *other == key) {
                key.push('_');
            }
            keys.push((key, value));
        }
        Placed { domain: name.domain, keys, value }
    }

    /// Returns the text `domain<key=value, key=value><part, part>` for this value.
    fn prefix(&self) -> String {
        let mut prefix = format!("{}<", self.domain);
        for (position, (key, value)) in self.keys.iter().enumerate() {
            prefix.extend([if position == 0 { "" } else { ", " }, key, "=", value]);
        }
        let _ = write!(prefix, "><{}>", self.value.path.join(", "));
        prefix
    }

    /// Returns the exporter's default name and labels. The value of the first key becomes part of the name, and the other keys become
    /// labels.
    fn usual_name(&self, attribute: &str) -> (String, Vec<(String, String)>) {
        let first = self.keys.first().map(|(_, value)| *value);
        let path = self.value.path.iter().map(String::as_str);
        let parts: Vec<_> = [self.domain].into_iter().chain(first).chain(path).chain([attribute]).collect();
        (
            parts.join("_"),
            self.keys.iter().skip(1).map(|(key, value)| (key.clone(), value.to_string())).collect(),
        )
    }
}

/// Adds the series of one metric. If some have equal labels, all get a label that distinguishes them.
fn add_family(family: &[Series], metrics: &mut Metrics) {
    let Some(first) = family.first() else { return };
    let kind =
        if family.iter().all(|series| series.kind == first.kind) { first.kind } else { JvmRuleType::Untyped };
    let (metric, kind) = match kind {
        JvmRuleType::Counter => (format!("{}_total", first.name), "counter"),
        JvmRuleType::Gauge => (first.name.clone(), "gauge"),
        JvmRuleType::Untyped => (first.name.clone(), "unknown"),
    };
    let are_distinct =
        family.iter().map(|series| &series.labels).collect::<HashSet<_>>().len() == family.len();
    for series in family {
        let source = if are_distinct { "" } else { series.source.as_str() };
        let labels =
            Labels::new(series.labels.iter().chain([(NAME, metric.as_str()), ("_objectname", source)]));
        metrics.samples.push((labels, series.value));
    }
    metrics.metadata.push(Metadata {
        metric,
        kind: kind.to_string(),
        help: first.help.clone(),
        unit: String::new(),
    });
}

/// Each run of characters that Prometheus does not allow in a name becomes one `_`.
fn safe_name(text: &str, is_lowercase: bool) -> String {
    let mut name = String::from(if text.starts_with(|c: char| c.is_ascii_digit()) { "_" } else { "" });
    for c in text.chars() {
        if c.is_ascii_alphanumeric() || c == ':' {
            name.push(if is_lowercase { c.to_ascii_lowercase() } else { c });
        } else if !name.ends_with('_') {
            name.push('_');
        }
    }
    name
}

fn snake_case(name: &str) -> String {
    let mut snake = String::new();
    let mut may_begin_word = false;
    for c in name.chars() {
        if may_begin_word && c.is_uppercase() {
            snake.push('_');
        }
        snake.extend(c.to_lowercase());
        may_begin_word = !c.is_uppercase() && c != '_';
    }
    snake
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use std::time::Duration;

    use super::*;
    use crate::testing::{mbean, shown};

    fn rule(pattern: &str, name: &str, labels: &[(&str, &str)]) -> JvmRule {
        let labels = labels.iter().map(|(name, value)| (name.to_string(), value.to_string())).collect();
        JvmRule {
            pattern: Some(pattern.to_string()),
            name: Some(name.to_string()),
            labels,
            ..JvmRule::default()
        }
    }

    fn read(counter: &JvmCounter, mbeans: &[(&str, &str)]) -> Vec<String> {
        let mbeans = mbeans.iter().map(|(name, values)| mbean(0, name, values)).collect();
        let deadline = Instant::now() + Duration::from_secs(600);
        let metrics = Rules::new(counter).unwrap().metrics(&Answer { mbeans, ..Answer::default() }, deadline);
        assert_eq!(metrics.problem, None);
        shown(&metrics)
    }

    #[test]
    fn the_first_rule_that_matches_names_a_value() {
        let rules = vec![
            JvmRule {
                kind: JvmRuleType::Counter,
                ..rule(
                    r"shop<type=(.+), name=(.+)PerSec, (.+)=(.+)><>Count",
                    "shop_$1_$2_total",
                    &[("$3", "$4")],
                )
            },
            JvmRule {
                value_factor: Some(0.001),
                ..rule(r"<Wait>(\d+)th", "shop_wait_total", &[("quantile", "0.$1")])
            },
            JvmRule {
                value: Some("1".to_string()),
                ..rule("<>Version: (.+)", "shop_info", &[("v", "$1"), ("none", "")])
            },
            JvmRule { is_snake_case: true, ..rule("<>(is_open|http_server)", "9.$1", &[]) },
        ];
        let counter = JvmCounter { rules, lowercase_names: true, ..JvmCounter::default() };
        let mbeans = [
            ("shop:type=Cart,name=OrdersPerSec,client-Id=a b", "Count=7 Mean=2"),
            ("shop:type=Shop", "Wait.99th=1500 Version=v1 IsOpen=true httpServer=up"),
        ];
        assert_eq!(
            read(&counter, &mbeans),
            [
                "_9_is_open 1",
                r#"shop{v="v1"} 1"#,
                r#"shop_cart_orders_total{client_Id="a b"} 7"#,
                r#"shop_wait{quantile="0.99"} 1.5"#
            ]
        );
    }

    #[test]
    fn without_a_name_it_is_made_of_the_mbeans() {
        let counter = JvmCounter { include: vec!["a.b:*".to_string()], ..JvmCounter::default() };
        let read = read(&counter, &[(r#"a.b:type=Pool,name="x,y""#, "Usage.used=3")]);
        assert_eq!(read, [r#"a_b_Pool_Usage_used{name="\"x,y\""} 3"#]);
        assert_eq!(Rules::new(&JvmCounter::default()).unwrap().request(), None);
    }

    #[test]
    fn series_with_equal_labels_get_a_distinguishing_label() {
        let counter = JvmCounter { rules: vec![rule("Size", "size", &[])], ..JvmCounter::default() };
        let read = read(&counter, &[("a:b=1", "Size=1"), ("a:b=2", "Size=2")]);
        assert_eq!(read, [r#"size{_objectname="a<b=1><>Size"} 1"#, r#"size{_objectname="a<b=2><>Size"} 2"#]);
    }
}
