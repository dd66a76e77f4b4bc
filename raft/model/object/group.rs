use serde::{Deserialize, Serialize};

use super::{KindInfo, ObjectContent};
use crate::level::FIRST;
use crate::{KIB, References, Rights, ValidationErrors, stored};

/// A named set of rights. Users and tokens list the groups that they belong to, and an identity provider can assign further people to
/// groups.
#[stored(fields = 1)]
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Group {
    /// What its members may do.
    pub rights: Rights,
}

impl ObjectContent for Group {
    fn info() -> KindInfo {
        KindInfo { names: &["group", "groups"], level: FIRST, bytes_max: 16 * KIB, refers: true }
    }

    fn refer(&self, references: &mut References) {
        self.rights.refer(references);
    }

    fn check(&self, errors: &mut ValidationErrors) {
        self.rights.check(errors);
        errors.require(self.rights.groups.is_empty(), "/groups", "a group can't belong to other groups");
    }
}
