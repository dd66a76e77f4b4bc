//! Reads from the replicated state how to reach nodes and JVMs.
//!
//! Collectors and executors share this module. Secrets are decrypted here when they are needed. They are only passed on in
//! endpoints and requests, whose `Debug` output shows them as `***`. Start at [`Targets`].

mod connection_test;
mod host_keys;
mod jvms;
mod questions;
mod reach;
mod targets;
mod values;

pub(crate) use host_keys::ReplicatedHostKeys;
pub(crate) use jvms::JvmTargets;
pub(crate) use questions::PeerAnswerer;
pub(crate) use reach::Reach;
pub(crate) use targets::{TargetError, Targets};
#[cfg(feature = "aws")]
pub(crate) use values::credential;
pub(crate) use values::{ValueError, argument, bytes, text};
