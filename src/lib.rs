//! rscaler: a Raft-replicated control plane that monitors a fleet, decides, and acts.
//!
//! This package does everything that touches the outside world. Its modules:
//!
//! - `cli`: the command line. It talks to peers only through the public API.
//! - `server`: one peer as a process, and its session.
//! - `scheduler`: the control loops that only the leader runs.
//! - `collectors`: read the counters of the nodes that are assigned to this peer.
//! - `executors`: carry out the tasks that are assigned to this peer.
//! - `inventory`: reads from the replicated state how to reach nodes and JVMs; used by collectors and executors.
//! - `ssh`: one kept connection for each node, shared by collectors and executors.
//! - `jvm`: JMX, and the child process that embeds a JVM for it.
//! - `providers`: where machines come from: EC2, and the demo.
//! - `python`: finds Python, and prepares the packages that scripts need.
//! - `pack`: packs a directory as a version of a project.
//! - `confine`: limits what the programs that a peer starts can access.
//! - `gateway`: gives programs and people SSH access to nodes, without keys.
//! - `recordings`: recordings of what people do in terminals.
//! - `demo`: three peers and simulated hosts in one terminal.
//! - `diagnosis`: examines the machine of a peer, for `rscaler doctor`.
//! - `steadiness`: notices repeated elections and lost sessions, and finds their likely cause.
//! - `mask`: removes secrets from the output of nodes, JVMs and tasks.
//! - `leftovers`: ends processes that a program has left behind.
//! - `lease`: whether this peer may act. `awake`: timers that don't count a stall.
//! - `metrics`: the metrics of this package.
//! - `config`: the settings of a peer. `telemetry`: its log.
//! - `prompt`: asks for secrets on the terminal.
//!
//! Replicated data and all decisions are in the package `rscaler-raft`, the HTTP API is in `rscaler-api`, the web UI in
//! `rscaler-ui`. Dependencies point one way: this package -> api -> {raft, ui}, and this package -> raft.
//!
//! Rules for the whole package:
//!
//! - A peer changes something outside only while it holds a valid `lease`. For a task, it first commits that the
//!   task has started.
//! - A misbehaving node affects only its own readings and tasks.
//! - Code waits for notices of commits; it does not poll the state for them.

mod awake;
mod cli;
mod collectors;
mod config;
mod confine;
mod demo;
mod diagnosis;
mod executors;
#[cfg(any(test, feature = "fuzz"))]
#[doc(hidden)]
pub mod fuzz;
mod gateway;
mod inventory;
mod jvm;
mod lease;
mod leftovers;
mod mask;
mod metrics;
mod pack;
mod prompt;
#[cfg_attr(not(feature = "aws"), allow(dead_code, reason = "the demo has no errors and no waiting"))]
mod providers;
mod python;
mod recordings;
mod scheduler;
mod server;
mod ssh;
mod steadiness;
mod telemetry;

#[cfg(test)]
mod testing;

pub use cli::main;

/// The version and the commit, such as `0.1.0 (59171026)`. `build.rs` finds the commit.
const VERSION: &str = concat!(env!("CARGO_PKG_VERSION"), " (", env!("RSCALER_BUILT_FROM"), ")");

/// What the programs in `tests/` use of this package.
#[doc(hidden)]
pub mod for_tests {
    pub mod cli {
        /// The tree of all commands and their options.
        pub fn command() -> clap::Command {
            <crate::cli::Cli as clap::CommandFactory>::command()
        }
    }
    pub mod config {
        pub use crate::config::SETTINGS;
    }
    pub mod confine {
        pub use crate::confine::{COMMAND, is_supported};
    }
    pub mod executors {
        pub use crate::executors::{Dispatcher, Executor, Options, PauseExecutor, Work};
    }
    pub mod gateway {
        pub use crate::gateway::{Gateway, Options};
    }
    pub mod jvm {
        pub use crate::jvm::{Address, Agent, JavaChoice, Jvms, Options, Route, WORKER_COMMAND, java};
    }
    pub mod python {
        pub use crate::python::{home, interpreter};
    }
    pub mod server {
        pub use crate::lease::{Moment, lease_by};
        pub use crate::metrics::Metrics;
        pub use crate::scheduler::WallClock;
        pub use crate::server::leadership::run as lead;
        pub use crate::server::session::{Options as SessionOptions, Session};
        pub use crate::telemetry::DEFAULT_FILTER;
    }
    pub mod ssh {
        pub use crate::ssh::{
            Auth, CheckEnd, CheckLimits, CheckOutput, Endpoint, HostKeyPolicy, MemoryHostKeys, Options, Pool,
            Urgency,
        };
    }
}
