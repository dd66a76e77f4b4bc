//! Handles hosts that a cluster adds and removes by following an inventory or a tag. They belong to the cluster, and are not listed in
//! users' files.

use std::collections::{BTreeMap, BTreeSet};

use rscaler_command::{Change, Expect};
use rscaler_model::{Cluster, FollowedInventory, FollowedTag, Kind, Name, Node, Spec};
use rscaler_state::State;

/// Whether a host with these labels is added and removed by the inventory or tag that its cluster follows.
fn is_followed(cluster: &Cluster, labels: &BTreeMap<String, String>) -> bool {
    cluster.inventory.is_some() && labels.contains_key(FollowedInventory::HOST)
        || cluster.follow.is_some() && labels.contains_key(FollowedTag::INSTANCE)
}

/// Removes the deletions of followed hosts from `changes` if their cluster would add them again after the changes.
pub(super) fn skip_needless_deletions(state: &State, changes: &mut Vec<Change>) {
    let mut clusters: BTreeMap<&Name, &Cluster> = state
        .objects_of(Kind::Cluster)
        .filter_map(|(name, object)| Some((name, object.spec.get()?)))
        .collect();
    for change in changes.iter() {
        match change {
            Change::Put { name, spec: Spec::Cluster(cluster), .. } => _ = clusters.insert(name, cluster),
            Change::Delete { kind: Kind::Cluster, name, .. } => _ = clusters.remove(name),
            _ => {}
        }
    }
    let spared: BTreeSet<Name> = deleted(changes, Kind::Node)
        .filter(|host| would_be_added_again(state, &clusters, host))
        .cloned()
        .collect();
    changes.retain(
        |change| !matches!(change, Change::Delete { kind: Kind::Node, name, .. } if spared.contains(name)),
    );
}

fn would_be_added_again(state: &State, clusters: &BTreeMap<&Name, &Cluster>, host: &Name) -> bool {
    let Some(object) = state.object(Kind::Node, host) else { return false };
    let cluster = object.spec.get::<Node>().and_then(|node| clusters.get(&node.cluster));
    cluster.is_some_and(|cluster| is_followed(cluster, &object.meta.labels))
}

/// Returns the hosts that must be deleted together with the clusters that these changes delete, each with its deletion.
pub(super) fn dependent_deletions(state: &State, changes: &[Change]) -> Vec<(Name, Change)> {
    let named: BTreeSet<&Name> = changes
        .iter()
        .filter_map(|change| match change {
            Change::Put { name, spec: Spec::Node(_), .. } | Change::Delete { kind: Kind::Node, name, .. } => {
                Some(name)
            }
            _ => None,
        })
        .collect();
    let mut all = Vec::new();
    for name in deleted(changes, Kind::Cluster) {
        let Some(cluster) = state.spec(Kind::Cluster, name).and_then(Spec::get::<Cluster>) else { continue };
        for host in state.nodes_of(name).filter(|host| !named.contains(host)) {
            if let Some(object) =
                state.object(Kind::Node, host).filter(|object| is_followed(cluster, &object.meta.labels))
            {
                let expect = Expect::Version(object.meta.version);
                all.push((host.clone(), Change::Delete { kind: Kind::Node, name: host.clone(), expect }));
            }
        }
    }
    all
}

fn deleted(changes: &[Change], wanted: Kind) -> impl Iterator<Item = &Name> {
    changes.iter().filter_map(move |change| match change {
        Change::Delete { kind, name, .. } if *kind == wanted => Some(name),
        _ => None,
    })
}
