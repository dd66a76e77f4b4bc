//! Finds and repairs differences between this peer's data and that of the others.

pub(super) mod differences;
pub(super) mod repair;
