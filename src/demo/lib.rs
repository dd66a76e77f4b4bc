//! `rscaler demo`: three real peers, which are processes of this program, simulated hosts for them to monitor, and a log of
//! what happens, all in one terminal.
//!
//! The peers are started like `rscaler server`, and the demo uses only their public API. It needs nothing but this program and
//! `/bin/sh`. It leaves no process behind, even if it is killed.
//!
//! ```text
//! DIR/demo.lock       locked while a demo runs here
//! DIR/demo.json       what the next start in the same directory needs: addresses, hosts
//! DIR/admin.token     the first admin token
//! DIR/key             the private key for logins to the simulated hosts
//! DIR/peers/p1        a peer's data directory; DIR/peers/p1.log contains its output
//! DIR/hosts/web01     a simulated host's directory
//! ```
//!
//! If the user gives no directory, the demo creates a temporary one and deletes it at the end. Running demos are
//! listed in a directory of the user ([`registry`]), so that commands such as `rscaler demo load` can find them and
//! send them requests ([`control`]).
//!
//! Start reading at [`run`].

pub mod provider;
mod run;

mod control;
mod directory;
mod jvm;
pub(crate) mod machines;
mod registry;

mod peers;
mod scenes;
mod seed;

mod screen;
mod story;
mod view;
mod watch;
mod welcome;

pub(crate) mod hosts;

use std::path::{Path, PathBuf};

pub(crate) use self::control::Status;
pub use self::run::run;

use self::control::{Answer, Request};

/// The environment variable with the socket of the demo that a peer belongs to.
pub const SOCKET_VARIABLE: &str = "RSCALER_DEMO_SOCKET";

/// The size and the directory of a demo.
#[derive(Clone, Debug)]
pub struct Options {
    /// The data directory, which is kept at the end. If it belongs to an earlier demo, that is continued. If `None`, a
    /// temporary directory is used.
    pub dir: Option<PathBuf>,
    /// The number of simulated hosts: 1 to 200.
    pub nodes: usize,
    /// The number of peers: 1 to 7.
    pub peers: usize,
    /// The port of the first peer's web page. The peers' other ports are the next free ones. If `None`, that port is the first free
    /// one from 7401 on.
    pub port: Option<u16>,
}

impl Default for Options {
    fn default() -> Options {
        Options { dir: None, nodes: 3, peers: 3, port: None }
    }
}

/// Sets the load per core of a simulated host, 0.0 to 1.0. If several demos run, `dir` selects one. Returns a message
/// for the user.
///
/// # Errors
/// If no demo or more than one runs, the host does not exist, or `level` is invalid.
pub async fn set_load(dir: Option<&Path>, host: &str, level: f64) -> anyhow::Result<String> {
    done(control::ask(dir, &Request::Load { host: host.to_owned(), level }).await?)
}

/// Restarts a peer of the running demo, and waits some seconds until it serves. Returns a message for the user.
///
/// # Errors
/// If no demo or more than one runs, or if the peer does not exist, still runs, or ends again.
pub async fn restart_peer(dir: Option<&Path>, name: &str) -> anyhow::Result<String> {
    let message = done(control::ask(dir, &Request::Restart { peer: name.to_owned() }).await?)?;
    Ok(match run::wait_for_restarted(dir, name).await? {
        None => message,
        Some(missing) => format!("{message}; it does not serve yet: {missing}"),
    })
}

/// The state of the running demo.
///
/// # Errors
/// If no demo or more than one runs.
pub async fn status(dir: Option<&Path>) -> anyhow::Result<Status> {
    match control::ask(dir, &Request::Status).await? {
        Answer::Status(status) => Ok(status),
        other => {
            done(other)?;
            anyhow::bail!("the demo sent an unexpected answer")
        }
    }
}

fn done(answer: Answer) -> anyhow::Result<String> {
    match answer {
        Answer::Done { message } => Ok(message),
        Answer::Failed { message } => anyhow::bail!(message),
        Answer::Status(_) | Answer::Machines(_) => anyhow::bail!("the demo sent an unexpected answer"),
    }
}
