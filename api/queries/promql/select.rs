//! Gets samples: from the store, or from a subquery.

use rscaler_labels::{Labels, is_stale};

use crate::column::{ABSENT, Grid, OVERHEAD_BYTES, Series, Sink, is_present};
use crate::eval::Evaluator;
use crate::expr::{At, Range, Selector, Shift, Source, Vector};
use crate::{Error, Result, Rollup, Samples, SeriesSet, StorageError, rollups};

/// Limit (Queries): The number of steps of a subquery.
///
/// That is enough for a year in steps of a minute.
const SUBQUERY_STEPS_MAX: i64 = 1_000_000;

/// The memory for one sample: a time, a value, and an index that a function over time may keep.
const BYTES_PER_SAMPLE: usize = 24;

type Reader<'a> = &'a mut dyn FnMut(&Labels, &mut Samples) -> Result<()>;

impl Evaluator<'_> {
    /// Returns the times of the steps after `@` and `offset` are applied.
    pub(crate) fn shifted(&self, grid: Grid, shift: Shift) -> Grid {
        let (start_ms, step_ms) = match shift.at {
            None => (grid.start_ms, grid.step_ms),
            Some(At::Start) => (self.start_ms, 0),
            Some(At::End) => (self.end_ms, 0),
            Some(At::Ms(ms)) => (ms, 0),
        };
        Grid { start_ms: start_ms - shift.offset_ms, step_ms, len: grid.len }
    }

    /// Returns the time up to which a selector or a range must not see samples. There is none if it has `offset` or `@`.
    fn cutoff(&self, grid: Grid, shift: Shift) -> Option<i64> {
        if shift != Shift::default() {
            return None;
        }
        self.budget.options.ranges_after_ms.filter(|cutoff| *cutoff < grid.start_ms)
    }

    /// Returns the length of the windows that end at `ends`, shortened to begin at the cutoff. If the earlier samples were only hidden,
    /// a rate would be too low.
    pub(crate) fn length_ms(&self, range: &Range, ends: Grid) -> i64 {
        self.cutoff(ends, range.shift)
            .map_or(range.length_ms, |cutoff| range.length_ms.min(ends.end_ms() - cutoff))
    }

    /// For each step, calls `pick` with the time and the value of the latest sample, unless that sample is too old or is a stale marker.
    pub(crate) fn latest(
        &self,
        selector: &Selector,
        grid: Grid,
        pick: impl Fn(i64, f64) -> f64,
        drops_name: bool,
        sink: Sink,
    ) -> Result<()> {
        let grid = self.shifted(grid, selector.shift);
        let lookback_ms = self.budget.options.lookback_ms;
        let mut column = self.column(grid, ABSENT)?;
        let from_ms = grid.start_ms - lookback_ms + 1;
        // Apply the cutoff within a subquery, because its steps would otherwise carry an older sample into its range.
        let cutoff = if grid.start_ms < self.start_ms { self.cutoff(grid, selector.shift) } else { None };
        self.stored(
            |series_max| self.storage.select_latest(&selector.matchers, from_ms, grid.end_ms(), series_max),
            grid.step_ms / rollups::PER_WINDOW_MIN,
            &mut |labels, samples, longer_ms| {
                let lookback_ms = lookback_ms + longer_ms;
                if let Some(cutoff) = cutoff {
                    let hidden = first_after(&samples.times, 0, cutoff);
                    samples.values[..hidden].fill(ABSENT);
                }
                let mut end = 0;
                let mut cursor = rollups::Cursor::default();
                for (step, out) in column.iter_mut().enumerate() {
                    let time = grid.time(step);
                    end = first_after(&samples.times, end, time);
                    let latest = match end.checked_sub(1) {
                        Some(last) if samples.times[last] <= time - lookback_ms => None,
                        Some(last) => Some((samples.times[last], samples.values[last])),
                        None => cursor.latest(&samples.rollups, time, lookback_ms),
                    };
                    *out = latest
                        .filter(|(_, value)| is_present(*value))
                        .map_or(ABSENT, |(at, value)| pick(at, value));
                }
                sink(Series { labels, drops_name, values: &mut column })
            },
        )
    }

    /// The samples of each series in all windows that end at `ends`, without stale markers. No series is empty. Rollups of
    /// up to `rollup_ms` may stand in for samples.
    pub(crate) fn range(&self, range: &Range, ends: Grid, rollup_ms: i64, reader: Reader) -> Result<()> {
        let cutoff = self.cutoff(ends, range.shift).unwrap_or(i64::MIN);
        let from_ms = (ends.start_ms - range.length_ms).max(cutoff) + 1;
        let to_ms = ends.end_ms();
        match &range.source {
            Source::Stored(matchers) => {
                let select = |series_max| self.storage.select(matchers, from_ms, to_ms, series_max);
                self.stored(select, rollup_ms, &mut |labels, samples, _| {
                    // This uses `fold` and not `any`, because the compiler can vectorise a search that has no early exit.
                    if samples.values.iter().fold(false, |found, value| found | is_stale(*value)) {
                        let mut values = samples.values.iter();
                        samples.times.retain(|_| values.next().is_some_and(|value| !is_stale(*value)));
                        samples.values.retain(|value| !is_stale(*value));
                    }
                    if samples.times.is_empty() && samples.rollups.is_empty() {
                        Ok(())
                    } else {
                        reader(labels, samples)
                    }
                })
            }
            Source::Subquery { vector, step_ms } => self.subquery(
                vector,
                from_ms,
                to_ms,
                step_ms.unwrap_or(self.budget.options.subquery_step_ms),
                reader,
            ),
        }
    }

    /// Selects series from the store and reads them one by one within the budget. `reader` gets the labels, the samples and the
    /// additional lookback of each series.
    pub(crate) fn stored<'s>(
        &self,
        select: impl FnOnce(usize) -> std::result::Result<Box<dyn SeriesSet + 's>, StorageError>,
        rollup_ms: i64,
        reader: &mut dyn FnMut(&Labels, &mut Samples, i64) -> Result<()>,
    ) -> Result<()> {
        let series_max = self.budget.options.series_max;
        self.budget.check()?;
        let mut set = select(series_max).map_err(|error| query_error(error, series_max))?;
        set.accept_rollups(rollup_ms);
        let _labels = self
            .budget
            .hold(set.labels().iter().map(|labels| labels.packed().len() + OVERHEAD_BYTES).sum())?;
        let mut samples = Samples::default();
        let mut held = self.budget.nothing();
        for index in 0..set.labels().len() {
            set.read(index, &mut samples).map_err(|error| query_error(error, series_max))?;
            let count = samples.times.len() + samples.rollups.len();
            self.budget.read(count)?;
            held.grow_to(
                samples.times.len() * BYTES_PER_SAMPLE + samples.rollups.len() * size_of::<Rollup>(),
            )?;
            if count > 0 {
                if let Some(survey) = self.survey {
                    survey.note(&samples);
                }
                reader(&set.labels()[index], &mut samples, set.longer_lookback_ms(index))?;
            }
        }
        Ok(())
    }

    /// Evaluates a subquery. Its steps are the multiples of `step_ms`, regardless of the times of the outer query.
    fn subquery(
        &self,
        vector: &Vector,
        from_ms: i64,
        to_ms: i64,
        step_ms: i64,
        reader: Reader,
    ) -> Result<()> {
        let first = (from_ms - 1).div_euclid(step_ms) + 1;
        let len = to_ms.div_euclid(step_ms) - first + 1;
        if len > SUBQUERY_STEPS_MAX {
            return Err(Error::Limit(format!(
                "a subquery has {len} steps, and at most {SUBQUERY_STEPS_MAX} are allowed; take a longer step, as in [30d:5m]"
            )));
        } else if len < 1 {
            return Ok(());
        }
        let grid = Grid { start_ms: first * step_ms, step_ms, len: len as usize };
        let mut table = self.table(vector, grid)?;
        let mut samples = Samples::default();
        let _held = self.budget.hold(grid.len * BYTES_PER_SAMPLE)?;
        for (labels, column) in table.drain() {
            self.budget.work(grid.len)?;
            grid.samples(&column, &mut samples);
            reader(&labels, &mut samples)?;
        }
        Ok(())
    }
}

/// The index of the first time after `time`, which is known to be `from` or later.
#[inline]
pub(crate) fn first_after(times: &[i64], mut from: usize, time: i64) -> usize {
    while times.get(from + 8).is_some_and(|sample_time| *sample_time <= time) {
        from += 9;
    }
    while times.get(from).is_some_and(|sample_time| *sample_time <= time) {
        from += 1;
    }
    from
}

fn query_error(error: StorageError, series_max: usize) -> Error {
    match error {
        StorageError::TooManySeries => {
            Error::Limit(format!("a selector matches more than {series_max} series; narrow it by labels"))
        }
        StorageError::Failed(why) => Error::Storage(why),
    }
}
