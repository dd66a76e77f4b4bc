use std::fmt;

use rscaler_model::Kind;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::plane::rights::has_role;
use crate::{Document, FieldError, Fields, Filter, GivenRights, Grant, Name, Role};

/// A person who can log in.
#[serde_with::skip_serializing_none]
#[derive(Clone, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct User {
    /// What this user may do in the whole control plane: `viewer` reads, `operator` also runs actions, `admin` does everything. Empty:
    /// only what `grants` and `groups` allow.
    pub role: Option<Role>,
    /// With `role`: whether terminals may be opened and replayed. Default: yes for operators and admins.
    pub terminals: Option<bool>,
    /// With `role`: whether secrets may be set, and used in commands. Default: yes for admins.
    pub secrets: Option<bool>,
    /// Further roles, each for some clusters or labels.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub grants: Vec<Grant>,
    /// The groups whose rights are added.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schema(value_type = Vec<String>)]
    pub groups: Vec<Name>,
    /// The password: at least 8 characters. A new user needs one; leave it out to keep the present one.
    #[schema(write_only)]
    pub password: Option<String>,
}

impl User {
    /// A document with these rights.
    pub fn new(rights: GivenRights, password: Option<String>) -> User {
        let GivenRights { role, terminals, secrets, grants, groups } = rights;
        User { role, terminals, secrets, grants, groups, password }
    }

    /// The user's role, grants and groups.
    pub fn rights(&self) -> GivenRights {
        let User { role, terminals, secrets, grants, groups, .. } = self.clone();
        GivenRights { role, terminals, secrets, grants, groups }
    }
}

impl fmt::Debug for User {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("User").field("rights", &self.rights()).field("password", &"***").finish()
    }
}

impl Document for User {
    const KIND: Kind = Kind::User;
    const FILTERS: &'static [Filter<rscaler_model::User>] =
        &[("role", "Only those with this role.", |user, _, role| has_role(&user.rights, role))];
    type Content = rscaler_model::User;

    fn convert(self) -> Result<Fields, Vec<FieldError>> {
        Ok(Fields::User(self))
    }

    fn show(user: &rscaler_model::User) -> Self {
        User::new((&user.rights).into(), None)
    }
}
