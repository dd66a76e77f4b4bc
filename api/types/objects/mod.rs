//! The documents of configuration objects: one file for each kind, and for the parts that kinds share.

pub(super) mod action;
pub(super) mod backup_plan;
pub(super) mod cluster;
pub(super) mod counter;
pub(super) mod dashboard;
pub(super) mod ec2_profile;
pub(super) mod file;
pub(super) mod group;
pub(super) mod identity_provider;
pub(super) mod job;
pub(super) mod jvm_profile;
pub(super) mod machine_profile;
pub(super) mod maintenance_window;
pub(super) mod node;
pub(super) mod parameter;
pub(super) mod project;
pub(super) mod remote_store;
mod rule;
pub(super) mod scaling_policy;
pub(super) mod schedule;
pub(super) mod secret;
pub(super) mod ssh_profile;
pub(super) mod step;
pub(super) mod target;
pub(super) mod token;
pub(super) mod trigger;
pub(super) mod user;
