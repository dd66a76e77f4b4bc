//! Logins: a user name and a password are exchanged for a token that expires. Browsers use a cookie instead:
//! [`super::session`].

use std::collections::BTreeMap;
use std::time::Duration;

use rscaler_access::caller;
use rscaler_command::{Change, Command, Expect, LoginEvent};
use rscaler_model::secrets::random;
use rscaler_model::{Actor, FederatedLogin, Kind, Name, Object, Rights, Spec, Timestamp};
use rscaler_state::State;
use warp::http::{HeaderValue, header};

use crate::auth;
use crate::request::Request;
use crate::routes::endpoint::{Answer, Endpoint};
use crate::routes::reply;
use crate::routes::resources::{token_text, verify_password};
use rscaler_access::Access;
use rscaler_access::caller::{Caller, LOGIN_LABEL, PASSWORD_LABEL, SESSION_LABEL, password_mark};
use rscaler_types::Problem;
use rscaler_types::{Identity, Login, LoginAnswer, Span, Time};

const LIFE_DEFAULT: Duration = Duration::from_secs(12 * 3600);
const LIFE_MAX: Duration = Duration::from_secs(30 * 24 * 3600);
/// Maximum number of logins of a user at the same time. A further one replaces the login that would expire first.
const LOGINS_MAX: usize = 50;
/// Maximum number of expired logins that are deleted with each new login.
const CLEARED_MAX: usize = 100;

pub(crate) fn endpoints() -> Vec<Endpoint> {
    vec![
        Endpoint::post("/api/v1/login", Access::Public, "Logs in and returns a token", login)
            .describe(
                "The token can never do more than its user can at that time, and it stops working when the user's password \
                 changes. `Idempotency-Key` is ignored here.",
            )
            .body::<Login>()
            .answers::<LoginAnswer>(200, "The token. It is returned only once."),
        Endpoint::post("/api/v1/login/token", Access::VIEWER.somewhere(), "Returns another token for the present login", further_token)
            .describe("With it, people who log in at an identity provider use the command line. It ends with the login that asked for it.")
            .answers::<LoginAnswer>(200, "The token. It is returned only once."),
        Endpoint::post("/api/v1/logout", Access::ANYBODY, "Logs out: deletes the token of this login", logout)
            .answers_nothing(204, "The token no longer works."),
        Endpoint::get("/api/v1/whoami", Access::ANYBODY, "Returns the identity and the roles of the caller", whoami)
            .answers::<Identity>(200, "The caller."),
    ]
}

async fn login(mut request: Request) -> Answer {
    request.query()?.finish()?;
    request.ctx.limiter().check_login(request.address)?;
    let body: Login = request.json().await?;
    let life = life(body.ttl)?;
    let basis = verified(&request, &body.user, body.password).await?;
    let issued = issue(&request, LoginEvent::LoggedIn, basis, request.ctx.now() + life).await?;
    reply_with_token(issued)
}

async fn further_token(request: Request) -> Answer {
    request.query()?.finish()?;
    let caller = request.caller()?;
    let basis = request.ctx.handle().read(|state| super::session::same_rights(state, &caller.token));
    let (Some(basis), Some(expires), true) = (basis, caller.expires, caller.login) else {
        return Err(Problem::conflict(format!(
            "token `{}` was not given by a login: use it as it is",
            caller.token
        )));
    };
    reply_with_token(issue(&request, LoginEvent::Continued, basis, expires).await?)
}

fn reply_with_token(issued: Issued) -> Answer {
    let Identity { role, grants, .. } = identity(&issued.caller);
    let answer = LoginAnswer { token: issued.text, expires: Time(issued.expires), role, grants };
    let mut response = reply::ok(&answer)?;
    response.headers_mut().insert(header::CACHE_CONTROL, HeaderValue::from_static("no-store"));
    Ok(response)
}

/// How long a login is valid.
pub(crate) fn life(asked: Option<Span>) -> Result<Duration, Problem> {
    let life = asked.map_or(LIFE_DEFAULT, |ttl| ttl.0);
    if life < Duration::from_secs(60) || life > LIFE_MAX {
        return Err(Problem::field("/ttl", "a login must last between 1m and 30d"));
    }
    Ok(life)
}

/// The identity and rights for which a token is issued.
pub(crate) struct Basis {
    pub(crate) actor: Actor,
    pub(crate) federated: Option<FederatedLogin>,
    pub(crate) labels: BTreeMap<String, String>,
    pub(crate) description: String,
}

/// Checks a user's password.
pub(crate) async fn verified(request: &Request, name: &Name, password: String) -> Result<Basis, Problem> {
    let ctx = &request.ctx;
    let user = ctx.handle().read(|state| match state.spec(Kind::User, name) {
        Some(Spec::User(user)) => Some(user.clone()),
        _ => None,
    });
    let is_password_right =
        verify_password(ctx, name, password, user.as_ref().map(|user| &user.password)).await?;
    let user = match user {
        Some(user) if is_password_right => user,
        _ => {
            ctx.login_failures().count(request.address, Some(name));
            return Err(Problem::unauthenticated("the user or the password is wrong"));
        }
    };
    Ok(Basis {
        actor: Actor::User(name.clone()),
        federated: None,
        labels: BTreeMap::from([
            (LOGIN_LABEL.to_string(), name.to_string()),
            (PASSWORD_LABEL.to_string(), password_mark(&user)),
        ]),
        description: format!("a login of user {name}"),
    })
}

/// A new token with its secret text.
pub(crate) struct Issued {
    pub(crate) text: String,
    pub(crate) caller: Caller,
    pub(crate) expires: Timestamp,
}

/// Creates a token. It also deletes expired logins and, if the user has too many, those that would expire first. When
/// it returns, this peer has applied the change.
pub(crate) async fn issue(
    request: &Request,
    event: LoginEvent,
    basis: Basis,
    expires: Timestamp,
) -> Result<Issued, Problem> {
    let ctx = &request.ctx;
    let suffix = random::<8>().map_err(|error| Problem::internal(&error))?;
    let name =
        Name::new(&format!("login-{}", hex::encode(suffix))).map_err(|error| Problem::internal(&error))?;
    let text = token_text(ctx, "login", &name, None)?;
    let hash = ctx.handle().keyring().token_hash(&text);
    let token = Box::new(rscaler_model::Token {
        rights: Rights::default(),
        hash,
        expires: Some(expires),
        federated: basis.federated,
        creator: None,
    });
    let mut changes = ctx.handle().read(|state| to_clear(state, &basis.labels));
    changes.push(Change::Put {
        name: name.clone(),
        spec: Spec::Token(token),
        labels: basis.labels,
        description: basis.description,
        expect: Expect::Absent,
    });
    let login = Command::ChangeLogins { event, changes };
    ctx.handle()
        .submit(request.origin_of(basis.actor, Some(name.clone())), login)
        .await
        .map_err(Problem::from)?;
    let caller = ctx.wait_for(|state| caller::caller(state, &name)).await;
    let caller = caller
        .ok_or_else(|| Problem::unavailable("this peer does not know the new login yet: log in again"))?;
    Ok(Issued { text, caller, expires })
}

/// Returns the changes that delete expired logins, and the logins beyond the limit that have the same user or base token as `labels`.
fn to_clear(state: &State, labels: &BTreeMap<String, String>) -> Vec<Change> {
    let now = state.clock().expiry;
    let mut cleared = Vec::new();
    let mut own = Vec::new();
    for (name, object) in state.objects_of(Kind::Token).filter(|(_, object)| caller::is_login(object)) {
        let Spec::Token(token) = &object.spec else { continue };
        if token.expires.is_some_and(|expires| expires <= now) {
            if cleared.len() < CLEARED_MAX {
                cleared.push(token_deletion(name, object));
            }
        } else if [LOGIN_LABEL, SESSION_LABEL]
            .iter()
            .all(|key| object.meta.labels.get(*key) == labels.get(*key))
        {
            own.push((token.expires, name, object));
        }
    }
    own.sort_by_key(|(expires, _, _)| *expires);
    let too_many = (own.len() + 1).saturating_sub(LOGINS_MAX);
    cleared.extend(own.iter().take(too_many).map(|(_, name, object)| token_deletion(name, object)));
    cleared
}

fn token_deletion(name: &Name, object: &Object) -> Change {
    Change::Delete { kind: Kind::Token, name: name.clone(), expect: Expect::Version(object.meta.version) }
}

async fn logout(request: Request) -> Answer {
    request.query()?.finish()?;
    let caller = request.caller()?;
    if !caller.login {
        return Err(Problem::conflict(format!(
            "token `{}` was not given by a login: an admin can delete it",
            caller.token
        )));
    }
    let change = Change::Delete { kind: Kind::Token, name: caller.token.clone(), expect: Expect::Present };
    let token = caller.token.clone();
    request.submit(0, Command::ChangeLogins { event: LoginEvent::LoggedOut, changes: vec![change] }).await?;
    request.ctx.wait_for(|state| state.object(Kind::Token, &token).is_none().then_some(())).await;
    let mut response = reply::no_content()?;
    if auth::session_cookie(&request.headers).is_some() {
        super::session::set_cookie(&request, &mut response, auth::SESSION_COOKIE, "", Duration::ZERO)?;
    }
    Ok(response)
}

async fn whoami(request: Request) -> Answer {
    request.query()?.finish()?;
    reply::ok(&identity(request.caller()?))
}

pub(crate) fn identity(caller: &Caller) -> Identity {
    Identity {
        actor: caller.actor.to_string(),
        role: caller.role().map(Into::into),
        grants: caller.grants.iter().map(Into::into).collect(),
        expires: caller.expires.map(Time),
    }
}
