//! Reads private keys: OpenSSH's own format, PEM and PuTTY's.
//!
//! An error names the cause and the remedy. It never quotes the key, so the messages of libraries are not used.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use russh::keys::ssh_key::{self, Cipher};
use russh::keys::{self, Algorithm, PrivateKey};

use super::pem_ciphers::{self, DecryptError};

/// The most memory that decrypting a PuTTY key may take. The key's file says how much it needs; PuTTY's default is 8 MiB.
const PUTTY_MEMORY_KIB_MAX: u64 = 256 * 1024;

/// Why a private key can't be used.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub(crate) enum KeyError {
    #[error("the private key is encrypted and no passphrase is given")]
    NoPassphrase,
    #[error("the passphrase does not open the private key")]
    WrongPassphrase,
    #[error(
        "the private key is encrypted in a way that is not supported; convert it with `ssh-keygen -p -f FILE`"
    )]
    Cipher,
    #[error("the private key is of a kind that is not supported, such as DSA; use ed25519, ECDSA or RSA")]
    Kind,
    #[error(
        "the private key is on a security key (FIDO), which a peer can't use; make another one with `ssh-keygen -t ed25519`"
    )]
    SecurityKey,
    #[error("the key is a public key: give the private key, which is the file without `.pub`")]
    Public,
    #[error(
        "the private key has lost its line breaks; give its whole file (for a secret: `rscaler secret set NAME < FILE`)"
    )]
    OneLine,
    #[error(
        "the private key can't be read: it is incomplete or damaged; give its whole file (for a secret: `rscaler secret set NAME < FILE`)"
    )]
    Damaged,
    #[error("the private key can't be read; it must be in OpenSSH, PEM or PuTTY form")]
    Format,
    #[error("opening the PuTTY key takes more than 256 MiB of memory; export it as an OpenSSH key")]
    TooCostly,
}

impl From<DecryptError> for KeyError {
    fn from(error: DecryptError) -> Self {
        match error {
            DecryptError::Unsupported => Self::Cipher,
            DecryptError::WrongPassphrase => Self::WrongPassphrase,
            DecryptError::Damaged => Self::Damaged,
        }
    }
}

/// Reads and decrypts a key, which can take seconds. The passphrase is ignored if the key has none.
pub(crate) fn decode(text: &str, passphrase: Option<&str>) -> Result<PrivateKey, KeyError> {
    let text = text.trim();
    if text.starts_with("PuTTY-User-Key-File-") {
        return putty(text, passphrase);
    }
    let Pem { label, dek_info, data } = Pem::read(text)?;
    let passphrase = passphrase.ok_or(KeyError::NoPassphrase);
    match (label, dek_info) {
        ("OPENSSH PRIVATE KEY", _) => openssh(&data, passphrase),
        ("ENCRYPTED PRIVATE KEY", _) => {
            plain("PRIVATE KEY", &pem_ciphers::decrypt_pkcs8(&data, passphrase?)?)
        }
        ("RSA PRIVATE KEY" | "EC PRIVATE KEY" | "PRIVATE KEY", None) => plain(label, &data),
        ("RSA PRIVATE KEY" | "EC PRIVATE KEY", Some(dek_info)) => {
            plain(label, &pem_ciphers::decrypt_traditional(dek_info, &data, passphrase?)?)
        }
        _ => Err(KeyError::Kind),
    }
}

/// The block of a PEM file that has the private key.
struct Pem<'a> {
    label: &'a str,
    /// The cipher and its IV, if the block is encrypted as a whole (RFC 1421).
    dek_info: Option<&'a str>,
    data: Vec<u8>,
}

impl<'a> Pem<'a> {
    fn read(text: &'a str) -> Result<Self, KeyError> {
        let mut lines = text.lines().map(str::trim);
        let label = lines.find_map(|line| {
            let label = line.strip_prefix("-----BEGIN ")?.strip_suffix("-----")?;
            (label.ends_with("PRIVATE KEY") && !label.contains('-')).then_some(label)
        });
        let label = label.ok_or_else(|| what_else(text))?;
        let mut dek_info = None;
        let mut base64 = String::new();
        for line in lines.take_while(|line| !line.starts_with("-----END ")) {
            match line.split_once(':') {
                Some(("DEK-Info", value)) => dek_info = Some(value.trim()),
                Some(_) => {}
                None => base64.push_str(line),
            }
        }
        Ok(Pem { label, dek_info, data: STANDARD.decode(base64).map_err(|_| KeyError::Damaged)? })
    }
}

/// Chooses the error for a text in which no private key block was found.
fn what_else(text: &str) -> KeyError {
    if text.contains(" PRIVATE KEY-----") {
        KeyError::OneLine
    } else if text.contains(" PUBLIC KEY")
        || ["ssh-", "ecdsa-", "sk-"].iter().any(|kind| text.starts_with(kind))
    {
        KeyError::Public
    } else {
        KeyError::Format
    }
}

fn openssh(data: &[u8], passphrase: Result<&str, KeyError>) -> Result<PrivateKey, KeyError> {
    // Security keys are detected before parsing, because the library can't read all of them.
    if is_security_key(data) {
        return Err(KeyError::SecurityKey);
    }
    let key = PrivateKey::from_bytes(data).map_err(|_| KeyError::Damaged)?;
    if !is_supported(&key.algorithm()) {
        return Err(KeyError::Kind);
    }
    if key.cipher() == Cipher::TdesCbc {
        return Err(KeyError::Cipher);
    }
    if !key.is_encrypted() {
        return Ok(key);
    }
    key.decrypt(passphrase?).map_err(|error| match error {
        ssh_key::Error::Crypto => KeyError::WrongPassphrase,
        _ => KeyError::Damaged,
    })
}

/// Whether this is a FIDO security key. It looks at the type of the public key, which is near the start of the file and is not
/// encrypted.
fn is_security_key(data: &[u8]) -> bool {
    let start = &data[..data.len().min(128)];
    ["sk-ssh-ed25519@", "sk-ecdsa-sha2-"]
        .iter()
        .any(|kind| memchr::memmem::find(start, kind.as_bytes()).is_some())
}

/// Reads the DER of a PEM block that is not encrypted.
fn plain(label: &str, der: &[u8]) -> Result<PrivateKey, KeyError> {
    let pem = format!("-----BEGIN {label}-----\n{}\n-----END {label}-----\n", STANDARD.encode(der));
    keys::decode_secret_key(&pem, None).map_err(|error| match error {
        keys::Error::UnsupportedKeyType { .. } | keys::Error::UnknownAlgorithm(_) => KeyError::Kind,
        _ => KeyError::Damaged,
    })
}

fn putty(text: &str, passphrase: Option<&str>) -> Result<PrivateKey, KeyError> {
    let is_encrypted = putty_header(text, "Encryption:").is_some_and(|cipher| cipher != "none");
    if is_encrypted && passphrase.is_none() {
        return Err(KeyError::NoPassphrase);
    }
    if putty_header(text, "Argon2-Memory:").and_then(|kib| kib.parse::<u64>().ok())
        > Some(PUTTY_MEMORY_KIB_MAX)
    {
        return Err(KeyError::TooCostly);
    }
    let kind = putty_header(text, "PuTTY-User-Key-File-").and_then(|rest| rest.split_whitespace().nth(1));
    if kind.is_some_and(|kind| !Algorithm::new(kind).is_ok_and(|algorithm| is_supported(&algorithm))) {
        return Err(KeyError::Kind);
    }
    PrivateKey::from_ppk(text, passphrase.map(str::to_owned)).map_err(|error| match error {
        // Compare the message, because the library does not export the type of this error.
        ssh_key::Error::Ppk(error) if is_encrypted && error.to_string() == "incorrect MAC" => {
            KeyError::WrongPassphrase
        }
        _ => KeyError::Damaged,
    })
}

fn putty_header<'a>(text: &'a str, name: &str) -> Option<&'a str> {
    text.lines().find_map(|line| line.strip_prefix(name)).map(str::trim)
}

fn is_supported(algorithm: &Algorithm) -> bool {
    matches!(algorithm, Algorithm::Ed25519 | Algorithm::Ecdsa { .. } | Algorithm::Rsa { .. })
}

#[cfg(test)]
#[path = "key_file_test.rs"]
mod tests;
