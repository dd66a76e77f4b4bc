//! Forwards samples to other stores by Prometheus's remote write, without the log.
//!
//! ```text
//!  collectors, agents ---> Route ---> Batch ---> a queue for each store ---> sender ---> the store
//!                            +---> what it keeps goes on to the log
//! ```
//!
//! The queues are in this peer's memory, with a copy on its disk. Nobody waits for them: a store that is down must not hold up the samples of triggers.

mod batch;
mod endings;
mod queue;
mod report;
mod routes;
mod sender;
mod spool;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use futures::future::BoxFuture;
use futures::future::join_all;
use parking_lot::Mutex;
use rscaler_handle::{Handle, wall_clock};
use rscaler_model::{Name, Value};
use tokio::time::{sleep, timeout};
use tokio_util::sync::CancellationToken;
use tokio_util::task::AbortOnDropHandle;
use tracing::warn;

pub use self::batch::{Batch, Source, has_valid_names};
use self::endings::{Endings, Key};
use self::queue::Queue;
pub use self::routes::Route;
use self::routes::{Configuration, Routes};
use self::sender::Sender;
pub use self::spool::SpoolPlace;

const POLL_INTERVAL: Duration = Duration::from_secs(1);
/// A peer that is stopping continues to send for at most this long.
pub const FLUSH_TIMEOUT: Duration = Duration::from_secs(3);

/// A function that returns the content of a secret or a file.
pub type Opener = Arc<dyn Fn(&Value) -> Result<String, String> + Send + Sync>;

/// The queues of one peer. Cheap to clone.
#[derive(Clone)]
pub struct Forwarder {
    handle: Handle,
    routes: Arc<Mutex<Routes>>,
    endings: Arc<Endings>,
}

impl Forwarder {
    /// Creates a forwarder. It sends nothing until it is [run](Forwarder::run).
    pub fn new(handle: Handle) -> Forwarder {
        Forwarder { handle, routes: Arc::default(), endings: Arc::default() }
    }

    /// Keeps a copy of the queues on disk, and takes over what an earlier process has left there.
    pub fn spooling(self, place: Option<SpoolPlace>) -> Forwarder {
        self.routes.lock().spools = place;
        self
    }

    /// Deletes the copies for stores that were deleted while this peer was away. Returns whether the state was current enough for that.
    async fn delete_orphaned_spools(&self) -> bool {
        let Some(place) = self.routes.lock().spools.clone().filter(|place| place.directory.exists()) else {
            return true;
        };
        let is_current = matches!(timeout(POLL_INTERVAL, self.handle.linearize()).await, Ok(Ok(_)));
        if is_current {
            self.with_routes(|routes| {
                place.retain(|store| routes.queues.keys().any(|name| name.as_str() == store))
            });
        }
        is_current
    }

    /// Returns the route for the series of a counter, or `None` if no store gets them. Must not be called while the state is locked for
    /// reading.
    pub fn route(&self, counter: &Name) -> Option<Arc<Route>> {
        self.with_routes(|routes| routes.by_counter.get(counter).cloned())
    }

    /// Adds a stale marker to `reading` for each series that it lacks and that the previous reading of this counter and source had.
    /// `reading` must be complete.
    pub fn end_missing(&self, counter: &Name, source: Source<'_>, interval: Duration, reading: &mut Batch) {
        let key = Key { counter: counter.clone(), node: source.node.into(), cluster: source.cluster.into() };
        self.endings.mark(key, interval, reading);
    }

    /// Ends the series of hosts that were removed or have moved, and of counters that are no longer read there.
    fn end_unread(&self) {
        for key in self.endings.overdue() {
            if !self.handle.read(|state| key.is_read(state)) {
                let markers = self.endings.end(&key, wall_clock().0);
                self.route(&key.counter).into_iter().for_each(|route| route.send(&markers));
            }
        }
        self.endings.forget_old();
    }

    fn queues(&self) -> BTreeMap<Name, Arc<Queue>> {
        self.with_routes(|routes| routes.queues.clone())
    }

    /// Calls `read` with the current routes. It checks the configuration for changes on each call, so that no sample is routed by an
    /// outdated one.
    fn with_routes<T>(&self, read: impl FnOnce(&Routes) -> T) -> T {
        let mut routes = self.routes.lock();
        if let Some(changed) =
            self.handle.read(|state| Configuration::if_changed(state, &routes.configuration))
        {
            routes.update(changed);
        }
        read(&routes)
    }

    /// Sends samples until `stop` is cancelled. It then sends the remaining samples, for at most [`FLUSH_TIMEOUT`].
    pub fn run(self, open: Opener, stop: CancellationToken) -> BoxFuture<'static, ()> {
        Box::pin(async move {
            let mut senders: Vec<(Arc<Queue>, AbortOnDropHandle<()>)> = Vec::new();
            let mut is_tidy = false;
            while !stop.is_cancelled() {
                stop.run_until_cancelled(sleep(POLL_INTERVAL)).await;
                let queues = self.queues();
                senders.retain(|(own, task)| {
                    !task.is_finished() && queues.values().any(|queue| Arc::ptr_eq(queue, own))
                });
                for (name, queue) in queues {
                    if !senders.iter().any(|(own, _)| Arc::ptr_eq(own, &queue)) {
                        let sender = Sender::new(name, Arc::clone(&queue), Arc::clone(&open));
                        senders.push((queue, AbortOnDropHandle::new(tokio::spawn(sender.run(stop.clone())))));
                    }
                }
                self.end_unread();
                is_tidy = is_tidy || self.delete_orphaned_spools().await;
            }
            if timeout(FLUSH_TIMEOUT, join_all(senders.iter_mut().map(|(_, task)| task))).await.is_err() {
                let samples: u64 = senders.iter().map(|(queue, _)| queue.status().waiting).sum();
                warn!(samples, "samples for remote stores wait on disk until this peer starts again");
            }
        })
    }
}
