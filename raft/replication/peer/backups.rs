use std::sync::Arc;
use std::time::Duration;

use tokio::time::Instant;

use crate::engine::consensus::RaftEngine;
use crate::engine::identity::ControlPlaneId;
use crate::engine::store::{SnapshotHandle, Store};
use rscaler_handle::shared_state::SharedState;
use rscaler_handle::{Engine, EngineError};

/// How long it may take to create a snapshot for a backup.
const BACKUP_TIMEOUT: Duration = Duration::from_secs(60);
const BACKUP_PAUSE: Duration = Duration::from_millis(100);

/// Creates consistent copies of everything that the control plane knows.
#[derive(Clone)]
pub struct Backups {
    pub(super) control_plane: ControlPlaneId,
    pub(super) consensus: Arc<RaftEngine>,
    pub(super) replica: Arc<SharedState>,
    pub(super) store: Store,
}

impl Backups {
    /// Returns a snapshot that contains everything that was acknowledged before this call.
    ///
    /// # Errors
    /// [`EngineError::Unavailable`].
    pub async fn snapshot(&self) -> Result<SnapshotHandle, EngineError> {
        let index = self.consensus.read_index(Instant::now() + rscaler_handle::TIMEOUT).await?;
        self.snapshot_with(index).await
    }

    /// Returns a snapshot of what this peer has applied. It needs no other peer.
    ///
    /// # Errors
    /// [`EngineError::Unavailable`].
    pub async fn stale_snapshot(&self) -> Result<SnapshotHandle, EngineError> {
        self.snapshot_with(self.replica.applied()).await
    }

    async fn snapshot_with(&self, index: u64) -> Result<SnapshotHandle, EngineError> {
        let deadline = Instant::now() + BACKUP_TIMEOUT;
        if !self.replica.wait_applied(index, BACKUP_TIMEOUT).await {
            return Err(snapshot_timed_out());
        }
        while Instant::now() < deadline {
            // The id is one more than the index of the snapshot's last entry, so such a snapshot contains the entry at
            // `index`.
            if let Some(snapshot) = self.store.current_snapshot().filter(|s| s.manifest().id() > index) {
                return Ok(snapshot);
            }
            self.consensus.trigger_snapshot().await;
            tokio::time::sleep(BACKUP_PAUSE).await;
        }
        Err(snapshot_timed_out())
    }

    /// The bytes of a backup of `snapshot`, piece by piece and not yet encrypted. Each step reads from disk.
    ///
    /// # Errors
    /// [`crate::engine::backup::Error`].
    pub fn pieces(
        &self,
        snapshot: &SnapshotHandle,
    ) -> Result<
        impl Iterator<Item = Result<Vec<u8>, crate::engine::backup::Error>> + use<>,
        crate::engine::backup::Error,
    > {
        crate::engine::backup::pieces(self.control_plane, snapshot)
    }
}

fn snapshot_timed_out() -> EngineError {
    EngineError::Unavailable("could not create a snapshot in time".to_string())
}
