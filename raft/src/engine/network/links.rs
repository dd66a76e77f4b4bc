//! The links to all other peers, created on demand.

use std::collections::HashMap;
use std::sync::Arc;

use parking_lot::Mutex;

use super::client::{Dialer, Lane, Link};
use rscaler_model::PeerId;

/// One [`Link`] per peer and lane.
pub struct Links {
    dialer: Arc<Dialer>,
    links: Mutex<HashMap<(PeerId, Lane), Link>>,
}

impl Links {
    /// Starts without any links. `dialer` opens their connections.
    pub fn new(dialer: Arc<Dialer>) -> Arc<Links> {
        Arc::new(Links { dialer, links: Mutex::default() })
    }

    /// Returns the link to `peer`, whose address is `addr` now. The peer's other links use the new address, too, from
    /// their next connection on: their users may not know that the peer has moved.
    pub fn get(&self, peer: PeerId, addr: &str, lane: Lane) -> Link {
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

    /// Drops the links to all peers for which `wanted` is false.
    pub fn retain(&self, wanted: impl Fn(PeerId) -> bool) {
        self.links.lock().retain(|(peer, _), _| wanted(*peer));
    }

    /// The dialer that all links use.
    pub fn dialer(&self) -> &Arc<Dialer> {
        &self.dialer
    }
}
