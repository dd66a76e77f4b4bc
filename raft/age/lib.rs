//! Keys and small files in the format of age (<https://c2sp.org/age>), for one X25519 recipient. Backups store their keyring in this
//! format.
//!
//! The crate `age` would add over 30 packages, most of them for translated messages and other kinds of recipients. Here, ring and dalek do
//! the cryptography, and a test checks keys and files against the program `age`.

mod file;
mod keys;

pub use file::{decrypt, encrypt};
pub use keys::{Identity, KeyError, Recipient};

use ring::rand::{SecureRandom, SystemRandom};

/// Why a file can't be written or read.
#[derive(Clone, Copy, PartialEq, Eq, Debug, thiserror::Error)]
pub enum Error {
    /// The operating system returned no random bytes.
    #[error("the operating system gives no random bytes")]
    NoRandom,
    /// The file was encrypted for another recipient.
    #[error("it was encrypted for another key")]
    OtherKey,
    /// The file is damaged, or is not for one X25519 recipient.
    #[error("it is damaged")]
    Damaged,
}

fn random<const N: usize>() -> Result<[u8; N], Error> {
    let mut bytes = [0; N];
    SystemRandom::new().fill(&mut bytes).map_err(|_| Error::NoRandom)?;
    Ok(bytes)
}
