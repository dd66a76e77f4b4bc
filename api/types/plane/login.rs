use rscaler_model::Name;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::{Grant, Role, Span, Time};

/// A user's name and password.
#[derive(Clone, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct Login {
    /// The name of the user.
    #[schema(value_type = String)]
    pub user: Name,
    /// The password of the user.
    #[schema(write_only)]
    pub password: String,
    /// How long the token is valid: 1m to 30d. Default: 12h.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub ttl: Option<Span>,
}

impl std::fmt::Debug for Login {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Login").field("user", &self.user).field("password", &"***").finish()
    }
}

/// The token that a login returns. It can never do more than its user can at that time, and it stops working when the
/// user's password changes.
#[derive(Clone, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct LoginAnswer {
    /// The token, for the header `Authorization: Bearer TOKEN`.
    pub token: String,
    /// When the token expires.
    pub expires: Time,
    /// The highest role that holds for the whole control plane. `null` if there are only limited ones.
    pub role: Option<Role>,
    /// All roles and where they hold, with those of groups. Those without `clusters` and `labels` hold everywhere.
    pub grants: Vec<Grant>,
}

impl std::fmt::Debug for LoginAnswer {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("LoginAnswer").field("token", &"***").field("expires", &self.expires).finish()
    }
}

/// A user's present password, and the one that replaces it.
#[derive(Clone, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct PasswordChange {
    /// The present password.
    #[schema(write_only)]
    pub password: String,
    /// The new password: at least 8 characters.
    #[schema(write_only)]
    pub new_password: String,
}

impl std::fmt::Debug for PasswordChange {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("PasswordChange").finish_non_exhaustive()
    }
}

/// The caller, as the API sees it.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, ToSchema)]
pub struct Identity {
    /// `user/NAME`, `token/NAME` or `oidc/PROVIDER/NAME`.
    pub actor: String,
    /// The highest role that holds for the whole control plane. `null` if there are only limited ones.
    pub role: Option<Role>,
    /// All roles and where they hold, with those of groups. Those without `clusters` and `labels` hold everywhere.
    pub grants: Vec<Grant>,
    /// When the token expires; absent if it never does.
    pub expires: Option<Time>,
}

/// Credentials for a new browser session: `user` and `password`, or a `token`, or the `ticket` of a session at another
/// peer, or what an identity `provider` has answered.
#[derive(Clone, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct NewSession {
    /// The name of the user.
    #[schema(value_type = Option<String>)]
    #[serde(default)]
    pub user: Option<Name>,
    /// The password of the user.
    #[schema(write_only)]
    #[serde(default)]
    pub password: Option<String>,
    /// A token, instead of user and password.
    #[schema(write_only)]
    #[serde(default)]
    pub token: Option<String>,
    /// The ticket of a session at another peer, instead of user and password.
    #[schema(write_only)]
    #[serde(default)]
    pub ticket: Option<String>,
    /// What an identity provider has sent the browser back with, instead of user and password.
    #[serde(default)]
    pub provider: Option<ProviderAnswer>,
}

/// The parameters with which an identity provider sends a browser back to `/login/callback`.
#[derive(Clone, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct ProviderAnswer {
    /// Proves that the person has logged in. It works once.
    #[schema(write_only)]
    pub code: String,
    /// Ties the answer to the browser that began the login.
    pub state: String,
}

/// The identity providers at which people can log in.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, ToSchema)]
pub struct LoginProviders {
    /// By name.
    pub providers: Vec<LoginProvider>,
    /// Whether there is no user yet, so that nobody can log in with a password.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub no_users: bool,
}

/// What anybody may know about an identity provider.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, ToSchema)]
pub struct LoginProvider {
    /// The name of the object.
    #[schema(value_type = String)]
    pub name: Name,
}

/// Where a browser has to go to log in.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, ToSchema)]
pub struct Redirect {
    /// An address of the identity provider.
    pub url: String,
}

impl std::fmt::Debug for NewSession {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("NewSession").field("user", &self.user).finish_non_exhaustive()
    }
}

/// The login of a browser: its user or token, its role and when it expires.
#[derive(Clone, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct Session {
    /// `user/NAME`, `token/NAME` or `oidc/PROVIDER/NAME`.
    pub actor: String,
    /// The highest role that holds for the whole control plane. `null` if there are only limited ones.
    pub role: Option<Role>,
    /// All roles and where they hold, with those of groups. Those without `clusters` and `labels` hold everywhere.
    pub grants: Vec<Grant>,
    /// When the session expires; absent if it never does.
    pub expires: Option<Time>,
    /// The peer that answered.
    pub peer: u64,
    /// The value for the header `X-CSRF-Token`, which every request that changes something needs.
    pub csrf: Option<String>,
    /// Starts a session with the same rights at a peer with another address. Valid for 15 minutes. Absent while the
    /// keys of the control plane are being replaced.
    pub ticket: Option<String>,
}

impl std::fmt::Debug for Session {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Session").field("actor", &self.actor).field("csrf", &"***").finish_non_exhaustive()
    }
}
