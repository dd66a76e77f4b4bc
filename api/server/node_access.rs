//! Access to nodes for people: SSH connections and terminals. The API has no SSH client, so the surrounding peer provides one.

use bytes::Bytes;
use futures::future::BoxFuture;
use rscaler_model::{Name, Origin};
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::sync::mpsc;

use rscaler_types::{TerminalEnd, TerminalSize};

/// Identifies a user who wants to connect to a host, and that host.
#[derive(Clone, Debug)]
pub struct Visitor {
    /// The name of an existing host.
    pub node: Name,
    /// The user or token that connects, and the address of the client.
    pub origin: Origin,
    /// The user name with which the caller's SSH client will log in, if the caller has sent it.
    pub user: Option<String>,
}

/// Why there is no connection to a node.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
pub enum NotConnected {
    /// This peer can't reach the node. Another one may.
    #[error("{0}")]
    Here(String),
    /// Every peer would fail in the same way.
    #[error("{0}")]
    Anywhere(String),
}

/// The bytes of an upgraded connection.
pub trait Duplex: AsyncRead + AsyncWrite + Send + Unpin {}
impl<T: AsyncRead + AsyncWrite + Send + Unpin> Duplex for T {}

/// Connects people with nodes.
#[async_trait::async_trait]
pub trait NodeAccess: Send + Sync + 'static {
    /// Logs in to a node as the user of its SSH profile.
    ///
    /// # Errors
    /// [`NotConnected`].
    async fn connect(&self, visitor: Visitor) -> Result<Box<dyn NodeSession>, NotConnected>;
}

/// What a person does in a terminal.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum TerminalInput {
    /// Keyboard input, as raw bytes.
    Bytes(Bytes),
    /// The terminal window has a new size.
    Resize(TerminalSize),
}

/// A connection to a node for one person. It is used once, and ends when it or its future is dropped.
#[async_trait::async_trait]
pub trait NodeSession: Send {
    /// Serves the SSH client at the other end of `stream`. When `stop` returns a reason, the client gets that reason, and the connection
    /// ends within seconds.
    async fn serve_ssh(self: Box<Self>, stream: Box<dyn Duplex>, stop: BoxFuture<'static, String>);

    /// Runs the login shell in a terminal. Waits while `output` is full.
    async fn run_terminal(
        self: Box<Self>,
        size: TerminalSize,
        input: mpsc::Receiver<TerminalInput>,
        output: mpsc::Sender<Bytes>,
    ) -> TerminalEnd;
}
