//! Which certificates of peers are trusted.

use std::fmt;
use std::sync::{Arc, OnceLock};

use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::client::{WebPkiServerVerifier, verify_server_name};
use rustls::crypto::{CryptoProvider, verify_tls12_signature, verify_tls13_signature};
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, ServerName, UnixTime};
use rustls::server::ParsedCertificate;
use rustls::{CertificateError, ClientConfig, DigitallySignedStruct, RootCertStore, SignatureScheme};

use super::{Error, fingerprint};

/// Which certificates of peers are trusted.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub enum Trust {
    /// Certificates that the system trusts.
    #[default]
    System,
    /// Certificates that one of these authorities signed, and these certificates themselves. One or more, in PEM.
    Authority(Vec<u8>),
    /// The same, but every certificate must be for the host that is connected to, also one that is listed itself.
    Named(Vec<u8>),
    /// Only the certificate with this SHA-256 fingerprint, whatever its names and dates are.
    Fingerprint([u8; 32]),
    /// Every certificate. Anybody on the way to the peer can read and change everything.
    Insecure,
}

impl Trust {
    /// The settings of a TLS client that trusts these certificates.
    ///
    /// # Errors
    /// [`Error::Config`] if the PEM text has no certificate, or a wrong one.
    pub fn client_config(&self) -> Result<ClientConfig, Error> {
        let provider = Arc::new(rustls::crypto::ring::default_provider());
        let builder = ClientConfig::builder_with_provider(Arc::clone(&provider))
            .with_safe_default_protocol_versions()
            .map_err(|error| failed(&error))?;
        let judge = match self {
            Trust::System => Judge::System(OnceLock::new()),
            Trust::Authority(pem) => authority(pem, Names::Any, &provider)?,
            Trust::Named(pem) => authority(pem, Names::Right, &provider)?,
            Trust::Fingerprint(wanted) => Judge::Fingerprint(*wanted),
            Trust::Insecure => Judge::Nobody,
        };
        let verifier = Arc::new(Verifier { provider, judge });
        Ok(builder.dangerous().with_custom_certificate_verifier(verifier).with_no_client_auth())
    }
}

fn failed(error: &dyn fmt::Display) -> Error {
    Error::Config(format!("TLS cannot be set up: {error}"))
}

fn authority(pem: &[u8], names: Names, provider: &Arc<CryptoProvider>) -> Result<Judge, Error> {
    let mut roots = RootCertStore::empty();
    let mut listed = Vec::new();
    for certificate in CertificateDer::pem_slice_iter(pem) {
        let certificate = certificate.map_err(|error| failed(&error))?;
        listed.push(certificate.clone().into_owned());
        roots.add(certificate).map_err(|error| failed(&error))?;
    }
    if listed.is_empty() {
        return Err(Error::Config("there is no certificate in the given PEM file".to_string()));
    }
    let inner = WebPkiServerVerifier::builder_with_provider(Arc::new(roots), Arc::clone(provider))
        .build()
        .map_err(|error| failed(&error))?;
    Ok(Judge::Authority { inner, listed, names })
}

/// Checks the certificate of a peer as [`Trust`] says. The handshake always proves that the peer has the private key of the
/// certificate.
#[derive(Debug)]
struct Verifier {
    provider: Arc<CryptoProvider>,
    judge: Judge,
}

enum Judge {
    /// The certificates of the system are read when they are first needed, because plain HTTP must work on systems without any.
    System(OnceLock<Result<rustls_platform_verifier::Verifier, rustls::Error>>),
    /// `inner` accepts what the authorities signed. It does not accept a listed certificate that is no authority, such
    /// as a self-signed one.
    Authority {
        inner: Arc<WebPkiServerVerifier>,
        listed: Vec<CertificateDer<'static>>,
        names: Names,
    },
    Fingerprint([u8; 32]),
    Nobody,
}

/// Whether a listed certificate must be for the host that is connected to.
#[derive(Clone, Copy)]
enum Names {
    Any,
    Right,
}

impl fmt::Debug for Judge {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Judge")
    }
}

impl ServerCertVerifier for Verifier {
    fn verify_server_cert(
        &self,
        end_entity: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        name: &ServerName<'_>,
        ocsp: &[u8],
        now: UnixTime,
    ) -> Result<ServerCertVerified, rustls::Error> {
        match &self.judge {
            Judge::System(inner) => {
                let made = || rustls_platform_verifier::Verifier::new(Arc::clone(&self.provider));
                let inner = inner.get_or_init(made).as_ref().map_err(Clone::clone)?;
                inner.verify_server_cert(end_entity, intermediates, name, ocsp, now)
            }
            Judge::Authority { inner, listed, names } => {
                let is_listed = || listed.iter().any(|one| one.as_ref() == end_entity.as_ref());
                match inner.verify_server_cert(end_entity, intermediates, name, ocsp, now) {
                    // A listed certificate is trusted whoever issued it, but not after it has expired.
                    Err(rustls::Error::InvalidCertificate(why)) if !is_out_of_date(&why) && is_listed() => {
                        if let Names::Right = names {
                            verify_server_name(&ParsedCertificate::try_from(end_entity)?, name)?;
                        }
                        Ok(ServerCertVerified::assertion())
                    }
                    // A peer that keeps its self-signed certificate sends the authority's certificate for the same key behind it.
                    Err(error) => intermediates
                        .iter()
                        .filter(|other| has_same_key(end_entity, other))
                        .find_map(|other| inner.verify_server_cert(other, &[], name, ocsp, now).ok())
                        .ok_or(error),
                    verified => verified,
                }
            }
            Judge::Fingerprint(wanted) if fingerprint::of(end_entity) != *wanted => {
                Err(CertificateError::ApplicationVerificationFailure.into())
            }
            Judge::Fingerprint(_) | Judge::Nobody => Ok(ServerCertVerified::assertion()),
        }
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, rustls::Error> {
        let known = &self.provider.signature_verification_algorithms;
        verify_tls12_signature(message, certificate, signature, known)
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, rustls::Error> {
        let known = &self.provider.signature_verification_algorithms;
        verify_tls13_signature(message, certificate, signature, known)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.provider.signature_verification_algorithms.supported_schemes()
    }
}

/// Whether two certificates are for one key. The handshake proves that the peer has the key of the first.
fn has_same_key(first: &CertificateDer<'_>, second: &CertificateDer<'_>) -> bool {
    let key = |der: &CertificateDer<'_>| {
        ParsedCertificate::try_from(der).ok().map(|parsed| parsed.subject_public_key_info())
    };
    key(first).is_some_and(|first| Some(first) == key(second))
}

fn is_out_of_date(why: &CertificateError) -> bool {
    matches!(
        why,
        CertificateError::Expired
            | CertificateError::ExpiredContext { .. }
            | CertificateError::NotValidYet
            | CertificateError::NotValidYetContext { .. }
    )
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    #[test]
    fn a_file_without_a_certificate_is_refused() {
        let error = Trust::Authority(b"hello".to_vec()).client_config().unwrap_err();
        assert!(error.to_string().contains("no certificate"), "{error}");
    }
}
