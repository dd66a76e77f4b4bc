//! Waits for providers and machines: until something happens, the task is cancelled, or its time is over.

use std::time::Duration;

use anyhow::{anyhow, bail};
use rscaler_model::MachineReport;
use rscaler_util::backoff::varied_pause;
use tokio::time::{Instant, sleep, timeout_at};

use super::{Job, Work, report};
use rscaler_cloud::ProviderError;

const PAUSE_MIN: Duration = Duration::from_secs(1);
const PAUSE_MAX: Duration = Duration::from_secs(20);
/// The longest pause between two polls. AWS's own waiters use the same, and all tools of an account share its rate limits.
const POLL_PAUSE_MAX: Duration = Duration::from_secs(15);
/// How long before the timeout of its task a wait ends, so that the reason can be reported.
const MARGIN: Duration = Duration::from_secs(10);

/// Why a task can't wait any longer.
#[derive(Debug, thiserror::Error)]
pub(super) enum WaitError {
    #[error("its time is over")]
    TimeIsOver,
    #[error("it was cancelled")]
    Cancelled,
}

/// Until when a task may wait.
pub(super) fn until(work: &Work) -> Instant {
    work.deadline.checked_sub(margin(work.action.timeout)).unwrap_or(work.deadline)
}

fn margin(timeout: Duration) -> Duration {
    MARGIN.min(timeout / 2)
}

/// Waits before something is tried again.
///
/// # Errors
/// The task was cancelled, or its time is over.
pub(super) async fn pause(work: &Work, time: Duration) -> Result<(), WaitError> {
    if Instant::now() + time > until(work) {
        return Err(WaitError::TimeIsOver);
    }
    tokio::select! {
        biased;
        () = work.cancel.cancelled() => Err(WaitError::Cancelled),
        () = sleep(time) => Ok(()),
    }
}

/// The backoff between polls of a slow operation. The pauses grow, because an operation that has been slow usually takes longer still.
#[derive(Default)]
pub(super) struct PollBackoff {
    /// How many pauses there were.
    pub(super) count: u32,
}

impl PollBackoff {
    /// Waits until the next poll. The last one comes shortly before the time is over.
    ///
    /// # Errors
    /// As for [`pause`].
    pub(super) async fn pause(&mut self, work: &Work) -> Result<(), WaitError> {
        self.count += 1;
        let left = until(work).saturating_duration_since(Instant::now() + PAUSE_MIN);
        pause(work, varied_pause(self.count, PAUSE_MIN, POLL_PAUSE_MAX).min(left.max(PAUSE_MIN))).await
    }
}

impl Job {
    /// Reports what the machine is waiting for, if that has changed. It goes into the state, and after `label` into the task's output.
    pub(super) async fn report_waiting(&self, work: &Work, label: &str, reason: &str) {
        if self.set_waiting(work, Some(reason)).await {
            work.output.note(&format!("{label}: {reason}"));
        }
    }

    /// Reports that the machine no longer waits. This is not needed before a new stage, which also clears the reason.
    pub(super) async fn clear_waiting(&self, work: &Work) {
        self.set_waiting(work, None).await;
    }

    /// Records why the machine waits, and reports a change to the state. Returns whether the reason has changed.
    async fn set_waiting(&self, work: &Work, reason: Option<&str>) -> bool {
        let reason = reason.map(str::to_string);
        let before = std::mem::replace(&mut *self.waiting.lock(), reason.clone());
        if before != reason {
            // An error is ignored. If the task no longer belongs to this attempt, the next required report fails and ends the attempt.
            let _ = report(work, MachineReport::Waits(reason.clone())).await;
        }
        before != reason
    }

    /// Repeats a request while the provider is busy or does not answer. `what` says what it is for, as in "start a machine".
    ///
    /// # Errors
    /// The provider refuses the request, or the time is over.
    pub(super) async fn ask<T, F>(
        &self,
        work: &Work,
        what: &str,
        request: impl Fn() -> F,
    ) -> anyhow::Result<T>
    where
        F: Future<Output = Result<T, ProviderError>>,
    {
        let mut failures = 0;
        let mut last = "no answer".to_string();
        loop {
            match timeout_at(until(work), request()).await {
                Ok(Ok(answer)) => {
                    if failures > 1 {
                        self.clear_waiting(work).await;
                    }
                    return Ok(answer);
                }
                Ok(Err(ProviderError::Refused(why))) => bail!("could not {what}: {why}"),
                Ok(Err(error)) => {
                    let why = error.to_string();
                    if why != last {
                        work.output.note(&format!("could not {what} yet: {why}"));
                        last = why;
                    }
                }
                Err(_) => bail!("could not {what} in time: {last}"),
            }
            failures += 1;
            // A single failure does not replace what the machine has been waiting for.
            if failures > 1 {
                self.set_waiting(work, Some(&last)).await;
            }
            let time = varied_pause(failures, PAUSE_MIN, PAUSE_MAX);
            pause(work, time).await.map_err(|why| anyhow!("could not {what}, and {why}: {last}"))?;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_short_timeout_leaves_time_for_requests() {
        let margins = [8, 10, 900].map(|timeout| margin(Duration::from_secs(timeout)).as_secs());
        assert_eq!(margins, [4, 5, 10]);
    }
}
