//! One request and its answer, on one connection.

use std::error::Error as _;
use std::io;

use bytes::Bytes;
use http::header::{CONTENT_LENGTH, CONTENT_TYPE, TRANSFER_ENCODING};
use http::{HeaderMap, Request, Response, StatusCode};
use http_body_util::{BodyExt, Empty};
use hyper::body::{Body, Incoming};
use hyper::client::conn::http1;
use hyper_util::rt::TokioIo;

use crate::address::Address;
use crate::parse::body_too_large;
use crate::{BODY_BYTES_MAX, Error, Expectation, Stream};

/// At most this many bytes are read at once. This also limits the size of the headers.
const BUFFER_BYTES_MAX: usize = 64 << 10;
const HEADERS_MAX: usize = 1000;
/// The prefixes of media types whose bodies may never end.
const STREAM_TYPES: [&str; 7] = [
    "text/event-stream",
    "multipart/x-mixed-replace",
    "application/x-ndjson",
    "application/stream+json",
    "application/ogg",
    "audio/",
    "video/",
];

/// What a request is for.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Purpose<'a> {
    /// Reads the body of an answer with the status 200.
    Scrape,
    /// If the answer has an expected status, reads its body to the end. The body is kept only if a text is expected. If no text is
    /// expected, a body that may never end is not read.
    Probe(&'a Expectation),
}

impl Purpose<'_> {
    /// Whether an answer with this status is the one that is wanted.
    pub(crate) fn accepts(self, status: StatusCode) -> bool {
        match self {
            Purpose::Scrape => status == StatusCode::OK,
            Purpose::Probe(expected) if expected.statuses.is_empty() => status.is_success(),
            Purpose::Probe(expected) => expected.statuses.contains(&status.as_u16()),
        }
    }

    fn keeps_body(self) -> bool {
        !matches!(self, Purpose::Probe(Expectation { text: None, .. }))
    }
}

pub(crate) async fn exchange(
    address: &Address,
    stream: Box<dyn Stream>,
    request: Request<Empty<Bytes>>,
    purpose: Purpose<'_>,
    status: &mut u16,
) -> Result<Response<Vec<u8>>, Error> {
    let mut builder = http1::Builder::new();
    builder
        .max_buf_size(BUFFER_BYTES_MAX)
        .max_headers(HEADERS_MAX)
        .title_case_headers(true)
        // Malformed headers are tolerated. Browsers accept them, so the site is up for its users.
        .allow_obsolete_multiline_headers_in_responses(true)
        .allow_spaces_after_header_name_in_responses(true)
        .ignore_invalid_headers_in_responses(true);
    let (mut sender, connection) =
        builder.handshake(TokioIo::new(stream)).await.map_err(|error| failed(address, &error))?;
    let asking = async {
        let response = sender.send_request(request).await.map_err(|error| failed(address, &error))?;
        let (head, body) = response.into_parts();
        *status = head.status.as_u16();
        if !purpose.accepts(head.status) || !purpose.keeps_body() && is_stream(&head.headers) {
            return Ok(Response::from_parts(head, Vec::new()));
        }
        let is_framed =
            head.headers.contains_key(CONTENT_LENGTH) || head.headers.contains_key(TRANSFER_ENCODING);
        Ok(Response::from_parts(head, read(address, body, is_framed, purpose).await?))
    };
    // The connection runs in this future instead of a task, so that it ends with it. Its errors reach `asking` too.
    tokio::pin!(asking);
    tokio::select! {
        biased;
        answer = &mut asking => return answer,
        _ = connection => {}
    }
    asking.await
}

fn is_stream(headers: &HeaderMap) -> bool {
    let media = headers
        .get(CONTENT_TYPE)
        .and_then(|media| media.to_str().ok())
        .unwrap_or_default()
        .to_ascii_lowercase();
    !headers.contains_key(CONTENT_LENGTH) && STREAM_TYPES.iter().any(|stream| media.starts_with(stream))
}

async fn read(
    address: &Address,
    mut body: Incoming,
    is_framed: bool,
    purpose: Purpose<'_>,
) -> Result<Vec<u8>, Error> {
    if purpose.keeps_body() && body.size_hint().lower() > BODY_BYTES_MAX as u64 {
        return Err(body_too_large());
    }
    let mut bytes = Vec::new();
    while let Some(frame) = body.frame().await {
        let data = match frame {
            Ok(_) if !purpose.keeps_body() => continue,
            Ok(frame) => frame.into_data().unwrap_or_default(),
            // A body without a declared length may end abruptly, because small servers close the connection without TLS's
            // `close_notify`.
            Err(error) if !is_framed && is_unexpected_end(&error) => break,
            Err(error) => return Err(failed(address, &error)),
        };
        if bytes.len() + data.len() > BODY_BYTES_MAX {
            return Err(body_too_large());
        }
        bytes.extend_from_slice(&data);
    }
    Ok(bytes)
}

fn is_unexpected_end(error: &hyper::Error) -> bool {
    let cause = error.source().and_then(|cause| cause.downcast_ref::<io::Error>());
    cause.is_some_and(|cause| cause.kind() == io::ErrorKind::UnexpectedEof)
}

fn failed(address: &Address, error: &hyper::Error) -> Error {
    let cause = error.source().map(|cause| format!(": {cause}")).unwrap_or_default();
    let advice = if error.is_parse() { "; check the port, and whether the URL needs https://" } else { "" };
    Error::Connect(format!("{address} gave no complete answer in HTTP: {error}{cause}{advice}"))
}
