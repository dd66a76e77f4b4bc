//! Commands that show and change the control plane itself.

pub(crate) mod api;
mod drain;
pub mod peers;
pub(crate) mod settings;
pub mod status;
pub mod version;
