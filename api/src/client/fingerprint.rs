//! SHA-256 fingerprints of certificates, for [`Trust::Fingerprint`](super::Trust::Fingerprint).

use rustls::pki_types::CertificateDer;
use rustls::pki_types::pem::PemObject;

use crate::server::{Certificate, TlsError};

/// A fingerprint as `openssl x509 -fingerprint` prints it: pairs of hexadecimal digits with colons between them.
pub fn fingerprint_text(fingerprint: &[u8; 32]) -> String {
    fingerprint.map(|byte| format!("{byte:02X}")).join(":")
}

/// Reads 64 hexadecimal digits, with or without colons, and with or without `sha256:` before them.
pub fn parse_fingerprint(text: &str) -> Option<[u8; 32]> {
    let text = text.trim().to_lowercase();
    let digits = text.strip_prefix("sha256:").unwrap_or(&text).replace(':', "");
    hex::decode(digits).ok()?.try_into().ok()
}

impl Certificate {
    /// The fingerprint of the first certificate of the chain.
    ///
    /// # Errors
    /// [`TlsError::Pem`] if the text has no certificate.
    pub fn fingerprint(&self) -> Result<[u8; 32], TlsError> {
        let first = CertificateDer::from_pem_slice(self.certificate_pem.as_bytes())
            .map_err(|error| TlsError::Pem { what: "certificate", why: error.to_string() })?;
        Ok(of(&first))
    }
}

pub(super) fn of(certificate: &CertificateDer<'_>) -> [u8; 32] {
    let mut fingerprint = [0; 32];
    fingerprint.copy_from_slice(ring::digest::digest(&ring::digest::SHA256, certificate).as_ref());
    fingerprint
}
