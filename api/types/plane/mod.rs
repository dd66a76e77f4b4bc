//! The control plane itself: its peers, settings, events and logins.

pub(super) mod backups;
pub(super) mod event;
pub(super) mod fact;
pub(super) mod history;
pub(super) mod issue;
pub(super) mod login;
pub(super) mod mark;
pub(super) mod peer;
pub(super) mod reference;
pub(super) mod rights;
pub(super) mod settings;
pub(super) mod steadiness;
pub(super) mod usage;
pub(super) mod watch;
