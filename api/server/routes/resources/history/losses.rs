//! Warns if an undo brings an object back without something that belonged to it.

use std::collections::{BTreeMap, BTreeSet};

use rscaler_command::Change;
use rscaler_model::{Kind, Name, Node, Spec};
use rscaler_state::State;

/// The warning for each change, if it needs one. `uids` are those of [`rscaler_command::Command::Undo`]. A loss that many objects
/// share is reported once.
pub(super) fn warnings(state: &State, changes: &[Change], uids: &[Option<u64>]) -> Vec<Option<String>> {
    let returning: BTreeSet<(Kind, &Name)> =
        changes.iter().filter_map(put).map(|(name, spec)| (spec.kind(), name)).collect();
    let losses: Vec<_> =
        changes.iter().zip(uids).map(|(change, uid)| loss_of(state, change, *uid, &returning)).collect();
    let mut unreported = BTreeMap::<&String, usize>::new();
    for (.., loss) in losses.iter().flatten() {
        *unreported.entry(loss).or_default() += 1;
    }
    let mut warnings = Vec::new();
    for one in &losses {
        warnings.push(one.as_ref().and_then(|(kind, name, loss)| {
            let others = unreported.remove(loss)? - 1;
            let more = if others > 0 { format!(". The same holds for {others} more") } else { String::new() };
            Some(format!("{} `{name}` {loss}{more}", kind.noun()))
        }));
    }
    warnings
}

/// The object that a change brings back, and what it has lost. `None` if it has lost nothing.
fn loss_of(
    state: &State,
    change: &Change,
    uid: Option<u64>,
    returning: &BTreeSet<(Kind, &Name)>,
) -> Option<(Kind, Name, String)> {
    let (name, spec) = put(change)?;
    let loss = if state.has_lost_dependent_rows(name, uid?, spec) {
        too_late(state, name, spec)?
    } else {
        match spec {
            Spec::Node(node) => in_new_cluster(state, name, node)?,
            Spec::Job(job) if job.is_release => incomplete_release(state, name, returning)?,
            _ => return None,
        }
    };
    Some((spec.kind(), name.clone(), loss))
}

fn put(change: &Change) -> Option<(&Name, &Spec)> {
    match change {
        Change::Put { name, spec, .. } => Some((name, spec)),
        Change::Delete { .. } => None,
    }
}

fn too_late(state: &State, name: &Name, spec: &Spec) -> Option<String> {
    let what = match spec {
        Spec::Job(job) if job.is_release => "its release, so new hosts don't get that until you run the job",
        Spec::Node(node) if state.node(name).is_some_and(|present| present.cluster == node.cluster) => {
            return None;
        }
        Spec::Node(_) if state.node(name).is_some() => "its earlier samples",
        Spec::Node(_) => "its host keys and its earlier samples",
        Spec::Cluster(_) => "its releases and its own series",
        Spec::Project(_) => "its files, until you push or sync it",
        Spec::Trigger(_) => "its cooldowns",
        _ => return None,
    };
    Some(format!(
        "comes back without {what}. What belonged to an object is kept only for a day, if there is room"
    ))
}

/// Warns if a host returns to a cluster that was deleted and created again. The host then comes back without its earlier samples, because
/// rights for samples belong to the cluster in which they were taken.
fn in_new_cluster(state: &State, name: &Name, node: &Node) -> Option<String> {
    let cluster = state.object(Kind::Cluster, &node.cluster)?;
    let former = state.former_nodes_named(name).rfind(|former| former.cluster == node.cluster)?;
    let joins = state.node(name).is_none_or(|present| present.cluster != node.cluster);
    (joins && former.cluster_uid != cluster.meta.uid).then(|| {
        format!("comes back without its earlier samples, because cluster `{}` was created anew", node.cluster)
    })
}

/// Warns if a release of a restored job needs an object that no longer exists. While the job was deleted, nothing prevented the deletion of
/// such objects.
fn incomplete_release(state: &State, job: &Name, returning: &BTreeSet<(Kind, &Name)>) -> Option<String> {
    let mut needs = state.deleted_releases(job).flat_map(|(_, release)| release.needs());
    let (kind, name) = needs
        .find(|(kind, name)| state.object(*kind, name).is_none() && !returning.contains(&(*kind, name)))?;
    Some(format!("gets its release back, but that fails on new hosts until there is a {kind} `{name}` again"))
}
