use std::fmt;

use rscaler_raft::model::{self, Kind};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::variants::same_variants;
use super::{Document, FieldError, Fields, Filter};

/// What a user or token may do. Each role includes the ones before it:
///
/// - `viewer`: read everything except secrets.
/// - `operator`: also run and cancel commands, actions and triggers, browse JVMs, and push samples.
/// - `admin`: everything.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "kebab-case")]
pub enum Role {
    /// Read everything except secrets.
    Viewer,
    /// Also run and cancel commands, actions and triggers, browse JVMs, and push samples.
    Operator,
    /// Also change the configuration and manage the control plane.
    Admin,
}

same_variants! { Role { Viewer, Operator, Admin } }

impl Role {
    /// The role as it is written in documents.
    pub fn as_str(self) -> &'static str {
        match self {
            Role::Viewer => "viewer",
            Role::Operator => "operator",
            Role::Admin => "admin",
        }
    }
}

/// A person who can log in.
#[derive(Clone, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct User {
    /// What this user may do: `viewer` reads, `operator` also runs actions, `admin` does everything.
    pub role: Role,
    /// The password: at least 8 characters. A new user needs one; leave it out to keep the present one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(write_only)]
    pub password: Option<String>,
}

impl fmt::Debug for User {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("User").field("role", &self.role).field("password", &"***").finish()
    }
}

impl Document for User {
    const KIND: Kind = Kind::User;
    const FILTERS: &'static [Filter<model::User>] =
        &[("role", "Only those with this role.", |user, _, role| Role::from(user.role).as_str() == role)];
    type Content = model::User;

    fn convert(self) -> Result<Fields, Vec<FieldError>> {
        Ok(Fields::User(self))
    }

    fn show(user: &model::User) -> Self {
        User { role: user.role.into(), password: None }
    }
}
