//! What tests and benchmarks start and talk to: control planes of real peers, hosts with a real sshd, JVMs, Prometheus and an EC2 API.
#![allow(clippy::unwrap_used, clippy::should_implement_trait)]

pub mod check;
pub mod ec2;
pub mod fleet_data;
pub mod hosts;
pub mod jolokia;
pub mod jvms;
pub mod plane;
pub mod prometheus;
pub mod receiver;
pub mod sshd;
pub mod tools;
pub mod wait;

use std::path::{Path, PathBuf};

/// A path in the repository.
pub fn in_repository(path: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../..").join(path)
}

/// Whether this program measures. Its peers then get the settings of a release build, however it was built itself.
fn is_benchmark() -> bool {
    std::env::args().any(|argument| argument == "--bench")
}
