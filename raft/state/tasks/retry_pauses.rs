//! The pauses between the attempts to send a message.

use std::time::Duration;

use rscaler_command::EndingResult;
use rscaler_model::{Retry, Task, TaskState, Timestamp};
use rscaler_util::backoff;

/// The longest pause between attempts, whatever a receiver asks for.
const PAUSE_MAX: Duration = Duration::from_secs(3600);
/// A receiver can postpone a message for this long. After that, each postponement counts as a failed attempt.
const POSTPONED_MAX: Duration = Duration::from_secs(6 * 3600);
/// If a receiver keeps asking for short pauses, the pauses grow up to this length.
const BUSY_PAUSE_MAX: Duration = Duration::from_secs(60);
/// The replicated clock moves in steps, so a pause may be up to this much shorter than requested.
const CLOCK_STEP: Duration = Duration::from_secs(1);

/// Counts a failed attempt to send a message, and returns the pause before the next one. `None` if there is no next one.
pub(crate) fn pause_after(
    task: &mut Task,
    retry: &Retry,
    state: TaskState,
    result: Option<EndingResult>,
    now: Timestamp,
) -> Option<Duration> {
    let is_retried = retry.attempts > 1 && retry.on.iter().any(|on| on.matches(state));
    let asked = match result {
        Some(EndingResult::Postponed { seconds }) => {
            Some(Duration::from_secs(seconds.into()).min(PAUSE_MAX) + CLOCK_STEP)
        }
        _ => None,
    };
    if let Some(asked) = asked
        && is_retried
        && now.since(task.created) < POSTPONED_MAX
    {
        let least = backoff::pause(task.attempt.saturating_sub(task.tries), CLOCK_STEP, BUSY_PAUSE_MAX);
        let pause = asked.max(least);
        return Some(pause + share_of(pause / 4, task));
    }
    task.tries += 1;
    let usual = backoff::pause(task.tries, retry.backoff, PAUSE_MAX);
    let varied = usual * 3 / 4 + share_of(usual / 2, task);
    (is_retried && task.tries < retry.attempts && result != Some(EndingResult::Refused))
        .then(|| varied.max(asked.unwrap_or_default()))
}

/// The sum of the usual pauses after this many failed attempts.
pub(crate) fn total_pause(tries: u32, first: Duration) -> Duration {
    (1..=tries).map(|failures| backoff::pause(failures, first, PAUSE_MAX)).sum()
}

/// Returns the jitter for a retry: a fraction of `whole` that differs between tasks and attempts, but is the same on every peer. It keeps
/// messages that failed together from being retried together.
fn share_of(whole: Duration, task: &Task) -> Duration {
    // Multiples of the golden ratio spread consecutive numbers evenly.
    let number = task.id.0.wrapping_mul(u64::from(task.attempt));
    let share = number.wrapping_mul(0x9e37_79b9_7f4a_7c15) >> 54;
    whole * share as u32 / 1024
}
