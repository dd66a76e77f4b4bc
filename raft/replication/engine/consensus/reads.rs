//! Linearizable reads. One request to the leader serves all callers that were waiting when it began.

use std::sync::Arc;
use std::time::Duration;

use tokio::sync::{mpsc, oneshot};
use tokio::time::Instant;

use super::engine::{RaftEngine, ReadRequest};
use super::wire::ReadIndex;
use crate::engine::network::client::Lane;
use crate::engine::network::frame::GROUP;
use rscaler_handle::EngineError;

/// The maximum number of callers that may wait for the next round.
pub(super) const QUEUE_MAX: usize = 4096;
/// If a round (one request to the leader) takes longer than this, it is tried again.
const ROUND_MAX: Duration = Duration::from_millis(500);
const PAUSE: Duration = Duration::from_millis(10);
const NOT_CONFIRMED: &str = "no leader could confirm that it still leads";

fn unavailable(why: &str) -> EngineError {
    EngineError::Unavailable(why.to_string())
}

/// Waits for a round that begins after this call. Returns the index up to which the state must be applied.
pub(super) async fn ask(reads: &mpsc::Sender<ReadRequest>, deadline: Instant) -> Result<u64, EngineError> {
    let (answer, answered) = oneshot::channel();
    let asked = tokio::time::timeout_at(deadline, reads.send(ReadRequest { deadline, answer })).await;
    asked
        .map_err(|_| unavailable("too many reads wait for the leader"))?
        .map_err(|_| unavailable("this peer is stopping"))?;
    answered.await.map_err(|_| unavailable("this peer is stopping"))?
}

/// Serves the callers. Runs until it is dropped.
pub(super) async fn run(consensus: Arc<RaftEngine>, mut requests: mpsc::Receiver<ReadRequest>) {
    let mut waiting = Vec::new();
    while requests.recv_many(&mut waiting, QUEUE_MAX).await > 0 {
        let deadline = waiting.iter().map(|request| request.deadline).max().unwrap_or_else(Instant::now);
        let result = confirm(&consensus, deadline, &mut waiting).await;
        for request in waiting.drain(..) {
            let _ = request.answer.send(result.clone());
        }
    }
}

/// Tries until there is an answer or no caller waits any more. Callers whose deadline has passed get an error.
async fn confirm(
    consensus: &RaftEngine,
    deadline: Instant,
    waiting: &mut Vec<ReadRequest>,
) -> Result<u64, EngineError> {
    let mut leadership = consensus.leadership.subscribe();
    loop {
        let leader = leadership.borrow_and_update().leader;
        let round_ends = deadline.min(Instant::now() + ROUND_MAX);
        let index = match leader {
            Some(leader) if leader == consensus.local => {
                tokio::time::timeout_at(round_ends, consensus.read_index_here()).await.ok().flatten()
            }
            Some(leader) => match consensus.link(leader, Lane::Control) {
                Some(link) => link.call(GROUP, &ReadIndex {}, round_ends).await.ok(),
                None => None,
            },
            None => None,
        };
        if let Some(index) = index {
            return Ok(index);
        }
        let now = Instant::now();
        for late in waiting.extract_if(.., |request| request.deadline <= now) {
            let _ = late.answer.send(Err(unavailable(NOT_CONFIRMED)));
        }
        if now >= deadline || waiting.is_empty() {
            return Err(unavailable(NOT_CONFIRMED));
        }
        let _ = tokio::time::timeout(PAUSE, leadership.changed()).await;
    }
}
