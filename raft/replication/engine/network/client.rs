//! Connections to other peers. They are opened on demand, shared by all requests, and closed if they stop making
//! progress.
//!
//! There are three connections to each peer, one per [`Lane`], so that a heartbeat never waits behind a batch of
//! entries or a snapshot. Each request has a deadline; answers may arrive in any order. [`CallError::is_unsent`]
//! distinguishes requests that were certainly not served from those that may have been.

mod connection;

use std::collections::BTreeSet;
use std::fmt;
use std::io::ErrorKind;
use std::marker::PhantomData;
use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::Duration;

use futures::FutureExt;
use futures::future::BoxFuture;
use parking_lot::{Mutex, RwLock};
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::TcpStream;
use tokio::runtime::Handle;
use tokio::sync::{oneshot, watch};
use tokio::time::Instant;
use tokio_rustls::TlsConnector;
use tokio_util::sync::CancellationToken;
use tracing::debug;

use self::connection::Connection;
use super::certificate::PeerCertificate;
use super::frame::{self, Bounds, Frame, Kind};
use super::message::{self, Failure, FailureCode, Hello, PROTOCOLS, Request, Welcome};
use super::tls::Tls;
use rscaler_model::PeerId;
use rscaler_util::backoff::varied_pause;

const DIAL_TIMEOUT: Duration = Duration::from_secs(3);
const BACKOFF_MIN: Duration = Duration::from_millis(20);
const BACKOFF_MAX: Duration = Duration::from_secs(1);
const HANDSHAKE_BYTES_MAX: usize = 4 << 10;
/// A peer's process counts as stopped after this many refused connections in a row. One refusal is not enough, because a very busy peer
/// may close a single connection.
const REFUSALS_MIN: u32 = 3;

/// One of the connections to a peer.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub enum Lane {
    /// Carries only short messages: heartbeats, votes, questions and small proposals.
    Control,
    /// Log entries, in order.
    Log,
    /// Snapshots and large proposals.
    Bulk,
}

/// Why a request has no answer.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum CallError {
    /// The peer can't be reached. The request was not sent.
    #[error("{0}")]
    Unreachable(Arc<str>),
    /// The connection broke. The request may have been served.
    #[error("the connection broke before the answer came: {0}")]
    Lost(Arc<str>),
    /// No answer came in time. The request may have been served, or may still be.
    #[error("no answer in time")]
    TimedOut,
    /// The peer refused the request.
    #[error(transparent)]
    Failed(#[from] Failure),
    /// The request can't be encoded, or the answer can't be decoded.
    #[error(transparent)]
    Format(#[from] rscaler_codec::Error),
}

impl CallError {
    /// Whether it is certain that the request was not served.
    pub fn is_unsent(&self) -> bool {
        match self {
            CallError::Unreachable(_) => true,
            CallError::Failed(failure) => failure.code != FailureCode::Unknown,
            CallError::Lost(_) | CallError::TimedOut | CallError::Format(_) => false,
        }
    }
}

/// Opens connections to other peers on which both sides have authenticated each other.
pub trait Wire: Send + Sync + 'static {
    /// Connects to `target` at `addr`.
    ///
    /// # Errors
    /// [`DialError`].
    fn connect<'a>(
        &'a self,
        target: PeerId,
        lane: Lane,
        addr: &'a str,
    ) -> BoxFuture<'a, Result<Connected, DialError>>;
}

/// Why no connection to a peer could be opened. Each variant has the reason as text for people.
#[derive(Debug, thiserror::Error)]
pub enum DialError {
    /// The machine answers, but no process accepts the connection.
    #[error("{0}")]
    Refused(String),
    /// Any other failure.
    #[error("{0}")]
    Failed(String),
}

/// An open connection to another peer, with a signal for when it must be closed.
pub struct Connected {
    /// Carries requests and their answers.
    pub stream: Box<dyn Stream>,
    /// Completes when this peer must no longer talk to the other one.
    pub refused: BoxFuture<'static, ()>,
}

/// A byte stream that can be both read and written.
pub trait Stream: AsyncRead + AsyncWrite + Send + Unpin {}

impl<S: AsyncRead + AsyncWrite + Send + Unpin> Stream for S {}

/// Opens connections for all links of this peer.
pub struct Dialer {
    wire: Arc<dyn Wire>,
    runtime: Handle,
    stop: CancellationToken,
    removed: watch::Receiver<BTreeSet<PeerId>>,
    forgot: watch::Receiver<Option<String>>,
}

/// TCP with TLS, authenticated as the peer of `tls`.
struct TlsWire {
    tls: Arc<Tls>,
    boot: u128,
    removed: watch::Sender<BTreeSet<PeerId>>,
    forgot: watch::Sender<Option<String>>,
}

impl Dialer {
    /// Connects as the peer of `tls`. Connections run on `runtime` until `stop` is cancelled.
    pub fn new(tls: Arc<Tls>, boot: u128, runtime: Handle, stop: CancellationToken) -> Arc<Dialer> {
        let (removed, removed_receiver) = watch::channel(BTreeSet::new());
        let (forgot, forgot_receiver) = watch::channel(None);
        let wire = Arc::new(TlsWire { tls, boot, removed, forgot });
        Arc::new(Dialer { wire, runtime, stop, removed: removed_receiver, forgot: forgot_receiver })
    }

    /// Connects with another implementation of [`Wire`], for simulations.
    pub fn over(wire: Arc<dyn Wire>, runtime: Handle, stop: CancellationToken) -> Arc<Dialer> {
        let removed = watch::channel(BTreeSet::new()).1;
        let forgot = watch::channel(None).1;
        Arc::new(Dialer { wire, runtime, stop, removed, forgot })
    }

    /// The peers that say that this one was removed from the control plane.
    pub fn removed(&self) -> watch::Receiver<BTreeSet<PeerId>> {
        self.removed.clone()
    }

    /// Reports when another peer says that this peer has lost entries that it had acknowledged. The text describes what is missing.
    pub fn forgot(&self) -> watch::Receiver<Option<String>> {
        self.forgot.clone()
    }
}

/// The connection to one peer in one lane. Cheap to clone.
#[derive(Clone)]
pub struct Link {
    shared: Arc<Shared>,
}

struct Shared {
    dialer: Arc<Dialer>,
    target: PeerId,
    lane: Lane,
    addr: RwLock<Arc<str>>,
    state: watch::Sender<State>,
    failures: Mutex<u32>,
    /// How many of the last tries to connect were refused.
    refusals: AtomicU32,
}

#[derive(Clone)]
enum State {
    Idle,
    Dialling,
    Up(Arc<Connection>),
    Down { reason: Arc<str>, until: Instant },
}

impl Drop for Shared {
    fn drop(&mut self) {
        if let State::Up(connection) = &*self.state.borrow() {
            connection.close("no longer needed");
        }
    }
}

impl fmt::Debug for Link {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            f,
            "Link({:?} to peer {} at {})",
            self.shared.lane,
            self.shared.target,
            self.shared.addr.read()
        )
    }
}

impl Link {
    /// Creates a link. It connects when it is first used.
    pub fn new(dialer: Arc<Dialer>, target: PeerId, addr: &str, lane: Lane) -> Link {
        Link {
            shared: Arc::new(Shared {
                dialer,
                target,
                lane,
                addr: RwLock::new(addr.into()),
                state: watch::Sender::new(State::Idle),
                failures: Mutex::new(0),
                refusals: AtomicU32::new(0),
            }),
        }
    }

    /// Sets the address for the next connection.
    pub fn set_addr(&self, addr: &str) {
        let mut now = self.shared.addr.write();
        if **now != *addr {
            *now = addr.into();
        }
    }

    /// The address for the next connection.
    pub fn addr(&self) -> Arc<str> {
        Arc::clone(&self.shared.addr.read())
    }

    /// Whether there is a connection now.
    pub fn is_up(&self) -> bool {
        matches!(&*self.shared.state.borrow(), State::Up(connection) if !connection.is_closed())
    }

    /// Whether the last connections were refused, which means that the peer's process has stopped. A paused process does not cause
    /// refusals, because its operating system still accepts connections. An unreachable machine does not cause them either, because it
    /// does not answer at all.
    pub fn is_refused(&self) -> bool {
        self.shared.refusals.load(Ordering::Relaxed) >= REFUSALS_MIN
    }

    /// Sends a request and waits for the answer. Cancel safe: the answer is then dropped.
    ///
    /// # Errors
    /// [`CallError`].
    pub async fn call<R: Request>(
        &self,
        group: u32,
        request: &R,
        deadline: Instant,
    ) -> Result<R::Answer, CallError> {
        self.start(group, request, deadline).await?.answer(deadline).await
    }

    /// Queues a request behind the earlier ones on the connection. Wait for the answer with [`Pending::answer`].
    ///
    /// # Errors
    /// [`CallError::Unreachable`] if there is no connection, or no room in its queue, by the deadline.
    pub async fn start<R: Request>(
        &self,
        group: u32,
        request: &R,
        deadline: Instant,
    ) -> Result<Pending<R>, CallError> {
        let body = message::encode(R::SCHEMA, request)?;
        let connection = self.connection(deadline).await?;
        let (req, answer) = connection.send(R::KIND, group, body, deadline).await?;
        Ok(Pending { answer, connection, req, request: PhantomData })
    }

    /// Opens the connection, if there is none.
    ///
    /// # Errors
    /// [`CallError::Unreachable`].
    pub async fn connect(&self, deadline: Instant) -> Result<(), CallError> {
        self.connection(deadline).await.map(|_| ())
    }

    async fn connection(&self, deadline: Instant) -> Result<Arc<Connection>, CallError> {
        let mut watch = self.shared.state.subscribe();
        loop {
            let state = watch.borrow_and_update().clone();
            match state {
                State::Up(connection) if !connection.is_closed() => return Ok(connection),
                State::Down { reason, until } if until > Instant::now() => {
                    return Err(CallError::Unreachable(reason));
                }
                State::Dialling => match tokio::time::timeout_at(deadline, watch.changed()).await {
                    Ok(Ok(())) => {}
                    Ok(Err(_)) => return Err(CallError::Unreachable("stopped".into())),
                    Err(_) => {
                        let addr = self.addr();
                        let reason = format!("peer {} at {addr} does not answer", self.shared.target);
                        return Err(CallError::Unreachable(reason.into()));
                    }
                },
                State::Idle | State::Up(_) | State::Down { .. } => self.dial(),
            }
        }
    }

    /// Starts to connect, unless that is already in progress or done.
    fn dial(&self) {
        let begun = self.shared.state.send_if_modified(|state| match state {
            State::Dialling => false,
            State::Up(connection) if !connection.is_closed() => false,
            _ => {
                *state = State::Dialling;
                true
            }
        });
        if !begun {
            return;
        }
        // Uses a weak reference, so that an unused link is dropped together with its connection.
        let link = Arc::downgrade(&self.shared);
        let dialer = Arc::clone(&self.shared.dialer);
        let target = self.shared.target;
        let lane = self.shared.lane;
        let addr = self.addr();
        self.shared.dialer.runtime.spawn(async move {
            let dialled = tokio::select! {
                biased;
                () = dialer.stop.cancelled() => Err(DialError::Failed("this peer is stopping".to_string())),
                dialled = tokio::time::timeout(DIAL_TIMEOUT, dialer.wire.connect(target, lane, &addr)) => match dialled {
                    Ok(Ok(connected)) => Ok(Connection::run(&dialer, target, lane, connected)),
                    Ok(Err(error)) => Err(error),
                    Err(_) => Err(DialError::Failed(format!("peer {target} at {addr} did not answer within {DIAL_TIMEOUT:?}"))),
                },
            };
            let Some(shared) = link.upgrade() else {
                if let Ok(connection) = dialled {
                    connection.close("no longer needed");
                }
                return;
            };
            if matches!(dialled, Err(DialError::Refused(_))) {
                shared.refusals.fetch_add(1, Ordering::Relaxed);
            } else {
                shared.refusals.store(0, Ordering::Relaxed);
            }
            let state = match dialled {
                Ok(connection) => {
                    *shared.failures.lock() = 0;
                    debug!(peer = %target, ?lane, %addr, "connected");
                    State::Up(connection)
                }
                Err(error) => {
                    let reason = error.to_string();
                    let failures = {
                        let mut failures = shared.failures.lock();
                        *failures = failures.saturating_add(1);
                        *failures
                    };
                    if failures == 1 {
                        debug!(peer = %target, ?lane, %addr, reason, "peer is not reachable");
                    }
                    let pause = varied_pause(failures, BACKOFF_MIN, BACKOFF_MAX);
                    State::Down { reason: reason.into(), until: Instant::now() + pause }
                }
            };
            shared.state.send_replace(state);
        });
    }
}

impl Wire for TlsWire {
    fn connect<'a>(
        &'a self,
        target: PeerId,
        _: Lane,
        addr: &'a str,
    ) -> BoxFuture<'a, Result<Connected, DialError>> {
        self.dial(target, addr).boxed()
    }
}

/// The peer and the address of an attempt to connect, for its error messages.
#[derive(Clone, Copy)]
struct Destination<'a> {
    target: PeerId,
    addr: &'a str,
}

impl Destination<'_> {
    fn describe(self, what: &str, error: &dyn fmt::Display) -> String {
        let Destination { target, addr } = self;
        format!("peer {target} at {addr}: {what}: {error}")
    }

    fn error(self, what: &str, error: &dyn fmt::Display) -> DialError {
        DialError::Failed(self.describe(what, error))
    }

    /// A connection that is closed at once also counts as refused, because a proxy accepts a connection and then closes it if no process
    /// listens behind the proxy.
    fn io_error(self, what: &str, error: &std::io::Error) -> DialError {
        match error.kind() {
            ErrorKind::ConnectionRefused
            | ErrorKind::ConnectionReset
            | ErrorKind::BrokenPipe
            | ErrorKind::UnexpectedEof => {
                DialError::Refused(self.describe(what, &"the connection is refused"))
            }
            _ => self.error(what, error),
        }
    }
}

impl TlsWire {
    async fn dial(&self, target: PeerId, addr: &str) -> Result<Connected, DialError> {
        let destination = Destination { target, addr };
        let tcp =
            TcpStream::connect(addr).await.map_err(|error| destination.io_error("no connection", &error))?;
        tcp.set_nodelay(true).map_err(|error| destination.error("no connection", &error))?;
        let mut stream = TlsConnector::from(self.tls.client())
            .connect(self.tls.name_of(target), tcp)
            .await
            .map_err(|error| destination.io_error("no secure connection", &error))?;
        let certificate = stream
            .get_ref()
            .1
            .peer_certificates()
            .and_then(|chain| chain.first())
            .and_then(|certificate| PeerCertificate::read(certificate).ok())
            .ok_or_else(|| DialError::Failed(format!("peer {target} at {addr} shows no certificate")))?;

        let acknowledged = self.tls.known().acknowledged();
        let noted = acknowledged.noted();
        let hello = Hello {
            protocols: PROTOCOLS,
            control_plane: self.tls.control_plane(),
            peer: self.tls.peer(),
            boot: self.boot,
            last: acknowledged.last(),
        };
        match greet(&mut stream, &hello).await {
            Ok(welcome) if welcome.peer == target => {
                self.removed.send_if_modified(|by| by.remove(&target));
                if let Some(why) = noted.why_forgotten(target, welcome.last) {
                    return Err(DialError::Failed(why));
                }
            }
            Ok(welcome) => {
                return Err(DialError::Failed(format!(
                    "peer {} answers at {addr}, not peer {target}",
                    welcome.peer
                )));
            }
            Err(error) => {
                match error.code() {
                    Some(FailureCode::Removed) => {
                        self.removed.send_if_modified(|by| by.insert(target));
                    }
                    Some(FailureCode::Forgot) => {
                        self.forgot.send_replace(Some(error.to_string()));
                    }
                    _ => {}
                }
                return Err(destination.error("refused", &error));
            }
        }
        let tls = Arc::clone(&self.tls);
        let is_verified = noted.judges();
        let refused = async move { tls.known().refused(&certificate, is_verified).await }.boxed();
        Ok(Connected { stream: Box::new(stream), refused })
    }
}

#[derive(Debug, thiserror::Error)]
enum GreetError {
    #[error("{0}")]
    Frame(#[from] frame::Error),
    #[error("it closed the connection")]
    Closed,
    #[error(transparent)]
    Format(#[from] rscaler_codec::Error),
    #[error(transparent)]
    Failed(#[from] Failure),
}

impl GreetError {
    fn code(&self) -> Option<FailureCode> {
        match self {
            GreetError::Failed(failure) => Some(failure.code),
            _ => None,
        }
    }
}

async fn greet(
    stream: &mut (impl tokio::io::AsyncRead + tokio::io::AsyncWrite + Unpin),
    hello: &Hello,
) -> Result<Welcome, GreetError> {
    exchange(stream, hello, HANDSHAKE_BYTES_MAX, DIAL_TIMEOUT).await
}

/// Sends one request and reads its answer, on a connection that is not used by other requests.
pub(super) async fn exchange<R: Request, E>(
    stream: &mut (impl tokio::io::AsyncRead + tokio::io::AsyncWrite + Unpin),
    request: &R,
    bytes_max: usize,
    timeout: Duration,
) -> Result<R::Answer, E>
where
    E: From<frame::Error> + From<rscaler_codec::Error> + From<Failure> + From<Closed>,
{
    use tokio::io::AsyncWriteExt;
    let body = message::encode(R::SCHEMA, request)?;
    frame::write(stream, &Frame::request(0, R::KIND, frame::GROUP, body)).await?;
    stream.flush().await.map_err(frame::Error::from)?;
    let bounds = Bounds { bytes_max, idle_max: timeout, stall_max: timeout };
    let answer = frame::read(stream, bounds).await?.ok_or(Closed)?;
    Ok(read_answer::<R>(answer.kind, &answer.body)??)
}

/// The other side closed the connection instead of answering.
pub(super) struct Closed;

impl From<Closed> for GreetError {
    fn from(_: Closed) -> Self {
        GreetError::Closed
    }
}

/// Decodes the answer to `R`: either the answer itself, or the other peer's reason for refusing.
fn read_answer<R: Request>(
    kind: Result<Kind, u16>,
    body: &[u8],
) -> Result<Result<R::Answer, Failure>, rscaler_codec::Error> {
    match kind {
        Ok(kind) if kind == R::KIND => Ok(Ok(message::decode(R::SCHEMA, body)?)),
        Ok(Kind::Failure) => Ok(Err(message::decode(1, body)?)),
        _ => Err(rscaler_codec::Error::Corrupt {
            what: format!("the answer to {:?}", R::KIND),
            detail: format!("it is of kind {kind:?}"),
        }),
    }
}

/// A request that was queued. [`Pending::answer`] waits for the answer.
pub struct Pending<R> {
    answer: oneshot::Receiver<Result<Frame, Arc<str>>>,
    connection: Arc<Connection>,
    req: u64,
    request: PhantomData<fn() -> R>,
}

impl<R: Request> Pending<R> {
    /// Waits for the answer. Cancel safe.
    ///
    /// # Errors
    /// [`CallError`].
    pub async fn answer(&mut self, deadline: Instant) -> Result<R::Answer, CallError> {
        match tokio::time::timeout_at(deadline, &mut self.answer).await {
            Ok(Ok(Ok(frame))) => Ok(read_answer::<R>(frame.kind, &frame.body)??),
            Ok(Ok(Err(reason))) => Err(CallError::Lost(reason)),
            Ok(Err(_)) => Err(CallError::Lost("stopped".into())),
            Err(_) => Err(CallError::TimedOut),
        }
    }
}

impl<R> Drop for Pending<R> {
    fn drop(&mut self) {
        self.connection.forget(self.req);
    }
}
