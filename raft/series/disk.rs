//! Measures how much disk space the samples take, and decides which of them must be deleted so that the rest fits into a limit.
//!
//! Peers merge and delete blocks at their own pace, so their measurements differ a little. Therefore only the leader checks the limit. It
//! writes to the log the time before which all peers delete their samples.

use super::Resolution;
use super::retention::Floors;
use super::store::SeriesStore;

/// The bytes that one block takes in the index of a segment.
const INDEX_BYTES: u64 = 20;
/// The rows of a series take this many bytes in addition to its samples.
const SERIES_BYTES: u64 = 96;
/// Blocks are added up by periods of this length, in ms. No rollup is shorter.
const PERIOD_MS: i64 = Resolution::FiveMinutes.width_ms();
/// Ages are tracked up to this many periods. That is eleven years, which is longer than any data is kept.
const PERIODS_MAX: i64 = 11 * 366 * 288;
/// How many groups of series one call of [`SeriesStore::measure`] looks at.
const GROUPS_MAX: usize = 64;

/// The bytes that samples take on this peer, by their age. Blocks whose retention is over do not count, because they are
/// about to be deleted.
#[derive(Debug, Clone)]
pub struct DiskUse {
    /// The number of the present period since the Unix epoch.
    now: i64,
    /// The bytes of blocks, by how many periods ago their last sample was measured.
    by_age: Vec<u64>,
    wants_ages: bool,
    bytes: u64,
    index_bytes: u64,
    next_group: usize,
}

impl DiskUse {
    /// Creates an empty measurement, which [`SeriesStore::measure`] then fills.
    pub fn new(now_ms: i64) -> DiskUse {
        DiskUse {
            now: now_ms.div_euclid(PERIOD_MS),
            by_age: Vec::new(),
            wants_ages: true,
            bytes: 0,
            index_bytes: 0,
            next_group: 0,
        }
    }

    /// Like [`DiskUse::new`], but measures only the sums, which is much quicker. [`DiskUse::cut_to`] does not work on the
    /// result.
    pub fn without_ages(now_ms: i64) -> DiskUse {
        DiskUse { wants_ages: false, ..DiskUse::new(now_ms) }
    }

    /// The memory in which the series list their blocks, in bytes.
    pub fn index_bytes(&self) -> u64 {
        self.index_bytes
    }

    /// The bytes of all blocks, open samples and names of series.
    pub fn bytes(&self) -> u64 {
        self.bytes
    }

    /// Returns the earliest time, in ms, such that deleting all samples before it leaves at most `bytes_max`. Blocks are deleted only as a
    /// whole, and the unsealed samples of present nodes are never deleted. If these samples alone exceed the limit, the result is the time
    /// after the last block. Returns `None` if everything fits, or if there are no blocks.
    pub fn cut_to(&self, bytes_max: u64) -> Option<i64> {
        let mut left = self.bytes;
        let mut cut = None;
        for (age, bytes) in self.by_age.iter().enumerate().rev().filter(|(_, bytes)| **bytes > 0) {
            if left <= bytes_max {
                break;
            }
            left -= bytes;
            cut = Some((self.now - age as i64 + 1) * PERIOD_MS);
        }
        cut
    }

    fn add_block(&mut self, end: i64, bytes: u64) {
        let age = (self.now - end.div_euclid(PERIOD_MS)).clamp(0, PERIODS_MAX) as usize;
        if self.by_age.len() <= age {
            self.by_age.resize(age + 1, 0);
        }
        self.by_age[age] += bytes;
        self.bytes += bytes;
    }
}

impl SeriesStore {
    /// Adds the next few thousand series to a measurement, so that the caller can release the lock on the state in between.
    /// Returns whether there are more.
    pub fn measure(&self, used: &mut DiskUse) -> bool {
        let groups = self.groups.iter().skip(used.next_group).take(GROUPS_MAX);
        for series in groups.flatten().flat_map(|group| group.slots.iter().flatten()) {
            let rows = SERIES_BYTES + (series.head.stream().len() + series.tail.heap_bytes()) as u64;
            if !series.is_former {
                used.bytes += rows;
            } else if series.last >= self.kept_since() {
                // A former node's series is removed when its last sample expires, so its rows count like a block that ends then.
                used.add_block(series.last, rows);
            }
            used.index_bytes += series.blocks.heap_bytes() as u64;
            for resolution in Resolution::ALL {
                let floor = self.floors.of(resolution);
                if !used.wants_ages && !series.blocks.has_before(resolution, floor) {
                    let summary = series.blocks.summary(resolution);
                    used.bytes += summary.bytes + summary.blocks as u64 * INDEX_BYTES;
                    continue;
                }
                for block in series.blocks.of(resolution).filter(|block| block.end >= floor) {
                    used.add_block(block.end, u64::from(block.bytes) + INDEX_BYTES);
                }
            }
        }
        used.next_group += GROUPS_MAX;
        used.next_group < self.groups.len()
    }

    /// The time in ms before which no samples are kept, at any resolution.
    pub fn kept_since(&self) -> i64 {
        self.floors.of(Resolution::Hour)
    }

    /// Ends the retention of all samples before this time. [`SeriesStore::expire`] then deletes them.
    pub fn cut(&mut self, before_ms: i64) {
        self.floors.raise(Floors([before_ms; 3]));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_oldest_blocks_go_and_no_more_than_needed() {
        let mut used = DiskUse::new(100 * PERIOD_MS + 7);
        used.bytes = 50;
        for (period, bytes) in [(10, 100), (20, 150), (20, 50), (90, 400)] {
            used.add_block(period * PERIOD_MS + 1, bytes);
        }
        let cuts = [750, 749, 650, 649, 450, 449, 0].map(|max| used.cut_to(max).map(|at| at / PERIOD_MS));
        assert_eq!(cuts, [None, Some(11), Some(11), Some(21), Some(21), Some(91), Some(91)]);
    }
}
