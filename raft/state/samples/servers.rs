//! The servers that a counter has read on a node, and the entries that people have configured for them.
//!
//! A reading stores one series of [`STATUS`] for each server. So every peer knows the servers, also after a failover, and PromQL can put a
//! server's own reason into its alert.

use rscaler_model::{Cluster, CounterSource, Kind, Name, NamedServer, SeriesId};
use rscaler_series::KeyRef;

use crate::State;

/// The metric with the labels `server`, `state`, `reason` and `grant`.
pub const STATUS: &str = "rscaler_service_status";
/// The metric in which a script remembers servers, so that it can report them as missing later.
pub const REMEMBERED: &str = "service_info";
/// The variable in which a script gets the named servers. Only a script that reads it reports each of its servers.
pub const NAMED: &str = "RSCALER_SERVERS";
const PACK: &str = "pack";

/// The result of the last reading of a server.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Health {
    /// It has stopped, or does not answer.
    Down,
    /// The server runs, but no reading shows that it works.
    Unreadable,
    /// It works, but some of its metrics are missing.
    Partial,
    /// The server was found but can't be read, and nobody has asked to read it. This fails no check.
    Found,
    /// It works.
    Up,
}

impl Health {
    /// The value of the label `state`.
    pub fn as_str(self) -> &'static str {
        match self {
            Health::Down => "down",
            Health::Unreadable => "unreadable",
            Health::Partial => "partial",
            Health::Found => "found",
            Health::Up => "up",
        }
    }

    /// The reverse of [`Health::as_str`].
    pub fn parse(word: &str) -> Option<Health> {
        [Health::Down, Health::Unreadable, Health::Partial, Health::Found, Health::Up]
            .into_iter()
            .find(|health| health.as_str() == word)
    }

    /// Whether the server's check fails.
    pub fn is_failure(self) -> bool {
        self < Health::Found
    }
}

/// One server in a reading.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Server {
    /// The name that distinguishes it from the other servers of its pack on its host.
    pub name: String,
    /// The result of the server's reading.
    pub health: Health,
    /// Explains the health in words for people. Empty if the server is up.
    pub reason: String,
    /// The user name that lacks permission to read this server. The pack's grant script can give it that permission.
    /// Empty if that script would not help.
    pub grant: String,
}

/// The servers in the last reading that has succeeded.
pub fn last_read(state: &State, node: &Name, counter: &Name) -> Vec<Server> {
    let mut servers = Vec::from_iter(
        last_series(state, node, counter, STATUS).into_iter().filter_map(|id| server_in(state, id)),
    );
    servers.sort_by(|one, other| one.name.cmp(&other.name));
    servers
}

/// Reads a server from the labels of its status series.
pub fn server_in(state: &State, series: SeriesId) -> Option<Server> {
    let key = state.series().key(series)?.parts();
    Some(Server {
        name: label(key, "server")?.to_string(),
        health: Health::parse(label(key, "state")?)?,
        reason: label(key, "reason").unwrap_or_default().to_string(),
        grant: label(key, "grant").unwrap_or_default().to_string(),
    })
}

/// Returns whether the last reading has succeeded, and reports this server neither as present nor as missing.
pub(crate) fn has_left(state: &State, node: &Name, counter: &Name, server: &str) -> bool {
    let Some((_, check)) = state.checks_of(node).find(|(of, _)| *of == counter) else { return false };
    let has_succeeded = check.failure.as_ref().is_none_or(|(kind, _)| kind.has_samples());
    let store = state.series();
    let mut own = of_metric(state, node.as_str(), counter, STATUS);
    own.retain(|id| store.key(*id).is_some_and(|key| label(key.parts(), "server") == Some(server)));
    has_succeeded && !own.is_empty() && own.iter().all(|id| store.live_at(*id).is_none())
}

/// All series of a metric that a counter has stored at a place, also those that have ended.
pub fn of_metric(state: &State, place: &str, counter: &Name, metric: &str) -> Vec<SeriesId> {
    let store = state.series();
    let mut all = store.of_counter_on(counter.as_str(), place);
    all.retain(|id| {
        store.is_labelled(*id) && store.key(*id).is_some_and(|key| key.parts().metric() == metric)
    });
    all
}

/// The series of a metric in the last reading that has succeeded.
pub fn last_series(state: &State, node: &Name, counter: &Name, metric: &str) -> Vec<SeriesId> {
    let store = state.series();
    let mut found = of_metric(state, node.as_str(), counter, metric);
    let ups = of_metric(state, node.as_str(), counter, "up");
    match ups.into_iter().find(|id| store.latest(*id).is_some_and(|(_, up)| up == 0.0)) {
        Some(up) if found.iter().all(|id| store.live_at(*id).is_none()) => {
            // The first failed reading has ended all these series at the same time, except those that a successful reading had ended
            // earlier.
            let ended = |id: SeriesId| store.latest(id).map(|(at, _)| at);
            let last = found.iter().copied().filter_map(ended).max();
            let was_good = |at: &i64| store.window(up, at - 1, at + 1).iter().any(|(_, value)| *value != 0.0);
            let last = last.filter(|at| !was_good(at));
            found.retain(|id| ended(*id) == last);
        }
        _ => found.retain(|id| store.live_at(*id).is_some()),
    }
    found
}

/// The server that a series of a pack is about.
pub fn of_series(key: KeyRef<'_>) -> Option<&str> {
    // For HAProxy, the label `server` names a member of a backend.
    label(key, "config").or_else(|| label(key, "server"))
}

fn label<'a>(key: KeyRef<'a>, wanted: &str) -> Option<&'a str> {
    key.labels().find(|(label, _)| *label == wanted).map(|(_, value)| value)
}

/// The pack under which the servers of a counter are listed and named.
pub fn pack_of<'a>(state: &'a State, counter: &Name) -> Option<&'a str> {
    let definition = state.counter(counter)?;
    match definition.source {
        CounterSource::Jvm(_) => Some(NamedServer::JVM),
        CounterSource::Ssh(_) if definition.is_labelled() => {
            state.object(Kind::Counter, counter)?.meta.labels.get(PACK).map(String::as_str)
        }
        _ => None,
    }
}

/// Returns the server entries that apply to a host. An entry for the host itself overrides the one for its whole cluster.
pub fn named_on<'a>(state: &'a State, node: &Name) -> Vec<&'a NamedServer> {
    let cluster =
        state.node(node).and_then(|host| state.spec(Kind::Cluster, &host.cluster)?.get::<Cluster>());
    let all = Vec::from_iter(
        cluster.iter().flat_map(|cluster| &cluster.services).filter(|server| server.applies_to(node)),
    );
    all.iter().copied().filter(|server| !is_overridden(server, &all)).collect()
}

/// Whether `entry` is for the whole cluster, and `all` has an entry for the same server that names the node.
fn is_overridden(entry: &NamedServer, all: &[&NamedServer]) -> bool {
    entry.node.is_none()
        && all
            .iter()
            .any(|other| other.node.is_some() && other.pack == entry.pack && other.server == entry.server)
}

/// Returns the entries of [`named_on`] that are for one counter.
pub fn named_for<'a>(state: &'a State, node: &Name, counter: &Name) -> Vec<&'a NamedServer> {
    let mut named = named_on(state, node);
    let pack = pack_of(state, counter);
    named.retain(|server| Some(server.pack.as_str()) == pack);
    named
}

/// Returns whether one of these entries ignores a server or its whole pack. If `server` is `None`, only an entry for the whole pack
/// counts.
pub fn is_ignored(named: &[&NamedServer], server: Option<&str>) -> bool {
    named
        .iter()
        .any(|named| named.is_ignored && (named.server.is_none() || named.server.as_deref() == server))
}
