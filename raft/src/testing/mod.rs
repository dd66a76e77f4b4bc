//! Support for tests, fuzzers and benchmarks.

#[cfg(any(test, feature = "fuzz"))]
#[doc(hidden)]
pub mod fuzz;
#[cfg(test)]
pub(crate) mod golden;

pub use rscaler_handle::in_memory;
pub use rscaler_util::{planted, work};
