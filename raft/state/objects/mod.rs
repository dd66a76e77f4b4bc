//! Configuration objects: how they are changed and checked, and what is stored beside them.

pub(super) mod config;
pub(super) mod config_size;
pub(super) mod deletion_delay;
pub(super) mod dependent_rows;
pub(super) mod files;
mod frozen;
pub(super) mod host_keys;
pub(super) mod logins;
pub(super) mod pending_deletions;
mod reactions;
mod sealed_values;
pub(super) mod settings;
mod tables;
pub(super) mod validate;
mod versioned;

#[cfg(test)]
mod config_test;
#[cfg(test)]
mod dependent_rows_test;
#[cfg(test)]
mod host_keys_test;
#[cfg(test)]
mod jvms_test;

pub(super) use tables::Tables;
