//! Functions of the samples in a window, which slides over a series from step to step.

use std::collections::VecDeque;
use std::ops::Range as Indexes;

use crate::budget::Budget;
use crate::column::{ABSENT, Grid, Series, Sink, is_present};
use crate::eval::Evaluator;
use crate::expr::{OverTime, Range, Scalar};
use crate::math::{Extreme, Fold, Mean, Sum, Variance, quantile, regression};
use crate::rollups::{self, Reading};
use crate::select::first_after;
use crate::{Result, Samples};

impl Evaluator<'_> {
    pub(crate) fn over_time(
        &self,
        function: OverTime,
        range: &Range,
        parameter: Option<&Scalar>,
        grid: Grid,
        sink: Sink,
    ) -> Result<()> {
        let parameters = match parameter {
            Some(share) if function == OverTime::Quantile => Some(self.share(share, grid)?),
            Some(scalar) => Some(self.scalar(scalar, grid)?),
            None => None,
        };
        let ends = self.shifted(grid, range.shift);
        // Under `@`, all steps have the same window.
        let distinct = if ends.step_ms == 0 && parameter.is_none() { 1 } else { grid.len };
        let drops_name = !matches!(function, OverTime::First | OverTime::Last);
        let mut column = self.column(grid, ABSENT)?;
        let mut last_name = String::new();
        let length_ms = self.length_ms(range, ends);
        let rollup_ms = rollups::reading(function).map_or(0, |_| length_ms / rollups::PER_WINDOW_MIN);
        self.range(range, ends, rollup_ms, &mut |labels, samples| {
            let (out, rest) = column.split_at_mut(distinct);
            let windows = Windows { budget: self.budget, samples, ends, length_ms };
            windows.compute(function, parameters.as_deref().unwrap_or_default(), grid, out)?;
            if windows.compute_from_rollups(function, out)? {
                rollups::caveat(function).into_iter().for_each(|caveat| self.warn_of(&caveat));
            }
            rest.fill(out[0]);
            if matches!(function, OverTime::Rate | OverTime::Increase)
                && labels.name() != last_name
                && out.iter().any(|value| is_present(*value))
            {
                labels.name().clone_into(&mut last_name);
                self.expect_counter(&last_name);
            }
            sink(Series { labels, drops_name, values: &mut column })
        })
    }

    fn expect_counter(&self, name: &str) {
        if !name.is_empty() && !["_total", "_sum", "_count", "_bucket"].iter().any(|end| name.ends_with(end))
        {
            let info =
                "PromQL info: metric might not be a counter, name does not end in _total/_sum/_count/_bucket";
            self.infos.add(format!("{info}: {name:?}"));
        }
    }
}

/// The windows of one series. Each includes its end, but not its start.
struct Windows<'a> {
    budget: &'a Budget,
    samples: &'a Samples,
    ends: Grid,
    length_ms: i64,
}

impl Windows<'_> {
    fn compute(&self, function: OverTime, parameters: &[f64], grid: Grid, out: &mut [f64]) -> Result<()> {
        let Samples { times, values, .. } = self.samples;
        match function {
            OverTime::Rate | OverTime::Increase | OverTime::Delta => self.extrapolate(function, out),
            OverTime::Idelta => {
                self.slide(2, out, |_, window| Ok(values[window.end - 1] - values[window.end - 2]))
            }
            OverTime::Irate => self.slide(2, out, |_, window| {
                let before = window.end - 2;
                let last = window.end - 1;
                let increase =
                    if values[last] < values[before] { values[last] } else { values[last] - values[before] };
                Ok(increase / seconds(times[last] - times[before]))
            }),
            OverTime::Deriv => self.scan(2, out, |_, times, values| regression(times, values, times[0]).0),
            OverTime::PredictLinear => self.scan(2, out, |step, times, values| {
                let (slope, now) = regression(times, values, grid.time(step));
                slope * parameters[step] + now
            }),
            OverTime::Changes => {
                self.count(Events::new(values, |old, new| old != new && !(old.is_nan() && new.is_nan())), out)
            }
            OverTime::Resets => self.count(Events::new(values, |old, new| new < old), out),
            OverTime::Sum => self.scan(1, out, |_, _, values| Sum::of(values)),
            OverTime::Avg => self.scan(1, out, |_, _, values| Mean::of(values)),
            OverTime::Stdvar => self.scan(1, out, |_, _, values| Variance::of(values)),
            OverTime::Stddev => self.scan(1, out, |_, _, values| Variance::of(values).sqrt()),
            OverTime::Quantile => {
                self.scan(1, out, |step, _, values| quantile(parameters[step], &mut values.to_vec()))
            }
            OverTime::Min => self.extreme::<false>(out),
            OverTime::Max => self.extreme::<true>(out),
            OverTime::Count => self.slide(1, out, |_, window| Ok(window.len() as f64)),
            OverTime::First => self.slide(1, out, |_, window| Ok(values[window.start])),
            OverTime::Last => self.slide(1, out, |_, window| Ok(values[window.end - 1])),
            OverTime::Present => self.slide(1, out, |_, _| Ok(1.0)),
        }
    }

    /// Recomputes the steps whose windows contain rollups. Returns whether there are such steps.
    fn compute_from_rollups(&self, function: OverTime, out: &mut [f64]) -> Result<bool> {
        let Some(newest) = self.samples.rollups.last() else { return Ok(false) };
        let reading = rollups::reading(function);
        let mut has_any = false;
        let mut cursor = rollups::Cursor::default();
        for (step, out) in out.iter_mut().enumerate() {
            let end_ms = self.ends.time(step);
            let window = (end_ms - self.length_ms, end_ms);
            if window.0 >= newest.last_ms {
                break;
            }
            let (summary, work) = cursor.summary(self.samples, window, reading.unwrap_or(Reading::Gauge));
            self.budget.work(work)?;
            has_any |= summary.is_some();
            // Functions that need raw samples keep the result that they computed from those.
            if reading.is_some() {
                *out =
                    summary.and_then(|summary| self.of_summary(function, &summary, end_ms)).unwrap_or(ABSENT);
            }
        }
        Ok(has_any)
    }

    fn of_summary(&self, function: OverTime, summary: &crate::Rollup, end_ms: i64) -> Option<f64> {
        let extrapolated = |change: f64, divisor: f64| {
            let spacing = (
                summary.first_ms - (end_ms - self.length_ms),
                end_ms - summary.last_ms,
                summary.count as usize - 1,
            );
            let stretch = Stretch::new(spacing, self.length_ms, divisor);
            stretch.apply(change, (function != OverTime::Delta).then_some(summary.first), divisor)
        };
        let has_two = summary.last_ms > summary.first_ms;
        match function {
            OverTime::Rate if has_two => Some(extrapolated(summary.increase, seconds(self.length_ms))),
            OverTime::Increase if has_two => Some(extrapolated(summary.increase, 1.0)),
            OverTime::Delta if has_two => Some(extrapolated(summary.last - summary.first, 1.0)),
            OverTime::Irate if has_two => {
                Some(summary.increase / seconds(summary.last_ms - summary.first_ms))
            }
            OverTime::Sum => Some(summary.sum),
            OverTime::Avg => Some(summary.sum / f64::from(summary.count)),
            OverTime::Min => Some(summary.min),
            OverTime::Max => Some(summary.max),
            OverTime::Count => Some(f64::from(summary.count)),
            OverTime::First => Some(summary.first),
            OverTime::Last => Some(summary.last),
            OverTime::Present => Some(1.0),
            _ => None,
        }
    }

    /// Calls `function` with each step whose window has at least `needed` samples, and with their indexes.
    #[inline]
    fn slide(
        &self,
        needed: usize,
        out: &mut [f64],
        mut function: impl FnMut(usize, Indexes<usize>) -> Result<f64>,
    ) -> Result<()> {
        let mut start = 0;
        let mut end = 0;
        for (step, out) in out.iter_mut().enumerate() {
            let time = self.ends.time(step);
            start = first_after(&self.samples.times, start, time - self.length_ms);
            end = first_after(&self.samples.times, end.max(start), time);
            *out = if end - start >= needed { function(step, start..end)? } else { ABSENT };
        }
        Ok(())
    }

    /// Like `slide`, for functions that read all samples of the window at each step. It counts that work against the budget.
    fn scan(
        &self,
        needed: usize,
        out: &mut [f64],
        function: impl Fn(usize, &[i64], &[f64]) -> f64,
    ) -> Result<()> {
        self.slide(needed, out, |step, window| {
            self.budget.compute(window.len())?;
            Ok(function(step, &self.samples.times[window.clone()], &self.samples.values[window]))
        })
    }

    fn count(&self, mut events: Events, out: &mut [f64]) -> Result<()> {
        self.slide(1, out, |_, window| Ok(events.within(&window).len() as f64))
    }

    fn extreme<const IS_MAX: bool>(&self, out: &mut [f64]) -> Result<()> {
        let values = &self.samples.values;
        // Holds the indexes of the samples that are not beaten by a later sample, so the first one is the window's extreme.
        let mut candidates = VecDeque::new();
        let mut next = 0;
        self.slide(1, out, |_, window| {
            for index in next.max(window.start)..window.end {
                while candidates
                    .pop_back_if(|last| Extreme::<IS_MAX>::beats(values[index], values[*last]))
                    .is_some()
                {}
                candidates.push_back(index);
            }
            next = window.end;
            while candidates.pop_front_if(|first| *first < window.start).is_some() {}
            Ok(candidates.front().map_or(ABSENT, |first| values[*first]))
        })
    }

    /// Computes the change between the first and the last sample, extrapolated to the ends of the window.
    fn extrapolate(&self, function: OverTime, out: &mut [f64]) -> Result<()> {
        let Samples { times, values, .. } = self.samples;
        let is_counter = function != OverTime::Delta;
        let mut resets = Events::new(if is_counter { values } else { &[] }, |old, new| new < old);
        let divisor = if function == OverTime::Rate { seconds(self.length_ms) } else { 1.0 };
        // Cache the extrapolation. With regular samples, the spacing is the same at each step, so this saves all divisions but one.
        let mut known = None::<(_, Stretch)>;
        self.slide(2, out, |step, window| {
            let first = window.start;
            let last = window.end - 1;
            let end_ms = self.ends.time(step);
            let mut change = values[last] - values[first];
            for reset in resets.within(&window) {
                self.budget.work(1)?;
                change += values[reset - 1];
            }
            let spacing = (times[first] - (end_ms - self.length_ms), end_ms - times[last], last - first);
            let stretch = match known {
                Some((same, stretch)) if same == spacing => stretch,
                _ => known.insert((spacing, Stretch::new(spacing, self.length_ms, divisor))).1,
            };
            Ok(stretch.apply(change, is_counter.then_some(values[first]), divisor))
        })
    }
}

/// The seconds that the samples of a window span, and the seconds by which they are extrapolated before and after.
#[derive(Clone, Copy)]
struct Stretch {
    sampled: f64,
    before: f64,
    after: f64,
    full_factor: f64,
}

impl Stretch {
    #[inline]
    fn new((before_ms, after_ms, intervals): (i64, i64, usize), length_ms: i64, divisor: f64) -> Stretch {
        let sampled = seconds(length_ms - before_ms - after_ms);
        let interval = sampled / intervals as f64;
        // A gap in which a sample was due means that the series starts or ends inside the window.
        let reach = |gap: f64| if gap >= interval * 1.1 { interval / 2.0 } else { gap };
        let stretch = Stretch {
            sampled,
            before: reach(seconds(before_ms)),
            after: reach(seconds(after_ms)),
            full_factor: 0.0,
        };
        Stretch { full_factor: stretch.factor(divisor), ..stretch }
    }

    /// Extrapolates a change. If the series is a counter, `counter` is its first value in the window.
    #[inline]
    fn apply(self, change: f64, counter: Option<f64>, divisor: f64) -> f64 {
        if let Some(first) = counter.filter(|first| change > 0.0 && *first >= 0.0) {
            // A counter cannot be negative, so it is not extrapolated back beyond the time at which it would have been zero.
            let since_zero = self.sampled * (first / change);
            if since_zero < self.before {
                return change * Stretch { before: since_zero, ..self }.factor(divisor);
            }
        }
        change * self.full_factor
    }

    #[inline]
    fn factor(self, divisor: f64) -> f64 {
        (self.sampled + self.before + self.after) / self.sampled / divisor
    }
}

/// The indexes of the samples that differ in some way from the one before.
struct Events {
    indexes: Vec<usize>,
    current: Indexes<usize>,
}

impl Events {
    fn new(values: &[f64], is_event: impl Fn(f64, f64) -> bool) -> Events {
        let events = values.windows(2).enumerate().filter(|(_, pair)| is_event(pair[0], pair[1]));
        Events { indexes: events.map(|(before, _)| before + 1).collect(), current: 0..0 }
    }

    /// Returns the events for which both samples are in the window. The window must not move back between calls.
    #[inline]
    fn within(&mut self, window: &Indexes<usize>) -> &[usize] {
        while self.indexes.get(self.current.start).is_some_and(|index| *index <= window.start) {
            self.current.start += 1;
        }
        while self.indexes.get(self.current.end).is_some_and(|index| *index < window.end) {
            self.current.end += 1;
        }
        &self.indexes[self.current.clone()]
    }
}

#[inline]
fn seconds(ms: i64) -> f64 {
    ms as f64 / 1000.0
}
