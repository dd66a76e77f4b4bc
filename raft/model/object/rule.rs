//! The parts that recording rules and triggers with an expression share.

use std::collections::BTreeMap;
use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::{ClusterSelector, Counter, CounterSource, Expression, Object, Trigger};
use crate::{ALERT_NAME, Name, ValidationErrors, stored};

/// A PromQL expression that a peer evaluates again and again.
#[stored(fields = 5)]
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct Rule {
    /// The PromQL expression. The API checks its syntax and `apply` does not, so that different versions of the parser can't make
    /// peers disagree.
    pub expr: String,
    /// The rules of a group that have the same interval are evaluated for the same time, one after the other.
    pub group: Option<String>,
    /// The rule's position in the evaluation order of its group.
    pub position: u32,
    /// The expression is evaluated for a time that is this far in the past.
    pub offset: Duration,
    /// The evaluation fails if it has more results than this.
    pub limit: Option<u32>,
}

impl Rule {
    pub(super) fn check(&self, errors: &mut ValidationErrors) {
        errors.require((1..=48 << 10).contains(&self.expr.len()), "/expr", "1 byte to 48 KiB");
        errors.require(
            self.group.iter().all(|group| (1..=255).contains(&group.len())),
            "/group",
            "1 to 255 bytes",
        );
        errors.require(self.group.is_some() || self.position == 0, "/position", "this needs a `group`");
        errors.duration("/query_offset", self.offset, Duration::ZERO, Duration::from_secs(3600));
        errors.require(self.limit != Some(0), "/limit", "at least 1; leave it out for no limit");
    }
}

/// A recording rule: a counter that stores the results of an expression with their labels.
#[stored(fields = 2)]
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct RecordCounter {
    /// The name that the results get.
    pub metric: String,
    /// The expression, and the settings for its evaluation.
    pub rule: Rule,
}

impl RecordCounter {
    pub(super) fn check(&self, errors: &mut ValidationErrors) {
        let is_name = (1..=255).contains(&self.metric.len())
            && !self.metric.contains(|c: char| c.is_control() || c == '{' || c == '}');
        errors.require(is_name, "/metric", "the name of a metric, such as `job:requests:rate5m`");
        self.rule.check(errors);
    }
}

/// A recording rule, or an enabled trigger with an expression.
#[derive(Clone, Copy, Debug)]
pub struct StoredRule<'a> {
    /// The name of its alerts, or of the metric that it records.
    pub name: &'a str,
    /// The expression, and the settings for its evaluation.
    pub rule: &'a Rule,
    /// The clusters whose series it sees.
    pub clusters: &'a [ClusterSelector],
    /// How often it is evaluated.
    pub interval: Duration,
    /// How long one evaluation may take.
    pub timeout: Duration,
    /// The trigger that the rule belongs to, and its expression. It is `None` for a recording rule.
    pub trigger: Option<(&'a Trigger, &'a Expression)>,
    labels: &'a BTreeMap<String, String>,
}

impl<'a> StoredRule<'a> {
    /// Limit (Triggers): The time that the expression of a trigger or a recording rule may take. After that, it fails.
    ///
    /// Other rules wait until an evaluation ends.
    const TIMEOUT_MAX: Duration = Duration::from_secs(30);

    /// Returns the rule of an object, or `None` if the object is neither a recording rule nor an enabled trigger with an expression.
    pub fn of(name: &'a Name, object: &'a Object) -> Option<StoredRule<'a>> {
        let labels = &object.meta.labels;
        if let Some(Counter { source: CounterSource::Record(record), clusters, interval, timeout, .. }) =
            object.spec.get()
        {
            let interval = *interval;
            let timeout = Self::TIMEOUT_MAX.min(*timeout);
            return Some(StoredRule {
                name: &record.metric,
                rule: &record.rule,
                clusters,
                interval,
                timeout,
                trigger: None,
                labels,
            });
        }
        let trigger = object.spec.get::<Trigger>().filter(|trigger| trigger.enabled)?;
        let expression = trigger.expression()?;
        Some(StoredRule {
            name: labels.get(ALERT_NAME).map_or(name.as_str(), String::as_str),
            rule: &expression.rule,
            clusters: &expression.clusters,
            interval: expression.interval,
            timeout: Self::TIMEOUT_MAX,
            trigger: Some((trigger, expression)),
            labels,
        })
    }

    /// Returns the labels that are added to the rule's results. These are the labels of its object, without those that an import or a pack
    /// has added.
    pub fn series_labels(&self) -> BTreeMap<String, String> {
        let mut labels = crate::pack_labels::without(self.labels);
        labels.retain(|name, value| match name.as_str() {
            // Keep this label if the rule has a group. Imported rules always have a group, and the label may be their own.
            "suggestion" => self.rule.group.is_some(),
            "rule_group" => self.rule.group.as_ref() != Some(value),
            _ => true,
        });
        labels
    }
}
