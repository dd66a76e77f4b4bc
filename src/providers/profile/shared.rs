//! Lets concurrent callers share one run of the script that lists a profile's machines.

use std::collections::BTreeMap;
use std::sync::Arc;

use parking_lot::Mutex;
use rscaler_model::Name;
use tokio::time::Instant;

/// The last answer, with the time at which it was asked for.
type Last<T> = Arc<tokio::sync::Mutex<Option<(Instant, T)>>>;

/// Runs at most one request at a time for each profile.
pub(super) struct Shared<T>(Mutex<BTreeMap<Name, Last<T>>>);

impl<T> Default for Shared<T> {
    fn default() -> Self {
        Shared(Mutex::default())
    }
}

impl<T: Clone> Shared<T> {
    /// Returns the result of a request that started after this call did. Callers share a result, but none gets one that is older than
    /// its own last change.
    pub(super) async fn get(&self, profile: &Name, ask: impl Future<Output = T>) -> T {
        let came = Instant::now();
        let last = {
            let mut all = self.0.lock();
            all.retain(|_, last| Arc::strong_count(last) > 1);
            Arc::clone(all.entry(profile.clone()).or_default())
        };
        let mut last = last.lock().await;
        if let Some((_, answer)) = last.as_ref().filter(|(asked, _)| *asked > came) {
            return answer.clone();
        }
        let asked = Instant::now();
        last.insert((asked, ask.await)).1.clone()
    }
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::{AtomicU32, Ordering};
    use std::time::Duration;

    use super::*;

    #[tokio::test]
    async fn callers_that_arrive_during_a_request_share_the_next_one() {
        let shared = Shared::default();
        let asked = AtomicU32::new(0);
        let profile = Name::first();
        let ask = || async {
            tokio::time::sleep(Duration::from_millis(1)).await;
            asked.fetch_add(1, Ordering::Relaxed) + 1
        };
        assert_eq!(
            futures::future::join_all((0..4).map(|_| shared.get(&profile, ask()))).await,
            [1, 2, 2, 2]
        );
        assert_eq!(shared.get(&profile, ask()).await, 3);
    }
}
