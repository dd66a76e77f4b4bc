//! Gives a program SSH access to nodes without any keys: an SSH server on a Unix socket that exists for this program alone.
//!
//! ```text
//!  program (Fabric, ansible, ssh ...)       this peer                                      node
//!    control    -- Unix socket -->  serve.rs --> the owner of the gateway
//!    SSH client -- Unix socket -->  serve.rs --> server/ <--> relay.rs <--> node.rs --> sshd
//! ```
//!
//! The gateway logs in to the nodes as their SSH profiles say. So the program needs no key, password, known host or jump host, and
//! its access ends when the gateway is closed.
//!
//! People reach nodes in the same way, but without a socket and a token: the HTTP API has a stream to their SSH client, or shows the
//! terminal itself. For them there are [`Visits`].
//!
//! Start reading at [`Gateway::open`]. This module knows nothing about Raft or the API: the caller says how a node is reached
//! ([`Options::endpoint`]).

mod address;
mod channels;
mod greeting;
mod life;
mod logins;
mod node;
mod openssh;
mod passwords;
mod refusal;
mod relay;
mod serve;
mod server;
mod visit;
mod watcher;

use std::fmt;
use std::io;
use std::os::unix::fs::PermissionsExt;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use futures::future::join_all;
use tokio::io::BufReader;
use tokio::net::{UnixListener, UnixStream};
use tokio::sync::{Semaphore, mpsc};
use tokio::time::timeout;
use tokio_util::sync::{CancellationToken, DropGuard};
use tokio_util::task::TaskTracker;
use tracing::{Instrument, debug};

pub use self::address::Address;
pub(crate) use self::address::FindNode;
pub use self::address::NotFound;
pub use self::node::{WrongUser, check_user};
pub use self::refusal::refuse_ssh;
#[cfg(any(test, feature = "fuzz"))]
pub use self::server::fuzz_server;
pub use self::visit::TerminalEnd;
pub use self::visit::TerminalInput;
pub use self::visit::Visit;
pub use self::visit::Visits;
pub use self::watcher::Program;
pub use self::watcher::ProgramWatcher;
pub use self::watcher::Size;
pub(crate) use self::watcher::Unwatched;
pub use self::watcher::Watcher;

use self::channels::Channels;
use self::life::Life;
use self::serve::Shared;
use self::server::HostKey;
use rscaler_ssh::{Endpoint, Pool, Secret};

/// The source of `rscaler_gateway.py`, with which Python programs reach nodes through a gateway.
pub const PYTHON_MODULE: &str = include_str!("python/rscaler_gateway.py");

/// The environment variable with the path of the socket.
pub(crate) const PATH_VARIABLE: &str = "RSCALER_GATEWAY";
/// The environment variable with the token.
pub(crate) const TOKEN_VARIABLE: &str = "RSCALER_GATEWAY_TOKEN";
/// The user name with which a client logs in if it does not care who it is at the node.
pub const ANY_USER: &str = "rscaler";

/// The longest path that the system accepts for a socket.
const PATH_MAX: usize = 107;
/// The maximum number of open channels of one gateway.
const CHANNELS_MAX: usize = 256;
/// How long [`Gateway::close`] waits for the ends of channels and connections.
const CLOSE_TIMEOUT: Duration = Duration::from_secs(5);

/// Finds out how to reach the node with this name, or why that is impossible.
pub(crate) type FindEndpoint = dyn Fn(&str) -> Result<Arc<Endpoint>, String> + Send + Sync;

/// The stream on which a program talks to the owner of its gateway.
pub type Control = BufReader<UnixStream>;

/// What a gateway needs.
pub struct Options {
    /// The directory for the socket. It must exist, and the program must be able to enter it.
    pub directory: PathBuf,
    /// Opens the connections to nodes. The gateway does not use the ones that the pool keeps.
    pub pool: Pool,
    /// How a node is reached.
    pub endpoint: Arc<FindEndpoint>,
    /// Whether clients may connect to TCP ports on the loopback interface of a node (`ssh -L`).
    pub allows_tcp: bool,
}

/// An open gateway. If it is dropped, it closes in the background.
pub struct Gateway {
    path: PathBuf,
    token: Secret,
    host_key: Arc<HostKey>,
    control: tokio::sync::Mutex<mpsc::Receiver<Control>>,
    shared: Arc<Shared>,
    futures: TaskTracker,
    /// Tells all futures to end.
    _closing: DropGuard,
}

impl Gateway {
    /// Opens a gateway that knows nodes only by their names.
    ///
    /// # Errors
    /// The socket can't be created, for example because its path is too long.
    pub fn open(options: Options) -> io::Result<Gateway> {
        Gateway::open_with(options, Arc::new(|address: &Address| Ok(address.host.clone())))
    }

    /// Opens a gateway that asks `find` which node a client means.
    ///
    /// # Errors
    /// Like [`Gateway::open`].
    pub fn open_with(options: Options, find: Arc<FindNode>) -> io::Result<Gateway> {
        let path = options.directory.join("gateway");
        let length = path.as_os_str().len();
        if length > PATH_MAX {
            let text = format!(
                "the path of a socket has at most {PATH_MAX} bytes, not {length}: {}",
                path.display()
            );
            return Err(io::Error::new(io::ErrorKind::InvalidInput, text));
        }
        let listener = UnixListener::bind(&path)?;
        // Everybody may open the socket, because the program may run as another user. The token protects it.
        std::fs::set_permissions(&path, std::fs::Permissions::from_mode(0o666))?;
        let token = Secret::new(hex::encode(rand::random::<[u8; 32]>()));
        let host_key = Arc::new(HostKey::generate().map_err(io::Error::other)?);
        let (send, control) = mpsc::channel(1);
        let futures = TaskTracker::new();
        let closing = CancellationToken::new();
        let channels = Arc::new(Channels {
            allows_tcp: options.allows_tcp,
            futures: futures.clone(),
            life: Life::new(closing.clone()),
            watcher: Arc::new(Unwatched),
        });
        let shared = Arc::new(Shared {
            token: token.clone(),
            host_key: Arc::clone(&host_key),
            pool: options.pool,
            endpoint: options.endpoint,
            find,
            passwords: Default::default(),
            nodes: Default::default(),
            logins: Default::default(),
            control: send,
            places: Arc::new(Semaphore::new(CHANNELS_MAX)),
            channels,
            futures: futures.clone(),
            closing: closing.clone(),
        });
        futures.spawn(Arc::clone(&shared).listen(listener).in_current_span());
        let control = tokio::sync::Mutex::new(control);
        Ok(Gateway { path, token, host_key, control, shared, futures, _closing: closing.drop_guard() })
    }

    /// The environment variables that the program needs.
    pub fn env(&self) -> [(&'static str, String); 2] {
        let path = self.path.display().to_string();
        [(PATH_VARIABLE, path), (TOKEN_VARIABLE, self.token.expose().to_owned())]
    }

    /// From now on, a new channel waits until this peer may act. Channels that are already open are not affected.
    pub fn require(&self, permit: rscaler_lease::Permit) {
        let _ = self.shared.channels.life.permit.set(permit);
    }

    /// From now on, the program can get the password for sudo on each node that it may reach. `find` gets the name of the node.
    pub fn offer_passwords(&self, find: impl Fn(&str) -> Option<Secret> + Send + Sync + 'static) {
        let _ = self.shared.passwords.set(Box::new(find));
    }

    /// Waits until the program opens its control stream. If it opens another one, that waits for the next call.
    pub async fn control(&self) -> Option<Control> {
        self.control.lock().await.recv().await
    }

    /// Returns the connection error if the program has asked for this node and the node has never answered.
    pub fn why_unreached(&self, node: &str) -> Option<String> {
        self.shared.logins.lock().get(node).filter(|logins| !logins.has_answered)?.last_error.clone()
    }

    /// Why the program's last login to this node has failed, if it has.
    pub fn last_login_error(&self, node: &str) -> Option<String> {
        self.shared.logins.lock().get(node)?.last_error.clone()
    }

    /// Whether the gateway has given the program this error because it got no connection to the node.
    pub fn is_connection_error(&self, node: &str, error: &str) -> bool {
        let logins = self.shared.logins.lock();
        logins.get(node).is_some_and(|logins| logins.connection_errors.iter().any(|given| given == error))
    }

    /// Shuts out all clients, and ends the programs that they run at the nodes, with all their processes. `sudo_password` gets the
    /// name of a node. Returns the nodes at which something may still run.
    pub async fn end_programs(&self, sudo_password: impl Fn(&str) -> Option<Secret>) -> Vec<String> {
        // If a channel were closed first, its shell could end, and the shell's children could not be found any more.
        let _hold = self.shared.channels.life.hold();
        self.shared.closing.cancel();
        let nodes = self.shared.nodes.lock().clone();
        let mut endings = Vec::new();
        for (name, node) in nodes {
            let Some(node) = node.upgrade() else { continue };
            let password = sudo_password(&name);
            endings.push(async move { (!node.end_programs(password.as_ref()).await).then_some(name) });
        }
        let mut failed: Vec<String> = join_all(endings).await.into_iter().flatten().collect();
        failed.sort();
        failed
    }

    /// Closes the gateway and all its connections. Programs that it runs on the nodes are told to end, if the node allows that. Call this
    /// before ending the local program. Otherwise, remote programs that it has started without waiting for them are not ended.
    pub async fn close(self) {
        let futures = self.futures.clone();
        drop(self);
        if timeout(CLOSE_TIMEOUT, futures.wait()).await.is_err() {
            debug!("some connections of a gateway did not end in time");
        }
    }
}

impl Drop for Gateway {
    fn drop(&mut self) {
        let _ = std::fs::remove_file(&self.path);
        self.futures.close();
    }
}

impl fmt::Debug for Gateway {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Gateway").field("path", &self.path).finish_non_exhaustive()
    }
}

#[cfg(test)]
mod tests;
