//! Signs with RSA keys whose primes differ in length, such as those of Python's `rsa`. OpenSSH accepts them,
//! but the SSH library has only half of the modulus's length for each prime.

use rsa::pkcs1v15::SigningKey;
use rsa::sha2::{Sha256, Sha512};
use rsa::signature::{SignatureEncoding as _, Signer as _};
use russh::keys::ssh_key::Signature;
use russh::keys::ssh_key::private::RsaKeypair;
use russh::keys::{Algorithm, HashAlg};
use sha1::Sha1;

/// Signs `message` with such a key. This is slower than the library's signing, so other keys don't use it. From the timing, a server
/// can therefore tell that a key's primes differ in length, but not by how much.
pub(crate) fn sign(pair: &RsaKeypair, hash: Option<HashAlg>, message: &[u8]) -> Option<Signature> {
    let public = pair.public();
    let private = pair.private();
    let primes = vec![private.p().into(), private.q().into()];
    let key = rsa::PrivateKey::from_components_with_wide_primes(
        public.n().into(),
        public.e().into(),
        private.d().into(),
        primes,
    )
    .ok()?;
    let signature = match hash {
        Some(HashAlg::Sha512) => SigningKey::<Sha512>::new(key).try_sign(message),
        Some(HashAlg::Sha256) => SigningKey::<Sha256>::new(key).try_sign(message),
        Some(_) => return None,
        None => SigningKey::<Sha1>::new(key).try_sign(message),
    };
    Signature::new(Algorithm::Rsa { hash }, signature.ok()?.to_vec()).ok()
}
