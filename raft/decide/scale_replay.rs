//! Finds out what a scaling policy would have done, from stored samples.
//!
//! The load is taken as it was, and spread over the nodes that there would have been: with twice as many nodes, each would have had
//! half of it. A new node takes its share after the policy's `warm_up`, and its samples count after as long again.

use std::collections::VecDeque;

use super::scale::{self, Reason, Situation};
use rscaler_model::{
    Aggregate, Demand, Load, Scaling, ScalingDecision, ScalingPolicy, ScalingRule, Timestamp, level,
};

/// How many decisions are returned at most.
pub const DECISIONS_MAX: usize = 1000;
/// This is subtracted from the load, so that a rounding error does not make a load exactly at its target count as a shortage.
const ROUNDING: f64 = 1e-9;

/// The measurements of a cluster at one time in the past.
#[derive(Clone, PartialEq, Debug)]
pub struct Past {
    /// The time to which the other fields refer.
    pub at: Timestamp,
    /// How many nodes the cluster had.
    pub nodes: u32,
    /// What each rule would have measured.
    pub readings: Vec<Option<f64>>,
    /// The positions of the rules whose schedule was due.
    pub due: Vec<usize>,
}

/// What a policy would have done.
#[derive(Clone, PartialEq, Debug, Default)]
pub struct Replayed {
    /// The decisions, oldest first.
    pub decisions: Vec<ScalingDecision>,
    /// The total running time of the hosts that the policy would have had, in ms.
    pub node_ms: i64,
    /// The total running time of the hosts that the cluster really had, in ms.
    pub real_node_ms: i64,
    /// How many nodes there would have been, for each of the times that were replayed.
    pub nodes: Vec<u32>,
    /// How many nodes the targets wanted.
    pub demand: Demand,
}

/// Replays what was measured, oldest first.
pub fn replay(policy: &ScalingPolicy, past: &[Past]) -> Replayed {
    let mut simulation = Simulation::new(policy.clone());
    let nodes = past.iter().map(|now| simulation.step(now)).collect();
    Replayed { nodes, ..simulation.finish().0 }
}

/// For how long the nodes had more load than a target allows, in ms.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct Shortage {
    /// The duration with the hosts that the policy would have had.
    pub ms: i64,
    /// The duration with the hosts that the cluster really had.
    pub real_ms: i64,
}

/// Simulates a cluster that follows a policy, one past measurement after another.
pub struct Simulation {
    policy: ScalingPolicy,
    row: Scaling,
    loads: Vec<Option<Load>>,
    /// For each new node that is not warm yet, the time at which it takes its share of the load. The newest node is last.
    new: VecDeque<Timestamp>,
    last: Option<Moment>,
    done: Replayed,
    shortage: Shortage,
}

/// The state at the last step, which is assumed to hold until the next step.
struct Moment {
    at: Timestamp,
    real_nodes: u32,
    is_short_in_replay: bool,
    was_really_short: bool,
}

impl Simulation {
    /// Creates a simulation. The cluster starts with the number of hosts that is passed to the first step.
    pub fn new(policy: ScalingPolicy) -> Simulation {
        let (row, loads, new, done, shortage) = Default::default();
        Simulation { policy, row, loads, new, last: None, done, shortage }
    }

    /// Sets the bounds from the schedule rules at these positions.
    pub fn set_bounds(&mut self, rules: &[usize]) {
        scale::set_bounds(&self.policy, &mut self.row, rules);
    }

    /// Advances the simulation to a later time. Returns how many nodes the cluster has from then on.
    pub fn step(&mut self, now: &Past) -> u32 {
        self.count_until(now);
        if !now.due.is_empty() {
            self.set_bounds(&now.due);
        }
        now.due.iter().for_each(|rule| self.apply_schedule(*rule, now.at));
        self.new.retain(|serves| *serves + self.policy.warm_up > now.at);
        let in_service = self.row.desired - self.count_new(|serves| serves > now.at);
        let warm = self.row.desired - u32::try_from(self.new.len()).unwrap_or(u32::MAX);
        let share = f64::from(now.nodes.max(1)) / f64::from(in_service.max(1));
        let readings = self.policy.rules.iter().zip(&now.readings).map(|(rule, reading)| {
            let is_for_each = !matches!(rule.measure()?.aggregate, Aggregate::Sum | Aggregate::Count);
            reading.map(|value| if is_for_each { value * share } else { value })
        });
        let mut situation = Situation {
            policy: &self.policy,
            row: &self.row,
            now: now.at,
            serving: warm,
            is_changing: warm < in_service,
            removable: self.row.desired,
            readings: readings.collect(),
            sampled: Vec::new(),
            sharing: self.count_new(|serves| serves + self.policy.warm_up / 4 <= now.at),
        };
        let loads =
            (0..now.readings.len()).filter_map(|at| scale::load_of(&situation, at, in_service.max(1)));
        let load = loads.fold(0.0, f64::max) - ROUNDING;
        let is_short_in_replay = load > f64::from(in_service);
        let was_really_short = load > f64::from(now.nodes);
        self.last = Some(Moment { at: now.at, real_nodes: now.nodes, is_short_in_replay, was_really_short });
        for (_, cpu) in
            self.policy.rules.iter().zip(&mut situation.readings).filter(|(rule, _)| scale::has_ceiling(rule))
        {
            *cpu = cpu.map(|cpu| cpu.min(100.0));
        }
        self.loads = scale::observe(&situation, &self.loads, level::FEATURE_LEVEL);
        let verdict = scale::decide_with(&situation, &self.loads, level::FEATURE_LEVEL);
        if let Some(decision) = verdict.decision(&situation) {
            if verdict.reason != Some(Reason::Bounds) {
                let changed =
                    if decision.to > decision.from { &mut self.row.grown } else { &mut self.row.shrunk };
                *changed = Some(now.at);
            }
            self.resize(decision);
        }
        verdict.remember(&mut self.row, now.at);
        self.row.desired
    }

    /// Counts the new nodes that meet a condition. The condition gets the time at which a node enters service.
    fn count_new(&self, condition: impl Fn(Timestamp) -> bool) -> u32 {
        let count = self.new.iter().filter(|serves| condition(**serves)).count();
        u32::try_from(count).unwrap_or(u32::MAX)
    }

    /// Returns the results of the simulation. [`Replayed::nodes`] is empty, because each step has already returned its number.
    pub fn finish(self) -> (Replayed, Shortage) {
        (Replayed { demand: self.row.demand, ..self.done }, self.shortage)
    }

    fn count_until(&mut self, now: &Past) {
        let Some(last) = &self.last else {
            self.row.desired = now.nodes;
            return;
        };
        let long = now.at.0 - last.at.0;
        self.done.node_ms += long * i64::from(self.row.desired);
        self.done.real_node_ms += long * i64::from(last.real_nodes);
        self.shortage.ms += long * i64::from(last.is_short_in_replay);
        self.shortage.real_ms += long * i64::from(last.was_really_short);
    }

    fn apply_schedule(&mut self, rule: usize, at: Timestamp) {
        let Some(ScalingRule::Schedule { cron, desired, .. }) = self.policy.rules.get(rule) else { return };
        let (min, max) = scale::bounds(&self.policy, &self.row);
        let from = self.row.desired;
        let to = desired.unwrap_or(self.row.desired).clamp(min, max);
        if from != to {
            let reason = format!("the schedule `{cron}` wants it");
            self.resize(ScalingDecision { at, from, to, reason, inputs: Vec::new(), dry_run: true });
        }
    }

    /// Applies a decision. The newest hosts leave first, because real scaling cancels launches before it removes working
    /// machines.
    fn resize(&mut self, decision: ScalingDecision) {
        let ScalingDecision { at, from, to, .. } = decision;
        self.new.extend((from..to).map(|_| at + self.policy.warm_up));
        self.new.truncate(self.new.len().saturating_sub((to..from).len()));
        self.row.desired = to;
        if self.done.decisions.len() < DECISIONS_MAX {
            self.done.decisions.push(ScalingDecision { dry_run: true, ..decision });
        }
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use rscaler_model::MeasureSource;
    use std::time::Duration;

    use super::*;
    use rscaler_model::{Name, ScalingMeasure};

    const HOUR_MS: i64 = 3_600_000;

    #[test]
    fn the_load_is_spread_over_the_nodes_that_there_would_have_been() {
        let measure = ScalingMeasure {
            source: MeasureSource::Counter { counter: Name::new("load").unwrap(), instance: None },
            aggregate: Aggregate::Avg,
        };
        let policy = ScalingPolicy {
            cluster: Name::new("web").unwrap(),
            min: 1,
            max: 10,
            deploy: Name::new("deploy").unwrap(),
            remove: None,
            rules: vec![ScalingRule::Target { measure, value: 2.0 }],
            cooldown_out: Duration::from_secs(60),
            cooldown_in: Duration::from_secs(300),
            warm_up: Duration::from_secs(60),
            replace_unreachable: None,
            dry_run: true,
            balancers: Vec::new(),
            unhealthy: None,
            unhealthy_for: None,
            busy: None,
            interval: None,
        };
        // Four hosts with a load of 0.9 for an hour, then of 4 for an hour.
        let minute = |minute: i64| Past {
            at: Timestamp(minute * 60_000),
            nodes: 4,
            readings: vec![Some(if minute < 60 { 0.9 } else { 4.0 })],
            due: Vec::new(),
        };
        let past: Vec<Past> = (0..=120).map(minute).collect();
        let replayed = replay(&policy, &past);
        let changes: Vec<_> =
            replayed.decisions.iter().map(|one| (one.at.0 / 60_000, one.from, one.to)).collect();
        assert_eq!(changes, [(5, 4, 2), (61, 2, 6), (62, 6, 8)]);
        assert_eq!(replayed.real_node_ms, 8 * HOUR_MS);
        assert_eq!(replayed.node_ms / 60_000, 5 * 4 + 56 * 2 + 6 + 58 * 8);
        let next_week = replayed.demand.forecast(Timestamp(168 * HOUR_MS), Timestamp(180 * HOUR_MS));
        assert_eq!(next_week.map(|(_, nodes)| nodes).collect::<Vec<_>>(), [2, 8, 8]);
    }
}
