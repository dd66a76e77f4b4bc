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
/// The longest time that it takes after a stall to read what has arrived.
const CATCH_UP_MAX: Duration = Duration::from_secs(3);
/// A timer may be this late even without a stall.
const JITTER: Duration = Duration::from_millis(30);

/// The error of a [`timeout`] whose time is over.
#[derive(Debug, PartialEq, Eq)]
pub struct Elapsed;

/// Returns how much longer to wait for an answer, now that a timer for `deadline` has fired. Returns `None` if the timer is on time. Even
/// a small delay counts, because the deadline may have fallen near the end of a long stall.
pub fn catch_up(deadline: Instant) -> Option<Duration> {
    let late = deadline.elapsed();
    (late > JITTER).then(|| (late * 10).min(CATCH_UP_MAX))
}

/// Waits until this process has run for `duration`.
pub async fn sleep(duration: Duration) {
    let mut left = duration;
    while !left.is_zero() {
        let begun = Instant::now();
        let until = begun + left.min(STEP);
        tokio::time::sleep_until(until).await;
        if until.elapsed() <= LATE {
            left = left.saturating_sub(begun.elapsed());
        }
    }
}

/// Waits until `deadline`. If that passes during a stall, waits a little longer ([`catch_up`]).
pub async fn sleep_until(deadline: Instant) {
    tokio::time::sleep_until(deadline).await;
    if let Some(more) = catch_up(deadline) {
        sleep(more).await;
    }
}

/// Works like [`tokio::time::timeout`], but does not count the time in which this process stood still.
pub fn timeout<F: Future>(duration: Duration, future: F) -> impl Future<Output = Result<F::Output, Elapsed>> {
    // The future is boxed, because logins nest several timeouts, and a build without optimisation would copy each large future to the
    // stack more than once.
    let future = Box::pin(future);
    async move {
        tokio::select! {
            biased;
            output = future => Ok(output),
            () = sleep(duration) => Err(Elapsed),
        }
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
        assert_eq!(with_a_stall(sleep_until(Instant::now() + SECOND * 10)).await, 34);
        assert_eq!(with_a_stall(sleep_until(Instant::now() + SECOND * 31)).await, 33);
        assert_eq!(with_a_stall(sleep_until(Instant::now() + SECOND * 50)).await, 50);
    }
}
