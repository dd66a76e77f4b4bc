//! Represents a series as a column with one value for each step. The containers here count their memory against the budget.

use std::collections::HashMap;
use std::ops::{Deref, DerefMut};

use foldhash::fast::RandomState;
use rscaler_labels::{Labels, NAME, STALE, is_stale};

use crate::budget::{Budget, Held};
use crate::expr::Grouping;
use crate::{Error, Result, Samples};

/// Marks a step at which a series has no value. It is a signalling NaN, which no arithmetic produces.
pub(crate) const ABSENT: f64 = STALE;

/// The approximate extra bytes that an allocation and its slot in a growing collection need, in addition to their content.
pub(crate) const OVERHEAD_BYTES: usize = 48;

#[inline]
pub(crate) fn is_present(value: f64) -> bool {
    !is_stale(value)
}

/// The times of the steps. Under `@` they are all the same.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Grid {
    pub start_ms: i64,
    pub step_ms: i64,
    /// The number of steps, which is at least 1.
    pub len: usize,
}

impl Grid {
    #[inline]
    pub(crate) fn time(self, step: usize) -> i64 {
        self.start_ms + step as i64 * self.step_ms
    }

    pub(crate) fn end_ms(self) -> i64 {
        self.time(self.len - 1)
    }

    /// Replaces `out` with the values that are present, and their times.
    pub(crate) fn samples(self, values: &[f64], out: &mut Samples) {
        out.times.clear();
        out.values.clear();
        for (step, value) in values.iter().enumerate().filter(|(_, value)| is_present(**value)) {
            out.times.push(self.time(step));
            out.values.push(*value);
        }
    }
}

/// A series that is passed to the next operation, which may change the values in place.
///
/// Two such series may have equal labels, if they have no step in common. Only [`Table`] merges them.
pub(crate) struct Series<'a> {
    pub labels: &'a Labels,
    /// Whether the metric name must be dropped. That is done only at the end, so most series never need new labels.
    pub drops_name: bool,
    pub values: &'a mut [f64],
}

pub(crate) type Sink<'a> = &'a mut dyn FnMut(Series<'_>) -> Result<()>;

/// Holds one item for each step. Its memory counts against the budget.
pub(crate) struct Column<'a, T = f64> {
    items: Vec<T>,
    _held: Held<'a>,
}

impl<'a, T: Clone> Column<'a, T> {
    pub(crate) fn new(budget: &'a Budget, len: usize, item: T) -> Result<Column<'a, T>> {
        let _held = budget.hold(len * size_of::<T>() + OVERHEAD_BYTES)?;
        Ok(Column { items: vec![item; len], _held })
    }

    pub(crate) fn copy(budget: &'a Budget, items: &[T]) -> Result<Column<'a, T>> {
        let _held = budget.hold(size_of_val(items) + OVERHEAD_BYTES)?;
        Ok(Column { items: items.to_vec(), _held })
    }
}

impl Column<'_, bool> {
    /// Marks the steps that have a value, and tells whether none of them was marked before.
    pub(crate) fn mark(&mut self, values: &[f64]) -> bool {
        let mut is_repeated = false;
        for (is_marked, value) in self.iter_mut().zip(values) {
            is_repeated |= *is_marked & is_present(*value);
            *is_marked |= is_present(*value);
        }
        !is_repeated
    }
}

impl<T> Deref for Column<'_, T> {
    type Target = [T];

    fn deref(&self) -> &[T] {
        &self.items
    }
}

impl<T> DerefMut for Column<'_, T> {
    fn deref_mut(&mut self) -> &mut [T] {
        &mut self.items
    }
}

/// An owned copy of a series, for an operation that needs the series later.
pub(crate) struct Kept<'a> {
    pub labels: Labels,
    pub drops_name: bool,
    pub values: Column<'a>,
}

impl<'a> Kept<'a> {
    pub(crate) fn new(budget: &'a Budget, series: &Series) -> Result<Kept<'a>> {
        let mut values = Column::copy(budget, series.values)?;
        values._held.grow(series.labels.packed().len() + size_of::<Kept>() + OVERHEAD_BYTES)?;
        Ok(Kept { labels: series.labels.clone(), drops_name: series.drops_name, values })
    }

    pub(crate) fn series(&mut self) -> Series<'_> {
        Series { labels: &self.labels, drops_name: self.drops_name, values: &mut self.values }
    }
}

/// An item for each group of series, in the order in which the groups were met.
pub(crate) struct Groups<'a, T> {
    grouping: &'a Grouping,
    indexes: HashMap<Box<[u8]>, usize, RandomState>,
    /// The encoded labels of the group that was last looked up. This buffer is reused, so that a known group is found without an
    /// allocation.
    key: Vec<u8>,
    pub items: Vec<T>,
    budget: &'a Budget,
    held: Held<'a>,
}

impl<'a, T> Groups<'a, T> {
    pub(crate) fn new(budget: &'a Budget, grouping: &'a Grouping) -> Groups<'a, T> {
        Groups {
            grouping,
            indexes: HashMap::default(),
            key: Vec::new(),
            items: Vec::new(),
            budget,
            held: budget.nothing(),
        }
    }

    fn index(&mut self, labels: &Labels) -> Result<Option<usize>> {
        self.key.clear();
        let (Grouping::Only(names) | Grouping::Except(names)) = self.grouping;
        match self.grouping {
            Grouping::Only(_) if names.is_empty() => return Ok((!self.items.is_empty()).then_some(0)),
            Grouping::Except(_) if names.is_empty() => self.key.extend(labels.packed().as_bytes()),
            _ => {
                for (name, value) in labels.iter().filter(|(name, _)| self.grouping.has(name)) {
                    // 0xFF is a safe separator, because it never occurs in UTF-8.
                    for part in [name.as_bytes(), &[0xFF], value.as_bytes(), &[0xFF]] {
                        self.key.extend_from_slice(part);
                    }
                }
            }
        }
        self.budget.work(labels.packed().len() / 8 * (names.len() + 1))?;
        Ok(self.indexes.get(&self.key[..]).copied())
    }

    pub(crate) fn find(&mut self, labels: &Labels) -> Result<Option<&mut T>> {
        Ok(self.index(labels)?.map(|index| &mut self.items[index]))
    }

    /// Returns the item of a series's group, and creates it if needed. The budget is charged enough for the item to keep a copy of the
    /// group's labels.
    pub(crate) fn entry(&mut self, labels: &Labels, new: impl FnOnce() -> Result<T>) -> Result<&mut T> {
        if let Some(index) = self.index(labels)? {
            return Ok(&mut self.items[index]);
        }
        self.held.grow(2 * (self.key.len() + size_of::<T>() + OVERHEAD_BYTES))?;
        let index = self.items.len();
        self.items.push(new()?);
        self.indexes.insert(self.key[..].into(), index);
        Ok(&mut self.items[index])
    }
}

/// Collects finished series under their final labels, and merges the pieces that have equal labels.
pub(crate) struct Table<'a>(Groups<'a, (Labels, Column<'a>)>);

impl<'a> Table<'a> {
    pub(crate) fn new(budget: &'a Budget) -> Table<'a> {
        Table(Groups::new(budget, Grouping::ALL))
    }

    pub(crate) fn add(&mut self, series: Series) -> Result<()> {
        let labels =
            if series.drops_name { &series.labels.filter(|name| name != NAME) } else { series.labels };
        let budget = self.0.budget;
        let mut is_new = false;
        let (_, column) = self.0.entry(labels, || {
            is_new = true;
            Ok((labels.clone(), Column::copy(budget, series.values)?))
        })?;
        if !is_new {
            for (old, new) in column.iter_mut().zip(series.values).filter(|(_, new)| is_present(**new)) {
                if is_present(std::mem::replace(old, *new)) {
                    return Err(same_labels());
                }
            }
        }
        Ok(())
    }

    /// Takes out the series. Their labels count against the budget as long as the table lives.
    pub(crate) fn drain(&mut self) -> impl Iterator<Item = (Labels, Column<'a>)> {
        self.0.indexes.clear();
        self.0.items.drain(..)
    }
}

pub(crate) fn same_labels() -> Error {
    Error::Execution("vector cannot contain metrics with the same labelset".to_string())
}
