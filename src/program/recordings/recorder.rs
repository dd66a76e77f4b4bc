//! Records what a person does at a node: a run for each program, with the recording of its terminal as output.

use std::sync::Arc;

use async_trait::async_trait;
use rscaler_handle::wall_clock;
use rscaler_model::Stream;
use rscaler_server::node_access::Visitor;
use tokio::time::Instant;
use tokio_util::sync::{CancellationToken, DropGuard};

use super::asciicast::{Header, Recorder};
use rscaler_executors::{Terminal, Terminals};
use rscaler_gateway::{Program, ProgramWatcher, Size, Watcher};

/// The size with which a shell without a terminal is replayed.
const DEFAULT_SIZE: Size = Size { columns: 80, rows: 24 };

/// Records one connection of a person.
pub(crate) struct VisitRecorder {
    terminals: Arc<Terminals>,
    visitor: Visitor,
    /// Triggered when one of this connection's runs is cancelled.
    ended: CancellationToken,
}

impl VisitRecorder {
    /// Starts the runs through `terminals`.
    pub(crate) fn new(terminals: Arc<Terminals>, visitor: Visitor) -> VisitRecorder {
        VisitRecorder { terminals, visitor, ended: CancellationToken::new() }
    }
}

#[async_trait]
impl Watcher for VisitRecorder {
    async fn begin(
        &self,
        program: &Program,
        terminal: Option<Size>,
    ) -> Result<Box<dyn ProgramWatcher>, String> {
        let command = match program {
            Program::Shell => None,
            Program::Command(text) | Program::Subsystem(text) => Some(text.clone()),
            Program::Tcp(host, port) => Some(format!("connection to {host}:{port}")),
        };
        let Visitor { node, origin, .. } = &self.visitor;
        let run = self
            .terminals
            .open(origin.clone(), node, command.clone())
            .await
            .map_err(|error| error.to_string())?;
        let over = CancellationToken::new();
        tokio::spawn({
            let cancel = run.cancel.clone();
            let ended = self.ended.clone();
            let over = over.clone();
            async move {
                tokio::select! {
                    () = cancel.cancelled() => ended.cancel(),
                    () = over.cancelled() => {}
                }
            }
        });
        let size = terminal.or((*program == Program::Shell).then_some(DEFAULT_SIZE));
        let recorder = size.map(|size| {
            let (recorder, first) =
                Recorder::begin(&Header { size, started: wall_clock().0 / 1000, command, title: None });
            run.output.write(Stream::Recording, first.as_bytes());
            recorder
        });
        Ok(Box::new(RecordedProgram {
            run,
            recorder,
            has_terminal: terminal.is_some(),
            begun: Instant::now(),
            _over: over.drop_guard(),
        }))
    }

    async fn ended(&self) -> String {
        self.ended.cancelled().await;
        "closed by somebody else, or because this peer stops or has lost the others".to_owned()
    }
}

struct RecordedProgram {
    run: Terminal,
    /// The recorder is `None` for a command without a terminal, because its output may be large and is not meant for people.
    recorder: Option<Recorder>,
    has_terminal: bool,
    begun: Instant,
    _over: DropGuard,
}

impl RecordedProgram {
    fn write(&self, line: Option<String>) {
        if let Some(line) = line {
            self.run.output.write(Stream::Recording, line.as_bytes());
        }
    }
}

impl ProgramWatcher for RecordedProgram {
    fn output(&mut self, bytes: &[u8]) {
        let at = self.begun.elapsed();
        let Some(recorder) = &mut self.recorder else { return };
        let line = if self.has_terminal {
            recorder.output(at, bytes)
        } else {
            // Players expect the carriage returns that a terminal adds.
            let lines: Vec<&[u8]> = bytes.split(|byte| *byte == b'\n').collect();
            recorder.output(at, &lines.join(&b"\r\n"[..]))
        };
        self.write(line);
    }

    fn resize(&mut self, size: Size) {
        let at = self.begun.elapsed();
        let line = self.recorder.as_mut().map(|recorder| recorder.resize(at, size));
        self.write(line);
    }

    fn end(mut self: Box<Self>, exit_code: Option<u32>) {
        let line = self.recorder.take().and_then(|recorder| recorder.end(self.begun.elapsed()));
        self.write(line);
        let RecordedProgram { run, .. } = *self;
        run.end(exit_code.and_then(|code| i32::try_from(code).ok()));
    }
}
