//! Authenticates a session.

use std::io;
use std::sync::Arc;

use jiff::Timestamp;
use parking_lot::Mutex;
use russh::client::{AuthResult, Handle, Handler, KeyboardInteractiveAuthResponse};
use russh::keys::agent::AgentIdentity;
use russh::keys::signature::Signer as _;
use russh::keys::ssh_encoding::Encode as _;
use russh::keys::ssh_key::Signature;
use russh::keys::ssh_key::private::KeypairData;
use russh::keys::{Certificate, HashAlg, PrivateKey};
use russh::{MethodKind, MethodSet};

use super::ConnectFailure;
use super::algorithms::{self, LEGACY_RSA};
use super::endpoint::Endpoint;
use super::error::Error;
use super::keys::{certificates, wide_rsa};

/// A decrypted key with its certificate.
pub(super) struct UserKey {
    key: Arc<PrivateKey>,
    certificate: Option<Certificate>,
}

impl UserKey {
    /// Fails with [`Error::Invalid`] if `certificate` is no user certificate of `key`.
    pub(super) fn new(key: Arc<PrivateKey>, certificate: Option<&str>) -> Result<Self, Error> {
        let certificate = certificate.map(|text| certificates::read_user(text, &key));
        Ok(Self {
            certificate: certificate.transpose().map_err(|error| Error::Invalid(error.to_string()))?,
            key,
        })
    }
}

/// Tries the certificate, the key and the password of `endpoint`. `ended` is why the session has ended, if it has.
pub(super) async fn log_in(
    handle: &mut Handle<impl Handler>,
    endpoint: &Endpoint,
    key: Option<&UserKey>,
    ended: &Mutex<Option<String>>,
) -> Result<(), Error> {
    let broken = |error| connection_broke(endpoint, error);
    let mut tried = Vec::new();
    let mut accepted = MethodSet::empty();
    let mut hints = String::new();
    let mut is_key_accepted = false;
    if let Some(UserKey { key, certificate }) = key {
        let mut hashes = vec![None];
        if key.algorithm().is_rsa() {
            let announced = handle.best_supported_rsa_hash().await.map_err(broken)?;
            hashes = algorithms::rsa_hashes(endpoint, announced);
            if announced.is_none() && !endpoint.allows(LEGACY_RSA) {
                hints.push_str("; an old server may need `legacy_algorithms: [ssh-rsa]`");
            }
        }
        if let Some(certificate) = certificate {
            tried.push("certificate");
            hints.push_str(&format!(
                "; {}",
                certificates::why_refused(certificate, &endpoint.user, Timestamp::now())
            ));
        }
        tried.push("key");
        // The key is offered first with its certificate and then without, as OpenSSH does.
        let offers = certificate.iter().map(Some).chain([None]);
        let offers: Vec<_> = offers.flat_map(|offer| hashes.iter().map(move |hash| (offer, *hash))).collect();
        for (certificate, hash) in offers {
            match offer_key(handle, &endpoint.user, key, certificate, hash).await.map_err(broken)? {
                AuthResult::Success => return Ok(()),
                AuthResult::Failure { remaining_methods, partial_success } => {
                    accepted = remaining_methods;
                    if partial_success {
                        tried.clear();
                        is_key_accepted = true;
                        hints = "; the key was accepted, but is not enough".to_owned();
                    }
                    if partial_success || !accepted.contains(&MethodKind::PublicKey) {
                        break;
                    }
                }
            }
        }
    }
    if let Some(password) = &endpoint.auth.password
        && !handle.is_closed()
    {
        let interactive_only =
            accepted.contains(&MethodKind::KeyboardInteractive) && !accepted.contains(&MethodKind::Password);
        if !interactive_only {
            tried.push("password");
            let result = handle.authenticate_password(endpoint.user.as_str(), password.expose()).await;
            match result.map_err(broken)? {
                AuthResult::Success => return Ok(()),
                AuthResult::Failure { remaining_methods, .. } => accepted = remaining_methods,
            }
        }
        if !handle.is_closed() && (interactive_only || accepted.contains(&MethodKind::KeyboardInteractive)) {
            tried.push("keyboard-interactive");
            match interactive(handle, &endpoint.user, password.expose()).await.map_err(broken)? {
                AuthResult::Success => return Ok(()),
                AuthResult::Failure { remaining_methods, .. } => accepted = remaining_methods,
            }
        }
    }
    if handle.is_closed() && accepted.is_empty() {
        // The library also returns "failure" if the connection was lost.
        let reason = ended.lock().clone().unwrap_or_else(|| "no reason given".into());
        return Err(Error::Unreachable {
            cause: ConnectFailure::Other,
            host: endpoint.address(),
            detail: format!("the server ended the connection during login: {reason}"),
        });
    }
    let tried = if tried.is_empty() && is_key_accepted {
        "no password is configured".to_owned()
    } else if tried.is_empty() {
        "neither a key nor a password is configured".to_owned()
    } else {
        format!("{} refused", tried.join(", "))
    };
    let accepted: Vec<&str> = accepted.iter().map(Into::into).collect();
    Err(Error::AuthFailed {
        host: endpoint.address(),
        user: endpoint.user.clone(),
        detail: format!("{tried}; the server accepts: {}{hints}", accepted.join(", ")),
    })
}

fn connection_broke(endpoint: &Endpoint, error: russh::Error) -> Error {
    Error::Unreachable {
        cause: ConnectFailure::Other,
        host: endpoint.address(),
        detail: format!("the connection broke during login: {error}"),
    }
}

/// Answers every question of a keyboard-interactive login with the password. Limited, because a server could ask forever.
async fn interactive(
    handle: &mut Handle<impl Handler>,
    user: &str,
    password: &str,
) -> Result<AuthResult, russh::Error> {
    let mut answer = handle.authenticate_keyboard_interactive_start(user, None::<String>).await?;
    for _ in 0..4 {
        match answer {
            KeyboardInteractiveAuthResponse::Success => return Ok(AuthResult::Success),
            KeyboardInteractiveAuthResponse::Failure { remaining_methods, partial_success } => {
                return Ok(AuthResult::Failure { remaining_methods, partial_success });
            }
            KeyboardInteractiveAuthResponse::InfoRequest { prompts, .. } => {
                let answers = prompts.iter().map(|_| password.to_owned()).collect();
                answer = handle.authenticate_keyboard_interactive_respond(answers).await?;
            }
        }
    }
    Ok(AuthResult::Failure { remaining_methods: MethodSet::empty(), partial_success: false })
}

async fn offer_key(
    handle: &mut Handle<impl Handler>,
    user: &str,
    key: &Arc<PrivateKey>,
    certificate: Option<&Certificate>,
    hash: Option<HashAlg>,
) -> Result<AuthResult, russh::Error> {
    let mut signer = BlockingSigner(Arc::clone(key));
    let result = match certificate {
        Some(certificate) => {
            handle.authenticate_certificate_with(user, certificate.clone(), hash, &mut signer).await
        }
        None => handle.authenticate_publickey_with(user, key.public_key().clone(), hash, &mut signer).await,
    };
    result.map_err(|SignError(error)| error)
}

/// Signs on a blocking thread, because a large RSA key takes too long for a worker of the runtime.
struct BlockingSigner(Arc<PrivateKey>);

struct SignError(russh::Error);

impl From<russh::SendError> for SignError {
    fn from(_: russh::SendError) -> Self {
        Self(russh::Error::SendError)
    }
}

impl russh::Signer for BlockingSigner {
    type Error = SignError;

    async fn auth_sign(
        &mut self,
        _: &AgentIdentity,
        hash: Option<HashAlg>,
        data: Vec<u8>,
    ) -> Result<Vec<u8>, SignError> {
        let key = Arc::clone(&self.0);
        let signed = tokio::task::spawn_blocking(move || append_signature(&key, hash, data)).await;
        signed.ok().flatten().ok_or_else(|| SignError(io::Error::other("the private key can't sign").into()))
    }
}

fn append_signature(key: &PrivateKey, hash: Option<HashAlg>, mut data: Vec<u8>) -> Option<Vec<u8>> {
    let signature: Signature = match key.key_data() {
        KeypairData::Rsa(pair) => {
            (pair, hash).try_sign(&data).ok().or_else(|| wide_rsa::sign(pair, hash, &data))?
        }
        other => other.try_sign(&data).ok()?,
    };
    signature.encode_prefixed(&mut data).ok()?;
    Some(data)
}
