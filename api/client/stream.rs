//! Streamed answers: changes of the control plane, and output of tasks. If a peer is lost, another one continues the
//! stream.

use std::pin::Pin;
use std::time::Duration;

use bytes::{Buf, Bytes, BytesMut};
use futures::{Stream, StreamExt, stream};
use reqwest::header::{ACCEPT, HeaderName};
use rscaler_util::errors::chain;

use super::refusal::without_password;
use super::{Answer, Call, Client, Error, applied};
use rscaler_types::Problem;
use rscaler_types::{Changes, Output};

/// The bytes of an answer, as they arrive.
pub type ByteStream = Pin<Box<dyn Stream<Item = Result<Bytes, Error>> + Send>>;
/// Changes, as they happen.
pub type WatchStream = Pin<Box<dyn Stream<Item = Result<WatchEvent, Error>> + Send>>;
/// The output of a task, as it is written. Ends when the task ends.
pub type FollowedOutput = Pin<Box<dyn Stream<Item = Result<Output, Error>> + Send>>;

/// After this time without data, a connection counts as broken. Peers send something at least every 15 s.
const SILENCE_MAX: Duration = Duration::from_secs(45);
const RECONNECT_PAUSE: Duration = Duration::from_millis(200);
const LINE_BYTES_MAX: usize = 16 << 20;

/// A message to a watcher.
#[derive(Clone, PartialEq, Debug)]
pub enum WatchEvent {
    /// What changed.
    Changes(Changes),
    /// Some changes are no longer kept, so the watcher has to read the state again. The stream continues after this log index.
    Reset(u64),
}

/// Splits the body of an answer into lines.
struct Lines {
    body: ByteStream,
    buffer: BytesMut,
    /// The position in `Client::endpoints` of the peer that answers.
    from: usize,
}

/// Why the next line of an answer can't be read.
#[derive(Debug, thiserror::Error)]
enum LineError {
    #[error("a line of the answer has no end")]
    TooLong,
    #[error("nothing came for {} s", SILENCE_MAX.as_secs())]
    TimedOut,
    #[error(transparent)]
    Body(Error),
}

impl Lines {
    fn new(body: ByteStream, from: usize) -> Lines {
        Lines { body, buffer: BytesMut::new(), from }
    }

    /// The next line, without its line break; `None` at the end of the body.
    async fn next(&mut self) -> Result<Option<String>, LineError> {
        let mut searched = 0;
        loop {
            if let Some(at) = self.buffer[searched..].iter().position(|byte| *byte == b'\n') {
                let mut line = self.buffer.split_to(searched + at + 1);
                line.truncate(line.len() - 1);
                if line.last() == Some(&b'\r') {
                    line.truncate(line.len() - 1);
                }
                return Ok(Some(String::from_utf8_lossy(&line).into_owned()));
            }
            searched = self.buffer.len();
            if searched > LINE_BYTES_MAX {
                return Err(LineError::TooLong);
            }
            match tokio::time::timeout(SILENCE_MAX, self.body.next()).await {
                Err(_) => return Err(LineError::TimedOut),
                Ok(None) => return Ok(None),
                Ok(Some(Err(error))) => return Err(LineError::Body(error)),
                Ok(Some(Ok(mut chunk))) => {
                    self.buffer.extend_from_slice(&chunk);
                    chunk.advance(chunk.len());
                }
            }
        }
    }
}

/// Handles the problem with which a peer ended a stream early. Status 503 means that another peer can continue the
/// stream; any other problem is returned as an error.
fn ended_with(problem: Problem) -> Result<(), Error> {
    if problem.status == 503 { Ok(()) } else { Err(Error::Problem(Box::new(problem))) }
}

/// One server-sent event.
#[derive(Default, PartialEq, Debug)]
struct SseEvent {
    id: Option<String>,
    name: Option<String>,
    data: String,
}

impl SseEvent {
    /// Adds a line. Returns true if the event is complete.
    fn take(&mut self, line: &str) -> bool {
        if line.is_empty() {
            return true;
        }
        let (field, value) = line.split_once(':').unwrap_or((line, ""));
        let value = value.strip_prefix(' ').unwrap_or(value);
        match field {
            "id" => self.id = Some(value.to_string()),
            "event" => self.name = Some(value.to_string()),
            "data" => {
                if !self.data.is_empty() {
                    self.data.push('\n');
                }
                self.data.push_str(value);
            }
            // Comments keep the connection alive. Other fields are not used.
            _ => {}
        }
        false
    }
}

/// For `rscaler_server::fuzz`: reads arbitrary bytes as the answer that a watcher gets, in two pieces.
#[cfg(any(test, feature = "fuzz"))]
pub fn fuzz_events(data: &[u8]) {
    let Some((&cut, data)) = data.split_first() else { return };
    let (first, second) = data.split_at(usize::from(cut).min(data.len()));
    let pieces = [first, second].map(|piece| Ok(Bytes::copy_from_slice(piece)));
    let mut lines = Lines::new(Box::pin(stream::iter(pieces)), 0);
    let runtime = tokio::runtime::Builder::new_current_thread().enable_time().build();
    let read = async {
        let mut event = SseEvent::default();
        let mut count = 0;
        while let Ok(Some(line)) = lines.next().await {
            count += 1;
            let _ = serde_json::from_str::<Output>(&line);
            if event.take(&line) {
                let event = std::mem::take(&mut event);
                let _ = (event.id.map(|id| id.parse::<u64>()), serde_json::from_str::<Changes>(&event.data));
            }
        }
        assert_eq!(count, data.iter().filter(|byte| **byte == b'\n').count());
    };
    if let Ok(runtime) = runtime {
        runtime.block_on(read);
    }
}

/// The state of [`Client::watch`].
struct Watching {
    client: Client,
    kinds: Vec<String>,
    last: Option<u64>,
    lines: Option<Lines>,
}

impl Watching {
    async fn connect(&mut self) -> Result<(), Error> {
        let mut call = Call::get("/api/v1/watch").header(ACCEPT, "text/event-stream").streams();
        if !self.kinds.is_empty() {
            call = call.query("kinds", self.kinds.join(","));
        }
        if let Some(last) = self.last {
            call = call.header(HeaderName::from_static("last-event-id"), &last.to_string());
        }
        let answer = self.client.send(call).await?;
        if self.last.is_none() {
            // If the connection breaks before the first event, the next connection begins here, so that no change is missed.
            self.last = applied(&answer.response);
        }
        self.lines = Some(self.client.lines(answer));
        Ok(())
    }

    async fn next(&mut self) -> Result<WatchEvent, Error> {
        loop {
            let Some(lines) = &mut self.lines else {
                self.connect().await?;
                continue;
            };
            let mut event = SseEvent::default();
            let ended = loop {
                match lines.next().await {
                    Ok(Some(line)) if event.take(&line) => break false,
                    Ok(Some(_)) => {}
                    Ok(None) | Err(_) => break true,
                }
            };
            if ended {
                self.client.abandon_stream(&mut self.lines).await;
                continue;
            }
            if event.data.is_empty() {
                continue;
            }
            if event.name.as_deref() == Some("end") {
                if let Ok(problem) = serde_json::from_str(&event.data) {
                    ended_with(problem)?;
                }
                continue;
            }
            let changes: Changes = serde_json::from_str(&event.data).map_err(|error| Error::Unexpected {
                endpoint: "the watched peer".to_string(),
                why: format!("an event cannot be read: {error}"),
            })?;
            self.last = Some(changes.index);
            // A read after this event must not return older data, whichever peer answers.
            self.client.note_seen(self.last);
            return Ok(match event.name.as_deref() {
                Some("reset") => WatchEvent::Reset(changes.index),
                _ => WatchEvent::Changes(changes),
            });
        }
    }
}

/// The state of [`Client::follow`].
struct Following {
    client: Client,
    task: u64,
    next: u64,
    complete: bool,
    lines: Option<Lines>,
}

impl Following {
    async fn next(&mut self) -> Result<Option<Output>, Error> {
        loop {
            if self.complete {
                return Ok(None);
            }
            let Some(lines) = &mut self.lines else {
                let call = Call::get(format!("/api/v1/tasks/{}/output", self.task))
                    .query("follow", true)
                    .query("from", self.next)
                    .header(ACCEPT, "application/x-ndjson")
                    .streams();
                self.lines = Some(self.client.lines(self.client.send(call).await?));
                continue;
            };
            match lines.next().await {
                Ok(Some(line)) if line.is_empty() => {}
                Ok(Some(line)) => {
                    let output: Output = match serde_json::from_str(&line) {
                        Ok(output) => output,
                        Err(error) => {
                            // A line that is not output may be the problem with which the peer ends the stream.
                            let Ok(problem) = serde_json::from_str(&line) else {
                                return Err(Error::Unexpected {
                                    endpoint: "the followed peer".to_string(),
                                    why: format!("a line cannot be read: {error}"),
                                });
                            };
                            ended_with(problem)?;
                            continue;
                        }
                    };
                    self.next = output.next;
                    self.complete = output.complete;
                    return Ok(Some(output));
                }
                Ok(None) | Err(_) => self.client.abandon_stream(&mut self.lines).await,
            }
        }
    }
}

impl Client {
    /// Sends a request and returns the body as it arrives.
    pub(crate) async fn bytes(&self, call: Call) -> Result<ByteStream, Error> {
        Ok(self.body_stream(self.send(call).await?))
    }

    fn body_stream(&self, answer: Answer) -> ByteStream {
        let endpoint = without_password(&self.endpoints[answer.from]);
        let body = answer.response.bytes_stream();
        Box::pin(body.map(move |chunk| {
            chunk.map_err(|error| Error::Interrupted { endpoint: endpoint.clone(), why: chain(&error) })
        }))
    }

    fn lines(&self, answer: Answer) -> Lines {
        let from = answer.from;
        Lines::new(self.body_stream(answer), from)
    }

    /// Drops a stream that ended early. The next request goes to another peer, because this one may hang.
    async fn abandon_stream(&self, lines: &mut Option<Lines>) {
        if let Some(lines) = lines.take() {
            self.switch_away_from(lines.from);
        }
        tokio::time::sleep(RECONNECT_PAUSE).await;
    }

    /// Follows changes of these kinds of objects; without `kinds`, all changes but those of samples and output. With
    /// `after`, the stream begins after this log index. If a peer is lost, another one continues the stream. It ends only with an
    /// error, for example if no peer can be reached within the retry time, the token was deleted, or its owner has too many open
    /// streams.
    pub fn watch(&self, kinds: &[&str], after: Option<u64>) -> WatchStream {
        let kinds = kinds.iter().map(|kind| (*kind).to_string()).collect();
        let watching = Watching { client: self.clone(), kinds, last: after, lines: None };
        Box::pin(stream::unfold(Some(watching), |watching| async {
            let mut watching = watching?;
            match watching.next().await {
                Ok(event) => Some((Ok(event), Some(watching))),
                Err(error) => Some((Err(error), None)),
            }
        }))
    }

    /// Follows the output of a task from sequence number `from` on, until the task ends. If a peer is lost, another one
    /// continues the stream.
    pub fn follow(&self, task: u64, from: u64) -> FollowedOutput {
        let following = Following { client: self.clone(), task, next: from, complete: false, lines: None };
        Box::pin(stream::unfold(Some(following), |following| async {
            let mut following = following?;
            match following.next().await {
                Ok(Some(output)) => Some((Ok(output), Some(following))),
                Ok(None) => None,
                Err(error) => Some((Err(error), None)),
            }
        }))
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    fn lines(chunks: &[&'static str]) -> Lines {
        let chunks: Vec<Result<Bytes, Error>> = chunks.iter().map(|chunk| Ok(Bytes::from(*chunk))).collect();
        Lines::new(Box::pin(stream::iter(chunks)), 0)
    }

    #[tokio::test]
    async fn lines_are_found_however_the_body_is_cut() {
        let mut lines = lines(&["a", "b\r", "\n\nc", "d\ne\n", "rest"]);
        for expected in ["ab", "", "cd", "e"] {
            assert_eq!(lines.next().await.unwrap().unwrap(), expected);
        }
        assert_eq!(lines.next().await.unwrap(), None);
    }

    #[test]
    fn an_event_is_made_of_its_fields() {
        let mut event = SseEvent::default();
        for line in [": alive", "id: 7", "event:changes", "data: {", "data: }", "retry: 5"] {
            assert!(!event.take(line));
        }
        assert!(event.take(""));
        let expected = SseEvent { id: Some("7".into()), name: Some("changes".into()), data: "{\n}".into() };
        assert_eq!(event, expected);
    }
}
