//! The rows about many series with labels.

pub(crate) mod host;
pub(crate) mod linux;
pub(crate) mod month;
mod past;
pub(crate) mod retention;
pub(crate) mod rules;
pub(crate) mod small;
