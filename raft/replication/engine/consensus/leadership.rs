//! Tracks the leader and which peers answer, and hands over leadership.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use openraft::async_runtime::WatchReceiver;
use parking_lot::Mutex;
use tokio::time::Instant;
use tracing::{info, warn};

use super::engine::{ALIVE_WITHIN, RaftEngine, Status};
use super::wire::HandOver;
use crate::engine::network::client::{CallError, Lane};
use crate::engine::network::frame::GROUP;
use crate::engine::network::message::{FailureCode, Ping, Pong};
use crate::engine::store::Space;
use crate::engine::wakeups;
use rscaler_handle::{EngineError, Leadership};
use rscaler_model::PeerId;

/// How often peers ask each other for their status.
const PING_INTERVAL: Duration = Duration::from_millis(500);
/// Before a handover, the new leader has this long to answer a ping and to catch up. `ANSWER_PAUSE` is the pause between two pings.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(2);
const ANSWER_PAUSE: Duration = Duration::from_millis(50);
/// If an attempt to hand over leadership takes longer than this, the next attempt begins.
pub(super) const TRANSFER_TRY: Duration = Duration::from_millis(500);
const REFUSING_TIMEOUT: Duration = Duration::from_secs(2);

/// For each peer that does not answer, records since when it has been silent, and whether this has been logged.
#[derive(Default)]
struct Silent(Mutex<BTreeMap<PeerId, (Instant, bool)>>);

impl Silent {
    /// Logs once that a peer does not answer.
    fn failed(&self, peer: PeerId, error: &CallError) {
        let mut silent = self.0.lock();
        let (since, logged) = silent.entry(peer).or_insert((Instant::now(), false));
        if !*logged && since.elapsed() >= ALIVE_WITHIN {
            *logged = true;
            warn!(%peer, %error, "a peer does not answer");
        }
    }

    /// Logs once that a peer answers again.
    fn answered(&self, peer: PeerId) {
        if let Some((_, true)) = self.0.lock().remove(&peer) {
            info!(%peer, "a peer answers again");
        }
    }
}

/// The reason that is reported if openraft's core has panicked. It panics, for example, if a leader lacks entries that were
/// committed on this peer.
const CORE_PANICKED: &str = "its core panicked, see the log. If another peer's disk was replaced by an older copy before this, this peer may be the \
only one with entries that the others have lost: keep its data directory";

impl RaftEngine {
    /// Keeps [`Leadership`] up to date, and reports if openraft has stopped by itself.
    pub(super) async fn follow_raft(self: Arc<Self>) {
        let metrics = self.raft.metrics();
        // On a leader, `metrics` changes with every entry, while `server` changes only when the leadership changes.
        let mut server = self.raft.server_metrics();
        let mut raft = Leadership::default();
        let mut since = Instant::now();
        loop {
            let (now, running) = {
                let metrics = metrics.borrow_watched();
                let now = Leadership {
                    local: self.local,
                    leader: metrics.current_leader.map(PeerId),
                    term: metrics.current_term,
                };
                (now, metrics.running_state.clone())
            };
            if now != raft {
                (raft, since) = (now, Instant::now());
            }
            let shown = if since.elapsed() > ALIVE_WITHIN && self.is_cut_off(now) {
                Leadership { leader: None, ..now }
            } else {
                now
            };
            let changed = self.leadership.send_if_modified(|known| {
                let changed = *known != shown;
                *known = shown;
                changed
            });
            if changed {
                info!(term = shown.term, leader = shown.leader.map(|leader| leader.0), "leadership changed");
            }
            if let Err(error) = running
                && !self.stop.is_cancelled()
            {
                self.fatal.report(format!("Raft has stopped: {error}"));
                return;
            }
            tokio::select! {
                biased;
                changed = server.changed() => if changed.is_err() {
                    if !self.stop.is_cancelled() {
                        // If the core has panicked, the reason is lost.
                        let why = metrics.borrow_watched().running_state.clone().err();
                        let why = why.map_or_else(|| CORE_PANICKED.to_string(), |why| why.to_string());
                        self.fatal.report(format!("Raft has stopped: {why}"));
                    }
                    return;
                },
                () = wakeups::next(PING_INTERVAL) => {}
            }
        }
    }

    /// Whether this peer can't reach the leader or, if it is the leader, can't reach a majority. openraft keeps reporting the old leader
    /// until a new one is elected, but callers that wait for decisions should not rely on that leader.
    fn is_cut_off(&self, now: Leadership) -> bool {
        let Some(leader) = now.leader else { return false };
        let metrics = self.raft.metrics();
        let voters: Vec<u64> = metrics.borrow_watched().membership_config.membership().voter_ids().collect();
        let statuses = self.statuses.lock();
        let answers = |peer: PeerId| statuses.get(&peer).is_some_and(Status::is_alive);
        if leader != self.local {
            return !answers(leader);
        }
        let alive = voters.iter().filter(|voter| **voter == self.local.0 || answers(PeerId(**voter))).count();
        alive <= voters.len() / 2
    }

    /// Whether a peer has answered recently and is still connected. A closed connection is noticed at once.
    pub(super) fn is_reached(&self, peer: PeerId) -> bool {
        let is_alive = self.statuses.lock().get(&peer).is_some_and(Status::is_alive);
        is_alive && self.link(peer, Lane::Control).is_some_and(|link| link.is_up())
    }

    /// Whether this peer reaches a majority of the voters.
    pub(super) fn reaches_majority(&self) -> bool {
        let metrics = self.raft.metrics();
        let voters: Vec<u64> = metrics.borrow_watched().membership_config.membership().voter_ids().collect();
        let reached =
            voters.iter().filter(|id| **id == self.local.0 || self.is_reached(PeerId(**id))).count();
        reached > voters.len() / 2
    }

    /// Asks all members for their status. This also keeps the connections open that an election will need.
    pub(super) async fn ping_members(self: Arc<Self>) {
        let silent = Arc::new(Silent::default());
        loop {
            let metrics = self.metrics();
            let membership = metrics.membership_config.membership();
            silent.0.lock().retain(|peer, _| membership.get_node(&peer.0).is_some());
            self.statuses.lock().retain(|peer, _| membership.get_node(&peer.0).is_some());
            self.links.retain(|peer| {
                membership.get_node(&peer.0).is_some()
                    || self.seeds.contains_key(&peer)
                    || self.replica.read(|state| state.peer(peer).is_some())
            });
            for (id, node) in membership.nodes().filter(|(id, _)| **id != self.local.0) {
                let peer = PeerId(*id);
                let link = self.links.get(peer, &node.addr, Lane::Control);
                let this = Arc::clone(&self);
                let silent = Arc::clone(&silent);
                self.spawn(async move {
                    let deadline = Instant::now() + PING_INTERVAL * 2;
                    match link.call(GROUP, &Ping {}, deadline).await {
                        Ok(pong) => {
                            this.statuses.lock().insert(peer, Status { pong, heard: Instant::now() });
                            silent.answered(peer);
                        }
                        Err(error) => silent.failed(peer, &error),
                    }
                });
            }
            wakeups::next(PING_INTERVAL).await;
        }
    }

    /// Hands over leadership while this peer refuses writes.
    pub(super) async fn hand_over_when_refusing(self: Arc<Self>) {
        let mut space = self.space.clone();
        loop {
            if space.wait_for(|space| *space != Space::Ok).await.is_err() {
                return;
            }
            if self.leadership.borrow().is_local() {
                match self.best_successor() {
                    Some(to) => {
                        warn!(%to, "this peer refuses writes, handing over leadership");
                        if let Err(error) = self.transfer_here(to, Instant::now() + REFUSING_TIMEOUT).await {
                            info!(%error, "could not hand over leadership");
                        }
                    }
                    None => warn!("this peer refuses writes, and no other peer can lead"),
                }
            }
            tokio::time::sleep(PING_INTERVAL).await;
        }
    }

    /// Hands over leadership if most other voters receive this peer's heartbeats but can't connect to it. Because of the heartbeats they
    /// would never start an election, yet they can neither write nor get work.
    pub(super) async fn hand_over_when_unreachable(self: Arc<Self>) {
        let mut reached = Instant::now();
        loop {
            wakeups::next(PING_INTERVAL).await;
            if !self.is_unreachable_leader() {
                reached = Instant::now();
            } else if reached.elapsed() > ALIVE_WITHIN
                && let Some(to) = self.best_successor()
            {
                warn!(%to, "most voters can't connect to this peer, handing over leadership: check its firewall and address");
                if let Err(error) = self.transfer_here(to, Instant::now() + REFUSING_TIMEOUT).await {
                    info!(%error, "could not hand over leadership");
                }
                reached = Instant::now();
            }
        }
    }

    fn is_unreachable_leader(&self) -> bool {
        let leadership = *self.leadership.borrow();
        if !leadership.is_local() {
            return false;
        }
        let metrics = self.raft.metrics();
        let voters: Vec<u64> = metrics.borrow_watched().membership_config.membership().voter_ids().collect();
        let statuses = self.statuses.lock();
        let alive: Vec<&Status> = voters
            .iter()
            .filter_map(|voter| statuses.get(&PeerId(*voter)))
            .filter(|status| status.is_alive())
            .collect();
        // A follower of this term reports no leader if the leader does not answer it; see `is_cut_off`.
        let cut_off = alive
            .iter()
            .filter(|status| status.pong.term == leadership.term && status.pong.leader.is_none())
            .count();
        // The other live voters must also be a majority without this peer, or the next leader could not be elected.
        cut_off * 2 > alive.len() && alive.len() * 2 > voters.len()
    }

    /// Returns the leader that other peers report. This is needed if the leader can't reach this peer, for example because this peer has a
    /// new address.
    pub(super) fn leader_hint(&self) -> Option<PeerId> {
        let statuses = self.statuses.lock();
        let known = statuses.values().filter(|status| status.is_alive() && status.pong.leader.is_some());
        let newest = known.max_by_key(|status| status.pong.term)?;
        newest.pong.leader.filter(|leader| *leader != self.local)
    }

    /// Selects the voter with the longest log among the other voters that answer and accept writes.
    pub(super) fn best_successor(&self) -> Option<PeerId> {
        let voters: Vec<u64> = self.metrics().membership_config.membership().voter_ids().collect();
        let statuses = self.statuses();
        statuses
            .iter()
            .filter(|(peer, status)| {
                voters.contains(&peer.0) && self.is_reached(**peer) && status.pong.refuses.is_none()
            })
            .max_by_key(|(_, status)| status.pong.last_log)
            .map(|(peer, _)| *peer)
    }

    /// Hands leadership to `to` on request of another peer. Fails if this peer does not lead.
    pub(super) async fn transfer_as_leader(&self, to: PeerId, deadline: Instant) -> Result<(), EngineError> {
        if !self.leadership.borrow().is_local() {
            return Err(EngineError::Unavailable("the peer that was asked does not lead".to_string()));
        }
        self.transfer_here(to, deadline).await
    }

    /// Asks `leader`, which may be this peer, to hand leadership to `to`.
    pub(super) async fn transfer_from(
        &self,
        leader: PeerId,
        to: PeerId,
        deadline: Instant,
    ) -> Result<(), EngineError> {
        if leader == to {
            return Ok(());
        }
        if leader == self.local {
            return self.transfer_here(to, deadline).await;
        }
        let Some(link) = self.link(leader, Lane::Control) else {
            return Err(EngineError::Unavailable(format!("the address of peer {leader} is not known")));
        };
        link.call(GROUP, &HandOver { to: to.0 }, deadline).await.map_err(|error| match error {
            CallError::Failed(failure) if failure.code == FailureCode::Refused => {
                EngineError::Refused(failure.message)
            }
            CallError::Failed(failure) if failure.code == FailureCode::Unavailable => {
                EngineError::Unavailable(failure.message)
            }
            error if error.is_unsent() => EngineError::Unavailable(error.to_string()),
            error => EngineError::Unknown(error.to_string()),
        })
    }

    /// Notes that the leader of `term` gives up leadership on purpose.
    pub(super) fn note_handover(&self, term: u64) {
        self.handed_over_term.fetch_max(term, Ordering::Relaxed);
    }

    /// Hands leadership to `to`. This peer must be the leader.
    pub(super) async fn transfer_here(&self, to: PeerId, deadline: Instant) -> Result<(), EngineError> {
        if !self.metrics().membership_config.membership().voter_ids().any(|voter| voter == to.0) {
            return Err(EngineError::Refused(format!("peer {to} is not a voter, so it can't lead")));
        }
        // The last status of `to` may be from before it restarted, so it is asked again.
        let Some(link) = self.link(to, Lane::Control) else {
            return Err(EngineError::Refused(format!("the address of peer {to} is not known")));
        };
        let until = deadline.min(Instant::now() + ANSWER_TIMEOUT);
        let applied = self.replica.applied();
        loop {
            let answer = link.call(GROUP, &Ping {}, until).await;
            let may_wait = Instant::now() + ANSWER_PAUSE * 2 < until;
            match answer {
                Ok(Pong { refuses: Some(reason), .. }) => {
                    return Err(EngineError::Refused(format!("peer {to} refuses writes: {reason}")));
                }
                // Waits until `to` has caught up. If it lacked entries, another peer would be elected.
                Ok(Pong { last_log, .. }) if last_log < applied && may_wait => {
                    tokio::time::sleep(ANSWER_PAUSE).await
                }
                Ok(_) => break,
                // Tries again, because `to` may have just restarted, and this peer may not have reconnected yet.
                Err(_) if may_wait => tokio::time::sleep(ANSWER_PAUSE).await,
                Err(error) => {
                    let why = format!("peer {to} does not answer, so it can't lead: {error}");
                    return Err(EngineError::Refused(why));
                }
            }
        }
        let mut leadership = self.leadership.subscribe();
        while Instant::now() < deadline && self.reaches_majority() {
            let term = leadership.borrow().term;
            self.note_handover(term);
            self.raft
                .trigger()
                .transfer_leader(to.0)
                .await
                .map_err(|error| EngineError::Unavailable(error.to_string()))?;
            let until = deadline.min(Instant::now() + TRANSFER_TRY);
            // If `to` is too slow, openraft starts an election, which this peer may win. Then try again.
            let moved = leadership
                .wait_for(|now| now.leader.is_some_and(|leader| leader != self.local || now.term > term));
            let moved = tokio::time::timeout_at(until, moved).await;
            if let Some(leader) = moved.ok().and_then(|known| known.ok().and_then(|now| now.leader))
                && leader != self.local
            {
                return if leader == to {
                    Ok(())
                } else {
                    Err(EngineError::Unavailable("another peer was elected in the meantime".to_string()))
                };
            }
        }
        Err(EngineError::Unavailable(format!("peer {to} did not take over in time")))
    }
}
