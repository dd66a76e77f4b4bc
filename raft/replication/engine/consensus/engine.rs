//! The data that all loops and services of one peer of the Raft group share.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::AtomicU64;
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use futures::future::BoxFuture;
use openraft::RaftMetrics;
use openraft::async_runtime::WatchReceiver;
use parking_lot::Mutex;
use tokio::runtime::Handle;
use tokio::sync::{Semaphore, mpsc, oneshot, watch};
use tokio::time::Instant;
use tokio_util::sync::CancellationToken;
use tokio_util::task::TaskTracker;
use tracing::debug;

use super::commit_notices::Forwarded;
use super::machine::Applier;
use super::machine::compare::Comparison;
use super::transfer::Snapshots;
use super::types::TypeConfig;
use super::wire::Proposed;
use crate::engine::network::client::{CallError, Lane, Link};
use crate::engine::network::links::Links;
use crate::engine::network::message::Pong;
use crate::engine::store::{Fatal, Space};
use rscaler_command::payload::Payload;
use rscaler_handle::shared_state::SharedState;
use rscaler_handle::{Answerer, EngineError, Leadership};
use rscaler_model::PeerId;

pub(super) type Raft = openraft::Raft<TypeConfig, Applier>;
pub(super) type Metrics = RaftMetrics<TypeConfig>;

/// A peer that has not answered for this long counts as down.
pub(super) const ALIVE_WITHIN: Duration = Duration::from_millis(2500);

/// One peer of the Raft group.
pub struct RaftEngine {
    pub(super) local: PeerId,
    pub(super) raft: Raft,
    pub(super) replica: Arc<SharedState>,
    pub(super) snapshots: Arc<Snapshots>,
    pub(super) comparison: Arc<Comparison>,
    pub(super) links: Arc<Links>,
    pub(super) leadership: watch::Sender<Leadership>,
    /// See [`rscaler_handle::Engine::handed_over_term`].
    pub(super) handed_over_term: AtomicU64,
    pub(super) statuses: Mutex<BTreeMap<PeerId, Status>>,
    pub(super) seeds: BTreeMap<PeerId, String>,
    pub(super) addresses: Mutex<Addresses>,
    /// Answers the questions of other peers that this crate only transports and does not interpret.
    pub(super) answerer: OnceLock<Arc<dyn Answerer>>,
    /// Proposals that wait at the leader for the next write to the log. Each write holds the lock until Raft has taken its
    /// entries, which keeps the proposals in order.
    pub(super) unhurried: Arc<tokio::sync::Mutex<Unhurried>>,
    pub(super) last_forwarded: Forwarded,
    pub(super) forward: mpsc::Sender<Forward>,
    pub(super) reads: mpsc::Sender<ReadRequest>,
    pub(super) room: Semaphore,
    pub(super) space: watch::Receiver<Space>,
    pub(super) fatal: Fatal,
    pub(super) stop: CancellationToken,
    pub(super) loops: TaskTracker,
}

/// Proposals that wait for the next write, each with the channel for its result.
pub(super) type Unhurried = Vec<(Payload, oneshot::Sender<Proposed>)>;

/// Addresses of peers that are known besides those in the replicated state.
#[derive(Default)]
pub(super) struct Addresses {
    pub(super) own: Option<String>,
    /// The addresses that the operator has given. Any peer may be at any of them.
    pub(super) given: BTreeSet<String>,
    /// The addresses that peers have announced for themselves.
    pub(super) announced: BTreeMap<PeerId, String>,
}

/// The latest status report of another peer.
#[derive(Clone)]
pub(super) struct Status {
    pub(super) pong: Pong,
    pub(super) heard: Instant,
}

impl Status {
    pub(super) fn is_alive(&self) -> bool {
        self.heard.elapsed() < ALIVE_WITHIN
    }
}

/// One proposal for another peer to commit.
pub(super) struct Forward {
    /// The leader to which the proposal is sent.
    pub(super) leader: PeerId,
    pub(super) payload: Payload,
    /// When the caller stops waiting.
    pub(super) deadline: Instant,
    pub(super) answer: oneshot::Sender<Result<Proposed, CallError>>,
}

/// A caller that waits for a linearizable read.
pub(super) struct ReadRequest {
    pub(super) deadline: Instant,
    pub(super) answer: oneshot::Sender<Result<u64, EngineError>>,
}

impl RaftEngine {
    /// The members of the Raft group, as this peer knows them.
    pub fn member_ids(&self) -> BTreeSet<PeerId> {
        let metrics = self.raft.metrics();
        let metrics = metrics.borrow_watched();
        metrics.membership_config.membership().nodes().map(|(id, _)| PeerId(*id)).collect()
    }

    /// Whether this peer is the only one with data: either there is no other peer, or each other peer reports that it has applied nothing
    /// yet.
    pub(crate) fn is_alone(&self) -> bool {
        let mut others = self.member_ids();
        let statuses = self.statuses();
        others.remove(&self.local)
            && others.iter().all(|peer| {
                statuses.get(peer).is_some_and(|status| status.is_alive() && status.pong.applied == 0)
            })
    }

    /// Asks Raft to create a snapshot. Raft may postpone it.
    pub async fn trigger_snapshot(&self) {
        if let Err(error) = self.raft.trigger().snapshot().await {
            debug!(%error, "no snapshot: Raft is stopping");
        }
    }

    /// Asks Raft to purge the log up to the entry `upto`. Only entries that are in the last snapshot are purged.
    pub async fn purge_log(&self, upto: u64) {
        if let Err(error) = self.raft.trigger().purge_log(upto).await {
            debug!(%error, "the log is not purged: Raft is stopping");
        }
    }

    pub(super) fn spawn(&self, future: impl Future<Output = ()> + Send + 'static) {
        self.spawn_boxed(Box::pin(future));
    }

    /// This function is not generic, so that tokio's code for a task is compiled once and not for each loop.
    fn spawn_boxed(&self, future: BoxFuture<'static, ()>) {
        let stop = self.stop.clone();
        self.loops.spawn_on(
            async move {
                tokio::select! {
                    biased;
                    () = stop.cancelled() => {}
                    () = future => {}
                }
            },
            &Handle::current(),
        );
    }

    pub(super) fn metrics(&self) -> Metrics {
        self.raft.metrics().borrow_watched().clone()
    }

    /// The latest status reports of the other peers.
    pub(super) fn statuses(&self) -> BTreeMap<PeerId, Status> {
        self.statuses.lock().clone()
    }

    /// The reason why this peer refuses writes, if it does.
    pub(super) fn refuses(&self) -> Option<String> {
        match *self.space.borrow() {
            Space::Ok => None,
            Space::Low { free_bytes, needed_bytes } => Some(format!(
                "the disk of peer {} is nearly full: {} MiB are free, and {} MiB are needed",
                self.local,
                free_bytes >> 20,
                needed_bytes >> 20
            )),
        }
    }

    /// The reason why a member refuses writes, as it reported itself.
    pub(super) fn refusal_of(&self, peer: PeerId) -> Option<String> {
        if peer == self.local {
            return self.refuses();
        }
        let statuses = self.statuses.lock();
        statuses.get(&peer).filter(|status| status.is_alive()).and_then(|status| status.pong.refuses.clone())
    }

    /// Returns the reason if this peer, as the leader, must not commit anything. That is the case if its own disk is nearly full, or if no
    /// majority of the voters has enough space. Followers with nearly full disks keep accepting entries until they have to stop, so the
    /// leader refuses writes before a majority has stopped.
    pub(super) fn refuses_to_commit(&self) -> Option<String> {
        if let Some(own) = self.refuses() {
            return Some(own);
        }
        if self.statuses.lock().values().all(|status| status.pong.refuses.is_none()) {
            return None;
        }
        let metrics = self.metrics();
        let voters: Vec<PeerId> = metrics.membership_config.membership().voter_ids().map(PeerId).collect();
        let refusals: Vec<String> = voters.iter().filter_map(|voter| self.refusal_of(*voter)).collect();
        (voters.len() - refusals.len() <= voters.len() / 2).then(|| refusals.join("; "))
    }

    pub(super) fn pong(&self) -> Pong {
        let metrics = self.raft.metrics();
        let metrics = metrics.borrow_watched();
        Pong {
            term: metrics.current_term,
            leader: self.leadership.borrow().leader,
            last_log: metrics.last_log_index.unwrap_or(0),
            applied: self.replica.applied(),
            refuses: self.refuses(),
        }
    }

    /// The connection to another peer. `None` if its address is not known.
    pub(super) fn link(&self, peer: PeerId, lane: Lane) -> Option<Link> {
        // Falls back to the announced address. No other address is known for a leader that joined after the last entry in this peer's log.
        let addr = self.recorded_address(peer).or_else(|| self.announced_address(peer))?;
        Some(self.links.get(peer, &addr, lane))
    }

    /// Looks up the address of a peer in Raft's membership, in the state, or in the list that this peer received when it joined.
    pub(super) fn recorded_address(&self, peer: PeerId) -> Option<String> {
        let member =
            self.raft.metrics().borrow_watched().membership_config.membership().get_node(&peer.0).cloned();
        member
            .map(|member| member.addr)
            .or_else(|| self.replica.read(|state| state.peer(peer).map(|peer| peer.peer_addr.clone())))
            .or_else(|| self.seeds.get(&peer).cloned())
    }

    /// Confirms that this peer still leads. Returns the index up to which the state must be applied for a linearizable
    /// read.
    pub(super) async fn read_index_here(&self) -> Option<u64> {
        let confirmed = self.raft.get_read_log_id(openraft::ReadPolicy::ReadIndex).await;
        match confirmed {
            Ok((read, _)) => Some(read.index()),
            Err(error) => {
                debug!(%error, "leadership is not confirmed");
                None
            }
        }
    }
}
