//! Connects to hosts that may be machines which rscaler knows, so that they show their keys. The connection reports the key.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use futures::StreamExt;
use futures::stream::FuturesUnordered;
use rscaler_handle::Handle;
use rscaler_model::Name;
use rscaler_state::identity;
use tokio::time::{Instant, timeout};

use super::TICK;
use crate::Providers;
use crate::sweep::every;

const AT_ONCE: usize = 32;
const TIMEOUT: Duration = Duration::from_secs(10);
/// The pause between two probes of a host that has not answered in its first minute. It may still be booting or being installed.
const LATE_PAUSE: Duration = Duration::from_secs(10);

/// Probes for as long as it is polled. A host that hangs occupies only its own place among the [`AT_ONCE`] connections.
pub(super) async fn run(handle: &Handle, providers: &Providers) {
    let mut ticks = every(TICK);
    let mut last_probes: BTreeMap<Name, Instant> = BTreeMap::new();
    let mut busy = BTreeSet::new();
    let mut due = Vec::new();
    let mut probes = FuturesUnordered::new();
    loop {
        tokio::select! {
            _ = ticks.tick() => {
                due = due_hosts(handle, &mut last_probes);
            }
            Some(host) = probes.next() => {
                busy.remove(&host);
            }
        }
        while busy.len() < AT_ONCE
            && let Some(host) = due.pop()
        {
            if busy.insert(host.clone()) {
                last_probes.insert(host.clone(), Instant::now());
                probes.push(probe(handle, providers, host));
            }
        }
    }
}

/// The hosts that this peer should probe now, with the most urgent one last. Removes the identified hosts from `last_probes`.
fn due_hosts(handle: &Handle, last_probes: &mut BTreeMap<Name, Instant>) -> Vec<Name> {
    let is_leader = handle.leadership().borrow().is_local();
    let mut due = Vec::new();
    handle.read(|state| {
        last_probes.retain(|host, _| identity::awaits_key(state, host));
        for host in identity::hosts_to_probe(state) {
            // The leader may lack the labels that such a host asks for, so every peer that has them tries.
            let needs_labels = state.node(host).is_some_and(|node| !node.peer_labels.is_empty());
            let is_paused = !identity::expects_key_soon(state, host)
                && last_probes.get(host).is_some_and(|last| last.elapsed() < LATE_PAUSE);
            if (is_leader || needs_labels) && !is_paused {
                due.push(host.clone());
            }
        }
    });
    due.sort_by_cached_key(|host| std::cmp::Reverse(last_probes.get(host).copied()));
    due
}

/// Returns the host when the attempt has ended. The host's checks report a failure, and a later probe tries again.
pub(super) async fn probe(handle: &Handle, providers: &Providers, host: Name) -> Name {
    if handle.read(|state| identity::awaits_key(state, &host)) {
        let _ = timeout(TIMEOUT, providers.runner().connect_once(&host)).await;
    }
    host
}
