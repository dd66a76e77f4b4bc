//! The state machine for openraft: it applies entries and returns their outcomes, and creates checkpoints and
//! snapshots.
//!
//! The state is in memory, in the [`SharedState`]. On disk there is its last checkpoint; after a start, the entries
//! after it are applied again from the log. This module makes no decisions: it decodes entries, applies them in order,
//! and returns the answers.

pub(super) mod compare;

#[cfg(test)]
pub(super) mod machine_test;

use std::io;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use futures::{Stream, StreamExt};
use openraft::storage::{ApplyResponder, EntryResponder, RaftStateMachine};
use openraft::{EntryPayload, OptionalSend, RaftSnapshotBuilder};
use parking_lot::Mutex;
use tokio::sync::Notify;
use tracing::{debug, instrument};

use self::compare::{Comparer, Comparison, Digest, ReadUndigested};
use super::convert::{self, LogId, RaftMembership, SnapshotMeta};
use super::due::{Since, UpkeepConfig};
use super::runtime::aside;
use super::types::{Answer, TypeConfig};
use crate::engine::consensus::convert::{to_log_id, to_position};
use crate::engine::store::{
    Applied, BlockInfos, Changes, Error, Log, MembershipRecord, RowSource, SnapshotHandle, Store,
    StoredMembership,
};
use rscaler_command::{Command, Outcome, Proposal};
use rscaler_handle::shared_state::SharedState;
use rscaler_model::LogPosition;
use rscaler_state::{LoadError, State, View};

/// How many entries, and how many bytes of them, are applied under one lock.
const BATCH_ENTRIES_MAX: usize = 512;
const BATCH_BYTES_MAX: usize = 1 << 20;
/// The size of each entry is counted as its content plus this many bytes.
const ENTRY_BYTES: usize = 64;
const COUNT_BYTES_MAX: usize = 1 << 20;
/// A batch with more entries than this is applied outside the thread that handles heartbeats.
const QUICK_ENTRIES_MAX: usize = 64;
const QUICK_BYTES_MAX: usize = 64 << 10;

/// A snapshot as an openraft type.
pub(super) type Snapshot = openraft::Snapshot<convert::Term, convert::Members, SnapshotHandle>;

/// Implements the state machine of openraft.
pub struct Applier {
    core: Arc<Core>,
}

/// The data that is shared by the code that applies entries, writes checkpoints and creates snapshots.
pub(super) struct Core {
    pub(super) store: Store,
    pub(super) replica: Arc<SharedState>,
    pub(super) config: UpkeepConfig,
    /// Locked while entries are applied and while changes are taken for a checkpoint, so that a checkpoint belongs to
    /// exactly one position.
    progress: Mutex<Progress>,
    /// Allows one checkpoint, snapshot or installation at a time.
    gate: Arc<tokio::sync::Mutex<()>>,
    /// This lock is held while blocks are made and while a snapshot is installed. Without it, blocks of the old state could replace the
    /// blocks of the snapshot.
    pub(super) sealing: Arc<tokio::sync::Mutex<()>>,
    /// Wakes the upkeep loop, because something may be due.
    pub(super) wake: Notify,
    /// Signals that changes were taken for a checkpoint.
    taken: Notify,
    /// Whether [`super::upkeep::Upkeep`] is running. While Raft starts, it already applies entries of the log although the upkeep does not
    /// run yet.
    pub(super) is_upkeep_running: AtomicBool,
    comparer: Comparer,
}

#[derive(Default)]
struct Progress {
    applied: Applied,
    since_checkpoint: Since,
    since_snapshot: Since,
}

/// Completes a snapshot that was begun when openraft asked for the builder.
pub struct SnapshotBuilder {
    core: Arc<Core>,
    begun: Option<Result<crate::engine::store::PendingSnapshot, Error>>,
    gate: Option<tokio::sync::OwnedMutexGuard<()>>,
}

struct Decoded {
    position: LogPosition,
    /// The uncompressed size of the entry. It is used to estimate the work of applying the entry.
    bytes: usize,
    /// How many bytes the entry counts towards the next checkpoint and snapshot. This is its stored size, but at least half of its
    /// uncompressed size.
    counted: usize,
    content: Content,
    responder: Option<ApplyResponder<TypeConfig>>,
}

enum Content {
    Blank,
    Membership(MembershipRecord),
    Proposal(Box<Proposal>),
}

impl Content {
    /// Whether the entry is quick to apply, provided that it is small. A tick or a sample is not, because it may send or fire thousands of
    /// alerts.
    fn is_light(&self) -> bool {
        match self {
            Content::Blank | Content::Membership(_) => true,
            Content::Proposal(proposal) => {
                matches!(proposal.command, Command::PutFiles(_) | Command::RenewSession { .. })
            }
        }
    }
}

impl Applier {
    /// Creates the state machine from the last checkpoint.
    ///
    /// # Errors
    /// [`Error`]. The peer can't start then.
    pub async fn open(store: Store, config: UpkeepConfig) -> Result<Applier, Error> {
        let (state, applied) = store
            .load(|rows, blocks, applied| Ok((read_state(rows, blocks, applied)?, applied.clone())))
            .await?;
        let replica = SharedState::new(state, applied.position.map_or(0, |position| position.index));
        let comparer = Comparer::start(undigested(&replica), store.is_in_place())?;
        let progress = Progress { applied, ..Progress::default() };
        Ok(Applier {
            core: Arc::new(Core {
                store,
                replica,
                config,
                progress: Mutex::new(progress),
                gate: Arc::default(),
                sealing: Arc::default(),
                wake: Notify::new(),
                taken: Notify::new(),
                is_upkeep_running: AtomicBool::new(false),
                comparer,
            }),
        })
    }

    /// Counts the entries after the last snapshot, so that the next one is due as if this peer had never stopped.
    /// Entries after the checkpoint are counted when they are applied again. Compressed ones count here with their stored size,
    /// so that none has to be decoded.
    ///
    /// # Errors
    /// [`Error::Io`]. It is fatal.
    pub async fn count_log(&self, wal: Arc<dyn Log>) -> Result<(), Error> {
        let from = self.core.store.current_snapshot().map_or(0, |snapshot| snapshot.manifest().id());
        let to = self.core.progress().applied.next_index();
        let counted = self.core.store.blocking(move || {
            let mut next = from.max(wal.state().first_index());
            let mut since = Since::default();
            while next < to {
                let records = wal.read(next, to, COUNT_BYTES_MAX)?;
                let Some((last, _)) = records.last() else { break };
                next = last.index + 1;
                records.iter().for_each(|(_, record)| since.add(record.proposed_bytes() + ENTRY_BYTES));
            }
            Ok(since)
        });
        let counted = counted.await.unwrap_or_else(|error| Err(io::Error::other(error)));
        let since = counted.map_err(|error| Error::io("counting the log", error))?;
        self.core.progress().since_snapshot = since;
        Ok(())
    }

    /// The state, for the rest of the program.
    pub fn replica(&self) -> &Arc<SharedState> {
        &self.core.replica
    }

    /// The store of the state.
    pub fn store(&self) -> &Store {
        &self.core.store
    }

    /// The comparison of this state with the leader's.
    pub fn comparison(&self) -> &Arc<Comparison> {
        self.core.comparer.comparison()
    }

    pub(super) fn core(&self) -> &Arc<Core> {
        &self.core
    }

    /// Installs a snapshot before Raft has started, if [`crate::engine::store::Opened::NeedsSnapshot`] asked for one.
    ///
    /// # Errors
    /// [`Error`]. It is fatal.
    pub async fn install(&mut self, handle: SnapshotHandle) -> Result<(), Error> {
        self.core.install(handle).await
    }
}

/// Converts a snapshot to the type that openraft passes to [`RaftStateMachine::install_snapshot`].
///
/// # Errors
/// [`rscaler_codec::Error`] if its membership is not valid.
pub fn snapshot_of(handle: SnapshotHandle) -> Result<Snapshot, rscaler_codec::Error> {
    Ok(Snapshot { meta: convert::snapshot_meta_from(&handle.manifest().applied)?, snapshot: handle })
}

/// Creates the state from stored rows and blocks.
pub(crate) fn read_state(
    rows: RowSource<'_>,
    blocks: BlockInfos<'_>,
    applied: &Applied,
) -> Result<State, Error> {
    // If reading the rows or blocks fails, return that error, not the one that the incomplete state causes.
    let mut failed = None;
    let mut failed_block = None;
    let rows = std::iter::from_fn(|| rows.next()?.map_err(|error| failed = Some(error)).ok());
    let metas = std::iter::from_fn(|| {
        let meta = blocks.next()?.and_then(|info| info.meta());
        meta.map_err(|error| failed_block = Some(error)).ok()
    });
    let state = State::load(rows, metas, applied.position.map_or(0, |position| position.index));
    if let Some(error) = failed.or(failed_block) {
        return Err(error);
    }
    state.map_err(|error| match error {
        LoadError::Row(error) => error.into(),
        LoadError::Series(error @ rscaler_series::Error::Version { .. }) => Error::Refused(error.to_string()),
        LoadError::Series(error) => Error::corrupt("the stored samples", error.to_string()),
    })
}

/// Returns a function that reads the changes since the last digest, for the thread that computes digests. Returns
/// `None` while the previous changes are still being read. That digest is then skipped, and the next one covers both.
fn undigested(replica: &Arc<SharedState>) -> Option<ReadUndigested> {
    let view = replica.with_state_mut(State::view_for_digest)?;
    let replica = Arc::clone(replica);
    Some(Box::new(move || replica.read_view(view).map(View::into_undigested)))
}

fn decode(entry: convert::Entry, responder: Option<ApplyResponder<TypeConfig>>) -> Result<Decoded, Error> {
    let position = to_position(entry.log_id);
    let (stored, content) = match entry.payload {
        EntryPayload::Blank => (0, Content::Blank),
        EntryPayload::Membership(membership) => (0, Content::Membership((&membership).into())),
        EntryPayload::Normal(payload) => match payload.decode() {
            Ok(proposal) => (payload.0.len(), Content::Proposal(Box::new(proposal))),
            Err(error) => {
                return Err(Error::Refused(format!("entry {} cannot be applied: {error}", position.index)));
            }
        },
    };
    let unpacked = match &content {
        Content::Proposal(proposal) if let Command::Packed(packed) = &proposal.command => {
            packed.unpacked_bytes()
        }
        _ => stored,
    };
    let bytes = unpacked + ENTRY_BYTES;
    let counted = stored.max(unpacked / 2) + ENTRY_BYTES;
    Ok(Decoded { position, bytes, counted, content, responder })
}

/// Entries that are applied together, and the callers that wait for them.
#[derive(Default)]
struct Run {
    proposals: Vec<(u64, Proposal)>,
    /// The waiting callers, in the order of the log. The flag says whether the entry is a proposal.
    waiting: Vec<(Option<ApplyResponder<TypeConfig>>, bool)>,
}

type Replies = Vec<(ApplyResponder<TypeConfig>, Answer)>;

impl Core {
    /// Locks the progress. This may wait, because the lock is held while entries are applied.
    fn progress(&self) -> parking_lot::MutexGuard<'_, Progress> {
        rscaler_handle::aside::lock(|time| self.progress.try_lock_for(time), || self.progress.lock())
    }

    /// Applies entries in order and answers each of them, since callers wait for entries of every kind.
    fn apply(&self, batch: Vec<Decoded>) {
        let bytes: usize = batch.iter().map(|entry| entry.bytes).sum();
        let is_quick = batch.len() <= QUICK_ENTRIES_MAX
            && bytes <= QUICK_BYTES_MAX
            && batch.iter().all(|entry| entry.content.is_light())
            && !batch.iter().any(|entry| self.config.is_digest_due(entry.position.index))
            && !self.progress.is_locked()
            && !self.replica.is_in_use();
        if is_quick { self.apply_now(batch) } else { aside(|| self.apply_now(batch)) }
    }

    fn apply_now(&self, batch: Vec<Decoded>) {
        let mut replies = Replies::new();
        {
            let mut progress = self.progress();
            let mut run = Run::default();
            for Decoded { position, counted, content, responder, .. } in batch {
                let mut is_proposal = false;
                match content {
                    Content::Blank => {}
                    Content::Membership(membership) => {
                        progress.applied.membership =
                            StoredMembership { position: Some(position), membership };
                    }
                    Content::Proposal(proposal) => {
                        if let Command::VerifyDigest { index, digest } = &proposal.command {
                            self.comparer.verify(Digest { index: *index, digest: *digest });
                        }
                        is_proposal = true;
                        run.proposals.push((position.index, *proposal));
                    }
                }
                run.waiting.push((responder, is_proposal));
                progress.applied.position = Some(position);
                progress.since_checkpoint.add(counted);
                progress.since_snapshot.add(counted);
                if self.config.is_digest_due(position.index) {
                    self.apply_run(&mut run, position.index, &mut replies);
                    self.comparer.digest(position.index, undigested(&self.replica));
                }
            }
            let last = progress.applied.position.map_or(0, |position| position.index);
            self.apply_run(&mut run, last, &mut replies);
            progress.since_checkpoint.series = self.replica.series();
            progress.since_checkpoint.deletions = self.replica.deletions();
            progress.since_snapshot.deletions =
                progress.since_snapshot.deletions.max(self.replica.deletions());
            self.replica.set_storage_behind(self.config.is_storage_behind(&progress.since_checkpoint));
            if self.config.is_checkpoint_due_by_size(&progress.since_checkpoint) {
                self.wake.notify_one();
            }
        }
        for (responder, answer) in replies {
            responder.send(answer);
        }
    }

    fn apply_run(&self, run: &mut Run, last: u64, replies: &mut Replies) {
        let mut outcomes = self.replica.apply(&run.proposals).into_iter();
        if run.proposals.last().is_none_or(|(index, _)| *index != last) {
            self.replica.advance(last);
        }
        run.proposals.clear();
        for (responder, is_proposal) in run.waiting.drain(..) {
            let outcome: Option<Outcome> = if is_proposal { outcomes.next() } else { None };
            if let Some(responder) = responder {
                replies.push((responder, Answer(outcome)));
            }
        }
    }

    /// Takes the changes since the last checkpoint, with their position. The storage thread reads them later. This
    /// function must be fast, because it runs on Raft's own thread and delays all proposals.
    fn take_changes(&self) -> Changes {
        let mut progress = self.progress();
        let log_bytes = std::mem::take(&mut progress.since_checkpoint).bytes;
        self.replica.set_storage_behind(false);
        self.taken.notify_one();
        let view = self.replica.with_state_mut(State::view_for_checkpoint);
        let replica = Arc::clone(&self.replica);
        let drain = Box::new(move || match replica.read_view(view) {
            Some(view) => {
                let mut drain = view.into_drain();
                // These blocks are chosen here on the storage thread, so that no block can be stored between the choice and
                // the deletion.
                drain
                    .deletions
                    .extend(replica.with_state_mut(|state| state.series_mut().take_not_made_again()));
                Ok(drain)
            }
            None => {
                Err(Error::Refused("the state was replaced before its checkpoint was written".to_string()))
            }
        });
        Changes { drain, applied: progress.applied.clone(), log_bytes }
    }

    /// Waits while too many applied changes are not in a checkpoint yet. These changes are kept in memory, and a checkpoint writes them
    /// all at once. If the storage is slower than the log, new entries wait in the log, where they are already safe on disk.
    async fn wait_for_storage(&self) -> io::Result<()> {
        while self.config.must_wait_for_storage(&self.progress().since_checkpoint) {
            if !self.is_upkeep_running.load(Ordering::Acquire) {
                self.checkpoint().await?;
                continue;
            }
            self.wake.notify_one();
            tokio::select! {
                () = self.taken.notified() => {}
                failure = self.store.fatal().failed() => {
                    return Err(io::Error::other(failure.reason.to_string()));
                }
            }
        }
        Ok(())
    }

    /// Returns how much was applied since the last checkpoint, and how much since the last snapshot.
    pub(super) fn since(&self) -> (Since, Since) {
        let progress = self.progress();
        (progress.since_checkpoint, progress.since_snapshot)
    }

    /// Writes a checkpoint, if anything was applied since the last one.
    pub(super) async fn checkpoint(&self) -> Result<(), Error> {
        let _gate = self.gate.lock().await;
        if self.progress().since_checkpoint.entries == 0 {
            return Ok(());
        }
        self.store.checkpoint(|| self.take_changes()).await?;
        self.note_checkpoint();
        Ok(())
    }

    /// Tells the series store that blocks sealed up to the checkpoint may now be merged.
    fn note_checkpoint(&self) {
        let next_index = *self.store.checkpointed().borrow();
        if let Some(index) = next_index.checked_sub(1) {
            self.replica.with_state_mut(|state| state.series_mut().checkpointed(index));
        }
    }

    #[instrument(name = "install_snapshot", skip_all, fields(id = handle.manifest().id()))]
    async fn install(&self, handle: SnapshotHandle) -> Result<(), Error> {
        let _gate = self.gate.lock().await;
        let _sealing = self.sealing.lock().await;
        let applied = handle.manifest().applied.clone();
        let state = self.store.install(handle, read_state).await?;
        let mut progress = self.progress();
        self.replica.install(state, applied.position.map_or(0, |position| position.index));
        self.comparer.begin(undigested(&self.replica));
        *progress = Progress { applied, ..Progress::default() };
        debug!("installed a snapshot");
        Ok(())
    }

    fn fail(&self, error: Error) -> io::Error {
        self.store.fatal().report_error(&error);
        error.into()
    }
}

impl RaftStateMachine<TypeConfig> for Applier {
    type SnapshotData = SnapshotHandle;
    type SnapshotBuilder = SnapshotBuilder;

    // openraft calls this only at the start, when the applied entries are those of the checkpoint, and again after it
    // has applied the rest of the log.
    async fn applied_state(&mut self) -> Result<(Option<LogId>, RaftMembership), io::Error> {
        let applied = self.core.progress().applied.clone();
        let membership = convert::stored_membership_from(&applied.membership).map_err(Error::from)?;
        Ok((applied.position.map(to_log_id), membership))
    }

    async fn apply<Strm>(&mut self, mut entries: Strm) -> Result<(), io::Error>
    where
        Strm: Stream<Item = Result<EntryResponder<TypeConfig>, io::Error>> + Unpin + OptionalSend,
    {
        let mut batch = Vec::new();
        let mut bytes = 0;
        while let Some(entry) = entries.next().await {
            let (entry, responder) = entry?;
            // Decode outside the lock, since this is most of the work.
            let decoded = decode(entry, responder).map_err(|error| self.core.fail(error))?;
            bytes += decoded.bytes;
            batch.push(decoded);
            if batch.len() >= BATCH_ENTRIES_MAX || bytes >= BATCH_BYTES_MAX {
                bytes = 0;
                self.core.wait_for_storage().await?;
                self.core.apply(std::mem::take(&mut batch));
            }
        }
        if !batch.is_empty() {
            self.core.wait_for_storage().await?;
            self.core.apply(batch);
        }
        Ok(())
    }

    async fn try_create_snapshot_builder(&mut self, force: bool) -> Option<SnapshotBuilder> {
        let gate = match Arc::clone(&self.core.gate).try_lock_owned() {
            Ok(gate) => gate,
            // A checkpoint is being written. No entries are applied until this call returns, so it waits for the checkpoint only if
            // openraft forces a snapshot.
            Err(_) if force => Arc::clone(&self.core.gate).lock_owned().await,
            Err(_) => return None,
        };
        Some(self.core.begin_snapshot(gate).await)
    }

    async fn get_snapshot_builder(&mut self) -> SnapshotBuilder {
        let gate = Arc::clone(&self.core.gate).lock_owned().await;
        self.core.begin_snapshot(gate).await
    }

    async fn install_snapshot(
        &mut self,
        meta: &SnapshotMeta,
        snapshot: SnapshotHandle,
    ) -> Result<(), io::Error> {
        if Applied::from(meta) != snapshot.manifest().applied {
            let error = Error::corrupt("a snapshot", "its manifest has another position than Raft expects");
            return Err(self.core.fail(error));
        }
        Ok(self.core.install(snapshot).await?)
    }

    async fn get_current_snapshot(&mut self) -> Result<Option<Snapshot>, io::Error> {
        match self.core.store.current_snapshot() {
            Some(handle) => Ok(Some(snapshot_of(handle).map_err(Error::from)?)),
            None => Ok(None),
        }
    }
}

impl Core {
    /// Takes the current state for a snapshot. Entries that are applied later do not change it.
    async fn begin_snapshot(self: &Arc<Self>, gate: tokio::sync::OwnedMutexGuard<()>) -> SnapshotBuilder {
        let begun = self
            .store
            .begin_snapshot(|| {
                let changes = self.take_changes();
                self.progress().since_snapshot = Since::default();
                changes
            })
            .await;
        SnapshotBuilder { core: Arc::clone(self), begun: Some(begun), gate: Some(gate) }
    }
}

impl RaftSnapshotBuilder<TypeConfig> for SnapshotBuilder {
    type SnapshotData = SnapshotHandle;

    #[instrument(skip_all)]
    async fn build_snapshot(&mut self) -> Result<Snapshot, io::Error> {
        let begun = self.begun.take().unwrap_or(Err(Error::Closed));
        let handle = match begun {
            Ok(pending) => pending.wait().await,
            Err(error) => Err(error),
        };
        self.gate = None;
        let handle = handle.map_err(|error| self.core.fail(error))?;
        debug!(id = handle.manifest().id(), "built a snapshot");
        self.core.note_checkpoint();
        Ok(snapshot_of(handle).map_err(Error::from)?)
    }
}
