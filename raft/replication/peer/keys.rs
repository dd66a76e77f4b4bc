//! Keeps this peer's keyring up to date with what the control plane has agreed (`state/peers/rotation.rs`). The leader
//! creates a new key when one is wanted. Other peers fetch missing keys from a peer that has them. A key is saved to
//! disk before this peer reports that it has it.

use std::sync::Arc;
use std::time::Duration;

use tokio::time::Instant;
use tracing::{info, warn};

use super::loops::{LoopContext, RETRY_PAUSE, TIMEOUT, peers_change};
use super::submit;
use rscaler_command::Command;
use rscaler_handle::Engine;
use rscaler_model::PeerId;
use rscaler_model::secrets::Keyring;

/// How often the keys are checked, in addition to each change.
const LOOK_INTERVAL: Duration = Duration::from_secs(10);
/// How long another peer may take to send its keyring.
const FETCH_TIMEOUT: Duration = Duration::from_secs(3);

impl LoopContext {
    pub(super) async fn follow_keys(self: Arc<Self>) {
        let mut committed = self.replica.subscribe_to_work();
        let mut leadership = self.consensus.leadership();
        loop {
            let pause = match self.update_keys().await {
                Ok(()) => LOOK_INTERVAL,
                Err(why) => {
                    warn!(why, "this peer's keys are not up to date");
                    RETRY_PAUSE
                }
            };
            tokio::select! {
                _ = tokio::time::timeout(pause, peers_change(&mut committed)) => {}
                _ = leadership.changed() => {}
            }
        }
    }

    /// Does everything that can be done now. After an error, call this again soon.
    async fn update_keys(&self) -> Result<(), String> {
        let own = self.identity.peer;
        let read = || self.replica.read(|state| (*state.keys(), state.peer(own).map(|peer| peer.newest_key)));
        let (keys, Some(told)) = read() else { return Ok(()) };
        let mut keyring = self.keyring.now();
        let has = |keyring: &Keyring, key, digest: Option<[u8; 32]>| {
            keyring.digest(key).is_some_and(|held| digest.is_none_or(|digest| held == digest))
        };

        let is_made = !keys.is_changing() || keys.wanted_digest.is_some();
        if !is_made {
            // A key that this peer made before an interruption is used again. If several peers made one, the first that
            // is reported in the log counts.
            let leads = self.consensus.leadership().borrow().is_local();
            if leads && !has(&keyring, keys.wanted, None) {
                let made = keyring.with_new_key(keys.wanted).map_err(|error| error.to_string())?;
                self.keep(made).await?;
            }
        } else if !has(&keyring, keys.wanted, keys.wanted_digest) {
            self.keep(self.fetch(keys.wanted, keys.wanted_digest).await?).await?;
        }
        if !has(&self.keyring.now(), keys.current, keys.current_digest) {
            self.keep(self.fetch(keys.current, keys.current_digest).await?).await?;
        }
        keyring = self.keyring.now();
        if keyring.current() != keys.current
            && let Some(using) = keyring.using(keys.current)
        {
            self.keep(using).await?;
            info!(key = keys.current, "secrets are now sealed with a new key");
        }
        if told < keys.wanted
            && let Some(digest) = keyring.digest(keys.wanted)
        {
            let hold = Command::HoldKey { peer: own, key: keys.wanted, digest };
            let outcome = submit(&self.consensus, None, hold, Instant::now() + TIMEOUT).await;
            outcome.map_err(|error| error.to_string())?.map_err(|rejection| rejection.message)?;
        }
        Ok(())
    }

    /// Saves a keyring, and then uses it.
    async fn keep(&self, keyring: Keyring) -> Result<(), String> {
        let data = Arc::clone(&self.data);
        let saved = keyring.clone();
        let saved = tokio::task::spawn_blocking(move || data.save_keyring(&saved)).await;
        saved.map_err(|error| error.to_string())?.map_err(|error| error.to_string())?;
        self.keyring.replace(keyring);
        Ok(())
    }

    /// Asks the peers that should have this key. Returns this peer's keyring together with all keys of the first that
    /// has it.
    async fn fetch(&self, key: u32, digest: Option<[u8; 32]>) -> Result<Keyring, String> {
        let holders: Vec<PeerId> = self.replica.read(|state| {
            let others = state.peers().filter(|(id, _)| *id != self.identity.peer);
            others.filter(|(_, peer)| peer.newest_key >= key).map(|(id, _)| id).collect()
        });
        for holder in holders {
            let Some(theirs) = self.consensus.ask_keys(holder, Instant::now() + FETCH_TIMEOUT).await else {
                continue;
            };
            let Ok(theirs) = Keyring::decode(&theirs) else { continue };
            if theirs.digest(key).is_some_and(|held| digest.is_none_or(|digest| held == digest)) {
                return Ok(self.keyring.now().with_keys_of(&theirs));
            }
        }
        Err(format!("none of the peers that answered has key {key}"))
    }
}
