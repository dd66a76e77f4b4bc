//! Nodes, their JVMs, and the machines behind them.

pub(super) mod cluster_failures;
pub(super) mod connection_check;
pub(super) mod counter_trial;
pub(super) mod ec2_check;
pub(super) mod ec2_profiles;
pub(super) mod follow;
pub(super) mod history;
pub(super) mod host_lists;
pub(super) mod jvms;
pub(super) mod node_states;
pub(super) mod nodes;
mod placements;
mod reclaim;
pub(super) mod scaling;
pub(crate) mod scaling_explanation;
pub(super) mod scaling_notes;
mod scaling_preview;
mod scaling_replay;
pub(super) mod service;
pub(super) mod services;
pub(super) mod summary;
