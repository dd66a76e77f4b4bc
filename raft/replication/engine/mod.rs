//! Replicates the state: the log, checkpoints and snapshots, the protocol between peers, and consensus.
//!
//! Other crates use the trait `Engine`. The submodules, from the lowest layer up: `identity` (the data directory and
//! which peer it belongs to), `network` (frames and connections), `store` (files on disk), `consensus` (openraft on top
//! of both), `backup`.

pub mod backup;
pub mod consensus;
pub mod encrypted_backup;
pub mod identity;
pub mod network;
pub mod peeked_backup;
pub mod priority;
pub mod store;
pub(crate) mod wakeups;
