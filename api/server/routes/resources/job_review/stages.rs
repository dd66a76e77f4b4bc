//! Finds out whether a run for one cluster would touch hosts of another stage, such as its database.

use std::collections::BTreeMap;

use rscaler_model::{Kind, Name, NodeSelector, Target};

use super::{Future, selectors};

/// Describes a host of the target that a label of another cluster names, such as `database=web-db`, and that no label of the run's `own`
/// cluster names. `is_chosen` says whether the same steps may run for other clusters.
pub(super) fn other_stage<'a>(
    future: &Future<'a>,
    own: &'a Name,
    is_chosen: bool,
    target: &Target,
) -> Option<String> {
    if let Target::Selected(selector) = target
        && selector.cluster.is_none()
        && selector.names.iter().any(|name| name == "*" || name.starts_with(NodeSelector::EVERYWHERE))
    {
        return None;
    }
    let own_labels = future.labels(Kind::Cluster, own)?;
    for (cluster, hosts) in
        selectors::hosts(future, target, Some(own)).into_iter().filter(|(cluster, _)| *cluster != own)
    {
        let names_them =
            |value: &String| value == cluster.as_str() || hosts.iter().any(|host| host.as_str() == value);
        if own_labels.values().any(names_them) {
            continue;
        }
        // A job that is written for one cluster may well use a shared host, which only the other cluster's label names.
        let is_stage_label = |key: &String| own_labels.contains_key(key) || is_chosen;
        let stages = future.named(Kind::Cluster).map(|(stage, _)| stage).filter(|stage| *stage != cluster);
        for stage in stages {
            let mut labels = future.labels(Kind::Cluster, stage).into_iter().flat_map(BTreeMap::iter);
            if let Some((key, value)) = labels.find(|(key, value)| names_them(value) && is_stage_label(key)) {
                return Some(format!(
                    "the run is for cluster `{own}`, but the target has `{value}`, which is the `{key}` of cluster `{stage}`: \
                     let a label of the run's cluster choose the target, as with `${{cluster.labels.{key}}}` in a job. If both clusters use \
                     `{value}`, name it in a label of `{own}`, too"
                ));
            }
        }
    }
    None
}
