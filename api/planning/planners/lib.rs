//! Planners: pure functions from what is wanted and what was observed to changes, each with its reason. Each topic has a folder.
//!
//! This crate knows neither the state machine nor feature levels, and reads no clock. `rscaler-observe` collects its inputs, and
//! `rscaler-scheduler` runs it on the leader. No log replays through it, so its rules may change in any release.

pub mod clusters;
pub mod deliveries;
pub mod issues;
pub mod opinions;
pub mod target_groups;
