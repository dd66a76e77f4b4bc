//! The control plane itself: its peers, backups, settings, health and events.

mod backup_status;
pub(super) mod backups;
pub(super) mod events;
pub(super) mod health;
pub(crate) mod issues;
pub(super) mod marks;
pub(super) mod peers;
pub(crate) mod public_key;
mod resume_plan;
pub(super) mod settings;
pub(super) mod usage;
pub(super) mod watch;
