use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use rscaler_model::LogPosition;

/// Raft's membership, in the format of the log, checkpoints and snapshots. It does not depend on openraft.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct MembershipRecord {
    /// The voters: one set, or two while a change of membership is in progress.
    pub voters: Vec<BTreeSet<u64>>,
    /// Every peer, voters and learners, with its `host:port`.
    pub peers: BTreeMap<u64, String>,
}

/// A membership and the log entry that set it.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct StoredMembership {
    /// The entry. Absent if no entry has set a membership yet.
    pub position: Option<LogPosition>,
    /// The members of the Raft group from that entry on.
    pub membership: MembershipRecord,
}

/// The position up to which entries are applied. Each checkpoint and each snapshot has one.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct Applied {
    /// The last applied entry. Absent before the first.
    pub position: Option<LogPosition>,
    /// The last applied membership.
    pub membership: StoredMembership,
}

impl Applied {
    /// The index of the entry to apply next.
    pub fn next_index(&self) -> u64 {
        // The addition saturates, because a manifest from another peer may contain any index, even `u64::MAX`.
        self.position.map_or(0, |position| position.index.saturating_add(1))
    }
}
