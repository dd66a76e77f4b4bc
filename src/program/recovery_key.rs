//! The recovery key, for which backups encrypt their keyring in the format of [age](https://c2sp.org/age).

// `age` prefers its post-quantum keys. Those have about 2,000 characters in their public half, and the state stores 32 bytes.
#![allow(deprecated)]

use std::str::FromStr;

use age::secrecy::ExposeSecret as _;
use age::{DecryptError, x25519};
use rscaler_server::PublicKey;

const PREFIX: &str = "AGE-SECRET-KEY-1";
/// The number of characters after [`PREFIX`].
const DATA_CHARS: usize = 58;

/// Why a text is not a key. No message repeats the text.
#[derive(Clone, Copy, PartialEq, Eq, Debug, thiserror::Error)]
pub(crate) enum KeyError {
    #[error("a recovery key begins with `{PREFIX}`")]
    NoKey,
    #[error("this is the public half of a key: the recovery key begins with `{PREFIX}`")]
    PublicHalf,
    #[error("it has several keys: give one at a time")]
    Several,
    #[error("the key is mistyped or incomplete: its checksum is wrong. A whole key has 74 characters")]
    Mistyped,
}

/// The secret half of a key.
pub(crate) struct RecoveryKey(x25519::Identity);

impl RecoveryKey {
    pub(crate) fn generate() -> RecoveryKey {
        RecoveryKey(x25519::Identity::generate())
    }

    pub(crate) fn public(&self) -> PublicKey {
        self.0.to_public().to_string().parse().expect("every secret key has a valid public half")
    }

    /// Returns the key as text, in the form `AGE-SECRET-KEY-1…`.
    pub(crate) fn expose(&self) -> String {
        self.0.to_string().expose_secret().to_string()
    }

    /// Returns the content of a file, or why this key does not open it.
    pub(crate) fn decrypt(&self, file: &[u8]) -> Result<Vec<u8>, &'static str> {
        age::decrypt(&self.0, file).map_err(|error| match error {
            DecryptError::NoMatchingKeys => "it was encrypted for another key",
            _ => "it is damaged",
        })
    }
}

/// Encrypts `plain`, so that only the secret half of `key` opens it.
pub(crate) fn encrypt(key: PublicKey, plain: &[u8]) -> anyhow::Result<Vec<u8>> {
    let recipient: x25519::Recipient = key.to_string().parse().map_err(anyhow::Error::msg)?;
    Ok(age::encrypt(&recipient, plain)?)
}

/// Finds the key in a text that a person has saved or retyped, such as the output of `rscaler init`. Only its letters and digits count, in
/// either case. Lines that begin with `#` are comments, as in the files of `age-keygen`.
impl FromStr for RecoveryKey {
    type Err = KeyError;

    fn from_str(text: &str) -> Result<RecoveryKey, KeyError> {
        let lines = text.split(['\n', '\r']).filter(|line| !line.trim_start().starts_with('#'));
        let letters: String = lines.flat_map(str::chars).filter(char::is_ascii_alphanumeric).collect();
        let letters = letters.to_ascii_uppercase();
        match letters.split(&PREFIX.replace('-', "")).collect::<Vec<_>>()[..] {
            [_, data] => {
                let key = format!("{PREFIX}{data:.DATA_CHARS$}");
                key.parse().map(RecoveryKey).map_err(|_| KeyError::Mistyped)
            }
            [_, _, ..] => Err(KeyError::Several),
            _ if letters.starts_with("AGE1") => Err(KeyError::PublicHalf),
            _ => Err(KeyError::NoKey),
        }
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use std::process::Command;

    use base64::Engine as _;
    use base64::engine::general_purpose::STANDARD;

    use super::*;

    #[test]
    fn a_key_is_read_as_people_keep_it() {
        let key = RecoveryKey::generate();
        let text = key.expose();
        let (start, end) = text.split_at(40);
        for kept in [
            format!("\r\n  {text} \t\r\n\r\n"),
            format!("{start}\n  {end}"),
            format!("{start}\u{a0}{}", end.to_lowercase()),
            format!("# public key: {}\n{text}\n", key.public()),
            format!("  Recovery key  {text}\n                opens the backups (shown only now)"),
            format!(r#"{{"public_key": "{}", "recovery_key": "{text}"}}"#, key.public()),
            format!("\u{201c}{}\u{201d}.", text.replace('-', "\u{2011}")),
        ] {
            assert_eq!(kept.parse::<RecoveryKey>().map(|key| key.public()), Ok(key.public()), "{kept:?}");
        }
    }

    #[test]
    fn the_error_for_a_wrong_text_says_what_it_is() {
        let key = RecoveryKey::generate();
        let text = key.expose();
        for (wrong, expected) in [
            (String::new(), KeyError::NoKey),
            ("hunter2".to_string(), KeyError::NoKey),
            (key.public().to_string(), KeyError::PublicHalf),
            (format!("{text}\n{text}"), KeyError::Several),
            (text[..73].to_string(), KeyError::Mistyped),
            (format!("{}B", &text[..73]), KeyError::Mistyped),
        ] {
            assert_eq!(wrong.parse::<RecoveryKey>().err(), Some(expected), "{wrong:?}");
        }
    }

    #[test]
    fn only_the_whole_file_opens_and_only_with_its_key() {
        let key = RecoveryKey::generate();
        let file = encrypt(key.public(), b"hush").unwrap();
        assert_eq!(key.decrypt(&file).unwrap(), b"hush");
        assert_eq!(RecoveryKey::generate().decrypt(&file), Err("it was encrypted for another key"));
        assert_eq!(key.decrypt(&file[..file.len() - 1]), Err("it is damaged"));
    }

    #[test]
    fn a_keyring_from_a_backup_of_0_5_0_opens() {
        let key = "AGE-SECRET-KEY-1K2C3FZ0KRXEHAT7F0V8TK28SSWG67YHYUTDK3AVXESQZK7KH8JYSRXLX5A";
        let file = "YWdlLWVuY3J5cHRpb24ub3JnL3YxCi0+IFgyNTUxOSBUa3VGZjU1eW1ha0lIN2tIOHE5cHc4S21XY3hOdDJK\
            UnVJRkdaaE1VV0RJCjZLRVZKMGU5N0EwOXNsZXNCVCtxaVgwYldUMmVjbStMbWE2RTQvV0dYSjgKLS0tIGtG\
            ekR1RFBuWVplWVpCRGNXQnNsTWJNUzhjdWU5bTMyVkF3U0dKdUxIclkKgqUoRzyLggjVSJ7NchMOMnIxiCMg\
            EoUq4B6DYwbe1KaO8a1wD0e2lbCco1kc0skJ+nR1Z/N2Uhy78bwj9QJT1858jJqm2qkm2vyabC3wzrrUHYPf";
        let plain = key.parse::<RecoveryKey>().unwrap().decrypt(&STANDARD.decode(file).unwrap()).unwrap();
        assert!(rscaler_replication::peer::read_keyring(&plain).is_ok());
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
        let key = RecoveryKey::generate();
        write("key", key.expose().as_bytes());
        write("ours", &encrypt(key.public(), b"hush").unwrap());
        assert_eq!(age(&["--decrypt", "--identity", "key", "ours"]), b"hush");
        write("plain", b"hush");
        assert_eq!(key.decrypt(&age(&["--recipient", &key.public().to_string(), "plain"])).unwrap(), b"hush");
    }
}
