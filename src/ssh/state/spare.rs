//! Holds the session that `exec` opens in advance for the next command.

use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::Duration;

use parking_lot::Mutex;
use tokio::sync::oneshot;
use tokio::time::Instant;

use super::super::channel::Session;

/// How long the session waits for a command.
const WAIT_MAX: Duration = Duration::from_secs(300);

/// The slot for the prepared session of a connection.
#[derive(Default)]
pub(crate) struct Spare {
    pub(crate) waiting: Mutex<Option<Waiting>>,
    /// How many commands have started on this connection.
    pub(crate) begun: AtomicU64,
    /// Whether a session is being opened, or will be soon.
    pub(crate) is_coming: AtomicBool,
    /// Whether preparing a session is useless, because the server allows no further session or closes it too early.
    pub(crate) is_useless: AtomicBool,
}

/// A session that waits for a command. It ends when this is dropped.
pub(crate) struct Waiting {
    pub(crate) claim: oneshot::Sender<oneshot::Sender<Session>>,
    pub(crate) since: Instant,
}

impl Spare {
    /// Called when a command starts. Returns the prepared session, if there is one and it is still open.
    pub(crate) async fn take(&self) -> Option<Session> {
        self.begun.fetch_add(1, Ordering::SeqCst);
        let waiting = self.waiting.lock().take()?;
        let (send, receive) = oneshot::channel();
        waiting.claim.send(send).ok()?;
        receive.await.ok()
    }

    /// Closes the prepared session, to free one of the server's sessions. Returns whether there was one.
    pub(crate) fn close(&self) -> bool {
        self.waiting.lock().take().is_some()
    }

    /// Closes the prepared session if it has waited too long.
    pub(crate) fn close_old(&self) {
        let mut waiting = self.waiting.lock();
        if waiting.as_ref().is_some_and(|waiting| waiting.since.elapsed() > WAIT_MAX) {
            *waiting = None;
        }
    }

    #[cfg(test)]
    pub(crate) fn is_there(&self) -> bool {
        self.waiting.lock().as_ref().is_some_and(|waiting| !waiting.claim.is_closed())
    }

    #[cfg(test)]
    pub(crate) fn is_coming(&self) -> bool {
        self.is_coming.load(Ordering::SeqCst)
    }
}
