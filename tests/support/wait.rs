//! Waits for a condition. After the deadline, the error names the condition and the last result.

use std::fmt::Debug;
use std::future::Future;
use std::time::{Duration, Instant};

/// Calls `look` until it returns `Ok`, for at most `timeout`. Then panics with the last result.
pub async fn until<T, E: Debug, F: Future<Output = Result<T, E>>>(
    what: &str,
    timeout: Duration,
    mut look: impl FnMut() -> F,
) -> T {
    let began = Instant::now();
    loop {
        let last = match look().await {
            Ok(seen) => return seen,
            Err(last) => last,
        };
        assert!(began.elapsed() < timeout, "waited {timeout:?} for {what}; last: {last:?}");
        tokio::time::sleep(Duration::from_millis(25)).await;
    }
}
