//! The rules for samples that depend on the feature level. [`super::frozen`] has their earlier versions.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use super::{former_nodes, markers, reachability, sample_deletions, sample_room, ssh_outages};
use crate::State;
use crate::preview::Preview;
use rscaler_model::{CheckStatus, Counter, CounterSource, Kind, Name, Node, Timestamp};
use rscaler_series::{Retention, SeriesId, SeriesKey};

crate::versioned_rules! {
    fn deleted_counters(state: &State) -> Vec<Arc<str>> = super::deleted_counters;
    fn measures(state: &State, counter: &Counter, node: &Node) -> bool
        = |_, counter, node| counter.is_measured_on(node) && !counter.passes_over(node);
    fn note_check(state: &mut State, node: &Name, counter: &Name, before: Option<&CheckStatus>, at: Timestamp)
        = ssh_outages::note_check;
    fn failed_hop<'a>(state: &'a State, host: &Name, check: &CheckStatus) -> Option<&'a Name> = reachability::failed_hop;
    fn record_marker(state: &mut State, series: SeriesId, marker: f64) = markers::record;
    fn record_deletion(state: &mut State, deleted: &[(SeriesId, Arc<SeriesKey>)]) = sample_deletions::record;
    fn expire_interval(state: &State) -> Duration = super::expire_interval;
    fn end_in_watches(state: &mut State, gone: &[(SeriesId, Arc<SeriesKey>)]) = super::end_in_watches;
    fn accepts_cluster_samples(state: &State, source: &CounterSource) -> bool
        = |_, source| matches!(source, CounterSource::Record(_) | CounterSource::Push);
    fn keep_former_nodes(
        state: &mut State, preview: &Preview, keys: &[(Kind, Name)]
    ) -> BTreeMap<Name, Vec<u64>> = former_nodes::keep_former_nodes;
    fn pass_on_settings(state: &mut State) = sample_room::pass_on_settings;
    fn track_oldest_sample(state: &mut State) = |state| rscaler_series::track_oldest_sample(&mut state.series);
    fn series_rules(state: &State, retention: Retention, keep_bytes: Option<u64>) -> rscaler_series::Rules
        = sample_room::series_rules;
}
