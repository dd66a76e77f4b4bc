//! rscaler: a Raft-replicated control plane that monitors a fleet, decides, and acts.
//!
//! This crate is the program. It puts the others together, and `docs/internals/architecture.md` has a map of them. Its own modules:
//!
//! - `commands`: the command line, and the commands that work on this machine.
//! - `server`: one peer as a process, and its session.
//! - `config`: the settings of a peer. `telemetry`: its log.
//! - `recordings`: recordings of what people do in terminals.
//! - `diagnosis`: examines the machine of a peer, for `rscaler doctor`.
//! - `steadiness`: notices repeated elections and lost sessions, and finds their likely cause.
//!
//! Rules for all crates in `src`:
//!
//! - A peer changes something outside only while it holds a valid `lease`. For a task, it first commits that the
//!   task has started.
//! - A misbehaving node affects only its own readings and tasks.
//! - Code waits for notices of commits; it does not poll the state for them.

mod commands;
mod config;
mod diagnosis;
#[cfg(any(test, feature = "fuzz"))]
#[doc(hidden)]
pub mod fuzz;
mod recordings;
mod recovery_key;
mod server;
mod steadiness;
mod telemetry;

pub use crate::commands::main;

/// The version and the commit, such as `0.1.0 (59171026)`. `build.rs` finds the commit.
const VERSION: &str = concat!(env!("CARGO_PKG_VERSION"), " (", env!("RSCALER_BUILT_FROM"), ")");

/// What the programs in `tests/` use of this package.
#[doc(hidden)]
pub mod for_tests {
    pub mod cli {
        /// The tree of all commands and their options.
        pub fn command() -> clap::Command {
            crate::commands::tree()
        }

        /// Reads a command line in any spelling of the grammar, without running it.
        pub fn parse(line: &[String]) -> Result<(), clap::Error> {
            crate::commands::parse(line.iter().map(Into::into).collect()).map(|_| ())
        }
    }
    pub mod config {
        pub use crate::config::SETTINGS;
    }
    pub mod server {
        pub use crate::server::leadership::run as lead;
        pub use crate::server::session::{Options as SessionOptions, Session};
        pub use crate::telemetry::DEFAULT_FILTER;
    }
}
