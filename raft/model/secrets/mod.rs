//! The control plane's secret keys, and how they encrypt and authenticate data.
//!
//! Every peer holds the same [`Keyring`] in `DIR/keyring`; it never enters the Raft log. One of its keys is in use. That key
//! is replaced when a peer is removed or an operator asks for it (`rscaler_state`, `rotation.rs`); older keys can still
//! decrypt.
//!
//! Each value is encrypted with a random data key, and the data key with the keyring's key. The result is a [`Sealed`]
//! value. Peers seal values before they propose them and open them only when they are needed, so the log, checkpoints,
//! snapshots and backups contain only sealed values.
//!
//! The keyring also creates and verifies MACs ([`Keyring::mac`]), so that a peer can verify what another peer has issued.
//! Each [`Purpose`] has its own derived key.

pub mod join_token;

use std::collections::BTreeMap;
use std::fmt;
use std::ops::Deref;
use std::sync::Arc;

use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use parking_lot::RwLock;
use ring::aead::{AES_256_GCM, Aad, LessSafeKey, NONCE_LEN, Nonce, UnboundKey};
use ring::hmac;
use ring::rand::{SecureRandom, SystemRandom};
use serde::{Deserialize, Serialize};

use crate::{Name, PasswordHash, Sealed, TokenHash, User};
use rscaler_codec::FormatKind;
pub use rscaler_codec::sha256;

/// The schema of the keyring file.
const KEYRING_SCHEMA: u16 = 1;
const KEY_BYTES: usize = 32;

/// Why sealing or opening failed.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum Error {
    /// The value was sealed for another path or with another key, or it is damaged. Decryption can't tell which.
    #[error("`{path}` can't be decrypted: it was sealed for another path or with another key, or is damaged")]
    DoesNotOpen {
        /// The path for which the value was to be opened.
        path: String,
    },
    /// This peer's keyring does not have the key, because it is older than the value.
    #[error("`{path}` was sealed with key {key_id}, which is not in this peer's keyring")]
    UnknownKey {
        /// The path that the value is sealed for.
        path: String,
        /// The number of the key that the value was sealed with.
        key_id: u32,
    },
    /// The operating system returned no random bytes.
    #[error("the operating system gives no random bytes")]
    NoRandom,
}

/// Secret bytes. `Debug` prints `***` instead of them.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct SecretBytes(Vec<u8>);

impl SecretBytes {
    /// Takes ownership of `bytes` without copying them.
    pub fn new(bytes: Vec<u8>) -> SecretBytes {
        SecretBytes(bytes)
    }
}

impl Deref for SecretBytes {
    type Target = [u8];
    fn deref(&self) -> &[u8] {
        &self.0
    }
}

impl fmt::Debug for SecretBytes {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("***")
    }
}

/// What a MAC is for. A MAC that was made for one purpose is not valid for another.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Purpose {
    /// Identifies a token ([`Keyring::token_hash`]).
    Token,
    /// Derives a new secret from the request that asks for it, so that a retry returns the same secret.
    RepeatedSecret,
    /// Lets a browser continue its session at another peer.
    SessionTicket,
}

impl Purpose {
    fn as_str(self) -> &'static str {
        match self {
            Purpose::Token => "token",
            Purpose::RepeatedSecret => "repeated-secret",
            Purpose::SessionTicket => "session-ticket",
        }
    }
}

/// The keyring of a running peer, which may be replaced at any time.
pub struct SharedKeyring(RwLock<Arc<Keyring>>);

impl SharedKeyring {
    /// Shares `keyring` as the current one, until it is replaced.
    pub fn new(keyring: Keyring) -> Arc<SharedKeyring> {
        Arc::new(SharedKeyring(RwLock::new(Arc::new(keyring))))
    }

    /// The present keyring. Call this for each use and don't keep the result, since the keyring may be replaced.
    pub fn now(&self) -> Arc<Keyring> {
        Arc::clone(&self.0.read())
    }

    /// Replaces the keyring; later calls of [`SharedKeyring::now`] return the new one.
    pub fn replace(&self, keyring: Keyring) {
        *self.0.write() = Arc::new(keyring);
    }
}

/// The secret keys that all peers of a control plane share.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Keyring {
    /// The number of the key in use, which seals values. The other keys only open them.
    current: u32,
    /// Keys by number, oldest first. Each has [`KEY_BYTES`] bytes.
    keys: BTreeMap<u32, SecretBytes>,
}

impl Keyring {
    /// A new keyring with one random key.
    ///
    /// # Errors
    /// [`Error::NoRandom`].
    pub fn generate() -> Result<Keyring, Error> {
        Keyring { current: 1, keys: BTreeMap::new() }.with_new_key(1)
    }

    /// A copy with an additional random key, which is not in use yet; see [`Keyring::using`].
    ///
    /// # Errors
    /// [`Error::NoRandom`].
    pub fn with_new_key(&self, key_id: u32) -> Result<Keyring, Error> {
        let mut keyring = self.clone();
        keyring.keys.insert(key_id, SecretBytes(random::<KEY_BYTES>()?.to_vec()));
        Ok(keyring)
    }

    /// A copy with the keys of `other` added. If both have a key with the same number, the one of `other` is taken.
    pub fn with_keys_of(&self, other: &Keyring) -> Keyring {
        let mut keyring = self.clone();
        keyring.keys.extend(other.keys.iter().map(|(key_id, key)| (*key_id, key.clone())));
        keyring
    }

    /// A copy with another key in use. `None` if the keyring does not have that key.
    pub fn using(&self, key_id: u32) -> Option<Keyring> {
        self.keys.contains_key(&key_id).then(|| Keyring { current: key_id, keys: self.keys.clone() })
    }

    /// The number of the key in use.
    pub fn current(&self) -> u32 {
        self.current
    }

    /// The highest number of a key, whether it is in use or not.
    pub fn newest(&self) -> u32 {
        self.keys.last_key_value().map_or(self.current, |(key_id, _)| *key_id)
    }

    /// A hash that shows whether two peers mean the same key by the same number. It does not reveal the key.
    pub fn digest(&self, key_id: u32) -> Option<[u8; 32]> {
        self.keys.get(&key_id).map(|key| sha256(&[b"rscaler key digest", key]))
    }

    /// The secret from which the authority of the API's certificates is made. It comes from the oldest key, which every keyring
    /// of a control plane keeps, so it is the same at every peer and at all times. Removed peers know it, too.
    pub fn authority_seed(&self) -> [u8; 32] {
        let (_, oldest) = self.keys.first_key_value().expect("a keyring is made and read with a key");
        let mut seed = [0; 32];
        let key = hmac::Key::new(hmac::HMAC_SHA256, oldest);
        seed.copy_from_slice(hmac::sign(&key, b"rscaler API authority").as_ref());
        seed
    }

    /// Replaces all keys by `key`, so that golden bytes are the same in each run.
    #[cfg(any(test, feature = "testing"))]
    pub fn fix_keys(&mut self, key: &[u8; KEY_BYTES]) {
        self.keys.values_mut().for_each(|known| *known = SecretBytes(key.to_vec()));
    }

    /// The encoded keyring, as it is stored in its file and sent to a peer that joins.
    ///
    /// # Errors
    /// [`rscaler_codec::Error::TooLarge`], which can't happen for so few bytes.
    pub fn encode(&self) -> Result<SecretBytes, rscaler_codec::Error> {
        rscaler_codec::encode(FormatKind::Identity, KEYRING_SCHEMA, self).map(SecretBytes)
    }

    /// Reads what [`Keyring::encode`] wrote.
    ///
    /// # Errors
    /// [`rscaler_codec::Error`], also if the key in use is missing or a key has the wrong length.
    pub fn decode(bytes: &[u8]) -> Result<Keyring, rscaler_codec::Error> {
        let keyring: Keyring = rscaler_codec::decode(FormatKind::Identity, KEYRING_SCHEMA, bytes)?;
        let whole = keyring.keys.contains_key(&keyring.current)
            && keyring.keys.values().all(|key| key.len() == KEY_BYTES);
        if whole { Ok(keyring) } else { Err(rscaler_codec::Error::corrupt("the keyring")) }
    }

    /// Encrypts `plain` for a path such as `secret/NAME`. The result can only be opened with the same path.
    ///
    /// # Errors
    /// [`Error::NoRandom`].
    pub fn seal(&self, path: &str, plain: &[u8]) -> Result<Sealed, Error> {
        let data_key = random::<KEY_BYTES>()?;
        let key = self.key(self.current, path)?;
        Ok(Sealed {
            key_id: self.current,
            wrapped_key: encrypt(key, &wrap_context(self.current, path), &data_key)?,
            ciphertext: encrypt(&data_key, &value_context(path), plain)?,
        })
    }

    /// Decrypts a value that [`Keyring::seal`] made for the same `path`.
    ///
    /// # Errors
    /// [`Error::DoesNotOpen`], [`Error::UnknownKey`].
    pub fn open(&self, path: &str, sealed: &Sealed) -> Result<SecretBytes, Error> {
        let key = self.key(sealed.key_id, path)?;
        let refused = || Error::DoesNotOpen { path: path.to_string() };
        let data_key =
            decrypt(key, &wrap_context(sealed.key_id, path), &sealed.wrapped_key).ok_or_else(refused)?;
        decrypt(&data_key, &value_context(path), &sealed.ciphertext).map(SecretBytes).ok_or_else(refused)
    }

    /// Authenticates `message` with the key in use. Returns the key's number and the MAC (HMAC-SHA256).
    pub fn mac(&self, purpose: Purpose, message: &[u8]) -> (u32, [u8; 32]) {
        let key = self.keys.get(&self.current).expect("a keyring is made and read with its current key");
        (self.current, mac_with(key, purpose, message))
    }

    /// Whether `mac` was made by [`Keyring::mac`] for this message and purpose, with a key that is not older than the one in
    /// use.
    ///
    /// Older keys are refused because removed peers know them, although they still open what was sealed with them. A removed
    /// peer also knows the present key until it has been replaced, so callers must check [`crate::KeyInUse`] in the
    /// state as well.
    pub fn verify_mac(&self, purpose: Purpose, key_id: u32, message: &[u8], mac: &[u8]) -> bool {
        if key_id < self.current {
            return false;
        }
        let Some(key) = self.keys.get(&key_id) else { return false };
        hmac::verify(&mac_key(key, purpose), message, mac).is_ok()
    }

    /// Returns the hash that the state stores for a new token with this text.
    pub fn token_hash(&self, text: &str) -> TokenHash {
        let (key_id, mac) = self.mac(Purpose::Token, &sha256(&[text.as_bytes()]));
        TokenHash { key_id, mac }
    }

    /// The hashes under which a token with this text may be stored: one for each key, the newest first, because a token
    /// keeps the hash of the key that it was made with.
    pub fn token_hashes(&self, text: &str) -> Vec<TokenHash> {
        let hash = sha256(&[text.as_bytes()]);
        let newest_first = self.keys.iter().rev();
        newest_first
            .map(|(&key_id, key)| TokenHash { key_id, mac: mac_with(key, Purpose::Token, &hash) })
            .collect()
    }

    /// Seals the password hash of the user `name`.
    ///
    /// # Errors
    /// [`Error::NoRandom`].
    pub fn seal_password(&self, name: &Name, hash: &str) -> Result<PasswordHash, Error> {
        let sealed = self.seal(&User::password_path(name), hash.as_bytes())?;
        let digest = sha256(&[hash.as_bytes()]);
        Ok(PasswordHash { hash: sealed, mark: std::array::from_fn(|at| digest[at]) })
    }

    /// Opens the password hash of the user `name`.
    ///
    /// # Errors
    /// [`Error::DoesNotOpen`], [`Error::UnknownKey`].
    pub fn open_password(&self, name: &Name, hash: &PasswordHash) -> Result<SecretBytes, Error> {
        self.open(&User::password_path(name), &hash.hash)
    }

    fn key(&self, key_id: u32, path: &str) -> Result<&[u8], Error> {
        let key = self.keys.get(&key_id);
        key.map(|key| &**key).ok_or_else(|| Error::UnknownKey { path: path.to_string(), key_id })
    }
}

impl fmt::Debug for Keyring {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Keyring(***, {} keys)", self.keys.len())
    }
}

/// Derives the key of a purpose from a key of the keyring.
fn mac_key(key: &[u8], purpose: Purpose) -> hmac::Key {
    let derived = hmac::sign(
        &hmac::Key::new(hmac::HMAC_SHA256, key),
        format!("rscaler mac {}", purpose.as_str()).as_bytes(),
    );
    hmac::Key::new(hmac::HMAC_SHA256, derived.as_ref())
}

fn mac_with(key: &[u8], purpose: Purpose, message: &[u8]) -> [u8; 32] {
    let mut mac = [0; 32];
    mac.copy_from_slice(hmac::sign(&mac_key(key, purpose), message).as_ref());
    mac
}

/// The key's number and the path are authenticated with the ciphertext, so that a wrapped key or a value can't be moved to
/// another object.
fn wrap_context(key_id: u32, path: &str) -> String {
    format!("rscaler key {key_id} {path}")
}

fn value_context(path: &str) -> String {
    format!("rscaler value {path}")
}

fn encrypt(key: &[u8], context: &str, plain: &[u8]) -> Result<Vec<u8>, Error> {
    let nonce = random::<NONCE_LEN>()?;
    let mut out = Vec::with_capacity(NONCE_LEN + plain.len() + AES_256_GCM.tag_len());
    out.extend_from_slice(&nonce);
    let mut body = plain.to_vec();
    let key = UnboundKey::new(&AES_256_GCM, key).map_err(|_| Error::NoRandom)?;
    LessSafeKey::new(key)
        .seal_in_place_append_tag(
            Nonce::assume_unique_for_key(nonce),
            Aad::from(context.as_bytes()),
            &mut body,
        )
        .map_err(|_| Error::NoRandom)?;
    out.append(&mut body);
    Ok(out)
}

fn decrypt(key: &[u8], context: &str, sealed: &[u8]) -> Option<Vec<u8>> {
    let (nonce, body) = sealed.split_at_checked(NONCE_LEN)?;
    let nonce = Nonce::try_assume_unique_for_key(nonce).ok()?;
    let key = LessSafeKey::new(UnboundKey::new(&AES_256_GCM, key).ok()?);
    let mut body = body.to_vec();
    let plain_bytes = key.open_in_place(nonce, Aad::from(context.as_bytes()), &mut body).ok()?.len();
    body.truncate(plain_bytes);
    Some(body)
}

/// Random bytes from the operating system.
///
/// # Errors
/// [`Error::NoRandom`].
pub fn random<const N: usize>() -> Result<[u8; N], Error> {
    let mut bytes = [0; N];
    SystemRandom::new().fill(&mut bytes).map_err(|_| Error::NoRandom)?;
    Ok(bytes)
}

/// A new bearer token: `rsc_` and 32 random bytes in URL-safe base64.
///
/// # Errors
/// [`Error::NoRandom`].
pub fn random_token() -> Result<String, Error> {
    Ok(format!("rsc_{}", URL_SAFE_NO_PAD.encode(random::<32>()?)))
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use proptest::prelude::*;

    use super::*;

    fn keyring() -> Keyring {
        Keyring::generate().unwrap()
    }

    #[test]
    fn nothing_secret_is_printed() {
        let keyring = keyring();
        assert_eq!(format!("{keyring:?}"), "Keyring(***, 1 keys)");
        assert_eq!(format!("{:?}", SecretBytes::new(b"hush".to_vec())), "***");
        assert_eq!(format!("{:?}", keyring.seal("secret/a", b"x").unwrap()), "Sealed(***, key 1)");
    }

    #[test]
    fn a_value_opens_only_at_its_place_and_with_its_keyring() {
        let keyring = keyring();
        let sealed = keyring.seal("secret/a", b"hush").unwrap();
        assert_eq!(&*keyring.open("secret/a", &sealed).unwrap(), b"hush");
        assert!(matches!(keyring.open("secret/b", &sealed), Err(Error::DoesNotOpen { .. })));
        let other = Keyring::generate().unwrap();
        assert!(matches!(other.open("secret/a", &sealed), Err(Error::DoesNotOpen { .. })));
        let moved = Sealed { key_id: 2, ..sealed };
        assert!(matches!(keyring.open("secret/a", &moved), Err(Error::UnknownKey { key_id: 2, .. })));
    }

    #[test]
    fn a_wrapped_key_does_not_move_between_values() {
        let keyring = keyring();
        let one = keyring.seal("secret/a", b"one").unwrap();
        let two = keyring.seal("secret/a", b"two").unwrap();
        let mixed = Sealed { wrapped_key: one.wrapped_key, ..two };
        assert!(keyring.open("secret/a", &mixed).is_err());
    }

    #[test]
    fn a_token_stays_known_when_the_keyring_has_a_new_key() {
        let mut keyring = keyring();
        let before = keyring.token_hash("rsc_x");
        keyring.keys.insert(2, SecretBytes::new(vec![9; KEY_BYTES]));
        keyring.current = 2;
        assert_ne!(keyring.token_hash("rsc_x"), before);
        assert!(keyring.token_hashes("rsc_x").contains(&before));
    }

    #[test]
    fn a_mac_holds_for_its_message_and_keyring_alone() {
        let keyring = keyring();
        let (key_id, mac) = keyring.mac(Purpose::SessionTicket, b"message");
        let verify = |keyring: &Keyring, key_id, message: &[u8], mac: &[u8]| {
            keyring.verify_mac(Purpose::SessionTicket, key_id, message, mac)
        };
        assert!(verify(&keyring, key_id, b"message", &mac));
        assert!(!verify(&keyring, key_id, b"massage", &mac));
        assert!(!verify(&keyring, key_id, b"message", &mac[..31]));
        assert!(!verify(&keyring, key_id + 1, b"message", &mac));
        let other = Keyring::generate().unwrap();
        assert!(!verify(&other, key_id, b"message", &mac));
    }

    #[test]
    fn a_key_that_was_replaced_opens_but_does_not_sign_any_more() {
        let mut keyring = keyring();
        let sealed = keyring.seal("secret/a", b"hush").unwrap();
        let (old, mac) = keyring.mac(Purpose::SessionTicket, b"message");
        keyring = keyring.with_new_key(old + 1).unwrap();
        assert!(keyring.verify_mac(Purpose::SessionTicket, old, b"message", &mac));
        keyring = keyring.using(old + 1).unwrap();
        assert!(!keyring.verify_mac(Purpose::SessionTicket, old, b"message", &mac));
        assert_eq!(&*keyring.open("secret/a", &sealed).unwrap(), b"hush");
    }

    #[test]
    fn the_file_reads_back_and_damage_is_an_error() {
        let keyring = keyring();
        let bytes = keyring.encode().unwrap();
        assert!(Keyring::decode(&bytes).unwrap() == keyring);
        assert!(Keyring::decode(&bytes[1..]).is_err());
        assert!(Keyring::decode(b"").is_err());
    }

    #[test]
    fn tokens_are_new_each_time_and_known_by_their_hash() {
        let one = random_token().unwrap();
        let two = random_token().unwrap();
        assert!(one.starts_with("rsc_") && one.len() == 47, "{}", one.len());
        assert_ne!(one, two);
        let keyring = keyring();
        assert!(keyring.token_hashes(&one).contains(&keyring.token_hash(&one)));
        assert!(!keyring.token_hashes(&two).contains(&keyring.token_hash(&one)));
    }

    proptest! {
        #[test]
        fn a_flipped_bit_does_not_open(plain: Vec<u8>, at: prop::sample::Index, bit in 0u8..8, which: bool) {
            let keyring = keyring();
            let mut sealed = keyring.seal("secret/a", &plain).unwrap();
            let bytes = if which { &mut sealed.wrapped_key } else { &mut sealed.ciphertext };
            let at = at.index(bytes.len());
            bytes[at] ^= 1 << bit;
            prop_assert!(keyring.open("secret/a", &sealed).is_err());
        }

        #[test]
        fn garbage_does_not_open(wrapped_key: Vec<u8>, ciphertext: Vec<u8>) {
            let sealed = Sealed { key_id: 1, wrapped_key, ciphertext };
            prop_assert!(keyring().open("secret/a", &sealed).is_err());
        }
    }
}
