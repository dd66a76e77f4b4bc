//! What this crate offers other programs from our other crates. Each item is listed, so that a new `pub` between
//! our crates promises nothing. Our own code names the crates themselves.
#![allow(missing_docs, deprecated, reason = "the modules only list items")]

pub mod archive;
pub mod client;
pub mod documents;
pub mod types;
