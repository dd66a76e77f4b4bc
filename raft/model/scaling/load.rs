//! Smooths the load that a target rule measures, by estimating its level, its trend and its noise (Holt's method).
//!
//! A value far from the level is an *outlier*. It moves the estimates only a little, so a spike is soon forgotten. If outliers on one side
//! last, the load has shifted, and the level follows at once. Smoothing alone would be slow then, and would overshoot.
//!
//! The arithmetic is plain IEEE 754 in a fixed order, which gives the same result on every peer.

use std::time::Duration;

use serde::{Deserialize, Serialize};

use crate::{ScalingPolicy, Timestamp, stored};

/// The unit of the times below is the policy's `cooldown_in`, but no more than this.
const UNIT_MAX: Duration = Duration::from_secs(240);
/// The time constants of the three estimates. `raft/decide/tests/scaling` measures what they cost.
const LEVEL_UNITS: f64 = 1.0;
const TREND_UNITS: f64 = 5.0;
const NOISE_UNITS: f64 = 10.0;
/// The expected load includes a safety margin of this many times the noise.
const HEADROOM: f64 = 1.1;
/// Values that are not outliers update the estimates this many times per unit.
const UPDATES_PER_UNIT: u32 = 24;
/// An outlier is further from the level than this multiple of the noise, plus this share of the level.
const OUTLIER_NOISES: f64 = 3.5;
const OUTLIER_SHARE: f64 = 0.1;
/// The replicated clock may be this far behind the time of a sample that has just arrived.
const CLOCK_LAG: Duration = Duration::from_secs(2);

/// A smoothed load. Its unit is the number of hosts that are needed to keep each host at the target.
#[stored(fields = 5)]
#[derive(Clone, Copy, PartialEq, Debug, Serialize, Deserialize)]
pub struct Load {
    at: Timestamp,
    level: f64,
    /// The change of the level per second.
    trend: f64,
    /// The mean distance of the values from the level.
    noise: f64,
    /// Since when all values are outliers, and whether they are above the level.
    outliers: Option<(Timestamp, bool)>,
}

/// A value of a load.
#[derive(Clone, Copy, PartialEq, Debug)]
pub struct LoadReading {
    /// The load, as the number of hosts that are needed to keep each host at the target.
    pub value: f64,
    /// Whether the true value may be higher.
    pub is_partial: bool,
    /// Whether all nodes are at their limit, so that each moment of waiting loses requests.
    pub is_saturated: bool,
    /// When its oldest sample was taken. `None` if each value counts as a new one.
    pub sampled: Option<Timestamp>,
}

impl Load {
    /// Creates an estimate from the first measured value.
    pub fn new(value: f64, now: Timestamp) -> Load {
        Load { at: now, level: value, trend: 0.0, noise: 0.0, outliers: None }
    }

    /// Returns the load, updated with another reading.
    pub fn after(self, reading: LoadReading, now: Timestamp, policy: &ScalingPolicy) -> Load {
        let LoadReading { value, is_partial, is_saturated, sampled } = reading;
        let unit = policy.cooldown_in.min(UNIT_MAX);
        let passed = now.since(self.at);
        if passed >= unit * 2 || now < self.at {
            return self.shifted_to(value, now);
        }
        let seconds = passed.as_secs_f64();
        let expected = self.level + self.trend * seconds;
        let usual = OUTLIER_NOISES * self.noise + OUTLIER_SHARE * self.level.max(1.0);
        let is_above = value > expected;
        let is_outlier = (value - expected).abs() > usual && (is_above || !is_partial);
        if !is_outlier && self.outliers.is_none() && passed < unit / UPDATES_PER_UNIT {
            return self;
        }
        if is_partial && !is_above {
            return Load { at: now, outliers: None, ..self };
        }
        let earlier = self.outliers.filter(|(_, side)| *side == is_above);
        let outliers = is_outlier.then(|| earlier.unwrap_or((now, is_above)));
        let error = (value - expected).max(-usual).min(usual);
        let weight = |units: f64| seconds / (unit.as_secs_f64() * units + seconds);
        let correction = weight(LEVEL_UNITS) * error;
        let smoothed = Load {
            at: now,
            level: (expected + correction).max(0.0),
            trend: self.trend + correction / (unit.as_secs_f64() * TREND_UNITS + seconds),
            noise: self.noise + weight(NOISE_UNITS) * (error.abs() - self.noise),
            outliers,
        };
        let Some((since, _)) = outliers else { return smoothed };
        // Outliers must last for a quarter of the warm-up, unless the nodes are saturated. This wait costs little,
        // because a new node needs the whole warm-up anyway.
        let is_due = now.since(since) >= policy.warm_up / 4 || is_saturated && now > since;
        if !is_due {
            return smoothed;
        }
        // A single high sample is read again until the next one arrives. Detect that case, so that it is not mistaken for a
        // lasting shift.
        let is_single = is_above && sampled.is_some_and(|sampled| sampled <= since + CLOCK_LAG);
        if is_single && now.since(since) < UNIT_MAX && !policy.warm_up.is_zero() {
            Load { at: now, outliers, ..self }
        } else {
            smoothed.shifted_to(value, now)
        }
    }

    /// Returns how many nodes will be needed by the time that new nodes could serve, including a margin for the noise.
    pub fn expected(&self, policy: &ScalingPolicy) -> f64 {
        let ahead = (policy.warm_up * 2).min(policy.cooldown_in.min(UNIT_MAX) * 2);
        self.level + self.trend.max(0.0) * ahead.as_secs_f64() + HEADROOM * self.noise
    }

    /// Whether the last value was far above the level.
    pub fn may_have_risen(&self) -> bool {
        self.outliers.is_some_and(|(_, is_above)| is_above)
    }

    fn shifted_to(self, value: f64, now: Timestamp) -> Load {
        // Scale the noise down at a lower load, because the noise of independent requests is proportional to the square root of their
        // number.
        let noise = self.noise * (value.max(1.0) / self.level.max(1.0)).sqrt().min(1.0);
        Load { noise, ..Load::new(value, now) }
    }
}
