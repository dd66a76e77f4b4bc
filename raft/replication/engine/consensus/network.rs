//! The transport for openraft. It uses three connections: one for entries, one for heartbeats and votes, and one for snapshots.

use std::collections::VecDeque;
use std::sync::Arc;
use std::time::Duration;

use futures::future::BoxFuture;
use futures::stream::BoxStream;
use futures::{FutureExt, Stream, StreamExt};
use openraft::errors::{NetworkError, RPCError, ReplicationClosed, StreamingError, Timeout, Unreachable};
use openraft::network::{Backoff, RPCOption, RPCTypes};
use openraft::raft::{
    AppendEntriesRequest, AppendResult, SnapshotResponse, TransferLeaderRequest, TransferLeaderResponse,
    VoteRequest, VoteResponse,
};
use openraft::{OptionalSend, RaftNetworkFactory, RaftNetworkV2};
use tokio::time::Instant;
use tracing::instrument;

use super::commit_notices::{self, Forwarded};
use super::convert::RaftVote;
use super::transfer::{SnapshotData, SnapshotOf, Snapshots};
use super::types::{PeerAddress, TypeConfig};
use super::wire::{Append, AskPreVote, AskVote, TransferLeader};
use crate::engine::network::client::{CallError, Lane, Link, Pending};
use crate::engine::network::frame::GROUP;
use crate::engine::network::links::Links;
use crate::engine::network::message::FailureCode;
use rscaler_model::PeerId;

type Rpc<T> = Result<T, RPCError<TypeConfig>>;

/// How long the answer to a batch of entries may take. The peer syncs the entries to disk before it answers. If the peer is down, its
/// connection fails before this timeout.
const APPEND_TIMEOUT: Duration = Duration::from_secs(5);
/// How many batches of entries may wait for their answers. Each has at most 1 MiB, or a single entry.
const PIPELINE_MAX: usize = 16;

/// Creates the network clients for openraft.
pub(super) struct NetworkFactory {
    pub(super) local: u64,
    pub(super) links: Arc<Links>,
    pub(super) snapshots: Arc<Snapshots>,
    pub(super) forwarded: Forwarded,
}

impl NetworkFactory {
    fn network(&self, target: u64, node: &PeerAddress, appends: Lane) -> Network {
        let link = |lane| self.links.get(PeerId(target), &node.addr, lane);
        Network {
            local: self.local,
            target,
            is_for_heartbeats: matches!(appends, Lane::Control),
            appends: link(appends),
            control: link(Lane::Control),
            bulk: link(Lane::Bulk),
            snapshots: Arc::clone(&self.snapshots),
            forwarded: self.forwarded.clone(),
        }
    }
}

impl RaftNetworkFactory<TypeConfig> for NetworkFactory {
    type Network = Network;

    async fn new_client(&mut self, target: u64, node: &PeerAddress) -> Network {
        self.network(target, node, Lane::Log)
    }

    async fn new_heartbeat_client(&mut self, target: u64, node: &PeerAddress) -> Network {
        self.network(target, node, Lane::Control)
    }

    async fn new_snapshot_client(&mut self, target: u64, node: &PeerAddress) -> Network {
        self.network(target, node, Lane::Bulk)
    }
}

/// The network client for one peer.
pub(super) struct Network {
    local: u64,
    target: u64,
    is_for_heartbeats: bool,
    appends: Link,
    control: Link,
    bulk: Link,
    snapshots: Arc<Snapshots>,
    forwarded: Forwarded,
}

impl Network {
    fn rpc_error(&self, error: CallError, action: RPCTypes, timeout: Duration) -> RPCError<TypeConfig> {
        match error {
            CallError::TimedOut => {
                RPCError::Timeout(Timeout { action, id: self.local, target: self.target, timeout })
            }
            CallError::Lost(_) => RPCError::Network(NetworkError::from_string(error)),
            CallError::Failed(ref failure) if failure.code == FailureCode::Busy => {
                RPCError::Network(NetworkError::from_string(error))
            }
            // These errors will persist, so they are reported as `Unreachable`. openraft then waits before it tries the peer again.
            CallError::Unreachable(_) | CallError::Failed(_) | CallError::Format(_) => {
                RPCError::Unreachable(Unreachable::from_string(error))
            }
        }
    }

    fn unreadable(&self, error: rscaler_codec::Error) -> RPCError<TypeConfig> {
        RPCError::Unreachable(Unreachable::from_string(error))
    }
}

/// One stream of appends: the requests to send, and those that wait for their answers, in order.
struct Appends<'s, S> {
    network: &'s Network,
    /// How long each answer may take.
    timeout: Duration,
    input: Option<S>,
    pending: VecDeque<(Pending<Append>, Instant)>,
    ended: bool,
}

impl<S: Stream<Item = AppendEntriesRequest<TypeConfig>> + Unpin> Appends<'_, S> {
    /// Returns the next answer. Keeps sending while it waits, so that the other peer always has work.
    async fn next(&mut self) -> Option<Rpc<AppendResult<TypeConfig>>> {
        while !self.ended {
            let may_send = self.input.is_some() && self.pending.len() < PIPELINE_MAX;
            tokio::select! {
                biased;
                answer = first_answer(&mut self.pending), if !self.pending.is_empty() => {
                    self.pending.pop_front();
                    let answer = answer.map(AppendResult::from).map_err(|error| {
                        self.network.rpc_error(error, RPCTypes::AppendEntries, self.timeout)
                    });
                    // After a refusal, all later requests are refused, too. openraft then starts a new stream.
                    self.ended = !matches!(answer, Ok(Ok(_)));
                    return Some(answer);
                }
                request = next_request(&mut self.input), if may_send => match request {
                    Some(request) => if let Err(error) = self.send(&request).await {
                        self.ended = true;
                        return Some(Err(error));
                    },
                    None => self.input = None,
                },
                else => break,
            }
        }
        None
    }

    async fn send(&mut self, request: &AppendEntriesRequest<TypeConfig>) -> Rpc<()> {
        let append = Append::from_raft(request).map_err(|error| self.network.unreadable(error))?;
        let deadline = Instant::now() + self.timeout;
        let pending = self.network.appends.start(GROUP, &append, deadline).await;
        let pending =
            pending.map_err(|error| self.network.rpc_error(error, RPCTypes::AppendEntries, self.timeout))?;
        self.pending.push_back((pending, deadline));
        Ok(())
    }
}

async fn first_answer(
    pending: &mut VecDeque<(Pending<Append>, Instant)>,
) -> Result<super::wire::Appended, CallError> {
    match pending.front_mut() {
        Some((pending, deadline)) => pending.answer(*deadline).await,
        None => std::future::pending().await,
    }
}

async fn next_request<S: Stream + Unpin>(input: &mut Option<S>) -> Option<S::Item> {
    match input {
        Some(input) => input.next().await,
        None => None,
    }
}

impl RaftNetworkV2<TypeConfig> for Network {
    type SnapshotData = SnapshotData;

    async fn append_entries(
        &mut self,
        request: AppendEntriesRequest<TypeConfig>,
        option: RPCOption,
    ) -> Rpc<AppendResult<TypeConfig>> {
        let append = Append::from_raft(&request).map_err(|error| self.unreadable(error))?;
        let deadline = Instant::now() + option.hard_ttl();
        let appended = self
            .appends
            .call(GROUP, &append, deadline)
            .await
            .map_err(|error| self.rpc_error(error, RPCTypes::AppendEntries, option.hard_ttl()))?;
        Ok(appended.into())
    }

    fn stream_append<'s, S>(
        &'s mut self,
        input: S,
        option: RPCOption,
    ) -> BoxFuture<'s, Rpc<BoxStream<'s, Rpc<AppendResult<TypeConfig>>>>>
    where
        S: Stream<Item = AppendEntriesRequest<TypeConfig>> + OptionalSend + Unpin + 'static,
    {
        let input =
            commit_notices::thin_out(input, |request| request.entries.is_empty(), self.forwarded.clone())
                .boxed();
        // Heartbeats get a short timeout. openraft sends no heartbeat while the last one waits for its answer, so a long
        // wait would let the follower start an election.
        let timeout = if self.is_for_heartbeats { option.hard_ttl() } else { APPEND_TIMEOUT };
        let appends =
            Appends { network: self, timeout, input: Some(input), pending: VecDeque::new(), ended: false };
        let answers = futures::stream::unfold(appends, |mut appends| async move {
            let answer = appends.next().await?;
            Some((answer, appends))
        });
        async move { Ok(answers.boxed()) }.boxed()
    }

    async fn vote(
        &mut self,
        request: VoteRequest<TypeConfig>,
        option: RPCOption,
    ) -> Rpc<VoteResponse<TypeConfig>> {
        let deadline = Instant::now() + option.hard_ttl();
        match self.control.call(GROUP, &AskVote::from(request), deadline).await {
            Ok(voted) => Ok(voted.into()),
            Err(error) => Err(self.rpc_error(error, RPCTypes::Vote, option.hard_ttl())),
        }
    }

    async fn pre_vote(
        &mut self,
        request: VoteRequest<TypeConfig>,
        option: RPCOption,
    ) -> Rpc<VoteResponse<TypeConfig>> {
        let deadline = Instant::now() + option.hard_ttl();
        match self.control.call(GROUP, &AskPreVote(request.into()), deadline).await {
            Ok(voted) => Ok(voted.into()),
            Err(error) => Err(self.rpc_error(error, RPCTypes::Vote, option.hard_ttl())),
        }
    }

    #[instrument(
        name = "send_snapshot",
        skip_all,
        fields(id = snapshot.snapshot.manifest().id(), to = self.target)
    )]
    async fn full_snapshot(
        &mut self,
        vote: RaftVote,
        snapshot: SnapshotOf,
        cancel: impl Future<Output = ReplicationClosed> + OptionalSend + 'static,
        option: RPCOption,
    ) -> Result<SnapshotResponse<TypeConfig>, StreamingError<TypeConfig>> {
        let timeout = option.hard_ttl();
        tokio::select! {
            biased;
            closed = cancel => Err(StreamingError::Closed(closed)),
            sent = self.snapshots.send(&self.bulk, vote, snapshot, Instant::now() + timeout) => match sent {
                Ok(vote) => Ok(SnapshotResponse::new(vote)),
                Err(error) => Err(self.rpc_error(error, RPCTypes::InstallSnapshot, timeout).into()),
            },
        }
    }

    async fn transfer_leader(
        &mut self,
        request: TransferLeaderRequest<TypeConfig>,
        option: RPCOption,
    ) -> Rpc<TransferLeaderResponse<TypeConfig>> {
        let deadline = Instant::now() + option.hard_ttl();
        match self.control.call(GROUP, &TransferLeader::from(request), deadline).await {
            Ok(transferred) => Ok(transferred.into()),
            Err(error) => Err(self.rpc_error(error, RPCTypes::TransferLeader, option.hard_ttl())),
        }
    }

    fn backoff(&self) -> Option<Backoff> {
        let waits = (0u32..).map(|nth| Duration::from_millis((20u64 << nth.min(5)).min(500)));
        Some(Backoff::new(waits))
    }
}
