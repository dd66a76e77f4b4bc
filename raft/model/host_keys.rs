use serde::{Deserialize, Serialize};

use crate::stored;

/// Identifies a host by the whole path to it: host name or address and port of each jump host, the outermost first, and of
/// the host itself. The same address behind different jump hosts is a different host.
#[stored]
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub struct HostPath(pub Vec<(String, u16)>);

/// The recorded keys of a host.
#[stored(fields = 2)]
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct RecordedKeys {
    /// The host that the keys belong to. If the node's address was changed, this may no longer be the node's host.
    pub path: HostPath,
    /// The keys in OpenSSH's public key format, without comments.
    pub keys: Vec<String>,
}
