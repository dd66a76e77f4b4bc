use std::collections::HashMap;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use parking_lot::Mutex;
use tokio::sync::OwnedMutexGuard;

use super::SnapshotHandle;
use super::manifest::{Manifest, Section, SectionKind, read_infos};
use crate::engine::store::block_format::{BlockInfo, NewBlock};
use crate::engine::store::blocks;
use crate::engine::store::blocks::Blocks;
use crate::engine::store::database::Database;
use crate::engine::store::deletions::Pin;
use crate::engine::store::volume::{File, Mode, Volume};
use crate::engine::store::{BlockKey, Error};

/// How many bytes of blocks are collected before they are written.
const BUFFERED_BYTES_MAX: usize = 1 << 20;
/// How many blocks are looked up at a time.
const LOOKED_UP_MAX: usize = 4096;

/// A missing part of a snapshot.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Wanted {
    /// A section of its file.
    Rows {
        /// Its offset in the file.
        offset: u64,
        /// Its length, at most [`Section::BYTES_MAX`].
        len: u32,
    },
    /// A block of samples that this peer does not have yet.
    Block(BlockKey),
}

/// A snapshot that is being received. It does not depend on a transport: ask for the parts that are
/// [`Incoming::wanted`], fetch them and pass them in, until none is missing. Then call [`Incoming::finish`]. If it is
/// dropped before that, the transfer continues from the same point when the same manifest is received again, even after
/// a restart.
pub struct Incoming {
    manifest: Arc<Manifest>,
    inner: Arc<Mutex<Inner>>,
    database: Arc<Database>,
}

struct Inner {
    manifest: Arc<Manifest>,
    offsets: Vec<(u64, Section)>,
    have: Vec<bool>,
    /// The position of the first listed block that may be missing: the index of its section, and its index in that section.
    next_block: (usize, usize),
    /// Blocks that were requested and have not arrived.
    asked: HashMap<BlockKey, BlockInfo>,
    buffered: Vec<NewBlock>,
    buffered_bytes: usize,
    path: PathBuf,
    file: Arc<dyn File>,
    database: Arc<Database>,
    pin: Option<(Pin, OwnedMutexGuard<()>)>,
}

/// A snapshot that was received completely but is not installed yet.
pub(in crate::engine::store) struct Received {
    manifest: Arc<Manifest>,
    path: PathBuf,
    file: Arc<dyn File>,
    blocks: Blocks,
    pin: Mutex<Option<Pin>>,
    _only: OwnedMutexGuard<()>,
}

impl Received {
    pub(super) fn manifest(&self) -> &Arc<Manifest> {
        &self.manifest
    }
    pub(super) fn path(&self) -> &Path {
        &self.path
    }
    pub(super) fn file(&self) -> &dyn File {
        &*self.file
    }
    pub(super) fn blocks(&self) -> &Blocks {
        &self.blocks
    }
    /// Releases the pin that has protected the stored blocks from deletion since the transfer began.
    pub(super) fn unpin(&self) {
        self.pin.lock().take();
    }
}

/// Deletes a partly received snapshot if the state is already past its position.
pub(in crate::engine::store) fn remove_if_older(
    volume: &dyn Volume,
    dir: &Path,
    next_index: u64,
) -> Result<(), Error> {
    let manifest = volume.read(&dir.join("manifest"))?.map(|bytes| Manifest::decode(&bytes));
    match manifest {
        Some(Ok(manifest)) if manifest.id() > next_index => Ok(()),
        _ => volume.remove_dir(dir),
    }
}

impl Incoming {
    /// Starts to receive a snapshot, or continues. `only` is a lock that is held until the snapshot is installed or
    /// dropped, so that only one is received at a time.
    pub(in crate::engine::store) async fn begin(
        manifest: Manifest,
        dir: PathBuf,
        volume: Arc<dyn Volume>,
        database: Arc<Database>,
        only: OwnedMutexGuard<()>,
    ) -> Result<Incoming, Error> {
        let manifest = Arc::new(manifest);
        let inner = {
            let manifest = Arc::clone(&manifest);
            let database = Arc::clone(&database);
            blocking(&Arc::clone(&database), move || Inner::begin(manifest, &dir, &*volume, database, only))
                .await?
        };
        Ok(Incoming { manifest, inner: Arc::new(Mutex::new(inner)), database })
    }

    /// The manifest of the snapshot.
    pub fn manifest(&self) -> &Arc<Manifest> {
        &self.manifest
    }

    /// Returns up to `max` missing parts, or an empty list if the snapshot is complete. Parts that were requested
    /// earlier but not passed in are returned again.
    ///
    /// # Errors
    /// [`Error`]. The transfer has then failed.
    pub async fn wanted(&self, max: usize) -> Result<Vec<Wanted>, Error> {
        self.with(move |inner| inner.wanted(max)).await
    }

    /// Accepts a section.
    ///
    /// # Errors
    /// [`Error::Refused`] if it does not match the manifest: fetch it again. [`Error::Io`].
    pub async fn accept_rows(&self, offset: u64, bytes: Vec<u8>) -> Result<(), Error> {
        self.with(move |inner| inner.accept_rows(offset, &bytes)).await
    }

    /// Accepts a block that was requested.
    ///
    /// # Errors
    /// [`Error::Refused`] if it does not match the list or was not requested. Other errors are fatal.
    pub async fn accept_block(&self, key: BlockKey, bytes: Arc<[u8]>) -> Result<(), Error> {
        self.with(move |inner| inner.accept_block(key, bytes)).await
    }

    /// Syncs the received data, and returns the snapshot, ready to be installed.
    ///
    /// # Errors
    /// [`Error::Refused`] if a part is missing. Other errors are fatal.
    pub async fn finish(self) -> Result<SnapshotHandle, Error> {
        self.with(Inner::finish).await.map(SnapshotHandle::received)
    }

    async fn with<T: Send + 'static>(
        &self,
        work: impl FnOnce(&mut Inner) -> Result<T, Error> + Send + 'static,
    ) -> Result<T, Error> {
        let inner = Arc::clone(&self.inner);
        blocking(&self.database, move || work(&mut inner.lock())).await
    }
}

async fn blocking<T: Send + 'static>(
    database: &Database,
    work: impl FnOnce() -> Result<T, Error> + Send + 'static,
) -> Result<T, Error> {
    match database.blocking(work).await {
        Ok(result) => result,
        Err(error) => Err(Error::io("receiving a snapshot", std::io::Error::other(error))),
    }
}

fn failed(error: std::io::Error) -> Error {
    Error::io("receiving a snapshot", error)
}

fn refused_section(offset: u64, why: &str) -> Error {
    Error::Refused(format!("the snapshot's section at {offset} {why}"))
}

impl Inner {
    fn begin(
        manifest: Arc<Manifest>,
        dir: &Path,
        volume: &dyn Volume,
        database: Arc<Database>,
        only: OwnedMutexGuard<()>,
    ) -> Result<Inner, Error> {
        // The pin must be taken before blocks are looked up, so that no block is deleted after it was found.
        let pin = database.pins().pin();
        let encoded = manifest.encode()?;
        let path = dir.join("rows.part");
        if volume.read(&dir.join("manifest"))?.as_deref() != Some(&encoded) {
            volume.remove_dir(dir)?;
            volume.create_dir(dir)?;
            volume.write_atomic(&dir.join("manifest"), &encoded)?;
        }
        let file = volume.open(&path, Mode::Update)?;
        let offsets: Vec<_> = manifest.offsets().collect();
        let have = offsets.iter().map(|(offset, section)| is_whole(&*file, *offset, *section)).collect();
        Ok(Inner {
            manifest,
            offsets,
            have,
            next_block: (0, 0),
            asked: HashMap::new(),
            buffered: Vec::new(),
            buffered_bytes: 0,
            path,
            file,
            database,
            pin: Some((pin, only)),
        })
    }

    fn wanted(&mut self, max: usize) -> Result<Vec<Wanted>, Error> {
        let lacking = self.offsets.iter().zip(&self.have).filter(|(_, have)| !**have);
        let rows: Vec<_> = lacking
            .take(max)
            .map(|((offset, section), _)| Wanted::Rows { offset: *offset, len: section.len })
            .collect();
        if !rows.is_empty() {
            return Ok(rows);
        }
        self.write_buffered()?;
        self.asked.clear();
        let (mut section, mut place) = self.next_block;
        while let Some((offset, found)) = self.offsets.get(section).copied() {
            if found.kind == SectionKind::Rows {
                (section, place) = (section + 1, 0);
                continue;
            }
            let mut bytes = vec![0; found.len as usize];
            self.file.read_exact_at(&mut bytes, offset).map_err(failed)?;
            let infos = read_infos(&bytes)?;
            while place < infos.len() && self.asked.len() < max {
                let some = infos[place..infos.len().min(place + LOOKED_UP_MAX)].to_vec();
                let stored = self.look_up(&some)?;
                for (info, stored) in some.into_iter().zip(stored) {
                    if self.asked.len() >= max {
                        break;
                    }
                    if !stored {
                        self.asked.insert(info.key, info);
                    } else if self.asked.is_empty() {
                        self.next_block = (section, place + 1);
                    }
                    place += 1;
                }
            }
            if self.asked.len() >= max {
                break;
            }
            (section, place) = (section + 1, 0);
            if self.asked.is_empty() {
                self.next_block = (section, 0);
            }
        }
        Ok(self.asked.keys().copied().map(Wanted::Block).collect())
    }

    /// Returns for each of these blocks whether it is already stored here. Runs on the storage thread, so that none of them
    /// is deleted meanwhile.
    fn look_up(&self, infos: &[BlockInfo]) -> Result<Vec<bool>, Error> {
        let infos = infos.to_vec();
        self.database.run_blocking(move |worker| {
            let mut stored = Vec::with_capacity(infos.len());
            for info in infos {
                let known = worker.blocks.catalog().info(&info.key);
                let same = known.is_some_and(|known| known.digest == info.digest);
                if same {
                    worker.deletions.cancel(&info.key);
                }
                stored.push(same);
            }
            Ok(stored)
        })
    }

    fn accept_rows(&mut self, offset: u64, bytes: &[u8]) -> Result<(), Error> {
        let Ok(at) = self.offsets.binary_search_by_key(&offset, |(offset, _)| *offset) else {
            return Err(refused_section(offset, "does not exist"));
        };
        let (_, section) = self.offsets[at];
        if bytes.len() != section.len as usize || crc32fast::hash(bytes) != section.crc {
            return Err(refused_section(offset, "came damaged"));
        }
        self.file.write_all_at(bytes, offset).map_err(failed)?;
        self.have[at] = true;
        Ok(())
    }

    fn accept_block(&mut self, key: BlockKey, bytes: Arc<[u8]>) -> Result<(), Error> {
        let Some(info) = self.asked.get(&key).copied() else {
            return Err(Error::Refused(format!("block {key:?} was not asked for")));
        };
        if bytes.len() != info.bytes as usize
            || !(1..=NewBlock::BYTES_MAX).contains(&bytes.len())
            || crc32fast::hash(&bytes) != info.crc
        {
            return Err(Error::Refused(format!("block {key:?} came damaged")));
        }
        self.asked.remove(&key);
        self.buffered_bytes += bytes.len();
        self.buffered.push(NewBlock { info, bytes });
        if self.buffered_bytes > BUFFERED_BYTES_MAX { self.write_buffered() } else { Ok(()) }
    }

    fn write_buffered(&mut self) -> Result<(), Error> {
        let buffered = std::mem::take(&mut self.buffered);
        self.buffered_bytes = 0;
        if buffered.is_empty() {
            return Ok(());
        }
        // The blocks are synced at the end of the transfer, or with the next checkpoint. After a crash, lost blocks are requested again.
        self.database.run_blocking(move |worker| blocks::put(worker, &buffered))
    }

    fn finish(&mut self) -> Result<Received, Error> {
        if !self.wanted(1)?.is_empty() {
            return Err(Error::Refused("the snapshot is not complete".to_string()));
        }
        self.file.sync().map_err(failed)?;
        self.database.run_blocking(|worker| worker.sync_blocks())?;
        let (pin, _only) =
            self.pin.take().ok_or_else(|| Error::Refused("the snapshot was already finished".to_string()))?;
        Ok(Received {
            manifest: Arc::clone(&self.manifest),
            path: self.path.clone(),
            file: Arc::clone(&self.file),
            blocks: Blocks::new(Arc::clone(&self.database)),
            pin: Mutex::new(Some(pin)),
            _only,
        })
    }
}

impl Drop for Inner {
    // Keeps received blocks for the next attempt. `drop` can't wait for the write.
    fn drop(&mut self) {
        let buffered = std::mem::take(&mut self.buffered);
        self.database.spawn(move |worker| {
            if !buffered.is_empty() {
                blocks::put(worker, &buffered)?;
            }
            worker.sync_blocks()
        });
    }
}

fn is_whole(file: &dyn File, offset: u64, section: Section) -> bool {
    let mut bytes = vec![0; section.len as usize];
    file.read_exact_at(&mut bytes, offset).is_ok() && crc32fast::hash(&bytes) == section.crc
}
