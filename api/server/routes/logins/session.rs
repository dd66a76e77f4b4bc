//! Browser sessions.
//!
//! A session is a token like that of a login. It is kept in a cookie that scripts cannot read, and like all tokens it
//! works at every peer. But browsers send cookies only to the host that set them. To continue at a peer with another
//! address, the page sends a *ticket*, and gets a new session with the same rights there. A ticket is valid for one
//! session and for a short time, and it is signed with the current key of the keyring, so a backup or the stored state
//! is not enough to forge one. While that key is being replaced, such as after a peer was removed, there are no valid
//! tickets, and users have to log in again.

use std::collections::BTreeMap;
use std::time::Duration;

use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use rscaler_access::caller;
use rscaler_command::LoginEvent;
use rscaler_model::secrets::Purpose;
use rscaler_model::{Kind, Name, Object, Spec, Timestamp, TokenHash};
use rscaler_state::State;
use warp::http::{HeaderValue, header};
use warp::reply::Response;

use super::login::{self, Basis};
use super::oidc_login;
use crate::auth;
use crate::auth::SESSION_COOKIE;
use crate::context::Context;
use crate::request::Request;
use crate::routes::endpoint::{Answer, Endpoint};
use crate::routes::reply;
use rscaler_access::Access;
use rscaler_access::caller::{BEGUN_LABEL, Caller, LOGIN_LABEL, PASSWORD_LABEL, SESSION_LABEL};
use rscaler_types::Problem;
use rscaler_types::{Identity, NewSession, Session};

/// How long a ticket is valid.
const TICKET_LIFE: Duration = Duration::from_secs(15 * 60);

pub(crate) fn endpoints() -> Vec<Endpoint> {
    vec![
        Endpoint::post("/api/v1/session", Access::Public, "Starts a browser session", begin)
            .describe(
                "Give `user` and `password`, or `token`, or `ticket`, or `provider`. The answer sets a cookie (HttpOnly, SameSite=Strict) \
                 that replaces the token in all other requests. Requests that change something also need the header \
                 `X-CSRF-Token` with the value of `csrf`. `POST /api/v1/logout` ends the session. `Idempotency-Key` is ignored \
                 here.",
            )
            .body::<NewSession>()
            .answers::<Session>(200, "The session."),
        Endpoint::get("/api/v1/session", Access::VIEWER.somewhere(), "Returns the present session, with its CSRF token", show)
            .answers::<Session>(200, "The session. Without `csrf` and `ticket` if the request has a token instead of the cookie."),
    ]
}

async fn begin(mut request: Request) -> Answer {
    request.query()?.finish()?;
    request.ctx.limiter().check_login(request.address)?;
    // Pages of other sites can send requests with other media types without a CORS preflight.
    if request.media_type()?.as_deref() != Some("application/json") {
        return Err(Problem::media_type(
            "send the credentials as JSON, with `Content-Type: application/json`",
        ));
    }
    let body: NewSession = request.json().await?;
    let ctx = request.ctx.clone();
    let now = ctx.now();
    let (event, basis, until) = match body {
        NewSession {
            user: Some(user),
            password: Some(password),
            token: None,
            ticket: None,
            provider: None,
        } => (LoginEvent::LoggedIn, login::verified(&request, &user, password).await?, None),
        NewSession { user: None, password: None, token: Some(token), ticket: None, provider: None } => {
            let caller = auth::find_caller(&ctx, token.trim(), request.address).await;
            if caller.as_ref().is_err_and(|problem| problem.status == 401) {
                ctx.login_failures().count(request.address, None);
            }
            let caller = caller?;
            let basis = ctx.handle().read(|state| same_rights(state, &caller.token));
            (LoginEvent::LoggedIn, basis.ok_or_else(ended)?, caller.expires)
        }
        NewSession { user: None, password: None, token: None, ticket: Some(ticket), provider: None } => {
            let name = opened(&ctx, &ticket).await?;
            let found =
                ctx.handle().read(|state| caller::caller(state, &name).zip(same_rights(state, &name)));
            let (caller, basis) = found.ok_or_else(ended)?;
            (LoginEvent::Continued, basis, caller.expires)
        }
        NewSession { user: None, password: None, token: None, ticket: None, provider: Some(answer) } => {
            (LoginEvent::LoggedIn, oidc_login::finish(&request, answer).await?, None)
        }
        _ => {
            return Err(Problem::malformed(
                "give `user` and `password`, or `token`, or `ticket`, or `provider`",
            ));
        }
    };
    let expires = (now + login::life(None)?).min(until.unwrap_or(Timestamp(i64::MAX)));
    let issued = login::issue(&request, event, basis, expires).await?;
    let mut response = described(&ctx, &issued.caller, Some(&issued.text))?;
    set_cookie(&request, &mut response, SESSION_COOKIE, &issued.text, expires.since(now))?;
    Ok(response)
}

async fn show(request: Request) -> Answer {
    request.query()?.finish()?;
    let has_header = request.headers.contains_key(header::AUTHORIZATION);
    let caller = request.caller()?;
    let cookie = if has_header { None } else { auth::session_cookie(&request.headers) };
    described(&request.ctx, caller, cookie)
}

fn described(ctx: &Context, caller: &Caller, cookie: Option<&str>) -> Answer {
    let Identity { actor, role, grants, expires } = login::identity(caller);
    let csrf = cookie.map(auth::csrf_token);
    let ticket = cookie.and_then(|_| ticket(ctx, caller));
    let mut response =
        reply::ok(&Session { actor, role, grants, expires, peer: ctx.handle().local().0, csrf, ticket })?;
    response.headers_mut().insert(header::CACHE_CONTROL, HeaderValue::from_static("no-store"));
    Ok(response)
}

/// Scripts cannot read the cookie, and browsers do not send it with requests from other sites.
pub(crate) fn set_cookie(
    request: &Request,
    response: &mut Response,
    name: &str,
    value: &str,
    life: Duration,
) -> Result<(), Problem> {
    // Use the scheme that the browser sees. A proxy may terminate TLS before this peer.
    let origin = request.headers.get(header::ORIGIN).map_or(&[][..], HeaderValue::as_bytes);
    let secure = if origin.starts_with(b"https://") { "; Secure" } else { "" };
    let base = crate::proxy::base_path(&request.headers);
    let path = if base.is_empty() { "/" } else { base };
    let cookie =
        format!("{name}={value}; Path={path}; HttpOnly; SameSite=Strict; Max-Age={}{secure}", life.as_secs());
    let cookie = HeaderValue::from_str(&cookie).map_err(|error| Problem::internal(&error))?;
    response.headers_mut().append(header::SET_COOKIE, cookie);
    Ok(())
}

fn ended() -> Problem {
    Problem::unauthenticated("the session has ended: log in again")
}

/// Returns the rights for a new token that is derived from this one. The new token stops working when this one does.
pub(crate) fn same_rights(state: &State, name: &Name) -> Option<Basis> {
    let object = state.object(Kind::Token, name)?;
    let Spec::Token(token) = &object.spec else { return None };
    let (labels, whose) = basis_labels(object, name, token);
    let actor = caller::caller(state, name)?.actor;
    let federated = token.federated.clone();
    Some(Basis { actor, federated, labels, description: format!("a session of {whose}") })
}

fn basis_labels(
    object: &Object,
    name: &Name,
    token: &rscaler_model::Token,
) -> (BTreeMap<String, String>, String) {
    let mut labels = BTreeMap::new();
    for key in [LOGIN_LABEL, SESSION_LABEL, PASSWORD_LABEL, BEGUN_LABEL] {
        if let Some(value) = object.meta.labels.get(key) {
            labels.insert(key.to_string(), value.clone());
        }
    }
    if let Some(user) = labels.get(LOGIN_LABEL) {
        let whose = format!("user {user}");
        // The new session depends on the first login, even if the session in between is deleted.
        labels
            .entry(BEGUN_LABEL.to_string())
            .or_insert_with(|| format!("{name}/{}", caller::token_mark(token)));
        return (labels, whose);
    }
    if let Some(base) = labels.get(SESSION_LABEL) {
        let whose = format!("token {base}");
        return (labels, whose);
    }
    let labels = BTreeMap::from([
        (SESSION_LABEL.to_string(), name.to_string()),
        (PASSWORD_LABEL.to_string(), caller::token_mark(token)),
    ]);
    (labels, format!("token {name}"))
}

/// Whether tickets that were signed with this key are accepted. A key that is being replaced still encrypts secrets,
/// but a removed peer could use it to sign tickets.
fn is_accepted_key(ctx: &Context, key_id: u32) -> bool {
    ctx.handle().read(|state| key_id >= state.keys().wanted)
}

/// Creates a ticket: `NAME.MS.KEY.MAC`, with the name of the session, its expiry time, the id of the key, and a MAC
/// that only peers can create. `None` if the ticket would not be accepted.
fn ticket(ctx: &Context, session: &Caller) -> Option<String> {
    let until = (ctx.now() + TICKET_LIFE).min(session.expires?).0;
    let signed = signed(&session.token, until, &session.hash);
    let (key_id, mac) = ctx.handle().keyring().mac(Purpose::SessionTicket, signed.as_bytes());
    is_accepted_key(ctx, key_id)
        .then(|| format!("{}.{until}.{key_id}.{}", session.token, URL_SAFE_NO_PAD.encode(mac)))
}

/// The text that the MAC of a ticket is computed from. The hash distinguishes the session from a later one of the same
/// name.
fn signed(name: &Name, until: i64, hash: &TokenHash) -> String {
    format!("{name}/{until}/{}", hex::encode(hash.mac))
}

/// Splits a ticket into the name, the expiry time, the id of the key, and the MAC.
fn parse(ticket: &str) -> Option<(Name, i64, u32, Vec<u8>)> {
    // Split from the end, because names may contain dots.
    let mut parts = ticket.rsplitn(4, '.');
    let mac = URL_SAFE_NO_PAD.decode(parts.next()?).ok()?;
    let key_id = parts.next()?.parse().ok()?;
    let until = parts.next()?.parse().ok()?;
    Some((Name::new(parts.next()?).ok()?, until, key_id, mac))
}

/// Checks a ticket and returns the name of its session.
async fn opened(ctx: &Context, ticket: &str) -> Result<Name, Problem> {
    let (name, until, key_id, mac) = parse(ticket).ok_or_else(invalid_ticket)?;
    if until <= ctx.now().0 {
        return Err(invalid_ticket());
    }
    // The session may be newer than what this peer has applied.
    let (is_session, hash) =
        ctx.wait_for(|state| find_token(state, &name)).await.ok_or_else(invalid_ticket)?;
    let signed = signed(&name, until, &hash);
    if !is_session
        || !ctx.handle().keyring().verify_mac(Purpose::SessionTicket, key_id, signed.as_bytes(), &mac)
    {
        return Err(invalid_ticket());
    }
    // This peer may not know yet that the key is being replaced.
    ctx.handle().linearize().await.map_err(Problem::from)?;
    if is_accepted_key(ctx, key_id) { Ok(name) } else { Err(invalid_ticket()) }
}

/// Returns whether the token is a login, and its hash.
fn find_token(state: &State, name: &Name) -> Option<(bool, TokenHash)> {
    let object = state.object(Kind::Token, name)?;
    let Spec::Token(token) = &object.spec else { return None };
    Some((caller::is_login(object), token.hash))
}

fn invalid_ticket() -> Problem {
    Problem::unauthenticated("this ticket is not valid or has expired: log in")
}
