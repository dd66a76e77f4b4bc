//! Tells whether this peer may act: the lease of its session, as collectors and executors see it.
//!
//! The session loop ([`crate::server::session`]) renews the lease; collectors and executors must obey it. Only this machine's
//! clock decides whether the lease is valid, not a missing answer. So a peer that is cut off stops by itself before the others
//! take over its work.

use std::ops::Add;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use tokio::sync::watch;

/// The part of a session's lifetime that the peer does not use. It allows for the steps of the replicated clock
/// ([`crate::scheduler::tick`]) and for clocks that run at different speeds.
pub(crate) const MARGIN_PERCENT: u32 = 20;

/// A time on a clock that also advances while the machine is suspended or the process is stopped.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Default)]
pub struct Moment(Duration);

impl Moment {
    /// The time this long after the clock's start.
    pub fn after(begin: Duration) -> Moment {
        Moment(begin)
    }

    /// The current time.
    pub fn now() -> Moment {
        #[cfg(any(target_os = "linux", target_os = "android"))]
        let clock = rustix::time::ClockId::Boottime;
        #[cfg(not(any(target_os = "linux", target_os = "android")))]
        let clock = rustix::time::ClockId::Monotonic;
        let now = rustix::time::clock_gettime(clock);
        let seconds = u64::try_from(now.tv_sec).unwrap_or(0);
        Moment(Duration::new(seconds, u32::try_from(now.tv_nsec).unwrap_or(0)))
    }

    /// The time since `earlier`; zero if `earlier` is later.
    pub fn since(self, earlier: Moment) -> Duration {
        self.0.saturating_sub(earlier.0)
    }

    fn nanos(self) -> u64 {
        u64::try_from(self.0.as_nanos()).unwrap_or(u64::MAX)
    }
}

impl Add<Duration> for Moment {
    type Output = Moment;
    fn add(self, duration: Duration) -> Moment {
        Moment(self.0.saturating_add(duration))
    }
}

/// How long a session with this lifetime may be used after the last successful renewal was sent.
pub(crate) fn usable(ttl: Duration) -> Duration {
    ttl * (100 - MARGIN_PERCENT) / 100
}

/// A source of the current time: [`Moment::now`], or a simulated clock.
pub(crate) type Clock = fn() -> Moment;

/// The side of the lease that is renewed. There is one per peer.
pub struct Keeper {
    clock: Clock,
    session: watch::Sender<Option<u64>>,
    until_nanos: Arc<AtomicU64>,
}

/// A peer's lease. Cheap to clone.
#[derive(Clone)]
pub struct Lease {
    clock: Clock,
    session: watch::Receiver<Option<u64>>,
    until_nanos: Arc<AtomicU64>,
}

/// Creates a keeper without a session and its lease. Both use this machine's clock.
pub(crate) fn lease() -> (Keeper, Lease) {
    lease_by(Moment::now)
}

/// Like [`lease`], with another clock.
pub fn lease_by(clock: Clock) -> (Keeper, Lease) {
    let (session, seen) = watch::channel(None);
    let until_nanos = Arc::new(AtomicU64::new(0));
    (
        Keeper { clock, session, until_nanos: Arc::clone(&until_nanos) },
        Lease { clock, session: seen, until_nanos },
    )
}

impl Keeper {
    /// Allows this session to be used until `until`.
    pub fn hold(&self, session: u64, until: Moment) {
        // The order matters: otherwise a reader could see the new session with the old time and take it for lapsed. The
        // previous session was already released.
        self.until_nanos.store(until.nanos(), Ordering::SeqCst);
        self.session.send_if_modified(|now| {
            let is_new = *now != Some(session);
            *now = Some(session);
            is_new
        });
    }

    /// Ends the lease: no session may be used.
    pub fn lapse(&self) {
        self.until_nanos.store(0, Ordering::SeqCst);
        self.session.send_if_modified(|now| now.take().is_some());
    }

    /// The current time on the clock of this lease.
    pub fn now(&self) -> Moment {
        (self.clock)()
    }

    /// How long the lease is still valid.
    pub fn left(&self) -> Duration {
        Duration::from_nanos(self.until_nanos.load(Ordering::SeqCst).saturating_sub(self.now().nanos()))
    }
}

impl Lease {
    /// The session under which this peer may act now. Check this right before each external effect: if a future did not run for
    /// some seconds, it finds out here that the lease is over, before any message can tell it.
    pub fn session(&self) -> Option<u64> {
        let session = *self.session.borrow();
        session.filter(|_| (self.clock)().nanos() < self.until_nanos.load(Ordering::SeqCst))
    }

    /// Whether this peer may act under `session` now.
    pub fn holds(&self, session: u64) -> bool {
        self.session() == Some(session)
    }

    /// Waits until the session differs from `known`, and returns it. Cancel safe. Never returns if the keeper is gone and the
    /// caller already knows that there is no session.
    pub async fn changed_from(&mut self, known: Option<u64>) -> Option<u64> {
        let changed = self.session.wait_for(|now| *now != known).await.map(|now| *now);
        match changed {
            Ok(now) => now,
            Err(_) if known.is_some() => None,
            Err(_) => std::future::pending().await,
        }
    }

    /// Waits until this peer may no longer act under `session`. Cancel safe.
    pub async fn lapsed(&self, session: u64) {
        let mut seen = self.session.clone();
        // An error means that the keeper is gone, and the lease with it.
        let _ = seen.wait_for(|now| *now != Some(session)).await;
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    const LONG: Duration = Duration::from_secs(3600);

    #[tokio::test]
    async fn a_lease_holds_for_its_session_and_until_its_time() {
        let (keeper, lease) = lease();
        assert_eq!(lease.session(), None);

        keeper.hold(7, Moment::now() + LONG);
        assert!(lease.holds(7) && !lease.holds(6));

        keeper.hold(7, Moment::now());
        assert_eq!(lease.session(), None, "its time is over though nobody said so");
        assert!(keeper.left().is_zero());
    }

    #[tokio::test]
    async fn waiters_learn_of_a_lapse_and_of_a_new_session() {
        let (keeper, mut lease) = lease();
        keeper.hold(7, Moment::now() + LONG);
        assert_eq!(lease.changed_from(None).await, Some(7));
        let waiter = tokio::spawn({
            let lease = lease.clone();
            async move { lease.lapsed(7).await }
        });
        keeper.lapse();
        waiter.await.unwrap();
        assert_eq!(lease.changed_from(Some(7)).await, None);
        keeper.hold(8, Moment::now() + LONG);
        assert_eq!(lease.changed_from(None).await, Some(8));
        drop(keeper);
        assert_eq!(lease.changed_from(Some(7)).await, Some(8));
        lease.lapsed(8).await;
    }

    #[test]
    fn a_fifth_of_the_life_is_left_alone() {
        assert_eq!(usable(Duration::from_secs(2)), Duration::from_millis(1600));
    }
}
