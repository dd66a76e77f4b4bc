//! Turns the results of a rule into samples that read back with exactly their labels.

use std::sync::Arc;

use rscaler_handle::Handle;
use rscaler_labels::{Labels, NAME, STALE};
use rscaler_model::{ClusterSelector, Kind, Name, SeriesId, Timestamp, cluster_place};
use rscaler_querier::scope::names_foreign;
use rscaler_series::KeyRef;
use rscaler_series::labelled::{SET_BYTES_MAX, TARGET_BYTES_MAX, TARGET_LABELS, write_set, write_target};
use rscaler_state::State;

use super::error::RuleError;
use crate::outbox::Sample;
use crate::read_result::Measured;

/// The name of the metric that has a series for each alert of an expression.
pub(super) const ALERTS: &str = "ALERTS";
/// How many results are looked up while the state is locked.
pub(super) const AT_ONCE: usize = 1024;

/// Samples with their places.
pub(super) type Rows = Vec<(Arc<str>, Sample)>;

/// The samples of `counter` at the time `at`, and a stale marker for each of its series that has none.
///
/// # Errors
/// A result can't be stored.
pub(super) fn rows(
    handle: &Handle,
    counter: &Arc<str>,
    clusters: &[ClusterSelector],
    at: Timestamp,
    values: &[(Labels, f64)],
) -> Result<Rows, RuleError> {
    let mut rows = Rows::with_capacity(values.len());
    let mut present = Vec::new();
    for some in values.chunks(AT_ONCE) {
        handle.read(|state| {
            for (labels, value) in some {
                let (place, target, set) = key(state, clusters, labels)?;
                let id = state.series().id(KeyRef::labelled(counter, &place, &target, &set));
                present.extend(id);
                let (target_labels, own_labels) =
                    if id.is_some() { (None, None) } else { (Some(target.into()), Some(set.into())) };
                rows.push((
                    place,
                    Sample::of_counter(
                        counter,
                        at,
                        Measured { target_labels, own_labels, value: *value, at: None, id },
                    ),
                ));
            }
            Ok::<_, RuleError>(())
        })?;
    }
    present.sort_unstable();
    let mut others = handle.read(|state| state.series().of_counter(counter));
    others.retain(|id| present.binary_search(id).is_err());
    for some in others.chunks(AT_ONCE) {
        let ended: Vec<SeriesId> =
            handle.read(|state| some.iter().copied().filter(|id| is_live(state, *id, at)).collect());
        for id in ended {
            let marker = Measured { id: Some(id), value: STALE, ..Measured::default() };
            rows.push((Arc::default(), Sample::of_counter(counter, at, marker)));
        }
    }
    Ok(rows)
}

fn is_live(state: &State, id: SeriesId, at: Timestamp) -> bool {
    let store = state.series();
    let is_ours =
        store.key(id).is_some_and(|key| key.is_labelled() && !key.is_set_aside()) && !store.is_former(id);
    is_ours && store.live_at(id).is_some_and(|last| last < at.0)
}

/// Returns the place, the target and the label set of a result. A result is stored at a node or a cluster only if it has the labels that
/// series get from that place.
fn key(
    state: &State,
    clusters: &[ClusterSelector],
    labels: &Labels,
) -> Result<(Arc<str>, String, String), RuleError> {
    if names_foreign(state, clusters, labels) {
        return Err(RuleError::ForeignResult(labels.clone()));
    }
    let cluster =
        Name::new(labels.get("cluster")).ok().filter(|name| state.object(Kind::Cluster, name).is_some());
    let node = Name::new(labels.get("node"))
        .ok()
        .filter(|name| state.node(name).is_some_and(|node| Some(&node.cluster) == cluster.as_ref()));
    let place: Arc<str> = match (node, cluster) {
        (Some(node), _) => Arc::clone(node.as_arc()),
        (None, Some(cluster)) if labels.get("node").is_empty() => cluster_place(cluster.as_str()).into(),
        _ => Arc::default(),
    };
    let implied: &[&str] = if place.is_empty() { &[] } else { &["node", "cluster"] };
    let kept = labels.iter().filter(|(name, _)| *name != NAME && !implied.contains(name));
    let (mut of_target, mut others): (Vec<_>, Vec<_>) =
        kept.partition(|(name, _)| TARGET_LABELS.contains(name));
    let mut target = String::new();
    let mut set = String::new();
    write_target(&mut of_target, &mut target);
    write_set(labels.name(), &mut others, &mut set);
    if target.len() > TARGET_BYTES_MAX || set.len() > SET_BYTES_MAX {
        return Err(RuleError::LabelsTooLong);
    }
    Ok((place, target, set))
}
