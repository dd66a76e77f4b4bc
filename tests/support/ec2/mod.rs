//! An EC2 API for tests. [`Cloud`] is the one to use.

mod balancers;
mod buckets;
mod cloud;
mod crowd;
mod moto;
mod resources;
mod rules;
mod scaling_group;
mod xml;

pub use cloud::{Cloud, Faults};
pub use moto::{Moto, moto_python, values};
pub use scaling_group::{GroupState, ScalingGroup};
