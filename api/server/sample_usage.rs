//! How much room the samples take, for the API and for the metrics.

use std::time::{Duration, Instant};

use parking_lot::Mutex;
use rscaler_handle::Handle;
use rscaler_series::{DiskUse, StoreStatus};
use rscaler_types::SampleUsage;

/// With more series than this, an earlier census is reused. Taking one for each scrape would cost a sixth as much as storing the samples.
const MANY_SERIES: usize = 50_000;
const CENSUS_AGE_MAX: Duration = Duration::from_secs(300);

/// The sizes that can only be measured by visiting every series. They change slowly.
#[derive(Clone)]
pub(crate) struct Census {
    taken: Instant,
    pub(crate) status: StoreStatus,
    pub(crate) used: DiskUse,
}

impl Census {
    /// Returns the `last` census if the store, whose status is `now`, has hardly changed since. Otherwise takes a new one.
    pub(crate) fn recent(last: &Mutex<Option<Census>>, handle: &Handle, now: &StoreStatus) -> Census {
        let known = last.lock().clone().filter(|census| census.is_reusable(now));
        known.unwrap_or_else(|| {
            let new = Census::take(handle);
            last.lock().insert(new).clone()
        })
    }

    fn is_reusable(&self, now: &StoreStatus) -> bool {
        let has_same_series = self.status.series.abs_diff(now.series) < now.series / 50;
        let has_few_new_samples = self.status.accepted.abs_diff(now.accepted) < 20 * now.series as u64;
        let is_young = self.taken.elapsed() < CENSUS_AGE_MAX;
        now.series > MANY_SERIES && has_same_series && has_few_new_samples && is_young
    }

    fn take(handle: &Handle) -> Census {
        let (mut status, mut next) = handle.read(|state| state.series().begin_status());
        while let Some(from) = next {
            // Count in several steps, because there may be a million series, and log entries cannot be applied while the state is being
            // read.
            next = handle.read(|state| state.series().add_status(from, &mut status));
        }
        Census { taken: Instant::now(), status, used: measure(handle) }
    }
}

/// Measures the samples of this peer. Looks at all series, but locks the state only for some at a time.
pub(crate) fn measure(handle: &Handle) -> DiskUse {
    let mut used = DiskUse::without_ages(handle.read(|state| state.clock().wall.0));
    while handle.read(|state| state.series().measure(&mut used)) {}
    used
}

pub(crate) fn sample_usage(handle: &Handle, used: &DiskUse) -> SampleUsage {
    handle.read(|state| {
        let room = state.sample_room();
        SampleUsage {
            bytes: used.bytes(),
            bytes_max: room.keep_bytes,
            cut_before: state.samples_cut_before().map(Into::into),
            series: state.series().count(),
            former_nodes: state.former_node_count(),
            former_series: state.series().former_count(),
            given_way: room.given_way,
            given_way_at: room.given_way_at.map(Into::into),
        }
    })
}
