//! Finds the hosts of a target, as they will be after some changes.

use std::collections::{BTreeMap, BTreeSet};

use rscaler_model::{Kind, Name, Node, NodeSelector, Target};

use super::Future;
use crate::routes::reply::and_more;

/// A message names at most this many clusters.
const NAMED_MAX: usize = 5;

/// The names of hosts, by the name of their cluster.
pub(super) type HostsByCluster<'a> = BTreeMap<&'a Name, BTreeSet<&'a Name>>;

/// The hosts that fit a selector, whatever the cluster of its run. Those that are out of service are included.
pub(super) fn matching<'a>(future: &Future<'a>, selector: &NodeSelector) -> HostsByCluster<'a> {
    let has_name = selector.name_filter();
    let mut hosts = HostsByCluster::new();
    for (name, spec) in future.named(Kind::Node) {
        if let Some(node) = spec.get::<Node>()
            && selector.cluster.as_ref().is_none_or(|cluster| *cluster == node.cluster)
            && has_name(name)
            && future.labels(Kind::Node, name).is_some_and(|labels| selector.labels.matches(labels))
        {
            hosts.entry(&node.cluster).or_default().insert(name);
        }
    }
    hosts
}

/// The hosts of a target in a run for `cluster`, or for any cluster if that is not known yet.
pub(super) fn hosts<'a>(future: &Future<'a>, target: &Target, cluster: Option<&Name>) -> HostsByCluster<'a> {
    let within = |selector: NodeSelector| NodeSelector { cluster: cluster.cloned(), ..selector };
    let selector = match target {
        Target::Selected(selector) if selector.is_confined() => within((**selector).clone()),
        Target::Selected(selector) => (**selector).clone(),
        Target::Cluster | Target::OtherNodes => within(NodeSelector::default()),
        Target::Named(host) => NodeSelector { names: vec![host.to_string()], ..NodeSelector::default() },
        _ => return HostsByCluster::new(),
    };
    matching(future, &selector)
}

/// Describes a selector without a cluster that has hosts outside the clusters for which its step runs.
pub(super) fn ambiguity(
    future: &Future<'_>,
    target: &Target,
    is_own: impl Fn(&Name) -> bool,
) -> Option<String> {
    let Target::Selected(selector) = target else { return None };
    if !selector.is_confined() {
        return None;
    }
    let others = Vec::from_iter(matching(future, selector).into_keys().filter(|cluster| !is_own(cluster)));
    let named = Vec::from_iter(others.iter().take(NAMED_MAX).map(|name| format!("`{name}`"))).join(", ");
    let more = and_more(others.len().saturating_sub(NAMED_MAX));
    let noun = if others.len() == 1 { "cluster" } else { "clusters" };
    (!others.is_empty()).then(|| {
        format!(
            "the selector matches hosts outside the run's cluster, in the {noun} {named}{more}: give the target the `cluster` that \
             you mean, or `nodes: {:?}` for all clusters",
            selector.everywhere().names
        )
    })
}
