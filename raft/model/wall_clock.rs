//! The control plane's wall clock. It is computed from the clocks of all peers, so that a single wrong clock can't move it.
//!
//! A peer reports its wall clock when it opens its session, and whenever it renews it. The state keeps the *offset* between
//! that clock and the replicated monotonic clock ([`PeerClocks`]). The control plane's clock is the monotonic clock plus the
//! *agreed* offset: the median of the peers' offsets, if those of a majority of all voters lie within [`TOLERANCE`]. The
//! agreed offset stays until the peers agree on another one.
//!
//! | voters | a clock that is wrong |
//! | --- | --- |
//! | one | is followed once it has kept its new time for [`SETTLES_AFTER`]; its correction is followed in the same way |
//! | two | changes nothing: both have to agree |
//! | three and more | changes nothing, as long as a majority is right |
//!
//! If a clock is *set* while its peer runs, it does not count until it has kept its new time for [`SETTLES_AFTER`], unless
//! the new time is the agreed one. The clock of a peer that opens a session counts at once: the control plane may have been
//! stopped for weeks, and then the time has really passed.
//!
//! Small differences never set the clock back: it stands still until the agreed time has caught up. It goes back only if the
//! agreed time is more than twice the tolerance behind, because then the clock was wrong before.

use std::time::Duration;

use crate::{Elapsed, PeerClock, PeerClocks, PeerId, Timestamp};

/// Two clocks count as agreeing if they differ by no more than this. Synchronized clocks differ by much less, but a peer's report may take
/// a second to arrive.
pub const TOLERANCE: Duration = Duration::from_secs(5);
/// How long a clock that was set has to keep its new time before it counts.
pub const SETTLES_AFTER: Duration = Duration::from_secs(60);
/// A report of a clock that is older than this is ignored, because its peer no longer has a session.
const REPORT_AGE_MAX: Duration = Duration::from_secs(2);
/// After the wall clock has jumped, it must run for this long before data is deleted that is old only by the new time.
pub const BELIEVED_AFTER: Duration = Duration::from_secs(7 * 24 * 3600);
/// How long a clock has to differ before this is reported. When the leader changes, clocks seem to differ for a moment.
const REPORTED_AFTER: Duration = Duration::from_secs(3);

/// A peer's clock has begun to differ from the agreed time, or agrees with it again.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct News {
    /// The peer whose clock this is about.
    pub peer: PeerId,
    /// How many ms the clock is ahead, negative if it is behind; `None` if it agrees again.
    pub ahead_ms: Option<i64>,
}

impl PeerClocks {
    /// Records what the wall clock of `peer` shows. `begins` says that the peer opens a session.
    pub fn hear(&mut self, peer: PeerId, wall: Timestamp, begins: bool, now: Elapsed) {
        let offset = wall.0.saturating_sub(millis(now));
        let before = self.peers.get(&peer).copied();
        let is_as_agreed = self.agreed.is_some_and(|agreed| are_near(agreed, offset));
        let counts_from = match before {
            Some(before) if !begins && !is_as_agreed => {
                if are_near(before.offset, offset) {
                    before.counts_from
                } else {
                    now + SETTLES_AFTER
                }
            }
            _ => now,
        };
        let (differs_since, is_wrong) = before.map_or((None, false), |b| (b.differs_since, b.is_wrong));
        self.peers.insert(peer, PeerClock { offset, heard: now, counts_from, differs_since, is_wrong });
    }

    /// Updates the agreed offset, if the clocks of a majority of `voters` agree at `now`.
    pub fn agree(&mut self, voters: &[PeerId], now: Elapsed) {
        let clocks = voters
            .iter()
            .filter_map(|peer| self.peers.get(peer))
            .filter(|clock| has_recent_report(clock, now) && clock.counts_from <= now);
        if let Some(agreed) = majority(clocks.map(|clock| clock.offset).collect(), voters.len()) {
            self.agreed = Some(agreed);
        }
    }

    /// The wall clock at `now` by the agreed offset; `None` if the peers have never agreed yet.
    pub fn shared(&self, now: Elapsed) -> Option<Timestamp> {
        Some(Timestamp(self.agreed?.saturating_add(millis(now))))
    }

    /// The wall clock at `now`. `shown` is what the leader's own clock shows. This is more exact than the reports of the
    /// peers, so it is used if it agrees with them. `before` is the wall clock so far.
    pub fn wall(&self, now: Elapsed, shown: Timestamp, before: Timestamp) -> Timestamp {
        // No peer has reported its clock yet. This is the first entry of a control plane.
        let Some(expected) = self.shared(now) else { return before.max(shown) };
        let wall = if are_near(expected.0, shown.0) { shown } else { expected };
        if wall < before && before.since(wall) <= TOLERANCE * 2 { before } else { wall }
    }

    /// Notes which clocks differ from the agreed time, and returns what has changed.
    pub fn compare(&mut self, now: Elapsed) -> Vec<News> {
        let Some(agreed) = self.agreed else { return Vec::new() };
        let mut news = Vec::new();
        for (peer, clock) in self.peers.iter_mut().filter(|(_, clock)| has_recent_report(clock, now)) {
            if are_near(agreed, clock.offset) {
                clock.differs_since = None;
                if std::mem::take(&mut clock.is_wrong) {
                    news.push(News { peer: *peer, ahead_ms: None });
                }
            } else {
                let since = *clock.differs_since.get_or_insert(now);
                if !clock.is_wrong && now.since(since) >= REPORTED_AFTER {
                    clock.is_wrong = true;
                    news.push(News { peer: *peer, ahead_ms: Some(clock.offset.saturating_sub(agreed)) });
                }
            }
        }
        news
    }

    /// How many ms the clock of `peer` is ahead of the agreed time, negative if it is behind; `None` if it agrees.
    pub fn error_of(&self, peer: PeerId) -> Option<i64> {
        let clock = self.peers.get(&peer).filter(|clock| clock.is_wrong)?;
        let agreed = self.agreed?;
        // The clock may be right again, although `is_wrong` is not updated yet.
        (!are_near(agreed, clock.offset)).then(|| clock.offset.saturating_sub(agreed))
    }
}

/// The clock by which old data is deleted. `before` is what it showed `step` ago, and `steady` is how long the wall clock
/// has run without a jump. After a jump this clock follows the wall clock at twice the speed of time, or takes over its time
/// once the jump has stood for [`BELIEVED_AFTER`]. So there is time to notice a wrong clock before anything is deleted
/// because of it.
pub fn expiry(before: Timestamp, wall: Timestamp, step: Duration, steady: Duration) -> Timestamp {
    let is_new = before == Timestamp::default();
    if is_new || steady >= BELIEVED_AFTER { wall } else { (before + step * 2).min(wall) }
}

fn has_recent_report(clock: &PeerClock, now: Elapsed) -> bool {
    now.since(clock.heard) <= REPORT_AGE_MAX
}

/// The median of `offsets`, if a majority of `voters` has offsets that are near each other.
fn majority(mut offsets: Vec<i64>, voters: usize) -> Option<i64> {
    offsets.sort_unstable();
    let needed = voters / 2 + 1;
    let is_shared = offsets.windows(needed).any(|some| are_near(some[0], some[needed - 1]));
    // The median is one of the agreeing offsets, because more than half of all offsets agree.
    is_shared.then(|| offsets[(offsets.len() - 1) / 2])
}

fn are_near(one: i64, other: i64) -> bool {
    u128::from(one.abs_diff(other)) <= TOLERANCE.as_millis()
}

fn millis(elapsed: Elapsed) -> i64 {
    i64::try_from(elapsed.0).unwrap_or(i64::MAX)
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use proptest::prelude::*;

    use super::*;

    const DAY_MS: i64 = 86_400_000;
    const BEGIN_MS: i64 = 1_800_000_000_000;

    /// Peers with their own wall clocks, which they report every 400 ms.
    struct Plane {
        clocks: PeerClocks,
        voters: Vec<PeerId>,
        now: Elapsed,
        wall: Timestamp,
        news: Vec<News>,
    }

    impl Plane {
        fn new(errors: &[i64]) -> Plane {
            let voters = (1..=errors.len() as u64).map(PeerId).collect();
            let now = Elapsed(0);
            let mut plane = Plane {
                clocks: PeerClocks::default(),
                voters,
                now,
                wall: Timestamp(BEGIN_MS),
                news: Vec::new(),
            };
            plane.say(errors, true);
            plane
        }

        fn say(&mut self, errors: &[i64], begins: bool) {
            for (peer, error) in self.voters.clone().into_iter().zip(errors) {
                let shown = Timestamp(BEGIN_MS + self.now.0 as i64 + error);
                self.clocks.hear(peer, shown, begins, self.now);
                self.clocks.agree(&self.voters, self.now);
            }
        }

        /// Lets `ms` pass; the first peer leads.
        fn pass(&mut self, ms: u64, errors: &[i64]) {
            for _ in 0..ms / 400 {
                self.now = self.now + Duration::from_millis(400);
                self.say(errors, false);
                let shown = Timestamp(BEGIN_MS + self.now.0 as i64 + errors[0]);
                self.wall = self.clocks.wall(self.now, shown, self.wall);
                self.news.extend(self.clocks.compare(self.now));
            }
        }

        /// How far the control plane's clock is ahead.
        fn error(&self) -> i64 {
            self.wall.0 - BEGIN_MS - self.now.0 as i64
        }
    }

    #[test]
    fn whose_clock_is_followed() {
        let day = DAY_MS;
        type Row = (&'static str, &'static [i64], &'static [i64], i64, i64);
        let table: [Row; 8] = [
            ("one of three jumps", &[0, 0, 0], &[DAY_MS, 0, 0], 0, 0),
            ("one of three jumps back", &[0, 0, 0], &[-DAY_MS, 0, 0], 0, 0),
            ("two of three jump together", &[0, 0, 0], &[DAY_MS, DAY_MS, 0], 0, day),
            ("two of three jump apart", &[0, 0, 0], &[DAY_MS, -DAY_MS, 0], 0, 0),
            ("one of two jumps", &[0, 0], &[DAY_MS, 0], 0, 0),
            ("both of two jump", &[0, 0], &[-DAY_MS, -DAY_MS], 0, -day),
            ("the only one jumps", &[0], &[DAY_MS], 0, day),
            ("two of five, and two are away", &[0, 0, 0, 0, 0], &[DAY_MS, DAY_MS, 0], 0, 0),
        ];
        for (name, before, after, soon, later) in table {
            let mut plane = Plane::new(before);
            plane.pass(10_000, before);
            plane.pass(20_000, after);
            assert_eq!(plane.error(), soon, "{name}, after 20 s");
            plane.pass(60_000, after);
            assert_eq!(plane.error(), later, "{name}, after 80 s");
            plane.pass(80_000, before);
            assert_eq!(plane.error(), 0, "{name}, once all are right again");
        }
    }

    #[test]
    fn a_control_plane_that_stood_still_follows_its_peers_at_once() {
        for (voters, heard, follows) in [(1, 1, true), (3, 1, false), (3, 2, true), (3, 3, true)] {
            let mut plane = Plane::new(&vec![0; voters]);
            plane.pass(10_000, &vec![0; voters]);
            plane.now = plane.now + REPORT_AGE_MAX * 2;
            let late = vec![30 * DAY_MS; heard];
            plane.say(&late, true);
            plane.pass(400, &late);
            let error = plane.error();
            assert_eq!(error == 30 * DAY_MS, follows, "{heard} of {voters}: {error}");
        }
    }

    #[test]
    fn a_wrong_clock_is_reported_once_and_so_is_its_end() {
        let mut plane = Plane::new(&[0, 0, 0]);
        plane.pass(10_000, &[0, 0, 0]);
        plane.pass(2_000, &[0, 0, 9_000]);
        plane.pass(10_000, &[0, 0, 0]);
        assert!(plane.news.is_empty(), "it was over before anybody had to know");
        plane.pass(600_000, &[0, 0, 9_000]);
        assert_eq!(plane.clocks.error_of(PeerId(3)), Some(9_000));
        plane.pass(10_000, &[0, 0, 100]);
        let reported = |ahead_ms| News { peer: PeerId(3), ahead_ms };
        assert_eq!(plane.news, [reported(Some(9_000)), reported(None)]);
        assert_eq!(plane.clocks.error_of(PeerId(3)), None);
    }

    #[test]
    fn a_clock_that_is_a_little_late_stops_the_time_and_never_sets_it_back() {
        let mut plane = Plane::new(&[4_000, 0, 0]);
        plane.pass(10_000, &[4_000, 0, 0]);
        let before = plane.wall;
        // Another peer leads now, whose clock is behind.
        plane.voters.swap(0, 1);
        for _ in 0..20 {
            let last = plane.wall;
            plane.pass(400, &[0, 4_000, 0]);
            assert!(plane.wall >= last);
        }
        assert!(plane.wall > before, "it has caught up");
    }

    #[test]
    fn what_is_stored_expires_by_a_jump_only_after_a_week() {
        let second = Duration::from_secs(1);
        let day = Duration::from_secs(86_400);
        let before = Timestamp(BEGIN_MS);
        let jumped = Timestamp(BEGIN_MS + 40 * DAY_MS);
        assert_eq!(expiry(Timestamp(0), before, second, second), before, "the first tick");
        assert_eq!(expiry(before, jumped, second, day), before + second * 2);
        assert_eq!(expiry(before, jumped, second, day * 7), jumped);
        assert_eq!(expiry(jumped, before, second, second), before, "it is never ahead of the wall clock");
    }

    proptest! {
        /// The agreed offset lies among those of the majority, whatever a minority reports, and in whatever order the
        /// reports come.
        #[test]
        fn a_minority_moves_nothing(
            right in prop::collection::vec(-2_000i64..2_000, 1..6),
            wrong in prop::collection::vec(any::<i64>(), 0..5),
            swaps in prop::collection::vec((0usize..11, 0usize..11), 0..12),
        ) {
            let wrong = &wrong[..wrong.len().min(right.len() - 1)];
            let mut all: Vec<i64> = right.iter().chain(wrong).copied().collect();
            let agreed = majority(all.clone(), all.len()).unwrap();
            let least = right.iter().min().unwrap();
            let most = right.iter().max().unwrap();
            prop_assert!((*least..=*most).contains(&agreed), "{agreed} of {all:?}");
            let count = all.len();
            for (one, other) in swaps {
                all.swap(one % count, other % count);
            }
            prop_assert_eq!(majority(all, count), Some(agreed));
        }

        /// The agreed time is near the clocks of a majority of all voters, or no time is agreed.
        #[test]
        fn only_a_majority_agrees(
            offsets in prop::collection::vec(-20_000i64..20_000, 0..7),
            silent in 0usize..7,
        ) {
            let voters = offsets.len() + silent;
            if let Some(agreed) = majority(offsets.clone(), voters) {
                let near = offsets.iter().filter(|offset| are_near(**offset, agreed)).count();
                prop_assert!(near > voters / 2, "{near} of {voters}");
            }
        }

        /// The wall clock never goes back by a little.
        #[test]
        fn it_goes_back_far_or_not_at_all(
            agreed in -100_000i64..100_000,
            shown in -100_000i64..100_000,
            before in -100_000i64..100_000,
        ) {
            let clocks = PeerClocks { agreed: Some(agreed), ..PeerClocks::default() };
            let wall = clocks.wall(Elapsed(0), Timestamp(shown), Timestamp(before));
            prop_assert!(wall.0 >= before || u128::from(before.abs_diff(wall.0)) > TOLERANCE.as_millis() * 2);
            prop_assert!(wall.0 == before || are_near(wall.0, agreed));
        }
    }
}
