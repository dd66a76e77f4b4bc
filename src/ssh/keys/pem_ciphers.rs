//! Decrypts the private keys of PEM files.
//!
//! The SSH library only knows some of the ciphers that OpenSSL and `ssh-keygen` write, and can't tell a wrong passphrase from a
//! cipher that it lacks.

use std::num::NonZeroU32;

use cbc::Decryptor;
use cbc::cipher::block_padding::NoPadding;
use cbc::cipher::{BlockModeDecrypt, KeyIvInit};
use ring::pbkdf2;
use russh::keys::pkcs8;

/// Why a key can't be decrypted.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum DecryptError {
    Unsupported,
    WrongPassphrase,
    Damaged,
}

/// A block cipher in CBC mode.
struct Cipher {
    /// The cipher's name in a `DEK-Info` header.
    name: &'static str,
    /// Its object identifier in PKCS #8, in DER.
    oid: &'static [u8],
    key_bytes: usize,
    /// Decrypts in place. It takes the key, the IV and the data, and fails if one of them has a wrong length.
    decrypt: fn(&[u8], &[u8], &mut [u8]) -> Option<()>,
}

static CIPHERS: [Cipher; 4] = [
    Cipher {
        name: "AES-128-CBC",
        oid: b"\x60\x86\x48\x01\x65\x03\x04\x01\x02",
        key_bytes: 16,
        decrypt: in_place::<Decryptor<aes::Aes128>>,
    },
    Cipher {
        name: "AES-192-CBC",
        oid: b"\x60\x86\x48\x01\x65\x03\x04\x01\x16",
        key_bytes: 24,
        decrypt: in_place::<Decryptor<aes::Aes192>>,
    },
    Cipher {
        name: "AES-256-CBC",
        oid: b"\x60\x86\x48\x01\x65\x03\x04\x01\x2a",
        key_bytes: 32,
        decrypt: in_place::<Decryptor<aes::Aes256>>,
    },
    Cipher {
        name: "DES-EDE3-CBC",
        oid: b"\x2a\x86\x48\x86\xf7\x0d\x03\x07",
        key_bytes: 24,
        decrypt: in_place::<Decryptor<des::TdesEde3>>,
    },
];

// Object identifiers of RFC 8018 and RFC 7914, in DER.
const PBES2: &[u8] = b"\x2a\x86\x48\x86\xf7\x0d\x01\x05\x0d";
const PBKDF2: &[u8] = b"\x2a\x86\x48\x86\xf7\x0d\x01\x05\x0c";
const SCRYPT: &[u8] = b"\x2b\x06\x01\x04\x01\xda\x47\x04\x0b";
const HMAC_SHA1: &[u8] = b"\x2a\x86\x48\x86\xf7\x0d\x02\x07";
const HMAC_SHA256: &[u8] = b"\x2a\x86\x48\x86\xf7\x0d\x02\x09";
const HMAC_SHA384: &[u8] = b"\x2a\x86\x48\x86\xf7\x0d\x02\x0a";
const HMAC_SHA512: &[u8] = b"\x2a\x86\x48\x86\xf7\x0d\x02\x0b";

/// Decrypts a block with the header `DEK-Info: CIPHER,IV`. The key is derived as by OpenSSL's `EVP_BytesToKey`.
pub(crate) fn decrypt_traditional(
    dek_info: &str,
    data: &[u8],
    passphrase: &str,
) -> Result<Vec<u8>, DecryptError> {
    let (name, iv) = dek_info.split_once(',').ok_or(DecryptError::Unsupported)?;
    let cipher = CIPHERS.iter().find(|cipher| cipher.name == name).ok_or(DecryptError::Unsupported)?;
    let iv = hex::decode(iv).map_err(|_| DecryptError::Damaged)?;
    let salt = iv.get(..8).ok_or(DecryptError::Damaged)?;
    let first = md5::compute([passphrase.as_bytes(), salt].concat()).0;
    let second = md5::compute([&first[..], passphrase.as_bytes(), salt].concat()).0;
    cipher.open(&[first, second].concat()[..cipher.key_bytes], &iv, data)
}

/// Decrypts an `EncryptedPrivateKeyInfo` (RFC 5958).
pub(crate) fn decrypt_pkcs8(der: &[u8], passphrase: &str) -> Result<Vec<u8>, DecryptError> {
    let mut info = Der(der).element()?;
    let mut scheme = info.element()?;
    let data = info.element()?;
    if scheme.element()?.0 != PBES2 {
        return Err(DecryptError::Unsupported);
    }
    let mut parameters = scheme.element()?;
    let mut derivation = parameters.element()?;
    let mut encryption = parameters.element()?;
    let derivation_oid = derivation.element()?.0;
    let cipher_oid = encryption.element()?.0;
    let cipher = CIPHERS.iter().find(|cipher| cipher.oid == cipher_oid).ok_or(DecryptError::Unsupported)?;
    match derivation_oid {
        PBKDF2 => cipher.open(
            &derive(derivation.element()?, passphrase, cipher.key_bytes)?,
            encryption.element()?.0,
            data.0,
        ),
        // The SSH library supports scrypt with AES, so let it decrypt the key.
        SCRYPT if cipher.name.starts_with("AES") => {
            let key = pkcs8::decode_pkcs8(der, Some(passphrase.as_bytes()))
                .map_err(|_| DecryptError::WrongPassphrase)?;
            pkcs8::encode_pkcs8(&key).map_err(|_| DecryptError::Unsupported)
        }
        _ => Err(DecryptError::Unsupported),
    }
}

/// Derives a key with these `PBKDF2-params` (RFC 8018, A.2).
fn derive(mut parameters: Der<'_>, passphrase: &str, key_bytes: usize) -> Result<Vec<u8>, DecryptError> {
    let salt = parameters.element()?.0;
    let rounds = number(parameters.element()?.0).and_then(NonZeroU32::new).ok_or(DecryptError::Damaged)?;
    if parameters.0.first() == Some(&INTEGER) {
        // Skip the length of the key, which follows from the cipher.
        parameters.element()?;
    }
    let hash = if parameters.0.is_empty() { HMAC_SHA1 } else { parameters.element()?.element()?.0 };
    let algorithm = match hash {
        HMAC_SHA1 => pbkdf2::PBKDF2_HMAC_SHA1,
        HMAC_SHA256 => pbkdf2::PBKDF2_HMAC_SHA256,
        HMAC_SHA384 => pbkdf2::PBKDF2_HMAC_SHA384,
        HMAC_SHA512 => pbkdf2::PBKDF2_HMAC_SHA512,
        _ => return Err(DecryptError::Unsupported),
    };
    let mut key = vec![0; key_bytes];
    pbkdf2::derive(algorithm, rounds, salt, passphrase.as_bytes(), &mut key);
    Ok(key)
}

impl Cipher {
    /// Decrypts the DER of a private key. A wrong passphrase is detected by the first bytes and not by the padding at the end, so that
    /// a truncated file is reported as damaged.
    fn open(&self, key: &[u8], iv: &[u8], data: &[u8]) -> Result<Vec<u8>, DecryptError> {
        let mut data = data.to_vec();
        (self.decrypt)(key, iv, &mut data).ok_or(DecryptError::Damaged)?;
        // Each kind of private key is a sequence that begins with its version.
        if !matches!(
            data[..],
            [SEQUENCE, 0..=0x7f, INTEGER, 1, 0 | 1, ..]
                | [SEQUENCE, 0x81, _, INTEGER, 1, 0 | 1, ..]
                | [SEQUENCE, 0x82, _, _, INTEGER, 1, 0 | 1, ..]
        ) {
            return Err(DecryptError::WrongPassphrase);
        }
        let mut padding = Der(&data);
        padding.element()?;
        let end = data.len() - padding.0.len();
        data.truncate(end);
        Ok(data)
    }
}

fn in_place<D: KeyIvInit + BlockModeDecrypt>(key: &[u8], iv: &[u8], data: &mut [u8]) -> Option<()> {
    D::new_from_slices(key, iv).ok()?.decrypt_padded::<NoPadding>(data).ok().map(|_| ())
}

const INTEGER: u8 = 0x02;
const SEQUENCE: u8 = 0x30;

/// DER elements that are not read yet.
struct Der<'a>(&'a [u8]);

impl<'a> Der<'a> {
    /// Takes the next element, and returns its content.
    fn element(&mut self) -> Result<Der<'a>, DecryptError> {
        let (content, rest) = split_element(self.0).ok_or(DecryptError::Damaged)?;
        self.0 = rest;
        Ok(Der(content))
    }
}

/// Returns the content of the first DER element, and the bytes after that element.
fn split_element(bytes: &[u8]) -> Option<(&[u8], &[u8])> {
    let [_tag, first, rest @ ..] = bytes else { return None };
    if *first < 0x80 {
        return rest.split_at_checked(usize::from(*first));
    }
    let (length, rest) = rest.split_at_checked(usize::from(first & 0x7f))?;
    rest.split_at_checked(usize::try_from(number(length)?).ok()?)
}

fn number(big_endian: &[u8]) -> Option<u32> {
    big_endian.iter().try_fold(0_u32, |sum, byte| sum.checked_mul(256)?.checked_add(u32::from(*byte)))
}
