use serde::{Deserialize, Serialize};

use rscaler_command::Outcome;
use rscaler_command::payload::Payload;

openraft::declare_raft_types!(
    /// The types that openraft uses. The proposing peer encodes a payload once, and it travels as bytes.
    pub TypeConfig:
        D = Payload,
        R = Answer,
        NodeId = u64,
        Node = PeerAddress,
        // One leader per term, as in standard Raft: a vote binds a peer until the term ends.
        LeaderId = LeaderId,
);

/// The outcome of applying an entry. Absent for Raft's own entries.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub struct Answer(pub Option<Outcome>);

/// The address of a peer. Part of Raft's membership.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct PeerAddress {
    /// `host:port` of its peer port.
    pub addr: String,
}

pub(crate) type LeaderId = openraft::impls::leader_id_std::LeaderId<u64, u64>;
