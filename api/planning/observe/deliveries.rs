//! The input for deliveries comes from [`rscaler_state::observe_receivers`], because the tables of messages are private.

use rscaler_command::plans::PlannedChange;
use rscaler_state::{State, observe_receivers};

/// Observes and plans all receivers.
pub fn plan(state: &State) -> Vec<PlannedChange> {
    observe_receivers(state).iter().flat_map(rscaler_planners::deliveries::plan).collect()
}
