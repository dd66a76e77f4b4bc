//! Sets the resource limits of one evaluation, and counts how much of them it has used.

use std::cell::Cell;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Instant;

use crate::{Error, Result};

/// The clock is checked each time this many values have been computed. Computing them takes well under a millisecond.
const WORK_PER_CHECK: usize = 1 << 15;
/// Limit (Queries): The number of series that one selector may match.
const SERIES_MAX: usize = 200_000;
/// Limit (Queries): The number of samples that one query may read.
const SAMPLES_MAX: u64 = 2_000_000_000;

/// Settings and limits of an evaluation.
#[derive(Clone, Debug)]
pub struct Options {
    /// A sample is used as the value of its series for at most this long.
    pub lookback_ms: i64,
    /// The default step of a subquery.
    pub subquery_step_ms: i64,
    /// If this is set, ranges are shortened so that they begin after this time, unless they have `offset` or `@`. It applies only to
    /// instant queries.
    pub ranges_after_ms: Option<i64>,
    /// One selector may select at most this many series.
    pub series_max: usize,
    /// An evaluation may read at most this many samples from the store.
    pub samples_max: u64,
    /// Values and labels, including those of the answer, may use at most this many bytes at one time.
    pub memory_max: usize,
    /// The evaluation fails if it is still running at this time.
    pub deadline: Option<Instant>,
    /// Ends the evaluation when it is set.
    pub cancelled: Option<Arc<AtomicBool>>,
}

impl Default for Options {
    fn default() -> Options {
        Options {
            lookback_ms: 300_000,
            subquery_step_ms: 60_000,
            ranges_after_ms: None,
            series_max: SERIES_MAX,
            samples_max: SAMPLES_MAX,
            memory_max: 512 << 20,
            deadline: None,
            cancelled: None,
        }
    }
}

impl Options {
    /// Whether the evaluation was cancelled, or its time is up.
    pub(crate) fn is_over(&self) -> bool {
        self.check().is_err()
    }

    fn check(&self) -> Result<()> {
        if self.cancelled.as_ref().is_some_and(|flag| flag.load(Ordering::Relaxed)) {
            Err(Error::Cancelled)
        } else if self.deadline.is_some_and(|deadline| Instant::now() >= deadline) {
            Err(Error::Timeout)
        } else {
            Ok(())
        }
    }
}

pub(crate) struct Budget {
    pub options: Options,
    bytes: Cell<usize>,
    samples: Cell<u64>,
    computed: Cell<u64>,
    work: Cell<usize>,
}

/// Memory that counts against the budget until this is dropped.
pub(crate) struct Held<'a> {
    budget: &'a Budget,
    bytes: usize,
}

impl Budget {
    pub(crate) fn new(options: &Options) -> Budget {
        Budget {
            options: options.clone(),
            bytes: Cell::new(0),
            samples: Cell::new(0),
            computed: Cell::new(0),
            work: Cell::new(0),
        }
    }

    /// Counts the work for this number of values, and periodically checks whether the evaluation is cancelled or its time is up.
    #[inline]
    pub(crate) fn work(&self, values: usize) -> Result<()> {
        self.work.set(self.work.get() + values);
        if self.work.get() < WORK_PER_CHECK { Ok(()) } else { self.check() }
    }

    pub(crate) fn check(&self) -> Result<()> {
        self.work.set(0);
        self.options.check()
    }

    /// Counts work that grows with the number of steps.
    #[inline]
    pub(crate) fn compute(&self, values: usize) -> Result<()> {
        self.computed.set(self.computed.get() + values as u64);
        self.work(values + 16)
    }

    pub(crate) fn values_computed(&self) -> u64 {
        self.computed.get()
    }

    /// Counts the samples of one series from the store.
    pub(crate) fn read(&self, samples: usize) -> Result<()> {
        self.samples.set(self.samples.get() + samples as u64);
        if self.samples.get() > self.options.samples_max {
            let max = self.options.samples_max;
            return Err(Error::Limit(format!(
                "the query reads more than {max} samples; select fewer series or a shorter time"
            )));
        }
        // Each series counts as some work, because the store may have read from disk even if it found no sample.
        self.work(samples + WORK_PER_CHECK / 64)
    }

    pub(crate) fn samples_read(&self) -> u64 {
        self.samples.get()
    }

    pub(crate) fn nothing(&self) -> Held<'_> {
        Held { budget: self, bytes: 0 }
    }

    pub(crate) fn hold(&self, bytes: usize) -> Result<Held<'_>> {
        let mut held = self.nothing();
        held.grow(bytes)?;
        Ok(held)
    }
}

impl Held<'_> {
    pub(crate) fn grow(&mut self, bytes: usize) -> Result<()> {
        let total = self.budget.bytes.get().saturating_add(bytes);
        let max = self.budget.options.memory_max;
        if total > max {
            let max = if max < 1 << 20 { format!("{max} bytes") } else { format!("{} MiB", max >> 20) };
            return Err(Error::Limit(format!(
                "the query needs more than {max} of memory; select fewer series, aggregate them, or take a longer step"
            )));
        }
        self.budget.bytes.set(total);
        self.bytes += bytes;
        self.budget.work(bytes / 8)
    }

    /// Raises the held memory to `bytes` if it is less. This suits a buffer that is reused.
    pub(crate) fn grow_to(&mut self, bytes: usize) -> Result<()> {
        if bytes > self.bytes { self.grow(bytes - self.bytes) } else { Ok(()) }
    }
}

impl Drop for Held<'_> {
    fn drop(&mut self) {
        self.budget.bytes.set(self.budget.bytes.get() - self.bytes);
    }
}
