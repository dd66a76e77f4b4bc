//! Reads the sentences that `apply` and earlier releases store, so that no client has to.
//!
//! These sentences are stored data, so they can't change. The API shows them in today's words, and leaves the text of users as it is.
//! The results are only shown: no rule of a peer may depend on them.
//!
//! Write a new sentence in its final words, and store a new fact as a field.

mod failures;
mod sentences;

pub use failures::{jvm_faults, port_fault};
pub use sentences::{
    comparison, in_host_words, machine_wait, message, reason, scaling_reason, steps, summary, target,
};

#[cfg(test)]
mod tests;
