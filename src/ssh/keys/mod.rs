//! A cache of decrypted private keys.
//!
//! Decrypting a key takes up to a second of CPU time (bcrypt). So it runs on a blocking thread, and the decrypted key is kept
//! in memory. It is looked up by a hash of the key file and the passphrase.

pub(super) mod certificates;
pub(super) mod console;
pub(super) mod key_file;
pub(super) mod pem_ciphers;
pub(super) mod wide_rsa;

use std::collections::HashMap;
use std::sync::Arc;

use futures::FutureExt as _;
use futures::future::{BoxFuture, Shared};
use parking_lot::Mutex;
use russh::keys::PrivateKey;

use super::endpoint::{Identity, key_identity};
use super::error::Error;
use super::secret::Secret;
use key_file::{KeyError, decode};

/// The maximum number of cached keys. Normally there are only a few; if there are too many, the cache is emptied.
const KEYS_MAX: usize = 256;

type Opened = Shared<BoxFuture<'static, Result<Arc<PrivateKey>, KeyError>>>;

#[derive(Default)]
pub(super) struct KeyCache {
    opened: Mutex<HashMap<Identity, Opened>>,
}

impl KeyCache {
    /// Decrypts `key`, or returns the cached result. Concurrent callers share one decryption. A failure is cached, too, because
    /// the same text will always fail. Cancel safe: the decryption goes on for the next caller.
    pub(super) async fn open(
        &self,
        key: &Secret,
        passphrase: Option<&Secret>,
    ) -> Result<Arc<PrivateKey>, Error> {
        let opening = {
            let mut opened = self.opened.lock();
            if opened.len() >= KEYS_MAX {
                opened.clear();
            }
            opened
                .entry(key_identity(key, passphrase))
                .or_insert_with(|| start(key.clone(), passphrase.cloned()))
                .clone()
        };
        opening.await.map_err(|error| Error::Invalid(error.to_string()))
    }
}

fn start(key: Secret, passphrase: Option<Secret>) -> Opened {
    let decoding =
        tokio::task::spawn_blocking(move || decode(key.expose(), passphrase.as_ref().map(Secret::expose)));
    decoding.map(|decoded| decoded.unwrap_or(Err(KeyError::Damaged)).map(Arc::new)).boxed().shared()
}

/// For `rscaler::fuzz`: parses any text as a private key and as a host's public key.
#[cfg(any(test, feature = "fuzz"))]
pub fn fuzz_keys(data: &[u8]) {
    let Ok(text) = std::str::from_utf8(data) else { return };
    let _ = decode(text, None);
    let _ = russh::keys::PublicKey::from_openssh(text);
}
