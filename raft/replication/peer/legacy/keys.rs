//! The keyring of the first release, and the keys of its peers from now on.
//!
//! Its peers had certificates of an authority whose key was in the keyring. Today the state records each peer's own key, which
//! the old state does not have. So each peer's new key is derived from that of the authority: all peers can compute all
//! fingerprints without asking anybody. The authority's key is not kept. An old copy of it can still be used to pose as a
//! converted peer, as it could before, until that peer is replaced.

use std::collections::BTreeMap;
use std::path::Path;

use ring::hmac;

use crate::engine::identity;
use crate::engine::network::certificate;
use crate::peer::Error;
use rscaler_codec::FormatKind;
use rscaler_model::secrets::{Keyring, SecretBytes};
use rscaler_model::{Fingerprint, PeerId};

/// The schema of the keyring is the same as today, although today's keyring no longer has the last field.
const KEYRING_SCHEMA: u16 = 1;
/// The bytes that precede the 32 bytes of an Ed25519 key in PKCS #8 (RFC 8410, section 10.3).
const ED25519_PKCS8: [u8; 16] = [0x30, 0x2e, 2, 1, 0, 0x30, 5, 6, 3, 0x2b, 0x65, 0x70, 4, 0x22, 4, 0x20];

#[derive(Clone)]
pub(super) struct Keys {
    keyring: Keyring,
    authority: SecretBytes,
}

/// Reads a keyring of the first release. `None` if `bytes` are something else.
pub(in crate::peer) fn read_keyring(bytes: &[u8]) -> Option<Keyring> {
    Keys::decode(bytes).ok().map(|keys| keys.keyring)
}

impl Keys {
    pub(super) fn read(dir: &Path) -> Result<Keys, Error> {
        let path = dir.join("keyring");
        let bytes = match std::fs::read(&path) {
            Ok(bytes) => bytes,
            Err(source) => return Err(identity::Error::Io { action: "read", path, source }.into()),
        };
        Ok(Keys::decode(&bytes).map_err(|source| identity::Error::Format { path, source })?)
    }

    fn decode(bytes: &[u8]) -> Result<Keys, rscaler_codec::Error> {
        let (current, keys, authority): (u32, BTreeMap<u32, SecretBytes>, SecretBytes) =
            rscaler_codec::decode(FormatKind::Identity, KEYRING_SCHEMA, bytes)?;
        let keyring =
            Keyring::decode(&rscaler_codec::encode(FormatKind::Identity, KEYRING_SCHEMA, &(current, keys))?)?;
        Ok(Keys { keyring, authority })
    }

    #[cfg(test)]
    pub(super) fn generate() -> Result<Keys, rscaler_model::secrets::Error> {
        Ok(Keys { keyring: Keyring::generate()?, authority: SecretBytes::new(vec![7; 32]) })
    }

    pub(super) fn keyring(&self) -> &Keyring {
        &self.keyring
    }

    /// Derives a peer's private key, in PKCS #8. It is an Ed25519 key, because any 32 bytes are a valid Ed25519 key.
    pub(super) fn of_peer(&self, peer: PeerId) -> SecretBytes {
        let authority = hmac::Key::new(hmac::HMAC_SHA256, &self.authority);
        let seed = hmac::sign(&authority, format!("rscaler key of peer {peer}").as_bytes());
        SecretBytes::new([&ED25519_PKCS8[..], seed.as_ref()].concat())
    }

    pub(super) fn fingerprint(&self, peer: PeerId) -> Result<Fingerprint, Error> {
        Ok(certificate::fingerprint(&self.of_peer(peer))?)
    }
}
