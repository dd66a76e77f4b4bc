//! The memory that is reserved for the index of blocks.
//!
//! Each series reserves the memory that it will need once its retention is full. A quota can't count the actual blocks,
//! because peers merge and delete them at their own pace. Blocks also appear long after their series was created, when it is
//! too late to refuse it.
//!
//! Raw samples count for a year at most. Earlier releases had no such quota, and a small fleet that keeps them for ten years must
//! still get new series.

use std::time::Duration;

use crate::Retention;
use crate::encoding::columns::Samples;
use crate::record::Series;
use crate::store::LABELLED_TAIL_SAMPLES;

/// Limit (Series): The memory that all series may reserve for the index of their stored samples. It grows in proportion if you raise
/// `series_max`.
pub const INDEX_MAX: u64 = 3 << 30;

/// The memory that one block takes in its series and in the storage's catalog, in bytes.
const BLOCK_BYTES: u64 = 44;
const DAY_S: u64 = 86_400;
const YEAR_S: u64 = 365 * DAY_S;
/// The interval that is assumed for a series that was not sealed yet.
const USUAL_INTERVAL_MS: i64 = 15_000;

/// The totals from which the reserved memory is computed. They cover the series that count for quotas.
#[derive(Debug, Default, Clone, Copy)]
pub(crate) struct Reserved {
    series: u64,
    with_rollups: u64,
    raw_blocks_a_year: u64,
}

impl Reserved {
    pub(crate) fn add(&mut self, series: &Series) {
        self.change(series, u64::wrapping_add);
    }

    /// Takes back the reservation of a series, which must be unchanged since it was added.
    pub(crate) fn remove(&mut self, series: &Series) {
        self.change(series, u64::wrapping_sub);
    }

    fn change(&mut self, series: &Series, by: fn(u64, u64) -> u64) {
        if series.is_counted {
            self.series = by(self.series, 1);
            self.with_rollups = by(self.with_rollups, u64::from(!series.is_labelled));
            self.raw_blocks_a_year = by(self.raw_blocks_a_year, raw_blocks_a_year(series));
        }
    }

    /// Returns the reserved memory for this retention, in bytes. The formula follows the merges in `due`: up to 12 raw blocks and about 12
    /// blocks of rollups wait for a merge, and merged rollups cover 7 and 84 days. The result decides which series are created, so the
    /// formula must be the same in all releases.
    pub(crate) fn bytes(&self, kept: &Retention) -> u64 {
        let merged = self.raw_blocks_a_year * kept.raw.as_secs().min(YEAR_S) / YEAR_S;
        (12 * self.series + merged + rollup_blocks(kept) * self.with_rollups) * BLOCK_BYTES
    }

    /// Returns the memory for the rollups of series with labels, in bytes. This memory is not reserved, so that the store still fits as
    /// many of these series as the releases that did not roll them up.
    pub(crate) fn unreserved_bytes(&self, kept: &Retention) -> u64 {
        (self.series - self.with_rollups) * rollup_blocks(kept) * BLOCK_BYTES
    }
}

fn rollup_blocks(kept: &Retention) -> u64 {
    let seconds = |kept: Duration| kept.as_secs().min(100 * YEAR_S);
    let five_minutes = seconds(kept.five_minutes.max(kept.raw));
    12 + five_minutes / (7 * DAY_S) + seconds(kept.hour).max(five_minutes) / (84 * DAY_S)
}

/// Estimates how many raw blocks a series gets in a year. A merged block has 8,640 samples, or at most three days. The
/// interval is taken from the last sealed samples, which are the same on all peers.
fn raw_blocks_a_year(series: &Series) -> u64 {
    let mut tail = Samples::default();
    let _ = series.tail.packed().unpack(&mut Vec::new(), &mut tail);
    let interval_ms = tail
        .times
        .last_chunk::<LABELLED_TAIL_SAMPLES>()
        .map_or(USUAL_INTERVAL_MS, |[first, _, last]| last.saturating_sub(*first) / 2);
    YEAR_S * 1000 / (8_640 * interval_ms.clamp(1_000, 30_000) as u64)
}
