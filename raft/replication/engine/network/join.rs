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

use std::time::Duration;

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
pub use rscaler_model::secrets::join_token::{InvalidToken, JoinToken, TOKEN_LIFE_MAX, hash_secret, prove};
use rscaler_model::secrets::{Keyring, SecretBytes};

const CONNECT_MAX: Duration = Duration::from_secs(5);
/// How long the new peer waits for an answer. This is longer than the timeout of the answering peer, so that the error message of that
/// peer still arrives.
const ANSWER_MAX: Duration = Duration::from_secs(40);
const ANSWER_BYTES_MAX: usize = 1 << 20;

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
        source: rscaler_codec::Error,
    },
    /// TLS can't be set up.
    #[error(transparent)]
    Tls(#[from] tls::Error),
}

impl Error {
    /// Whether the error is temporary, so that another attempt may succeed.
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

/// The details that a new peer sends when it asks to join.
#[derive(Clone, Debug)]
pub struct Applicant {
    /// The name that the new peer asks for.
    pub name: String,
    /// `host:port` where other peers will reach it.
    pub peer_addr: String,
    /// Where clients will reach its API.
    pub api_url: String,
    /// Its private key, already saved to disk.
    pub key: SecretBytes,
    /// Its feature level ([`rscaler_model::level`]).
    pub feature_level: u16,
}

/// Asks the peer at `addr` to admit this one. Makes one attempt.
///
/// # Errors
/// [`Error`]. If [`Error::is_passing`], try again with the same key.
pub async fn join(addr: &str, token: &JoinToken, applicant: &Applicant) -> Result<Joined, Error> {
    let key = certificate::fingerprint(&applicant.key).map_err(tls::Error::from)?;
    let mut stream = challenge(addr, token).await?;
    let join = Join {
        protocols: PROTOCOLS,
        feature_level: applicant.feature_level,
        secret: token.secret().clone(),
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

/// Connects to `addr`, and has the other side prove that it knows the token.
pub(crate) async fn challenge(addr: &str, token: &JoinToken) -> Result<TlsStream<TcpStream>, Error> {
    let connected = tokio::time::timeout(CONNECT_MAX, connect(addr));
    let mut stream = connected.await.map_err(|_| Error::Connect {
        addr: addr.to_string(),
        source: std::io::ErrorKind::TimedOut.into(),
    })??;
    let binding = tls::binding(stream.get_ref().1).map_err(tls::Error::from)?;
    let proof = ask(addr, &mut stream, &Challenge { token: token.hash() }).await?;
    if !token.is_proved(&binding, &proof) {
        return Err(Error::Impostor { addr: addr.to_string() });
    }
    Ok(stream)
}

async fn ask<R: Request>(
    addr: &str,
    stream: &mut TlsStream<TcpStream>,
    request: &R,
) -> Result<R::Answer, Error> {
    let answer = exchange(stream, request, ANSWER_BYTES_MAX, ANSWER_MAX).await;
    answer.map_err(|error: ExchangeError| {
        let addr = addr.to_string();
        match error {
            ExchangeError::Frame(source) => Error::Broken { addr, source: Some(source) },
            ExchangeError::Closed => Error::Broken { addr, source: None },
            ExchangeError::Format(source) => Error::Answer { addr, source },
            ExchangeError::Failed(failure) => Error::Failed { addr, failure },
        }
    })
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
    Format(rscaler_codec::Error),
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

impl From<rscaler_codec::Error> for ExchangeError {
    fn from(error: rscaler_codec::Error) -> Self {
        ExchangeError::Format(error)
    }
}

impl From<Failure> for ExchangeError {
    fn from(error: Failure) -> Self {
        ExchangeError::Failed(error)
    }
}
