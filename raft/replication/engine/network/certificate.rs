//! Peers' keys, and the certificates that carry them through TLS.
//!
//! A peer keeps one key pair (ECDSA P-256) for its whole life, and signs its certificate itself. There is no
//! certificate authority: the replicated state records the fingerprint of each peer's key, and [`super::known_peers`]
//! compares it. So there is no authority key to steal, and no certificate that expires or depends on a clock.

use rcgen::{
    CertificateParams, DnType, ExtendedKeyUsagePurpose, KeyPair, KeyUsagePurpose, PKCS_ECDSA_P256_SHA256,
    PublicKeyData,
};
use x509_parser::extensions::GeneralName;
use x509_parser::prelude::{FromDer, X509Certificate};

use crate::engine::identity::ControlPlaneId;
use rscaler_model::secrets;
use rscaler_model::secrets::SecretBytes;
use rscaler_model::{Fingerprint, PeerId};

/// Why a key or a certificate can't be made or read.
#[derive(Debug, thiserror::Error)]
pub enum Error {
    /// A key can't be created, read or used.
    #[error("could not {action}")]
    Encoding {
        /// What was attempted, as a verb.
        action: &'static str,
        /// The error of the certificate library.
        #[source]
        source: rcgen::Error,
    },
    /// The certificate does not belong to a peer.
    #[error("the certificate is not one of a peer: {0}")]
    NotAPeer(&'static str),
}

fn encoding(action: &'static str) -> impl FnOnce(rcgen::Error) -> Error {
    move |source| Error::Encoding { action, source }
}

/// The name in a peer's certificate.
pub fn subject(control_plane: ControlPlaneId, peer: PeerId) -> String {
    format!("peer-{peer}.{control_plane}.rscaler")
}

/// A new private key, PKCS #8.
///
/// # Errors
/// [`Error::Encoding`].
pub fn generate_key() -> Result<SecretBytes, Error> {
    let key = KeyPair::generate_for(&PKCS_ECDSA_P256_SHA256).map_err(encoding("make a key"))?;
    Ok(SecretBytes::new(key.serialize_der()))
}

/// The fingerprint of the public key that belongs to this private key.
///
/// # Errors
/// [`Error::Encoding`].
pub fn fingerprint(key: &[u8]) -> Result<Fingerprint, Error> {
    Ok(Fingerprint(secrets::sha256(&[&read_key(key)?.subject_public_key_info()])))
}

/// Creates a self-signed certificate for `key` with the name `name`, in DER.
///
/// # Errors
/// [`Error::Encoding`].
pub fn self_signed(key: &[u8], name: String) -> Result<Vec<u8>, Error> {
    let mut params = CertificateParams::new(vec![name.clone()]).map_err(encoding("name a certificate"))?;
    params.distinguished_name.push(DnType::CommonName, name);
    params.key_usages = vec![KeyUsagePurpose::DigitalSignature];
    params.extended_key_usages =
        vec![ExtendedKeyUsagePurpose::ServerAuth, ExtendedKeyUsagePurpose::ClientAuth];
    let certificate = params.self_signed(&read_key(key)?).map_err(encoding("sign a certificate"))?;
    Ok(certificate.der().to_vec())
}

fn read_key(key: &[u8]) -> Result<KeyPair, Error> {
    KeyPair::try_from(key).map_err(encoding("read a private key"))
}

/// The content of a peer's certificate. The TLS handshake proves that the client has the key; the replicated state says
/// which peer that key belongs to.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct PeerCertificate {
    /// The control plane that the peer claims to belong to.
    pub control_plane: ControlPlaneId,
    /// The number that the peer claims.
    pub peer: PeerId,
    /// The fingerprint of its key.
    pub key: Fingerprint,
}

impl PeerCertificate {
    /// Reads a certificate in DER.
    ///
    /// # Errors
    /// [`Error::NotAPeer`].
    pub fn read(certificate: &[u8]) -> Result<PeerCertificate, Error> {
        let (_, certificate) =
            X509Certificate::from_der(certificate).map_err(|_| Error::NotAPeer("it is not X.509"))?;
        let names = certificate
            .subject_alternative_name()
            .ok()
            .flatten()
            .ok_or(Error::NotAPeer("it has no subject alternative name"))?;
        let [GeneralName::DNSName(name)] = &names.value.general_names[..] else {
            return Err(Error::NotAPeer("it has not exactly one name"));
        };
        let (control_plane, peer) =
            read_subject(name).ok_or(Error::NotAPeer("its name is of another form"))?;
        let key = Fingerprint(secrets::sha256(&[certificate.public_key().raw]));
        Ok(PeerCertificate { control_plane, peer, key })
    }
}

fn read_subject(name: &str) -> Option<(ControlPlaneId, PeerId)> {
    let (peer, control_plane) = name.strip_prefix("peer-")?.strip_suffix(".rscaler")?.split_once('.')?;
    let read = (control_plane.parse().ok()?, peer.parse().ok()?);
    // Accepts only the canonical spelling of a name. For example, `peer-01` is not accepted for `peer-1`.
    (subject(read.0, read.1) == name).then_some(read)
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use proptest::prelude::*;

    use super::*;

    #[test]
    fn a_certificate_says_which_peer_it_is_of_and_carries_its_key() {
        let key = generate_key().unwrap();
        let certificate = self_signed(&key, subject(ControlPlaneId(0xabc), PeerId(12))).unwrap();
        let read = PeerCertificate::read(&certificate).unwrap();
        assert_eq!((read.control_plane, read.peer), (ControlPlaneId(0xabc), PeerId(12)));
        assert_eq!(read.key, fingerprint(&key).unwrap());
        assert_ne!(read.key, fingerprint(&generate_key().unwrap()).unwrap());
        let other = self_signed(&key, "join.rscaler".to_string()).unwrap();
        assert!(matches!(PeerCertificate::read(&other), Err(Error::NotAPeer(_))));
    }

    proptest! {
        #[test]
        fn a_subject_has_one_spelling(control_plane: u128, peer: u64) {
            let name = subject(ControlPlaneId(control_plane), PeerId(peer));
            prop_assert_eq!(read_subject(&name), Some((ControlPlaneId(control_plane), PeerId(peer))));
            prop_assert_eq!(read_subject(&name.replace("peer-", "peer-0")), None);
            prop_assert_eq!(read_subject(&name[1..]), None);
        }

        #[test]
        fn garbage_is_no_certificate(bytes: Vec<u8>) {
            prop_assert!(PeerCertificate::read(&bytes).is_err());
        }
    }
}
