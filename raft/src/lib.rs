//! The replicated control plane. It has two halves:
//!
//! - [`domain`] is the replicated state machine: data model, commands, decisions, samples;
//! - [`engine`] replicates it: log, snapshots, network, consensus.
//!
//! Every change takes the same way: request -> [`command::Command`] -> Raft log -> [`state::State::apply`] on each peer.
//! This package never connects to managed hosts. [`peer`] joins the two halves to a running peer. Other packages read and
//! change the state only through [`handle`]. `DESIGN.md` explains the life of a command, the formats and their versions, and
//! what survives which crash.

pub mod backoff;
pub mod codec;
pub mod domain;
pub mod engine;
pub mod handle;
pub mod peer;
pub mod shared_state;
pub mod testing;

// Short paths, for this package and others.
pub use domain::{command, decide, level, limits, model, payload, secrets, series, state};
pub(crate) use engine::wakeups;
pub use engine::{backup, consensus, durable, identity, network, priority, store};
#[cfg(any(test, feature = "fuzz"))]
#[doc(hidden)]
pub use testing::fuzz;
#[cfg(test)]
pub(crate) use testing::golden;
pub use testing::{in_memory, planted, work};
