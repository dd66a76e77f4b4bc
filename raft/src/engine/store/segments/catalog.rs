//! Where each stored block is. Readers use this on their own threads, while the storage thread changes it.

use std::collections::BTreeMap;
use std::ops::Bound;
use std::sync::Arc;

use parking_lot::RwLock;

use crate::engine::store::volume::File;
use crate::engine::store::{BlockInfo, BlockKey, Error};

/// The number of the segment of blocks that are not written yet.
pub(super) const UNWRITTEN: u32 = 0;

/// All stored blocks.
#[derive(Default)]
pub(in crate::engine::store) struct Catalog(pub(super) RwLock<Entries>);

#[derive(Default)]
pub(super) struct Entries {
    pub(super) slots: BTreeMap<BlockKey, Slot>,
    pub(super) unwritten: BTreeMap<BlockKey, Arc<[u8]>>,
    pub(super) files: BTreeMap<u32, Arc<dyn File>>,
}

/// A [`BlockInfo`] without its key, and the place of the block.
#[derive(Clone, Copy)]
pub(super) struct Slot {
    end: i64,
    sealed_at: u64,
    count: u32,
    digest: u32,
    crc: u32,
    pub(super) bytes: u32,
    pub(super) segment: u32,
    pub(super) offset: u32,
}

impl Slot {
    pub(super) fn new(info: &BlockInfo, segment: u32, offset: u32) -> Slot {
        let BlockInfo { end, count, sealed_at, digest, bytes, crc, .. } = *info;
        Slot { end, sealed_at, count, digest, crc, bytes, segment, offset }
    }

    pub(super) fn info(&self, key: BlockKey) -> BlockInfo {
        let Slot { end, count, sealed_at, digest, bytes, crc, .. } = *self;
        BlockInfo { key, end, count, sealed_at, digest, bytes, crc }
    }
}

impl Catalog {
    pub(in crate::engine::store) fn info(&self, key: &BlockKey) -> Option<BlockInfo> {
        self.0.read().slots.get(key).map(|slot| slot.info(*key))
    }

    /// The descriptions of all blocks, sorted by id.
    pub(in crate::engine::store) fn infos(&self) -> impl Iterator<Item = BlockInfo> + '_ {
        let after = |from| {
            self.0.read().slots.range((from, Bound::Unbounded)).next().map(|(key, slot)| slot.info(*key))
        };
        std::iter::successors(after(Bound::Unbounded), move |last| after(Bound::Excluded(last.key)))
    }

    /// The number of the segment that has a block.
    pub(in crate::engine::store) fn segment_of(&self, key: &BlockKey) -> Option<u32> {
        self.0.read().slots.get(key).map(|slot| slot.segment)
    }

    /// Reads a block from the disk.
    ///
    /// # Errors
    /// [`Error::Corrupt`] if it is damaged, [`Error::Io`].
    pub(in crate::engine::store) fn get(&self, key: &BlockKey) -> Result<Option<Arc<[u8]>>, Error> {
        match self.unchecked(key)? {
            Some((info, bytes)) if crc32fast::hash(&bytes) != info.crc => {
                Err(Error::corrupt(format!("block {key:?}"), "its checksum is wrong"))
            }
            found => Ok(found.map(|(_, bytes)| bytes)),
        }
    }

    pub(super) fn unchecked(&self, key: &BlockKey) -> Result<Option<Read>, Error> {
        let entries = self.0.read();
        let Some(slot) = entries.slots.get(key).copied() else { return Ok(None) };
        // The file can still be read if it is deleted meanwhile.
        let Some(file) = entries.files.get(&slot.segment).cloned() else {
            return Ok(entries.unwritten.get(key).map(|bytes| (slot.info(*key), Arc::clone(bytes))));
        };
        drop(entries);
        let mut bytes = vec![0; slot.bytes as usize];
        file.read_exact_at(&mut bytes, slot.offset.into())
            .map_err(|error| Error::io("reading a block", error))?;
        Ok(Some((slot.info(*key), bytes.into())))
    }

    /// Makes a block fail its check.
    #[cfg(test)]
    pub(in crate::engine::store) fn damage(&self, key: &BlockKey) {
        self.0.write().slots.get_mut(key).expect("it is stored").crc ^= 1;
    }
}

type Read = (BlockInfo, Arc<[u8]>);
