//! Lets the runs that wait for their machines share requests.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use tokio::sync::OnceCell;
use tokio::time::{Instant, sleep_until};

/// Each id in a request adds this much to the pause after that request. So a single caller hardly waits, and many callers share few
/// requests.
const PAUSE_PER_ID: Duration = Duration::from_millis(250);
const PAUSE_MAX: Duration = Duration::from_secs(3);

/// One kind of read, with answers of type `A`. It is no cache: each caller gets the answer to a request that was sent after it
/// had asked.
pub(super) struct Batch<A> {
    /// The request that is not sent yet.
    open: Mutex<Arc<Round<A>>>,
    /// When the next request may be sent.
    next: tokio::sync::Mutex<Instant>,
}

struct Round<A> {
    ids: Mutex<BTreeSet<String>>,
    answer: OnceCell<Arc<A>>,
}

impl<A> Round<A> {
    fn new() -> Arc<Round<A>> {
        Arc::new(Round { ids: Mutex::default(), answer: OnceCell::new() })
    }
}

impl<A> Default for Batch<A> {
    fn default() -> Batch<A> {
        Batch { open: Mutex::new(Round::new()), next: tokio::sync::Mutex::new(Instant::now()) }
    }
}

impl<A> Batch<A> {
    /// Adds `id` to the next shared request. Returns the answer, and whether the request also contained other ids.
    /// Only one of the waiting callers sends the request, by calling its own `send`.
    /// Cancel safe: if that caller is cancelled, another caller sends the request.
    pub(super) async fn read<F>(&self, id: &str, send: impl FnOnce(Vec<String>) -> F) -> (Arc<A>, bool)
    where
        F: Future<Output = A>,
    {
        let round = {
            let open = self.open.lock();
            open.ids.lock().insert(id.to_string());
            Arc::clone(&open)
        };
        let answer = round.answer.get_or_init(|| async { Arc::new(send(self.close(&round).await).await) });
        let answer = Arc::clone(answer.await);
        let is_shared = round.ids.lock().len() > 1;
        (answer, is_shared)
    }

    /// Waits until the next request may be sent, and returns its ids. Later callers join the request after it.
    async fn close(&self, round: &Arc<Round<A>>) -> Vec<String> {
        let mut next = self.next.lock().await;
        sleep_until(*next).await;
        let mut open = self.open.lock();
        if Arc::ptr_eq(&open, round) {
            *open = Round::new();
        }
        let ids: Vec<String> = round.ids.lock().iter().cloned().collect();
        *next = Instant::now() + PAUSE_MAX.min(PAUSE_PER_ID * ids.len() as u32);
        ids
    }
}

#[cfg(test)]
mod tests {
    use futures::future::join_all;
    use tokio::time::{sleep, timeout};

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn fifty_runs_share_a_request_every_few_seconds() {
        let batch = &Batch::default();
        let sent = &Mutex::new(0);
        let send = |ids| async move {
            *sent.lock() += 1;
            sleep(Duration::from_millis(100)).await;
            ids
        };
        let run = |number: u64| async move {
            sleep(Duration::from_millis(40 * number)).await;
            for _ in 0..20 {
                let (ids, _) = batch.read(&number.to_string(), send).await;
                assert!(ids.contains(&number.to_string()));
                sleep(Duration::from_secs(2)).await;
            }
        };
        join_all((0..50).map(run)).await;
        assert!(*sent.lock() <= 30, "{} requests for 1,000 reads", sent.lock());
    }

    #[tokio::test(start_paused = true)]
    async fn another_caller_takes_over_from_one_that_is_cancelled() {
        let batch = Batch::default();
        batch.read("first", std::future::ready).await;
        let cancelled = timeout(PAUSE_MAX, batch.read("a", |_| std::future::pending()));
        let (cancelled, (ids, is_shared)) = tokio::join!(cancelled, batch.read("b", std::future::ready));
        assert!(cancelled.is_err() && is_shared);
        assert_eq!(*ids, ["a", "b"]);
    }
}
