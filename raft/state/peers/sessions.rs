//! Which peers are alive, and which of them collects which node.
//!
//! A peer that is alive has a session, and renews it again and again. If it does not, a tick gives its nodes to other peers,
//! and the session is stalled (`stalls.rs`). When a session ends, its tasks are lost or queued again.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use super::capabilities::able;
use super::versioned;
use crate::history::NewFact;
use crate::{Notice, SESSION_TTL, State};
use rscaler_command::{Outcome, Rejection, Reply};
use rscaler_decide::spread;
use rscaler_decide::spread::Group;
use rscaler_model::{
    Actor, Assignment, Capabilities, ClusterSelector, Counter, FactCause, FactType, Kind, Name, Needs,
    PeerId, Session, Spec, Timestamp,
};

impl State {
    pub(crate) fn open_session(
        &mut self,
        peer: PeerId,
        boot: u128,
        capabilities: &Capabilities,
        api_url: &str,
        wall: Timestamp,
    ) -> Outcome {
        let Some(known) = self.peers.by_id.get(&peer) else {
            return Err(Rejection::not_found("peer", peer));
        };
        if known.newest_key < self.globals.keys.current {
            return Err(Rejection::stale(format!(
                "peer {peer} was down while the control plane's keys were replaced, and does not have the new ones yet"
            )));
        }
        if known.api_url != api_url
            && let Some(row) = self.peers.by_id.get_mut(&peer)
        {
            row.api_url = api_url.to_string();
            self.notify(Notice::Peer(peer));
        }
        self.hear_clock(peer, wall, true);
        let ttl_ms = u32::try_from(SESSION_TTL.as_millis()).unwrap_or(u32::MAX);
        if let Some(session) =
            self.peers.sessions.get(&peer).or(self.peers.stalled.get(&peer)).map(Arc::clone)
        {
            if session.boot == boot {
                // The peer opens its session again, because its lease has run out or the first answer was lost.
                versioned::resume_session(self, peer);
                return Ok(Reply::Session { epoch: session.epoch, ttl_ms });
            }
            let why = if process_of(session.boot) == process_of(boot) {
                "it could not renew its session in time, and began a new one"
            } else {
                "its process was started again"
            };
            versioned::lose_session(self, peer, why);
        }
        self.globals.next_session += 1;
        self.globals_changed.set();
        let epoch = self.globals.next_session;
        let expires = self.globals.clock.elapsed + SESSION_TTL;
        let capabilities = capabilities.clone();
        self.peers
            .sessions
            .insert(peer, Session { boot, epoch, expires, extended: false, capabilities, draining: false });
        let cause = self.is_drained(peer).then_some(FactCause::Drain);
        self.record(Actor::Peer(peer), NewFact::new(FactType::PeerStarted).peer(peer).cause(cause));
        self.notify(Notice::Session(peer));
        self.rebalance();
        self.dispatch();
        Ok(Reply::Session { epoch, ttl_ms })
    }

    pub(crate) fn renew_session(&mut self, peer: PeerId, epoch: u64, wall: Timestamp) -> Outcome {
        let expires = self.globals.clock.elapsed + SESSION_TTL;
        match self.peers.sessions.get(&peer) {
            // A removed peer can't renew its session.
            Some(session) if session.epoch == epoch && self.peers.by_id.contains(&peer) => {
                if (session.expires != expires || session.extended)
                    && let Some(session) = self.peers.sessions.get_mut(&peer)
                {
                    session.expires = expires;
                    session.extended = false;
                }
                self.hear_clock(peer, wall, false);
                Ok(Reply::Session {
                    epoch,
                    ttl_ms: u32::try_from(SESSION_TTL.as_millis()).unwrap_or(u32::MAX),
                })
            }
            _ => Err(Rejection::stale(format!("session {epoch} of peer {peer} is over"))),
        }
    }

    pub(crate) fn close_session(&mut self, by: &Actor, peer: PeerId, epoch: u64, draining: bool) -> Outcome {
        if !self.has_session(peer, epoch) {
            return Err(Rejection::stale(format!("session {epoch} of peer {peer} is over")));
        }
        if draining {
            if let Some(session) = self.peers.sessions.get_mut(&peer).or(self.peers.stalled.get_mut(&peer)) {
                session.draining = true;
            }
            self.notify(Notice::Session(peer));
        } else if *by == Actor::Peer(peer) {
            versioned::end_session(self, peer, "it stopped");
            self.use_wanted_key();
        } else {
            versioned::close_dead_session(self, peer)?;
        }
        self.rebalance();
        self.dispatch();
        Ok(Reply::Done)
    }

    /// Stalls or ends the sessions that were not renewed in time.
    pub(crate) fn expire_sessions(&mut self) {
        self.expire_stalled_sessions();
        let now = self.globals.clock.elapsed;
        let over: Vec<PeerId> =
            self.peers.sessions.iter().filter(|(_, s)| s.expires <= now).map(|(peer, _)| *peer).collect();
        if over.is_empty() {
            return;
        }
        for peer in over {
            if !self.peers.by_id.contains(&peer) {
                self.end_session_of_removed(peer);
                continue;
            }
            versioned::stall_session(self, peer);
        }
        self.use_wanted_key();
        self.rebalance();
    }

    /// Extends every session to its full time. A new leader does this when it begins, because renewals may have been lost
    /// with the old one. Until the peer renews its session, this happens only once, so that repeated elections do not keep
    /// the session of a dead peer alive.
    pub(crate) fn extend_sessions(&mut self) {
        let expires = self.globals.clock.elapsed + SESSION_TTL;
        let peers: Vec<PeerId> = self
            .peers
            .sessions
            .iter()
            .filter(|(_, session)| !session.extended)
            .map(|(peer, _)| *peer)
            .collect();
        for peer in peers {
            if let Some(session) = self.peers.sessions.get_mut(&peer) {
                session.expires = expires;
                session.extended = true;
            }
        }
    }

    pub(super) fn remove_session(&mut self, peer: PeerId, why: &str, loss: Loss) {
        let Some(session) = self.peers.sessions.remove(&peer).or_else(|| self.peers.stalled.remove(&peer))
        else {
            return;
        };
        self.notify(Notice::Session(peer));
        self.lose_tasks(session.epoch, &format!("{} was lost: {why}", self.peer_called(peer)), loss);
    }

    fn end_session_of_removed(&mut self, peer: PeerId) {
        versioned::end_session(self, peer, "it was removed");
    }

    /// Ends a session that was restored from a backup. Its tasks are not resumed, because they ran long ago.
    pub(crate) fn drop_peer_session(&mut self, peer: PeerId) {
        self.remove_session(peer, "it was removed", Loss::Final);
        self.rebalance();
        self.dispatch();
    }

    /// Gives no new work to a peer that is removed. The tasks that it runs go to other peers only when its session has
    /// expired, because it may not know yet that it was removed.
    pub(crate) fn retire_session(&mut self, peer: PeerId) {
        if self.peers.stalled.contains(&peer) {
            self.end_session_of_removed(peer);
        }
        if let Some(session) = self.peers.sessions.get_mut(&peer) {
            session.draining = true;
        }
        self.notify(Notice::Session(peer));
        self.rebalance();
        self.dispatch();
    }

    /// Returns the sessions of the peers that read hosts and send messages.
    pub(crate) fn working_sessions(&self) -> Vec<(PeerId, &Arc<Session>)> {
        if self.is_plane_isolated() { Vec::new() } else { self.available_sessions() }
    }

    /// Returns the sessions of the peers that get new tasks. Drained peers are included only if there are no other peers.
    pub(crate) fn available_sessions(&self) -> Vec<(PeerId, &Arc<Session>)> {
        let staying = || self.sessions().filter(|(_, session)| !session.draining);
        let working: Vec<_> = staying().filter(|(peer, _)| !self.is_drained(*peer)).collect();
        if working.is_empty() { staying().collect() } else { working }
    }

    /// Updates which peer collects which node. Moves as few nodes as possible.
    pub(crate) fn rebalance(&mut self) {
        let mut working = self.working_sessions();
        working.retain(|(_, session)| session.capabilities.takes(Capabilities::SSH));
        let mut groups: BTreeMap<Needs, Group> = BTreeMap::new();
        let counters = self.objects_of(Kind::Counter).filter_map(|(_, object)| object.spec.get::<Counter>());
        let scraped: BTreeSet<_> = counters
            .filter(|counter| counter.needs_only_hostname())
            .flat_map(|counter| &counter.clusters)
            .collect();
        for (name, object) in self.objects_of(Kind::Node) {
            let Spec::Node(node) = &object.spec else { continue };
            if node.ssh_profile.is_none() && node.jvms.is_empty() && !selects(&scraped, &node.cluster)
                || !self.is_up(name)
            {
                continue;
            }
            let needs = self.needs_of_node(node);
            let has = self.peers.assignments.get(name).map(|assignment| assignment.peer);
            groups.entry(needs).or_default().nodes.insert(name.clone(), has);
        }
        for (needs, group) in &mut groups {
            let able = able(&working, |(_, session)| &session.capabilities, needs);
            group.peers = able.into_iter().map(|(peer, _)| *peer).collect();
        }
        let orphans: Vec<Name> = self
            .peers
            .assignments
            .iter()
            .map(|(name, _)| name)
            .filter(|name| !groups.values().any(|group| group.nodes.contains_key(*name)))
            .cloned()
            .collect();
        for node in orphans {
            self.peers.assignments.remove(&node);
            self.notify(Notice::Assignment(node));
        }
        super::opinions::assign_avoiding_suspects(self, spread::moves(groups.into_values().collect()));
    }

    pub(super) fn assign_node(&mut self, node: Name, peer: Option<PeerId>) {
        self.globals.next_assignment += 1;
        self.globals_changed.set();
        match peer {
            Some(peer) => {
                let epoch = self.globals.next_assignment;
                self.peers.assignments.insert(node.clone(), Assignment { peer, epoch });
            }
            None => {
                self.peers.assignments.remove(&node);
            }
        }
        self.notify(Notice::Assignment(node));
    }

    /// All live sessions, in the order of their peers' ids.
    pub fn sessions(&self) -> impl Iterator<Item = (PeerId, &Arc<Session>)> {
        self.peers.sessions.iter().map(|(peer, session)| (*peer, session))
    }

    /// The live session of a peer; `None` if it has none.
    pub fn session(&self, peer: PeerId) -> Option<&Arc<Session>> {
        self.peers.sessions.get(&peer)
    }

    /// Which peer collects a node.
    pub fn assignment(&self, node: &Name) -> Option<Assignment> {
        self.peers.assignments.get(node).map(|assignment| **assignment)
    }

    /// Which peer collects which node.
    pub fn assignments(&self) -> impl Iterator<Item = (&Name, Assignment)> {
        self.peers.assignments.iter().map(|(node, assignment)| (node, **assignment))
    }
}

/// The part of a boot id that identifies the peer's process. The rest identifies the session.
fn process_of(boot: u128) -> u128 {
    boot >> 64
}

pub(super) fn end_session(state: &mut State, peer: PeerId, why: &str) {
    state.remove_session(peer, why, Loss::Resumable);
}

fn selects(selectors: &BTreeSet<&ClusterSelector>, cluster: &Name) -> bool {
    selectors.contains(&ClusterSelector::All) || selectors.contains(&ClusterSelector::Named(cluster.clone()))
}

/// What follows if an attempt that has begun is lost, and the action does not allow running it again.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Loss {
    /// The task is lost.
    Final,
    /// If the action's work continues without the peer, a new attempt is made to find out its result.
    Resumable,
}
