//! Advances the replicated clock.
//!
//! The replicated clock moves in steps, so it can lag behind by up to one step. If a session is renewed just before a step, its
//! lifetime starts at the lagging time, and so may end one step early for its owner. For this reason a step is never larger
//! than [`STEP_MAX`], which is part of the margin by which owners stop before their session ends
//! (`rscaler_lease::MARGIN_PERCENT`). If a leader is late by more than that, the rest of the time is not counted. This is
//! always safe, because it only makes leases last longer.
//!
//! Each write wakes all peers and syncs their disks. So while the control plane only monitors, two of three ticks are unhurried.
//! The steps stay as small, and any other command is applied after the ticks that were proposed before it.

use std::time::Duration;

use rscaler_command::Command;
use rscaler_handle::{EngineError, Handle, SubmitError};
use rscaler_model::Actor;
use rscaler_state::{State, only_monitors};
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep, sleep_until};
use tracing::{debug, warn};

use super::WallClock;

/// How often the clock moves if no deadline needs an earlier tick.
pub const EVERY: Duration = Duration::from_millis(200);
/// How many ticks share a write while the control plane only monitors.
const TICKS_IN_QUIET_WRITE: u32 = 3;
/// Unhurried commands are committed together with a tick. The next such command is sent this long before a write, which leaves time for
/// the previous answer to arrive and for the command to reach the leader.
pub const LEAD: Duration = Duration::from_millis(50);
/// The largest step. With a session lifetime of 2 s and a margin of 400 ms, 50 ms remain for clocks that run at different
/// speeds.
const STEP_MAX: Duration = Duration::from_millis(350);
/// The shortest pause between two ticks.
const PAUSE_MIN: Duration = Duration::from_millis(10);
/// How long to try to commit one tick. A leader that can't commit for longer will probably not stay the leader.
const TIMEOUT: Duration = Duration::from_secs(2);
/// The pause after a failed tick.
const RETRY_PAUSE: Duration = Duration::from_millis(50);

/// The longest that an unhurried command waits for the next write.
pub fn write_interval(state: &State) -> Duration {
    let quiet = EVERY * TICKS_IN_QUIET_WRITE;
    // The deadline must be more than two intervals away, because the last ticks may be committed twice if the leader changes.
    let is_far = until_deadline(state).is_none_or(|until| until > quiet * 2);
    if is_far && only_monitors(state) { quiet } else { EVERY }
}

fn until_deadline(state: &State) -> Option<Duration> {
    state.next_deadline().map(|at| at.since(state.clock().elapsed))
}

/// Proposes ticks for `term`. Never returns; cancel safe.
pub(crate) async fn run(handle: Handle, term: u64, wall: WallClock) {
    let mut steps = Steps::default();
    let mut unhurried = JoinSet::new();
    let mut is_steady = false;
    loop {
        let now = Instant::now();
        let (first, step) = steps.next(now);
        let delta_ms = u32::try_from(step.as_millis()).unwrap_or(u32::MAX);
        let tick = Command::Tick { term, first, delta_ms, wall: wall() };
        let has_room = unhurried.len() + 1 < TICKS_IN_QUIET_WRITE as usize;
        if is_steady && has_room && handle.read(write_interval) > EVERY {
            let handle = handle.clone();
            unhurried.spawn(async move { drop(handle.submit_unhurried(TIMEOUT, Actor::System, tick).await) });
            steps.count_until(now);
            sleep_until(now + EVERY).await;
            continue;
        }
        let answer = handle.submit_within(TIMEOUT, None, Actor::System, tick).await;
        // Pending unhurried ticks are cancelled, so that a failed one is not retried after later ticks.
        unhurried.shutdown().await;
        is_steady = answer.is_ok();
        match answer {
            Ok(_) => steps.count_until(now),
            Err(SubmitError::Rejected(rejection)) => {
                // Another peer has become the leader, but the watch that ends this loop has not noticed it yet.
                debug!(term, %rejection, "tick refused");
                sleep(RETRY_PAUSE).await;
                continue;
            }
            Err(SubmitError::Engine(error)) => {
                if let EngineError::Unknown(_) = error {
                    steps.count_until(now);
                }
                warn!(term, %error, "a tick could not be committed");
                sleep(RETRY_PAUSE).await;
                continue;
            }
        }
        sleep_until(now + pause(handle.read(until_deadline))).await;
    }
}

/// The time from one tick to the next. Pure.
fn pause(until_deadline: Option<Duration>) -> Duration {
    until_deadline.unwrap_or(EVERY).clamp(PAUSE_MIN, EVERY)
}

/// Measures the time between ticks on the leader's own clock.
#[derive(Default)]
struct Steps {
    /// When the last tick that was committed, or may have been, was proposed.
    last: Option<Instant>,
}

impl Steps {
    /// Whether the tick proposed at `now` is the first, and by how much it advances the clock.
    fn next(&self, now: Instant) -> (bool, Duration) {
        match self.last {
            None => (true, Duration::ZERO),
            Some(last) => (false, now.saturating_duration_since(last).min(STEP_MAX)),
        }
    }

    /// Called if the tick proposed at `at` was committed, or may have been. Its time must not be counted again.
    fn count_until(&mut self, at: Instant) {
        self.last = Some(at);
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use proptest::prelude::*;
    use rscaler_model::Capabilities;
    use rscaler_state::SESSION_TTL;

    use super::*;
    use rscaler_handle::wall_clock;

    #[test]
    fn the_largest_step_fits_into_the_leases_margin() {
        assert!(STEP_MAX < SESSION_TTL - rscaler_lease::usable(SESSION_TTL));
        assert!(EVERY < STEP_MAX);
    }

    #[test]
    fn a_deadline_is_met_and_nothing_spins() {
        assert_eq!(pause(None), EVERY);
        assert_eq!(pause(Some(Duration::from_millis(70))), Duration::from_millis(70));
        assert_eq!(pause(Some(Duration::ZERO)), PAUSE_MIN);
        assert_eq!(pause(Some(Duration::from_secs(9))), EVERY);
    }

    proptest! {
        /// Each tick is proposed some time after the previous one and may fail. The sum of the committed steps never exceeds
        /// the time since the first tick, and no step exceeds the maximum.
        #[test]
        fn the_clock_never_runs_faster_than_time(
            pauses in prop::collection::vec((0u64..5_000, any::<bool>()), 1..60),
        ) {
            let start = Instant::now();
            let mut now = start;
            let mut steps = Steps::default();
            let mut counted = Duration::ZERO;
            let mut begun = None;
            for (pause_ms, is_committed) in pauses {
                now += Duration::from_millis(pause_ms);
                let (first, step) = steps.next(now);
                prop_assert!(step <= STEP_MAX);
                prop_assert_eq!(first, begun.is_none());
                if is_committed {
                    steps.count_until(now);
                    counted += step;
                    begun.get_or_insert(now);
                }
                prop_assert!(counted <= now.duration_since(begun.unwrap_or(start)));
            }
        }
    }

    #[tokio::test]
    async fn ticks_share_a_write_only_if_no_event_is_recent_and_no_deadline_is_near() {
        let handle = rscaler_handle::in_memory::InMemoryEngine::start().await;
        let pass = async |delta_ms: u32| {
            let wall = handle.read(|state| state.clock().wall) + Duration::from_millis(delta_ms.into());
            handle
                .submit(Actor::System, Command::Tick { term: 1, first: false, delta_ms, wall })
                .await
                .unwrap();
            handle.read(write_interval)
        };
        crate::levels::run(handle.clone()).await;
        let peer = handle.local();
        let api_url = String::new();
        let wall = handle.read(|state| state.clock().wall);
        let open =
            Command::OpenSession { peer, boot: 1, capabilities: Capabilities::default(), api_url, wall };
        handle.submit(Actor::Peer(peer), open).await.unwrap();
        let epoch = handle.read(|state| state.session(peer).unwrap().epoch);
        assert_eq!(pass(100).await, EVERY);
        for _ in 0..12 {
            pass(1000).await;
            let wall = handle.read(|state| state.clock().wall);
            handle.submit(Actor::Peer(peer), Command::RenewSession { peer, epoch, wall }).await.unwrap();
        }
        assert_eq!(pass(500).await, EVERY * 3);
        assert_eq!(pass(500).await, EVERY, "the session ends in a second");
    }

    #[tokio::test]
    async fn time_passes_while_it_runs_and_ticks_of_earlier_terms_are_refused() {
        let handle = rscaler_handle::in_memory::InMemoryEngine::start().await;
        let before = handle.read(|state| state.clock());
        let ticking = tokio::spawn(run(handle.clone(), 5, wall_clock));
        tokio::time::timeout(Duration::from_secs(20), async {
            while handle.read(|state| state.clock().elapsed.since(before.elapsed))
                < Duration::from_millis(500)
            {
                sleep(Duration::from_millis(20)).await;
            }
        })
        .await
        .unwrap();
        ticking.abort();
        assert!(handle.read(|state| state.clock().wall) > before.wall);
        let stale = Command::Tick { term: 4, first: false, delta_ms: 100, wall: wall_clock() };
        assert!(matches!(handle.submit(Actor::System, stale).await, Err(SubmitError::Rejected(_))));
    }
}
