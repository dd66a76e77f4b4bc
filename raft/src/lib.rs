//! The replicated control plane: a log, checkpoints, a network and consensus around the state machine of `rscaler-state`.
//!
//! Of our crates it uses `codec`, `command`, `decide`, `handle`, `model`, `series`, `state` and `util`.
//!
//! Every change takes the same way: request -> [`rscaler_command::Command`] -> Raft log -> [`rscaler_state::State::apply`] on each
//! peer. [`engine`] replicates the log, and [`peer`] joins it with the state to a running peer. Only this crate knows openraft and
//! sled, and it never connects to managed hosts. `DESIGN.md` explains the life of a command, the formats and their versions, and
//! what survives which crash.

pub mod engine;
pub mod peer;
pub mod testing;

/// The replicated state machine, for programs that depend only on this crate.
pub mod domain {
    pub use rscaler_command::{self as command, payload};
    pub use rscaler_decide as decide;
    pub use rscaler_model::{self as model, level, secrets};
    pub use rscaler_series as series;
    pub use rscaler_state::{self as state, limits};
}

// Paths for other programs. Our own code names each module where its folder is.
pub use domain::{command, decide, level, limits, model, payload, secrets, series, state};
pub use engine::{backup, consensus, durable, identity, network, priority, store};
pub use rscaler_codec as codec;
pub use rscaler_handle::{self as handle, shared_state};
pub use rscaler_util::backoff;
#[cfg(any(test, feature = "fuzz"))]
#[doc(hidden)]
pub use testing::fuzz;
pub use testing::{in_memory, planted, work};
