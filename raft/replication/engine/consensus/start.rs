//! Starts and stops a peer of the Raft group, with its loops.
//!
//! openraft, the connections of peers and these loops run on a separate runtime ([`super::runtime`]), so that nothing
//! else in the process can delay a heartbeat.

use std::collections::BTreeMap;
use std::sync::atomic::AtomicU64;
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use parking_lot::Mutex;
use tokio::sync::{Semaphore, mpsc, watch};
use tokio::time::Instant;
use tokio_util::sync::CancellationToken;
use tokio_util::task::TaskTracker;
use tracing::{info, warn};

use super::commit_notices::Forwarded;
use super::engine::{Metrics, Raft, RaftEngine};
use super::integrity::repair;
use super::interface::IN_FLIGHT_KIB_MAX;
use super::log::LogStore;
use super::machine::Applier;
use super::network::NetworkFactory;
use super::timers::Timers;
use super::transfer::Snapshots;
use super::types::PeerAddress;
use super::{addresses, forward, membership, reads};
use crate::engine::network::links::Links;
use crate::engine::store::{Fatal, Space};
use rscaler_handle::Leadership;
use rscaler_handle::shared_state::SharedState;
use rscaler_model::PeerId;

/// How long a stopping peer tries to hand over leadership. A voter that is running takes over at once.
const HANDOVER_MAX: Duration = Duration::from_secs(2);
/// How long a recovered peer may take to apply its log.
const RECOVERY_MAX: Duration = Duration::from_secs(3600);

/// The components from which a peer of the Raft group is started.
pub struct RaftParts {
    /// The number of this peer.
    pub local: PeerId,
    /// The timing of heartbeats and elections.
    pub timers: Timers,
    /// How many entries before the last snapshot stay in the log.
    pub log_entries_kept: u64,
    /// The log and the vote.
    pub log: LogStore,
    /// Applies committed entries to the state.
    pub machine: Applier,
    /// Sends and receives snapshots.
    pub snapshots: Arc<Snapshots>,
    /// The replicated state to which the machine applies entries.
    pub replica: Arc<SharedState>,
    /// The connections to other peers.
    pub links: Arc<Links>,
    /// Whether there is enough disk space. Without it, this peer refuses writes.
    pub space: watch::Receiver<Space>,
    /// Collects failures that must stop the peer.
    pub fatal: Fatal,
    /// The addresses of the other peers when this one joined or last stopped. Used until it knows the membership.
    pub seeds: BTreeMap<PeerId, String>,
}

/// Why Raft could not start.
#[derive(Debug, thiserror::Error)]
pub enum Error {
    /// The timers contradict each other.
    #[error("the timers of Raft contradict each other")]
    Timers(#[from] openraft::ConfigError),
    /// The storage failed while Raft started. Holds the text of the error.
    #[error("Raft could not start: {0}")]
    Fatal(String),
    /// The control plane could not be created.
    #[error("the control plane could not be created: {0}")]
    Initialize(String),
}

impl RaftEngine {
    /// Starts the peer on the current runtime.
    ///
    /// # Errors
    /// [`Error`].
    pub async fn start(parts: impl Into<RaftParts>) -> Result<Arc<RaftEngine>, Error> {
        Self::start_with(parts.into()).await
    }

    async fn start_with(parts: RaftParts) -> Result<Arc<RaftEngine>, Error> {
        let config = Arc::new(parts.timers.raft_config(parts.log_entries_kept)?);
        let last_forwarded = Forwarded::default();
        let factory = NetworkFactory {
            forwarded: last_forwarded.clone(),
            local: parts.local.0,
            links: Arc::clone(&parts.links),
            snapshots: Arc::clone(&parts.snapshots),
        };
        let comparison = Arc::clone(parts.machine.comparison());
        let raft = Raft::new(parts.local.0, config, factory, parts.log, parts.machine)
            .await
            .map_err(|error| Error::Fatal(error.to_string()))?;
        let (forward, forwarded) = mpsc::channel(forward::QUEUE_MAX);
        let (reads, read_requests) = mpsc::channel(reads::QUEUE_MAX);
        let consensus = Arc::new(RaftEngine {
            local: parts.local,
            raft,
            replica: parts.replica,
            snapshots: parts.snapshots,
            comparison,
            links: parts.links,
            leadership: watch::Sender::new(Leadership { local: parts.local, leader: None, term: 0 }),
            handed_over_term: AtomicU64::new(0),
            statuses: Mutex::default(),
            seeds: parts.seeds,
            addresses: Mutex::default(),
            answerer: OnceLock::new(),
            unhurried: Arc::default(),
            last_forwarded,
            forward,
            reads,
            room: Semaphore::new(IN_FLIGHT_KIB_MAX),
            space: parts.space,
            fatal: parts.fatal,
            stop: CancellationToken::new(),
            loops: TaskTracker::new(),
        });
        consensus.spawn(Arc::clone(&consensus).follow_raft());
        consensus.spawn(Arc::clone(&consensus).ping_members());
        consensus.spawn(Arc::clone(&consensus).hand_over_when_refusing());
        consensus.spawn(Arc::clone(&consensus).hand_over_when_unreachable());
        consensus.spawn(addresses::run(Arc::clone(&consensus)));
        consensus.spawn(forward::run(Arc::clone(&consensus), forwarded));
        consensus.spawn(reads::run(Arc::clone(&consensus), read_requests));
        consensus.spawn(membership::run(Arc::clone(&consensus)));
        consensus.spawn(repair::run(Arc::clone(&consensus)));
        Ok(consensus)
    }

    /// Creates a Raft group with this peer only. Does nothing if there already is one.
    ///
    /// # Errors
    /// [`Error::Initialize`].
    pub async fn initialize(&self, addr: &str) -> Result<(), Error> {
        if self.raft.is_initialized().await.map_err(|error| Error::Initialize(error.to_string()))? {
            return Ok(());
        }
        let members = BTreeMap::from([(self.local.0, PeerAddress { addr: addr.to_string() })]);
        self.raft.initialize(members).await.map_err(|error| Error::Initialize(error.to_string()))
    }

    /// After a recovery, Raft's membership contains only this peer while the state still lists other peers. In that case this function
    /// waits until the whole log is applied. Before that, the last entries are not committed, and a leader among the other peers could
    /// replace them.
    pub(crate) async fn finish_recovery(&self) -> Result<(), Error> {
        let local = self.local.0;
        let is_only_member = self.raft.with_raft_state(move |raft| {
            raft.membership_state.effective().nodes().map(|(id, _)| *id).eq([local])
        });
        let is_only_member = is_only_member.await.map_err(|error| Error::Fatal(error.to_string()))?;
        if !is_only_member || self.replica.read(|state| state.peers().all(|(peer, _)| peer == self.local)) {
            return Ok(());
        }
        let wait = self.raft.wait(Some(RECOVERY_MAX));
        let applied =
            wait.metrics(|metrics| leads_with_log_applied(metrics, local), "the log is applied").await;
        applied.map(drop).map_err(|error| Error::Fatal(error.to_string()))
    }

    /// Stops the peer. If possible, it hands over leadership first.
    pub async fn shutdown(&self, grace: Duration) {
        if self.leadership.borrow().is_local()
            && let Some(to) = self.best_successor()
            && let Err(error) = self.transfer_here(to, Instant::now() + grace.min(HANDOVER_MAX)).await
        {
            info!(%error, "leadership was not handed over before stopping");
        }
        self.stop.cancel();
        self.loops.close();
        self.loops.wait().await;
        if let Err(error) = self.raft.try_shutdown().await {
            warn!(%error, "Raft did not stop in order");
        }
    }
}

fn leads_with_log_applied(metrics: &Metrics, peer: u64) -> bool {
    metrics.current_leader == Some(peer)
        && metrics.last_applied.map(|entry| entry.index) == metrics.last_log_index
}
