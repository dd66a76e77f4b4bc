//! The peers of the control plane, their sessions and their work.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use super::{Elapsed, Needs, PeerId, Sealed, Timestamp, stored};

/// A peer in the replicated state. The leader changes the Raft membership to match the peers and their [`Peer::role`].
#[stored(fields = 8)]
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Peer {
    /// Its unique name, chosen by its operator.
    pub name: String,
    /// `host:port` at which other peers reach it.
    pub peer_addr: String,
    /// URL at which clients reach its API.
    pub api_url: String,
    /// Its role. The Raft membership may take a while to follow.
    pub role: PeerRole,
    /// Fingerprint of the key with which it authenticates. Connections that use its id with another key are refused.
    pub key: Fingerprint,
    /// When it was admitted, by the replicated wall clock.
    pub joined: Timestamp,
    /// Number of the newest key of the keyring that it has on its disk.
    pub newest_key: u32,
    /// The feature level that it supported when it last started ([`crate::level`]).
    pub feature_level: u16,
}

/// Which key of the keyring is in use, and which one is to replace it. The keys themselves are never in the replicated
/// state.
#[stored(fields = 4)]
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct KeyInUse {
    /// Number of the key in use, which seals values and makes MACs. Older keys only open values.
    pub current: u32,
    /// Its digest ([`crate::secrets::Keyring::digest`]). `None` for the first key, which can't be confused with another one.
    pub current_digest: Option<[u8; 32]>,
    /// Number of the key that is to be used next; equal to `current` if no replacement is in progress.
    pub wanted: u32,
    /// The digest of the wanted key. It is `None` until a peer has generated that key.
    pub wanted_digest: Option<[u8; 32]>,
}

impl KeyInUse {
    /// Whether a replacement of the key is in progress.
    pub fn is_changing(&self) -> bool {
        self.wanted > self.current
    }
}

impl Default for KeyInUse {
    fn default() -> KeyInUse {
        KeyInUse { current: 1, current_digest: None, wanted: 1, wanted_digest: None }
    }
}

/// SHA-256 of a public key (`SubjectPublicKeyInfo`, DER).
#[stored]
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Hash, Serialize, Deserialize)]
pub struct Fingerprint(pub [u8; 32]);

/// What a peer has to know to connect to another one.
#[stored(fields = 3)]
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Neighbour {
    /// The other peer's id.
    pub peer: PeerId,
    /// `host:port` at which other peers reach it.
    pub addr: String,
    /// Fingerprint of the key with which it must authenticate; see [`Peer::key`].
    pub key: Fingerprint,
}

/// A peer's role in the Raft group.
#[stored(variants = 2)]
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum PeerRole {
    /// Receives the log but does not vote.
    Learner,
    /// Votes, once it has caught up with the log.
    Voter,
}

/// What kinds of work a peer can do, and how much.
#[stored(fields = 3)]
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct Capabilities {
    /// Names of its capabilities: [`Capabilities::SSH`], [`Capabilities::JMX`], and its labels, such as `zone=eu-1`.
    pub work: BTreeSet<String>,
    /// How many tasks it runs at once.
    pub tasks_max: u32,
    /// The version of rscaler.
    pub version: String,
}

impl Capabilities {
    /// The peer can collect the counters of nodes.
    pub const SSH: &str = "ssh";
    /// It can talk to JVMs over RMI, because it has a Java runtime.
    pub const JMX: &str = "jmx";
    /// The label that a peer gives itself if it can run Python programs. As a label, it is required: work that needs it waits
    /// until there is such a peer.
    pub const PYTHON: &str = "python=3";
    /// The label that a peer gives itself if it was built with the SDK for EC2.
    pub const EC2: &str = "provider=ec2";
    /// The label that a peer of `rscaler demo` gives itself, because it can start simulated hosts.
    pub const DEMO: &str = "provider=demo";

    /// Whether `text` is a label: `NAME=VALUE`, with letters, digits, `.`, `_` and `-`.
    pub fn is_label(text: &str) -> bool {
        text.len() <= 128
            && text.split_once('=').is_some_and(|(name, value)| is_label_part(name) && is_label_part(value))
    }

    /// Whether it has this capability.
    pub fn takes(&self, work: &str) -> bool {
        self.work.contains(work)
    }

    /// Returns how many of the capabilities in `needs` the peer has.
    pub fn count(&self, needs: &Needs) -> usize {
        needs.intersection(&self.work).count()
    }
}

fn is_label_part(part: &str) -> bool {
    !part.is_empty() && part.bytes().all(|b| b.is_ascii_alphanumeric() || b"._-".contains(&b))
}

/// A peer's session. A live peer renews it all the time. Nodes and tasks are assigned to sessions; when one ends, other
/// peers get its work.
#[stored(fields = 6)]
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Session {
    /// Identifies the session; see `rscaler_command::Command::OpenSession`.
    pub boot: u128,
    /// A number that each session gets from a replicated counter. Commands that name an earlier session are refused.
    pub epoch: u64,
    /// When it expires unless it is renewed.
    pub expires: Elapsed,
    /// A new leader has extended the session, and the peer has not renewed it since. It is not extended again before that.
    /// Otherwise a dead peer could keep its work during a series of elections.
    pub extended: bool,
    /// The kinds of work that the peer can do, and how much of it.
    pub capabilities: Capabilities,
    /// The peer gets no new work, because it is about to stop or was removed.
    pub draining: bool,
}

/// The peer that collects a node's counters.
#[stored(fields = 2)]
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Assignment {
    /// Only this peer reads the node's counters.
    pub peer: PeerId,
    /// Increases with each new assignment of the node. Samples of earlier assignments are refused.
    pub epoch: u64,
}

/// A join token, stored under its hash. One peer can join with it. It is kept until it expires, so that the peer can repeat
/// a join whose answer was lost.
#[stored(fields = 4)]
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct JoinToken {
    /// The deadline for joining, on the replicated monotonic clock.
    pub expires: Elapsed,
    /// The role of the peer that joins with it.
    pub role: PeerRole,
    /// A sealed key with which any peer can prove to the joining one that this control plane made the token
    /// (`rscaler_replication::engine::network::join`).
    pub proof: Sealed,
    /// The peer that joined with it.
    pub used: Option<PeerId>,
}
