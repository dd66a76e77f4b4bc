//! Decides whether one series has the samples that a selector needs, so that a result that came from it may end.

use rscaler_labels::is_stale;
use rscaler_model::{Name, SeriesId};
use rscaler_promql::{Need, Samples};
use rscaler_state::State;

use super::{Coverage, Measurement, measurement_of};

/// A series has a gap if this many of its intervals have no sample.
const GAP_INTERVALS: i64 = 3;
/// How long an agent or a peer may keep a sample before it is stored.
const QUEUED_MS_MAX: i64 = 60_000;

/// What the state knows of a series now.
pub(super) struct Facts {
    pub(super) counter: Name,
    interval_ms: i64,
    /// How long after its timestamp a sample or a stale marker may be stored.
    delay_ms: i64,
    /// The time of its last sample or marker.
    last_ms: i64,
    /// Whether it was measured if its samples turn out to be sufficient, and if they don't. Both are read in advance, because the samples are
    /// examined for each result while the state is not locked.
    with_samples: Measurement,
    without_samples: Measurement,
}

impl Facts {
    pub(super) fn of(state: &State, id: SeriesId) -> Option<Facts> {
        let counter = Name::new(&state.series().key(id)?.counter).ok()?;
        let definition = state.counter(&counter)?;
        let interval_ms = definition.interval.as_millis() as i64;
        let delay_ms = interval_ms + definition.timeout.as_millis() as i64 + QUEUED_MS_MAX;
        let last_ms = state.series().latest(id)?.0;
        let with_samples = measurement_of(state, id, Coverage::Sufficient);
        let without_samples = match with_samples {
            Measurement::Current => measurement_of(state, id, Coverage::Insufficient),
            // The target is down, so the samples make no difference.
            Measurement::Ended | Measurement::NotMeasured => with_samples,
        };
        Some(Facts { counter, interval_ms, delay_ms, last_ms, with_samples, without_samples })
    }
}

/// The samples of a series up to the time of an evaluation, which sees those after `start_ms`.
pub(super) struct Window<'a> {
    pub(super) samples: &'a Samples,
    pub(super) start_ms: i64,
    pub(super) end_ms: i64,
    pub(super) lag_ms: i64,
    /// See [`super::recording_rules::TracedInputs::outlasted_ms`].
    pub(super) outlasted_ms: i64,
    pub(super) facts: &'a Facts,
}

impl Window<'_> {
    /// Whether the series may have caused the result at `seen_ms`, and was not measured now.
    pub(super) fn is_unmeasured(&self, need: Need, seen_ms: i64) -> bool {
        let Samples { times, values, .. } = self.samples;
        let sample_times: Vec<i64> =
            times.iter().zip(values).filter(|(_, value)| !is_stale(**value)).map(|(at, _)| *at).collect();
        if self.was_gone_at(seen_ms - self.outlasted_ms, need, &sample_times) {
            return false;
        }
        let lacks_samples = self.ends_with_marker()
            || self.has_just_resumed(seen_ms, &sample_times)
            || self.is_range_incomplete(need, seen_ms, &sample_times);
        let status = if lacks_samples { self.facts.without_samples } else { self.facts.with_samples };
        status == Measurement::NotMeasured
    }

    fn marker_times(&self) -> impl DoubleEndedIterator<Item = i64> {
        let Samples { times, values, .. } = self.samples;
        times.iter().zip(values).filter(|(_, value)| is_stale(**value)).map(|(at, _)| *at)
    }

    fn ends_with_marker(&self) -> bool {
        self.samples.values.last().is_some_and(|value| is_stale(*value))
    }

    /// Whether the selector no longer saw the series when the result was last there. If so, the result did not depend on it.
    fn was_gone_at(&self, seen_ms: i64, need: Need, sample_times: &[i64]) -> bool {
        if need == Need::Latest && self.ends_with_marker() {
            return self.samples.times.last().is_some_and(|ended| *ended < seen_ms - self.facts.delay_ms);
        }
        let last_ms = sample_times.last().copied().unwrap_or(self.facts.last_ms.min(self.end_ms));
        last_ms <= seen_ms - (self.end_ms - self.start_ms)
    }

    /// Whether the series came back after a gap so recently that its samples may not have reached the result yet.
    fn has_just_resumed(&self, seen_ms: i64, sample_times: &[i64]) -> bool {
        let resumed_ms = match self.marker_times().next_back() {
            Some(ended_ms) => sample_times.iter().find(|at| **at > ended_ms),
            None => sample_times.first().filter(|at| **at > seen_ms),
        };
        resumed_ms.is_some_and(|at| self.end_ms - at < self.lag_ms)
    }

    /// Whether the selector's range has fewer samples than its function needs.
    fn is_range_incomplete(&self, need: Need, seen_ms: i64, sample_times: &[i64]) -> bool {
        let inside = &sample_times[sample_times.partition_point(|at| *at <= self.start_ms)..];
        // Tolerate gaps of up to a tenth of the range. Otherwise a long range would never count as complete.
        let tolerated_ms = (self.end_ms - self.start_ms) / 10;
        match (need, inside) {
            (Need::Latest | Need::One(_), _) => inside.is_empty(),
            (Need::Unbroken(_), []) => true,
            (Need::Unbroken(_), _) => {
                // Only a stale marker proves a gap. A series that is pushed only when something happens has no markers.
                let gaps = self.marker_times().filter_map(|ended_ms| self.gap_after(ended_ms, sample_times));
                gaps.filter(|length| *length > 0).sum::<i64>() > tolerated_ms
            }
            (Need::Whole(_), [first, .., last]) => {
                let spacing_ms =
                    sample_times.windows(2).map(|pair| pair[1] - pair[0]).min().unwrap_or_default();
                let gap_ms = (GAP_INTERVALS * spacing_ms.max(self.facts.interval_ms)).max(tolerated_ms);
                let existed_before = sample_times.len() > inside.len() || seen_ms < *first;
                let begins_with_gap =
                    self.samples.rollups.is_empty() && existed_before && first - self.start_ms > gap_ms;
                begins_with_gap || self.end_ms - last > gap_ms
            }
            (Need::Two(_) | Need::Whole(_), _) => inside.len() < 2,
        }
    }

    /// Returns the time from a stale marker, or from the start of the window if that is later, to the next sample.
    /// Returns `None` if no sample follows.
    fn gap_after(&self, ended_ms: i64, sample_times: &[i64]) -> Option<i64> {
        let next_ms = sample_times.get(sample_times.partition_point(|at| *at < ended_ms))?;
        Some(next_ms - ended_ms.max(self.start_ms))
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use rscaler_labels::STALE;

    use super::*;
    use crate::measured::reach_ms;

    /// Times are in seconds, and a negative one is a stale marker. The evaluation is at 1000.
    fn is_unmeasured(
        need: Need,
        times: impl IntoIterator<Item = i64>,
        seen: i64,
        may_be_unmeasured: bool,
    ) -> bool {
        is_unmeasured_with_lag(need, times, (seen, 0), may_be_unmeasured)
    }

    fn is_unmeasured_with_lag(
        need: Need,
        times: impl IntoIterator<Item = i64>,
        (seen, lag_ms): (i64, i64),
        may_be_unmeasured: bool,
    ) -> bool {
        let (times, values): (Vec<_>, _) =
            times.into_iter().map(|at| (at.abs() * 1000, if at < 0 { STALE } else { 1.0 })).unzip();
        let facts = Facts {
            counter: Name::new("c").unwrap(),
            interval_ms: 10_000,
            delay_ms: 70_000,
            last_ms: times[times.len() - 1],
            with_samples: Measurement::Current,
            without_samples: if may_be_unmeasured { Measurement::NotMeasured } else { Measurement::Ended },
        };
        let samples = Samples { times, values, rollups: Vec::new() };
        let window = Window {
            samples: &samples,
            start_ms: 1_000_000 - reach_ms(need),
            end_ms: 1_000_000,
            lag_ms,
            outlasted_ms: 0,
            facts: &facts,
        };
        window.is_unmeasured(need, seen * 1000)
    }

    #[test]
    fn a_current_sample_or_a_complete_reading_lets_a_result_end() {
        assert!(!is_unmeasured(Need::Latest, [980, 990], 985, true));
        assert!(!is_unmeasured(Need::Latest, [980, -990], 985, false));
        assert!(is_unmeasured(Need::Latest, [980, -990], 985, true), "the reading has failed");
        assert!(is_unmeasured(Need::Latest, [940, -950], 985, true), "it has failed by its timeout");
        assert!(is_unmeasured(Need::Latest, [690], 985, true), "the sender is silent");
    }

    #[test]
    fn a_series_that_the_result_has_outlived_does_not_hold_it() {
        assert!(!is_unmeasured(Need::Latest, [500], 985, true));
        assert!(!is_unmeasured(Need::Latest, [890, -900], 985, true));
    }

    #[test]
    fn a_recorded_result_gets_time_to_come_back_after_a_gap() {
        let is_held =
            |times: &[i64], seen| is_unmeasured_with_lag(Need::Latest, times.to_vec(), (seen, 20_000), true);
        assert!(is_held(&[940, -950, 990], 945) && is_held(&[990], 100));
        assert!(!is_held(&[940, -950, 970, 980, 990], 945) && !is_held(&[970, 980, 990], 985));
    }

    #[test]
    fn a_sum_needs_a_range_without_failed_readings() {
        let sum = Need::Unbroken(200_000);
        assert!(is_unmeasured(sum, [810, 820, -830, 900, 910, 990, 1000], 985, true));
        assert!(!is_unmeasured(sum, [700, 710, -720, 810, 820, 990, 1000], 985, true));
        assert!(
            is_unmeasured(sum, [700, 710, -720, 830, 840, 990, 1000], 985, true),
            "a gap is still leaving it"
        );
    }

    #[test]
    fn a_rate_needs_its_whole_range() {
        let rate = Need::Whole(200_000);
        let every_ten = |from: i64, to: i64| (from..=to).step_by(10);
        assert!(!is_unmeasured(rate, every_ten(600, 1000), 985, true));
        assert!(
            !is_unmeasured(rate, every_ten(600, 850).chain(every_ten(950, 1000)), 985, true),
            "it bridges a gap"
        );
        assert!(!is_unmeasured(rate, every_ten(900, 1000), 985, true), "it is new");
        assert!(is_unmeasured(rate, every_ten(600, 900), 985, true), "the samples have stopped");
        assert!(
            is_unmeasured(rate, every_ten(600, 700).chain(every_ten(900, 1000)), 985, true),
            "it begins in a gap"
        );
        assert!(is_unmeasured(rate, every_ten(980, 1000), 300, true), "they have just come back");
    }
}
