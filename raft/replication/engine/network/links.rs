//! The links to all other peers, created on demand.

use std::collections::HashMap;
use std::sync::Arc;

use parking_lot::Mutex;
use tokio::time::Instant;

use super::client::{Dialer, Lane, Link};
use rscaler_model::PeerId;

/// One [`Link`] per peer and lane.
pub struct Links {
    dialer: Arc<Dialer>,
    links: Mutex<HashMap<(PeerId, Lane), Link>>,
    redirects: Mutex<HashMap<PeerId, Redirect>>,
}

/// A peer that was found at another address than its recorded one.
struct Redirect {
    from: String,
    to: Arc<str>,
}

impl Links {
    /// Starts without any links. `dialer` opens their connections.
    pub fn new(dialer: Arc<Dialer>) -> Arc<Links> {
        Arc::new(Links { dialer, links: Mutex::default(), redirects: Mutex::default() })
    }

    /// Returns the link to `peer`, whose recorded address is `addr` now. The peer's other links use the new address, too, from
    /// their next connection on: their users may not know that the peer has moved.
    pub fn get(&self, peer: PeerId, addr: &str, lane: Lane) -> Link {
        let found = self.found_at(peer, addr);
        let addr = found.as_deref().unwrap_or(addr);
        let mut links = self.links.lock();
        for other in [Lane::Control, Lane::Log, Lane::Bulk] {
            if let Some(link) = links.get(&(peer, other)) {
                link.set_addr(addr);
            }
        }
        let link = links
            .entry((peer, lane))
            .or_insert_with(|| Link::new(Arc::clone(&self.dialer), peer, addr, lane));
        link.clone()
    }

    /// Where `peer` was found while its recorded address is `recorded`, if that is somewhere else.
    pub(crate) fn found_at(&self, peer: PeerId, recorded: &str) -> Option<Arc<str>> {
        let redirects = self.redirects.lock();
        redirects
            .get(&peer)
            .filter(|redirect| redirect.from == recorded)
            .map(|redirect| Arc::clone(&redirect.to))
    }

    /// Tries whether `peer` answers at `addr` with its key. If so, its links go there until its recorded address changes.
    pub(crate) async fn try_address(
        &self,
        peer: PeerId,
        recorded: &str,
        addr: &str,
        deadline: Instant,
    ) -> bool {
        let trial = Link::new(Arc::clone(&self.dialer), peer, addr, Lane::Control);
        if trial.connect(deadline).await.is_err() {
            return false;
        }
        self.redirects.lock().insert(peer, Redirect { from: recorded.to_string(), to: addr.into() });
        self.get(peer, recorded, Lane::Control);
        true
    }

    /// Drops the links to all peers for which `wanted` is false.
    pub fn retain(&self, wanted: impl Fn(PeerId) -> bool) {
        self.links.lock().retain(|(peer, _), _| wanted(*peer));
        self.redirects.lock().retain(|peer, _| wanted(*peer));
    }

    /// The dialer that all links use.
    pub fn dialer(&self) -> &Arc<Dialer> {
        &self.dialer
    }
}
