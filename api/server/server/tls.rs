//! Certificates of the API: one that was configured, or one that the control plane's [`Authority`] signed.

mod authority;

use std::net::IpAddr;
use std::sync::Arc;

use rcgen::{
    CertificateParams, DistinguishedName, DnType, ExtendedKeyUsagePurpose, KeyPair, KeyUsagePurpose, SanType,
};
use rustls::ServerConfig;
use rustls::client::verify_server_name;
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, PrivateKeyDer, ServerName};
use rustls::server::ParsedCertificate;
use x509_parser::certificate::X509Certificate;

pub use authority::Authority;

/// The common name of a self-signed certificate.
const SELF_SIGNED_NAME: &str = "rscaler API";
/// How the common name of an [`Authority`] begins.
const AUTHORITY_NAME: &str = "rscaler API authority";

/// Why TLS cannot be set up.
#[derive(Debug, thiserror::Error)]
pub enum Error {
    /// The certificate or the key is not valid PEM, or the file has none.
    #[error("the {what} cannot be read: {why}")]
    Pem {
        /// `certificate` or `private key`.
        what: &'static str,
        /// Describes why the PEM text can't be used.
        why: String,
    },
    /// The key does not belong to the certificate.
    #[error("the private key is not that of the certificate")]
    OtherKey,
    /// The certificate cannot be used.
    #[error("the certificate cannot be used: {0}")]
    Unusable(rustls::Error),
    /// A certificate could not be created.
    #[error("a certificate could not be made")]
    Making(#[from] rcgen::Error),
    /// A name is neither a valid host name nor an IP address.
    #[error("`{0}` cannot stand in a certificate: give a host name or an IP address")]
    Name(String),
}

impl From<rustls::Error> for Error {
    fn from(error: rustls::Error) -> Error {
        match error {
            rustls::Error::InconsistentKeys(_) => Error::OtherKey,
            other => Error::Unusable(other),
        }
    }
}

/// Who signed a certificate.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Issuer {
    /// The certificate is signed with its own key: see [`Certificate::self_signed`].
    Itself,
    /// The [`Authority`] of a control plane.
    Authority,
    /// An issuer other than rscaler signed the certificate.
    Other,
}

/// A certificate chain with its private key, both as PEM.
#[derive(Clone)]
pub struct Certificate {
    /// The certificate chain, starting with the peer's own certificate.
    pub certificate_pem: String,
    /// The private key as PKCS #8, PKCS #1 or SEC 1.
    pub key_pem: String,
}

impl std::fmt::Debug for Certificate {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("Certificate(***)")
    }
}

impl Certificate {
    /// Creates a self-signed certificate for these host names and IP addresses. Clients trust it if they have a copy.
    ///
    /// # Errors
    /// [`Error::Name`], [`Error::Making`].
    pub fn self_signed(names: &[String]) -> Result<Certificate, Error> {
        let key = KeyPair::generate()?;
        let certificate = server_params(SELF_SIGNED_NAME, names)?.self_signed(&key)?;
        Ok(Certificate { certificate_pem: certificate.pem(), key_pem: key.serialize_pem() })
    }

    /// Whether the certificate is valid for this host name or IP address.
    pub fn is_for(&self, name: &str) -> bool {
        let chain = read_chain(&self.certificate_pem).unwrap_or_default();
        let parsed = chain.first().and_then(|own| ParsedCertificate::try_from(own).ok());
        let name = ServerName::try_from(name).ok();
        parsed.zip(name).is_some_and(|(parsed, name)| verify_server_name(&parsed, &name).is_ok())
    }

    /// When the certificate expires.
    ///
    /// # Errors
    /// [`Error::Pem`].
    pub fn ends(&self) -> Result<jiff::Timestamp, Error> {
        let seconds = self.inspect(|own| own.validity().not_after.timestamp())?;
        jiff::Timestamp::from_second(seconds).map_err(unreadable)
    }

    /// Who signed the certificate, by the name that it gives. The signature is not verified.
    ///
    /// # Errors
    /// [`Error::Pem`].
    pub fn issuer(&self) -> Result<Issuer, Error> {
        self.inspect(|own| match own.issuer().iter_common_name().find_map(|name| name.as_str().ok()) {
            Some(SELF_SIGNED_NAME) => Issuer::Itself,
            Some(name) if name.starts_with(AUTHORITY_NAME) => Issuer::Authority,
            _ => Issuer::Other,
        })
    }

    /// Reads something from the first certificate of the chain.
    fn inspect<T>(&self, read: impl FnOnce(&X509Certificate<'_>) -> T) -> Result<T, Error> {
        let chain = read_chain(&self.certificate_pem)?;
        let (_, own) = x509_parser::parse_x509_certificate(&chain[0]).map_err(unreadable)?;
        Ok(read(&own))
    }
}

/// A certificate that is only for TLS servers with these host names and IP addresses. It is valid from 1975 to 4096, so that no
/// clock and no renewal can lock clients out.
fn server_params(common_name: &str, names: &[String]) -> Result<CertificateParams, Error> {
    let mut params = CertificateParams::default();
    for name in names {
        params.subject_alt_names.push(match name.parse::<IpAddr>() {
            Ok(address) => SanType::IpAddress(address),
            Err(_) => SanType::DnsName(name.as_str().try_into().map_err(|_| Error::Name(name.clone()))?),
        });
    }
    params.distinguished_name = DistinguishedName::new();
    params.distinguished_name.push(DnType::CommonName, common_name);
    params.key_usages = vec![KeyUsagePurpose::DigitalSignature];
    params.extended_key_usages = vec![ExtendedKeyUsagePurpose::ServerAuth];
    Ok(params)
}

fn unreadable(why: impl std::fmt::Display) -> Error {
    Error::Pem { what: "certificate", why: why.to_string() }
}

fn read_chain(pem: &str) -> Result<Vec<CertificateDer<'static>>, Error> {
    let chain: Vec<_> =
        CertificateDer::pem_slice_iter(pem.as_bytes()).collect::<Result<_, _>>().map_err(unreadable)?;
    if chain.is_empty() { Err(unreadable("there is none in the file")) } else { Ok(chain) }
}

/// The TLS configuration of the server: TLS 1.2 and 1.3, HTTP/2 and HTTP/1.1. It always uses ring, even if another
/// crypto provider is linked.
///
/// # Errors
/// [`Error::Pem`], [`Error::Unusable`].
pub fn server_config(certificate: &Certificate) -> Result<Arc<ServerConfig>, Error> {
    let chain = read_chain(&certificate.certificate_pem)?;
    let key = PrivateKeyDer::from_pem_slice(certificate.key_pem.as_bytes())
        .map_err(|error| Error::Pem { what: "private key", why: error.to_string() })?;
    let provider = Arc::new(rustls::crypto::ring::default_provider());
    let mut config = ServerConfig::builder_with_provider(provider)
        .with_safe_default_protocol_versions()?
        .with_no_client_auth()
        .with_single_cert(chain, key)?;
    config.alpn_protocols = vec![b"h2".to_vec(), b"http/1.1".to_vec()];
    Ok(Arc::new(config))
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    #[test]
    fn a_peers_own_certificate_serves() {
        let names = ["localhost".to_string(), "127.0.0.1".to_string(), "::1".to_string()];
        let certificate = Certificate::self_signed(&names).unwrap();
        assert!(server_config(&certificate).is_ok());
        assert!(certificate.ends().unwrap() > jiff::Timestamp::now());
        assert!(names.iter().all(|name| certificate.is_for(name)) && !certificate.is_for("10.0.0.5"));
        assert_eq!(format!("{certificate:?}"), "Certificate(***)");
    }

    #[test]
    fn unusable_tls_files_are_reported() {
        let good = Certificate::self_signed(&["localhost".to_string()]).unwrap();
        let other = Certificate::self_signed(&["localhost".to_string()]).unwrap();
        for (certificate, says) in [
            (Certificate { certificate_pem: String::new(), ..good.clone() }, "certificate cannot be read"),
            (Certificate { key_pem: "x".to_string(), ..good.clone() }, "private key cannot be read"),
            (Certificate { key_pem: other.key_pem, ..good }, "key is not that of the certificate"),
        ] {
            let error = server_config(&certificate).unwrap_err().to_string();
            assert!(error.contains(says), "{error}");
        }
        assert!(matches!(Certificate::self_signed(&["é b".to_string()]), Err(Error::Name(_))));
    }
}
