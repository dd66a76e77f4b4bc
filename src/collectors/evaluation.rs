//! The loop that evaluates PromQL on a schedule, and the limit on how many evaluations run at once.
//!
//! [`run`] is the loop, and [`ScheduledWork`] is what differs between the kinds of work:
//!
//! | kind | is due | if the last run has not ended | while this peer may not start work |
//! | --- | --- | --- | --- |
//! | [counters of clusters](crate::clusters) | at fixed times | skips the run | skips the run |
//! | [rules and triggers](crate::rules) | at fixed times, and at once if new | skips the run, but waits if changed | waits |
//! | [scaling policies](crate::policies) | an interval after the last run, and at once if new | waits | waits |
//!
//! Each kind runs in its own instance of the loop and has its own [`QueryPermits`], so that slow queries can't delay alerts or scaling.

use std::collections::BTreeMap;
use std::sync::{Arc, Weak};
use std::time::Duration;

use parking_lot::Mutex;
use rscaler_handle::Handle;
use rscaler_lease::Lease;
use rscaler_model::{Name, PeerId, Timestamp};
use tokio::sync::{OwnedSemaphorePermit, Semaphore};
use tokio::task::{JoinError, JoinSet, spawn_blocking};
use tokio::time::{Instant, sleep, timeout};
use tokio_util::sync::CancellationToken;
use tracing::Span;

use crate::clock::Clock;
use crate::schedule::hash;

/// At most this many queries run at once, because each takes a core and the peer has other work.
const QUERIES_MAX: usize = 3;

/// A kind of work that the peers share out among themselves, and repeat on a schedule.
pub(super) trait ScheduledWork {
    /// How long the loop waits before its first pass.
    const START_DELAY: Option<Duration> = None;
    /// The shortest time between two calls of [`ScheduledWork::replan`].
    const REPLAN_EVERY: Duration = Duration::from_secs(1);

    /// Forgets when work is due, because the clock was set.
    fn reset_schedule(&mut self);

    /// Reads from the state which work belongs to this peer.
    fn replan(&mut self, now: Timestamp);

    /// Spawns the work that is due on `tasks`. The loop passes `None` unless [`Pass::may_start`] is set, so no kind can start work then.
    fn start_due(&mut self, now: Timestamp, tasks: Option<&mut JoinSet<()>>);

    /// Returns how long the loop sleeps after this pass.
    fn pause(&self, pass: Pass, until_replan: Duration) -> Duration;

    /// Reports a task that has panicked. Each kind logs this itself, so that the line has the log target of its module.
    fn log_panic(error: &JoinError);
}

/// One pass of the loop.
#[derive(Clone, Copy)]
pub(super) struct Pass {
    pub(super) now: Timestamp,
    /// Whether this peer holds its lease, and its clock agrees with the control plane's. A peer that lags behind would store samples
    /// with wrong times, and end alerts for lack of samples.
    pub(super) may_start: bool,
}

/// Runs `work` until `stop`, and then aborts its tasks.
pub(super) async fn run<W: ScheduledWork>(
    mut work: W,
    handle: &Handle,
    lease: &Lease,
    stop: &CancellationToken,
) {
    let mut clock = Clock::new(handle.clone());
    let mut tasks = JoinSet::new();
    let mut replan_at = Instant::now();
    let mut pause = W::START_DELAY;
    loop {
        if let Some(pause) = pause
            && stop.run_until_cancelled(sleep(pause)).await.is_none()
        {
            return;
        }
        if clock.was_set().is_some() {
            work.reset_schedule();
        }
        if Instant::now() >= replan_at {
            replan_at = Instant::now() + W::REPLAN_EVERY;
            work.replan(clock.now());
        }
        while let Some(joined) = tasks.try_join_next() {
            if let Err(error) = joined {
                W::log_panic(&error);
            }
        }
        let now = clock.now();
        let pass = Pass { now, may_start: lease.session().is_some() && clock.is_shared() };
        work.start_due(now, pass.may_start.then_some(&mut tasks));
        pause = Some(work.pause(pass, replan_at.saturating_duration_since(Instant::now())));
    }
}

/// Chooses the peer for a piece of work by the work's name. If a peer joins or leaves, only the work of that peer moves.
pub(super) fn responsible_peer(peers: &[PeerId], work: &str) -> Option<PeerId> {
    peers.iter().copied().max_by_key(|peer| hash(&format!("{peer} {work}")))
}

/// Limits how many queries run at once. Each cluster may run only one, so that the admin of one cluster can't delay the others.
pub(super) struct QueryPermits {
    all: Arc<Semaphore>,
    by_cluster: Mutex<BTreeMap<Name, Weak<Semaphore>>>,
}

/// Why [`QueryPermits::run_blocking`] has no result.
pub(super) enum NotEvaluated {
    WaitedTooLong,
    Panicked,
}

impl Default for QueryPermits {
    fn default() -> QueryPermits {
        QueryPermits { all: Arc::new(Semaphore::new(QUERIES_MAX)), by_cluster: Mutex::default() }
    }
}

impl QueryPermits {
    /// Waits for a permit, and then runs `evaluate` on a thread that may block, within the current span. A query over all clusters has
    /// no `cluster`. Only admins of everything can write one.
    pub(super) async fn run_blocking<T: Send + 'static>(
        &self,
        cluster: Option<&Name>,
        wait_max: Option<Duration>,
        evaluate: impl FnOnce() -> T + Send + 'static,
    ) -> Result<T, NotEvaluated> {
        let permits = match wait_max {
            Some(wait_max) => timeout(wait_max, self.acquire(cluster)).await.ok().flatten(),
            None => self.acquire(cluster).await,
        };
        let permits = permits.ok_or(NotEvaluated::WaitedTooLong)?;
        let span = Span::current();
        let evaluated = spawn_blocking(move || {
            let _entered = span.enter();
            // The thread holds the permits, because it goes on even if the task that waits for it is aborted.
            let _permits = permits;
            evaluate()
        });
        evaluated.await.map_err(|_| NotEvaluated::Panicked)
    }

    async fn acquire(&self, cluster: Option<&Name>) -> Option<[OwnedSemaphorePermit; 2]> {
        let own = match cluster {
            Some(cluster) => self.semaphore_of(cluster),
            None => Arc::new(Semaphore::new(1)),
        };
        Some([own.acquire_owned().await.ok()?, Arc::clone(&self.all).acquire_owned().await.ok()?])
    }

    fn semaphore_of(&self, cluster: &Name) -> Arc<Semaphore> {
        let mut by_cluster = self.by_cluster.lock();
        by_cluster.retain(|_, semaphore| semaphore.strong_count() > 0);
        let known = by_cluster.get(cluster).and_then(Weak::upgrade);
        let semaphore = known.unwrap_or_else(|| Arc::new(Semaphore::new(1)));
        by_cluster.insert(cluster.clone(), Arc::downgrade(&semaphore));
        semaphore
    }
}
