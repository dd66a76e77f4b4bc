use serde::{Deserialize, Serialize};

use super::{KindInfo, ObjectContent};
use crate::level::FIRST;
use crate::{KIB, Name, Sealed, ValidationErrors, stored};

/// A secret, whose value is sealed with the control plane's key ([`crate::secrets`]).
#[stored(fields = 1)]
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Secret {
    /// The encrypted value. Reading it needs the keyring.
    pub sealed: Sealed,
}

impl Secret {
    /// The path that the value of the secret `name` is sealed for.
    pub fn path(name: &Name) -> String {
        format!("secret/{name}")
    }
}

impl ObjectContent for Secret {
    fn info() -> KindInfo {
        KindInfo { names: &["secret", "secrets"], level: FIRST, bytes_max: 65 * KIB, refers: false }
    }

    fn check(&self, errors: &mut ValidationErrors) {
        errors.require(self.sealed.ciphertext.len() <= 64 * KIB, "/value", "a secret takes at most 64 KiB");
    }
}
