//! The input for clusters comes from [`rscaler_state::clusters`], because the tables of scaling are private.

use rscaler_command::plans::PlannedChange;
use rscaler_model::Name;
use rscaler_planners::clusters::ClusterPlan;
use rscaler_state::State;
use rscaler_state::clusters::{is_planned, observe, planned_clusters};

/// Observes and plans all clusters. One plan can lead to the next, so a test repeats this until it returns nothing.
pub fn plan(state: &State) -> Vec<PlannedChange> {
    planned_clusters(state).iter().flat_map(|cluster| plan_one(state, cluster).changes).collect()
}

/// What the planner would do with a cluster now, and why. Any peer can compute this.
pub fn plan_one(state: &State, cluster: &Name) -> ClusterPlan {
    if !is_planned(state, cluster) {
        return ClusterPlan::default();
    }
    rscaler_planners::clusters::plan(&observe(state, cluster))
}
