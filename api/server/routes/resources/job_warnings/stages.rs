//! Warns if a run for one cluster would touch hosts of another stage, such as its database.

use std::collections::BTreeMap;

use rscaler_model::{Kind, Name, Node, Target};

use super::Future;
use super::selectors::{self, HostsByCluster, RunCluster};

/// Warns if a target includes a host that a label of another cluster names, such as `database=web-db`, and that no label of the run's
/// `own` cluster names.
pub(super) fn other_stage<'a>(
    future: &Future<'a>,
    own: &'a Name,
    run_cluster: RunCluster<'_>,
    target: &Target,
) -> Option<String> {
    let own_labels = future.labels(Kind::Cluster, own)?;
    for (cluster, hosts) in
        hosts_of(future, target, run_cluster).into_iter().filter(|(cluster, _)| *cluster != own)
    {
        let names_them =
            |value: &String| value == cluster.as_str() || hosts.iter().any(|host| host.as_str() == value);
        if own_labels.values().any(names_them) {
            continue;
        }
        // A job that is written for one cluster may well use a shared host, which only the other cluster's label names.
        let is_stage_label =
            |key: &String| own_labels.contains_key(key) || matches!(run_cluster, RunCluster::Chosen(_));
        let stages = future.named(Kind::Cluster).map(|(stage, _)| stage).filter(|stage| *stage != cluster);
        for stage in stages {
            let mut labels = future.labels(Kind::Cluster, stage).into_iter().flat_map(BTreeMap::iter);
            if let Some((key, value)) = labels.find(|(key, value)| names_them(value) && is_stage_label(key)) {
                return Some(format!(
                    "the run is for cluster `{own}`, but the target has `{value}`, which is the `{key}` of cluster `{stage}`: \
                     let a label of the run's cluster choose the target, as with `${{cluster.labels.{key}}}` in a job"
                ));
            }
        }
    }
    None
}

fn hosts_of<'a>(future: &Future<'a>, target: &Target, run_cluster: RunCluster<'_>) -> HostsByCluster<'a> {
    match target {
        // Don't warn of the name `*`, because it shows that the author means all clusters.
        Target::Selected(selector)
            if selector.cluster.is_none() && selector.included().any(|name| name == "*") =>
        {
            HostsByCluster::new()
        }
        Target::Selected(selector) => selectors::hosts(future, selector, Some(run_cluster)),
        Target::Named(named) => {
            let host = future.named(Kind::Node).find(|(host, _)| *host == named);
            let found = host.and_then(|(host, spec)| Some((&spec.get::<Node>()?.cluster, [host].into())));
            found.into_iter().collect()
        }
        _ => HostsByCluster::new(),
    }
}
