//! What the tests of formats need from the private messages of this module.

pub(crate) mod fuzz;
#[cfg(test)]
pub(crate) mod golden;
