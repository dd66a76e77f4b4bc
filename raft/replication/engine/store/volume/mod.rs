//! The storage under a peer's state: files, and databases with ordered keys. [`System`] is the real implementation,
//! with the files of the operating system and sled. Simulations use others, which can lose unsynced data or fail on
//! demand.

mod sled_tree;
mod system;

use std::io;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

#[cfg(test)]
pub(super) use sled_tree::golden_journal;
pub use system::System;

use super::Error;

/// A key or a value in the database.
pub type Bytes = sled::IVec;
/// A key with its value.
pub type Entry = (Bytes, Bytes);
/// Entries in the order of their keys.
pub type Entries = Box<dyn Iterator<Item = Result<Entry, Error>> + Send>;

/// Files and databases. Every change is durable when the method returns, except writes to a [`File`] or a [`Database`],
/// which have their own `sync`.
pub trait Volume: Send + Sync + 'static {
    /// Creates a directory and its parents. Not an error if it exists.
    fn create_dir(&self, path: &Path) -> Result<(), Error>;
    /// Whether the directory exists.
    fn is_dir(&self, path: &Path) -> bool;
    /// Renames a file or a directory.
    fn rename(&self, from: &Path, to: &Path) -> Result<(), Error>;
    /// Removes a file. Not an error if it does not exist.
    fn remove_file(&self, path: &Path) -> Result<(), Error>;
    /// Removes a directory with its content. Not an error if it does not exist.
    fn remove_dir(&self, path: &Path) -> Result<(), Error>;
    /// The names in a directory, sorted. Empty if it does not exist.
    fn list(&self, path: &Path) -> Result<Vec<String>, Error>;
    /// The content of a file. `None` if it does not exist.
    fn read(&self, path: &Path) -> Result<Option<Vec<u8>>, Error>;
    /// Replaces a file's content atomically.
    fn write_atomic(&self, path: &Path, bytes: &[u8]) -> Result<(), Error>;
    /// Opens a file. `mode` decides whether it is created or emptied.
    fn open(&self, path: &Path, mode: Mode) -> Result<Arc<dyn File>, Error>;
    /// Opens the database in a directory, or creates it.
    fn database(&self, dir: &Path, cache_bytes: u64) -> Result<Arc<dyn Database>, Error>;
    /// The free space for a directory, in bytes.
    fn free_bytes(&self, dir: &Path) -> Result<u64, Error>;
    /// Where slow work runs.
    fn jobs(&self) -> Jobs;
}

/// How a file is opened.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Mode {
    /// For reading. The file must exist.
    Read,
    /// For writing. An existing file is emptied.
    Create,
    /// For reading and writing. The file is created if it does not exist.
    Update,
}

/// Where slow work on a volume runs.
#[derive(Clone)]
pub enum Jobs {
    /// The work runs on separate threads.
    Threads,
    /// The work runs on the calling thread, after the delay that this function returns. Volumes with simulated time use this.
    Here(Arc<dyn Fn() -> Duration + Send + Sync>),
}

/// An open file that is read and written at explicit offsets. Writes are durable only after [`File::sync`].
pub trait File: Send + Sync {
    /// Its length in bytes.
    fn len(&self) -> io::Result<u64>;
    /// Whether it is empty.
    fn is_empty(&self) -> io::Result<bool> {
        Ok(self.len()? == 0)
    }
    /// Fills `bytes` from `offset` on.
    fn read_exact_at(&self, bytes: &mut [u8], offset: u64) -> io::Result<()>;
    /// Writes `bytes` at `offset`.
    fn write_all_at(&self, bytes: &[u8], offset: u64) -> io::Result<()>;
    /// Makes all writes durable.
    fn sync(&self) -> io::Result<()>;
}

/// An open database, consisting of named trees.
pub trait Database: Send + Sync {
    /// Opens the tree with this name, or creates it.
    fn tree(&self, name: &str) -> Result<Arc<dyn Tree>, Error>;
    /// Makes the writes to all trees durable.
    fn sync(&self) -> Result<(), Error>;
    /// The size on disk, in bytes.
    fn size_on_disk(&self) -> Result<u64, Error>;
}

/// An ordered map. Changes are durable only after [`Database::sync`].
pub trait Tree: Send + Sync {
    /// The value of a key.
    fn get(&self, key: &[u8]) -> Result<Option<Bytes>, Error>;
    /// The entries from `from` up to but not including `to`.
    fn range(&self, from: &[u8], to: Option<&[u8]>) -> Entries;
    /// Applies a batch atomically: if the process ends meanwhile, either all or none of its changes are made.
    fn apply(&self, batch: Batch) -> Result<(), Error>;
}

#[cfg(test)]
impl dyn Tree + '_ {
    pub(crate) fn put(&self, key: &[u8], value: impl Into<Bytes>) {
        let changes = vec![(key.into(), Some(value.into()))];
        self.apply(Batch { changes }).expect("the tree can be written");
    }

    pub(crate) fn delete(&self, key: &[u8]) {
        self.apply(Batch { changes: vec![(key.into(), None)] }).expect("the tree can be written");
    }

    pub(crate) fn keys(&self) -> Vec<Bytes> {
        self.range(&[], None).map(|entry| entry.expect("the tree can be read").0).collect()
    }
}

/// Changes that are applied together. If a key changes several times, the last change counts.
#[derive(Default)]
pub struct Batch {
    /// Keys with their new values. `None` removes the key.
    pub changes: Vec<(Bytes, Option<Bytes>)>,
}

impl Batch {
    /// A batch with more changes than this is written to a journal first, and then applied in small groups, to save memory.
    pub const SMALL_MAX: usize = 8192;

    /// Adds a write of `value` under `key` to the batch. It replaces any existing value.
    pub fn insert(&mut self, key: impl Into<Bytes>, value: impl Into<Bytes>) {
        self.changes.push((key.into(), Some(value.into())));
    }

    /// Adds the removal of `key` to the batch.
    pub fn remove(&mut self, key: impl Into<Bytes>) {
        self.changes.push((key.into(), None));
    }
}
