//! Helpers for tests that use real sshd servers.
#![allow(clippy::unwrap_used)]

use std::sync::Arc;
use std::time::Duration;

use rscaler_test_support::sshd::{Sshd, user_name};

use super::{Auth, Endpoint, HostKeyPolicy, MemoryHostKeys, Options, Pool};

pub trait SshdExt {
    /// An endpoint that logs in as the user who runs the tests.
    fn endpoint(&self) -> Endpoint;
}

impl SshdExt for Sshd {
    fn endpoint(&self) -> Endpoint {
        Endpoint {
            host: self.host.clone(),
            port: self.port,
            user: user_name(),
            auth: Auth { key_pem: Some(self.client_key().into()), ..Auth::default() },
            host_key: HostKeyPolicy::AcceptNew,
            host_authorities: Vec::new(),
            legacy_algorithms: Vec::new(),
            jump: None,
        }
    }
}

/// Options with short time limits.
pub fn quick_options() -> Options {
    Options {
        connect_timeout: Duration::from_secs(3),
        login_timeout: Duration::from_secs(10),
        backoff_min: Duration::from_millis(50),
        backoff_max: Duration::from_millis(500),
        ..Options::default()
    }
}

/// Creates a pool with these options, and a store of host keys in memory.
pub fn pool(options: Options) -> (Pool, Arc<MemoryHostKeys>) {
    let keys = Arc::new(MemoryHostKeys::default());
    (Pool::new(options, keys.clone()), keys)
}

/// Runs a shell script in `dir`, and returns its output. Panics if one of its commands fails.
pub fn run_in(dir: &std::path::Path, script: &str) -> String {
    let output = std::process::Command::new("sh")
        .args(["-ec", script])
        .current_dir(dir)
        .output()
        .expect("`sh` is everywhere");
    assert!(output.status.success(), "{script}: {}", String::from_utf8_lossy(&output.stderr));
    String::from_utf8_lossy(&output.stdout).into_owned()
}
