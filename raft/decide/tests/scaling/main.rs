//! Random histories of load, with nodes that take their time to start and sometimes fail. In all of them the decisions of
//! [`rscaler_decide::scale`] keep their promises, and they are compared with the documented rules of other autoscalers.
//! rscaler decides at each sample, every ten seconds; the others see one value a minute.
//!
//! `HISTORIES=100000 cargo test --release --package rscaler-decide --test scaling -- --nocapture` runs more histories and prints the comparison.
#![allow(clippy::unwrap_used)]

mod others;
mod traces;

use std::cmp::Reverse;
use std::collections::BinaryHeap;
use std::time::Duration;

use rand::rngs::StdRng;
use rand::{Rng, SeedableRng};
use rscaler_decide::scale;
use rscaler_decide::scale::Situation;
use rscaler_model::{
    Aggregate, MeasureSource, Name, Scaling, ScalingMeasure, ScalingPolicy, ScalingRule, Timestamp,
};

use others::{Aws, Nomad};

/// The time between two samples, in seconds.
const STEP: u32 = 10;
/// How long a history takes, in steps: eight hours.
const STEPS: u32 = 8 * 360;
/// The share of its capacity that each node should use.
const TARGET: f64 = 0.5;
/// Above this share, users notice.
const OVERLOADED: f64 = 0.8;
/// The default of a policy, in seconds.
const WARM_UP: u32 = 120;
const MIN: u32 = 2;
const MAX: u32 = 40;

/// What an autoscaler sees.
#[derive(Clone, Copy, Debug)]
pub struct Seen {
    /// Seconds since the beginning.
    pub now: u32,
    /// Nodes in service.
    pub serving: u32,
    /// Those of them that came less than [`WARM_UP`] ago.
    pub warming: u32,
    /// Nodes on their way into service.
    pub coming: u32,
    /// The average share of its capacity that a node uses. `None` if samples are missing.
    pub used: Option<f64>,
}

/// Something that decides how many nodes a cluster should have.
pub trait Autoscaler {
    /// How many nodes there should be from now on.
    fn decide(&mut self, seen: Seen) -> u32;
}

/// The decisions of this project, with the default times of a policy.
struct Ours {
    policy: ScalingPolicy,
    row: Scaling,
    loads: Vec<Option<rscaler_model::Load>>,
    last_growth: Option<u32>,
}

impl Ours {
    fn new() -> Ours {
        let name = |text| Name::new(text).unwrap();
        let measure = ScalingMeasure {
            source: MeasureSource::Counter { counter: name("cpu"), instance: None },
            aggregate: Aggregate::Avg,
        };
        let policy = ScalingPolicy {
            cluster: name("web"),
            min: MIN,
            max: MAX,
            deploy: name("add"),
            remove: None,
            rules: vec![ScalingRule::Target { measure, value: TARGET }],
            cooldown_out: Duration::from_secs(60),
            cooldown_in: Duration::from_secs(240),
            warm_up: Duration::from_secs(WARM_UP.into()),
            replace_unreachable: None,
            dry_run: false,
            balancers: Vec::new(),
            unhealthy: None,
            unhealthy_for: None,
            busy: None,
            interval: None,
        };
        Ours {
            policy,
            row: Scaling { desired: MIN, ..Scaling::default() },
            loads: Vec::new(),
            last_growth: None,
        }
    }
}

impl Autoscaler for Ours {
    fn decide(&mut self, seen: Seen) -> u32 {
        let now = Timestamp(i64::from(seen.now) * 1000);
        let situation = Situation {
            policy: &self.policy,
            row: &self.row,
            now,
            serving: seen.serving.saturating_sub(seen.warming),
            is_changing: seen.warming > 0,
            removable: seen.serving + seen.coming,
            readings: vec![seen.used],
            sampled: Vec::new(),
            sharing: 0,
        };
        self.loads = scale::observe(&situation, &self.loads, rscaler_model::level::FEATURE_LEVEL);
        let verdict = scale::decide_with(&situation, &self.loads, rscaler_model::level::FEATURE_LEVEL);
        let before = self.row.desired;
        assert!((MIN..=MAX).contains(&verdict.desired), "the bounds hold: {verdict:?}");
        if verdict.desired > before {
            let pause = self.last_growth.map(|last| seen.now - last);
            assert!(pause.is_none_or(|pause| pause >= 60), "it grows once in a cooldown: {pause:?}");
            self.last_growth = Some(seen.now);
            self.row.grown = Some(now);
        }
        if verdict.desired < before {
            assert!(seen.warming == 0 && seen.used.is_some(), "it shrinks only if it sees all: {seen:?}");
            self.row.shrunk = Some(now);
        }
        self.row.desired = verdict.desired;
        (self.row.holding, self.row.low) = (verdict.holding, verdict.low);
        verdict.desired
    }
}

/// The load of a cluster over time, in nodes that it would keep fully busy.
struct Load {
    level: f64,
    waves: Vec<(f64, f64, f64)>,
    /// Begin, length and height of peaks.
    peaks: Vec<(f64, f64, f64)>,
}

impl Load {
    fn new(random: &mut StdRng) -> Load {
        let level = random.random_range(1.0..8.0);
        let wave = |random: &mut StdRng| {
            (
                random.random_range(0.0..level / 2.0),
                random.random_range(1800.0..28_800.0),
                random.random_range(0.0..6.3),
            )
        };
        let peak = |random: &mut StdRng| {
            (
                random.random_range(0.0..28_800.0),
                random.random_range(120.0..5400.0),
                random.random_range(0.0..level),
            )
        };
        Load {
            level,
            waves: (0..random.random_range(0..3)).map(|_| wave(random)).collect(),
            peaks: (0..random.random_range(0..4)).map(|_| peak(random)).collect(),
        }
    }

    fn at(&self, second: u32) -> f64 {
        let second = f64::from(second);
        let wave = |(height, length, phase): &(f64, f64, f64)| {
            height * (second / length * std::f64::consts::TAU + phase).sin()
        };
        // A peak rises and falls within a minute.
        let peak = |(from, length, height): &(f64, f64, f64)| {
            let inside = (second - from).min(from + length - second);
            height * (inside / 60.0).clamp(0.0, 1.0)
        };
        let sum = self.waves.iter().map(wave).sum::<f64>() + self.peaks.iter().map(peak).sum::<f64>();
        (self.level + sum).max(0.05)
    }
}

/// How an autoscaler did.
#[derive(Clone, Copy, Default, Debug)]
struct Score {
    overloaded_seconds: f64,
    node_hours: f64,
    changes: f64,
}

impl std::ops::AddAssign for Score {
    fn add_assign(&mut self, other: Score) {
        self.overloaded_seconds += other.overloaded_seconds;
        self.node_hours += other.node_hours;
        self.changes += other.changes;
    }
}

/// Runs one history. The same seed gives the same load, delays and failures.
fn run(seed: u64, autoscaler: &mut dyn Autoscaler) -> Score {
    let mut random = StdRng::seed_from_u64(seed);
    let load = Load::new(&mut random);
    let start_delay = random.random_range(40..240);
    let mut serving = MIN;
    let mut desired = MIN;
    // When nodes that are being made come into service, or fail.
    let mut coming: BinaryHeap<Reverse<(u32, bool)>> = BinaryHeap::new();
    let mut entered: Vec<u32> = Vec::new();
    let mut score = Score::default();
    for step in 0..STEPS {
        let now = step * STEP;
        while coming.peek().is_some_and(|Reverse((at, _))| *at <= now) {
            let Reverse((_, works)) = coming.pop().unwrap();
            serving += u32::from(works);
            entered.extend(works.then_some(now));
        }
        entered.retain(|at| now < at + WARM_UP);
        let busy = load.at(now);
        // Nobody can use more than there is.
        let used = (busy / f64::from(serving)).min(1.0) + random.random_range(-0.02..0.02);
        let seen = Seen {
            now,
            serving,
            warming: entered.len() as u32,
            coming: coming.len() as u32,
            used: (random.random_range(0..100) > 0).then_some(used.max(0.0)),
        };
        let wanted = autoscaler.decide(seen);
        score.changes += f64::from(wanted != desired);
        desired = wanted;
        let there = serving + coming.len() as u32;
        for _ in there..desired {
            let delay = start_delay + random.random_range(0..30);
            coming.push(Reverse((now + delay, random.random_range(0..30) > 0)));
        }
        // Orders that are not needed any more are withdrawn.
        while serving + coming.len() as u32 > desired && coming.pop().is_some() {}
        serving = serving.min(desired.max(1));
        score.node_hours += f64::from((serving + coming.len() as u32) * STEP) / 3600.0;
        score.overloaded_seconds +=
            if busy / f64::from(serving) > OVERLOADED { f64::from(STEP) } else { 0.0 };
    }
    score
}

#[test]
fn clusters_are_less_overloaded_than_with_the_rules_of_others_at_about_the_same_cost() {
    let histories = std::env::var("HISTORIES").ok().and_then(|text| text.parse().ok()).unwrap_or(300);
    let mut scores = [Score::default(); 3];
    for seed in 0..histories {
        scores[0] += run(seed, &mut Ours::new());
        scores[1] += run(seed, &mut Aws::new(MIN, MAX, TARGET));
        scores[2] += run(seed, &mut Nomad::new(MIN, MAX, TARGET));
    }
    println!("{histories} histories of 8 hours, per history:");
    for (name, score) in ["rscaler", "AWS target tracking", "Nomad Autoscaler"].iter().zip(scores) {
        let each = |sum: f64| sum / histories as f64;
        println!(
            "{name:<20} overloaded {:>7.0} s   node hours {:>6.1}   changes {:>5.1}",
            each(score.overloaded_seconds),
            each(score.node_hours),
            each(score.changes)
        );
    }
    let [ours, aws, nomad] = scores;
    for other in [aws, nomad] {
        assert!(ours.overloaded_seconds < other.overloaded_seconds, "{scores:?}");
        assert!(ours.node_hours < other.node_hours * 1.05, "{scores:?}");
    }
    // AWS changes less often, because it waits 15 minutes before it shrinks.
    assert!(ours.changes < nomad.changes && ours.node_hours < aws.node_hours, "{scores:?}");
}
