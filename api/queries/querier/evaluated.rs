//! Repeats the evaluations of a rule without some series, to find the results that don't depend on them.

use std::collections::{BTreeSet, HashMap, HashSet};

use rscaler_labels::{Labels, Matcher, NAME};
use rscaler_model::{ClusterSelector, SeriesId, StoredRule};
use rscaler_promql::{Query, Samples, SeriesSet, Storage, StorageError, Value};

use crate::select::Selection;
use crate::{Querier, bounds};

/// An expression, the clusters that it reads, and the times for which it was evaluated.
pub struct Evaluated {
    /// The expression, in PromQL.
    pub expr: String,
    /// The labels that its rule sets on each result.
    pub rule_labels: BTreeSet<String>,
    /// Whether the values of the results are compared, as for a recording rule. For an alert, only the presence of a result matters.
    pub is_recorded: bool,
    /// The clusters that the expression reads. A result can be attributed only to their hosts.
    pub clusters: Vec<ClusterSelector>,
    /// The earliest time for which the expression may have been evaluated.
    pub from_ms: i64,
    /// The time for which the expression was last evaluated.
    pub to_ms: i64,
    /// The time between two evaluations, at least 1.
    pub step_ms: i64,
}

pub(crate) type Results = HashMap<Labels, Samples>;

impl Evaluated {
    /// Describes the evaluations of a rule whose results are in effect between these times. `latest_ms` is the time of its newest sample.
    pub(crate) fn of_rule(rule: &StoredRule<'_>, from_ms: i64, to_ms: i64, latest_ms: i64) -> Evaluated {
        let mut rule_labels = BTreeSet::from_iter(rule.series_labels().into_keys());
        let mut lag = rule.interval * 2;
        if let Some((_, expression)) = rule.trigger {
            rule_labels.extend(["alertname", "alertstate"].map(String::from));
            lag += expression.keep_firing;
        }
        let step_ms = (rule.interval.as_millis() as i64).max(1);
        Evaluated {
            expr: rule.rule.expr.clone(),
            rule_labels,
            is_recorded: rule.trigger.is_none(),
            clusters: rule.clusters.to_vec(),
            from_ms: from_ms - lag.as_millis() as i64,
            to_ms: to_ms - (to_ms - latest_ms).rem_euclid(step_ms),
            step_ms,
        }
    }

    pub(crate) fn steps(&self) -> i64 {
        (self.to_ms - self.from_ms) / self.step_ms
    }

    /// The labels that a result of the expression has in common with the result of the rule.
    pub(crate) fn key(&self, labels: &Labels) -> Labels {
        labels.filter(|name| name != NAME && !self.rule_labels.contains(name))
    }

    /// Repeats the evaluations without the `hidden` series. A failed evaluation returns no results, and so confirms nothing.
    pub(crate) fn repeat(&self, querier: &Querier, query: &Query, hidden: &BTreeSet<SeriesId>) -> Results {
        let start_ms = self.to_ms - self.steps() * self.step_ms;
        let storage = Without { querier, hidden };
        let answer = query.range(&storage, start_ms, self.to_ms, self.step_ms, &querier.options());
        match answer.map(|answer| answer.value) {
            Ok(Value::Matrix(series)) => series.into_iter().collect(),
            _ => Results::new(),
        }
    }

    /// The [keys](Evaluated::key) whose results in `all` are also in `reduced`.
    pub(crate) fn unchanged(&self, all: &Results, reduced: &Results) -> HashSet<Labels> {
        let mut keys: HashSet<Labels> = all.keys().map(|labels| self.key(labels)).collect();
        for (labels, samples) in all {
            if !reduced.get(labels).is_some_and(|other| self.is_within(samples, other)) {
                keys.remove(&self.key(labels));
            }
        }
        keys
    }

    fn is_within(&self, samples: &Samples, other: &Samples) -> bool {
        samples.times.iter().zip(&samples.values).all(|(time, value)| {
            let position = other.times.binary_search(time);
            position.is_ok_and(|at| !self.is_recorded || other.values[at].to_bits() == value.to_bits())
        })
    }
}

struct Without<'a> {
    querier: &'a Querier,
    hidden: &'a BTreeSet<SeriesId>,
}

impl Storage for Without<'_> {
    fn select(
        &self,
        matchers: &[Matcher],
        from_ms: i64,
        to_ms: i64,
        series_max: usize,
    ) -> Result<Box<dyn SeriesSet + '_>, StorageError> {
        let matchers = bounds::in_both_spellings(matchers);
        let selection = Selection::new(self.querier, &matchers, from_ms, to_ms);
        self.querier.series_of(selection.without(self.hidden), series_max)
    }

    fn select_latest(
        &self,
        matchers: &[Matcher],
        from_ms: i64,
        to_ms: i64,
        series_max: usize,
    ) -> Result<Box<dyn SeriesSet + '_>, StorageError> {
        let matchers = bounds::in_both_spellings(matchers);
        let selection = Selection::new(self.querier, &matchers, from_ms, to_ms).of_latest();
        self.querier.series_of(selection.without(self.hidden), series_max)
    }
}
