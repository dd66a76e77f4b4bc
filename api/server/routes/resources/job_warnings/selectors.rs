//! Warns of a selector that reaches beyond the cluster of its run. Jobs, schedules and triggers all use [`other_clusters`].

use std::collections::{BTreeMap, BTreeSet};

use rscaler_model::{Kind, Name, Node, NodeSelector};

use super::Future;
use crate::routes::reply::and_more;

/// A warning names at most this many clusters.
const NAMED_MAX: usize = 5;

/// The names of hosts, by the name of their cluster.
pub(super) type HostsByCluster<'a> = BTreeMap<&'a Name, BTreeSet<&'a Name>>;

/// Where the cluster of a run comes from.
#[derive(Clone, Copy)]
pub(super) enum RunCluster<'a> {
    /// The job has a `cluster`.
    OfJob,
    /// The steps are those of a schedule or a trigger, and run for its cluster.
    OfScheduleOrTrigger,
    /// The job has no `cluster`, and this one was chosen for the run. This is the only case in which selectors are limited to the cluster.
    Chosen(&'a Name),
    /// The job needs no cluster, but the schedule or trigger that starts it has this one.
    Inherited(&'a Name),
    /// The job needs a cluster, and each start will choose one.
    NotChosenYet,
}

/// Returns the hosts that a selector matches in a run, including those that are out of service.
pub(super) fn hosts<'a>(
    future: &Future<'a>,
    selector: &NodeSelector,
    run_cluster: Option<RunCluster<'_>>,
) -> HostsByCluster<'a> {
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
    if let Some(RunCluster::Chosen(chosen)) = run_cluster
        && hosts.contains_key(chosen)
    {
        hosts.retain(|cluster, _| *cluster == chosen);
    }
    hosts
}

/// The warning for a selector that reaches further than its author probably thinks. A selector that `has_variables` may be
/// meant to find another cluster.
pub(super) fn other_clusters(
    future: &Future<'_>,
    selector: &NodeSelector,
    run_cluster: RunCluster<'_>,
    has_variables: bool,
) -> Option<String> {
    if is_explicit(selector) {
        return None;
    }
    let reached = hosts(future, selector, Some(run_cluster));
    let (is_too_wide, condition) = match run_cluster {
        RunCluster::OfJob | RunCluster::OfScheduleOrTrigger => (reached.len() > 1, ""),
        RunCluster::Chosen(own) | RunCluster::Inherited(own) => {
            let reaches_another = reached.keys().any(|cluster| *cluster != own);
            (reached.len() > 1 || reaches_another && !has_variables, "")
        }
        RunCluster::NotChosenYet => {
            let clusters_with_hosts = hosts(future, &NodeSelector::default(), None).len();
            (
                reached.len() > 1 && reached.len() < clusters_with_hosts,
                " if the run's cluster has no such host",
            )
        }
    };
    if !is_too_wide {
        return None;
    }
    let named: Vec<String> = reached.keys().take(NAMED_MAX).map(|name| format!("`{name}`")).collect();
    let named = named.join(", ") + &and_more(reached.len().saturating_sub(NAMED_MAX));
    let noun = if reached.len() == 1 { "cluster" } else { "clusters" };
    let example = match run_cluster {
        // Only the targets of a job can have variables.
        RunCluster::OfScheduleOrTrigger => "",
        _ => " such as `${cluster.labels.KEY}`,",
    };
    Some(format!(
        "the selector reaches hosts of the {noun} {named}{condition}: give the target a `cluster`,{example} \
         or `nodes: ['*']` to confirm all clusters"
    ))
}

/// Whether a selector names its cluster, each of its hosts, or all hosts.
fn is_explicit(selector: &NodeSelector) -> bool {
    let is_exact = selector.included().all(|name| name == "*" || !name.contains(['*', '?']));
    selector.cluster.is_some() || is_exact && selector.included().next().is_some()
}
