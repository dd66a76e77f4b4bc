//! The interface that a [`Handle`](super::Handle) needs from the component that replicates the log.

use std::sync::Arc;

use tokio::sync::watch;
use tokio::time::Instant;

use rscaler_command::payload::Payload;
use rscaler_command::{EngineError, Outcome};
use rscaler_model::PeerId;

/// Commits changes and answers questions about the Raft group. Implemented with openraft by `rscaler_replication::engine::consensus`, and
/// by a single in-memory peer for tests of other packages ([`crate::in_memory`]).
#[async_trait::async_trait]
pub trait Engine: Send + Sync + 'static {
    /// Commits a payload and returns its outcome. A follower forwards it to the leader. If there is no leader, the same
    /// payload is tried again until `deadline`.
    async fn propose(&self, payload: Payload, deadline: Instant) -> Result<Outcome, EngineError>;
    /// Like [`Engine::propose`], but the payload may wait for a tick of the clock, to share its write to the log.
    async fn propose_unhurried(&self, payload: Payload, deadline: Instant) -> Result<Outcome, EngineError> {
        self.propose(payload, deadline).await
    }
    /// Returns a log index. Once this peer has applied it, a local read is linearizable.
    async fn read_index(&self, deadline: Instant) -> Result<u64, EngineError>;
    /// The current leader, as far as this peer knows.
    fn leadership(&self) -> watch::Receiver<Leadership>;
    /// The newest term whose leader gave up leadership on purpose, as far as this peer has heard; 0 if there is none.
    fn handed_over_term(&self) -> u64 {
        0
    }
    /// The members of the Raft group, as far as this peer knows. Their progress is the leader's view, if the leader
    /// answers soon.
    async fn members(&self) -> Vec<Member>;
    /// Whether this peer is connected to a majority of the voters now. Without a majority nothing can be committed.
    fn can_decide(&self) -> bool {
        true
    }
    /// Whether the process of another peer is known to be gone, because its machine refuses connections to it.
    fn is_gone(&self, _: PeerId) -> bool {
        false
    }
    /// Hands leadership to a voter.
    async fn transfer_leader(&self, to: PeerId, deadline: Instant) -> Result<(), EngineError>;
    /// Sends a question to a peer (which may be this one) and returns the answer of its [`Answerer`].
    async fn ask(&self, peer: PeerId, _: Vec<u8>, _: Instant) -> Result<Vec<u8>, EngineError> {
        Err(EngineError::Refused(format!("peer {peer} answers no questions")))
    }
    /// Sets the [`Answerer`] of this peer. Only the first call has an effect.
    fn answer_with(&self, _: Arc<dyn Answerer>) {}
}

/// Answers questions that other peers ask with [`Engine::ask`]. This package does not interpret the bytes; they carry
/// their own version.
#[async_trait::async_trait]
pub trait Answerer: Send + Sync + 'static {
    /// The answer (at most about 12 MiB), or the reason why there is none.
    async fn answer(&self, question: Vec<u8>) -> Result<Vec<u8>, String>;
}

/// The leader and term that a peer knows of.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct Leadership {
    /// The peer that has this view. It leads if it equals `leader`.
    pub local: PeerId,
    /// The leader, if known.
    pub leader: Option<PeerId>,
    /// The newest Raft term that this peer knows of.
    pub term: u64,
}

impl Leadership {
    /// Whether this peer leads.
    pub fn is_local(&self) -> bool {
        self.leader == Some(self.local)
    }
}

/// A member of the Raft group.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Member {
    /// The same id as in the replicated table of peers.
    pub peer: PeerId,
    /// `host:port` for connections from other peers.
    pub addr: String,
    /// True for a voter, false for a learner.
    pub voter: bool,
    /// Whether the member's vote may be needed for a majority. This is also true while it is being promoted or demoted.
    pub is_counted: bool,
    /// Whether it has answered in the last seconds.
    pub answers: bool,
    /// Index of the last entry in its log, if known.
    pub last_log: Option<u64>,
    /// Index of the last entry that it has applied, if known.
    pub applied: Option<u64>,
    /// Why it refuses writes, if it is known to refuse them.
    pub refuses: Option<String>,
}

/// Returns the reason if the control plane can't make decisions without this peer's vote, because too few of the other
/// voters answer. A peer that is not a voter is never needed.
pub(crate) fn why_needed(members: &[Member], peer: PeerId) -> Option<String> {
    let voters = members.iter().filter(|member| member.voter);
    if !voters.clone().any(|member| member.peer == peer) {
        return None;
    }
    let other_voters = voters.clone().filter(|member| member.peer != peer);
    let left = other_voters.clone().count();
    let answering = other_voters.filter(|member| member.answers).count();
    if answering > left / 2 {
        return None;
    }
    if left == 0 {
        return Some(format!("peer {peer} is the only voter: without it nothing could be decided"));
    }
    let all = voters.clone().count();
    let up = voters.filter(|member| member.answers).count();
    if up <= all / 2 {
        return Some(format!(
            "only {up} of {all} voters answer, too few to change anything: start others again or, if they are gone for good, \
             recover one that is left with `rscaler recover`"
        ));
    }
    Some(format!(
        "without peer {peer}, {answering} of the {left} remaining voters would answer, too few for a majority: start others \
         again, or remove those that are gone, first"
    ))
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    #[test]
    fn a_vote_is_needed_where_too_few_others_answer() {
        let member = |peer, voter, answers: bool| Member {
            peer: PeerId(peer),
            addr: String::new(),
            voter,
            is_counted: voter,
            answers,
            // Also known for a peer that is down.
            last_log: Some(1),
            applied: None,
            refuses: None,
        };
        let table: &[(&str, &[Member], u64, bool)] = &[
            ("the only voter", &[member(1, true, true)], 1, true),
            ("a learner", &[member(1, true, true), member(2, false, true)], 2, false),
            (
                "three that answer",
                &[member(1, true, true), member(2, true, true), member(3, true, true)],
                3,
                false,
            ),
            ("a dead one", &[member(1, true, true), member(2, true, true), member(3, true, false)], 3, false),
            (
                "beside a dead one",
                &[member(1, true, true), member(2, true, false), member(3, true, true)],
                3,
                true,
            ),
        ];
        for (name, members, peer, needed) in table {
            assert_eq!(why_needed(members, PeerId(*peer)).is_some(), *needed, "{name}");
        }
        // Two of three are gone: removing one of them first would not help.
        let most_are_gone = [member(1, true, false), member(2, true, false), member(3, true, true)];
        assert!(why_needed(&most_are_gone, PeerId(1)).unwrap().contains("`rscaler recover`"));
    }
}
