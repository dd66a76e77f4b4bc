//! Reads an answer that reports no success, and distinguishes the answers of peers from those of a proxy in front of them.

use std::time::Duration;

use reqwest::header::{RETRY_AFTER, WWW_AUTHENTICATE};
use reqwest::{Response, StatusCode, Url};
use rscaler_types::{APPLIED, Problem};

use super::body::read_bytes;
use super::{Call, Error};

/// The `type` of a peer's problem begins with this prefix. It distinguishes peers from proxies that also answer with
/// `application/problem+json`.
const PEER_PROBLEM: &str = "urn:rscaler:problem:";
const LOGIN_PATH: &str = "/api/v1/login";
const BASIC_AUTH_ADVICE: &str = "basic authentication and rscaler's token both need the header `Authorization`, \
                                 so use a peer's own address, or an address at which the proxy asks for no password";

/// Why an answer reports no success.
pub(super) enum Refusal {
    /// A proxy has no answer from a peer. Its status does not show whether a peer has got the request: Envoy, for example,
    /// also answers 503 if the connection to the peer breaks.
    NoPeerBehindProxy(StatusCode),
    /// The server is unavailable or busy, and says when to try again.
    Temporary { error: Error, retry_after: Duration, is_rate_limit: bool },
    /// The same request would get the same answer.
    Final(Error),
}

/// Reads the response to `call`. `endpoint` is the URL as it was configured, with its password.
pub(super) async fn read(endpoint: &str, call: &Call, response: Response) -> Refusal {
    let status = response.status();
    let retry_after = retry_after(&response);
    let has_peer_header = response.headers().contains_key(APPLIED);
    let asks_for_password = asks_for_password(&response);
    let body = read_bytes(response).await.unwrap_or_default();
    let problem: Option<Problem> = serde_json::from_slice(&body).ok();
    let has_peer_type = problem.as_ref().is_some_and(|problem| problem.kind.starts_with(PEER_PROBLEM));
    let problem = problem.or_else(|| Problem::of_prometheus(status, &body));
    let is_from_peer = has_peer_type || has_peer_header && problem.is_some();
    if !is_from_peer && matches!(status.as_u16(), 502..=504) {
        return Refusal::NoPeerBehindProxy(status);
    }

    let shown_endpoint = without_password(endpoint);
    let error = match problem {
        _ if asks_for_password => Error::Unexpected {
            endpoint: shown_endpoint,
            why: format!("a proxy asks for its own password; {BASIC_AUTH_ADVICE}"),
        },
        // A login sends no token, so its 401 is about the user's password.
        Some(_) if status == StatusCode::UNAUTHORIZED && has_user(endpoint) && call.path != LOGIN_PATH => {
            Error::Config(format!(
                "the user and password in the address {shown_endpoint} were sent in place of the token; {BASIC_AUTH_ADVICE}"
            ))
        }
        Some(problem) => Error::Problem(Box::new(problem)),
        None => {
            Error::Unexpected { endpoint: shown_endpoint, why: format!("status {status} without a problem") }
        }
    };
    let is_rate_limit = status == StatusCode::TOO_MANY_REQUESTS;
    match retry_after {
        Some(retry_after) if is_rate_limit || status == StatusCode::SERVICE_UNAVAILABLE => {
            Refusal::Temporary { error, retry_after, is_rate_limit }
        }
        _ => Refusal::Final(error),
    }
}

/// Returns the URL with its password hidden, because error messages often end up in CI logs.
pub(super) fn without_password(endpoint: &str) -> String {
    match Url::parse(endpoint) {
        Ok(mut url) if url.password().is_some() => {
            // This fails only for a URL that can't have a password.
            let _ = url.set_password(Some("***"));
            url.as_str().trim_end_matches('/').to_string()
        }
        _ => endpoint.to_string(),
    }
}

fn has_user(endpoint: &str) -> bool {
    Url::parse(endpoint).is_ok_and(|url| !url.username().is_empty() || url.password().is_some())
}

/// Whether the response is a challenge for basic authentication. A peer asks only for a bearer token.
fn asks_for_password(response: &Response) -> bool {
    let challenges = response.headers().get_all(WWW_AUTHENTICATE);
    let mut schemes = challenges.iter().filter_map(|challenge| challenge.to_str().ok()?.split(' ').next());
    response.status() == StatusCode::UNAUTHORIZED
        && schemes.any(|scheme| scheme.eq_ignore_ascii_case("basic"))
}

fn retry_after(response: &Response) -> Option<Duration> {
    let text = response.headers().get(RETRY_AFTER)?.to_str().ok()?;
    text.parse().ok().map(Duration::from_secs)
}
