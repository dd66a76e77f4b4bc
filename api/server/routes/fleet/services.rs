//! Lists the servers and JVMs of hosts: what was last read of them, beside what their cluster says about them.

use std::collections::BTreeSet;
use std::time::Duration;

use rscaler_access::Access;
use rscaler_documents::packs::{self, grants};
use rscaler_model::{CheckStatus, Counter, CounterSource, Kind, Name, NamedServer, Node};
use rscaler_observe::servers::follows_names;
use rscaler_state::servers::{self, Health, REMEMBERED, Server};
use rscaler_state::{State, causes};
use rscaler_types::{Check, CheckFailure, List, ServiceState, ServiceStatus};

use super::node_states::is_in_cluster;
use super::nodes::newest_sample;
use crate::request::Request;
use crate::routes::endpoint::{Answer, Endpoint};
use crate::routes::reply;
use crate::routes::resources::cursor;

/// A reading counts as fresh for three intervals, and at least for this long.
const FRESH_MIN: Duration = Duration::from_secs(90);
const SAMPLES_DELAY_MAX: Duration = Duration::from_secs(10);

pub(crate) fn endpoints() -> Vec<Endpoint> {
    vec![
        Endpoint::get("/api/v1/services", Access::VIEWER.somewhere(), "Lists the servers and JVMs of all hosts", list)
            .describe("`POST /api/v1/clusters/{name}/services` gives a server an address or a password. To ignore it, change the field `services` of its cluster.")
            .pages()
            .query("cluster", "Only on hosts of this cluster.")
            .query("node", "Only on this host.")
            .answers::<List<ServiceStatus>>(200, "Sorted by host, pack and server."),
    ]
}

async fn list(request: Request) -> Answer {
    let mut query = request.query()?;
    let limit = query.limit()?;
    let after = cursor::<String>(&mut query)?.unwrap_or_default();
    let cluster = query.value::<Name>("cluster")?;
    let node = query.value::<Name>("node")?;
    query.finish()?;
    let caller = request.caller()?;
    let first = after.split(' ').next().unwrap_or_default();
    let names: Vec<Name> = request.ctx.handle().read(|state| {
        let all = state.objects_of(Kind::Node).map(|(name, _)| name);
        all.filter(|name| name.as_str() >= first && node.as_ref().is_none_or(|only| *name == only))
            .filter(|name| cluster.as_ref().is_none_or(|cluster| is_in_cluster(state, name, cluster)))
            .filter(|name| caller.sees_node(state, name))
            .cloned()
            .collect()
    });
    let mut items = Vec::new();
    // Lock the state separately for each host, because no log entry can be applied while it is locked.
    for name in names {
        let mut own = request.ctx.handle().read(|state| of_host(state, &name));
        own.sort_by_cached_key(key);
        items.extend(own.into_iter().filter(|service| key(service) > after));
        if items.len() > limit {
            break;
        }
    }
    reply::page(items, limit, key)
}

/// Returns the sort key of a service. Its parts are separated by spaces, which sort before every character of a name.
fn key(service: &ServiceStatus) -> String {
    let server = service.server.as_deref().unwrap_or_default();
    let counter = service.counter.as_ref().map_or("", Name::as_str);
    format!("{} {} {server} {counter}", service.node, service.pack)
}

pub(crate) fn of_host(state: &State, name: &Name) -> Vec<ServiceStatus> {
    let Some(node) = state.node(name) else { return Vec::new() };
    let host = Host { state, name, node };
    let mut all = Vec::new();
    let mut read_packs = BTreeSet::new();
    for (counter, definition) in state.counters_of(&node.cluster) {
        if !definition.is_read_on(node) || !state.measures(definition, node) {
            continue;
        }
        let Some(pack) = servers::pack_of(state, counter) else { continue };
        read_packs.insert(pack);
        let check = state.checks_of(name).find(|(of, _)| *of == counter).map(|(_, check)| &**check);
        let named = servers::named_for(state, name, counter);
        all.extend(Reading { host, pack, counter, definition, check, named }.services());
    }
    let named = servers::named_on(state, name);
    let of_entries =
        named.iter().map(|named| (named.pack.as_str(), named.server.as_deref(), named.is_ignored));
    let is_named = |jvm: &&Name| named.iter().any(|named| named.server.as_deref() == Some(jvm.as_str()));
    let jvms = node
        .jvms
        .iter()
        .filter(|jvm| !is_named(jvm))
        .map(|jvm| (NamedServer::JVM, Some(jvm.as_str()), false));
    for (pack, server, is_ignored) in of_entries.chain(jvms).filter(|(pack, ..)| !read_packs.contains(pack)) {
        if is_ignored {
            all.push(host.service(pack, server, ServiceState::Ignored));
        } else {
            let reason =
                Some(format!("no counter of the pack `{pack}` reads this host: see `rscaler packs list`"));
            all.push(ServiceStatus { reason, ..host.service(pack, server, ServiceState::Unknown) });
        }
    }
    all
}

#[derive(Clone, Copy)]
struct Host<'a> {
    state: &'a State,
    name: &'a Name,
    node: &'a Node,
}

impl Host<'_> {
    fn service(self, pack: &str, server: Option<&str>, state: ServiceState) -> ServiceStatus {
        ServiceStatus {
            node: self.name.clone(),
            cluster: self.node.cluster.clone(),
            pack: pack.to_string(),
            server: server.map(str::to_string),
            counter: None,
            state,
            reason: None,
            temporary: false,
            read_at: None,
            grant: None,
        }
    }
}

/// One counter on one host.
struct Reading<'a> {
    host: Host<'a>,
    pack: &'a str,
    counter: &'a Name,
    definition: &'a Counter,
    check: Option<&'a CheckStatus>,
    named: Vec<&'a NamedServer>,
}

impl Reading<'_> {
    fn services(&self) -> Vec<ServiceStatus> {
        let Host { state, name, .. } = self.host;
        let mut all = self.service_statuses();
        // The newest sample shows when the last reading began. Without a sample, use the time of the check.
        let is_absent = self.check.is_some_and(|check| Check::says_absent(self.definition, check));
        let newest = if is_absent { None } else { newest_sample(state, self.counter, name) };
        let read_at = newest.or(self.check.map(|check| check.last));
        for service in &mut all {
            service.counter = Some(self.counter.clone());
            service.read_at = read_at.map(Into::into);
        }
        all
    }

    fn service_statuses(&self) -> Vec<ServiceStatus> {
        let Host { state, name, .. } = self.host;
        if servers::is_ignored(&self.named, None) {
            return vec![self.host.service(self.pack, None, ServiceState::Ignored)];
        }
        let stale_reason = self.stale_reason();
        let read = servers::last_read(state, name, self.counter);
        let mut names: BTreeSet<&str> = read.iter().map(|server| server.name.as_str()).collect();
        names.extend(self.named.iter().filter_map(|named| named.server.as_deref()));
        if let CounterSource::Jvm(counter) = &self.definition.source {
            names.extend(self.host.node.jvms.iter().filter(|jvm| counter.reads(jvm)).map(Name::as_str));
        }
        let mut all = Vec::from_iter(
            names.into_iter().map(|server| self.of_server(server, &read, stale_reason.as_deref())),
        );
        if read.is_empty() && (all.is_empty() || !follows_names(state, self.counter)) {
            all.extend(self.of_whole_host(stale_reason));
        }
        all
    }

    /// The status of one server. `read` has the servers of the last reading.
    fn of_server(&self, server: &str, read: &[Server], stale_reason: Option<&str>) -> ServiceStatus {
        let service = |state| self.host.service(self.pack, Some(server), state);
        if !follows_names(self.host.state, self.counter) {
            let why = "the counter's script knows no named servers: see `rscaler packs update`";
            return ServiceStatus { reason: Some(why.into()), ..service(ServiceState::Unknown) };
        }
        if servers::is_ignored(&self.named, Some(server)) {
            return service(ServiceState::Ignored);
        }
        if let Some(why) = stale_reason {
            return ServiceStatus { reason: Some(why.into()), ..service(ServiceState::Unknown) };
        }
        match read.iter().find(|reading| reading.name == server) {
            Some(reading) => self.of_read(reading),
            None => service(ServiceState::Pending),
        }
    }

    /// Why the last samples may no longer be true.
    fn stale_reason(&self) -> Option<String> {
        let Host { state, name, .. } = self.host;
        let check = self.check?;
        // Don't apply the counter's failure to all JVMs of the host, because each JVM fails separately and has its own reason.
        let is_by_jvm = self.pack == NamedServer::JVM && !causes::fails_with_host(state, name, self.counter);
        if let Some((_, why)) = check.failure.as_ref().filter(|(kind, _)| !kind.has_samples() && !is_by_jvm) {
            return Some(why.clone());
        }
        let newest = newest_sample(state, self.counter, name).map_or(check.last, |at| at.max(check.last));
        let has_failed_since =
            state.checks_of(name).any(|(_, other)| other.failure.is_some() && other.last > newest);
        // Another counter may have been the first to find that the host is unreachable.
        if has_failed_since && !is_by_jvm && state.reachability(name).ssh_fault.is_some() {
            return Some("its host does not answer".to_string());
        }
        let is_old = state.clock().wall.since(newest) > FRESH_MIN.max(3 * self.definition.interval);
        (is_old && !Check::says_absent(self.definition, check)).then(|| "no peer reads it now".to_string())
    }

    fn of_read(&self, server: &Server) -> ServiceStatus {
        let state = match server.health {
            Health::Down => ServiceState::Down,
            Health::Unreadable => ServiceState::Unreadable,
            Health::Partial => ServiceState::Partial,
            Health::Found => ServiceState::Found,
            Health::Up => ServiceState::Up,
        };
        ServiceStatus {
            reason: Some(server.reason.clone()).filter(|reason| !reason.is_empty()),
            temporary: packs::with_servers().any(|pack| pack == self.pack)
                && !self.is_remembered(&server.name),
            grant: grants::for_server(self.pack, &server.name, &server.grant),
            ..self.host.service(self.pack, Some(&server.name), state)
        }
    }

    fn is_remembered(&self, server: &str) -> bool {
        let Host { state, name, .. } = self.host;
        let remembered = servers::last_series(state, name, self.counter, REMEMBERED);
        let mut keys = remembered.into_iter().filter_map(|id| state.series().key(id));
        keys.any(|key| servers::of_series(key.parts()) == Some(server))
    }

    /// Returns the host's status for a pack that does not list single servers. It is `None` if the host does not run the pack's service.
    fn of_whole_host(&self, stale_reason: Option<String>) -> Option<ServiceStatus> {
        let service = |state, reason| ServiceStatus { reason, ..self.host.service(self.pack, None, state) };
        let Some(check) = self.check else { return Some(service(ServiceState::Pending, None)) };
        let failure = CheckFailure::of(check, self.host.state.clock().wall);
        let is_host_failing = failure.as_ref().is_some_and(CheckFailure::is_of_host);
        if Check::says_absent(self.definition, check) && (failure.is_none() || is_host_failing) {
            return None;
        }
        // The result of a check may be stored a moment before its samples.
        let is_new = self.host.state.clock().wall.since(check.last) < SAMPLES_DELAY_MAX;
        Some(match (stale_reason, failure) {
            (None, _) if is_new && follows_names(self.host.state, self.counter) => {
                service(ServiceState::Pending, None)
            }
            (Some(why), _) => service(ServiceState::Unknown, Some(why)),
            (None, Some(failure)) => service(ServiceState::Partial, Some(failure.detail)),
            (None, None) => service(ServiceState::Up, None),
        })
    }
}
