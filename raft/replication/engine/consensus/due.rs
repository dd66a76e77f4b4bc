//! Decides when checkpoints, snapshots and digests are due, by size and time.

use std::time::Duration;

use rscaler_series::DELETIONS_MAX;

use crate::engine::store::Space;

/// The amount of log that makes a checkpoint due grows with the number of series: it is `checkpoint_bytes` for each group of this many
/// series. This is because a checkpoint writes about 100 bytes for each series.
const SERIES_A_CHECKPOINT: usize = 1 << 17;
/// The interval between checkpoints is divided by this number while more blocks wait for deletion than one checkpoint can delete. These
/// blocks take memory and disk space until they are deleted.
const DELETIONS_SPEEDUP: u32 = 60;
/// How often snapshots are made to release deleted blocks while the disk is nearly full.
const RELEASE_EVERY: Duration = Duration::from_secs(5);
/// While the disk is nearly full, a small snapshot is already due after `snapshot_bytes` divided by this number, because later there may
/// be no room for a snapshot.
const LOW_SPACE_DIVISOR: u64 = 16;

/// When checkpoints, snapshots and digests are due.
#[derive(Clone, Debug)]
pub struct UpkeepConfig {
    /// A checkpoint is due after this long, if any entry was applied. Each checkpoint rewrites the unsealed samples of all series,
    /// although the log already contains them. `checkpoint_bytes` limits how much of the log a restart has to apply again.
    pub checkpoint_every: Duration,
    /// A checkpoint is due after this many bytes of the log were applied. If there are many series, a multiple of this value is used.
    pub checkpoint_bytes: u64,
    /// A snapshot is due after this many bytes of the log were applied. If the last snapshot is larger, its size is used instead, because
    /// the next snapshot has to write about as many bytes.
    pub snapshot_bytes: u64,
    /// A snapshot is due after this long, if at least [`UpkeepConfig::snapshot_entries_min`] entries were applied.
    pub snapshot_every: Duration,
    /// How many entries must have been applied before [`UpkeepConfig::snapshot_every`] makes a snapshot due.
    pub snapshot_entries_min: u64,
    /// A digest of the state is computed at every log index that is a multiple of this number. 0 means never.
    pub digest_every: u64,
}

impl Default for UpkeepConfig {
    fn default() -> Self {
        UpkeepConfig {
            checkpoint_every: Duration::from_secs(3600),
            checkpoint_bytes: 16 << 20,
            snapshot_bytes: 64 << 20,
            snapshot_every: Duration::from_secs(3600),
            snapshot_entries_min: 1000,
            digest_every: 10_000,
        }
    }
}

/// The number and size of the entries that were applied since a checkpoint or snapshot.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub(super) struct Since {
    pub(super) entries: u64,
    pub(super) bytes: u64,
    /// The number of series after the last of these entries.
    pub(super) series: usize,
    /// For a checkpoint, this is the number of blocks that waited for deletion after the last entry. For a snapshot, it is the largest
    /// number of blocks that have waited at one time.
    pub(super) deletions: usize,
}

impl Since {
    pub(super) fn add(&mut self, bytes: usize) {
        self.entries += 1;
        self.bytes += bytes as u64;
    }
}

impl UpkeepConfig {
    pub(super) fn is_digest_due(&self, index: u64) -> bool {
        self.digest_every > 0 && index > 0 && index.is_multiple_of(self.digest_every)
    }

    fn checkpoint_bytes_for(&self, since: &Since) -> u64 {
        self.checkpoint_bytes * (since.series / SERIES_A_CHECKPOINT).max(1) as u64
    }

    pub(super) fn is_checkpoint_due_by_size(&self, since: &Since) -> bool {
        since.bytes >= self.checkpoint_bytes_for(since)
    }

    /// Whether so many changes wait for a checkpoint that less urgent proposals should be delayed. This becomes true well before
    /// [`UpkeepConfig::must_wait_for_storage`], which stops all entries from being applied.
    pub(super) fn is_storage_behind(&self, since: &Since) -> bool {
        since.bytes >= self.checkpoint_bytes_for(since) + self.checkpoint_bytes_for(since) / 2
    }

    /// Whether so many changes wait for a checkpoint that no more entries may be applied until the storage has caught up.
    pub(super) fn must_wait_for_storage(&self, since: &Since) -> bool {
        since.bytes >= self.checkpoint_bytes_for(since) * 3
    }

    pub(super) fn is_checkpoint_due(&self, since: &Since, elapsed: Duration) -> bool {
        let every =
            self.checkpoint_every / if since.deletions > DELETIONS_MAX { DELETIONS_SPEEDUP } else { 1 };
        self.is_checkpoint_due_by_size(since) || since.entries > 0 && elapsed >= every
    }

    /// If the disk is nearly full, a snapshot is due earlier. A new snapshot frees space, because the log before it can be deleted, and so
    /// can the blocks that only the previous snapshot needs. No snapshot is due if writing it would fill the disk.
    pub(super) fn is_snapshot_due(
        &self,
        since: &Since,
        elapsed: Duration,
        last_bytes: u64,
        space: Space,
    ) -> bool {
        match space {
            Space::Ok => {
                since.bytes >= self.snapshot_bytes.max(last_bytes)
                    || since.entries >= self.snapshot_entries_min && elapsed >= self.snapshot_every
            }
            Space::Low { free_bytes, .. } => {
                let worth = last_bytes.clamp(self.snapshot_bytes / LOW_SPACE_DIVISOR, self.snapshot_bytes);
                let frees_space = since.bytes >= worth || since.deletions > 0 && elapsed >= RELEASE_EVERY;
                frees_space && free_bytes > last_bytes + since.bytes
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn things_are_due_by_size_or_by_time() {
        let config = UpkeepConfig::default();
        let since = |entries, bytes| Since { entries, bytes, ..Since::default() };
        let second = Duration::from_secs(1);
        let half = Duration::from_secs(30);
        let hour = Duration::from_secs(3600);
        for (name, since, elapsed, checkpoint, snapshot) in [
            ("nothing was applied", since(0, 0), hour, false, false),
            ("little, just now", since(5, 500), second, false, false),
            ("little, half a minute ago", since(5, 500), half, false, false),
            ("a checkpoint's worth", since(5, 16 << 20), second, true, false),
            (
                "the same with many series",
                Since { series: 1 << 20, ..since(5, 16 << 20) },
                second,
                false,
                false,
            ),
            ("many blocks to delete", Since { deletions: 1 << 20, ..since(5, 500) }, 2 * half, true, false),
            ("few blocks to delete", Since { deletions: 1000, ..since(5, 500) }, 2 * half, false, false),
            ("a snapshot's worth", since(5, 64 << 20), second, true, true),
            ("too few for a snapshot", since(999, 1 << 20), hour, true, false),
            ("enough, an hour ago", since(1000, 1 << 20), hour, true, true),
            ("a small fleet's ten minutes", since(1000, 1 << 20), hour / 6, false, false),
            ("enough, but recently", since(1000, 1 << 20), half, false, false),
        ] {
            assert_eq!(config.is_checkpoint_due(&since, elapsed), checkpoint, "{name}");
            assert_eq!(config.is_snapshot_due(&since, elapsed, 5 << 20, Space::Ok), snapshot, "{name}");
        }
        let large = since(5, 64 << 20);
        assert!(!config.is_snapshot_due(&large, second, 300 << 20, Space::Ok), "the last one was longer");
        assert!(config.is_snapshot_due(&large, second, 50 << 20, Space::Ok), "the last one was shorter");
        let is_due = |elapsed| config.is_snapshot_due(&since(1000, 1 << 20), elapsed, 300 << 20, Space::Ok);
        assert_eq!([is_due(hour / 2), is_due(hour)], [false, true], "a large one is also written every hour");
    }

    #[test]
    fn on_a_full_disk_a_snapshot_is_made_for_the_room_that_the_log_gives_back() {
        let config = UpkeepConfig::default();
        for (name, mebibytes, last, free, due) in [
            ("it gives much and has room", 70, 300, 400, true),
            ("it would fill the disk", 70, 300, 360, false),
            ("it gives little for its size", 60, 300, 400, false),
            ("it gives a small fleet's hour", 20, 2, 400, true),
            ("it gives little", 3, 2, 400, false),
        ] {
            let since = Since { entries: 5, bytes: mebibytes << 20, ..Since::default() };
            let space = Space::Low { free_bytes: free << 20, needed_bytes: 500 << 20 };
            assert_eq!(config.is_snapshot_due(&since, Duration::ZERO, last << 20, space), due, "{name}");
        }
    }

    #[test]
    fn bulk_waits_for_the_storage_before_everything_does() {
        let config = UpkeepConfig::default();
        for (mebibytes, bulk_waits, all_wait) in
            [(16, false, false), (23, false, false), (24, true, false), (47, true, false), (48, true, true)]
        {
            let since = Since { entries: 5, bytes: mebibytes << 20, ..Since::default() };
            assert_eq!(config.is_storage_behind(&since), bulk_waits, "{mebibytes} MiB");
            assert_eq!(config.must_wait_for_storage(&since), all_wait, "{mebibytes} MiB");
        }
    }
}
