//! Small utilities that need none of rscaler's types: pauses between retries, durable files, decoding of text, shell quoting,
//! memory usage, type erasure, facts that are encoded as text, and hooks for tests.

pub mod backoff;
pub mod durable;
pub mod encodings;
pub mod erased;
pub mod errors;
pub mod memory;
pub mod planted;
pub mod shell;
pub mod text;
pub mod work;
