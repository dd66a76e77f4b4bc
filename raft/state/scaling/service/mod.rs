//! Which hosts of a cluster serve.

pub(crate) mod balancers;
