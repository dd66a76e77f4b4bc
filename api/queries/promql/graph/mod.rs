//! Evaluates a query for a graph: with points at round times, windows that fit the series, and the extremes between the points.
//!
//! `intervals` measures how often samples come, and `variables` uses that to fill in the windows. `extremes` then searches between the
//! points.

pub(crate) mod bounded;
mod bounds;
mod extremes;
#[cfg(test)]
mod graph_test;
pub(crate) mod intervals;
mod lines;
mod variables;

use std::time::Instant;

use self::extremes::Search;
use self::intervals::{Probe, Survey, USUAL_INTERVAL_MS};
use self::lines::Lines;
use self::variables::Template;
use crate::budget::Budget;
use crate::column::Grid;
use crate::eval::Evaluator;
use crate::query::{STEPS_MAX, check_times, matrix};
use crate::{Answer, Options, Result, Storage, bad};

/// All series together may have at most this many points. Their extremes then need 64 MB.
const POINTS_MAX: usize = 4_000_000;

/// What a graph shows. Times are in ms since the Unix epoch.
#[derive(Clone, Copy, Debug)]
pub struct GraphQuery<'a> {
    /// PromQL, which may have `$__rate_interval`, `$__interval` and `$__interval_ms`.
    pub text: &'a str,
    /// The start of the graph. If it equals `end_ms`, the answer is that of an instant query.
    pub start_ms: i64,
    /// The time of the last point.
    pub end_ms: i64,
    /// The shortest time between two points. If the sample interval is longer, the step is raised to it, but to at most 15 s.
    pub step_ms: i64,
    /// A graph over a time range has at most this many series. Further series are left out.
    pub series_max: usize,
    /// Whether to look for the extremes between the points.
    pub has_extremes: bool,
}

/// The result of a [`GraphQuery`].
#[derive(Clone, PartialEq, Debug)]
pub struct Graph {
    /// The points of each series. A series has no points if it had values only between them.
    pub answer: Answer,
    /// For each series of the answer, the steps in which it had other values than that of its point.
    pub extremes: Vec<Vec<Extremes>>,
    /// Whether there were more series than the answer has.
    pub is_truncated: bool,
    /// The time between two points.
    pub step_ms: i64,
    /// The value that was used for `$__rate_interval`, if the query has that variable.
    pub window_ms: Option<i64>,
    /// The longest sample interval among the series, which the window had to fit.
    pub interval_ms: i64,
    /// This is set if the extremes may not be exact. A peak or a dip that is shorter than this may have been more extreme than reported.
    pub resolution_ms: Option<i64>,
}

/// The values that a series is known to have reached after one point and up to the next.
#[derive(Clone, Copy, PartialEq, Debug)]
pub struct Extremes {
    /// The time of the later point.
    pub time_ms: i64,
    /// The series was this low, or lower.
    pub min: f64,
    /// The series was this high, or higher.
    pub max: f64,
}

impl GraphQuery<'_> {
    /// Evaluates the query. Extremes that exceed a limit only make [`Graph::resolution_ms`] coarser.
    ///
    /// # Errors
    /// As for [`crate::Query::range`].
    pub fn evaluate(&self, storage: &dyn Storage, options: &Options) -> Result<Graph> {
        check_times(self.start_ms, self.end_ms)?;
        if self.step_ms < 1 || (self.end_ms - self.start_ms) / self.step_ms > STEPS_MAX {
            return bad("the step must be positive, and a series can have at most 11,000 points");
        }
        let template = Template::new(self.text);
        let probe = Probe { storage, options, start_ms: self.start_ms, end_ms: self.end_ms };
        let interval_ms = probe.slowest_ms(&template.windowed()?);
        if self.start_ms == self.end_ms {
            // The step is capped for this window, so that a single value does not become the mean of hours when the user zooms out.
            let window_ms = rate_window_ms(self.step_ms.min(USUAL_INTERVAL_MS), interval_ms);
            let answer = template.query(self.step_ms, window_ms)?.instant(storage, self.end_ms, options)?;
            return Ok(Graph {
                answer,
                extremes: Vec::new(),
                is_truncated: false,
                step_ms: self.step_ms,
                window_ms: template.has_rate_window().then_some(window_ms),
                interval_ms,
                resolution_ms: None,
            });
        }
        let mut step_ms = self.step_ms;
        if step_ms < USUAL_INTERVAL_MS {
            // The step grows to the sample interval, because more points than samples would be drawn as a staircase.
            step_ms = step_ms.max(probe.slowest_ms(&template.inputs()?).min(USUAL_INTERVAL_MS));
        }
        GraphQuery { step_ms, ..*self }.range(&template, interval_ms, storage, options)
    }

    fn range(
        &self,
        template: &Template,
        interval_ms: i64,
        storage: &dyn Storage,
        options: &Options,
    ) -> Result<Graph> {
        let began = Instant::now();
        let window_ms = rate_window_ms(self.step_ms, interval_ms);
        let query = template.query(self.step_ms, window_ms)?;
        let grids = self.grids();
        let times: Vec<_> = grids.iter().flat_map(|grid| (0..grid.len).map(|step| grid.time(step))).collect();
        let series_max = self.series_max.min(POINTS_MAX / times.len());
        let mut lines = Lines::new(times, series_max);
        let budget = Budget::new(options);
        let survey = Survey::default();
        let evaluator = Evaluator {
            survey: Some(&survey),
            ..Evaluator::new(storage, &budget, self.start_ms, self.end_ms)
        };
        let mut series_read = 0;
        for grid in grids {
            lines.add_points(matrix(&evaluator, &query.expr, grid)?);
            series_read = series_read.max(survey.series.take());
        }
        let mut resolution_ms = None;
        if self.has_extremes {
            let search = Search {
                graph: self,
                template,
                interval_ms,
                storage,
                options: extremes::options_after(began, options),
                survey: &survey,
                series_read,
                samples_read: budget.samples_read(),
                work_per_step: budget.values_computed().div_ceil(lines.points() as u64),
            };
            resolution_ms = search.run(&query, &mut lines);
        }
        let is_truncated = lines.is_truncated;
        let (value, extremes) = lines.finish();
        Ok(Graph {
            answer: evaluator.answer(value),
            extremes,
            is_truncated,
            step_ms: self.step_ms,
            window_ms: template.has_rate_window().then_some(window_ms),
            interval_ms,
            resolution_ms,
        })
    }

    /// Returns the time to which the steps are aligned. Long steps are aligned to round times, so that a refresh does not change the
    /// line.
    fn origin_ms(&self) -> i64 {
        if self.step_ms > USUAL_INTERVAL_MS { 0 } else { self.end_ms }
    }

    /// Returns the grid of the steps, and a second grid for the end time if that is not one of the steps.
    fn grids(&self) -> Vec<Grid> {
        let steps = grid_within(self.start_ms, self.end_ms, self.step_ms, self.origin_ms());
        let mut grids = Vec::from_iter(steps);
        if steps.is_none_or(|steps| steps.end_ms() < self.end_ms) {
            grids.push(Grid { start_ms: self.end_ms, step_ms: 1, len: 1 });
        }
        grids
    }
}

/// Returns `$__rate_interval`. The window covers every sample between two steps, and still has enough samples if one reading fails.
fn rate_window_ms(step_ms: i64, interval_ms: i64) -> i64 {
    (step_ms + interval_ms).max(4 * interval_ms)
}

/// The times in `from_ms..=to_ms` that are whole steps away from `origin_ms`.
fn grid_within(from_ms: i64, to_ms: i64, step_ms: i64, origin_ms: i64) -> Option<Grid> {
    let start_ms = from_ms + (origin_ms - from_ms).rem_euclid(step_ms);
    if start_ms > to_ms {
        return None;
    }
    Some(Grid { start_ms, step_ms, len: ((to_ms - start_ms) / step_ms) as usize + 1 })
}
