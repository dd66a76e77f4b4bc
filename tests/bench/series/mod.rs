//! The rows about many series with labels.

pub(crate) mod agents;
mod fleet;
pub(crate) mod history;
pub(crate) mod host;
pub(crate) mod index;
pub(crate) mod linux;
pub(crate) mod million;
pub(crate) mod month;
mod past;
pub(crate) mod retention;
pub(crate) mod rules;
pub(crate) mod small;
pub(crate) mod year;
