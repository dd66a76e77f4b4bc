//! The interface to consensus for the rest of the program: the trait [`Engine`].
//!
//! If this peer leads, a proposal goes to openraft, otherwise it goes to the leader in a batch. It is tried again until
//! the deadline, always with the same bytes. If a proposal may have been committed, the result is *unknown*, never a
//! failure.

use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use tokio::sync::watch;
use tokio::time::Instant;

use super::engine::{Forward, RaftEngine};
use super::forward::SMALL_BYTES_MAX;
use super::leadership::TRANSFER_TRY;
use super::wire::{AskPeer, ProposeUnhurried, Proposed};
use super::{progress, reads};
use crate::engine::network::client::{CallError, Lane};
use crate::engine::network::frame::GROUP;
use crate::engine::network::message::Blob;
use rscaler_command::Outcome;
use rscaler_command::payload::Payload;
use rscaler_handle::{Answerer, Engine, EngineError, Leadership, Member};
use rscaler_model::PeerId;
use rscaler_state::limits;
use rscaler_util::backoff;

/// The proposals in progress on this peer may take at most this many KiB together (64 MiB).
pub(super) const IN_FLIGHT_KIB_MAX: usize = 64 << 10;
const KIB: usize = 1 << 10;
/// How long to keep trying if the leader refuses writes, since another leader may accept them.
const REFUSAL_TIMEOUT: Duration = Duration::from_secs(2);
const RETRY_MIN: Duration = Duration::from_millis(5);
const RETRY_MAX: Duration = Duration::from_millis(100);

/// Says whether a proposal may wait at the leader to share a write ([`super::commit`]). A proposal waits only in its first attempt.
#[derive(Clone, Copy)]
enum Batching {
    Now,
    Unhurried,
}

/// The result of one attempt to commit.
enum AttemptResult {
    Applied(Outcome),
    /// It was certainly not committed. Another attempt may succeed.
    Retry(String),
    /// The proposal may have been committed. The next attempt will show whether it was.
    Unknown(String),
    /// The leader refuses writes. Another leader may accept them.
    Refused(String),
}

impl From<Proposed> for AttemptResult {
    fn from(proposed: Proposed) -> AttemptResult {
        match proposed {
            Proposed::Applied(outcome) => AttemptResult::Applied(outcome),
            Proposed::NotLeader => AttemptResult::Retry("the leader is changing".to_string()),
            Proposed::Refused(reason) => AttemptResult::Refused(reason),
            Proposed::Unknown(reason) => AttemptResult::Unknown(reason),
        }
    }
}

impl RaftEngine {
    async fn propose_until(
        &self,
        mut batching: Batching,
        payload: Payload,
        deadline: Instant,
    ) -> Result<Outcome, EngineError> {
        let bytes = payload.0.len();
        if bytes > limits::COMMAND_BYTES_MAX {
            return Err(EngineError::Refused(limits::too_large(bytes).message));
        }
        // Unhurried proposals do not count towards the limit of proposals in progress, so they never wait here. They are few and small.
        // One of them may be a tick of the clock, which later proposals must not overtake.
        let units = match batching {
            Batching::Now => u32::try_from(bytes / KIB + 1).unwrap_or(u32::MAX),
            Batching::Unhurried => 0,
        };
        let Ok(Ok(_room)) = tokio::time::timeout_at(deadline, self.room.acquire_many(units)).await else {
            return Err(EngineError::Unavailable("too many proposals are in progress".to_string()));
        };

        let mut leadership = self.leadership.subscribe();
        let mut tries = 0;
        let mut maybe: Option<String> = None;
        let mut refused_since: Option<Instant> = None;
        let mut reason = "no leader is known".to_string();
        loop {
            let now = *leadership.borrow_and_update();
            if let Some(leader) = now.leader.or_else(|| self.leader_hint()) {
                let attempt = tokio::select! {
                    biased;
                    attempt = self.try_propose(leader, batching, &payload, deadline) => attempt,
                    () = tokio::time::sleep_until(deadline) => AttemptResult::Unknown("no answer in time".to_string()),
                    // The old leader may never answer, so the same payload is sent to the new leader.
                    () = replaced(&mut leadership, now) => AttemptResult::Unknown("the leader changed".to_string()),
                };
                match attempt {
                    AttemptResult::Applied(outcome) => return Ok(outcome),
                    AttemptResult::Retry(why) => reason = why,
                    AttemptResult::Unknown(why) => maybe = Some(why),
                    AttemptResult::Refused(why) => {
                        let since = *refused_since.get_or_insert_with(Instant::now);
                        if since.elapsed() > REFUSAL_TIMEOUT && maybe.is_none() {
                            // The refusal is temporary, because disk space may become free or another peer may become the leader.
                            return Err(EngineError::Unavailable(why));
                        }
                        reason = why;
                    }
                }
            }
            if Instant::now() >= deadline {
                return Err(match maybe {
                    Some(why) => EngineError::Unknown(why),
                    None => EngineError::Unavailable(reason),
                });
            }
            // A change of leadership ends the wait immediately.
            tries += 1;
            batching = Batching::Now;
            let until = deadline.min(Instant::now() + backoff::pause(tries, RETRY_MIN, RETRY_MAX));
            if tokio::time::timeout_at(until, leadership.changed()).await.is_ok_and(|r| r.is_err()) {
                return Err(EngineError::Unavailable("this peer is stopping".to_string()));
            }
        }
    }

    async fn try_propose(
        &self,
        leader: PeerId,
        batching: Batching,
        payload: &Payload,
        deadline: Instant,
    ) -> AttemptResult {
        let payload = payload.clone();
        let answer = match (leader == self.local, batching) {
            (true, Batching::Now) => Ok(self.commit(payload).await),
            (true, Batching::Unhurried) => Ok(self.commit_unhurried(payload).await),
            (false, Batching::Now) => {
                let (answer, answered) = tokio::sync::oneshot::channel();
                if self.forward.send(Forward { leader, payload, deadline, answer }).await.is_err() {
                    return AttemptResult::Retry("this peer is stopping".to_string());
                }
                let Ok(answer) = answered.await else {
                    return AttemptResult::Unknown("this peer is stopping".to_string());
                };
                answer
            }
            (false, Batching::Unhurried) => match self.link(leader, Lane::Control) {
                Some(link) => {
                    link.call(GROUP, &ProposeUnhurried { payload: Blob(payload.0) }, deadline).await
                }
                None => Err(CallError::Unreachable("its address is not known yet".into())),
            },
        };
        match answer {
            Ok(proposed) => proposed.into(),
            Err(error) if error.is_unsent() => {
                AttemptResult::Retry(format!("the leader, peer {leader}: {error}"))
            }
            Err(error) => AttemptResult::Unknown(format!("the leader, peer {leader}: {error}")),
        }
    }
}

#[async_trait::async_trait]
impl Engine for RaftEngine {
    async fn propose(&self, payload: Payload, deadline: Instant) -> Result<Outcome, EngineError> {
        self.propose_until(Batching::Now, payload, deadline).await
    }

    async fn propose_unhurried(&self, payload: Payload, deadline: Instant) -> Result<Outcome, EngineError> {
        let may_wait = payload.0.len() <= SMALL_BYTES_MAX;
        self.propose_until(if may_wait { Batching::Unhurried } else { Batching::Now }, payload, deadline)
            .await
    }

    async fn ask(&self, peer: PeerId, question: Vec<u8>, deadline: Instant) -> Result<Vec<u8>, EngineError> {
        if peer == self.local {
            let answerer = self.answerer.get().map(Arc::clone);
            let answerer = answerer
                .ok_or_else(|| EngineError::Unavailable("this peer is still starting".to_string()))?;
            let answer = tokio::time::timeout_at(deadline, answerer.answer(question)).await;
            return match answer {
                Ok(answer) => answer.map_err(EngineError::Refused),
                Err(_) => Err(EngineError::Unknown("no answer in time".to_string())),
            };
        }
        let link = self.link(peer, Lane::Bulk);
        let link = link.ok_or_else(|| EngineError::Unavailable(format!("peer {peer} can't be reached")))?;
        let answer = link.call(GROUP, &AskPeer { question: Blob(question.into()) }, deadline).await;
        answer
            .map(|answer| answer.0.to_vec())
            .map_err(|error| EngineError::Unavailable(format!("peer {peer}: {error}")))
    }

    fn answer_with(&self, answerer: Arc<dyn Answerer>) {
        let _ = self.answerer.set(answerer);
    }

    async fn read_index(&self, deadline: Instant) -> Result<u64, EngineError> {
        reads::ask(&self.reads, deadline).await
    }

    fn leadership(&self) -> watch::Receiver<Leadership> {
        self.leadership.subscribe()
    }

    fn handed_over_term(&self) -> u64 {
        self.handed_over_term.load(Ordering::Relaxed)
    }

    async fn members(&self) -> Vec<Member> {
        progress::members(self).await
    }

    fn is_gone(&self, peer: PeerId) -> bool {
        self.link(peer, Lane::Control).is_some_and(|link| link.is_refused())
    }

    fn can_decide(&self) -> bool {
        self.reaches_majority()
    }

    async fn transfer_leader(&self, to: PeerId, deadline: Instant) -> Result<(), EngineError> {
        let mut leadership = self.leadership.subscribe();
        loop {
            let known = tokio::time::timeout_at(deadline, leadership.wait_for(|now| now.leader.is_some()))
                .await
                .map(|known| known.map(|now| *now));
            let Ok(Ok(then @ Leadership { leader: Some(leader), .. })) = known else {
                return Err(EngineError::Unavailable("no leader is known".to_string()));
            };
            let mut result = self.transfer_from(leader, to, deadline).await;
            // Asks once more if the answer was lost, because a peer that has just started closes its first connections. A
            // repeated request does no harm.
            if matches!(result, Err(EngineError::Unknown(_))) && Instant::now() < deadline {
                result = self.transfer_from(leader, to, deadline).await;
            }
            if !matches!(result, Err(EngineError::Unavailable(_))) {
                return result;
            }
            // A transfer of leadership starts an election, which a third peer can win. In that case the request is repeated to the winner.
            let heard_by = deadline.min(Instant::now() + TRANSFER_TRY);
            let won = tokio::time::timeout_at(heard_by, replaced(&mut leadership, then)).await;
            if won.is_err() || Instant::now() >= deadline {
                return result;
            }
        }
    }
}

/// Returns once there is a newer leader than `then`.
async fn replaced(leadership: &mut watch::Receiver<Leadership>, then: Leadership) {
    let other = leadership
        .wait_for(|now| now.term > then.term && now.leader.is_some() && now.leader != then.leader)
        .await
        .is_ok();
    if !other {
        std::future::pending::<()>().await;
    }
}
