//! The golden bytes of Raft's messages between peers ([`crate::testing::golden`]).

use openraft::{EntryPayload, Membership};

use crate::engine::consensus::convert::to_log_id;
use crate::engine::consensus::convert::{Entry as LogEntry, LogId, RaftVote};
use crate::engine::consensus::transfer::{Part, SnapshotOffer, SnapshotPart, SnapshotRequest};
use crate::engine::consensus::types::{PeerAddress, TypeConfig};
use crate::engine::consensus::wire::{
    Append, Appended, AskPeer, AskPreVote, AskProgress, AskRows, AskVote, HandOver, Progress, Propose,
    ProposeUnhurried, Proposed, ReadIndex, Rows, TransferLeader, Transferred, Vote,
};
use crate::engine::network::message::Blob;
use rscaler_codec::golden::{Entry, entries, entry, raw, variants};
use rscaler_command::Reply;
use rscaler_command::payload::Payload;
use rscaler_model::{LogPosition, PeerId};

fn position(index: u64) -> LogPosition {
    LogPosition { term: 3, index }
}

fn vote(committed: bool) -> Vote {
    if committed { RaftVote::new_committed(3, 2).into() } else { RaftVote::new(3, 2).into() }
}

fn log_id(index: u64) -> Option<LogId> {
    Some(to_log_id(position(index)))
}

variants!(appended: Appended {
    Appended::Matches(_) => Appended::Matches(Some(position(9))),
    Appended::Conflict(_) => Appended::Conflict(position(8)),
    Appended::HigherVote(_) => Appended::HigherVote(vote(false)),
});
variants!(transferred: Transferred {
    Transferred::Done => Transferred::Done,
    Transferred::VoteChanged { .. } => Transferred::VoteChanged { expected: vote(true), actual: vote(false) },
    Transferred::LogNotFlushed { .. } => Transferred::LogNotFlushed { expected: Some(position(9)), actual: None },
});
variants!(proposed: Proposed {
    Proposed::Applied(_) => Proposed::Applied(Ok(Reply::Done)),
    Proposed::NotLeader => Proposed::NotLeader,
    Proposed::Refused(_) => Proposed::Refused("full".to_string()),
    Proposed::Unknown(_) => Proposed::Unknown("lost".to_string()),
});
variants!(ask_rows: AskRows {
    AskRows::Hashes { .. } => AskRows::Hashes { index: 10_000, after: b"O".to_vec() },
    AskRows::Values { .. } => AskRows::Values { keys: vec![b"Ok".to_vec()] },
});
variants!(rows: Rows {
    Rows::Hashes(_) => Rows::Hashes(vec![(b"Ok".to_vec(), 1 << 99)]),
    Rows::Values { .. } => Rows::Values { applied: 8, values: vec![Some(vec![1]), None] },
});
variants!(parts: Part {
    Part::Rows { .. } => Part::Rows { offset: 1 << 20, len: 4096 },
    Part::Block(_) => Part::Block([7; 11]),
});

pub(crate) fn family() -> Vec<Entry> {
    let addresses =
        [(1, "a:1"), (2, "b:1"), (3, "c:1")].map(|(id, addr)| (id, PeerAddress { addr: addr.to_string() }));
    let voters = vec![[1, 2].into(), [2, 3].into()];
    let contents = [
        EntryPayload::Blank,
        EntryPayload::Normal(Payload(vec![0xaa, 0xbb].into())),
        EntryPayload::Membership(
            Membership::new(voters, std::collections::BTreeMap::from(addresses)).unwrap(),
        ),
    ];
    let entries_of = |(index, payload)| LogEntry { log_id: to_log_id(position(index)), payload };
    let append = openraft::raft::AppendEntriesRequest::<TypeConfig> {
        vote: RaftVote::new_committed(3, 2),
        prev_log_id: log_id(9),
        entries: (10..).zip(contents).map(entries_of).collect(),
        leader_commit: log_id(8),
    };
    let mut ask = openraft::raft::VoteRequest::<TypeConfig>::new(RaftVote::new(3, 2), log_id(9));
    ask.leadership_transfer_from = Some(RaftVote::new_committed(2, 1));
    let ask = AskVote::from(ask);
    let voted = openraft::raft::VoteResponse::<TypeConfig>::new(RaftVote::new(3, 2), log_id(9), true);
    let transfer =
        openraft::raft::TransferLeaderRequest::<TypeConfig>::new(RaftVote::new_committed(3, 2), 1, log_id(9));
    let proposed_all = proposed();
    let mut all = vec![
        entry("append", &Append::from_raft(&append).unwrap()),
        entry("ask-vote", &ask),
        entry("ask-pre-vote", &AskPreVote(ask)),
        entry("voted", &crate::engine::consensus::wire::Voted::from(voted)),
        entry("transfer-leader", &TransferLeader::from(transfer)),
        entry("propose", &Propose { payloads: vec![Blob(vec![1, 2].into()), Blob(vec![3].into())] }),
        entry("propose-unhurried", &ProposeUnhurried { payload: Blob(vec![1, 2].into()) }),
        entry("proposed", &proposed_all),
        entry("read-index", &ReadIndex {}),
        entry("read-index-answer", &300u64),
        entry("hand-over", &HandOver { to: 2 }),
        entry("ask-progress", &AskProgress {}),
        entry(
            "progress",
            &vec![Progress { peer: PeerId(3), answers: true, last_log: Some(9), applied: None }],
        ),
        entry("snapshot-offer", &SnapshotOffer { vote: vote(true), manifest: Blob(vec![1, 2, 3].into()) }),
        entry("snapshot-request", &SnapshotRequest { index: 300 }),
        entry("vote", &vote(true)),
    ];
    all.push(entry("ask-peer", &AskPeer { question: Blob(vec![1, 2].into()) }));
    all.extend(entries("appended", appended()));
    all.extend(entries("transferred", transferred()));
    all.extend(entries("proposed", proposed_all));
    all.extend(entries("ask-rows", ask_rows()));
    all.extend(entries("rows", rows()));
    for (at, part) in parts().into_iter().enumerate() {
        all.push(entry(format!("snapshot-part-{at}"), &SnapshotPart { id: 301, part }));
    }
    // Converting to openraft's type and back must give the same bytes.
    let bytes = rscaler_codec::encode_plain(&Append::from_raft(&append).unwrap());
    all.push(raw("append-through-raft", bytes, |bytes| {
        let read: Append = rscaler_codec::decode_plain(bytes).map_err(|error| error.to_string())?;
        let request = read.into_raft().map_err(|error| error.to_string())?;
        Ok(rscaler_codec::encode_plain(&Append::from_raft(&request).unwrap()))
    }));
    all
}
