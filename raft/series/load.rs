//! Loads a store from its rows and blocks; the inverse of [`super::persist`].

use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;

use super::backlog::Backlogs;
use super::encoding::codec::{Bad, Reader, open_row};
use super::head::{Head, Packed, Tail};
use super::jobs::{Job, SealJob};
use super::persist::{DICTIONARY_PREFIX, GONE, HEAD_PREFIX, INFO_PREFIX, OLDEST, REFUSED, RESET, SEALED};
use super::quota::index::Reserved;
use super::record::{GROUP, Group, Sealed, Series};
use super::sample::{REFUSALS, Refused};
use super::store::SeriesStore;
use super::{BlockId, BlockMeta, Error, KeyRef, Resolution, SeriesId};

fn number(key: &[u8]) -> Option<u32> {
    key.first_chunk().map(|&bytes| u32::from_be_bytes(bytes))
}

impl SeriesStore {
    /// Restores the store as it was after the log entry `applied`, when the checkpoint with these rows was made. `blocks`
    /// must be all blocks in storage. Blocks that were sealed after `applied` are ignored, because applying the log creates
    /// them again. Blocks that no series needs are deleted by the next checkpoint.
    ///
    /// # Errors
    /// [`Error::Corrupt`] or [`Error::Version`]. The peer then has to get its state from another peer.
    pub fn load(
        rows: impl IntoIterator<Item = (Vec<u8>, Vec<u8>)>,
        blocks: impl IntoIterator<Item = BlockMeta>,
        applied: u64,
    ) -> Result<Self, Error> {
        let mut store = Self::new();
        let mut dictionary = Vec::new();
        let mut heads = BTreeMap::new();
        for (key, value) in rows {
            let what = format!("the series row {key:02x?}");
            let payload = open_row(&what, &value)?;
            let unknown = || Error::corrupt(&what, "its key is unknown");
            match (key.first(), key.len()) {
                (Some(&INFO_PREFIX), 1) => {
                    store.load_global(payload).map_err(|bad| Error::corrupt(&what, bad.0))?;
                }
                (Some(&DICTIONARY_PREFIX), 5) => {
                    dictionary.push((number(&key[1..]).ok_or_else(unknown)?, payload.to_vec()));
                }
                (Some(&HEAD_PREFIX), 9) => {
                    let place =
                        (number(&key[1..]).ok_or_else(unknown)?, number(&key[5..]).ok_or_else(unknown)?);
                    heads.insert(place, payload.to_vec());
                }
                _ => return Err(unknown()),
            }
        }
        for (id, payload) in dictionary {
            let corrupt = |bad: Bad| Error::corrupt(format_args!("the dictionary row of series {id}"), bad.0);
            let mut reader = Reader::new(&payload);
            let born_ms = reader.signed().map_err(corrupt)?;
            let (key, client) = read_key(&mut reader).map_err(corrupt)?;
            reader.finish().map_err(corrupt)?;
            store.dictionary.restore(SeriesId(id), key, born_ms, client).map_err(|why| corrupt(Bad(why)))?;
        }
        store.load_heads(heads)?;
        let heads = store.groups.iter().flatten().flat_map(|group| group.slots.iter().flatten());
        store.open_samples = heads.map(|series| u64::from(series.head.count())).sum();
        store.load_blocks(blocks, applied);
        store.durable = applied;
        store.resume_sealing();
        store.candidates = store.dictionary.ids().collect();
        Ok(store)
    }

    fn load_global(&mut self, payload: &[u8]) -> Result<(), Bad> {
        let mut reader = Reader::new(payload);
        self.dictionary.restore_next(reader.at_most(u32::MAX as usize)? as u32);
        for floor in &mut self.floors.0 {
            *floor = reader.signed()?;
        }
        self.accepted = reader.varint()?;
        self.sealed_hash = reader.u64()?;
        self.refused = refused(&mut reader)?;
        let rest = reader.take_rest();
        let with_oldest = rest.strip_prefix(&[OLDEST]);
        let mut reader = Reader::new(with_oldest.unwrap_or(rest));
        self.oldest_ms = with_oldest.map(|_| reader.signed()).transpose()?;
        self.backlogs = Backlogs::read(&mut reader)?;
        self.persisted_global = payload.to_vec();
        Ok(())
    }

    fn load_heads(&mut self, rows: BTreeMap<(u32, u32), Vec<u8>>) -> Result<(), Error> {
        let groups_max = self.dictionary.next().div_ceil(GROUP as u32);
        let mut sealing = Vec::new();
        let mut previous = None;
        let mut rows = rows.into_iter().peekable();
        let mut heads = BTreeMap::new();
        while let Some(((group, row), payload)) = rows.next() {
            let corrupt = |why| Error::corrupt(format_args!("row {row} of the heads of group {group}"), why);
            if group >= groups_max {
                return Err(corrupt("its series were never made"));
            }
            if self.groups.len() <= group as usize {
                self.groups.resize_with(group as usize + 1, || None);
            }
            let place = self.groups[group as usize].get_or_insert_with(|| Box::new(Group::new()));
            if previous == Some(group) {
                if row != place.first_row + place.rows.len() as u32 {
                    return Err(corrupt("the row before it is missing"));
                }
            } else {
                (place.first_row, place.rows) = (row, VecDeque::new());
            }
            previous = Some(group);
            place.rows.push_back(payload.len() as u32);
            place.load(group, &payload, &mut heads, &mut sealing).map_err(|bad| corrupt(bad.0))?;
            if rows.peek().is_none_or(|((next, _), _)| *next != group) {
                place.restore_heads(std::mem::take(&mut heads)).map_err(|bad| corrupt(bad.0))?;
            }
        }
        // A series in the dictionary that has no rows yet has no samples.
        for id in self.dictionary.ids().collect::<Vec<_>>() {
            if self.series(id).is_none() {
                self.add_series(id);
            }
        }
        self.reserved = Reserved::default();
        let dictionary = &self.dictionary;
        for (number, group) in (0u32..).zip(&mut self.groups) {
            for (slot, place) in (0u32..).zip(group.iter_mut().flat_map(|group| &mut group.slots)) {
                let id = SeriesId(number * GROUP as u32 + slot);
                let corrupt = |why| Error::corrupt(format_args!("the head of {id}"), why);
                let Some(series) = place else { continue };
                let entry = dictionary.entry(id).ok_or_else(|| corrupt("it is not in the dictionary"))?;
                series.node = Arc::clone(&entry.key.node);
                (series.is_former, series.is_labelled) = (entry.key.is_former(), entry.key.is_labelled());
                series.is_counted = entry.is_counted;
                series.finish_load().map_err(|bad| corrupt(bad.0))?;
                self.reserved.add(series);
            }
        }
        for sealed in sealing {
            let id = sealed.id.series;
            let wanted = self.series(id).is_some_and(|series| sealed.end > series.stored_to);
            if wanted {
                self.sealing.entry(id).or_default().push((Arc::new(sealed), true));
            }
        }
        Ok(())
    }

    fn load_blocks(&mut self, blocks: impl IntoIterator<Item = BlockMeta>, applied: u64) {
        let mut blocks = blocks.into_iter().peekable();
        let mut of_series = Vec::new();
        while let Some(meta) = blocks.next() {
            if meta.sealed_at > applied {
                self.ahead.push((meta.sealed_at, meta.id));
            } else {
                of_series.push(meta);
            }
            if blocks.peek().is_none_or(|next| next.id.series != meta.id.series) {
                match self.series_mut(meta.id.series) {
                    Some(series) => series.insert_blocks(&of_series),
                    None => self.deletions.extend(of_series.iter().map(|meta| meta.id)),
                }
                of_series.clear();
            }
        }
        for id in self.dictionary.ids().collect::<Vec<_>>() {
            // Deletes the blocks whose time range lies within that of another block. Most of them are inputs of a merge that were not
            // deleted yet.
            let covered = self.series_mut(id).map(|series| series.take_covered(id));
            self.deletions.extend(covered.into_iter().flatten());
        }
    }

    /// Drops sealed heads whose blocks are stored, and creates the jobs for the others.
    fn resume_sealing(&mut self) {
        for (id, mut sealing) in std::mem::take(&mut self.sealing) {
            sealing.retain(|(sealed, _)| {
                let mut blocks =
                    self.series(id).into_iter().flat_map(|series| series.blocks.of(Resolution::Raw));
                !blocks.any(|block| block.start <= sealed.id.start && sealed.end <= block.end)
            });
            sealing.sort_by_key(|(sealed, _)| sealed.id.start);
            // If the rows contained a head several times, the copies are equal.
            sealing.dedup_by_key(|(sealed, _)| sealed.id.start);
            let jobs = sealing.iter().map(|(sealed, _)| Job::Seal(SealJob { sealed: sealed.clone() }));
            self.seal_jobs.extend(jobs);
            if !sealing.is_empty() {
                self.sealing.insert(id, sealing);
            }
            self.settle_stored(id);
        }
    }
}

/// The parts of a head from the rows that were read so far. It is decoded only after the last row.
#[derive(Default)]
struct StoredHead {
    base: i64,
    stream: Vec<u8>,
    waiting: Vec<u8>,
}

impl Group {
    fn restore_heads(&mut self, heads: BTreeMap<u8, StoredHead>) -> Result<(), Bad> {
        for (slot, StoredHead { base, stream, waiting }) in heads {
            if let Some(series) = &mut self.slots[usize::from(slot)] {
                series.persisted = Some(stream.len() as u32);
                series.head = Head::restore(base, stream, &waiting)?;
            }
        }
        Ok(())
    }

    fn load(
        &mut self,
        number: u32,
        payload: &[u8],
        heads: &mut BTreeMap<u8, StoredHead>,
        sealing: &mut Vec<Sealed>,
    ) -> Result<(), Bad> {
        let mut reader = Reader::new(payload);
        while !reader.is_empty() {
            let slot = reader.u8()?;
            let flags = reader.u8()?;
            let id = SeriesId(number.wrapping_mul(GROUP as u32) + u32::from(slot));
            let Some(place) = self.slots.get_mut(usize::from(slot)) else {
                return Err(Bad("it names a slot that no group has"));
            };
            if flags & GONE != 0 {
                *place = None;
                sealing.retain(|sealed| sealed.id.series != id);
            } else if flags & SEALED != 0 {
                sealing.push(Sealed::read(id, &mut reader)?);
            } else {
                let series = place.get_or_insert_with(|| Box::new(Series::new()));
                series.read(flags, heads.entry(slot).or_default(), &mut reader)?;
            }
        }
        Ok(())
    }
}

impl Sealed {
    fn read(series: SeriesId, reader: &mut Reader<'_>) -> Result<Self, Bad> {
        let end = reader.signed()?;
        let sealed_at = reader.varint()?;
        let digest = reader.u32()?;
        let packed = Packed::read(reader)?;
        let id = BlockId { resolution: Resolution::Raw, tier: 0, series, start: packed.base };
        Ok(Self { id, end, sealed_at, digest, packed })
    }
}

impl Series {
    fn read(&mut self, flags: u8, head: &mut StoredHead, reader: &mut Reader<'_>) -> Result<(), Bad> {
        if flags & RESET != 0 {
            self.sealed_to = reader.signed()?;
            self.tail = Tail::of(&Packed::read(reader)?);
            head.stream.clear();
        }
        self.stored_to = self.sealed_to.wrapping_sub(reader.varint()? as i64);
        head.base = reader.signed()?;
        head.stream.extend_from_slice(reader.bytes()?);
        reader.bytes()?.clone_into(&mut head.waiting);
        self.refused = if flags & REFUSED != 0 { Some(Box::new(refused(reader)?)) } else { None };
        self.changed = false;
        Ok(())
    }

    /// Computes the fields that are not stored in rows, because they can be derived from other fields.
    fn finish_load(&mut self) -> Result<(), Bad> {
        let mut samples = self.head.newest(1);
        if samples.times.is_empty() {
            self.tail.packed().unpack(&mut Vec::new(), &mut samples)?;
        }
        if let (Some(&time), Some(&value)) = (samples.times.last(), samples.values.last()) {
            (self.last, self.last_value) = (time, value);
        }
        Ok(())
    }
}

/// Reads the key of a series, and the client that pushes it.
fn read_key<'a>(reader: &mut Reader<'a>) -> Result<(KeyRef<'a>, Option<&'a str>), Bad> {
    let flags = reader.u8()?;
    let counter = reader.str()?;
    let node = reader.str()?;
    let jvm = if flags & 1 != 0 { Some(reader.str()?) } else { None };
    let instance = if flags & 2 != 0 { Some(reader.str()?) } else { None };
    let client = if flags & 4 != 0 { Some(reader.str()?) } else { None };
    Ok((KeyRef { counter, node, target_labels: jvm, own_labels: instance }, client))
}

fn refused(reader: &mut Reader<'_>) -> Result<Refused, Bad> {
    let mut refused = Refused::default();
    for count in &mut refused.0[..REFUSALS] {
        *count = reader.varint()?;
    }
    Ok(refused)
}
