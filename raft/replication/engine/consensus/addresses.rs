//! Finds peers that are not at their recorded addresses.
//!
//! Addresses are recorded through the log. So a peer that lags behind has old addresses, and if most peers have moved, the new addresses
//! can't be committed. A peer is identified by its key, so it is safe to try any address. This module tries the address that the peer has
//! announced, the addresses at which other peers reach it, and those that the operator has given.

use std::sync::Arc;
use std::time::Duration;

use futures::future::join_all;
use tokio::time::Instant;
use tracing::info;

use super::engine::RaftEngine;
use crate::engine::network::client::Lane;
use crate::engine::network::frame::GROUP;
use crate::engine::network::message::TellAddress;
use crate::engine::wakeups;
use rscaler_model::{Neighbour, PeerId};
use rscaler_state::State;

const EVERY: Duration = Duration::from_secs(1);
const TIMEOUT: Duration = Duration::from_secs(2);
/// An address (a host name with a port) may have at most this many bytes.
const ADDRESS_BYTES_MAX: usize = 300;

pub(super) async fn run(engine: Arc<RaftEngine>) {
    loop {
        wakeups::next(EVERY).await;
        tokio::join!(engine.announce_address(), engine.find_lost_peers());
    }
}

impl RaftEngine {
    /// Sets the address that this peer announces to peers that may not know it.
    pub fn advertise(&self, addr: &str) {
        self.addresses.lock().own = Some(addr.to_string());
    }

    /// Adds an address to try when a peer does not answer at its recorded address.
    pub fn look_for_peers_at(&self, addr: &str) {
        self.addresses.lock().given.insert(addr.to_string());
    }

    pub(super) fn hear_address(&self, peer: PeerId, addr: String) {
        if addr.len() <= ADDRESS_BYTES_MAX {
            self.addresses.lock().announced.insert(peer, addr);
        }
    }

    pub(super) fn announced_address(&self, peer: PeerId) -> Option<String> {
        self.addresses.lock().announced.get(&peer).cloned()
    }

    /// The peers in the state, with the addresses at which this peer reaches them.
    pub(super) fn neighbours(&self) -> Vec<Neighbour> {
        let mut neighbours = self.replica.read(State::neighbours);
        for neighbour in &mut neighbours {
            let found = self
                .recorded_address(neighbour.peer)
                .and_then(|addr| self.links.found_at(neighbour.peer, &addr));
            if let Some(found) = found {
                neighbour.addr = found.to_string();
            }
        }
        neighbours
    }

    /// If this peer's address has changed, sends the new one to all live peers. Otherwise sends the address only to the live peers that
    /// report no leader.
    async fn announce_address(&self) {
        let Some(addr) = self.addresses.lock().own.clone() else { return };
        let has_moved = self.recorded_address(self.local).is_some_and(|recorded| recorded != addr);
        let statuses = self.statuses();
        let recipients = statuses
            .iter()
            .filter(|(_, status)| status.is_alive() && (has_moved || status.pong.leader.is_none()));
        let links: Vec<_> = recipients.filter_map(|(peer, _)| self.link(*peer, Lane::Control)).collect();
        let request = TellAddress { addr };
        let deadline = Instant::now() + TIMEOUT;
        // Ignores failures: a peer that misses the request gets it again in the next round.
        join_all(links.iter().map(|link| link.call(GROUP, &request, deadline))).await;
    }

    async fn find_lost_peers(&self) {
        let mut lost = self.member_ids();
        if lost.is_empty() {
            lost.extend(self.seeds.keys().copied());
        }
        lost.retain(|peer| *peer != self.local && !self.is_reached(*peer));
        if lost.is_empty() {
            return;
        }
        let neighbours = self.ask_who_belongs(Instant::now() + EVERY).await;
        join_all(lost.into_iter().map(|peer| self.find(peer, &neighbours))).await;
    }

    async fn find(&self, peer: PeerId, neighbours: &[Neighbour]) {
        let Some(recorded) = self.recorded_address(peer) else { return };
        let mut candidates = self.addresses.lock().given.clone();
        candidates.extend(self.announced_address(peer));
        candidates.extend(
            neighbours
                .iter()
                .filter(|neighbour| neighbour.peer == peer)
                .map(|neighbour| neighbour.addr.clone()),
        );
        candidates.insert(recorded.clone());
        // Skips the address that the peer's links use now, because they keep trying it themselves.
        candidates.remove(self.links.found_at(peer, &recorded).as_deref().unwrap_or(&recorded));
        let deadline = Instant::now() + TIMEOUT;
        let recorded = &recorded;
        let trials = candidates.iter().map(|addr| async move {
            if self.links.try_address(peer, recorded, addr, deadline).await {
                info!(%peer, addr, "a peer answers at another address");
            }
        });
        join_all(trials).await;
    }
}
