//! This peer's copy of the replicated state. The consensus module applies entries to it; everything else reads it and waits
//! for changes.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::time::Duration;

use parking_lot::RwLock;
use tokio::sync::{broadcast, watch};

use crate::aside::lock;
use rscaler_command::{Outcome, Proposal};
use rscaler_state::{Notice, State, View};
use rscaler_util::erased::Erased;

/// How many batches of notices are kept for a slow subscriber. If it misses more, it has to read the whole state again.
const NOTICES_BEHIND_MAX: usize = 4096;
/// How many rows of a view are read under one lock. That takes well under a millisecond.
const VIEW_ROWS_AT_ONCE: usize = 512;

/// What a batch of entries changed.
#[derive(Clone, Debug)]
pub struct Committed {
    /// The index of the last entry of the batch.
    pub index: u64,
    /// The items that the batch changed, each listed once.
    pub notices: Arc<BTreeSet<Notice>>,
}

/// The replicated state as this peer has applied it.
pub struct SharedState {
    state: Erased<RwLock<State>>,
    applied: watch::Sender<u64>,
    committed: broadcast::Sender<Committed>,
    /// Publishes only the batches that may change which work the peers have.
    work: broadcast::Sender<Committed>,
    storage_behind: AtomicBool,
    series: AtomicUsize,
    deletions: AtomicUsize,
}

impl SharedState {
    /// Shares `state`, to which the log up to `index` has been applied.
    pub fn new(state: State, index: u64) -> Arc<SharedState> {
        Arc::new(SharedState {
            state: Erased::new(RwLock::new(state)),
            applied: watch::Sender::new(index),
            committed: broadcast::Sender::new(NOTICES_BEHIND_MAX),
            work: broadcast::Sender::new(NOTICES_BEHIND_MAX),
            storage_behind: AtomicBool::new(false),
            series: AtomicUsize::new(0),
            deletions: AtomicUsize::new(0),
        })
    }

    /// Applies entries in order under one lock, and publishes their notices together. Only the consensus module calls this.
    pub fn apply(&self, entries: &[(u64, Proposal)]) -> Vec<Outcome> {
        let Some((last, _)) = entries.last() else { return Vec::new() };
        let (outcomes, notices) = {
            let mut state = self.state.write();
            let outcomes = entries.iter().map(|(index, proposal)| state.apply(*index, proposal)).collect();
            self.series.store(state.series().count(), Ordering::Relaxed);
            self.deletions.store(state.series().deletions_waiting(), Ordering::Relaxed);
            (outcomes, state.take_notices())
        };
        self.publish(*last, notices);
        outcomes
    }

    /// Marks entries of Raft itself (memberships, blank entries) as applied.
    pub fn advance(&self, index: u64) {
        self.publish(index, BTreeSet::new());
    }

    /// Replaces the state by that of a snapshot, which contains the log up to `index`.
    pub fn install(&self, state: State, index: u64) {
        *self.state.write() = state;
        self.publish(index, BTreeSet::from([Notice::Everything]));
    }

    fn publish(&self, index: u64, notices: BTreeSet<Notice>) {
        self.applied.send_if_modified(|applied| {
            let newer = index > *applied;
            *applied = index.max(*applied);
            newer
        });
        if !notices.is_empty() {
            let is_of_work = notices.iter().any(Notice::is_of_work);
            let committed = Committed { index, notices: Arc::new(notices) };
            // Sending fails only if there is no subscriber.
            if is_of_work {
                let _ = self.work.send(committed.clone());
            }
            let _ = self.committed.send(committed);
        }
    }

    /// Reads the state. No entry is applied while `read_state` runs, so it should only copy what is needed.
    pub fn read<T>(&self, read_state: impl FnOnce(&State) -> T) -> T {
        read_state(&lock(|time| self.state.try_read_for(time), || self.state.read()))
    }

    /// Gives the storage layer mutable access, so that it can take changed rows and confirm blocks of samples. `work` must not change
    /// anything that applying an entry depends on.
    pub fn with_state_mut<T>(&self, work: impl FnOnce(&mut State) -> T) -> T {
        work(&mut lock(|time| self.state.try_write_for(time), || self.state.write()))
    }

    /// Reads a whole view in parts, and releases the lock between them. `None` if the state was replaced since the view
    /// began.
    pub fn read_view(&self, mut view: View) -> Option<View> {
        while self.with_state_mut(|state| state.read_view(&mut view, VIEW_ROWS_AT_ONCE))? {}
        Some(view)
    }

    /// Whether the storage lags behind with checkpoints. Senders of bulk data, such as output of tasks, should wait then; if
    /// the lag grows further, no entry is applied until the storage has caught up.
    pub fn is_storage_behind(&self) -> bool {
        self.storage_behind.load(Ordering::Relaxed)
    }

    /// Records whether the storage lags behind the state.
    pub fn set_storage_behind(&self, is: bool) {
        self.storage_behind.store(is, Ordering::Relaxed);
    }

    /// The number of series after the last applied entry. Does not lock the state.
    pub fn series(&self) -> usize {
        self.series.load(Ordering::Relaxed)
    }

    /// The number of blocks that waited to be deleted after the last applied entry. Does not lock the state.
    pub fn deletions(&self) -> usize {
        self.deletions.load(Ordering::Relaxed)
    }

    /// The index of the last applied entry.
    pub fn applied(&self) -> u64 {
        *self.applied.borrow()
    }

    /// Waits until the entry at `index` is applied. Returns false if that takes longer than `timeout`.
    pub async fn wait_applied(&self, index: u64, timeout: Duration) -> bool {
        let mut applied = self.applied.subscribe();
        tokio::time::timeout(timeout, applied.wait_for(|now| *now >= index)).await.is_ok_and(|r| r.is_ok())
    }

    /// Notices of all changes from now on. A subscriber that is too slow gets `Lagged` and must read the whole state again.
    pub fn subscribe(&self) -> broadcast::Receiver<Committed> {
        self.committed.subscribe()
    }

    /// Subscribes like [`SharedState::subscribe`], but only to batches that may change which work peers have ([`Notice::is_of_work`]).
    /// There are thousands of other batches, and each would wake the subscriber.
    pub fn subscribe_to_work(&self) -> broadcast::Receiver<Committed> {
        self.work.subscribe()
    }

    /// Whether the state is locked now, so that applying an entry would have to wait.
    pub fn is_in_use(&self) -> bool {
        self.state.is_locked()
    }
}
