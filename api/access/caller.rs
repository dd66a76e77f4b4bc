//! Finds out who a token belongs to, and which rights it has now.
//!
//! A token from a login can never do more than its user can at present, and it stops working when the user's password changes.

use std::sync::Arc;

use rscaler_model::secrets::sha256;
use rscaler_model::{
    Actor, FederatedLogin, Grant, Group, Kind, Name, Object, Rights, Timestamp, Token, TokenHash, User,
};
use rscaler_state::State;
use rscaler_types::Problem;

/// Labels with this prefix are set by the API. Documents may not set them.
pub const OWN_LABELS: &str = "rscaler/";
/// The token of a login has this label. Its value is the name of the user, or `oidc/PROVIDER/NAME`.
pub const LOGIN_LABEL: &str = "rscaler/login";
/// If a browser session was started with a token, this label of the session's token names the original token.
pub const SESSION_LABEL: &str = "rscaler/session";
/// If a browser session was started from a login, this label of the session's token names the login's token, as `NAME/MARK`
/// ([`token_mark`]).
pub const BEGUN_LABEL: &str = "rscaler/begun-with";
/// The mark of the user's password ([`password_mark`]), of the identity provider ([`provider_mark`]) or of the session's base
/// token ([`token_mark`]) when this token was created. If it has changed, this token no longer works.
pub const PASSWORD_LABEL: &str = "rscaler/password";

/// The sender of a request.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Caller {
    /// The identity under which events record the caller.
    pub actor: Actor,
    /// The caller's own grants and those of the caller's groups.
    pub grants: Arc<[Grant]>,
    /// The name of the token that was sent.
    pub token: Name,
    /// When the caller's token expires.
    pub expires: Option<Timestamp>,
    /// Whether the token comes from a login.
    pub login: bool,
    /// Distinguishes the token from a later one of the same name.
    pub hash: TokenHash,
}

/// Returns the same caller with the rights that its token has now.
///
/// # Errors
/// 401 if the token no longer works.
pub fn refreshed(state: &State, earlier: &Caller) -> Result<Caller, Problem> {
    let known = state.token_by_hash(&earlier.hash);
    known.and_then(|(name, _)| caller(state, name)).ok_or_else(|| {
        Problem::unauthenticated(
            "this token no longer works: it was deleted, it has expired, or its user's password was changed",
        )
    })
}

/// What the token `name` may do now. `None` if the token was deleted or has expired, if the user's password or the identity
/// provider has changed since the login, or if the token from which the session was started no longer works.
pub fn caller(state: &State, name: &Name) -> Option<Caller> {
    let labels = &state.object(Kind::Token, name)?.meta.labels;
    let token = state.valid_token(name)?;
    let new_caller = |actor, rights: &Rights, login| {
        let grants = rights.grants(|group| rights_of_group(state, group)).cloned().collect();
        Caller { actor, grants, token: name.clone(), expires: token.expires, login, hash: token.hash }
    };
    let mark = labels.get(PASSWORD_LABEL);
    if let Some(base) = labels.get(SESSION_LABEL) {
        let (base_name, base) = unchanged_token(state, base, mark?)?;
        return Some(new_caller(Actor::Token(base_name), &base.rights, true));
    }
    let Some(login) = labels.get(LOGIN_LABEL) else {
        return Some(new_caller(Actor::Token(name.clone()), &token.rights, false));
    };
    if let Some(begun) = labels.get(BEGUN_LABEL) {
        let (name, mark) = begun.split_once('/')?;
        unchanged_token(state, name, mark)?;
    }
    if let Some(FederatedLogin { provider, user, groups }) = &token.federated {
        let is_same = mark == Some(&provider_mark(state.object(Kind::IdentityProvider, provider)?));
        let rights = Rights { groups: groups.clone(), ..Rights::default() };
        return is_same
            .then(|| new_caller(Actor::Federated(provider.clone(), user.as_str().into()), &rights, true));
    }
    let user_name = Name::new(login).ok()?;
    let user: &User = state.spec(Kind::User, &user_name)?.get()?;
    (mark == Some(&password_mark(user))).then(|| new_caller(Actor::User(user_name), &user.rights, true))
}

pub(super) fn rights_of_group<'a>(state: &'a State, name: &Name) -> Option<&'a Rights> {
    Some(&state.spec(Kind::Group, name)?.get::<Group>()?.rights)
}

/// Returns a fingerprint that changes whenever the identity provider is changed. The provider's logins then end, because their groups may
/// no longer be right.
pub fn provider_mark(provider: &Object) -> String {
    format!("{}.{}", provider.meta.uid, provider.meta.version)
}

/// The token from which a session was started, if it still exists unchanged and has not expired.
fn unchanged_token<'a>(state: &'a State, name: &str, mark: &str) -> Option<(Name, &'a Token)> {
    let name = Name::new(name).ok()?;
    let token = state.valid_token(&name)?;
    (token_mark(token) == mark).then_some((name, token))
}

/// Returns a fingerprint that changes when the user's password changes. It reveals nothing about the password.
pub fn password_mark(user: &User) -> String {
    hex::encode(user.password.mark)
}

/// Returns a fingerprint that distinguishes tokens which had the same name. It reveals nothing about the token.
pub fn token_mark(token: &Token) -> String {
    hex::encode(&sha256(&[hex::encode(token.hash.mac).as_bytes()])[..8])
}

/// Whether the token comes from a login or belongs to a browser session.
pub fn is_login(object: &Object) -> bool {
    object.meta.labels.contains_key(LOGIN_LABEL) || object.meta.labels.contains_key(SESSION_LABEL)
}

#[cfg(any(test, feature = "testing"))]
impl Caller {
    /// Creates a caller for tests. Its token is not stored in any state.
    pub fn for_tests(actor: Actor, role: rscaler_model::Role, token: Name) -> Caller {
        Caller {
            actor,
            grants: [role.into()].into(),
            token,
            expires: None,
            login: false,
            hash: TokenHash { key_id: 1, mac: [0; 32] },
        }
    }
}
