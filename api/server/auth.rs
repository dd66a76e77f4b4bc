//! Authentication. [`rscaler_access`] decides what a caller may do.
//!
//! Every request carries `Authorization: Bearer TOKEN` or the cookie of a browser session. Of a token only a MAC is
//! stored. Browsers send cookies even with requests that another site caused. So requests that change something also need a
//! header whose value only the UI's own page knows.
//!
//! Behind a proxy with basic authentication, a browser sends the proxy's password with every request. [`resolve_basic`]
//! removes it first, so that all checks of a session apply as they do without the proxy.

use std::net::IpAddr;
use std::time::Duration;

use base64::prelude::{BASE64_STANDARD, Engine as _};
use rscaler_model::TokenHash;
use rscaler_model::secrets::sha256;
use warp::http::header::{AUTHORIZATION, COOKIE, HOST, ORIGIN};
use warp::http::{HeaderMap, HeaderValue, Method};

use crate::context::Context;
use rscaler_access::caller::{Caller, caller};
use rscaler_types::Problem;

/// The cookie with the token of a browser session.
pub(crate) const SESSION_COOKIE: &str = "rscaler_session";
/// The header which proves that a write comes from the UI's own page.
pub(crate) const CSRF_HEADER: &str = "x-csrf-token";

/// The token from the `Authorization` header or, if there is none, from the session cookie.
pub(crate) fn token_text(headers: &HeaderMap) -> Option<&str> {
    let Some(value) = headers.get(AUTHORIZATION) else { return session_cookie(headers) };
    let (scheme, token) = value.to_str().ok()?.split_once(' ')?;
    Some(token.trim()).filter(|token| scheme.eq_ignore_ascii_case("bearer") && !token.is_empty())
}

/// Turns basic authentication into the bearer token that is its password. `promtool` can send nothing else.
pub(crate) fn accept_basic(headers: &mut HeaderMap) {
    let password = basic_password(headers);
    if let Some(bearer) = password.and_then(|token| HeaderValue::from_str(&format!("Bearer {token}")).ok()) {
        headers.insert(AUTHORIZATION, bearer);
    }
}

/// Says whether a route accepts a token as the password of basic authentication.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum BasicPassword {
    /// The password is always meant for a proxy, and is never a token.
    OfProxy,
    /// The clients of the route may send their token in this way.
    TokenOrOfProxy,
}

/// Decides whether basic authentication is meant for rscaler or for a proxy. If the request also has a session cookie, it is treated as the
/// proxy's and removed, unless the route accepts a token as the password and the password is one.
pub(crate) fn resolve_basic(ctx: &Context, headers: &mut HeaderMap, password: BasicPassword) {
    if !has_only_basic(headers) {
        return;
    }
    let has_session = session_cookie(headers).is_some();
    if password == BasicPassword::TokenOrOfProxy && (!has_session || has_token_as_password(ctx, headers)) {
        accept_basic(headers);
    } else if has_session {
        headers.remove(AUTHORIZATION);
    }
}

fn has_token_as_password(ctx: &Context, headers: &HeaderMap) -> bool {
    let Some(password) = basic_password(headers) else { return false };
    let hashes = ctx.handle().keyring().token_hashes(password.trim());
    ctx.handle().read(|state| hashes.iter().any(|hash| state.token_by_hash(hash).is_some()))
}

/// Whether the request has the header `Authorization`, and only with the scheme `Basic`.
fn has_only_basic(headers: &HeaderMap) -> bool {
    headers.contains_key(AUTHORIZATION)
        && headers.get_all(AUTHORIZATION).iter().all(|value| basic_credentials(value).is_some())
}

/// The user and password in a header `Authorization: Basic`, still in Base64.
fn basic_credentials(value: &HeaderValue) -> Option<&str> {
    let (scheme, encoded) = value.to_str().ok()?.split_once(' ')?;
    scheme.eq_ignore_ascii_case("basic").then_some(encoded.trim())
}

fn basic_password(headers: &HeaderMap) -> Option<String> {
    let decoded = BASE64_STANDARD.decode(basic_credentials(headers.get(AUTHORIZATION)?)?).ok()?;
    let (_, password) = str::from_utf8(&decoded).ok()?.split_once(':')?;
    Some(password.to_string())
}

fn missing_token(headers: &HeaderMap) -> Problem {
    Problem::unauthenticated(if has_only_basic(headers) {
        "this needs a token, but the header `Authorization` has basic authentication, such as a proxy's password: \
         send `Authorization: Bearer TOKEN` in its place, or log in on the web page"
    } else {
        "this needs a token: send the header `Authorization: Bearer TOKEN`"
    })
}

/// Returns the token of a request. If it comes from the session cookie, all methods except GET also need the CSRF
/// header.
fn credentials<'a>(method: &Method, headers: &'a HeaderMap) -> Result<&'a str, Problem> {
    let token = token_text(headers).ok_or_else(|| missing_token(headers))?;
    if headers.contains_key(AUTHORIZATION) || *method == Method::GET {
        return Ok(token);
    }
    let shown = headers.get(CSRF_HEADER).map_or(&[][..], |value| value.as_bytes());
    // Comparing hashes instead of the values prevents timing attacks.
    if sha256(&[shown]) != sha256(&[csrf_token(token).as_bytes()]) {
        return Err(Problem::forbidden(
            "with a session cookie, a change also needs the header `X-CSRF-Token`: GET /api/v1/session returns it",
        ));
    }
    Ok(token)
}

/// Refuses connections that another site opens in a browser. For WebSockets, browsers send the cookie but no CSRF header, and let the
/// site read everything.
pub(crate) fn check_origin(headers: &HeaderMap) -> Result<(), Problem> {
    if headers.contains_key(AUTHORIZATION) {
        return Ok(());
    }
    let text = |name| headers.get(name).and_then(|value: &HeaderValue| value.to_str().ok());
    let origin = text(ORIGIN).and_then(|origin| Some(origin.split_once("://")?.1));
    if origin.zip(text(HOST)).is_some_and(|(origin, host)| origin.eq_ignore_ascii_case(host)) {
        return Ok(());
    }
    Err(Problem::forbidden("with a session cookie, `Origin` must be the address of this peer, as in `Host`"))
}

/// The token in a browser's session cookie.
pub(crate) fn session_cookie(headers: &HeaderMap) -> Option<&str> {
    cookie(headers, SESSION_COOKIE)
}

pub(crate) fn cookie<'a>(headers: &'a HeaderMap, wanted: &str) -> Option<&'a str> {
    let cookies = headers.get_all(COOKIE).iter().filter_map(|value| value.to_str().ok());
    let mut pairs =
        cookies.flat_map(|cookies| cookies.split(';')).filter_map(|pair| pair.trim().split_once('='));
    pairs.find_map(|(name, value)| (name == wanted && !value.is_empty()).then_some(value))
}

/// The value that the UI must send in the CSRF header. It is derived from the text of the session's token, which is
/// stored only in the browser's cookie. So every peer can compute it from a request, but nobody can compute it from the
/// data that peers store.
pub(crate) fn csrf_token(token: &str) -> String {
    hex::encode(&sha256(&[b"csrf/", token.as_bytes()])[..16])
}

const INVALID_TOKEN: &str = "this token does not work: it is unknown, deleted or expired";

/// How long a request with an unknown token waits until this peer has caught up with the leader.
const CATCH_UP_MAX: Duration = Duration::from_secs(2);

/// Identifies the caller and applies the rate limit.
pub(crate) async fn authenticate(
    ctx: &Context,
    method: &Method,
    headers: &HeaderMap,
    address: IpAddr,
) -> Result<Caller, Problem> {
    let caller = identify(ctx, method, headers, address).await.inspect_err(|problem| {
        // Don't count a browser with an expired session as a failed login, even if it sends a proxy's password.
        let offers_token = headers.contains_key(AUTHORIZATION) && !has_only_basic(headers);
        if problem.status == 403 || problem.status == 401 && offers_token {
            ctx.login_failures().count(address, None);
        }
    })?;
    ctx.limiter().check_request(&caller.token)?;
    Ok(caller)
}

/// Finds the caller from the request's credentials. Malformed credentials count as a wrong token for rate limiting.
pub(crate) async fn identify(
    ctx: &Context,
    method: &Method,
    headers: &HeaderMap,
    address: IpAddr,
) -> Result<Caller, Problem> {
    match credentials(method, headers) {
        Ok(token) => find_caller(ctx, token, address).await,
        Err(problem) => Err(ctx.limiter().check_wrong_token(address).err().unwrap_or(problem)),
    }
}

/// Finds the caller to whom the token text belongs.
pub(crate) async fn find_caller(ctx: &Context, token: &str, address: IpAddr) -> Result<Caller, Problem> {
    let hashes = ctx.handle().keyring().token_hashes(token);
    match known_caller(ctx, &hashes) {
        // Without a leader, the replicated clock stands still and would not let the token expire.
        Some(caller) if ctx.is_over(caller.expires) => Err(Problem::unauthenticated(INVALID_TOKEN)),
        Some(caller) => Ok(caller),
        None => {
            // Apply the rate limit first, so that invalid tokens cannot cause unlimited requests to the leader.
            ctx.limiter().check_wrong_token(address)?;
            // The token may be newer than what this peer has applied, for example if the peer has just joined.
            if !matches!(tokio::time::timeout(CATCH_UP_MAX, ctx.handle().linearize()).await, Ok(Ok(_))) {
                return Err(Problem::unavailable(
                    "this peer does not know the token, but has not caught up with the other peers: try again",
                ));
            }
            known_caller(ctx, &hashes).ok_or_else(|| Problem::unauthenticated(INVALID_TOKEN))
        }
    }
}

/// Finds the caller for the hashes of a token, in the state that this peer has applied so far.
fn known_caller(ctx: &Context, hashes: &[TokenHash]) -> Option<Caller> {
    ctx.handle().read(|state| {
        let (name, _) = hashes.iter().find_map(|hash| state.token_by_hash(hash))?;
        caller(state, name)
    })
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use warp::http::HeaderName;

    use super::*;

    fn credentials(method: &Method, headers: &HeaderMap) -> Result<String, Problem> {
        super::credentials(method, headers).map(str::to_string)
    }

    #[test]
    fn only_a_bearer_token_is_a_credential() {
        let with = |value: &str| {
            let mut headers = HeaderMap::new();
            headers.insert(AUTHORIZATION, value.parse().unwrap());
            headers
        };
        assert_eq!(credentials(&Method::POST, &with("Bearer abc")).unwrap(), "abc");
        assert_eq!(credentials(&Method::POST, &with("bearer  abc ")).unwrap(), "abc");
        for bad in ["abc", "Basic abc", "Bearer", "Bearer  "] {
            assert_eq!(credentials(&Method::POST, &with(bad)).unwrap_err().status, 401, "{bad}");
        }
        assert_eq!(credentials(&Method::POST, &HeaderMap::new()).unwrap_err().status, 401);
    }

    #[test]
    fn a_cookie_alone_reads_and_changes_nothing() {
        let mut headers = HeaderMap::new();
        headers.insert(COOKIE, "theme=dark; rscaler_session=abc; x=y".parse().unwrap());
        assert_eq!(credentials(&Method::GET, &headers).unwrap(), "abc");
        for method in [Method::POST, Method::PUT, Method::PATCH, Method::DELETE] {
            headers.remove(CSRF_HEADER);
            assert_eq!(credentials(&method, &headers).unwrap_err().status, 403, "{method}");
            headers.insert(CSRF_HEADER, csrf_token("abd").parse().unwrap());
            assert_eq!(credentials(&method, &headers).unwrap_err().status, 403, "{method}");
            headers.insert(CSRF_HEADER, csrf_token("abc").parse().unwrap());
            assert_eq!(credentials(&method, &headers).unwrap(), "abc", "{method}");
        }
        // If there is a header and a cookie, the header counts.
        headers.insert(AUTHORIZATION, "Bearer other".parse().unwrap());
        assert_eq!(credentials(&Method::GET, &headers).unwrap(), "other");
    }

    #[test]
    fn other_sites_open_no_connections_with_a_cookie() {
        let is_refused = |pairs: &[(HeaderName, &str)]| {
            let pairs = pairs.iter().map(|(name, value)| (name.clone(), value.parse().unwrap()));
            check_origin(&pairs.collect()).is_err_and(|problem| problem.status == 403)
        };
        let host = (HOST, "p1.example.org:7700");
        assert!(!is_refused(&[host.clone(), (ORIGIN, "https://p1.example.org:7700")]));
        for origin in [
            "https://evil.example",
            "https://p1.example.org",
            "null",
            "https://p1.example.org:7700.evil.example",
        ] {
            assert!(is_refused(&[host.clone(), (ORIGIN, origin)]), "{origin}");
        }
        assert!(is_refused(&[host]) && is_refused(&[(ORIGIN, "https://p1.example.org:7700")]));
        // Programs with a token are no browsers.
        assert!(!is_refused(&[(AUTHORIZATION, "Bearer abc")]));
    }
}
