//! Makes an SSH key whose private half never leaves the control plane.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use ring::rand::{SystemRandom, generate};
use ring::signature::{Ed25519KeyPair, KeyPair as _};
use rscaler_access::Access;
use rscaler_model::{Kind, Name, Secret};
use rscaler_types::{Problem, PublicKey};
use serde_json::json;

use crate::request::Request;
use crate::routes::endpoint::{Answer, Endpoint};
use crate::routes::reply;
use crate::routes::resources::apply_derived;

/// What comes before the 32 bytes of an Ed25519 key in PKCS #8 (RFC 8410).
const PKCS8_PREFIX: &[u8] = b"\x30\x2e\x02\x01\x00\x30\x05\x06\x03\x2b\x65\x70\x04\x22\x04\x20";
/// What comes before the 32 bytes of its public key in the format of SSH (RFC 8709).
const SSH_PREFIX: &[u8] = b"\0\0\0\x0bssh-ed25519\0\0\0\x20";
const PEM_BEGIN: &str = "-----BEGIN PRIVATE KEY-----\n";
const PEM_END: &str = "\n-----END PRIVATE KEY-----\n";

pub(super) fn endpoints() -> Vec<Endpoint> {
    vec![
        Endpoint::post("/api/v1/secrets/{name}/ssh-key", Access::ADMIN, "Makes an SSH key, and stores it as a secret", make)
            .describe(
                "The secret can be the `key` of an SSH profile. If it was made in this way before, the answer has the same public \
                 key again. Any other secret of that name is left alone, and the answer is 409.",
            )
            .answers::<PublicKey>(200, "The line that authorises the key on a host."),
    ]
}

async fn make(request: Request) -> Answer {
    request.query()?.finish()?;
    let name = request.name(0, Kind::Secret)?;
    if stored_secret(&request, &name).is_none() {
        let seed: [u8; 32] =
            generate(&SystemRandom::new()).map_err(|error| Problem::internal(&error))?.expose();
        let value = format!("{PEM_BEGIN}{}{PEM_END}", STANDARD.encode([PKCS8_PREFIX, &seed].concat()));
        let document = json!({"kind": "secret", "name": name, "version": 0, "value": value});
        apply_derived(&request, vec![document], 0).await?;
    }
    // The answer comes from what is stored, because an earlier or a concurrent request may have made the key.
    let secret =
        stored_secret(&request, &name).ok_or_else(|| Problem::unavailable("the key is not stored yet"))?;
    let keyring = request.ctx.handle().keyring();
    let value =
        keyring.open(&Secret::path(&name), &secret.sealed).map_err(|error| Problem::internal(&error))?;
    let public_key = public_key_of(&value).ok_or_else(|| {
        Problem::conflict(format!("secret `{name}` has another value already: choose another name"))
    })?;
    reply::ok(&PublicKey { public_key })
}

fn stored_secret(request: &Request, name: &Name) -> Option<Secret> {
    request.ctx.handle().read(|state| state.spec(Kind::Secret, name)?.get::<Secret>().cloned())
}

/// The line for `authorized_keys`, if the private key has the form that [`make`] gives it.
fn public_key_of(private_key: &[u8]) -> Option<String> {
    let encoded = private_key.strip_prefix(PEM_BEGIN.as_bytes())?.strip_suffix(PEM_END.as_bytes())?;
    let decoded = STANDARD.decode(encoded).ok()?;
    let pair = Ed25519KeyPair::from_seed_unchecked(decoded.strip_prefix(PKCS8_PREFIX)?).ok()?;
    Some(format!(
        "ssh-ed25519 {} rscaler",
        STANDARD.encode([SSH_PREFIX, pair.public_key().as_ref()].concat())
    ))
}
