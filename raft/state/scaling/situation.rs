//! Collects the input of a scaling decision: the nodes of a cluster, and what the rules measure on them.

use super::readings::Values;
use super::versioned;
use crate::{Absence, Missing, State, why_missing};
use rscaler_command::PolicyReadings;
use rscaler_decide::hold;
use rscaler_decide::scale::{self, Situation, Verdict};
use rscaler_model::{
    Aggregate, CounterSource, DAY, MachineStage, MeasureSource, Name, Operator, Purpose, RuleInput, Scaling,
    ScalingChange, ScalingDecision, ScalingMeasure, ScalingPolicy, ScalingRule, SeriesId, Timestamp,
    cluster_place, is_share, level,
};
use rscaler_series::VALUE_MAX;

/// Where a rule finds its values.
#[derive(Clone, Copy)]
pub(super) enum Source<'a> {
    /// The rule reads the samples of its counter.
    Counter,
    /// The rule reads the results of this expression, if there are fresh ones.
    Expression(&'a str, Option<&'a Values>),
}

impl<'a> Source<'a> {
    pub(super) fn of(
        position: usize,
        measure: &'a ScalingMeasure,
        readings: Option<&'a PolicyReadings>,
    ) -> Source<'a> {
        let Some(expression) = measure.source.expression() else {
            return Source::Counter;
        };
        let result = readings.and_then(|readings| readings.results.get(&Purpose::of_rule(position)));
        Source::Expression(expression, result.and_then(|result| result.as_ref().ok()))
    }
}

impl State {
    /// Whether all peers know the decisions of [`level::SCALING`].
    pub(crate) fn scales_carefully(&self) -> bool {
        self.level_in_log() >= level::SCALING
    }

    /// Previews what a policy that is not stored would decide now, with these results of its expressions. `schedules` are the positions of
    /// the schedule rules whose bounds apply.
    pub fn preview_policy(
        &self,
        policy: &ScalingPolicy,
        schedules: &[usize],
        readings: &PolicyReadings,
    ) -> (Verdict, Vec<RuleInput>, Option<ScalingDecision>) {
        let stored = self.scaling(&policy.cluster);
        let desired = stored.map_or_else(|| self.size_of(&policy.cluster).staying(), |row| row.desired);
        let mut row = Scaling { desired, ..Scaling::default() };
        scale::set_bounds(policy, &mut row, schedules);
        let situation = self.situation(policy, &row, Some(readings));
        let verdict = scale::decide_with(
            &situation,
            &scale::observe(&situation, &[], level::FEATURE_LEVEL),
            level::FEATURE_LEVEL,
        );
        let inputs = verdict.inputs(&situation);
        let decision = verdict.decision(&situation);
        (verdict, inputs, decision)
    }

    pub(super) fn situation<'a>(
        &self,
        policy: &'a ScalingPolicy,
        row: &'a Scaling,
        readings: Option<&PolicyReadings>,
    ) -> Situation<'a> {
        versioned::situation(self, policy, row, readings)
    }

    /// Builds the situation, and forbids shrinking while a balancer fails or a restored cluster has not sent its member list. The balancer
    /// may then send requests to former members or to no host, so the members measure too little load.
    pub(super) fn situation_behind_balancers<'a>(
        &self,
        policy: &'a ScalingPolicy,
        row: &'a Scaling,
        readings: Option<&PolicyReadings>,
    ) -> Situation<'a> {
        let mut situation = self.situation_with(policy, row, readings);
        let cluster = &policy.cluster;
        if self.balancing_failure(cluster).is_some() || super::ownership::awaits_provider(self, cluster) {
            situation.removable = 0;
        }
        situation
    }

    pub(super) fn situation_with<'a>(
        &self,
        policy: &'a ScalingPolicy,
        row: &'a Scaling,
        readings: Option<&PolicyReadings>,
    ) -> Situation<'a> {
        let cluster = &policy.cluster;
        let now = self.globals.clock.wall;
        let size = self.size_of(cluster);
        let warm = self.warm_nodes(policy);
        let has_batch = self.has_batch_in(cluster);
        let removable = self.machines_of(cluster).filter(|(node, machine)| {
            machine.stage == MachineStage::InService
                && machine.replace.is_none()
                && !has_batch
                && self.may_go_between_batches(cluster, node)
        });
        // Find the hosts that are warming up. They already take load from the others, so the readings of the others understate the load of
        // the cluster.
        let warming = self.machines_of(cluster).filter(|(node, machine)| {
            machine.stage == MachineStage::InService
                && !self.is_warm(node, policy)
                && self.absences(node).iter().all(|absence| *absence == Absence::Untried)
        });
        let warming: Vec<_> = warming.collect();
        let is_warming = !warming.is_empty();
        let sharing = warming.iter().filter(|(node, machine)| {
            now.since(machine.since) >= policy.warm_up / 4
                && self.is_in_service(node)
                && !self.is_unlisted(cluster, node)
        });
        let is_blind = self.is_all_unhealthy(cluster) || self.silent_among(policy, &warm, readings).is_some();
        let count = |nodes: usize| u32::try_from(nodes).unwrap_or(u32::MAX);
        let unfilled = row.desired.saturating_sub(size.serving);
        let mut sampled = Vec::with_capacity(policy.rules.len());
        let mut values = Vec::with_capacity(policy.rules.len());
        for (at, rule) in policy.rules.iter().enumerate() {
            let Some(measure) = rule.measure() else {
                sampled.push(None);
                values.push(None);
                continue;
            };
            sampled.push(match measure.source.counter() {
                // Without nodes, the first sample is enough to add a node.
                _ if row.desired == 0 => None,
                Some(_) => self.sampled_at(measure, cluster, &warm),
                None => {
                    readings.and_then(|readings| readings.data_status(Purpose::of_rule(at), None)?.measured())
                }
            });
            let source = Source::of(at, measure, readings);
            values.push(match self.read_whole(cluster, &warm, measure, source) {
                Some(whole) => self.for_each_node(whole, rule, source, (warm.len(), is_warming)),
                None => self.read_nodes(&warm, rule, source, row.desired),
            });
        }
        Situation {
            policy,
            row,
            now,
            serving: count(warm.len()),
            is_changing: is_warming,
            removable: if is_blind { 0 } else { count(removable.count()) + unfilled },
            sampled,
            sharing: count(sharing.count()),
            readings: values,
        }
    }

    /// Returns the members that are past their warm-up. Only their samples count for the rules.
    fn warm_nodes<'a>(&'a self, policy: &'a ScalingPolicy) -> Vec<&'a Name> {
        self.members_of(&policy.cluster).into_iter().filter(|node| self.is_warm(node, policy)).collect()
    }

    /// A node in service that has had values for a rule, and has none now. It may be too busy to answer, so its cluster does not shrink.
    pub fn silent_node(&self, cluster: &Name) -> Option<&Name> {
        if !self.has_rotation() {
            return None;
        }
        let (_, policy) = self.policy_of(cluster)?;
        self.silent_among(policy, &self.warm_nodes(policy), self.fresh_readings(cluster))
    }

    fn silent_among<'a>(
        &self,
        policy: &ScalingPolicy,
        nodes: &[&'a Name],
        readings: Option<&PolicyReadings>,
    ) -> Option<&'a Name> {
        let measures = policy.rules.iter().enumerate().filter_map(|(at, rule)| Some((at, rule.measure()?)));
        measures.filter(|(_, measure)| measure.aggregate != Aggregate::Count).find_map(|(at, measure)| {
            nodes.iter().copied().find(|node| self.has_stopped_reporting(node, at, measure, readings))
        })
    }

    /// Whether a node should have a value for the rule at `position`, but was not measured.
    fn has_stopped_reporting(
        &self,
        node: &Name,
        position: usize,
        measure: &ScalingMeasure,
        readings: Option<&PolicyReadings>,
    ) -> bool {
        match measure.source.counter() {
            Some(counter) => {
                let has_value = self.value_at(measure, node.as_str()).is_some();
                let mut series = self.series_at(measure, node.as_str()).peekable();
                series.peek().is_none() && self.has_nulls(node, counter)
                    || series.any(|id| {
                        self.was_recently_measured(id) && versioned::lacks_value(self, id, has_value)
                    })
            }
            None => readings.is_some_and(|readings| {
                readings.data_status(Purpose::of_rule(position), Some(node)).is_some()
            }),
        }
    }

    /// Whether a series has had a sample within a day.
    fn was_recently_measured(&self, id: SeriesId) -> bool {
        self.series.latest(id).is_some_and(|(at, _)| self.globals.clock.wall.since(Timestamp(at)) < DAY)
    }

    /// Returns the time of the oldest sample that is used for a measure.
    fn sampled_at(&self, measure: &ScalingMeasure, cluster: &Name, nodes: &[&Name]) -> Option<Timestamp> {
        let whole = cluster_place(cluster.as_str());
        let places = nodes.iter().map(|node| node.as_str()).chain([whole.as_str()]);
        places.flat_map(|place| self.samples_at(measure, place)).map(|(at, _)| at).min()
    }

    /// Whether a node is past its warm-up.
    pub(super) fn is_warm(&self, node: &Name, policy: &ScalingPolicy) -> bool {
        self.machine(node).is_none_or(|machine| {
            machine.stage == MachineStage::InService
                && self.globals.clock.wall.since(machine.since) >= policy.warm_up
                && !self.is_unlisted(&machine.cluster, node)
        })
    }

    /// Whether a node may be chosen when its cluster shrinks. While a job drains some nodes, the others carry their load.
    pub(super) fn may_go(&self, cluster: &Name, node: &Name) -> bool {
        self.may_go_between_batches(cluster, node) && !self.has_batch_in(cluster)
    }

    /// Like `may_go`, but does not check whether the cluster has a running batch. That check reads the batches of all clusters, so a loop
    /// over hosts should do it only once.
    pub(super) fn may_go_between_batches(&self, cluster: &Name, node: &Name) -> bool {
        !self.is_exempt(node) && self.is_capacity(node) && !self.is_busy(cluster, node)
    }

    /// Returns the value of a measure for the whole cluster, unless the measure has values for single nodes.
    pub(super) fn read_whole(
        &self,
        cluster: &Name,
        nodes: &[&Name],
        measure: &ScalingMeasure,
        source: Source<'_>,
    ) -> Option<f64> {
        let whole = match source {
            Source::Counter => self.value_at(measure, &cluster_place(cluster.as_str()))?,
            Source::Expression(_, values) => fold(values?.get(&None)?, measure.aggregate),
        };
        let nodes_have_values = nodes.iter().any(|node| self.value_on(measure, source, node).is_some());
        if nodes_have_values { None } else { Some(whole) }
    }

    /// Converts a value of the whole cluster to the value that a rule expects. A target rule multiplies an average by the number of hosts,
    /// so a total is divided by that number first. Otherwise each new host would cause a request for more.
    pub(super) fn for_each_node(
        &self,
        whole: f64,
        rule: &ScalingRule,
        source: Source<'_>,
        (warm, is_warming): (usize, bool),
    ) -> Option<f64> {
        let ScalingRule::Target { measure, .. } = rule else { return Some(whole) };
        let counter = measure.source.counter().and_then(|counter| self.counter(counter));
        let expression = match (source, counter.map(|counter| &counter.source)) {
            (Source::Expression(text, _), _) => text,
            (Source::Counter, Some(CounterSource::Query(counter))) => &counter.query,
            (Source::Counter, _) => "",
        };
        match measure.aggregate {
            Aggregate::Sum => Some(whole),
            Aggregate::Avg if !is_share(expression) => Some(whole / warm.max(1) as f64),
            // A value of the whole cluster includes the hosts that are warming up, so it is not used while there are any.
            _ => (!is_warming).then_some(whole),
        }
    }

    /// Aggregates the values of these hosts. If fewer than half of them have fresh samples, a count is still returned. Another aggregate
    /// is returned only if the rule asks for more hosts even with the silent hosts counted as idle, because they may be overloaded.
    pub(super) fn read_nodes(
        &self,
        nodes: &[&Name],
        rule: &ScalingRule,
        source: Source<'_>,
        desired: u32,
    ) -> Option<f64> {
        let measure = rule.measure()?;
        let is_careful = self.scales_carefully();
        if let Source::Expression(_, None) = source {
            return None;
        }
        let values: Vec<f64> = nodes.iter().filter_map(|node| self.value_on(measure, source, node)).collect();
        // The length of a queue may be pushed for one node only. Then the others have no share of it.
        let is_sum = measure.aggregate == Aggregate::Sum;
        let expected = if is_sum && is_careful {
            nodes.iter().filter(|node| self.has_series(measure, source, node)).count()
        } else {
            nodes.len()
        };
        if !values.is_empty() && values.len() * 2 >= expected {
            let value = fold(&values, measure.aggregate);
            // Extrapolate a sum to the hosts without samples, because they carry a share of the load too.
            return Some(if is_sum { value * expected as f64 / values.len() as f64 } else { value });
        }
        if measure.aggregate == Aggregate::Count {
            return Some(values.len() as f64);
        }
        let idle = std::iter::repeat_n(0.0, expected - values.len());
        let least = fold(&values.iter().copied().chain(idle).collect::<Vec<_>>(), measure.aggregate);
        (is_careful && !values.is_empty() && asks_for_more(rule, least, nodes.len(), desired))
            .then_some(least)
    }

    /// Whether a node is expected to have a value.
    pub(super) fn has_series(&self, measure: &ScalingMeasure, source: Source<'_>, node: &Name) -> bool {
        match source {
            Source::Counter => measure.source.counter().is_some_and(|counter| {
                !self.series.of_counter_on(counter.as_str(), node.as_str()).is_empty()
            }),
            Source::Expression(..) => self.value_on(measure, source, node).is_some(),
        }
    }

    /// The value of a node, over all its live series that have fresh samples.
    pub(super) fn value_on(&self, measure: &ScalingMeasure, source: Source<'_>, node: &Name) -> Option<f64> {
        match source {
            Source::Counter => self.value_at(measure, node.as_str()),
            Source::Expression(_, values) => Some(fold(values?.get(&Some(node.clone()))?, measure.aggregate)),
        }
    }

    fn value_at(&self, measure: &ScalingMeasure, place: &str) -> Option<f64> {
        let values: Vec<f64> = self.samples_at(measure, place).map(|(_, value)| value).collect();
        (!values.is_empty()).then(|| fold(&values, measure.aggregate))
    }

    fn series_at<'a>(
        &'a self,
        measure: &'a ScalingMeasure,
        place: &str,
    ) -> impl Iterator<Item = SeriesId> + use<'a> {
        let series =
            measure.source.counter().map(|counter| self.series.of_counter_on(counter.as_str(), place));
        series.into_iter().flatten().filter(move |id| self.series_has_instance_of(*id, measure))
    }

    /// Whether a series is of the instance that a measure names. If the measure names none, any series is.
    fn series_has_instance_of(&self, id: SeriesId, measure: &ScalingMeasure) -> bool {
        let Some(instance) = measure.source.instance() else { return true };
        self.series
            .key(id)
            .is_some_and(|key| key.parts().instance_text().is_some_and(|text| text == instance))
    }

    /// The last sample of each live series, if it is fresh.
    fn samples_at<'a>(
        &'a self,
        measure: &'a ScalingMeasure,
        place: &str,
    ) -> impl Iterator<Item = (Timestamp, f64)> + use<'a> {
        let now = self.globals.clock.wall;
        let interval = measure.source.counter().and_then(|counter| Some(self.counter(counter)?.interval));
        self.series_at(measure, place).filter_map(move |id| {
            let (at, value) = self.series.live_at(id).and_then(|_| self.series.latest(id))?;
            // A query that divides by zero has measured nothing. Its infinity is stored as the largest value.
            let is_number = value.abs() < VALUE_MAX || !self.scales_carefully();
            (is_number && hold::is_fresh(Timestamp(at), now, interval?)).then_some((Timestamp(at), value))
        })
    }

    /// The last value of a counter on a node.
    pub(crate) fn latest_on(&self, counter: &Name, node: &Name) -> Option<f64> {
        let measure = ScalingMeasure {
            source: MeasureSource::Counter { counter: counter.clone(), instance: None },
            aggregate: Aggregate::Avg,
        };
        self.value_at(&measure, node.as_str())
    }
}

/// Whether a series was not measured. `has_value` says whether its host has another value for the same rule.
pub(super) fn lacks_value(state: &State, id: SeriesId, has_value: bool) -> bool {
    let why = why_missing(state, id);
    why == Missing::NoValue || why == Missing::NoReading && !has_value
}

/// Whether a rule asks for more than `desired` nodes at this value, and at any higher one.
fn asks_for_more(rule: &ScalingRule, value: f64, serving: usize, desired: u32) -> bool {
    match rule {
        ScalingRule::Target { measure, value: target } => {
            let nodes = if measure.aggregate == Aggregate::Sum { 1 } else { serving };
            nodes as f64 * value / target > f64::from(desired)
        }
        ScalingRule::Step {
            op,
            threshold,
            change: ScalingChange::Add(_) | ScalingChange::AddPercent(_),
            ..
        } => matches!(op, Operator::Greater | Operator::GreaterOrEqual) && op.holds(value, *threshold),
        _ => false,
    }
}

/// Combines values in their order.
pub fn fold(values: &[f64], aggregate: Aggregate) -> f64 {
    let sum = || values.iter().fold(0.0, |sum, value| sum + value);
    match aggregate {
        Aggregate::Each | Aggregate::Avg => sum() / values.len() as f64,
        Aggregate::Sum => sum(),
        Aggregate::Min => values.iter().copied().fold(f64::INFINITY, f64::min),
        Aggregate::Max => values.iter().copied().fold(f64::NEG_INFINITY, f64::max),
        Aggregate::Count => values.len() as f64,
    }
}
