//! How the rest of a peer uses the control plane: propose commands, read the state, wait for changes.

pub mod aside;
mod engine;
pub mod in_memory;
pub mod shared_state;

use std::sync::Arc;
use std::time::{Duration, SystemTime};

use futures::future::BoxFuture;
use tokio::sync::{broadcast, watch};
use tokio::time::Instant;

pub(crate) use self::engine::why_needed;
pub use self::engine::{Answerer, Engine, Leadership, Member};
use crate::shared_state::{Committed, SharedState};
use rscaler_command::payload::Payload;
use rscaler_command::{Command, Outcome, Proposal, Reply};
pub use rscaler_command::{EngineError, SubmitError};
use rscaler_model::secrets::{Keyring, SharedKeyring};
use rscaler_model::{Origin, PeerId, RequestId, Timestamp};
use rscaler_series::BlockSource;
use rscaler_state::State;
use rscaler_state::limits;

/// How long a proposal is retried while no leader can be found, before the caller gets an error.
pub const TIMEOUT: Duration = Duration::from_secs(10);
/// The time of this machine's clock, for commands that are proposed. Code that applies entries uses the replicated
/// clock instead.
#[expect(clippy::disallowed_methods, reason = "proposers report the time to the control plane")]
pub fn wall_clock() -> Timestamp {
    let since = SystemTime::now().duration_since(SystemTime::UNIX_EPOCH).unwrap_or_default();
    Timestamp(i64::try_from(since.as_millis()).unwrap_or(i64::MAX))
}

/// Access to the local peer. Cheap to clone.
#[derive(Clone)]
pub struct Handle {
    replica: Arc<SharedState>,
    engine: Arc<dyn Engine>,
    blocks: Arc<dyn BlockSource>,
    keyring: Arc<SharedKeyring>,
}

impl Handle {
    /// Makes a handle from the parts of a peer.
    pub fn new(
        replica: Arc<SharedState>,
        engine: Arc<dyn Engine>,
        blocks: Arc<dyn BlockSource>,
        keyring: Arc<SharedKeyring>,
    ) -> Handle {
        Handle { replica, engine, blocks, keyring }
    }

    /// Commits a command and returns its reply. The command is applied only once, even if it has to be proposed several
    /// times.
    ///
    /// # Errors
    /// [`SubmitError`].
    pub async fn submit(&self, origin: impl Into<Origin>, command: Command) -> Result<Reply, SubmitError> {
        self.submit_once(RequestId::passing(rand::random()), origin, command).await
    }

    /// Commits a command under a request id. If the command is submitted again with the same id, it returns the first
    /// outcome.
    ///
    /// # Errors
    /// [`SubmitError`].
    pub async fn submit_once(
        &self,
        request: RequestId,
        origin: impl Into<Origin>,
        command: Command,
    ) -> Result<Reply, SubmitError> {
        self.submit_within(TIMEOUT, Some(request), origin, command).await
    }

    /// Commits a command and retries for up to `timeout`. Without a `request` id, applying the command twice must do no
    /// harm, because it is proposed again if the result of a try is not known.
    ///
    /// # Errors
    /// [`SubmitError`].
    pub async fn submit_within(
        &self,
        timeout: Duration,
        request: Option<RequestId>,
        origin: impl Into<Origin>,
        command: Command,
    ) -> Result<Reply, SubmitError> {
        let deadline = Instant::now() + timeout;
        let proposal = Proposal { request, origin: origin.into(), command };
        self.commit(proposal, &|payload| self.engine.propose(payload, deadline)).await
    }

    /// Like [`Handle::submit_within`] without a request id, for periodic commands. The command may wait for a tick of the
    /// clock, so that all of them share one write to the log.
    ///
    /// # Errors
    /// [`SubmitError`].
    pub async fn submit_unhurried(
        &self,
        timeout: Duration,
        origin: impl Into<Origin>,
        command: Command,
    ) -> Result<Reply, SubmitError> {
        let deadline = Instant::now() + timeout;
        let proposal = Proposal { request: None, origin: origin.into(), command };
        self.commit(proposal, &|payload| self.engine.propose_unhurried(payload, deadline)).await
    }

    /// Encodes a proposal, with its samples packed, and passes it to `propose`.
    fn commit<'a, 'engine: 'a>(
        &'a self,
        mut proposal: Proposal,
        propose: &'a (dyn Fn(Payload) -> BoxFuture<'engine, Result<Outcome, EngineError>> + Sync),
    ) -> BoxFuture<'a, Result<Reply, SubmitError>> {
        Box::pin(async move {
            limits::check(&proposal.command)?;
            if proposal.command.is_worth_packing() {
                proposal.command = proposal.command.packed();
            }
            Ok(propose(encode(proposal)?).await??)
        })
    }

    /// Reads the state of this peer, which may lag behind the leader. No command is applied while `read_state` runs, so it should
    /// only copy what is needed.
    pub fn read<T>(&self, read_state: impl FnOnce(&State) -> T) -> T {
        self.replica.read(read_state)
    }

    /// Waits until [`Handle::read`] sees everything that any peer acknowledged before this call (a linearizable read).
    /// Returns the index of the entry that it waited for.
    ///
    /// # Errors
    /// [`EngineError::Unavailable`] if no leader answers in time or this peer lags too far behind.
    pub async fn linearize(&self) -> Result<u64, EngineError> {
        let deadline = Instant::now() + TIMEOUT;
        let index = self.engine.read_index(deadline).await?;
        let timeout = deadline.saturating_duration_since(Instant::now());
        if self.replica.wait_applied(index, timeout).await {
            Ok(index)
        } else {
            Err(EngineError::Unavailable("this peer lags behind the leader".to_string()))
        }
    }

    /// The index of the last entry that this peer has applied.
    pub fn applied(&self) -> u64 {
        self.replica.applied()
    }

    /// Waits until this peer has applied the entry at `index`. Returns false if that takes longer than `timeout`.
    pub async fn wait_applied(&self, index: u64, timeout: Duration) -> bool {
        self.replica.wait_applied(index, timeout).await
    }

    /// Whether checkpoints lag behind, so that senders of bulk data should wait; see [`SharedState::is_storage_behind`].
    pub fn is_storage_behind(&self) -> bool {
        self.replica.is_storage_behind()
    }

    /// Notices of all changes from now on; see [`SharedState::subscribe`].
    pub fn subscribe(&self) -> broadcast::Receiver<Committed> {
        self.replica.subscribe()
    }

    /// Notices of changes that may give this peer other work; see [`SharedState::subscribe_to_work`].
    pub fn subscribe_to_work(&self) -> broadcast::Receiver<Committed> {
        self.replica.subscribe_to_work()
    }

    /// The present leader and term.
    pub fn leadership(&self) -> watch::Receiver<Leadership> {
        self.engine.leadership()
    }

    /// The newest term whose leader gave up leadership on purpose; see [`Engine::handed_over_term`].
    pub fn handed_over_term(&self) -> u64 {
        self.engine.handed_over_term()
    }

    /// Whether the process of another peer is known to be gone; see [`Engine::is_gone`].
    pub fn is_gone(&self, peer: PeerId) -> bool {
        self.engine.is_gone(peer)
    }

    /// The id of this peer.
    pub fn local(&self) -> PeerId {
        self.engine.leadership().borrow().local
    }

    /// The members of the Raft group, as this peer knows them, with the progress that the leader knows of each. Takes half a
    /// second at most.
    pub async fn members(&self) -> Vec<Member> {
        self.engine.members().await
    }

    /// Whether this peer is connected to a majority of the voters. A broken connection to a live peer is restored within
    /// half a second, so act on `false` only if it lasts longer.
    pub fn can_decide(&self) -> bool {
        self.engine.can_decide()
    }

    /// Why a peer can't be demoted or removed now: too few of the other voters answer. `None` if it can.
    pub async fn why_needed(&self, peer: PeerId) -> Option<String> {
        crate::why_needed(&self.members().await, peer)
    }

    /// Transfers leadership to a voter.
    ///
    /// # Errors
    /// [`EngineError`].
    pub async fn transfer_leader(&self, to: PeerId) -> Result<(), EngineError> {
        self.engine.transfer_leader(to, Instant::now() + TIMEOUT).await
    }

    /// Sends a question to the [`Answerer`] of a peer, which may be this one.
    ///
    /// # Errors
    /// [`EngineError`]; [`EngineError::Refused`] if the peer can't answer the question.
    pub async fn ask(
        &self,
        peer: PeerId,
        question: Vec<u8>,
        timeout: Duration,
    ) -> Result<Vec<u8>, EngineError> {
        self.engine.ask(peer, question, Instant::now() + timeout).await
    }

    /// Sets the handler that answers the questions of other peers. Only the first call has an effect.
    pub fn answer_with(&self, answerer: Arc<dyn Answerer>) {
        self.engine.answer_with(answerer);
    }

    /// The storage of sealed blocks of samples.
    pub fn blocks(&self) -> &Arc<dyn BlockSource> {
        &self.blocks
    }

    /// The present keyring, which seals and opens secrets. Call this for each use and don't keep the result, since the
    /// keyring may be replaced.
    pub fn keyring(&self) -> Arc<Keyring> {
        self.keyring.now()
    }
}

fn encode(proposal: Proposal) -> Result<Payload, SubmitError> {
    match Payload::encode(&proposal) {
        Ok(payload) if payload.0.len() <= limits::COMMAND_BYTES_MAX => Ok(payload),
        Ok(payload) => Err(limits::too_large(payload.0.len()).into()),
        Err(rscaler_codec::Error::TooLarge { bytes, .. }) => {
            Err(limits::too_large(usize::try_from(bytes).unwrap_or(usize::MAX)).into())
        }
        Err(error) => Err(EngineError::Refused(error.to_string()).into()),
    }
}
