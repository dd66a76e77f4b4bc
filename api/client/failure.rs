//! Explains why a request did not reach a peer, so that people know what to do about it.

use std::error::Error as StdError;

use jiff::Timestamp;
use rscaler_util::errors::{causes, root_cause};
use rustls::pki_types::UnixTime;
use rustls::{AlertDescription, CertificateError};

use super::refusal::without_password;

/// Why a peer was not reached.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum NotReached {
    /// A further try may succeed.
    #[error("{0}")]
    Temporary(String),
    /// No trusted authority has signed the peer's certificate.
    #[error("its certificate is not trusted here, and no trusted authority has signed it")]
    UnknownAuthority,
    /// Every further try would fail in the same way, for another reason.
    #[error("{0}")]
    Permanent(String),
}

impl NotReached {
    pub(super) fn is_permanent(&self) -> bool {
        !matches!(self, NotReached::Temporary(_))
    }
}

/// Replaces the last failure of an endpoint in `failures`. Returns each failed endpoint with its reason, for an error.
pub(super) fn note_failure(
    failures: &mut Vec<(String, NotReached)>,
    endpoint: &str,
    failure: NotReached,
) -> Vec<(String, NotReached)> {
    failures.retain(|(known, _)| known != endpoint);
    failures.push((endpoint.to_string(), failure));
    failures.iter().map(|(endpoint, failure)| (without_password(endpoint), failure.clone())).collect()
}

/// Explains an error by the most useful of its causes.
pub(super) fn not_reached(error: &reqwest::Error) -> NotReached {
    if speaks_no_http(error) {
        return NotReached::Permanent(format!("it speaks no HTTP; {WRONG_PORT}"));
    }
    if let Some(failure) = causes(error).find_map(tls_error).and_then(of_tls) {
        return failure;
    }
    let why = if error.is_timeout() { "it does not answer in time".to_string() } else { root_cause(error) };
    if error.is_builder() { NotReached::Permanent(why) } else { NotReached::Temporary(why) }
}

/// Whether the server answered with something that is not HTTP. Then it did not carry out the request.
pub(super) fn speaks_no_http(error: &reqwest::Error) -> bool {
    causes(error).any(|cause| cause.downcast_ref().is_some_and(hyper::Error::is_parse))
}

/// The TLS error in an error, also if I/O errors are wrapped around it.
fn tls_error<'a>(error: &'a (dyn StdError + 'static)) -> Option<&'a rustls::Error> {
    if let Some(error) = error.downcast_ref() {
        return Some(error);
    }
    tls_error(error.downcast_ref::<std::io::Error>()?.get_ref()?)
}

/// Explains a TLS error that a wrong certificate or port has caused. Returns `None` for a network failure.
fn of_tls(error: &rustls::Error) -> Option<NotReached> {
    match error {
        rustls::Error::InvalidCertificate(error) => Some(of_certificate(error)),
        rustls::Error::InvalidMessage(rustls::InvalidMessage::InvalidContentType) => {
            Some(NotReached::Permanent("it does not use TLS: write http://".to_string()))
        }
        rustls::Error::AlertReceived(AlertDescription::NoApplicationProtocol) => {
            Some(NotReached::Permanent(WRONG_PORT.to_string()))
        }
        _ => None,
    }
}

/// The advice for an address with the port on which peers listen for each other.
const WRONG_PORT: &str = "this looks like the port for peers: give that of the API, 7700 by default";

fn of_certificate(error: &CertificateError) -> NotReached {
    let why = match error {
        // `BadSignature` also means an untrusted issuer: it occurs if another authority has the same name as the trusted one.
        CertificateError::UnknownIssuer | CertificateError::BadSignature => {
            return NotReached::UnknownAuthority;
        }
        // The error for a self-signed certificate that may also sign others.
        CertificateError::Other(other) if other.to_string().contains("CaUsedAsEndEntity") => {
            return NotReached::UnknownAuthority;
        }
        CertificateError::Expired => "its certificate has expired".to_string(),
        CertificateError::ExpiredContext { not_after, .. } => {
            format!("its certificate expired on {}", moment(*not_after))
        }
        CertificateError::NotValidYetContext { not_before, .. } => {
            format!("its certificate is not valid before {}", moment(*not_before))
        }
        CertificateError::NotValidForNameContext { expected, presented } => {
            let names: Vec<&str> = presented.iter().map(|name| bare(name)).collect();
            format!("its certificate is for {}, not for {}", listed(&names), expected.to_str())
        }
        other => format!("its certificate can't be used: {other}"),
    };
    NotReached::Permanent(why)
}

fn listed(names: &[&str]) -> String {
    if names.is_empty() { "no name".to_string() } else { names.join(", ") }
}

/// Extracts the name from a text such as `DnsName("a.example")`.
fn bare(name: &str) -> &str {
    let inner = name.split_once('(').and_then(|(_, rest)| rest.strip_suffix(')')).unwrap_or(name);
    inner.trim_matches('"')
}

fn moment(at: UnixTime) -> String {
    let seconds = i64::try_from(at.as_secs()).unwrap_or(i64::MAX);
    Timestamp::from_second(seconds).map_or_else(|_| "an unknown day".to_string(), |at| at.to_string())
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use std::time::Duration;

    use tokio::io::{AsyncReadExt, AsyncWriteExt};

    use super::*;

    #[test]
    fn a_certificate_error_is_explained_in_words() {
        let at = |seconds| UnixTime::since_unix_epoch(Duration::from_secs(seconds));
        for error in [CertificateError::UnknownIssuer, CertificateError::BadSignature] {
            assert_eq!(of_certificate(&error), NotReached::UnknownAuthority);
        }
        for (error, words) in [
            (
                CertificateError::ExpiredContext { time: at(1_800_000_000), not_after: at(1_767_139_200) },
                "its certificate expired on 2025-12-31T00:00:00Z",
            ),
            (
                CertificateError::NotValidYetContext { time: at(0), not_before: at(1_893_456_000) },
                "its certificate is not valid before 2030-01-01T00:00:00Z",
            ),
            (
                CertificateError::NotValidForNameContext {
                    expected: "10.0.0.1".try_into().unwrap(),
                    presented: vec![
                        "DnsName(\"p1.example.org\")".to_string(),
                        "IpAddress(10.0.0.2)".to_string(),
                    ],
                },
                "its certificate is for p1.example.org, 10.0.0.2, not for 10.0.0.1",
            ),
        ] {
            assert_eq!(of_certificate(&error).to_string(), words);
        }
    }

    #[test]
    fn a_tls_error_is_found_inside_a_streams_error() {
        let tls = rustls::Error::InvalidMessage(rustls::InvalidMessage::InvalidContentType);
        let io = std::io::Error::other(std::io::Error::new(std::io::ErrorKind::InvalidData, tls));
        assert_eq!(
            tls_error(&io).and_then(of_tls).unwrap().to_string(),
            "it does not use TLS: write http://"
        );
    }

    #[tokio::test]
    async fn the_port_for_peers_is_distinguished_from_the_api_port() {
        let refused = rustls::Error::AlertReceived(AlertDescription::NoApplicationProtocol);
        assert_eq!(of_tls(&refused).unwrap().to_string(), WRONG_PORT);

        let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
        let url = format!("http://{}", listener.local_addr().unwrap());
        tokio::spawn(async move {
            let (mut tcp, _) = listener.accept().await.unwrap();
            let _ = tcp.read(&mut [0; 4096]).await;
            // A TLS server answers plain text with this alert.
            let _ = tcp.write_all(b"\x15\x03\x03\0\x02\x02\x32").await;
        });
        let client = crate::Client::builder().endpoint(&url).build().unwrap();
        let message = client.ready().await.unwrap_err().to_string();
        assert!(message.contains(WRONG_PORT), "{message}");
    }
}
