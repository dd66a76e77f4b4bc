//! Looks up the rows of each host once. In a large cluster, lookups by name take most of a plan's time.

use std::collections::BTreeSet;
use std::sync::Arc;

use rscaler_model::{Kind, Machine, Name, Object};

use crate::State;
use crate::balancing::host::Host;

pub(super) struct HostRows<'a> {
    pub(super) name: &'a Name,
    /// The host's object. It is `None` for a machine that has no host yet.
    pub(super) object: Option<&'a Arc<Object>>,
    pub(super) row: &'a Host,
    pub(super) machine: Option<&'a Arc<Machine>>,
}

/// Returns the rows of all hosts and machines of a cluster, sorted by name.
pub(super) fn of_cluster<'a>(state: &'a State, cluster: &Name) -> Vec<HostRows<'a>> {
    static NONE: BTreeSet<Name> = BTreeSet::new();
    let hosts = state.objects.nodes().get(cluster).unwrap_or(&NONE);
    let machines = state.scaling.machines_of.get(cluster).unwrap_or(&NONE);
    let rows = hosts.union(machines).map(|name| HostRows {
        name,
        object: state.object(Kind::Node, name),
        row: state.balancing.host(name),
        machine: state.machine(name),
    });
    rows.collect()
}
