//! Copies what the planners need from the state into their plain inputs. Each topic has a folder.
//!
//! Nothing here judges what it reads: thresholds and rules belong to `rscaler-planners`. No entry is applied while the state is
//! locked, so each part of an input takes the lock separately and briefly. The premises of a plan cover what may change in between.

pub mod clusters;
pub mod deliveries;
pub mod issues;
pub mod opinions;
pub mod servers;
