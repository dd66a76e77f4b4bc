//! Queries and their results.

pub(super) mod execute;
pub(super) mod plan;
pub(super) mod rate;
pub(super) mod read;

use std::sync::Arc;

use super::block::TIME_MAX;
use super::{Error, SeriesKey};

/// How the samples of a step are combined into one value.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum Agg {
    /// The sum divided by the number of samples.
    Avg,
    /// The smallest value.
    Min,
    /// The largest value.
    Max,
    /// All values added up.
    Sum,
    /// The number of samples.
    Count,
    /// The newest value. If the data exists only as rollups of an earlier release, this is the mean of the newest rollup.
    Last,
    /// The growth of a counter per second, like Prometheus's `rate()` over the step. If the step has a single sample, it is
    /// the growth since the sample before. A decrease counts as a restart from zero. If only rollups of an earlier release are
    /// left, their maximum values are used; growth after a restart within a rollup may then be missing.
    Rate,
}

/// Selects the series of a query.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Selector {
    /// The exact name of one counter. A query never spans several counters.
    pub counter: String,
    /// Selects the series of these nodes. `None` selects all nodes.
    pub nodes: Option<Vec<String>>,
    /// Selects the series of this JVM. `None` selects all series, with and without a JVM.
    pub jvm: Option<String>,
    /// Selects the series of this instance. `None` selects all series, with and without an instance.
    pub instance: Option<String>,
}

impl Selector {
    pub(super) fn matches(&self, key: &SeriesKey) -> bool {
        self.jvm.as_deref().is_none_or(|jvm| key.target_labels.as_deref() == Some(jvm))
            && self
                .instance
                .as_deref()
                .is_none_or(|instance| key.parts().instance_text().as_deref() == Some(instance))
    }
}

/// Asks for the samples of some series in a time range, optionally aggregated in steps.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Query {
    /// Selects the series to read.
    pub selector: Selector,
    /// Start in ms, inclusive. With a step, the range is extended to whole steps.
    pub from: i64,
    /// End, in ms, exclusive.
    pub to: i64,
    /// Length of a step in ms. Steps start at its multiples since the Unix epoch. Without a step, the result has the samples
    /// themselves.
    pub step: Option<i64>,
    /// How the samples of a step are combined into one value.
    pub agg: Agg,
    /// How the values of all series are combined into one row. `None` returns a row for each series. Needs a step, and can't
    /// be [`Agg::Last`] or [`Agg::Rate`].
    pub across: Option<Agg>,
}

/// Limits for the cost of a query.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Limits {
    /// A query may select at most this many series.
    pub series: usize,
    /// The result may have at most this many points.
    pub points: usize,
    /// A query may read at most this many samples and rollups.
    pub samples: u64,
}

impl Default for Limits {
    fn default() -> Self {
        Self { series: 10_000, points: 1_000_000, samples: 100_000_000 }
    }
}

/// The points of one series, or of all series combined.
#[derive(Debug, Clone, PartialEq)]
pub struct Row {
    /// The series; `None` if all series were combined.
    pub key: Option<Arc<SeriesKey>>,
    /// Times in ms and values, ordered by time. The time of a step is its start. Steps without samples are left out.
    pub points: Vec<(i64, f64)>,
}

/// The result of a query.
#[derive(Debug, Clone, PartialEq, Default)]
pub struct QueryResult {
    /// A row for each series that has points, ordered by series id. Only one row if [`Query::across`] is set.
    pub rows: Vec<Row>,
    /// The number of blocks that were decoded.
    pub blocks_read: usize,
    /// The number of samples and rollups that were decoded from blocks and heads.
    pub samples_read: u64,
}

impl Query {
    /// The time range in ms, extended to whole steps.
    pub(super) fn range(&self) -> Result<(i64, i64), Error> {
        if self.from >= self.to {
            return Err(Error::Invalid("the range ends before it begins"));
        }
        // All samples are within these limits, and the sums below can't overflow.
        let from = self.from.clamp(0, TIME_MAX);
        let to = self.to.clamp(0, TIME_MAX);
        let Some(step) = self.step else {
            return if self.across.is_some() || self.agg == Agg::Rate {
                Err(Error::Invalid("this aggregation needs a step: set `step`, such as `1m`"))
            } else {
                Ok((from, to))
            };
        };
        if !(1..=TIME_MAX).contains(&step) {
            return Err(Error::Invalid("the step is zero, negative or too long"));
        }
        if matches!(self.across, Some(Agg::Last | Agg::Rate)) {
            return Err(Error::Invalid("series can only be combined by avg, min, max, sum or count"));
        }
        Ok((from / step * step, (to + step - 1) / step * step))
    }
}
