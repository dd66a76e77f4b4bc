//! Decides which jobs on blocks are due, and takes their results.

use std::sync::Arc;

use super::block_index::Stored;
use super::jobs::{Job, MergeJob};
use super::record::{GROUP, Sealed, Series};
use super::store::SeriesStore;
use super::{BlockId, BlockMeta, DELETIONS_MAX, Resolution, SeriesId};

/// The inputs of a merge may have at most this many bytes together, so that the merged block stays below [`super::BLOCK_BYTES_MAX`].
/// Because of this limit, a new version of an encoder must not change the sizes of blocks. Otherwise peers of two versions would merge
/// different blocks, and could not repair each other's blocks.
const MERGED_BYTES_MAX: u32 = 40 * 1024;
const DAY_MS: i64 = 24 * 3_600_000;
/// Blocks of this tier are not merged further.
const TIER_MAX: u8 = 3;
/// One call of [`SeriesStore::take_jobs`] checks at most this many series, because it holds the lock on the state.
const LOOKED_AT_MAX: usize = 4096;

/// The limits that make a merge due for one resolution. Blocks of the same tier are merged when there are `blocks` of them, when they have
/// `entries` samples or rollups, or when one more block would make them span more than `span_ms`.
struct Fan {
    blocks: usize,
    entries: u32,
    span_ms: i64,
}

/// The blocks that a merge job will read, and what it will make of them. See [`MergeJob`] for the fields.
struct DueMerge<'a> {
    inputs: &'a [Stored],
    tier: Option<u8>,
    rolls_up: bool,
}

impl<'a> DueMerge<'a> {
    /// Merges blocks of one tier into a block of the next tier.
    fn into_next_tier(inputs: &'a [Stored]) -> Self {
        DueMerge { inputs, tier: Some(inputs[0].tier + 1), rolls_up: false }
    }
}

impl SeriesStore {
    /// Returns the merge limits of a resolution. A merged raw block has up to 8,640 samples, which is a day with a sample every 10 s. A
    /// merged block of rollups has a week of 5-minute rollups, or half a year of hourly ones. The time spans are limited because a block
    /// is only deleted when all of its data has expired.
    fn fan(&self, resolution: Resolution) -> Fan {
        // The larger size is used only once all peers support it, because all peers must merge the same blocks.
        let hours = if self.rolls_up_all { 4_320 } else { 2_016 };
        match resolution {
            Resolution::Raw => Fan { blocks: 12, entries: 8_640, span_ms: 4 * DAY_MS },
            Resolution::FiveMinutes => Fan { blocks: 8, entries: 2_016, span_ms: 30 * DAY_MS },
            Resolution::Hour => Fan { blocks: 8, entries: hours, span_ms: 180 * DAY_MS },
        }
    }

    /// From now on series with labels get rollups, too, and rollups get edges. The series of the counters in `raw_only` get
    /// no more rollups. This setting is not stored, so once all peers support it, it must be called before each log entry is
    /// applied.
    pub fn roll_up_all<'a>(&mut self, raw_only: impl Iterator<Item = &'a str> + Clone) {
        if self.rolls_up_all && raw_only.clone().eq(self.raw_only.iter().map(|name| &**name)) {
            return;
        }
        self.rolls_up_all = true;
        self.raw_only = raw_only.map(Into::into).collect();
        self.candidates = self.dictionary.ids().collect();
    }

    /// Whether the raw samples of a counter's series get rollups.
    pub fn rolls_up_counter(&self, counter: &str, is_labelled: bool) -> bool {
        (self.rolls_up_all || !is_labelled) && self.raw_only.iter().all(|name| **name != *counter)
    }

    pub(super) fn rolls_up(&self, id: SeriesId) -> bool {
        let entry = self.dictionary.entry(id);
        entry.is_some_and(|entry| self.rolls_up_counter(&entry.key.counter, entry.key.is_labelled()))
    }

    /// Returns up to `max` jobs: first those for sealed heads, then merges and rollups. The caller must confirm or abandon
    /// each of them. A series has at most one merge job at a time.
    pub fn take_jobs(&mut self, max: usize) -> Vec<Job> {
        let mut jobs: Vec<Job> = self.seal_jobs.drain(..max.min(self.seal_jobs.len())).collect();
        // Drops jobs of series that have been removed.
        jobs.retain(|job| !matches!(job, Job::Seal(seal) if !self.is_sealing(&seal.sealed)));
        for _ in 0..LOOKED_AT_MAX {
            if jobs.len() >= max {
                break;
            }
            let Some(id) = self.candidates.pop_first() else { break };
            if self.merging.contains(&id) {
                continue;
            }
            if let Some(job) = self.find_merge(id) {
                self.merging.insert(id);
                jobs.push(Job::Merge(job));
            } else if self.series(id).is_some_and(|series| series.is_sealed_after(self.durable)) {
                self.too_new.insert(id);
            }
        }
        jobs
    }

    /// Takes back a job that failed. It will be returned again later.
    pub fn abandon(&mut self, job: Job) {
        let id = job.series();
        match job {
            Job::Seal(seal) => {
                if self.is_sealing(&seal.sealed) {
                    self.seal_jobs.push_back(Job::Seal(seal));
                }
            }
            Job::Merge(_) => {
                self.merging.remove(&id);
                if self.series(id).is_some() {
                    self.candidates.insert(id);
                }
            }
        }
    }

    fn is_sealing(&self, sealed: &Arc<Sealed>) -> bool {
        let of_series = self.sealing.get(&sealed.id.series).into_iter().flatten();
        of_series.into_iter().any(|(other, _)| Arc::ptr_eq(other, sealed))
    }

    /// Tells the store that the blocks of a job are stored. From now on queries read them instead of the job's inputs. The blocks do not
    /// have to be durable yet, but they must become durable before the next checkpoint does.
    pub fn confirm(&mut self, job: &Job, blocks: &[BlockMeta]) {
        let id = job.series();
        self.keep_for_views(id.0 as usize / GROUP);
        let known = match job {
            Job::Seal(seal) => self.is_sealing(&seal.sealed),
            Job::Merge(_) => self.merging.remove(&id) && self.series(id).is_some(),
        };
        if !known {
            // If the series was removed, its new blocks are deleted. Otherwise the job was confirmed twice, and its blocks
            // are in use.
            if self.series(id).is_none() {
                self.deletions.extend(blocks.iter().map(|block| block.id));
            }
            return;
        }
        if let Job::Seal(seal) = job {
            if let Some(sealing) = self.sealing.get_mut(&id) {
                sealing.retain(|(sealed, _)| !Arc::ptr_eq(sealed, &seal.sealed));
                if sealing.is_empty() {
                    self.sealing.remove(&id);
                }
            }
            if let Some(series) = self.series_mut(id) {
                series.insert_blocks(blocks);
            }
            self.settle_stored(id);
        } else if let Job::Merge(merge) = job
            && let Some(series) = self.series_mut(id)
        {
            if merge.tier.is_some() {
                series.blocks.change(merge.resolution, |list| {
                    list.retain(|block| !merge.inputs().any(|input| input == block.id(id, merge.resolution)));
                });
            }
            let overlaps = blocks.iter().any(|block| {
                block.id.resolution > merge.resolution
                    && block.id.start <= series.rolled_to(block.id.resolution)
            });
            series.insert_blocks(blocks);
            if overlaps {
                let covered = series.take_covered(id);
                self.deletions.extend(covered);
                // A new block of rollups may have the same id as the block that it replaces, so any pending deletion of that id is
                // cancelled.
                self.deletions.retain(|old| blocks.iter().all(|block| block.id != *old));
            }
            if merge.tier.is_some() {
                self.deletions.extend(merge.inputs());
            }
        }
        self.candidates.insert(id);
    }

    /// Forgets a block that the storage has lost. Its samples are missing from now on. The newest rollups of a series are made again, as far
    /// as the finer samples are still there.
    pub fn forget(&mut self, id: &BlockId) {
        if let Some(series) = self.series_mut(id.series) {
            series
                .blocks
                .change(id.resolution, |list| list.retain(|block| block.id(id.series, id.resolution) != *id));
            self.candidates.insert(id.series);
        }
    }

    /// Whether queries read this block.
    pub fn is_in_use(&self, id: &BlockId) -> bool {
        self.series(id.series).is_some_and(|series| {
            series.blocks.of(id.resolution).any(|block| block.id(id.series, id.resolution) == *id)
        })
    }

    fn is_about_to_be_stored(&self, id: &BlockId) -> bool {
        self.sealing.get(&id.series).into_iter().flatten().any(|(sealed, _)| sealed.id == *id)
    }

    /// Updates up to which time all sealed samples of a series are in stored blocks. The series' rows then no longer contain
    /// the sealed heads before that time. Blocks may be stored out of order, so this stops at the first head whose block is
    /// not stored.
    pub(super) fn settle_stored(&mut self, id: SeriesId) {
        let still =
            self.sealing.get(&id).and_then(|sealing| sealing.first()).map(|(sealed, _)| sealed.id.start);
        if let Some(series) = self.series_mut(id) {
            let ends = series.blocks.of(Resolution::Raw).map(|block| block.end);
            let stored = ends.filter(|&end| still.is_none_or(|start| end < start)).last();
            series.stored_to = series.stored_to.max(stored.unwrap_or(i64::MIN));
        }
        self.touch(id);
    }

    /// Tells the store that a checkpoint up to the log index `index` is durable. Blocks that were sealed before it may now be merged. They
    /// must not be merged earlier, because a crash could take the peer back to a state in which their samples were still in the head.
    pub fn checkpointed(&mut self, index: u64) {
        self.durable = self.durable.max(index);
        self.candidates.append(&mut self.too_new);
    }

    /// Returns the blocks that must be deleted because they were newer than the state when the peer started, and were not created again.
    /// Applying the log normally creates such blocks again. If their series is removed first, it does not, and no other code would delete
    /// them. The storage must learn of these deletions before it stores another block, because a merge may still create one of these
    /// blocks, and storing a block cancels its deletion.
    pub fn take_not_made_again(&mut self) -> Vec<BlockId> {
        let from = self.ahead.len().saturating_sub(DELETIONS_MAX);
        let candidates = self.ahead[from..].iter().copied();
        let (ahead, past): (Vec<_>, Vec<_>) =
            candidates.partition(|(sealed_at, id)| self.may_be_made_again(*sealed_at, id));
        self.ahead.splice(from.., ahead);
        past.into_iter().map(|(_, id)| id).filter(|id| !self.is_in_use(id)).collect()
    }

    fn may_be_made_again(&self, sealed_at: u64, id: &BlockId) -> bool {
        sealed_at > self.durable || self.is_about_to_be_stored(id) || self.merging.contains(&id.series)
    }

    /// Finds the next merge or rollup of a series, if one is due.
    pub(super) fn find_merge(&self, id: SeriesId) -> Option<MergeJob> {
        let series = self.series(id)?;
        let unstored =
            self.sealing.get(&id).and_then(|sealing| sealing.first()).map(|(sealed, _)| sealed.id.start);
        Resolution::ALL.into_iter().find_map(|resolution| {
            let blocks: Vec<Stored> = series.blocks.of(resolution).collect();
            // A block is ready to be merged if it comes before the first sealed head that is not stored yet, and a crash can no longer
            // undo its sealing.
            let ready = blocks.partition_point(|block| {
                block.sealed_at <= self.durable && unstored.is_none_or(|start| block.end < start)
            });
            let DueMerge { inputs, tier, rolls_up } =
                self.due_merge(id, series, resolution, &blocks[..ready])?;
            Some(MergeJob {
                series: id,
                resolution,
                inputs: inputs.iter().map(|block| block.meta(id, resolution)).collect(),
                tier,
                rolls_up,
                has_edges: self.rolls_up_all,
            })
        })
    }

    /// Chooses the blocks to merge or to roll up next, among the ready `blocks` of one resolution.
    fn due_merge<'a>(
        &self,
        id: SeriesId,
        series: &Series,
        resolution: Resolution,
        blocks: &'a [Stored],
    ) -> Option<DueMerge<'a>> {
        let fan = &self.fan(resolution);
        if resolution == Resolution::Raw && !self.rolls_up(id) {
            // Without rollups, only the tier shows which blocks were merged.
            let fresh = &blocks[blocks.iter().rposition(|block| block.tier > 0).map_or(0, |at| at + 1)..];
            let run = full_run(fresh, fan)?;
            return Some(DueMerge { inputs: &fresh[..run], tier: Some(1), rolls_up: false });
        }
        let Some(coarser) = resolution.coarser() else {
            return mergeable(blocks, resolution, fan).map(DueMerge::into_next_tier);
        };
        let rolled = blocks.partition_point(|block| block.end <= series.rolled_to(coarser));
        let fresh = &blocks[rolled..];
        let floor = self.floors.of(resolution);
        // Expired blocks are rolled up without being merged. Only blocks of tier 0 share a job, because the rollups of several merged
        // blocks might not fit into one block.
        let expired = fresh.iter().take(12).take_while(|block| block.end < floor && block.tier == 0).count();
        if expired > 0 {
            let inputs = &fresh[..within_entries(&fresh[..expired])];
            return Some(DueMerge { inputs, tier: None, rolls_up: true });
        }
        // A block that was already merged is rolled up alone. This happens if it was merged while its series had no rollups, or if its
        // rollup was lost in a crash.
        if fresh.first().is_some_and(|block| block.tier > 0) {
            return Some(DueMerge { inputs: &fresh[..1], tier: None, rolls_up: true });
        }
        if let Some(run) = full_run(fresh, fan) {
            return Some(DueMerge { inputs: &fresh[..run], tier: Some(1), rolls_up: true });
        }
        mergeable(&blocks[..rolled], resolution, fan).map(DueMerge::into_next_tier)
    }
}

/// Returns how many of these blocks fit into one block. The result is at least 1.
fn within_entries(blocks: &[Stored]) -> usize {
    let mut entries = 0;
    let fitting = blocks.iter().take_while(|block| {
        entries += u32::from(block.count);
        entries <= 8_640
    });
    fitting.count().max(1)
}

/// Returns how many of the oldest `blocks` should be merged into one. Returns `None` if the merged block would still have room for one
/// more.
fn full_run(blocks: &[Stored], fan: &Fan) -> Option<usize> {
    let first = blocks.first()?;
    let mut entries = 0;
    let mut bytes = 0;
    for (at, block) in blocks.iter().enumerate() {
        entries += u32::from(block.count);
        bytes += u32::from(block.bytes);
        let fits = block.tier == first.tier
            && entries <= fan.entries
            && bytes <= MERGED_BYTES_MAX
            && block.end - first.start <= fan.span_ms;
        if !fits {
            return Some(at.max(1));
        }
        if at + 1 == fan.blocks || entries == fan.entries {
            return Some(at + 1);
        }
    }
    None
}

/// The oldest blocks that are due to be merged with each other. `blocks` must already be rolled up, if there is a coarser
/// resolution.
fn mergeable<'a>(blocks: &'a [Stored], resolution: Resolution, fan: &Fan) -> Option<&'a [Stored]> {
    // Raw blocks are merged only once, in the job that rolls them up. Those that were rolled up without a merge are about to
    // expire.
    if resolution == Resolution::Raw {
        return None;
    }
    let lowest = u8::from(resolution != Resolution::Hour);
    (0..blocks.len()).find_map(|at| {
        let rest = &blocks[at..];
        if at > 0 && blocks[at - 1].tier == rest[0].tier || !(lowest..TIER_MAX).contains(&rest[0].tier) {
            return None;
        }
        let run = full_run(rest, fan)?;
        // No merge is due if the run is still short and ends only because the next block has another tier. A run of one block is not
        // merged either, because that gains nothing.
        let cut = rest.get(run).is_some_and(|next| next.tier != rest[0].tier) && run < fan.blocks;
        (run > 1 && !cut).then(|| &rest[..run])
    })
}

impl Series {
    /// Whether the series has blocks that were sealed after the log index `index`.
    fn is_sealed_after(&self, index: u64) -> bool {
        Resolution::ALL
            .iter()
            .any(|resolution| self.blocks.of(*resolution).last().is_some_and(|block| block.sealed_at > index))
    }

    pub(super) fn insert_blocks(&mut self, blocks: &[BlockMeta]) {
        for some in blocks.chunk_by(|one, next| one.id.resolution == next.id.resolution) {
            self.blocks.change(some[0].id.resolution, |list| {
                for meta in some {
                    list.insert(list.partition_point(|block| block.start < meta.id.start), Stored::of(meta));
                }
            });
        }
    }
}
