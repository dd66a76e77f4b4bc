//! Waits for a condition. After the deadline, the error names the condition and the last result.

use std::fmt::Debug;
use std::future::{Future, ready};
use std::ops::RangeInclusive;
use std::time::Duration;

use tokio::time::{Instant, sleep};

/// The pauses between looks into this process or at its files, in ms.
pub const LOCAL: RangeInclusive<u64> = 10..=10;
/// The pauses between requests, in ms. They grow, because requests keep a peer without optimisation busy.
/// Benchmarks measure how long they wait, so their pauses stay short.
pub fn remote() -> RangeInclusive<u64> {
    25..=if crate::is_benchmark() { 25 } else { 150 }
}

/// Calls `check` until it returns `Ok`. After `timeout`, returns its last error.
/// Each pause is a tenth of the time so far, within `pauses_ms`.
pub async fn poll<T, E, F: Future<Output = Result<T, E>>>(
    timeout: Duration,
    pauses_ms: RangeInclusive<u64>,
    mut check: impl FnMut() -> F,
) -> Result<T, E> {
    let shortest = Duration::from_millis(*pauses_ms.start());
    let longest = Duration::from_millis(*pauses_ms.end());
    let began = Instant::now();
    loop {
        match check().await {
            Err(_) if began.elapsed() < timeout => {}
            result => return result,
        }
        sleep((began.elapsed() / 10).clamp(shortest, longest)).await;
    }
}

/// Calls `check` until it returns `Ok`, for at most `timeout`. Then panics with the last result.
pub async fn until<T, E: Debug, F: Future<Output = Result<T, E>>>(
    what: &str,
    timeout: Duration,
    check: impl FnMut() -> F,
) -> T {
    let result = poll(timeout, remote(), check).await;
    result.unwrap_or_else(|last| panic!("waited {timeout:?} for {what}; last: {last:?}"))
}

/// Whether `condition`, which is cheap to check, becomes true within `timeout`.
pub async fn holds_within(timeout: Duration, mut condition: impl FnMut() -> bool) -> bool {
    poll(timeout, LOCAL, || ready(condition().then_some(()).ok_or(()))).await.is_ok()
}

/// Waits until `condition`, which is cheap to check, is true. Panics with `what` after `timeout`.
pub async fn eventually(what: &str, timeout: Duration, condition: impl FnMut() -> bool) {
    assert!(holds_within(timeout, condition).await, "not within {timeout:?}: {what}");
}
