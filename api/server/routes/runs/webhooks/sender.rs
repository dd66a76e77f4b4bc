//! Checks that the sender of a request knows the secret of a webhook, in any of the ways that senders have.

use std::time::Duration;

use base64::prelude::{BASE64_STANDARD, Engine as _};
use ring::hmac;
use rscaler_model::Timestamp;
use warp::http::HeaderMap;
use warp::http::header::AUTHORIZATION;

use crate::auth;

/// How far the time in a signature of Standard Webhooks may be from ours.
const TOLERANCE: Duration = Duration::from_secs(300);

pub(super) fn header<'a>(headers: &'a HeaderMap, name: &str) -> Option<&'a str> {
    headers.get(name)?.to_str().ok().map(str::trim).filter(|text| !text.is_empty())
}

/// Whether the request has a signature, so that the body may be needed to check the secret.
pub(super) fn is_signed(headers: &HeaderMap) -> bool {
    ["x-hub-signature-256", "webhook-signature"].iter().any(|name| header(headers, name).is_some())
}

pub(super) fn knows(secret: &str, headers: &HeaderMap, body: &[u8], now: Timestamp) -> bool {
    let mut bearer = HeaderMap::new();
    bearer.extend(headers.get(AUTHORIZATION).map(|value| (AUTHORIZATION, value.clone())));
    auth::accept_basic(&mut bearer);
    let key = hmac::Key::new(hmac::HMAC_SHA256, secret.as_bytes());
    let of_github = header(headers, "x-hub-signature-256")
        .and_then(|signature| hex::decode(signature.strip_prefix("sha256=")?).ok());
    !secret.is_empty()
        && (auth::token_text(&bearer).is_some_and(|text| is_secret(&key, secret, text))
            || header(headers, "x-gitlab-token").is_some_and(|text| is_secret(&key, secret, text))
            || of_github.is_some_and(|signature| hmac::verify(&key, body, &signature).is_ok())
            || has_standard_signature(secret, headers, body, now) == Some(true))
}

/// Compares the MACs of both texts instead of the texts, so that the time does not reveal where they differ.
fn is_secret(key: &hmac::Key, secret: &str, text: &str) -> bool {
    hmac::verify(key, text.as_bytes(), hmac::sign(key, secret.as_bytes()).as_ref()).is_ok()
}

/// Checks a signature in the format of Standard Webhooks. GitLab's signing tokens and rscaler's own `webhook` actions use this format.
fn has_standard_signature(secret: &str, headers: &HeaderMap, body: &[u8], now: Timestamp) -> Option<bool> {
    let id = header(headers, "webhook-id")?;
    let time = header(headers, "webhook-timestamp")?;
    let sent = Timestamp(time.parse::<i64>().ok()?.checked_mul(1000)?);
    if u128::from(now.0.abs_diff(sent.0)) > TOLERANCE.as_millis() {
        return None;
    }
    let decoded = secret.strip_prefix("whsec_").and_then(|key| BASE64_STANDARD.decode(key).ok());
    let key = hmac::Key::new(hmac::HMAC_SHA256, decoded.as_deref().unwrap_or(secret.as_bytes()));
    let mut signer = hmac::Context::with_key(&key);
    [id.as_bytes(), b".", time.as_bytes(), b".", body].iter().for_each(|part| signer.update(part));
    let expected = hmac::sign(&key, signer.sign().as_ref());
    let signatures = header(headers, "webhook-signature")?
        .split(' ')
        .filter_map(|signature| signature.strip_prefix("v1,"));
    let mut signatures = signatures.filter_map(|signature| BASE64_STANDARD.decode(signature).ok());
    // The body is read once, however many signatures are offered.
    Some(signatures.any(|signature| hmac::verify(&key, &signature, expected.as_ref()).is_ok()))
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    fn knows_with(secret: &str, headers: &[(&'static str, &str)], body: &str) -> bool {
        let headers =
            headers.iter().map(|(name, value)| (name.parse().unwrap(), value.parse().unwrap())).collect();
        knows(secret, &headers, body.as_bytes(), Timestamp(1_700_000_100_000))
    }

    #[test]
    fn the_example_in_the_manual_of_github_is_accepted_and_no_other_body() {
        let signed = [(
            "x-hub-signature-256",
            "sha256=757107ea0eb2509fc211221cce984b8a37570b6d7586c22c46f4379c8b043e17",
        )];
        assert!(knows_with("It's a Secret to Everybody", &signed, "Hello, World!"));
        assert!(!knows_with("It's a Secret to Everybody", &signed, "Hello, World?"));
    }

    #[test]
    fn a_signature_of_standard_webhooks_is_accepted_while_it_is_fresh() {
        // Made by the Python library of the specification.
        let secret = "whsec_cnNjYWxlciBzaWducyB3aXRoIHRoaXMga2V5IQ==";
        let signature = ("webhook-signature", "v1,AAAA v1,vcegI25BIkfEbdWitTVoQOXBvwXrj4Rm6MNyqOTqbXc=");
        let signed = [("webhook-id", "1-2"), ("webhook-timestamp", "1700000000"), signature];
        assert!(knows_with(secret, &signed, "{}") && !knows_with(secret, &signed, "[]"));
        let headers =
            signed.iter().map(|(name, value)| (name.parse().unwrap(), value.parse().unwrap())).collect();
        assert!(!knows(secret, &headers, b"{}", Timestamp(1_700_000_400_000)));
    }

    #[test]
    fn the_secret_itself_may_come_as_a_token_or_a_password_but_a_session_is_none() {
        for (header, is_known) in [
            (("x-gitlab-token", "s3cret"), true),
            (("authorization", "Bearer s3cret"), true),
            (("authorization", "Basic YW55OnMzY3JldA=="), true),
            (("authorization", "Bearer s3cre"), false),
            (("cookie", "rscaler_session=s3cret"), false),
        ] {
            assert_eq!(knows_with("s3cret", &[header], "{}"), is_known, "{header:?}");
        }
        assert!(!knows_with("", &[("authorization", "Basic YW55Og==")], "{}"));
    }
}
