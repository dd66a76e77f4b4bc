//! Gives the backups of this peer to the API and to the backup plans.

use std::path::Path;

use async_trait::async_trait;
use bytes::Bytes;
use futures::FutureExt;
use rscaler_backups::Maker;
use rscaler_handle::Handle;
use rscaler_replication::engine::store::{SnapshotHandle, SpaceWatch, enough_bytes};
use rscaler_replication::peer::{Backups, Peer};
use rscaler_server::context::{Backup, CopyStream};
use tokio::sync::mpsc;

/// How many pieces of a backup are read before the previous ones were taken.
const PIECES_AHEAD: usize = 2;

/// What carries out the backup plans on this peer.
pub(super) fn maker(peer: &Peer, handle: Handle, data_dir: &Path) -> Maker {
    let backups = StreamedBackups(peer.backups());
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
pub(super) struct StreamedBackups(pub Backups);

#[async_trait]
impl Backup for StreamedBackups {
    async fn begin(&self) -> Result<CopyStream, String> {
        let snapshot = self.0.snapshot().await;
        self.stream(snapshot.map_err(|error| format!("{error}. `rscaler backup --stale` needs no majority"))?)
    }

    async fn begin_stale(&self) -> Result<CopyStream, String> {
        self.stream(self.0.stale_snapshot().await.map_err(|error| error.to_string())?)
    }
}

impl StreamedBackups {
    fn stream(&self, snapshot: SnapshotHandle) -> Result<CopyStream, String> {
        let pieces = self.0.pieces(&snapshot).map_err(|error| error.to_string())?;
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
