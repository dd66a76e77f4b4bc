//! Helpers for tests of this package that use real sshd servers.

mod sshd;

use std::sync::Arc;
use std::time::Duration;

pub(crate) use sshd::{
    KeyKind, OWN_PASSWORD, Setup, Sshd, eventually, is_alive, odd_seconds, send_signal, sleepers, user_name,
    with_own_user,
};

use super::{Auth, Endpoint, HostKeyPolicy, MemoryHostKeys, Options, Pool};

impl Sshd {
    /// An endpoint that logs in as the user who runs the tests.
    pub(crate) fn endpoint(&self) -> Endpoint {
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
pub(crate) fn quick_options() -> Options {
    Options {
        connect_timeout: Duration::from_secs(3),
        login_timeout: Duration::from_secs(10),
        backoff_min: Duration::from_millis(50),
        backoff_max: Duration::from_millis(500),
        ..Options::default()
    }
}

/// Creates a pool with these options, and a store of host keys in memory.
pub(crate) fn pool(options: Options) -> (Pool, Arc<MemoryHostKeys>) {
    let keys = Arc::new(MemoryHostKeys::default());
    (Pool::new(options, keys.clone()), keys)
}

/// Runs a shell script in `dir`, and returns its output. Panics if one of its commands fails.
pub(crate) fn run_in(dir: &std::path::Path, script: &str) -> String {
    let output = std::process::Command::new("sh")
        .args(["-ec", script])
        .current_dir(dir)
        .output()
        .expect("`sh` is everywhere");
    assert!(output.status.success(), "{script}: {}", String::from_utf8_lossy(&output.stderr));
    String::from_utf8_lossy(&output.stdout).into_owned()
}
