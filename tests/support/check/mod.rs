//! Checks whether the observations of clients match the guarantees of the control plane. These modules don't depend on peers or
//! HTTP, only on the standard library.

pub mod linear;
pub mod register;
