use std::collections::BTreeMap;
use std::fmt;
use std::ops::{Add, Sub};
use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::{PeerId, stored};

/// 24 hours.
pub const DAY: Duration = Duration::from_secs(24 * 3600);

/// Wall-clock time in milliseconds since the Unix epoch. Used for samples, display and calendars, never for leases and
/// time-outs.
#[stored]
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default, Serialize, Deserialize)]
pub struct Timestamp(pub i64);

/// Time on the replicated monotonic clock, in milliseconds since the control plane was created. Never goes back, and stands
/// still while there is no leader. Used for leases, time-outs and back-off.
#[stored]
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default, Serialize, Deserialize)]
pub struct Elapsed(pub u64);

/// The time as the replicated state knows it. All peers read the same values after the same log entry.
#[stored(fields = 3)]
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct Clock {
    /// The monotonic clock; see [`Elapsed`]. Only `rscaler_command::Command::Tick` advances it.
    pub elapsed: Elapsed,
    /// The wall clock on which a majority of the voters agrees; see [`crate::wall_clock`]. It goes back if the majority
    /// finds that it was ahead.
    pub wall: Timestamp,
    /// The clock by which old data is deleted. It is never ahead of `wall`, and follows forward jumps of `wall` only slowly;
    /// see [`crate::wall_clock::expiry`].
    pub expiry: Timestamp,
}

/// The wall clocks of the peers, from which [`crate::wall_clock`] computes the common one.
///
/// Each wall clock is stored as its *offset*: the time that it showed, minus [`Clock::elapsed`] at that moment, in ms. The
/// offset of a correct clock does not change.
#[stored(fields = 2)]
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct PeerClocks {
    /// The offset on which a majority agreed last. `None` until there was a majority.
    pub agreed: Option<i64>,
    /// The last report of each peer.
    pub peers: BTreeMap<PeerId, PeerClock>,
}

/// A peer's wall clock.
#[stored(fields = 5)]
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct PeerClock {
    /// Its offset; see [`PeerClocks`].
    pub offset: i64,
    /// When the peer last reported it.
    pub heard: Elapsed,
    /// The clock counts for the agreed time from this moment on. A clock that was set must first keep its new time for a while.
    pub counts_from: Elapsed,
    /// Since when it has differed from the agreed offset.
    pub differs_since: Option<Elapsed>,
    /// Whether it has differed for so long that an event was recorded.
    pub is_wrong: bool,
}

impl Timestamp {
    /// Milliseconds since the Unix epoch.
    pub fn as_millis(self) -> i64 {
        self.0
    }

    /// The time since `earlier`; zero if `earlier` is later.
    pub fn since(self, earlier: Timestamp) -> Duration {
        Duration::from_millis(u64::try_from(self.0.saturating_sub(earlier.0)).unwrap_or(0))
    }
}

impl Elapsed {
    /// The time since `earlier`; zero if `earlier` is later.
    pub fn since(self, earlier: Elapsed) -> Duration {
        Duration::from_millis(self.0.saturating_sub(earlier.0))
    }
}

fn millis(duration: Duration) -> u64 {
    u64::try_from(duration.as_millis()).unwrap_or(u64::MAX)
}

impl Add<Duration> for Timestamp {
    type Output = Timestamp;
    fn add(self, duration: Duration) -> Timestamp {
        Timestamp(self.0.saturating_add(i64::try_from(millis(duration)).unwrap_or(i64::MAX)))
    }
}

impl Sub<Duration> for Timestamp {
    type Output = Timestamp;
    fn sub(self, duration: Duration) -> Timestamp {
        Timestamp(self.0.saturating_sub(i64::try_from(millis(duration)).unwrap_or(i64::MAX)))
    }
}

impl Add<Duration> for Elapsed {
    type Output = Elapsed;
    fn add(self, duration: Duration) -> Elapsed {
        Elapsed(self.0.saturating_add(millis(duration)))
    }
}

impl fmt::Display for Timestamp {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} ms", self.0)
    }
}
