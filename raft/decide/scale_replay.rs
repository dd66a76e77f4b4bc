//! Finds out what a scaling policy would have done, from stored samples.
//!
//! The load is taken as it was, and spread over the nodes that there would have been: with twice as many nodes, each would have had
//! half of it. A new node takes its share after the policy's `warm_up`.

use std::collections::VecDeque;

use super::scale::{self, Reason, Situation};
use rscaler_model::{Aggregate, Demand, Scaling, ScalingDecision, ScalingPolicy, ScalingRule, Timestamp};

/// How many decisions are returned at most.
pub const DECISIONS_MAX: usize = 1000;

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
    /// How long its nodes would have run altogether, in ms.
    pub node_ms: i64,
    /// How long the nodes that there were have run altogether, in ms.
    pub real_node_ms: i64,
    /// How many nodes there would have been, for each of the times that were replayed.
    pub nodes: Vec<u32>,
    /// How many nodes the targets wanted.
    pub demand: Demand,
}

/// Replays what was measured, oldest first.
pub fn replay(policy: &ScalingPolicy, past: &[Past]) -> Replayed {
    let mut done = Replayed::default();
    let Some(first) = past.first() else { return done };
    let mut row = Scaling { desired: first.nodes, ..Scaling::default() };
    // When each new node takes its share.
    let mut coming: VecDeque<Timestamp> = VecDeque::new();
    for (position, now) in past.iter().enumerate() {
        let long = past.get(position + 1).map_or(0, |next| next.at.0 - now.at.0);
        for rule in &now.due {
            if let Some(ScalingRule::Schedule { cron, min, max, desired, .. }) = policy.rules.get(*rule) {
                (row.min, row.max) = (min.or(row.min), max.or(row.max));
                let (min, max) = scale::bounds(policy, &row);
                let (from, to) = (row.desired, desired.unwrap_or(row.desired).clamp(min, max));
                if from != to && done.decisions.len() < DECISIONS_MAX {
                    let reason = format!("the schedule `{cron}` wants it");
                    done.decisions.push(ScalingDecision {
                        at: now.at,
                        from,
                        to,
                        reason,
                        inputs: Vec::new(),
                        dry_run: true,
                    });
                }
                coming.extend((from..to).map(|_| now.at + policy.warm_up));
                row.desired = to;
            }
        }
        coming.retain(|ready| *ready > now.at);
        let serving = row.desired.saturating_sub(u32::try_from(coming.len()).unwrap_or(u32::MAX)).max(1);
        let share = f64::from(now.nodes) / f64::from(serving);
        let readings = policy.rules.iter().zip(&now.readings).map(|(rule, reading)| {
            let is_for_each = !matches!(rule.measure()?.aggregate, Aggregate::Sum | Aggregate::Count);
            reading.map(|value| if is_for_each { value * share } else { value })
        });
        let situation = Situation {
            policy,
            row: &row,
            now: now.at,
            serving,
            is_changing: !coming.is_empty(),
            removable: row.desired,
            readings: readings.collect(),
        };
        let verdict = scale::decide(&situation);
        if let Some(reason) = verdict.reason {
            let (from, to) = (row.desired, verdict.desired);
            if done.decisions.len() < DECISIONS_MAX {
                done.decisions.extend(
                    verdict.decision(&situation).map(|made| ScalingDecision { dry_run: true, ..made }),
                );
            }
            if reason != Reason::Bounds {
                let changed = if to > from { &mut row.grown } else { &mut row.shrunk };
                *changed = Some(now.at);
            }
            coming.extend((from..to).map(|_| now.at + policy.warm_up));
            row.desired = to;
        }
        verdict.remember(&mut row, now.at);
        done.nodes.push(row.desired);
        done.node_ms += long * i64::from(row.desired);
        done.real_node_ms += long * i64::from(now.nodes);
    }
    Replayed { demand: row.demand, ..done }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use std::time::Duration;

    use super::*;
    use rscaler_model::{Name, ScalingMeasure};

    const HOUR_MS: i64 = 3_600_000;

    #[test]
    fn the_load_is_spread_over_the_nodes_that_there_would_have_been() {
        let measure =
            ScalingMeasure { counter: Name::new("load").unwrap(), instance: None, aggregate: Aggregate::Avg };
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
        assert_eq!(changes, [(5, 4, 2), (60, 2, 6), (61, 6, 8)]);
        assert_eq!(replayed.real_node_ms, 8 * HOUR_MS);
        assert_eq!(replayed.node_ms / 60_000, 5 * 4 + 55 * 2 + 6 + 59 * 8);
        let next_week = replayed.demand.forecast(Timestamp(168 * HOUR_MS), Timestamp(180 * HOUR_MS));
        assert_eq!(next_week.map(|(_, nodes)| nodes).collect::<Vec<_>>(), [2, 8, 8]);
    }
}
