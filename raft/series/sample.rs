//! Samples that are added to the store, why they may be refused, and statistics.

use super::SeriesId;

/// The log index and the time at which a command is applied.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct At {
    /// The index of the log entry.
    pub index: u64,
    /// The replicated wall clock, in ms since the Unix epoch.
    pub now_ms: i64,
}

/// One sample of one series.
#[derive(Debug, Clone, Copy, PartialEq)]
pub struct Sample {
    /// The series to which the sample belongs. If it does not exist, the sample is refused as [`Refusal::UnknownSeries`].
    pub series: SeriesId,
    /// Its time, in ms since the Unix epoch.
    pub t_ms: i64,
    /// The measured value. The sample is refused if this is NaN, or if its absolute value exceeds [`super::VALUE_MAX`].
    pub value: f64,
}

/// Why a sample was refused. The numbers are part of the stored format.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Refusal {
    /// No series has this id, or it was removed.
    UnknownSeries = 0,
    /// The series already has a sample with this time, which is kept.
    Duplicate = 1,
    /// It is older than a sealed sample of the series, or older than the newest one by [`super::SEAL_SPAN_MS`] or more.
    Late = 2,
    /// It is more than [`super::FUTURE_MS`] ahead of the replicated clock.
    Future = 3,
    /// It is older than the retention of raw samples.
    Expired = 4,
    /// Its value is NaN.
    NotANumber = 5,
    /// Its absolute value is infinite or greater than [`super::VALUE_MAX`].
    Infinite = 6,
}

/// The number of variants of [`Refusal`].
pub const REFUSALS: usize = 7;

/// Counts of refused samples, indexed by [`Refusal`].
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct Refused(pub [u64; REFUSALS]);

impl Refused {
    /// How many were refused for this reason.
    pub fn of(&self, refusal: Refusal) -> u64 {
        self.0[refusal as usize]
    }

    /// How many were refused in total.
    pub fn total(&self) -> u64 {
        self.0.iter().sum()
    }

    pub(super) fn add(&mut self, refusal: Refusal) {
        self.0[refusal as usize] += 1;
    }
}

/// The result of adding a batch.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct AppendOutcome {
    /// How many samples of the batch were stored.
    pub accepted: u64,
    /// Refused samples, by reason.
    pub refused: Refused,
}

/// The status of a series, for users.
#[derive(Debug, Clone, Copy, PartialEq)]
pub struct SeriesStatus {
    /// The time in ms and the value of its newest sample; `None` if it has none.
    pub latest: Option<(i64, f64)>,
    /// Samples in its head, which is not sealed yet.
    pub open: u32,
    /// The number of its blocks.
    pub blocks: usize,
    /// Samples that were refused since it was created.
    pub refused: Refused,
}

/// Statistics of the whole store, for metrics.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct StoreStatus {
    /// The number of series.
    pub series: usize,
    /// Samples in heads that are not sealed yet.
    pub open_samples: u64,
    /// Sealed heads whose blocks are not stored yet.
    pub sealing: usize,
    /// The number of blocks in storage.
    pub blocks: usize,
    /// Size of the stored blocks, in bytes.
    pub block_bytes: u64,
    /// Blocks that are to be deleted from storage.
    pub deletions: usize,
    /// Samples that were ever accepted.
    pub accepted: u64,
    /// Samples that were ever refused, by reason.
    pub refused: Refused,
    /// Estimated memory of all series, in bytes, for comparison with [`super::MEMORY_MAX`]. The same on all peers.
    pub memory_bytes: u64,
    /// Approximate memory that heads take on this peer, in bytes.
    pub head_bytes: usize,
}
