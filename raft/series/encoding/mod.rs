//! How samples become bytes: in commands, in heads and in blocks.

pub(super) mod codec;
pub(super) mod column;
pub(super) mod columns;
pub mod deltas;
pub(super) mod edges;
pub(super) mod form;
pub(super) mod pack;
pub mod rows;
pub(super) mod unpack;
pub(super) mod waiting;

#[cfg(test)]
mod codes_test;
