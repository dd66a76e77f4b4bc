//! Commands that add, connect to and scale hosts.

pub(super) mod add_nodes;
pub(super) mod cordon;
pub(super) mod ec2;
pub(super) mod follow;
pub(super) mod import;
pub(super) mod jmx;
pub(super) mod key_scan;
pub(super) mod machines;
pub(super) mod nodes;
pub(super) mod scale;
pub(super) mod services;
pub(super) mod sessions;
pub(super) mod ssh;
pub(super) mod test_connection;
