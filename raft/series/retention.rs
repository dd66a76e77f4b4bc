//! Retention: how long data is kept.

use std::time::Duration;

use super::{Resolution, SeriesStore};

const DAY: u64 = 24 * 3600;

/// How long each resolution is kept, measured from the times of the samples. A coarser resolution is always kept at least as
/// long as a finer one, even if it is set to less.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Retention {
    /// Raw samples; by default 15 days.
    pub raw: Duration,
    /// 5-minute rollups; by default 90 days.
    pub five_minutes: Duration,
    /// Hourly rollups; by default two years. A series without a sample for this long is removed.
    pub hour: Duration,
}

impl Default for Retention {
    fn default() -> Self {
        Self {
            raw: Duration::from_secs(15 * DAY),
            five_minutes: Duration::from_secs(90 * DAY),
            hour: Duration::from_secs(730 * DAY),
        }
    }
}

impl Retention {
    /// For each resolution, the time before which data is deleted at `now_ms`.
    pub(super) fn floors(&self, now_ms: i64) -> Floors {
        let raw = self.raw.as_millis();
        let five_minutes = self.five_minutes.as_millis().max(raw);
        let hour = self.hour.as_millis().max(five_minutes);
        let floor = |kept: u128| now_ms.saturating_sub(i64::try_from(kept).unwrap_or(i64::MAX)).max(0);
        Floors([floor(raw), floor(five_minutes), floor(hour)])
    }
}

/// The times before which data is deleted, in the order of [`Resolution::ALL`]. A coarser resolution never has a later time
/// than a finer one.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub(super) struct Floors(pub(super) [i64; 3]);

impl Floors {
    pub(super) fn of(&self, resolution: Resolution) -> i64 {
        self.0[resolution.index()]
    }

    pub(super) fn raise(&mut self, to: Self) {
        for (floor, to) in self.0.iter_mut().zip(to.0) {
            *floor = (*floor).max(to);
        }
    }
}

/// Makes the store track the time of its oldest sample, unless it has accepted samples before. Call this only once all peers support it,
/// because older peers can't read a global row that contains this time.
pub fn track_oldest_sample(store: &mut SeriesStore) {
    if store.accepted == 0 {
        store.oldest_ms.get_or_insert(i64::MAX);
    }
}

/// Applies a longer retention to past times too, but only if no sample has ever expired. Otherwise the kept range grows only
/// as time passes, because peers delete expired blocks at their own pace, and would give different answers.
pub fn extend_retention(store: &mut SeriesStore, retention: &Retention, now_ms: i64) {
    if store.oldest_ms.is_some_and(|oldest| oldest >= store.raw_since()) {
        for (floor, to) in store.floors.0.iter_mut().zip(retention.floors(now_ms).0) {
            *floor = (*floor).min(to);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_coarser_resolution_is_kept_at_least_as_long() {
        let retention = Retention {
            raw: Duration::from_secs(100),
            five_minutes: Duration::from_secs(10),
            hour: Duration::from_secs(50),
        };
        assert_eq!(retention.floors(1_000_000), Floors([900_000; 3]));
    }

    #[test]
    fn floors_never_go_back_and_never_overflow() {
        let mut floors = Retention::default().floors(2_000_000_000_000);
        let before = floors;
        floors.raise(Retention { raw: Duration::MAX, ..Retention::default() }.floors(i64::MIN));
        assert_eq!(floors, before);
    }
}
