//! Where each stored block is. Readers use this on their own threads, while the storage thread changes it.

use std::collections::BTreeMap;
use std::sync::Arc;

use parking_lot::RwLock;

use super::slots::Slots;
use crate::engine::store::volume::File;
use crate::engine::store::{BlockInfo, BlockKey, Error};

/// This segment number marks blocks that are not written to a segment yet.
pub(super) const UNWRITTEN: u32 = 0;
/// How many descriptions are read under one lock.
const INFOS_AT_ONCE: usize = 512;

/// All stored blocks.
#[derive(Default)]
pub(in crate::engine::store) struct Catalog(pub(super) RwLock<Entries>);

#[derive(Default)]
pub(super) struct Entries {
    pub(super) slots: Slots,
    pub(super) unwritten: BTreeMap<BlockKey, Arc<[u8]>>,
    pub(super) files: BTreeMap<u32, Arc<dyn File>>,
}

impl Catalog {
    pub(in crate::engine::store) fn info(&self, key: &BlockKey) -> Option<BlockInfo> {
        self.0.read().slots.get(key).map(|slot| slot.info)
    }

    /// The descriptions of all blocks, sorted by id.
    pub(in crate::engine::store) fn infos(&self) -> impl Iterator<Item = BlockInfo> + '_ {
        let first = self.infos_after(None);
        std::iter::successors(Some(first), |some| Some(self.infos_after(Some(some.last()?.key)))).flatten()
    }

    /// The next [`INFOS_AT_ONCE`] descriptions after a key, or the first ones.
    fn infos_after(&self, key: Option<BlockKey>) -> Vec<BlockInfo> {
        self.0.read().slots.after(key).take(INFOS_AT_ONCE).map(|slot| slot.info).collect()
    }

    pub(in crate::engine::store) fn heap_bytes(&self) -> usize {
        self.0.read().slots.heap_bytes()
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
        let Some(slot) = entries.slots.get(key) else { return Ok(None) };
        // Clones the file's handle, so that the lock can be released. The file can still be read if it is deleted meanwhile.
        let Some(file) = entries.files.get(&slot.segment).cloned() else {
            return Ok(entries.unwritten.get(key).map(|bytes| (slot.info, Arc::clone(bytes))));
        };
        drop(entries);
        let mut bytes = vec![0; slot.info.bytes as usize];
        file.read_exact_at(&mut bytes, slot.offset.into())
            .map_err(|error| Error::io("reading a block", error))?;
        Ok(Some((slot.info, bytes.into())))
    }

    /// Makes a block fail its check.
    #[cfg(test)]
    pub(in crate::engine::store) fn damage(&self, key: &BlockKey) {
        let slots = &mut self.0.write().slots;
        let mut slot = slots.get(key).expect("it is stored");
        slot.info.crc ^= 1;
        slots.insert(slot);
    }
}

type Read = (BlockInfo, Arc<[u8]>);
