//! Stores sealed blocks of samples in files that only grow at their end.
//!
//! Each segment has blocks of one resolution and tier. These become garbage at about the same time, when they are merged or
//! expire, so most segments are deleted whole, and most bytes are written once. The others have their remaining blocks moved.
//!
//! Nothing counts until [`Segments::sync`] has replaced the file `list`, which has the length of each segment. So after a crash
//! the blocks are exactly those of the last sync, and whatever is wrong within these lengths is damage, not an unfinished write.

mod catalog;
mod format;
#[cfg(test)]
mod segments_test;
mod slots;
mod upgrade;

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;
use std::sync::Arc;

pub(super) use self::catalog::Catalog;
use self::catalog::UNWRITTEN;
#[cfg(any(test, feature = "fuzz"))]
pub(crate) use self::format::fuzz_segments;
#[cfg(test)]
pub(super) use self::format::golden;
use self::format::{HEAD_BYTES, Index, List};
use self::slots::{Slot, Slots};
pub(super) use self::upgrade::are_in_sled;
use super::volume::{File, Mode, Volume};
use super::{BlockInfo, BlockKey, Error, NewBlock};

/// A segment of this size gets no more blocks.
const SEGMENT_BYTES: u32 = if cfg!(test) { 256 << 10 } else { 32 << 20 };
/// New blocks are collected in memory up to this size, and then written as one frame. The store reads the index of every frame when it
/// opens, so it opens faster if there are fewer frames.
const FRAME_BYTES: usize = if cfg!(test) { 64 << 10 } else { 1 << 20 };
const LIST: &str = "list";

/// Writes the segments. Only the storage thread uses this type.
pub(super) struct Segments {
    volume: Arc<dyn Volume>,
    dir: PathBuf,
    catalog: Arc<Catalog>,
    segments: BTreeMap<u32, Segment>,
    /// Maps the first byte of a block's key (its resolution and tier) to the segment to which such blocks are appended.
    growing: BTreeMap<u8, u32>,
    last_number: u32,
    unwritten_bytes: usize,
    /// How many times blocks were stored. If the checkpoint records a higher count, blocks are missing.
    pub(super) puts: u64,
    /// The content of the file `list`.
    durable: List,
}

struct Segment {
    file: Arc<dyn File>,
    length: u32,
    /// The total size of the segment's blocks that are still stored. `dead_bytes` is that of its deleted blocks.
    live_bytes: u64,
    dead_bytes: u64,
    /// The offsets of deleted blocks whose deletion is not recorded in a frame yet.
    deleted: Vec<u32>,
    is_synced: bool,
}

impl Segment {
    fn new(file: Arc<dyn File>) -> Segment {
        Segment { file, length: 0, live_bytes: 0, dead_bytes: 0, deleted: Vec::new(), is_synced: true }
    }

    /// The share of its blocks' bytes that are garbage, in 1024ths.
    fn garbage_share(&self) -> u64 {
        self.dead_bytes * 1024 / (self.dead_bytes + self.live_bytes).max(1)
    }

    fn append(&mut self, frame: &[u8]) -> Result<(), Error> {
        self.file
            .write_all_at(frame, self.length.into())
            .map_err(|error| Error::io("writing blocks", error))?;
        (self.length, self.is_synced) = (self.length + frame.len() as u32, false);
        Ok(())
    }
}

impl Segments {
    /// Reads the indexes of all segments, and deletes files that were begun after the last sync.
    ///
    /// # Errors
    /// [`Error::Corrupt`], [`Error::Codec`], [`Error::Io`].
    pub(super) fn open(volume: &Arc<dyn Volume>, dir: PathBuf) -> Result<Segments, Error> {
        upgrade::from_sled(volume, &dir)?;
        Segments::read(volume, dir)
    }

    fn read(volume: &Arc<dyn Volume>, dir: PathBuf) -> Result<Segments, Error> {
        volume.create_dir(&dir)?;
        let list = volume.read(&dir.join(LIST))?.map_or(Ok(List::default()), |bytes| List::decode(&bytes))?;
        let mut unlisted: BTreeSet<String> = volume.list(&dir)?.into_iter().collect();
        let mut all = Segments {
            volume: Arc::clone(volume),
            dir,
            catalog: Arc::default(),
            segments: BTreeMap::new(),
            growing: BTreeMap::new(),
            last_number: UNWRITTEN,
            unwritten_bytes: 0,
            puts: list.puts,
            durable: list.clone(),
        };
        let mut slots = Vec::new();
        for (number, length) in list.lengths {
            if !unlisted.remove(&file_name(number)) {
                return Err(Error::corrupt(format!("segment {number}"), "its file is missing"));
            }
            slots.push(all.load(number, length)?);
        }
        // Merges the slots of all segments at once, because inserting them one by one would rewrite a page for each.
        all.catalog.0.write().slots = Slots::merge(slots);
        // Deletes the segments that are not in the list, but only if the list records that blocks were stored. Otherwise the list itself
        // may be lost, and these segments may be the only copy of the blocks. The caller detects that case, and moves them aside.
        for name in unlisted.iter().filter(|name| name.ends_with(".segment") && list.puts > 0) {
            volume.remove_file(&all.dir.join(name))?;
        }
        Ok(all)
    }

    /// Opens a segment, and returns the slots of its blocks.
    fn load(&mut self, number: u32, length: u32) -> Result<Slots, Error> {
        let mut segment = Segment::new(self.volume.open(&self.dir.join(file_name(number)), Mode::Update)?);
        let failed = |error| Error::io("reading a segment", error);
        let end = u64::from(length).min(segment.file.len().map_err(failed)?);
        let mut blocks = BTreeMap::new();
        while segment.length < length {
            let at = segment.length;
            let mut head = [0; HEAD_BYTES];
            let index_at = u64::from(at) + HEAD_BYTES as u64;
            if index_at > end {
                return Err(damaged_frame(number, at));
            }
            segment.file.read_exact_at(&mut head, at.into()).map_err(failed)?;
            let (index_bytes, block_bytes) = format::lengths(&head);
            if index_at + u64::from(index_bytes) + u64::from(block_bytes) > end {
                return Err(damaged_frame(number, at));
            }
            let mut index = vec![0; index_bytes as usize];
            segment.file.read_exact_at(&mut index, index_at).map_err(failed)?;
            let index = Index::decode(&head, &index).ok_or_else(|| damaged_frame(number, at))?;
            segment.length += HEAD_BYTES as u32 + index_bytes;
            for info in index.added {
                self.growing.insert(info.key.0[0], number);
                blocks.insert(segment.length, info);
                segment.length += info.bytes;
            }
            let deleted = index.deleted.iter().filter_map(|offset| blocks.remove(offset));
            segment.dead_bytes += deleted.map(|info| u64::from(info.bytes)).sum::<u64>();
        }
        segment.live_bytes = blocks.values().map(|info| u64::from(info.bytes)).sum();
        self.catalog.0.write().files.insert(number, Arc::clone(&segment.file));
        self.segments.insert(number, segment);
        self.last_number = self.last_number.max(number);
        let mut slots: Vec<Slot> =
            blocks.into_iter().map(|(offset, info)| Slot { info, segment: number, offset }).collect();
        slots.sort_by_key(|slot| slot.info.key);
        Ok(Slots::of_sorted(slots))
    }

    pub(super) fn catalog(&self) -> &Arc<Catalog> {
        &self.catalog
    }

    /// Stores blocks, none of which may be empty. They replace others with the same keys, and can be read at once.
    pub(super) fn put(&mut self, blocks: &[NewBlock]) -> Result<(), Error> {
        self.puts += 1;
        for NewBlock { info, bytes } in blocks {
            let info = BlockInfo { bytes: bytes.len() as u32, crc: crc32fast::hash(bytes), ..*info };
            self.add(&info, Arc::clone(bytes))?;
        }
        Ok(())
    }

    fn add(&mut self, info: &BlockInfo, bytes: Arc<[u8]>) -> Result<(), Error> {
        self.unwritten_bytes += bytes.len();
        let mut entries = self.catalog.0.write();
        entries.unwritten.insert(info.key, bytes);
        let replaced = entries.slots.insert(Slot { info: *info, segment: UNWRITTEN, offset: 0 });
        drop(entries);
        self.retire(replaced);
        if self.unwritten_bytes >= FRAME_BYTES { self.write() } else { Ok(()) }
    }

    pub(super) fn remove(&mut self, key: &BlockKey) {
        let mut entries = self.catalog.0.write();
        entries.unwritten.remove(key);
        let removed = entries.slots.remove(key);
        drop(entries);
        self.retire(removed);
    }

    fn retire(&mut self, slot: Option<Slot>) {
        if let Some(slot) = slot
            && let Some(segment) = self.segments.get_mut(&slot.segment)
        {
            segment.live_bytes -= u64::from(slot.info.bytes);
            segment.dead_bytes += u64::from(slot.info.bytes);
            segment.deleted.push(slot.offset);
        }
    }

    /// Appends the blocks that wait in memory: one frame for each resolution and tier.
    fn write(&mut self) -> Result<(), Error> {
        let unwritten: Vec<(BlockInfo, Arc<[u8]>)> = {
            let entries = self.catalog.0.read();
            let blocks = entries.unwritten.iter();
            blocks
                .filter_map(|(key, bytes)| Some((entries.slots.get(key)?.info, Arc::clone(bytes))))
                .collect()
        };
        for blocks in unwritten.chunk_by(|(one, _), (other, _)| one.key.0[0] == other.key.0[0]) {
            let number = self.growing_for(blocks[0].0.key.0[0])?;
            let segment = self.segments.get_mut(&number).expect("it was just found or created");
            let mut frame =
                Index { added: blocks.iter().map(|(info, _)| *info).collect(), deleted: Vec::new() }.encode();
            let mut offset = segment.length + frame.len() as u32;
            blocks.iter().for_each(|(_, bytes)| frame.extend_from_slice(bytes));
            segment.append(&frame)?;
            let mut entries = self.catalog.0.write();
            for (info, _) in blocks {
                entries.slots.insert(Slot { info: *info, segment: number, offset });
                entries.unwritten.remove(&info.key);
                offset += info.bytes;
                segment.live_bytes += u64::from(info.bytes);
            }
        }
        self.unwritten_bytes = 0;
        Ok(())
    }

    fn growing_for(&mut self, kind: u8) -> Result<u32, Error> {
        if let Some(number) = self.growing.get(&kind)
            && self.segments.get(number).is_some_and(|segment| segment.length < SEGMENT_BYTES)
        {
            return Ok(*number);
        }
        self.last_number += 1;
        let file = self.volume.open(&self.dir.join(file_name(self.last_number)), Mode::Create)?;
        self.catalog.0.write().files.insert(self.last_number, Arc::clone(&file));
        self.segments.insert(self.last_number, Segment::new(file));
        self.growing.insert(kind, self.last_number);
        Ok(self.last_number)
    }

    /// Makes all changes durable at once, and deletes the segments that have no blocks any more.
    pub(super) fn sync(&mut self) -> Result<(), Error> {
        self.write()?;
        let empty: Vec<u32> = self
            .segments
            .extract_if(.., |_, segment| segment.live_bytes == 0)
            .map(|(number, _)| number)
            .collect();
        for segment in self.segments.values_mut() {
            if !segment.deleted.is_empty() {
                let deleted = std::mem::take(&mut segment.deleted);
                segment.append(&Index { added: Vec::new(), deleted }.encode())?;
            }
            if !std::mem::replace(&mut segment.is_synced, true) {
                segment.file.sync().map_err(|error| Error::io("syncing blocks", error))?;
            }
        }
        let lengths = self.segments.iter().map(|(number, segment)| (*number, segment.length)).collect();
        let list = List { puts: self.puts, lengths };
        if list != self.durable {
            self.volume.write_atomic(&self.dir.join(LIST), &list.encode()?)?;
            self.durable = list;
        }
        for number in empty {
            self.catalog.0.write().files.remove(&number);
            self.volume.remove_file(&self.dir.join(file_name(number)))?;
        }
        Ok(())
    }

    /// Moves the live blocks out of the segments with the largest share of garbage, and syncs after each segment. Stops when the garbage
    /// is within the limit that `garbage_max` returns for the size of all blocks, or when there is not enough disk space.
    pub(super) fn compact(
        &mut self,
        garbage_max: impl Fn(u64) -> u64,
        report_progress: impl Fn(),
    ) -> Result<(), Error> {
        loop {
            let dead_bytes: u64 = self.segments.values().map(|segment| segment.dead_bytes).sum();
            let live_bytes: u64 = self.segments.values().map(|segment| segment.live_bytes).sum();
            if dead_bytes <= garbage_max(live_bytes) {
                return Ok(());
            }
            let with_garbage = self.segments.iter().filter(|(_, segment)| segment.dead_bytes > 0);
            let worst = with_garbage.max_by_key(|(_, segment)| segment.garbage_share());
            let Some((&number, worst)) = worst else { return Ok(()) };
            if self.volume.free_bytes(&self.dir)? < 2 * worst.live_bytes {
                return Ok(());
            }
            self.growing.retain(|_, growing| *growing != number);
            let keys: Vec<BlockKey> = self
                .catalog
                .0
                .read()
                .slots
                .after(None)
                .filter(|slot| slot.segment == number)
                .map(|slot| slot.info.key)
                .collect();
            for key in keys {
                report_progress();
                // A damaged block keeps its checksum, so that it is still noticed, and fetched from another peer.
                if let Some((info, bytes)) = self.catalog.unchecked(&key)? {
                    self.add(&info, bytes)?;
                }
            }
            self.sync()?;
        }
    }
}

fn damaged_frame(segment: u32, at: u32) -> Error {
    Error::corrupt(format!("segment {segment}"), format!("its frame at byte {at} is not whole"))
}

fn file_name(number: u32) -> String {
    format!("{number:08}.segment")
}
