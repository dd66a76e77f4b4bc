//! What the evaluator needs of a store.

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
}

/// The samples of one series, ordered by time.
#[derive(Clone, PartialEq, Debug, Default)]
pub struct Samples {
    /// In ms since the Unix epoch.
    pub times: Vec<i64>,
    /// One for each time.
    pub values: Vec<f64>,
}

/// Why a store did not answer.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
pub enum StorageError {
    /// More series match than were allowed.
    #[error("too many series match")]
    TooManySeries,
    /// Its data can't be read.
    #[error("{0}")]
    Failed(String),
}
