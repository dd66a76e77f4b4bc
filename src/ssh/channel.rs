//! A session channel. Makes sure that each session is closed and its resources are released.

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use russh::client::Msg;
use russh::{Channel, ChannelMsg, ChannelReadHalf, ChannelWriteHalf};
use tokio::sync::{OwnedSemaphorePermit, watch};
use tokio::time::{Instant, timeout, timeout_at};

/// How long to wait until a session ends by itself, after its stdin was closed or its process was killed.
const END_TIMEOUT: Duration = Duration::from_secs(10);
/// How long to wait if the process that sshd started has ended, but a process that it started still holds the output open.
const END_TIMEOUT_AFTER_EXIT: Duration = Duration::from_secs(1);
/// How long a session whose process does not end keeps its slot. The process may hang in the kernel, and each new one
/// would hang, too.
const STUCK_TIMEOUT: Duration = Duration::from_secs(300);

/// One message has at most this many bytes of output. The limits of queues and of recordings rely on this.
const DATA_BYTES_MAX: usize = 32 << 10;

/// Reads the messages of a channel, with at most 32 KiB of output in each. The SSH library joins packets that
/// wait to be read, up to the megabytes of a whole window.
pub struct ChannelReader {
    half: ChannelReadHalf,
    /// A message that was read ahead, or the rest of a large one.
    unread: Option<Box<ChannelMsg>>,
}

impl From<ChannelReadHalf> for ChannelReader {
    fn from(half: ChannelReadHalf) -> Self {
        Self { half, unread: None }
    }
}

impl ChannelReader {
    /// The next message, or `None` if the channel is closed. Cancel safe.
    pub async fn wait(&mut self) -> Option<ChannelMsg> {
        // Yield to other futures now and then, because the library's queue does not while it has messages.
        tokio::task::coop::consume_budget().await;
        let mut message = match self.unread.take() {
            Some(message) => *message,
            None => self.half.wait().await?,
        };
        self.unread = split_off_excess(&mut message).map(Box::new);
        Some(message)
    }
}

fn split_off_excess(message: &mut ChannelMsg) -> Option<ChannelMsg> {
    match message {
        ChannelMsg::Data { data } if data.len() > DATA_BYTES_MAX => {
            Some(ChannelMsg::Data { data: data.split_off(DATA_BYTES_MAX) })
        }
        ChannelMsg::ExtendedData { data, ext } if data.len() > DATA_BYTES_MAX => {
            Some(ChannelMsg::ExtendedData { data: data.split_off(DATA_BYTES_MAX), ext: *ext })
        }
        _ => None,
    }
}

/// An event on a session channel.
#[derive(Debug)]
pub(super) enum Event {
    Stdout(Bytes),
    Stderr(Bytes),
    /// The exit code of the process that sshd started.
    Exit(u32),
    /// The name of the signal that ended the process, without `SIG`.
    Signal(String),
    /// The server refused a request on this channel.
    Failure,
    /// There is no more output.
    Eof,
    /// The channel is closed, or the connection is lost.
    Closed,
}

/// An open session channel. When it is dropped, a background future closes its stdin and reads it to the end. Only then its
/// slot among the server's sessions and the permits that it holds become free.
///
/// Normally the server closes the channel first. If we did that, the SSH library would forget the channel: it would not report
/// when the server has closed it, and would leak a little memory. So we only close sessions that don't end.
pub(super) struct Session {
    halves: Option<(ChannelReader, Arc<Writer>)>,
    slot: Option<SessionSlot>,
    held: Vec<OwnedSemaphorePermit>,
    /// Whether the process that sshd started has ended.
    exited: bool,
    has_output_ended: bool,
    /// Whether to close the session at once instead of waiting for its end.
    cut: bool,
}

/// The writing half of a [`Session`].
pub(super) type Writer = ChannelWriteHalf<Msg>;

/// Counts one session of the server. The count goes down when this is dropped.
pub(super) struct SessionSlot {
    sessions: SessionCount,
    /// Keeps the connection alive until the session has ended.
    _connection: Arc<dyn Send + Sync>,
}

impl SessionSlot {
    pub(super) fn take(sessions: &SessionCount, connection: Arc<dyn Send + Sync>) -> Self {
        sessions.send_modify(|count| *count += 1);
        Self { sessions: sessions.clone(), _connection: connection }
    }
}

impl Drop for SessionSlot {
    fn drop(&mut self) {
        self.sessions.send_modify(|count| *count -= 1);
    }
}

/// The number of open sessions on a connection. A change wakes callers that wait for a free session.
pub(super) type SessionCount = watch::Sender<usize>;

impl Session {
    pub(super) fn new(channel: Channel<Msg>, slot: SessionSlot) -> Self {
        let (read, write) = channel.split();
        Self {
            halves: Some((read.into(), Arc::new(write))),
            slot: Some(slot),
            held: Vec::new(),
            exited: false,
            has_output_ended: false,
            cut: false,
        }
    }

    /// Keeps a permit until the server reports that the session's process has ended.
    pub(super) fn hold(&mut self, permit: OwnedSemaphorePermit) {
        self.held.push(permit);
    }

    /// Releases the held permits while the session stays open.
    pub(super) fn release(&mut self) {
        self.held.clear();
    }

    /// Closes the session at once. Processes that write to it get SIGPIPE.
    pub(super) fn cut(mut self) {
        self.cut = true;
    }

    /// The writing half. It may outlive the session; writes then fail.
    pub(super) fn writer(&self) -> Arc<Writer> {
        let (_, write) = self.halves.as_ref().expect("halves are taken only in drop");
        write.clone()
    }

    /// Waits until the server has reacted to the request that starts a program. `false` if it closed the session instead.
    pub(super) async fn is_answered(&mut self) -> bool {
        let (read, _) = self.halves.as_mut().expect("halves are taken only in drop");
        loop {
            match read.half.wait().await {
                Some(ChannelMsg::Eof | ChannelMsg::WindowAdjusted { .. }) => {}
                Some(ChannelMsg::Close) | None => return false,
                message => {
                    read.unread = message.map(Box::new);
                    return true;
                }
            }
        }
    }

    /// Whether the server has said that no more output follows. A lost connection does not say that.
    pub(super) fn has_output_ended(&self) -> bool {
        self.has_output_ended
    }

    /// The next event. After `Closed`, it always returns `Closed` again. Cancel safe.
    pub(super) async fn next(&mut self) -> Event {
        let (read, _) = self.halves.as_mut().expect("halves are taken only in drop");
        loop {
            let message = read.wait().await;
            self.has_output_ended |= matches!(message, Some(ChannelMsg::Eof | ChannelMsg::Close));
            return match message {
                Some(ChannelMsg::Data { data }) => Event::Stdout(data),
                Some(ChannelMsg::ExtendedData { data, ext: 1 }) => Event::Stderr(data),
                Some(ChannelMsg::ExitStatus { exit_status }) => {
                    self.exited = true;
                    Event::Exit(exit_status)
                }
                Some(ChannelMsg::ExitSignal { signal_name, .. }) => {
                    self.exited = true;
                    Event::Signal(signal_text(&signal_name))
                }
                Some(ChannelMsg::Failure) => Event::Failure,
                Some(ChannelMsg::Eof) => Event::Eof,
                Some(ChannelMsg::Close) | None => Event::Closed,
                Some(_) => continue,
            };
        }
    }
}

/// The name of a signal without `SIG`.
pub fn signal_text(signal: &russh::Sig) -> String {
    match signal {
        russh::Sig::Custom(name) => name.chars().take(20).collect(),
        known => format!("{known:?}"),
    }
}

impl Drop for Session {
    fn drop(&mut self) {
        let (Some((read, write)), slot) = (self.halves.take(), self.slot.take()) else { return };
        let Ok(runtime) = tokio::runtime::Handle::try_current() else { return };
        let held = std::mem::take(&mut self.held);
        let exited = self.exited;
        let cut = self.cut;
        runtime.spawn(async move {
            end_session(read.half, write, exited, cut).await;
            drop((slot, held));
        });
    }
}

/// Ends a session that is no longer used.
async fn end_session(mut read: ChannelReadHalf, write: Arc<Writer>, mut exited: bool, cut: bool) {
    // An error means that the connection is gone, and the channel with it.
    if !cut {
        let _ = write.eof().await;
        let mut until = Instant::now() + END_TIMEOUT;
        loop {
            if exited {
                until = until.min(Instant::now() + END_TIMEOUT_AFTER_EXIT);
            }
            match timeout_at(until, read.wait()).await {
                Ok(None) => return,
                Ok(Some(ChannelMsg::ExitStatus { .. } | ChannelMsg::ExitSignal { .. })) => exited = true,
                Ok(Some(_)) => {}
                Err(_) => break,
            }
        }
    }
    let _ = write.close().await;
    drop(write);
    if !exited {
        // After `close`, the library only reports the end of the connection.
        let _ = timeout(STUCK_TIMEOUT, async { while read.wait().await.is_some() {} }).await;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn joined_packets_are_split_in_order() {
        let sent: Bytes = (0..=250).cycle().take(2 * DATA_BYTES_MAX + 1).collect();
        let stdout = ChannelMsg::Data { data: sent.clone() };
        let stderr = ChannelMsg::ExtendedData { data: sent.clone(), ext: 1 };
        for joined in [stdout, stderr] {
            let kind = std::mem::discriminant(&joined);
            let mut unread = Some(joined);
            let mut pieces = Vec::new();
            while let Some(mut message) = unread {
                unread = split_off_excess(&mut message);
                assert_eq!(std::mem::discriminant(&message), kind);
                if let ChannelMsg::Data { data } | ChannelMsg::ExtendedData { data, ext: 1 } = message {
                    pieces.push(data);
                }
            }
            assert_eq!(pieces, sent.chunks(DATA_BYTES_MAX).collect::<Vec<_>>());
        }
    }
}
