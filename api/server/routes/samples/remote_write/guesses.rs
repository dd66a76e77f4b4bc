//! Matches fully qualified names to hosts. Agents often call their machine `web01.example.org`. That name is matched to the host `web01`,
//! unless another fully qualified name is already matched to it.

use std::net::IpAddr;
use std::time::Duration;

use rscaler_model::{CounterSource, Name};
use rscaler_state::State;

use super::{Found, LookupContext, counters, own_node_exactly, split_port};

/// A fully qualified name stays matched to its host until it has had no samples for this long. So a machine can move to another domain.
const KEPT_FOR: Duration = Duration::from_secs(24 * 3600);

/// Returns the caller's host for a fully qualified name, and that host's cluster. Returns `None` if no host is named like the name's first
/// part.
pub(super) fn node_of(
    state: &State,
    (caller, guessed): LookupContext<'_>,
    host: &str,
) -> Option<Found<Name>> {
    let (first, _) = host.split_once('.')?;
    if is_address(host) || state.nodes_at_host(host).next().is_some() {
        return None;
    }
    let (node, cluster) = own_node_exactly(state, caller, first).ok()?;
    let hostname = state.node(&node)?.hostname.to_string();
    if !is_address(&hostname) && hostname.contains('.') {
        return None;
    }
    Some(match guessed.claim(&node, host, || stored_name(state, &node, first)) {
        true => Ok((node, cluster)),
        false => {
            Err("a machine in another domain has this host's name already: name the host in the label `node`")
        }
    })
}

fn is_address(host: &str) -> bool {
    host.parse::<IpAddr>().is_ok()
}

/// The full name in the oldest series that agents have recently sent for a node.
fn stored_name(state: &State, node: &Name, first: &str) -> Option<String> {
    let store = state.series();
    let since = state.clock().wall - KEPT_FOR;
    let agents = counters(state, |source| matches!(source, CounterSource::RemoteWrite(_)));
    let ids = agents.iter().flat_map(|(counter, _)| store.of_counter_on(counter.as_str(), node.as_str()));
    ids.filter(|id| store.latest(*id).is_some_and(|(at, _)| at > since.0)).find_map(|id| {
        let names = store
            .key(id)?
            .parts()
            .labels()
            .filter(|(label, _)| ["instance", "host", "exported_node"].contains(label));
        let mut hosts =
            names.map(|(_, value)| split_port(value).0.trim_end_matches('.').to_ascii_lowercase());
        hosts.find(|host| host.split_once('.').is_some_and(|(own, _)| own == first))
    })
}
