//! Waits until a condition has held on a host for some time. If the peer dies, another peer starts the wait from the beginning.

use std::mem::discriminant;
use std::time::Duration;

use anyhow::anyhow;
use async_trait::async_trait;
use rscaler_command::{Ending, EndingResult};
use rscaler_handle::Handle;
use rscaler_model::{Name, TaskFailure, Timestamp, VerifyAction, measures};
use rscaler_querier::verification::{NO_READING, Status, Verification};
use rscaler_state::releases;
use rscaler_types::Span;
use tokio::sync::Semaphore;
use tokio::time::{Instant, sleep, sleep_until};

use crate::variables::Variables;
use crate::{Executor, Work, ending, failed_ending};

const PAUSE: Duration = Duration::from_secs(1);
/// The step checks more often at first, because a bad version keeps serving until a strict step has its first verdict.
const SHORT_PAUSE: Duration = Duration::from_millis(250);
const SHORT_PAUSES_FOR: Duration = Duration::from_secs(30);
/// While the step waits, it reports its current reason at this interval.
const NOTE_EVERY: Duration = Duration::from_secs(15);

pub(crate) struct VerifyExecutor {
    handle: Handle,
    /// Allows one evaluation at a time, so that a large batch uses only one core of this peer.
    evaluations: Semaphore,
}

#[async_trait]
impl Executor<VerifyAction> for VerifyExecutor {
    async fn execute(&self, verify: &VerifyAction, work: &Work) -> Ending {
        let Some(node) = &work.task.node else {
            return ending(EndingResult::Failed, None, "`verify` needs a host");
        };
        let verify = &match self.with_values(verify, node, work) {
            Ok(verify) => verify,
            Err(error) => return failed_ending(error),
        };
        let was_false = self.was_false_before_rollback(verify, node, work).await;
        let mut status = Status::Waiting(NO_READING.to_string());
        tokio::select! {
            biased;
            () = work.cancel.cancelled() => return ending(EndingResult::Cancelled, None, "it was ended on request"),
            () = self.watch(verify, node, work, &mut status) => {}
            () = sleep_until(work.deadline) => {}
        }
        let time = if verify.hold.is_zero() { String::new() } else { format!(" for {}", Span(verify.hold)) };
        let in_time = format!("within the timeout of {}", Span(work.action.timeout));
        let reason = match status {
            Status::Passed => {
                work.output.note(&format!("the condition has held{time}"));
                return ending(EndingResult::Succeeded, None, "");
            }
            Status::Failed(why) => format!("the condition has failed: {why}"),
            Status::LacksRequests(why) => format!("the host has had too few requests {in_time}: {why}"),
            Status::Waiting(why) => format!("the condition has not held{time} {in_time}: {why}"),
            Status::Holding(held) => {
                let held = Span::secs(held.as_secs());
                format!("the condition has not held{time} {in_time}: its readings cover only {held}")
            }
        };
        if was_false {
            let failed = ending(
                EndingResult::Failed,
                None,
                format!("{reason}; it was false before the rollback, too"),
            );
            return Ending { failure: Some(TaskFailure::FalseBefore), ..failed };
        }
        ending(EndingResult::Failed, None, reason)
    }
}

impl VerifyExecutor {
    pub(crate) fn new(handle: Handle) -> VerifyExecutor {
        VerifyExecutor { handle, evaluations: Semaphore::new(1) }
    }

    /// Returns the condition after substituting the formulas of its measures, the values of the job's parameters, and the results of
    /// earlier steps.
    fn with_values(&self, verify: &VerifyAction, node: &Name, work: &Work) -> anyhow::Result<VerifyAction> {
        let given = Variables::of(&self.handle, work)?.parameters;
        let results =
            self.handle.read(|state| state.results_on(&work.task, Some(node))).map_err(anyhow::Error::msg)?;
        let value_of = |name: &str| {
            let is_parameter = work.action.parameters.iter().any(|parameter| parameter.name == name);
            let value = results.get(name).cloned().or_else(|| given.get(name).cloned().map(Ok));
            if value.is_none() && is_parameter {
                return Some(Err(format!("parameter `{name}` has no value")));
            }
            value
        };
        let mut verify = verify.clone();
        for expression in std::iter::once(&mut verify.expression).chain(&mut verify.requests) {
            let plain =
                measures::with_numbers(&measures::in_condition(expression), |name| value_of(name)?.ok())
                    .map_err(|error| anyhow!(error))?;
            *expression =
                rscaler_promql::with_values(&plain, value_of).map_err(|error| anyhow!("{error}"))?;
        }
        Ok(verify)
    }

    /// Whether the task belongs to a rollback, and the host was already serving with a false condition when the rollback started.
    async fn was_false_before_rollback(&self, verify: &VerifyAction, node: &Name, work: &Work) -> bool {
        let started = self.handle.read(|state| {
            let run = state.run(work.task.run)?;
            releases::has_served_until_rollback(state, run, node).then_some(run.created)
        });
        let Some(started) = started else { return false };
        let _permit = self.evaluations.acquire().await;
        let handle = self.handle.clone();
        let verification = Verification::new(verify.clone(), node.clone(), started);
        tokio::task::spawn_blocking(move || verification.was_false_at(&handle, started))
            .await
            .unwrap_or(false)
    }

    /// Updates `status` until the step has passed or failed, or until the time left is too short for `for`.
    async fn watch(&self, verify: &VerifyAction, node: &Name, work: &Work, status: &mut Status) {
        let began = Instant::now();
        let mut clock = LogClock::new(&self.handle);
        let mut verification = Verification::new(verify.clone(), node.clone(), clock.logged);
        let mut noted: Option<Instant> = None;
        loop {
            let advanced = self.advance(&mut verification, &mut clock).await;
            let next = advanced.unwrap_or_else(|error| Status::Waiting(format!("{error:#}")));
            let has_changed = discriminant(&next) != discriminant(&*status);
            *status = next;
            let is_due = has_changed || noted.is_none_or(|at| at.elapsed() >= NOTE_EVERY);
            let note = match &*status {
                Status::Passed | Status::Failed(_) => return,
                Status::Holding(_) if has_changed => {
                    Some(format!("the condition holds, and must stay so for {}", Span(verify.hold)))
                }
                Status::Waiting(why) if is_due => Some(format!("waiting: {why}")),
                Status::LacksRequests(why) if is_due => Some(format!("waiting for requests: {why}")),
                _ => None,
            };
            if let Some(note) = note {
                work.output.note(&note);
                noted = Some(Instant::now());
            }
            if matches!(status, Status::Waiting(_)) && Instant::now() + verify.hold > work.deadline {
                return;
            }
            sleep(if verify.is_strict && began.elapsed() < SHORT_PAUSES_FOR { SHORT_PAUSE } else { PAUSE })
                .await;
        }
    }

    async fn advance(&self, verification: &mut Verification, clock: &mut LogClock) -> anyhow::Result<Status> {
        let _permit = self.evaluations.acquire().await?;
        let handle = self.handle.clone();
        let now = clock.now(&handle);
        let mut copy = verification.clone();
        let span = tracing::Span::current();
        let evaluation = tokio::task::spawn_blocking(move || {
            let status = span.in_scope(|| copy.advance(&handle, now));
            (copy, status)
        });
        let (advanced, status) = evaluation.await?;
        *verification = advanced;
        Ok(status)
    }
}

/// Extrapolates the log's time, which advances only with its entries. It is used because this peer's own clock may be wrong.
pub(super) struct LogClock {
    logged: Timestamp,
    seen_at: Instant,
}

impl LogClock {
    pub(super) fn new(handle: &Handle) -> LogClock {
        LogClock { logged: handle.read(|state| state.clock().wall), seen_at: Instant::now() }
    }

    pub(super) fn now(&mut self, handle: &Handle) -> Timestamp {
        let logged = handle.read(|state| state.clock().wall);
        if logged > self.logged + self.seen_at.elapsed() {
            *self = LogClock { logged, seen_at: Instant::now() };
        }
        self.logged + self.seen_at.elapsed()
    }
}
