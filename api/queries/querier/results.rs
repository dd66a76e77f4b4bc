//! Finds the node and the cluster that a result of an expression is about, and the series in which a query counter stores it.

use std::collections::BTreeSet;
use std::sync::Arc;

use rscaler_labels::{Labels, NAME};
use rscaler_model::{Counter, CounterSource, Name, QueryScope, cluster_of_place, cluster_place};
use rscaler_state::State;

use crate::instance_name;
use crate::scope::cluster_named;

/// At most this many nodes with the same hostname are examined.
const NODES_PER_HOSTNAME_MAX: usize = 16;

/// A series of the counter: its place, its JVM and its instance.
pub type Key = (Arc<str>, Option<Arc<str>>, Option<Arc<str>>);

/// Returns where a result is stored: at its node if that is in the cluster, and otherwise at the cluster. Returns `None` if its node has
/// left, or if the evaluation for another cluster also sees the result and stores it.
pub fn place(state: &State, counter: &Counter, cluster: &Name, labels: &Labels) -> Option<Arc<str>> {
    let named = nodes_named(state, labels);
    let mut own = named.iter().filter(|name| cluster_of(state, name) == Some(cluster));
    if let (Some(only), None) = (own.next(), own.next()) {
        return Some(Arc::clone(only.as_arc()));
    }
    let labelled = cluster_named(state, labels);
    let own_cluster = labelled.as_ref().or_else(|| named.iter().find_map(|name| cluster_of(state, name)));
    let is_of_other = matches!(&counter.source, CounterSource::Query(query) if query.scope == QueryScope::All)
        && own_cluster.is_some_and(|own_cluster| own_cluster != cluster && counter.covers(own_cluster));
    (!is_of_other && !named.iter().any(|name| has_left(state, name, cluster)))
        .then(|| cluster_place(cluster.as_str()).into())
}

fn cluster_of<'a>(state: &'a State, name: &Name) -> Option<&'a Name> {
    state.node(name).map(|node| &node.cluster)
}

fn has_left(state: &State, node: &Name, cluster: &Name) -> bool {
    cluster_of(state, node) != Some(cluster)
        && state.former_nodes_named(node).any(|former| former.cluster == *cluster)
}

/// Returns the node and the cluster that a result is about, among the clusters that a rule `covers`. This function trusts the labels, so a
/// rule that reads several clusters needs [`crate::attribution`].
pub(crate) fn locate(
    state: &State,
    labels: &Labels,
    covers: impl Fn(&Name) -> bool,
) -> (Option<Name>, Option<Name>) {
    let named = nodes_named(state, labels);
    let own = cluster_named(state, labels);
    let mut nodes = named
        .iter()
        .filter_map(|name| Some((name, &state.node(name)?.cluster)))
        .filter(|&(_, cluster)| covers(cluster) && own.as_ref().is_none_or(|own| own == cluster));
    if let (Some((node, cluster)), None) = (nodes.next(), nodes.next()) {
        return (Some(node.clone()), Some(cluster.clone()));
    }
    (None, own.filter(|cluster| covers(cluster)))
}

/// The hosts that a result may refer to. Without a label `node`, `instance` is used, because Prometheus users write `by (instance)`.
pub(crate) fn nodes_named(state: &State, labels: &Labels) -> BTreeSet<Name> {
    if !labels.get("node").is_empty() {
        return Name::new(labels.get("node")).into_iter().collect();
    }
    let host = host_of_instance(labels.get("instance"));
    let at_host = state.nodes_at_host(host).take(NODES_PER_HOSTNAME_MAX).cloned();
    Name::new(host).into_iter().chain(at_host).collect()
}

/// The name or address in a label `instance`, without its port.
pub(crate) fn host_of_instance(instance: &str) -> &str {
    let with_port = instance.rsplit_once(':').filter(|(_, port)| port.parse::<u16>().is_ok());
    with_port.map_or(instance, |(host, _)| host).trim_matches(['[', ']'])
}

/// Builds the key of the series that stores a result. Labels that only repeat the place are left out. If one label remains, its value
/// becomes the instance; several are written as a selector.
pub fn key(place: Arc<str>, cluster: &Name, labels: &Labels) -> Key {
    let is_of_node = cluster_of_place(&place).is_none();
    let jvm = if is_of_node { Name::new(labels.get("jvm")).ok() } else { None };
    let rest = labels.filter(|name| match name {
        NAME => false,
        "node" => !is_of_node,
        "cluster" => !is_of_node && labels.get(name) != cluster.as_str(),
        "instance" => labels.get(name) != &*place,
        "jvm" => jvm.is_none(),
        _ => true,
    });
    let instance = match rest.iter().collect::<Vec<_>>()[..] {
        [] => None,
        [(_, alone)] => Some(instance_name(alone)),
        _ => Some(instance_name(&rest.to_string())),
    };
    (place, jvm.map(|jvm| Arc::clone(jvm.as_arc())), instance.map(Into::into))
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    #[test]
    fn the_labels_that_tell_results_apart_become_the_instance() {
        for (place, labels, expected) in [
            ("a", "__name__=m node=a cluster=web instance=a", "- -"),
            ("a", "node=a mountpoint=/var", "- /var"),
            ("a", "node=a jvm=app mode=idle job=x", r#"app {job="x", mode="idle"}"#),
            ("~web", "cluster=web", "- -"),
            ("~web", "node=mq1 cluster=mq jvm=app", r#"- {cluster="mq", jvm="app", node="mq1"}"#),
        ] {
            let labels = Labels::new(labels.split(' ').map(|pair| pair.split_once('=').unwrap()));
            let (_, jvm, instance) = key(place.into(), &Name::new("web").unwrap(), &labels);
            assert_eq!(
                format!("{} {}", jvm.as_deref().unwrap_or("-"), instance.as_deref().unwrap_or("-")),
                expected
            );
        }
    }
}
