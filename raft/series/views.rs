//! Reads the changes of the store in small parts, while new samples are still being added. Checkpoints (see `persist`) and digests use
//! this.
//!
//! A view shows the store as it was when the view began. Beginning a view takes constant time. Each group records the last view that has
//! read it. If a group is about to change and the view has not read it yet, the group is first read for the view.

use std::collections::BTreeSet;

use super::block::sample_hash;
use super::persist::{DELETIONS_MAX, dictionary_row, forgotten_row, global_row};
use super::record::{GROUP, Series};
use super::store::SeriesStore;
use super::{BlockId, RowChange, SeriesId};

/// Reading a changed group takes about as long as reading this many rows of other tables.
const GROUP_COST: usize = 16;

/// The present view for a checkpoint, and the one for a digest.
#[derive(Debug, Default)]
pub(super) struct Views {
    /// Numbers of the last view for a checkpoint and of the last one for a digest.
    pub(super) drain: u32,
    pub(super) hashes: u32,
    /// The next group that the checkpoint's view reads. `next_hashed` is the same for the digest's view.
    next_drained: usize,
    next_hashed: usize,
    /// The rows of groups that were read early because they were about to change.
    rows: Vec<RowChange>,
    hashed: Vec<(SeriesId, Option<u64>)>,
    /// The series whose dictionary rows the checkpoint still has to write. `removed` has those whose rows it has to delete.
    made: BTreeSet<SeriesId>,
    removed: BTreeSet<SeriesId>,
}

impl std::fmt::Debug for RowChange {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{}", self.key.escape_ascii())
    }
}

/// A hash of a series' samples and counts. The same on all peers.
pub(super) fn series_hash(series: &Series) -> u64 {
    let mut hash = sample_hash(i64::from(series.head.count()), series.head.hash());
    hash = sample_hash(series.last ^ hash as i64, series.last_value.to_bits());
    let refused = series.refused.as_ref().map_or(0, |refused| refused.total());
    sample_hash(series.sealed_to ^ hash as i64, refused)
}

impl SeriesStore {
    /// Must be called before each change of a group, so that the views still see its present contents.
    #[inline]
    pub(super) fn keep_for_views(&mut self, number: usize) {
        if let Some(Some(group)) = self.groups.get(number)
            && (group.drain != self.views.drain || group.hashes != self.views.hashes)
        {
            self.read_group(number);
        }
    }

    #[cold]
    fn read_group(&mut self, number: usize) {
        let mut rows = std::mem::take(&mut self.views.rows);
        self.drain_group(number, &mut rows);
        self.views.rows = rows;
        let mut hashed = std::mem::take(&mut self.views.hashed);
        self.hash_group(number, &mut hashed);
        self.views.hashed = hashed;
    }

    /// Begins a view of what has changed since the last checkpoint. Returns the blocks that can be deleted once its rows are
    /// durable.
    pub fn begin_drain(&mut self) -> Vec<BlockId> {
        debug_assert!(self.views.rows.is_empty() && self.views.made.is_empty(), "the last view was read");
        self.views.drain = self.views.drain.wrapping_add(1);
        self.views.next_drained = 0;
        self.views.made = std::mem::take(&mut self.made);
        self.views.made.append(&mut self.renamed);
        self.views.removed = std::mem::take(&mut self.removed);
        let global = self.global_values();
        if global != self.persisted_global {
            self.persisted_global.clone_from(&global);
            self.views.rows.push(global_row(global));
        }
        let count = DELETIONS_MAX.min(self.deletions.len());
        let taken = self.deletions.drain(..count).collect();
        // Frees the queue's memory. Series that began together are merged together, which leaves millions of deletions in it
        // for some hours.
        if self.deletions.is_empty() {
            self.deletions.shrink_to_fit();
        }
        taken
    }

    /// Appends the next rows of the view to `out`. This takes about as long as reading `max` rows of other tables. Returns the work that
    /// was done, measured in such rows. The result is 0 if everything has been read.
    pub fn read_drain(&mut self, max: usize, out: &mut Vec<RowChange>) -> usize {
        let mut work = self.views.rows.len();
        out.append(&mut self.views.rows);
        while work < max
            && let Some(id) = self.views.made.pop_first()
        {
            work += 1;
            out.extend(self.dictionary.entry(id).map(|entry| dictionary_row(id, entry)));
        }
        while work < max
            && let Some(id) = self.views.removed.pop_first()
        {
            work += 1;
            out.push(forgotten_row(id));
        }
        while work < max && self.views.next_drained < self.groups.len() {
            work += if self.drain_group(self.views.next_drained, out) { GROUP_COST } else { 1 };
            self.views.next_drained += 1;
        }
        work
    }

    /// Reads a group for the checkpoint, if it has changed and was not read yet. Returns whether it was read.
    fn drain_group(&mut self, number: usize, out: &mut Vec<RowChange>) -> bool {
        let Some(place) = self.groups.get_mut(number) else { return false };
        let Some(group) = place else { return false };
        if std::mem::replace(&mut group.drain, self.views.drain) == self.views.drain
            || !std::mem::take(&mut group.changed)
        {
            return false;
        }
        group.drain(number as u32, &mut self.sealing, out);
        if group.is_done() {
            *place = None;
        }
        true
    }

    /// Saves the current key of a series if the running checkpoint still has to write it. Must be called before the series is
    /// removed or renamed.
    pub(super) fn keep_key_for_views(&mut self, id: SeriesId) {
        if self.views.made.remove(&id)
            && let Some(entry) = self.dictionary.entry(id)
        {
            self.views.rows.push(dictionary_row(id, entry));
        }
    }

    /// Begins a view of the hashes of all series that have changed since the last digest. Returns the hash of everything
    /// that belongs to no single series.
    pub fn begin_hashes(&mut self) -> u64 {
        self.views.hashes = self.views.hashes.wrapping_add(1);
        self.views.next_hashed = 0;
        self.global_hash()
    }

    /// Like [`SeriesStore::read_drain`], for hashes. Removed series have the hash `None`.
    pub fn read_hashes(&mut self, max: usize, out: &mut Vec<(SeriesId, Option<u64>)>) -> usize {
        let mut work = self.views.hashed.len();
        out.append(&mut self.views.hashed);
        while work < max && self.views.next_hashed < self.groups.len() {
            work += if self.hash_group(self.views.next_hashed, out) { GROUP_COST } else { 1 };
            self.views.next_hashed += 1;
        }
        work
    }

    fn hash_group(&mut self, number: usize, out: &mut Vec<(SeriesId, Option<u64>)>) -> bool {
        let Some(place) = self.groups.get_mut(number) else { return false };
        let Some(group) = place else { return false };
        if std::mem::replace(&mut group.hashes, self.views.hashes) == self.views.hashes
            || !std::mem::take(&mut group.unhashed)
        {
            return false;
        }
        for (slot, series) in (0u32..).zip(group.slots.iter()) {
            let known = group.hashed & 1 << slot != 0;
            if series.is_some() || known {
                out.push((SeriesId((number * GROUP) as u32 + slot), series.as_deref().map(series_hash)));
            }
            group.hashed = group.hashed & !(1 << slot) | u64::from(series.is_some()) << slot;
        }
        if group.is_done() {
            *place = None;
        }
        true
    }

    /// All series with their hashes.
    pub fn hashes(&self) -> impl Iterator<Item = (SeriesId, Option<u64>)> {
        self.dictionary.ids().filter_map(|id| Some((id, Some(series_hash(self.series(id)?)))))
    }

    /// Hash of everything that belongs to no single series: the dictionary, the samples that were ever sealed, retention,
    /// and the total counts.
    pub fn global_hash(&self) -> u64 {
        let mut digest = sample_hash(self.accepted as i64, self.sealed_hash);
        let mut mix = |a: i64, b: u64| digest = sample_hash(a ^ digest as i64, b);
        mix(i64::from(self.dictionary.next()), self.dictionary.digest());
        self.floors.0.iter().for_each(|&floor| mix(floor, 0));
        self.refused.0.iter().for_each(|&count| mix(1, count));
        self.backlogs.ends().for_each(|until| mix(until, 2));
        self.oldest_ms.into_iter().for_each(|oldest| mix(oldest, 3));
        digest
    }
}
