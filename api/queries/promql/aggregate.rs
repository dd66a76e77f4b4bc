//! Evaluates aggregations. Except for `quantile`, they keep only the state of each group in memory, and not the input series.

use std::collections::BinaryHeap;
use std::convert::identity;

use rscaler_labels::{Labels, NAME};

use crate::column::{ABSENT, Column, Grid, Groups, OVERHEAD_BYTES, Series, Sink, is_present};
use crate::eval::Evaluator;
use crate::expr::{Aggregation, Grouping, Order, Scalar, Vector};
use crate::math::{Count, Extreme, Fold, Mean, Sum, Variance, quantile};
use crate::text::format_plain;
use crate::{Error, Result};

/// The series to aggregate.
#[derive(Clone, Copy)]
pub(crate) struct Input<'a> {
    pub vector: &'a Vector,
    pub grouping: &'a Grouping,
    pub grid: Grid,
}

impl Evaluator<'_> {
    pub(crate) fn aggregate(
        &self,
        vector: &Vector,
        aggregation: &Aggregation,
        grouping: &Grouping,
        grid: Grid,
        sink: Sink,
    ) -> Result<()> {
        let input = Input { vector, grouping, grid };
        match aggregation {
            Aggregation::Sum => self.fold::<Sum>(input, identity, sink),
            Aggregation::Avg => self.fold::<Mean>(input, identity, sink),
            Aggregation::Min => self.fold::<Extreme<false>>(input, identity, sink),
            Aggregation::Max => self.fold::<Extreme<true>>(input, identity, sink),
            Aggregation::Count => self.fold::<Count>(input, identity, sink),
            Aggregation::Group => self.fold::<Count>(input, |_| 1.0, sink),
            Aggregation::Stdvar => self.fold::<Variance>(input, identity, sink),
            Aggregation::Stddev => self.fold::<Variance>(input, f64::sqrt, sink),
            Aggregation::Quantile(share) => self.quantile(input, share, sink),
            Aggregation::First(count, order) => self.first(input, count, *order, sink),
            Aggregation::CountValues(label) => self.count_values(input, label, sink),
        }
    }

    /// Adds each series to the state of its group, and then has each state fill a column.
    pub(crate) fn reduce<T>(
        &self,
        Input { vector, grouping, grid }: Input,
        new: impl Fn() -> Result<T>,
        mut add: impl FnMut(&mut T, &Series) -> Result<()>,
        mut finish: impl FnMut(T, &mut [f64]) -> Result<()>,
        sink: Sink,
    ) -> Result<()> {
        let mut groups = Groups::new(self.budget, grouping);
        self.vector(vector, grid, &mut |series| {
            let (_, drops_name, state) =
                groups.entry(series.labels, || Ok((grouping.apply(series.labels), false, new()?)))?;
            *drops_name |= series.drops_name;
            add(state, &series)
        })?;
        let mut values = self.column(grid, ABSENT)?;
        for (labels, drops_name, state) in groups.items.drain(..) {
            finish(state, &mut values)?;
            sink(Series { labels: &labels, drops_name, values: &mut values })?;
        }
        Ok(())
    }

    fn fold<F: Fold>(&self, input: Input, last: fn(f64) -> f64, sink: Sink) -> Result<()> {
        self.reduce(
            input,
            || self.column(input.grid, None::<F>),
            |folds, series| {
                for (fold, value) in
                    folds.iter_mut().zip(&*series.values).filter(|(_, value)| is_present(**value))
                {
                    fold.get_or_insert_default().add(*value);
                }
                Ok(())
            },
            |folds, out| {
                for (out, fold) in out.iter_mut().zip(folds.iter()) {
                    *out = fold.as_ref().map_or(ABSENT, |fold| last(fold.result()));
                }
                Ok(())
            },
            sink,
        )
    }

    fn quantile(&self, input: Input, share: &Scalar, sink: Sink) -> Result<()> {
        let shares = self.share(share, input.grid)?;
        let mut values = Vec::new();
        self.reduce(
            input,
            || Ok(Vec::new()),
            |columns, series| Column::copy(self.budget, series.values).map(|column| columns.push(column)),
            |columns, out| {
                for (step, out) in out.iter_mut().enumerate() {
                    self.budget.work(columns.len())?;
                    values.clear();
                    values
                        .extend(columns.iter().map(|column| column[step]).filter(|value| is_present(*value)));
                    *out = if values.is_empty() { ABSENT } else { quantile(shares[step], &mut values) };
                }
                Ok(())
            },
            sink,
        )
    }

    /// Evaluates `topk` and `bottomk`. If values are equal, the series that came first wins.
    fn first(
        &self,
        Input { vector, grouping, grid }: Input,
        count: &Scalar,
        order: Order,
        sink: Sink,
    ) -> Result<()> {
        /// The rank, the index of the series, and the bits of the value. A heap has the worst on top.
        type Entry = (i64, usize, u64);
        let counts = self.counts(count, grid)?;
        let mut groups = Groups::new(self.budget, grouping);
        let mut names = Vec::new();
        let mut held = self.budget.nothing();
        self.vector(vector, grid, &mut |series| {
            let heaps = groups.entry(series.labels, || self.column(grid, BinaryHeap::<Entry>::new()))?;
            let mut is_entered = false;
            for (step, value) in series.values.iter().enumerate().filter(|(_, value)| is_present(**value)) {
                let heap = &mut heaps[step];
                let entry = (order.rank(*value), names.len(), value.to_bits());
                if heap.len() < counts[step] as usize {
                    let capacity = heap.capacity();
                    heap.push(entry);
                    held.grow((heap.capacity() - capacity) * size_of::<Entry>())?;
                    is_entered = true;
                } else if let Some(mut worst) = heap.peek_mut().filter(|worst| entry < **worst) {
                    *worst = entry;
                    is_entered = true;
                }
            }
            if is_entered {
                held.grow(series.labels.packed().len() + 2 * OVERHEAD_BYTES)?;
                names.push((series.labels.clone(), series.drops_name, None));
            }
            Ok(())
        })?;
        for mut heaps in groups.items.drain(..) {
            let mut winners = Vec::new();
            for (step, heap) in heaps.iter_mut().enumerate() {
                self.budget.work(heap.len() * 16)?;
                for (_, index, bits) in std::mem::take(heap).into_sorted_vec() {
                    let column = match &mut names[index].2 {
                        Some(column) => column,
                        none => {
                            winners.push(index);
                            none.insert(self.column(grid, ABSENT)?)
                        }
                    };
                    column[step] = f64::from_bits(bits);
                }
            }
            for index in winners {
                if let (labels, drops_name, column) = &mut names[index]
                    && let Some(mut values) = column.take()
                {
                    sink(Series { labels, drops_name: *drops_name, values: &mut values })?;
                }
            }
        }
        Ok(())
    }

    fn counts(&self, count: &Scalar, grid: Grid) -> Result<Column<'_>> {
        let counts = self.scalar(count, grid)?;
        match counts.iter().find(|count| count.is_nan() || **count >= i64::MAX as f64) {
            Some(count) if count.is_nan() => Err(Error::Execution("Parameter value is NaN".to_string())),
            Some(count) => Err(Error::Execution(format!("Scalar value {count:e} overflows int64"))),
            None => Ok(counts),
        }
    }

    fn count_values(&self, Input { vector, grouping, grid }: Input, label: &str, sink: Sink) -> Result<()> {
        let mut groups = Groups::<(Labels, Column)>::new(self.budget, grouping);
        let mut text = String::new();
        let mut drops_name = false;
        self.vector(vector, grid, &mut |series| {
            drops_name |= series.drops_name && label != NAME;
            let mut start = 0;
            for run in series.values.chunk_by(|a, b| a.to_bits() == b.to_bits()) {
                if is_present(run[0]) {
                    text.clear();
                    format_plain(run[0], &mut text);
                    let labels = series.labels.with(label, &text);
                    self.budget.work(labels.packed().len())?;
                    let (_, counts) = groups
                        .entry(&labels, || Ok((grouping.apply(&labels), self.column(grid, ABSENT)?)))?;
                    for count in &mut counts[start..start + run.len()] {
                        *count = if is_present(*count) { *count + 1.0 } else { 1.0 };
                    }
                }
                start += run.len();
            }
            Ok(())
        })?;
        groups.items.drain(..).try_for_each(|(labels, mut values)| {
            sink(Series { labels: &labels, drops_name, values: &mut values })
        })
    }
}
