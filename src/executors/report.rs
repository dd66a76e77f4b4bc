//! Sends the reports of all attempts on this peer to the log, several in one entry.

use std::time::Duration;

use rscaler_command::{Command, Ending, Progress, Reply, TaskReport};
use rscaler_handle::{EngineError, Handle, SubmitError};
use rscaler_model::{Actor, RequestId, TaskCheckpoint, TaskFailure, TaskFile, TaskId};
use std::sync::Arc;
use tokio::sync::{mpsc, oneshot};
use tokio::time::{Instant, sleep};
use tracing::{debug, error};

use super::output::PIECE_COST;
use rscaler_lease::Lease;
use rscaler_metrics::Metrics;

/// How many reports can wait. Each attempt sends one at a time, so this limit is rarely reached.
const WAITING_MAX: usize = 256;
/// How many reports one entry can contain.
const REPORTS_MAX: usize = 128;
/// How many bytes of output one entry can contain, including [`PIECE_COST`] for each piece.
const BYTES_MAX: usize = 512 << 10;
/// The timeout of one attempt to submit an entry. One second is added for each MiB. The next attempt uses the same request id.
const TIMEOUT: Duration = Duration::from_secs(2);
const RETRY_PAUSE: Duration = Duration::from_millis(50);
/// Output waits at most this long for this peer's storage to catch up. The wait keeps the log free for other entries. If the storage makes
/// no progress for this long, the peer stops.
const STORAGE_TIMEOUT: Duration = Duration::from_secs(60);

/// What happened to a report.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum ReportOutcome {
    Taken,
    /// The attempt is no longer the current one of its task, or the report is too large.
    Refused,
    /// This peer's session is over. It is unknown whether the report was accepted.
    Lapsed,
}

/// Sends the reports of one attempt.
#[derive(Clone)]
pub struct Reports {
    pub(super) reporter: Reporter,
    pub(super) task: TaskId,
    pub(super) attempt: u32,
    pub(super) session: u64,
}

impl Reports {
    /// Submits reports in order, and returns what happened to the last one.
    pub(super) async fn send(&self, all: impl IntoIterator<Item = Progress>) -> ReportOutcome {
        self.reporter.report(self.task, self.attempt, self.session, all).await
    }

    /// Stores how far the task has come, for its next attempt. Returns false if the task no longer belongs to this attempt, or
    /// if the checkpoint is too large.
    pub async fn reached(&self, checkpoint: TaskCheckpoint) -> bool {
        self.send([Progress::Checkpoint(checkpoint)]).await == ReportOutcome::Taken
    }

    /// Keeps a file with the task. Returns false if it is too large, or the task has too many.
    pub async fn leave(&self, file: TaskFile) -> bool {
        self.send([Progress::Leaves(file)]).await == ReportOutcome::Taken
    }
}

struct Item {
    report: TaskReport,
    bytes: usize,
    answer: oneshot::Sender<ReportOutcome>,
}

/// Hands reports to the [`ReportLoop`].
#[derive(Clone)]
pub(super) struct Reporter {
    items: mpsc::Sender<Item>,
    pub(super) handle: Handle,
}

/// Submits reports to the log. Ends when all [`Reporter`]s are dropped and no report waits.
pub(super) struct ReportLoop {
    items: mpsc::Receiver<Item>,
    handle: Handle,
    lease: Lease,
    metrics: Arc<Metrics>,
}

pub(super) fn reporter(handle: Handle, lease: Lease, metrics: Arc<Metrics>) -> (Reporter, ReportLoop) {
    let (send, items) = mpsc::channel(WAITING_MAX);
    (Reporter { items: send, handle: handle.clone() }, ReportLoop { items, handle, lease, metrics })
}

impl Reporter {
    /// Submits reports of one attempt in order, and returns what happened to the last one.
    pub(super) async fn report(
        &self,
        task: TaskId,
        attempt: u32,
        session: u64,
        all: impl IntoIterator<Item = Progress>,
    ) -> ReportOutcome {
        let mut last = None;
        for progress in all {
            let bytes = match &progress {
                Progress::Output { chunks, .. } => {
                    chunks.iter().map(|chunk| chunk.bytes.len() + PIECE_COST).sum()
                }
                Progress::Leaves(file) => file.content.len(),
                Progress::Checkpoint(TaskCheckpoint::Missed(nodes))
                | Progress::Finished(Ending {
                    failure: Some(TaskFailure::Unreachable(nodes) | TaskFailure::FailedOn(nodes)),
                    ..
                }) => rscaler_codec::size_plain(nodes),
                _ => 0,
            };
            let (answer, verdict) = oneshot::channel();
            let report = TaskReport { task, attempt, session, progress };
            if self.items.send(Item { report, bytes, answer }).await.is_err() {
                return ReportOutcome::Lapsed;
            }
            last = Some(verdict);
        }
        match last {
            Some(verdict) => verdict.await.unwrap_or(ReportOutcome::Lapsed),
            None => ReportOutcome::Taken,
        }
    }
}

impl ReportLoop {
    /// Submits one entry at a time, so that reports arrive in order. The first report is sent at once; those that come while an
    /// entry is submitted go into the next one.
    pub(super) async fn run(mut self) {
        let mut carried = None;
        loop {
            let first = match carried.take() {
                Some(item) => item,
                None => match self.items.recv().await {
                    Some(item) => item,
                    None => return,
                },
            };
            let mut bytes = first.bytes;
            let mut batch = vec![first];
            while batch.len() < REPORTS_MAX {
                let Ok(item) = self.items.try_recv() else { break };
                if bytes + item.bytes > BYTES_MAX {
                    carried = Some(item);
                    break;
                }
                bytes += item.bytes;
                batch.push(item);
            }
            if bytes > 0 {
                self.wait_for_storage().await;
            }
            self.submit(batch).await;
        }
    }

    async fn wait_for_storage(&self) {
        let until = Instant::now() + STORAGE_TIMEOUT;
        while self.handle.is_storage_behind() && Instant::now() < until {
            sleep(RETRY_PAUSE).await;
        }
    }

    async fn submit(&self, batch: Vec<Item>) {
        // All attempts to submit this batch use one id. If it was already applied, the first answer is repeated, and no output
        // is added twice.
        let request = RequestId::passing(rand::random());
        let actor = Actor::Peer(self.handle.local());
        // The timeout grows with the size, because a large file takes long on a slow network.
        let bytes: usize = batch.iter().map(|item| item.bytes).sum();
        let timeout = TIMEOUT + Duration::from_secs((bytes >> 20) as u64);
        let tasks: Vec<u64> = batch.iter().map(|item| item.report.task.0).collect();
        loop {
            let session = self.lease.tenure();
            if batch.iter().all(|item| Some(item.report.session) != session) {
                return answer(batch, |_| ReportOutcome::Lapsed);
            }
            let reports = batch.iter().map(|item| item.report.clone()).collect();
            let command = Command::TaskReports(reports);
            let submitted = self.handle.submit_within(timeout, Some(request), actor.clone(), command).await;
            match submitted {
                Ok(Reply::Reports(taken)) => {
                    return answer(batch, |index| match taken.get(index) {
                        Some(true) => ReportOutcome::Taken,
                        _ => ReportOutcome::Refused,
                    });
                }
                Ok(other) => {
                    error!(?tasks, ?other, "an unexpected answer to task reports");
                    return answer(batch, |_| ReportOutcome::Refused);
                }
                Err(SubmitError::Rejected(rejection)) => {
                    error!(?tasks, %rejection, "task reports were refused as a whole");
                    return answer(batch, |_| ReportOutcome::Refused);
                }
                Err(SubmitError::Engine(EngineError::Refused(why))) => {
                    error!(?tasks, why, "task reports can't be committed");
                    return answer(batch, |_| ReportOutcome::Refused);
                }
                Err(SubmitError::Engine(error)) => {
                    debug!(?tasks, %error, "task reports could not be committed yet");
                    self.metrics.reports_retried.inc();
                    sleep(RETRY_PAUSE).await;
                }
            }
        }
    }
}

fn answer(batch: Vec<Item>, verdict: impl Fn(usize) -> ReportOutcome) {
    for (index, item) in batch.into_iter().enumerate() {
        // An error is ignored. It means that the attempt was revoked and no longer waits for the answer.
        let _ = item.answer.send(verdict(index));
    }
}
