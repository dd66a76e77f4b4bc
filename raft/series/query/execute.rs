//! Executes a query plan: combines the samples and rollups of each step. Needs neither the store nor a lock.

use rscaler_labels::is_stale;

use super::plan::{QueryPlan, Source, What};
use super::rate::{Growth, Point};
use super::{Agg, QueryResult, Row};
use crate::{BlockSource, Edges, Error, Rollup};

/// Executes a query. The plan's limits also limit how much is decoded.
///
/// # Errors
/// [`Error::Gone`] if a block was merged or deleted after the plan was made: plan and execute the query again.
/// [`Error::Corrupt`] or [`Error::Source`] if a block can't be read; [`Error::Limit`] if the result has too many points.
pub fn execute(plan: &QueryPlan, source: &dyn BlockSource) -> Result<QueryResult, Error> {
    let (scratch, times, values, result) = Default::default();
    let mut run = Run { plan, blocks: source, scratch, times, values, result };
    match plan.step {
        Some(step) => run.by_step(step)?,
        None => run.as_they_are()?,
    }
    Ok(run.result)
}

struct Run<'a> {
    plan: &'a QueryPlan,
    blocks: &'a dyn BlockSource,
    scratch: Vec<u8>,
    /// The samples of the source that was read last.
    times: Vec<i64>,
    values: Vec<f64>,
    result: QueryResult,
}

impl Run<'_> {
    /// Reads a source. Its rollups are passed to the callback, and its samples are kept in this reader. Stale markers are left out.
    fn read(
        &mut self,
        source: &Source,
        mut take: impl FnMut(Rollup, Option<Edges>, i64),
    ) -> Result<(), Error> {
        let Run { plan, blocks, scratch, times, values, result } = self;
        times.clear();
        values.clear();
        result.blocks_read += usize::from(matches!(source.what, What::Block(_)));
        result.samples_read += if source.what.is_rolled_up() {
            source.read_rollups(
                *blocks,
                matches!(plan.agg, Agg::Last | Agg::Rate),
                &mut |rollup, edges, width| {
                    if rollup.count > 0 {
                        take(rollup, edges, width);
                    }
                },
            )?
        } else {
            source.read_samples(*blocks, scratch, times, values)?
        };
        if values.iter().any(|value| is_stale(*value)) {
            let numbers = times.iter().zip(&*values).filter(|(_, value)| !is_stale(**value));
            (*times, *values) = numbers.unzip();
        }
        Ok(())
    }

    fn by_step(&mut self, step: i64) -> Result<(), Error> {
        let plan = self.plan;
        let empty = vec![Cell::default(); ((plan.to - plan.from) / step) as usize];
        let mut across = plan.across.map(|agg| (agg, empty.clone()));
        let mut steps = Steps { plan, step, cells: empty, growth: None };
        for series in &plan.series {
            steps.cells.fill(Cell::default());
            for source in &series.sources {
                self.read(source, |rollup, edges, width| steps.add_rollup(rollup, edges, width))?;
                steps.add_samples(&self.times, &self.values);
            }
            steps.end_growth();
            match &mut across {
                Some((agg, all)) => {
                    values(&steps.cells, plan.agg).for_each(|(at, value)| all[at].add(*agg, &[value]))
                }
                None => {
                    let points = steps.points(&steps.cells, plan.agg);
                    self.result.rows.push(Row { key: series.key.clone(), points });
                }
            }
        }
        self.result.rows.extend(across.map(|(agg, all)| Row { key: None, points: steps.points(&all, agg) }));
        self.result.rows.retain(|row| !row.points.is_empty());
        Ok(())
    }

    /// Executes a query without a step. Each sample and each rollup becomes one point.
    fn as_they_are(&mut self) -> Result<(), Error> {
        let plan = self.plan;
        let mut earlier = 0;
        for series in &plan.series {
            let mut points = Vec::new();
            for source in &series.sources {
                self.read(source, |rollup, edges, _| {
                    let cell = Cell { value: value_of(plan.agg, &rollup, edges), count: rollup.count.into() };
                    points.push((rollup.start, cell.value(plan.agg)));
                })?;
                points.extend(self.times.iter().copied().zip(self.values.iter().copied()));
                if earlier + points.len() > plan.limits.points {
                    return Err(Error::Limit {
                        limit: "the number of points in an answer",
                        max: plan.limits.points as u64,
                        asked: (earlier + points.len()) as u64,
                        hint: "ask for a step, a shorter range or fewer series",
                    });
                }
            }
            earlier += points.len();
            if !points.is_empty() {
                self.result.rows.push(Row { key: series.key.clone(), points });
            }
        }
        Ok(())
    }
}

/// The value that a rollup adds to a cell.
fn value_of(agg: Agg, rollup: &Rollup, edges: Option<Edges>) -> f64 {
    match agg {
        Agg::Min => rollup.min,
        Agg::Max => rollup.max,
        Agg::Last => edges.map_or(rollup.sum / f64::from(rollup.count), |edges| edges.last.1),
        Agg::Avg | Agg::Sum | Agg::Count | Agg::Rate => rollup.sum,
    }
}

/// The aggregate of one step.
#[derive(Debug, Clone, Copy, Default)]
struct Cell {
    value: f64,
    count: u64,
}

impl Cell {
    #[inline]
    fn add(&mut self, agg: Agg, values: &[f64]) {
        let Some((first, last)) = values.first().zip(values.last()) else { return };
        let extreme = if self.count == 0 { *first } else { self.value };
        self.value = match agg {
            Agg::Avg | Agg::Sum => values.iter().fold(self.value, |sum, value| sum + value),
            Agg::Min => values.iter().copied().fold(extreme, f64::min),
            Agg::Max => values.iter().copied().fold(extreme, f64::max),
            Agg::Count | Agg::Last | Agg::Rate => *last,
        };
        self.count += values.len() as u64;
    }

    fn value(&self, agg: Agg) -> f64 {
        match agg {
            Agg::Avg => self.value / self.count as f64,
            Agg::Count => self.count as f64,
            Agg::Sum | Agg::Min | Agg::Max | Agg::Last | Agg::Rate => self.value,
        }
    }
}

/// The values of the cells that have samples, with their positions.
fn values(cells: &[Cell], agg: Agg) -> impl Iterator<Item = (usize, f64)> {
    cells.iter().enumerate().filter(|(_, cell)| cell.count > 0).map(move |(at, cell)| (at, cell.value(agg)))
}

/// The steps of one series.
struct Steps<'a> {
    plan: &'a QueryPlan,
    step: i64,
    cells: Vec<Cell>,
    /// The newest step that has samples, and its growth so far. Only rates use this.
    growth: Option<(usize, Growth)>,
}

impl Steps<'_> {
    fn position(&self, time: i64) -> usize {
        ((time - self.plan.from) / self.step) as usize
    }

    /// The start time and the value of each cell that has samples.
    fn points(&self, cells: &[Cell], agg: Agg) -> Vec<(i64, f64)> {
        values(cells, agg).map(|(at, value)| (self.plan.from + at as i64 * self.step, value)).collect()
    }

    fn add_samples(&mut self, mut times: &[i64], mut values: &[f64]) {
        if self.plan.agg == Agg::Rate {
            return times.iter().zip(values).for_each(|(time, value)| self.grow_to((*time, *value)));
        }
        let mut at = 0;
        let mut end = i64::MIN;
        while let Some(&time) = times.first() {
            // Checks whether the sample is in the next step before it computes the position with a division. Most samples are in that
            // step, and a division takes longer than adding them up.
            at = if time < end + self.step { at + 1 } else { self.position(time) };
            end = self.plan.from + (at as i64 + 1) * self.step;
            let length = times.iter().position(|&time| time >= end).unwrap_or(times.len());
            if let Some(cell) = self.cells.get_mut(at) {
                cell.add(self.plan.agg, &values[..length]);
            }
            (times, values) = (&times[length..], &values[length..]);
        }
    }

    fn add_rollup(&mut self, rollup: Rollup, edges: Option<Edges>, width: i64) {
        let at = self.position(rollup.start);
        match (self.plan.agg, edges) {
            (Agg::Rate, None) => {
                self.grow(at, Point { time: rollup.start + width, value: rollup.max, rolled_up: true })
            }
            (Agg::Rate, Some(edges)) => {
                self.grow(at, Point::of_sample(edges.first));
                if let Some((_, growth)) = &mut self.growth {
                    growth.skip_to(Point::of_sample(edges.last), edges.increase(), rollup.count - 1);
                }
            }
            (agg, _) => {
                let Some(cell) = self.cells.get_mut(at) else { return };
                cell.add(agg, &[value_of(agg, &rollup, edges)]);
                cell.count += u64::from(rollup.count) - 1;
            }
        }
    }

    fn grow_to(&mut self, (time, value): (i64, f64)) {
        self.grow(self.position(time), Point::of_sample((time, value)));
    }

    fn grow(&mut self, step: usize, point: Point) {
        if let Some((at, growth)) = &mut self.growth
            && *at == step
        {
            return growth.add(point);
        }
        let before = self.end_growth();
        self.growth = Some((step, Growth::new(before, point)));
    }

    /// Stores the rate of the newest step in its cell, and returns the step's last point.
    fn end_growth(&mut self) -> Option<Point> {
        let (at, growth) = self.growth.take()?;
        let from = self.plan.from + at as i64 * self.step;
        let to = (from + self.step).min(self.plan.asked_to);
        if let Some(cell) = self.cells.get_mut(at)
            && let Some(rate) = growth.per_second(from, to)
        {
            *cell = Cell { value: rate, count: 1 };
        }
        Some(growth.last())
    }
}
