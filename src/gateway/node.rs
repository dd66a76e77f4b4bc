//! A node as a gateway reaches it: opens channels there, on connections that nobody else uses.

use std::sync::Arc;
use std::time::Duration;

use futures::future::join_all;
use parking_lot::Mutex;
use russh::client::Msg;
use russh::{ChannelWriteHalf, Sig};
use tokio::sync::{OwnedSemaphorePermit, Semaphore};
use tokio::time::{sleep, timeout};

use super::ANY_USER;
use rscaler_ssh::{ChannelReader, ChannelTarget, Connection, Endpoint, Error, Pool, Secret};

/// The maximum number of connections to one node. Each channel gets one for itself, because a channel that is not read blocks its
/// whole connection. Most programs use one channel at a time, and so one connection.
const CONNECTIONS_MAX: usize = 8;
/// How long to wait until a connection is free. After that, channels share connections.
const SHARE_AFTER: Duration = Duration::from_secs(1);
/// How long to wait if the server allows no further session.
const FULL_PAUSE: Duration = Duration::from_millis(100);
/// How often to try again if a connection is lost before it could be used.
const TRIES_MAX: u32 = 3;
/// The timeout for sending the last messages of a channel.
const END_TIMEOUT: Duration = Duration::from_secs(1);

/// A node, and the connections to it. They are closed when this and all channels are dropped.
pub(super) struct Node {
    pub(super) endpoint: Arc<Endpoint>,
    pool: Pool,
    slots: [ConnectionSlot; CONNECTIONS_MAX],
    /// How many of the connection slots may be used. The number is lowered if the server refuses a further connection.
    usable: Mutex<usize>,
    /// Each permit gives a channel a connection of its own. The semaphore is closed if the server refuses a further connection.
    alone: Arc<Semaphore>,
}

#[derive(Default)]
struct ConnectionSlot {
    /// Counts the channels of this connection: each channel holds a clone.
    channels: Arc<()>,
    connection: tokio::sync::Mutex<Option<Connection>>,
}

/// An open channel of a node.
pub(super) struct NodeChannel {
    pub(super) output: ChannelReader,
    pub(super) input: ChannelWriteHalf<Msg>,
    _slot: Arc<()>,
    _alone: Option<OwnedSemaphorePermit>,
    _connection: Connection,
}

/// A client has asked for another user than the one with which the node is reached.
#[derive(Debug, PartialEq, Eq, thiserror::Error)]
#[error("{node} is reached as `{actual}`, not as `{requested}`")]
pub struct WrongUser {
    node: String,
    actual: String,
    requested: String,
}

/// Checks whether a client that logs in as `user` can use the node, which it always reaches as the user of its profile.
///
/// # Errors
/// The client has asked for another user.
pub fn check_user(endpoint: &Endpoint, node: &str, user: &str) -> Result<(), WrongUser> {
    if ["", ANY_USER, &endpoint.user].contains(&user) {
        return Ok(());
    }
    Err(WrongUser { node: node.to_owned(), actual: endpoint.user.clone(), requested: user.to_owned() })
}

impl Node {
    pub(super) fn new(endpoint: Arc<Endpoint>, pool: Pool) -> Node {
        Node {
            endpoint,
            pool,
            slots: Default::default(),
            usable: Mutex::new(CONNECTIONS_MAX),
            alone: Arc::new(Semaphore::new(CONNECTIONS_MAX)),
        }
    }

    /// Makes sure that there is a connection.
    pub(super) async fn connect(&self) -> Result<(), Error> {
        self.connection(&self.slots[0]).await.map(|_| ())
    }

    /// Opens a channel. If the server allows no further session (MaxSessions), waits until one ends.
    pub(super) async fn open(&self, target: &ChannelTarget) -> Result<NodeChannel, Error> {
        let alone = timeout(SHARE_AFTER, Arc::clone(&self.alone).acquire_owned()).await;
        let alone = alone.ok().and_then(Result::ok);
        let mut tries = 1;
        loop {
            let (number, slot) = self.least_used();
            let connection = match self.connection(&self.slots[number]).await {
                Ok(connection) => connection,
                Err(error) if number == 0 => return Err(error),
                Err(_) => {
                    // Use only the connections that are already open, because some servers limit the logins of a user or the connections
                    // from one address.
                    let mut usable = self.usable.lock();
                    *usable = number.min(*usable);
                    self.alone.close();
                    continue;
                }
            };
            match connection.open_channel(target.clone()).await {
                Ok(Some(channel)) => {
                    let (output, input) = channel.split();
                    let output = ChannelReader::from(output);
                    return Ok(NodeChannel {
                        output,
                        input,
                        _slot: slot,
                        _alone: alone,
                        _connection: connection,
                    });
                }
                Ok(None) => sleep(FULL_PAUSE).await,
                Err(Error::Unreachable { .. }) if tries < TRIES_MAX => {
                    // The connection is closed explicitly, because it may not have noticed yet that it was lost.
                    connection.close();
                    tries += 1;
                }
                Err(error) => return Err(error),
            }
        }
    }

    /// Ends the programs of all connections that have open channels. Returns whether all have ended.
    pub(super) async fn end_programs(&self, sudo_password: Option<&Secret>) -> bool {
        let mut busy = Vec::new();
        for slot in &self.slots {
            if Arc::strong_count(&slot.channels) > 1 {
                busy.extend(slot.connection.lock().await.clone());
            }
        }
        let ended = join_all(busy.iter().map(|connection| connection.end_programs(sudo_password))).await;
        !ended.contains(&false)
    }

    fn least_used(&self) -> (usize, Arc<()>) {
        // The lock is held until the slot is taken, so that two callers get different slots.
        let usable = self.usable.lock();
        let channels = self.slots[..*usable].iter().map(|slot| &slot.channels).enumerate();
        let least = channels.min_by_key(|(_, channels)| Arc::strong_count(channels));
        least
            .map(|(number, channels)| (number, Arc::clone(channels)))
            .expect("the first slot is always usable")
    }

    /// The connection of a slot. Dials if there is none.
    async fn connection(&self, slot: &ConnectionSlot) -> Result<Connection, Error> {
        let mut kept = slot.connection.lock().await;
        if let Some(connection) = kept.as_ref().filter(|connection| connection.is_open()) {
            return Ok(connection.clone());
        }
        let connection = self.pool.dedicated(&self.endpoint).await?;
        Ok(kept.insert(connection).clone())
    }
}

impl NodeChannel {
    /// Closes the channel. A program with a terminal gets SIGHUP, one without gets SIGPIPE when it writes.
    pub(super) async fn close(self) {
        self.end(None, async {}).await;
    }

    /// Waits for `ready`, sends SIGTERM to the program and closes the channel. sshd does not pass the signal on if the user is root.
    pub(super) async fn terminate(self, ready: impl Future<Output = ()>) {
        self.end(Some(Sig::TERM), ready).await;
    }

    async fn end(self, signal: Option<Sig>, ready: impl Future<Output = ()>) {
        let NodeChannel { output, input, _slot, _alone, _connection } = self;
        // The output is dropped first, because unread output blocks the connection, and nothing more could be sent.
        drop(output);
        ready.await;
        let ending = async {
            if let Some(signal) = signal {
                input.signal(signal).await?;
            }
            input.close().await
        };
        // An error means that the connection is gone, and the channel with it.
        let _ = timeout(END_TIMEOUT, ending).await;
    }
}
