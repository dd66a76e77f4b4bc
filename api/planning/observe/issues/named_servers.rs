//! Finds the entries in a cluster's `services` that have no effect.

use rscaler_model::{Cluster, Kind, Name, NamedServer};
use rscaler_planners::issues::finders::objects::{Unfollowed, UnfollowedServer};
use rscaler_state::{State, servers};

use crate::servers::follows_names;

pub(super) fn unfollowed(state: &State) -> Vec<UnfollowedServer> {
    let mut found = Vec::new();
    for (cluster, object) in state.objects_of(Kind::Cluster) {
        for entry in object.spec.get::<Cluster>().into_iter().flat_map(|spec| &spec.services) {
            if let Some(why) = why_unfollowed(state, cluster, entry) {
                found.push(UnfollowedServer { cluster: cluster.clone(), entry: entry.clone(), why });
            }
        }
    }
    found
}

/// Why an entry has no effect, or `None` if it has one.
fn why_unfollowed(state: &State, cluster: &Name, entry: &NamedServer) -> Option<Unfollowed> {
    let counters = state.counters_of(cluster).map(|(name, _)| name);
    let counters = Vec::from_iter(
        counters.filter(|counter| servers::pack_of(state, counter) == Some(entry.pack.as_str())),
    );
    if let Some(old) =
        counters.iter().find(|counter| entry.server.is_some() && !follows_names(state, counter))
    {
        return Some(Unfollowed::Script((*old).clone()));
    }
    // An entry that ignores a server needs no counter or host: a server that nothing reads is already ignored.
    if entry.is_ignored {
        return None;
    }
    if counters.is_empty() {
        return Some(Unfollowed::NoCounter);
    }
    let host = entry.node.as_ref()?;
    let can_read =
        state.node(host).is_some_and(|node| node.cluster == *cluster && node.ssh_profile.is_some());
    (!can_read).then(|| Unfollowed::NoHost(host.clone()))
}
