//! Runs one process on one channel: forwards its input, output and signals, and reports its end.

use std::mem::discriminant;
use std::os::unix::process::ExitStatusExt;
use std::process::ExitStatus;
use std::time::Duration;

use bytes::BytesMut;
use russh::server::{Handle, Msg};
use russh::{ChannelWriteHalf, Sig};
use rustix::process::{Pid, Signal};
use tokio::io::{AsyncRead, AsyncReadExt};
use tokio::process::{Child, ChildStderr, ChildStdin, ChildStdout};
use tokio::sync::mpsc;
use tokio_util::sync::CancellationToken;
use tracing::debug;

use super::process::signal_group;
use super::stdin::{BUDGET_BYTES, Feed};

/// How many bytes are read at once.
const READ_BYTES: usize = 32 << 10;
/// After the channel was closed, how long the process has to clean up between SIGHUP and SIGKILL.
const HANG_UP_GRACE: Duration = Duration::from_millis(500);
/// How long the last messages may take if the client does not read them.
const GOODBYE_TIMEOUT: Duration = Duration::from_secs(5);
/// The number of stderr in the SSH protocol.
const STDERR: u32 = 1;

/// The connection's side of a session.
pub(super) struct Control {
    /// Signals from the client for the process group. If they arrive faster than they can be delivered, some are dropped, just
    /// as a kernel merges pending signals.
    pub(super) signals: mpsc::Sender<Sig>,
    /// Cancelled if the session exceeded its host's budget for input.
    pub(super) overdrawn: CancellationToken,
    /// Cancelled when the channel is closed, the connection is lost or the host is stopped.
    pub(super) gone: CancellationToken,
}

/// Everything that is needed to run a session.
pub(super) struct Session {
    /// The process. It leads its own process group, and its stdin, stdout and stderr are pipes.
    pub(super) child: Child,
    /// Sends output to the client, limited by the client's flow-control window.
    pub(super) channel: ChannelWriteHalf<Msg>,
    /// The connection, for messages that the write half of a channel can't send.
    pub(super) handle: Handle,
    /// Feeds the process's stdin.
    pub(super) feed: Option<Feed>,
    /// The receiver of [`Control::signals`].
    pub(super) signals: mpsc::Receiver<Sig>,
    /// The same token as [`Control::overdrawn`].
    pub(super) overdrawn: CancellationToken,
    /// The same token as [`Control::gone`].
    pub(super) gone: CancellationToken,
}

impl Session {
    /// Runs until the process has ended and all other processes have closed its output. As with sshd, a background job that
    /// holds the output keeps the channel open. If the channel is closed first, the process group gets SIGHUP, and SIGKILL half
    /// a second later. (sshd would let it run, but a demo must leave nothing behind.)
    pub(super) async fn run(mut self) {
        let Some(leader) = self.child.id().and_then(|id| Pid::from_raw(id.cast_signed())) else {
            return;
        };
        let (Some(stdin), Some(stdout), Some(stderr)) =
            (self.child.stdin.take(), self.child.stdout.take(), self.child.stderr.take())
        else {
            return;
        };
        let mut group = Group { leader, is_ended: false };
        let mut outputs = Outputs { stdout, stderr };
        let gone = self.gone.clone();
        let overdrawn = self.overdrawn.clone();
        tokio::select! {
            biased;
            () = gone.cancelled() => self.hang_up(leader, outputs).await,
            () = overdrawn.cancelled() => self.refuse_more(leader).await,
            () = self.converse(leader, stdin, &mut outputs) => group.is_ended = true,
        }
        debug!(pid = leader.as_raw_nonzero().get(), "session ended");
    }

    /// Runs the process until it ends by itself.
    async fn converse(&mut self, leader: Pid, stdin: ChildStdin, outputs: &mut Outputs) {
        let Session { child, channel, handle, feed, signals, .. } = self;
        let fed = async {
            if let Some(feed) = feed.take() {
                feed.run(stdin).await;
            }
            std::future::pending::<()>().await
        };
        let obeyed = async {
            while let Some(signal) = signals.recv().await {
                match number(&signal) {
                    Some(signal) => signal_group(leader, signal),
                    None => debug!(?signal, "unknown signal"),
                }
            }
            std::future::pending::<()>().await
        };
        let ended = async {
            tokio::select! {
                status = child.wait() => report(channel, handle, status.ok()).await,
                // Signals are forwarded only until the process is reaped, because its id may then belong to another process.
                () = obeyed => {}
            }
        };
        tokio::select! {
            _ = async { tokio::join!(ended, pump(outputs, channel)) } => close(channel).await,
            () = fed => {}
        }
    }

    /// Gives the process group time to clean up, and then kills it. Its output is still read and discarded, because a shell
    /// whose output is closed dies as soon as it prints something.
    async fn hang_up(&mut self, leader: Pid, mut outputs: Outputs) {
        signal_group(leader, Signal::HUP);
        // SIGCONT follows, because a stopped process would not react to SIGHUP.
        signal_group(leader, Signal::CONT);
        let mut no_stdout = tokio::io::sink();
        let mut no_stderr = tokio::io::sink();
        let cleaned_up = async {
            let _ = tokio::join!(
                tokio::io::copy(&mut outputs.stdout, &mut no_stdout),
                tokio::io::copy(&mut outputs.stderr, &mut no_stderr),
                self.child.wait(),
            );
        };
        if tokio::time::timeout(HANG_UP_GRACE, cleaned_up).await.is_err() {
            signal_group(leader, Signal::KILL);
            let _ = self.child.wait().await;
        }
    }

    async fn refuse_more(&mut self, leader: Pid) {
        signal_group(leader, Signal::KILL);
        let status = self.child.wait().await.ok();
        let goodbye = async {
            let why =
                format!("{BUDGET_BYTES} bytes of input wait unread on this host; the session is ended\n");
            let _ = self.channel.extended_data_bytes(STDERR, why).await;
            report(&self.channel, &self.handle, status).await;
            close(&self.channel).await;
        };
        let _ = tokio::time::timeout(GOODBYE_TIMEOUT, goodbye).await;
    }
}

/// Kills the process group if the session is dropped before it has ended, for example when the runtime shuts down.
struct Group {
    leader: Pid,
    is_ended: bool,
}

impl Drop for Group {
    fn drop(&mut self) {
        if !self.is_ended {
            signal_group(self.leader, Signal::KILL);
        }
    }
}

/// The output streams of the process.
struct Outputs {
    stdout: ChildStdout,
    stderr: ChildStderr,
}

/// Copies both streams to the client until both are closed. They share one writer because they share the client's window.
async fn pump(outputs: &mut Outputs, channel: &ChannelWriteHalf<Msg>) {
    let mut out = BytesMut::new();
    let mut err = BytesMut::new();
    let mut out_open = true;
    let mut err_open = true;
    while out_open || err_open {
        tokio::select! {
            open = read(&mut outputs.stdout, &mut out), if out_open => out_open = open,
            open = read(&mut outputs.stderr, &mut err), if err_open => err_open = open,
        }
        let sent = async {
            channel.data_bytes(out.split().freeze()).await?;
            channel.extended_data_bytes(STDERR, err.split().freeze()).await
        };
        if sent.await.is_err() {
            // The connection is lost. The session gets notice of that separately.
            return;
        }
    }
}

/// Reads more output into `buffer`. Returns false at the end of the stream.
async fn read(stream: &mut (impl AsyncRead + Unpin), buffer: &mut BytesMut) -> bool {
    buffer.reserve(READ_BYTES);
    stream.read_buf(buffer).await.is_ok_and(|bytes| bytes > 0)
}

/// Reports to the client how the process ended. Errors mean that the connection is lost.
async fn report(channel: &ChannelWriteHalf<Msg>, handle: &Handle, status: Option<ExitStatus>) {
    let Some(status) = status else { return };
    if let Some(code) = status.code() {
        let _ = channel.exit_status(code.cast_unsigned()).await;
    } else if let Some(signal) = status.signal() {
        let core_dumped = status.core_dumped();
        let _ = handle
            .exit_signal_request(channel.id(), name(signal), core_dumped, String::new(), String::new())
            .await;
    }
}

async fn close(channel: &ChannelWriteHalf<Msg>) {
    let _ = channel.eof().await;
    let _ = channel.close().await;
}

/// The names of signals in SSH (RFC 4254 §6.10), and some more, for example for job control.
const SIGNALS: [(&str, Signal, Option<Sig>); 16] = [
    ("ABRT", Signal::ABORT, Some(Sig::ABRT)),
    ("ALRM", Signal::ALARM, Some(Sig::ALRM)),
    ("FPE", Signal::FPE, Some(Sig::FPE)),
    ("HUP", Signal::HUP, Some(Sig::HUP)),
    ("ILL", Signal::ILL, Some(Sig::ILL)),
    ("INT", Signal::INT, Some(Sig::INT)),
    ("KILL", Signal::KILL, Some(Sig::KILL)),
    ("PIPE", Signal::PIPE, Some(Sig::PIPE)),
    ("QUIT", Signal::QUIT, Some(Sig::QUIT)),
    ("SEGV", Signal::SEGV, Some(Sig::SEGV)),
    ("TERM", Signal::TERM, Some(Sig::TERM)),
    ("USR1", Signal::USR1, Some(Sig::USR1)),
    ("USR2", Signal::USR2, None),
    ("CONT", Signal::CONT, None),
    ("STOP", Signal::STOP, None),
    ("BUS", Signal::BUS, None),
];

fn number(signal: &Sig) -> Option<Signal> {
    SIGNALS.iter().find_map(|(name, number, known)| match (signal, known) {
        (Sig::Custom(custom), _) => (custom == name).then_some(*number),
        (signal, Some(known)) => (discriminant(signal) == discriminant(known)).then_some(*number),
        (_, None) => None,
    })
}

fn name(signal: i32) -> Sig {
    let known = SIGNALS.iter().find(|(_, number, _)| number.as_raw() == signal);
    match known {
        Some((_, _, Some(known))) => known.clone(),
        Some((name, _, None)) => Sig::Custom((*name).to_owned()),
        // According to RFC 4254 §6.10, other names need a domain.
        None => Sig::Custom(format!("{signal}@rscaler")),
    }
}
