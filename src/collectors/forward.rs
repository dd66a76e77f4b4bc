//! Gives readings to the remote stores of their counter, before they go to the log.

use rscaler_forward::{Batch, Source};
use rscaler_model::{Name, Timestamp};
use rscaler_series::Owner;
use rscaler_series::labelled::read_set;

use super::plan::Job;
use super::read_result::{Measured, ReadResult};
use super::ssh::Reader;

/// Forwards a reading to the counter's remote stores. Afterwards `read` contains only the values that the peers also store.
pub(super) fn forward(reader: &Reader, place: &str, job: &Job, tick: Timestamp, read: &mut ReadResult) {
    let Some(forwarder) = &reader.forwarder else { return };
    let Some(route) = forwarder.route(&job.counter) else { return };
    let of_node = reader.handle.read(|state| Some(state.node(&Name::new(place).ok()?)?.cluster.clone()));
    let (node, cluster) = match (Owner::of(place), &of_node) {
        (Owner::Node(node), Some(cluster)) => (node, cluster.as_str()),
        (Owner::Cluster(cluster), _) => ("", cluster),
        // The node was removed meanwhile.
        _ => return,
    };
    let mut batch = Batch::new(tick.0, 0);
    for Measured { target_labels, own_labels, value, at, .. } in
        read.result.iter().flatten().chain(&read.report)
    {
        let Some((target, set)) = target_labels.as_deref().zip(own_labels.as_deref()) else { continue };
        batch.add(Source { node, cluster, target }, set, [(at.unwrap_or(tick.0), *value)]);
    }
    forwarder.end_missing(&job.counter, Source { node, cluster, target: "" }, job.interval, &mut batch);
    route.send(&batch);
    for measured in read.result.iter_mut().chain([&mut read.report]) {
        measured
            .retain(|measured| measured.own_labels.as_deref().is_none_or(|set| route.keeps(read_set(set).0)));
    }
}
