//! Records the size of each cluster that has a scaling policy, and what its rules measure. The samples of nodes do not tell which of
//! them were in service, so without this nobody could tell later what the policy saw, nor test another policy with it.
//!
//! These are series like all others. Neither their counter nor their node has a valid [`Name`], so they never clash with others.

use std::collections::BTreeMap;

use crate::State;
use crate::samples::cluster_readings::SCALING_COUNTER;
use rscaler_model::{
    Kind, MeasureSource, Name, Object, ScalingMeasure, ScalingPolicy, ScalingRule, Timestamp,
};
use rscaler_series::{At, KeyRef};

/// The instance name of the series that records the number of nodes in service.
pub const ACTUAL: &str = "actual";
/// The instance name of the series that records the desired number of nodes.
pub const DESIRED: &str = "desired";
const EVERY_MS: i64 = 10_000;

/// The name that the series of a cluster have instead of a host name.
pub fn scaling_place(cluster: &Name) -> String {
    rscaler_model::cluster_place(cluster.as_str())
}

/// Returns the instance name of the series that records a rule's measure, such as `avg(load1)` or `max(queue{mail})`.
pub fn measure_instance(measure: &ScalingMeasure) -> String {
    let counter = measure.source.title();
    let aggregate = measure.aggregate.as_str();
    match measure.source.instance() {
        Some(instance) => format!("{aggregate}({counter}{{{instance}}})"),
        None => format!("{aggregate}({counter})"),
    }
}

/// Returns the instance of the series that records a measure for a cluster, and the time since which it does. The instance of an expression
/// contains only its title, so earlier values may come from another expression.
pub fn recorded_measure(
    state: &State,
    cluster: &Name,
    measure: &ScalingMeasure,
) -> Option<(String, Timestamp)> {
    if !matches!(measure.source, MeasureSource::Expression(_)) {
        return Some((measure_instance(measure), Timestamp(0)));
    }
    let (name, policy) = state.policy_of(cluster)?;
    let position = policy.rules.iter().position(|rule| rule.measure() == Some(measure))?;
    let edited = state.object(Kind::ScalingPolicy, name)?.meta.updated;
    let since = state.scaling(cluster)?.measured_since.unwrap_or(edited);
    Some((state.instance_of_rule(&policy.rules, position)?, since))
}

/// Computes the new [`rscaler_model::Scaling::measured_since`] after an edit of a policy.
pub(super) fn measured_since(state: &State, before: &Object, after: &ScalingPolicy) -> Option<Timestamp> {
    let old = before.spec.get::<ScalingPolicy>()?;
    let old_measures = old.rules.iter().filter_map(ScalingRule::measure);
    if old.cluster != after.cluster || !old_measures.eq(after.rules.iter().filter_map(ScalingRule::measure)) {
        return None;
    }
    state.scaling(&after.cluster)?.measured_since.or(Some(before.meta.updated))
}

impl State {
    /// Records the sizes and readings of all clusters with policies, if ten seconds have passed since `before`.
    pub(crate) fn record_scaling(&mut self, index: u64, before: Timestamp) {
        let now = self.globals.clock.wall.0;
        let at = now - now.rem_euclid(EVERY_MS);
        if at <= before.0 {
            return;
        }
        for cluster in self.scaling.policies.keys().cloned().collect::<Vec<_>>() {
            for (instance, value) in self.scaling_readings(&cluster) {
                let place = scaling_place(&cluster);
                let key = KeyRef {
                    counter: SCALING_COUNTER,
                    node: &place,
                    target_labels: None,
                    own_labels: Some(&instance),
                };
                let made = At { index, now_ms: now };
                if let Ok(id) = self.series.intern(made, key) {
                    // This fails only if the clock has gone back. The series then already has values for these times.
                    let _ = self.series.push(made, id, at, value);
                }
            }
        }
    }

    /// Returns the values to record for a cluster, by the instance name of their series. Several rules may share a measure.
    fn scaling_readings(&self, cluster: &Name) -> BTreeMap<String, f64> {
        let (Some((_, policy)), Some(row)) = (self.policy_of(cluster), self.scaling.clusters.get(cluster))
        else {
            return BTreeMap::new();
        };
        let mut values = BTreeMap::from([
            (ACTUAL.to_string(), f64::from(self.actual_size(cluster))),
            (DESIRED.to_string(), f64::from(row.desired)),
        ]);
        let measured = (0..).zip(self.situation(policy, row, self.fresh_readings(&policy.cluster)).readings);
        values.extend(
            measured.filter_map(|(at, value)| Some((self.instance_of_rule(&policy.rules, at)?, value?))),
        );
        values
    }

    /// Returns the series instance for the rule at `position`. If two expressions have the same title, the later one gets the number of its
    /// rule, as in `avg(http_requests) #2`.
    fn instance_of_rule(&self, rules: &[ScalingRule], position: usize) -> Option<String> {
        let measure = rules[position].measure()?;
        let instance = measure_instance(measure);
        let first = rules.iter().position(|rule| rule.measure() == Some(measure))?;
        let mut earlier = rules[..first].iter().filter_map(ScalingRule::measure);
        let is_taken = self.has_rotation() && earlier.any(|other| measure_instance(other) == instance);
        Some(if is_taken { format!("{instance} #{}", first + 1) } else { instance })
    }
}

#[cfg(test)]
mod tests {
    use rscaler_model::Aggregate;

    use super::*;
    use crate::scaling::application_test::{cluster_of, put_policy};
    use crate::testing::{Driver, name};

    fn set_target(driver: &mut Driver, text: &str, value: f64) -> Option<(String, Timestamp)> {
        driver.pass(1000);
        let source = MeasureSource::Expression(text.to_string());
        let measure = ScalingMeasure { source, aggregate: Aggregate::Avg };
        put_policy(driver, |policy| {
            policy.rules = vec![ScalingRule::Target { measure: measure.clone(), value }]
        });
        recorded_measure(&driver.state, &name("web"), &measure)
    }

    #[test]
    fn recorded_values_outlast_a_new_target_but_not_a_new_expression() {
        let mut driver = cluster_of(0, |_| ());
        for text in ["queue_length", "queue_length * 100"] {
            let first = set_target(&mut driver, text, 1.0);
            assert_eq!(first, Some(("avg(queue_length)".to_string(), driver.state.clock().wall)));
            assert_eq!(set_target(&mut driver, text, 2.0), first);
            assert_eq!(set_target(&mut driver, text, 3.0), first);
        }
    }

    #[test]
    fn expressions_with_one_title_have_a_series_each() {
        let rules = ["queue_length{q='a'}", "queue_length{q='b'}", "queue_length{q='b'}"].map(|text| {
            let source = MeasureSource::Expression(text.to_string());
            ScalingRule::Target { measure: ScalingMeasure { source, aggregate: Aggregate::Avg }, value: 1.0 }
        });
        let driver = Driver::with_peers(1);
        let instances = [0, 1, 2].map(|at| driver.state.instance_of_rule(&rules, at).unwrap_or_default());
        assert_eq!(instances, ["avg(queue_length)", "avg(queue_length) #2", "avg(queue_length) #2"]);
    }
}
