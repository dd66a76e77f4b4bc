//! Makes one attempt, from its start to the report of its result.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU32, Ordering};
use std::time::Duration;

use rscaler_command::{Ending, EndingResult, Progress};
use rscaler_model::{ActionKind, OutputChunk, Task, TaskFailure, TaskId};
use rscaler_state::task_facts;
use tokio::sync::Semaphore;
use tokio::time::{Instant, sleep_until};
use tokio_util::sync::CancellationToken;
use tracing::{debug, info, warn};

use super::output::{Allowance, Batch, FIRST_LINGER, LINGER};
use super::report::{ReportOutcome, Reporter, Reports};
use super::{Asker, Executor, OutputSink, Prompts, Work, ending, run_secrets};
use rscaler_lease::Permit;
use rscaler_lease::awake;
use rscaler_metrics::{GaugeGuard, Metrics};

/// How long after its deadline an executor may take to end. This is shorter than the control plane waits (15 s), so that this
/// peer reports the result first.
const OVERTIME: Duration = Duration::from_secs(10);
/// How long an executor may take to end after it was cancelled.
const CANCEL_TIMEOUT: Duration = Duration::from_secs(12);
/// How long an executor may take to end when the peer stops. This is longer than a script has between SIGTERM and SIGKILL, so
/// that its end can be reported.
const STOP_TIMEOUT: Duration = Duration::from_secs(6);

/// Signals to an attempt.
#[derive(Clone, Default)]
pub(super) struct Signals {
    /// The task was cancelled.
    pub(super) cancel: CancellationToken,
    /// The task no longer belongs to this peer: stop at once and report nothing.
    pub(super) revoke: CancellationToken,
    /// The peer will stop soon: hand back the task if it has not started.
    pub(super) drain: CancellationToken,
    /// The peer stops now: end the task if it has started, unless another peer can take it over.
    pub(super) stop: CancellationToken,
}

/// Runs one attempt of a task on this peer.
pub(super) struct AttemptRunner {
    pub(super) task: Arc<Task>,
    pub(super) action: Arc<rscaler_model::Action>,
    pub(super) session: u64,
    pub(super) executor: Arc<dyn Executor<ActionKind>>,
    pub(super) reporter: Reporter,
    pub(super) prompts: Prompts,
    pub(super) permit: Permit,
    pub(super) signals: Signals,
    pub(super) slots: Arc<Semaphore>,
    pub(super) metrics: Arc<Metrics>,
    /// When this peer took the task.
    pub(super) taken: Instant,
    /// Whether the attempt has logged its result.
    pub(super) has_ended: AtomicBool,
}

impl AttemptRunner {
    fn id(&self) -> TaskId {
        self.task.id
    }

    /// Makes the attempt. If the task is revoked or the session is over, it ends early and reports nothing.
    pub(super) async fn run(self) {
        let _level = GaugeGuard::new(&self.metrics.attempts_running);
        tokio::select! {
            biased;
            () = self.signals.revoke.cancelled() => {
                // A task is also revoked when this attempt's own result is applied.
                if !self.has_ended.load(Ordering::Relaxed) {
                    info!(took_ms = self.took_ms(), "stopped: the task no longer belongs to this peer");
                }
                self.metrics.attempts_revoked.inc();
            }
            () = self.permit.ended() => {
                info!(took_ms = self.took_ms(), "stopped: this peer's session is over");
                self.metrics.attempts_revoked.inc();
            }
            () = self.make() => {
                self.metrics.attempts.inc();
            }
        }
    }

    fn took_ms(&self) -> u64 {
        u64::try_from(self.taken.elapsed().as_millis()).unwrap_or(u64::MAX)
    }

    fn log_end(&self, ending: &Ending) {
        use EndingResult::{Cancelled, Follows, HandedBack, Succeeded};
        self.has_ended.store(true, Ordering::Relaxed);
        let Ending { result, exit_code, failure, .. } = ending;
        // Only these reasons are safe to log. Others may quote a command or its output, with a password that is not stored as a secret.
        let is_harmless = matches!(failure, Some(TaskFailure::ExitCode | TaskFailure::Unreachable(_)))
            || matches!(self.action.kind, ActionKind::Webhook(_) | ActionKind::Email(_));
        let reason = if is_harmless { ending.reason.as_deref() } else { None };
        let took_ms = self.took_ms();
        if matches!(result, Succeeded | Cancelled | HandedBack | Follows) {
            info!(?result, exit_code, reason, took_ms, "attempt ended");
        } else {
            warn!(?result, exit_code, reason, took_ms, "attempt ended");
        }
    }

    async fn report(&self, progress: Progress) -> ReportOutcome {
        self.reports().send([progress]).await
    }

    /// Reports the rest of the output and then the ending.
    async fn finish(&self, output: Option<&OutputSink>, mut ending: Ending) {
        if let Some(output) = output {
            output.end();
            ending.reason = ending.reason.map(|reason| output.cleaned(&reason));
        }
        self.log_end(&ending);
        let rest =
            std::iter::from_fn(|| output.and_then(OutputSink::take)).map(|batch| self.output_of(batch));
        let all = rest.chain([Progress::Finished(ending)]);
        let verdict = self.reports().send(all).await;
        if verdict != ReportOutcome::Taken {
            debug!(?verdict, "the ending does not count");
        }
    }

    async fn make(&self) {
        let needs_slot = !self.action.kind.content().is_interactive();
        let ready = async {
            self.executor.before_start(&self.task).await;
            self.slots.acquire_many(needs_slot.into()).await
        };
        let slot = tokio::select! {
            biased;
            () = self.signals.cancel.cancelled() => None,
            () = self.signals.drain.cancelled() => None,
            slot = ready => slot.ok(),
        };
        if self.signals.cancel.is_cancelled() {
            return self.cancel_early().await;
        }
        if slot.is_none() || self.signals.drain.is_cancelled() {
            // Release the slot, so that another attempt can use it while this one reports its end.
            drop(slot);
            return self
                .finish(None, ending(EndingResult::HandedBack, None, "the peer is about to stop"))
                .await;
        }
        let _slot = slot;
        let verdict = self.report(Progress::Started).await;
        if verdict != ReportOutcome::Taken {
            debug!(?verdict, "not begun");
            // There are two possible causes. If the task no longer belongs to this peer, the attempt will be revoked. If the task was
            // cancelled first, the cancellation may not have arrived yet, because the state here may be behind.
            if awake::timeout(CANCEL_TIMEOUT, self.signals.cancel.cancelled()).await.is_ok() {
                self.cancel_early().await;
            }
            return;
        }
        if !self.permit.granted().await {
            return;
        }
        let work = self.work();
        let ending = self.carry_out(&work).await;
        self.finish(Some(&work.output), ending).await;
    }

    /// Ends a task that was cancelled before this attempt began. If a lost attempt has started something on the node, that is ended too.
    async fn cancel_early(&self) {
        if self.task.lost_attempt().is_none() || !self.action.kind.content().is_resumable() {
            return self
                .finish(None, ending(EndingResult::Cancelled, None, self.task.why_cancelled_early()))
                .await;
        }
        let work = self.work();
        work.cancel.cancel();
        let ending = self.carry_out(&work).await;
        self.finish(Some(&work.output), ending).await;
    }

    fn work(&self) -> Work {
        let handle = &self.reporter.handle;
        let output = OutputSink::new();
        for secret in run_secrets::of_other_steps(handle, &self.task) {
            output.hide(&secret);
        }
        Work {
            checkpoint: handle.read(|state| task_facts::checkpoint(state, &self.task)),
            earlier_failure: handle.read(|state| task_facts::earlier_failure(state, &self.task)),
            task: Arc::clone(&self.task),
            action: Arc::clone(&self.action),
            output,
            asker: self.asker(),
            reports: self.reports(),
            cancel: CancellationToken::new(),
            deadline: Instant::now() + self.action.timeout,
            permit: self.permit.clone(),
        }
    }

    fn reports(&self) -> Reports {
        let reporter = self.reporter.clone();
        let session = self.session;
        Reports { reporter, task: self.id(), attempt: self.task.attempt, session }
    }

    fn asker(&self) -> Asker {
        Asker {
            prompts: self.prompts.clone(),
            reports: self.reports(),
            // Each attempt numbers its questions in its own range, so that it never gets the answer to a question of an earlier attempt.
            asked: AtomicU32::new(self.task.attempt.saturating_mul(Asker::QUESTIONS_MAX)),
        }
    }

    /// Runs the executor, forwards its output, and makes sure that it ends.
    async fn carry_out(&self, work: &Work) -> Ending {
        let mut execution = std::pin::pin!(self.executor.execute(&work.action.kind, work));
        let sending = tokio::sync::Mutex::new(());
        let mut pump = std::pin::pin!(self.pump(&work.output, &sending));
        let mut end_by = work.deadline + OVERTIME;
        let mut asked: Option<EndingResult> = None;
        let mut ends_at_stop = !self.action.kind.content().is_resumable();
        let ended = loop {
            tokio::select! {
                biased;
                ending = &mut execution => break self.judge(asked, ending),
                () = self.signals.stop.cancelled(), if ends_at_stop => {
                    ends_at_stop = false;
                    work.cancel.cancel();
                    // If the task was cancelled before, it counts as cancelled.
                    asked.get_or_insert(EndingResult::Unknown);
                    end_by = end_by.min(Instant::now() + STOP_TIMEOUT);
                }
                () = self.signals.cancel.cancelled(), if asked.is_none() => {
                    work.cancel.cancel();
                    asked = Some(EndingResult::Cancelled);
                    end_by = end_by.min(Instant::now() + CANCEL_TIMEOUT);
                }
                () = awake::sleep_until(end_by) => {
                    let result = asked.unwrap_or(EndingResult::TimedOut);
                    break ending(result, None, "it did not stop in time after the signal, and may still be running");
                }
                () = &mut pump => {}
            }
        };
        // A batch that still waits for room among the reports would be lost with the pump.
        tokio::select! {
            biased;
            _ = sending.lock() => {}
            () = &mut pump => {}
        }
        ended
    }

    /// The result of a task that ended. If the task was cancelled because the peer stops, its result is unknown.
    fn judge(&self, asked: Option<EndingResult>, ended: Ending) -> Ending {
        match (asked, ended.result) {
            (Some(EndingResult::Unknown), EndingResult::Cancelled) => {
                let how = ended.reason.unwrap_or_default();
                let reason = format!("the peer that ran it was stopped in the middle: {how}");
                ending(EndingResult::Unknown, ended.exit_code, reason)
            }
            _ => ended,
        }
    }

    /// Forwards output as it arrives. Never returns: if a report is not accepted, it waits until it is dropped.
    async fn pump(&self, output: &OutputSink, sending: &tokio::sync::Mutex<()>) {
        let mut linger = FIRST_LINGER;
        let mut allowance = Allowance::new(Instant::now());
        loop {
            output.ready(std::mem::replace(&mut linger, LINGER)).await;
            let sending_guard = sending.lock().await;
            let Some(batch) = output.take() else { continue };
            let next = allowance.spend(batch.cost(), Instant::now());
            let verdict = self.report(self.output_of(batch)).await;
            drop(sending_guard);
            if verdict != ReportOutcome::Taken {
                return std::future::pending().await;
            }
            sleep_until(next).await;
        }
    }

    fn output_of(&self, batch: Batch) -> Progress {
        self.metrics.output_missed_bytes.inc_by(batch.missed_bytes);
        let attempt = self.task.attempt;
        let chunks = batch
            .chunks
            .into_iter()
            .map(|(stream, bytes)| OutputChunk { attempt, stream, bytes: bytes.into() })
            .collect();
        Progress::Output { chunks, missed_bytes: batch.missed_bytes }
    }
}
