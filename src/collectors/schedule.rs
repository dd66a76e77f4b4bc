//! Decides when each counter is read. Pure: times are passed in as milliseconds since the Unix epoch.
//!
//! A counter is due at multiples of its interval, plus an offset that depends on the node's name and spreads nodes over the whole
//! interval. So the counters of one node that have the same interval are read together, and their samples have the same
//! timestamp. Because the offset is a hash of the name, the schedule stays the same when another peer takes over the node.

use std::cmp::Reverse;
use std::collections::BinaryHeap;
use std::hash::Hasher as _;
use std::time::Duration;

use fnv::FnvHasher;

/// How long a new counter may wait for its first regular reading. If it would wait longer, it is read early, and those readings are
/// spread over `FIRST_SPREAD_MS`.
const FIRST_WAIT_MS_MAX: i64 = 15_000;
const FIRST_SPREAD_MS: i64 = 5_000;

/// How long a script is paused after it has reported that its service is absent from the host.
const ABSENT_MS: i64 = 300_000;

/// If the interval is at least this long, hosts are read at whole seconds.
const WHOLE_SECONDS_FROM_MS: i64 = 15_000;

/// When the counters of one interval are due on one node.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) struct Cadence {
    interval_ms: i64,
    offset_ms: i64,
}

impl Cadence {
    pub(super) fn new(interval: Duration, node: &str) -> Cadence {
        let interval_ms = i64::try_from(interval.as_millis()).unwrap_or(i64::MAX).max(1);
        Cadence { interval_ms, offset_ms: remainder(hash(node), interval_ms) }
    }

    /// Returns a host's schedule, rounded to whole seconds for long intervals. Hosts that are due together share wake-ups, CPU caches
    /// and a write to the log. Short intervals are not rounded, because they have too few seconds to spread the hosts over.
    pub(super) fn of_host(interval: Duration, host: &str) -> Cadence {
        let exact = Cadence::new(interval, host);
        // Round up, so that a reading is never made before its exact time.
        let delay_ms = (-exact.offset_ms).rem_euclid(exact.step_ms());
        Cadence { offset_ms: exact.offset_ms + delay_ms, ..exact }
    }

    fn step_ms(&self) -> i64 {
        if self.interval_ms < WHOLE_SECONDS_FROM_MS { 1 } else { 1000 }
    }

    /// The latest reading that is due at or before `now`.
    pub(super) fn last_due(&self, now_ms: i64) -> i64 {
        now_ms - (now_ms - self.offset_ms).rem_euclid(self.interval_ms)
    }

    /// The first reading that is due after `now`.
    pub(super) fn next_due(&self, now_ms: i64) -> i64 {
        self.last_due(now_ms) + self.interval_ms
    }

    /// Returns when the next reading is due, after a reading has found that its service is absent.
    pub(super) fn due_after_absent(&self, tick_ms: i64) -> i64 {
        self.last_due(tick_ms + ABSENT_MS).max(self.next_due(tick_ms))
    }

    /// Returns when the first reading is due on a peer that has just taken over the node. `newest` is the time of the counter's last
    /// sample. If the latest due reading is missing, it is made now.
    pub(super) fn first_due(&self, now_ms: i64, newest: Option<i64>) -> i64 {
        let last = self.last_due(now_ms);
        if newest.is_some_and(|newest| newest <= last - self.step_ms()) {
            last
        } else {
            self.next_due(now_ms)
        }
    }

    /// When a counter that has never been read gets its first reading, if its regular time is too far off. The nodes are spread over
    /// a few seconds.
    pub(super) fn at_once(&self, now_ms: i64) -> Option<i64> {
        (self.next_due(now_ms) - now_ms > FIRST_WAIT_MS_MAX)
            .then(|| now_ms + self.offset_ms % FIRST_SPREAD_MS)
    }

    /// How many readings were due after `from`, up to and including `to`. Both must be times at which a reading was due.
    pub(super) fn between(&self, from: i64, to: i64) -> u64 {
        u64::try_from((to - from) / self.interval_ms).unwrap_or(0)
    }
}

fn remainder(hash: u64, of: i64) -> i64 {
    let of = u64::try_from(of).unwrap_or(1).max(1);
    i64::try_from(hash % of).unwrap_or(0)
}

/// FNV-1a with a final mix. Unlike the standard library's hash it is the same on every peer and in every build.
pub(super) fn hash(name: &str) -> u64 {
    let mut hasher = FnvHasher::default();
    hasher.write(name.as_bytes());
    hasher.write(&[0]);
    let mut hash = hasher.finish();
    hash ^= hash >> 33;
    hash = hash.wrapping_mul(0xff51_afd7_ed55_8ccd);
    hash ^ (hash >> 33)
}

/// A queue of keys, ordered by time. One queue holds all nodes of this peer.
pub(super) struct TimerQueue<K> {
    heap: BinaryHeap<Reverse<(i64, u64, K)>>,
    next: u64,
}

impl<K: Ord> TimerQueue<K> {
    pub(super) fn new() -> TimerQueue<K> {
        TimerQueue { heap: BinaryHeap::new(), next: 0 }
    }

    pub(super) fn add(&mut self, at_ms: i64, key: K) {
        // The number keeps entries with the same time in the order in which they were added.
        self.heap.push(Reverse((at_ms, self.next, key)));
        self.next += 1;
    }

    /// Removes and returns the next entry if it is due at `now`.
    pub(super) fn pop_due(&mut self, now_ms: i64) -> Option<K> {
        if self.next_at()? > now_ms {
            return None;
        }
        self.heap.pop().map(|Reverse((_, _, key))| key)
    }

    pub(super) fn next_at(&self) -> Option<i64> {
        self.heap.peek().map(|Reverse((at, _, _))| *at)
    }

    pub(super) fn clear(&mut self) {
        self.heap.clear();
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    #[test]
    fn the_rhythm_of_a_series_never_changes() {
        // A change here would shift the timestamps of all series when peers are upgraded.
        assert_eq!(Cadence::new(Duration::from_secs(10), "web01").next_due(0), 7689);
    }

    #[test]
    fn who_takes_a_node_over_makes_the_reading_that_was_not_made() {
        let cadence = Cadence::new(Duration::from_secs(10), "web01");
        let last = cadence.last_due(1_000_000);
        let next = cadence.next_due(1_000_000);
        for (name, newest, expected) in [
            ("it was lost on the way", Some(last - 10_000), last),
            ("it was made", Some(last), next),
            ("there were never any", None, next),
        ] {
            assert_eq!(cadence.first_due(1_000_000, newest), expected, "{name}");
        }
    }

    #[test]
    fn what_is_absent_is_looked_for_every_five_minutes_or_at_its_interval() {
        for (seconds, pause_ms) in [(30, 300_000), (200, 200_000), (3600, 3_600_000)] {
            let cadence = Cadence::new(Duration::from_secs(seconds), "web01");
            let tick = cadence.last_due(1_000_000_000);
            assert_eq!(cadence.due_after_absent(tick) - tick, pause_ms);
        }
    }

    #[test]
    fn nodes_are_spread_over_the_interval() {
        let interval = Duration::from_secs(10);
        let offset = |cadence: Cadence| cadence.last_due(1_000_000).rem_euclid(10_000);
        let offsets: Vec<i64> = (0..1000).map(|i| offset(Cadence::new(interval, &format!("n{i}")))).collect();
        for tenth in 0..10 {
            let count = offsets.iter().filter(|offset| **offset / 1000 == tenth).count();
            assert!((60..150).contains(&count), "{count} nodes in second {tenth}");
        }
    }

    #[test]
    fn the_timer_queue_gives_what_is_due_in_order() {
        let mut timers = TimerQueue::new();
        timers.add(30, "c");
        timers.add(10, "a");
        timers.add(10, "b");
        assert_eq!(timers.next_at(), Some(10));
        assert_eq!(timers.pop_due(9), None);
        let due: Vec<_> = std::iter::from_fn(|| timers.pop_due(20)).collect();
        assert_eq!(due, ["a", "b"]);
        assert_eq!(timers.pop_due(30), Some("c"));
        assert_eq!(timers.next_at(), None);
    }

    proptest! {
        #[test]
        fn readings_are_due_one_interval_apart(
            seconds in 1u64..100_000, node in "[a-z0-9]{1,20}", now in 0i64..4_000_000_000_000,
        ) {
            let cadence = Cadence::new(Duration::from_secs(seconds), &node);
            let last = cadence.last_due(now);
            let next = cadence.next_due(now);
            prop_assert!(last <= now && now < next);
            prop_assert_eq!((next - last, cadence.between(last, next)), (cadence.interval_ms, 1));
            prop_assert_eq!((cadence.last_due(next), cadence.next_due(last)), (next, next));
        }
    }

    #[test]
    fn hosts_share_the_whole_seconds_of_a_long_interval() {
        let times = |seconds| {
            let due =
                |host| Cadence::of_host(Duration::from_secs(seconds), &format!("web{host}")).next_due(0);
            (0..1000).map(due).collect::<std::collections::BTreeSet<_>>()
        };
        assert!(times(15).into_iter().eq((1..=15).map(|second| second * 1000)));
        assert!(times(2).len() > 500);
    }

    #[test]
    fn no_reading_is_repeated_if_a_host_moves_between_releases() {
        let interval = Duration::from_secs(15);
        let old = Cadence::new(interval, "web01");
        let new = Cadence::of_host(interval, "web01");
        let now = old.next_due(0) + 3000;
        assert_ne!(old, new);
        assert!(new.first_due(now, Some(old.last_due(now))) > now);
        assert!(new.last_due(now) >= old.last_due(now));
    }
}
