//! Gives the backups of this peer to the API and to the backup plans.

use std::path::Path;
use std::time::Duration;

use async_trait::async_trait;
use bytes::Bytes;
use futures::FutureExt;
use rscaler_backups::Maker;
use rscaler_handle::Handle;
use rscaler_replication::engine::encrypted_backup;
use rscaler_replication::engine::store::{SnapshotHandle, SpaceWatch, enough_bytes};
use rscaler_replication::peer::{Backups, Peer};
use rscaler_server::context::{Backup, CopyStream};
use tokio::sync::mpsc;
use tokio::time::{sleep, timeout};

/// At most this many pieces of a backup are read ahead of the consumer.
const PIECES_AHEAD: usize = 2;
/// How long a peer that was away may take to fetch the key in use.
const KEY_TIMEOUT: Duration = Duration::from_secs(20);
const KEY_PAUSE: Duration = Duration::from_millis(100);

/// Creates the component that carries out the backup plans on this peer.
pub(super) fn maker(peer: &Peer, handle: Handle, data_dir: &Path) -> Maker {
    let backups = StreamedBackups { backups: peer.backups(), handle: handle.clone() };
    let dir = data_dir.to_path_buf();
    Maker {
        handle,
        source: Box::new(move || {
            let backups = backups.clone();
            async move { backups.begin().await }.boxed()
        }),
        control_plane: peer.identity().control_plane.to_string(),
        data_dir: data_dir.to_path_buf(),
        needed_bytes: Box::new(move || enough_bytes(&dir).unwrap_or(SpaceWatch::THRESHOLD_BYTES)),
    }
}

#[derive(Clone)]
pub(super) struct StreamedBackups {
    pub backups: Backups,
    pub handle: Handle,
}

#[async_trait]
impl Backup for StreamedBackups {
    async fn begin(&self) -> Result<CopyStream, String> {
        let snapshot = self.backups.snapshot().await;
        let snapshot =
            snapshot.map_err(|error| format!("{error}. `rscaler backup --stale` needs no majority"))?;
        let waited = timeout(KEY_TIMEOUT, self.until_keyring_is_current()).await;
        waited.map_err(|_| "this peer has not received the current encryption key yet".to_string())?;
        self.stream(snapshot)
    }

    async fn begin_stale(&self) -> Result<CopyStream, String> {
        self.stream(self.backups.stale_snapshot().await.map_err(|error| error.to_string())?)
    }
}

impl StreamedBackups {
    /// Waits until this peer has the current key. A removed peer may know the earlier ones, and the keyring in the backup must be able to
    /// decrypt the backup's secrets.
    async fn until_keyring_is_current(&self) {
        let keys = self.handle.read(|state| *state.keys());
        let is_in_use = |held: [u8; 32]| keys.current_digest.is_none_or(|digest| digest == held);
        while !self.handle.keyring().digest(keys.current).is_some_and(is_in_use) {
            sleep(KEY_PAUSE).await;
        }
    }

    /// The keyring, encrypted for the recovery key if there is one.
    fn encrypted_keyring(&self) -> anyhow::Result<Option<Vec<u8>>> {
        let Some(key) = self.handle.read(|state| state.recovery_key().copied()) else { return Ok(None) };
        let keyring = self.handle.keyring().encode()?;
        Ok(Some(crate::recovery_key::encrypt(rscaler_server::PublicKey(key.public), &keyring)?))
    }

    fn stream(&self, snapshot: SnapshotHandle) -> Result<CopyStream, String> {
        let keyring =
            self.encrypted_keyring().map_err(|error| format!("the keyring can't be encrypted: {error}"))?;
        let held = self.handle.keyring();
        let in_use =
            held.using(self.handle.read(|state| state.keys().current)).unwrap_or_else(|| (*held).clone());
        let pieces = self
            .backups
            .pieces(&snapshot)
            .and_then(|pieces| encrypted_backup::encrypt(pieces, in_use, keyring));
        let pieces = pieces.map_err(|error| error.to_string())?;
        let (sender, receiver) = mpsc::channel(PIECES_AHEAD);
        // Pieces are read from disk as the client receives them. If the client disconnects, reading stops.
        tokio::task::spawn_blocking(move || {
            for piece in pieces {
                let piece = piece.map(Bytes::from).map_err(|error| {
                    tracing::error!(error = &error as &dyn std::error::Error, "a backup was broken off");
                    std::io::Error::other(error)
                });
                let failed = piece.is_err();
                if sender.blocking_send(piece).is_err() || failed {
                    break;
                }
            }
            drop(snapshot);
        });
        Ok(Box::pin(tokio_stream::wrappers::ReceiverStream::new(receiver)))
    }
}
