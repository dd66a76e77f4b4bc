//! Detects a peer that no longer has the log entries that it acknowledged.
//!
//! A peer that starts on an older copy of its disk has lost entries, and perhaps a vote, that other peers rely on. So
//! both ends of a connection first say where their logs end. A peer refuses the connection if it knows that the other
//! one has acknowledged more than that.

use std::collections::BTreeMap;
use std::sync::{Arc, Weak};

use tokio::sync::watch;

use rscaler_model::{LogPosition, PeerId};

/// Reports where this peer's log ends, and what the others have acknowledged.
pub trait Logs: Send + Sync + 'static {
    /// The last entry in this peer's log.
    fn last(&self) -> LogPosition;

    /// For each peer, the last committed entry that is known to be on its disk. A committed entry is never taken back.
    fn acknowledged(&self) -> BTreeMap<PeerId, LogPosition>;
}

/// Gives access to [`Logs`] once this peer has read its log and state. Until then, this peer accepts every other peer and takes no part in
/// Raft. Afterwards it closes its connections, so that it can check the other peers when they connect again.
#[derive(Default)]
pub struct Acknowledgements {
    logs: watch::Sender<Option<Weak<dyn Logs>>>,
}

impl Acknowledgements {
    /// Starts to check peers.
    pub fn begin(&self, logs: Weak<dyn Logs>) {
        self.logs.send_replace(Some(logs));
    }

    /// Waits until this peer has started to check other peers.
    pub async fn begun(&self) {
        // This can't fail, because the sender lives as long as `self`.
        let _ = self.logs.subscribe().wait_for(Option::is_some).await;
    }

    /// The last entry in this peer's log. `None` before [`Self::begin`].
    pub fn last(&self) -> Option<LogPosition> {
        self.logs().map(|logs| logs.last())
    }

    /// Returns what the other peers have acknowledged so far. Call this before a peer reports where its log ends, because that peer may
    /// acknowledge more entries while its greeting is on the way.
    pub fn noted(&self) -> AcknowledgedAt {
        AcknowledgedAt(self.logs().map(|logs| logs.acknowledged()))
    }

    fn logs(&self) -> Option<Arc<dyn Logs>> {
        self.logs.borrow().as_ref()?.upgrade()
    }
}

/// What the other peers had acknowledged at some time. `None` if this peer did not check others then.
pub struct AcknowledgedAt(Option<BTreeMap<PeerId, LogPosition>>);

impl AcknowledgedAt {
    /// Whether this record can be used to check peers. It can't if it was taken before this peer had read its log and state.
    pub fn judges(&self) -> bool {
        self.0.is_some()
    }

    /// Returns a reason to refuse the peer if its log ends at `last`, but it had acknowledged more than that.
    pub fn why_forgotten(&self, peer: PeerId, last: Option<LogPosition>) -> Option<String> {
        let last = last?;
        let acknowledged = self.0.as_ref()?.get(&peer)?;
        (last < *acknowledged)
            .then(|| format!("peer {peer} has acknowledged {acknowledged}, and its log now ends with {last}"))
    }
}
