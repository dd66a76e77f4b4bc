//! Predicts when the disk will be full, from how its spare space has changed since the peer started.

use std::collections::VecDeque;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use rscaler_command::{Activity, Command};
use rscaler_handle::Handle;
use rscaler_model::{Actor, DAY};
use rscaler_replication::engine::store::enough_bytes;
use tokio::time::{Instant, sleep};
use tracing::{debug, warn};

use super::storage::free_bytes;

/// A disk that will be full sooner than this is reported.
pub(super) const NOTICE: Duration = Duration::from_secs(7 * 86_400);
const EVERY: Duration = Duration::from_secs(60);
/// A trend needs six hours of readings, because snapshots and merges distort a shorter one.
const READINGS_MIN: usize = 6 * 60;
/// Three days of readings are kept, so that each third covers a whole day with its rotations of logs and backups.
const READINGS_MAX: usize = 3 * 24 * 60;

/// The readings of the disk's spare bytes, oldest first. Clones share the same readings.
#[derive(Clone, Debug, Default)]
pub(crate) struct DiskTrend(Arc<Mutex<VecDeque<u64>>>);

impl DiskTrend {
    /// The free space beyond what the peer needs, at the last reading.
    pub(crate) fn spare_bytes(&self) -> Option<u64> {
        self.0.lock().back().copied()
    }

    /// How long the spare space lasts. `None` if it does not shrink steadily, or if it is too early to tell.
    pub(crate) fn time_left(&self) -> Option<Duration> {
        let mut readings: Vec<u64> = self.0.lock().iter().copied().collect();
        if readings.len() < READINGS_MIN {
            return None;
        }
        let spare = *readings.last()?;
        let third = readings.len() / 3;
        let medians = readings.rchunks_exact_mut(third).map(|part| *part.select_nth_unstable(third / 2).1);
        let [newest, middle, oldest] = medians.collect::<Vec<_>>()[..] else { return None };
        // Take the smaller of the two decreases, so that one large file does not count as a trend.
        let loss = oldest.saturating_sub(middle).min(middle.saturating_sub(newest));
        let seconds = EVERY.as_secs_f64() * third as f64 * spare as f64 / loss as f64;
        Duration::try_from_secs_f64(seconds).ok()
    }

    fn add(&self, spare_bytes: u64) {
        let mut readings = self.0.lock();
        if readings.len() == READINGS_MAX {
            readings.pop_front();
        }
        readings.push_back(spare_bytes);
    }

    /// Takes the readings, and records an event each day while the disk will be full soon. Never returns; cancel safe.
    pub(crate) async fn watch(self, handle: Handle, data_dir: PathBuf) {
        let mut warned_at: Option<Instant> = None;
        loop {
            let dir = data_dir.clone();
            if let Ok(Ok(spare_bytes)) = tokio::task::spawn_blocking(move || read_spare_bytes(&dir)).await {
                self.add(spare_bytes);
            }
            let left = self.time_left();
            if let Some(left) = left.filter(|left| *left < NOTICE)
                && warned_at.is_none_or(|warned_at| warned_at.elapsed() >= DAY)
            {
                warned_at = Some(Instant::now());
                warn!(
                    hours_left = left.as_secs() / 3600,
                    "the disk is filling up: enlarge it, or lower `keep_bytes`"
                );
                report(&handle, left).await;
            }
            // Clear the warning only well above the limit, so that the alert does not flap.
            if left.is_none_or(|left| left > NOTICE * 2) && warned_at.take().is_some() {
                report(&handle, Duration::MAX).await;
            }
            sleep(EVERY).await;
        }
    }
}

fn read_spare_bytes(data_dir: &Path) -> anyhow::Result<u64> {
    Ok(free_bytes(data_dir)?.saturating_sub(enough_bytes(data_dir)?))
}

async fn report(handle: &Handle, left: Duration) {
    let peer = handle.local();
    let seconds_left = u32::try_from(left.as_secs()).unwrap_or(u32::MAX);
    let event = Command::RecordActivity(Activity::DiskFilling { peer, seconds_left });
    if let Err(error) = handle.submit(Actor::Peer(peer), event).await {
        debug!(%error, "no event says that the disk is filling up");
    }
}

#[cfg(test)]
impl DiskTrend {
    /// A trend with one reading for each of these minutes.
    pub(super) fn of(minutes: u64, spare_mib: impl Fn(u64) -> u64) -> DiskTrend {
        let trend = DiskTrend::default();
        (0..minutes).for_each(|minute| trend.add(spare_mib(minute) << 20));
        trend
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn days_left(minutes: u64, spare_mib: impl Fn(u64) -> u64) -> Option<u64> {
        DiskTrend::of(minutes, spare_mib).time_left().map(|left| (left.as_secs() + 43_200) / 86_400)
    }

    #[test]
    fn only_steady_growth_is_a_trend() {
        let snapshots = |minute: u64| minute % 50 * 4;
        assert_eq!(days_left(5000, |minute| 12_200 - minute - snapshots(minute)), Some(5));
        assert_eq!(days_left(300, |minute| 10_000 - minute), None, "it is too early");
        assert_eq!(days_left(4320, |minute| 10_000 - minute % 1440), None, "a daily rotation");
        assert_eq!(days_left(4320, |minute| if minute < 2000 { 9000 } else { 1000 }), None, "one large file");
        assert_eq!(days_left(4320, |minute| 1000 + minute), None);
    }
}
