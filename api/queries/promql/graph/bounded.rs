//! Evaluates a query over [`Bounds`] instead of numbers, so that it uses the extremes that rollups hold.
//!
//! Time is cut into cells. A column has [`LANES`] values for each cell, so the usual code can match and group its series.

use rscaler_labels::is_stale;

use super::bounds::{Bounds, Interval, LANES, Presence};
use crate::aggregate::Input;
use crate::column::{ABSENT, Column, Grid, Groups, Series, Sink, is_present};
use crate::eval::Evaluator;
use crate::expr::{Aggregation, Grouping, Operation, Scalar, Selector, SetOp, Vector};
use crate::math::Op;
use crate::{Result, Samples};

/// The time intervals for which bounds are computed. Each ends at a step of `ends`, and all are clipped to `from_ms..=to_ms`.
#[derive(Clone, Copy)]
pub(crate) struct Cells {
    pub(super) ends: Grid,
    pub(super) from_ms: i64,
    pub(super) to_ms: i64,
}

impl Cells {
    /// Returns the time after which a cell begins, and the time at which it ends.
    pub(super) fn span(self, cell: usize) -> (i64, i64) {
        let end_ms = self.ends.time(cell);
        ((end_ms - self.ends.step_ms).max(self.from_ms), end_ms.min(self.to_ms))
    }

    /// Returns a grid with the length of a column of bounds. Only its length is meaningful, and not its times.
    pub(super) fn lanes(self) -> Grid {
        Grid { len: self.ends.len * LANES, ..self.ends }
    }
}

/// Returns whether bounds can be computed for all parts of a query. They are not computed for functions over time, which don't need the
/// extremes of rollups, nor for other functions, which lose these extremes.
pub(super) fn has_bounds(vector: &Vector) -> bool {
    match vector {
        Vector::Selector(selector) => selector.shift.at.is_none(),
        Vector::Of(scalar) => scalar_has_bounds(scalar),
        Vector::WithScalar(inner, _, scalar) => has_bounds(inner) && scalar_has_bounds(scalar),
        Vector::Clamp(inner, Scalar::Number(min), Scalar::Number(max)) => min <= max && has_bounds(inner),
        Vector::Join(join) => {
            let yields_other_side = join.operation.is_filter && join.operation.is_mirrored;
            !yields_other_side && has_bounds(&join.many) && has_bounds(&join.one)
        }
        Vector::Set(left, SetOp::Or, _, right) => has_bounds(left) && has_bounds(right),
        Vector::Set(left, _, _, right) => has_bounds(left) && (has_bounds(right) || !right.filters()),
        Vector::Aggregate(inner, aggregation, _) => {
            use Aggregation as A;
            matches!(aggregation, A::Sum | A::Avg | A::Min | A::Max | A::Count | A::Group)
                && has_bounds(inner)
        }
        Vector::Sort(inner, _) | Vector::Relabel(inner, ..) => has_bounds(inner),
        _ => false,
    }
}

fn scalar_has_bounds(scalar: &Scalar) -> bool {
    match scalar {
        Scalar::Number(_) => true,
        Scalar::Time => false,
        Scalar::Of(vector) => has_bounds(vector),
        Scalar::Binary(_, left, right) => scalar_has_bounds(left) && scalar_has_bounds(right),
    }
}

/// Like [`Operation::apply`], for columns of bounds.
pub(crate) fn operate(operation: Operation, values: &mut [f64], others: &[f64]) {
    update(values, others, |own, other| own?.operate(operation, other?));
}

fn update(
    values: &mut [f64],
    others: &[f64],
    function: impl Fn(Option<Bounds>, Option<Bounds>) -> Option<Bounds>,
) {
    for (lanes, other) in values.chunks_exact_mut(LANES).zip(others.chunks_exact(LANES)) {
        Bounds::write(function(Bounds::read(lanes), Bounds::read(other)), lanes);
    }
}

impl<'a> Evaluator<'a> {
    /// Evaluates a vector for which [`has_bounds`] is true. Returns `None` if the ordinary evaluator can handle the operation, because it
    /// looks only at labels.
    pub(crate) fn bounded(&self, vector: &Vector, cells: Cells, sink: Sink) -> Option<Result<()>> {
        Some(match vector {
            Vector::Selector(selector) => self.bounded_selector(selector, cells, sink),
            Vector::Of(scalar) => self.single(&Default::default(), self.bounded_scalar(scalar, cells), sink),
            Vector::WithScalar(inner, operation, scalar) => {
                self.bounded_scalar(scalar, cells).and_then(|others| {
                    self.vector(inner, cells.lanes(), &mut |series| {
                        operate(*operation, series.values, &others);
                        sink(Series { drops_name: series.drops_name || !operation.is_filter, ..series })
                    })
                })
            }
            Vector::Clamp(inner, Scalar::Number(min), Scalar::Number(max)) => {
                self.vector(inner, cells.lanes(), &mut |series| {
                    for lanes in series.values.chunks_exact_mut(LANES) {
                        Bounds::write(Bounds::read(lanes).map(|bound| clamp(bound, *min, *max)), lanes);
                    }
                    sink(Series { drops_name: true, ..series })
                })
            }
            Vector::Set(left, op, matching, right) => {
                self.bounded_set(left, *op, matching, right, cells, sink)
            }
            Vector::Aggregate(vector, aggregation, grouping) => {
                self.bounded_aggregate(Input { vector, grouping, grid: cells.lanes() }, aggregation, sink)
            }
            _ => return None,
        })
    }

    fn bounded_selector(&self, selector: &Selector, cells: Cells, sink: Sink) -> Result<()> {
        let offset_ms = selector.shift.offset_ms;
        let lookback_ms = self.budget.options.lookback_ms;
        let from_ms = cells.from_ms - offset_ms - lookback_ms + 1;
        let to_ms = cells.to_ms - offset_ms;
        let mut column = self.column(cells.lanes(), ABSENT)?;
        self.stored(
            |series_max| self.storage.select_latest(&selector.matchers, from_ms, to_ms, series_max),
            cells.ends.step_ms,
            &mut |labels, samples, longer_ms| {
                let mut reader = CellReader {
                    samples,
                    lookback_ms: lookback_ms + longer_ms,
                    rollup: 0,
                    raw: 0,
                    latest: None,
                };
                for (cell, lanes) in column.chunks_exact_mut(LANES).enumerate() {
                    let (after_ms, until_ms) = cells.span(cell);
                    Bounds::write(reader.read(after_ms - offset_ms, until_ms - offset_ms, cell == 0), lanes);
                }
                sink(Series { labels, drops_name: false, values: &mut column })
            },
        )
    }

    fn bounded_scalar(&self, scalar: &Scalar, cells: Cells) -> Result<Column<'a>> {
        let mut column = self.column(cells.lanes(), ABSENT)?;
        match scalar {
            Scalar::Number(number) => {
                for lanes in column.chunks_exact_mut(LANES) {
                    Bounds::write(Some(Bounds::constant(*number)), lanes);
                }
            }
            Scalar::Time => {}
            Scalar::Of(vector) => self.vector(vector, cells.lanes(), &mut |series| {
                update(&mut column, series.values, |only, next| match (only, next) {
                    (Some(_), Some(_)) => Some(Bounds::UNKNOWN),
                    _ => only.or(next),
                });
                Ok(())
            })?,
            Scalar::Binary(op, left, right) => {
                column = self.bounded_scalar(left, cells)?;
                let operation = Operation { op: *op, is_filter: false, is_mirrored: false };
                operate(operation, &mut column, &self.bounded_scalar(right, cells)?);
            }
        }
        // A scalar is never absent, but it may be NaN. So a cell without bounds gets unknown bounds.
        for lanes in column.chunks_exact_mut(LANES) {
            Bounds::write(Bounds::read(lanes).or(Some(Bounds::UNKNOWN)), lanes);
        }
        Ok(column)
    }

    /// Evaluates `and`, `or` or `unless` over bounds. If the deciding side appeared or disappeared within a cell, the extremes of the
    /// other side may have been filtered out, so they do not count as reached.
    fn bounded_set(
        &self,
        left: &Vector,
        op: SetOp,
        matching: &Grouping,
        right: &Vector,
        cells: Cells,
        sink: Sink,
    ) -> Result<()> {
        let (deciding, filtered) = if op == SetOp::Or { (left, right) } else { (right, left) };
        let mut groups = Groups::new(self.budget, matching);
        let mut add = |series: Series| {
            let group = groups.entry(series.labels, || self.column(cells.ends, None::<Presence>))?;
            for (known, lanes) in group.iter_mut().zip(series.values.chunks_exact_mut(LANES)) {
                let Some(bounds) = Bounds::read(lanes) else { continue };
                *known = Some(known.map_or(bounds.presence, |known| known.either(bounds.presence)));
                if op == SetOp::Or && bounds.presence != Presence::Always {
                    // For the rest of the cell, the right side supplies the values, so the limits are unknown.
                    Bounds::write(Some(Bounds { reached: bounds.reached, ..Bounds::UNKNOWN }), lanes);
                }
            }
            if op == SetOp::Or { sink(series) } else { Ok(()) }
        };
        if has_bounds(deciding) {
            self.vector(deciding, cells.lanes(), &mut add)?;
        } else {
            self.sampled(deciding, cells, &mut add)?;
        }
        self.vector(filtered, cells.lanes(), &mut |series| {
            let group = groups.find(series.labels)?;
            for (cell, lanes) in series.values.chunks_exact_mut(LANES).enumerate() {
                let decider = group.as_ref().and_then(|group| group[cell]);
                Bounds::write(Bounds::read(lanes).and_then(|bounds| filter(bounds, op, decider)), lanes);
            }
            sink(series)
        })
    }

    /// Evaluates a vector at the end of each cell, and uses that value for the whole cell. That suits a vector that rarely changes,
    /// such as the top five at a fixed time.
    fn sampled(&self, vector: &Vector, cells: Cells, sink: Sink) -> Result<()> {
        let mut column = self.column(cells.lanes(), ABSENT)?;
        let plain = Evaluator::new(self.storage, self.budget, self.start_ms, self.end_ms);
        plain.vector(vector, cells.ends, &mut |series| {
            for (value, lanes) in series.values.iter().zip(column.chunks_exact_mut(LANES)) {
                Bounds::write(is_present(*value).then(|| Bounds::constant(*value)), lanes);
            }
            sink(Series { labels: series.labels, drops_name: series.drops_name, values: &mut column })
        })
    }

    fn bounded_aggregate(&self, input: Input, aggregation: &Aggregation, sink: Sink) -> Result<()> {
        self.reduce(
            input,
            || Column::new(self.budget, input.grid.len / LANES, None::<Total>),
            |totals, series| {
                for (total, lanes) in totals.iter_mut().zip(series.values.chunks_exact(LANES)) {
                    if let Some(next) = Bounds::read(lanes).map(Total::of) {
                        *total = Some(total.map_or(next, |total| total.add(next, aggregation)));
                    }
                }
                Ok(())
            },
            |totals, out| {
                for (lanes, total) in out.chunks_exact_mut(LANES).zip(totals.iter()) {
                    Bounds::write(total.map(|total| total.result(aggregation)), lanes);
                }
                Ok(())
            },
            sink,
        )
    }
}

fn clamp(bounds: Bounds, min: f64, max: f64) -> Bounds {
    let raised = bounds.combine(Bounds::constant(min), Interval::greater);
    raised.combine(Bounds::constant(max), Interval::lesser)
}

/// Returns the bounds of a series after a set operator has filtered it. `decider` is the presence of the matching series on the other
/// side.
fn filter(bounds: Bounds, op: SetOp, decider: Option<Presence>) -> Option<Bounds> {
    let is_matched = match decider {
        None => false,
        Some(decider) if op == SetOp::Or || decider.covers(bounds.presence) => true,
        Some(_) => return Some(Bounds { limits: bounds.limits, ..Bounds::UNKNOWN }),
    };
    (is_matched == (op == SetOp::And)).then_some(bounds)
}

/// The series of a group in one cell.
#[derive(Clone, Copy)]
struct Total {
    value: Bounds,
    count: Bounds,
}

impl Total {
    fn of(value: Bounds) -> Total {
        let one = Bounds { presence: value.presence, ..Bounds::constant(1.0) };
        Total {
            value,
            count: if value.has_occurred() { one } else { Bounds { reached: Interval::EMPTY, ..one } },
        }
    }

    fn add(self, next: Total, aggregation: &Aggregation) -> Total {
        let value = match aggregation {
            Aggregation::Min => self.value.merge(next.value, f64::INFINITY, Interval::lesser),
            Aggregation::Max => self.value.merge(next.value, f64::NEG_INFINITY, Interval::greater),
            _ => self.value.merge(next.value, 0.0, Interval::plus),
        };
        Total { value, count: self.count.merge(next.count, 0.0, Interval::plus) }
    }

    fn result(self, aggregation: &Aggregation) -> Bounds {
        match aggregation {
            Aggregation::Avg => self.value.combine(self.count, |sum, count| sum.apply(Op::Div, count)),
            Aggregation::Count => self.count,
            Aggregation::Group => Total::of(self.count).count,
            _ => self.value,
        }
    }
}

/// Reads the bounds of one series, cell after cell.
struct CellReader<'a> {
    samples: &'a Samples,
    lookback_ms: i64,
    /// The indexes of the first rollup and of the first raw sample that are not before the cell.
    rollup: usize,
    raw: usize,
    /// The time and the value of the last sample before them, unless the series has ended since.
    latest: Option<(i64, f64)>,
}

impl CellReader<'_> {
    fn read(&mut self, after_ms: i64, until_ms: i64, is_first: bool) -> Option<Bounds> {
        self.skip_to(after_ms);
        let Samples { times, values, rollups } = self.samples;
        let carried = self.latest.filter(|(time, _)| after_ms - time < self.lookback_ms);
        let mut sampled = Interval::EMPTY;
        let mut breaks =
            Breaks { lookback_ms: self.lookback_ms, last_ms: carried.map(|(time, _)| time), hash: None };
        let mut is_empty = true;
        for rollup in rollups[self.rollup..].iter().take_while(|rollup| rollup.first_ms < until_ms) {
            sampled = sampled.hull(Interval { low: rollup.min, high: rollup.max });
            if rollup.first_ms > after_ms {
                breaks.reach(rollup.first_ms);
            }
            breaks.leave(rollup.last_ms, rollup.has_ended);
            is_empty = false;
        }
        while let Some(time) = times.get(self.raw).filter(|time| **time <= until_ms) {
            let value = values[self.raw];
            if !value.is_nan() {
                sampled = sampled.hull(Interval::point(value));
            }
            breaks.reach(*time);
            breaks.leave(*time, is_stale(value));
            self.latest = (!is_stale(value)).then_some((*time, value));
            is_empty &= is_stale(value);
            self.raw += 1;
        }
        breaks.reach(until_ms);
        let presence = breaks.hash.map_or(Presence::Always, Presence::Partly);
        if is_empty && carried.is_none() {
            return None;
        }
        // The last sample before the cell holds until the next one, so it widens the limits. But it normally counts as reached only in
        // its own cell.
        let limits = carried.map_or(sampled, |(_, value)| sampled.hull(Interval::point(value)));
        if limits == Interval::EMPTY {
            return Some(Bounds::UNKNOWN);
        }
        let reached = if is_first || is_empty && presence == Presence::Always { limits } else { sampled };
        Some(Bounds { limits, reached, presence })
    }

    /// Skips the data before the cell that begins after `after_ms`. A rollup that begins exactly then belongs to this cell, but a raw
    /// sample at that time belongs to the previous one.
    fn skip_to(&mut self, after_ms: i64) {
        let Samples { times, values, rollups } = self.samples;
        while let Some(rollup) = rollups.get(self.rollup).filter(|rollup| rollup.last_ms < after_ms) {
            if self.raw == 0 {
                self.latest = (!rollup.has_ended).then_some((rollup.last_ms, rollup.last));
            }
            self.rollup += 1;
        }
        while let Some(time) = times.get(self.raw).filter(|time| **time <= after_ms) {
            self.latest = (!is_stale(values[self.raw])).then_some((*time, values[self.raw]));
            self.raw += 1;
        }
    }
}

/// Hashes the times at which a series appeared or disappeared within a cell.
struct Breaks {
    lookback_ms: i64,
    /// The time of the last sample, unless the series has ended.
    last_ms: Option<i64>,
    hash: Option<u32>,
}

impl Breaks {
    /// Records a gap if the series had no current sample just before `time_ms`.
    fn reach(&mut self, time_ms: i64) {
        if self.last_ms.is_none_or(|last_ms| time_ms - last_ms > self.lookback_ms) {
            self.add(self.last_ms.unwrap_or(0));
            self.add(time_ms);
        }
    }

    fn leave(&mut self, time_ms: i64, has_ended: bool) {
        self.last_ms = (!has_ended).then_some(time_ms);
        if has_ended {
            self.add(time_ms);
        }
    }

    fn add(&mut self, time_ms: i64) {
        self.hash = Some((self.hash.unwrap_or(0) ^ time_ms as u32).wrapping_mul(0x9E37_79B1).rotate_left(15));
    }
}
