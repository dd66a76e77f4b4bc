//! Reads and writes sealed blocks of samples through the storage thread. `segments` stores them.

use std::collections::BTreeSet;
use std::io;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use parking_lot::Mutex;
use tokio::sync::Notify;

use super::Error;
use super::block_format::{BlockInfo, BlockKey, NewBlock};
use super::database::{Database, Worker};
use rscaler_series::{BlockId, BlockSource};

/// The blocks of this peer. Cheap to clone.
#[derive(Clone)]
pub struct Blocks {
    database: Arc<Database>,
    damaged: Arc<Damaged>,
}

/// How many damaged blocks are remembered, to fetch them again. Any others are noticed the next time that they are
/// read.
const DAMAGED_MAX: usize = 1024;

#[derive(Default)]
struct Damaged {
    keys: Mutex<BTreeSet<BlockKey>>,
    found: Notify,
    reads: AtomicU64,
    replaced: AtomicU64,
    lost: AtomicU64,
}

/// How much damage this peer has found in its blocks since it started.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Damage {
    /// Reads that failed because their block is damaged.
    pub reads: u64,
    /// Damaged blocks that were replaced by copies from other peers.
    pub replaced: u64,
    /// Damaged blocks that were deleted, because no other peer has them.
    pub lost: u64,
}

impl Blocks {
    pub(super) fn new(database: Arc<Database>) -> Blocks {
        Blocks { database, damaged: Arc::default() }
    }

    /// Stores blocks. They become durable before the next checkpoint does. Until then they can be made again from the log or
    /// from the blocks that were merged. A pending deletion of a block with the same id is cancelled.
    ///
    /// # Errors
    /// [`Error::Refused`] if a block is empty or too long. Every other error is fatal.
    pub async fn put(&self, blocks: Vec<NewBlock>) -> Result<(), Error> {
        check_sizes(&blocks)?;
        self.database.run(move |worker| put(worker, &blocks)).await
    }

    /// Like [`Blocks::put`], for threads that may block.
    ///
    /// # Errors
    /// Like [`Blocks::put`].
    pub fn put_blocking(&self, blocks: Vec<NewBlock>) -> Result<(), Error> {
        check_sizes(&blocks)?;
        self.database.run_blocking(move |worker| put(worker, &blocks))
    }

    /// Returns a block's content. Reads from disk, so call it only on a thread that may block.
    ///
    /// # Errors
    /// [`Error::Corrupt`] if it is damaged, [`Error::Io`], [`Error::Closed`].
    pub fn get(&self, key: &BlockKey) -> Result<Option<Arc<[u8]>>, Error> {
        let cached = self.database.cached();
        let read = cached.get(key, || self.database.catalog().get(key));
        if let Err(Error::Corrupt { .. }) = &read {
            self.damaged.reads.fetch_add(1, Ordering::Relaxed);
            let mut damaged = self.damaged.keys.lock();
            if damaged.len() < DAMAGED_MAX && damaged.insert(*key) {
                self.damaged.found.notify_one();
            }
        }
        read
    }

    /// Waits until a damaged block is found, and returns its key. A block is returned once, and again only if another read of it fails.
    pub async fn damaged(&self) -> BlockKey {
        loop {
            if let Some(key) = self.damaged.keys.lock().pop_first() {
                return key;
            }
            self.damaged.found.notified().await;
        }
    }

    /// The number of the segment that has a block.
    pub fn segment_of(&self, key: &BlockKey) -> Option<u32> {
        self.database.catalog().segment_of(key)
    }

    /// Reads the blocks of a segment, or all blocks, and returns those that are damaged.
    pub async fn damaged_in(&self, segment: Option<u32>) -> Vec<BlockKey> {
        let database = Arc::clone(&self.database);
        let found = self.database.blocking(move || {
            let catalog = database.catalog();
            let keys = catalog
                .infos()
                .map(|info| info.key)
                .filter(|key| segment.is_none() || catalog.segment_of(key) == segment);
            keys.filter(|key| matches!(catalog.get(key), Err(Error::Corrupt { .. }))).collect()
        });
        found.await.unwrap_or_default()
    }

    /// Replaces a damaged block by a copy from another peer. Returns false if the copy has other samples, or if the
    /// block is no longer needed.
    ///
    /// # Errors
    /// Like [`Blocks::put`].
    pub async fn repair(&self, key: BlockKey, bytes: Arc<[u8]>) -> Result<bool, Error> {
        let blocks = self.clone();
        let checked = self.database.blocking(move || {
            let Some(info) = blocks.info(&key) else { return Ok(None) };
            let is_same = info.meta().is_ok_and(|meta| rscaler_series::is_block(&meta, &bytes));
            Ok(is_same.then_some(NewBlock { info, bytes }))
        });
        let checked =
            checked.await.unwrap_or_else(|error| Err(Error::io("checking a block", io::Error::other(error))));
        let Some(block) = checked? else { return Ok(false) };
        self.put(vec![block]).await?;
        self.damaged.replaced.fetch_add(1, Ordering::Relaxed);
        Ok(true)
    }

    /// Deletes a damaged block of which there is no copy. Returns false if it is no longer damaged or was given up already.
    ///
    /// # Errors
    /// [`Error::Closed`].
    pub async fn give_up(&self, key: BlockKey) -> Result<bool, Error> {
        let deleted = self.database.run(move |worker| {
            let is_damaged = matches!(worker.blocks.catalog().get(&key), Err(Error::Corrupt { .. }));
            let is_lost = is_damaged && !worker.deletions.contains(&key);
            worker.deletions.add(is_lost.then_some(key), &worker.pins);
            Ok(is_lost)
        });
        let is_lost = deleted.await?;
        self.damaged.lost.fetch_add(is_lost.into(), Ordering::Relaxed);
        Ok(is_lost)
    }

    /// The memory that the list of all blocks takes, in bytes.
    pub fn catalog_bytes(&self) -> usize {
        self.database.catalog().heap_bytes()
    }

    /// The damage so far.
    pub fn damage_found(&self) -> Damage {
        let Damaged { reads, replaced, lost, .. } = &*self.damaged;
        let [reads, replaced, lost] = [reads, replaced, lost].map(|count| count.load(Ordering::Relaxed));
        Damage { reads, replaced, lost }
    }

    /// Damages all stored blocks.
    #[cfg(test)]
    pub(crate) fn damage_all(&self) {
        for info in self.database.catalog().infos() {
            self.database.catalog().damage(&info.key);
            self.database.cached().remove(&info.key);
        }
    }

    /// Returns the description of a block.
    pub fn info(&self, key: &BlockKey) -> Option<BlockInfo> {
        self.database.catalog().info(key)
    }

    /// Deletes blocks in the background, at most 5,000 a second. Blocks of a snapshot that was begun earlier are kept
    /// until that snapshot is gone. Call this only when the rows that no longer refer to the blocks are durable.
    ///
    /// # Errors
    /// [`Error::Closed`].
    pub async fn delete(&self, keys: Vec<BlockKey>) -> Result<(), Error> {
        self.database
            .run(move |worker| {
                worker.deletions.add(keys, &worker.pins);
                Ok(())
            })
            .await
    }
}

impl BlockSource for Blocks {
    fn get(&self, id: &BlockId) -> Result<Option<Arc<[u8]>>, rscaler_series::Error> {
        Blocks::get(self, &BlockKey::from(id))
            .map_err(|error| rscaler_series::Error::Source { what: id.to_string(), source: Box::new(error) })
    }
}

fn check_sizes(blocks: &[NewBlock]) -> Result<(), Error> {
    match blocks.iter().find(|block| !(1..=NewBlock::BYTES_MAX).contains(&block.bytes.len())) {
        Some(block) => {
            Err(Error::Refused(format!("block {:?} has {} bytes", block.info.key, block.bytes.len())))
        }
        None => Ok(()),
    }
}

pub(super) fn put(worker: &mut Worker, blocks: &[NewBlock]) -> Result<(), Error> {
    worker.pulse();
    worker.blocks.put(blocks)?;
    for block in blocks {
        worker.deletions.cancel(&block.info.key);
        worker.cached.remove(&block.info.key);
    }
    Ok(())
}
