//! How much room the samples take, for the API and for the metrics.

use rscaler_handle::Handle;
use rscaler_series::DiskUse;
use rscaler_types::SampleUsage;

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
