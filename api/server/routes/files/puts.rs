//! Writes the contents of many files over one request, for programs that write all the time. The program sends one put
//! after the other. At the same time it reads one answer for each, in the same order. This avoids the cost of separate
//! requests.

use std::fmt::Write as _;
use std::net::IpAddr;

use bytes::{Buf, Bytes, BytesMut};
use futures::{FutureExt, StreamExt};
use rscaler_command::{Expect, FilePut, Stored};
use rscaler_model::{File, Name, Origin};
use rscaler_state::limits::size_text;
use tokio::time::sleep;
use warp::http::{HeaderMap, Method};

use crate::auth;
use crate::context::Context;
use crate::puts::SMALL_BYTES_MAX;
use crate::request::{BodyStream, Request};
use crate::routes::endpoint::{Answer, Endpoint};
use crate::routes::stream::{Form, reserve};
use rscaler_access::{ADMINISTER, Access};
use rscaler_types::Problem;

/// How many bytes of puts are read ahead while others are being committed.
const AHEAD_BYTES_MAX: usize = 256 << 10;
const MEDIA: &str = "application/x-ndjson";

pub(crate) fn endpoints() -> Vec<Endpoint> {
    vec![
        Endpoint::post("/api/v1/puts", Access::ADMIN, "Writes the contents of many files", puts)
            .describe(
                "For programs that write all the time. The body is a sequence of puts. Each has the form `length of the name (1 byte) \
                 | name | length of the content (4 bytes, big-endian) | content`, with a content of at most 32 KiB, and does the \
                 same as `PUT /api/v1/files/{name}/content`. The answer has one line of JSON for each put, in the same order: \
                 `{\"version\":3}`, or a problem, which does not affect the other puts. Each line is sent as soon as the put is \
                 committed, so a program can wait for it before it sends the next put, or keep sending.",
            )
            .takes("application/octet-stream")
            .answers_as(200, "One line for each put.", MEDIA),
    ]
}

async fn puts(mut request: Request) -> Answer {
    request.query()?.finish()?;
    let stream_permit = reserve(&request)?;
    let origin = request.origin()?;
    let headers = request.headers.clone();
    let address = request.address;
    let Some(body) = request.body.take() else { return Err(Problem::malformed("there is no body")) };
    let session = Session {
        ctx: request.ctx.clone(),
        origin,
        headers,
        address,
        body,
        read: BytesMut::new(),
        is_over: false,
    };
    let lines = futures::stream::unfold(session, |mut session| async move {
        let lines = session.next().await?;
        Some((Ok(lines), session))
    });
    Ok(stream_permit.answer(Form::Replies, Box::pin(lines)))
}

struct Session {
    ctx: Context,
    origin: Origin,
    headers: HeaderMap,
    address: IpAddr,
    body: BodyStream,
    read: BytesMut,
    is_over: bool,
}

impl Session {
    /// The answers to the next puts; `None` if there are no more.
    async fn next(&mut self) -> Option<Bytes> {
        let mut lines = String::new();
        while lines.is_empty() {
            if self.is_over {
                return None;
            }
            // Limit a batch to the burst size of the rate limit. A larger batch would wait forever.
            let together_max = FilePut::PUTS_MAX.min(self.ctx.limits().requests_burst as usize).max(1);
            let mut puts = Vec::new();
            let broken = loop {
                match take_put(&mut self.read) {
                    Ok(Some(put)) => {
                        puts.push(put);
                        if puts.len() == together_max {
                            break None;
                        }
                    }
                    // Take what has already arrived. Wait for more only if there is nothing.
                    Ok(None) if puts.is_empty() => match self.body.next().await {
                        Some(chunk) => {
                            if let Err(problem) = self.add(chunk) {
                                break Some(problem);
                            }
                        }
                        None => break self.end(),
                    },
                    Ok(None) => match self.body.next().now_or_never() {
                        Some(Some(chunk)) => {
                            if let Err(problem) = self.add(chunk) {
                                break Some(problem);
                            }
                        }
                        Some(None) => break self.end(),
                        None => break None,
                    },
                    Err(problem) => break Some(problem),
                }
                if self.read.len() > AHEAD_BYTES_MAX && !puts.is_empty() {
                    break None;
                }
            };
            if !puts.is_empty() {
                for stored in self.store(puts).await {
                    line(&mut lines, stored);
                }
            }
            if let Some(problem) = broken {
                self.is_over = true;
                line(&mut lines, Err(problem));
            }
        }
        Some(Bytes::from(lines))
    }

    fn add(&mut self, chunk: Result<Bytes, warp::Error>) -> Result<(), Problem> {
        let chunk = chunk.map_err(|error| Problem::malformed(format!("the body is incomplete: {error}")))?;
        self.read.extend_from_slice(&chunk);
        Ok(())
    }

    /// Called at the end of the body. It is an error if the last put is incomplete.
    fn end(&mut self) -> Option<Problem> {
        self.is_over = true;
        let is_whole = self.read.is_empty();
        (!is_whole).then(|| Problem::malformed("the body ends in the middle of a put"))
    }

    /// Checks that the token still works, because it may have been deleted since the request started. Each put counts
    /// as one request of the rate limit; if there are too many, this waits.
    async fn may_write(&self, count: usize) -> Result<(), Problem> {
        let count = u32::try_from(count).unwrap_or(u32::MAX);
        loop {
            let caller = auth::identify(&self.ctx, &Method::POST, &self.headers, self.address).await?;
            caller.need(ADMINISTER)?;
            match self.ctx.limiter().count_requests(&caller.token, count) {
                Ok(()) => return Ok(()),
                Err(wait) => sleep(wait).await,
            }
        }
    }

    async fn store(&self, puts: Vec<FilePut>) -> Vec<Result<Stored, Problem>> {
        let count = puts.len();
        if let Err(refused) = self.may_write(count).await {
            return vec![Err(refused); count];
        }
        match self.ctx.puts().put_all(self.ctx.handle(), self.origin.clone(), puts).await {
            Ok(stored) => stored.into_iter().map(|stored| stored.map_err(Problem::from)).collect(),
            Err(error) => vec![Err(Problem::from(error)); count],
        }
    }
}

/// Takes the next complete put. After an error, the start of the next put is unknown, so nothing more can be read.
fn take_put(read: &mut BytesMut) -> Result<Option<FilePut>, Problem> {
    let Some(name_bytes) = read.first().map(|length| usize::from(*length)) else { return Ok(None) };
    let head_bytes = 1 + name_bytes + 4;
    if read.len() < head_bytes {
        return Ok(None);
    }
    let name = std::str::from_utf8(&read[1..=name_bytes]).ok().and_then(|text| Name::new(text).ok());
    let name = name
        .ok_or_else(|| Problem::malformed("a put begins with the length of a file's name, and the name"))?;
    let content_bytes = (&read[1 + name_bytes..head_bytes]).get_u32() as usize;
    if content_bytes > SMALL_BYTES_MAX {
        return Err(Problem::too_large(format!(
            "a content may have at most {} here",
            size_text(SMALL_BYTES_MAX)
        )));
    }
    if read.len() < head_bytes + content_bytes {
        return Ok(None);
    }
    let file = File { content: read[head_bytes..head_bytes + content_bytes].into() };
    read.advance(head_bytes + content_bytes);
    Ok(Some(FilePut { name, file, expect: Expect::Any }))
}

/// For `crate::fuzz`: however the body is cut into pieces, the same puts must be found, and none may be too large.
#[cfg(any(test, feature = "fuzz"))]
pub(crate) fn fuzz_puts(data: &[u8]) {
    let whole = take_in_pieces(data, data.len().max(1));
    assert!(whole.0.iter().all(|(_, content)| content.len() <= SMALL_BYTES_MAX));
    assert_eq!(whole, take_in_pieces(data, 7));
}

/// Reads `data` in pieces of `piece` bytes. Returns the puts, and the number of bytes that are left over unless there was an error.
#[cfg(any(test, feature = "fuzz"))]
fn take_in_pieces(data: &[u8], piece: usize) -> (Vec<(Name, std::sync::Arc<[u8]>)>, Option<usize>) {
    let mut read = BytesMut::new();
    let mut puts = Vec::new();
    for chunk in data.chunks(piece) {
        read.extend_from_slice(chunk);
        loop {
            match take_put(&mut read) {
                Ok(Some(put)) => puts.push((put.name, put.file.content)),
                Ok(None) => break,
                Err(_) => return (puts, None),
            }
        }
    }
    (puts, Some(read.len()))
}

fn line(lines: &mut String, stored: Result<Stored, Problem>) {
    match stored {
        Ok(stored) => {
            let _ = writeln!(lines, "{{\"version\":{}}}", stored.version);
        }
        Err(problem) => {
            lines.push_str(&serde_json::to_string(&problem).unwrap_or_default());
            lines.push('\n');
        }
    }
}
