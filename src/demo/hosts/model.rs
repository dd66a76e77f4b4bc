//! Simulates a host's load. Pure: the same host with the same targets always has the same values.

use rand::rngs::StdRng;
use rand::{Rng, SeedableRng};

use super::CORES;
use super::figures::Figures;

/// How quickly the values change, as time constants in seconds. They are shorter than those of a real kernel, because a user
/// who changes the load wants to see the effect soon.
const DEMAND_S: f64 = 3.0;
const LOAD1_S: f64 = 6.0;
const LOAD5_S: f64 = 30.0;
const LOAD15_S: f64 = 90.0;
const MEMORY_S: f64 = 3.5;

/// The size of the noise in the load, as a share of all cores.
const NOISE: f64 = 0.03;
/// How much of the previous second's noise is kept. This makes curves smooth instead of jagged.
const NOISE_KEPT: f64 = 0.85;

/// The number of requests per second that keeps all cores busy.
const REQUESTS_FULL: f64 = 480.0;

/// The share of the requests that fail with [`Version::Bad`].
const BUG_SHARE: f64 = 0.4;

/// The version of the web service that a host runs.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Version {
    Good,
    Bad,
}

/// The state of one host.
#[derive(Debug)]
pub(super) struct Model {
    random: StdRng,
    target: f64,
    demand: f64,
    noise: f64,
    load: [f64; 3],
    memory: f64,
    seconds: u64,
    busy_total: f64,
    idle_total: f64,
    requests_total: f64,
    errors_total: f64,
}

impl Model {
    /// A host that has had the load `target` for a long time. Its name is the seed for the noise.
    pub(super) fn new(name: &str, target: Option<f64>) -> Self {
        let target = target.unwrap_or(0.0);
        let seed = name.bytes().fold(17, |seed: u64, b| seed.wrapping_mul(31).wrapping_add(u64::from(b)));
        Self {
            random: StdRng::seed_from_u64(seed),
            target,
            demand: target,
            noise: 0.0,
            load: [target * f64::from(CORES); 3],
            memory: memory_at(target),
            seconds: 0,
            busy_total: 0.0,
            idle_total: 0.0,
            requests_total: 0.0,
            errors_total: 0.0,
        }
    }

    /// Simulates one second in which the load approaches `target`, or the last known target.
    pub(super) fn step(&mut self, target: Option<f64>, version: Version) -> Figures {
        self.target = target.unwrap_or(self.target);
        self.seconds += 1;
        approach(&mut self.demand, self.target, DEMAND_S);
        self.noise = self.noise * NOISE_KEPT + self.random.random_range(-1.0..=1.0) * (1.0 - NOISE_KEPT);
        // There is less noise at low load, so that an idle host stays idle.
        let busy = (self.demand + 3.0 * NOISE * self.noise * (0.2 + self.demand)).clamp(0.0, 1.0);
        self.busy_total += busy;
        self.idle_total += 1.0 - busy;

        let [load1, load5, load15] = &mut self.load;
        for (load, seconds) in [(load1, LOAD1_S), (load5, LOAD5_S), (load15, LOAD15_S)] {
            approach(load, busy * f64::from(CORES), seconds);
        }
        approach(&mut self.memory, memory_at(busy), MEMORY_S);

        let requests = REQUESTS_FULL * busy * (1.0 + NOISE * self.random.random_range(-1.0..=1.0));
        // The latency behaves as in a queue: it grows slowly at first, and steeply near saturation.
        let latency_ms = 12.0 / (1.05 - busy);
        let overload_share = 0.02 * ((busy - 0.85).max(0.0) / 0.15);
        let errors = requests * if version == Version::Bad { BUG_SHARE } else { overload_share };
        self.requests_total += requests;
        self.errors_total += errors;
        Figures {
            seconds: self.seconds,
            busy,
            busy_total: self.busy_total,
            idle_total: self.idle_total,
            load: self.load,
            memory: self.memory,
            requests,
            latency_ms,
            errors,
            requests_total: self.requests_total,
            errors_total: self.errors_total,
        }
    }
}

/// Moves `value` towards `goal` by one second.
fn approach(value: &mut f64, goal: f64, time_constant_s: f64) {
    *value += (goal - *value) * (1.0 - (-1.0 / time_constant_s).exp());
}

/// The share of memory that is in use at a given load. Near saturation, waiting requests fill it.
fn memory_at(busy: f64) -> f64 {
    (0.33 + 0.85 * busy * busy).min(0.98)
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use proptest::prelude::*;

    use super::*;

    #[test]
    fn the_load_moves_to_its_target_in_half_a_minute() {
        for (from, to) in [(0.1, 0.9), (0.9, 0.1), (0.0, 1.0), (0.5, 0.5)] {
            let mut model = Model::new("web01", Some(from));
            let last = (0..30).map(|_| model.step(Some(to), Version::Good).load[0]).last().unwrap();
            assert!((last - to * 4.0).abs() < 0.3, "{from} to {to}: {last}");
        }
    }

    #[test]
    fn it_moves_smoothly() {
        let mut model = Model::new("web01", Some(0.0));
        let mut before = 0.0;
        for _ in 0..60 {
            let load1 = model.step(Some(1.0), Version::Good).load[0];
            assert!((load1 - before).abs() < 0.6, "{before} to {load1}");
            before = load1;
        }
    }

    #[test]
    fn it_is_alive_and_the_same_every_time() {
        let run = |name| {
            let mut model = Model::new(name, Some(0.5));
            (0..100).map(|_| model.step(None, Version::Good).load[0]).collect::<Vec<_>>()
        };
        assert_eq!(run("web01"), run("web01"));
        assert_ne!(run("web01"), run("web02"));
        assert!(run("web01").windows(2).all(|pair| pair[0] != pair[1]));
    }

    #[test]
    fn an_idle_host_stays_idle() {
        let mut model = Model::new("web01", Some(0.0));
        assert!((0..1_000).all(|_| model.step(None, Version::Good).load[0] < 0.15));
    }

    #[test]
    fn without_a_target_the_last_one_holds() {
        let mut model = Model::new("web01", Some(0.2));
        model.step(Some(0.8), Version::Good);
        let last = (0..60).map(|_| model.step(None, Version::Good).busy).last().unwrap();
        assert!((last - 0.8).abs() < 0.1, "{last}");
    }

    proptest! {
        #[test]
        fn figures_stay_in_their_bounds(targets in prop::collection::vec(prop::option::of(0.0..=1.0), 1..200)) {
            let mut model = Model::new("web01", None);
            for target in targets {
                let figures = model.step(target, Version::Good);
                prop_assert!((0.0..=1.0).contains(&figures.busy));
                prop_assert!(figures.load.iter().all(|load| (0.0..=4.0).contains(load)));
                prop_assert!((0.0..1.0).contains(&figures.memory));
                prop_assert!((0.0..=REQUESTS_FULL * 1.1).contains(&figures.requests));
                prop_assert!((0.0..=241.0).contains(&figures.latency_ms) && figures.errors >= 0.0);
            }
        }
    }
}
