//! Responses that stay open: watches, followed outputs, backups, puts and terminals. A handler needs a [`StreamPermit`] to return one. So
//! every stream is counted, and it ends when the peer stops or the caller loses the required rights.

use std::pin::Pin;

use bytes::Bytes;
use futures::future::BoxFuture;
use futures::{FutureExt, Stream, StreamExt, stream};
use tokio::sync::oneshot;
use tokio_util::sync::CancellationToken;
use warp::http::{HeaderValue, StatusCode, header};
use warp::reply::{Reply as _, Response};
use warp::sse::Event;

use crate::limits::streams::Held;
use crate::metrics::Metrics;
use crate::request::Request;
use crate::sync_stream::SyncStream;
use crate::upgrade::{Upgrade, UpgradedStream};
use rscaler_types::Problem;

/// Why a stream was interrupted.
pub(crate) type StreamError = Box<dyn std::error::Error + Send + Sync>;
/// The bytes of a streamed response.
pub(crate) type ByteStream = Pin<Box<dyn Stream<Item = Result<Bytes, StreamError>> + Send>>;

/// The format of a stream. It determines how a client learns that the stream was ended early.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Form {
    /// Server-sent events. The last event is named `end` and contains a problem.
    Events,
    /// One JSON object per line. The last line is a problem.
    Lines,
    /// One JSON line answers each item of the request. If the stream ends early, no error line is sent, because the items that have
    /// no answer yet may already have been applied.
    Replies,
    /// Text. The last line has the reason, and the transfer is aborted, so that programs notice that the text is
    /// incomplete.
    Text,
    /// Bytes that are useless unless they are complete. The transfer is aborted.
    Bytes,
}

impl Form {
    fn media(self) -> &'static str {
        match self {
            Form::Events => "text/event-stream",
            Form::Lines | Form::Replies => "application/x-ndjson",
            Form::Text => "text/plain; charset=utf-8",
            Form::Bytes => "application/octet-stream",
        }
    }

    /// The last data to send if the stream is ended for this reason.
    fn last(self, why: Problem) -> Vec<Result<Bytes, StreamError>> {
        match self {
            Form::Events => {
                let event = Event::default().event("end").json_data(&why);
                event.map(|event| Ok(Bytes::from(event.to_string()))).into_iter().collect()
            }
            Form::Lines => {
                let mut line = serde_json::to_vec(&why).unwrap_or_default();
                line.push(b'\n');
                vec![Ok(Bytes::from(line))]
            }
            Form::Replies => Vec::new(),
            Form::Text => {
                vec![Ok(Bytes::from(format!("\n[rscaler: broken off: {why}]\n"))), Err(Box::new(why))]
            }
            Form::Bytes => vec![Err(Box::new(why))],
        }
    }
}

/// The right to answer with a stream.
pub(crate) struct StreamPermit {
    held: Held,
    ended: oneshot::Receiver<Problem>,
    closing: CancellationToken,
    level: Level,
}

/// Counts an open stream in the metrics until it is dropped.
struct Level(Metrics);

impl Drop for Level {
    fn drop(&mut self) {
        self.0.streams(-1);
    }
}

/// Reserves a stream for the response to this request.
///
/// # Errors
/// The caller or this peer has too many open streams.
pub(crate) fn reserve(request: &Request) -> Result<StreamPermit, Problem> {
    let (held, ended) = request.ctx.streams().open(request.permit()?)?;
    let metrics = request.ctx.metrics().clone();
    metrics.streams(1);
    Ok(StreamPermit { held, ended, closing: request.ctx.closing().clone(), level: Level(metrics) })
}

/// The state of a streamed response: open, or sending its last bytes after it was ended.
enum Body {
    GoesOn { stream: ByteStream, end: BoxFuture<'static, Problem>, held: (Held, Level) },
    Last(std::vec::IntoIter<Result<Bytes, StreamError>>),
}

impl StreamPermit {
    /// Splits the permit into the guards that keep the stream counted, and a future that returns why the stream must end: the caller has
    /// lost its rights, or the peer stops.
    fn split(self) -> ((Held, Level), BoxFuture<'static, Problem>) {
        let StreamPermit { held, ended, closing, level } = self;
        let end = async move {
            tokio::select! {
                biased;
                Ok(why) = ended => why,
                () = closing.cancelled() => Problem::unavailable("this peer is stopping: continue with another one"),
            }
        };
        ((held, level), end.boxed())
    }

    /// Answers that the connection speaks another protocol from now on, and lets `work` use it. `work` must end soon after the
    /// future that it gets returns.
    pub(crate) fn upgrade<W: Future<Output = ()> + Send + 'static>(
        self,
        protocol: &'static str,
        work: impl FnOnce(UpgradedStream, BoxFuture<'static, Problem>) -> W + Send + 'static,
    ) -> Response {
        let (held, end) = self.split();
        let upgrade = Upgrade::new(move |stream| {
            let working = work(stream, end);
            async move {
                working.await;
                drop(held);
            }
            .boxed()
        });
        let mut response = Response::default();
        *response.status_mut() = StatusCode::SWITCHING_PROTOCOLS;
        response.headers_mut().insert(header::CONNECTION, HeaderValue::from_static("upgrade"));
        response.headers_mut().insert(header::UPGRADE, HeaderValue::from_static(protocol));
        response.extensions_mut().insert(upgrade);
        response
    }

    /// Returns a response that stays open until the stream ends, the caller loses its rights, or the peer stops.
    pub(crate) fn answer(self, form: Form, stream: ByteStream) -> Response {
        let (held, end) = self.split();
        let body = Body::GoesOn { stream, end, held };
        let items = stream::unfold(body, move |body| async move {
            let mut rest = match body {
                Body::Last(rest) => {
                    // Let the last line be sent before the connection is aborted.
                    tokio::task::yield_now().await;
                    rest
                }
                Body::GoesOn { mut stream, mut end, held } => tokio::select! {
                    biased;
                    why = &mut end => form.last(why).into_iter(),
                    item = stream.next() => return Some((item?, Body::GoesOn { stream, end, held })),
                },
            };
            Some((rest.next()?, Body::Last(rest)))
        });
        let mut response = warp::reply::stream(SyncStream::new(items.boxed())).into_response();
        let headers = response.headers_mut();
        headers.insert(header::CONTENT_TYPE, HeaderValue::from_static(form.media()));
        headers.insert(header::CACHE_CONTROL, HeaderValue::from_static("no-store"));
        // Turn off buffering in proxies such as nginx, which would otherwise never pass the response on.
        headers.insert("x-accel-buffering", HeaderValue::from_static("no"));
        response
    }
}
