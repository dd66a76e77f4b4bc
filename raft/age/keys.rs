//! Secret and public keys, and their text formats.

use std::fmt;
use std::str::FromStr;

use bech32::primitives::decode::CheckedHrpstring;
use bech32::{Bech32, Hrp};
use x25519_dalek::{X25519_BASEPOINT_BYTES, x25519};

use crate::{Error, random};

const SECRET_PREFIX: &str = "age-secret-key-";
const PUBLIC_PREFIX: &str = "age";
/// The length of a secret key's text.
const SECRET_CHARS: usize = 74;

/// Why a text is not a key. No message repeats the text.
#[derive(Clone, Copy, PartialEq, Eq, Debug, thiserror::Error)]
pub enum KeyError {
    /// The text contains no secret key.
    #[error("a recovery key begins with `AGE-SECRET-KEY-1`")]
    NoSecretKey,
    /// The text contains only the public key.
    #[error("this is the public half of a key: the recovery key begins with `AGE-SECRET-KEY-1`")]
    PublicHalf,
    /// The text contains more than one secret key.
    #[error("it has several keys: give one at a time")]
    Several,
    /// The key's checksum is wrong.
    #[error("the key is mistyped or incomplete: its checksum is wrong. A whole key has 74 characters")]
    Mistyped,
    /// The text is not a usable public key.
    #[error("a public key begins with `age1`, and has 62 characters")]
    NoPublicKey,
}

/// The secret half of a key. `Debug` prints `***`.
#[derive(Clone, PartialEq, Eq)]
pub struct Identity([u8; 32]);

/// The public half of a key.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Recipient(pub [u8; 32]);

impl Identity {
    /// A new random key.
    ///
    /// # Errors
    /// [`Error::NoRandom`].
    pub fn generate() -> Result<Identity, Error> {
        random().map(Identity)
    }

    /// Returns the public key that belongs to this secret key.
    pub fn recipient(&self) -> Recipient {
        Recipient(x25519(self.0, X25519_BASEPOINT_BYTES))
    }

    /// Returns the secret key as text, in the form `AGE-SECRET-KEY-1…`.
    pub fn expose(&self) -> String {
        encode(SECRET_PREFIX, &self.0).to_ascii_uppercase()
    }

    /// Computes the secret that this key shares with `other`. Returns `None` if `other` would give the same secret for every key.
    pub(crate) fn shared_with(&self, other: &Recipient) -> Option<[u8; 32]> {
        let shared = x25519(self.0, other.0);
        (shared.iter().fold(0, |all, byte| all | byte) != 0).then_some(shared)
    }
}

/// Parses a key that a person may have copied or retyped. It accepts upper and lower case, spaces and line breaks anywhere, the dashes of
/// a word processor, UTF-16, and other text around the key. It ignores lines that `age-keygen` treats as comments.
impl FromStr for Identity {
    type Err = KeyError;

    fn from_str(text: &str) -> Result<Identity, KeyError> {
        let is_filling = |c: char| c.is_whitespace() || "\0\"'`\u{feff}\u{200b}".contains(c);
        let lines = text.split(['\n', '\r']).map(|line| line.replace(is_filling, ""));
        let text = lines.filter(|line| !line.starts_with('#')).collect::<String>().to_ascii_lowercase();
        let text = text.replace(|c: char| ('\u{2010}'..='\u{2015}').contains(&c), "-");
        let beginning = format!("{SECRET_PREFIX}1");
        if text.matches(&beginning).count() > 1 {
            Err(KeyError::Several)
        } else if let Some(start) = text.find(&beginning) {
            let key = text.get(start..start + SECRET_CHARS);
            key.and_then(|key| decode(SECRET_PREFIX, key)).map(Identity).ok_or(KeyError::Mistyped)
        } else if text.starts_with("age1") {
            Err(KeyError::PublicHalf)
        } else {
            Err(KeyError::NoSecretKey)
        }
    }
}

impl fmt::Debug for Identity {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("***")
    }
}

impl FromStr for Recipient {
    type Err = KeyError;

    fn from_str(text: &str) -> Result<Recipient, KeyError> {
        let recipient = decode(PUBLIC_PREFIX, text.trim()).map(Recipient);
        recipient
            .filter(|recipient| Identity([1; 32]).shared_with(recipient).is_some())
            .ok_or(KeyError::NoPublicKey)
    }
}

impl fmt::Display for Recipient {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&encode(PUBLIC_PREFIX, &self.0))
    }
}

fn encode(prefix: &str, key: &[u8; 32]) -> String {
    bech32::encode::<Bech32>(Hrp::parse_unchecked(prefix), key).expect("32 bytes are few enough for Bech32")
}

fn decode(prefix: &str, text: &str) -> Option<[u8; 32]> {
    let checked = CheckedHrpstring::new::<Bech32>(text)
        .ok()
        .filter(|decoded| decoded.hrp().to_lowercase() == prefix)?;
    checked.byte_iter().collect::<Vec<u8>>().try_into().ok()
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    #[test]
    fn a_key_is_read_as_people_keep_it() {
        let key = Identity::generate().unwrap();
        let text = key.expose();
        let (start, end) = text.split_at(40);
        for kept in [
            format!("{text}\n"),
            format!("\u{feff}\r\n  {text} \t\r\n\r\n"),
            format!("{start}\n  {end}"),
            format!("{start}\u{a0}{}", end.to_lowercase()),
            format!("\"{text}\""),
            format!("# public key: {}\n{text}\n", key.recipient()),
            format!("  Recovery key  {text}\n                opens the backups (shown only now)"),
            format!(r#"{{"public_key": "{}", "recovery_key": "{text}"}}"#, key.recipient()),
            format!("\u{201c}{}\u{201d}.", text.replace('-', "\u{2011}")),
            text.chars().flat_map(|c| [c, '\0']).collect(),
        ] {
            assert_eq!(kept.parse(), Ok(key.clone()), "{kept:?}");
        }
        assert_eq!(format!("{key:?}"), "***");
    }

    #[test]
    fn the_error_for_a_wrong_text_says_what_it_is() {
        let key = Identity([7; 32]);
        let text = key.expose();
        for (wrong, expected) in [
            (String::new(), KeyError::NoSecretKey),
            ("hunter2".to_string(), KeyError::NoSecretKey),
            (key.recipient().to_string(), KeyError::PublicHalf),
            (format!("{text}\n{text}"), KeyError::Several),
            (text[..73].to_string(), KeyError::Mistyped),
            (text.replacen('Q', "P", 1), KeyError::Mistyped),
            (format!("{}é", &text[..73]), KeyError::Mistyped),
        ] {
            assert_eq!(wrong.parse::<Identity>(), Err(expected), "{wrong:?}");
        }
    }

    #[test]
    fn a_public_key_that_would_protect_nothing_is_refused() {
        let key = Identity([7; 32]);
        assert_eq!(key.recipient().to_string().parse(), Ok(key.recipient()));
        for wrong in [Recipient([0; 32]).to_string(), key.expose()] {
            assert_eq!(wrong.parse::<Recipient>(), Err(KeyError::NoPublicKey));
        }
    }
}
