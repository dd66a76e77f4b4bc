//! Creates a new control plane from a backup of another.
//!
//! The data is restored: objects, samples, runs, events. The peers of the old control plane are not: the new one has an
//! id of its own and one peer, with a new key and a number that no peer of the old one had. The keyring of the old
//! control plane is needed, because secrets in the backup are sealed with it.

use std::io::{Cursor, Read};
use std::sync::Arc;

use tokio::sync::mpsc;
use tracing::info;

use super::start::open_store;
use super::{Error, PeerConfig, PeerSetup, legacy};
use crate::engine::backup;
use crate::engine::backup::Piece;
use crate::engine::consensus::read_state;
use crate::engine::encrypted_backup::{self, Decrypted};
use crate::engine::identity::{self, ControlPlaneId, Identity, Origin};
use crate::engine::network::certificate;
use crate::engine::peeked_backup::Peeked;
use crate::engine::store::wal::Expected;
use crate::engine::store::{
    Applied, BlockKey, Changes, Fatal, Incoming, MembershipRecord, Opened, Store, StoredMembership, Wanted,
};
use rscaler_model::secrets::Keyring;
use rscaler_model::{Fingerprint, Kind, LogPosition, PeerId, PeerRole};
use rscaler_state::State;

/// How many blocks are requested at a time.
const BLOCKS_LISTED_MAX: usize = 256;
/// How many pieces may be read before they are stored.
const PIECES_AHEAD: usize = 4;

/// Reads the file `keyring` of any release.
///
/// # Errors
/// Those of [`Keyring::decode`].
pub fn read_keyring(bytes: &[u8]) -> Result<Keyring, rscaler_codec::Error> {
    Keyring::decode(bytes).or_else(|error| legacy::read_keyring(bytes).ok_or(error))
}

/// Restores a backup into the data directory of `config`, which must not belong to a peer yet. The result is the first
/// peer of a new, paused control plane with the data of `source`. Then start it like any peer.
///
/// # Errors
/// [`Error`]. What was restored until then is deleted.
pub async fn restore(
    config: PeerConfig,
    old: &Keyring,
    source: impl Read + Send + 'static,
) -> Result<Identity, Error> {
    restore_as(config, old, Box::new(source), None).await
}

/// Works like [`restore`]. `recovery_key` is the public half of the key that has decrypted the backup's keyring.
///
/// # Errors
/// Those of [`restore`].
pub async fn restore_as(
    config: PeerConfig,
    old: &Keyring,
    source: Box<dyn Read + Send>,
    recovery_key: Option<[u8; 32]>,
) -> Result<Identity, Error> {
    let setup = PeerSetup::new(config)?;
    setup.refuse_identity()?;
    if let Some(path) = setup.data.stored().first() {
        return Err(Error::left_over(path));
    }
    let restored = Box::pin(restore_into(&setup, old, source, recovery_key)).await;
    if restored.is_err() {
        for path in &setup.data.stored() {
            // If this fails, the next attempt says that files are left.
            let _ = std::fs::remove_file(path).or_else(|_| std::fs::remove_dir_all(path));
        }
    }
    restored
}

async fn restore_into(
    setup: &PeerSetup,
    old: &Keyring,
    source: Box<dyn Read + Send>,
    recovery_key: Option<[u8; 32]>,
) -> Result<Identity, Error> {
    let (wal, opened) = open_store(&setup.data, Expected::Nothing, Fatal::new()).await?;
    let Opened::Ready(store) = opened else {
        return Err(Error::Founding("the data directory is not empty".to_string()));
    };
    let (beginning, source) = peek(decrypt(source, old).await?).await?;
    let state = if legacy::is_backup(&beginning) {
        legacy::receive(&store, old, source).await?
    } else {
        let (mut state, original) = receive(&store, source).await?;
        state.remember_original(&original.to_string());
        rscaler_state::ownership::await_providers(&mut state);
        state
    };
    let level = state.level_in_log();
    if level > setup.config.feature_level {
        return Err(identity::Error::Newer { level }.into());
    }
    let key = certificate::generate_key()?;
    let keys = *state.keys();
    let held =
        old.digest(keys.current).filter(|held| keys.current_digest.is_none_or(|digest| digest == *held));
    let keyring = if held.is_some() { old.using(keys.current) } else { None };
    let keyring = keyring.ok_or_else(|| {
        Error::Recovery(format!(
            "the keyring lacks key {}, with which secrets in the backup are sealed: use a newer copy of the keyring",
            keys.current
        ))
    })?;
    opens_secrets(&keyring, &state, &Kind::ALL)?;
    let fingerprint = certificate::fingerprint(&key)?;
    let peer = save_first_state(setup, &store, state, fingerprint, keyring.newest(), recovery_key).await?;

    let control_plane = ControlPlaneId::generate()?;
    let data = &setup.data;
    data.save_keyring(&keyring)?;
    data.save_private_key(&key)?;
    let name = setup.config.name.clone();
    let identity = Identity { control_plane, peer, name, origin: Origin::Restore };
    data.save_identity(&identity)?;
    data.mark_level(level)?;
    info!(%control_plane, %peer, "created a new control plane from a backup");
    let closed = tokio::task::spawn_blocking(move || drop((store, wal)));
    let _ = closed.await;
    Ok(identity)
}

/// Reads a backup of any release to its end, and checks that each piece is whole and none is missing.
///
/// # Errors
/// [`Error::Backup`].
pub async fn verify(source: Box<dyn Read + Send>) -> Result<(), Error> {
    let (beginning, source) = peek(source).await?;
    let read = tokio::task::spawn_blocking(move || {
        let mut peeked = Peeked::new(source);
        let is_encrypted = peeked.encryption()?.is_some();
        let source = peeked.whole();
        if is_encrypted {
            return encrypted_backup::verify(source);
        }
        let mut reader = if legacy::is_backup(&beginning) {
            backup::Reader::begin_with_schema(source, legacy::BACKUP_SCHEMA)?.0
        } else {
            backup::Reader::begin(source)?.0
        };
        while reader.next_part()?.is_some() {}
        Ok(())
    });
    read.await.map_err(|error| Error::Founding(error.to_string()))?.map_err(Error::Backup)
}

/// Returns the backup inside its encryption, if it has one.
async fn decrypt(source: Box<dyn Read + Send>, keyring: &Keyring) -> Result<Box<dyn Read + Send>, Error> {
    let keyring = keyring.clone();
    let begun = tokio::task::spawn_blocking(move || -> Result<Box<dyn Read + Send>, backup::Error> {
        let mut peeked = Peeked::new(source);
        Ok(match peeked.encryption()? {
            Some(_) => Box::new(Decrypted::begin(peeked.whole(), keyring)?),
            None => Box::new(peeked.whole()),
        })
    });
    begun.await.map_err(|error| Error::Founding(error.to_string()))?.map_err(Error::Backup)
}

/// Returns the first bytes of a backup, which say what format it has, and the whole backup.
async fn peek(mut source: Box<dyn Read + Send>) -> Result<(Vec<u8>, Box<dyn Read + Send>), Error> {
    let peeked = tokio::task::spawn_blocking(move || {
        let mut beginning = Vec::new();
        source.by_ref().take(rscaler_codec::HEADER_BYTES as u64).read_to_end(&mut beginning)?;
        Ok((beginning.clone(), Box::new(Cursor::new(beginning).chain(source)) as Box<dyn Read + Send>))
    });
    peeked.await.map_err(|error| Error::Founding(error.to_string()))?.map_err(Error::Backup)
}

/// Refuses the keyring if it can't decrypt any sealed value of these `kinds`, because it then belongs to another control plane. This check
/// is needed because the state has no digest of the key until keys are replaced for the first time.
pub(super) fn opens_secrets(keyring: &Keyring, state: &State, kinds: &[Kind]) -> Result<(), Error> {
    let all = kinds.iter().flat_map(|kind| state.objects_of(*kind));
    let mut sealed = all.flat_map(|(name, object)| object.spec.sealed(name)).peekable();
    if sealed.peek().is_none() || sealed.any(|(path, value)| keyring.open(&path, value).is_ok()) {
        return Ok(());
    }
    Err(Error::Recovery(
        "this keyring belongs to another control plane: it opens none of the secrets in the backup. Use the keyring of a \
         peer of the control plane that was backed up"
            .to_string(),
    ))
}

/// Stores the content of the backup, and reads the state from it. Also returns the control plane that was backed up.
async fn receive(
    store: &Store,
    source: impl Read + Send + 'static,
) -> Result<(State, ControlPlaneId), Error> {
    let (sender, mut pieces) = mpsc::channel(PIECES_AHEAD);
    let reading = tokio::task::spawn_blocking(move || -> Result<ControlPlaneId, backup::Error> {
        let (mut reader, original, manifest) = backup::Reader::begin(source)?;
        if sender.blocking_send(Received::Manifest(Box::new(manifest))).is_err() {
            return Ok(original);
        }
        while let Some(part) = reader.next_part()? {
            if sender.blocking_send(Received::Part(part)).is_err() {
                break;
            }
        }
        Ok(original)
    });
    let stored = store_pieces(store, &mut pieces).await;
    drop(pieces);
    // Return an error of the reader first: it is the cause if storing failed, too.
    let original =
        reading.await.map_err(|error| Error::Founding(error.to_string()))?.map_err(Error::Backup)?;
    let incoming = stored?.ok_or(Error::Backup(backup::Error::Broken("it has no header")))?;
    let snapshot = incoming.finish().await?;
    Ok((store.install(snapshot, read_state).await?, original))
}

/// A message from the thread that reads the backup.
enum Received {
    Manifest(Box<crate::engine::store::Manifest>),
    Part(Piece),
}

async fn store_pieces(
    store: &Store,
    pieces: &mut mpsc::Receiver<Received>,
) -> Result<Option<Incoming>, Error> {
    let mut incoming: Option<Incoming> = None;
    let mut asked = 0usize;
    while let Some(piece) = pieces.recv().await {
        match (piece, &incoming) {
            (Received::Manifest(manifest), None) => incoming = Some(store.receive(*manifest).await?),
            (Received::Part(Piece::Section { offset, bytes }), Some(incoming)) => {
                incoming.accept_rows(offset, bytes).await?;
            }
            (Received::Part(Piece::Block { key, bytes }), Some(incoming)) => {
                if asked == 0 {
                    // A backup has the blocks in the order in which `wanted` lists them.
                    let wanted = incoming.wanted(BLOCKS_LISTED_MAX).await?;
                    asked = wanted.iter().filter(|wanted| matches!(wanted, Wanted::Block(_))).count();
                }
                incoming.accept_block(BlockKey(key), Arc::from(bytes)).await?;
                asked = asked.saturating_sub(1);
            }
            _ => return Err(Error::Backup(backup::Error::Broken("its pieces are out of order"))),
        }
    }
    if let Some(incoming) = &incoming
        && !incoming.wanted(1).await?.is_empty()
    {
        return Err(Error::Backup(backup::Error::Broken("pieces are missing")));
    }
    Ok(incoming)
}

/// Makes the restored state the first state of a new control plane, and saves it.
async fn save_first_state(
    setup: &PeerSetup,
    store: &Store,
    mut state: State,
    key: Fingerprint,
    newest_key: u32,
    recovery_key: Option<[u8; 32]>,
) -> Result<PeerId, Error> {
    let index = store.checkpointed().borrow().saturating_sub(1);
    let founder = rscaler_model::Peer {
        name: setup.config.name.clone(),
        peer_addr: setup.addr.clone(),
        api_url: setup.config.api_url.clone(),
        role: PeerRole::Voter,
        key,
        joined: rscaler_handle::wall_clock(),
        newest_key,
        feature_level: setup.config.feature_level,
    };
    let peer = state.refound(index, founder);
    state.pause_plane();
    if let Some(public) = &recovery_key {
        state.restored_with_recovery_key(public);
    }
    let position = Some(LogPosition { term: 0, index });
    let membership =
        MembershipRecord { voters: vec![[peer.0].into()], peers: [(peer.0, setup.addr.clone())].into() };
    let applied = Applied { position, membership: StoredMembership { position, membership } };
    // Makes a new snapshot. With only a checkpoint, Raft would go back to the snapshot that was installed, which has the
    // position and members of the old control plane.
    store
        .begin_snapshot(move || Changes { drain: Box::new(move || Ok(state.drain())), applied, log_bytes: 0 })
        .await?
        .wait()
        .await?;
    Ok(peer)
}
