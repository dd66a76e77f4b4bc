//! Join tokens: secrets with which one new peer can join a control plane.

use std::fmt;
use std::str::FromStr;
use std::time::Duration;

use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use ring::hmac;

use super::{Error, Keyring, SecretBytes, random, sha256};
use crate::Sealed;

/// A join token is valid for at most this long.
pub const TOKEN_LIFE_MAX: Duration = Duration::from_secs(3600);

/// A single-use right to join: 32 random bytes. As text, URL-safe base64.
#[derive(Clone, PartialEq, Eq)]
pub struct JoinToken(SecretBytes);

impl JoinToken {
    /// A new token.
    ///
    /// # Errors
    /// [`Error::NoRandom`].
    pub fn generate() -> Result<JoinToken, Error> {
        Ok(JoinToken::of(random()?))
    }

    /// The token with this secret.
    pub fn of(secret: [u8; 32]) -> JoinToken {
        JoinToken(SecretBytes::new(secret.to_vec()))
    }

    /// The hash under which the state stores it.
    pub fn hash(&self) -> [u8; 32] {
        hash_secret(&self.0)
    }

    /// The key with which any peer can prove that it knows the token, sealed for storage in the state.
    ///
    /// # Errors
    /// [`Error`].
    pub fn seal_proof(&self, keyring: &Keyring) -> Result<Sealed, Error> {
        keyring.seal(&place(&self.hash()), &self.proof_key())
    }

    fn proof_key(&self) -> [u8; 32] {
        sha256(&[b"rscaler join proof", &self.0])
    }

    /// The secret, which a new peer sends once the control plane has proved that it knows it.
    pub fn secret(&self) -> &SecretBytes {
        &self.0
    }

    /// Whether `proof` shows that the other end of the connection identified by `binding` knows this token.
    pub fn is_proved(&self, binding: &[u8; 32], proof: &[u8]) -> bool {
        hmac::verify(&hmac::Key::new(hmac::HMAC_SHA256, &self.proof_key()), binding, proof).is_ok()
    }

    /// The proof that the holder of the token expects on the connection identified by `binding`.
    pub fn prove(&self, binding: &[u8; 32]) -> [u8; 32] {
        tag(&self.proof_key(), binding)
    }
}

/// The hash under which the state stores the join token with this secret.
pub fn hash_secret(secret: &[u8]) -> [u8; 32] {
    sha256(&[b"rscaler join token", secret])
}

/// Proves that the control plane knows the token with this hash. The proof is valid only on the connection identified
/// by `binding`.
///
/// # Errors
/// [`Error`] if this peer's keyring can't open `sealed`.
pub fn prove(
    keyring: &Keyring,
    token: &[u8; 32],
    sealed: &Sealed,
    binding: &[u8; 32],
) -> Result<[u8; 32], Error> {
    Ok(tag(&keyring.open(&place(token), sealed)?, binding))
}

fn place(token: &[u8; 32]) -> String {
    format!("join-token/{}", URL_SAFE_NO_PAD.encode(token))
}

fn tag(key: &[u8], binding: &[u8; 32]) -> [u8; 32] {
    let tag = hmac::sign(&hmac::Key::new(hmac::HMAC_SHA256, key), binding);
    let mut out = [0; 32];
    out.copy_from_slice(tag.as_ref());
    out
}

impl fmt::Display for JoinToken {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&URL_SAFE_NO_PAD.encode(&*self.0))
    }
}

impl fmt::Debug for JoinToken {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("JoinToken(***)")
    }
}

/// The text is not a join token.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("this is not a join token: it should be the 43 characters that `rscaler peers token` printed")]
pub struct InvalidToken;

impl FromStr for JoinToken {
    type Err = InvalidToken;
    fn from_str(text: &str) -> Result<Self, InvalidToken> {
        let bytes = URL_SAFE_NO_PAD.decode(text.trim()).map_err(|_| InvalidToken)?;
        bytes.try_into().map(JoinToken::of).map_err(|_| InvalidToken)
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    #[test]
    fn a_token_reads_back_from_its_text_and_is_not_printed() {
        let token = JoinToken::generate().unwrap();
        let text = token.to_string();
        assert_eq!(text.len(), 43);
        assert_eq!(format!(" {text}\n").parse::<JoinToken>().unwrap(), token);
        assert_eq!(format!("{token:?}"), "JoinToken(***)");
        for bad in ["", "rsc_abc", &text[..42], &format!("{text}AA")] {
            assert_eq!(bad.parse::<JoinToken>(), Err(InvalidToken), "{bad}");
        }
    }

    #[test]
    fn a_peer_proves_a_token_with_the_state_and_the_keyring_only_on_the_same_connection() {
        let keyring = Keyring::generate().unwrap();
        let token = JoinToken::of([1; 32]);
        let other = JoinToken::of([2; 32]);
        let sealed = token.seal_proof(&keyring).unwrap();
        let proof = prove(&keyring, &token.hash(), &sealed, &[7; 32]).unwrap();
        assert_eq!(proof, token.prove(&[7; 32]));
        assert_ne!(proof, token.prove(&[8; 32]));
        assert_ne!(proof, other.prove(&[7; 32]));
        assert!(prove(&keyring, &other.hash(), &sealed, &[7; 32]).is_err());
    }
}
