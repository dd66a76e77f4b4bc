//! Accepts the clients of a gateway, and connects each with what it asks for.

use std::collections::BTreeMap;
use std::sync::{Arc, OnceLock, Weak};
use std::time::Duration;

use parking_lot::Mutex;
use tokio::io::BufReader;
use tokio::net::{UnixListener, UnixStream};
use tokio::sync::{OwnedSemaphorePermit, Semaphore, mpsc};
use tokio::time::sleep;
use tokio_util::sync::CancellationToken;
use tokio_util::task::TaskTracker;
use tracing::{Instrument, debug};

use super::address::{self, Address, FindNode, NotFound};
use super::channels::Channels;
use super::greeting::{self, Purpose};
use super::logins::{self, Logins};
use super::node::{Node, WrongUser, check_user};
use super::passwords::{self, FindPassword};
use super::server::{self, Client, HostKey};
use super::{Control, FindEndpoint};
use rscaler_lease::awake::timeout;
use rscaler_ssh::{Endpoint, Pool, Secret};

/// The maximum number of connections of one gateway that have shown the token. Further ones wait.
const CONNECTIONS_MAX: usize = 128;
/// The maximum number of further connections that are accepted, to read their first line.
const UNAUTHENTICATED_MAX: usize = 256;
/// How long a client may take for its first line if half of [`UNAUTHENTICATED_MAX`] are waiting. This is short, so that silent clients
/// can't keep others out.
const CROWDED_GREETING_TIMEOUT: Duration = Duration::from_millis(200);
/// How long a client may take for its first line otherwise.
const GREETING_TIMEOUT: Duration = Duration::from_secs(10);
/// How long a client may take to exchange keys and log in, including the connection to the node.
const LOGIN_TIMEOUT: Duration = Duration::from_secs(60);

/// Why a client can't log in. The client gets the message.
#[derive(Debug, thiserror::Error)]
enum LoginError {
    #[error(transparent)]
    NotFound(#[from] NotFound),
    /// The owner of the gateway can't reach the node, and gives this reason.
    #[error("{0}")]
    NoEndpoint(String),
    #[error(transparent)]
    WrongUser(#[from] WrongUser),
    #[error(transparent)]
    Ssh(#[from] rscaler_ssh::Error),
}

/// What the futures of a gateway share.
pub(super) struct Shared {
    pub(super) token: Secret,
    pub(super) host_key: Arc<HostKey>,
    pub(super) pool: Pool,
    pub(super) endpoint: Arc<FindEndpoint>,
    pub(super) find: Arc<FindNode>,
    pub(super) passwords: OnceLock<Box<FindPassword>>,
    /// The nodes that clients are logged in to, with their names. A node is there twice if its settings have changed meanwhile.
    pub(super) nodes: Mutex<Vec<(String, Weak<Node>)>>,
    /// The outcomes of the logins, by the name of each node that a client has asked for.
    pub(super) logins: Mutex<BTreeMap<String, Logins>>,
    pub(super) control: mpsc::Sender<Control>,
    pub(super) places: Arc<Semaphore>,
    pub(super) channels: Arc<Channels>,
    pub(super) futures: TaskTracker,
    pub(super) closing: CancellationToken,
}

impl Shared {
    /// Accepts clients until the gateway closes.
    pub(super) async fn listen(self: Arc<Self>, listener: UnixListener) {
        let places = Arc::new(Semaphore::new(CONNECTIONS_MAX));
        let unauthenticated = Arc::new(Semaphore::new(UNAUTHENTICATED_MAX));
        let accept = async {
            while let Ok(greeting_permit) = Arc::clone(&unauthenticated).acquire_owned().await {
                // An error either concerns only this connection, or means that there are too many open files.
                let Ok((stream, _)) = listener.accept().await else {
                    sleep(Duration::from_millis(100)).await;
                    continue;
                };
                let this = Arc::clone(&self);
                let places = Arc::clone(&places);
                self.futures.spawn(
                    async move {
                        this.closing.run_until_cancelled(this.serve(stream, greeting_permit, &places)).await;
                    }
                    .in_current_span(),
                );
            }
        };
        self.closing.run_until_cancelled(accept).await;
    }

    async fn serve(
        self: &Arc<Self>,
        stream: UnixStream,
        greeting_permit: OwnedSemaphorePermit,
        places: &Semaphore,
    ) {
        let mut stream = BufReader::new(stream);
        let is_crowded = greeting_permit.semaphore().available_permits() < UNAUTHENTICATED_MAX / 2;
        let limit = if is_crowded { CROWDED_GREETING_TIMEOUT } else { GREETING_TIMEOUT };
        let Ok(Some(purpose)) = timeout(limit, greeting::read(&mut stream, self.token.expose())).await else {
            debug!("a client of a gateway sent no valid first line");
            return;
        };
        let _place = places.acquire().await;
        drop(greeting_permit);
        match purpose {
            Purpose::Control => {
                let _ = self.control.send(stream).await;
            }
            Purpose::Find => {
                address::answer(stream, &*self.find, &*self.endpoint).await;
            }
            Purpose::Sudo(node) => passwords::answer(stream, self, node).await,
            Purpose::ConnectionErrors(node) => logins::answer(stream, self, &node).await,
            Purpose::Ssh(host, port) => {
                if let Err(error) = self.serve_ssh(stream, &host, port).await {
                    debug!(%host, %error, "the connection of a gateway's client ended");
                }
            }
        }
    }

    async fn serve_ssh(
        self: &Arc<Self>,
        stream: BufReader<UnixStream>,
        host: &str,
        port: Option<u16>,
    ) -> Result<(), server::Error> {
        let read = stream.buffer().to_vec();
        let host_key = Arc::clone(&self.host_key);
        let places = vec![Arc::clone(&self.places)];
        let logged_in = async {
            let (input, output) = stream.into_inner().into_split();
            let mut client = Client::accept(input, output, &read, host_key, places).await?;
            loop {
                let user = client.user().await?;
                match self.log_in(host, port, &user).await {
                    Ok(node) => {
                        client.admit().await?;
                        return Ok((client, node));
                    }
                    Err(error) => client.reject(&error.to_string()).await?,
                }
            }
        };
        let (client, node) = timeout(LOGIN_TIMEOUT, logged_in).await.unwrap_or(Err(server::Error::Closed))?;
        Err(self.channels.serve(client, &node).await)
    }

    /// Connects to a node as the user of its profile.
    async fn log_in(&self, host: &str, port: Option<u16>, user: &str) -> Result<Arc<Node>, LoginError> {
        let address = Address { host: host.to_owned(), port, user: Some(user.to_owned()) };
        let found = (self.find)(&address)?;
        let name = found.as_str();
        let endpoint = (self.endpoint)(name).map_err(LoginError::NoEndpoint)?;
        check_user(&endpoint, name, user)?;
        let node = self.node_for(name, endpoint);
        let connected = node.connect().await;
        self.logins.lock().entry(name.to_owned()).or_default().record(&connected);
        connected?;
        Ok(node)
    }

    /// Returns the node that other clients already use, if it has the same endpoint. Otherwise creates a new one.
    fn node_for(&self, name: &str, endpoint: Arc<Endpoint>) -> Arc<Node> {
        let mut nodes = self.nodes.lock();
        nodes.retain(|(_, node)| node.strong_count() > 0);
        let known = nodes.iter().rfind(|(known, _)| known == name).and_then(|(_, node)| node.upgrade());
        let known = known.filter(|node| Arc::ptr_eq(&node.endpoint, &endpoint));
        known.unwrap_or_else(|| {
            let node = Arc::new(Node::new(endpoint, self.pool.clone()));
            nodes.push((name.to_owned(), Arc::downgrade(&node)));
            node
        })
    }
}
