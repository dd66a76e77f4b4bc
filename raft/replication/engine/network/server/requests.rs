//! Requests on a peer's connection. They are passed to the [`Service`], limited in number and size, and answered in any
//! order.

use std::sync::Arc;
use std::time::Duration;

use futures::future::BoxFuture;
use tokio::io::{AsyncRead, AsyncWrite, AsyncWriteExt, BufWriter, ReadHalf, WriteHalf};
use tokio::sync::{OwnedSemaphorePermit, Semaphore, mpsc};
use tokio_util::sync::CancellationToken;

use super::{ConnectionError, Limits};
use crate::engine::network::frame;
use crate::engine::network::frame::{Bounds, FRAME_BYTES_MAX, Frame, GROUP, Kind};
use crate::engine::network::message;
use crate::engine::network::message::{Failure, FailureCode, Join, Joined, Request};
use rscaler_model::PeerId;

const REQUESTS_MAX: usize = 512;
/// The requests in progress on one connection may have at most this size together, in units of [`BYTES_UNIT`].
const REQUEST_UNITS_MAX: usize = 64 << 10;
const BYTES_UNIT: usize = 1 << 10;
const ANSWERS_QUEUED_MAX: usize = 1024;
const APPENDS_QUEUED_MAX: usize = 128;
const FRAMES_PER_FLUSH_MAX: usize = 64;

/// Serves the requests of other peers.
pub trait Service: Send + Sync + 'static {
    /// Serves one request. Calls run concurrently, in any order.
    fn serve(self: Arc<Self>, request: Incoming) -> BoxFuture<'static, ()>;

    /// Serves the [`Kind::Append`] requests of one connection in order, until the channel is closed.
    fn serve_appends(self: Arc<Self>, requests: mpsc::Receiver<Incoming>) -> BoxFuture<'static, ()>;

    /// Proves that the control plane knows the join token with this hash, on the connection identified by `binding`.
    fn prove(
        self: Arc<Self>,
        token: [u8; 32],
        binding: [u8; 32],
    ) -> BoxFuture<'static, Result<[u8; 32], Failure>>;

    /// Admits a new peer.
    fn join(self: Arc<Self>, join: Join) -> BoxFuture<'static, Result<Joined, Failure>>;
}

/// A request of another peer. If it is dropped without an answer, the other peer gets a failure which says that the request
/// was abandoned.
pub struct Incoming {
    /// The peer at the other end of the connection.
    pub from: PeerId,
    /// The kind of request.
    pub kind: Kind,
    /// The Raft group that it is for.
    pub group: u32,
    body: Vec<u8>,
    reply: Option<Reply>,
}

struct Reply {
    req: u64,
    answers: mpsc::Sender<Frame>,
    _permits: (OwnedSemaphorePermit, OwnedSemaphorePermit),
}

impl Incoming {
    /// Decodes the request. Works only once, since the bytes are freed.
    ///
    /// # Errors
    /// The [`Failure`] to send as the answer.
    pub fn read<R: Request>(&mut self) -> Result<R, Failure> {
        message::decode(R::SCHEMA, &std::mem::take(&mut self.body))
            .map_err(|error| Failure::new(FailureCode::NotUnderstood, error.to_string()))
    }

    /// Sends the answer or the failure. If the connection has ended, the answer is dropped.
    pub async fn answer<R: Request>(mut self, answer: Result<R::Answer, Failure>) {
        let Some(reply) = self.reply.take() else { return };
        let frame = match answer {
            Ok(answer) => match message::encode(R::SCHEMA, &answer) {
                Ok(body) => Frame::answer(reply.req, R::KIND, self.group, body),
                Err(error) => failure(reply.req, &Failure::new(FailureCode::Unknown, error.to_string())),
            },
            Err(why) => failure(reply.req, &why),
        };
        // The connection may have ended. Then the answer is not needed.
        let _ = reply.answers.send(frame).await;
    }
}

impl Drop for Incoming {
    fn drop(&mut self) {
        if let Some(reply) = self.reply.take() {
            let why = Failure::new(FailureCode::Unknown, "the request was abandoned");
            let _ = reply.answers.try_send(failure(reply.req, &why));
        }
    }
}

pub(super) fn failure(req: u64, failure: &Failure) -> Frame {
    // A failure has only a short text, so it always fits.
    let body = message::encode(1, failure).unwrap_or_default();
    Frame::answer(req, Kind::Failure, GROUP, body)
}

impl From<rscaler_codec::Error> for Failure {
    fn from(error: rscaler_codec::Error) -> Failure {
        Failure::new(FailureCode::NotUnderstood, error.to_string())
    }
}

/// Serves the authenticated connection of the peer `from`, until it ends or `refused` completes. `may_ask` is called
/// for each request and says whether the peer may send requests of that kind.
///
/// # Errors
/// The reason why it ended, as text for people.
pub async fn serve(
    stream: impl AsyncRead + AsyncWrite,
    from: PeerId,
    may_ask: impl Fn(Kind) -> bool,
    refused: impl Future<Output = ()>,
    limits: Limits,
    service: &Arc<dyn Service>,
) -> Result<(), String> {
    serve_peer(stream, from, may_ask, refused, limits, service).await.map_err(|error| error.to_string())
}

/// Works like [`serve`], but returns the reason as a [`ConnectionError`].
pub(super) async fn serve_peer(
    stream: impl AsyncRead + AsyncWrite,
    from: PeerId,
    may_ask: impl Fn(Kind) -> bool,
    refused: impl Future<Output = ()>,
    limits: Limits,
    service: &Arc<dyn Service>,
) -> Result<(), ConnectionError> {
    let (input, output) = tokio::io::split(stream);
    let (answers, queued) = mpsc::channel(ANSWERS_QUEUED_MAX);
    // Requests in progress are cancelled with their connection, because their answers could not be sent.
    let under_way = Requests::default();
    tokio::select! {
        biased;
        () = refused => Err(ConnectionError::NoLongerTrusted(from)),
        ended = read_requests(input, from, may_ask, limits, service, answers, &under_way) => ended,
        ended = write_answers(output, queued, limits.stall_max) => ended,
    }
}

async fn read_requests(
    mut input: ReadHalf<impl AsyncRead + AsyncWrite>,
    from: PeerId,
    may_ask: impl Fn(Kind) -> bool,
    limits: Limits,
    service: &Arc<dyn Service>,
    answers: mpsc::Sender<Frame>,
    under_way: &Requests,
) -> Result<(), ConnectionError> {
    let bounds =
        Bounds { bytes_max: FRAME_BYTES_MAX, idle_max: limits.idle_max, stall_max: limits.stall_max };
    let (appends, appends_queued) = mpsc::channel(APPENDS_QUEUED_MAX);
    let mut appends_queued = Some(appends_queued);
    loop {
        let Some(frame) = frame::read(&mut input, bounds).await? else { return Ok(()) };
        if frame.is_answer {
            return Err(ConnectionError::UnexpectedAnswer);
        }
        let req = frame.req;
        let incoming = match admit(frame, from, &may_ask, &answers, under_way) {
            Ok(incoming) => incoming,
            Err(why) => {
                // Waiting here delays only the connection of this peer.
                let _ = answers.send(failure(req, &why)).await;
                continue;
            }
        };
        if incoming.kind == Kind::Append {
            if let Some(queued) = appends_queued.take() {
                under_way.spawn(Arc::clone(service).serve_appends(queued));
            }
            if appends.send(incoming).await.is_err() {
                return Err(ConnectionError::AppendsClosed);
            }
        } else {
            under_way.spawn(Arc::clone(service).serve(incoming));
        }
    }
}

/// Accepts a request if it is allowed and within the limits.
fn admit(
    frame: Frame,
    from: PeerId,
    may_ask: &impl Fn(Kind) -> bool,
    answers: &mpsc::Sender<Frame>,
    under_way: &Requests,
) -> Result<Incoming, Failure> {
    let kind = frame.kind.map_err(|number| {
        let message = format!("requests of kind {number} are not known to this version: upgrade this peer");
        Failure::new(FailureCode::NotUnderstood, message)
    })?;
    if matches!(kind, Kind::Hello | Kind::Failure | Kind::Join | Kind::Challenge) {
        return Err(Failure::new(FailureCode::Refused, "not at this point of a connection"));
    }
    if !may_ask(kind) {
        let message = format!("peer {from} is not in the state of this peer, so it may not ask for this");
        return Err(Failure::new(FailureCode::Unavailable, message));
    }
    if frame.group != GROUP {
        let message = format!("there is no Raft group {} here", frame.group);
        return Err(Failure::new(FailureCode::Refused, message));
    }
    let units = u32::try_from(frame.body.len() / BYTES_UNIT + 1).unwrap_or(u32::MAX);
    let permits = Arc::clone(&under_way.places)
        .try_acquire_owned()
        .ok()
        .zip(Arc::clone(&under_way.room).try_acquire_many_owned(units).ok());
    let permits = permits.ok_or_else(|| {
        Failure::new(FailureCode::Busy, "too many requests are under way on this connection")
    })?;
    let reply = Reply { req: frame.req, answers: answers.clone(), _permits: permits };
    Ok(Incoming { from, kind, group: frame.group, body: frame.body, reply: Some(reply) })
}

/// The requests in progress on one connection. Dropping this cancels them.
struct Requests {
    places: Arc<Semaphore>,
    room: Arc<Semaphore>,
    stop: CancellationToken,
}

impl Default for Requests {
    fn default() -> Self {
        Requests {
            places: Arc::new(Semaphore::new(REQUESTS_MAX)),
            room: Arc::new(Semaphore::new(REQUEST_UNITS_MAX)),
            stop: CancellationToken::new(),
        }
    }
}

impl Requests {
    fn spawn(&self, future: BoxFuture<'static, ()>) {
        let stop = self.stop.clone();
        tokio::spawn(async move {
            tokio::select! {
                biased;
                () = stop.cancelled() => {}
                () = future => {}
            }
        });
    }
}

impl Drop for Requests {
    fn drop(&mut self) {
        self.stop.cancel();
    }
}

async fn write_answers(
    output: WriteHalf<impl AsyncRead + AsyncWrite>,
    mut queued: mpsc::Receiver<Frame>,
    stall_max: Duration,
) -> Result<(), ConnectionError> {
    let mut output = BufWriter::with_capacity(64 << 10, output);
    while let Some(frame) = queued.recv().await {
        let written = async {
            frame::write(&mut output, &frame).await?;
            for _ in 1..FRAMES_PER_FLUSH_MAX {
                let Ok(frame) = queued.try_recv() else { break };
                frame::write(&mut output, &frame).await?;
            }
            output.flush().await.map_err(frame::Error::from)
        };
        match tokio::time::timeout(stall_max, written).await {
            Ok(written) => written?,
            Err(_) => return Err(ConnectionError::Stalled(stall_max)),
        }
    }
    Ok(())
}
