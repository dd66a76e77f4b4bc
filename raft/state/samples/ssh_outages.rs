//! Remembers since when SSH to a host fails, and which of the host's other checks still worked after that.
//!
//! If a host dies, all its checks fail together. A site that still answers without SSH shows that the host lives, so its later failure has
//! another cause.

use std::collections::BTreeSet;
use std::time::Duration;

use rscaler_model::{CheckStatus, Name, Timestamp, stored};
use serde::{Deserialize, Serialize};

use crate::State;

/// A host that shuts down may stop sshd this much earlier than its other servers.
const SHUTDOWN_TIME: Duration = Duration::from_secs(10);

#[stored(fields = 2)]
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(crate) struct SshOutage {
    /// When the first reading that has failed was due.
    pub(crate) since: Timestamp,
    /// The counters that need no SSH, and have begun to fail only later.
    pub(crate) survivors: BTreeSet<Name>,
}

/// Updates the SSH outage of a host after the status of a check was stored. `before` is the check's earlier status.
pub(super) fn note_check(
    state: &mut State,
    node: &Name,
    counter: &Name,
    before: Option<&CheckStatus>,
    at: Timestamp,
) {
    let fails = state.troubled_checks_after(Some(node), None).any(|((_, counter), status)| {
        super::is_unreachable(status.failure.as_ref()) && state.is_measured(node, counter)
    });
    let outages = &mut state.samples.ssh_outages;
    let Some(since) = outages.get(node).map(|outage| outage.since) else {
        if fails {
            outages.insert(node.clone(), SshOutage { since: at, survivors: BTreeSet::new() });
        }
        return;
    };
    if !fails {
        outages.remove(node);
        return;
    }
    // A check is reported at once if it begins to fail, so its last good reading was one interval ago at most.
    let direct = state.counter(counter).filter(|counter| counter.needs_only_hostname());
    let has_outlived = before.is_some_and(|before| before.failure.is_none())
        && direct.is_some_and(|counter| at - counter.interval >= since + SHUTDOWN_TIME);
    if has_outlived && let Some(outage) = state.samples.ssh_outages.get_mut(node) {
        outage.survivors.insert(counter.clone());
    }
}

/// Whether a check has still worked after SSH to its host had failed.
pub(crate) fn is_survivor(state: &State, node: &Name, counter: &Name) -> bool {
    state.samples.ssh_outages.get(node).is_some_and(|outage| outage.survivors.contains(counter))
}
