//! The clock for the schedule of readings and the timestamps of samples. It follows this machine's clock as long as that agrees
//! with the control plane's.
//!
//! A machine's clock can be set wrong at any moment, and be corrected again. Samples must not get such a time, but the control
//! plane needs some seconds to find out which clock is wrong. Until then this clock runs on from its last value, and that value
//! is compared with the control plane's time at the last tick.

use std::time::Duration;

use rscaler_handle::Handle;
use rscaler_model::Timestamp;
use tokio::time::Instant;

use rscaler_handle::wall_clock;

/// If a clock and the monotonic clock drift apart by this much, the clock was set.
const CLOCK_SET: Duration = Duration::from_secs(2);
/// Two clocks agree if they differ by at most this. The control plane tolerates 5 s, and a tick may arrive 2 s late.
const AGREES: Duration = Duration::from_secs(7);
/// After the machine's clock was wrong, it must come this close to the control plane's clock before it is used again.
const AGREES_AGAIN: Duration = Duration::from_secs(3);

/// A clock that agrees with the control plane's to within some seconds, but also advances between ticks.
pub(super) struct Clock {
    handle: Handle,
    time: SharedTime,
}

impl Clock {
    pub(super) fn new(handle: Handle) -> Clock {
        let shared = handle.read(|state| state.shared_wall());
        Clock { handle, time: SharedTime::new(Instant::now(), wall_clock(), shared) }
    }

    /// The time to use now.
    pub(super) fn now(&mut self) -> Timestamp {
        let local = self.handle.local();
        let (shared, is_wrong) =
            self.handle.read(|state| (state.shared_wall(), state.clock_error(local).is_some()));
        self.time.read(Instant::now(), wall_clock(), shared, is_wrong)
    }

    /// Whether the last returned time agrees with the control plane's. If not, either the machine's or the control plane's
    /// clock will soon be corrected.
    pub(super) fn is_shared(&self) -> bool {
        self.time.is_shared
    }

    /// By how much this clock jumped since the last call, if it did.
    pub(super) fn was_set(&mut self) -> Option<Duration> {
        self.now();
        self.time.was_set.take()
    }
}

/// The logic of [`Clock`], without access to real clocks and the state.
struct SharedTime {
    /// When the last tick arrived, and what the control plane's clock showed in it.
    tick: (Instant, Timestamp),
    /// When this clock was last read, and what it returned.
    last: (Instant, Timestamp),
    /// Whether this clock follows the machine's.
    follows_machine: bool,
    is_shared: bool,
    was_set: Option<Duration>,
}

impl SharedTime {
    fn new(now: Instant, machine: Timestamp, shared: Timestamp) -> SharedTime {
        let tick = (now, shared);
        let last = (now, machine);
        SharedTime { tick, last, follows_machine: true, is_shared: false, was_set: None }
    }

    /// The time to use at `now`. `machine` is the machine's clock, `shared` the control plane's clock at the last tick.
    /// `is_wrong` is true if the control plane has found that the machine's clock is wrong.
    fn read(&mut self, now: Instant, machine: Timestamp, shared: Timestamp, is_wrong: bool) -> Timestamp {
        if shared != self.tick.1 {
            self.tick = (now, shared);
        }
        let shared = extrapolate(self.tick, now);
        let before = extrapolate(self.last, now);
        let agrees = if self.follows_machine { AGREES } else { AGREES_AGAIN };
        self.follows_machine = distance(machine, shared) <= agrees;
        let shown = if self.follows_machine {
            machine
        } else if is_wrong && distance(before, shared) > AGREES {
            shared
        } else {
            before
        };
        self.is_shared = distance(shown, shared) <= AGREES;
        self.was_set = Some(distance(shown, before)).filter(|moved| *moved >= CLOCK_SET).or(self.was_set);
        self.last = (now, shown);
        shown
    }
}

/// What a clock shows at `now` if it showed `shown` at the instant `at`.
fn extrapolate((at, shown): (Instant, Timestamp), now: Instant) -> Timestamp {
    shown + now.saturating_duration_since(at)
}

fn distance(one: Timestamp, other: Timestamp) -> Duration {
    one.since(other).max(other.since(one))
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use rscaler_command::Command;
    use rscaler_handle::in_memory::InMemoryEngine;
    use rscaler_model::Actor;

    use super::*;

    const BEGIN_MS: i64 = 1_800_000_000_000;
    const HOUR_MS: i64 = 3_600_000;

    /// Reads the clock every half second. The errors of the machine's and the control plane's clocks are given in milliseconds.
    struct World {
        begin: Instant,
        passed: Duration,
        time: SharedTime,
        times_set: usize,
    }

    impl World {
        fn new(machine: i64, shared: i64) -> World {
            let begin = Instant::now();
            let time = SharedTime::new(begin, Timestamp(BEGIN_MS + machine), Timestamp(BEGIN_MS + shared));
            World { begin, passed: Duration::ZERO, time, times_set: 0 }
        }

        /// Lets time pass. Returns the smallest and largest error of the clock while it agreed with the control plane's.
        fn pass(&mut self, ms: u64, machine: i64, shared: i64, is_wrong: bool) -> Option<(i64, i64)> {
            let mut errors = Vec::new();
            for _ in 0..ms / 500 {
                self.passed += Duration::from_millis(500);
                let truth = Timestamp(BEGIN_MS) + self.passed;
                let late = self.passed.as_millis() as i64 * 7 % 1_900;
                let machine = Timestamp(truth.0 + machine);
                let shared = Timestamp(truth.0 - late + shared);
                let shown = self.time.read(self.begin + self.passed, machine, shared, is_wrong);
                self.times_set += usize::from(self.time.was_set.take().is_some());
                if self.time.is_shared {
                    errors.push(shown.0 - truth.0);
                }
            }
            Some((*errors.iter().min()?, *errors.iter().max()?))
        }
    }

    #[test]
    fn a_clock_that_swings_is_never_followed() {
        let mut world = World::new(0, 0);
        assert_eq!(world.pass(10_000, 0, 0, false), Some((0, 0)));
        for swing in [-HOUR_MS / 2, HOUR_MS / 2, 40 * 24 * HOUR_MS] {
            for _ in 0..10 {
                assert_eq!(world.pass(2_000, swing, 0, false), Some((0, 0)), "while it is away");
                assert_eq!(world.pass(2_000, 0, 0, false), Some((0, 0)), "and back");
            }
            assert_eq!(world.pass(3_000, swing, 0, false), Some((0, 0)));
            assert_eq!(world.pass(600_000, swing, 0, true), Some((0, 0)), "once it was found wrong");
            assert_eq!(world.pass(10_000, 0, 0, true), Some((0, 0)), "once it is right again");
        }
        assert_eq!(world.times_set, 0, "no reading is planned anew");
    }

    #[test]
    fn what_the_control_plane_does_not_share_waits_until_one_of_both_is_corrected() {
        for shared in [-HOUR_MS, HOUR_MS] {
            let mut world = World::new(0, shared);
            assert_eq!(
                world.pass(3_000, 0, shared, false),
                None,
                "the control plane stood still, or this machine is wrong"
            );
            assert_eq!(world.pass(3_000, 0, 0, false), Some((0, 0)), "it stood still");
            // Now the clocks of most peers are set wrong.
            assert_eq!(world.pass(3_000, 0, shared, false), None);
            let (least, most) = world.pass(600_000, 0, shared, true).unwrap();
            assert!(least >= shared - 1_900 && most <= shared, "{least} to {most}");
            assert_eq!(world.times_set, 1);
            assert_eq!(
                world.pass(3_000, shared, shared, false),
                Some((shared, shared)),
                "now this one is, too"
            );
        }
    }

    #[test]
    fn a_small_error_moves_this_clock_once_at_most() {
        for error in (-9_000..=9_000).step_by(500) {
            let mut world = World::new(error, 0);
            world.pass(3_000, error, 0, false);
            world.pass(60_000, error, 0, error.abs() > 5_000);
            assert!(world.times_set <= 1, "{error} ms: {}", world.times_set);
            assert!(world.time.is_shared, "{error} ms");
        }
    }

    #[tokio::test]
    async fn a_clock_that_the_control_plane_found_wrong_is_corrected() {
        let handle = InMemoryEngine::start().await;
        let mut clock = Clock::new(handle.clone());
        assert!(clock.now().since(wall_clock()) < Duration::from_secs(1));
        let day = Duration::from_secs(86_400);
        // The control plane's time runs a day behind this machine's clock.
        InMemoryEngine::set_clock(&handle, wall_clock() - day).await.unwrap();
        let peer = handle.local();
        let epoch = handle.read(|state| state.session(peer).unwrap().epoch);
        for _ in 0..5 {
            let renew = Command::RenewSession { peer, epoch, wall: wall_clock() };
            handle.submit(Actor::System, renew).await.unwrap();
            let wall = handle.read(|state| state.clock().wall);
            let tick = Command::Tick { term: 1, first: false, delta_ms: 1000, wall };
            handle.submit(Actor::System, tick).await.unwrap();
        }
        let agreed = handle.read(|state| state.clock().wall);
        let error = distance(clock.now(), agreed);
        assert!(error < Duration::from_secs(30) && clock.is_shared(), "{error:?}");
    }
}
