//! Background work besides applying entries: checkpoints, snapshots, and sealing of samples. [`super::due`] decides when
//! they are due.

use std::future::Future;
use std::io;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use tokio::sync::watch;
use tokio::time::Instant;

use super::machine::{Applier, Core};
use crate::engine::store::{Blocks, Error, NewBlock, Space, Store};
use crate::engine::wakeups;
use rscaler_handle::shared_state::SharedState;

/// How often to check what is due by time.
const TICK: Duration = Duration::from_secs(1);
/// How many jobs on samples run before their blocks are stored.
const JOBS_MAX: usize = 32;
/// How many rounds of jobs run before checkpoints and snapshots are considered again.
const ROUNDS_MAX: usize = 16;

/// The loop that does this work. The server runs it, and drops it to end it.
pub struct Upkeep {
    core: Arc<Core>,
}

impl Upkeep {
    /// Creates the upkeep for a state machine. Call this before the machine is passed to Raft.
    pub fn new(machine: &Applier) -> Upkeep {
        Upkeep { core: Arc::clone(machine.core()) }
    }

    /// Runs until cancelled, or until something fails, which is then reported as fatal. `space` tells how much disk
    /// space there is, and `trigger_snapshot` asks Raft to create a snapshot. If this is cancelled, the storage thread
    /// still completes the work that was begun.
    pub async fn run<F, Fut>(self, space: watch::Receiver<Space>, trigger_snapshot: F)
    where
        F: Fn() -> Fut,
        Fut: Future<Output = ()>,
    {
        self.core.is_upkeep_running.store(true, Ordering::Release);
        let store = self.core.store.clone();
        tokio::select! {
            biased;
            () = watch_storage(store) => {}
            () = self.do_what_is_due(space, trigger_snapshot) => {}
        }
    }

    async fn do_what_is_due<F, Fut>(&self, space: watch::Receiver<Space>, trigger_snapshot: F)
    where
        F: Fn() -> Fut,
        Fut: Future<Output = ()>,
    {
        let begun = Instant::now();
        let mut checkpointed = begun;
        let mut snapshot_asked = begun;
        loop {
            tokio::select! {
                biased;
                () = self.core.wake.notified() => {}
                () = wakeups::next(TICK) => {}
            }
            let space = *space.borrow();
            if space != Space::Ok && self.core.store.compact().await.is_err() {
                return;
            }
            let (since_checkpoint, since_snapshot) = self.core.since();
            let now = Instant::now();
            let last_bytes =
                self.core.store.current_snapshot().map_or(0, |last| last.manifest().file_bytes());
            // The checkpoint comes before the snapshot, because Raft drops a request for a snapshot while a checkpoint is
            // being written.
            if self.core.config.is_checkpoint_due(&since_checkpoint, now - checkpointed) {
                checkpointed = now;
                if self.checkpoint().await.is_err() {
                    return;
                }
            }
            if self.core.config.is_snapshot_due(&since_snapshot, now - snapshot_asked, last_bytes, space) {
                // A snapshot includes a checkpoint. Raft may postpone it, and is then asked again.
                trigger_snapshot().await;
                if since_snapshot.bytes < self.core.config.snapshot_bytes {
                    snapshot_asked = now;
                }
            }
            match self.seal().await {
                Ok(true) => self.core.wake.notify_one(),
                Ok(false) => {}
                Err(_) => return,
            }
        }
    }

    /// Writes a checkpoint of the current state. Used before an orderly stop, so that the next start has fewer entries
    /// to apply.
    ///
    /// # Errors
    /// Every error is fatal and reported.
    pub async fn checkpoint(&self) -> Result<(), Error> {
        self.core.checkpoint().await
    }

    /// Encodes sealed samples, and merges and rolls up blocks, outside the path that applies entries. Returns true if
    /// there is more to do.
    ///
    /// # Errors
    /// Every error is fatal and reported.
    pub async fn seal(&self) -> Result<bool, Error> {
        let replica = Arc::clone(&self.core.replica);
        let blocks = self.core.store.blocks().clone();
        let sealing = Arc::clone(&self.core.sealing).lock_owned().await;
        let work = self.core.store.blocking(move || {
            let _sealing = sealing;
            for _ in 0..ROUNDS_MAX {
                if !seal_some(&replica, &blocks)? {
                    return Ok(false);
                }
            }
            Ok(true)
        });
        let result =
            work.await.unwrap_or_else(|error| Err(Error::io("sealing samples", io::Error::other(error))));
        if let Err(error) = &result {
            self.core.store.fatal().report(format!("sealing samples: {}", error.chain()));
        }
        result
    }
}

/// Checks that the storage still makes progress. Runs separately, because the other loop waits for the storage and
/// would not notice.
async fn watch_storage(store: Store) {
    loop {
        wakeups::next(TICK).await;
        store.check_alive();
    }
}

fn seal_some(replica: &SharedState, blocks: &Blocks) -> Result<bool, Error> {
    let jobs = replica.with_state_mut(|state| state.series_mut().take_jobs(JOBS_MAX));
    if jobs.is_empty() {
        return Ok(false);
    }
    let mut done = Vec::new();
    let mut put = Vec::new();
    for job in jobs {
        match job.run(blocks) {
            Ok(made) => {
                done.push((job, made.iter().map(|block| block.meta).collect::<Vec<_>>()));
                put.extend(made.into_iter().map(NewBlock::from));
            }
            Err(error) => {
                if !matches!(error, rscaler_series::Error::Gone(_)) {
                    // Only a merge reads stored blocks, which can be damaged. Its inputs are kept, and the job is
                    // offered again.
                    tracing::error!(series = job.series().0, %error, "could not merge blocks of samples");
                }
                replica.with_state_mut(|state| state.series_mut().abandon(job));
            }
        }
    }
    blocks.put_blocking(put)?;
    replica.with_state_mut(|state| {
        for (job, metas) in &done {
            state.series_mut().confirm(job, metas);
        }
    });
    // If every job failed, return false. Otherwise they would be tried again immediately.
    Ok(!done.is_empty())
}

/// The settings of openraft for the log and snapshots. The caller adds timers and names. [`Upkeep`] decides when to
/// create snapshots.
pub fn raft_config() -> openraft::Config {
    openraft::Config {
        snapshot_policy: openraft::SnapshotPolicy::Never,
        max_in_snapshot_log_to_keep: 20_000,
        purge_batch_size: 1000,
        max_payload_entries: 256,
        install_snapshot_timeout: 60_000,
        enable_pre_vote: Some(true),
        // Otherwise a restarted leader starts an election without a pre-vote, which disturbs its successor.
        enable_leader_restore: Some(false),
        ..openraft::Config::default()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ours_is_a_valid_raft_config() {
        assert!(raft_config().validate().is_ok());
    }
}
