//! Walks an expression, and passes each series of a vector to a sink.
//!
//! An operation streams the series of one operand, and evaluates its other operands completely before that. So only one selector is open
//! at a time.

use std::cell::{OnceCell, RefCell};

use rscaler_labels::{Labels, NAME};

use crate::budget::Budget;
use crate::column::{ABSENT, Column, Grid, Groups, Kept, Series, Sink, Table, is_present, same_labels};
use crate::expr::{Grouping, NewValue, Operation, Order, Scalar, Vector};
use crate::graph::bounded::Cells;
use crate::graph::intervals::Survey;
use crate::math::{beyond_quantiles, clamp, combine};
use crate::rollups::Caveat;
use crate::{Answer, Error, Result, Storage, Value, format_value};

/// An answer has at most this many warnings, and at most this many infos.
const NOTES_MAX: usize = 10;

pub(crate) struct Evaluator<'a> {
    pub storage: &'a dyn Storage,
    pub budget: &'a Budget,
    /// The times to which `@ start()` and `@ end()` refer.
    pub start_ms: i64,
    pub end_ms: i64,
    pub warnings: Notes,
    pub infos: Notes,
    /// The first warning that a part of the range was left out; see [`crate::Answer::partial`].
    pub partial: OnceCell<String>,
    /// If this is set, it collects statistics about the series that are read.
    pub survey: Option<&'a Survey>,
    /// If this is set, columns hold bounds for these cells instead of numbers.
    pub cells: Option<Cells>,
}

/// Collects the warnings or the infos of an answer, without duplicates.
#[derive(Default)]
pub(crate) struct Notes(pub RefCell<Vec<String>>);

impl Notes {
    pub(crate) fn add(&self, note: String) {
        let mut notes = self.0.borrow_mut();
        if notes.len() < NOTES_MAX && !notes.contains(&note) {
            notes.push(note);
        }
    }
}

impl<'a> Evaluator<'a> {
    pub(crate) fn new(storage: &'a dyn Storage, budget: &'a Budget, start_ms: i64, end_ms: i64) -> Self {
        Evaluator {
            storage,
            budget,
            start_ms,
            end_ms,
            warnings: Notes::default(),
            infos: Notes::default(),
            partial: OnceCell::new(),
            survey: None,
            cells: None,
        }
    }

    /// Builds an answer from a result and the collected warnings and infos.
    pub(crate) fn answer(&self, value: Value) -> Answer {
        Answer {
            value,
            warnings: self.warnings.0.take(),
            partial: self.partial.get().cloned(),
            infos: self.infos.0.take(),
            samples_read: self.budget.samples_read(),
        }
    }

    pub(crate) fn warn_of(&self, caveat: &Caveat) {
        if caveat.loses_samples() {
            self.partial.get_or_init(|| caveat.in_words());
        }
        self.warnings.add(caveat.in_words());
    }

    pub(crate) fn column<T: Clone>(&self, grid: Grid, item: T) -> Result<Column<'a, T>> {
        Column::new(self.budget, grid.len, item)
    }

    pub(crate) fn scalar(&self, scalar: &Scalar, grid: Grid) -> Result<Column<'a>> {
        match scalar {
            Scalar::Number(number) => self.column(grid, *number),
            Scalar::Time => {
                let mut times = self.column(grid, 0.0)?;
                times.iter_mut().enumerate().for_each(|(step, time)| *time = grid.time(step) as f64 / 1000.0);
                Ok(times)
            }
            Scalar::Of(vector) => self.only_value(vector, grid),
            Scalar::Binary(op, left, right) => {
                let mut values = self.scalar(left, grid)?;
                combine(&mut values, &self.scalar(right, grid)?, |left, right| op.of(left, right));
                Ok(values)
            }
        }
    }

    /// Evaluates the parameter of a quantile, and adds a warning if it is not between 0 and 1.
    pub(crate) fn share(&self, scalar: &Scalar, grid: Grid) -> Result<Column<'a>> {
        let shares = self.scalar(scalar, grid)?;
        if let Some(share) = shares.iter().find(|share| beyond_quantiles(**share).is_some()) {
            let mut warning = "PromQL warning: quantile value should be between 0 and 1, got ".to_string();
            format_value(*share, &mut warning);
            self.warnings.add(warning);
        }
        Ok(shares)
    }

    /// Passes on each series that has a value at some step.
    pub(crate) fn vector(&self, vector: &Vector, grid: Grid, sink: Sink) -> Result<()> {
        let sink: Sink = &mut |series| {
            self.budget.compute(grid.len)?;
            if series.values.iter().any(|value| is_present(*value)) { sink(series) } else { Ok(()) }
        };
        if let Some(cells) = self.cells
            && let Some(result) = self.bounded(vector, cells, sink)
        {
            return result;
        }
        match vector {
            Vector::Selector(selector) => self.latest(selector, grid, |_, value| value, false, sink),
            Vector::SampleTimes(selector) => {
                self.latest(selector, grid, |time, _| time as f64 / 1000.0, true, sink)
            }
            Vector::StepTimes(vector) => self.map_with(vector, &Scalar::Time, grid, |_, time| time, sink),
            Vector::Of(scalar) => self.single(&Labels::default(), self.scalar(scalar, grid), sink),
            Vector::Map(vector, function) => self.map(vector, grid, |_, value| function(value), sink),
            Vector::Round(vector, unit) => self.map_with(
                vector,
                unit,
                grid,
                |value, unit| (value * unit.recip() + 0.5).floor() / unit.recip(),
                sink,
            ),
            Vector::Clamp(vector, min, max) => self.clamp(vector, min, max, grid, sink),
            Vector::WithScalar(vector, operation, scalar) => {
                self.with_scalar(vector, *operation, scalar, grid, sink)
            }
            Vector::Join(join) => self.join(join, grid, sink),
            Vector::Set(left, op, matching, right) => self.set(left, *op, matching, right, grid, sink),
            Vector::OverTime(function, range, parameter) => {
                self.over_time(*function, range, parameter.as_ref(), grid, sink)
            }
            Vector::Aggregate(vector, aggregation, grouping) => {
                self.aggregate(vector, aggregation, grouping, grid, sink)
            }
            Vector::Histogram(vector, estimate) => self.histogram(vector, estimate, grid, sink),
            Vector::Absent(vector, labels) => self.single(labels, self.absence(vector, grid), sink),
            Vector::Sort(vector, order) => self.sort(vector, *order, grid, sink),
            Vector::Relabel(vector, target, value) => self.relabel(vector, target, value, grid, sink),
        }
    }

    pub(crate) fn table(&self, vector: &Vector, grid: Grid) -> Result<Table<'a>> {
        let mut table = Table::new(self.budget);
        self.vector(vector, grid, &mut |series| table.add(series))?;
        Ok(table)
    }

    pub(crate) fn single(&self, labels: &Labels, values: Result<Column>, sink: Sink) -> Result<()> {
        sink(Series { labels, drops_name: false, values: &mut values? })
    }

    /// Replaces each value of a vector with the result of `function`, which gets the step and the value.
    fn map(
        &self,
        vector: &Vector,
        grid: Grid,
        function: impl Fn(usize, f64) -> f64,
        sink: Sink,
    ) -> Result<()> {
        self.vector(vector, grid, &mut |series| {
            for (step, value) in series.values.iter_mut().enumerate().filter(|(_, value)| is_present(**value))
            {
                *value = function(step, *value);
            }
            sink(Series { drops_name: true, ..series })
        })
    }

    fn map_with(
        &self,
        vector: &Vector,
        scalar: &Scalar,
        grid: Grid,
        function: fn(f64, f64) -> f64,
        sink: Sink,
    ) -> Result<()> {
        let others = self.scalar(scalar, grid)?;
        self.map(vector, grid, |step, value| function(value, others[step]), sink)
    }

    fn clamp(&self, vector: &Vector, min: &Scalar, max: &Scalar, grid: Grid, sink: Sink) -> Result<()> {
        let min = self.scalar(min, grid)?;
        let max = self.scalar(max, grid)?;
        self.map(vector, grid, |step, value| clamp(value, min[step], max[step]), sink)
    }

    fn with_scalar(
        &self,
        vector: &Vector,
        operation: Operation,
        scalar: &Scalar,
        grid: Grid,
        sink: Sink,
    ) -> Result<()> {
        let others = self.scalar(scalar, grid)?;
        self.vector(vector, grid, &mut |series| {
            operation.apply(series.values, &others);
            sink(Series { drops_name: series.drops_name || !operation.is_filter, ..series })
        })
    }

    /// Returns the vector's value at each step where it has exactly one series, and NaN at the other steps.
    fn only_value(&self, vector: &Vector, grid: Grid) -> Result<Column<'a>> {
        let mut only = self.column(grid, ABSENT)?;
        self.vector(vector, grid, &mut |series| {
            for (only, value) in only.iter_mut().zip(series.values).filter(|(_, value)| is_present(**value)) {
                *only = if is_present(*only) { f64::NAN } else { *value };
            }
            Ok(())
        })?;
        only.iter_mut().filter(|value| !is_present(**value)).for_each(|value| *value = f64::NAN);
        Ok(only)
    }

    fn absence(&self, vector: &Vector, grid: Grid) -> Result<Column<'a>> {
        let mut ones = self.column(grid, 1.0)?;
        self.vector(vector, grid, &mut |series| {
            combine(&mut ones, series.values, |one, value| if is_present(value) { ABSENT } else { one });
            Ok(())
        })?;
        Ok(ones)
    }

    fn sort(&self, vector: &Vector, order: Order, grid: Grid, sink: Sink) -> Result<()> {
        if grid.len > 1 {
            let warning = "PromQL warning: sort is ineffective for range queries since results are always ordered by labels";
            self.warnings.add(warning.to_string());
            return self.vector(vector, grid, sink);
        }
        let mut all = Vec::new();
        self.vector(vector, grid, &mut |series| Kept::new(self.budget, &series).map(|kept| all.push(kept)))?;
        all.sort_by_cached_key(|kept| order.rank(kept.values[0]));
        all.into_iter().try_for_each(|mut kept| sink(kept.series()))
    }

    fn relabel(&self, vector: &Vector, target: &str, value: &NewValue, grid: Grid, sink: Sink) -> Result<()> {
        let mut seen = Groups::new(self.budget, Grouping::ALL);
        self.vector(vector, grid, &mut |series| {
            let value = self.new_value(value, series.labels)?;
            let drops_name = series.drops_name && (value.is_none() || target != NAME);
            let labels =
                value.map_or_else(|| series.labels.clone(), |value| series.labels.with(target, &value));
            if !seen.entry(&labels, || self.column(grid, false))?.mark(series.values) {
                return Err(same_labels());
            }
            sink(Series { labels: &labels, drops_name, values: series.values })
        })
    }

    /// Checks the length of a new label value, and charges it to the budget. This comes before the text is made, because each level of
    /// nesting can multiply its length.
    fn admit_label_value(&self, bytes: usize) -> Result<()> {
        let max = Labels::TEXT_BYTES_MAX;
        if bytes > max {
            return Err(Error::Limit(format!("the value of a label would be longer than {max} bytes")));
        }
        self.budget.work(bytes + 64)
    }

    /// Computes a label's value for `label_replace` or `label_join`. Returns `None` if the pattern does not match.
    fn new_value(&self, value: &NewValue, labels: &Labels) -> Result<Option<String>> {
        match value {
            NewValue::Replace { source, pattern, template } => {
                let source = labels.get(source);
                self.budget.work(source.len() * pattern.as_str().len())?;
                let Some(captures) = pattern.captures(source) else { return Ok(None) };
                self.admit_label_value(template.matches('$').count() * source.len() + template.len())?;
                let mut value = String::new();
                captures.expand(template, &mut value);
                Ok(Some(value))
            }
            NewValue::Join { sources, separator } => {
                let parts: Vec<_> = sources.iter().map(|source| labels.get(source)).collect();
                self.budget.work(parts.len() * 16)?;
                self.admit_label_value(parts.iter().map(|part| part.len() + separator.len()).sum())?;
                Ok(Some(parts.join(separator)))
            }
        }
    }
}
