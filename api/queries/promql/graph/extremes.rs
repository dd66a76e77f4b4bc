//! Finds the values that a query had between the points of its graph.
//!
//! First it computes [bounds](super::bounds), which are exact if a result follows one changing series, also over rollups. If they are
//! not, it evaluates the query at shorter steps, as if somebody had zoomed in everywhere. Both find only values that were reached.
//! Both have a budget of work, so the steps of a large fleet stay longer than the interval of its samples.

use std::time::{Duration, Instant};

use super::bounded::{Cells, has_bounds};
use super::bounds::{Bounds, Interval, LANES};
use super::intervals::{FIVE_MINUTES_MS, Survey};
use super::lines::{Lines, Reached};
use super::variables::{Template, Values};
use super::{GraphQuery, grid_within, rate_window_ms};
use crate::budget::Budget;
use crate::column::{Grid, Series};
use crate::eval::Evaluator;
use crate::expr::{Expr, Vector};
use crate::rollups::PER_WINDOW_MIN;
use crate::{Error, Options, Query, Result, Storage};

/// An evaluation at shorter steps may compute at most this many values.
const WORK_MAX: u64 = 30_000_000;
/// Computing bounds takes about this many times as long as computing a number.
const WORK_PER_BOUNDS: u64 = 20;
/// One evaluation may have at most this many steps.
const STEPS_MAX: u64 = 1_000_000;
/// The search for extremes may read this many raw samples, even if the graph's points needed only rollups.
const SAMPLES_MAX: u64 = 50_000_000;
const TIME_MAX: Duration = Duration::from_secs(10);

/// Returns the options for the search for extremes. `began` is when the evaluation of the points started. The deadline leaves time to send
/// the answer.
pub(super) fn options_after(began: Instant, options: &Options) -> Options {
    let now = Instant::now();
    let left = options.deadline.map_or(TIME_MAX, |deadline| deadline.saturating_duration_since(now) / 2);
    let allowed = left.min(TIME_MAX);
    // The search is skipped if the points alone took longer than the search is allowed to take, because it reads the same samples.
    let would_time_out = now - began > allowed;
    Options { deadline: Some(if would_time_out { now } else { now + allowed }), ..options.clone() }
}

pub(super) struct Search<'a> {
    pub graph: &'a GraphQuery<'a>,
    pub template: &'a Template<'a>,
    /// The sample interval for which the windows of rates must be long enough.
    pub interval_ms: i64,
    pub storage: &'a dyn Storage,
    pub options: Options,
    /// What the evaluation of the points has read. The following fields also describe that evaluation.
    pub survey: &'a Survey,
    pub series_read: u64,
    pub samples_read: u64,
    pub work_per_step: u64,
}

/// A part of the range, and the steps that suit its samples.
#[derive(Clone, Copy)]
struct Part {
    from_ms: i64,
    to_ms: i64,
    shortest_ms: i64,
    /// The steps are multiples of this.
    unit_ms: i64,
    origin_ms: i64,
}

impl Search<'_> {
    /// Adds the extremes to the lines, and returns [`super::Graph::resolution_ms`].
    pub(super) fn run(&self, query: &Query, lines: &mut Lines) -> Option<i64> {
        if let Expr::Vector(vector) = &*query.expr
            && has_bounds(vector)
            && self.add_bounds(vector, lines) == Ok(true)
        {
            return None;
        }
        self.parts().into_iter().filter_map(|part| self.zoom_in(part, lines)).max()
    }

    /// Returns whether the bounds are exact.
    fn add_bounds(&self, vector: &Vector, lines: &mut Lines) -> Result<bool> {
        let cells = self.cells();
        let budget = Budget::new(&self.options);
        let evaluator = Evaluator { cells: Some(cells), ..self.evaluator(&budget) };
        let mut is_exact = true;
        evaluator.vector(vector, cells.lanes(), &mut |series| {
            is_exact &= are_exact(series.values);
            let found = series.values.chunks_exact(LANES).enumerate().filter_map(|(cell, lanes)| {
                let (after_ms, until_ms) = cells.span(cell);
                Some(Reached { after_ms, until_ms, values: finite(Bounds::read(lanes)?.reached) })
            });
            lines.add_extremes(&series, found);
            Ok(())
        })?;
        Ok(is_exact)
    }

    /// Divides the range into cells. A cell holds whole rollups, or else the extremes of one series could be combined with those of
    /// another from outside the cell.
    fn cells(&self) -> Cells {
        let GraphQuery { start_ms: from_ms, end_ms: to_ms, step_ms, .. } = *self.graph;
        let (cell_ms, origin_ms) = if from_ms < self.storage.raw_since_ms() {
            let width_ms = self.survey.rollup_ms.get().max(FIVE_MINUTES_MS);
            (divisor(step_ms, self.affordable_ms(WORK_PER_BOUNDS), width_ms), 0)
        } else {
            (step_ms, self.graph.origin_ms())
        };
        let first_ms = from_ms + cell_ms - (from_ms - origin_ms).rem_euclid(cell_ms);
        let len = (to_ms - first_ms + cell_ms - 1).div_euclid(cell_ms) as usize + 1;
        Cells { ends: Grid { start_ms: first_ms, step_ms: cell_ms, len }, from_ms, to_ms }
    }

    /// Splits the range into the part that is evaluated over rollups and the later part that is evaluated over raw samples.
    fn parts(&self) -> Vec<Part> {
        let GraphQuery { start_ms, end_ms, .. } = *self.graph;
        let fastest_ms = self.survey.fastest_ms.get().unwrap_or(self.graph.step_ms);
        let raw_since_ms = self.storage.raw_since_ms();
        // Samples come a little early or late, so a step of their interval could skip one.
        let raw = Part {
            from_ms: start_ms,
            to_ms: end_ms,
            shortest_ms: if self.graph.step_ms > fastest_ms { fastest_ms * 2 / 3 } else { fastest_ms },
            unit_ms: 100,
            origin_ms: self.graph.origin_ms(),
        };
        if start_ms >= raw_since_ms {
            return vec![raw];
        }
        // The steps lie on the boundaries of rollups, because only there are the values of all series from the same time.
        let rolled_up = Part { shortest_ms: FIVE_MINUTES_MS, unit_ms: FIVE_MINUTES_MS, origin_ms: 0, ..raw };
        let split_ms = raw_since_ms.saturating_add(2 * FIVE_MINUTES_MS);
        if split_ms >= end_ms {
            return vec![rolled_up];
        }
        let raw_samples = self.series_read.saturating_mul(((end_ms - split_ms) / fastest_ms) as u64);
        if raw_samples > SAMPLES_MAX.max(2 * self.samples_read) {
            // With steps of this length, rollups are also used in place of raw samples.
            return vec![Part { shortest_ms: PER_WINDOW_MIN * FIVE_MINUTES_MS, ..rolled_up }];
        }
        vec![Part { to_ms: split_ms, ..rolled_up }, Part { from_ms: split_ms, ..raw }]
    }

    /// Evaluates a part at the shortest step that the limits allow, and returns its resolution.
    fn zoom_in(&self, part: Part, lines: &mut Lines) -> Option<i64> {
        let mut shortest_ms = part.shortest_ms.max(self.affordable_ms(1));
        loop {
            let step_ms = divisor(self.graph.step_ms, shortest_ms, part.unit_ms);
            if step_ms >= self.graph.step_ms {
                break;
            }
            match self.add_values(part, step_ms, lines) {
                Ok(resolution_ms) => return resolution_ms,
                Err(Error::Limit(_)) => shortest_ms = 4 * step_ms,
                Err(_) => break,
            }
        }
        self.survey.resolution_ms(self.graph.step_ms)
    }

    fn add_values(&self, part: Part, step_ms: i64, lines: &mut Lines) -> Result<Option<i64>> {
        let Some(grid) = grid_within(part.from_ms, part.to_ms, step_ms, part.origin_ms) else {
            return Ok(None);
        };
        let query = self.template.zoomed_in(self.values(self.graph.step_ms), self.values(step_ms))?;
        let budget = Budget::new(&self.options);
        let survey = Survey::default();
        let evaluator = Evaluator { survey: Some(&survey), ..self.evaluator(&budget) };
        let mut add = |series: Series| {
            let numbers = series.values.iter().enumerate().filter(|(_, value)| value.is_finite());
            let found = numbers.map(|(step, value)| {
                let until_ms = grid.time(step);
                Reached { after_ms: until_ms - 1, until_ms, values: Interval::point(*value) }
            });
            lines.add_extremes(&series, found);
            Ok(())
        };
        match &*query.expr {
            Expr::Vector(vector) => evaluator.vector(vector, grid, &mut add)?,
            Expr::Scalar(scalar) => {
                evaluator.single(&Default::default(), evaluator.scalar(scalar, grid), &mut add)?
            }
            Expr::String(_) | Expr::Matrix(_) => {}
        }
        Ok(survey.resolution_ms(step_ms))
    }

    /// Returns the values of the variables for a shorter step. `$__interval` gets the length of a rate's window, up to the graph's
    /// step, because a short step may hold no sample.
    fn values(&self, step_ms: i64) -> Values {
        let window_ms = rate_window_ms(step_ms, self.interval_ms);
        Values { step_ms: window_ms.min(self.graph.step_ms), window_ms }
    }

    /// Returns the shortest step within the budget, if each value needs `weight` times the usual work.
    fn affordable_ms(&self, weight: u64) -> i64 {
        let steps = (WORK_MAX / (weight * self.work_per_step.max(1))).clamp(1, STEPS_MAX / weight);
        (self.graph.end_ms - self.graph.start_ms) / steps as i64
    }

    fn evaluator<'b>(&'b self, budget: &'b Budget) -> Evaluator<'b> {
        Evaluator::new(self.storage, budget, self.graph.start_ms, self.graph.end_ms)
    }
}

/// Returns the smallest multiple of `unit_ms` that is at least `shortest_ms` and divides the step. If there is none, it returns the first
/// multiple that is at least as long as the step.
fn divisor(step_ms: i64, shortest_ms: i64, unit_ms: i64) -> i64 {
    let parts_max = (step_ms / shortest_ms.max(unit_ms)).min(STEPS_MAX as i64);
    match (1..=parts_max).rev().find(|parts| step_ms % (parts * unit_ms) == 0) {
        Some(parts) => step_ms / parts,
        None => step_ms + (-step_ms).rem_euclid(unit_ms),
    }
}

/// Returns whether the series is known to have reached the limits of each cell. A limit may also have been reached in the previous cell,
/// by its last sample.
fn are_exact(values: &[f64]) -> bool {
    let mut before = Interval::EMPTY;
    for bounds in values.chunks_exact(LANES).filter_map(Bounds::read) {
        let known = bounds.reached.hull(before);
        if known.hull(bounds.limits) != known {
            return false;
        }
        before = bounds.reached;
    }
    true
}

/// Replaces infinite ends with those of the empty interval, because a graph cannot show infinity.
fn finite(Interval { low, high }: Interval) -> Interval {
    Interval {
        low: if low.is_finite() { low } else { Interval::EMPTY.low },
        high: if high.is_finite() { high } else { Interval::EMPTY.high },
    }
}
