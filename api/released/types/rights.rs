//! Rights as they were released. The jobs of a grant are among its labels.

use std::fmt;

use rscaler_raft::convert::Released;
use rscaler_raft::model;
use rscaler_types::{self as current, Expiry, FieldError, Labels, Name, Role, Time};
use serde::{Deserialize, Serialize};
use utoipa::openapi::{RefOr, Schema};
use utoipa::{PartialSchema, ToSchema};

use super::document::documents;
use crate::convert::{from_current, to_current};

#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(from = "current::Grant", into = "current::Grant")]
pub struct Grant {
    pub role: Role,
    pub clusters: Vec<Name>,
    pub labels: Labels,
    pub terminals: Option<bool>,
    pub secrets: Option<bool>,
}

#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct GivenRights {
    pub role: Option<Role>,
    pub terminals: Option<bool>,
    pub secrets: Option<bool>,
    pub grants: Vec<Grant>,
    pub groups: Vec<Name>,
}

#[derive(Clone, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct User {
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub role: Option<Role>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub terminals: Option<bool>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub secrets: Option<bool>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub grants: Vec<Grant>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schema(value_type = Vec<String>)]
    pub groups: Vec<Name>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(write_only)]
    pub password: Option<String>,
}

#[derive(Clone, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct Token {
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub role: Option<Role>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub terminals: Option<bool>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub secrets: Option<bool>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub grants: Vec<Grant>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schema(value_type = Vec<String>)]
    pub groups: Vec<Name>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub expires: Option<Expiry>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(read_only)]
    pub token: Option<String>,
}

#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct Group {
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub role: Option<Role>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub terminals: Option<bool>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub secrets: Option<bool>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub grants: Vec<Grant>,
}

#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, ToSchema)]
pub struct Identity {
    pub actor: String,
    pub role: Option<Role>,
    pub grants: Vec<Grant>,
    pub expires: Option<Time>,
}

#[derive(Clone, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct LoginAnswer {
    pub token: String,
    pub expires: Time,
    pub role: Option<Role>,
    pub grants: Vec<Grant>,
}

#[derive(Clone, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct Session {
    pub actor: String,
    pub role: Option<Role>,
    pub grants: Vec<Grant>,
    pub expires: Option<Time>,
    pub peer: u64,
    pub csrf: Option<String>,
    pub ticket: Option<String>,
}

documents!(User, Token, Group);

impl From<current::Grant> for Grant {
    fn from(grant: current::Grant) -> Grant {
        let labels = Labels(model::Grant::back(&grant.clone().into()).labels);
        let current::Grant { role, clusters, terminals, secrets, .. } = grant;
        Grant { role, clusters, labels, terminals, secrets }
    }
}

impl From<Grant> for current::Grant {
    fn from(Grant { role, clusters, labels, terminals, secrets }: Grant) -> current::Grant {
        let stored = model::Grant { labels: labels.0, ..model::Role::from(role).into() }.to_current();
        current::Grant {
            clusters,
            labels: Labels(stored.labels),
            jobs: stored.jobs,
            terminals,
            secrets,
            ..role.into()
        }
    }
}

impl From<Role> for Grant {
    fn from(role: Role) -> Grant {
        current::Grant::from(role).into()
    }
}

impl From<Grant> for model::Grant {
    fn from(grant: Grant) -> model::Grant {
        model::Grant::back(&current::Grant::from(grant).into())
    }
}

impl From<&model::Grant> for Grant {
    fn from(grant: &model::Grant) -> Grant {
        current::Grant::from(&grant.to_current()).into()
    }
}

impl fmt::Display for Grant {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        current::Grant::from(self.clone()).fmt(f)
    }
}

impl PartialSchema for Grant {
    fn schema() -> RefOr<Schema> {
        current::Grant::schema()
    }
}

impl ToSchema for Grant {
    fn schemas(schemas: &mut Vec<(String, RefOr<Schema>)>) {
        current::Grant::schemas(schemas);
    }
}

impl GivenRights {
    fn of(
        current::GivenRights { role, terminals, secrets, grants, groups }: current::GivenRights,
    ) -> GivenRights {
        GivenRights { role, terminals, secrets, grants: grants.into_iter().map(Into::into).collect(), groups }
    }

    pub fn convert(self) -> Result<model::Rights, FieldError> {
        Ok(model::Rights::back(&to_current::<current::GivenRights>(&self).convert()?))
    }
}

impl From<&model::Rights> for GivenRights {
    fn from(rights: &model::Rights) -> GivenRights {
        GivenRights::of((&rights.to_current()).into())
    }
}

impl fmt::Display for GivenRights {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        to_current::<current::GivenRights>(self).fmt(f)
    }
}

impl User {
    pub fn new(rights: GivenRights, password: Option<String>) -> User {
        let GivenRights { role, terminals, secrets, grants, groups } = rights;
        User { role, terminals, secrets, grants, groups, password }
    }

    pub fn rights(&self) -> GivenRights {
        GivenRights::of(to_current::<current::User>(self).rights())
    }
}

impl Token {
    pub fn new(rights: GivenRights, expires: Option<Expiry>) -> Token {
        let GivenRights { role, terminals, secrets, grants, groups } = rights;
        Token { role, terminals, secrets, grants, groups, expires, token: None }
    }

    pub fn rights(&self) -> GivenRights {
        GivenRights::of(to_current::<current::Token>(self).rights())
    }
}

/// Without the password.
impl fmt::Debug for User {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Debug::fmt(&to_current::<current::User>(self), f)
    }
}

/// Without the token.
impl fmt::Debug for Token {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Debug::fmt(&to_current::<current::Token>(self), f)
    }
}

/// Without the token.
impl fmt::Debug for LoginAnswer {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Debug::fmt(&to_current::<current::LoginAnswer>(self), f)
    }
}

/// Without its secrets.
impl fmt::Debug for Session {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Debug::fmt(&to_current::<current::Session>(self), f)
    }
}
