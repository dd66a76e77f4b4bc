//! Small parts that know nothing of rscaler's data: pauses between retries, durable files, figures of memory, type erasure,
//! and hooks for tests.

pub mod backoff;
pub mod durable;
pub mod erased;
pub mod errors;
pub mod memory;
pub mod planted;
pub mod work;
