//! Key rotation: which key of the keyring is in use, and how a new one replaces it. The state never has the keys themselves.
//!
//! ```text
//!  in use --- RotateKeys, RemovePeer ---> wanted --- the first HoldKey ---> made --- enough peers hold it ---> in use
//!                                           ^                                |
//!                                           +------ no live peer has it -----+
//! ```
//!
//! A new key comes into use once a majority of the voters has it on disk, so that it can't be lost, and every live peer has
//! it, so that no request reaches a peer that can't open a value. A peer that was down gets the key when it comes back, and
//! takes no work before that.

use crate::history::NewFact;
use crate::{Notice, State};
use rscaler_command::{Outcome, Rejection, Reply, Resealed};
use rscaler_model::{Actor, FactDetail, FactType, KeyInUse, Origin, Peer, PeerId, PeerRole, Sealed};

impl State {
    /// Which key is in use, and which one will replace it.
    pub fn keys(&self) -> &KeyInUse {
        &self.globals.keys
    }

    pub(crate) fn rotate_keys(&mut self, origin: &Origin) -> Outcome {
        if !self.globals.keys.is_changing() {
            self.want_new_key();
            self.record_change_of_keys(origin);
        }
        Ok(Reply::Done)
    }

    pub(crate) fn record_change_of_keys(&mut self, origin: &Origin) {
        self.record(origin.clone(), NewFact::new(FactType::KeyRotationStarted));
    }

    /// Asks for a new key that no peer has yet. If another new key was being distributed, it is abandoned, because a removed peer may have
    /// it.
    pub(crate) fn want_new_key(&mut self) {
        let keys = &mut self.globals.keys;
        keys.wanted = keys.wanted.saturating_add(1);
        keys.wanted_digest = None;
        self.globals_changed.set();
        self.notify_peers();
    }

    /// Like [`State::want_new_key`], but with a number above `newest`. A keyring may have keys up to `newest` that this
    /// state does not know. If the new key got one of their numbers, a peer would take its old key for the new one.
    pub(crate) fn want_key_above(&mut self, newest: u32) {
        self.globals.keys.wanted = self.globals.keys.wanted.max(newest);
        self.want_new_key();
    }

    pub(crate) fn hold_key(&mut self, peer: PeerId, key: u32, digest: [u8; 32]) -> Outcome {
        let keys = self.globals.keys;
        let Some(row) = self.peers.by_id.get(&peer) else { return Err(Rejection::not_found("peer", peer)) };
        let newest = row.newest_key.max(key);
        if key > keys.wanted {
            return Err(Rejection::stale(format!("key {key} is not wanted")));
        }
        if key == keys.wanted && keys.is_changing() {
            if keys.wanted_digest.is_some_and(|made| made != digest) {
                return Err(Rejection::conflict(format!("key {key} was made by another peer")));
            }
            self.globals.keys.wanted_digest = Some(digest);
            self.globals_changed.set();
        }
        if let Some(row) = self.peers.by_id.get_mut(&peer) {
            row.newest_key = newest;
        }
        self.notify(Notice::Peer(peer));
        self.use_wanted_key();
        Ok(Reply::Done)
    }

    /// Brings the wanted key into use if enough peers have it. Must be called after every change that can make this so.
    pub(crate) fn use_wanted_key(&mut self) {
        let KeyInUse { wanted, wanted_digest, .. } = self.globals.keys;
        if !self.globals.keys.is_changing() || wanted_digest.is_none() {
            return;
        }
        let voters = self.peers.by_id.iter().filter(|(_, peer)| peer.role == PeerRole::Voter);
        let voters = KeyHolders::count(voters.map(|(_, peer)| &**peer), wanted);
        let live = self.peers.sessions.iter().filter_map(|(id, _)| self.peers.by_id.get(id));
        let live = KeyHolders::count(live.map(|peer| &**peer), wanted);
        if voters.with_key > voters.without_key && live.without_key == 0 {
            self.globals.keys =
                KeyInUse { current: wanted, current_digest: wanted_digest, wanted, wanted_digest };
            self.globals_changed.set();
            self.record(
                Actor::System,
                NewFact::new(FactType::KeyRotated).with(FactDetail::Version(u64::from(wanted))),
            );
            self.notify_peers();
        } else if live.with_key == 0 && live.without_key > 0 {
            // No live peer has the key, and the peer that made it may never come back. So ask for another key.
            self.want_new_key();
        }
    }

    pub(crate) fn reseal(&mut self, objects: &[Resealed]) -> Outcome {
        for Resealed { kind, name, version, values } in objects {
            let found = self.holders_of_sealed_values(*kind, name).find(|(number, _)| number == version);
            let is_current = found.is_some_and(|(_, object)| {
                let present = object.spec.sealed(name);
                let mut pairs = present.iter().zip(values);
                present.len() == values.len() && pairs.all(|((_, sealed), anew)| has_size_of(anew, sealed))
            });
            if is_current {
                self.replace_sealed_values(*kind, name, *version, values);
            }
        }
        Ok(Reply::Done)
    }

    /// Sends a notice for each peer, because its keys may now be outdated.
    fn notify_peers(&mut self) {
        for peer in self.peers.by_id.iter().map(|(peer, _)| *peer).collect::<Vec<_>>() {
            self.notify(Notice::Peer(peer));
        }
    }
}

/// Returns whether two sealed values have the same length. A value keeps its length when it is sealed with another key.
fn has_size_of(anew: &Sealed, sealed: &Sealed) -> bool {
    anew.ciphertext.len() == sealed.ciphertext.len() && anew.wrapped_key.len() == sealed.wrapped_key.len()
}

/// How many of some peers have a key, and how many lack it.
struct KeyHolders {
    with_key: usize,
    without_key: usize,
}

impl KeyHolders {
    fn count<'a>(peers: impl Iterator<Item = &'a Peer>, key: u32) -> KeyHolders {
        let mut holders = KeyHolders { with_key: 0, without_key: 0 };
        for peer in peers {
            if peer.newest_key >= key {
                holders.with_key += 1;
            } else {
                holders.without_key += 1;
            }
        }
        holders
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;
    use crate::testing::{Driver, founder};
    use rscaler_command::{Command, Proposal, RejectionKind};
    use rscaler_model::Capabilities;

    fn hold(driver: &mut Driver, peer: u64, key: u32, digest: u8) -> Outcome {
        driver.apply(Command::HoldKey { peer: PeerId(peer), key, digest: [digest; 32] })
    }

    fn in_use(driver: &Driver) -> (u32, u32) {
        (driver.state.keys().current, driver.state.keys().wanted)
    }

    #[test]
    fn a_key_comes_into_use_once_all_who_are_there_hold_it() {
        let mut driver = Driver::with_peers(3);
        driver.apply(Command::RotateKeys).unwrap();
        driver.apply(Command::RotateKeys).unwrap();
        assert_eq!(in_use(&driver), (1, 2), "it goes on already");
        hold(&mut driver, 1, 2, 7).unwrap();
        let other = hold(&mut driver, 2, 2, 8).unwrap_err();
        assert_eq!(other.kind, RejectionKind::Conflict, "the first one counts");
        hold(&mut driver, 2, 2, 7).unwrap();
        assert_eq!(in_use(&driver), (1, 2), "peer 3 could not open anything");
        hold(&mut driver, 3, 2, 7).unwrap();
        assert_eq!(in_use(&driver), (2, 2));
        assert_eq!(driver.state.keys().current_digest, Some([7; 32]));
        assert_eq!(hold(&mut driver, 3, 3, 7).unwrap_err().kind, RejectionKind::Stale);
    }

    #[test]
    fn who_is_away_is_not_waited_for_and_takes_no_work_without_the_key() {
        let mut driver = Driver::with_peers(3);
        driver.apply(Command::RotateKeys).unwrap();
        hold(&mut driver, 1, 2, 7).unwrap();
        hold(&mut driver, 2, 2, 7).unwrap();
        driver.alive.remove(&PeerId(3));
        driver.pass(3_000);
        assert_eq!(in_use(&driver), (2, 2));
        let open = Command::OpenSession {
            peer: PeerId(3),
            boot: 99,
            capabilities: Capabilities::default(),
            api_url: String::new(),
            wall: driver.state.clock().wall,
        };
        assert_eq!(driver.apply(open.clone()).unwrap_err().kind, RejectionKind::Stale);
        hold(&mut driver, 3, 2, 7).unwrap();
        driver.apply(open).unwrap();
    }

    #[test]
    fn a_peer_that_stops_in_order_is_not_waited_for() {
        let mut driver = Driver::with_peers(3);
        driver.apply(Command::RotateKeys).unwrap();
        hold(&mut driver, 1, 2, 7).unwrap();
        hold(&mut driver, 2, 2, 7).unwrap();
        let epoch = driver.alive.remove(&PeerId(3)).unwrap();
        let command = Command::CloseSession { peer: PeerId(3), epoch, draining: false };
        driver.propose(Proposal { request: None, origin: Actor::Peer(PeerId(3)).into(), command }).unwrap();
        assert_eq!(in_use(&driver), (2, 2));
    }

    #[test]
    fn a_key_that_only_a_lost_peer_holds_is_given_up() {
        let mut driver = Driver::with_peers(3);
        driver.apply(Command::RotateKeys).unwrap();
        hold(&mut driver, 3, 2, 7).unwrap();
        driver.alive.remove(&PeerId(3));
        driver.pass(3_000);
        assert_eq!(in_use(&driver), (1, 3));
        assert_eq!(driver.state.keys().wanted_digest, None);
    }

    #[test]
    fn keys_that_the_state_never_heard_of_are_not_wanted() {
        let mut driver = Driver::with_peers(1);
        driver.go_on_alone(5).unwrap();
        assert_eq!(in_use(&driver), (1, 6));
        driver.go_on_alone(2).unwrap();
        assert_eq!(in_use(&driver), (1, 7));
        driver.state.refound(driver.index, founder(8));
        assert_eq!(in_use(&driver), (1, 9));
    }

    #[test]
    fn a_removal_asks_for_a_key_that_the_removed_peer_never_had() {
        let mut driver = Driver::with_peers(4);
        for removed in [4, 3] {
            driver.alive.remove(&PeerId(removed));
            driver.apply(Command::RemovePeer(PeerId(removed))).unwrap();
            // Peer 3 may get the key before it is removed itself.
            let _ = hold(&mut driver, 3, 2, 7);
        }
        assert_eq!(in_use(&driver), (1, 3));
        assert_eq!(hold(&mut driver, 3, 3, 7).unwrap_err().kind, RejectionKind::NotFound);
        hold(&mut driver, 1, 3, 7).unwrap();
        hold(&mut driver, 2, 3, 7).unwrap();
        assert_eq!(in_use(&driver), (3, 3));
    }
}
