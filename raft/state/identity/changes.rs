//! Finds the hosts that a configuration change deletes or moves, and the hosts that inherit their machines' state.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use rscaler_model::{FollowedInventory, FollowedTag, HostPath, Kind, Name, Node, Object, Origin};

use super::arrivals::pinned_keys;
use super::{
    Arrival, CANDIDATES_MAX, Departure, DepartureCause, KEY_WAIT, Lookup, inheritance, mutes, versioned,
};
use crate::balancing::balancers;
use crate::balancing::host::Host;
use crate::limits::KEPT_FOR;
use crate::messages::detached;
use crate::releases::installed::take_releases;
use crate::{Preview, State};

/// The hosts that one request deletes, creates, or gives another address.
#[derive(Default)]
pub(crate) struct HostChanges {
    pub(super) is_by_person: bool,
    /// The hosts that have left their machines, by the numbers of their departures.
    pub(super) departed: BTreeMap<u64, DepartedHost>,
    pub(super) arrived: Vec<ArrivedHost>,
}

pub(super) struct DepartedHost {
    object: Arc<Object>,
    /// The host's service state. It is `None` if a job was working on the host.
    pub(super) service: Option<Host>,
    /// The keys that its SSH profile pinned before the request.
    pub(super) pinned_keys: Option<Vec<String>>,
}

pub(crate) struct ArrivedHost {
    pub(super) name: Name,
    pub(super) object: Arc<Object>,
    pub(super) is_created: bool,
}

/// What a host has in common with a departure. The strongest match comes first.
#[derive(Clone, Copy)]
enum Match {
    NameAndAddress,
    Address,
    Name,
}

/// Stores the departures of a request. Call it before the objects change, and [`HostChanges::hand_over`] afterwards.
pub(crate) fn note_departures(state: &mut State, origin: &Origin, preview: &Preview) -> HostChanges {
    let mut changes = HostChanges { is_by_person: origin.actor.is_client(), ..HostChanges::default() };
    let mut leaving = Vec::new();
    for (changed, (before, after)) in preview.changed.iter().zip(&preview.objects) {
        let name = &changed.name;
        if changed.kind == Kind::Node {
            crate::ownership::addresses::note_edit(state, name, None);
        }
        if address_of(before.as_deref()) == address_of(after.as_deref()) || state.machine(name).is_some() {
            continue;
        }
        if let Some(object) = after.clone() {
            changes.arrived.push(ArrivedHost { name: name.clone(), object, is_created: before.is_none() });
        }
        if let Some(object) = before {
            let cause = match after {
                Some(_) => DepartureCause::Moved,
                None if changes.is_by_inventory(object) || is_missing(state, name) => {
                    DepartureCause::Unlisted
                }
                None => DepartureCause::Deleted,
            };
            leaving.push((name, object, cause));
        }
    }
    if leaving.is_empty() {
        return changes;
    }
    let mut all_mutes = mutes::by_host(state, preview);
    for (name, object, cause) in leaving {
        let are_keys_revoked =
            state.identity.arrivals.get(name).is_some_and(|arrival| arrival.are_keys_revoked);
        let mut unproven = state.identity.end_arrival(name);
        if are_keys_revoked {
            unproven = None;
        }
        let mutes = all_mutes.remove(name).unwrap_or_default();
        let Some(departure) = departure_of(state, name, object, cause, unproven.as_deref()) else { continue };
        if cause == DepartureCause::Deleted
            && mutes.is_empty()
            && !versioned::may_have_new_host(state, &departure, &changes)
        {
            continue;
        }
        if cause == DepartureCause::Unlisted {
            state.forget_kept_orders(name);
        }
        let number = state.identity.add(Departure { mutes, ..departure });
        let mut departed = DepartedHost { object: Arc::clone(object), service: None, pinned_keys: None };
        // Read the service state and the pinned keys only if a host also arrives, because only a new host from the same request needs
        // them.
        if !changes.arrived.is_empty() {
            departed.service = inheritance::settled_service(state, name);
            departed.pinned_keys = pinned_keys(state, name).cloned();
        }
        changes.departed.insert(number, departed);
    }
    changes
}

/// Whether a host's inventory no longer lists it, although the host has not been removed yet.
fn is_missing(state: &State, host: &Name) -> bool {
    let report = state.node(host).and_then(|node| state.follow_report(&node.cluster));
    report.is_some_and(|report| report.missing.contains(host))
}

fn address_of(object: Option<&Object>) -> Option<(&str, Option<u16>)> {
    object?.spec.get::<Node>().map(|node| (node.hostname.as_str(), node.port))
}

/// Builds the departure of a host. `unproven` is the departure that the host had inherited without a key check; its keys and releases are
/// carried over if the host has none.
fn departure_of(
    state: &State,
    name: &Name,
    object: &Object,
    cause: DepartureCause,
    unproven: Option<&Departure>,
) -> Option<Departure> {
    let mut keys = state.host_keys(name);
    let mut stay = state.stay_of(name)?;
    if let Some(earlier) = unproven.filter(|departure| departure.is_trusted() && keys.is_empty()) {
        keys.clone_from(&earlier.keys);
        if stay.releases.is_empty() && stay.cluster_uid == earlier.stay.cluster_uid {
            stay.releases.clone_from(&earlier.stay.releases);
            stay.released = earlier.stay.released;
        }
    }
    if inheritance::is_busy(state, name) {
        // Forget the releases, because a job is working on the host and its progress is unknown.
        stay.releases.clear();
        stay.released = 0;
        stay.stranding = stay.stranding.or_else(|| inheritance::unfinished_job(state, name));
    }
    Some(Departure {
        name: name.clone(),
        uid: object.meta.uid,
        cause,
        at: state.globals.clock.elapsed,
        path: state.host_path(name)?,
        instance: object.meta.labels.get(FollowedTag::INSTANCE).cloned(),
        keys,
        stay,
        mutes: Vec::new(),
        new_host: None,
    })
}

pub(super) fn cluster_uid_of(state: &State, node: &Name) -> Option<u64> {
    Some(state.object(Kind::Cluster, &state.node(node)?.cluster)?.meta.uid)
}

impl HostChanges {
    pub(super) fn is_by_inventory(&self, host: &Object) -> bool {
        !self.is_by_person && host.meta.labels.contains_key(FollowedInventory::HOST)
    }

    /// Takes the cordons, mutes and releases from the hosts that have left their machines, and hands the machines' state to the new hosts.
    pub(crate) fn hand_over(self, state: &mut State, index: u64) {
        if state.identity.departures.is_empty() {
            return;
        }
        let new_hosts = self.find_new_hosts(state);
        // Take the state from all hosts before giving it to any, because two hosts may swap their machines.
        let mut unwatched = BTreeSet::new();
        for (number, host) in &self.departed {
            let Some(departure) = state.identity.departures.get(number).cloned() else { continue };
            let new_host = new_hosts.get(number);
            if new_host.is_some_and(|new_host| new_host.name == departure.name) {
                continue;
            }
            mutes::take(state, &departure, &departure.name);
            inheritance::take_orders(state, &departure.name, &departure.stay);
            take_releases(state, &departure.name);
            let is_pruned = departure.cause == DepartureCause::Unlisted && self.is_by_person;
            if departure.cause != DepartureCause::Deleted && !is_pruned || new_host.is_some() {
                unwatched.insert(departure.name.clone());
            }
            if new_host.is_none()
                && let Some(copy) = recent_copy(state, &departure, &host.object)
            {
                versioned::pass_to_copy(state, index, *number, &departure, &copy);
            }
        }
        let mut renamed = BTreeMap::new();
        for (number, new_host) in &new_hosts {
            let Some(departure) = state.identity.departures.get(number).cloned() else { continue };
            if departure.name != new_host.name {
                renamed.insert(departure.name.clone(), new_host.name.clone());
            }
            // A host that has only changed its address has never lost its cordon and mutes.
            if departure.name != new_host.name || !self.departed.contains_key(number) {
                departure.give_orders(state, index, &new_host.name);
            }
            versioned::await_proof(state, &self, *number, &departure, &new_host.name);
        }
        self.await_keys_of_others(state, &new_hosts);
        detached::detach(state, &unwatched);
        detached::rename(state, &renamed);
        balancers::add_new_names(state, &renamed);
        super::expire(state);
    }

    /// Finds the new host of each departure, and returns them by the departure's number.
    fn find_new_hosts(&self, state: &State) -> BTreeMap<u64, &ArrivedHost> {
        let mut new_hosts = BTreeMap::new();
        let mut unmatched: Vec<(&ArrivedHost, HostPath)> =
            self.arrived.iter().filter_map(|host| Some((host, state.host_path(&host.name)?))).collect();
        for wanted in [Match::NameAndAddress, Match::Address, Match::Name] {
            unmatched.retain(|(host, path)| {
                let lookup = match wanted {
                    Match::Address => Lookup::Path(path.clone()),
                    Match::NameAndAddress | Match::Name => {
                        Lookup::Host(host.name.clone(), host.object.meta.uid)
                    }
                };
                for (number, departure) in state.identity.find(lookup) {
                    let fits = match wanted {
                        Match::NameAndAddress => departure.path == *path && self.is_open_to(number, host),
                        Match::Address => self.may_inherit_by_address(state, number, departure, host),
                        Match::Name => self.is_open_to(number, host),
                    };
                    if fits && departure.new_host.is_none() && !new_hosts.contains_key(&number) {
                        new_hosts.insert(number, *host);
                        return false;
                    }
                }
                true
            });
        }
        new_hosts
    }

    /// Whether a host may inherit from a departure: the host is new, or the departure is from this request. An existing host that moves to
    /// a free address keeps its own state, because addresses are reused.
    fn is_open_to(&self, number: u64, host: &ArrivedHost) -> bool {
        host.is_created || self.departed.contains_key(&number)
    }

    fn may_inherit_by_address(
        &self,
        state: &State,
        number: u64,
        departure: &Departure,
        host: &ArrivedHost,
    ) -> bool {
        if departure.is_other_instance_than(&host.object) {
            return false;
        }
        if self.departed.contains_key(&number) {
            return true;
        }
        // The admin of one cluster must not get the facts of another. Only global admins choose inventories.
        let is_allowed = cluster_uid_of(state, &host.name) == Some(departure.stay.cluster_uid)
            || departure.cause == DepartureCause::Unlisted && self.is_by_inventory(&host.object);
        host.is_created && !departure.is_reset_by(&host.name) && is_allowed
    }

    /// Requests a key check for each arrived host that inherits no departure but may be a former machine. If a machine has both a new name
    /// and a new address, only its key identifies it.
    fn await_keys_of_others(&self, state: &mut State, new_hosts: &BTreeMap<u64, &ArrivedHost>) {
        let matched: BTreeSet<&Name> = new_hosts.values().map(|new_host| &new_host.name).collect();
        for host in self.arrived.iter().filter(|host| !matched.contains(&host.name)) {
            if versioned::may_be_former_machine(state, self, host) {
                await_key(state, &host.name, None);
            }
        }
    }
}

/// Asks for the key check of a host. With a `departure`, the host is presumed to be that machine meanwhile.
pub(super) fn await_key(state: &mut State, node: &Name, departure: Option<u64>) {
    if let Some(departure) = departure.and_then(|number| state.identity.departures.get_mut(&number)) {
        departure.new_host = Some(node.clone());
    }
    let at = state.globals.clock.elapsed;
    let are_keys_revoked = state.identity.arrivals.get(node).is_some_and(|earlier| earlier.are_keys_revoked);
    state.identity.arrivals.insert(node.clone(), Arrival { at, departure, are_keys_revoked });
    inheritance::catch_up_from(state, node, at + KEY_WAIT);
}

/// The only other host at the address of a deleted one, if it was added within a day. The host was then renamed in two
/// steps, and the new name came first.
fn recent_copy(state: &State, departure: &Departure, deleted: &Object) -> Option<Name> {
    let (hostname, _) = departure.path.0.last()?;
    let nearby = state.nodes_at_host(hostname).take(CANDIDATES_MAX);
    let mut copies = nearby.filter(|node| state.host_path(node).as_ref() == Some(&departure.path));
    let copy = copies.next()?;
    let created = state.object(Kind::Node, copy)?.meta.created;
    let is_recent = created > deleted.meta.created && state.globals.clock.wall.since(created) < KEPT_FOR;
    let is_in_cluster = cluster_uid_of(state, copy) == Some(departure.stay.cluster_uid);
    let is_other_machine = state.machine(copy).is_some() || state.balancing.host(copy).has_own_keys;
    (is_recent && is_in_cluster && !is_other_machine && copies.next().is_none()).then(|| copy.clone())
}
