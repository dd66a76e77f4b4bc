//! The server on the peer port: who may connect, which requests they may send, and how many at once.
//!
//! A connection that does not belong to a peer may ask to join, and nothing else. Only a few such connections exist at
//! a time, and not for long. A peer must greet first, and is checked by the key in its certificate. Its requests go to
//! a [`Service`]: log entries in order, all others concurrently. The requests in progress per connection are limited.
//! Above the limit, requests are refused as busy, but the server keeps reading, so that heartbeats get through.

mod requests;

use std::collections::{HashMap, VecDeque};
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use rustls::server::Acceptor;
use tokio::io::AsyncWriteExt;
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::Semaphore;
use tokio_rustls::LazyConfigAcceptor;
use tokio_rustls::server::TlsStream;
use tokio_util::sync::CancellationToken;
use tokio_util::task::TaskTracker;
use tracing::{debug, warn};

use self::requests::failure;
pub use self::requests::{Incoming, Service, serve};
use super::acknowledged::AcknowledgedAt;
use super::certificate::PeerCertificate;
use super::frame::{self, Bounds, Frame, GROUP, Kind};
use super::known_peers::Standing;
use super::message::{self, Challenge, Failure, FailureCode, Hello, Join, Request, Welcome};
use super::tls::{self, Tls};
use rscaler_model::PeerId;

/// Limits for the connections to the peer port.
#[derive(Clone, Copy, Debug)]
pub struct Limits {
    /// Maximum number of connections in all.
    pub connections_max: usize,
    /// The maximum number of connections that have not authenticated yet or want to join. If one more arrives, the oldest is closed, so
    /// that idle connections can't keep peers out.
    pub strangers_max: usize,
    /// Maximum number of connections of one peer.
    pub per_peer_max: usize,
    /// How long a client may take to authenticate.
    pub handshake_max: Duration,
    /// How long a join may take, including the log entries that it commits.
    pub join_max: Duration,
    /// How long a connection may be idle.
    pub idle_max: Duration,
    /// How long a frame that has begun may make no progress, in either direction.
    pub stall_max: Duration,
}

impl Default for Limits {
    fn default() -> Self {
        Limits {
            connections_max: 512,
            strangers_max: 32,
            per_peer_max: 12,
            handshake_max: Duration::from_secs(5),
            join_max: Duration::from_secs(30),
            idle_max: Duration::from_secs(120),
            stall_max: Duration::from_secs(10),
        }
    }
}

/// Why the server ended a connection. It is only logged; "it" in a message is the client.
#[derive(Debug, thiserror::Error)]
enum ConnectionError {
    #[error(transparent)]
    Io(#[from] std::io::Error),
    #[error(transparent)]
    Tls(#[from] rustls::Error),
    #[error(transparent)]
    Frame(#[from] frame::Error),
    #[error(transparent)]
    Format(#[from] rscaler_codec::Error),
    #[error(transparent)]
    Refused(Failure),
    #[error("no handshake within {0:?}")]
    HandshakeTimeout(Duration),
    #[error("no greeting within {0:?}")]
    GreetingTimeout(Duration),
    #[error("it asks for no protocol of peers")]
    NoProtocol,
    #[error("it shows no certificate")]
    NoCertificate,
    #[error("its certificate is no peer's")]
    NotAPeer,
    #[error("it sent no greeting")]
    NoGreeting,
    #[error("the other side does not read the answer")]
    AnswerNotRead,
    #[error("peer {peer} has {count} connections, more than it needs")]
    TooManyConnections { peer: PeerId, count: usize },
    #[error("peer {0} is no longer trusted, or has to greet again")]
    NoLongerTrusted(PeerId),
    #[error("it sent an answer instead of a request")]
    UnexpectedAnswer,
    #[error("log entries are no longer accepted")]
    AppendsClosed,
    #[error("it has read no answers for {0:?}")]
    Stalled(Duration),
}

const HELLO_BYTES_MAX: usize = 4 << 10;
const JOIN_BYTES_MAX: usize = 64 << 10;

/// Listens on the peer port and serves connections from other peers.
pub struct Server {
    listener: TcpListener,
    shared: Arc<Shared>,
}

struct Shared {
    tls: Arc<Tls>,
    boot: u128,
    limits: Limits,
    service: Arc<dyn Service>,
    stop: CancellationToken,
    connections: TaskTracker,
    per_peer: Mutex<HashMap<PeerId, usize>>,
    /// One cancellation token for each connection that has not authenticated yet or wants to join. The oldest comes first.
    unauthenticated: Mutex<VecDeque<CancellationToken>>,
}

impl Server {
    /// Creates a server that accepts connections from `listener`, as the peer of `tls`, until `stop` is cancelled.
    pub fn new(
        listener: TcpListener,
        tls: Arc<Tls>,
        boot: u128,
        limits: Limits,
        service: Arc<dyn Service>,
        stop: CancellationToken,
    ) -> Server {
        let shared = Shared {
            tls,
            boot,
            limits,
            service,
            stop,
            connections: TaskTracker::new(),
            per_peer: Mutex::default(),
            unauthenticated: Mutex::default(),
        };
        Server { listener, shared: Arc::new(shared) }
    }

    /// Accepts connections until stopped, then waits for them to end.
    pub async fn run(self) {
        let Server { listener, shared } = self;
        let connections = Arc::new(Semaphore::new(shared.limits.connections_max));
        loop {
            let accepted = tokio::select! {
                biased;
                () = shared.stop.cancelled() => break,
                accepted = listener.accept() => accepted,
            };
            let (tcp, from) = match accepted {
                Ok(accepted) => accepted,
                Err(error) => {
                    // The process probably has no file descriptors left. Wait for other connections to end.
                    warn!(%error, "can't accept connections of peers");
                    tokio::time::sleep(Duration::from_millis(100)).await;
                    continue;
                }
            };
            let Ok(connection) = Arc::clone(&connections).try_acquire_owned() else {
                debug!(%from, "too many connections, closed a new one");
                continue;
            };
            let slot = shared.take_unauthenticated_slot();
            let this = Arc::clone(&shared);
            shared.connections.spawn(async move {
                let _connection = connection;
                let evicted = slot.token.clone();
                tokio::select! {
                    biased;
                    () = this.stop.cancelled() => {}
                    () = evicted.cancelled() => debug!(%from, "too many connections without a handshake, closed the oldest"),
                    ended = Arc::clone(&this).serve(tcp, slot) => match ended {
                        Ok(()) => debug!(%from, "connection ended"),
                        Err(error) => debug!(%from, error = error.to_string(), "connection ended"),
                    }
                }
            });
        }
        drop(listener);
        shared.connections.close();
        shared.connections.wait().await;
    }

    /// The address that it listens on.
    ///
    /// # Errors
    /// I/O errors of the socket.
    pub fn local_addr(&self) -> std::io::Result<SocketAddr> {
        self.listener.local_addr()
    }
}

impl Shared {
    /// Counts a new connection as unauthenticated. If there are too many, the oldest are closed.
    fn take_unauthenticated_slot(self: &Arc<Self>) -> UnauthenticatedSlot {
        let token = CancellationToken::new();
        let mut tokens = self.unauthenticated.lock();
        tokens.push_back(token.clone());
        while tokens.len() > self.limits.strangers_max {
            let Some(oldest) = tokens.pop_front() else { break };
            oldest.cancel();
        }
        UnauthenticatedSlot { shared: Arc::clone(self), token }
    }

    async fn serve(
        self: Arc<Self>,
        tcp: TcpStream,
        slot: UnauthenticatedSlot,
    ) -> Result<(), ConnectionError> {
        let handshake_max = self.limits.handshake_max;
        // Notes what the others have acknowledged before the client reads where its own log ends, because it may acknowledge
        // more entries after that.
        let noted = self.tls.known().acknowledged().noted();
        let secured = tokio::time::timeout(handshake_max, self.secure(tcp));
        let (stream, joins) =
            secured.await.map_err(|_| ConnectionError::HandshakeTimeout(handshake_max))??;
        if joins {
            // A joining peer counts as unauthenticated until the connection ends.
            let ended = self.serve_joiner(stream).await;
            drop(slot);
            return ended;
        }
        let greeted = tokio::time::timeout(handshake_max, self.greet(stream, &noted));
        let (stream, certificate) =
            greeted.await.map_err(|_| ConnectionError::GreetingTimeout(handshake_max))??;
        drop(slot);
        let _counted = self.count(certificate.peer)?;
        let known = self.tls.known();
        let may_ask =
            |kind: Kind| kind.is_for_all_of_raft() || known.standing(&certificate) == Standing::Member;
        let refused = known.refused(&certificate, noted.judges());
        requests::serve_peer(stream, certificate.peer, may_ask, refused, self.limits, &self.service).await
    }

    /// Does the TLS handshake for the protocol that the client asks for. The flag is true if the client wants to join.
    async fn secure(&self, tcp: TcpStream) -> Result<(TlsStream<TcpStream>, bool), ConnectionError> {
        tcp.set_nodelay(true)?;
        let start = LazyConfigAcceptor::new(Acceptor::default(), tcp).await?;
        let hello = start.client_hello();
        // Any other protocol, such as HTTP, is refused in the handshake. That tells the client that this is the wrong
        // port.
        let joins = match hello.alpn().into_iter().flatten().next() {
            Some(protocol) => protocol != tls::PEER_PROTOCOL,
            None => return Err(ConnectionError::NoProtocol),
        };
        let config = if joins { self.tls.joiners() } else { self.tls.peers() };
        let stream = start.into_stream(config).await?;
        Ok((stream, joins))
    }

    /// Serves at most one request for a proof, and then one request to join.
    async fn serve_joiner(&self, mut stream: TlsStream<TcpStream>) -> Result<(), ConnectionError> {
        let binding = tls::binding(stream.get_ref().1)?;
        let handshake_max = self.limits.handshake_max;
        let bounds = Bounds { bytes_max: JOIN_BYTES_MAX, idle_max: handshake_max, stall_max: handshake_max };
        for _ in 0..2 {
            let Some(frame) = frame::read(&mut stream, bounds).await? else { return Ok(()) };
            let service = Arc::clone(&self.service);
            let (answer, ends) = match frame.kind {
                Ok(Kind::Challenge) => {
                    let proved = async { service.prove(read::<Challenge>(&frame)?.token, binding).await };
                    (self.answer::<Challenge>(proved).await, false)
                }
                Ok(Kind::Join) => {
                    let joined = async {
                        let join = read::<Join>(&frame)?;
                        message::common_protocol(join.protocols)?;
                        service.join(join).await
                    };
                    (self.answer::<Join>(joined).await, true)
                }
                _ => (Err(Failure::new(FailureCode::Refused, "this client can only ask to join")), true),
            };
            let ends = ends || answer.is_err();
            let frame = match (answer, frame.kind) {
                (Ok(body), Ok(kind)) => Frame::answer(frame.req, kind, GROUP, body),
                (Err(why), _) => failure(frame.req, &why),
                (Ok(_), Err(_)) => return Ok(()),
            };
            self.send_last(&mut stream, &frame).await?;
            if ends {
                break;
            }
        }
        Ok(())
    }

    /// Encodes the answer to a joining peer. Fails if it takes longer than a join may take.
    async fn answer<R: Request>(
        &self,
        answered: impl Future<Output = Result<R::Answer, Failure>>,
    ) -> Result<Vec<u8>, Failure> {
        let Ok(answer) = tokio::time::timeout(self.limits.join_max, answered).await else {
            let message = "the control plane did not decide in time: try again";
            return Err(Failure::new(FailureCode::Unavailable, message));
        };
        Ok(message::encode(R::SCHEMA, &answer?)?)
    }

    /// Checks the peer's identity and the versions of the protocol that it speaks. If this peer has read its log and state
    /// already, it also checks whether the other one lacks entries that it has acknowledged.
    async fn greet(
        &self,
        mut stream: TlsStream<TcpStream>,
        noted: &AcknowledgedAt,
    ) -> Result<(TlsStream<TcpStream>, PeerCertificate), ConnectionError> {
        let certificate = stream
            .get_ref()
            .1
            .peer_certificates()
            .and_then(|chain| chain.first())
            .ok_or(ConnectionError::NoCertificate)
            .and_then(|certificate| {
                PeerCertificate::read(certificate).map_err(|_| ConnectionError::NotAPeer)
            })?;
        let handshake_max = self.limits.handshake_max;
        let bounds = Bounds { bytes_max: HELLO_BYTES_MAX, idle_max: handshake_max, stall_max: handshake_max };
        let frame = frame::read(&mut stream, bounds).await?.ok_or(ConnectionError::NoGreeting)?;
        match self.check_greeting(&frame, &certificate, noted) {
            Ok(protocol) => {
                let welcome = Welcome {
                    protocol,
                    peer: self.tls.peer(),
                    boot: self.boot,
                    last: self.tls.known().acknowledged().last(),
                };
                let body = message::encode(Hello::SCHEMA, &welcome)?;
                self.send_last(&mut stream, &Frame::answer(frame.req, Kind::Hello, GROUP, body)).await?;
                Ok((stream, certificate))
            }
            Err(why) => {
                warn!(peer = %certificate.peer, reason = why.message, "a peer's connection is refused");
                self.send_last(&mut stream, &failure(frame.req, &why)).await?;
                Err(ConnectionError::Refused(why))
            }
        }
    }

    /// Returns the version of the protocol for this connection, or the reason to refuse it.
    fn check_greeting(
        &self,
        frame: &Frame,
        certificate: &PeerCertificate,
        noted: &AcknowledgedAt,
    ) -> Result<u16, Failure> {
        if frame.kind != Ok(Kind::Hello) {
            return Err(refused("the first frame must be a greeting".to_string()));
        }
        let hello: Hello = message::decode(Hello::SCHEMA, &frame.body)
            .map_err(|error| Failure::new(FailureCode::Version, error.to_string()))?;
        let own = self.tls.control_plane();
        if hello.control_plane != own || certificate.control_plane != own {
            return Err(refused(format!(
                "this peer belongs to control plane {own}, not to {}",
                hello.control_plane
            )));
        }
        if hello.peer != certificate.peer {
            return Err(refused(format!(
                "the certificate is of peer {}, not of peer {}",
                certificate.peer, hello.peer
            )));
        }
        if hello.peer == self.tls.peer() {
            return Err(refused(format!(
                "this is peer {0}, and the other side also says that it is peer {0}: was its data directory copied?",
                hello.peer
            )));
        }
        match self.tls.known().standing(certificate) {
            Standing::Member | Standing::RaftOnly => match noted.why_forgotten(hello.peer, hello.last) {
                Some(why) => Err(Failure::new(FailureCode::Forgot, why)),
                None => message::common_protocol(hello.protocols),
            },
            Standing::Removed => {
                let message = format!("peer {} was removed from the control plane", hello.peer);
                Err(Failure::new(FailureCode::Removed, message))
            }
            Standing::OtherKey => {
                Err(refused(format!("the key is not the one that is recorded for peer {}", hello.peer)))
            }
            Standing::Unknown => {
                let message = format!("peer {} is not known here yet: try again", hello.peer);
                Err(Failure::new(FailureCode::Unavailable, message))
            }
        }
    }

    async fn send_last(
        &self,
        stream: &mut TlsStream<TcpStream>,
        frame: &Frame,
    ) -> Result<(), ConnectionError> {
        let sent = async {
            frame::write(stream, frame).await?;
            stream.flush().await.map_err(frame::Error::from)
        };
        match tokio::time::timeout(self.limits.stall_max, sent).await {
            Ok(sent) => Ok(sent?),
            Err(_) => Err(ConnectionError::AnswerNotRead),
        }
    }

    fn count(self: &Arc<Self>, peer: PeerId) -> Result<Counted, ConnectionError> {
        let mut counts = self.per_peer.lock();
        let count = counts.entry(peer).or_default();
        if *count >= self.limits.per_peer_max {
            return Err(ConnectionError::TooManyConnections { peer, count: *count });
        }
        *count += 1;
        Ok(Counted { shared: Arc::clone(self), peer })
    }
}

fn refused(message: String) -> Failure {
    Failure::new(FailureCode::Refused, message)
}

fn read<R: Request>(frame: &Frame) -> Result<R, Failure> {
    Ok(message::decode(R::SCHEMA, &frame.body)?)
}

/// Counts a connection that has not authenticated yet, or wants to join, until it is dropped.
struct UnauthenticatedSlot {
    shared: Arc<Shared>,
    token: CancellationToken,
}

impl Drop for UnauthenticatedSlot {
    fn drop(&mut self) {
        // If this token was cancelled, it was already removed from the list. Two tokens are equal if they cancel the same connection.
        let mut tokens = self.shared.unauthenticated.lock();
        if let Some(at) = tokens.iter().position(|token| *token == self.token) {
            tokens.remove(at);
        }
    }
}

/// Counts a peer's connection until dropped.
struct Counted {
    shared: Arc<Shared>,
    peer: PeerId,
}

impl Drop for Counted {
    fn drop(&mut self) {
        let mut counts = self.shared.per_peer.lock();
        if let Some(count) = counts.get_mut(&self.peer) {
            *count -= 1;
            if *count == 0 {
                counts.remove(&self.peer);
            }
        }
    }
}
