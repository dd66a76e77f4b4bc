//! The public half of a recovery key.

use std::fmt;
use std::str::FromStr;

use bech32::primitives::decode::CheckedHrpstring;
use bech32::{Bech32, Hrp};

const PREFIX: Hrp = Hrp::parse_unchecked("age");

/// An X25519 recipient of [age](https://c2sp.org/age). The state stores its bytes, and the crate `age` gives and takes only its text.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct PublicKey(pub [u8; 32]);

/// The text is not a usable public key.
#[derive(Clone, Copy, PartialEq, Eq, Debug, thiserror::Error)]
#[error("a public key begins with `age1`, and has 62 characters")]
pub struct InvalidPublicKey;

impl FromStr for PublicKey {
    type Err = InvalidPublicKey;

    fn from_str(text: &str) -> Result<PublicKey, InvalidPublicKey> {
        let decoded = CheckedHrpstring::new::<Bech32>(text.trim()).map_err(|_| InvalidPublicKey)?;
        let bytes = decoded.byte_iter().collect::<Vec<u8>>().try_into().map_err(|_| InvalidPublicKey)?;
        // A point of low order shares the same secret with every key. It would protect nothing, and `age` panics on it.
        let has_low_order = x25519_dalek::x25519([1; 32], bytes) == [0; 32];
        if decoded.hrp() != PREFIX || has_low_order {
            return Err(InvalidPublicKey);
        }
        Ok(PublicKey(bytes))
    }
}

impl fmt::Display for PublicKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        bech32::encode_to_fmt::<Bech32, _>(f, PREFIX, &self.0).map_err(|_| fmt::Error)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_public_key_that_would_protect_nothing_is_refused() {
        assert_eq!(PublicKey([7; 32]).to_string().parse(), Ok(PublicKey([7; 32])));
        let of_other_kind = bech32::encode::<Bech32>(Hrp::parse_unchecked("age-secret-key-"), &[7; 32]);
        for wrong in [PublicKey([0; 32]).to_string(), of_other_kind.unwrap_or_default()] {
            assert_eq!(wrong.parse::<PublicKey>(), Err(InvalidPublicKey));
        }
    }
}
