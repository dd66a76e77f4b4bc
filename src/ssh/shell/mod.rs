//! Runs checks: short scripts, in a POSIX shell that is kept open on the connection.
//!
//! A new session for each check would cost the node a fork of sshd, a login shell with its start-up files and several packets.
//! In a kept shell a check costs one fork. Measured with OpenSSH 9.2 on a busy machine, this takes the node 0.22 ms of CPU time
//! with dash and 0.7 ms with bash, instead of 2.2 ms. Each program that the script starts adds 0.9 ms. `cargo bench --bench
//! checks` measures all of this.
//!
//! How this is made safe:
//!
//! - `bootstrap` isolates checks from each other.
//! - `frame` finds the end of a check's output.
//! - `kept` enforces the limits for time and output.
//! - `shells` assigns checks to shells. Each remembers the pieces of its scripts, so that they are sent only once.
//! - [`survivors`] keeps a check from piling up processes that can't be killed.
//! - [`super::reap`] ends shells that could not be killed.
//!
//! A check runs in its own subshell of `sh`, with the environment and home directory of the login, and with empty stdin. It
//! ends when the script ends. Processes that it leaves behind are killed, unless they created their own session (`setsid`). If
//! such a process continues to write to the check's output, it can spoil the output of one later check; then the shell is
//! replaced. At the time limit all processes of the check are killed. If the state of a shell is uncertain, it is killed, and
//! the next check gets a new one.

mod as_root;
mod bootstrap;
mod frame;
mod kept;
mod raw;
pub mod refusals;
mod shells;
mod simple;
pub mod survivors;

use std::time::Duration;

use bytes::Bytes;

#[cfg(any(test, feature = "fuzz"))]
pub use frame::fuzz_shell;

/// What a check runs.
#[derive(Clone, Copy)]
struct Script<'a> {
    text: &'a str,
    /// How many bytes at the beginning of the script may contain a secret.
    secret_bytes: usize,
}

/// Limits for the output of a check. Each applies to stdout and stderr separately.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct CheckLimits {
    /// How many bytes are kept, from the beginning.
    pub kept_bytes: usize,
    /// If the script prints more bytes than this, it is killed ([`CheckEnd::TooMuchOutput`]).
    pub output_bytes_max: u64,
}

impl Default for CheckLimits {
    fn default() -> Self {
        Self { kept_bytes: 64 * 1024, output_bytes_max: 8 * 1024 * 1024 }
    }
}

/// The result of a check.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CheckOutput {
    /// Standard output, at most `kept_bytes`.
    pub stdout: Bytes,
    /// Standard error, at most `kept_bytes`.
    pub stderr: Bytes,
    /// Its exit code, or what stopped it.
    pub end: CheckEnd,
    /// The time from sending the script to receiving its end.
    pub duration: Duration,
    /// Whether there was more output than was kept.
    pub truncated: bool,
    /// Whether the script left processes behind. They were killed.
    pub left_processes: bool,
    /// Whether the node has no POSIX shell. Its login may then have answered in place of the script.
    pub without_shell: bool,
}

/// How a check ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum CheckEnd {
    /// It ended by itself with this exit code, which is 128 + n if signal n ended it.
    Exited(i32),
    /// It reached its time limit and was killed.
    TimedOut,
    /// It wrote more than `output_bytes_max` bytes and was killed.
    TooMuchOutput,
}

#[cfg(test)]
mod tests;
