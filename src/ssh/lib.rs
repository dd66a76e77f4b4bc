//! Keeps one SSH connection open to each node, for everything that works on the node.
//!
//! Start reading at [`Pool`]. It returns [`Connection`]s, which are opened at first use and then kept. A connection runs
//! *checks* ([`Connection::run_check`]: many short scripts in a shell that is kept open, see [`shell`]) and *commands*
//! ([`Connection::exec`]: few scripts, with arguments, stdin, sudo and streamed output, see [`exec`]). Text written by users is
//! always data: it is quoted, never inserted into shell code.
//!
//! This module knows nothing about Raft, the replicated model or the API. Endpoints and keys are plain values. The caller
//! stores the host keys ([`HostKeys`]).
//!
//! A node can't harm others: every wait has a deadline and every buffer a limit, and a node that stops answering delays only
//! those who work on it. Output is always read at once, so that a slow reader does not stall the command. If
//! a reader is too slow, output is dropped and the gap is reported.

mod algorithms;
mod channel;
mod connection;
mod dedicated;
mod dial;
mod endpoint;
mod error;
mod handshake;
mod host_keys;
mod interpreter;
mod keys;
mod kill_switch;
mod line_endings;
mod linger;
mod login;
pub mod mask;
mod options;
mod pool;
mod quote;
mod reap;
mod secret;
mod state;
mod sudo;

pub mod exec;
pub(crate) mod shell;

#[cfg(any(test, feature = "fuzz"))]
pub use keys::fuzz_keys;
#[cfg(any(test, feature = "fuzz"))]
pub use shell::fuzz_shell;

#[cfg(any(test, feature = "testing"))]
#[doc(hidden)]
pub mod testing;

#[cfg(test)]
mod login_test;

pub use channel::{ChannelReader, signal_text};
pub use connection::Connection;
pub use dedicated::ChannelTarget;
pub use endpoint::HostPath;
pub use endpoint::{Auth, Endpoint, HostKeyPolicy};
pub use error::ConnectFailure;
pub use error::Error;
pub use error::HostKeyError;
pub use exec::probe::Probe;
pub use host_keys::HostKeys;
pub use host_keys::HostKeysUnavailable;
pub use host_keys::MemoryHostKeys;
pub use keys::console::keys_on_console;
pub use options::Options;
pub use pool::{Pool, Urgency};
pub use quote::word as shell_word;
pub use secret::Secret;
pub use shell::{CheckEnd, CheckLimits, CheckOutput, refusals, survivors};
pub use state::Marked;
