//! Alerts: a trigger's condition holding for one series.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use crate::level::{INCIDENTS, PLANS};
use crate::{Name, Timestamp, stored};

/// The label with the name of an alert.
pub const ALERT_NAME: &str = "alertname";
/// The name prefix of the counter that holds a trigger's series of the metric `ALERTS`. It is not a valid object name.
const ALERTS_COUNTER: &str = "~alerts/";

/// An alert: its labels and annotations describe the problem, and its host and cluster say where it is.
#[stored(fields = 5)]
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct Alert {
    /// The labels of the alert's series and of its trigger, and [`ALERT_NAME`].
    pub labels: BTreeMap<String, String>,
    /// Texts for people, with their templates filled in.
    pub annotations: BTreeMap<String, String>,
    /// The value is stored as its bits, so that NaN equals itself.
    value: Option<u64>,
    /// The node that it is about.
    pub node: Option<Name>,
    /// The cluster that it is about.
    pub cluster: Option<Name>,
    /// If set, the alert has not been measured since this time. It stays active only because no reading has shown a recovery.
    #[since(INCIDENTS)]
    pub unmeasured_since: Option<Timestamp>,
    /// Names one of the series that have had no sample since `unmeasured_since`. It is only shown to people.
    #[since(PLANS)]
    pub missing: Option<String>,
    /// The alert's check has passed since this time, but not yet for long enough to count as a recovery.
    #[since(PLANS)]
    pub passing_since: Option<Timestamp>,
    /// Whether its check has passed, and then failed again.
    #[since(PLANS)]
    pub has_relapsed: bool,
    /// Says what kind of data the alert's expression reads, if its inputs prove that.
    #[since(PLANS)]
    pub signal: Option<Signal>,
}

/// What an expression measures. The evaluating peer notes it in each alert, because `apply` reads no PromQL.
#[stored(variants = 2)]
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum Signal {
    /// The expression reads only the current status of checks. The check is this counter or, with `None`, the one that the
    /// alert's labels name.
    Check(Option<Name>),
    /// Other values of probes, such as their duration.
    Probe,
}

impl Alert {
    /// Limit (Triggers): The size of the labels and annotations of one alert. If an alert is larger, the expression fails.
    pub const BYTES_MAX: usize = 16 << 10;
    /// Limit (Triggers): The number of alerts of one trigger. An expression with more results fails.
    pub const PER_TRIGGER_MAX: usize = 20_000;

    /// Creates an alert without annotations, host or cluster.
    pub fn new(labels: BTreeMap<String, String>, value: Option<f64>) -> Alert {
        Alert { labels, value: value.map(f64::to_bits), ..Alert::default() }
    }

    /// Returns the measured value, or `None` if the alert is about missing data.
    pub fn value(&self) -> Option<f64> {
        self.value.map(f64::from_bits)
    }

    /// The value of a label. It is empty if there is none.
    pub fn label(&self, name: &str) -> &str {
        self.labels.get(name).map_or("", String::as_str)
    }

    /// An alert without the label `severity` counts as critical.
    pub fn severity(&self) -> Severity {
        Severity::of(&self.labels).unwrap_or(Severity::Critical)
    }

    /// The bytes of its labels and annotations.
    pub fn bytes(&self) -> usize {
        self.labels.iter().chain(&self.annotations).map(|(name, text)| name.len() + text.len()).sum()
    }

    /// The labels that distinguish it from other alerts of its node, such as `device=sda, mountpoint=/var`.
    pub fn own_labels(&self) -> String {
        let own = self.labels.iter().filter(|(name, value)| self.is_own_label(name, value));
        let pairs: Vec<_> = own.map(|(name, value)| format!("{name}={value}")).collect();
        pairs.join(", ")
    }

    fn is_own_label(&self, name: &str, value: &str) -> bool {
        let node = self.node.as_ref().map(Name::as_str);
        match name {
            ALERT_NAME | "severity" | "suggestion" => false,
            "node" | "instance" => Some(value) != node,
            "cluster" | "job" => node.is_none(),
            _ => true,
        }
    }

    /// One line for people: its summary, or else its value and labels.
    pub fn summary(&self) -> String {
        let annotation = |name| self.annotations.get(name).filter(|text| !text.trim().is_empty());
        if let Some(text) = ["summary", "description", "message"].into_iter().find_map(annotation) {
            return text.split_whitespace().collect::<Vec<_>>().join(" ");
        }
        let value =
            self.value().map_or("no data".to_string(), |value| format!("the value is {}", rounded(value)));
        match self.own_labels() {
            labels if labels.is_empty() => value,
            labels => format!("{value} for {labels}"),
        }
    }
}

/// How urgent an alert is, in the words of PagerDuty.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum Severity {
    /// Nothing has to be done.
    Info,
    /// It can wait for the next day.
    Warning,
    /// Somebody should handle it soon.
    Error,
    /// It is worth waking somebody.
    Critical,
}

impl Severity {
    /// Reads the severity from the label `severity`, or returns `None` without that label. An unknown value must not make an
    /// alert less urgent.
    pub fn of(labels: &BTreeMap<String, String>) -> Option<Severity> {
        Some(match labels.get("severity")?.to_ascii_lowercase().as_str() {
            "info" | "information" | "informational" | "notice" | "none" | "low" | "debug" | "p4" | "p5" => {
                Severity::Info
            }
            "warning" | "warn" | "minor" | "medium" | "average" | "ticket" | "task" | "p3" => {
                Severity::Warning
            }
            "error" | "major" | "high" | "p2" => Severity::Error,
            _ => Severity::Critical,
        })
    }
}

/// Formats a number with four significant digits, or with all digits before the decimal point if there are more. Very large
/// numbers use scientific notation.
pub fn rounded(value: f64) -> String {
    if value.abs() >= 1e15 {
        return format!("{value:.3e}");
    }
    let text = if value.abs() >= 1000.0 { format!("{value:.0}") } else { format!("{value:.3e}") };
    text.parse::<f64>().map_or(text, |value| value.to_string())
}

/// Returns a hash of `value` in the form of a name, for use in the keys of rows.
pub fn key_for(value: &impl Serialize) -> Name {
    Name::new(&hex::encode(&rscaler_codec::fingerprint(value)[..10])).unwrap_or_else(|_| Name::first())
}

/// The counter that has the series of the metric `ALERTS` for a trigger.
pub fn alerts_counter(trigger: &Name) -> String {
    format!("{ALERTS_COUNTER}{trigger}")
}

/// Returns the name of the trigger, if `counter` was made by [`alerts_counter`].
pub fn trigger_of_counter(counter: &str) -> Option<Name> {
    Name::new(counter.strip_prefix(ALERTS_COUNTER)?).ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn numbers_keep_four_digits() {
        let values = [92.317_708_333, 0.000_123_456, 9.0, 123_456.7, -0.5, 1e300, f64::NAN];
        assert_eq!(values.map(rounded), ["92.32", "0.0001235", "9", "123457", "-0.5", "1.000e300", "NaN"]);
    }
}
