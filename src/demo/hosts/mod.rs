//! The demo's simulated hosts: real SSH servers with real keys. Their sessions are real processes, each host has its own
//! directory, and the user sets its load.
//!
//! A host listens on a loopback port and accepts exactly one public key, for the user `demo`. It runs `exec` and `shell`
//! requests with the machine's `/bin/sh`, and SFTP with the machine's `sftp-server`. Only the files that scripts read are
//! simulated, such as `proc/loadavg` in the host's directory. A small model updates them.
//!
//! **The directory is no security boundary.** Scripts run with the rights of the user who started the demo, and can do
//! everything that this user can. The directory is only where they start, and what relative paths refer to. The listener is on
//! loopback only, and the demo creates the key itself.
//!
//! Files for scripts, relative to the directory in which they start:
//!
//! | path | content |
//! | --- | --- |
//! | `load.target` | the load per core that the host approaches, 0.0 to 1.0; written by [`Fleet::set_load`] and `shed-load` |
//! | `proc/loadavg`, `proc/meminfo`, `proc/uptime` | the same format as on Linux; four cores |
//! | `proc/stat`, `proc/diskstats`, `proc/net/dev` and more | what a counter of type `linux` reads; see `kernel.rs` and `services.rs` |
//! | `proc/cpu` | how busy the cores are, in per cent: one number |
//! | `www/requests` | the host's web service as pairs: `rate` (1/s), `latency_ms`, `errors` (1/s) |
//! | `www/metrics`, `www/status.json` | the same and more in Prometheus' text format and as JSON |
//! | `bin/` | first in `PATH`: `shed-load`, `check_load` (a Nagios plugin), `free`, `uptime`, `nproc` |
//!
//! Start reading at [`Fleet`]. `listener.rs` handles connections, `server.rs` their requests, `session.rs` a single process.
//! `model.rs` simulates the load.

mod fleet;

mod listener;
mod server;
mod session;
mod stdin;

mod keys;
mod process;
mod sandbox;

mod figures;
mod kernel;
mod model;
mod services;

#[cfg(test)]
mod hosts_test;
#[cfg(test)]
mod sessions_test;
#[cfg(test)]
mod testing;

pub(crate) use self::fleet::{Error, Fleet, SimulatedHost};

/// The only user that can log in to the hosts.
pub(crate) const USER: &str = "demo";

/// The number of cores of every host. With a load target of 0.9, `load1` approaches 3.6.
pub(crate) const CORES: u32 = 4;

/// The version of the web service with which many requests fail.
pub(crate) const BAD_VERSION: &str = "1.1";
