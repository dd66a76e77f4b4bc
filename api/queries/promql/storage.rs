//! The interface through which the evaluator reads a store of series.

use rscaler_labels::{Labels, Matcher};

/// A store of series.
pub trait Storage {
    /// The series that meet all `matchers` and may have samples in `from_ms..=to_ms`, in any order. No two have equal labels.
    ///
    /// # Errors
    /// If there are more than `series_max`, or the store fails.
    fn select(
        &self,
        matchers: &[Matcher],
        from_ms: i64,
        to_ms: i64,
        series_max: usize,
    ) -> Result<Box<dyn SeriesSet + '_>, StorageError>;

    /// Like `select`, for the latest samples. A series with a [longer lookback](SeriesSet::longer_lookback_ms) is
    /// selected and read from that much earlier on.
    ///
    /// # Errors
    /// As for [`Storage::select`].
    fn select_latest(
        &self,
        matchers: &[Matcher],
        from_ms: i64,
        to_ms: i64,
        series_max: usize,
    ) -> Result<Box<dyn SeriesSet + '_>, StorageError> {
        self.select(matchers, from_ms, to_ms, series_max)
    }

    /// Returns the time since which raw samples are kept. Before it, the store has only rollups.
    fn raw_since_ms(&self) -> i64 {
        i64::MIN
    }
}

/// Selected series. Their samples are read one series at a time, so that a query never holds all of them.
pub trait SeriesSet {
    /// The labels of each series.
    fn labels(&self) -> &[Labels];

    /// Replaces `out` with the samples that the series at `index` has in the selected time, stale markers included. It is
    /// fastest if the indexes ascend.
    ///
    /// # Errors
    /// If the store fails.
    fn read(&mut self, index: usize, out: &mut Samples) -> Result<(), StorageError>;

    /// Allows the store to return rollups of up to this width in place of raw samples. Without this call, it returns rollups only for
    /// times whose samples have expired.
    fn accept_rollups(&mut self, _width_ms: i64) {}

    /// Returns how much longer than the usual lookback a sample of the series at `index` stays valid, because its samples are far apart.
    fn longer_lookback_ms(&self, _index: usize) -> i64 {
        0
    }
}

/// The samples of one series, ordered by time.
#[derive(Clone, PartialEq, Debug, Default)]
pub struct Samples {
    /// The times of the samples, in ms since the Unix epoch.
    pub times: Vec<i64>,
    /// One value for each entry of `times`.
    pub values: Vec<f64>,
    /// The rollups that replace the samples before `times`. They are ordered by time, and do not overlap. The answer of a query has none.
    pub rollups: Vec<Rollup>,
}

/// A summary of consecutive samples. It may reach beyond the selected time.
#[derive(Clone, Copy, PartialEq, Debug)]
pub struct Rollup {
    /// The time of the first sample.
    pub first_ms: i64,
    /// The time of the last sample.
    pub last_ms: i64,
    /// The value of the first sample.
    pub first: f64,
    /// The value of the last sample.
    pub last: f64,
    /// The smallest value.
    pub min: f64,
    /// The largest value.
    pub max: f64,
    /// The sum of the values.
    pub sum: f64,
    /// The number of samples, at least 1.
    pub count: u32,
    /// What a counter has gained from the first to the last sample.
    pub increase: f64,
    /// Whether the series ends after this rollup.
    pub has_ended: bool,
    /// Whether only `min`, `max`, `sum` and `count` are known. The first and the last value are then the mean.
    pub is_estimated: bool,
}

impl Rollup {
    /// The summary of one sample.
    pub fn of_sample(time: i64, value: f64) -> Rollup {
        let first = value;
        let last = value;
        let min = value;
        let max = value;
        let sum = value;
        let first_ms = time;
        let last_ms = time;
        let has_ended = false;
        let is_estimated = false;
        Rollup {
            first_ms,
            last_ms,
            first,
            last,
            min,
            max,
            sum,
            count: 1,
            increase: 0.0,
            has_ended,
            is_estimated,
        }
    }
}

/// Why a store did not answer.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
pub enum StorageError {
    /// More series match than were allowed.
    #[error("too many series match")]
    TooManySeries,
    /// The store's data can't be read.
    #[error("{0}")]
    Failed(String),
}
