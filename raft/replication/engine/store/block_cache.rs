//! A cache of recently read blocks, limited by memory. A page that shows one counter of many hosts reads the same
//! blocks again and again, and each would cost a system call and a checksum.

use std::sync::Arc;

use quick_cache::Weighter;
use quick_cache::sync::Cache;

use super::BlockKey;

/// The size of a typical block, from which the cache estimates the number of its entries.
const BLOCK_BYTES_USUAL: u64 = 1500;

/// The cache. Code that stores or deletes a block must remove it from here.
pub(super) struct BlockCache(Cache<BlockKey, Arc<[u8]>, ByBytes>);

/// The weight of a block is its size in memory.
#[derive(Clone)]
struct ByBytes;

impl Weighter<BlockKey, Arc<[u8]>> for ByBytes {
    fn weight(&self, _: &BlockKey, bytes: &Arc<[u8]>) -> u64 {
        bytes.len() as u64 + 64
    }
}

impl BlockCache {
    pub(super) fn new(bytes_max: u64) -> BlockCache {
        BlockCache(Cache::with_weighter((bytes_max / BLOCK_BYTES_USUAL) as usize, bytes_max, ByBytes))
    }

    /// Returns a block from the cache, or reads it with `read` and caches it.
    pub(super) fn get<E>(
        &self,
        key: &BlockKey,
        read: impl FnOnce() -> Result<Option<Arc<[u8]>>, E>,
    ) -> Result<Option<Arc<[u8]>>, E> {
        if let Some(bytes) = self.0.get(key) {
            return Ok(Some(bytes));
        }
        let read = read()?;
        if let Some(bytes) = &read {
            self.0.insert(*key, Arc::clone(bytes));
        }
        Ok(read)
    }

    pub(super) fn remove(&self, key: &BlockKey) {
        self.0.remove(key);
    }
}
