//! Machines that a restored control plane does not own.

use std::collections::BTreeMap;

use rscaler_model::Name;
use rscaler_state::State;

use super::{Found, NEEDS_CARE, some_of};

pub(super) fn disowned(state: &State) -> Vec<Found> {
    let mut by_cluster = BTreeMap::<&Name, Vec<&Name>>::new();
    for (node, machine) in state.disowned_machines() {
        by_cluster.entry(&machine.cluster).or_default().push(node);
    }
    let found = |(cluster, nodes): (&Name, Vec<&Name>)| {
        let message = format!(
            "cluster `{cluster}` neither removes nor replaces {}: their machines belong to the control plane that was backed up",
            some_of(&nodes)
        );
        let advice = "if that one no longer runs, take them back with `rscaler machines reclaim`; in a copy, add `--forget`";
        Found::warning("scaling", message, advice).alerting(NEEDS_CARE, "disowned").at(None, Some(cluster))
    };
    by_cluster.into_iter().map(found).collect()
}
