//! The input for clusters comes from [`rscaler_state::clusters`], because the tables of scaling are private.

use rscaler_command::plans::PlannedChange;
use rscaler_state::State;
use rscaler_state::clusters::{observe, planned_clusters};

/// Observes and plans all clusters. One plan can lead to the next, so a test repeats this until it returns nothing.
pub fn plan(state: &State) -> Vec<PlannedChange> {
    let observed = planned_clusters(state).into_iter().map(|name| observe(state, &name));
    observed.flat_map(|cluster| rscaler_planners::clusters::plan(&cluster).changes).collect()
}
