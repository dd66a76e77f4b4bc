//! The authority that signs the certificates of all peers' APIs.
//!
//! Its key is derived from the keyring, and its signatures need no random numbers (RFC 6979). So every peer computes the same
//! certificate by itself, and nothing about it is stored or replicated. Clients have copies of that certificate: its key and its
//! name must never change.

use p256::ecdsa::signature::Signer as _;
use rcgen::{
    BasicConstraints, CertifiedIssuer, IsCa, KeyPair, KeyUsagePurpose, PKCS_ECDSA_P256_SHA256, PublicKeyData,
    SerialNumber, SignatureAlgorithm,
};
use rscaler_model::secrets::{Keyring, sha256};

use super::{AUTHORITY_NAME, Certificate, Error, server_params};

/// The common name of the certificates that it signs. Clients look at the other names only.
const PEER_NAME: &str = "rscaler peer";

/// The certificate authority of a control plane's API.
pub struct Authority(CertifiedIssuer<'static, Key>);

impl Authority {
    /// The authority of the control plane that has this keyring. It stays the same when keys are replaced.
    ///
    /// # Errors
    /// [`Error::Making`].
    pub fn of(keyring: &Keyring) -> Result<Authority, Error> {
        let key = Key::from_seed(keyring.authority_seed())?;
        // Make the name unique, because OpenSSL looks authorities up by name, and a client may trust those of several control planes.
        let name = format!("{AUTHORITY_NAME} {}", hex::encode(&sha256(&[key.der_bytes()])[..8]));
        let mut params = server_params(&name, &[])?;
        params.is_ca = IsCa::Ca(BasicConstraints::Constrained(0));
        params.key_usages = vec![KeyUsagePurpose::KeyCertSign];
        Ok(Authority(CertifiedIssuer::self_signed(params, key)?))
    }

    /// Returns the authority's certificate as PEM. Clients trust this certificate.
    pub fn certificate_pem(&self) -> String {
        self.0.pem()
    }

    /// Signs a certificate for these host names and IP addresses, and for this private key or else a new one. The chain ends with
    /// the authority's own certificate. The same names and key always give the same chain.
    ///
    /// # Errors
    /// [`Error::Name`], [`Error::Making`].
    pub fn issue(&self, names: &[String], key_pem: Option<&str>) -> Result<Certificate, Error> {
        let key = key_pem.map_or_else(KeyPair::generate, KeyPair::from_pem)?;
        // Derive the serial number from the key and the names, because browsers refuse two different certificates with the same serial
        // number.
        let serial = sha256(&[key.der_bytes(), names.join(" ").as_bytes()]);
        let mut params = server_params(PEER_NAME, names)?;
        params.serial_number = Some(SerialNumber::from_slice(&serial[..16]));
        params.is_ca = IsCa::ExplicitNoCa;
        params.use_authority_key_identifier_extension = true;
        Ok(Certificate {
            certificate_pem: params.signed_by(&key, &self.0)?.pem() + &self.certificate_pem(),
            key_pem: key_pem.map_or_else(|| key.serialize_pem(), str::to_string),
        })
    }
}

/// An ECDSA P-256 key from the `p256` crate. ring can derive only Ed25519 keys from a seed, and browsers don't accept those.
struct Key {
    private: p256::ecdsa::SigningKey,
    public: Vec<u8>,
}

impl Key {
    fn from_seed(mut seed: [u8; 32]) -> Result<Key, rcgen::Error> {
        // A private key must be less than the order of the curve.
        seed[0] &= 0x7f;
        let private =
            p256::ecdsa::SigningKey::from_slice(&seed).map_err(|_| rcgen::Error::CouldNotParseKeyPair)?;
        let public = private.verifying_key().to_sec1_point(false).as_bytes().to_vec();
        Ok(Key { private, public })
    }
}

impl PublicKeyData for Key {
    fn der_bytes(&self) -> &[u8] {
        &self.public
    }

    fn algorithm(&self) -> &'static SignatureAlgorithm {
        &PKCS_ECDSA_P256_SHA256
    }
}

impl rcgen::SigningKey for Key {
    fn sign(&self, message: &[u8]) -> Result<Vec<u8>, rcgen::Error> {
        let signature: p256::ecdsa::Signature =
            self.private.try_sign(message).map_err(|_| rcgen::Error::RemoteKeyError)?;
        Ok(signature.to_der().as_bytes().to_vec())
    }
}
