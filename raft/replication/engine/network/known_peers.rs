//! The keys by which peers are recognised, as recorded in the replicated state, and what each peer may ask for.
//!
//! A certificate alone proves nothing: a peer is identified by the key that the state has recorded for it. A peer that
//! is missing in the state here may take part in Raft if another peer vouches for its key, but it is given no data.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use tokio::sync::{Notify, watch};

use super::acknowledged::Acknowledgements;
use super::certificate::PeerCertificate;
use rscaler_model::{Fingerprint, Neighbour, PeerId};

/// How this peer treats a client with a given certificate.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Standing {
    /// A peer in the state. It may ask for everything.
    Member,
    /// The peer is not in this peer's state, but Raft needs it. Either it joined after the last entry that was applied here, or it was
    /// removed and is still in Raft's membership. It is given no data.
    RaftOnly,
    /// The peer was removed. Its key does not matter.
    Removed,
    /// It uses a peer's number with a key that does not belong to that peer.
    OtherKey,
    /// The peer is not known here. It may have joined after the last entry that was applied here, so other peers are asked about it.
    Unknown,
}

impl Standing {
    /// Whether connections with it are allowed.
    pub fn is_trusted(self) -> bool {
        matches!(self, Standing::Member | Standing::RaftOnly)
    }
}

/// The keys of peers. Every number up to `last` has been given to a peer; those without a key were removed.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Keys {
    members: BTreeMap<PeerId, Fingerprint>,
    others: BTreeMap<PeerId, Fingerprint>,
    last: PeerId,
}

impl Keys {
    /// Returns the keys to use before this peer has loaded its state. They belong to the peers that it learned of when it joined, or that
    /// it knew when it last stopped.
    pub fn of_neighbours(neighbours: &[Neighbour]) -> Keys {
        Keys { others: neighbours.iter().map(|known| (known.peer, known.key)).collect(), ..Keys::default() }
    }

    /// How to treat a client that says it is `peer` and has `key`.
    pub fn standing(&self, peer: PeerId, key: Fingerprint) -> Standing {
        let (known, standing) = match (self.members.get(&peer), self.others.get(&peer)) {
            (Some(known), _) => (known, Standing::Member),
            (None, Some(known)) => (known, Standing::RaftOnly),
            (None, None) if peer <= self.last => return Standing::Removed,
            (None, None) => return Standing::Unknown,
        };
        if *known == key { standing } else { Standing::OtherKey }
    }

    /// Returns the keys for a newer state. `members` are the peers in that state, `last` is the highest peer number that it has assigned,
    /// and `raft` are the members of the Raft group. A known peer that is not in `members` is kept if it is newer than the state, or if
    /// Raft still needs it.
    pub fn follow(
        &self,
        members: BTreeMap<PeerId, Fingerprint>,
        last: PeerId,
        raft: &BTreeSet<PeerId>,
    ) -> Keys {
        let before = self.others.iter().chain(&self.members).map(|(peer, key)| (*peer, *key));
        let others = before
            .filter(|(peer, _)| !members.contains_key(peer))
            .filter(|(peer, _)| *peer > last || raft.contains(peer))
            .collect();
        Keys { members, others, last }
    }

    /// Adds peers that a trusted peer vouches for, if they are newer than the state here. This can't replace a known
    /// peer or bring back a removed one.
    fn introduce(&mut self, vouched: &[Neighbour]) {
        for newer in vouched.iter().filter(|newer| newer.peer > self.last) {
            self.others.entry(newer.peer).or_insert(newer.key);
        }
    }
}

/// Shared by all connections of this peer: the [`Keys`], and what other peers have acknowledged. A connection closes
/// when the peer at its other end is no longer trusted.
pub struct KnownPeers {
    keys: watch::Sender<Keys>,
    acknowledged: Acknowledgements,
    strangers: Notify,
}

impl KnownPeers {
    /// Starts with `keys` as the known keys.
    pub fn new(keys: Keys) -> KnownPeers {
        KnownPeers {
            keys: watch::Sender::new(keys),
            acknowledged: Acknowledgements::default(),
            strangers: Notify::new(),
        }
    }

    /// What the other peers have acknowledged.
    pub fn acknowledged(&self) -> &Acknowledgements {
        &self.acknowledged
    }

    /// Replaces the keys by the result of `change`.
    pub fn update(&self, change: impl FnOnce(&Keys) -> Keys) {
        self.keys.send_if_modified(|now| {
            let next = change(now);
            let changed = *now != next;
            *now = next;
            changed
        });
    }

    /// Adds peers that a trusted peer vouches for, if they are newer than the state here.
    pub fn introduce(&self, vouched: &[Neighbour]) {
        self.update(|now| {
            let mut next = now.clone();
            next.introduce(vouched);
            next
        });
    }

    /// How to treat a client with this certificate. Wakes up [`KnownPeers::stranger`] if it is unknown.
    pub fn standing(&self, certificate: &PeerCertificate) -> Standing {
        let standing = self.keys.borrow().standing(certificate.peer, certificate.key);
        if standing == Standing::Unknown {
            self.strangers.notify_one();
        }
        standing
    }

    /// Waits until an unknown peer connects. Returns at once if one has connected since the last call.
    pub async fn stranger(&self) {
        self.strangers.notified().await;
    }

    /// Returns when a connection with this certificate must close: the peer is no longer trusted, or has to greet
    /// again. `is_verified` says whether this peer already knew what others have acknowledged when the connection was
    /// made.
    pub async fn refused(&self, certificate: &PeerCertificate, is_verified: bool) {
        let mut keys = self.keys.subscribe();
        // The sender lives as long as `self`, so only a change of the keys ends the wait.
        let refused = |keys: &Keys| !keys.standing(certificate.peer, certificate.key).is_trusted();
        tokio::select! {
            _ = keys.wait_for(refused) => {}
            () = self.acknowledged.begun(), if !is_verified => {}
        }
    }
}

impl fmt::Debug for KnownPeers {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Debug::fmt(&*self.keys.borrow(), f)
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn key(of: u64) -> Fingerprint {
        Fingerprint([of as u8; 32])
    }

    fn keys(peers: &[u64]) -> BTreeMap<PeerId, Fingerprint> {
        peers.iter().map(|peer| (PeerId(*peer), key(*peer))).collect()
    }

    fn vouched(peer: u64, of: u64) -> Neighbour {
        Neighbour { peer: PeerId(peer), addr: String::new(), key: key(of) }
    }

    #[test]
    fn a_peer_is_the_one_that_holds_its_recorded_key() {
        let none = BTreeSet::new();
        let known = Keys::default().follow(keys(&[1, 3]), PeerId(3), &none);
        for (peer, of, standing) in [
            (1, 1, Standing::Member),
            (1, 2, Standing::OtherKey),
            (2, 2, Standing::Removed),
            (4, 4, Standing::Unknown),
        ] {
            assert_eq!(known.standing(PeerId(peer), key(of)), standing, "peer {peer} with the key of {of}");
        }
    }

    #[test]
    fn a_removed_peer_stays_for_as_long_as_raft_needs_it() {
        let before = Keys::default().follow(keys(&[1, 2]), PeerId(2), &BTreeSet::new());
        let leaving = before.follow(keys(&[1]), PeerId(2), &[PeerId(1), PeerId(2)].into());
        assert_eq!(leaving.standing(PeerId(2), key(2)), Standing::RaftOnly);
        assert_eq!(leaving.standing(PeerId(2), key(3)), Standing::OtherKey);
        let gone = leaving.follow(keys(&[1]), PeerId(2), &[PeerId(1)].into());
        assert_eq!(gone.standing(PeerId(2), key(2)), Standing::Removed);
    }

    #[test]
    fn others_vouch_only_for_peers_that_are_newer_than_the_state() {
        let mut known = Keys::default().follow(keys(&[1, 3]), PeerId(3), &BTreeSet::new());
        known.introduce(&[vouched(1, 9), vouched(2, 2), vouched(4, 4)]);
        assert_eq!(known.standing(PeerId(1), key(9)), Standing::OtherKey);
        assert_eq!(known.standing(PeerId(2), key(2)), Standing::Removed);
        assert_eq!(known.standing(PeerId(4), key(4)), Standing::RaftOnly);
        // The first answer counts until the state has the peer.
        known.introduce(&[vouched(4, 5)]);
        assert_eq!(known.standing(PeerId(4), key(5)), Standing::OtherKey);
        let caught_up = known.follow(keys(&[1, 3, 4]), PeerId(4), &BTreeSet::new());
        assert_eq!(caught_up.standing(PeerId(4), key(4)), Standing::Member);
    }

    proptest! {
        /// A removed peer that Raft no longer needs is refused with every key, whatever was known or vouched for
        /// before.
        #[test]
        fn who_was_removed_gets_nowhere(
            before in prop::collection::btree_map(0u64..9, 0u64..9, 0..9),
            said in prop::collection::vec((0u64..9, 0u64..9), 0..9),
            members in prop::collection::btree_set(0u64..6, 0..6),
            peer in 0u64..6,
            shown in 0u64..9,
        ) {
            let neighbours: Vec<_> = before.iter().map(|(peer, of)| vouched(*peer, *of)).collect();
            let said: Vec<_> = said.iter().map(|(peer, of)| vouched(*peer, *of)).collect();
            let members: Vec<u64> = members.into_iter().filter(|member| *member != peer).collect();
            let mut known = Keys::of_neighbours(&neighbours).follow(keys(&members), PeerId(5), &BTreeSet::new());
            known.introduce(&said);
            prop_assert_eq!(known.standing(PeerId(peer), key(shown)), Standing::Removed);
            for member in members {
                let standing = known.standing(PeerId(member), key(shown));
                prop_assert_eq!(standing == Standing::Member, shown == member);
            }
        }
    }
}
