//! Measures the sample interval of series. It has to be measured from the samples, because no counter knows how often an agent sends.

use std::cell::Cell;
use std::collections::HashSet;

use rscaler_labels::{Labels, Matcher, NAME, is_stale};

use super::rate_window_ms;
use crate::{Input, Options, Samples, Storage};

/// The interval that is assumed for series whose interval cannot be measured.
pub(super) const USUAL_INTERVAL_MS: i64 = 15_000;
/// The widths of rollups.
pub(super) const FIVE_MINUTES_MS: i64 = 300_000;
const HOUR_MS: i64 = 3_600_000;

/// The interval is first measured in this much time before the end of the range, which is enough for most series.
const RECENT_MS: i64 = 20 * 60_000;
/// The remaining series are read from this long before the start of the range, which is enough for hourly samples.
const EARLIER_MS: i64 = 3 * HOUR_MS;
/// The interval is the median of at most this many gaps, so that an outage or a late sample does not count.
const GAPS_MAX: usize = 9;

/// Series with the same values of these labels are read together, so only one of them has to be measured.
const TARGET_LABELS: [&str; 5] = [NAME, "job", "instance", "node", "jvm"];

/// Reads the samples of a time range to measure their interval.
pub(super) struct Probe<'a> {
    pub storage: &'a dyn Storage,
    pub options: &'a Options,
    pub start_ms: i64,
    pub end_ms: i64,
}

impl Probe<'_> {
    /// The longest interval among the series of these selectors, in whole seconds.
    pub(super) fn slowest_ms(&self, inputs: &[Input]) -> i64 {
        let mut slowest = None;
        for (index, input) in inputs.iter().enumerate() {
            if !inputs[..index].iter().any(|earlier| is_same(&earlier.matchers, &input.matchers)) {
                slowest = slowest.max(self.slowest_of(input));
            }
        }
        slowest.map_or(USUAL_INTERVAL_MS, rounded)
    }

    fn slowest_of(&self, input: &Input) -> Option<i64> {
        let start_ms = input.at_ms.unwrap_or(self.start_ms) - input.offset_ms;
        let end_ms = input.at_ms.unwrap_or(self.end_ms) - input.offset_ms;
        // Don't ask for raw samples that have expired, because that would add a warning to the answer.
        let oldest_ms = self.storage.raw_since_ms().min(start_ms);
        let mut measured = HashSet::new();
        let mut slowest = None;
        let mut samples = Samples::default();
        for (from_ms, gaps_min) in [(end_ms - RECENT_MS, 2), (start_ms - EARLIER_MS, 1)] {
            let from_ms = from_ms.max(oldest_ms);
            // An error of the store is ignored here, because the query itself will report it.
            let selected =
                self.storage.select_latest(&input.matchers, from_ms, end_ms, self.options.series_max);
            let Ok(mut set) = selected else { break };
            set.accept_rollups(FIVE_MINUTES_MS);
            for index in 0..set.labels().len() {
                let target = target_of(&set.labels()[index]);
                if measured.contains(&target)
                    || self.options.is_over()
                    || set.read(index, &mut samples).is_err()
                {
                    continue;
                }
                let Some(interval_ms) = interval_ms(&samples, gaps_min) else { continue };
                let last_ms = samples.times.last().or(samples.rollups.last().map(|rollup| &rollup.last_ms));
                // Ignore a series that ended before the first window, so that it does not widen the windows for the other series.
                if last_ms.is_some_and(|last_ms| last_ms + rate_window_ms(0, interval_ms) >= start_ms) {
                    slowest = slowest.max(Some(interval_ms));
                    measured.insert(target);
                }
            }
        }
        slowest
    }
}

/// Statistics about the series that an evaluation has read.
#[derive(Default)]
pub(crate) struct Survey {
    pub(super) series: Cell<u64>,
    /// The shortest interval of a series.
    pub(super) fastest_ms: Cell<Option<i64>>,
    /// The width of the widest rollups whose samples differ, or 0.
    pub(super) rollup_ms: Cell<i64>,
}

impl Survey {
    pub(crate) fn note(&self, samples: &Samples) {
        self.series.set(self.series.get() + 1);
        let intervals = [self.fastest_ms.get(), interval_ms(samples, 1).map(rounded)];
        self.fastest_ms.set(intervals.into_iter().flatten().min());
        let varying = samples.rollups.iter().filter(|rollup| rollup.min < rollup.max);
        if let Some(span_ms) = varying.map(|rollup| rollup.last_ms - rollup.first_ms).max() {
            let width_ms = if span_ms < FIVE_MINUTES_MS { FIVE_MINUTES_MS } else { HOUR_MS };
            self.rollup_ms.set(self.rollup_ms.get().max(width_ms));
        }
    }

    /// Returns the duration below which an evaluation with this step may miss a peak, or `None` if it saw every sample.
    pub(super) fn resolution_ms(&self, step_ms: i64) -> Option<i64> {
        let skips_samples = self.fastest_ms.get().is_some_and(|fastest_ms| step_ms > fastest_ms);
        let resolution_ms = self.rollup_ms.get().max(if skips_samples { step_ms } else { 0 });
        (resolution_ms > 0).then_some(resolution_ms)
    }
}

/// The median of the last gaps between samples, if there are enough.
fn interval_ms(samples: &Samples, gaps_min: usize) -> Option<i64> {
    let raw = (1..samples.times.len()).rev().filter_map(|index| {
        let has_ended = is_stale(samples.values[index - 1]) || is_stale(samples.values[index]);
        (!has_ended).then(|| samples.times[index] - samples.times[index - 1])
    });
    let rolled_up = samples.rollups.iter().enumerate().rev().filter_map(|(index, rollup)| {
        if rollup.count > 1 {
            return Some((rollup.last_ms - rollup.first_ms) / i64::from(rollup.count - 1));
        }
        let before = samples.rollups[..index].last()?;
        (!before.has_ended).then_some(rollup.first_ms - before.last_ms)
    });
    let mut gaps: Vec<_> = raw.chain(rolled_up).take(GAPS_MAX).collect();
    if gaps.len() < gaps_min {
        return None;
    }
    gaps.sort_unstable();
    Some(gaps[(gaps.len() - 1) / 2])
}

/// Rounds an interval, so that jitter in the sample times does not change a window with each refresh.
fn rounded(interval_ms: i64) -> i64 {
    let unit_ms = match interval_ms {
        ..12_500 => 1000,
        12_500..150_000 => 5000,
        _ => 60_000,
    };
    ((interval_ms + unit_ms / 2) / unit_ms).max(1) * unit_ms
}

fn target_of(labels: &Labels) -> Labels {
    labels.filter(|name| TARGET_LABELS.contains(&name))
}

fn is_same(some: &[Matcher], others: &[Matcher]) -> bool {
    let parts = some.iter().map(|matcher| (matcher.name(), matcher.op(), matcher.value()));
    parts.eq(others.iter().map(|matcher| (matcher.name(), matcher.op(), matcher.value())))
}
