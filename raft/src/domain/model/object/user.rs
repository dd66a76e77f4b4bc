use serde::{Deserialize, Serialize};

use super::{KindInfo, ObjectContent};
use crate::level::FIRST;
use crate::model::{KIB, Name, Sealed};

/// A user, who logs in with a password.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct User {
    /// What they may do.
    pub role: Role,
    /// The hash of their password.
    pub password: PasswordHash,
}

impl User {
    /// The path that the password hash of the user `name` is sealed for.
    pub fn password_path(name: &Name) -> String {
        format!("user/{name}/password")
    }
}

impl ObjectContent for User {
    fn info() -> KindInfo {
        KindInfo { names: &["user", "users"], level: FIRST, bytes_max: KIB, refers: false }
    }
}

/// What a user or token may do. Each role includes the rights of the ones before it.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Hash, Serialize, Deserialize)]
pub enum Role {
    /// Read everything but secrets.
    Viewer,
    /// Also start and cancel runs, push samples, test connections and browse JVMs.
    Operator,
    /// Also change the configuration and manage the control plane.
    Admin,
}

/// A sealed password hash.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct PasswordHash {
    /// The Argon2id hash in PHC string format, sealed for [`User::password_path`].
    pub hash: Sealed,
    /// Identifies this password among those that the user has had. When it changes, the user's logins end.
    pub mark: PasswordMark,
}

/// The first bytes of a digest of a password hash. It can't be used to guess the password, since the hash has a random salt.
pub type PasswordMark = [u8; 8];
