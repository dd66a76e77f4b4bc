//! The messages in frames: requests, their answers, and the handshake. Each is the body of a [`super::frame`], encoded
//! in an envelope. The requests of Raft itself are in [`crate::engine::consensus`].

use std::fmt;
use std::sync::Arc;

use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use super::frame::Kind;
use crate::engine::identity::ControlPlaneId;
use rscaler_codec::FormatKind;
use rscaler_model::secrets::SecretBytes;
use rscaler_model::{Fingerprint, LogPosition, Neighbour, PeerId};

/// The versions of the protocol that this program speaks, oldest and newest.
pub const PROTOCOLS: (u16, u16) = (1, 1);

/// A request and the type of its answer.
pub trait Request: Serialize + DeserializeOwned + Send + 'static {
    /// Its number on the wire.
    const KIND: Kind;
    /// The newest schema of request and answer that this version reads and writes.
    const SCHEMA: u16 = 1;
    /// The type of the answer.
    type Answer: Serialize + DeserializeOwned + Send + 'static;
}

/// Encodes a body in an envelope.
///
/// # Errors
/// [`rscaler_codec::Error::TooLarge`].
pub fn encode<T: Serialize>(schema: u16, value: &T) -> Result<Vec<u8>, rscaler_codec::Error> {
    rscaler_codec::encode(FormatKind::Frame, schema, value)
}

/// Reads what [`encode`] wrote.
///
/// # Errors
/// [`rscaler_codec::Error`].
pub fn decode<T: DeserializeOwned>(schema: u16, bytes: &[u8]) -> Result<T, rscaler_codec::Error> {
    rscaler_codec::decode(FormatKind::Frame, schema, bytes)
}

/// The first frame of a connection, from the side that dialled.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Hello {
    /// The oldest and newest version of the protocol that the sender speaks.
    pub protocols: (u16, u16),
    /// The control plane that the sender belongs to.
    pub control_plane: ControlPlaneId,
    /// The sender. Must match its certificate.
    pub peer: PeerId,
    /// A random number that changes at each start of the sender's process.
    pub boot: u128,
    /// The last entry of its log. Absent while the peer starts.
    pub last: Option<LogPosition>,
}

/// The answer to [`Hello`].
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Welcome {
    /// The version of the protocol for this connection.
    pub protocol: u16,
    /// The id of the peer that accepted the connection.
    pub peer: PeerId,
    /// A random number that changes at each start of the sender's process.
    pub boot: u128,
    /// The last entry of its log. Absent while the peer starts.
    pub last: Option<LogPosition>,
}

impl Request for Hello {
    const KIND: Kind = Kind::Hello;
    type Answer = Welcome;
}

/// Why a request was not served.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, thiserror::Error)]
#[error("{message}")]
pub struct Failure {
    /// The kind of failure.
    pub code: FailureCode,
    /// The reason, as text for people.
    pub message: String,
}

/// Kinds of failures, grouped by how the requesting side can react. The order of the variants is part of the format, so add new ones only
/// at the end.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum FailureCode {
    /// This peer does not lead, or can't serve the request now. Try again, or ask another peer.
    Unavailable,
    /// Too many requests are in progress. Try again later.
    Busy,
    /// The request may have been carried out, or may still be.
    Unknown,
    /// The request is not allowed or not possible.
    Refused,
    /// The request can't be decoded, or this version does not know it.
    NotUnderstood,
    /// The two peers have no version of the protocol in common.
    Version,
    /// The requesting peer was removed from the control plane.
    Removed,
    /// The requesting peer lacks entries that it has acknowledged: it started on an older copy of its disk.
    Forgot,
}

impl Failure {
    /// Combines a code for programs with a message for people.
    pub fn new(code: FailureCode, message: impl Into<String>) -> Failure {
        Failure { code, message: message.into() }
    }
}

/// Asks for the status of a peer. Each peer asks each other one about twice a second.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Ping {}

/// The answer to [`Ping`].
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct Pong {
    /// The newest term it knows.
    pub term: u64,
    /// The leader, as far as it knows.
    pub leader: Option<PeerId>,
    /// Index of its last entry.
    pub last_log: u64,
    /// Index of the last entry it applied.
    pub applied: u64,
    /// The reason why the peer would refuse writes as the leader. It is set if its disk is nearly full.
    pub refuses: Option<String>,
}

impl Request for Ping {
    const KIND: Kind = Kind::Ping;
    type Answer = Pong;
}

/// Asks to join the control plane.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Join {
    /// The oldest and newest version of the protocol that the sender speaks.
    pub protocols: (u16, u16),
    /// Its feature level ([`rscaler_model::level`]).
    pub feature_level: u16,
    /// The secret of the join token, which authorizes the request.
    pub secret: SecretBytes,
    /// The fingerprint of its key. From then on the other peers recognise it by that key.
    pub key: Fingerprint,
    /// The name that the new peer asks for.
    pub name: String,
    /// `host:port` where other peers will reach it.
    pub peer_addr: String,
    /// Where clients will reach its API.
    pub api_url: String,
}

/// Asks for a proof that the answering peer's control plane knows a join token, before the token itself is sent.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Challenge {
    /// The hash under which the state stores the token.
    pub token: [u8; 32],
}

impl Request for Challenge {
    const KIND: Kind = Kind::Challenge;
    /// The answer is the proof that [`rscaler_model::secrets::join_token::prove`] computes.
    type Answer = [u8; 32];
}

/// The data that a new peer receives when it is admitted.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Joined {
    /// The id that the control plane has assigned to the new peer.
    pub peer: PeerId,
    /// The control plane that it has joined.
    pub control_plane: ControlPlaneId,
    /// The control plane's secret keys: an encoded [`rscaler_model::secrets::Keyring`].
    pub keyring: SecretBytes,
    /// The addresses and keys with which it connects to the other peers.
    pub members: Vec<Neighbour>,
}

impl Request for Join {
    const KIND: Kind = Kind::Join;
    type Answer = Joined;
}

/// Asks for the peers of the control plane, as recorded in the state of the asked peer.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct AskPeers {}

impl Request for AskPeers {
    const KIND: Kind = Kind::Peers;
    type Answer = Vec<Neighbour>;
}

/// Asks for the control plane's secret keys, because some are missing or outdated at the requesting peer.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct AskKeys {}

impl Request for AskKeys {
    const KIND: Kind = Kind::Keys;
    /// An encoded [`rscaler_model::secrets::Keyring`].
    type Answer = SecretBytes;
}

/// Announces to another peer where the sender listens, because the other one may not have that in its state.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(crate) struct TellAddress {
    /// `host:port`.
    pub(crate) addr: String,
}

impl Request for TellAddress {
    const KIND: Kind = Kind::Address;
    type Answer = ();
}

impl fmt::Debug for Join {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Join")
            .field("name", &self.name)
            .field("peer_addr", &self.peer_addr)
            .finish_non_exhaustive()
    }
}

impl fmt::Debug for Joined {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Joined").field("peer", &self.peer).finish_non_exhaustive()
    }
}

/// Shared bytes, encoded as a whole instead of byte by byte.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Blob(#[serde(with = "rscaler_codec::bytes")] pub Arc<[u8]>);

impl fmt::Debug for Blob {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Blob({} bytes)", self.0.len())
    }
}

/// The newest version of the protocol that both sides speak.
pub fn common_protocol(theirs: (u16, u16)) -> Result<u16, Failure> {
    let newest = PROTOCOLS.1.min(theirs.1);
    if newest >= PROTOCOLS.0 && newest >= theirs.0 {
        return Ok(newest);
    }
    Err(Failure::new(
        FailureCode::Version,
        format!(
            "the peers have no version of their protocol in common: one speaks {} to {}, the other {} to {}; upgrade the older one",
            theirs.0, theirs.1, PROTOCOLS.0, PROTOCOLS.1
        ),
    ))
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    #[test]
    fn the_newest_common_protocol_is_spoken() {
        for (theirs, common) in [((1, 1), Some(1)), ((1, 9), Some(1)), ((2, 9), None), ((0, 0), None)] {
            assert_eq!(common_protocol(theirs).ok(), common, "{theirs:?}");
        }
    }

    #[test]
    fn blobs_read_back() {
        let blob = Blob(vec![1, 2, 3].into());
        let bytes = encode(1, &(blob.clone(), 5u8)).unwrap();
        assert_eq!(decode::<(Blob, u8)>(1, &bytes).unwrap(), (blob, 5));
    }

    #[test]
    fn nothing_secret_is_printed() {
        let join = Join {
            protocols: PROTOCOLS,
            feature_level: 1,
            secret: SecretBytes::new(b"hush".to_vec()),
            key: Fingerprint([0; 32]),
            name: "p".to_string(),
            peer_addr: String::new(),
            api_url: String::new(),
        };
        assert!(!format!("{join:?}").contains("104"));
    }
}
