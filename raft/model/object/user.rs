use serde::{Deserialize, Serialize};

use super::{KindInfo, ObjectContent};
use crate::level::FIRST;
use crate::{KIB, Name, References, Rights, Sealed, ValidationErrors, stored};

/// A user, who logs in with a password.
#[stored(fields = 2)]
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct User {
    /// What they may do.
    pub rights: Rights,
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
        KindInfo { names: &["user", "users"], level: FIRST, bytes_max: 16 * KIB, refers: true }
    }

    fn refer(&self, references: &mut References) {
        self.rights.refer(references);
    }

    fn check(&self, errors: &mut ValidationErrors) {
        self.rights.check(errors);
    }
}

/// A sealed password hash.
#[stored(fields = 2)]
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct PasswordHash {
    /// The Argon2id hash in PHC string format, sealed for [`User::password_path`].
    pub hash: Sealed,
    /// Identifies this password among those that the user has had. When it changes, the user's logins end.
    pub mark: PasswordMark,
}

/// The first bytes of a digest of a password hash. It can't be used to guess the password, since the hash has a random salt.
pub type PasswordMark = [u8; 8];
