//! Tables and their rows as bytes: for checkpoints, and to compare the states of peers.

pub(super) mod digest;
pub(super) mod keys;
pub(super) mod prefix;
pub(super) mod sizes;
pub(super) mod table;
pub(super) mod views;
