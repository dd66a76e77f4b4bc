//! Distinguishes a disk that hangs from a process that was paused.

use std::time::{Duration, Instant};

/// Measures how long some work has made no progress while this process was running.
///
/// The clock keeps running while a virtual machine is paused or migrated. That time must not count, because work that was in progress
/// finishes right after the machine resumes.
pub(super) struct Watchdog {
    /// The usual time between two checks. If more time has passed, only this much counts.
    interval: Duration,
    /// The time of the work's last progress, and the time of the last check.
    seen: Option<(Instant, Instant)>,
    stuck: Duration,
}

impl Watchdog {
    pub(super) fn new(interval: Duration) -> Watchdog {
        Watchdog { interval, seen: None, stuck: Duration::ZERO }
    }

    /// Returns how long the work has been stuck. `moved` is when the work last made progress, or `None` if there is no work.
    pub(super) fn stuck_for(&mut self, moved: Option<Instant>, now: Instant) -> Duration {
        self.stuck = match std::mem::replace(&mut self.seen, moved.map(|moved| (moved, now))) {
            Some((before, checked)) if Some(before) == moved => {
                self.stuck + (now - checked).min(self.interval)
            }
            _ => Duration::ZERO,
        };
        self.stuck
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_pause_of_the_process_counts_as_one_interval() {
        let mut watchdog = Watchdog::new(Duration::from_secs(5));
        let began = Instant::now();
        let at = |seconds| began + Duration::from_secs(seconds);
        let looks =
            [(Some(0), 1), (Some(0), 3), (Some(0), 600), (Some(0), 605), (Some(606), 610), (None, 615)];
        let stuck = looks.map(|(moved, now)| watchdog.stuck_for(moved.map(at), at(now)).as_secs());
        assert_eq!(stuck, [0, 2, 7, 12, 0, 0]);
    }
}
