//! Controls a running command: sends its stdin, forwards its output, and ends it if necessary.

use std::collections::VecDeque;
use std::sync::Arc;
use std::time::Duration;

use bytes::BytesMut;
use tokio::sync::{mpsc, oneshot};
use tokio::task::JoinHandle;
use tokio::time::{Instant, sleep_until, timeout};
use tokio_util::sync::CancellationToken;
use tracing::{Instrument, debug};

use super::super::channel::{Event, Session};
use super::super::connection::{ANSWER_TIMEOUT, Connection, Inner};
use super::super::error::Error;
use super::super::linger::{Linger, next_event};
use super::start::Ready;
use super::{CommandEnd, Finished, OutputPiece, Request, Running, Sudo, end_programs, script, spare, start};
use rscaler_lease::awake;

/// How many bytes of output can wait for the caller. Further output is dropped and becomes a gap.
const WAITING_BYTES_MAX: usize = 1024 * 1024;
/// How many pieces of output can wait. A node may print single bytes, each of which is a piece.
const WAITING_PIECES_MAX: usize = 8 * 1024;
/// How long reading stops for a full buffer, before output is dropped. This blocks everybody on the connection, so it only
/// helps a caller that is late for a moment, not one that is always slow.
const TIMEOUT: Duration = Duration::from_millis(200);
/// Replaces `TIMEOUT` for the first [`Request::backpressure_bytes`] of the output. It is longer than a change of leader takes.
const BACKPRESSURE_TIMEOUT: Duration = Duration::from_secs(20);
/// The maximum size of a piece of output.
const PIECE_BYTES_MAX: usize = 32 * 1024;
/// How many pieces fit into the channel to the caller.
const PIECES_MAX: usize = 16;
/// Output is read for at least this long after the command has ended, because a process that it left behind may still write.
const LINGER: Duration = Duration::from_secs(2);
/// How long a command may take to disappear after SIGKILL.
const KILL_TIMEOUT: Duration = Duration::from_secs(10);
/// How long it may take to end a command, beyond its grace. The connection to a silent node is closed before that, so that the caller
/// learns of the loss, and can end the command later.
const END_TIMEOUT: Duration = ANSWER_TIMEOUT.saturating_add(Duration::from_secs(1));
/// How much is read of the list of processes that could not be ended.
const SURVIVORS_BYTES_MAX: usize = 512;

/// Sends the script on `session` and controls the command in a new future until it ends.
pub(super) fn spawn(connection: Connection, session: Session, request: Request, ready: Ready) -> Running {
    let inner = Arc::clone(&connection.inner);
    let (send, output) = mpsc::channel(PIECES_MAX);
    let (finish, finished) = oneshot::channel();
    let cancel = CancellationToken::new();
    let wind_down = CancellationToken::new();
    let address = inner.endpoint.address();
    let now = Instant::now();
    let line = script::payload(&request, &ready.nonce, ready.group);
    let drive = Drive {
        _use: connection,
        deadline: now + request.timeout,
        started: now,
        inner,
        request,
        group: ready.group,
        pipes: ready.pipes,
        cancel: cancel.clone(),
        wind_down: wind_down.clone(),
        linger: None,
        waiting: OutputBuffer::default(),
        output_bytes: 0,
        exit: None,
        stop: None,
        ending: None,
    };
    tokio::spawn(drive.run(session, line, send, finish).in_current_span());
    Running { output, finished: Some(finished), cancel, wind_down, address }
}

struct Drive {
    inner: Arc<Inner>,
    /// Holding the connection keeps it from being closed as idle.
    _use: Connection,
    request: Request,
    group: u32,
    /// See [`Ready::pipes`].
    pipes: Option<[u64; 2]>,
    cancel: CancellationToken,
    /// Asks to cancel the command once its pending output has been read. See [`Running::wind_down`].
    wind_down: CancellationToken,
    linger: Option<Linger>,
    started: Instant,
    /// When the next step is due. This is the time limit, or the end of the wait for a command that is being ended.
    deadline: Instant,
    waiting: OutputBuffer,
    output_bytes: u64,
    exit: Option<CommandEnd>,
    /// Why the command is being ended.
    stop: Option<CommandEnd>,
    /// Ends the processes, and returns those that have survived.
    ending: Option<JoinHandle<Vec<String>>>,
}

impl Drive {
    async fn run(
        mut self,
        mut session: Session,
        line: String,
        send: mpsc::Sender<OutputPiece>,
        finish: oneshot::Sender<Result<Finished, Error>>,
    ) {
        // Write and read at the same time. If both flow-control windows were full, each side would wait for the other.
        let writer = session.writer();
        let mut stdin = std::mem::take(&mut self.request.stdin);
        // A short input shares the script's packet, so that the death of this peer can't separate them.
        let mut first = line.into_bytes();
        first.extend_from_slice(&stdin.split_to(stdin.len().min(PIECE_BYTES_MAX)));
        let feeding = tokio::spawn(async move {
            // This fails if the command does not read all its input, or the connection is gone. The reading side
            // finds out which.
            if writer.data_bytes(first).await.is_ok() && writer.data_bytes(stdin).await.is_ok() {
                let _ = writer.eof().await;
            }
        });
        let mut result = self.watch(&mut session, &send).await;
        feeding.abort();
        if let Ok(finished @ Finished { outcome: CommandEnd::Exited(_), left_processes: true, .. }) =
            &mut result
        {
            finished.breaks_pipe = !self.keep_reading(&mut session).await;
        }
        drop(session);
        // The script's shell has ended, but other processes may take longer.
        if let (Ok(finished), Some(ending)) = (&mut result, self.ending.take()) {
            finished.survivors = ending.await.unwrap_or_default();
        }
        spare::prepare(&self.inner);
        let _ = finish.send(result);
        while let Some(piece) = self.waiting.take() {
            if send.send(piece).await.is_err() {
                return;
            }
        }
    }

    async fn watch(
        &mut self,
        session: &mut Session,
        send: &mpsc::Sender<OutputPiece>,
    ) -> Result<Finished, Error> {
        // The deadline that resulted from the last postponement. Each deadline is postponed only once.
        let mut put_off = None;
        let mut is_cancelled = false;
        loop {
            while !self.waiting.is_empty() {
                match send.try_reserve() {
                    Ok(place) => {
                        if let Some(piece) = self.waiting.take() {
                            place.send(piece);
                        }
                    }
                    Err(mpsc::error::TrySendError::Full(())) => break,
                    Err(mpsc::error::TrySendError::Closed(())) => self.waiting.discard(),
                }
            }
            let is_waiting = !self.waiting.is_empty();
            let applies_backpressure =
                self.output_bytes < self.request.backpressure_bytes && self.stop.is_none();
            let held_up_until =
                self.waiting.hold_up(if applies_backpressure { BACKPRESSURE_TIMEOUT } else { TIMEOUT });
            tokio::select! {
                biased;
                () = self.cancel.cancelled(), if self.stop.is_none() && !is_cancelled => {
                    is_cancelled = true;
                    match self.exit {
                        None => self.end(CommandEnd::Cancelled),
                        Some(_) => self.deadline = Instant::now() + LINGER,
                    }
                }
                () = self.wind_down.cancelled(), if self.stop.is_none() && self.linger.is_none() => {
                    self.linger = Some(Linger::new(&self.inner, LINGER));
                }
                () = sleep_until(self.deadline) => {
                    let was_put_off = put_off == Some(self.deadline);
                    if !was_put_off && let Some(more) = awake::catch_up(self.deadline) {
                        self.deadline = Instant::now() + more;
                        put_off = Some(self.deadline);
                    } else if let Some(result) = self.time_is_over(session) {
                        return result;
                    }
                }
                () = sleep_until(held_up_until.unwrap_or(self.deadline)), if held_up_until.is_some() => {
                    self.waiting.give_up();
                }
                event = next_event(session, self.linger.as_mut()), if held_up_until.is_none() => match event {
                    Some(Event::Stdout(data)) => self.take(Stream::Stdout, &data),
                    Some(Event::Stderr(data)) => self.take(Stream::Stderr, &data),
                    Some(Event::Exit(code)) => self.ended(CommandEnd::Exited(i32::try_from(code).unwrap_or(i32::MAX))),
                    Some(Event::Signal(name)) => self.ended(CommandEnd::Signalled(name)),
                    Some(Event::Eof | Event::Failure) => {}
                    Some(Event::Closed) | None if self.exit.is_some() => return Ok(self.finished(session)),
                    Some(Event::Closed) => return Err(self.inner.lost()),
                    None => self.end(CommandEnd::Cancelled),
                },
                _ = send.reserve(), if is_waiting => {}
            }
        }
    }

    /// Has the node read what programs in the background print from now on. Returns whether they survive the end of the session.
    async fn keep_reading(&mut self, session: &mut Session) -> bool {
        let Some(pipes) = self.pipes else { return false };
        let password = self.request.sudo.as_ref().and_then(|sudo| sudo.password.as_ref());
        let request = Request {
            timeout: KILL_TIMEOUT,
            start_within: KILL_TIMEOUT,
            ..Request::new(script::keep_reading(pipes, password))
        };
        tokio::select! {
            biased;
            // The session must be read meanwhile, or it would block the connection.
            () = async { while !matches!(next_event(session, None).await, Some(Event::Closed) | None) {} } => true,
            kept = timeout(END_TIMEOUT, run_beside(&self.inner, request)) => matches!(kept, Ok(Ok((CommandEnd::Exited(0), _)))),
        }
    }

    fn take(&mut self, stream: Stream, data: &[u8]) {
        self.output_bytes += data.len() as u64;
        self.waiting.put(stream, data);
        if self.output_bytes > self.request.output_bytes_max && self.stop.is_none() && self.exit.is_none() {
            self.end(CommandEnd::TooMuchOutput);
        }
    }

    fn ended(&mut self, outcome: CommandEnd) {
        if self.exit.is_none() {
            self.exit = Some(outcome);
            self.linger = Some(Linger::new(&self.inner, LINGER));
            let soon = Instant::now() + LINGER;
            // The output may take the rest of the time limit, unless somebody waits for the command to stop.
            self.deadline = if self.stop.is_some() { soon } else { soon.max(self.deadline) };
        }
    }

    /// Starts to end the command.
    fn end(&mut self, outcome: CommandEnd) {
        debug!(host = %self.inner.endpoint.address(), group = self.group, ?outcome, "ending a command");
        self.stop = Some(outcome);
        self.linger = None;
        self.deadline = Instant::now() + self.request.grace + KILL_TIMEOUT;
        let ending =
            end_processes(self.inner.clone(), self.group, self.request.sudo.clone(), self.request.grace);
        self.ending = Some(tokio::spawn(ending.in_current_span()));
    }

    fn time_is_over(&mut self, session: &Session) -> Option<Result<Finished, Error>> {
        if self.exit.is_some() {
            return Some(Ok(self.finished(session)));
        }
        match &self.stop {
            None => {
                self.end(CommandEnd::TimedOut);
                None
            }
            Some(stop) => Some(Err(Error::ConnectionLost {
                host: self.inner.endpoint.address(),
                detail: format!(
                    "the command was told to end ({stop:?}), but the host did not confirm its end"
                ),
            })),
        }
    }

    fn finished(&mut self, session: &Session) -> Finished {
        let has_all_output = self.linger.as_ref().is_some_and(|linger| linger.has_all(session));
        let left_processes = has_all_output && !session.has_output_ended();
        let duration = self.started.elapsed();
        let outcome = match (self.stop.take(), self.exit.take()) {
            (Some(stop), _) => stop,
            // The node's time limit ended the command before this peer did.
            (None, Some(CommandEnd::Exited(124 | 137))) if duration >= self.request.timeout => {
                CommandEnd::TimedOut
            }
            (None, Some(exit)) => exit,
            (None, None) => CommandEnd::Signalled("unknown".into()),
        };
        Finished {
            outcome,
            duration,
            output_bytes: self.output_bytes,
            has_all_output,
            left_processes,
            breaks_pipe: false,
            survivors: Vec::new(),
        }
    }
}

/// Ends all processes of the command with this process group, without waiting for other work on the connection. Returns those that have
/// survived SIGKILL. A failure is only logged, because the caller checks whether the command has ended.
pub(super) async fn end_processes(
    inner: Arc<Inner>,
    group: u32,
    sudo: Option<Sudo>,
    grace: Duration,
) -> Vec<String> {
    let request = Request {
        sudo,
        timeout: grace + KILL_TIMEOUT,
        start_within: KILL_TIMEOUT,
        ..Request::new(end_programs::script(Some(group), grace, None))
    };
    let Ok(Ok((_, printed))) = timeout(grace + END_TIMEOUT, run_beside(&inner, request)).await else {
        debug!(host = %inner.endpoint.address(), group, "the processes of a command could not be ended");
        return Vec::new();
    };
    String::from_utf8_lossy(&printed).lines().map(str::to_string).collect()
}

/// Runs a short script that serves a command, and so must not wait behind other commands. Returns its end and its standard output.
async fn run_beside(inner: &Arc<Inner>, request: Request) -> Result<(CommandEnd, Vec<u8>), Error> {
    let soon = Instant::now() + KILL_TIMEOUT / 5;
    match start::begin(inner.clone(), request.clone(), soon).await {
        Ok(running) => output_of(running).await,
        // If no session is free, use another connection.
        Err(refused) => {
            let Some(another) = inner.another().await else { return Err(refused) };
            let deadline = Instant::now() + KILL_TIMEOUT;
            let printed = match start::begin(another.clone(), request, deadline).await {
                Ok(running) => output_of(running).await,
                Err(error) => Err(error),
            };
            another.close();
            printed
        }
    }
}

async fn output_of(running: Running) -> Result<(CommandEnd, Vec<u8>), Error> {
    let (finished, stdout, _) = running.collect(SURVIVORS_BYTES_MAX).await?;
    Ok((finished.outcome, stdout))
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Stream {
    Stdout,
    Stderr,
}

/// Output that waits for the caller. Its size is limited; small pieces are joined.
#[derive(Default)]
struct OutputBuffer {
    pieces: VecDeque<Piece>,
    bytes: usize,
    /// The caller has dropped the receiver.
    discarded: bool,
    /// Since when the buffer is full.
    full_since: Option<Instant>,
    /// The buffer was full for too long. Output that does not fit is dropped until the caller has taken everything.
    dropping: bool,
}

enum Piece {
    Data(Stream, BytesMut),
    Gap(u64),
}

impl OutputBuffer {
    fn is_empty(&self) -> bool {
        self.pieces.is_empty()
    }

    fn discard(&mut self) {
        self.pieces.clear();
        self.bytes = 0;
        self.discarded = true;
    }

    /// Returns the time until which reading pauses, or `None` if the buffer is not full.
    fn hold_up(&mut self, limit: Duration) -> Option<Instant> {
        if self.pieces.is_empty() {
            self.dropping = false;
        }
        let has_room =
            self.bytes + PIECE_BYTES_MAX <= WAITING_BYTES_MAX && self.pieces.len() < WAITING_PIECES_MAX;
        if self.dropping || has_room {
            self.full_since = None;
            return None;
        }
        Some(*self.full_since.get_or_insert_with(Instant::now) + limit)
    }

    /// Stops waiting for the caller, and drops output that does not fit.
    fn give_up(&mut self) {
        self.dropping = true;
    }

    fn put(&mut self, stream: Stream, data: &[u8]) {
        if self.discarded {
            return;
        }
        for part in data.chunks(PIECE_BYTES_MAX) {
            if self.bytes + part.len() > WAITING_BYTES_MAX || self.pieces.len() >= WAITING_PIECES_MAX {
                match self.pieces.back_mut() {
                    Some(Piece::Gap(bytes)) => *bytes += part.len() as u64,
                    _ => self.pieces.push_back(Piece::Gap(part.len() as u64)),
                }
                continue;
            }
            self.bytes += part.len();
            match self.pieces.back_mut() {
                Some(Piece::Data(last, bytes))
                    if *last == stream && bytes.len() + part.len() <= PIECE_BYTES_MAX =>
                {
                    bytes.extend_from_slice(part);
                }
                _ => self.pieces.push_back(Piece::Data(stream, BytesMut::from(part))),
            }
        }
    }

    fn take(&mut self) -> Option<OutputPiece> {
        Some(match self.pieces.pop_front()? {
            Piece::Gap(bytes) => OutputPiece::Gap(bytes),
            Piece::Data(stream, bytes) => {
                self.bytes -= bytes.len();
                match stream {
                    Stream::Stdout => OutputPiece::Stdout(bytes.freeze()),
                    Stream::Stderr => OutputPiece::Stderr(bytes.freeze()),
                }
            }
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn small_pieces_are_joined_and_streams_stay_apart() {
        let mut waiting = OutputBuffer::default();
        waiting.put(Stream::Stdout, b"a");
        waiting.put(Stream::Stdout, b"b");
        waiting.put(Stream::Stderr, b"c");
        waiting.put(Stream::Stdout, b"d");
        let taken: Vec<OutputPiece> = std::iter::from_fn(|| waiting.take()).collect();
        let expected = [
            OutputPiece::Stdout("ab".into()),
            OutputPiece::Stderr("c".into()),
            OutputPiece::Stdout("d".into()),
        ];
        assert_eq!(taken, expected);
    }

    #[test]
    fn a_byte_here_and_a_byte_there_are_bounded_too() {
        let mut waiting = OutputBuffer::default();
        for _ in 0..WAITING_PIECES_MAX {
            waiting.put(Stream::Stdout, b"a");
            waiting.put(Stream::Stderr, b"b");
        }
        assert!(waiting.pieces.len() <= WAITING_PIECES_MAX + 1, "{}", waiting.pieces.len());
        assert!(waiting.hold_up(TIMEOUT).is_some());
        let taken: Vec<OutputPiece> = std::iter::from_fn(|| waiting.take()).collect();
        assert_eq!(taken.last(), Some(&OutputPiece::Gap(WAITING_PIECES_MAX as u64)));
    }

    #[test]
    fn what_does_not_fit_is_one_gap_in_its_place() {
        let mut waiting = OutputBuffer::default();
        waiting.put(Stream::Stdout, &vec![0; WAITING_BYTES_MAX]);
        waiting.put(Stream::Stdout, b"lost");
        waiting.put(Stream::Stderr, b"too");
        let mut kept = 0;
        while let Some(output) = waiting.take() {
            match output {
                OutputPiece::Stdout(data) => kept += data.len(),
                OutputPiece::Gap(bytes) => assert_eq!(bytes, 7),
                OutputPiece::Stderr(_) => panic!("it did not fit"),
            }
        }
        assert_eq!(kept, WAITING_BYTES_MAX);
        waiting.put(Stream::Stdout, b"again");
        assert_eq!(waiting.take(), Some(OutputPiece::Stdout("again".into())));
    }
}
