//! The peers of the control plane. Raft's membership follows this table.

pub(super) mod capabilities;
mod frozen;
pub(super) mod levels;
pub mod opinions;
pub(super) mod pace;
pub(super) mod rotation;
pub(super) mod sessions;
pub(super) mod stalls;
mod tables;
mod versioned;

#[cfg(test)]
mod sessions_test;
#[cfg(test)]
mod stalls_test;

use std::time::Duration;

pub(super) use tables::Tables;

use super::{Notice, State};
use crate::history::NewFact;
use rscaler_command::{Change, Expect, Outcome, Rejection, RejectionKind, Reply};
use rscaler_model::{
    Actor, FactDetail, FactType, Fingerprint, JoinToken, Kind, LogPosition, Name, Neighbour, Origin, Peer,
    PeerClocks, PeerId, PeerRole, Sealed, Timestamp, Token,
};

/// How long a join token may live.
const JOIN_TOKEN_TTL_MAX: Duration = Duration::from_secs(3600);
const JOIN_TOKENS_MAX: usize = 100;
/// Limit (Peers and hosts): The number of peers in a control plane.
///
/// Raft's cost grows with their number, and more voters would have no benefit.
const PEERS_MAX: usize = 32;

impl State {
    pub(super) fn create_join_token(
        &mut self,
        origin: &Origin,
        hash: [u8; 32],
        ttl_ms: u32,
        role: PeerRole,
        proof: &Sealed,
    ) -> Outcome {
        if self.peers.join_tokens.len() >= JOIN_TOKENS_MAX {
            return Err(State::too_many(format!("{JOIN_TOKENS_MAX} join tokens were made in the last hour")));
        }
        let ttl = Duration::from_millis(u64::from(ttl_ms)).min(JOIN_TOKEN_TTL_MAX);
        let expires = self.globals.clock.elapsed + ttl;
        self.peers.join_tokens.insert(hash, JoinToken { expires, role, proof: proof.clone(), used: None });
        self.record(origin.clone(), NewFact::new(FactType::JoinTokenCreated));
        Ok(Reply::Done)
    }

    pub(super) fn admit_peer(
        &mut self,
        token: Option<&[u8; 32]>,
        name: &str,
        peer_addr: &str,
        api_url: &str,
        key: Fingerprint,
        feature_level: u16,
    ) -> Outcome {
        if name.is_empty() || name.len() > 63 || peer_addr.len() > 255 || api_url.len() > 255 {
            return Err(Rejection::new(
                RejectionKind::Invalid,
                "a peer's name takes 1 to 63 bytes, its addresses up to 255",
            ));
        }
        let token_row = match token {
            None => None,
            Some(hash) => Some(self.peers.join_tokens.get(hash).map(std::sync::Arc::clone).ok_or_else(|| {
                Rejection::new(
                    RejectionKind::NotFound,
                    "the join token is not valid: it has expired, a peer was removed since it was made, or it is of another \
                     control plane",
                )
            })?),
        };
        let admitted = match &token_row {
            None => self.peers.by_id.iter().next().map(|(id, _)| *id),
            Some(token) => token.used,
        };
        if let Some(id) = admitted {
            // A peer repeats its request if the first answer was lost. It gets the same answer again.
            let is_the_same =
                self.peers.by_id.get(&id).is_some_and(|peer| peer.key == key && peer.name == name);
            return match token {
                _ if is_the_same => Ok(Reply::Peer(id)),
                None => Err(Rejection::conflict("this control plane has its first peer already")),
                Some(_) => {
                    Err(Rejection::conflict("the join token was used by another peer: make a new one"))
                }
            };
        }
        if let Some((id, _)) = self.peers.by_id.iter().find(|(_, peer)| peer.name == name) {
            return Err(Rejection::conflict(format!(
                "peer {id} is called `{name}` already: choose another name, or remove that peer first"
            )));
        }
        if let Some((id, _)) = self.peers.by_id.iter().find(|(_, peer)| peer.key == key) {
            return Err(Rejection::conflict(format!(
                "peer {id} has the same key: a copied data directory can't join, use an empty one"
            )));
        }
        self.check_newcomer(name, feature_level)?;
        let role = token_row.map_or(PeerRole::Voter, |token| token.role);
        if self.peers.by_id.len() >= PEERS_MAX {
            return Err(State::too_many(format!("a control plane has at most {PEERS_MAX} peers")));
        }
        self.globals.next_peer += 1;
        self.globals_changed.set();
        let id = PeerId(self.globals.next_peer);
        if let Some(token) = token.and_then(|hash| self.peers.join_tokens.get_mut(hash)) {
            token.used = Some(id);
        }
        self.peers.by_id.insert(
            id,
            Peer {
                name: name.to_string(),
                peer_addr: peer_addr.to_string(),
                api_url: api_url.to_string(),
                role,
                key,
                joined: self.globals.clock.wall,
                newest_key: self.globals.keys.current,
                feature_level,
            },
        );
        self.record(Actor::System, NewFact::new(FactType::PeerJoined).peer(id));
        self.notify(Notice::Peer(id));
        Ok(Reply::Peer(id))
    }

    pub(super) fn announce_peer(&mut self, peer: PeerId, peer_addr: &str, feature_level: u16) -> Outcome {
        let Some(row) = self.peers.by_id.get_mut(&peer) else {
            return Err(Rejection::not_found("peer", peer));
        };
        if peer_addr.is_empty() || peer_addr.len() > 255 {
            return Err(Rejection::new(RejectionKind::Invalid, "a peer's address takes 1 to 255 bytes"));
        }
        row.peer_addr = peer_addr.to_string();
        row.feature_level = feature_level;
        self.notify(Notice::Peer(peer));
        Ok(Reply::Done)
    }

    pub(super) fn rename_peer(&mut self, origin: &Origin, peer: PeerId, name: &Name) -> Outcome {
        match self.peers.by_id.iter().find(|(_, row)| row.name == name.as_str()) {
            Some((id, _)) if *id == peer => return Ok(Reply::Done),
            Some((id, _)) => {
                return Err(Rejection::conflict(format!("peer {id} is called `{name}` already")));
            }
            None => {}
        }
        let row = self.peers.by_id.get_mut(&peer).ok_or_else(|| Rejection::not_found("peer", peer))?;
        let former_name = std::mem::replace(&mut row.name, name.to_string());
        self.record(
            origin.clone(),
            NewFact::new(FactType::PeerRenamed).peer(peer).with(FactDetail::FormerName(former_name)),
        );
        self.notify(Notice::Peer(peer));
        Ok(Reply::Done)
    }

    pub(super) fn set_peer_role(&mut self, origin: &Origin, peer: PeerId, role: PeerRole) -> Outcome {
        let Some(row) = self.peers.by_id.get(&peer) else { return Err(Rejection::not_found("peer", peer)) };
        if row.role == role {
            return Ok(Reply::Done);
        }
        if role == PeerRole::Learner {
            self.refuse_to_lose_the_last_voter(peer)?;
        }
        if let Some(row) = self.peers.by_id.get_mut(&peer) {
            row.role = role;
        }
        let kind = if role == PeerRole::Voter { FactType::PeerPromoted } else { FactType::PeerDemoted };
        self.record(origin.clone(), NewFact::new(kind).peer(peer));
        self.use_wanted_key();
        self.notify(Notice::Peer(peer));
        Ok(Reply::Done)
    }

    /// Drains a peer, or ends that. A drained peer gets no new work: other peers collect its nodes at once, while the tasks
    /// that it runs continue.
    pub(super) fn drain_peer(&mut self, origin: &Origin, peer: PeerId, drain: bool) -> Outcome {
        if !self.peers.by_id.contains(&peer) {
            return Err(Rejection::not_found("peer", peer));
        }
        if self.is_drained(peer) == drain {
            return Ok(Reply::Done);
        }
        if drain {
            self.peers.drained.insert(peer, self.globals.clock.wall);
        } else {
            self.peers.drained.remove(&peer);
        }
        let kind = if drain { FactType::PeerDrained } else { FactType::PeerUndrained };
        self.record(origin.clone(), NewFact::new(kind).peer(peer));
        self.notify(Notice::Peer(peer));
        self.rebalance();
        self.dispatch();
        Ok(Reply::Done)
    }

    /// Records the last committed entry that each peer has on its disk. A report from an earlier leader is accepted too, because a
    /// committed entry stays on the disk.
    pub(super) fn record_acknowledged(&mut self, peers: &[(PeerId, LogPosition)]) -> Outcome {
        for (peer, last) in peers {
            if self.peers.by_id.contains(peer) && *last > self.acknowledged(*peer) {
                self.peers.acknowledged.insert(*peer, *last);
            }
        }
        Ok(Reply::Done)
    }

    pub(super) fn remove_peer(&mut self, origin: &Origin, peer: PeerId) -> Outcome {
        let tokens = self.check_removal(&origin.actor, peer)?;
        if !tokens.is_empty() {
            self.configure(0, origin, &tokens)?;
        }
        let name = self.peers.by_id.get(&peer).map(|row| FactDetail::PeerName(row.name.clone()));
        self.forget_backups_of(peer);
        self.peers.by_id.remove(&peer);
        self.peers.drained.remove(&peer);
        self.peers.acknowledged.remove(&peer);
        self.globals.clocks.peers.remove(&peer);
        self.forget_join_tokens();
        self.retire_session(peer);
        self.want_new_key();
        self.record(origin.clone(), NewFact::new(FactType::PeerRemoved).peer(peer).with(name));
        self.notify(Notice::Peer(peer));
        Ok(Reply::Done)
    }

    /// Whether `actor` can remove a peer, as far as the state knows. Returns what has to be deleted together with the peer:
    /// the tokens whose text is on its disk.
    ///
    /// # Errors
    /// The [`Rejection`] with which [`rscaler_command::Command::RemovePeer`] would be refused. If the control plane itself
    /// removes the peer, it is not refused because of a token, since no person could react to that: if the token is the only
    /// way to log in as admin, it is not deleted.
    pub fn check_removal(&self, actor: &Actor, peer: PeerId) -> Result<Vec<Change>, Rejection> {
        if !self.peers.by_id.contains(&peer) {
            return Err(Rejection::not_found("peer", peer));
        }
        self.refuse_to_lose_the_last_voter(peer)?;
        let names = self.tokens_kept_by(peer);
        let deleted: Vec<Change> = names
            .iter()
            .map(|name| Change::Delete { kind: Kind::Token, name: name.clone(), expect: Expect::Any })
            .collect();
        let Some(first) = names.first() else { return Ok(deleted) };
        let is_needed = self.preview(&deleted).is_err();
        let is_shown = matches!(actor, Actor::Token(shown) if names.contains(shown));
        match actor {
            Actor::System if is_needed => Ok(Vec::new()),
            _ if is_needed || is_shown => Err(Rejection::conflict(format!(
                "the data directory of {} has the text of token `{first}`, so the token is deleted with the peer: create another \
                 one (`rscaler token create NAME --role admin`), and remove the peer with that",
                self.peer_called(peer)
            ))),
            _ => Ok(deleted),
        }
    }

    /// Tokens whose text is in the data directory of a peer.
    fn tokens_kept_by(&self, peer: PeerId) -> Vec<Name> {
        let number = peer.0.to_string();
        let tokens = self.objects_of(Kind::Token);
        let kept = tokens.filter(|(_, object)| object.meta.labels.get(Token::PEER_LABEL) == Some(&number));
        kept.map(|(name, _)| name.clone()).collect()
    }

    pub(super) fn expire_join_tokens(&mut self) {
        let now = self.globals.clock.elapsed;
        let over: Vec<_> = self
            .peers
            .join_tokens
            .iter()
            .filter(|(_, token)| token.expires <= now)
            .map(|(hash, _)| *hash)
            .collect();
        for hash in over {
            self.peers.join_tokens.remove(&hash);
        }
    }

    /// Deletes all join tokens. A removed peer knows them, so it could pretend to new peers that it is the control plane.
    pub(super) fn forget_join_tokens(&mut self) {
        for hash in self.peers.join_tokens.iter().map(|(hash, _)| *hash).collect::<Vec<_>>() {
            self.peers.join_tokens.remove(&hash);
        }
    }

    /// Returns how messages name a peer: `peer p2`, or its number if it was removed.
    pub(super) fn peer_called(&self, peer: PeerId) -> String {
        self.peers.by_id.get(&peer).map_or_else(|| format!("peer {peer}"), |row| format!("peer {}", row.name))
    }

    fn refuse_to_lose_the_last_voter(&self, peer: PeerId) -> Result<(), Rejection> {
        let others =
            self.peers.by_id.iter().filter(|(id, row)| **id != peer && row.role == PeerRole::Voter).count();
        if others == 0 {
            return Err(Rejection::conflict(format!(
                "{} is the only voter: without it nothing could be decided",
                self.peer_called(peer)
            )));
        }
        Ok(())
    }

    /// Makes this the first state of a new control plane with one peer, after a backup was restored. The old peers are
    /// removed, and the tasks that they had are lost. This is not an entry of the log; it happens before the first one.
    /// `founder` joins now, which may be long after the last entry, and may have a newer key than this state knows.
    pub fn refound(&mut self, index: u64, founder: Peer) -> PeerId {
        // Set the clock first, so that later events and the runs that end here get the present time and not that of the backup.
        self.globals.clocks = PeerClocks::default();
        self.set_wall(founder.joined.max(self.globals.clock.wall));
        let interrupted = self.hosts_that_return_if_healthy();
        // Skip the clean-up of unfinished runs: a run may have succeeded since the backup was made, and then there is nothing to undo.
        // This must happen before their tasks are marked as lost.
        for run in self.runs.open().clone() {
            self.forgo_clean_up(run);
        }
        for peer in self.sessions().chain(self.stalled_sessions()).map(|(peer, _)| peer).collect::<Vec<_>>() {
            self.drop_peer_session(peer);
        }
        for peer in self.peers.by_id.iter().map(|(peer, _)| *peer).collect::<Vec<_>>() {
            self.peers.by_id.remove(&peer);
            self.peers.drained.remove(&peer);
            self.peers.acknowledged.remove(&peer);
        }
        self.forget_join_tokens();
        for trigger in self.triggers.watched().iter().map(|(name, _)| name.clone()).collect::<Vec<_>>() {
            self.forget_due_runs(&trigger, usize::MAX);
        }
        self.disown_machines();
        self.forget_backups();
        self.globals.is_paused = false;
        self.globals.recovered_after = None;
        versioned::keep_queued_messages(self);
        // Runs that were not finished when the backup was made may have ended since. They must not be carried out again.
        for run in self.runs.open().clone() {
            self.runs.set_reason(run, "it was going on when the backup was made: what it did is not known");
            let _ = self.cancel_run(run);
        }
        // Their tasks were lost only in this copy of the state, which is no sign of a broken host.
        for host in &interrupted {
            self.end_stranding(Actor::System.into(), host);
        }
        crate::releases::versioned::after_restore(self);
        // The new control plane counts its terms from 1. Without this, ticks of its first leaders would be refused as those
        // of old leaders.
        self.globals.tick_term = 0;
        self.globals.next_peer += 1;
        self.globals_changed.set();
        let id = PeerId(self.globals.next_peer);
        let joined = founder.joined;
        let newest_key = founder.newest_key;
        self.peers.by_id.insert(id, Peer { newest_key: self.globals.keys.current, ..founder });
        self.record(
            Actor::System,
            NewFact::new(FactType::BackupRestored).peer(id).with(FactDetail::Version(index)).at(joined),
        );
        // Old peers that are not in this control plane may still have its keys, so it needs a new one.
        self.want_key_above(newest_key);
        id
    }

    /// Forgets the clocks of the other peers, and continues with the clock of the only surviving peer. Otherwise the events that follow
    /// would get an old time.
    pub(super) fn go_on_alone(&mut self, origin: &Origin, newest_key: u32, wall: Timestamp) -> Outcome {
        self.globals.clocks = PeerClocks::default();
        self.set_wall(wall.max(self.globals.clock.wall));
        self.want_key_above(newest_key);
        self.record_change_of_keys(origin);
        versioned::ask_providers_again(self);
        Ok(Reply::Done)
    }

    /// The addresses and keys of all peers, which peers tell each other.
    pub fn neighbours(&self) -> Vec<Neighbour> {
        self.peers()
            .map(|(id, peer)| Neighbour { peer: id, addr: peer.peer_addr.clone(), key: peer.key })
            .collect()
    }

    /// All peers, voters and learners, in the order of their ids.
    pub fn peers(&self) -> impl Iterator<Item = (PeerId, &std::sync::Arc<Peer>)> {
        self.peers.by_id.iter().map(|(id, peer)| (*id, peer))
    }

    /// The peer with this id; `None` if it has not joined or was removed.
    pub fn peer(&self, id: PeerId) -> Option<&std::sync::Arc<Peer>> {
        self.peers.by_id.get(&id)
    }

    /// Whether a peer is drained: it gets no new work, because it will be removed or its machine needs maintenance.
    pub fn is_drained(&self, peer: PeerId) -> bool {
        self.peers.drained.contains(&peer)
    }

    /// The last committed entry that a peer is known to have on its disk.
    pub fn acknowledged(&self, peer: PeerId) -> LogPosition {
        self.peers.acknowledged.get(&peer).map_or(LogPosition::default(), |last| **last)
    }

    /// A join token that has not expired, by the hash of its secret.
    pub fn join_token(&self, hash: &[u8; 32]) -> Option<&std::sync::Arc<JoinToken>> {
        self.peers.join_tokens.get(hash)
    }

    /// The number of the last peer that was admitted. Numbers up to this one that have no row belong to removed peers.
    pub fn last_peer(&self) -> PeerId {
        PeerId(self.globals.next_peer)
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;
    use crate::testing::{Driver, name};
    use rscaler_command::{Command, Proposal};
    use rscaler_model::{Role, Spec, TokenHash};

    fn token(text: u8, labels: &[(&str, &str)]) -> Change {
        let hash = TokenHash { key_id: 1, mac: [text; 32] };
        Change::Put {
            name: name(&format!("token{text}")),
            spec: Spec::Token(Box::new(Token::new(Role::Admin, hash, None))),
            labels: labels.iter().map(|(key, value)| (key.to_string(), value.to_string())).collect(),
            description: String::new(),
            expect: Expect::Absent,
        }
    }

    /// Peers 1 to 3. The text of `token1` is on the disk of the first.
    fn begun() -> Driver {
        let mut driver = Driver::with_peers(3);
        driver.configure(vec![token(1, &[(Token::PEER_LABEL, "1")])]).unwrap();
        driver
    }

    fn remove(driver: &mut Driver, actor: &Actor, peer: u64) -> Outcome {
        let checked = driver.state.check_removal(actor, PeerId(peer));
        let command = Command::RemovePeer(PeerId(peer));
        let removed = driver.propose(Proposal { request: None, origin: actor.clone().into(), command });
        assert_eq!(checked.err(), removed.clone().err(), "what is checked before is what happens");
        removed
    }

    fn tokens(driver: &Driver) -> Vec<String> {
        driver.state.objects_of(Kind::Token).map(|(name, _)| name.to_string()).collect()
    }

    #[test]
    fn a_peer_gets_only_a_name_that_is_free() {
        let mut driver = begun();
        let mut rename = |peer| driver.apply(Command::RenamePeer { peer: PeerId(peer), name: name("a") });
        assert_eq!(rename(9).unwrap_err().kind, RejectionKind::NotFound);
        assert_eq!([rename(1), rename(1)], [Ok(Reply::Done), Ok(Reply::Done)]);
        assert_eq!(rename(2).unwrap_err().kind, RejectionKind::Conflict);
        assert_eq!(driver.state.peer(PeerId(1)).unwrap().name, "a");
    }

    #[test]
    fn a_token_on_a_peers_disk_goes_with_the_peer() {
        let mut driver = begun();
        driver.configure(vec![token(2, &[])]).unwrap();
        remove(&mut driver, &Actor::Token(name("token2")), 3).unwrap();
        assert_eq!(tokens(&driver), ["token1", "token2"], "another peer has nothing of it");
        remove(&mut driver, &Actor::Token(name("token2")), 1).unwrap();
        assert_eq!(tokens(&driver), ["token2"]);
        assert!(driver.state.token_by_hash(&TokenHash { key_id: 1, mac: [1; 32] }).is_none());
    }

    #[test]
    fn a_peer_stays_while_the_token_on_its_disk_is_the_way_in() {
        let mut driver = begun();
        let only = remove(&mut driver, &Actor::User(name("ada")), 1).unwrap_err();
        assert!(only.message.contains("`rscaler token create NAME --role admin`"), "{}", only.message);
        driver.configure(vec![token(2, &[])]).unwrap();
        let own = remove(&mut driver, &Actor::Token(name("token1")), 1).unwrap_err();
        assert_eq!((own.kind, own.message), (RejectionKind::Conflict, only.message));
        assert!(driver.state.peer(PeerId(1)).is_some());
        assert_eq!(tokens(&driver), ["token1", "token2"]);
    }

    #[test]
    fn what_a_peer_acknowledged_is_known_until_it_is_removed() {
        let mut driver = begun();
        let at = |term, index| LogPosition { term, index };
        for (reported, known) in [(at(2, 20), at(2, 20)), (at(2, 10), at(2, 20)), (at(3, 15), at(3, 15))] {
            let reported = vec![(PeerId(3), reported), (PeerId(9), reported)];
            driver.apply(Command::RecordAcknowledged(reported)).unwrap();
            assert_eq!(driver.state.acknowledged(PeerId(3)), known);
        }
        driver.restart();
        assert_eq!(driver.state.acknowledged(PeerId(3)), at(3, 15));
        remove(&mut driver, &Actor::User(name("ada")), 3).unwrap();
        for gone in [3, 9] {
            assert_eq!(driver.state.acknowledged(PeerId(gone)), LogPosition::default());
        }
    }

    #[test]
    fn a_survivor_that_goes_on_alone_locks_nobody_out() {
        let mut driver = begun();
        remove(&mut driver, &Actor::System, 1).unwrap();
        assert_eq!(tokens(&driver), ["token1"]);
        let mut driver = begun();
        driver.configure(vec![token(2, &[])]).unwrap();
        remove(&mut driver, &Actor::System, 1).unwrap();
        assert_eq!(tokens(&driver), ["token2"]);
    }
}
