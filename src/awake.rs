//! Timers that don't count the time in which this process stood still.
//!
//! After a stall all ordinary timers are due at once, before the answers that have arrived meanwhile are read. Then a host would be
//! blamed for the time that this peer has lost.

use std::time::Duration;

use tokio::time::Instant;

/// Time is counted in steps of this length.
const STEP: Duration = Duration::from_millis(500);
/// If a timer is this late, the process stood still.
const LATE: Duration = Duration::from_secs(1);
/// How long it takes after a stall to read what has arrived.
pub(crate) const CATCH_UP: Duration = Duration::from_secs(3);

/// The time of a [`timeout`] is over.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Elapsed;

/// Whether a timer that was set to `deadline`, and is due now, was held up by a stall.
pub(crate) fn is_late(deadline: Instant) -> bool {
    deadline.elapsed() > LATE
}

/// Waits until this process has run for `duration`.
pub(crate) async fn sleep(duration: Duration) {
    let mut left = duration;
    while !left.is_zero() {
        let begun = Instant::now();
        let until = begun + left.min(STEP);
        tokio::time::sleep_until(until).await;
        if !is_late(until) {
            left = left.saturating_sub(begun.elapsed());
        }
    }
}

/// Waits until `deadline`. If that passes during a stall, waits for [`CATCH_UP`] more.
pub(crate) async fn sleep_until(deadline: Instant) {
    tokio::time::sleep_until(deadline).await;
    if is_late(deadline) {
        sleep(CATCH_UP).await;
    }
}

/// Like [`tokio::time::timeout`].
pub(crate) async fn timeout<F: Future>(duration: Duration, future: F) -> Result<F::Output, Elapsed> {
    tokio::select! {
        biased;
        output = future => Ok(output),
        () = sleep(duration) => Err(Elapsed),
    }
}

#[cfg(test)]
mod tests {
    use std::future::pending;

    use super::*;

    const SECOND: Duration = Duration::from_secs(1);

    /// How long `timer` takes if the process stands still for 30 s after the first second.
    async fn with_a_stall<T>(timer: impl Future<Output = T>) -> u64 {
        let begun = Instant::now();
        let stall = async {
            tokio::time::sleep(SECOND + STEP / 2).await;
            tokio::time::advance(SECOND * 30).await;
        };
        tokio::join!(timer, stall);
        begun.elapsed().as_secs()
    }

    #[tokio::test(start_paused = true)]
    async fn a_stall_does_not_count() {
        assert_eq!(with_a_stall(timeout(SECOND * 10, pending::<()>())).await, 40);
        assert_eq!(with_a_stall(sleep_until(Instant::now() + SECOND * 10)).await, 31 + CATCH_UP.as_secs());
        assert_eq!(with_a_stall(sleep_until(Instant::now() + SECOND * 50)).await, 50);
    }
}
