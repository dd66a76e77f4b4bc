//! Reads from the replicated state how to reach nodes and JVMs.
//!
//! Collectors and executors share this module. Secrets are decrypted here when they are needed. They are only passed on in
//! endpoints and requests, whose `Debug` output shows them as `***`. Start at [`Targets`].

pub mod connection_check;
mod host_keys;
pub mod jvm_check;
mod jvms;
mod reach;
mod targets;
#[cfg(any(test, feature = "testing"))]
#[doc(hidden)]
pub mod testing;
mod values;

pub use host_keys::ReplicatedHostKeys;
pub use jvms::JvmTargets;
pub use reach::Reach;
pub use targets::TargetError;
pub use targets::Targets;
pub use values::ValueError;
pub use values::argument;
pub use values::bytes;
pub use values::bytes_in;
pub use values::credential;
pub use values::text;
pub use values::text_in;
