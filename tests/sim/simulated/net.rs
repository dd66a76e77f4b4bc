//! The simulated network between peers. Frames need time, and can be lost, duplicated and reordered. If a link is cut, nothing
//! arrives. Connections that need ordered delivery get it.
//!
//! The real connections of [`rscaler_replication::engine::network`] use it at both ends. A frame is taken from the stream of the sender, waits
//! here until it is due, and is written to the stream of the receiver, on the receiver's runtime.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use futures::FutureExt;
use futures::future::BoxFuture;
use parking_lot::Mutex;
use rand::Rng;
use rand::rngs::StdRng;
use rscaler_model::PeerId;
use rscaler_replication::engine::network::client::{Connected, DialError, Lane, Wire};
use rscaler_replication::engine::network::frame;
use rscaler_replication::engine::network::frame::{Bounds, FRAME_BYTES_MAX, Frame, Kind};
use rscaler_replication::engine::network::server::{Limits, Service, serve};
use tokio::io::{AsyncWriteExt, DuplexStream, ReadHalf, WriteHalf, duplex, split};
use tokio::sync::mpsc::{UnboundedReceiver, UnboundedSender, unbounded_channel};

use super::{chance, clock};
use crate::trace;

/// The buffer size of a stream. Frames in the simulation are much smaller.
const STREAM_BYTES: usize = 256 << 10;
const TIMEOUT: Duration = Duration::from_secs(24 * 3600);

/// The behaviour of the network between two peers, in one direction.
#[derive(Clone, Copy, PartialEq, Debug)]
pub(crate) struct LinkQuality {
    /// The minimum delay of a frame, in ms.
    pub(crate) delay_ms: u64,
    /// The maximum additional delay, in ms. It can change the order of frames.
    pub(crate) jitter_ms: u64,
    /// The probability that a frame is lost.
    pub(crate) loss: f64,
    /// The probability that a frame arrives twice.
    pub(crate) twice: f64,
}

impl LinkQuality {
    /// A good network.
    pub(crate) const FAIR: LinkQuality = LinkQuality { delay_ms: 0, jitter_ms: 1, loss: 0.0, twice: 0.0 };
}

/// One end of a connection.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
struct End {
    connection: u64,
    is_client: bool,
}

enum Packet {
    /// A new connection.
    Open,
    Frame(Frame),
    /// The other end is closed.
    Closed,
}

struct Due {
    to: End,
    parcel: Packet,
}

/// A new connection, for the acceptor of a peer.
pub(crate) struct Arrived {
    connection: u64,
    from: u64,
    frames: UnboundedReceiver<Frame>,
}

#[derive(Clone, Copy)]
struct Connection {
    client: u64,
    server: u64,
    /// Whether the connection needs ordered delivery, which TCP provides. This is so for log entries, which are sent
    /// without waiting for answers, and for snapshots. After a lost frame nothing arrives any more, so that the receiver
    /// notices the loss.
    is_ordered: bool,
    /// The arrival time of the last frame in each direction. It is infinite if a frame was lost.
    last_due: [u64; 2],
}

/// The network.
pub(crate) struct Net {
    inner: Mutex<Inner>,
}

struct Inner {
    chance: StdRng,
    fair: LinkQuality,
    weather: BTreeMap<(u64, u64), LinkQuality>,
    cut: BTreeSet<(u64, u64)>,
    /// Peers behind a firewall that drops what others have begun.
    closed: BTreeSet<u64>,
    /// The addresses of peers that have moved.
    moved: BTreeMap<u64, String>,
    /// Keyed by peer.
    ports: BTreeMap<u64, UnboundedSender<Arrived>>,
    connections: BTreeMap<u64, Connection>,
    ends: BTreeMap<End, UnboundedSender<Frame>>,
    /// Keyed by arrival time, then by the order of sending.
    under_way: BTreeMap<(u64, u64), Due>,
    next: u64,
    pub(crate) frames: u64,
    lost: u64,
}

impl Net {
    pub(crate) fn new(seed: u64) -> Arc<Net> {
        Arc::new(Net {
            inner: Mutex::new(Inner {
                chance: chance::source(seed, "net"),
                fair: LinkQuality::FAIR,
                weather: BTreeMap::new(),
                cut: BTreeSet::new(),
                closed: BTreeSet::new(),
                moved: BTreeMap::new(),
                ports: BTreeMap::new(),
                connections: BTreeMap::new(),
                ends: BTreeMap::new(),
                under_way: BTreeMap::new(),
                next: 1,
                frames: 0,
                lost: 0,
            }),
        })
    }

    /// Blocks everything from one peer to another.
    pub(crate) fn cut(&self, from: u64, to: u64) {
        self.inner.lock().cut.insert((from, to));
    }

    /// Drops all connections to this peer, but not those that it makes itself.
    pub(crate) fn close_port(&self, peer: u64) {
        self.inner.lock().closed.insert(peer);
    }

    /// Gives a peer another address.
    pub(crate) fn move_peer(&self, peer: u64, addr: String) {
        self.inner.lock().moved.insert(peer, addr);
    }

    /// Where a peer listens now.
    pub(crate) fn addr_of(&self, peer: u64) -> String {
        self.inner.lock().moved.get(&peer).cloned().unwrap_or_else(|| crate::peer::addr(peer))
    }

    /// Ends all cuts and restores a good network.
    pub(crate) fn heal(&self) {
        let mut inner = self.inner.lock();
        inner.cut.clear();
        inner.closed.clear();
        inner.weather.clear();
        inner.fair = LinkQuality::FAIR;
    }

    /// Sets the default behaviour for all connections.
    pub(crate) fn set_weather(&self, weather: LinkQuality) {
        self.inner.lock().fair = weather;
    }

    /// Sets the behaviour in one direction.
    pub(crate) fn set_weather_between(&self, from: u64, to: u64, weather: LinkQuality) {
        self.inner.lock().weather.insert((from, to), weather);
    }

    /// The number of sent frames and of lost frames.
    pub(crate) fn figures(&self) -> (u64, u64) {
        let inner = self.inner.lock();
        (inner.frames, inner.lost)
    }

    /// Opens a peer's port.
    pub(crate) fn listen(&self, peer: u64) -> UnboundedReceiver<Arrived> {
        let (port, arrivals) = unbounded_channel();
        self.inner.lock().ports.insert(peer, port);
        arrivals
    }

    /// A peer's process has ended, and its connections with it. If its machine still runs, the other peers get notice.
    pub(crate) fn drop_peer(&self, peer: u64, are_others_notified: bool) {
        let mut inner = self.inner.lock();
        inner.ports.remove(&peer);
        let its: Vec<(u64, Connection)> = inner
            .connections
            .iter()
            .filter(|(_, connection)| connection.client == peer || connection.server == peer)
            .map(|(id, connection)| (*id, *connection))
            .collect();
        for (id, connection) in its {
            let own = End { connection: id, is_client: connection.client == peer };
            inner.ends.remove(&own);
            if are_others_notified {
                inner.post(own.other(), Packet::Closed);
            }
        }
    }

    /// Delivers everything that is due.
    pub(crate) fn deliver(self: &Arc<Self>) {
        loop {
            let mut inner = self.inner.lock();
            let due = inner.under_way.first_entry().filter(|entry| entry.key().0 <= clock::now());
            let Some(Due { to, parcel }) = due.map(|entry| entry.remove()) else { return };
            inner.arrive(to, parcel);
        }
    }

    fn send(&self, from: End, parcel: Packet) {
        self.inner.lock().post(from.other(), parcel);
    }

    /// Whether the peer `to` listens, as seen from `from`. `None` if the link is cut, because no answer arrives.
    fn door(&self, from: u64, to: u64) -> Option<bool> {
        let inner = self.inner.lock();
        let is_cut =
            inner.cut.contains(&(from, to)) || inner.cut.contains(&(to, from)) || inner.closed.contains(&to);
        (!is_cut).then(|| inner.ports.contains_key(&to))
    }

    /// Removes a closed end.
    fn forget(&self, end: End) {
        let mut inner = self.inner.lock();
        inner.ends.remove(&end);
        if !inner.ends.contains_key(&end.other()) {
            inner.connections.remove(&end.connection);
        }
    }
}

impl End {
    fn other(self) -> End {
        End { is_client: !self.is_client, ..self }
    }
}

impl Inner {
    /// Sends something to `to`. It may be delayed, lost or duplicated.
    fn post(&mut self, to: End, parcel: Packet) {
        let Some(connection) = self.connections.get(&to.connection).copied() else { return };
        let way = if to.is_client {
            (connection.server, connection.client)
        } else {
            (connection.client, connection.server)
        };
        self.frames += 1;
        if self.cut.contains(&way) || self.closed.contains(&connection.server) {
            self.lost += 1;
            // TCP never delivers bytes behind a gap.
            if let (Packet::Frame(_), Some(known)) = (&parcel, self.connections.get_mut(&to.connection)) {
                known.last_due[usize::from(to.is_client)] = u64::MAX;
            }
            return;
        }
        let weather = self.weather.get(&way).copied().unwrap_or(self.fair);
        // Messages about the connection itself are repeated until they arrive, as in TCP.
        let is_frame = matches!(parcel, Packet::Frame(_));
        let jitter = self.chance.random_range(0..=weather.jitter_ms);
        let is_lost = is_frame && self.chance.random_bool(weather.loss);
        if connection.is_ordered {
            let last = connection.last_due[usize::from(to.is_client)];
            let due = (clock::now() + weather.delay_ms + jitter).max(last);
            let due = if is_lost { u64::MAX } else { due };
            if let Some(known) = self.connections.get_mut(&to.connection) {
                known.last_due[usize::from(to.is_client)] = due;
            }
            match due {
                u64::MAX if is_frame => self.lost += 1,
                // The closing of the other end is always noticed.
                u64::MAX => self.post_in(weather.delay_ms + jitter, to, parcel),
                due => self.post_in(due - clock::now(), to, parcel),
            }
            return;
        }
        if is_lost {
            self.lost += 1;
            return;
        }
        // A proposal without a request id must not arrive twice, which TLS ensures in reality. Raft must tolerate
        // all other duplicates.
        let copy = match &parcel {
            Packet::Frame(frame) if frame.kind != Ok(Kind::Propose) => Some(frame.clone()),
            _ => None,
        };
        if let Some(frame) = copy
            && self.chance.random_bool(weather.twice)
        {
            let later = weather.delay_ms + self.chance.random_range(0..50 + weather.jitter_ms);
            self.post_in(later, to, Packet::Frame(frame));
        }
        self.post_in(weather.delay_ms + jitter, to, parcel);
    }

    fn post_in(&mut self, ms: u64, to: End, parcel: Packet) {
        // At least one step later, so that the order in which peers run has no influence.
        let due = (clock::now() + ms.max(1), self.next);
        self.next += 1;
        self.under_way.insert(due, Due { to, parcel });
    }

    fn arrive(&mut self, to: End, parcel: Packet) {
        let Some(connection) = self.connections.get(&to.connection).copied() else { return };
        match parcel {
            Packet::Open => {
                let (frames, queue) = unbounded_channel();
                let arrived = Arrived { connection: to.connection, from: connection.client, frames: queue };
                let taken = self.ports.get(&connection.server).is_some_and(|port| port.send(arrived).is_ok());
                if taken {
                    self.ends.insert(to, frames);
                } else {
                    self.post(to.other(), Packet::Closed);
                }
            }
            Packet::Frame(frame) => {
                let number = frame.kind.map_or_else(|number| number, |kind| kind as u16);
                let client = connection.client;
                let server = connection.server;
                trace::event(&format!("frame {client} {server} {} {number}", to.is_client), &frame.body);
                let host = if to.is_client { client } else { server };
                match self.ends.get(&to) {
                    Some(end) => drop(end.send(frame)),
                    // A restarted machine answers that it does not know the connection.
                    None if self.ports.contains_key(&host) => self.post(to.other(), Packet::Closed),
                    None => {}
                }
            }
            Packet::Closed => {
                self.ends.remove(&to);
                if !self.ends.contains_key(&to.other()) {
                    self.connections.remove(&to.connection);
                }
            }
        }
    }
}

/// One peer's side of the network.
pub(crate) struct SimWire {
    pub(crate) net: Arc<Net>,
    pub(crate) local: u64,
}

impl Wire for SimWire {
    fn connect<'a>(
        &'a self,
        target: PeerId,
        lane: Lane,
        addr: &'a str,
    ) -> BoxFuture<'a, Result<Connected, DialError>> {
        async move {
            if addr != self.net.addr_of(target.0) {
                return Err(DialError::Failed(format!("nobody listens at {addr}")));
            }
            // The handshake needs a round trip. It is repeated until the network lets it pass.
            loop {
                tokio::time::sleep(Duration::from_millis(2)).await;
                match self.net.door(self.local, target.0) {
                    Some(true) => break,
                    Some(false) => return Err(DialError::Refused("the connection is refused".to_string())),
                    None => tokio::time::sleep(Duration::from_millis(200)).await,
                }
            }
            let (ours, theirs) = duplex(STREAM_BYTES);
            let (frames, queue) = unbounded_channel();
            let end = {
                let mut inner = self.net.inner.lock();
                let end = End { connection: inner.next, is_client: true };
                inner.next += 1;
                let connection = Connection {
                    client: self.local,
                    server: target.0,
                    is_ordered: lane != Lane::Control,
                    last_due: [0; 2],
                };
                inner.connections.insert(end.connection, connection);
                inner.ends.insert(end, frames);
                inner.post(end.other(), Packet::Open);
                end
            };
            tokio::spawn(carry(Arc::clone(&self.net), end, theirs, queue));
            Ok(Connected { stream: Box::new(ours), refused: std::future::pending().boxed() })
        }
        .boxed()
    }
}

/// Serves the connections that arrive at a peer.
pub(crate) async fn accept(
    net: Arc<Net>,
    mut arrivals: UnboundedReceiver<Arrived>,
    service: Arc<dyn Service>,
) {
    while let Some(Arrived { connection, from, frames }) = arrivals.recv().await {
        let (ours, theirs) = duplex(STREAM_BYTES);
        let end = End { connection, is_client: false };
        tokio::spawn(carry(Arc::clone(&net), end, theirs, frames));
        let service = Arc::clone(&service);
        tokio::spawn(async move {
            let _ = serve(ours, PeerId(from), |_| true, std::future::pending(), Limits::default(), &service)
                .await;
        });
    }
}

/// Transfers frames between a stream and the network until one of them ends.
async fn carry(net: Arc<Net>, end: End, stream: DuplexStream, frames: UnboundedReceiver<Frame>) {
    let (input, output) = split(stream);
    tokio::select! {
        biased;
        () = take(&net, end, input) => {}
        () = put(output, frames) => {}
    }
    net.send(end, Packet::Closed);
    net.forget(end);
}

async fn take(net: &Net, end: End, mut input: ReadHalf<DuplexStream>) {
    let bounds = Bounds { bytes_max: FRAME_BYTES_MAX, idle_max: TIMEOUT, stall_max: TIMEOUT };
    while let Ok(Some(frame)) = frame::read(&mut input, bounds).await {
        net.send(end, Packet::Frame(frame));
    }
}

async fn put(mut output: WriteHalf<DuplexStream>, mut frames: UnboundedReceiver<Frame>) {
    while let Some(frame) = frames.recv().await {
        if frame::write(&mut output, &frame).await.is_err() || output.flush().await.is_err() {
            return;
        }
    }
}

/// A test: a frame that is sent after a cut has healed must not overtake one that the cut has dropped.
pub(crate) fn nothing_arrives_behind_a_gap() {
    for (is_ordered, expected) in [(true, vec![1]), (false, vec![1, 3])] {
        let net = Net::new(1);
        let client = End { connection: 1, is_client: true };
        let (frames, mut arrived) = unbounded_channel();
        let connection = Connection { client: 1, server: 2, is_ordered, last_due: [0; 2] };
        net.inner.lock().connections.insert(client.connection, connection);
        net.inner.lock().ends.insert(client.other(), frames);
        let send = |req| {
            let frame = Frame { req, kind: Ok(Kind::Propose), is_answer: false, group: 0, body: Vec::new() };
            net.send(client, Packet::Frame(frame));
            clock::set_now(clock::now() + 10);
            net.deliver();
        };

        send(1);
        net.cut(1, 2);
        send(2);
        net.heal();
        send(3);

        let numbers: Vec<u64> =
            std::iter::from_fn(|| arrived.try_recv().ok()).map(|frame| frame.req).collect();
        assert_eq!(numbers, expected, "ordered: {is_ordered}");
    }
}
