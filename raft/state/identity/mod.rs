//! Keeps the facts of a machine with that machine when its host is renamed, gets another address, or is dropped by an inventory.
//!
//! ```text
//!  a host is deleted or leaves its address ──> Departure, kept for a day
//!                                                │ a host appears at that address, or returns under that name
//!                                                v
//!                  it is the *new host*, and gets the cordon, the stranding, the mutes and the open incidents
//!                    │ it shows the same key        │ the key is shared, or none was recorded     │ it shows another key
//!                    v                              v                                             v
//!       it also gets the releases          it installs the releases again             it is another machine, and gives everything back
//! ```
//!
//! The first step needs no proof, because a cordoned machine must not serve even briefly, and a dead one shows no key.
//! `changes` finds the new hosts, `arrivals` asks for their keys, and `proof` judges these. Machines that scaling has launched keep their
//! names, and are left out.

mod arrivals;
pub(crate) mod changes;
mod frozen;
#[cfg(test)]
pub(crate) mod golden;
#[cfg(test)]
mod identity_test;
mod inheritance;
pub(crate) mod mutes;
mod proof;
#[cfg(test)]
mod replacement_test;
mod tables;
pub(crate) mod versioned;

use std::sync::Arc;
use std::time::Duration;

use rscaler_model::{Elapsed, FollowedTag, HostPath, Name, Object, level, stored};
use serde::{Deserialize, Serialize};

pub use self::inheritance::is_worked_on;
use self::mutes::Mute;
pub(crate) use self::proof::note_key;
pub use self::proof::{awaits_key, expected_keys, expects_key_soon, hosts_at, hosts_to_probe};
pub(super) use self::tables::Tables;
use crate::State;
use crate::limits::{DEPARTURES_BYTES, KEPT_FOR};
use crate::scaling::dependent_rows::Stay;

/// How long the installation of a release waits for the key of a host that may have the release already.
const KEY_WAIT: Duration = Duration::from_secs(60);
/// One search examines at most this many departures.
const CANDIDATES_MAX: usize = 8;
/// One log entry deletes at most this many expired departures.
const EXPIRED_MAX: usize = 256;

/// The facts of a machine at the time when its host was deleted or got another address.
#[stored(fields = 10)]
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub(crate) struct Departure {
    name: Name,
    uid: u64,
    cause: DepartureCause,
    at: Elapsed,
    path: HostPath,
    /// The id of its EC2 instance. A host with another id is another machine.
    instance: Option<String>,
    keys: Vec<String>,
    stay: Stay,
    mutes: Vec<Mute>,
    /// The host that is presumed to be this machine, until it shows its key.
    new_host: Option<Name>,
}

#[stored(variants = 3)]
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
enum DepartureCause {
    /// An inventory no longer lists the host. That says nothing about its machine.
    Unlisted,
    /// A person has deleted the host, or EC2 has terminated it. That ends its trust and its incidents.
    Deleted,
    /// The host has another address now.
    Moved,
}

/// A host that may be a departed machine, and has not shown its key yet.
#[stored(fields = 2)]
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(crate) struct Arrival {
    at: Elapsed,
    /// The number of the departure that this host is presumed to continue, as its new host.
    departure: Option<u64>,
    /// Whether a person has deleted the host's keys since.
    #[since(level::HOST_IDENTITY)]
    are_keys_revoked: bool,
}

/// The keys of the index of departures.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Lookup {
    Host(Name, u64),
    Path(HostPath),
    /// Finds departures by the uid of their cluster. Only departures with recorded keys are indexed this way.
    Cluster(u64),
    Key(String),
    /// Like `Cluster` and `Key`, but only for departures whose keys are still trusted. Only earlier feature levels use these.
    TrustedIn(u64),
    TrustedKey(String),
}

impl Departure {
    fn is_trusted(&self) -> bool {
        self.cause != DepartureCause::Deleted && !self.keys.is_empty()
    }

    fn has_key(&self, key: &str) -> bool {
        self.keys.iter().any(|known| known == key)
    }

    /// Whether EC2 says that `host` is another machine.
    fn is_other_instance_than(&self, host: &Object) -> bool {
        let instance = host.meta.labels.get(FollowedTag::INSTANCE);
        instance.zip(self.instance.as_ref()).is_some_and(|(new, old)| new != old)
    }

    /// Whether a person has deleted the host and created it again, which starts it afresh.
    fn is_reset_by(&self, host: &Name) -> bool {
        self.cause == DepartureCause::Deleted && self.name == *host
    }

    /// Gives a host the mutes, the cordon and the stranding of this machine.
    fn give_orders(&self, state: &mut State, index: u64, host: &Name) {
        mutes::give(state, index, self, host);
        inheritance::give_orders(state, host, &self.stay);
    }

    fn lookups(&self) -> Vec<Lookup> {
        let mut lookups = vec![Lookup::Host(self.name.clone(), self.uid), Lookup::Path(self.path.clone())];
        if !self.keys.is_empty() {
            lookups.push(Lookup::Cluster(self.stay.cluster_uid));
            lookups.extend(self.keys.iter().cloned().map(Lookup::Key));
        }
        if self.is_trusted() {
            lookups.push(Lookup::TrustedIn(self.stay.cluster_uid));
            lookups.extend(self.keys.iter().cloned().map(Lookup::TrustedKey));
        }
        lookups
    }
}

impl Tables {
    /// Returns the departures that match `lookup`, newest first.
    fn find(&self, lookup: Lookup) -> impl Iterator<Item = (u64, &Arc<Departure>)> {
        let found = self.index.range((lookup.clone(), 0)..=(lookup, u64::MAX)).rev().take(CANDIDATES_MAX);
        found.filter_map(|(_, number)| Some((*number, self.departures.get(number)?)))
    }

    fn add(&mut self, departure: Departure) -> u64 {
        let number = self.departures.iter().next_back().map_or(0, |(last, _)| last + 1);
        self.index.extend(departure.lookups().into_iter().map(|lookup| (lookup, number)));
        self.departures.insert(number, departure);
        number
    }

    /// Removes a departure. Its new host keeps what it has inherited, and no longer waits for a key check.
    fn remove(&mut self, number: u64) -> Option<Arc<Departure>> {
        let departure = self.departures.remove(&number)?;
        for lookup in departure.lookups() {
            self.index.remove(&(lookup, number));
        }
        if let Some(new_host) = &departure.new_host {
            self.arrivals.remove(new_host);
        }
        Some(departure)
    }

    /// Stops waiting for the key of a host. Removes and returns the departure whose new host it was.
    pub(crate) fn end_arrival(&mut self, node: &Name) -> Option<Arc<Departure>> {
        if self.arrivals.is_empty() {
            return None;
        }
        let number = self.arrivals.remove(node)?.departure?;
        self.remove(number)
    }

    pub(crate) fn build_index(&mut self) {
        self.departures.settle();
        for (number, departure) in self.departures.iter() {
            self.index.extend(departure.lookups().into_iter().map(|lookup| (lookup, *number)));
        }
    }
}

/// Deletes the departures that are a day old, and the oldest ones if their budget is exceeded.
pub(crate) fn expire(state: &mut State) {
    let now = state.globals.clock.elapsed;
    for expired in 0.. {
        let is_full = state.identity.departures.settle() > DEPARTURES_BYTES;
        let oldest =
            state.identity.departures.iter().next().map(|(number, departure)| (*number, departure.at));
        let Some((number, at)) = oldest else { return };
        if !is_full && (now.since(at) < KEPT_FOR || expired >= EXPIRED_MAX) {
            return;
        }
        state.identity.remove(number);
    }
}
