//! A small SSH server for clients that were already authenticated: it accepts a client and hands out its channels.
//!
//! ```text
//!  Client::accept     hello, key exchange          keys.rs, packet.rs
//!  Client::user       who the client wants to be at the node
//!  Client::next       the next channel             channel.rs
//! ```
//!
//! The SSH library has a server, too, but it can't be used for a gateway, which must pass on the pace of both sides: it
//! lets a client send more before the data was used, so that one full channel blocks all others of the connection, and a
//! program that is sent its own output for ever. It also hides the message with which OpenSSH says that nobody reads the output
//! any more (`ssh HOST 'cat /dev/zero' | head`).
//!
//! The client has proved with a token that it may connect. So keys, passwords and signatures are not checked here.

mod channel;
#[cfg(any(test, feature = "fuzz"))]
mod fuzz;
mod keys;
mod packet;
#[cfg(test)]
mod tests;
mod wire;

use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;

use bytes::BytesMut;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::sync::{Mutex, OwnedSemaphorePermit, Semaphore};
use tokio::time::timeout;

pub(super) use self::channel::{Channel, Gone, Requests};
use self::channel::{Incoming, WINDOW};
#[cfg(any(test, feature = "fuzz"))]
pub use self::fuzz::fuzz_server;
pub(super) use self::keys::HostKey;
use self::keys::Parties;
use self::packet::{Reader, Writer};
use self::wire::{Fields, Message, kind};

/// The first line of the server. OpenSSH's client only says that nobody reads the output (`eow@openssh.com`) to a server whose
/// name begins like this.
const HELLO: &str = "SSH-2.0-OpenSSH_compatible rscaler gateway";
const HELLO_MAX: usize = 255;
/// The largest piece of data in one packet, in either direction.
const DATA_MAX: u32 = 32 * 1024;

/// How long the client may take to receive the last message.
const DISCONNECT_TIMEOUT: Duration = Duration::from_secs(1);

/// Why the connection to a client ended.
#[derive(Debug, thiserror::Error)]
pub(super) enum Error {
    /// The client closed the connection.
    #[error("closed by the client")]
    Closed,
    #[error("the client sent something that is not valid in SSH at this point")]
    Malformed,
    #[error("no algorithm in common: the client offers {offered}, the gateway has {supported}")]
    NothingInCommon { offered: String, supported: String },
    #[error("an encryption function failed")]
    Crypto,
    #[error(transparent)]
    Io(#[from] std::io::Error),
}

/// The connection of a client.
pub(super) struct Client {
    reader: Reader,
    writer: Arc<Mutex<Writer>>,
    host_key: Arc<HostKey>,
    parties: Parties,
    channels: HashMap<u32, Incoming>,
    last_number: u32,
    /// These semaphores limit the number of channels. A channel needs a permit from each.
    places: Vec<Arc<Semaphore>>,
}

/// Sends the last messages of a connection, also while the client is served.
pub(super) struct Disconnector(Arc<Mutex<Writer>>);

/// What a client wants to open.
pub(super) enum Target {
    /// A session, to run a program.
    Session,
    Tcp {
        host: String,
        port: u16,
    },
}

/// A channel that a client wants to open. It must be accepted or refused.
pub(super) struct Opening {
    pub(super) target: Target,
    channel: Channel,
    requests: Requests,
    number: u32,
}

impl Client {
    /// Greets a client and exchanges keys with it. `read` has what was already read from `input`. A channel needs a permit of
    /// each of the `places`.
    pub(super) async fn accept(
        input: impl AsyncRead + Send + Unpin + 'static,
        output: impl AsyncWrite + Send + Unpin + 'static,
        read: &[u8],
        host_key: Arc<HostKey>,
        places: Vec<Arc<Semaphore>>,
    ) -> Result<Client, Error> {
        let mut reader = Reader::new(input, read);
        let mut writer = Writer::new(output);
        writer.line(HELLO).await?;
        let client_hello = reader.line(HELLO_MAX).await?;
        let mut client = Client {
            reader,
            writer: Arc::new(Mutex::new(writer)),
            host_key,
            parties: Parties { client_hello, session: None },
            channels: HashMap::new(),
            last_number: 0,
            places,
        };
        let offer = client.reader.next().await?;
        client.exchange_keys(&offer).await?;
        Ok(client)
    }

    async fn exchange_keys(&mut self, offer: &BytesMut) -> Result<(), Error> {
        if offer.first() != Some(&kind::KEXINIT) {
            return Err(Error::Malformed);
        }
        let mut writer = self.writer.lock().await;
        keys::exchange(&mut self.reader, &mut writer, &self.host_key, &mut self.parties, offer).await
    }

    /// The future does not borrow the client, whose stream can't be shared between threads.
    fn send(&self, message: Message) -> impl Future<Output = Result<(), Error>> + Send + use<> {
        let writer = Arc::clone(&self.writer);
        async move { writer.lock().await.send(&message).await }
    }

    /// Waits until the client wants to log in, and returns its user name. Then call [`Client::admit`] or [`Client::reject`].
    pub(super) async fn user(&mut self) -> Result<String, Error> {
        loop {
            let message = self.reader.next().await?;
            let mut fields = Fields(&message);
            match fields.byte()? {
                kind::SERVICE_REQUEST => {
                    self.send(Message::new(kind::SERVICE_ACCEPT).bytes(fields.bytes()?)).await?;
                }
                kind::USERAUTH_REQUEST => return fields.text().map(str::to_owned),
                _ => return Err(Error::Malformed),
            }
        }
    }

    /// Logs the client in.
    pub(super) async fn admit(&mut self) -> Result<(), Error> {
        self.send(Message::new(kind::USERAUTH_SUCCESS)).await
    }

    /// Refuses the login. The client shows `why`, and may try again.
    pub(super) async fn reject(&mut self, why: &str) -> Result<(), Error> {
        let banner = format!("rscaler: {why}\r\n");
        self.send(Message::new(kind::USERAUTH_BANNER).bytes(banner).bytes("")).await?;
        // The list of methods to try next. Clients don't know this one, so they give up and ask nobody for a password.
        self.send(Message::new(kind::USERAUTH_FAILURE).bytes("gateway").byte(0)).await
    }

    pub(super) fn disconnector(&self) -> Disconnector {
        Disconnector(Arc::clone(&self.writer))
    }

    /// Waits until the client opens a channel. Channels only work while this runs. Not cancel safe.
    pub(super) async fn next(&mut self) -> Result<Opening, Error> {
        loop {
            let message = self.reader.next().await?;
            let mut fields = Fields(&message);
            match fields.byte()? {
                kind::KEXINIT => self.exchange_keys(&message).await?,
                kind::GLOBAL_REQUEST => {
                    fields.bytes()?;
                    if fields.flag()? {
                        self.send(Message::new(kind::REQUEST_FAILURE)).await?;
                    }
                }
                kind::CHANNEL_OPEN => {
                    if let Some(opening) = self.open(fields).await? {
                        return Ok(opening);
                    }
                }
                of_channel => {
                    let number = fields.number()?;
                    // The client may still send something to a channel that it has closed.
                    let Some(channel) = self.channels.get(&number) else { continue };
                    if of_channel == kind::CHANNEL_CLOSE {
                        self.channels.remove(&number);
                    } else if let Some(refusal) = channel.receive(of_channel, fields)? {
                        self.send(refusal).await?;
                    }
                }
            }
        }
    }

    async fn open(&mut self, mut fields: Fields<'_>) -> Result<Option<Opening>, Error> {
        let kind = fields.text()?;
        let theirs = fields.number()?;
        let window = fields.number()?;
        let data_max = fields.number()?;
        let places = self.places.iter().map(|places| Arc::clone(places).try_acquire_owned());
        let place = places.collect::<Result<Vec<_>, _>>();
        let (target, place) = match (kind, place) {
            ("session", Ok(place)) => (Target::Session, place),
            ("direct-tcpip", Ok(place)) => {
                let host = fields.text()?.to_owned();
                let port = fields.number()?;
                (Target::Tcp { host, port: u16::try_from(port).map_err(|_| Error::Malformed)? }, place)
            }
            (_, Ok(_)) => {
                self.send(refusal(theirs, "a gateway only opens sessions")).await?;
                return Ok(None);
            }
            (_, Err(_)) => {
                self.send(refusal(theirs, "this gateway has too many open channels")).await?;
                return Ok(None);
            }
        };
        Ok(Some(self.register(target, theirs, window, data_max, place)))
    }

    fn register(
        &mut self,
        target: Target,
        theirs: u32,
        window: u32,
        data_max: u32,
        place: Vec<OwnedSemaphorePermit>,
    ) -> Opening {
        self.last_number = self.last_number.wrapping_add(1);
        let number = self.last_number;
        let (channel, requests, incoming) =
            channel::open(theirs, window, data_max, Arc::clone(&self.writer), place);
        // Forgets the channels that were refused.
        self.channels.retain(|_, channel| !channel.is_closed());
        self.channels.insert(number, incoming);
        Opening { target, channel, requests, number }
    }
}

impl Disconnector {
    /// Ends the connection for this reason. OpenSSH shows it.
    pub(super) async fn disconnect(&self, why: &str) {
        const BY_APPLICATION: u32 = 11;
        let message = Message::new(kind::DISCONNECT).number(BY_APPLICATION).bytes(why).bytes("");
        // An error means that the client is gone.
        let _ = timeout(DISCONNECT_TIMEOUT, async { self.0.lock().await.send(&message).await }).await;
    }

    pub(super) async fn close(self) {
        let _ = timeout(DISCONNECT_TIMEOUT, async { self.0.lock().await.close().await }).await;
    }
}

fn refusal(theirs: u32, why: &str) -> Message {
    const PROHIBITED: u32 = 1;
    Message::of_channel(kind::CHANNEL_OPEN_FAILURE, theirs).number(PROHIBITED).bytes(why).bytes("")
}

impl Opening {
    /// Waits until the client closes its connection.
    pub(super) async fn abandoned(&self) {
        self.channel.closed().await;
    }

    pub(super) async fn accept(mut self) -> Result<(Channel, Requests), Gone> {
        if matches!(self.target, Target::Tcp { .. }) {
            self.requests.close();
        }
        let confirmation = Message::of_channel(kind::CHANNEL_OPEN_CONFIRMATION, self.channel.theirs)
            .number(self.number)
            .number(WINDOW)
            .number(DATA_MAX);
        self.channel.send(confirmation).await?;
        Ok((self.channel, self.requests))
    }

    pub(super) async fn refuse(self, why: &str) -> Result<(), Gone> {
        self.channel.discard();
        self.channel.send(refusal(self.channel.theirs, why)).await
    }
}
