//! What triggers with an expression and recording rules have in common.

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
    /// Its place in that order.
    pub position: u32,
    /// How far in the past it is evaluated.
    pub offset: Duration,
    /// With more results than this, it fails.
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
    /// What is evaluated.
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
    /// What is evaluated.
    pub rule: &'a Rule,
    /// The clusters whose series it sees.
    pub clusters: &'a [ClusterSelector],
    /// How often it is evaluated.
    pub interval: Duration,
    /// How long that may take.
    pub timeout: Duration,
    /// `None` for a recording rule.
    pub trigger: Option<(&'a Trigger, &'a Expression)>,
    labels: &'a BTreeMap<String, String>,
}

impl<'a> StoredRule<'a> {
    /// The longest that an evaluation may take. Other rules wait meanwhile.
    const TIMEOUT_MAX: Duration = Duration::from_secs(30);

    /// `None` if the object is no such rule.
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

    /// The labels that its results get: those of its object, except for the marks of the import and of packs.
    pub fn series_labels(&self) -> BTreeMap<String, String> {
        let mut labels = crate::pack_labels::without(self.labels);
        labels.retain(|name, value| match name.as_str() {
            // An imported rule may have such a label of its own, and always has a group.
            "suggestion" => self.rule.group.is_some(),
            "rule_group" => self.rule.group.as_ref() != Some(value),
            _ => true,
        });
        labels
    }
}
