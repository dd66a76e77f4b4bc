//! Finds the provider of each machine, and watches the machines at their providers.
//!
//! A provider only carries out requests. What should be there is decided in the log (`rscaler_decide::scale`), and the
//! order of the work is that of `rscaler_executors`. To add a provider, add a crate that implements [`rscaler_cloud::Provider`], a variant of
//! [`MachineSource`](rscaler_model::MachineSource) and a line in [`Providers::of`].

mod attachments;
#[cfg(feature = "aws")]
mod ec2_profiles;
mod follow;
mod judge;
mod known;
mod profile;
pub mod restore;
mod spot;
pub mod sweep;

pub use known::{AccessError, Providers, account_keys};
