//! Gives a person access to one node. Unlike a [`Gateway`](super::Gateway) this needs no socket and no token: the caller already
//! has a stream to the person's SSH client, or shows the terminal itself.

use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use futures::future::BoxFuture;
use futures::{Stream, StreamExt};
use russh::client::Msg;
use russh::{ChannelMsg, ChannelWriteHalf};
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::sync::{Semaphore, mpsc};
use tokio::time::{sleep, timeout};
use tokio_util::sync::CancellationToken;
use tokio_util::task::TaskTracker;
use tracing::debug;

use super::channels::Channels;
use super::life::Life;
use super::node::{Node, check_user};
use super::server::{self, Client, HostKey};
use super::watcher::{Follower, Program, Size, Watcher};
use rscaler_ssh::{ChannelReader, ChannelTarget, Endpoint, Error, Pool, signal_text};

/// The maximum number of open channels of all SSH clients together.
const CHANNELS_MAX: usize = 512;
/// The maximum number of open channels of one SSH client.
const CHANNELS_PER_CLIENT_MAX: usize = 64;
/// How long an SSH client may take to exchange keys and log in.
const LOGIN_TIMEOUT: Duration = Duration::from_secs(30);
/// A visit ends if there was neither input nor output for this long.
const IDLE_MAX: Duration = Duration::from_secs(60 * 60);
const IDLE: &str = "closed, because there was no input and no output for an hour";
/// The timeout for closing all channels.
const CLOSE_TIMEOUT: Duration = Duration::from_secs(5);
/// How long an SSH client may take to leave by itself after its channels have ended.
const LEAVE_TIMEOUT: Duration = Duration::from_millis(500);

/// Opens visits, and limits what they use.
pub struct Visits {
    pool: Pool,
    channels: Arc<Semaphore>,
}

/// A connection to a node for one person. If it is dropped, everything that runs in it is told to end.
pub struct Visit {
    name: String,
    node: Arc<Node>,
    channels: Vec<Arc<Semaphore>>,
    watcher: Arc<dyn Watcher>,
}

/// What a person does in a terminal.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum TerminalInput {
    /// The person has typed these bytes.
    Bytes(Bytes),
    /// The terminal has a new size.
    Size(Size),
}

/// How a terminal ended.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum TerminalEnd {
    /// The shell ended with this exit code.
    Exited(u32),
    /// The terminal ended without an exit code. The text is the reason.
    Broken(String),
}

impl Visits {
    /// Connects to nodes through connections of their own, which `pool` dials.
    pub fn new(pool: Pool) -> Visits {
        Visits { pool, channels: Arc::new(Semaphore::new(CHANNELS_MAX)) }
    }

    /// Connects to the node `name`. `watcher` is notified of what the person does there.
    ///
    /// # Errors
    /// The connection failed.
    pub fn open<'a>(
        &'a self,
        name: &'a str,
        endpoint: Arc<Endpoint>,
        watcher: Arc<dyn Watcher>,
    ) -> BoxFuture<'a, Result<Visit, Error>> {
        Box::pin(async move {
            let node = Arc::new(Node::new(endpoint, self.pool.clone()));
            node.connect().await?;
            let channels =
                vec![Arc::clone(&self.channels), Arc::new(Semaphore::new(CHANNELS_PER_CLIENT_MAX))];
            Ok(Visit { name: name.to_owned(), node, channels, watcher })
        })
    }
}

impl Visit {
    /// Serves the SSH client at the other end of `stream` until it leaves, until `stop` returns a reason to end, or until nothing
    /// has happened for an hour. The client may also connect to TCP ports on the node's loopback interface.
    pub async fn serve_ssh<S>(self, stream: S, stop: impl Future<Output = String>)
    where
        S: AsyncRead + AsyncWrite + Send + 'static,
    {
        let client = match timeout(LOGIN_TIMEOUT, self.log_in(stream)).await {
            Ok(Ok(client)) => client,
            Ok(Err(error)) => return debug!(node = self.name, %error, "an SSH client did not log in"),
            Err(_) => return debug!(node = self.name, "an SSH client took too long to log in"),
        };
        let disconnector = client.disconnector();
        let channels = Arc::new(Channels {
            allows_tcp: true,
            futures: TaskTracker::new(),
            life: Life::new(CancellationToken::new()),
            watcher: self.watcher,
        });
        let mut serving = pin!(channels.serve(client, &self.node));
        let why = tokio::select! {
            biased;
            error = &mut serving => {
                debug!(node = self.name, %error, "an SSH client left");
                None
            }
            why = stop => Some(why),
            why = channels.watcher.ended() => Some(why),
            () = channels.life.unused_for(IDLE_MAX) => Some(IDLE.to_owned()),
        };
        channels.futures.close();
        if let Some(why) = why {
            channels.life.end(why.clone());
            let closed = async {
                channels.futures.wait().await;
                sleep(LEAVE_TIMEOUT).await;
            };
            // Channels only receive their last messages while their client is served.
            tokio::select! {
                biased;
                _ = &mut serving => {}
                _ = timeout(CLOSE_TIMEOUT, closed) => disconnector.disconnect(&why).await,
            }
        }
        let _ = timeout(CLOSE_TIMEOUT, channels.futures.wait()).await;
        disconnector.close().await;
    }

    async fn log_in<S>(&self, stream: S) -> Result<Client, server::Error>
    where
        S: AsyncRead + AsyncWrite + Send + 'static,
    {
        let (input, output) = tokio::io::split(stream);
        let host_key = Arc::new(HostKey::generate()?);
        let mut client = Client::accept(input, output, &[], host_key, self.channels.clone()).await?;
        loop {
            let user = client.user().await?;
            match check_user(&self.node.endpoint, &self.name, &user) {
                Ok(()) => {
                    client.admit().await?;
                    return Ok(client);
                }
                Err(error) => client.reject(&error.to_string()).await?,
            }
        }
    }

    /// Runs the login shell in a terminal, until it ends or nothing has happened for an hour. `output` is what the terminal shows;
    /// the node waits if nobody reads it. If this future is dropped, the shell gets SIGHUP.
    pub async fn run_terminal(
        self,
        size: Size,
        input: impl Stream<Item = TerminalInput> + Unpin,
        output: mpsc::Sender<Bytes>,
    ) -> TerminalEnd {
        let mut channel = match self.node.open(&ChannelTarget::Session).await {
            Ok(channel) => channel,
            Err(error) => return TerminalEnd::Broken(error.to_string()),
        };
        let life = Life::new(CancellationToken::new());
        let follower = Follower::new(&*self.watcher);
        follower.resize(size);
        if let Err(why) = follower.begin(&Program::Shell).await {
            return TerminalEnd::Broken(why);
        }
        if let Err(error) = start_shell(&channel.input, size).await {
            return TerminalEnd::Broken(format!("the shell can't be started: {error}"));
        }
        tokio::select! {
            biased;
            end = show(&mut channel.output, &output, &follower, &life) => end,
            () = type_in(&channel.input, input, &follower, &life) => TerminalEnd::Broken("closed".to_owned()),
            () = life.unused_for(IDLE_MAX) => TerminalEnd::Broken(IDLE.to_owned()),
            why = self.watcher.ended() => TerminalEnd::Broken(why),
        }
    }
}

async fn start_shell(node: &ChannelWriteHalf<Msg>, size: Size) -> Result<(), russh::Error> {
    let Size { columns, rows } = size;
    node.request_pty(true, "xterm-256color", columns, rows, 0, 0, &[]).await?;
    node.request_shell(true).await
}

async fn show(
    node: &mut ChannelReader,
    output: &mpsc::Sender<Bytes>,
    follower: &Follower<'_>,
    life: &Life,
) -> TerminalEnd {
    let mut end = TerminalEnd::Broken("the connection to the host was lost".to_owned());
    loop {
        match node.wait().await {
            Some(ChannelMsg::Data { data } | ChannelMsg::ExtendedData { data, .. }) => {
                life.note_use();
                follower.output(&data);
                if output.send(data).await.is_err() {
                    return TerminalEnd::Broken("closed".to_owned());
                }
            }
            Some(ChannelMsg::ExitStatus { exit_status }) => {
                follower.exited(exit_status);
                end = TerminalEnd::Exited(exit_status);
            }
            Some(ChannelMsg::ExitSignal { signal_name, .. }) => {
                end = TerminalEnd::Broken(format!("the shell was ended by SIG{}", signal_text(&signal_name)));
            }
            Some(ChannelMsg::Failure) => {
                return TerminalEnd::Broken("the host refuses a terminal or a shell".to_owned());
            }
            Some(ChannelMsg::Close) | None => return end,
            Some(_) => {}
        }
    }
}

/// Passes on the input until there is no more.
async fn type_in(
    node: &ChannelWriteHalf<Msg>,
    mut input: impl Stream<Item = TerminalInput> + Unpin,
    follower: &Follower<'_>,
    life: &Life,
) {
    while let Some(typed) = input.next().await {
        life.note_use();
        let passed = match typed {
            TerminalInput::Bytes(bytes) => node.data_bytes(bytes).await,
            TerminalInput::Size(size) => {
                follower.resize(size);
                node.window_change(size.columns, size.rows, 0, 0).await
            }
        };
        if passed.is_err() {
            // The connection is lost. This half just waits, because the half that reads the output reports the loss.
            std::future::pending::<()>().await;
        }
    }
}
