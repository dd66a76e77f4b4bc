use std::io;
use std::sync::Arc;

use tokio::sync::watch;

use super::Error;

/// Collects failures that must stop the peer. Only the first one counts. The code that runs the process waits for it,
/// reports it and exits without waiting for the storage, which may hang. After a failed write or fsync the content of
/// the disk is unknown, so continuing would put acknowledged data at risk.
#[derive(Clone, Debug)]
pub struct Fatal {
    failure: Arc<watch::Sender<Option<Failure>>>,
}

/// A failure that must stop the peer.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Failure {
    /// The reason, as text for people.
    pub reason: Arc<str>,
    /// Whether the disk is full. A new process can then continue once there is space.
    pub is_disk_full: bool,
}

impl Default for Fatal {
    fn default() -> Self {
        Fatal::new()
    }
}

impl Fatal {
    pub fn new() -> Fatal {
        Fatal { failure: Arc::new(watch::Sender::new(None)) }
    }

    /// Reports a failure. Later ones are ignored, because they usually follow from the first.
    pub fn report(&self, reason: impl Into<String>) {
        self.fail(Failure { reason: reason.into().into(), is_disk_full: false });
    }

    /// Reports an I/O error.
    pub fn report_io(&self, doing: &str, error: &io::Error) {
        let reason = format!("{doing}: {error}").into();
        self.fail(Failure { reason, is_disk_full: is_disk_full(error) });
    }

    /// Reports an error of the store.
    pub fn report_error(&self, error: &Error) {
        let is_disk_full = matches!(error, Error::Io { source, .. } if is_disk_full(source));
        self.fail(Failure { reason: error.chain().into(), is_disk_full });
    }

    fn fail(&self, failure: Failure) {
        let reason = Arc::clone(&failure.reason);
        let first = self.failure.send_if_modified(|known| {
            let first = known.is_none();
            if first {
                *known = Some(failure);
            }
            first
        });
        if first {
            tracing::error!(%reason, "the peer must stop");
        }
    }

    /// The reason, if something has failed.
    pub fn reason(&self) -> Option<Arc<str>> {
        self.failure.borrow().as_ref().map(|failure| Arc::clone(&failure.reason))
    }

    /// Waits for a failure. Cancel safe.
    pub async fn failed(&self) -> Failure {
        let mut watch = self.failure.subscribe();
        loop {
            if let Some(failure) = watch.borrow_and_update().clone() {
                return failure;
            }
            if watch.changed().await.is_err() {
                // This can't happen, because `self` has the sender.
                std::future::pending::<()>().await;
            }
        }
    }
}

/// Whether the error means that the disk or a quota is full.
pub fn is_disk_full(error: &io::Error) -> bool {
    matches!(error.kind(), io::ErrorKind::StorageFull | io::ErrorKind::QuotaExceeded)
}
