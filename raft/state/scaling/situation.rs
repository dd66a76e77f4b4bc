//! What the decision for a cluster is based on: its nodes, and what the rules measure on them.

use crate::State;
use rscaler_decide::hold;
use rscaler_decide::scale::Situation;
use rscaler_model::{
    Aggregate, MachineStage, Name, Operator, Scaling, ScalingChange, ScalingMeasure, ScalingPolicy,
    ScalingRule, SeriesId, Timestamp, cluster_place, level,
};
use rscaler_series::VALUE_MAX;

impl State {
    /// Whether all peers know the decisions of [`level::SCALING`].
    #[doc(hidden)]
    pub fn scales_carefully(&self) -> bool {
        self.level_in_log() >= level::SCALING
    }

    pub(super) fn situation<'a>(
        &self,
        cluster: &Name,
        policy: &'a ScalingPolicy,
        row: &'a Scaling,
    ) -> Situation<'a> {
        let now = self.globals.clock.wall;
        let size = self.size_of(cluster);
        let warm: Vec<&Name> = self.nodes_of(cluster).filter(|node| self.is_warm(node, policy)).collect();
        let removable = self.machines_of(cluster).filter(|(node, machine)| {
            machine.stage == MachineStage::InService && machine.replace.is_none() && !self.is_protected(node)
        });
        // Such a node takes load from the others already, so their readings are too low for the whole cluster.
        let is_warming = self
            .machines_of(cluster)
            .any(|(node, machine)| machine.stage == MachineStage::InService && !self.is_warm(node, policy));
        let count = |nodes: usize| u32::try_from(nodes).unwrap_or(u32::MAX);
        let is_careful = self.scales_carefully();
        Situation {
            policy,
            row,
            now,
            serving: count(warm.len()),
            is_changing: is_warming || !is_careful && size.coming + size.leaving > 0,
            removable: count(removable.count())
                + if is_careful { row.desired.saturating_sub(size.serving) } else { 0 },
            readings: policy
                .rules
                .iter()
                .map(|rule| self.read_for(cluster, &warm, rule, row.desired))
                .collect(),
        }
    }

    /// Whether the samples of a node count.
    pub(super) fn is_warm(&self, node: &Name, policy: &ScalingPolicy) -> bool {
        self.machine(node).is_none_or(|machine| {
            machine.stage == MachineStage::InService
                && self.globals.clock.wall.since(machine.since) >= policy.warm_up
        })
    }

    /// One value for the cluster: that of its nodes or, if they have none, its own. If fewer than half of the nodes have fresh
    /// samples, there is one only if it asks for more nodes whatever the others would say: overload may be why they are silent.
    fn read_for(&self, cluster: &Name, nodes: &[&Name], rule: &ScalingRule, desired: u32) -> Option<f64> {
        let (measure, is_careful) = (rule.measure()?, self.scales_carefully());
        let values: Vec<f64> = nodes.iter().filter_map(|node| self.value_on(measure, node)).collect();
        if values.is_empty()
            && let Some(own) = self.value_at(measure, &cluster_place(cluster.as_str()))
        {
            return Some(own);
        }
        // The length of a queue may be pushed for one node only. Then the others have no share of it.
        let is_sum = measure.aggregate == Aggregate::Sum;
        let has_series =
            |node: &&&Name| !self.series.of_counter_on(measure.counter.as_str(), node.as_str()).is_empty();
        let expected =
            if is_sum && is_careful { nodes.iter().filter(has_series).count() } else { nodes.len() };
        if !values.is_empty() && values.len() * 2 >= expected {
            let value = fold(&values, measure.aggregate);
            // Silent nodes have their share of the whole, too.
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

    /// The value of a counter on a node, over all its live series there that have fresh samples.
    pub(super) fn value_on(&self, measure: &ScalingMeasure, node: &Name) -> Option<f64> {
        self.value_at(measure, node.as_str())
    }

    fn value_at(&self, measure: &ScalingMeasure, place: &str) -> Option<f64> {
        let now = self.globals.clock.wall;
        let interval = self.counter(&measure.counter)?.interval;
        let is_meant = |id: &SeriesId| match &measure.instance {
            None => true,
            Some(instance) => self
                .series
                .key(*id)
                .is_some_and(|key| key.parts().instance_text().is_some_and(|it| it == *instance)),
        };
        let series = self.series.of_counter_on(measure.counter.as_str(), place);
        let fresh = series.into_iter().filter(is_meant).filter_map(|id| {
            let (at, value) = self.series.live_at(id).and_then(|_| self.series.latest(id))?;
            // A query that divides by zero has measured nothing. Its infinity is stored as the largest value.
            let is_number = value.abs() < VALUE_MAX || !self.scales_carefully();
            (is_number && hold::is_fresh(Timestamp(at), now, interval)).then_some(value)
        });
        let values: Vec<f64> = fresh.collect();
        (!values.is_empty()).then(|| fold(&values, measure.aggregate))
    }

    /// The last value of a counter on a node.
    pub(crate) fn latest_on(&self, counter: &Name, node: &Name) -> Option<f64> {
        let measure = ScalingMeasure { counter: counter.clone(), instance: None, aggregate: Aggregate::Avg };
        self.value_on(&measure, node)
    }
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
fn fold(values: &[f64], aggregate: Aggregate) -> f64 {
    let sum = || values.iter().fold(0.0, |sum, value| sum + value);
    match aggregate {
        Aggregate::Each | Aggregate::Avg => sum() / values.len() as f64,
        Aggregate::Sum => sum(),
        Aggregate::Min => values.iter().copied().fold(f64::INFINITY, f64::min),
        Aggregate::Max => values.iter().copied().fold(f64::NEG_INFINITY, f64::max),
        Aggregate::Count => values.len() as f64,
    }
}
