//! How a host key identified a machine before [`rscaler_model::level::HOST_IDENTITY`].

use std::collections::BTreeMap;

use rscaler_model::{Actor, FactType, HostPath, Name};

use crate::history::NewFact;
use crate::identity::changes::{await_key, cluster_uid_of};
use crate::identity::{Departure, Lookup, inheritance, mutes};
use crate::messages::detached;
use crate::releases::installed::take_releases;
use crate::{Notice, State};

pub(super) fn identify(state: &mut State, index: u64, node: &Name, path: &HostPath, key: &str) {
    let presumed = state.identity.arrivals.get(node).and_then(|arrival| arrival.departure);
    let confirmed = presumed.filter(|number| {
        state.identity.departures.get(number).is_some_and(|it| it.keys.iter().any(|known| known == key))
    });
    let found = confirmed.or_else(|| find_by_key(state, node, path, key));
    if confirmed.is_none() {
        let mut renamed = BTreeMap::new();
        for number in presumed.into_iter().chain(found) {
            renamed.extend(disinherit(state, number, found));
        }
        detached::rename(state, &renamed);
    }
    state.identity.arrivals.remove(node);
    inheritance::catch_up_from(state, node, state.globals.clock.elapsed);
    let Some(departure) = found.and_then(|number| state.identity.remove(number)) else { return };
    if confirmed.is_none() {
        mutes::give(state, index, &departure, node);
        inheritance::give_orders(state, node, &departure.stay);
        detached::rename(state, &[(departure.name.clone(), node.clone())].into());
    }
    if !departure.is_trusted() {
        return;
    }
    if departure.name == *node || !is_cloned(state, &departure, path, key) {
        inheritance::give_releases(state, node, &departure.stay);
    }
    if state.host_keys_at(path).is_empty() {
        state.put_host_keys(node, path.clone(), departure.keys.clone());
        state.record(Actor::System, NewFact::new(FactType::HostKeyRecorded).host(node));
        state.notify(Notice::HostKeys(node.clone()));
    }
}

/// The departure from the host's cluster that has this key, if no other machine has it.
fn find_by_key(state: &State, node: &Name, path: &HostPath, key: &str) -> Option<u64> {
    let mut found = state.identity.find(Lookup::TrustedKey(key.to_string()));
    let (number, departure) = found.next()?;
    let is_unique = found.next().is_none() && !is_cloned(state, departure, path, key);
    (is_unique && cluster_uid_of(state, node) == Some(departure.stay.cluster_uid)).then_some(number)
}

/// Machines that were made from one image may share a key.
fn is_cloned(state: &State, departure: &Departure, path: &HostPath, key: &str) -> bool {
    state.paths_with_key(key).any(|other| other != path && *other != departure.path)
}

/// Takes the facts of a departure from a new host that is another machine. `found` is the departure that the reported key belongs to.
/// Returns the new host's name and the departed name, if the incidents must move back.
fn disinherit(state: &mut State, number: u64, found: Option<u64>) -> Option<(Name, Name)> {
    let new_host = state.identity.departures.get_mut(&number)?.new_host.take()?;
    let departure = state.identity.departures.get(&number).cloned()?;
    if new_host == departure.name && found.is_none() {
        // The machine was installed anew. The person who has cordoned or muted it may still be working on it.
        if !state.releases_on(&new_host).is_empty() {
            crate::releases::installed::note_rebuild(state, &new_host);
        }
        return None;
    }
    mutes::take(state, &departure, &new_host);
    inheritance::take_orders(state, &new_host, &departure.stay);
    take_releases(state, &new_host);
    if found.is_some() && state.host_keys(&new_host) == departure.keys {
        state.forget_host_keys(&new_host);
    }
    await_key(state, &new_host, None);
    Some((new_host, departure.name.clone()))
}
