//! The state's side of the planner for clusters: it collects the planner's input, and stores its decisions.

mod observe;

pub use observe::{observe, planned_clusters};
