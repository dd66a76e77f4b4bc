//! Converts between openraft's types and this crate's own types. Only this crate's types are stored on disk and sent to peers.

use openraft::vote::RaftLeaderId;
use openraft::{EntryPayload, Membership, RaftTypeConfig};

use super::types::{LeaderId, PeerAddress, TypeConfig};
use crate::engine::store::wal::{Record, Vote};
use crate::engine::store::{Applied, MembershipRecord, StoredMembership};
use rscaler_codec::FormatKind;
use rscaler_command::payload::Payload;
use rscaler_model::LogPosition;

/// The schema of a membership in the log.
const MEMBERSHIP_SCHEMA: u16 = 1;

pub(crate) type Term = <LeaderId as RaftLeaderId>::Committed;
pub(crate) type Entry = <TypeConfig as RaftTypeConfig>::Entry;
pub(crate) type LogId = openraft::LogId<Term>;
pub(crate) type RaftVote = openraft::Vote<LeaderId>;
pub(crate) type Members = Membership<u64, PeerAddress>;
pub(crate) type RaftMembership = openraft::StoredMembership<Term, Members>;
pub(crate) type SnapshotMeta = openraft::SnapshotMeta<Term, Members>;

pub(crate) fn to_position(id: LogId) -> LogPosition {
    LogPosition { term: **id.committed_leader_id(), index: id.index() }
}

pub(crate) fn to_log_id(position: LogPosition) -> LogId {
    LogId::new(Term::new(position.term), position.index)
}

impl From<RaftVote> for Vote {
    fn from(vote: RaftVote) -> Vote {
        Vote { term: vote.leader_id.term, peer: vote.leader_id.voted_for, committed: vote.committed }
    }
}

impl From<Vote> for RaftVote {
    fn from(vote: Vote) -> RaftVote {
        match vote.committed {
            true => RaftVote::new_committed(vote.term, vote.peer),
            false => RaftVote::new(vote.term, vote.peer),
        }
    }
}

impl From<&Members> for MembershipRecord {
    fn from(membership: &Members) -> MembershipRecord {
        MembershipRecord {
            voters: membership.get_joint_config().clone(),
            peers: membership.nodes().map(|(id, peer)| (*id, peer.addr.clone())).collect(),
        }
    }
}

/// Converts a membership to openraft's type.
///
/// # Errors
/// [`rscaler_codec::Error::Corrupt`] if a voter has no address.
pub(crate) fn membership_from(record: &MembershipRecord) -> Result<Members, rscaler_codec::Error> {
    let peers: std::collections::BTreeMap<u64, PeerAddress> =
        record.peers.iter().map(|(id, addr)| (*id, PeerAddress { addr: addr.clone() })).collect();
    Membership::new(record.voters.clone(), peers).map_err(|error| rscaler_codec::Error::Corrupt {
        what: "membership".to_string(),
        detail: error.to_string(),
    })
}

impl From<&RaftMembership> for StoredMembership {
    fn from(stored: &RaftMembership) -> StoredMembership {
        StoredMembership {
            position: stored.log_id().map(to_position),
            membership: stored.membership().into(),
        }
    }
}

/// Converts a stored membership to openraft's type.
///
/// # Errors
/// Like [`membership_from`].
pub(crate) fn stored_membership_from(
    stored: &StoredMembership,
) -> Result<RaftMembership, rscaler_codec::Error> {
    Ok(RaftMembership::new(stored.position.map(to_log_id), membership_from(&stored.membership)?))
}

impl From<&SnapshotMeta> for Applied {
    fn from(meta: &SnapshotMeta) -> Applied {
        Applied { position: meta.last_log_id.map(to_position), membership: (&meta.last_membership).into() }
    }
}

/// Converts the position and membership of a snapshot to openraft's type.
///
/// # Errors
/// Like [`membership_from`].
pub(crate) fn snapshot_meta_from(applied: &Applied) -> Result<SnapshotMeta, rscaler_codec::Error> {
    Ok(SnapshotMeta {
        last_log_id: applied.position.map(to_log_id),
        last_membership: stored_membership_from(&applied.membership)?,
    })
}

/// Converts an entry to a record of the log.
///
/// # Errors
/// [`rscaler_codec::Error::TooLarge`].
pub(crate) fn record_from(entry: &Entry) -> Result<(LogPosition, Record), rscaler_codec::Error> {
    let record = match &entry.payload {
        EntryPayload::Blank => Record::Blank,
        EntryPayload::Normal(payload) => Record::Normal(payload.0.clone()),
        EntryPayload::Membership(membership) => {
            let record = MembershipRecord::from(membership);
            Record::Membership(rscaler_codec::encode(FormatKind::Log, MEMBERSHIP_SCHEMA, &record)?.into())
        }
    };
    Ok((to_position(entry.log_id), record))
}

/// Converts a record of the log to an entry.
///
/// # Errors
/// [`rscaler_codec::Error`] if a membership can't be decoded.
pub(crate) fn entry_from(position: LogPosition, record: Record) -> Result<Entry, rscaler_codec::Error> {
    let payload = match record {
        Record::Blank => EntryPayload::Blank,
        Record::Normal(bytes) => EntryPayload::Normal(Payload(bytes)),
        Record::Membership(bytes) => {
            let record: MembershipRecord = rscaler_codec::decode(FormatKind::Log, MEMBERSHIP_SCHEMA, &bytes)?;
            EntryPayload::Membership(membership_from(&record)?)
        }
    };
    Ok(Entry { log_id: to_log_id(position), payload })
}
