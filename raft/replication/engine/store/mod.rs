//! The files of a peer on disk: the log and the vote (`wal`), the checkpointed state (`checkpoint`, `layers`), sealed blocks of
//! samples (`blocks`, `segments`), snapshots (`snapshot`). `DESIGN.md` lists what survives which crash.
//!
//! Nothing is acknowledged before the log has synced it. sled only stores data that can be rebuilt from the log or
//! fetched from another peer, and an acknowledgement never waits for it. A failure here stops the peer: see [`Fatal`].
//! This module makes no decisions and does not depend on openraft. Start reading at [`Store`] and [`wal::Wal`].

mod block_cache;
mod block_format;
mod blocks;
mod checkpoint;
mod compaction;
mod config;
mod database;
mod deletions;
mod disk;
#[cfg(test)]
mod disk_test;
mod error;
mod fatal;
pub(crate) mod files;
#[cfg(any(test, feature = "fuzz"))]
pub(crate) mod fuzz;
#[cfg(test)]
pub(crate) mod golden;
mod layers;
mod log;
mod membership;
mod parts;
mod segments;
mod snapshot;
mod space;
pub mod volume;
pub mod wal;
mod watchdog;

pub use block_format::{BlockInfo, BlockKey, NewBlock};
pub use blocks::{Blocks, Damage};
pub(crate) use compaction::recover_dir;
pub use config::StoreConfig;
pub use disk::{BlockInfos, Changes, Opened, PendingSnapshot, RowSource, Store};
pub use error::Error;
pub use fatal::{Failure, Fatal, is_disk_full};
pub(crate) use files::free_bytes;
pub use log::Log;
pub use membership::{Applied, MembershipRecord, StoredMembership};
pub(crate) use parts::{Joiner, Part, Row};
pub use snapshot::{ExportedPart, Incoming, Manifest, Section, SectionKind, SnapshotHandle, Wanted};
pub(crate) use snapshot::{read_infos, read_parts};
pub use space::{Space, SpaceWatch, damaged_states, enough_bytes, make_room};
