//! A JVM, as the child knows it. If it made the child hang, it is excluded for some time, so that it can't disturb the other
//! JVMs again and again. Each time the exclusion gets longer.

use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use parking_lot::Mutex;
use rscaler_util::backoff;
use tokio::time::Instant;

use super::error::{Fault, FaultKind};

/// How long a JVM is excluded the first time. This doubles each time.
const EXCLUSION_MIN: Duration = Duration::from_secs(30);
/// The longest exclusion. If a JVM caused no hang for this long after its exclusion, the count starts again.
const EXCLUSION_MAX: Duration = Duration::from_secs(60 * 60);

pub(super) struct Target {
    pub(super) id: u64,
    pub(super) spec: Vec<u8>,
    hangs: Mutex<Hangs>,
}

/// How often the JVM made the child hang, and until when it is excluded.
#[derive(Default)]
struct Hangs {
    count: u32,
    until: Option<Instant>,
}

impl Target {
    /// Creates a target with a new id.
    pub(super) fn new(spec: Vec<u8>) -> Target {
        static NEXT: AtomicU64 = AtomicU64::new(1);
        Target { id: NEXT.fetch_add(1, Ordering::Relaxed), spec, hangs: Mutex::default() }
    }

    /// Records that the child had to be killed because of this JVM.
    pub(super) fn hung(&self, now: Instant) {
        let mut hangs = self.hangs.lock();
        if hangs.until.is_some_and(|until| now > until + EXCLUSION_MAX) {
            hangs.count = 0;
        }
        hangs.count += 1;
        hangs.until = Some(now + backoff::pause(hangs.count, EXCLUSION_MIN, EXCLUSION_MAX));
    }

    /// # Errors
    /// The JVM is currently excluded, because it made the child hang.
    pub(super) fn check(&self, now: Instant) -> Result<(), Fault> {
        match self.hangs.lock().until {
            Some(until) if now < until => {
                let seconds = (until - now).as_secs_f64().ceil();
                let text = format!(
                    "this JVM made the Java process hang that all JVMs share, so it is excluded for {seconds} s more"
                );
                Err(Fault::new(FaultKind::TimedOut, text))
            }
            _ => Ok(()),
        }
    }
}

// Hides the spec, which contains a password.
impl std::fmt::Debug for Target {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "Target({}, ***)", self.id)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn who_hangs_the_child_again_is_left_out_longer_until_it_has_done_no_harm_for_long() {
        let target = Target::new(Vec::new());
        let mut now = Instant::now();
        let left_out = |mut now: Instant| {
            target.hung(now);
            let began = now;
            while target.check(now).is_err() {
                now += Duration::from_secs(1);
            }
            now - began
        };
        for expected in [30, 60, 120, 240, 480, 960, 1920, 3600, 3600] {
            let took = left_out(now);
            assert_eq!(took.as_secs(), expected);
            now += took;
        }
        now += EXCLUSION_MAX + Duration::from_secs(1);
        assert_eq!(left_out(now), EXCLUSION_MIN);
    }
}
