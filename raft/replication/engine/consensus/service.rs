//! Answers the requests of other peers.

use std::collections::VecDeque;
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use futures::future::BoxFuture;
use futures::{FutureExt, Stream, StreamExt};
use openraft::raft::AppendEntriesRequest;
use tokio::sync::mpsc;
use tokio::time::Instant;
use tracing::{instrument, warn};

use super::convert::RaftVote;
use super::engine::{Raft, RaftEngine};
use super::transfer::{MAKE_TIMEOUT, ReceiveError, SnapshotOffer, SnapshotPart, SnapshotRequest, Snapshots};
use super::types::TypeConfig;
use super::wire::{
    Append, AskPeer, AskPreVote, AskProgress, AskRows, AskVote, HandOver, Propose, ProposeUnhurried,
    ReadIndex, TransferLeader, Vote, Voted,
};
use crate::engine::network::client::Lane;
use crate::engine::network::frame::Kind;
use crate::engine::network::message::{
    AskKeys, AskPeers, Blob, Failure, FailureCode, Join, Joined, Ping, Pong, TellAddress,
};
use crate::engine::network::server::{Incoming, Service};
use rscaler_command::payload::Payload;
use rscaler_handle::EngineError;
use rscaler_model::secrets::SecretBytes;

/// How many batches of entries are passed to openraft before the first one is answered.
const APPENDS_UNDER_WAY_MAX: usize = 64;
const HAND_OVER_TIMEOUT: Duration = Duration::from_secs(5);
const MAKE_PAUSE: Duration = Duration::from_millis(100);

/// Handles the requests that need the keyring or join tokens, such as a request to join.
pub trait Admission: Send + Sync + 'static {
    /// Proves that the control plane knows the join token with this hash; see [`Service::prove`].
    fn prove(
        self: Arc<Self>,
        token: [u8; 32],
        binding: [u8; 32],
    ) -> BoxFuture<'static, Result<[u8; 32], Failure>>;

    /// The control plane's secret keys, for another peer.
    ///
    /// # Errors
    /// The [`Failure`] to send as the answer.
    fn keyring(&self) -> Result<SecretBytes, Failure>;

    /// Decides on a request to join.
    fn admit(self: Arc<Self>, join: Join) -> BoxFuture<'static, Result<Joined, Failure>>;
}

/// Serves the requests of peers as soon as the peer port is open. Requests for Raft are served once Raft has started.
pub struct PeerService {
    snapshots: Arc<Snapshots>,
    started: OnceLock<Started>,
}

struct Started {
    consensus: Arc<RaftEngine>,
    admission: Arc<dyn Admission>,
}

impl PeerService {
    /// Creates the service. At first it serves only parts of snapshots.
    pub fn new(snapshots: Arc<Snapshots>) -> Arc<PeerService> {
        Arc::new(PeerService { snapshots, started: OnceLock::new() })
    }

    /// Serves all requests from now on. Call it once.
    pub fn start(&self, consensus: Arc<RaftEngine>, admission: Arc<dyn Admission>) {
        let _ = self.started.set(Started { consensus, admission });
    }

    fn started(&self) -> Result<&Started, Failure> {
        self.started.get().ok_or_else(still_starting)
    }

    fn consensus(&self) -> Result<&Arc<RaftEngine>, Failure> {
        self.started().map(|started| &started.consensus)
    }
}

fn still_starting() -> Failure {
    Failure::new(FailureCode::Unavailable, "this peer is still starting")
}

fn stopped(error: impl std::fmt::Display) -> Failure {
    Failure::new(FailureCode::Unavailable, format!("this peer is stopping: {error}"))
}

impl Service for PeerService {
    fn serve(self: Arc<Self>, request: Incoming) -> BoxFuture<'static, ()> {
        async move {
            match request.kind {
                Kind::Ping => self.ping(request).await,
                Kind::Vote => self.vote(request).await,
                Kind::PreVote => self.pre_vote(request).await,
                Kind::TransferLeader => self.transfer_leader(request).await,
                Kind::Propose => self.propose(request).await,
                Kind::ProposeUnhurried => self.propose_unhurried(request).await,
                Kind::ReadIndex => self.read_index(request).await,
                Kind::HandOver => self.hand_over(request).await,
                Kind::Progress => self.progress(request).await,
                Kind::Rows => self.rows(request).await,
                Kind::Ask => self.ask(request).await,
                Kind::Peers => self.peers(request).await,
                Kind::Address => self.address(request).await,
                Kind::Keys => self.keys(request).await,
                Kind::SnapshotOffer => self.snapshot_offer(request).await,
                Kind::SnapshotPart => self.snapshot_part(request).await,
                Kind::SnapshotRequest => self.snapshot_request(request).await,
                // Dropping the request answers it with a failure. The failure tells the converting peer that it can fetch a snapshot from
                // this peer.
                Kind::Conversion => {}
                // The server handles these itself.
                Kind::Hello | Kind::Failure | Kind::Append | Kind::Join | Kind::Challenge => {}
            }
        }
        .boxed()
    }

    fn serve_appends(self: Arc<Self>, requests: mpsc::Receiver<Incoming>) -> BoxFuture<'static, ()> {
        async move {
            let mut requests = requests;
            while let Some(first) = requests.recv().await {
                match self.consensus() {
                    Ok(consensus) => append_stream(consensus, first, &mut requests).await,
                    Err(failure) => first.answer::<Append>(Err(failure)).await,
                }
            }
        }
        .boxed()
    }

    fn prove(
        self: Arc<Self>,
        token: [u8; 32],
        binding: [u8; 32],
    ) -> BoxFuture<'static, Result<[u8; 32], Failure>> {
        match self.started() {
            Ok(started) => Arc::clone(&started.admission).prove(token, binding),
            Err(failure) => async move { Err(failure) }.boxed(),
        }
    }

    fn join(self: Arc<Self>, join: Join) -> BoxFuture<'static, Result<Joined, Failure>> {
        match self.started() {
            Ok(started) => Arc::clone(&started.admission).admit(join),
            Err(failure) => async move { Err(failure) }.boxed(),
        }
    }
}

/// Serves appends until one is refused. openraft then ends its stream, and the leader does the same.
async fn append_stream(consensus: &RaftEngine, first: Incoming, requests: &mut mpsc::Receiver<Incoming>) {
    let (feed, mut fed) = mpsc::channel::<AppendEntriesRequest<TypeConfig>>(APPENDS_UNDER_WAY_MAX);
    let input = futures::stream::poll_fn(move |context| fed.poll_recv(context));
    let mut results = raft_results(&consensus.raft, input);
    let mut under_way: VecDeque<Incoming> = VecDeque::new();
    let mut next = Some(first);
    loop {
        if let Some(mut request) = next.take() {
            match request.read::<Append>().and_then(|append| append.into_raft().map_err(Failure::from)) {
                Ok(append) => {
                    // The channel is never full, because at most as many requests are in progress as it can hold.
                    if feed.send(append).await.is_err() {
                        return request.answer::<Append>(Err(stopped("appends end"))).await;
                    }
                    under_way.push_back(request);
                }
                Err(failure) => request.answer::<Append>(Err(failure)).await,
            }
        }
        tokio::select! {
            biased;
            result = results.next(), if !under_way.is_empty() => {
                let Some(request) = under_way.pop_front() else { continue };
                match result {
                    Some(Ok(result)) => {
                        let ended = result.is_err();
                        request.answer::<Append>(Ok(result.into())).await;
                        if ended {
                            break;
                        }
                    }
                    Some(Err(error)) => {
                        request.answer::<Append>(Err(stopped(error))).await;
                        break;
                    }
                    None => {
                        request.answer::<Append>(Err(stopped("appends end"))).await;
                        break;
                    }
                }
            }
            request = requests.recv(), if under_way.len() < APPENDS_UNDER_WAY_MAX => match request {
                Some(request) => next = Some(request),
                None => return,
            },
        }
    }
    for request in under_way {
        let failure = Failure::new(FailureCode::Unavailable, "an earlier batch of entries was refused");
        request.answer::<Append>(Err(failure)).await;
    }
}

type AppendResult = openraft::raft::AppendResult<TypeConfig>;

fn raft_results(
    raft: &Raft,
    input: impl Stream<Item = AppendEntriesRequest<TypeConfig>> + Send + 'static,
) -> futures::stream::BoxStream<'static, Result<AppendResult, openraft::errors::Fatal<TypeConfig>>> {
    raft.stream_append(input).boxed()
}

impl PeerService {
    async fn ping(&self, request: Incoming) {
        // Answer even before Raft has started, to show that the connection works.
        let pong = self.consensus().map_or_else(|_| Pong::default(), |consensus| consensus.pong());
        request.answer::<Ping>(Ok(pong)).await;
    }

    async fn vote(&self, mut request: Incoming) {
        let answer = async {
            let ask: AskVote = request.read()?;
            let consensus = self.consensus()?;
            let ask = ask.into_raft(consensus.metrics().vote);
            let response = consensus.raft.vote(ask).await.map_err(stopped)?;
            Ok(Voted::from(response))
        };
        let answer = answer.await;
        request.answer::<AskVote>(answer).await;
    }

    async fn pre_vote(&self, mut request: Incoming) {
        let answer = async {
            let ask: AskPreVote = request.read()?;
            let response = self.consensus()?.raft.pre_vote(ask.into()).await.map_err(stopped)?;
            Ok(Voted::from(response))
        };
        let answer = answer.await;
        request.answer::<AskPreVote>(answer).await;
    }

    async fn transfer_leader(&self, mut request: Incoming) {
        let answer = async {
            let transfer: TransferLeader = request.read()?;
            let consensus = self.consensus()?;
            consensus.note_handover(transfer.from.term);
            Ok(consensus.raft.handle_transfer_leader(transfer.into()).await.map_err(stopped)?.into())
        };
        let answer = answer.await;
        request.answer::<TransferLeader>(answer).await;
    }

    async fn propose(&self, mut request: Incoming) {
        let answer = async {
            let propose: Propose = request.read()?;
            let payloads = propose.payloads.into_iter().map(|payload| Payload(payload.0)).collect();
            let consensus = self.consensus()?;
            consensus.last_forwarded.note(Instant::now());
            Ok(consensus.commit_all(payloads).await)
        };
        let answer = answer.await;
        request.answer::<Propose>(answer).await;
    }

    async fn propose_unhurried(&self, mut request: Incoming) {
        let answer = async {
            let ProposeUnhurried { payload } = request.read()?;
            Ok(self.consensus()?.commit_unhurried(Payload(payload.0)).await)
        };
        let answer = answer.await;
        request.answer::<ProposeUnhurried>(answer).await;
    }

    async fn read_index(&self, request: Incoming) {
        let answer = async {
            let index = self.consensus()?.read_index_here().await;
            index.ok_or_else(|| Failure::new(FailureCode::Unavailable, "this peer does not lead"))
        };
        let answer = answer.await;
        request.answer::<ReadIndex>(answer).await;
    }

    async fn hand_over(&self, mut request: Incoming) {
        let answer = async {
            let hand_over: HandOver = request.read()?;
            let deadline = Instant::now() + HAND_OVER_TIMEOUT;
            let to = rscaler_model::PeerId(hand_over.to);
            let done = self.consensus()?.transfer_as_leader(to, deadline).await;
            done.map_err(|error| match error {
                EngineError::Refused(why) => Failure::new(FailureCode::Refused, why),
                EngineError::Unavailable(why) => Failure::new(FailureCode::Unavailable, why),
                EngineError::Unknown(why) => Failure::new(FailureCode::Unknown, why),
            })
        };
        let answer = answer.await;
        request.answer::<HandOver>(answer).await;
    }

    async fn progress(&self, request: Incoming) {
        let answer = self.consensus().and_then(|consensus| {
            let progress = consensus.progress_as_leader();
            progress.ok_or_else(|| Failure::new(FailureCode::Unavailable, "this peer does not lead"))
        });
        request.answer::<AskProgress>(answer).await;
    }

    async fn rows(&self, mut request: Incoming) {
        let answer = async {
            let ask: AskRows = request.read()?;
            self.consensus()?.answer_rows(&ask)
        };
        let answer = answer.await;
        request.answer::<AskRows>(answer).await;
    }

    async fn peers(&self, request: Incoming) {
        let answer = self.consensus().map(|consensus| consensus.neighbours());
        request.answer::<AskPeers>(answer).await;
    }

    async fn address(&self, mut request: Incoming) {
        let answer = request.read::<TellAddress>().and_then(|announced| {
            self.consensus()?.hear_address(request.from, announced.addr);
            Ok(())
        });
        request.answer::<TellAddress>(answer).await;
    }

    /// Sends the keyring, after checking in the state that the requesting peer is still a member. A removed peer must not get the keys
    /// that were created because of its removal.
    async fn keys(&self, request: Incoming) {
        let answer = self.started().and_then(|started| {
            if started.consensus.replica.read(|state| state.peer(request.from).is_none()) {
                return Err(Failure::new(
                    FailureCode::Refused,
                    "only peers of the control plane get its keys",
                ));
            }
            started.admission.keyring()
        });
        request.answer::<AskKeys>(answer).await;
    }

    async fn ask(&self, mut request: Incoming) {
        let answer = async {
            let ask: AskPeer = request.read()?;
            let answerer = self.consensus()?.answerer.get().ok_or_else(still_starting)?;
            let answer = Arc::clone(answerer).answer(ask.question.0.to_vec()).await;
            answer.map(|bytes| Blob(bytes.into())).map_err(|why| Failure::new(FailureCode::Refused, why))
        };
        let answer = answer.await;
        request.answer::<AskPeer>(answer).await;
    }

    async fn snapshot_offer(&self, mut request: Incoming) {
        let answer = async {
            let offer: SnapshotOffer = request.read()?;
            take_snapshot(self.consensus()?, request.from, offer).await
        };
        let answer = answer.await;
        request.answer::<SnapshotOffer>(answer).await;
    }

    async fn snapshot_part(&self, mut request: Incoming) {
        let answer = async {
            let part: SnapshotPart = request.read()?;
            self.snapshots.part(part).await
        };
        let answer = answer.await;
        request.answer::<SnapshotPart>(answer).await;
    }

    async fn snapshot_request(&self, mut request: Incoming) {
        let answer = async {
            let wanted: SnapshotRequest = request.read()?;
            manifest_with(self.consensus()?, wanted.index).await
        };
        let answer = answer.await;
        request.answer::<SnapshotRequest>(answer).await;
    }
}

/// Returns the manifest of a snapshot that contains the entry at `index`, for a peer that has lost its state. If there
/// is none, creates one.
async fn manifest_with(consensus: &RaftEngine, index: u64) -> Result<Blob, Failure> {
    let deadline = Instant::now() + MAKE_TIMEOUT;
    while Instant::now() < deadline {
        if let Some(manifest) = consensus.snapshots.manifest_with(index) {
            return Ok(manifest?);
        }
        if consensus.replica.applied() < index {
            break;
        }
        // Raft postpones the new snapshot while another snapshot or a checkpoint is being written.
        consensus.raft.trigger().snapshot().await.map_err(stopped)?;
        tokio::time::sleep(MAKE_PAUSE).await;
    }
    Err(Failure::new(FailureCode::Unavailable, format!("there is no snapshot with entry {index} yet")))
}

#[instrument(name = "receive_snapshot", skip_all, fields(%from))]
async fn take_snapshot(
    consensus: &RaftEngine,
    from: rscaler_model::PeerId,
    offer: SnapshotOffer,
) -> Result<Vote, Failure> {
    let vote = RaftVote::from(offer.vote);
    let own = consensus.metrics().vote;
    if own > vote {
        return Ok(own.into());
    }
    let link = consensus.link(from, Lane::Bulk).ok_or_else(|| {
        Failure::new(FailureCode::Unavailable, "the address of the offering peer is not known here")
    })?;
    let snapshot = consensus.snapshots.receive(&link, &offer.manifest.0).await.map_err(|error| {
        warn!(%from, error = &error as &dyn std::error::Error, "could not receive a snapshot");
        let code = match error {
            ReceiveError::Format(_) => FailureCode::NotUnderstood,
            ReceiveError::Call(_) | ReceiveError::Store(_) => FailureCode::Unavailable,
        };
        Failure::new(code, error.to_string())
    })?;
    let snapshot = super::snapshot_of(snapshot)?;
    let installed = consensus.raft.install_full_snapshot(vote, snapshot).await.map_err(stopped)?;
    Ok(installed.vote.into())
}
