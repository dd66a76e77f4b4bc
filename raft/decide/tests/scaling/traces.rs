//! rscaler's defaults beside a model of Kubernetes's autoscaler (HPA), on traces with the requests of each minute.
//!
//! The target is 20 requests a minute for each node, with 2 to 100 nodes. A node costs from its order, and serves two minutes later.
//! `TRACES=FILE:FILE` adds traces that have one number on each line.

use std::collections::VecDeque;

use rand::rngs::StdRng;
use rand::{Rng, SeedableRng};
use rscaler_decide::scale_replay::{Past, Simulation};
use rscaler_model::{HostMeasure, MeasureSource, ScalingRule, Timestamp};

use super::{MIN, Ours};

const TARGET: f64 = 20.0;
/// The CPU of a node is at 60 % at the target, and at 100 % with so many requests.
const SATURATING: f64 = TARGET / 0.6;
const MAX: u32 = 100;
/// Both decide every 15 s.
const STEPS_PER_MINUTE: usize = 4;
const BOOT_STEPS: usize = 2 * STEPS_PER_MINUTE;
const WEEK_MINUTES: usize = 7 * 24 * 60;

#[derive(Default, Debug)]
struct Score {
    hours: f64,
    minutes_above: f64,
    minutes_saturated: f64,
    launches: u32,
}

/// `decide` gets the step, the requests, and the nodes that serve and that are wanted. It returns how many are wanted now.
fn score(trace: &[f64], mut decide: impl FnMut(usize, f64, u32, u32) -> u32) -> Score {
    let mut score = Score::default();
    let mut serving = MIN;
    let mut coming = VecDeque::new();
    for step in 0..trace.len() * STEPS_PER_MINUTE {
        while coming.pop_front_if(|serves| *serves <= step).is_some() {
            serving += 1;
        }
        let requests = trace[step / STEPS_PER_MINUTE];
        let there = serving + coming.len() as u32;
        if requests > TARGET * f64::from(serving) {
            score.minutes_above += 1.0 / STEPS_PER_MINUTE as f64;
        }
        if requests >= SATURATING * f64::from(serving) {
            score.minutes_saturated += 1.0 / STEPS_PER_MINUTE as f64;
        }
        let wanted = decide(step, requests, serving, there);
        coming.extend((there..wanted).map(|_| step + BOOT_STEPS));
        coming.truncate(wanted.saturating_sub(serving) as usize);
        serving = serving.min(wanted);
        score.launches += wanted.saturating_sub(there);
        score.hours += f64::from(wanted) / (60 * STEPS_PER_MINUTE) as f64;
    }
    score
}

/// What both autoscalers measure.
#[derive(Clone, Copy, PartialEq, Debug)]
enum Measure {
    Requests,
    /// It can't exceed 100 %.
    Cpu,
}

/// The code of `scale test`.
fn rscaler(trace: &[f64], measured: Measure) -> Score {
    let unit = if measured == Measure::Cpu { 100.0 / SATURATING } else { 1.0 };
    let mut policy = Ours::new().policy;
    policy.max = MAX;
    if let ScalingRule::Target { value, measure } = &mut policy.rules[0] {
        *value = TARGET * unit;
        if measured == Measure::Cpu {
            measure.source = MeasureSource::Host(HostMeasure::Cpu);
        }
    }
    let mut simulation = Simulation::new(policy);
    let score = score(trace, |step, requests, _, _| {
        let at = Timestamp((step * 60_000 / STEPS_PER_MINUTE) as i64);
        simulation.step(&Past {
            at,
            nodes: MIN,
            readings: vec![Some(requests * unit / f64::from(MIN))],
            due: Vec::new(),
        })
    });
    let reported = simulation.finish().1.ms as f64 / 60_000.0;
    assert!(
        (reported - score.minutes_above).abs() <= 1.0,
        "`scale test` reports {reported} minutes: {score:?}"
    );
    score
}

/// The documented defaults: a tolerance of 10 %, up by at most 4 nodes or 100 %, and down to the highest wish of five minutes.
fn hpa(trace: &[f64], measured: Measure) -> Score {
    let mut wishes = VecDeque::new();
    score(trace, |_, requests, serving, desired| {
        let requests =
            if measured == Measure::Cpu { requests.min(SATURATING * f64::from(serving)) } else { requests };
        let is_near = (requests / TARGET / f64::from(serving) - 1.0).abs() <= 0.1;
        let wish = if is_near { desired } else { ((requests / TARGET).ceil() as u32).clamp(MIN, MAX) };
        wishes.push_front(wish);
        wishes.truncate(5 * STEPS_PER_MINUTE);
        if wish > desired {
            wish.min(desired + desired.max(4))
        } else {
            desired.min(*wishes.iter().max().unwrap())
        }
    })
}

/// A week with a daily wave, a drift of so many percent, and the noise of independent requests.
fn generated(mean: f64, drift_percent: f64) -> Vec<f64> {
    let mut random = StdRng::seed_from_u64(1);
    let mut normal = || (0..12).map(|_| random.random::<f64>()).sum::<f64>() - 6.0;
    let mut drift = 0.0;
    let minute = |minute: usize| {
        drift = 0.8 * drift + 0.6 * normal() * drift_percent / 100.0;
        let level =
            mean * (1.0 + 0.55 * (minute as f64 / 1440.0 * std::f64::consts::TAU).sin()) * (1.0 + drift);
        (level + normal() * level.sqrt()).max(0.0)
    };
    (0..WEEK_MINUTES).map(minute).collect()
}

#[test]
fn it_is_above_the_target_a_quarter_less_than_the_hpa_for_at_most_a_twentieth_more_hours() {
    let mut traces = vec![
        ("generated, small".to_string(), generated(70.0, 15.0)),
        ("generated, larger".to_string(), generated(140.0, 8.0)),
    ];
    for path in std::env::var_os("TRACES").iter().flat_map(std::env::split_paths) {
        let text = std::fs::read_to_string(&path).unwrap();
        traces.push((
            path.display().to_string(),
            text.split_whitespace().map(|number| number.parse().unwrap()).collect(),
        ));
    }
    for (name, trace) in traces {
        for measured in [Measure::Requests, Measure::Cpu] {
            let ours = rscaler(&trace, measured);
            let theirs = hpa(&trace, measured);
            let minutes = ours.minutes_above / theirs.minutes_above;
            let hours = ours.hours / theirs.hours;
            println!(
                "{name}, {measured:?}: {minutes:.2} of the HPA's minutes above the target, {hours:.3} of its hours\n  {ours:.0?}\n  {theirs:.0?}"
            );
            assert!(minutes <= 0.75 && hours <= 1.05, "{name}");
        }
    }
}

/// Two days with a load for ten nodes. In every sixth hour it is so many times as high.
fn jumps(factor: f64) -> Vec<f64> {
    let mut random = StdRng::seed_from_u64(1);
    let level = |minute: usize| 9.5 * TARGET * if minute % 360 >= 300 { factor } else { 1.0 };
    (0..2 * 1440).map(|minute| level(minute) * random.random_range(0.95..1.05)).collect()
}

#[test]
fn after_a_jump_its_cpus_are_saturated_for_no_longer_than_those_of_the_hpa() {
    let minutes = [2.0, 2.5, 3.0, 4.0, 5.0, 8.0].map(|factor| {
        let ours = rscaler(&jumps(factor), Measure::Cpu);
        let theirs = hpa(&jumps(factor), Measure::Cpu);
        let minutes = ours.minutes_saturated / theirs.minutes_saturated;
        let hours = ours.hours / theirs.hours;
        println!("a jump to {factor} times: {minutes:.2} of the HPA's saturated minutes, {hours:.3} of its hours\n  {ours:.0?}\n  {theirs:.0?}");
        // Where one round of new nodes is enough for both, rscaler is later by the sample that confirms the jump.
        assert!(minutes <= 1.1, "{factor}");
        (ours.minutes_saturated, theirs.minutes_saturated)
    });
    let ratio =
        minutes.iter().map(|pair| pair.0).sum::<f64>() / minutes.iter().map(|pair| pair.1).sum::<f64>();
    println!("all jumps: {ratio:.2} of the HPA's saturated minutes");
    assert!(ratio <= 1.0);
}
