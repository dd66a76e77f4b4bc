//! The directories and cache sizes of the store.

use std::path::PathBuf;

/// The configuration of the store.
#[derive(Clone, Debug)]
pub struct StoreConfig {
    /// The data directory. The store creates `state`, `layers`, `blocks`, `snapshots` and `incoming` in it.
    pub dir: PathBuf,
    /// Memory for sled's cache of rows, in bytes. Rows are read at the start, and after that only written.
    pub rows_cache_bytes: u64,
    /// Memory for recently read blocks, in bytes.
    pub read_cache_bytes: u64,
    /// A file of sled is never copied while it has fewer bytes of garbage than this.
    pub garbage_bytes: u64,
}

impl StoreConfig {
    /// Creates a configuration with default settings.
    pub fn new(dir: impl Into<PathBuf>) -> StoreConfig {
        StoreConfig {
            dir: dir.into(),
            rows_cache_bytes: 10 << 20,
            read_cache_bytes: 12 << 20,
            garbage_bytes: 2 << 20,
        }
    }

    pub(super) fn rows_dir(&self) -> PathBuf {
        self.dir.join("state")
    }

    pub(super) fn layers_dir(&self) -> PathBuf {
        self.dir.join("layers")
    }

    pub(super) fn snapshots_dir(&self) -> PathBuf {
        self.dir.join("snapshots")
    }

    pub(super) fn blocks_dir(&self) -> PathBuf {
        self.dir.join("blocks")
    }
}
