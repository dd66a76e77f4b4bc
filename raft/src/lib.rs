//! The replicated control plane: a log, checkpoints, a network and consensus around the state machine of `rscaler-state`.
//!
//! Every change takes the same way: request -> [`rscaler_command::Command`] -> Raft log -> [`rscaler_state::State::apply`] on each
//! peer. [`engine`] replicates the log, and [`peer`] joins it with the state to a running peer. Only this crate knows openraft and
//! sled, and it never connects to managed hosts. `DESIGN.md` explains the life of a command, the formats and their versions, and
//! what survives which crash.

pub mod engine;
pub mod peer;
mod released;
pub mod testing;

/// The replicated state machine, for programs that depend only on this crate.
pub mod domain {
    pub use crate::released::command::{self, payload};
    pub use crate::released::model::{self, level, secrets};
    pub use crate::released::state::{self, limits};
    pub use crate::released::{decide, series};
}

// Paths for other programs. Our own code names each module where its folder is.
pub use domain::{command, decide, level, limits, model, payload, secrets, series, state};
pub use engine::{backup, consensus, durable, identity, network, priority, store};
pub use released::codec;
pub use released::handle::{self, shared_state};
pub use released::util::backoff;
#[cfg(any(test, feature = "fuzz"))]
#[doc(hidden)]
pub use testing::fuzz;
pub use testing::{in_memory, planted, work};
