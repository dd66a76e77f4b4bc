//! Evaluates rules over samples in memory, with the code that peers use.

use std::collections::{BTreeMap, BTreeSet};

use anyhow::anyhow;
use rscaler_decide::hold::advance_result;
use rscaler_labels::{Labels, NAME, STALE};
use rscaler_model::{Phase, Timestamp};
use rscaler_promql::{Memory, Options};
use rscaler_rules::{Context, Rule, Series};

use super::file;

/// An alert that is pending or fires.
struct Active {
    phase: Phase,
    /// The last result of the alert's expression, with its time.
    series: Series,
    at_ms: i64,
}

pub(super) struct Replay<'a> {
    pub(super) storage: Memory,
    pub(super) options: Options,
    pub(super) external_labels: BTreeMap<String, String>,
    pub(super) external_url: String,
    rules: &'a [(Rule, file::Rule)],
    /// The pending and firing alerts of each rule, in the order of the rules.
    alerts: Vec<BTreeMap<Labels, Active>>,
    /// The series that each rule has written last time.
    written: Vec<BTreeMap<Labels, f64>>,
}

impl<'a> Replay<'a> {
    pub(super) fn new(rules: &'a [(Rule, file::Rule)], interval_ms: i64) -> Replay<'a> {
        Replay {
            storage: Memory::default(),
            options: Options { subquery_step_ms: interval_ms, ..Options::default() },
            external_labels: BTreeMap::new(),
            external_url: String::new(),
            rules,
            alerts: rules.iter().map(|_| BTreeMap::new()).collect(),
            written: vec![BTreeMap::new(); rules.len()],
        }
    }

    fn context(&self, at_ms: i64) -> Context<'_> {
        let Replay { storage, options, external_labels, external_url, .. } = self;
        Context { storage, options, at_ms, external_labels, external_url }
    }

    /// Evaluates all rules for one time.
    ///
    /// # Errors
    /// A rule fails.
    pub(super) fn step(&mut self, at_ms: i64) -> anyhow::Result<()> {
        // A series that one rule stops writing is not marked as stale if an earlier rule has written it in this step.
        let mut present = BTreeSet::new();
        for (position, (rule, source)) in self.rules.iter().enumerate() {
            let results = rule.evaluate(&self.context(at_ms), usize::MAX);
            let results = results.map_err(|why| anyhow!("the rule at {} fails: {why}", source.place))?.series;
            let values: BTreeMap<Labels, f64> = match source.definition.is_alert {
                true => advance(&mut self.alerts[position], source, results, at_ms),
                false => results.into_iter().map(|series| (series.labels, series.value)).collect(),
            };
            present.extend(values.keys().cloned());
            let ended = self.written[position]
                .keys()
                .filter(|labels| !present.contains(*labels))
                .map(|labels| (labels, &STALE));
            for (labels, value) in ended.chain(&values) {
                self.storage.add(labels.clone(), [(at_ms - source.definition.offset_ms, *value)]);
            }
            self.written[position] = values;
        }
        Ok(())
    }

    /// The labels and annotations of the alerts of this name that fire. `None` if no rule has the name.
    pub(super) fn firing(&self, name: &str) -> Option<Vec<(Labels, Labels)>> {
        let mut all = None;
        for ((rule, _), alerts) in self
            .rules
            .iter()
            .zip(&self.alerts)
            .filter(|((rule, _), _)| rule.definition().is_alert && rule.definition().name == name)
        {
            let firing = all.get_or_insert_with(Vec::new);
            for (labels, alert) in alerts.iter().filter(|(_, alert)| alert.phase.is_active()) {
                firing.push((labels.clone(), self.annotations(rule, alert)));
            }
        }
        all
    }

    fn annotations(&self, rule: &Rule, alert: &Active) -> Labels {
        let annotations = rule.annotations(&self.context(alert.at_ms), &alert.series);
        Labels::new(annotations.iter().map(|(name, text)| (name.as_str(), text.as_str())))
    }
}

/// Updates the alerts of a rule with its new results, and returns its series of the metric `ALERTS`.
fn advance(
    alerts: &mut BTreeMap<Labels, Active>,
    rule: &file::Rule,
    results: Vec<Series>,
    at_ms: i64,
) -> BTreeMap<Labels, f64> {
    for series in results {
        let phase = alerts.get(&series.labels).map_or(Phase::Ok, |alert| alert.phase);
        alerts.insert(series.labels.clone(), Active { phase, series, at_ms });
    }
    alerts.retain(|_, alert| {
        alert.phase = advance_result(
            alert.phase,
            alert.at_ms == at_ms,
            Timestamp(at_ms),
            rule.hold.0,
            rule.keep_firing_for.0,
        );
        alert.phase != Phase::Ok
    });
    alerts
        .iter()
        .map(|(labels, alert)| (labels.with(NAME, "ALERTS").with("alertstate", alert_state(alert)), 1.0))
        .collect()
}

fn alert_state(alert: &Active) -> &'static str {
    if alert.phase.is_active() { "firing" } else { "pending" }
}
