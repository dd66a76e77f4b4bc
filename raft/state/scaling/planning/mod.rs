//! The state's side of the planner for clusters: it collects the planner's input, and stores its decisions.

#[cfg(test)]
mod guard_test;
mod observe;
#[cfg(test)]
mod planning_test;
mod premise;
#[cfg(test)]
mod promises_test;
mod rows;
mod store;

pub use crate::balancing::verdict::{awaits_proof, is_kept};
pub use crate::runs::rollouts::last_host::is_serving;
pub use observe::{is_planned, observe, planned_clusters};
pub(crate) use premise::fingerprint;
pub(crate) use store::store;
