//! Decides which hosts need a key check, and what they may do until it has an answer.

use rscaler_model::{HostKeyPolicy, HostPath, Kind, Name};

use super::changes::{ArrivedHost, HostChanges, await_key, cluster_uid_of};
use super::{Departure, Lookup, awaits_key, hosts_at, inheritance};
use crate::State;
use crate::balancing::verdict::has_orders;
use crate::releases::key_changes;

/// Whether a host that is being deleted leaves anything that a later host could inherit.
pub(super) fn may_have_new_host(state: &State, deleted: &Departure, changes: &HostChanges) -> bool {
    !changes.arrived.is_empty() || !deleted.keys.is_empty() || has_orders(state, &deleted.name)
}

/// Treats the new host of a departure as the departed machine, until its SSH key confirms or disproves this.
pub(super) fn await_proof(
    state: &mut State,
    changes: &HostChanges,
    number: u64,
    departure: &Departure,
    new_host: &Name,
) {
    let former = changes.departed.get(&number);
    if departure.name != *new_host
        && let Some(service) = former.and_then(|former| former.service.as_ref())
    {
        // Keep the host in service, because the balancers already have this address. Removing it would lose requests if the host was only
        // renamed.
        inheritance::continue_service(state, new_host, &departure.stay, service);
    }
    if departure.is_reset_by(new_host) {
        // A deleted host is its own new host only after an undo. The undo has restored all its state, so the departure is not needed.
        state.identity.remove(number);
    } else if departure.keys.is_empty() {
        state.identity.remove(number);
        let former_pins = former.and_then(|former| former.pinned_keys.as_ref());
        if former_pins.is_none() || former_pins != pinned_keys(state, new_host) {
            key_changes::assume_rebuild(state, new_host);
        }
    } else {
        await_key(state, new_host, Some(number));
    }
}

/// Makes `copy` the new host of a deleted host. `copy` was created at the same address before the deletion, so it keeps its own service state.
pub(super) fn pass_to_copy(state: &mut State, index: u64, number: u64, departure: &Departure, copy: &Name) {
    let is_other_instance =
        state.object(Kind::Node, copy).is_some_and(|host| departure.is_other_instance_than(host));
    let is_other_successor =
        state.identity.arrivals.get(copy).is_some_and(|arrival| arrival.departure.is_some());
    let is_successor = !is_other_instance && !is_other_successor;
    if is_successor {
        departure.give_orders(state, index, copy);
    }
    // `copy` needs the key check even if it does not inherit the departure, because the former machine's keys are recorded for its
    // address.
    if !departure.keys.is_empty() && !is_other_successor {
        await_key(state, copy, is_successor.then_some(number));
    }
}

/// Returns whether a host needs a key check although it is not the new host of any departure. It may be a machine with a new name and a
/// new address, or the keys of a former machine may still be recorded for its address.
pub(super) fn may_be_former_machine(state: &State, _: &HostChanges, host: &ArrivedHost) -> bool {
    let has_ssh = state.node(&host.name).is_some_and(|node| node.ssh_profile.is_some());
    if !has_ssh || awaits_key(state, &host.name) {
        return false;
    }
    let Some((cluster, path)) = cluster_uid_of(state, &host.name).zip(state.host_path(&host.name)) else {
        return false;
    };
    let mut of_cluster = state.identity.find(Lookup::Cluster(cluster));
    let mut at_address = state.identity.find(Lookup::Path(path));
    of_cluster.any(|(_, departure)| !departure.is_other_instance_than(&host.object))
        || at_address.any(|(_, departure)| !departure.keys.is_empty())
}

/// Called when a person has deleted the keys of a host. Its key check goes on, but can no longer make a former key trusted again.
pub(super) fn revoke_keys(state: &mut State, host: &Name) {
    if let Some(arrival) = state.identity.arrivals.get_mut(host) {
        arrival.are_keys_revoked = true;
    }
}

/// Called before a person replaces or deletes the keys of an address. If hosts share the address and no key stays, the newest of them is
/// another machine than the older ones, although they will all have the new keys.
pub(super) fn note_new_keys(state: &mut State, path: &HostPath, keys: &[String]) {
    let known = state.host_keys_at(path);
    if known.is_empty() || keys.iter().any(|key| known.contains(key)) {
        return;
    }
    let mut hosts = Vec::from_iter(hosts_at(state, path).cloned());
    hosts.sort_by_key(|host| state.object(Kind::Node, host).map(|object| object.meta.uid));
    for newer in hosts.iter().skip(1) {
        state.balancing.change_host(newer, |row| row.has_own_keys = true);
    }
}

/// The keys that the SSH profile of a host pins. They are trusted without being recorded.
pub(super) fn pinned_keys<'a>(state: &'a State, host: &Name) -> Option<&'a Vec<String>> {
    match &state.ssh_profile(state.node(host)?.ssh_profile.as_ref()?)?.host_key {
        HostKeyPolicy::Pinned(keys) => Some(keys),
        HostKeyPolicy::Strict | HostKeyPolicy::AcceptNew => None,
    }
}
