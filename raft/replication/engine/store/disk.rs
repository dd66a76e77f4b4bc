//! Stores the state of a peer on disk: opening it, checkpoints, snapshots.

use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use tokio::sync::{Mutex, watch};

use super::block_format::BlockInfo;
use super::blocks::Blocks;
use super::compaction::{Garbage, recover_dir};
use super::database::{Database, Worker};
use super::segments::Segments;
use super::snapshot::{self, Incoming, Manifest, SnapshotHandle, Snapshots};
use super::volume::{System, Volume};
use super::wal::WalState;
use super::{Applied, BlockKey, Error, Fatal, StoreConfig};
use rscaler_series::Drain;

/// Limit (Peers and hosts): The number of `state.damaged-N` directories that a peer keeps for later inspection. Older ones are deleted.
const DAMAGED_KEPT_MAX: usize = 2;
/// If the log has grown by this much since the last checkpoint, the peer counts as busy: see [`Garbage`].
const BUSY_BYTES: u64 = 16 << 20;
/// A job without progress for this long counts as failed, because the disk or sled hangs. The limit is long, because a
/// large sync can take minutes on a busy machine. A failed disk is noticed much earlier by the log, which syncs every
/// entry.
const STUCK_MAX: Duration = Duration::from_secs(300);
/// How long the transfer of a new snapshot waits for a cancelled transfer to end.
const RECEIVE_TIMEOUT: Duration = Duration::from_secs(10);

/// The result of [`Store::open`].
pub enum Opened {
    /// The log continues from the stored state.
    Ready(Store),
    /// The stored state is lost, or so old that the log no longer has the entries after it. Install a snapshot of
    /// another peer before Raft starts. It must reach at least the entry up to which the log was purged.
    NeedsSnapshot {
        /// The store in which to receive and install the snapshot. If the store still has a snapshot of its own, that snapshot is new
        /// enough to be installed.
        store: Store,
        /// Why the stored state can't be used, as text for the operator.
        reason: String,
    },
}

/// What changed since the last checkpoint.
pub struct Changes {
    /// Returns the changed rows and the obsolete blocks. The blocks may be deleted only after the rows are durable. The storage
    /// thread calls this function, because collecting many rows and blocks takes time.
    pub drain: Box<dyn FnOnce() -> Result<Drain, Error> + Send>,
    /// The position of the state.
    pub applied: Applied,
    /// How many bytes of the log were applied since the last checkpoint.
    pub log_bytes: u64,
}

/// Changes on their way to the storage thread. The state reports each change only once. So if they are dropped before
/// that thread has them, the peer must stop: the next checkpoint would advance the position without these changes.
pub(super) struct Taken {
    changes: Option<Changes>,
    fatal: Fatal,
}

impl Taken {
    pub(super) fn new(changes: Changes, fatal: &Fatal) -> Taken {
        Taken { changes: Some(changes), fatal: fatal.clone() }
    }

    /// Returns the changes to the job that writes them. If that job fails, the peer stops anyway.
    fn into_changes(mut self) -> Result<Changes, Error> {
        self.changes.take().ok_or(Error::Closed)
    }
}

impl Drop for Taken {
    fn drop(&mut self) {
        if self.changes.is_some() {
            self.fatal.report("changes were taken from the state for a checkpoint that was not written");
        }
    }
}

/// The rows of a checkpoint, as passed by [`Store::load`].
pub type RowSource<'a> = &'a mut dyn Iterator<Item = Result<(Vec<u8>, Vec<u8>), Error>>;
/// The descriptions of the blocks that belong to a checkpoint.
pub type BlockInfos<'a> = &'a mut dyn Iterator<Item = Result<BlockInfo, Error>>;

/// The checkpoint, blocks and snapshots of one peer. Cheap to clone.
#[derive(Clone)]
pub struct Store {
    database: Arc<Database>,
    volume: Arc<dyn Volume>,
    blocks: Blocks,
    snapshots: Arc<Snapshots>,
    incoming_dir: PathBuf,
    receiving: Arc<Mutex<()>>,
    checkpointed: Arc<watch::Sender<u64>>,
}

impl Store {
    /// Opens the stored data, or creates an empty store. `wal` is the state of the log. Reads everything once, to find
    /// damage now and not later.
    ///
    /// # Errors
    /// [`Error::Refused`] if a newer version wrote the data or another process uses it; [`Error::Io`].
    pub fn open(config: &StoreConfig, wal: &WalState, fatal: Fatal) -> Result<Opened, Error> {
        Store::open_on(Arc::new(System), config, wal, fatal)
    }

    /// Like [`Store::open`], on any volume.
    ///
    /// # Errors
    /// Like [`Store::open`].
    pub fn open_on(
        volume: Arc<dyn Volume>,
        config: &StoreConfig,
        wal: &WalState,
        fatal: Fatal,
    ) -> Result<Opened, Error> {
        volume.create_dir(&config.dir)?;
        recover_dir(&*volume, &config.rows_dir())?;
        let (mut worker, damage) = match open_checked(&volume, config) {
            Ok(worker) => (worker, None),
            Err(Error::Codec(error @ rscaler_codec::Error::UnknownSchema { .. })) => {
                return Err(Error::Refused(error.to_string()));
            }
            Err(error @ (Error::Corrupt { .. } | Error::Codec(_))) => {
                tracing::error!(error = error.chain(), "the stored state is damaged, moving it aside");
                let keeps_snapshot = wal.first_index() > 0 && has_snapshot_with_blocks(&volume, config)?;
                set_aside(&*volume, config, keeps_snapshot)?;
                (open_checked(&volume, config)?, Some(error.chain()))
            }
            Err(error) => return Err(error),
        };
        worker.compact_if_due(Garbage::Little)?;
        let next_index = worker.rows.applied().next_index();
        // A checkpoint may include entries that a majority had synced, but this peer had not. After a power failure
        // they are missing here, and the log continues after the checkpoint.
        let log_begins = if wal.next_index() < next_index { next_index } else { wal.first_index() };
        // A snapshot that is newer than the state is accepted only if the log does not continue from the state. In that case the snapshot
        // is the only usable data.
        let newest = if next_index < log_begins { u64::MAX } else { next_index };
        let snapshots = Snapshots::open(&volume, config.snapshots_dir(), log_begins..=newest, &worker.pins)?;
        let incoming_dir = config.dir.join("incoming");
        snapshot::remove_if_older(&*volume, &incoming_dir, next_index)?;
        let database = Arc::new(Database::start(worker, fatal)?);
        let store = Store {
            blocks: Blocks::new(Arc::clone(&database)),
            database,
            volume,
            snapshots: Arc::new(snapshots),
            incoming_dir,
            receiving: Arc::default(),
            checkpointed: Arc::new(watch::Sender::new(next_index)),
        };
        if next_index >= wal.first_index() {
            return Ok(Opened::Ready(store));
        }
        let reason = damage.unwrap_or_else(|| {
            format!(
                "the state reaches to entry {next_index}, but the log begins at entry {}",
                wal.first_index()
            )
        });
        Ok(Opened::NeedsSnapshot { store, reason })
    }

    /// Reads the state of the last checkpoint.
    ///
    /// # Errors
    /// The errors of `read`, and [`Error`].
    pub async fn load<T: Send + 'static>(
        &self,
        read: impl FnOnce(RowSource<'_>, BlockInfos<'_>, &Applied) -> Result<T, Error> + Send + 'static,
    ) -> Result<T, Error> {
        self.database
            .run(move |worker| {
                let mut infos = worker.blocks.catalog().infos().map(Ok);
                read(&mut worker.rows.iter()?, &mut infos, worker.rows.applied())
            })
            .await
    }

    /// The index of the first entry that is not in a durable checkpoint.
    pub fn checkpointed(&self) -> watch::Receiver<u64> {
        self.checkpointed.subscribe()
    }

    /// Writes a checkpoint and waits until it is durable. `take` is called once there is room in the queue. Its changes
    /// are written even if the caller stops waiting. Checkpoints are written in the order in which `take` was called.
    ///
    /// # Errors
    /// Every error is fatal and reported, because later checkpoints would not contain these changes.
    pub async fn checkpoint(&self, take: impl FnOnce() -> Changes) -> Result<(), Error> {
        let slot = self.database.reserve().await?;
        let taken = Taken::new(take(), self.fatal());
        let checkpointed = Arc::clone(&self.checkpointed);
        let written = slot.start(move |worker| {
            let changes = taken.into_changes()?;
            let is_busy = changes.log_bytes >= BUSY_BYTES;
            write_checkpoint(worker, changes, &checkpointed)?;
            // No checkpoint can be written while the database is copied.
            worker.compact_if_due(if is_busy { Garbage::Much } else { Garbage::Little })
        });
        written.await.unwrap_or(Err(Error::Closed))
    }

    /// Copies databases with any considerable garbage to smaller files, for when the disk is nearly full.
    ///
    /// # Errors
    /// Every error is fatal and reported.
    pub async fn compact(&self) -> Result<(), Error> {
        self.database.run(|worker| worker.compact_if_due(Garbage::No)).await
    }

    /// The sealed blocks of samples.
    pub fn blocks(&self) -> &Blocks {
        &self.blocks
    }

    /// Writes a checkpoint like [`Store::checkpoint`], and creates a snapshot of exactly that checkpoint. When this
    /// returns, the changes are queued. Wait for the snapshot with [`PendingSnapshot::wait`].
    ///
    /// # Errors
    /// [`Error::Closed`]. Later errors are returned by [`PendingSnapshot::wait`].
    pub async fn begin_snapshot(&self, take: impl FnOnce() -> Changes) -> Result<PendingSnapshot, Error> {
        let slot = self.database.reserve().await?;
        let taken = Taken::new(take(), self.fatal());
        let checkpointed = Arc::clone(&self.checkpointed);
        let snapshots = Arc::clone(&self.snapshots);
        let built = slot.start(move |worker| {
            write_checkpoint(worker, taken.into_changes()?, &checkpointed)?;
            if let Some(current) = snapshots.current()
                && current.manifest().applied == *worker.rows.applied()
            {
                return Ok(current);
            }
            Ok(snapshots.set_current(snapshot::build(worker, &snapshots)?))
        });
        Ok(PendingSnapshot { built, blocks: self.blocks.clone() })
    }

    /// The current snapshot. Its blocks are kept as long as the handle exists.
    pub fn current_snapshot(&self) -> Option<SnapshotHandle> {
        Some(SnapshotHandle::stored(self.snapshots.current()?, self.blocks.clone()))
    }

    /// Returns the snapshot with this [`Manifest::id`], if it is the current one or still in use.
    pub fn snapshot(&self, id: u64) -> Option<SnapshotHandle> {
        Some(SnapshotHandle::stored(self.snapshots.by_id(id)?, self.blocks.clone()))
    }

    /// Starts to receive a snapshot, or continues an earlier attempt. Only one can be received at a time.
    ///
    /// # Errors
    /// [`Error::Refused`] if another one is being received; [`Error::Io`].
    pub async fn receive(&self, manifest: Manifest) -> Result<Incoming, Error> {
        let only = tokio::time::timeout(RECEIVE_TIMEOUT, Arc::clone(&self.receiving).lock_owned())
            .await
            .map_err(|_| Error::Refused("another snapshot is being received".to_string()))?;
        Incoming::begin(
            manifest,
            self.incoming_dir.clone(),
            Arc::clone(&self.volume),
            Arc::clone(&self.database),
            only,
        )
        .await
    }

    /// Replaces the stored state by a snapshot. `read` reads the new state from it. Only after that, the stored state
    /// is switched in one atomic step. No checkpoint of the old state may be written after this call.
    ///
    /// # Errors
    /// The errors of `read`, and [`Error`]. Every error is fatal and reported. If the switch was not reached, the old
    /// state is still the stored one.
    pub async fn install<T: Send + 'static>(
        &self,
        handle: SnapshotHandle,
        read: impl FnOnce(RowSource<'_>, BlockInfos<'_>, &Applied) -> Result<T, Error> + Send + 'static,
    ) -> Result<T, Error> {
        let snapshots = Arc::clone(&self.snapshots);
        let incoming_dir = self.incoming_dir.clone();
        let checkpointed = Arc::clone(&self.checkpointed);
        self.database
            .run(move |worker| {
                let generation = snapshot::write_generation(worker, &handle)?;
                let applied = &handle.manifest().applied;
                let state =
                    snapshot::load(worker, &handle, &generation, |rows, infos| read(rows, infos, applied))?;
                snapshot::switch(worker, &handle, generation)?;
                checkpointed.send_replace(handle.manifest().id());
                snapshots.set_current(snapshot::adopt(worker, &handle, &snapshots)?);
                // Deletes all blocks that are not in the snapshot immediately, instead of slowly in the background. This peer may have
                // merged its blocks differently, and after a crash both the old and the new blocks would be loaded.
                worker.delete_blocks(usize::MAX);
                worker.sync_blocks()?;
                snapshot::remove_if_older(&*worker.volume, &incoming_dir, handle.manifest().id())?;
                Ok(state)
            })
            .await
    }

    /// Whether blocking work runs on the calling thread; see [`super::volume::Jobs`].
    pub(crate) fn is_in_place(&self) -> bool {
        self.database.is_in_place()
    }

    /// Does blocking work outside the async runtime.
    pub(crate) async fn blocking<T: Send + 'static>(
        &self,
        work: impl FnOnce() -> T + Send + 'static,
    ) -> Result<T, tokio::task::JoinError> {
        self.database.blocking(work).await
    }

    /// Reports a job of the storage thread that has made no progress for too long. Must be called every second by another
    /// thread.
    pub fn check_alive(&self) {
        let stuck = self.database.stuck_for();
        if stuck > STUCK_MAX {
            self.fatal().report(format!("the storage has made no progress for {} s", stuck.as_secs()));
        }
    }

    #[cfg(test)]
    pub(super) fn database(&self) -> &Arc<Database> {
        &self.database
    }

    #[cfg(test)]
    pub(super) fn snapshots(&self) -> &Arc<Snapshots> {
        &self.snapshots
    }

    /// The directory of the snapshots.
    pub fn snapshot_dir(&self) -> &Path {
        self.snapshots.dir()
    }

    /// Collects failures of the storage.
    pub fn fatal(&self) -> &Fatal {
        self.database.fatal()
    }
}

/// A snapshot that is being created.
pub struct PendingSnapshot {
    built: tokio::sync::oneshot::Receiver<Result<Arc<snapshot::Stored>, Error>>,
    blocks: Blocks,
}

impl PendingSnapshot {
    /// Waits for the snapshot.
    ///
    /// # Errors
    /// Every error is fatal and reported.
    pub async fn wait(self) -> Result<SnapshotHandle, Error> {
        let stored = self.built.await.unwrap_or(Err(Error::Closed))?;
        Ok(SnapshotHandle::stored(stored, self.blocks))
    }
}

fn write_checkpoint(
    worker: &mut Worker,
    changes: Changes,
    checkpointed: &watch::Sender<u64>,
) -> Result<(), Error> {
    let Changes { drain, applied, log_bytes: _ } = changes;
    let Drain { rows, deletions } = drain()?;
    let next_index = applied.next_index();
    let pulse = worker.pulse_handle();
    // Syncs the blocks first, because the new rows no longer have their samples.
    worker.sync_blocks()?;
    worker.rows.write(rows, applied, worker.blocks.puts, || pulse.beat())?;
    // Queues the deletions only now, because after a crash the old rows would still need these blocks.
    worker.deletions.add(deletions.iter().map(BlockKey::from), &worker.pins);
    checkpointed.send_replace(next_index);
    Ok(())
}

/// Opens the databases and checks every row and the list of blocks.
fn open_checked(volume: &Arc<dyn Volume>, config: &StoreConfig) -> Result<Worker, Error> {
    // sled reports some kinds of damage with a panic when it reads the damaged place.
    catch_unwind(AssertUnwindSafe(|| Worker::open(volume, config)))
        .unwrap_or_else(|_| Err(Error::corrupt("the stored state", "sled cannot read it")))
}

/// Whether there is a snapshot, and the blocks that it needs seem to be whole.
fn has_snapshot_with_blocks(volume: &Arc<dyn Volume>, config: &StoreConfig) -> Result<bool, Error> {
    if volume.list(&config.snapshots_dir())?.is_empty() {
        return Ok(false);
    }
    match catch_unwind(AssertUnwindSafe(|| Segments::open(volume, config.blocks_dir()))) {
        Ok(Ok(blocks)) => Ok(blocks.puts > 0 || volume.list(&config.blocks_dir())?.is_empty()),
        Ok(Err(Error::Corrupt { .. } | Error::Codec(_))) | Err(_) => Ok(false),
        Ok(Err(error)) => Err(error),
    }
}

/// Moves the damaged state into one directory, and deletes the oldest such directories. The snapshot and its blocks are moved too, unless
/// `keeps_snapshot` is true.
fn set_aside(volume: &dyn Volume, config: &StoreConfig, keeps_snapshot: bool) -> Result<(), Error> {
    let mut numbers: Vec<u64> = volume
        .list(&config.dir)?
        .iter()
        .filter_map(|name| name.strip_prefix("state.damaged-")?.parse().ok())
        .collect();
    numbers.sort_unstable();
    while numbers.len() >= DAMAGED_KEPT_MAX {
        volume.remove_dir(&damaged_dir(config, numbers.remove(0)))?;
    }
    let aside = damaged_dir(config, numbers.last().map_or(1, |last| last + 1));
    volume.rename(&config.rows_dir(), &aside)?;
    let others: &[&str] = if keeps_snapshot { &["layers"] } else { &["snapshots", "layers", "blocks"] };
    let mut existing = others.iter().filter(|name| volume.is_dir(&config.dir.join(name)));
    existing.try_for_each(|name| volume.rename(&config.dir.join(name), &aside.join(name)))
}

fn damaged_dir(config: &StoreConfig, number: u64) -> PathBuf {
    config.dir.join(format!("state.damaged-{number}"))
}
