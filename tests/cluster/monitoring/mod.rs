//! Hosts, JVMs and agents deliver their samples.

pub(super) mod hostile;
pub(super) mod jmx;
mod logs;
mod packs;
pub(super) mod past;
pub(super) mod plugins;
pub(super) mod reach;
pub(super) mod remote_write;
mod root_scripts;
