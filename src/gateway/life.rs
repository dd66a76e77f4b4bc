//! Controls when the connections of a gateway end.

use std::sync::OnceLock;
use std::time::Duration;

use parking_lot::Mutex;
use tokio::time::{Instant, sleep_until};
use tokio_util::sync::CancellationToken;
use tokio_util::task::TaskTracker;
use tokio_util::task::task_tracker::TaskTrackerToken;

use rscaler_lease::Permit;

/// Tells all channels of a gateway when they must end, and knows when they were last used.
pub(super) struct Life {
    closing: CancellationToken,
    why: OnceLock<String>,
    last_use: Mutex<Instant>,
    holds: TaskTracker,
    /// The permit that a new channel must wait for. It is set only if the gateway works for a task.
    pub(super) permit: OnceLock<Permit>,
}

impl Life {
    /// Creates a `Life` that ends when `closing` is cancelled.
    pub(super) fn new(closing: CancellationToken) -> Life {
        let holds = TaskTracker::new();
        holds.close();
        Life {
            closing,
            holds,
            why: OnceLock::new(),
            permit: OnceLock::new(),
            last_use: Mutex::new(Instant::now()),
        }
    }

    /// Ends all channels. Users see `why` in their terminals.
    pub(super) fn end(&self, why: String) {
        let _ = self.why.set(why);
        self.closing.cancel();
    }

    pub(super) async fn ended(&self) {
        self.closing.cancelled().await;
    }

    /// Waits until a new channel may be opened. If that never becomes true, this does not return, and the gateway will soon be closed.
    pub(super) async fn permitted(&self) {
        if let Some(permit) = self.permit.get()
            && !permit.granted().await
        {
            std::future::pending::<()>().await;
        }
    }

    /// Keeps the channels open on the nodes after the end, until the returned token is dropped. They forward nothing during that time.
    pub(super) fn hold(&self) -> TaskTrackerToken {
        self.holds.token()
    }

    /// Waits until there is no [`Life::hold`].
    pub(super) async fn released(&self) {
        self.holds.wait().await;
    }

    pub(super) fn why(&self) -> &str {
        self.why.get().map_or("the gateway was closed", String::as_str)
    }

    /// Records that a channel has forwarded data.
    pub(super) fn note_use(&self) {
        *self.last_use.lock() = Instant::now();
    }

    /// Waits until no channel has passed on data for this long.
    pub(super) async fn unused_for(&self, limit: Duration) {
        loop {
            let until = *self.last_use.lock() + limit;
            if until <= Instant::now() {
                return;
            }
            sleep_until(until).await;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn each_use_counts_from_the_beginning() {
        let hour = Duration::from_secs(3600);
        let life = Life::new(CancellationToken::new());
        let begun = Instant::now();
        let using = async {
            tokio::time::sleep(hour / 2).await;
            life.note_use();
            std::future::pending::<()>().await;
        };
        tokio::select! {
            () = life.unused_for(hour) => {}
            () = using => {}
        }
        assert_eq!(begun.elapsed().as_secs(), 5400);
    }
}
