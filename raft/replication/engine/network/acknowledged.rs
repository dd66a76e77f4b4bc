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

/// Access to [`Logs`] once this peer has read its log and state. Until then it accepts every peer and takes no part in
/// Raft. Then it closes its connections, and checks the peers when they connect again.
#[derive(Default)]
pub struct Acknowledgements {
    logs: watch::Sender<Option<Weak<dyn Logs>>>,
}

impl Acknowledgements {
    /// Starts to check peers.
    pub fn begin(&self, logs: Weak<dyn Logs>) {
        self.logs.send_replace(Some(logs));
    }

    /// Returns once this peer checks others.
    pub async fn begun(&self) {
        // The sender lives as long as `self`.
        let _ = self.logs.subscribe().wait_for(Option::is_some).await;
    }

    /// The last entry in this peer's log. `None` before [`Self::begin`].
    pub fn last(&self) -> Option<LogPosition> {
        self.logs().map(|logs| logs.last())
    }

    /// What the others have acknowledged by now. Take this before a peer says where its log ends: it may acknowledge
    /// more entries while its greeting is on the way.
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
    /// Whether peers can be checked with it.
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
