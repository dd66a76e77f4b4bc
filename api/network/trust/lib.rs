//! Builds TLS client configurations that differ in which certificates they trust.

use std::fmt;
use std::sync::{Arc, OnceLock};

use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::client::{WebPkiServerVerifier, verify_server_name};
use rustls::crypto::{CryptoProvider, verify_tls12_signature, verify_tls13_signature};
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, ServerName, SubjectPublicKeyInfoDer, UnixTime};
use rustls::server::ParsedCertificate;
use rustls::{CertificateError, ClientConfig, DigitallySignedStruct, RootCertStore, SignatureScheme};

/// Why TLS can't be set up.
#[derive(Debug, thiserror::Error)]
#[error("{0}")]
pub struct Error(String);

/// Trusts the certificates in `pem` and those that they signed, or else what the system trusts. Each must be for the host that is
/// connected to.
///
/// # Errors
/// The PEM text has no certificate, or a wrong one.
pub fn named(pem: Option<&[u8]>) -> Result<ClientConfig, Error> {
    config(match pem {
        Some(pem) => listed(pem, Names::Right)?,
        None => Policy::System(OnceLock::new()),
    })
}

/// As [`named`], but a certificate that is itself in `pem` may be for any host.
///
/// # Errors
/// The PEM text has no certificate, or a wrong one.
pub fn authority(pem: &[u8]) -> Result<ClientConfig, Error> {
    config(listed(pem, Names::Any)?)
}

/// Trusts every certificate.
///
/// # Errors
/// The TLS library has no safe version of the protocol.
pub fn anybody() -> Result<ClientConfig, Error> {
    config(Policy::AcceptAll)
}

fn provider() -> Arc<CryptoProvider> {
    Arc::new(rustls::crypto::ring::default_provider())
}

fn config(policy: Policy) -> Result<ClientConfig, Error> {
    let provider = provider();
    let builder = ClientConfig::builder_with_provider(Arc::clone(&provider))
        .with_safe_default_protocol_versions()
        .map_err(|error| failed(&error))?;
    let verifier = Arc::new(Verifier { provider, policy });
    Ok(builder.dangerous().with_custom_certificate_verifier(verifier).with_no_client_auth())
}

fn failed(error: &dyn fmt::Display) -> Error {
    Error(format!("TLS cannot be set up: {error}"))
}

fn listed(pem: &[u8], names: Names) -> Result<Policy, Error> {
    let mut roots = RootCertStore::empty();
    let mut listed = Vec::new();
    for certificate in CertificateDer::pem_slice_iter(pem) {
        let certificate = certificate.map_err(|error| failed(&error))?;
        listed.push(certificate.clone().into_owned());
        roots.add(certificate).map_err(|error| failed(&error))?;
    }
    if listed.is_empty() {
        return Err(Error("there is no certificate in the given PEM file".to_string()));
    }
    let inner = WebPkiServerVerifier::builder_with_provider(Arc::new(roots), provider())
        .build()
        .map_err(|error| failed(&error))?;
    Ok(Policy::Authority { inner, listed, names })
}

/// Checks the certificate of a peer as its policy requires. The handshake always proves that the peer has the private key of the
/// certificate.
#[derive(Debug)]
struct Verifier {
    provider: Arc<CryptoProvider>,
    policy: Policy,
}

enum Policy {
    /// The certificates of the system are read when they are first needed, because plain HTTP must work on systems without any.
    System(OnceLock<Result<rustls_platform_verifier::Verifier, rustls::Error>>),
    /// `inner` accepts what the authorities signed. It does not accept a listed certificate that is no authority, such
    /// as a self-signed one.
    Authority {
        inner: Arc<WebPkiServerVerifier>,
        listed: Vec<CertificateDer<'static>>,
        names: Names,
    },
    AcceptAll,
}

/// Whether a listed certificate must be for the host that is connected to.
#[derive(Clone, Copy)]
enum Names {
    Any,
    Right,
}

impl fmt::Debug for Policy {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Policy")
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
        match &self.policy {
            Policy::System(inner) => {
                let create = || rustls_platform_verifier::Verifier::new(Arc::clone(&self.provider));
                let inner = inner.get_or_init(create).as_ref().map_err(Clone::clone)?;
                inner.verify_server_cert(end_entity, intermediates, name, ocsp, now)
            }
            Policy::Authority { inner, listed, names } => {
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
            Policy::AcceptAll => Ok(ServerCertVerified::assertion()),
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
    public_key(first).is_some_and(|key| Some(key) == public_key(second))
}

fn public_key(certificate: &CertificateDer<'_>) -> Option<SubjectPublicKeyInfoDer<'static>> {
    ParsedCertificate::try_from(certificate).ok().map(|parsed| parsed.subject_public_key_info())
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
        let error = authority(b"hello").unwrap_err();
        assert!(error.to_string().contains("no certificate"), "{error}");
    }
}
