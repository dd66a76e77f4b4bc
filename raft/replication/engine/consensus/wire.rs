//! The messages of Raft between peers, as types of our own.

use serde::{Deserialize, Serialize};

use super::convert::{self, Entry, LogId, RaftVote};
use super::convert::{to_log_id, to_position};
use super::types::TypeConfig;
use crate::engine::network::frame::Kind;
use crate::engine::network::message::{Blob, Request};
use crate::engine::store::wal;
use crate::engine::store::wal::Record;
use rscaler_command::Outcome;
use rscaler_model::{LogPosition, PeerId};

type AppendRequest = openraft::raft::AppendEntriesRequest<TypeConfig>;
type AppendResult = openraft::raft::AppendResult<TypeConfig>;
type AppendError = openraft::raft::AppendError<TypeConfig>;
type VoteRequest = openraft::raft::VoteRequest<TypeConfig>;
type VoteResponse = openraft::raft::VoteResponse<TypeConfig>;
type TransferRequest = openraft::raft::TransferLeaderRequest<TypeConfig>;
type TransferResult = openraft::raft::TransferLeaderResponse<TypeConfig>;
type TransferError = openraft::raft::TransferLeaderError<TypeConfig>;

#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(crate) struct Vote {
    pub(super) term: u64,
    peer: u64,
    committed: bool,
}

impl From<RaftVote> for Vote {
    fn from(vote: RaftVote) -> Vote {
        let wal::Vote { term, peer, committed } = vote.into();
        Vote { term, peer, committed }
    }
}

impl From<Vote> for RaftVote {
    fn from(vote: Vote) -> RaftVote {
        wal::Vote { term: vote.term, peer: vote.peer, committed: vote.committed }.into()
    }
}

fn positions(id: Option<LogId>) -> Option<LogPosition> {
    id.map(to_position)
}

#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
struct WireEntry {
    position: LogPosition,
    content: Content,
}

/// The content of an entry, in the same envelopes as in the log. The order of the variants is part of the format, so add new ones only at
/// the end.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
enum Content {
    Blank,
    Normal(Blob),
    Membership(Blob),
}

impl WireEntry {
    fn from_entry(entry: &Entry) -> Result<WireEntry, rscaler_codec::Error> {
        let (position, record) = convert::record_from(entry)?;
        let content = match record {
            Record::Blank => Content::Blank,
            Record::Normal(bytes) => Content::Normal(Blob(bytes)),
            Record::Membership(bytes) => Content::Membership(Blob(bytes)),
        };
        Ok(WireEntry { position, content })
    }

    fn into_entry(self) -> Result<Entry, rscaler_codec::Error> {
        let record = match self.content {
            Content::Blank => Record::Blank,
            Content::Normal(bytes) => Record::Normal(bytes.0),
            Content::Membership(bytes) => Record::Membership(bytes.0),
        };
        convert::entry_from(self.position, record)
    }
}

/// Carries the log entries that follow `prev`. A heartbeat carries no entries.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(crate) struct Append {
    vote: Vote,
    prev: Option<LogPosition>,
    entries: Vec<WireEntry>,
    committed: Option<LogPosition>,
}

impl Append {
    pub(crate) fn from_raft(request: &AppendRequest) -> Result<Append, rscaler_codec::Error> {
        Ok(Append {
            vote: request.vote.into(),
            prev: positions(request.prev_log_id),
            entries: request.entries.iter().map(WireEntry::from_entry).collect::<Result<_, _>>()?,
            committed: positions(request.leader_commit),
        })
    }

    pub(crate) fn into_raft(self) -> Result<AppendRequest, rscaler_codec::Error> {
        // Checks that the entries have no gaps, because openraft expects that.
        let first = self.prev.map_or(Some(0), |prev| prev.index.checked_add(1)).ok_or_else(index_overflow)?;
        for (next, entry) in (first..u64::MAX).zip(&self.entries) {
            if entry.position.index != next {
                return Err(corrupt_entries(format!(
                    "found entry {}, expected {next}",
                    entry.position.index
                )));
            }
        }
        if u64::MAX - first < self.entries.len() as u64 {
            return Err(index_overflow());
        }
        Ok(AppendRequest {
            vote: self.vote.into(),
            prev_log_id: self.prev.map(to_log_id),
            entries: self.entries.into_iter().map(WireEntry::into_entry).collect::<Result<_, _>>()?,
            leader_commit: self.committed.map(to_log_id),
        })
    }
}

fn corrupt_entries(detail: String) -> rscaler_codec::Error {
    rscaler_codec::Error::Corrupt { what: "entries of the log".to_string(), detail }
}

fn index_overflow() -> rscaler_codec::Error {
    corrupt_entries("no entry can follow the largest possible index".to_string())
}

/// The answer to [`Append`].
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(crate) enum Appended {
    /// The log matches the leader's up to this position.
    Matches(Option<LogPosition>),
    /// The log has a different entry, or none, at this position.
    Conflict(LogPosition),
    /// This peer has voted for another peer, or in a newer term.
    HigherVote(Vote),
}

impl From<AppendResult> for Appended {
    fn from(result: AppendResult) -> Appended {
        match result {
            Ok(matching) => Appended::Matches(positions(matching)),
            // openraft's hint is not sent. The leader then finds the last common entry by a binary search.
            Err(AppendError::Conflict { log_id, hint: _ }) => Appended::Conflict(to_position(log_id)),
            Err(AppendError::HigherVote(vote)) => Appended::HigherVote(vote.into()),
        }
    }
}

impl From<Appended> for AppendResult {
    fn from(appended: Appended) -> AppendResult {
        match appended {
            Appended::Matches(matching) => Ok(matching.map(to_log_id)),
            Appended::Conflict(at) => Err(AppendError::Conflict { log_id: to_log_id(at), hint: None }),
            Appended::HigherVote(vote) => Err(AppendError::HigherVote(vote.into())),
        }
    }
}

impl Request for Append {
    const KIND: Kind = Kind::Append;
    type Answer = Appended;
}

#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(crate) struct AskVote {
    vote: Vote,
    last: Option<LogPosition>,
    transfer: bool,
}

/// Asks whether a vote would be granted.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(crate) struct AskPreVote(pub(crate) AskVote);

/// The answer to [`AskVote`] and [`AskPreVote`].
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(crate) struct Voted {
    vote: Vote,
    granted: bool,
    last: Option<LogPosition>,
}

impl From<VoteRequest> for AskVote {
    fn from(request: VoteRequest) -> AskVote {
        AskVote {
            vote: request.vote.into(),
            last: positions(request.last_log_id),
            transfer: request.leadership_transfer_from.is_some(),
        }
    }
}

impl AskVote {
    /// Converts the request for a voter whose current vote is `own`.
    ///
    /// openraft needs to know which leader hands over leadership, but the message does not contain this. It can be derived: it is the
    /// leader of the term before the candidate's term, and a term has only one leader.
    pub(crate) fn into_raft(self, own: RaftVote) -> VoteRequest {
        let follows_that_leader = own.committed && self.vote.term.checked_sub(1) == Some(own.leader_id.term);
        let mut request = VoteRequest::new(self.vote.into(), self.last.map(to_log_id));
        request.leadership_transfer_from = (self.transfer && follows_that_leader).then_some(own);
        request
    }
}

impl From<AskPreVote> for VoteRequest {
    fn from(AskPreVote(ask): AskPreVote) -> VoteRequest {
        VoteRequest::new(ask.vote.into(), ask.last.map(to_log_id))
    }
}

impl From<VoteResponse> for Voted {
    fn from(response: VoteResponse) -> Voted {
        Voted {
            vote: response.vote.into(),
            granted: response.vote_granted,
            last: positions(response.last_log_id),
        }
    }
}

impl From<Voted> for VoteResponse {
    fn from(voted: Voted) -> VoteResponse {
        VoteResponse::new(RaftVote::from(voted.vote), voted.last.map(to_log_id), voted.granted)
    }
}

impl Request for AskVote {
    const KIND: Kind = Kind::Vote;
    type Answer = Voted;
}

impl Request for AskPreVote {
    const KIND: Kind = Kind::PreVote;
    type Answer = Voted;
}

/// The leader asks `to` to take over leadership.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(crate) struct TransferLeader {
    pub(super) from: Vote,
    to: u64,
    last: Option<LogPosition>,
}

/// The answer to [`TransferLeader`].
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(crate) enum Transferred {
    Done,
    /// This peer has a different vote.
    VoteChanged {
        /// The vote of the leader that sent the request.
        expected: Vote,
        /// The vote of this peer.
        actual: Vote,
    },
    /// The log does not reach the required position yet.
    LogNotFlushed {
        /// The position that the log must reach.
        expected: Option<LogPosition>,
        /// The position that the log of this peer has reached.
        actual: Option<LogPosition>,
    },
}

impl From<TransferRequest> for TransferLeader {
    fn from(request: TransferRequest) -> TransferLeader {
        TransferLeader {
            from: (*request.from_leader()).into(),
            to: *request.to_node_id(),
            last: positions(request.last_log_id().copied()),
        }
    }
}

impl From<TransferLeader> for TransferRequest {
    fn from(transfer: TransferLeader) -> TransferRequest {
        TransferRequest::new(transfer.from.into(), transfer.to, transfer.last.map(to_log_id))
    }
}

impl From<TransferResult> for Transferred {
    fn from(result: TransferResult) -> Transferred {
        match result {
            Ok(()) => Transferred::Done,
            Err(TransferError::VoteChanged { expected, actual }) => {
                Transferred::VoteChanged { expected: expected.into(), actual: actual.into() }
            }
            Err(TransferError::LogNotFlushed { expected, actual }) => {
                Transferred::LogNotFlushed { expected: positions(expected), actual: positions(actual) }
            }
        }
    }
}

impl From<Transferred> for TransferResult {
    fn from(transferred: Transferred) -> TransferResult {
        match transferred {
            Transferred::Done => Ok(()),
            Transferred::VoteChanged { expected, actual } => {
                Err(TransferError::VoteChanged { expected: expected.into(), actual: actual.into() })
            }
            Transferred::LogNotFlushed { expected, actual } => Err(TransferError::LogNotFlushed {
                expected: expected.map(to_log_id),
                actual: actual.map(to_log_id),
            }),
        }
    }
}

impl Request for TransferLeader {
    const KIND: Kind = Kind::TransferLeader;
    type Answer = Transferred;
}

/// Payloads for the leader to commit, in this order.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(crate) struct Propose {
    pub(crate) payloads: Vec<Blob>,
}

/// The result for one payload of [`Propose`].
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub(crate) enum Proposed {
    /// The payload was committed and applied. This variant is also used if the leader rejected the payload before committing it, with the
    /// same outcome that applying it would have had.
    Applied(Outcome),
    /// It was not committed, because this peer does not lead, or is not ready yet.
    NotLeader,
    /// It was not committed: this peer leads, but refuses writes now.
    Refused(String),
    /// It may or may not have been committed.
    Unknown(String),
}

impl Request for Propose {
    const KIND: Kind = Kind::Propose;
    type Answer = Vec<Proposed>;
}

/// A payload for the leader to commit with its next write.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(crate) struct ProposeUnhurried {
    pub(crate) payload: Blob,
}

impl Request for ProposeUnhurried {
    const KIND: Kind = Kind::ProposeUnhurried;
    type Answer = Proposed;
}

/// Asks the leader up to which index the state must be applied for a linearizable read.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(crate) struct ReadIndex {}

impl Request for ReadIndex {
    const KIND: Kind = Kind::ReadIndex;
    type Answer = u64;
}

/// Asks the leader to hand over leadership to another voter.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(crate) struct HandOver {
    pub(crate) to: u64,
}

impl Request for HandOver {
    const KIND: Kind = Kind::HandOver;
    type Answer = ();
}

/// Asks the leader how far each member has replicated the log.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(crate) struct AskProgress {}

/// The progress of a member, as the leader knows it.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(crate) struct Progress {
    pub(crate) peer: PeerId,
    pub(crate) answers: bool,
    pub(crate) last_log: Option<u64>,
    pub(crate) applied: Option<u64>,
}

impl Request for AskProgress {
    const KIND: Kind = Kind::Progress;
    type Answer = Vec<Progress>;
}

/// Asks for rows of the state, to find differences. The order of the variants is part of the format, so add new ones only at the end.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(crate) enum AskRows {
    /// Keys and hashes of the rows after the key `after`, as they were after the entry at `index`.
    Hashes { index: u64, after: Vec<u8> },
    /// The current values of these rows.
    Values { keys: Vec<Vec<u8>> },
}

/// The answer to [`AskRows`].
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(crate) enum Rows {
    Hashes(Vec<(Vec<u8>, u128)>),
    Values { applied: u64, values: Vec<Option<Vec<u8>>> },
}

impl Request for AskRows {
    const KIND: Kind = Kind::Rows;
    type Answer = Rows;
}

/// A question that this crate transports but does not interpret. The bytes contain their own version.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(crate) struct AskPeer {
    pub(crate) question: Blob,
}

impl Request for AskPeer {
    const KIND: Kind = Kind::Ask;
    type Answer = Blob;
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use std::collections::{BTreeMap, BTreeSet};

    use openraft::{EntryPayload, Membership};
    use proptest::prelude::*;

    use super::*;
    use crate::engine::consensus::PeerAddress;
    use crate::engine::network::message;
    use rscaler_command::payload::Payload;

    fn position() -> impl Strategy<Value = LogPosition> {
        (0u64..9, 0u64..1000).prop_map(|(term, index)| LogPosition { term, index })
    }

    fn content() -> impl Strategy<Value = EntryPayload<Payload, convert::Members>> {
        let membership = |voters: BTreeSet<u64>, learners: BTreeSet<u64>| {
            let all = voters.union(&learners);
            let nodes: BTreeMap<u64, PeerAddress> =
                all.map(|id| (*id, PeerAddress { addr: format!("h{id}:1") })).collect();
            EntryPayload::Membership(Membership::new(vec![voters], nodes).unwrap())
        };
        let ids = || prop::collection::btree_set(0u64..9, 1..5);
        prop_oneof![
            Just(EntryPayload::Blank),
            any::<Vec<u8>>().prop_map(|bytes| EntryPayload::Normal(Payload(bytes.into()))),
            (ids(), ids()).prop_map(move |(voters, learners)| membership(voters, learners)),
        ]
    }

    proptest! {
        #[test]
        fn entries_arrive_as_they_were_sent(
            prev in proptest::option::of(position()),
            contents in prop::collection::vec(content(), 0..5),
            committed in proptest::option::of(position()),
        ) {
            let first = prev.map_or(0, |prev| prev.index + 1);
            let entries: Vec<Entry> = contents.into_iter().zip(first..).map(|(payload, index)| Entry {
                log_id: to_log_id(LogPosition { term: 9, index }),
                payload,
            }).collect();
            let request = AppendRequest {
                vote: RaftVote::new_committed(9, 1),
                prev_log_id: prev.map(to_log_id),
                entries,
                leader_commit: committed.map(to_log_id),
            };
            let bytes = message::encode(1, &Append::from_raft(&request).unwrap()).unwrap();
            let read = message::decode::<Append>(1, &bytes).unwrap().into_raft().unwrap();
            prop_assert_eq!(format!("{request:?}"), format!("{read:?}"));
        }
    }

    #[test]
    fn entries_with_a_gap_are_refused() {
        let entry = |index| WireEntry { position: LogPosition { term: 1, index }, content: Content::Blank };
        let append = |entries| Append {
            vote: Vote { term: 1, peer: 1, committed: true },
            prev: None,
            entries,
            committed: None,
        };
        assert!(append(vec![entry(0), entry(1)]).into_raft().is_ok());
        assert!(append(vec![entry(0), entry(2)]).into_raft().is_err());
        assert!(append(vec![entry(1)]).into_raft().is_err());
    }

    #[test]
    fn nothing_follows_the_last_index() {
        let append = |index, entries| Append {
            vote: Vote { term: 1, peer: 1, committed: true },
            prev: Some(LogPosition { term: 1, index }),
            entries,
            committed: None,
        };
        let entry = |index| WireEntry { position: LogPosition { term: 1, index }, content: Content::Blank };
        assert!(append(u64::MAX, Vec::new()).into_raft().is_err());
        assert!(append(u64::MAX - 1, vec![entry(u64::MAX)]).into_raft().is_err());
        assert!(append(u64::MAX - 2, vec![entry(u64::MAX - 1)]).into_raft().is_ok());
    }

    #[test]
    fn a_handover_overrides_only_the_lease_of_the_leader_that_began_it() {
        let authorizer = |transfer, own| {
            let ask = AskVote { vote: Vote { term: 4, peer: 2, committed: false }, last: None, transfer };
            ask.into_raft(own).leadership_transfer_from
        };
        let leader = RaftVote::new_committed(3, 1);
        assert_eq!(authorizer(true, leader), Some(leader));
        assert_eq!(authorizer(false, leader), None);
        for other in [RaftVote::new_committed(2, 1), RaftVote::new_committed(4, 3), RaftVote::new(3, 3)] {
            assert_eq!(authorizer(true, other), None, "{other}");
        }
    }

    #[test]
    fn golden_bytes() {
        let append = Append {
            vote: Vote { term: 3, peer: 2, committed: true },
            prev: Some(LogPosition { term: 1, index: 5 }),
            entries: vec![WireEntry {
                position: LogPosition { term: 3, index: 6 },
                content: Content::Normal(Blob(vec![0xaa].into())),
            }],
            committed: None,
        };
        assert_eq!(
            rscaler_codec::encode_plain(&append),
            [3, 2, 1, 1, 1, 5, 1, 3, 6, 1, 1, 0xaa, 0],
            "the form of Append is the format: a change needs a new schema"
        );
        let ask = AskVote { vote: Vote { term: 3, peer: 2, committed: false }, last: None, transfer: true };
        assert_eq!(rscaler_codec::encode_plain(&ask), [3, 2, 0, 0, 1]);
        assert_eq!(rscaler_codec::encode_plain(&Appended::HigherVote(ask.vote)), [2, 3, 2, 0]);
        assert_eq!(rscaler_codec::encode_plain(&Proposed::Refused("x".to_string())), [2, 1, b'x']);
        let progress = Progress { peer: PeerId(3), answers: true, last_log: Some(9), applied: None };
        assert_eq!(rscaler_codec::encode_plain(&progress), [3, 1, 1, 9, 0]);
        let ask = AskRows::Hashes { index: 7, after: b"O".to_vec() };
        assert_eq!(rscaler_codec::encode_plain(&ask), [0, 7, 1, b'O']);
        let rows = Rows::Values { applied: 8, values: vec![Some(vec![1]), None] };
        assert_eq!(rscaler_codec::encode_plain(&rows), [1, 8, 2, 1, 1, 1, 0]);
    }
}
