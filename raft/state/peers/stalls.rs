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

use crate::{Notice, SESSION_TTL, STALL_GRACE, State};
use rscaler_command::Rejection;
use rscaler_model::level;
use rscaler_model::{Actor, EventKind, PeerId, Session};

impl State {
    /// Whether sessions outlast their leases, and lost commands are resumed. True once all peers know this.
    pub fn outlasts_stalls(&self) -> bool {
        self.level_in_log() >= level::STALLS
    }

    /// How long a stalled session keeps its running tasks.
    pub fn stall_grace(&self) -> Duration {
        self.settings().stall_grace.unwrap_or(STALL_GRACE)
    }

    /// Refuses a change of the grace while it applies to some task. A peer that is cut off at this moment would go on by the
    /// old one, while another peer gets its task. A peer that takes a task later has applied the change before.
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

    pub(crate) fn stall_session(&mut self, peer: PeerId) {
        let Some(session) = self.peers.sessions.remove(&peer) else { return };
        let expires = self.globals.clock.elapsed + self.stall_grace();
        self.peers.stalled.insert(peer, Session { expires, ..Session::clone(&session) });
        let called = self.peer_called(peer);
        let message = format!("{called} does not answer: other peers take its nodes");
        self.record(Actor::System, EventKind::PeerChanged(peer), message);
        self.notify(Notice::Session(peer));
        self.suspend_tasks(session.epoch, expires, &format!("{called} did not answer"));
    }

    /// Gives a peer's session its full time again, and makes it live if it is stalled.
    pub(crate) fn resume_session(&mut self, peer: PeerId) {
        let stalled = self.peers.stalled.remove(&peer);
        let Some(session) = stalled.clone().or_else(|| self.peers.sessions.get(&peer).cloned()) else {
            return;
        };
        let expires = self.globals.clock.elapsed + SESSION_TTL;
        self.peers.sessions.insert(peer, Session { expires, extended: false, ..Session::clone(&session) });
        if stalled.is_some() {
            let message = format!("{} answers again", self.peer_called(peer));
            self.record(Actor::Peer(peer), EventKind::PeerChanged(peer), message);
            self.notify(Notice::Session(peer));
            self.rebalance();
            self.dispatch();
        }
    }

    /// Ends the stalled sessions whose peers have not come back in time.
    pub(crate) fn expire_stalled_sessions(&mut self) {
        let now = self.globals.clock.elapsed;
        let over = self.peers.stalled.iter().filter(|(_, session)| session.expires <= now);
        for peer in over.map(|(peer, _)| *peer).collect::<Vec<_>>() {
            self.lose_session(peer, &format!("it did not answer for {} s", self.stall_grace().as_secs()));
        }
    }

    /// Ends a session that its peer has not closed itself.
    pub(crate) fn lose_session(&mut self, peer: PeerId, why: &str) {
        let message = format!("{} is not heard of any more: {why}", self.peer_called(peer));
        self.record(Actor::System, EventKind::PeerLost(peer), message);
        self.end_session(peer, why);
    }
}
