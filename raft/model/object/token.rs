use std::fmt;

use serde::{Deserialize, Serialize};

use super::{KindInfo, ObjectContent};
use crate::level::{FIRST, NARROW_ROLES};
use crate::{KIB, Name, References, Rights, Timestamp, ValidationErrors, stored};

/// A bearer token for programs and the CLI.
#[stored(fields = 4)]
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Token {
    /// What a client with this token may do. The token of a login has none of its own.
    pub rights: Rights,
    /// The hash by which its text is recognised.
    pub hash: TokenHash,
    /// When it expires; `None` for never.
    pub expires: Option<Timestamp>,
    /// Describes the login, if the token comes from a login at an identity provider.
    pub federated: Option<FederatedLogin>,
    /// The person who created the token, directly or through other tokens, such as `user/ada`.
    #[since(NARROW_ROLES)]
    pub creator: Option<String>,
}

/// What an identity provider has reported about a person who logged in.
#[stored(fields = 3)]
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct FederatedLogin {
    /// The name of the [`super::IdentityProvider`].
    pub provider: Name,
    /// The person's name at the provider. It has at most [`FederatedLogin::USER_BYTES_MAX`] bytes.
    pub user: String,
    /// The groups of this control plane to which the person's groups at the provider are mapped.
    pub groups: Vec<Name>,
}

impl FederatedLogin {
    /// The longest name of a person.
    pub const USER_BYTES_MAX: usize = 160;
}

impl Token {
    /// A token that does not come from an identity provider.
    pub fn new(rights: impl Into<Rights>, hash: TokenHash, expires: Option<Timestamp>) -> Token {
        Token { rights: rights.into(), hash, expires, federated: None, creator: None }
    }

    /// Label of a token whose text is in a peer's data directory. Its value is the peer's id. The token is deleted when that
    /// peer is removed.
    pub const PEER_LABEL: &str = "rscaler/peer";
}

impl ObjectContent for Token {
    fn info() -> KindInfo {
        KindInfo { names: &["token", "tokens"], level: FIRST, bytes_max: 20 * KIB, refers: true }
    }

    fn refer(&self, references: &mut References) {
        self.rights.refer(references);
    }

    fn check(&self, errors: &mut ValidationErrors) {
        self.rights.check(errors);
    }
}

/// A MAC of a token's text, made with a key of the keyring ([`crate::secrets::Keyring::token_hash`]).
///
/// When the keyring gets a new key, the MAC stays as it is, because the text is no longer known; the token keeps working.
/// Somebody who knows the old key still can't find the text, which contains 32 random bytes.
#[stored(fields = 2)]
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct TokenHash {
    /// Number of the keyring's key that it was made with.
    pub key_id: u32,
    /// Computed over the token's text with the key `key_id`.
    pub mac: [u8; 32],
}

impl fmt::Debug for TokenHash {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("TokenHash(***)")
    }
}
