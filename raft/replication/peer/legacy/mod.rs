//! Converts the data of the first release: identity 1, checkpoint 1 and backup 1. No other module knows these formats.
//!
//! ```text
//!  directory ---+--> rows of that release --> rows of today --> replay of the log --> election --> swap
//!  backup ------+                                  |
//!                                                  +--> restore, as with any backup
//! ```
//!
//! - `model`, `command`: the types of that release, as far as their encoding differs from today's.
//! - `directory`, `backup`: read its files. `keys`: its keyring, and the keys that peers have from now on.
//! - `objects`, `rows`: convert its checkpoint. `replay`: applies the entries that were only in its log.
//! - `election`: peers agree on whose converted state all of them continue with.
//! - `swap`: puts the converted files in the place of the original ones.
//!
//! The converted state is built in `DIR/conversion`. Until the identity is replaced, the directory is a valid one of the
//! first release, and an interrupted conversion begins again. After that, a start finishes the swap.

mod backup;
mod command;
mod directory;
mod election;
mod keys;
mod model;
mod objects;
mod replay;
mod rows;
mod swap;

use std::sync::Arc;

use futures::FutureExt;
use futures::future::BoxFuture;
use tracing::info;

pub(super) use self::backup::{is_backup, receive};
use self::directory::Original;
pub(super) use self::directory::SCHEMA as BACKUP_SCHEMA;
pub(super) use self::directory::identity;
use self::election::{Election, Rank, Won};
pub(super) use self::keys::read_keyring;
use super::start::open_store;
use super::{Error, PeerSetup};
use crate::engine::identity::{DataDir, Identity};
use crate::engine::store::wal::{Expected, Wal};
use crate::engine::store::{Applied, Changes, Fatal, MembershipRecord, Opened, Store, StoredMembership};
use rscaler_model::LogPosition;
use rscaler_model::secrets::Keyring;
use rscaler_state::State;

/// Converts the data directory if it is one of the first release, together with the other peers.
pub(super) fn convert(setup: &PeerSetup) -> BoxFuture<'_, Result<(), Error>> {
    convert_with(&setup.data, Some(setup)).boxed()
}

/// Like [`convert`], but without an election: this peer's data is used, whatever the others have.
pub(super) async fn convert_alone(data: &DataDir) -> Result<(), Error> {
    convert_with(data, None).await
}

/// Reads the state of a directory of the first release, and the end of its log, without converting the directory.
pub(super) async fn survey(data: &DataDir, identity: &Identity) -> Result<(State, LogPosition), Error> {
    let staged = Staged::build(data, identity).await;
    let surveyed = match staged {
        Ok(Staged { state, rank, staging, .. }) => staging.close().await.map(|()| (state, rank.last)),
        Err(error) => Err(error),
    };
    swap::discard(data.path())?;
    surveyed
}

async fn convert_with(data: &DataDir, setup: Option<&PeerSetup>) -> Result<(), Error> {
    if let Some(identity) = identity(data)? {
        if let Err(error) = stage(data, &identity, setup).await {
            // If the cleanup fails too, the next attempt deletes the unfinished files.
            let _ = swap::discard(data.path());
            return Err(error);
        }
        data.save_identity(&identity)?;
        info!("the data is converted");
    }
    if data.identity()?.is_none() {
        return Ok(());
    }
    let dir = data.path().to_path_buf();
    blocking(move || swap::finish(&dir)).await
}

/// Writes all that the converted peer needs to `DIR/conversion`.
async fn stage(data: &DataDir, identity: &Identity, setup: Option<&PeerSetup>) -> Result<(), Error> {
    info!("converting the data of an earlier release; the original stays until that is done");
    let Staged { mut state, rank, membership, keys, staging } = Staged::build(data, identity).await?;
    let won = match setup {
        None => Won::Here,
        Some(setup) => {
            let neighbours = directory::neighbours(data.path());
            Election { setup, identity, keys: &keys, membership: &membership, neighbours, rank }
                .hold(&staging.store)
                .await?
        }
    };
    if won == Won::Here {
        // Terms start again at 0, as after a restore, because the votes of the first release are discarded with its log.
        let position = Some(LogPosition { term: 0, index: rank.last.index });
        let applied = Applied { position, membership: StoredMembership { position, membership } };
        let changes = move || Changes { drain: Box::new(move || Ok(state.drain())), applied, log_bytes: 0 };
        staging.store.begin_snapshot(changes).await?.wait().await?;
    }
    staging.data.save_keyring(keys.keyring())?;
    staging.data.save_private_key(&keys.of_peer(identity.peer))?;
    staging.data.save_identity(identity)?;
    staging.close().await
}

/// This peer's data from the first release, converted to today's format.
struct Staged {
    /// The state with the whole log applied. The store has only the state of the checkpoint.
    state: State,
    rank: Rank,
    /// The last membership in the log.
    membership: MembershipRecord,
    keys: keys::Keys,
    staging: Staging,
}

/// The open files of `DIR/conversion`.
struct Staging {
    store: Store,
    _wal: Arc<Wal>,
    data: DataDir,
}

impl Staging {
    async fn close(self) -> Result<(), Error> {
        blocking(move || {
            drop(self);
            Ok(())
        })
        .await
    }
}

impl Staged {
    async fn build(data: &DataDir, identity: &Identity) -> Result<Staged, Error> {
        let keys = keys::Keys::read(data.path())?;
        swap::discard(data.path())?;
        let staged = DataDir::open(swap::staging_dir(data.path()))?;
        let (wal, Opened::Ready(store)) = open_store(&staged, Expected::Nothing, Fatal::new()).await? else {
            return Err(Error::left_over(staged.path()));
        };

        let dir = data.path().to_path_buf();
        let blocks = store.blocks().clone();
        let keyring = keys.keyring().clone();
        let own_keys = keys.clone();
        let (original, converted, is_whole) = blocking(move || {
            let original = Original::open(&dir)?;
            let is_whole = original.copy_blocks(&blocks)?;
            let converted = rows::convert(original.rows()?, &keyring, |peer| own_keys.fingerprint(peer))?;
            Ok((original, converted, is_whole))
        })
        .await?;

        let mut replay = converted.store(&store, original.applied()).await?;
        let peer = identity.peer;
        let own_keys = keys.clone();
        let (state, membership, rank) = blocking(move || {
            let membership = original.read_log(|index, proposal| replay.apply(index, proposal, &own_keys))?;
            let checkpoint = original.applied().position.unwrap_or_default().index;
            Ok((replay.finish()?, membership, Rank { last: original.last(), is_whole, checkpoint, peer }))
        })
        .await?;
        Ok(Staged { state, rank, membership, keys, staging: Staging { store, _wal: wal, data: staged } })
    }
}

/// The keyring as the first release used it: it had only one key.
fn first_key(keyring: &Keyring) -> Result<Keyring, Error> {
    keyring.using(1).ok_or_else(|| Error::Conversion("the keyring lacks its first key".to_string()))
}

async fn blocking<T: Send + 'static>(
    work: impl FnOnce() -> Result<T, Error> + Send + 'static,
) -> Result<T, Error> {
    tokio::task::spawn_blocking(work).await.map_err(|error| Error::Conversion(error.to_string()))?
}
