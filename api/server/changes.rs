//! Keeps the last changes, so that a client that reconnects to `GET /api/v1/watch` misses none.

use std::collections::VecDeque;
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use rscaler_handle::Handle;
use rscaler_handle::shared_state::Committed;
use rscaler_state::Notice;
use tokio::sync::broadcast::error::RecvError;
use tokio::sync::watch;
use tokio::time::{Instant, sleep};
use tokio_util::sync::CancellationToken;

use rscaler_types::{Change, Changes};

/// The ring keeps at most this many batches, which cover a few minutes on a busy control plane.
const BATCHES_MAX: usize = 8192;
/// All batches together hold at most this many changes, which take a few megabytes.
const CHANGES_MAX: usize = 32_768;
/// Changes that arrive within this time are collected together. Otherwise each write would wake two more threads on every peer. This
/// delays notifications to watchers, and the end of streams whose token has ended, by at most this time.
const PAUSE: Duration = Duration::from_millis(20);

/// The last changes, in log order. The index of a batch is that of its last log entry. Other peers may form different
/// batches, so a client that comes from another peer may see a change twice, but misses none.
pub(crate) struct Ring {
    kept: Mutex<Buffer>,
    /// The index of the newest batch.
    newest: watch::Sender<u64>,
    /// The index of the newest batch that may have changed a token or a user.
    credentials: watch::Sender<u64>,
}

struct Buffer {
    batches: VecDeque<Arc<Changes>>,
    changes: usize,
    /// Changes up to this index are no longer kept.
    floor: u64,
}

/// The changes after an index.
pub(crate) enum ChangesSince {
    /// The batches, in order. May be empty.
    Batches(Vec<Arc<Changes>>),
    /// Some changes are no longer kept. The client must assume that anything up to this index may have changed.
    Missed(u64),
}

impl Ring {
    pub(crate) fn new(floor: u64) -> Ring {
        let kept = Buffer { batches: VecDeque::new(), changes: 0, floor };
        Ring {
            kept: Mutex::new(kept),
            newest: watch::Sender::new(floor),
            credentials: watch::Sender::new(floor),
        }
    }

    /// The receiver is notified when there are new changes.
    pub(crate) fn subscribe(&self) -> watch::Receiver<u64> {
        self.newest.subscribe()
    }

    /// The receiver is notified when a token or a user may have changed.
    pub(crate) fn subscribe_to_credentials(&self) -> watch::Receiver<u64> {
        self.credentials.subscribe()
    }

    /// The index of the newest batch.
    pub(crate) fn newest(&self) -> u64 {
        *self.newest.borrow()
    }

    /// Returns at most `max` batches after `index`.
    pub(crate) fn after(&self, index: u64, max: usize) -> ChangesSince {
        let kept = self.kept.lock();
        if index < kept.floor {
            return ChangesSince::Missed(kept.batches.back().map_or(kept.floor, |batch| batch.index));
        }
        let start = kept.batches.partition_point(|batch| batch.index <= index);
        ChangesSince::Batches(kept.batches.range(start..).take(max).cloned().collect())
    }

    fn push(&self, committed: &Committed) {
        if committed.notices.contains(&Notice::Everything) {
            return self.forget(committed.index);
        }
        let mut changes: Vec<_> = committed.notices.iter().filter_map(change).collect();
        changes.shrink_to_fit();
        let batch = Changes { index: committed.index, changes };
        let mut kept = self.kept.lock();
        kept.changes += batch.changes.len();
        kept.batches.push_back(Arc::new(batch));
        while kept.batches.len() > BATCHES_MAX || kept.changes > CHANGES_MAX {
            let Some(oldest) = kept.batches.pop_front() else { break };
            kept.changes -= oldest.changes.len();
            kept.floor = oldest.index;
        }
        drop(kept);
        self.newest.send_replace(committed.index);
        if committed.notices.iter().any(is_about_credential) {
            self.credentials.send_replace(committed.index);
        }
    }

    /// Drops all changes, because anything up to `index` may have changed.
    fn forget(&self, index: u64) {
        let mut kept = self.kept.lock();
        kept.batches.clear();
        kept.changes = 0;
        kept.floor = kept.floor.max(index);
        drop(kept);
        self.newest.send_replace(index);
        self.credentials.send_replace(index);
    }

    /// Collects changes until `closing` is cancelled.
    pub(crate) async fn run(&self, handle: &Handle, closing: &CancellationToken) {
        let mut committed = handle.subscribe();
        // Changes between the creation of the ring and now are not known.
        self.forget(handle.applied());
        let mut busy_until = Instant::now();
        loop {
            if committed.is_empty() {
                if Instant::now() < busy_until {
                    sleep(PAUSE).await;
                }
                busy_until = Instant::now() + PAUSE;
            }
            let next = tokio::select! {
                biased;
                () = closing.cancelled() => return,
                next = committed.recv() => next,
            };
            match next {
                Ok(batch) => self.push(&batch),
                Err(RecvError::Lagged(batches)) => {
                    tracing::warn!(
                        batches,
                        "changes came faster than they could be collected; watching clients must read everything again"
                    );
                    self.forget(handle.applied());
                }
                Err(RecvError::Closed) => return,
            }
        }
    }
}

fn is_about_credential(notice: &Notice) -> bool {
    matches!(notice, Notice::Object(kind, _) if kind.is_of_access())
}

fn change(notice: &Notice) -> Option<Change> {
    Some(match notice {
        Notice::Object(kind, name) => named(kind.as_str(), name),
        Notice::Run(id) => numbered("run", id.0),
        Notice::Task(id) => numbered("task", id.0),
        Notice::Output(id) => numbered("output", id.0),
        Notice::Assignment(node) => named("assignment", node),
        Notice::HostKeys(node) => named("host-keys", node),
        Notice::Session(peer) => numbered("session", peer.0),
        Notice::Peer(peer) => numbered("peer", peer.0),
        Notice::Samples(node) => named("samples", node),
        Notice::Check(node, counter) => Change { counter: Some(counter.clone()), ..named("check", node) },
        Notice::Trigger(name) => named("trigger-state", name),
        Notice::Machine(node) => named("machine", node),
        Notice::Scaling(cluster) => named("scaling", cluster),
        Notice::Schedule(name) => named("schedule-state", name),
        Notice::Event(id) => numbered("event", id.0),
        Notice::Everything => return None,
    })
}

fn named(kind: &str, name: &rscaler_model::Name) -> Change {
    Change { kind: kind.to_string(), name: Some(name.clone()), id: None, counter: None }
}

fn numbered(kind: &str, id: u64) -> Change {
    Change { kind: kind.to_string(), name: None, id: Some(id), counter: None }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use std::collections::BTreeSet;

    use rscaler_model::RunId;

    use super::*;

    fn batch(index: u64) -> Committed {
        Committed { index, notices: Arc::new(BTreeSet::from([Notice::Run(RunId(index))])) }
    }

    fn found(ring: &Ring, after: u64) -> Result<Vec<u64>, u64> {
        match ring.after(after, 10) {
            ChangesSince::Batches(batches) => Ok(batches.iter().map(|batch| batch.index).collect()),
            ChangesSince::Missed(index) => Err(index),
        }
    }

    #[test]
    fn a_watcher_goes_on_where_it_stood() {
        let ring = Ring::new(5);
        for index in [6, 8, 9] {
            ring.push(&batch(index));
        }
        assert_eq!(found(&ring, 5), Ok(vec![6, 8, 9]));
        assert_eq!(found(&ring, 7), Ok(vec![8, 9]));
        assert_eq!(found(&ring, 9), Ok(vec![]));
        assert_eq!(found(&ring, 20), Ok(vec![]));
        assert_eq!(found(&ring, 4), Err(9));
    }

    #[test]
    fn what_is_too_old_is_missed() {
        let ring = Ring::new(0);
        for index in 1..=(BATCHES_MAX as u64 + 3) {
            ring.push(&batch(index));
        }
        assert_eq!(found(&ring, 2), Err(BATCHES_MAX as u64 + 3));
        assert_eq!(found(&ring, 3).unwrap()[0], 4);
    }

    #[test]
    fn a_snapshot_is_a_reset() {
        let ring = Ring::new(0);
        ring.push(&batch(1));
        ring.push(&Committed { index: 9, notices: Arc::new(BTreeSet::from([Notice::Everything])) });
        assert_eq!(found(&ring, 1), Err(9));
        assert_eq!(found(&ring, 9), Ok(vec![]));
    }
}
