//! Each finder declares its inputs, and turns them into issues. A cause has exactly one finder.

pub mod backups;
pub mod balancers;
pub mod objects;
pub mod peers;
pub mod readings;
pub mod scaling;
pub mod stored_triggers;
pub mod triggers;
