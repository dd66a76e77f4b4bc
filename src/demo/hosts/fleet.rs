//! Starts and stops the hosts, and sets their load.

use std::collections::HashMap;
use std::io;
use std::net::{Ipv4Addr, SocketAddr};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use russh::keys::PublicKey;
use tokio::net::TcpListener;
use tokio::time::MissedTickBehavior;
use tokio_util::sync::CancellationToken;
use tokio_util::task::TaskTracker;
use tracing::warn;

use super::keys;
use super::listener;
use super::model::Model;
use super::process;
use super::sandbox::Sandbox;
use super::server::Shared;

/// How often the values of the hosts are updated.
const TICK: Duration = Duration::from_secs(1);
/// At most this many seconds are simulated at once to catch up, for example after the process was suspended.
const CATCH_UP_MAX: u128 = 600;
/// The maximum number of hosts in a fleet.
const HOSTS_MAX: usize = 256;
/// How long [`Fleet::stop`] waits for connections and sessions to end.
const STOP_TIMEOUT: Duration = Duration::from_secs(5);

/// One host of a running [`Fleet`].
#[derive(Debug, Clone)]
pub(crate) struct SimulatedHost {
    /// Its name, and the name of its directory.
    pub name: String,
    /// The loopback address of its SSH server. If the directory is used again, the port stays the same unless it is taken.
    pub addr: SocketAddr,
    /// Its ed25519 host key. It stays the same if the directory is used again.
    #[cfg_attr(not(test), allow(dead_code, reason = "peers record the key at the first login"))]
    pub host_key: PublicKey,
    /// The absolute path of its directory, where its scripts start.
    pub home: PathBuf,
}

/// Why hosts could not be started, or a load could not be set.
#[derive(Debug, thiserror::Error)]
pub(crate) enum Error {
    /// The name is invalid.
    #[error(
        "\"{0}\" can't be a host's name: use a-z, 0-9, '.', '_' and '-', at most 63 characters, first a letter or digit"
    )]
    Name(String),
    /// The name appears twice.
    #[error("there are two hosts named \"{0}\"")]
    Duplicate(String),
    #[error("{0} hosts are too many; a demo has at most {HOSTS_MAX}")]
    TooMany(usize),
    #[error("{0} is not a load; use a number from 0.0 (idle) to 1.0 (all cores busy)")]
    Load(f64),
    /// The directory has no host with this name.
    #[error("there is no simulated host \"{0}\"")]
    NoHost(String),
    /// The host's directory could not be read or written.
    #[error("could not use {}", path.display())]
    Directory {
        path: PathBuf,
        #[source]
        source: io::Error,
    },
    /// The host's key could not be read or created.
    #[error("could not use the host key {}", path.display())]
    HostKey {
        path: PathBuf,
        #[source]
        source: russh::keys::Error,
    },
    /// No port could be opened.
    #[error("could not listen on loopback for host \"{name}\"")]
    Listen {
        name: String,
        #[source]
        source: io::Error,
    },
}

/// Running simulated hosts. Dropping this stops them without waiting; [`Fleet::stop`] waits.
#[derive(Debug)]
pub(crate) struct Fleet {
    dir: PathBuf,
    authorized_key: PublicKey,
    hosts: Vec<SimulatedHost>,
    /// The hosts whose values are updated.
    models: Models,
    /// The tokens that stop single hosts, by host name.
    cancels: HashMap<String, CancellationToken>,
    cancel: CancellationToken,
    pub(super) futures: TaskTracker,
}

/// The directories and models of the hosts. Locked for each update.
type Models = Arc<Mutex<Vec<(Sandbox, Model)>>>;

impl Fleet {
    /// Starts a host for each of `names`, with its files below `dir`, which is created if necessary. The private key of
    /// `authorized_key` can log in to all of them as [`super::USER`].
    ///
    /// If an earlier fleet used the directory, the hosts keep their keys, files and loads. Processes that are left from an
    /// earlier fleet, because it was killed, are killed (Linux only).
    ///
    /// # Errors
    /// [`Error`]. The hosts that were already started are stopped.
    pub(crate) async fn start(
        dir: &Path,
        names: &[String],
        authorized_key: &PublicKey,
    ) -> Result<Self, Error> {
        Self::start_ticking(dir, names, authorized_key, TICK).await
    }

    /// Like [`Self::start`], but a simulated second takes `tick`.
    pub(super) async fn start_ticking(
        dir: &Path,
        names: &[String],
        authorized_key: &PublicKey,
        tick: Duration,
    ) -> Result<Self, Error> {
        check_names(names)?;
        let mut fleet = Fleet {
            dir: dir.to_owned(),
            authorized_key: authorized_key.clone(),
            hosts: Vec::with_capacity(names.len()),
            models: Models::default(),
            cancels: HashMap::new(),
            cancel: CancellationToken::new(),
            futures: TaskTracker::new(),
        };
        for name in names {
            fleet.add(name).await?;
        }
        let moving = keep_moving(Arc::clone(&fleet.models), tick);
        fleet.futures.spawn(fleet.cancel.clone().run_until_cancelled_owned(moving));
        fleet.futures.close();
        Ok(fleet)
    }

    /// Starts one more host.
    ///
    /// # Errors
    /// [`Error`], for example if there is one of this name.
    pub(crate) async fn add(&mut self, name: &str) -> Result<(), Error> {
        check_name(name)?;
        if self.hosts.iter().any(|host| host.name == name) {
            return Err(Error::Duplicate(name.to_owned()));
        }
        let sandbox = Sandbox::create(&self.dir, name)?;
        process::end_leftovers(sandbox.home());
        let mut model = Model::new(name, sandbox.load_target());
        sandbox.write(&model.step(sandbox.load_target(), sandbox.version()))?;
        let cancel = self.cancel.child_token();
        let host = self.start_host(name, &sandbox, cancel.clone()).await?;
        self.cancels.insert(name.to_owned(), cancel);
        self.hosts.push(host);
        self.models.lock().push((sandbox, model));
        Ok(())
    }

    /// Stops a host and deletes its directory. Does nothing if there is none of this name.
    pub(crate) fn remove(&mut self, name: &str) {
        if let Some(cancel) = self.cancels.remove(name) {
            cancel.cancel();
        }
        let Some(at) = self.hosts.iter().position(|host| host.name == name) else { return };
        let host = self.hosts.remove(at);
        self.models.lock().retain(|(sandbox, _)| sandbox.home() != host.home);
        process::end_leftovers(&host.home);
        // The files that are left are deleted with the demo.
        let _ = std::fs::remove_dir_all(&host.home);
    }

    async fn start_host(
        &self,
        name: &str,
        sandbox: &Sandbox,
        cancel: CancellationToken,
    ) -> Result<SimulatedHost, Error> {
        let host_key = keys::load_or_make(&self.dir.join("host-keys").join(name))?;
        let public_key = host_key.public_key().clone();
        let listen = |source| Error::Listen { name: name.to_owned(), source };
        // The host reuses its earlier port if that is free, because the peers still connect to it. If another host had that port now,
        // they would report a wrong host key.
        let either = [sandbox.port(), 0].map(|port| SocketAddr::from((Ipv4Addr::LOCALHOST, port)));
        let listener = TcpListener::bind(either.as_slice()).await.map_err(listen)?;
        let addr = listener.local_addr().map_err(listen)?;
        sandbox.set_port(addr.port())?;
        let home = sandbox.home().to_owned();
        let shared = Shared::new(name, &home, &self.authorized_key, cancel, self.futures.clone());
        self.futures.spawn(listener::serve(Arc::new(shared), listener, host_key));
        Ok(SimulatedHost { name: name.to_owned(), addr, host_key: public_key, home })
    }

    /// The hosts, in the order of the names in [`Self::start`].
    pub(crate) fn hosts(&self) -> &[SimulatedHost] {
        &self.hosts
    }

    /// Sets the load per core that a host approaches, from 0.0 to 1.0.
    ///
    /// # Errors
    /// [`Error::Load`], [`Error::NoHost`], [`Error::Directory`].
    pub(crate) fn set_load(&self, name: &str, load: f64) -> Result<(), Error> {
        set_load(&self.dir, name, load)
    }

    /// Stops all sessions with their processes, then the connections and the listeners, and waits for this at most five
    /// seconds. Processes that left their session's process group (`setsid`) are found by their environment and killed, too
    /// (Linux only). The directory is kept.
    pub(crate) async fn stop(self) {
        self.cancel.cancel();
        if tokio::time::timeout(STOP_TIMEOUT, self.futures.wait()).await.is_err() {
            warn!(left = self.futures.len(), "simulated hosts did not end in time");
        }
        for host in &self.hosts {
            process::end_leftovers(&host.home);
        }
    }
}

impl Drop for Fleet {
    fn drop(&mut self) {
        self.cancel.cancel();
    }
}

/// Sets the load per core of a host, from 0.0 to 1.0. Another process may run the fleet in `dir`.
///
/// # Errors
/// [`Error::Load`], [`Error::NoHost`], [`Error::Directory`].
pub(crate) fn set_load(dir: &Path, name: &str, load: f64) -> Result<(), Error> {
    if !(0.0..=1.0).contains(&load) {
        return Err(Error::Load(load));
    }
    check_name(name)?;
    Sandbox::open(dir, name)?.set_load_target(load)
}

fn check_names(names: &[String]) -> Result<(), Error> {
    if names.len() > HOSTS_MAX {
        return Err(Error::TooMany(names.len()));
    }
    for (i, name) in names.iter().enumerate() {
        check_name(name)?;
        if names[..i].contains(name) {
            return Err(Error::Duplicate(name.clone()));
        }
    }
    Ok(())
}

/// Checks a host's name by the same rule as the names of objects. Such a name is also a safe file name.
fn check_name(name: &str) -> Result<(), Error> {
    let is_good = name.len() <= 63
        && name.bytes().all(is_name_byte)
        && name.bytes().next().is_some_and(|b| b.is_ascii_lowercase() || b.is_ascii_digit());
    if is_good { Ok(()) } else { Err(Error::Name(name.to_owned())) }
}

fn is_name_byte(byte: u8) -> bool {
    byte.is_ascii_lowercase() || byte.is_ascii_digit() || matches!(byte, b'.' | b'_' | b'-')
}

/// Updates the values forever, one simulated second per tick. Ticks that a busy machine has missed are made up for,
/// because a rate divides by the real time.
async fn keep_moving(models: Models, tick: Duration) {
    let mut ticks = tokio::time::interval(tick);
    ticks.set_missed_tick_behavior(MissedTickBehavior::Skip);
    let begun = ticks.tick().await;
    let mut done = 0;
    let mut failing = false;
    loop {
        ticks.tick().await;
        let due = begun.elapsed().as_nanos() / tick.as_nanos();
        let seconds = (due - std::mem::replace(&mut done, due)).min(CATCH_UP_MAX);
        let models = Arc::clone(&models);
        let step = tokio::task::spawn_blocking(move || {
            models.lock().iter_mut().try_for_each(|(sandbox, model)| {
                let target = sandbox.load_target();
                let version = sandbox.version();
                let figures = (0..seconds).fold(None, |_, _| Some(model.step(target, version)));
                figures.map_or(Ok(()), |figures| sandbox.write(&figures))
            })
        });
        let Ok(result) = step.await else { return };
        match result {
            Err(error) if !failing => {
                failing = true;
                warn!(
                    error = &error as &dyn std::error::Error,
                    "the values of the simulated hosts are not updated"
                );
            }
            Err(_) => (),
            Ok(()) => failing = false,
        }
    }
}
