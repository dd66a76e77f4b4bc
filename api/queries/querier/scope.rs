//! Finds the scope of a series: the clusters whose hosts it may describe. The scope depends on who can write the series, and never on its
//! labels.
//!
//! The scope of a series of a node or a cluster is that cluster, and the series gets its labels `node` and `cluster` from there. The scope
//! of any other series is the `clusters` of its counter or trigger, because only an admin of all of them can write that object.

use rscaler_labels::Labels;
use rscaler_model::{ClusterSelector, CounterSource, Kind, Name, Object, Spec, trigger_of_counter};
use rscaler_state::State;

/// Whether the label `node` or `cluster` names something outside of `scope`.
pub fn names_foreign(state: &State, scope: &[ClusterSelector], labels: &Labels) -> bool {
    let of_node =
        Name::new(labels.get("node")).ok().and_then(|name| Some(state.node(&name)?.cluster.clone()));
    [of_node, cluster_named(state, labels)].iter().flatten().any(|cluster| !covers(scope, cluster))
}

/// The cluster in the label `cluster`, if it exists.
pub(crate) fn cluster_named(state: &State, labels: &Labels) -> Option<Name> {
    Name::new(labels.get("cluster")).ok().filter(|name| state.object(Kind::Cluster, name).is_some())
}

pub(crate) fn covers(scope: &[ClusterSelector], cluster: &Name) -> bool {
    scope.iter().any(|selector| selector.covers(cluster))
}

/// The counter or trigger whose series are stored under the name `counter`. Series outlive it, so it may be a deleted one.
pub(crate) fn writer<'a>(state: &'a State, counter: &str) -> Option<(Name, &'a Object)> {
    let (kind, name) = match trigger_of_counter(counter) {
        Some(trigger) => (Kind::Trigger, trigger),
        None => (Kind::Counter, Name::new(counter).ok()?),
    };
    let object: &Object = match state.object(kind, &name) {
        Some(object) => object,
        None => state.deleted_objects(kind).filter(|(deleted, ..)| **deleted == name).last()?.1,
    };
    Some((name, object))
}

/// The scope of those series of `counter` that belong to no node and no cluster.
pub(crate) fn of_counter(state: &State, counter: &str) -> Vec<ClusterSelector> {
    match writer(state, counter).map(|(_, object)| &object.spec) {
        Some(Spec::Counter(counter))
            if matches!(counter.source, CounterSource::Peers(_)) && counter.clusters.is_empty() =>
        {
            vec![ClusterSelector::All]
        }
        Some(Spec::Counter(counter)) => counter.clusters.clone(),
        Some(Spec::Trigger(trigger)) => trigger
            .clusters()
            .map(|cluster| cluster.cloned().map_or(ClusterSelector::All, ClusterSelector::Named))
            .collect(),
        // The counter or trigger was deleted long ago. Its series get all clusters, so that the history of a renamed rule still counts.
        _ => vec![ClusterSelector::All],
    }
}
