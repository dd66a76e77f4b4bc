//! Copies a cluster into the planner's input.

use rscaler_decide::observed::Cluster;
use rscaler_model::{Kind, Name, level};

use crate::State;

/// The clusters that the planner looks after.
pub fn planned_clusters(state: &State) -> Vec<Name> {
    if state.level_in_log() < level::PLANS {
        return Vec::new();
    }
    let names = state.objects_of(Kind::Cluster).map(|(name, _)| name);
    names.filter(|name| state.is_managed(name)).cloned().collect()
}

/// The planner's input for one cluster.
pub fn observe(state: &State, cluster: &Name) -> Cluster {
    Cluster { name: cluster.clone(), now: state.clock().wall, elapsed: state.clock().elapsed }
}
