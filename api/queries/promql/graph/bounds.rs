//! Arithmetic on the bounds of a series, which say what is known about its values during a period.
//!
//! The extremes of two series need not have been at the same time, so `max(a) / min(b)` may never have occurred. But when `a` had its
//! peak, `b` was within its limits. So `max(a) / max(b)` was reached, and that is exact if `b` did not change.

use crate::column::{ABSENT, is_present};
use crate::expr::Operation;
use crate::math::Op;

/// One [`Bounds`] is stored as this many consecutive values of a column.
pub(super) const LANES: usize = 5;

/// The numbers from `low` to `high`.
#[derive(Clone, Copy, PartialEq, Debug)]
pub(super) struct Interval {
    pub low: f64,
    pub high: f64,
}

impl Interval {
    pub(super) const EMPTY: Interval = Interval { low: f64::INFINITY, high: f64::NEG_INFINITY };
    const ALL: Interval = Interval { low: f64::NEG_INFINITY, high: f64::INFINITY };

    pub(super) fn point(value: f64) -> Interval {
        Interval { low: value, high: value }
    }

    /// Returns the smallest interval that contains both intervals. NaN is ignored.
    pub(super) fn hull(self, other: Interval) -> Interval {
        Interval { low: self.low.min(other.low), high: self.high.max(other.high) }
    }

    pub(super) fn greater(self, other: Interval) -> Interval {
        Interval { low: self.low.max(other.low), high: self.high.max(other.high) }
    }

    pub(super) fn lesser(self, other: Interval) -> Interval {
        Interval { low: self.low.min(other.low), high: self.high.min(other.high) }
    }

    pub(super) fn plus(self, other: Interval) -> Interval {
        self.apply(Op::Add, other)
    }

    /// Returns an interval that contains every result of the operator for one number from each interval.
    pub(super) fn apply(self, op: Op, other: Interval) -> Interval {
        let are_points = self.low == self.high && other.low == other.high;
        match op {
            _ if are_points => {}
            Op::Div if other.low <= 0.0 && other.high >= 0.0 => return Interval::ALL,
            Op::Mod | Op::Pow | Op::Atan2 => return Interval::ALL,
            Op::Equal | Op::NotEqual if self.low <= other.high && other.low <= self.high => {
                return Interval { low: 0.0, high: 1.0 };
            }
            _ => {}
        }
        let mut result = Interval::EMPTY;
        for left in [self.low, self.high] {
            for right in [other.low, other.high] {
                let corner = op.of(left, right);
                if corner.is_nan() {
                    return Interval::ALL;
                }
                result = result.hull(Interval::point(corner));
            }
        }
        result
    }
}

/// When a series had a value during a stretch of time.
#[derive(Clone, Copy, PartialEq, Debug)]
pub(super) enum Presence {
    Always,
    /// It had a value for a part of the time. The hash is of the times at which it appeared and disappeared, so series that are read
    /// together have the same hash.
    Partly(u32),
    /// It is not known whether the series had a value at any time.
    Unknown,
}

impl Presence {
    /// Whether this series had a value whenever the other had one.
    pub(super) fn covers(self, other: Presence) -> bool {
        self == Presence::Always || self == other && self != Presence::Unknown
    }

    fn both(self, other: Presence) -> Presence {
        if self.covers(other) {
            other
        } else if other.covers(self) {
            self
        } else {
            Presence::Unknown
        }
    }

    pub(super) fn either(self, other: Presence) -> Presence {
        if self.covers(other) {
            self
        } else if other.covers(self) {
            other
        } else {
            Presence::Unknown
        }
    }
}

/// What is known of a series during a stretch of time.
#[derive(Clone, Copy, PartialEq, Debug)]
pub(super) struct Bounds {
    /// All values of the series were within this interval.
    pub limits: Interval,
    /// The series had a value of at most `reached.low`, and a value of at least `reached.high`.
    pub reached: Interval,
    pub presence: Presence,
}

impl Bounds {
    /// A series that may have had any value, or none.
    pub(super) const UNKNOWN: Bounds =
        Bounds { limits: Interval::ALL, reached: Interval::EMPTY, presence: Presence::Unknown };

    pub(super) fn constant(value: f64) -> Bounds {
        if value.is_nan() {
            return Bounds::UNKNOWN;
        }
        Bounds { limits: Interval::point(value), reached: Interval::point(value), presence: Presence::Always }
    }

    /// Decodes bounds from the values of a column. Returns `None` if the series had no value.
    pub(super) fn read(lanes: &[f64]) -> Option<Bounds> {
        is_present(lanes[0]).then(|| Bounds {
            limits: Interval { low: lanes[0], high: lanes[1] },
            reached: Interval { low: lanes[2], high: lanes[3] },
            presence: match lanes[4] {
                f64::INFINITY => Presence::Always,
                hash @ 0.0.. => Presence::Partly(hash as u32),
                _ => Presence::Unknown,
            },
        })
    }

    pub(super) fn write(bounds: Option<Bounds>, lanes: &mut [f64]) {
        let Some(Bounds { limits, reached, presence }) = bounds else { return lanes.fill(ABSENT) };
        let presence = match presence {
            Presence::Always => f64::INFINITY,
            Presence::Partly(hash) => f64::from(hash),
            Presence::Unknown => -1.0,
        };
        lanes.copy_from_slice(&[limits.low, limits.high, reached.low, reached.high, presence]);
    }

    /// Whether the series is sure to have had a value at some time.
    pub(super) fn has_occurred(self) -> bool {
        self.presence != Presence::Unknown || self.reached != Interval::EMPTY
    }

    /// Returns the bounds of `function` of two series, for the times when both have a value. The minimum and the maximum of each series
    /// are combined with the whole range that the other may have had.
    pub(super) fn combine(self, other: Bounds, function: impl Fn(Interval, Interval) -> Interval) -> Bounds {
        let mut reached = Interval::EMPTY;
        if other.presence.covers(self.presence) {
            reached = self.reached_by(|own| function(own, other.limits));
        }
        if self.presence.covers(other.presence) {
            reached = reached.hull(other.reached_by(|its| function(self.limits, its)));
        }
        Bounds {
            limits: function(self.limits, other.limits),
            reached,
            presence: self.presence.both(other.presence),
        }
    }

    /// Like `combine`, but for an aggregation, in which a series without a value counts as `neutral`.
    pub(super) fn merge(
        self,
        other: Bounds,
        neutral: f64,
        function: fn(Interval, Interval) -> Interval,
    ) -> Bounds {
        let own_limits = self.limits_beside(other, neutral);
        let other_limits = other.limits_beside(self, neutral);
        let by_own = self.reached_by(|own| function(own, other_limits));
        let by_other = other.reached_by(|its| function(own_limits, its));
        Bounds {
            limits: function(own_limits, other_limits),
            reached: by_own.hull(by_other),
            presence: self.presence.either(other.presence),
        }
    }

    /// The result of an operator. `None` if a comparison filters out all values.
    pub(super) fn operate(self, operation: Operation, other: Bounds) -> Option<Bounds> {
        let apply = |own: Interval, other: Interval| {
            if operation.is_mirrored {
                other.apply(operation.op, own)
            } else {
                own.apply(operation.op, other)
            }
        };
        if !operation.is_filter {
            return Some(self.combine(other, apply));
        }
        let passes = apply(self.limits, other.limits);
        if passes.high == 0.0 {
            return None;
        }
        if !other.presence.covers(self.presence) {
            return Some(Bounds { limits: self.limits, ..Bounds::UNKNOWN });
        }
        if passes.low == 1.0 {
            return Some(self);
        }
        let reached =
            self.reached_by(|own| if apply(own, other.limits).low == 1.0 { own } else { Interval::ALL });
        Some(Bounds { reached, presence: Presence::Unknown, ..self })
    }

    /// Returns the range that this series may have contributed to an aggregation while `other` had a value. It includes `neutral` if
    /// this series may have been absent.
    fn limits_beside(self, other: Bounds, neutral: f64) -> Interval {
        if self.presence.covers(other.presence) {
            self.limits
        } else {
            self.limits.hull(Interval::point(neutral))
        }
    }

    /// Returns the values that `function` of the series has certainly reached at the series's minimum and at its maximum.
    fn reached_by(self, function: impl Fn(Interval) -> Interval) -> Interval {
        if !self.has_occurred() {
            return Interval::EMPTY;
        }
        let dip = Interval { low: self.limits.low, high: self.reached.low.min(self.limits.high) };
        let peak = Interval { low: self.reached.high.max(self.limits.low), high: self.limits.high };
        let [at_dip, at_peak] = [dip, peak].map(function);
        // A value within an interval is at most its high end, and at least its low end.
        Interval { low: at_dip.high.min(at_peak.high), high: at_dip.low.max(at_peak.low) }
    }
}
