//! The replicated control plane: a log, checkpoints, a network and consensus around the state machine of `rscaler-state`.
//!
//! Every change takes the same way: request -> [`rscaler_command::Command`] -> Raft log -> [`rscaler_state::State::apply`] on each
//! peer. [`engine`] replicates the log, and [`peer`] joins it with the state to a running peer. Only this crate knows openraft and
//! sled, and it never connects to managed hosts. `raft/DESIGN.md` explains the life of a command, the formats and their versions, and
//! what survives which crash.

pub mod engine;
pub mod peer;
pub mod testing;

#[cfg(any(test, feature = "fuzz"))]
#[doc(hidden)]
pub use testing::fuzz;
