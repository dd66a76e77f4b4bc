//! The rows that a checkpoint writes: the store's state without its blocks.
//!
//! ```text
//! i                      the global row: next id, floors, counts, hash of what was sealed
//! d | series u32         the dictionary, one row for each series
//! h | group u32 | n u32  changes of the heads of a group of series, in the order of n
//! ```
//! A checkpoint writes only what has changed since the previous one. The rows of a group are a log of changes: for each
//! changed series, a row contains what was appended to the packed stream of its head and the waiting samples, or the whole
//! head if it was sealed or encoded again. When a group has too many rows, or they are two to three times as long as its
//! present heads, the whole group is written again and the old rows are deleted.

use std::collections::BTreeMap;
use std::sync::Arc;

use super::dictionary::Entry;
use super::encoding::codec::{put_bytes, put_signed, put_varint, seal_row};
use super::record::{GROUP, Group, Sealed, Series};
use super::store::SeriesStore;
use super::{BlockId, KeyRef, SeriesId};

/// Key prefix of the rows with heads.
pub const HEAD_PREFIX: u8 = b'h';
/// Key prefix of the rows of the dictionary.
pub const DICTIONARY_PREFIX: u8 = b'd';
/// Key of the global row.
pub const INFO_PREFIX: u8 = b'i';
/// The longest value of a row, in bytes.
pub const ROW_BYTES_MAX: usize = 48 * 1024;
/// One checkpoint deletes at most this many blocks. After a start, it may also delete up to this many blocks that applying the log did not
/// create again.
pub const DELETIONS_MAX: usize = 100_000;

/// When a row has this length, the next one is started. A new row is also started before an addition that might not fit into
/// [`ROW_BYTES_MAX`]. Only a head that has grown for a backlog is that large.
const ROW_FULL: usize = 28 * 1024;
const ROWS_MAX: usize = 24;

pub(super) const RESET: u8 = 1;
pub(super) const GONE: u8 = 2;
pub(super) const SEALED: u8 = 4;
pub(super) const REFUSED: u8 = 8;

/// Computes the value of a row. May be called on any thread.
pub type MakeValue = Box<dyn FnOnce() -> Vec<u8> + Send + Sync>;

/// A row to write or delete.
pub struct RowChange {
    /// The row's key. Its first byte is one of the prefixes above.
    pub key: Vec<u8>,
    /// Computes the value, which has at most [`ROW_BYTES_MAX`] bytes. `None` deletes the row.
    pub value: Option<MakeValue>,
}

/// The changes that a checkpoint has to write in one batch.
pub struct Drain {
    /// Changed rows. Each key occurs at most once.
    pub rows: Vec<RowChange>,
    /// Blocks to delete after the rows are durable. They must not be deleted earlier, because the previous rows, which a
    /// crash would bring back, still need them.
    pub deletions: Vec<BlockId>,
}

fn key(prefix: u8, numbers: &[u32]) -> Vec<u8> {
    let mut key = vec![prefix];
    numbers.iter().for_each(|number| key.extend_from_slice(&number.to_be_bytes()));
    key
}

fn sealed_row(key: Vec<u8>, mut payload: Vec<u8>) -> RowChange {
    payload.shrink_to_fit();
    RowChange { key, value: Some(Box::new(move || seal_row(&payload))) }
}

pub(super) fn global_row(values: Vec<u8>) -> RowChange {
    sealed_row(key(INFO_PREFIX, &[]), values)
}

pub(super) fn dictionary_row(id: SeriesId, entry: &Entry) -> RowChange {
    let mut payload = Vec::new();
    put_signed(&mut payload, entry.born_ms);
    put_key(&mut payload, entry.key.parts(), entry.client.as_deref());
    sealed_row(key(DICTIONARY_PREFIX, &[id.0]), payload)
}

pub(super) fn forgotten_row(id: SeriesId) -> RowChange {
    RowChange { key: key(DICTIONARY_PREFIX, &[id.0]), value: None }
}

impl SeriesStore {
    /// Returns what has changed since the last call or since the store was loaded. The caller must write all of it, and stop
    /// the peer if that fails. Takes about 100 ns for each changed series; the values are computed later, by
    /// [`RowChange::value`].
    pub fn drain(&mut self) -> Drain {
        let mut deletions = self.begin_drain();
        let mut rows = Vec::new();
        while self.read_drain(usize::MAX, &mut rows) > 0 {}
        deletions.append(&mut self.take_not_made_again());
        Drain { rows, deletions }
    }

    /// The payload of the global row.
    pub(super) fn global_values(&self) -> Vec<u8> {
        let mut out = Vec::new();
        put_varint(&mut out, u64::from(self.dictionary.next()));
        self.floors.0.iter().for_each(|&floor| put_signed(&mut out, floor));
        put_varint(&mut out, self.accepted);
        out.extend_from_slice(&self.sealed_hash.to_le_bytes());
        self.refused.0.iter().for_each(|&count| put_varint(&mut out, count));
        if let Some(oldest_ms) = self.oldest_ms {
            out.push(OLDEST);
            put_signed(&mut out, oldest_ms);
        }
        self.backlogs.put(&mut out);
        out
    }
}

/// In the global row, this byte marks that the time of the oldest sample follows. A backlog can't begin with it, because it
/// begins with the length of its client's name, which is not empty.
pub(super) const OLDEST: u8 = 0;

fn put_key(out: &mut Vec<u8>, key: KeyRef<'_>, client: Option<&str>) {
    let flags = [key.target_labels.is_some(), key.own_labels.is_some(), client.is_some()];
    out.push(flags.iter().rev().fold(0, |bits, flag| bits << 1 | u8::from(*flag)));
    for part in
        [Some(key.counter), Some(key.node), key.target_labels, key.own_labels, client].into_iter().flatten()
    {
        put_bytes(out, part.as_bytes());
    }
}

/// Collects additions to the log of a group and splits them into rows.
#[derive(Default)]
struct Log {
    full: Vec<Vec<u8>>,
    row: Vec<u8>,
}

impl Log {
    fn add(&mut self, part: &[u8]) {
        if part.len() > (ROW_BYTES_MAX - ROW_FULL) / 4 * 3 && !self.row.is_empty() {
            self.full.push(std::mem::take(&mut self.row));
        }
        self.row.extend_from_slice(part);
        if self.row.len() >= ROW_FULL {
            self.full.push(std::mem::take(&mut self.row));
        }
    }
}

impl Group {
    pub(super) fn drain(
        &mut self,
        number: u32,
        sealing: &mut BTreeMap<SeriesId, Vec<(Arc<Sealed>, bool)>>,
        rows: &mut Vec<RowChange>,
    ) {
        if self.slots.iter().all(Option::is_none) {
            self.delete_rows(number, rows);
            self.gone.clear();
            return;
        }
        let written: u32 = self.rows.iter().sum();
        let live: usize = self.slots.iter().flatten().map(|series| 64 + series.head.stream().len()).sum();
        // The limits differ between groups, so that they are rewritten at different checkpoints. Otherwise one checkpoint
        // would hold a copy of all heads.
        let stagger = number as usize % 4;
        let has_too_many_rows = self.rows.len() + stagger >= ROWS_MAX;
        let afresh = has_too_many_rows || written as usize > 2 * live + live * stagger / 4 + 4096;
        let mut log = Log::default();
        let mut part = Vec::new();
        if afresh {
            self.gone.clear();
        }
        for slot in self.gone.drain(..) {
            log.add(&[slot, GONE]);
        }
        for (slot, series) in (0u8..).zip(&mut self.slots) {
            let Some(series) = series else { continue };
            if !(afresh || series.changed) {
                continue;
            }
            let id = SeriesId(number * GROUP as u32 + u32::from(slot));
            for (sealed, persisted) in sealing.get_mut(&id).into_iter().flatten() {
                if afresh || !std::mem::replace(persisted, true) {
                    *persisted = true;
                    part.clear();
                    sealed.put(slot, &mut part);
                    log.add(&part);
                }
            }
            part.clear();
            series.put(slot, afresh, &mut part);
            log.add(&part);
        }
        if afresh {
            self.delete_rows(number, rows);
        }
        let Log { mut full, row } = log;
        if !row.is_empty() {
            full.push(row);
        }
        for payload in full {
            let at = self.first_row.wrapping_add(self.rows.len() as u32);
            self.rows.push_back(payload.len() as u32);
            rows.push(sealed_row(key(HEAD_PREFIX, &[number, at]), payload));
        }
    }

    fn delete_rows(&mut self, number: u32, rows: &mut Vec<RowChange>) {
        for old in 0..self.rows.len() as u32 {
            let key = key(HEAD_PREFIX, &[number, self.first_row.wrapping_add(old)]);
            rows.push(RowChange { key, value: None });
        }
        self.first_row = self.first_row.wrapping_add(self.rows.len() as u32);
        self.rows.clear();
    }
}

impl Sealed {
    fn put(&self, slot: u8, out: &mut Vec<u8>) {
        out.extend([slot, SEALED]);
        put_signed(out, self.end);
        put_varint(out, self.sealed_at);
        out.extend_from_slice(&self.digest.to_le_bytes());
        self.packed.put(out);
    }
}

impl Series {
    fn put(&mut self, slot: u8, afresh: bool, out: &mut Vec<u8>) {
        let from = if afresh { None } else { self.persisted };
        let reset = if from.is_none() { RESET } else { 0 };
        let refused = if self.refused.is_some() { REFUSED } else { 0 };
        out.extend([slot, reset | refused]);
        if from.is_none() {
            put_signed(out, self.sealed_to);
            self.tail.packed().put(out);
        }
        // Stored as the difference, which is mostly zero.
        put_varint(out, self.sealed_to.wrapping_sub(self.stored_to) as u64);
        put_signed(out, self.head.first());
        let stream = self.head.stream();
        put_bytes(out, &stream[(from.unwrap_or_default() as usize).min(stream.len())..]);
        let mut waiting = Vec::with_capacity(256);
        self.head.waiting_chunk(&mut waiting);
        put_bytes(out, &waiting);
        if let Some(refused) = &self.refused {
            refused.0.iter().for_each(|&count| put_varint(out, count));
        }
        self.persisted = Some(stream.len() as u32);
        self.changed = false;
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{At, BlockMeta, Resolution};

    #[test]
    fn a_block_from_before_the_start_is_not_deleted_while_or_after_it_is_made_again() {
        let mut store = SeriesStore::new();
        let key = KeyRef { counter: "load", node: "web01", target_labels: None, own_labels: None };
        let series = store.intern(At { index: 1, now_ms: 0 }, key).expect("there is room");
        let [again, never] =
            [0, 9].map(|start| BlockId { resolution: Resolution::Raw, tier: 1, series, start });
        store.ahead = vec![(5, again), (5, never)];
        store.checkpointed(5);
        store.merging.insert(series);
        assert_eq!(store.drain().deletions, []);
        store.merging.clear();
        let made = BlockMeta { id: again, end: 8, count: 2, sealed_at: 5, digest: 0, bytes: 30 };
        store.series_mut(series).expect("it exists").insert_blocks(&[made]);
        assert_eq!(store.drain().deletions, [never]);
    }

    #[test]
    fn deletions_beyond_the_limit_of_a_checkpoint_wait_for_the_next() {
        let mut store = SeriesStore::new();
        let block = |start| BlockId { resolution: Resolution::Raw, tier: 0, series: SeriesId(0), start };
        store.deletions.extend((0..DELETIONS_MAX as i64 + 2).map(block));
        assert_eq!([(); 3].map(|()| store.drain().deletions.len()), [DELETIONS_MAX, 2, 0]);

        store.ahead.extend((0..DELETIONS_MAX as i64 + 2).map(|start| (0, block(start))));
        assert_eq!([(); 3].map(|()| store.drain().deletions.len()), [DELETIONS_MAX, 2, 0]);
    }
}
