//! Runs commands: scripts that change something, with arguments, environment, stdin, sudo and streamed output.
//!
//! ```text
//!  this peer                            the node
//!  exec "sh -c 'read a line, run it'"   login shell -> outer shell
//!  line 1: the outer program     ---->  outer: writes the marker, prepares time limit and sudo
//!  password, if sudo asks        <--->  sudo
//!                                <----  inner shell, in its own process group: "ready, my group is G"
//!  line 2: args, env, script     ---->  inner: runs the script
//!  the caller's stdin, end       ---->  the script's stdin
//!                                <----  stdout, stderr, exit code
//! ```
//!
//! Until line 2 is complete, nothing of the user's script has run. So an error before that means that nothing happened. All
//! data is sent over stdin: this avoids the length limit of command lines, and `ps` shows none of it. The outer shell outlives
//! the script and writes its exit code into the marker, even if the connection is lost.
//!
//! The submodules: `script` has the shell code, `start` gets the node to "ready", `drive` does everything after that, `attach`
//! reads the output of a command whose connection was lost, `end` ends it, `end_programs` finds and ends all processes, `held` keeps its output on the node, `spare` opens a
//! session in advance, and `unattended` becomes root for readings and evidence.

mod attach;
mod drive;
mod end;
pub(super) mod end_programs;
mod fence;
mod held;
pub(crate) mod probe;
mod script;
mod spare;
mod start;
mod strict;
mod unattended;

use std::fmt;
use std::time::Duration;

use bytes::Bytes;
use futures::future::BoxFuture;
use tokio::sync::{mpsc, oneshot};
use tokio_util::sync::CancellationToken;

use super::connection::Connection;
use super::error::Error;
use super::quote;

/// For `rscaler::fuzz`: parses the answers of the outer program and of a probe.
#[cfg(any(test, feature = "fuzz"))]
pub(super) fn fuzz_answers(data: &[u8], nonce: &str) {
    let _ = start::find_answer(data, nonce.as_bytes());
    let _ = probe::read(&String::from_utf8_lossy(data));
}

pub use super::sudo::Sudo;
pub(super) use end::end;
pub use fence::Fence;
pub use held::{Held, Hold};
pub use start::Prepared;
pub use unattended::NotRoot;

/// The maximum size of a script, and of arguments and environment together.
const TEXT_BYTES_MAX: usize = 1024 * 1024;

/// A command to run. Start from [`Request::new`].
#[derive(Clone)]
pub struct Request {
    /// The script: POSIX shell, or for the program in its first line (`#!/bin/bash`). At most 1 MiB, no NUL.
    pub script: String,
    /// `$1`, `$2`, ... of the script.
    pub args: Vec<String>,
    /// Environment variables of the script. The names must be valid variable names.
    pub env: Vec<(String, String)>,
    /// The whole stdin of the script.
    pub stdin: Bytes,
    /// Whether a shell script stops at the first failing command or unset variable. Without a first line, it runs in bash if that exists.
    pub is_strict: bool,
    /// If set, the script runs as root or another user.
    pub sudo: Option<Sudo>,
    /// If set, sudo is only asked whether it would run the script. The script then runs as the login user.
    pub only_asks_sudo: bool,
    /// How long the script may run. After this time it is ended. If the connection is lost, the node ends it somewhat later.
    pub timeout: Duration,
    /// The time between SIGTERM and SIGKILL.
    pub grace: Duration,
    /// How long the start may take, including the wait for a free place on the connection.
    pub start_within: Duration,
    /// If stdout and stderr together exceed this number of bytes, the script is ended.
    pub output_bytes_max: u64,
    /// This many bytes at the beginning of the output wait longer for a slow caller before they are dropped.
    pub backpressure_bytes: u64,
    /// Makes sure that the script runs only once.
    pub fence: Option<Fence>,
    /// If set, stdout stays on the node for [`Connection::read_held`].
    pub hold: Option<Hold>,
}

impl Request {
    /// A script without arguments, environment, stdin, sudo or marker, which may run for a minute.
    pub fn new(script: impl Into<String>) -> Self {
        Self {
            script: script.into(),
            args: Vec::new(),
            env: Vec::new(),
            stdin: Bytes::new(),
            is_strict: false,
            sudo: None,
            only_asks_sudo: false,
            timeout: Duration::from_secs(60),
            grace: Duration::from_secs(5),
            start_within: Duration::from_secs(30),
            output_bytes_max: 1024 * 1024 * 1024,
            backpressure_bytes: 0,
            fence: None,
            hold: None,
        }
    }

    /// The user that sudo runs the script as, if the request names one. That user can't write to the login user's files.
    fn other_user(&self) -> Option<&str> {
        self.sudo.as_ref()?.user.as_deref()
    }

    fn validate(&self) -> Result<(), Error> {
        let invalid = |text: String| Err(Error::Invalid(text));
        if self.script.len() > TEXT_BYTES_MAX {
            return invalid(format!("a script has at most {TEXT_BYTES_MAX} bytes"));
        }
        if self.args_and_env_values().map(String::len).sum::<usize>() > TEXT_BYTES_MAX {
            return invalid(format!(
                "arguments and environment have at most {TEXT_BYTES_MAX} bytes together"
            ));
        }
        if self.script.contains('\0') || self.args_and_env_values().any(|text| text.contains('\0')) {
            return invalid("script, arguments and environment can't hold a NUL byte".into());
        }
        if let Some((name, _)) = self.env.iter().find(|(name, _)| !quote::is_variable_name(name)) {
            return invalid(format!("{name:?} can't be the name of an environment variable"));
        }
        if let Some(Sudo { password: Some(password), .. }) = &self.sudo
            && password.expose().contains(['\n', '\0'])
        {
            return invalid("the sudo password can't hold a newline or a NUL byte".into());
        }
        if let Some(user) = self.other_user().filter(|user| !is_user_name(user)) {
            return invalid(format!("{user:?} can't be the name of a user"));
        }
        if let Some(hold) = &self.hold {
            fence::validate_token(&hold.token)?;
        }
        match &self.fence {
            Some(fence) => fence.validate(),
            None => Ok(()),
        }
    }

    fn args_and_env_values(&self) -> impl Iterator<Item = &String> {
        self.args.iter().chain(self.env.iter().map(|(_, value)| value))
    }
}

fn is_user_name(name: &str) -> bool {
    !name.is_empty() && name.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"._-@".contains(&byte))
}

impl fmt::Debug for Request {
    /// Hides stdin and the values of the environment, which may contain secrets.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Request")
            .field("script", &self.script)
            .field("args", &self.args)
            .field("env", &self.env.iter().map(|(name, _)| (name, "***")).collect::<Vec<_>>())
            .field("stdin_bytes", &self.stdin.len())
            .field("sudo", &self.sudo)
            .field("timeout", &self.timeout)
            .field("fence", &self.fence)
            .finish_non_exhaustive()
    }
}

/// A piece of a command's output. Pieces are in the order in which they arrived.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum OutputPiece {
    /// Standard output; at most 32 KiB.
    Stdout(Bytes),
    /// Standard error; at most 32 KiB.
    Stderr(Bytes),
    /// This many bytes were dropped here because the caller read too slowly: 1 MiB of output was waiting for longer than a
    /// moment. The command can't be slowed down any longer without blocking everything else on the connection.
    Gap(u64),
}

/// How a command ended.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum CommandEnd {
    /// It ended by itself with this exit code, which is 128 + n if signal n ended it.
    Exited(i32),
    /// A signal ended the shell that runs it.
    Signalled(String),
    /// It exceeded its time limit and was ended.
    TimedOut,
    /// [`Running::cancel`] ended it.
    Cancelled,
    /// It wrote more than `output_bytes_max` bytes and was ended.
    TooMuchOutput,
}

/// The result of a command that has ended.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Finished {
    /// Its exit code, or what stopped it.
    pub outcome: CommandEnd,
    /// From start to end, as measured by this peer.
    pub duration: Duration,
    /// The size of the whole output, including dropped bytes.
    pub output_bytes: u64,
    /// Whether all output was read. It is false if the time limit, a cancellation or the loss of the connection came between the command's
    /// exit and the end of its output.
    pub has_all_output: bool,
    /// Whether processes that it started still run and hold its output open. They are not killed.
    pub left_processes: bool,
    /// Whether those processes get SIGPIPE at their next output. For a command with a [`Fence`], the node mostly goes on reading it.
    pub breaks_pipe: bool,
    /// If the command was ended, the processes that have survived SIGKILL, each as `PID (NAME)`.
    pub survivors: Vec<String>,
}

/// A running command. If this is dropped, the command is cancelled.
pub struct Running {
    output: mpsc::Receiver<OutputPiece>,
    finished: Option<oneshot::Receiver<Result<Finished, Error>>>,
    cancel: CancellationToken,
    wind_down: CancellationToken,
    address: String,
}

impl Running {
    /// The next piece of output. `None` if there is no more. Cancel safe.
    pub async fn next(&mut self) -> Option<OutputPiece> {
        self.output.recv().await
    }

    /// Ends the command: SIGTERM to all its processes, and SIGKILL after the grace. Use [`Running::wait`] to wait until
    /// it has ended.
    pub fn cancel(&self) {
        self.cancel.cancel();
    }

    /// Cancels the command once its pending output has been read. This is for a command that only relays the output of another.
    pub fn wind_down(&self) {
        self.wind_down.cancel();
    }

    /// Lets the command go on when this is dropped, until its time limit.
    pub fn detach(&mut self) {
        self.cancel = CancellationToken::new();
    }

    /// Waits for the end of the command and drops the remaining output. Not cancel safe: if the future is dropped, the
    /// command is cancelled.
    ///
    /// # Errors
    /// [`Error::ConnectionLost`] if the connection was lost or the command could not be ended. It may still run, or
    /// may have ended.
    pub async fn wait(mut self) -> Result<Finished, Error> {
        self.output.close();
        self.end().await
    }

    /// Waits for the end of the command. Returns the result and the first `max` bytes of stdout and of stderr.
    ///
    /// # Errors
    /// Like [`Running::wait`].
    pub async fn collect(mut self, max: usize) -> Result<(Finished, Vec<u8>, Vec<u8>), Error> {
        let mut stdout = Vec::new();
        let mut stderr = Vec::new();
        while let Some(output) = self.next().await {
            let (stream, data) = match &output {
                OutputPiece::Stdout(data) => (&mut stdout, data),
                OutputPiece::Stderr(data) => (&mut stderr, data),
                OutputPiece::Gap(_) => continue,
            };
            let room = max - stream.len();
            stream.extend_from_slice(&data[..data.len().min(room)]);
        }
        Ok((self.end().await?, stdout, stderr))
    }

    /// Returns the result like [`Running::wait`]. Call this after all output has been read.
    pub async fn end(&mut self) -> Result<Finished, Error> {
        if let Some(finished) = self.finished.take()
            && let Ok(result) = finished.await
        {
            return result;
        }
        Err(Error::ConnectionLost { host: self.address.clone(), detail: "the peer is shutting down".into() })
    }
}

impl Drop for Running {
    fn drop(&mut self) {
        self.cancel.cancel();
    }
}

impl fmt::Debug for Running {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Running").field("address", &self.address).finish_non_exhaustive()
    }
}

impl Connection {
    /// Starts a command and returns when it runs.
    ///
    /// # Errors
    /// Every error means that **nothing was started**. If the connection breaks after the script was sent, it is impossible to
    /// know whether the script started: then this returns `Ok`, and [`Running::wait`] returns [`Error::ConnectionLost`].
    ///
    /// Cancel safe: if the future is dropped, nothing is started, or the command is ended.
    pub async fn exec(&self, request: Request) -> Result<Running, Error> {
        Ok(self.prepare(request).await?.run())
    }

    /// Does the first part of [`Connection::exec`], up to the point where the script would be sent. The script does not run yet.
    pub fn prepare(&self, request: Request) -> BoxFuture<'_, Result<Prepared, Error>> {
        Box::pin(start::prepare(self, request))
    }

    /// Reads from the markers on the node what happened to the command with this `token` ([`Fence`]).
    ///
    /// # Errors
    /// Like [`Connection::exec`], and [`Error::ConnectionLost`] if the answer did not arrive. Asking again is harmless.
    pub fn probe<'a>(&'a self, token: &'a str) -> BoxFuture<'a, Result<probe::Probe, Error>> {
        Box::pin(probe::probe(self, token))
    }
}

#[cfg(test)]
mod odd_hosts_test;
#[cfg(test)]
mod slow_link_test;
#[cfg(test)]
mod tests;
