//! Tells whether this peer may act: the lease of its session, as collectors and executors see it.
//!
//! The session loop (`rscaler::server::session`) renews the lease; collectors and executors must obey it. Only this machine's
//! clock decides whether the lease is valid, not a missing answer. So a peer that is cut off begins nothing new by the time the
//! others take over its work.
//!
//! Work in progress needs only the *tenure*, which lasts through a stall until the session has really ended.

pub mod awake;

use std::ops::Add;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use tokio::sync::watch;

/// The part of a session's lifetime that the peer does not use. It allows for the steps of the replicated clock
/// (`rscaler_scheduler::tick`) and for clocks that run at different speeds.
pub(crate) const MARGIN_PERCENT: u32 = 20;

/// While an action waits for the lease, it checks the lease at this interval.
const POLL_INTERVAL: Duration = Duration::from_millis(50);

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
pub fn usable(ttl: Duration) -> Duration {
    ttl * (100 - MARGIN_PERCENT) / 100
}

/// A source of the current time: [`Moment::now`], or a simulated clock.
pub(crate) type Clock = fn() -> Moment;

/// The handle through which the session loop renews the lease. There is one per peer.
pub struct Keeper {
    clock: Clock,
    session: watch::Sender<Option<u64>>,
    tenure: watch::Sender<Option<u64>>,
    until_nanos: Arc<AtomicU64>,
}

/// A peer's lease. Cheap to clone.
#[derive(Clone)]
pub struct Lease {
    clock: Clock,
    session: watch::Receiver<Option<u64>>,
    tenure: watch::Receiver<Option<u64>>,
    until_nanos: Arc<AtomicU64>,
}

/// Creates a keeper without a session and its lease. Both use this machine's clock.
pub fn lease() -> (Keeper, Lease) {
    lease_by(Moment::now)
}

/// Like [`lease`], with another clock.
pub fn lease_by(clock: Clock) -> (Keeper, Lease) {
    let session = watch::Sender::new(None);
    let tenure = watch::Sender::new(None);
    let until_nanos = Arc::new(AtomicU64::new(0));
    let lease = Lease {
        clock,
        session: session.subscribe(),
        tenure: tenure.subscribe(),
        until_nanos: Arc::clone(&until_nanos),
    };
    (Keeper { clock, session, tenure, until_nanos }, lease)
}

fn set(watched: &watch::Sender<Option<u64>>, session: Option<u64>) {
    watched.send_if_modified(|now| std::mem::replace(now, session) != session);
}

/// Waits until `watched` differs from `known`. Never returns if the keeper is gone and there is known to be no session.
async fn changed(watched: &mut watch::Receiver<Option<u64>>, known: Option<u64>) -> Option<u64> {
    let changed = watched.wait_for(|now| *now != known).await.map(|now| *now);
    match changed {
        Ok(now) => now,
        Err(_) if known.is_some() => None,
        Err(_) => std::future::pending().await,
    }
}

impl Keeper {
    /// Allows this session to be used until `until`.
    pub fn hold(&self, session: u64, until: Moment) {
        // The order matters: otherwise a reader could see the new session with the old time and take it for lapsed. The
        // previous session was already released.
        self.until_nanos.store(until.nanos(), Ordering::SeqCst);
        set(&self.session, Some(session));
        set(&self.tenure, Some(session));
    }

    /// Ends the lease, but not the tenure: nothing new may begin.
    pub fn suspend(&self) {
        self.until_nanos.store(0, Ordering::SeqCst);
        set(&self.session, None);
    }

    /// Ends the lease and the tenure: all work stops.
    pub fn lapse(&self) {
        self.suspend();
        set(&self.tenure, None);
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
        let session = (*self.session.borrow())?;
        let is_valid = (self.clock)().nanos() < self.until_nanos.load(Ordering::SeqCst);
        is_valid.then_some(session)
    }

    /// Whether this peer may act under `session` now.
    pub fn holds(&self, session: u64) -> bool {
        self.session() == Some(session)
    }

    /// Waits until the session differs from `known`, and returns it. Cancel safe. Never returns if the keeper is gone and the
    /// caller already knows that there is no session.
    pub async fn changed_from(&mut self, known: Option<u64>) -> Option<u64> {
        changed(&mut self.session, known).await
    }

    /// The session whose work in progress may go on, with or without a valid lease.
    pub fn tenure(&self) -> Option<u64> {
        *self.tenure.borrow()
    }

    /// Like [`Lease::changed_from`], for the tenure.
    pub async fn tenure_changed_from(&mut self, known: Option<u64>) -> Option<u64> {
        changed(&mut self.tenure, known).await
    }

    /// The right to act under `session`.
    pub fn permit(&self, session: u64) -> Permit {
        Permit { lease: self.clone(), session }
    }
}

/// A lease, for the work of one session. Cheap to clone.
#[derive(Clone)]
pub struct Permit {
    lease: Lease,
    session: u64,
}

impl Permit {
    /// Waits until the lease is valid. False if it never will be, because the tenure is over. Cancel safe.
    pub async fn granted(&self) -> bool {
        // This polls, because the lease expires by the clock without a message, and may be renewed before its keeper has noticed the
        // expiry.
        while !self.lease.holds(self.session) {
            if self.is_over() {
                return false;
            }
            tokio::time::sleep(POLL_INTERVAL).await;
        }
        true
    }

    /// Whether the tenure is over.
    pub fn is_over(&self) -> bool {
        self.lease.tenure() != Some(self.session) || self.lease.tenure.has_changed().is_err()
    }

    /// Waits until the tenure is over. Cancel safe.
    pub async fn ended(&self) {
        changed(&mut self.lease.tenure.clone(), Some(self.session)).await;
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
            async move { lease.permit(7).ended().await }
        });
        keeper.lapse();
        waiter.await.unwrap();
        assert_eq!(lease.changed_from(Some(7)).await, None);
        keeper.hold(8, Moment::now() + LONG);
        assert_eq!(lease.changed_from(None).await, Some(8));
        drop(keeper);
        assert_eq!(lease.changed_from(Some(7)).await, Some(8));
        lease.permit(8).ended().await;
    }

    #[tokio::test(start_paused = true)]
    async fn a_new_effect_waits_while_the_lease_is_suspended() {
        let (keeper, lease) = lease();
        keeper.hold(7, Moment::now() + LONG);
        keeper.suspend();
        let permit = lease.permit(7);
        assert_eq!((lease.session(), lease.tenure()), (None, Some(7)));
        assert!(tokio::time::timeout(POLL_INTERVAL * 10, permit.granted()).await.is_err());
        keeper.hold(7, Moment::now() + LONG);
        assert!(permit.granted().await);
        keeper.lapse();
        assert!(!permit.granted().await);
    }

    #[test]
    fn a_fifth_of_the_life_is_left_alone() {
        assert_eq!(usable(Duration::from_secs(2)), Duration::from_millis(1600));
    }
}
