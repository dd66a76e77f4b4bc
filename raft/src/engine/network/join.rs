//! How a new peer joins a control plane.
//!
//! A join token is a secret that works once. The new peer has no way to recognise the control plane by a key. So it
//! first asks the answering peer for a proof that it knows the token, bound to this connection. Only then does it send
//! the token, with the fingerprint of its own key, by which the others recognise it from then on. The key for the proof
//! is stored in the state, sealed: a copy of the state without the keyring is not enough to join or to impersonate the
//! control plane.
//!
//! The new peer saves its key before it sends the request. A request with the same key, token and name gives the same
//! peer, so a join whose answer was lost can be repeated.

use std::fmt;
use std::str::FromStr;
use std::time::Duration;

use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use ring::hmac;
use rustls::pki_types::ServerName;
use rustls::{AlertDescription, InvalidMessage};
use tokio::net::TcpStream;
use tokio_rustls::TlsConnector;
use tokio_rustls::client::TlsStream;

use super::certificate;
use super::client::{Closed, exchange};
use super::frame;
use super::message::{Challenge, Failure, FailureCode, Join, Joined, PROTOCOLS, Request};
use super::tls;
use crate::codec;
use crate::model::Sealed;
use crate::secrets::{self, Keyring, SecretBytes};

/// The longest life of a join token.
pub const TOKEN_LIFE_MAX: Duration = Duration::from_secs(3600);
const CONNECT_MAX: Duration = Duration::from_secs(5);
/// Longer than the answering peer takes to time out, so that its error message arrives.
const ANSWER_MAX: Duration = Duration::from_secs(40);
const ANSWER_BYTES_MAX: usize = 1 << 20;

/// A single-use right to join: 32 random bytes. As text, URL-safe base64.
#[derive(Clone, PartialEq, Eq)]
pub struct JoinToken(SecretBytes);

impl JoinToken {
    /// A new token.
    ///
    /// # Errors
    /// [`secrets::Error::NoRandom`].
    pub fn generate() -> Result<JoinToken, secrets::Error> {
        Ok(JoinToken::of(secrets::random()?))
    }

    /// The token with this secret.
    pub fn of(secret: [u8; 32]) -> JoinToken {
        JoinToken(SecretBytes::new(secret.to_vec()))
    }

    /// The hash under which the state stores it.
    pub fn hash(&self) -> [u8; 32] {
        hash_secret(&self.0)
    }

    /// The key with which any peer can prove that it knows the token, sealed for storage in the state.
    ///
    /// # Errors
    /// [`secrets::Error`].
    pub fn seal_proof(&self, keyring: &Keyring) -> Result<Sealed, secrets::Error> {
        keyring.seal(&place(&self.hash()), &self.proof_key())
    }

    fn proof_key(&self) -> [u8; 32] {
        secrets::sha256(&[b"rscaler join proof", &self.0])
    }

    /// The proof that the holder of the token expects on the connection identified by `binding`.
    #[cfg(test)]
    pub(super) fn prove(&self, binding: &[u8; 32]) -> [u8; 32] {
        tag(&self.proof_key(), binding)
    }
}

/// The hash under which the state stores the join token with this secret.
pub fn hash_secret(secret: &[u8]) -> [u8; 32] {
    secrets::sha256(&[b"rscaler join token", secret])
}

/// Proves that the control plane knows the token with this hash. The proof is valid only on the connection identified
/// by `binding`.
///
/// # Errors
/// [`secrets::Error`] if this peer's keyring can't open `sealed`.
pub fn prove(
    keyring: &Keyring,
    token: &[u8; 32],
    sealed: &Sealed,
    binding: &[u8; 32],
) -> Result<[u8; 32], secrets::Error> {
    Ok(tag(&keyring.open(&place(token), sealed)?, binding))
}

fn place(token: &[u8; 32]) -> String {
    format!("join-token/{}", URL_SAFE_NO_PAD.encode(token))
}

fn tag(key: &[u8], binding: &[u8; 32]) -> [u8; 32] {
    let tag = hmac::sign(&hmac::Key::new(hmac::HMAC_SHA256, key), binding);
    let mut out = [0; 32];
    out.copy_from_slice(tag.as_ref());
    out
}

impl fmt::Display for JoinToken {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&URL_SAFE_NO_PAD.encode(&*self.0))
    }
}

impl fmt::Debug for JoinToken {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("JoinToken(***)")
    }
}

/// The text is not a join token.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("this is not a join token: it should be the 43 characters that `rscaler peers token` printed")]
pub struct InvalidToken;

impl FromStr for JoinToken {
    type Err = InvalidToken;
    fn from_str(text: &str) -> Result<Self, InvalidToken> {
        let bytes = URL_SAFE_NO_PAD.decode(text.trim()).map_err(|_| InvalidToken)?;
        bytes.try_into().map(JoinToken::of).map_err(|_| InvalidToken)
    }
}

/// Why a peer could not join.
#[derive(Debug, thiserror::Error)]
pub enum Error {
    /// No connection could be made. It may work later.
    #[error("could not connect to {addr}")]
    Connect {
        /// The `host:port` that was dialed.
        addr: String,
        /// The error of the connection attempt.
        #[source]
        source: std::io::Error,
    },
    /// The port belongs to another service, such as the API.
    #[error(
        "{addr} is not where a peer listens for other peers; if it is where the API listens, take the address that `rscaler peers \
         list` shows under PEER (port 7701 by default)"
    )]
    OtherPort {
        /// The `host:port` at which the other service answered.
        addr: String,
    },
    /// The answering peer could not prove that it knows the token.
    #[error(
        "{addr} could not prove that it knows this join token: it does not belong to the control plane that made the token"
    )]
    Impostor {
        /// The `host:port` of the peer that failed the proof.
        addr: String,
    },
    /// The connection broke. The join may have happened: repeat it with the same data directory.
    #[error("the connection to {addr} broke; joining again with the same token and data directory is safe")]
    Broken {
        /// The `host:port` of the peer that was asked.
        addr: String,
        /// The error of the connection, if there was one.
        #[source]
        source: Option<frame::Error>,
    },
    /// The control plane refused the request.
    #[error("{addr} does not admit this peer: {failure}")]
    Failed {
        /// The `host:port` of the peer that refused.
        addr: String,
        /// The reason that the peer gave.
        failure: Failure,
    },
    /// The answer can't be decoded.
    #[error("the answer of {addr} can't be read")]
    Answer {
        /// The `host:port` of the peer that answered.
        addr: String,
        /// The error of the decoder.
        #[source]
        source: codec::Error,
    },
    /// TLS can't be set up.
    #[error(transparent)]
    Tls(#[from] tls::Error),
}

impl Error {
    /// Whether it makes sense to try again.
    pub fn is_passing(&self) -> bool {
        match self {
            Error::Connect { .. } | Error::Broken { .. } => true,
            Error::Failed { failure, .. } => {
                matches!(failure.code, FailureCode::Unavailable | FailureCode::Busy | FailureCode::Unknown)
            }
            _ => false,
        }
    }
}

/// What a new peer tells about itself.
#[derive(Clone, Debug)]
pub struct Applicant {
    /// The name it wants.
    pub name: String,
    /// `host:port` where other peers will reach it.
    pub peer_addr: String,
    /// Where clients will reach its API.
    pub api_url: String,
    /// Its private key, already saved to disk.
    pub key: SecretBytes,
    /// Its feature level ([`crate::level`]).
    pub feature_level: u16,
}

/// Asks the peer at `addr` to admit this one. Makes one attempt.
///
/// # Errors
/// [`Error`]. If [`Error::is_passing`], try again with the same key.
pub async fn join(addr: &str, token: &JoinToken, applicant: &Applicant) -> Result<Joined, Error> {
    let key = certificate::fingerprint(&applicant.key).map_err(tls::Error::from)?;
    let connected = tokio::time::timeout(CONNECT_MAX, connect(addr));
    let mut stream = connected.await.map_err(|_| Error::Connect {
        addr: addr.to_string(),
        source: std::io::ErrorKind::TimedOut.into(),
    })??;

    let binding = tls::binding(stream.get_ref().1).map_err(tls::Error::from)?;
    let proof = ask(addr, &mut stream, &Challenge { token: token.hash() }).await?;
    let expected = hmac::Key::new(hmac::HMAC_SHA256, &token.proof_key());
    if hmac::verify(&expected, &binding, &proof).is_err() {
        return Err(Error::Impostor { addr: addr.to_string() });
    }
    let join = Join {
        protocols: PROTOCOLS,
        feature_level: applicant.feature_level,
        secret: token.0.clone(),
        key,
        name: applicant.name.clone(),
        peer_addr: applicant.peer_addr.clone(),
        api_url: applicant.api_url.clone(),
    };
    let joined = ask(addr, &mut stream, &join).await?;
    // Check the keyring before anything is saved.
    Keyring::decode(&joined.keyring).map_err(|source| Error::Answer { addr: addr.to_string(), source })?;
    Ok(joined)
}

async fn ask<R: Request>(
    addr: &str,
    stream: &mut TlsStream<TcpStream>,
    request: &R,
) -> Result<R::Answer, Error> {
    let addr = || addr.to_string();
    exchange(stream, request, ANSWER_BYTES_MAX, ANSWER_MAX).await.map_err(
        |error: ExchangeError| match error {
            ExchangeError::Frame(source) => Error::Broken { addr: addr(), source: Some(source) },
            ExchangeError::Closed => Error::Broken { addr: addr(), source: None },
            ExchangeError::Format(source) => Error::Answer { addr: addr(), source },
            ExchangeError::Failed(failure) => Error::Failed { addr: addr(), failure },
        },
    )
}

async fn connect(addr: &str) -> Result<TlsStream<TcpStream>, Error> {
    let connect_error = |source| Error::Connect { addr: addr.to_string(), source };
    let config = tls::join_config()?;
    let tcp = TcpStream::connect(addr).await.map_err(connect_error)?;
    tcp.set_nodelay(true).map_err(connect_error)?;
    // Any peer may answer, so the name does not matter.
    let name = ServerName::try_from("peer.rscaler").expect("it is a DNS name");
    TlsConnector::from(config).connect(name, tcp).await.map_err(|source| match is_other_protocol(&source) {
        true => Error::OtherPort { addr: addr.to_string() },
        false => connect_error(source),
    })
}

/// Whether the server speaks no TLS, or TLS for other protocols. The API's port does one or the other.
fn is_other_protocol(error: &std::io::Error) -> bool {
    let tls = error.get_ref().and_then(|error| error.downcast_ref::<rustls::Error>());
    matches!(
        tls,
        Some(
            rustls::Error::InvalidMessage(InvalidMessage::InvalidContentType)
                | rustls::Error::AlertReceived(AlertDescription::NoApplicationProtocol)
        )
    )
}

#[derive(Debug)]
enum ExchangeError {
    Frame(frame::Error),
    Closed,
    Format(codec::Error),
    Failed(Failure),
}

impl From<frame::Error> for ExchangeError {
    fn from(error: frame::Error) -> Self {
        ExchangeError::Frame(error)
    }
}

impl From<Closed> for ExchangeError {
    fn from(_: Closed) -> Self {
        ExchangeError::Closed
    }
}

impl From<codec::Error> for ExchangeError {
    fn from(error: codec::Error) -> Self {
        ExchangeError::Format(error)
    }
}

impl From<Failure> for ExchangeError {
    fn from(error: Failure) -> Self {
        ExchangeError::Failed(error)
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    #[test]
    fn a_token_reads_back_from_its_text_and_is_not_printed() {
        let token = JoinToken::generate().unwrap();
        let text = token.to_string();
        assert_eq!(text.len(), 43);
        assert_eq!(format!(" {text}\n").parse::<JoinToken>().unwrap(), token);
        assert_eq!(format!("{token:?}"), "JoinToken(***)");
        for bad in ["", "rsc_abc", &text[..42], &format!("{text}AA")] {
            assert_eq!(bad.parse::<JoinToken>(), Err(InvalidToken), "{bad}");
        }
    }

    #[test]
    fn a_peer_proves_a_token_with_the_state_and_the_keyring_only_on_the_same_connection() {
        let keyring = Keyring::generate().unwrap();
        let (token, other) = (JoinToken::of([1; 32]), JoinToken::of([2; 32]));
        let sealed = token.seal_proof(&keyring).unwrap();
        let proof = prove(&keyring, &token.hash(), &sealed, &[7; 32]).unwrap();
        assert_eq!(proof, token.prove(&[7; 32]));
        assert_ne!(proof, token.prove(&[8; 32]));
        assert_ne!(proof, other.prove(&[7; 32]));
        assert!(prove(&keyring, &other.hash(), &sealed, &[7; 32]).is_err());
    }
}
