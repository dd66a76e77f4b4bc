//! The fuzz target of the server, and a client for it. Both sides run in one thread over pipes in memory, without a runtime
//! or a clock: so a hang is seen at once, as a future that waits and that nobody will wake.
#![allow(clippy::unwrap_used)]

use std::io::Cursor;
use std::pin::pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::task::{Context, Poll, Wake, Waker};

use futures::StreamExt;
use futures::channel::mpsc::{UnboundedSender, unbounded};
use futures::future::{join, join3};
use ring::aead::AES_128_GCM;
use ring::agreement::{EphemeralPrivateKey, UnparsedPublicKey, X25519, agree_ephemeral};
use ring::rand::SystemRandom;
use tokio::io::duplex;
use tokio::sync::Semaphore;

use super::channel::WINDOW;
use super::keys::{key, offer, positive_number, sha256};
use super::packet::{Reader, Writer};
use super::wire::{Fields, Message, kind};
use super::{Channel, Client, Error, Gone, HELLO, HostKey, Opening};

/// How many channels may be open.
pub(super) const PLACES: usize = 4;
/// The server refuses the channel to which the client gives this number.
pub(super) const REFUSED: u32 = 0;
/// The server accepts the channel with this number, but never reads its input or its requests. All other channels echo their input.
pub(super) const STUCK: u32 = 1;
/// One input sends at most this many messages and bytes: enough to go beyond each limit of a channel.
const MESSAGES_MAX: usize = 1024;
const BYTES_MAX: usize = 2 * WINDOW as usize;
const CALLER_HELLO: &str = "SSH-2.0-test";

/// For `rscaler::fuzz`. If the first byte is even, the rest is all that a client sends, from its hello on. If it is odd, keys
/// are exchanged first, and the rest is a list of [`messages`]. The other bits say how much the stream can hold.
pub fn fuzz_server(data: &[u8]) {
    let Some((&first, rest)) = data.split_first() else { return };
    let room = 64 * (1 + usize::from(first >> 1));
    if first & 1 == 0 { before_keys(rest, room) } else { after_keys(rest, room) }
}

fn before_keys(bytes: &[u8], room: usize) {
    // When it is full, this output takes zero bytes of each write.
    let output = Cursor::new(vec![0_u8; room].into_boxed_slice());
    let (read, rest) = bytes.split_at(bytes.len() / 2);
    let accept = Client::accept(Cursor::new(rest.to_vec()), output, read, host_key(), Vec::new());
    if let Ok(mut client) = finish(accept) {
        assert!(finish(client.user()).is_err(), "nobody logs in without the keys");
    }
}

fn after_keys(list: &[u8], room: usize) {
    let places = Arc::new(Semaphore::new(PLACES));
    let (client, Caller { mut reader, mut writer, .. }) = connect(room, &places);
    let send = async {
        for message in messages(list) {
            if writer.send(&Message(message.to_vec())).await.is_err() {
                return;
            }
        }
        writer.close().await.unwrap();
    };
    let receive = async {
        loop {
            match reader.next().await {
                // The messages have caused a new key exchange, and this side does not know the new keys.
                Ok(message) if message[0] == kind::NEWKEYS => break,
                Ok(_) => {}
                Err(Error::Closed) => break,
                Err(error) => panic!("the server sent a bad packet: {error}"),
            }
        }
        drop(reader);
    };
    finish(join3(serve(client), send, receive));
    assert_eq!(places.available_permits(), PLACES);
}

/// Each message follows a byte that says how often it is repeated, and its length in two bytes.
fn messages(mut list: &[u8]) -> impl Iterator<Item = &[u8]> {
    let repeated = std::iter::from_fn(move || {
        let (&[repeats, low, high], rest) = list.split_first_chunk::<3>()?;
        let (message, rest) = rest.split_at(usize::from(u16::from_le_bytes([low, high])).min(rest.len()));
        list = rest;
        Some(std::iter::repeat_n(message, 1 + usize::from(repeats)))
    });
    let mut bytes = 0;
    repeated.flatten().take(MESSAGES_MAX).take_while(move |message| {
        bytes += message.len();
        bytes <= BYTES_MAX
    })
}

/// Serves a client as a gateway does, until the connection and all its channels have ended. Only `root` may log in.
pub(super) async fn serve(client: Client) {
    let (opened, openings) = unbounded();
    let channels = openings.for_each_concurrent(None, |opening| async move {
        // An error means that the client is gone.
        let _ = serve_channel(opening).await;
    });
    // Each connection ends with an error, if only that the client has closed it.
    let _ = join(listen(client, opened), channels).await;
}

async fn listen(mut client: Client, opened: UnboundedSender<Opening>) -> Result<(), Error> {
    while client.user().await? != "root" {
        client.reject("only root may log in").await?;
    }
    client.admit().await?;
    loop {
        let opening = client.next().await?;
        assert!(client.channels.len() <= PLACES);
        opened.unbounded_send(opening).unwrap();
    }
}

async fn serve_channel(opening: Opening) -> Result<(), Gone> {
    if opening.channel.theirs == REFUSED {
        return opening.refuse("nothing listens there").await;
    }
    let (channel, _requests) = opening.accept().await?;
    if channel.theirs == STUCK {
        channel.closed().await;
        if let Some(Ok(Some(unused))) = until_idle(channel.read()) {
            assert!(unused.len() <= WINDOW as usize);
        }
        return Ok(());
    }
    tokio::select! {
        biased;
        () = channel.closed() => {}
        echoed = echo(&channel) => echoed?,
    }
    channel.close().await
}

async fn echo(channel: &Channel) -> Result<(), Gone> {
    while let Some(data) = channel.read().await? {
        assert!(data.len() <= WINDOW as usize);
        channel.write(None, data).await?;
    }
    channel.end_output().await
}

/// The client's end of a connection.
pub(super) struct Caller {
    pub(super) reader: Reader,
    pub(super) writer: Writer,
    session: Option<Vec<u8>>,
}

/// Both ends of a connection, after the key exchange. At most `room` bytes are on their way in each direction.
pub(super) fn connect(room: usize, places: &Arc<Semaphore>) -> (Client, Caller) {
    let (to_server, input) = duplex(room);
    let (output, from_server) = duplex(room);
    let mut caller =
        Caller { reader: Reader::new(from_server, &[]), writer: Writer::new(to_server), session: None };
    let accept = Client::accept(input, output, &[], host_key(), vec![Arc::clone(places)]);
    let (client, ()) = finish(join(accept, async {
        assert_eq!(caller.reader.line(255).await.unwrap(), HELLO.as_bytes());
        caller.writer.line(CALLER_HELLO).await.unwrap();
        caller.exchange_keys().await;
    }));
    (client.unwrap(), caller)
}

impl Caller {
    /// Exchanges keys with the server. No message from the server may be in transit when this is called.
    pub(super) async fn exchange_keys(&mut self) {
        let random = SystemRandom::new();
        let ours = offer(&random).unwrap();
        self.writer.send(&ours).await.unwrap();
        let theirs = self.reader.next().await.unwrap();
        let private = EphemeralPrivateKey::generate(&X25519, &random).unwrap();
        let our_share = private.compute_public_key().unwrap();
        self.writer.send(&Message::new(kind::KEX_ECDH_INIT).bytes(&our_share)).await.unwrap();
        let reply = self.reader.next().await.unwrap();
        let mut fields = Fields(&reply[1..]);
        let public = fields.bytes().unwrap();
        let their_share = fields.bytes().unwrap();
        let their_key = UnparsedPublicKey::new(&X25519, their_share);
        let secret = agree_ephemeral(private, &their_key, positive_number).unwrap();
        let agreed = Message(Vec::new()).bytes(CALLER_HELLO).bytes(HELLO).bytes(&ours.0).bytes(&theirs);
        let agreed = agreed.bytes(public).bytes(&our_share).bytes(their_share).raw(&secret);
        let hash = sha256(&[&agreed.0]);
        assert_eq!(self.reader.next().await.unwrap()[0], kind::NEWKEYS);
        self.writer.send(&Message::new(kind::NEWKEYS)).await.unwrap();
        let session = self.session.get_or_insert_with(|| hash.clone());
        let derive = |letter: u8| sha256(&[&secret, &hash, &[letter], session]);
        self.writer.key = Some(key(&AES_128_GCM, &derive(b'C'), &derive(b'A')).unwrap());
        self.reader.key = Some(key(&AES_128_GCM, &derive(b'D'), &derive(b'B')).unwrap());
    }
}

fn host_key() -> Arc<HostKey> {
    Arc::new(HostKey::generate().unwrap())
}

struct Woken(AtomicBool);

impl Wake for Woken {
    fn wake(self: Arc<Self>) {
        self.0.store(true, Ordering::Relaxed);
    }
}

/// Runs a future as long as it can go on by itself. `None` if it then still waits.
pub(super) fn until_idle<T>(future: impl Future<Output = T>) -> Option<T> {
    let woken = Arc::new(Woken(AtomicBool::new(true)));
    let waker = Waker::from(Arc::clone(&woken));
    let mut future = pin!(future);
    while woken.0.swap(false, Ordering::Relaxed) {
        if let Poll::Ready(value) = future.as_mut().poll(&mut Context::from_waker(&waker)) {
            return Some(value);
        }
    }
    None
}

fn finish<T>(future: impl Future<Output = T>) -> T {
    until_idle(future).expect("the connection does not hang")
}
