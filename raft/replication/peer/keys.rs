//! Keeps this peer's keyring up to date with what the control plane has agreed (`state/peers/rotation.rs`). The leader
//! creates a new key when one is wanted. Other peers fetch missing keys from a peer that has them. A key is saved to
//! disk before this peer reports that it has it.

use std::sync::Arc;
use std::time::Duration;

use tokio::time::Instant;
use tracing::{info, warn};

use super::loops::{LoopContext, RETRY_PAUSE, TIMEOUT, peers_change};
use super::submit;
use crate::engine::identity;
use rscaler_command::{Command, Rejection};
use rscaler_handle::{Engine, EngineError};
use rscaler_model::PeerId;
use rscaler_model::secrets::{self, Keyring};

/// The keys are checked after each change, and also at this interval.
const CHECK_INTERVAL: Duration = Duration::from_secs(10);
/// How long another peer may take to send its keyring.
const FETCH_TIMEOUT: Duration = Duration::from_secs(3);

/// Why this peer's keys could not be brought up to date.
#[derive(Debug, thiserror::Error)]
enum KeyError {
    #[error(transparent)]
    Create(#[from] secrets::Error),
    #[error(transparent)]
    Save(#[from] identity::Error),
    #[error(transparent)]
    SaveInterrupted(#[from] tokio::task::JoinError),
    #[error(transparent)]
    NotCommitted(#[from] EngineError),
    #[error(transparent)]
    Rejected(#[from] Rejection),
    #[error("none of the peers that answered has key {0}")]
    NotFound(u32),
}

/// Whether a keyring has this key, and with this digest if one is given.
fn has_key(keyring: &Keyring, key: u32, digest: Option<[u8; 32]>) -> bool {
    keyring.digest(key).is_some_and(|held| digest.is_none_or(|digest| held == digest))
}

impl LoopContext {
    pub(super) async fn follow_keys(self: Arc<Self>) {
        let mut committed = self.replica.subscribe_to_work();
        let mut leadership = self.consensus.leadership();
        loop {
            let pause = match self.update_keys().await {
                Ok(()) => CHECK_INTERVAL,
                Err(why) => {
                    warn!(why = why.to_string(), "this peer's keys are not up to date");
                    RETRY_PAUSE
                }
            };
            tokio::select! {
                _ = tokio::time::timeout(pause, peers_change(&mut committed)) => {}
                _ = leadership.changed() => {}
            }
        }
    }

    /// Takes all steps that are possible now to bring the keyring up to date. After an error, call this again soon.
    async fn update_keys(&self) -> Result<(), KeyError> {
        let own = self.identity.peer;
        let (keys, reported) =
            self.replica.read(|state| (*state.keys(), state.peer(own).map(|peer| peer.newest_key)));
        let Some(newest_reported) = reported else { return Ok(()) };
        let mut keyring = self.keyring.now();

        let is_made = !keys.is_changing() || keys.wanted_digest.is_some();
        if !is_made {
            // If this peer made a key before it was interrupted, it reuses that key. If several peers made a key, the first one that is
            // reported in the log is used.
            let leads = self.consensus.leadership().borrow().is_local();
            if leads && !has_key(&keyring, keys.wanted, None) {
                let made = keyring.with_new_key(keys.wanted)?;
                self.keep(made).await?;
            }
        } else if !has_key(&keyring, keys.wanted, keys.wanted_digest) {
            self.keep(self.fetch(keys.wanted, keys.wanted_digest).await?).await?;
        }
        if !has_key(&self.keyring.now(), keys.current, keys.current_digest) {
            self.keep(self.fetch(keys.current, keys.current_digest).await?).await?;
        }
        keyring = self.keyring.now();
        if keyring.current() != keys.current
            && let Some(using) = keyring.using(keys.current)
        {
            self.keep(using).await?;
            info!(key = keys.current, "secrets are now sealed with a new key");
        }
        if newest_reported < keys.wanted
            && let Some(digest) = keyring.digest(keys.wanted)
        {
            let hold = Command::HoldKey { peer: own, key: keys.wanted, digest };
            submit(&self.consensus, None, hold, Instant::now() + TIMEOUT).await??;
        }
        Ok(())
    }

    /// Saves a keyring, and then uses it.
    async fn keep(&self, keyring: Keyring) -> Result<(), KeyError> {
        let data = Arc::clone(&self.data);
        let saved = keyring.clone();
        tokio::task::spawn_blocking(move || data.save_keyring(&saved)).await??;
        self.keyring.replace(keyring);
        Ok(())
    }

    /// Fetches a key from the peers that should have it. Returns this peer's keyring, extended by all keys of the first peer that has the
    /// key.
    async fn fetch(&self, key: u32, digest: Option<[u8; 32]>) -> Result<Keyring, KeyError> {
        let holders: Vec<PeerId> = self.replica.read(|state| {
            let others = state.peers().filter(|(id, _)| *id != self.identity.peer);
            others.filter(|(_, peer)| peer.newest_key >= key).map(|(id, _)| id).collect()
        });
        for holder in holders {
            let Some(theirs) = self.consensus.ask_keys(holder, Instant::now() + FETCH_TIMEOUT).await else {
                continue;
            };
            let Ok(theirs) = Keyring::decode(&theirs) else { continue };
            if has_key(&theirs, key, digest) {
                return Ok(self.keyring.now().with_keys_of(&theirs));
            }
        }
        Err(KeyError::NotFound(key))
    }
}
