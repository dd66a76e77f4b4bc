//! Uses a host's SSH key to decide which departed machine it is, if any.

use std::collections::BTreeMap;
use std::sync::Arc;

use rscaler_model::{Actor, FactDetail, FactType, HostPath, Kind, Name};

use super::changes::{await_key, cluster_uid_of};
use super::{Departure, DepartureCause, KEY_WAIT, Lookup, inheritance, mutes, versioned};
use crate::history::NewFact;
use crate::limits::KEPT_FOR;
use crate::messages::detached;
use crate::releases::key_changes;
use crate::{Notice, State};

/// Whether the next key that this host shows must be reported with [`rscaler_command::Command::IdentifyHost`].
pub fn awaits_key(state: &State, node: &Name) -> bool {
    state.identity.arrivals.contains(node)
}

/// Returns the hosts whose key check has no answer yet. Peers connect to them only for the check, because there may be no counter that
/// connects to them.
pub fn hosts_to_probe(state: &State) -> impl Iterator<Item = &Name> {
    let now = state.globals.clock.elapsed;
    let arrivals = state.identity.arrivals.iter();
    arrivals.filter(move |(_, arrival)| now.since(arrival.at) < KEPT_FOR).map(|(host, _)| host)
}

/// Whether the key check of a host began so recently that its answer is worth waiting for.
pub fn expects_key_soon(state: &State, host: &Name) -> bool {
    let now = state.globals.clock.elapsed;
    state.identity.arrivals.get(host).is_some_and(|arrival| now.since(arrival.at) < KEY_WAIT)
}

/// Whether a host stays out of service for now, because it [may be a cordoned or stranded machine](State::may_inherit_orders).
fn may_have_orders(state: &State, node: &Name) -> bool {
    expects_key_soon(state, node) && state.may_inherit_orders(node)
}

/// Returns whether a host with a new address has yet to prove that it is the machine on which its releases were installed.
fn may_be_rebuilt(state: &State, node: &Name) -> bool {
    let Some(arrival) = state.identity.arrivals.get(node) else { return false };
    let departure = arrival.departure.and_then(|number| state.identity.departures.get(&number));
    expects_key_soon(state, node)
        && !state.releases_on(node).is_empty()
        && departure.is_some_and(|departure| state.host_path(node).as_ref() != Some(&departure.path))
}

/// The keys that are trusted again as soon as this host shows one of them.
pub fn expected_keys<'a>(state: &'a State, node: &Name) -> &'a [String] {
    let Some(arrival) = state.identity.arrivals.get(node) else { return &[] };
    match arrival.departure.and_then(|number| state.identity.departures.get(&number)) {
        Some(departure) if departure.is_trusted() && !arrival.are_keys_revoked => &departure.keys,
        _ => &[],
    }
}

/// Identifies a host by the key that it has presented. Does nothing unless the host awaits its key check, and is still at `path`.
pub(crate) fn note_key(state: &mut State, index: u64, node: &Name, path: &HostPath, key: &str) {
    if awaits_key(state, node) && state.host_path(node).as_ref() == Some(path) {
        versioned::identify(state, index, node, path, key);
        state.settle_triggers();
        state.dispatch();
    }
}

/// Ends the key check of a host. The host inherits from the departure that has this key, and loses what it has inherited from any other
/// departure.
pub(super) fn identify(state: &mut State, index: u64, host: &Name, path: &HostPath, key: &str) {
    let Some(arrival) = state.identity.arrivals.get(host).map(|arrival| **arrival) else { return };
    let is_confirmed = arrival
        .departure
        .and_then(|number| state.identity.departures.get(&number))
        .is_some_and(|departure| departure.has_key(key));
    let found = if is_confirmed { arrival.departure } else { find_by_key(state, host, path, key) };
    if !is_confirmed {
        correct_presumptions(state, arrival.departure, found);
        for departure in former_machines_at(state, path, key) {
            forget_keys_of(state, &departure, host);
        }
    }
    state.identity.arrivals.remove(host);
    inheritance::catch_up_from(state, host, state.globals.clock.elapsed);

    let Some(departure) = found.and_then(|number| state.identity.remove(number)) else { return };
    if departure.is_reset_by(host) {
        return;
    }
    if !is_confirmed {
        departure.give_orders(state, index, host);
        detached::rename(state, &[(departure.name.clone(), host.clone())].into());
    }
    if is_shared(state, key, path, &departure) {
        key_changes::assume_rebuild(state, host);
    } else {
        inheritance::give_releases(state, host, &departure.stay);
    }
    if departure.is_trusted() && !arrival.are_keys_revoked && state.host_keys_at(path).is_empty() {
        state.put_host_keys(host, path.clone(), departure.keys.clone());
        state.record(Actor::System, NewFact::new(FactType::HostKeyRecorded).host(host));
        state.notify(Notice::HostKeys(host.clone()));
    }
}

/// The departure from the host's cluster that has this key, if no other machine has it.
fn find_by_key(state: &State, host: &Name, path: &HostPath, key: &str) -> Option<u64> {
    let (number, departure) = state.identity.find(Lookup::Key(key.to_string())).next()?;
    let is_same_machine = cluster_uid_of(state, host) == Some(departure.stay.cluster_uid)
        && !departure.is_other_instance_than(state.object(Kind::Node, host)?)
        && !is_shared(state, key, path, departure);
    is_same_machine.then_some(number)
}

/// Whether a third address has the key that `departure` had, and that `path` shows. Machines from one image may share their keys.
fn is_shared(state: &State, key: &str, path: &HostPath, departure: &Departure) -> bool {
    let is_third = |other: &HostPath| other != path && *other != departure.path;
    // A host that has moved still holds the keys of its old address, which no longer stand for a machine.
    state.paths_with_key(key).any(|other| is_third(other) && hosts_at(state, other).next().is_some())
        || state.identity.find(Lookup::Key(key.to_string())).any(|(_, other)| is_third(&other.path))
}

/// The hosts that have this address, behind the same jump hosts.
pub fn hosts_at<'a>(state: &'a State, path: &'a HostPath) -> impl Iterator<Item = &'a Name> {
    let nearby = path.0.last().into_iter().flat_map(|(hostname, _)| state.nodes_at_host(hostname));
    nearby.filter(move |host| state.host_path(host).as_ref() == Some(path))
}

/// The departures from this address that had other keys.
fn former_machines_at(state: &State, path: &HostPath, key: &str) -> Vec<Arc<Departure>> {
    let departures = state.identity.find(Lookup::Path(path.clone())).map(|(_, departure)| departure);
    departures.filter(|departure| !departure.has_key(key)).cloned().collect()
}

/// Takes back what the new hosts of `presumed` and `found` have inherited. A host has presented the key of `found`, or an unknown key, instead
/// of that of `presumed`, so both departures had the wrong new host.
fn correct_presumptions(state: &mut State, presumed: Option<u64>, found: Option<u64>) {
    let mut former_names = BTreeMap::new();
    let mut unwatched = None;
    for number in presumed.into_iter().chain(found) {
        let Some(new_host) =
            state.identity.departures.get_mut(&number).and_then(|departure| departure.new_host.take())
        else {
            continue;
        };
        let Some(departure) = state.identity.departures.get(&number).cloned() else { continue };
        disinherit(state, &departure, &new_host);
        if found.is_none() {
            let former_name = FactDetail::FormerName(departure.name.to_string());
            state.record(
                Actor::System,
                NewFact::new(FactType::HostReplaced).host(&new_host).with(former_name),
            );
        }
        // The incidents of a dropped host wait for its return, unless another machine has taken its name.
        if Some(number) == presumed
            && (departure.cause == DepartureCause::Deleted || departure.name == new_host)
        {
            unwatched = Some(departure.name.clone());
        }
        former_names.insert(new_host, departure.name.clone());
    }
    detached::rename(state, &former_names);
    if let Some(host) = unwatched {
        detached::end(state, &host);
    }
}

/// Takes back what a new host has inherited from a departure, because it is another machine. The host is then treated as newly added, and
/// waits for its own key check.
fn disinherit(state: &mut State, departure: &Departure, new_host: &Name) {
    let mut inherited = departure.stay.clone();
    if departure.cause == DepartureCause::Moved && departure.name == *new_host {
        // The host has only changed its address. Its cordon and mutes are its own, and a person may be setting its machine up.
        inherited.cordon = None;
    } else {
        mutes::take_unchanged(state, departure, new_host);
    }
    // The host must be out of service for its releases before its cordon ends.
    inheritance::start_as_new(state, new_host);
    inheritance::take_orders(state, new_host, &inherited);
    forget_keys_of(state, departure, new_host);
    await_key(state, new_host, None);
}

/// Deletes the keys of a departed machine if they are still recorded for the address of `host`, where they would lock out the new
/// machine. They stay if another host has had this address all along, because for that host the key has simply changed.
fn forget_keys_of(state: &mut State, departure: &Departure, host: &Name) {
    let Some(path) = state.host_path(host) else { return };
    let is_in_use = hosts_at(state, &path).any(|other| other != host && !awaits_key(state, other));
    if !is_in_use && !departure.keys.is_empty() && state.host_keys_at(&path) == departure.keys {
        state.forget_host_keys(host);
        state.notify(Notice::HostKeys(host.clone()));
    }
}

impl State {
    /// Whether a host stays out of service until its SSH key has shown which machine it is.
    pub(crate) fn is_out_until_identified(&self, host: &Name) -> bool {
        may_have_orders(self, host) || may_be_rebuilt(self, host)
    }

    /// The hosts whose key check began so recently that its answer is worth waiting for.
    pub(crate) fn hosts_expecting_key(&self) -> impl Iterator<Item = &Name> {
        hosts_to_probe(self).filter(|host| expects_key_soon(self, host))
    }

    /// Whether a host may soon be identified as a new machine. It would then leave service until it has the releases.
    pub(crate) fn is_being_identified(&self, host: &Name) -> bool {
        let now = self.globals.clock.wall;
        expects_key_soon(self, host)
            || key_changes::changed_at(self, host).is_some_and(|at| now.since(at) < KEY_WAIT)
    }

    /// Returns whether a host with a new name and a new address has yet to prove that it is not a cordoned or stranded machine.
    pub(crate) fn may_inherit_orders(&self, node: &Name) -> bool {
        if self.identity.arrivals.get(node).is_none_or(|arrival| arrival.departure.is_some()) {
            return false;
        }
        let Some(cluster) = cluster_uid_of(self, node) else { return false };
        let mut departures = self.identity.find(versioned::candidates_in(self, cluster));
        departures.any(|(_, departure)| {
            departure.new_host.is_none()
                && (departure.stay.cordon.is_some() || departure.stay.stranding.is_some())
        })
    }
}
