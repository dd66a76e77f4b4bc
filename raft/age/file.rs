//! An encrypted file.
//!
//! ```text
//! age-encryption.org/v1
//! -> X25519 SHARE           the public half of a key that is used once
//! FILE KEY                  encrypted with what that key shares with the recipient
//! --- MAC                   of all before it
//! nonce, chunks             the content, encrypted with a key from the file key and the nonce
//! ```

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD_NO_PAD as BASE64;
use ring::aead::{Aad, CHACHA20_POLY1305, LessSafeKey, NONCE_LEN, Nonce, UnboundKey};
use ring::hkdf::{HKDF_SHA256, Salt};
use ring::hmac;

use crate::{Error, Identity, Recipient, random};

const VERSION: &str = "age-encryption.org/v1";
const STANZA: &str = "-> X25519 ";
const CHUNK_BYTES: usize = 64 << 10;
const TAG_BYTES: usize = 16;

/// Encrypts `plain`, so that only the secret half of `recipient` opens it.
///
/// # Errors
/// [`Error::NoRandom`]; [`Error::Damaged`] if `recipient` is not the public half of any key.
pub fn encrypt(recipient: &Recipient, plain: &[u8]) -> Result<Vec<u8>, Error> {
    let file_key: [u8; 16] = random()?;
    let once = Identity::generate()?;
    let share = once.recipient();
    let shared = once.shared_with(recipient).ok_or(Error::Damaged)?;
    let wrapped = seal(&wrap_key(&shared, &share, recipient), [0; NONCE_LEN], &file_key);
    let header = header(&share, &wrapped);
    let mac = hmac::sign(&mac_key(&file_key), header.as_bytes());
    let mut file = format!("{header} {}\n", BASE64.encode(mac)).into_bytes();

    let nonce: [u8; 16] = random()?;
    file.extend(nonce);
    let key = derive(&file_key, &nonce, "payload");
    let count = plain.len().div_ceil(CHUNK_BYTES).max(1);
    for number in 0..count {
        let chunk = plain.chunks(CHUNK_BYTES).nth(number).unwrap_or_default();
        file.extend(seal(&key, chunk_nonce(number, count), chunk));
    }
    Ok(file)
}

/// Reads what [`encrypt`] has written.
///
/// # Errors
/// [`Error::OtherKey`], [`Error::Damaged`].
pub fn decrypt(identity: &Identity, file: &[u8]) -> Result<Vec<u8>, Error> {
    let Parts { share, wrapped, mac, nonce, chunks } = Parts::of(file).ok_or(Error::Damaged)?;
    let shared = identity.shared_with(&share).ok_or(Error::Damaged)?;
    let wrap_key = wrap_key(&shared, &share, &identity.recipient());
    let file_key = open(&wrap_key, [0; NONCE_LEN], &wrapped).ok_or(Error::OtherKey)?;
    hmac::verify(&mac_key(&file_key), header(&share, &wrapped).as_bytes(), &mac)
        .map_err(|_| Error::Damaged)?;

    let key = derive(&file_key, nonce, "payload");
    let chunks = chunks.chunks(CHUNK_BYTES + TAG_BYTES);
    let count = chunks.len();
    let mut plain = Vec::new();
    for (number, chunk) in chunks.enumerate() {
        plain.extend(open(&key, chunk_nonce(number, count), chunk).ok_or(Error::Damaged)?);
    }
    Ok(plain)
}

/// The parsed parts of an encrypted file. None of them is authenticated yet.
struct Parts<'a> {
    share: Recipient,
    wrapped: [u8; 32],
    mac: [u8; 32],
    nonce: &'a [u8],
    /// The encrypted content. It is never empty.
    chunks: &'a [u8],
}

impl Parts<'_> {
    fn of(file: &[u8]) -> Option<Parts<'_>> {
        let decode = |text: &[u8]| <[u8; 32]>::try_from(BASE64.decode(text).ok()?).ok();
        let mut lines = file.splitn(5, |byte| *byte == b'\n');
        if lines.next()? != VERSION.as_bytes() {
            return None;
        }
        let share = Recipient(decode(lines.next()?.strip_prefix(STANZA.as_bytes())?)?);
        let wrapped = decode(lines.next()?)?;
        let mac = decode(lines.next()?.strip_prefix(b"--- ")?)?;
        let (nonce, chunks) = lines.next()?.split_at_checked(16)?;
        (!chunks.is_empty()).then_some(Parts { share, wrapped, mac, nonce, chunks })
    }
}

/// Returns the part of the header that the MAC covers.
fn header(share: &Recipient, wrapped: &[u8]) -> String {
    format!("{VERSION}\n{STANZA}{}\n{}\n---", BASE64.encode(share.0), BASE64.encode(wrapped))
}

fn wrap_key(shared: &[u8], share: &Recipient, recipient: &Recipient) -> [u8; 32] {
    derive(shared, &[share.0, recipient.0].concat(), "age-encryption.org/v1/X25519")
}

fn mac_key(file_key: &[u8]) -> hmac::Key {
    hmac::Key::new(hmac::HMAC_SHA256, &derive(file_key, &[], "header"))
}

fn derive(secret: &[u8], salt: &[u8], purpose: &str) -> [u8; 32] {
    let mut key = [0; 32];
    let extracted = Salt::new(HKDF_SHA256, salt).extract(secret);
    let info = [purpose.as_bytes()];
    extracted
        .expand(&info, HKDF_SHA256)
        .and_then(|expanded| expanded.fill(&mut key))
        .expect("SHA-256 has 32 bytes");
    key
}

/// Returns the nonce of a chunk. The nonce marks the last chunk, so that decryption detects a truncated file.
fn chunk_nonce(number: usize, count: usize) -> [u8; NONCE_LEN] {
    let mut nonce = [0; NONCE_LEN];
    nonce[3..11].copy_from_slice(&(number as u64).to_be_bytes());
    nonce[11] = u8::from(number + 1 == count);
    nonce
}

fn cipher(key: &[u8; 32]) -> LessSafeKey {
    LessSafeKey::new(UnboundKey::new(&CHACHA20_POLY1305, key).expect("its keys have 32 bytes"))
}

fn seal(key: &[u8; 32], nonce: [u8; NONCE_LEN], plain: &[u8]) -> Vec<u8> {
    let mut bytes = plain.to_vec();
    cipher(key)
        .seal_in_place_append_tag(Nonce::assume_unique_for_key(nonce), Aad::empty(), &mut bytes)
        .expect("a chunk is far below the cipher's limit");
    bytes
}

fn open(key: &[u8; 32], nonce: [u8; NONCE_LEN], sealed: &[u8]) -> Option<Vec<u8>> {
    let mut bytes = sealed.to_vec();
    let plain = cipher(key).open_in_place(Nonce::assume_unique_for_key(nonce), Aad::empty(), &mut bytes);
    plain.ok().map(|plain| plain.to_vec())
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use std::process::Command;

    use super::*;

    #[test]
    fn only_the_whole_file_opens_and_only_with_its_key() {
        let key = Identity::generate().unwrap();
        let file = encrypt(&key.recipient(), b"hush").unwrap();
        assert_eq!(decrypt(&key, &file).unwrap(), b"hush");
        assert_eq!(decrypt(&Identity::generate().unwrap(), &file), Err(Error::OtherKey));
        for at in 0..file.len() {
            let mut changed = file.clone();
            changed[at] ^= 1;
            assert!(decrypt(&key, &changed).is_err(), "byte {at} is changed");
            assert!(decrypt(&key, &file[..at]).is_err(), "it ends at {at}");
        }
    }

    #[test]
    #[ignore = "needs age"]
    fn the_program_age_reads_our_keys_and_files_and_we_read_its_files() {
        let dir = tempfile::tempdir().unwrap();
        let write = |name: &str, bytes: &[u8]| std::fs::write(dir.path().join(name), bytes).unwrap();
        let age = |arguments: &[&str]| {
            let output = Command::new("age").args(arguments).current_dir(dir.path()).output().unwrap();
            assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
            output.stdout
        };
        let key = Identity::generate().unwrap();
        write("key", key.expose().as_bytes());
        for size in [0, 52, CHUNK_BYTES, 2 * CHUNK_BYTES + 1] {
            let plain = vec![7; size];
            write("ours", &encrypt(&key.recipient(), &plain).unwrap());
            assert!(age(&["--decrypt", "--identity", "key", "ours"]) == plain, "{size} bytes");
            write("plain", &plain);
            let theirs = age(&["--recipient", &key.recipient().to_string(), "plain"]);
            assert!(decrypt(&key, &theirs).unwrap() == plain, "{size} bytes");
        }
    }
}
