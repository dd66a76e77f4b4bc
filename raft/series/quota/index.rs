//! The memory that is reserved for the index of blocks.
//!
//! Peers merge and delete blocks at their own pace, so a quota can't count them. And they come long after their series, when it is
//! too late to refuse it. So each series reserves what it will need once its retention is full.
//!
//! Raw samples count for a year at most. Earlier releases had no such quota, and a small fleet that keeps them for ten years must
//! still get new series.

use std::time::Duration;

use crate::Retention;
use crate::encoding::columns::Samples;
use crate::record::Series;
use crate::store::LABELLED_TAIL_SAMPLES;

/// The most memory that series may reserve for the index of their blocks, in bytes.
pub const INDEX_MAX: u64 = 3 << 30;

/// What a block takes in its series and in the storage's catalog.
const BLOCK_BYTES: u64 = 44;
const DAY_S: u64 = 86_400;
const YEAR_S: u64 = 365 * DAY_S;
/// The interval of a series that was not sealed yet.
const USUAL_INTERVAL_MS: i64 = 15_000;

/// Sums over the series that count for quotas.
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

    /// The series must be as it was when it was added.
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

    /// The numbers follow the merges in `due`: up to 12 raw blocks and about 12 of rollups wait for one, and merged rollups cover
    /// 7 and 84 days. They decide which series are created, so they are a format.
    pub(crate) fn bytes(&self, kept: &Retention) -> u64 {
        let merged = self.raw_blocks_a_year * kept.raw.as_secs().min(YEAR_S) / YEAR_S;
        (12 * self.series + merged + rollup_blocks(kept) * self.with_rollups) * BLOCK_BYTES
    }

    /// Series with labels reserve nothing for their rollups, because as many must fit as before they had any.
    pub(crate) fn unreserved_bytes(&self, kept: &Retention) -> u64 {
        (self.series - self.with_rollups) * rollup_blocks(kept) * BLOCK_BYTES
    }
}

fn rollup_blocks(kept: &Retention) -> u64 {
    let seconds = |kept: Duration| kept.as_secs().min(100 * YEAR_S);
    let five_minutes = seconds(kept.five_minutes.max(kept.raw));
    12 + five_minutes / (7 * DAY_S) + seconds(kept.hour).max(five_minutes) / (84 * DAY_S)
}

/// A merged block has 8,640 samples, or three days. The interval is that of the last sealed samples, which all peers have.
fn raw_blocks_a_year(series: &Series) -> u64 {
    let mut tail = Samples::default();
    let _ = series.tail.packed().unpack(&mut Vec::new(), &mut tail);
    let interval_ms = tail
        .times
        .last_chunk::<LABELLED_TAIL_SAMPLES>()
        .map_or(USUAL_INTERVAL_MS, |[first, _, last]| last.saturating_sub(*first) / 2);
    YEAR_S * 1000 / (8_640 * interval_ms.clamp(1_000, 30_000) as u64)
}
