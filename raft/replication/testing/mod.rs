//! Support for tests, fuzzers and benchmarks.

#[cfg(any(test, feature = "fuzz"))]
#[doc(hidden)]
pub mod fuzz;
#[cfg(test)]
pub(crate) mod golden;
