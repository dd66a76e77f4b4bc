//! Consensus: connects openraft to our log, our state machine and our transport. No other module uses openraft. Its
//! types are converted to our own before they are stored or sent, so an upgrade of openraft changes no format.
//!
//! Start reading at `interface` for the calls of the rest of the program, at `start` for the loops that share a
//! [`RaftEngine`], at `machine` and `log` for the parts that openraft calls, and at `network` and `service` for the two
//! ends of the transport.

mod addresses;
mod commit;
mod commit_notices;
mod convert;
mod due;
mod engine;
mod forward;
mod integrity;
mod interface;
mod leadership;
mod log;
mod machine;
mod membership;
mod network;
mod progress;
#[cfg(test)]
mod raft_test;
mod reads;
mod runtime;
mod service;
mod start;
#[cfg(any(test, feature = "fuzz"))]
pub(crate) mod testing;
mod timers;
mod transfer;
mod types;
mod upkeep;
mod wire;

pub use due::UpkeepConfig;
pub use engine::RaftEngine;
pub use log::LogStore;
pub use machine::compare::{Comparison, Digest};
#[cfg(test)]
pub(crate) use machine::machine_test::blocks_worth_of_samples;
pub(crate) use machine::read_state;
pub use machine::{Applier, SnapshotBuilder, snapshot_of};
pub use runtime::RaftRuntime;
pub use service::{Admission, PeerService};
pub use start::{Error, RaftParts};
pub use timers::Timers;
pub use transfer::{ReceiveError, Snapshots};
pub use types::{Answer, PeerAddress, TypeConfig};
pub use upkeep::{Upkeep, raft_config};
