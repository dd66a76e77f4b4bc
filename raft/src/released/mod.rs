//! What this crate offers other programs from our other crates. Each item is listed, so that a new `pub` between
//! our crates promises nothing. Our own code names the crates themselves.
#![allow(missing_docs, reason = "the modules only list items")]

pub mod codec;
pub mod command;
pub mod decide;
pub mod handle;
pub mod model;
pub mod series;
pub mod state;
pub(crate) mod util;
