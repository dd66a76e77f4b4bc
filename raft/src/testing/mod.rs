//! Support for tests, fuzzers and benchmarks.
//!
//! Some files here need the private items of the module that they test. That module includes them with `#[path]`.

#[cfg(any(test, feature = "fuzz"))]
#[doc(hidden)]
pub mod fuzz;
#[cfg(test)]
pub(crate) mod golden;
pub mod in_memory;
pub mod planted;
pub mod work;
