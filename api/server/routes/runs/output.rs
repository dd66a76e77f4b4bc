//! The output of a task: as text or JSON, either what is stored now or continuously (`follow`).

use std::time::Duration;

use bytes::Bytes;
use futures::stream;
use rscaler_handle::Handle;
use rscaler_handle::shared_state::Committed;
use rscaler_model::TaskId;
use rscaler_state::Notice;
use tokio::sync::broadcast::{self, error::RecvError};

use super::find_task;
use crate::request::Request;
use crate::routes::endpoint::{Answer, Endpoint};
use crate::routes::reply;
use crate::routes::stream::{Form, reserve};
use rscaler_access::{Access, On};
use rscaler_types::Problem;
use rscaler_types::{Output, OutputChunk, Stream, TaskOutput, Transcript};

/// How much output is read while holding the lock of the state, and kept in memory for a client that reads slowly.
const PIECE_BYTES_MAX: usize = 64 << 10;
/// Clients that follow the output as JSON receive something at least this often.
const HEARTBEAT: Duration = Duration::from_secs(15);
const NDJSON: &str = "application/x-ndjson";

pub(crate) fn endpoints() -> Vec<Endpoint> {
    vec![
        Endpoint::get("/api/v1/tasks/{id}/output", Access::VIEWER.on(On::Task), "Returns the output of a task", output)
            .describe(
                "The output is text by default. If a part of it was removed, a line says so at that place. With \
                 `Accept: application/json` it is JSON, divided into chunks. With `follow`, there is one JSON object per line \
                 (application/x-ndjson), and empty lines keep the connection alive. If such a stream ends before the task, its \
                 last line is a problem: if its status is 503, continue at another peer with the last `next` as `from`. A text \
                 stream is aborted in that case.",
            )
            .query("follow", "`true`: keep sending new output until the task has ended.")
            .query("stream", "Only this stream: `stdout`, `stderr`, `note` or `results`.")
            .query("from", "Start at this sequence number: the `next` of an earlier answer.")
            .answers_as(200, "The output.", "text/plain; charset=utf-8")
            .answers::<Output>(200, "The output.")
            .answers_as(200, "The output.", NDJSON),
    ]
}

async fn output(request: Request) -> Answer {
    let id: TaskId = request.id(0, "task")?;
    let mut query = request.query()?;
    let follow = query.flag("follow")?;
    let only = query.word::<Stream>("stream")?;
    let from = query.value::<u64>("from")?.unwrap_or(0);
    query.finish()?;
    find_task(&request, id)?;
    let json = request.accepts("application/json") || request.accepts(NDJSON);
    let reader = Reader { handle: request.ctx.handle().clone(), task: id, next: from };
    let writer = if json { Writer::Json(only) } else { Writer::Text(Transcript::new(from, only)) };
    if follow { follow_output(&request, reader, writer) } else { whole(reader, writer) }
}

/// Returns all stored output: at most 4 MiB.
fn whole(mut reader: Reader, mut writer: Writer) -> Answer {
    let mut text = Vec::new();
    let mut chunks = Vec::new();
    loop {
        let mut piece = reader.take().ok_or_else(|| Problem::not_found("task", reader.task))?;
        match &mut writer {
            Writer::Text(transcript) => text.extend(transcript.push(&piece.output)),
            Writer::Json(only) => {
                piece.narrow(*only);
                chunks.append(&mut piece.output.chunks);
            }
        }
        if !piece.read_all {
            continue;
        }
        return match writer {
            Writer::Text(_) => reply::text("text/plain; charset=utf-8", text),
            Writer::Json(_) => reply::ok(&Output { chunks, ..piece.output }),
        };
    }
}

fn follow_output(request: &Request, reader: Reader, writer: Writer) -> Answer {
    let stream_permit = reserve(request)?;
    let committed = request.ctx.handle().subscribe();
    let form = if matches!(writer, Writer::Json(_)) { Form::Lines } else { Form::Text };
    let following = Following { reader, committed, writer, state: Step::Read };
    let pieces = stream::unfold(following, |mut following| async move {
        let piece = following.next().await?;
        Some((Ok(piece), following))
    });
    Ok(stream_permit.answer(form, Box::pin(pieces)))
}

/// The format of the output.
enum Writer {
    Text(Transcript),
    /// JSON output. If a stream is given, only its chunks are written.
    Json(Option<Stream>),
}

impl Writer {
    /// Converts a piece of output for a client that follows it. May be empty.
    fn write(&mut self, mut piece: Piece) -> Bytes {
        match self {
            Writer::Text(transcript) => Bytes::from(transcript.push(&piece.output)),
            Writer::Json(only) => {
                piece.narrow(*only);
                if piece.output.chunks.is_empty() && !piece.has_gap && !piece.output.complete {
                    return Bytes::new();
                }
                let mut line = serde_json::to_vec(&piece.output).unwrap_or_default();
                line.push(b'\n');
                Bytes::from(line)
            }
        }
    }
}

enum Step {
    Read,
    Wait,
    Ended,
}

struct Following {
    reader: Reader,
    committed: broadcast::Receiver<Committed>,
    writer: Writer,
    state: Step,
}

impl Following {
    /// The next bytes to send; `None` when the task has ended and everything was sent.
    async fn next(&mut self) -> Option<Bytes> {
        loop {
            match self.state {
                Step::Ended => return None,
                Step::Read => {
                    // If the task is no longer stored, it ended long ago.
                    let piece = self.reader.take()?;
                    self.state = match (piece.read_all, piece.output.complete) {
                        (true, true) => Step::Ended,
                        (true, false) => Step::Wait,
                        (false, _) => Step::Read,
                    };
                    let bytes = self.writer.write(piece);
                    if !bytes.is_empty() {
                        return Some(bytes);
                    }
                }
                Step::Wait => match tokio::time::timeout(HEARTBEAT, self.committed.recv()).await {
                    Ok(Ok(committed)) if !concerns(&committed, self.reader.task) => {}
                    Ok(Ok(_) | Err(RecvError::Lagged(_))) => self.state = Step::Read,
                    Ok(Err(RecvError::Closed)) => return None,
                    Err(_) if matches!(self.writer, Writer::Json(_)) => {
                        return Some(Bytes::from_static(b"\n"));
                    }
                    Err(_) => {}
                },
            }
        }
    }
}

fn concerns(committed: &Committed, task: TaskId) -> bool {
    let notices = &committed.notices;
    notices.contains(&Notice::Output(task))
        || notices.contains(&Notice::Task(task))
        || notices.contains(&Notice::Everything)
}

/// Reads the output of a task in pieces.
struct Reader {
    handle: Handle,
    task: TaskId,
    next: u64,
}

/// A piece of output, with the chunks of all streams.
struct Piece {
    output: Output,
    /// Whether chunks are missing within or before this piece, because they were removed from the middle of the output.
    has_gap: bool,
    /// Whether this is all output that is stored at the moment.
    read_all: bool,
}

impl Reader {
    /// The next piece; `None` if the task is no longer stored.
    fn take(&mut self) -> Option<Piece> {
        let from = self.next;
        let (task, mut chunks, read_all) = self.handle.read(|state| {
            let task = state.task(self.task)?.clone();
            let mut chunks = Vec::new();
            let mut bytes = 0;
            for (seq, chunk) in state.output(self.task, from) {
                if bytes >= PIECE_BYTES_MAX {
                    return Some((task, chunks, false));
                }
                bytes += chunk.bytes.len();
                chunks.push((seq, chunk.clone()));
            }
            Some((task, chunks, true))
        })?;
        let last = chunks.last().map_or(from, |(seq, _)| seq + 1);
        self.next = if read_all { last.max(task.output.next) } else { last };
        let has_gap = self.next - from > chunks.len() as u64;
        // Leave out terminal recordings. Not every viewer may see them, and they have their own route.
        chunks.retain(|(_, chunk)| chunk.stream != rscaler_model::Stream::Recording);
        let output = Output {
            task: self.task.0,
            state: task.state.into(),
            chunks: chunks.iter().map(|(seq, chunk)| OutputChunk::new(*seq, chunk)).collect(),
            next: self.next,
            complete: read_all && task.state.is_final(),
            bytes: TaskOutput::from(task.output),
        };
        Some(Piece { has_gap, output, read_all })
    }
}

impl Piece {
    fn narrow(&mut self, only: Option<Stream>) {
        self.output.chunks.retain(|chunk| only.is_none_or(|only| only == chunk.stream));
    }
}
