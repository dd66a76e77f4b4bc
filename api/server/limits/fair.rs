//! Limits how many CPU-intensive operations run at the same time. Each caller also has a limit, so a caller who starts many operations
//! waits for its own earlier ones.

use std::collections::BTreeMap;
use std::sync::{Arc, Weak};

use parking_lot::Mutex;
use rscaler_model::Actor;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};

use rscaler_types::Problem;

/// A semaphore with a limit for each caller.
pub(crate) struct FairSemaphore {
    all: Arc<Semaphore>,
    each_max: usize,
    each: Mutex<BTreeMap<Actor, Weak<Semaphore>>>,
}

/// The right to run one operation, until this is dropped. It must be moved into the operation, which continues even if
/// the client disconnects.
pub(crate) struct FairPermit {
    _own: OwnedSemaphorePermit,
    _all: OwnedSemaphorePermit,
}

impl FairSemaphore {
    /// `places` operations may run at the same time, of which one caller may have `each_max`.
    pub(crate) fn new(places: usize, each_max: usize) -> FairSemaphore {
        FairSemaphore { all: Arc::new(Semaphore::new(places)), each_max, each: Mutex::default() }
    }

    /// Waits until the caller may start an operation.
    pub(crate) async fn acquire(&self, caller: &Actor) -> Result<FairPermit, Problem> {
        let closed = |error| Problem::internal(&error);
        let own = self.share_of(caller).acquire_owned().await.map_err(closed)?;
        let all = Arc::clone(&self.all).acquire_owned().await.map_err(closed)?;
        Ok(FairPermit { _own: own, _all: all })
    }

    fn share_of(&self, caller: &Actor) -> Arc<Semaphore> {
        let mut each = self.each.lock();
        // Forget callers that neither run an operation nor wait for one.
        each.retain(|_, share| share.strong_count() > 0);
        each.get(caller).and_then(Weak::upgrade).unwrap_or_else(|| {
            let share = Arc::new(Semaphore::new(self.each_max));
            each.insert(caller.clone(), Arc::downgrade(&share));
            share
        })
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use futures::FutureExt;
    use rscaler_model::Name;

    use super::*;

    #[tokio::test]
    async fn one_caller_never_has_all_places() {
        let places = FairSemaphore::new(3, 2);
        let caller = |name| Actor::User(Name::new(name).unwrap());
        let ada = caller("ada");
        let bob = caller("bob");
        let held = [places.acquire(&ada).await.unwrap(), places.acquire(&ada).await.unwrap()];
        assert!(places.acquire(&ada).now_or_never().is_none());
        let bobs = places.acquire(&bob).now_or_never().unwrap().unwrap();
        assert!(places.acquire(&bob).now_or_never().is_none(), "all are taken");
        drop((held, bobs));
        drop(places.acquire(&bob).now_or_never().unwrap().unwrap());
        places.share_of(&bob);
        assert_eq!(places.each.lock().len(), 1);
    }
}
