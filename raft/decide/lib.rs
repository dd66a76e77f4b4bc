//! Pure functions with which `apply` decides. They use no clock and no I/O, so the same input gives the same result on every
//! peer.

pub mod hold;
pub mod observed;
pub mod observed_balancers;
pub mod observed_deliveries;
pub mod observed_releases;
pub mod observed_targets;
pub mod place;
pub mod replay;
pub mod rolled;
pub mod scale;
pub mod scale_replay;
pub mod shrinking;
pub mod spread;
pub mod threshold;
pub mod watch;
