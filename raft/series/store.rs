//! The series store, which contains all series and their newest samples.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::hint::black_box;
use std::sync::Arc;

use rscaler_labels::{STALE, is_stale};

use super::backlog::Backlogs;
use super::block::{TIME_MAX, fold, sample_hash};
use super::dictionary::Dictionary;
use super::encoding::columns::Samples;
use super::former::{FormerChanges, Leaving};
use super::head::{Packed, Tail};
use super::jobs::{Job, SealJob};
use super::labelled::UP;
use super::quota::Settings;
use super::quota::index::Reserved;
use super::record::{GROUP, Group, Sealed, Series};
use super::retention::Floors;
use super::sample::{AppendOutcome, At, Refusal, Refused, Sample, SeriesStatus, StoreStatus};
use super::views::Views;
use super::{BlockId, KeyRef, QuotaExceeded, Quotas, Resolution, Rules, SeriesId, SeriesKey};
use rscaler_util::work::rows_touched;

/// A head is sealed when it has this many samples. With a sample every 10 s that is after two hours. Blocks of this size
/// compress nearly as well as possible, and the heads of ten thousand series still fit into about ten megabytes.
pub const SEAL_SAMPLES: u32 = 720;
/// Samples that are further ahead of the replicated clock than this are refused.
pub const FUTURE_MS: i64 = 5 * 60_000;
/// Samples with a greater absolute value are refused, so that no query can have an infinite sum.
pub const VALUE_MAX: f64 = 1e300;
/// [`SeriesStore::window`] can always return this many of the newest sealed samples, no matter when their blocks are stored.
pub const TAIL_SAMPLES: usize = 60;
/// Pass this many series to [`SeriesStore::prefetch`] at once. So many fit into the L1 cache of a processor.
pub const PREFETCHED: usize = 64;
/// A series with labels keeps only this many sealed samples in memory. They are needed only for its last value and its interval, because
/// no command reads its older samples.
pub(super) const LABELLED_TAIL_SAMPLES: usize = 3;
/// How many groups of series one call of [`SeriesStore::add_status`] looks at.
const STATUS_GROUPS: usize = 256;

/// The samples of the control plane on one peer.
///
/// Only applied commands change what readers see, so that is the same on every peer, no matter when the peer encodes,
/// stores, merges or deletes blocks. The store does no I/O and reads no clock.
///
/// Rules for samples:
///
/// - If there are two samples with the same series and time, the first one is kept.
/// - A sample may be older than the newest one of its series, but less than [`super::SEAL_SPAN_MS`] older, and not older than a
///   sealed one. It is inserted at its place.
/// - Samples are refused if they are more than [`FUTURE_MS`] ahead of the replicated clock, older than the retention of raw
///   samples, NaN, or greater than [`VALUE_MAX`]. Refused samples are counted, for each series and in total.
/// - Negative zero is stored as zero.
/// - Series with labels keep every value as it is. Others get a stale marker only by [`SeriesStore::end`].
/// - While a client sends a backlog, its samples may be later: see `backlog`.
#[derive(Debug, Default)]
pub struct SeriesStore {
    pub(super) dictionary: Dictionary,
    pub(super) groups: Vec<Option<Box<Group>>>,
    pub(super) floors: Floors,
    /// Sealed heads whose blocks are not stored yet, by series, the oldest first. The flag says whether the head is in
    /// persisted rows.
    pub(super) sealing: BTreeMap<SeriesId, Vec<(Arc<Sealed>, bool)>>,
    /// Jobs for sealed heads that were not handed out yet.
    pub(super) seal_jobs: VecDeque<Job>,
    /// Series that may have blocks to merge or to roll up.
    pub(super) candidates: BTreeSet<SeriesId>,
    /// Series whose blocks can't be merged before the next checkpoint.
    pub(super) too_new: BTreeSet<SeriesId>,
    /// Series with a merge job that was handed out.
    pub(super) merging: BTreeSet<SeriesId>,
    /// Blocks that are to be deleted from storage.
    pub(super) deletions: VecDeque<BlockId>,
    /// The blocks that existed when the store was loaded, but were sealed after the checkpoint that it was loaded from. Each is paired
    /// with the log index at which it was sealed.
    pub(super) ahead: Vec<(u64, BlockId)>,
    /// Log index of the last durable checkpoint.
    pub(super) durable: u64,
    /// Sum of the hashes of all samples that were ever sealed.
    pub(super) sealed_hash: u64,
    pub(super) accepted: u64,
    /// A lower bound for the times of all samples that were ever accepted. It is known only after [`crate::track_oldest_sample`] was
    /// called.
    pub(super) oldest_ms: Option<i64>,
    pub(super) refused: Refused,
    /// The series that were created since the last checkpoint. `removed` has the series that were removed.
    pub(super) made: BTreeSet<SeriesId>,
    pub(super) removed: BTreeSet<SeriesId>,
    /// Series that were renamed since the last checkpoint.
    pub(super) renamed: BTreeSet<SeriesId>,
    /// The payload of the global row, as it was last persisted.
    pub(super) persisted_global: Vec<u8>,
    pub(super) views: Views,
    pub(super) rules: Rules,
    /// Whether series with labels get rollups, and rollups get edges; see [`SeriesStore::roll_up_all`].
    pub(super) rolls_up_all: bool,
    pub(super) raw_only: Vec<Box<str>>,
    /// The limits that [`SeriesStore::limit_live_series`] has set, if it was called.
    pub(super) settings: Option<Settings>,
    pub(super) backlogs: Backlogs,
    /// Quotas that replace those of the rules. Only tests set them.
    pub(super) quotas: Option<Quotas>,
    pub(super) reserved: Reserved,
    /// The number of samples in all heads.
    pub(super) open_samples: u64,
    /// For each node name, the departures whose series are not all renamed yet, the oldest first. They are persisted by the replicated
    /// state, and not by this store.
    pub(super) leaving: BTreeMap<Arc<str>, Vec<Leaving>>,
    pub(super) former_changes: FormerChanges,
}

impl SeriesStore {
    /// A store without series.
    pub fn new() -> Self {
        Self::default()
    }

    #[inline]
    pub(super) fn series(&self, id: SeriesId) -> Option<&Series> {
        self.groups.get(id.0 as usize / GROUP)?.as_ref()?.slots[id.0 as usize % GROUP].as_deref()
    }

    pub(super) fn series_mut(&mut self, id: SeriesId) -> Option<&mut Series> {
        self.keep_for_views(id.0 as usize / GROUP);
        self.groups.get_mut(id.0 as usize / GROUP)?.as_mut()?.slots[id.0 as usize % GROUP].as_deref_mut()
    }

    /// Marks a series as changed since it was persisted.
    pub(super) fn touch(&mut self, id: SeriesId) {
        self.keep_for_views(id.0 as usize / GROUP);
        if let Some(Some(group)) = self.groups.get_mut(id.0 as usize / GROUP)
            && let Some(series) = &mut group.slots[id.0 as usize % GROUP]
        {
            series.changed = true;
            (group.changed, group.unhashed) = (true, true);
        }
    }

    /// Adds an empty series for an entry of the dictionary.
    pub(super) fn add_series(&mut self, id: SeriesId) {
        let key = self.dictionary.entry(id).map(|entry| &entry.key);
        let node = key.map(|key| Arc::clone(&key.node)).unwrap_or_default();
        let series = Series { node, is_labelled: key.is_some_and(|key| key.is_labelled()), ..Series::new() };
        self.reserved.add(&series);
        let at = id.0 as usize / GROUP;
        if self.groups.len() <= at {
            self.groups.resize_with(at + 1, || None);
        }
        self.keep_for_views(at);
        let drain = self.views.drain;
        let hashes = self.views.hashes;
        let group = self.groups[at].get_or_insert_with(|| Box::new(Group { drain, hashes, ..Group::new() }));
        (group.changed, group.unhashed) = (true, true);
        group.slots[id.0 as usize % GROUP] = Some(Box::new(series));
    }

    /// Returns the id of the series with this key, and creates the series if it is new. For series that peers collect.
    ///
    /// # Errors
    /// Those of [`SeriesStore::make`].
    pub fn intern(&mut self, at: At, key: KeyRef<'_>) -> Result<SeriesId, QuotaExceeded> {
        self.make(at, key, None)
    }

    /// Returns the id of the series with this key, and creates the series if it is new. `client` is the client that pushes
    /// it, or `None` if peers collect it.
    ///
    /// # Errors
    /// The quota that does not allow another series. Nothing has changed then.
    pub fn make(&mut self, at: At, key: KeyRef<'_>, client: Option<&str>) -> Result<SeriesId, QuotaExceeded> {
        if let Some(id) = self.dictionary.id(key) {
            if id >= self.first_present(key.node) {
                return Ok(id);
            }
            self.rename_former(id);
        }
        let is_up = self.settings.is_some() && key.target().and(key.own_labels) == Some(UP);
        self.check_quotas(key.counter, key.node, client, is_up)?;
        self.add_new(at, key, client)
    }

    /// Adds a series if there is memory for it. The quotas of its node, counter and client are not checked.
    pub(super) fn add_new(
        &mut self,
        at: At,
        key: KeyRef<'_>,
        client: Option<&str>,
    ) -> Result<SeriesId, QuotaExceeded> {
        self.make_room();
        if self.memory_bytes() >= self.memory_max() {
            return Err(QuotaExceeded::Memory);
        }
        let id = self.dictionary.add(key, at.now_ms, client);
        self.add_series(id);
        self.made.insert(id);
        Ok(id)
    }

    /// The number of series.
    pub fn count(&self) -> usize {
        self.dictionary.len()
    }

    /// The number of blocks that checkpoints have yet to delete. Differs between peers.
    pub fn deletions_waiting(&self) -> usize {
        self.deletions.len()
    }

    /// The id of the series with this key, if there is one.
    pub fn id(&self, key: KeyRef<'_>) -> Option<SeriesId> {
        self.dictionary.id(key).filter(|id| *id >= self.first_present(key.node))
    }

    /// The key of a series; `None` if no series has this id.
    pub fn key(&self, id: SeriesId) -> Option<&Arc<SeriesKey>> {
        rows_touched(1);
        self.dictionary.entry(id).map(|entry| &entry.key)
    }

    /// The node of a series. Much faster than [`Self::key`].
    #[inline]
    pub fn node(&self, id: SeriesId) -> Option<&Arc<str>> {
        self.series(id).map(|series| &series.node)
    }

    /// The ids of a node's series, ascending. Those of a former node are found by its [`super::former_place`].
    pub fn of_node(&self, node: &str) -> Vec<SeriesId> {
        self.at_place(node, |node| self.dictionary.of_node(node))
    }

    /// The first `max` ids of a node's series, ascending.
    pub fn some_of_node(&self, node: &str, max: usize) -> Vec<SeriesId> {
        let first = self.first_present(node);
        self.dictionary.of_node(node).filter(|id| *id >= first).take(max).collect()
    }

    /// How many series a node has.
    pub fn count_of_node(&self, node: &str) -> usize {
        self.of_node(node).len()
    }

    /// How many series a counter has.
    pub fn count_of_counter(&self, counter: &str) -> usize {
        self.dictionary.count_of_counter(counter)
    }

    /// Returns the names of all counters that have series, in ascending order. Some of these counters may have been deleted.
    pub fn counters(&self) -> impl Iterator<Item = &Arc<str>> {
        self.dictionary.counters()
    }

    /// The nodes and other places at which a counter has series, ascending.
    pub fn places_of(&self, counter: &str) -> impl Iterator<Item = &Arc<str>> + use<'_> {
        self.dictionary.places_of(counter)
    }

    /// The first `max` ids of a counter's series, ordered by node, then ascending.
    pub fn some_of_counter(&self, counter: &str, max: usize) -> Vec<SeriesId> {
        self.dictionary.of_counter(counter).take(max).collect()
    }

    /// The ids of a counter's series, ordered by node, then ascending.
    pub fn of_counter(&self, counter: &str) -> Vec<SeriesId> {
        self.dictionary.of_counter(counter).collect()
    }

    /// The ids of a counter's series on a node, ascending.
    pub fn of_counter_on(&self, counter: &str, node: &str) -> Vec<SeriesId> {
        self.at_place(node, |node| self.dictionary.of_counter_on(counter, node))
    }

    /// Adds samples in the given order.
    pub fn append(&mut self, at: At, batch: impl IntoIterator<Item = Sample>) -> AppendOutcome {
        let mut outcome = AppendOutcome::default();
        for Sample { series, t_ms, value } in batch {
            match self.push(at, series, t_ms, value) {
                Ok(()) => outcome.accepted += 1,
                Err(refusal) => outcome.refused.add(refusal),
            }
        }
        outcome
    }

    /// Loads series into the processor's cache. In these short loops the processor fetches many of them from memory at once,
    /// while [`Self::push`] would wait for one after the other.
    pub fn prefetch(&self, ids: impl Iterator<Item = SeriesId> + Clone) {
        let all = ids.filter_map(|id| self.series(id));
        black_box(all.clone().fold(0, |any, series| any ^ series.last ^ i64::from(series.head.count())));
        black_box(all.fold(0, |any, series| any ^ series.head.last_byte()));
    }

    /// Adds a sample.
    ///
    /// # Errors
    /// Why it was refused. The refusal has been counted.
    #[inline]
    pub fn push(&mut self, at: At, id: SeriesId, t_ms: i64, value: f64) -> Result<(), Refusal> {
        self.add(at, id, t_ms, value, false)
    }

    /// Whether all peers can read what [`SeriesStore::end`] stores.
    pub fn marks_ends(&self) -> bool {
        self.rolls_up_all
    }

    /// Ends a series with a stale marker, unless it already ends with a marker or has a sample at `t_ms` or later. If the series has no
    /// labels, only PromQL sees the marker.
    pub fn end(&mut self, at: At, id: SeriesId, t_ms: i64) {
        if self.live_at(id).is_some_and(|last| last < t_ms) {
            let _ = self.add(at, id, t_ms, STALE, true);
        }
    }

    /// The time of the newest sample of a series, unless a stale marker has ended it.
    pub fn live_at(&self, id: SeriesId) -> Option<i64> {
        self.series(id)
            .filter(|series| series.last > i64::MIN && !is_stale(series.last_value))
            .map(|series| series.last)
    }

    #[inline]
    fn add(&mut self, at: At, id: SeriesId, t_ms: i64, value: f64, is_marker: bool) -> Result<(), Refusal> {
        rows_touched(1);
        self.keep_for_views(id.0 as usize / GROUP);
        let has_room = self.backlogs.exist() && self.has_room_for_backlogs();
        let Self { groups, floors, dictionary, backlogs, .. } = self;
        let group = groups.get_mut(id.0 as usize / GROUP).and_then(Option::as_mut);
        let Some((changed, Some(series))) = group.map(|group| {
            let Group { slots, changed, unhashed, .. } = &mut **group;
            ((changed, unhashed), slots[id.0 as usize % GROUP].as_deref_mut())
        }) else {
            self.refused.add(Refusal::UnknownSeries);
            return Err(Refusal::UnknownSeries);
        };
        (*changed.0, *changed.1, series.changed) = (true, true, true);
        let is_held = || has_room && backlogs.holds(at, dictionary.entry(id));
        let is_verbatim = series.is_labelled || is_marker;
        let usual = series.seals_at(id, &self.rules);
        // Turns negative zero into zero, because negative zero can't be stored as an integer.
        let value = if is_verbatim { value } else { value + 0.0 };
        let added = if value.is_nan() && !is_verbatim {
            Err(Refusal::NotANumber)
        } else if value.abs() > VALUE_MAX && !is_verbatim {
            Err(Refusal::Infinite)
        } else if t_ms > at.now_ms.saturating_add(FUTURE_MS) || t_ms >= TIME_MAX {
            Err(Refusal::Future)
        } else if t_ms < floors.of(Resolution::Raw) || t_ms < 0 {
            Err(Refusal::Expired)
        } else if t_ms <= series.last {
            series.take_late(t_ms, value, Backlogs::late_span_ms(is_held()))
        } else if series.head.is_too_old_for(t_ms, usual, self.rolls_up_all, is_held) {
            self.seal(at.index, id);
            return self.add(at, id, t_ms, value, is_marker);
        } else {
            series.head.push(t_ms, value);
            (series.last, series.last_value) = (t_ms, value);
            Ok(())
        };
        if let Err(refusal) = added {
            series.refused.get_or_insert_default().add(refusal);
            self.refused.add(refusal);
            return added;
        }
        self.accepted += 1;
        self.oldest_ms = self.oldest_ms.map(|oldest| oldest.min(t_ms));
        self.open_samples += 1;
        let stays_open = || is_held() || series.is_labelled && series.head.awaits_sample(usual);
        if series.head.is_full(id, usual, self.rolls_up_all, stays_open) {
            self.seal(at.index, id);
        } else if series.is_counted == series.has_ended() {
            self.recount(id);
        }
        Ok(())
    }

    /// Seals the head of a series, which must not be empty, and creates the job that makes its block.
    pub(super) fn seal(&mut self, index: u64, id: SeriesId) {
        let mut reserved = self.reserved;
        let Some(series) = self.series_mut(id) else { return };
        let kept = if series.is_labelled { LABELLED_TAIL_SAMPLES } else { TAIL_SAMPLES };
        reserved.remove(series);
        let mut newest = series.head.newest(kept);
        // If the head has only a stale marker, the old tail is kept too, because `latest` needs the last number.
        if !series.is_labelled && matches!(newest.values[..], [only] if is_stale(only)) {
            newest = series.recent(i64::MIN, i64::MAX);
        }
        series.tail = Tail::of(&Packed::of(&newest));
        reserved.add(series);
        let hash = series.head.hash();
        let packed = series.head.take();
        let sealed = Arc::new(Sealed {
            id: BlockId { resolution: Resolution::Raw, tier: 0, series: id, start: packed.base },
            end: series.last,
            sealed_at: index,
            digest: fold(hash),
            packed,
        });
        series.sealed_to = series.last;
        series.persisted = None;
        self.reserved = reserved;
        self.open_samples -= u64::from(sealed.packed.count);
        self.sealed_hash = self.sealed_hash.wrapping_add(sample_hash(i64::from(id.0), hash));
        self.sealing.entry(id).or_default().push((sealed.clone(), false));
        self.seal_jobs.push_back(Job::Seal(SealJob { sealed }));
        self.touch(id);
        self.recount(id);
    }

    /// The newest sample of a series. It is a stale marker only if the series has labels.
    pub fn latest(&self, id: SeriesId) -> Option<(i64, f64)> {
        let series = self.series(id)?;
        if is_stale(series.last_value) && !series.is_labelled {
            // Returns the sample before the marker. That sample is never a marker itself. Usually it is found among the samples that are
            // not packed yet.
            let Samples { times, values } = series.head.newest(2);
            let before = (times.len() == 2).then(|| (times[0], values[0]));
            return before.or_else(|| self.window(id, i64::MIN, i64::MAX).pop());
        }
        (series.last > i64::MIN).then_some((series.last, series.last_value))
    }

    /// Returns the earliest time that a new sample of this series may have. The samples before that time are sealed.
    pub fn takes_from(&self, id: SeriesId) -> i64 {
        self.series(id).map_or(i64::MIN, |series| series.sealed_to.saturating_add(1))
    }

    /// Returns the recent samples of a series with `from <= time < to`, the oldest first. These are the samples of the head and the last
    /// [`TAIL_SAMPLES`] sealed ones. They are the same on every peer at the same log index, so commands may depend on them when they are
    /// applied. A series with labels is an exception: it keeps fewer sealed samples, and these may differ between peers.
    pub fn window(&self, id: SeriesId, from: i64, to: i64) -> Vec<(i64, f64)> {
        let Some(series) = self.series(id) else { return Vec::new() };
        let Samples { times, values } = series.recent(from, to);
        let in_range = times.into_iter().zip(values).filter(|(time, _)| (from..to).contains(time));
        in_range.filter(|(_, value)| series.is_labelled || !is_stale(*value)).collect()
    }

    /// Removes a series and all its data. Returns whether it existed.
    pub fn remove(&mut self, id: SeriesId) -> bool {
        rows_touched(1);
        self.keep_for_views(id.0 as usize / GROUP);
        self.keep_key_for_views(id);
        if !self.dictionary.remove(id) {
            return false;
        }
        if let Some(Some(group)) = self.groups.get_mut(id.0 as usize / GROUP) {
            let slot = id.0 as usize % GROUP;
            if let Some(series) = group.slots[slot].take() {
                self.reserved.remove(&series);
                self.open_samples -= u64::from(series.head.count());
                for resolution in Resolution::ALL {
                    self.deletions.extend(series.blocks.of(resolution).map(|block| block.id(id, resolution)));
                }
            }
            group.gone.push(slot as u8);
            (group.changed, group.unhashed) = (true, true);
        }
        self.sealing.remove(&id);
        self.candidates.remove(&id);
        self.renamed.remove(&id);
        self.too_new.remove(&id);
        if !self.made.remove(&id) {
            self.removed.insert(id);
        }
        true
    }

    /// Removes up to `max` series of a node and returns their ids.
    pub fn remove_some_of_node(&mut self, node: &str, max: usize) -> Vec<SeriesId> {
        let mut ids = self.some_of_node(node, max);
        ids.retain(|&id| self.remove(id));
        ids
    }

    /// Removes up to `max` series of a counter and returns their ids.
    pub fn remove_some_of_counter(&mut self, counter: &str, max: usize) -> Vec<SeriesId> {
        let mut ids = self.some_of_counter(counter, max);
        ids.retain(|&id| self.remove(id));
        ids
    }

    /// Digest of everything that must be the same on all peers at the same log index: the dictionary, all samples that were
    /// ever accepted, the heads, and the counts of refused samples. Takes about 20 ns for each series.
    pub fn digest(&self) -> u64 {
        self.hashes().fold(self.global_hash(), |digest, (id, hash)| {
            sample_hash(i64::from(id.0) ^ digest as i64, hash.unwrap_or_default())
        })
    }

    /// The status of a series.
    pub fn series_status(&self, id: SeriesId) -> Option<SeriesStatus> {
        let series = self.series(id)?;
        Some(SeriesStatus {
            latest: self.latest(id),
            open: series.head.count(),
            blocks: Resolution::ALL.iter().map(|resolution| series.blocks.summary(*resolution).blocks).sum(),
            refused: series.refused.as_deref().copied().unwrap_or_default(),
        })
    }

    /// Statistics of the whole store. Looks at all series.
    pub fn status(&self) -> StoreStatus {
        let (mut status, mut next) = self.begin_status();
        while let Some(from) = next {
            next = self.add_status(from, &mut status);
        }
        status
    }

    /// Starts to collect statistics. Returns those that are known without visiting each series, and the position for the
    /// first call of [`Self::add_status`]. That method adds the others in parts, so that the caller can release the lock on
    /// the state in between.
    pub fn begin_status(&self) -> (StoreStatus, Option<usize>) {
        let sealing = self.sealing.values().flatten();
        let status = StoreStatus {
            series: self.dictionary.len(),
            sealing: self.sealing.values().map(Vec::len).sum(),
            deletions: self.deletions.len(),
            accepted: self.accepted,
            refused: self.refused,
            open_samples: self.open_samples,
            memory_bytes: self.memory_bytes(),
            head_bytes: sealing.map(|(sealed, _)| sealed.packed.bytes.capacity()).sum(),
            ..StoreStatus::default()
        };
        (status, Some(0))
    }

    /// Adds the statistics of some thousand series. Returns the position for the next call, if there are more.
    pub fn add_status(&self, from: usize, status: &mut StoreStatus) -> Option<usize> {
        let groups = self.groups.get(from..)?;
        for group in groups.iter().take(STATUS_GROUPS).flatten() {
            status.head_bytes += size_of::<Group>();
            for series in group.slots.iter().flatten() {
                status.head_bytes +=
                    size_of::<Series>() + series.head.heap_bytes() + series.tail.heap_bytes();
                for summary in Resolution::ALL.map(|resolution| series.blocks.summary(resolution)) {
                    status.blocks += summary.blocks;
                    status.block_bytes += summary.bytes;
                }
            }
        }
        (groups.len() > STATUS_GROUPS).then_some(from + STATUS_GROUPS)
    }
}
