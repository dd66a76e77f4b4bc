//! Evaluates functions over rollups, for times whose raw samples have expired.
//!
//! If a window consists of whole rollups, the result is the same as for their samples. If it covers only a part of a rollup, that part is
//! estimated, as if the samples had been evenly spaced and had changed steadily. So a window that is shorter than a rollup gets a value,
//! too.

use std::ops::Range;

use rscaler_labels::is_stale;

use crate::expr::OverTime;
use crate::select::first_after;
use crate::{Rollup, Samples};

/// Rollups may replace raw samples if a window or a step contains at least this many of them.
pub(crate) const PER_WINDOW_MIN: i64 = 5;

/// A rollup has a trend if its maximum minus its minimum is at most this many times the change from its first value to its last.
const TREND_RANGE_MAX: f64 = 2.0;

/// How a function interprets the values of a rollup.
#[derive(Clone, Copy, PartialEq)]
pub(crate) enum Reading {
    Counter,
    Gauge,
    /// The function uses only values that were measured, so none are interpolated.
    Samples,
}

/// Returns how a function interprets rollups, or `None` if it needs every raw sample.
pub(crate) fn reading(function: OverTime) -> Option<Reading> {
    use OverTime as F;
    match function {
        F::Rate | F::Increase | F::Irate => Some(Reading::Counter),
        F::Delta | F::Sum | F::Avg | F::Min | F::Max | F::Count | F::Present => Some(Reading::Gauge),
        F::First | F::Last => Some(Reading::Samples),
        F::Idelta | F::Deriv | F::PredictLinear | F::Changes | F::Resets => None,
        F::Stddev | F::Stdvar | F::Quantile => None,
    }
}

/// How rollups have affected a result.
pub(crate) enum Caveat {
    /// The result of `irate` is only a mean rate.
    MeanRate,
    /// This function has left out a part of its range.
    NeedsSamples(&'static str),
    /// A range vector has left out a part of its range.
    ListsSamples,
}

impl Caveat {
    pub(crate) fn loses_samples(&self) -> bool {
        !matches!(self, Caveat::MeanRate)
    }

    pub(crate) fn in_words(&self) -> String {
        const LEFT_OUT: &str = "needs raw samples, so it leaves out the time of which only rollups are left";
        let effect = match self {
            Caveat::MeanRate => {
                "where only rollups are left, `irate` is the mean rate of its window".to_string()
            }
            Caveat::NeedsSamples(function) => format!("`{function}` {LEFT_OUT}"),
            Caveat::ListsSamples => format!("a list of samples {LEFT_OUT}"),
        };
        format!("{effect}: see `keep_raw`")
    }
}

/// Returns the caveat to show if the function was evaluated over rollups.
pub(crate) fn caveat(function: OverTime) -> Option<Caveat> {
    let name = match function {
        OverTime::Irate => return Some(Caveat::MeanRate),
        OverTime::Idelta => "idelta",
        OverTime::Deriv => "deriv",
        OverTime::PredictLinear => "predict_linear",
        OverTime::Changes => "changes",
        OverTime::Resets => "resets",
        OverTime::Stddev => "stddev_over_time",
        OverTime::Stdvar => "stdvar_over_time",
        OverTime::Quantile => "quantile_over_time",
        _ => return None,
    };
    Some(Caveat::NeedsSamples(name))
}

/// A position in the rollups and samples of a series. Each call must pass a time that is not earlier than that of the previous call.
#[derive(Default)]
pub(crate) struct Cursor {
    rollups: Range<usize>,
    raw: Range<usize>,
}

impl Cursor {
    /// The rollups that begin at `time` or earlier.
    #[inline]
    fn begun<'a>(&mut self, rollups: &'a [Rollup], time: i64) -> &'a [Rollup] {
        self.rollups.end += count_while(&rollups[self.rollups.end..], |rollup| rollup.first_ms <= time);
        &rollups[..self.rollups.end]
    }

    /// The time and the value of the latest sample that is known, if the series had a value at `time`.
    pub(crate) fn latest(&mut self, rollups: &[Rollup], time: i64, lookback_ms: i64) -> Option<(i64, f64)> {
        latest(self.begun(rollups, time).last()?, time, lookback_ms)
    }

    /// Merges the rollups and samples after `start_ms` and up to `end_ms` into one rollup. Also returns how many there are.
    pub(crate) fn summary(
        &mut self,
        samples: &Samples,
        (start_ms, end_ms): (i64, i64),
        reading: Reading,
    ) -> (Option<Rollup>, usize) {
        let Samples { times, values, rollups } = samples;
        let rollups = self.begun(rollups, end_ms);
        self.rollups.start +=
            count_while(&rollups[self.rollups.start..], |rollup| rollup.last_ms <= start_ms);
        self.raw = first_after(times, self.raw.start, start_ms)..first_after(times, self.raw.end, end_ms);
        let mut whole = None;
        let mut add = |part: Rollup| whole = Some(whole.map_or(part, |before| join(before, part)));
        for rollup in &rollups[self.rollups.start..] {
            clip(rollup, start_ms, end_ms, reading).into_iter().for_each(&mut add);
        }
        for at in self.raw.clone().filter(|at| !is_stale(values[*at])) {
            add(Rollup::of_sample(times[at], values[at]));
        }
        (whole, self.rollups.len() + self.raw.len() + 8)
    }
}

#[inline]
fn count_while(rollups: &[Rollup], is_counted: impl Fn(&Rollup) -> bool) -> usize {
    rollups.iter().take_while(|rollup| is_counted(rollup)).count()
}

fn latest(rollup: &Rollup, time: i64, lookback_ms: i64) -> Option<(i64, f64)> {
    if time < rollup.last_ms {
        return Some((rollup.first_ms, rollup.first));
    }
    // If the series has ended, its stale marker is assumed to be at the time when the next sample was due.
    let lasts_ms = if rollup.has_ended { spacing_ms(rollup).clamp(1, lookback_ms) } else { lookback_ms };
    (time - rollup.last_ms < lasts_ms).then_some((rollup.last_ms, rollup.last))
}

fn spacing_ms(rollup: &Rollup) -> i64 {
    (rollup.last_ms - rollup.first_ms) / i64::from(rollup.count - 1).max(1)
}

#[inline]
fn join(one: Rollup, next: Rollup) -> Rollup {
    let between = if next.first < one.last { next.first } else { next.first - one.last };
    Rollup {
        first_ms: one.first_ms,
        first: one.first,
        min: one.min.min(next.min),
        max: one.max.max(next.max),
        sum: one.sum + next.sum,
        count: one.count.saturating_add(next.count),
        increase: one.increase + between + next.increase,
        ..next
    }
}

/// The part of a rollup after `start_ms` and up to `end_ms`, which it must overlap. `None` if no sample was due in that time.
#[inline]
fn clip(rollup: &Rollup, start_ms: i64, end_ms: i64, reading: Reading) -> Option<Rollup> {
    if rollup.is_estimated && reading == Reading::Counter {
        // An estimated rollup of a counter is used as one sample, because only its maximum tells how far the counter has come.
        return (rollup.last_ms <= end_ms).then(|| Rollup::of_sample(rollup.last_ms, rollup.max));
    }
    if rollup.first_ms > start_ms && rollup.last_ms <= end_ms {
        return Some(*rollup);
    }
    let span_ms = rollup.last_ms - rollup.first_ms;
    let gaps = i64::from(rollup.count - 1);
    // The number of the last sample up to a time.
    let number_at = |time: i64| ((time - rollup.first_ms) * gaps).div_euclid(span_ms.max(1));
    let from = if rollup.first_ms > start_ms { 0 } else { number_at(start_ms) + 1 };
    let to = if rollup.last_ms <= end_ms { gaps } else { number_at(end_ms) };
    if from > to {
        return None;
    }
    let share = |number: i64| number as f64 / gaps as f64;
    let time_of =
        |number: i64| (rollup.first_ms + span_ms * number / gaps.max(1)).clamp(start_ms + 1, end_ms);
    let [first, last] = [from, to].map(|number| value_at(rollup, share(number), reading));
    let count = (to - from + 1) as u32;
    let mut part = Rollup { first_ms: time_of(from), last_ms: time_of(to), first, last, count, ..*rollup };
    part.increase *= share(to - from);
    let mut mean = rollup.sum / f64::from(rollup.count);
    let trend = (rollup.last - rollup.first).abs();
    // The extremes are narrowed only if the rollup has a clear trend. Otherwise they may be anywhere in it, and it is better to show a
    // peak for too long than to hide it.
    if reading == Reading::Gauge && trend.is_finite() && rollup.max - rollup.min <= trend * TREND_RANGE_MAX {
        part.min = rollup.min + (first.min(last) - rollup.first.min(rollup.last));
        part.max = rollup.max - (rollup.first.max(rollup.last) - first.max(last));
        mean = (mean + (first + last - rollup.first - rollup.last) / 2.0).max(part.min).min(part.max);
        // If the known values are whole numbers, the extremes are rounded, because a series such as `up` has no fractional values.
        if [rollup.first, rollup.last, rollup.min, rollup.max].iter().all(|value| value.fract() == 0.0) {
            (part.min, part.max) = (part.min.round(), part.max.round());
        }
    }
    part.sum = mean * f64::from(count);
    Some(part)
}

/// The value after this share of the rollup's time.
fn value_at(rollup: &Rollup, share: f64, reading: Reading) -> f64 {
    match reading {
        _ if share >= 1.0 => rollup.last,
        _ if share <= 0.0 => rollup.first,
        Reading::Samples => rollup.first,
        Reading::Gauge if rollup.first == rollup.last => rollup.first,
        Reading::Gauge => rollup.first + (rollup.last - rollup.first) * share,
        Reading::Counter => {
            // If counting back from the last value gives a negative one, this time was before a reset, so it counts forward from the
            // first value.
            let counted_back = rollup.last - rollup.increase * (1.0 - share);
            if counted_back >= 0.0 { counted_back } else { rollup.first + rollup.increase * share }
        }
    }
}
