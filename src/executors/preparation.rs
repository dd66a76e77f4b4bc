//! What an executor does before its action begins, and how the task ends if that fails.

use rscaler_command::{Ending, EndingResult};
use rscaler_model::Task;
use tokio::time::sleep_until;

use crate::{Work, ending};

/// Why an action has not begun, or has no result of its own. Each variant leads to a different ending, from which the action's `retry`
/// decides about another attempt.
#[derive(Debug, thiserror::Error)]
pub(crate) enum Unfinished {
    #[error("{0}")]
    Cancelled(&'static str),
    #[error("{0}")]
    TimedOut(&'static str),
    #[error("{0:#}")]
    Failed(anyhow::Error),
}

impl Unfinished {
    /// Returns the ending for a script that outlives its connection. The script of a lost attempt may still be running, so the task
    /// must not count as failed then.
    pub(crate) fn ending_of_resumable(self, task: &Task) -> Ending {
        match task.lost_attempt() {
            Some(_) => {
                ending(EndingResult::Unknown, None, format!("an earlier attempt can't be followed: {self}"))
            }
            None => self.into(),
        }
    }
}

impl From<anyhow::Error> for Unfinished {
    fn from(error: anyhow::Error) -> Unfinished {
        Unfinished::Failed(error)
    }
}

impl From<std::io::Error> for Unfinished {
    fn from(error: std::io::Error) -> Unfinished {
        Unfinished::Failed(error.into())
    }
}

impl From<Unfinished> for Ending {
    fn from(error: Unfinished) -> Ending {
        let result = match error {
            Unfinished::Cancelled(_) => EndingResult::Cancelled,
            Unfinished::TimedOut(_) => EndingResult::TimedOut,
            Unfinished::Failed(_) => EndingResult::Failed,
        };
        ending(result, None, error.to_string())
    }
}

/// The messages that users see if a preparation is aborted.
pub(crate) struct Reasons {
    pub(crate) cancelled: &'static str,
    pub(crate) timed_out: &'static str,
}

/// Waits for `preparing` unless the task is cancelled or its time is over.
pub(crate) async fn while_wanted<T>(
    work: &Work,
    reasons: Reasons,
    preparing: impl Future<Output = anyhow::Result<T>>,
) -> Result<T, Unfinished> {
    tokio::select! {
        biased;
        () = work.cancel.cancelled() => Err(Unfinished::Cancelled(reasons.cancelled)),
        () = sleep_until(work.deadline) => Err(Unfinished::TimedOut(reasons.timed_out)),
        prepared = preparing => prepared.map_err(Unfinished::Failed),
    }
}
