//! Sessions of peers that have stopped answering, but may come back.
//!
//! ```text
//!           not renewed in time               its grace is over, or its process is gone
//!   live -------------------------> stalled ----------------------------------------------> ended
//!     ^                                |
//!     +---- opened with the same boot -+
//! ```
//!
//! A stalled session loses at once what another peer can take without harm: its nodes, and the tasks that it has not begun. It
//! keeps the tasks that run.

use std::sync::Arc;
use std::time::Duration;

use super::versioned;
use crate::history::NewFact;
use crate::{Notice, SESSION_TTL, STALL_GRACE, State};
use rscaler_command::Rejection;
use rscaler_model::{Actor, FactType, PeerId, Session};

impl State {
    /// How long a stalled session keeps its running tasks.
    pub fn stall_grace(&self) -> Duration {
        self.settings().stall_grace.unwrap_or(STALL_GRACE)
    }

    /// Refuses to shorten the grace period while any peer has tasks, and to lengthen it while a stalled peer has tasks. A peer that is
    /// cut off would still use the old value, and could keep running a task that another peer gets. A peer that takes a task later has
    /// already applied the change.
    pub(crate) fn check_stall_grace(&self, wanted: Duration) -> Result<(), Rejection> {
        let grace = self.stall_grace();
        let sessions = self.peers.sessions.iter().chain(self.peers.stalled.iter());
        let mut busy = sessions
            .filter(|(peer, _)| wanted < grace || wanted > grace && self.peers.stalled.contains(peer));
        match busy.find(|(_, session)| !self.tasks_of_session(session.epoch).is_empty()) {
            None => Ok(()),
            Some((peer, _)) => Err(Rejection::conflict(format!(
                "`stall_grace` can't be changed while {} has tasks: try again when they have ended",
                self.peer_called(*peer)
            ))),
        }
    }

    /// The sessions that were not renewed in time, and still have their running tasks.
    pub fn stalled_sessions(&self) -> impl Iterator<Item = (PeerId, &Arc<Session>)> {
        self.peers.stalled.iter().map(|(peer, session)| (*peer, session))
    }

    /// Whether a peer has the session with this epoch, live or stalled.
    pub fn has_session(&self, peer: PeerId, epoch: u64) -> bool {
        self.peers
            .sessions
            .get(&peer)
            .or(self.peers.stalled.get(&peer))
            .is_some_and(|session| session.epoch == epoch)
    }

    /// Ends the stalled sessions whose peers have not come back in time.
    pub(crate) fn expire_stalled_sessions(&mut self) {
        let now = self.globals.clock.elapsed;
        let over = self.peers.stalled.iter().filter(|(_, session)| session.expires <= now);
        for peer in over.map(|(peer, _)| *peer).collect::<Vec<_>>() {
            let why = format!("it did not answer for {} s", self.stall_grace().as_secs());
            versioned::lose_session(self, peer, &why);
        }
    }
}

pub(super) fn stall_session(state: &mut State, peer: PeerId) {
    let Some(session) = state.peers.sessions.remove(&peer) else { return };
    let expires = state.globals.clock.elapsed + state.stall_grace();
    state.peers.stalled.insert(peer, Session { expires, ..Session::clone(&session) });
    let called = state.peer_called(peer);
    state.record(Actor::System, NewFact::new(FactType::PeerStalled).peer(peer));
    state.notify(Notice::Session(peer));
    state.suspend_tasks(session.epoch, expires, &format!("{called} did not answer"));
}

/// Renews a peer's session for its full lifetime, and makes it live again if it is stalled.
pub(super) fn resume_session(state: &mut State, peer: PeerId) {
    let stalled = state.peers.stalled.remove(&peer);
    let Some(session) = stalled.clone().or_else(|| state.peers.sessions.get(&peer).cloned()) else {
        return;
    };
    let expires = state.globals.clock.elapsed + SESSION_TTL;
    state.peers.sessions.insert(peer, Session { expires, extended: false, ..Session::clone(&session) });
    if stalled.is_some() {
        state.record(Actor::Peer(peer), NewFact::new(FactType::PeerRecovered).peer(peer));
        state.notify(Notice::Session(peer));
        state.rebalance();
        state.dispatch();
    }
}

/// Ends a session that its peer has not closed itself.
pub(super) fn lose_session(state: &mut State, peer: PeerId, why: &str) {
    state.record(Actor::System, NewFact::new(FactType::PeerLost).peer(peer).reason(why));
    versioned::end_session(state, peer, why);
}

/// Ends a session because the leader has found that its process is gone. Refused if the peer has come back meanwhile.
pub(super) fn close_dead_session(state: &mut State, peer: PeerId) -> Result<(), Rejection> {
    if !state.peers.stalled.contains(&peer) {
        return Err(Rejection::stale(format!("peer {peer} answers again")));
    }
    versioned::lose_session(state, peer, "its process has ended");
    Ok(())
}
