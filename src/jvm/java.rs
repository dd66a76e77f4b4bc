//! Manages the child process that embeds Java: starts it when it is needed, watches it, and restarts it after a failure.
//!
//! ```text
//!            a request            Ready                no request for long
//!   none -----------------> starting ----> running ------------------------> none
//!    ^                         |             |
//!    |   after a pause that    |  it died, or no longer answers: waiting callers get an error at once
//!    +--- grows with failures -+-------------+
//! ```

use std::collections::HashMap;
use std::path::{Path, PathBuf};
use std::process::{ExitStatus, Stdio};
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Weak};
use std::time::Duration;

use futures::future::BoxFuture;
use parking_lot::Mutex;
use rscaler_util::backoff;
use tokio::io::{AsyncBufReadExt, AsyncReadExt, AsyncWriteExt, BufReader};
use tokio::process::{Child as Process, ChildStdin, ChildStdout};
use tokio::sync::{mpsc, oneshot};
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep_until};
use tracing::{info, warn};

use super::error::{Fault, FaultKind};
use super::frame::{self, Frame};
use super::target::Target;
use super::{wire, worker};
use rscaler_sandbox::Confinement;

/// At most this many requests can wait for the child, and at most this many frames for its pipe.
const ASKS_MAX: usize = 4096;
const FRAMES_MAX: usize = 4096;
/// How long Java may take to start.
const START_TIMEOUT: Duration = Duration::from_secs(30);
/// How much later than the time limit the child may report a timeout. Its own watchdog should act first.
const GRACE: Duration = Duration::from_secs(2);
/// The child counts as stuck if an answer is overdue for this long, or if this many answers are overdue.
const STUCK_AFTER: Duration = Duration::from_secs(5);
const STUCK_MAX: usize = 32;
/// The id of a probe: a request for a target that does not exist, which a working child answers at once. If the child answers it while
/// other answers are overdue, only those targets hang, and not the child.
const PROBE: u64 = 0;
/// If a child lived for at least this long, a failure does not count as a failed start.
const SETTLED: Duration = Duration::from_secs(30);
const PAUSE_FIRST: Duration = Duration::from_millis(250);
const PAUSE_MAX: Duration = Duration::from_secs(30);
/// After this time without requests the child is stopped, and targets are forgotten.
const IDLE: Duration = Duration::from_secs(15 * 60);
/// The shortest time between two searches for unused targets.
const SWEEP_EVERY: Duration = Duration::from_secs(1);
const MESSAGE_BYTES_MAX: usize = 300;

/// How to start Java.
#[derive(Clone, Debug)]
pub struct Options {
    /// The path of `libjvm.so`. `None` if there is no Java.
    pub libjvm: Option<PathBuf>,
    /// The program that runs as the child: normally the current one.
    pub program: PathBuf,
}

impl Options {
    /// Uses the current program and the Java runtime that `choice` selects.
    pub fn new(choice: &super::JavaChoice) -> Options {
        let program = std::env::current_exe().unwrap_or_else(|_| PathBuf::from("rscaler"));
        Options { libjvm: super::libjvm(choice), program }
    }
}

/// Sends requests to the child. Cheap to clone.
#[derive(Clone)]
pub struct Java {
    asks: mpsc::Sender<Ask>,
    has_java: bool,
    /// The child's process id, or 0. For monitoring.
    pid: Arc<AtomicU64>,
}

struct Ask {
    target: Arc<Target>,
    question: Vec<u8>,
    limit: Duration,
    answer: oneshot::Sender<Result<Vec<u8>, Fault>>,
}

/// Creates the sender of requests and the loop that manages the child.
pub fn java(options: Options) -> (Java, Supervisor) {
    let (asks, receive) = mpsc::channel(ASKS_MAX);
    let pid = Arc::new(AtomicU64::new(0));
    let java = Java { asks, has_java: options.libjvm.is_some(), pid: Arc::clone(&pid) };
    let supervisor = Supervisor {
        options,
        asks: receive,
        pid,
        child: None,
        next_id: 0,
        failures: 0,
        not_before: Instant::now(),
        last_message: Arc::default(),
    };
    (java, supervisor)
}

impl Java {
    /// Whether there is a Java runtime.
    pub fn has_java(&self) -> bool {
        self.has_java
    }

    /// The child's process id, if it runs.
    pub fn pid(&self) -> Option<u32> {
        u32::try_from(self.pid.load(Ordering::Relaxed)).ok().filter(|pid| *pid != 0)
    }

    /// Sends a request about a target and waits for the answer, little longer than `limit`.
    pub(super) async fn ask(
        &self,
        target: &Arc<Target>,
        question: Vec<u8>,
        limit: Duration,
    ) -> Result<Vec<u8>, Fault> {
        let (answer, answered) = oneshot::channel();
        let ask = Ask { target: Arc::clone(target), question, limit, answer };
        self.asks.try_send(ask).map_err(|_| Fault::unavailable("too many requests wait for Java"))?;
        answered.await.unwrap_or_else(|_| Err(Fault::unavailable("this peer is stopping")))
    }
}

/// The loop that manages the child.
pub struct Supervisor {
    options: Options,
    asks: mpsc::Receiver<Ask>,
    pid: Arc<AtomicU64>,
    child: Option<Child>,
    next_id: u64,
    failures: u32,
    /// When the child may be started again.
    not_before: Instant,
    last_message: Arc<Mutex<String>>,
}

struct Child {
    process: Process,
    frames: mpsc::Sender<Vec<u8>>,
    events: mpsc::Receiver<Event>,
    waiting: HashMap<u64, QueuedCall>,
    /// Requests that timed out but are still not answered: since when, and for which target.
    overdue: HashMap<u64, (Instant, Arc<Target>)>,
    /// Whether the child answered a probe since the first of these requests became overdue.
    answers_others: bool,
    /// The targets that the child knows, and when each was last used.
    defined: HashMap<u64, (Weak<Target>, Instant)>,
    /// When unused targets were last looked for.
    swept: Instant,
    began: Instant,
    asked: Instant,
    is_ready: bool,
    /// The tasks that read and write its pipes.
    _pipes: JoinSet<()>,
}

impl Child {
    /// Closes the connections of targets that are idle or were dropped, such as those of tests.
    fn forget_unused(&mut self, now: Instant) {
        if now.duration_since(self.swept) < SWEEP_EVERY {
            return;
        }
        self.swept = now;
        self.defined.retain(|id, (target, asked)| {
            let is_used = target.strong_count() > 0 && now.duration_since(*asked) < IDLE;
            // A sweep fills at most half of the queue, to leave room for requests. The remaining targets wait for the next sweep.
            let has_room = self.frames.capacity() > FRAMES_MAX / 2;
            is_used || !has_room || self.frames.try_send(Frame::Forget { target: *id }.encode()).is_err()
        });
    }
}

struct QueuedCall {
    target: Arc<Target>,
    until: Instant,
    limit: Duration,
    answer: oneshot::Sender<Result<Vec<u8>, Fault>>,
}

enum Event {
    Frame(Frame),
    Ended,
}

impl Supervisor {
    /// Runs until all [`Java`] handles are dropped. If the future is dropped, the child is killed.
    pub fn run(mut self) -> BoxFuture<'static, ()> {
        Box::pin(async move {
            loop {
                let wake = self.wake();
                let event = async {
                    match &mut self.child {
                        Some(child) => child.events.recv().await.unwrap_or(Event::Ended),
                        None => std::future::pending().await,
                    }
                };
                tokio::select! {
                    biased;
                    event = event => self.event(event),
                    ask = self.asks.recv() => match ask {
                        Some(ask) => self.take(ask),
                        None => break,
                    },
                    () = sleep_until(wake) => self.check_timeouts(),
                }
            }
            self.end("this peer is stopping");
        })
    }

    fn wake(&self) -> Instant {
        let far = Instant::now() + Duration::from_secs(60);
        let Some(child) = &self.child else { return far };
        let start = (!child.is_ready).then_some(child.began + START_TIMEOUT);
        let stuck = child.overdue.values().map(|(since, _)| *since + STUCK_AFTER).min();
        child
            .waiting
            .values()
            .map(|waiting| waiting.until)
            .chain(start)
            .chain(stuck)
            .min()
            .unwrap_or(far)
            .min(far)
    }

    fn take(&mut self, ask: Ask) {
        let now = Instant::now();
        if let Err(left_out) = ask.target.check(now) {
            let _ = ask.answer.send(Err(left_out));
            return;
        }
        if self.child.is_none() {
            if now < self.not_before {
                let again = self.not_before.duration_since(now);
                let why = self.last_message.lock().clone();
                let text = format!("Java ended and will be restarted in {again:.1?}: {why}");
                let _ = ask.answer.send(Err(Fault::unavailable(text)));
                return;
            }
            if let Err(fault) = self.start() {
                let _ = ask.answer.send(Err(fault));
                return;
            }
        }
        let Some(child) = &mut self.child else { return };
        child.asked = now;
        child.forget_unused(now);
        self.next_id += 1;
        let id = self.next_id;
        let limit_ms = u32::try_from(ask.limit.as_millis()).unwrap_or(u32::MAX);
        let mut frames = Vec::new();
        if child.defined.insert(ask.target.id, (Arc::downgrade(&ask.target), now)).is_none() {
            frames.push(Frame::Define { target: ask.target.id, spec: ask.target.spec.clone() });
        }
        frames.push(Frame::Ask { id, target: ask.target.id, limit_ms, question: ask.question });
        for frame in frames {
            if child.frames.try_send(frame.encode()).is_err() {
                // The child no longer reads its input.
                let _ = ask.answer.send(Err(Fault::unavailable("Java accepts no more requests")));
                return self.kill("it accepts no more requests");
            }
        }
        let until = now + ask.limit + GRACE;
        child
            .waiting
            .insert(id, QueuedCall { target: ask.target, until, limit: ask.limit, answer: ask.answer });
    }

    fn start(&mut self) -> Result<(), Fault> {
        let Some(libjvm) = &self.options.libjvm else {
            return Err(Fault::new(FaultKind::NoJava, "this peer has no Java runtime"));
        };
        let spawned = child_command(&self.options.program, libjvm).stdin(Stdio::piped()).spawn();
        match spawned {
            Ok(process) => self.watch(process),
            Err(error) => {
                self.failed(&format!("it can't be started: {error}"));
                Err(Fault::unavailable(format!("Java can't be started: {error}")))
            }
        }
    }

    /// Makes a new process the current child, and starts to read and write its pipes.
    fn watch(&mut self, mut process: Process) -> Result<(), Fault> {
        let (Some(input), Some(output), Some(stderr)) =
            (process.stdin.take(), process.stdout.take(), process.stderr.take())
        else {
            return Err(Fault::unavailable("Java has no pipes"));
        };
        self.pid.store(process.id().map_or(0, u64::from), Ordering::Relaxed);
        let (frames, to_write) = mpsc::channel(FRAMES_MAX);
        let (send, events) = mpsc::channel(FRAMES_MAX);
        let mut pipes = JoinSet::new();
        pipes.spawn(write(input, to_write));
        pipes.spawn(read(output, send));
        pipes.spawn(listen(stderr, Arc::clone(&self.last_message)));
        let now = Instant::now();
        self.child = Some(Child {
            process,
            frames,
            events,
            waiting: HashMap::new(),
            overdue: HashMap::new(),
            answers_others: false,
            defined: HashMap::new(),
            swept: now,
            began: now,
            asked: now,
            is_ready: false,
            _pipes: pipes,
        });
        Ok(())
    }

    fn event(&mut self, event: Event) {
        let Some(child) = &mut self.child else { return };
        match event {
            Event::Frame(Frame::Ready { version }) => {
                child.is_ready = true;
                info!(version, after = ?child.began.elapsed(), "Java runs");
            }
            Event::Frame(Frame::Answer { id: PROBE, answer }) => {
                child.answers_others = answer.first() == Some(&worker::OTHER);
            }
            Event::Frame(Frame::Answer { id, answer }) => {
                child.overdue.remove(&id);
                if let Some(waiting) = child.waiting.remove(&id) {
                    let _ = waiting.answer.send(wire::judge(answer));
                }
            }
            Event::Frame(_) => self.kill("it sent an invalid frame"),
            Event::Ended => self.kill("it ended"),
        }
    }

    /// Answers requests that timed out, and kills the child if it is stuck.
    fn check_timeouts(&mut self) {
        let now = Instant::now();
        let Some(child) = &mut self.child else { return };
        let late: Vec<u64> =
            child.waiting.iter().filter(|(_, waiting)| waiting.until <= now).map(|(id, _)| *id).collect();
        for id in late {
            if let Some(waiting) = child.waiting.remove(&id) {
                if child.overdue.is_empty() {
                    child.answers_others = false;
                    let limit_ms = u32::try_from(STUCK_AFTER.as_millis()).unwrap_or(u32::MAX);
                    let probe = Frame::Ask { id: PROBE, target: PROBE, limit_ms, question: Vec::new() };
                    let _ = child.frames.try_send(probe.encode());
                }
                child.overdue.insert(id, (now, waiting.target));
                let text = format!("no answer within {:?}", waiting.limit);
                let _ = waiting.answer.send(Err(Fault::new(FaultKind::TimedOut, text)));
            }
        }
        let stuck = child.overdue.len() >= STUCK_MAX
            || child.overdue.values().any(|(since, _)| now.duration_since(*since) >= STUCK_AFTER);
        if stuck && child.answers_others {
            child.overdue.values().for_each(|(_, target)| target.hung(now));
        }
        if stuck || (!child.is_ready && now >= child.began + START_TIMEOUT) {
            return self.kill("it no longer answers");
        }
        child.forget_unused(now);
        if child.waiting.is_empty() && now.duration_since(child.asked) >= IDLE {
            info!("Java stopped, because it was not used");
            self.end("it was not used");
        }
    }

    fn kill(&mut self, why: &str) {
        let settled = self.child.as_ref().is_some_and(|child| child.began.elapsed() >= SETTLED);
        if settled {
            self.failures = 0;
        }
        let words = self.last_message.lock().clone();
        warn!(why, words, "Java ended and will be restarted by the next request");
        self.failed(why);
        self.end(why);
    }

    /// Sets the pause before the next start. After the first failure of a child that worked there is none; each further failure
    /// makes it longer.
    fn failed(&mut self, why: &str) {
        let pause = match self.failures {
            0 => Duration::ZERO,
            failures => backoff::pause(failures, PAUSE_FIRST, PAUSE_MAX),
        };
        self.failures = self.failures.saturating_add(1);
        self.not_before = Instant::now() + pause;
        let mut words = self.last_message.lock();
        if words.is_empty() {
            *words = why.to_string();
        }
    }

    /// Kills the child and answers all waiting requests with an error.
    fn end(&mut self, why: &str) {
        self.pid.store(0, Ordering::Relaxed);
        let Some(mut child) = self.child.take() else { return };
        let _ = child.process.start_kill();
        for (_, waiting) in child.waiting.drain() {
            let text = format!("Java had to be restarted: {why}");
            let _ = waiting.answer.send(Err(Fault::unavailable(text)));
        }
        // Waits for its exit, so that it does not remain a zombie.
        tokio::spawn(async move {
            let _ = child.process.wait().await;
        });
    }
}

/// The command that starts a child, without its input.
fn child_command(program: &Path, libjvm: &Path) -> tokio::process::Command {
    // The child writes no files and reads none of this peer's. It gets everything it needs through its pipe.
    let confinement = Confinement { read: runtime_of(libjvm), ..Confinement::default() };
    let mut command = confinement.command(program, rscaler_sandbox::SELF.as_ref());
    command.arg(super::WORKER_COMMAND).arg(libjvm);
    // glibc is limited to two arenas. By default it creates one for each core, which takes more memory than Java's heap.
    command.env("MALLOC_ARENA_MAX", "2").stdout(Stdio::piped()).stderr(Stdio::piped()).kill_on_drop(true);
    command
}

/// Why Java does not start.
#[derive(Debug, thiserror::Error)]
pub enum ProbeError {
    /// The child process can't be started.
    #[error(transparent)]
    Io(#[from] std::io::Error),
    /// The child has ended without a message.
    #[error("{0}")]
    FailedSilently(ExitStatus),
    /// The child has failed. This is the beginning of its standard error.
    #[error("{0}")]
    Failed(String),
}

/// Starts a child that has nothing to do, and returns the version of its Java.
///
/// # Errors
/// [`ProbeError`].
pub async fn probe(program: &Path, libjvm: &Path) -> Result<String, ProbeError> {
    let ended = child_command(program, libjvm).stdin(Stdio::null()).output().await?;
    match Frame::read(&mut ended.stdout.as_slice()) {
        Ok(Some(Frame::Ready { version })) => Ok(version),
        _ if ended.stderr.is_empty() => Err(ProbeError::FailedSilently(ended.status)),
        _ => {
            let stderr = String::from_utf8_lossy(&ended.stderr);
            Err(ProbeError::Failed(stderr.trim().chars().take(MESSAGE_BYTES_MAX).collect()))
        }
    }
}

/// The directory of the Java runtime that contains this library: the parent of its `lib`.
fn runtime_of(libjvm: &Path) -> Vec<PathBuf> {
    let library = libjvm.canonicalize().unwrap_or_else(|_| libjvm.to_path_buf());
    let lib = library.ancestors().find(|path| path.file_name().is_some_and(|name| name == "lib"));
    lib.and_then(Path::parent).map(Path::to_path_buf).into_iter().collect()
}

async fn write(mut input: ChildStdin, mut frames: mpsc::Receiver<Vec<u8>>) {
    while let Some(mut bytes) = frames.recv().await {
        while bytes.len() < 64 << 10
            && let Ok(more) = frames.try_recv()
        {
            bytes.extend(more);
        }
        if input.write_all(&bytes).await.is_err() {
            return;
        }
    }
}

async fn read(output: ChildStdout, events: mpsc::Sender<Event>) {
    let mut output = BufReader::new(output);
    loop {
        let mut length = [0; 4];
        let frame = async {
            output.read_exact(&mut length).await?;
            let mut bytes = vec![0; frame::checked(length)?];
            output.read_exact(&mut bytes).await?;
            Frame::decode(&bytes).ok_or_else(frame::damaged)
        };
        let event = frame.await.map_or(Event::Ended, Event::Frame);
        let is_last = matches!(event, Event::Ended);
        if events.send(event).await.is_err() || is_last {
            return;
        }
    }
}

/// Logs the messages of the child and its JVM, and remembers the last one.
async fn listen(stderr: tokio::process::ChildStderr, last: Arc<Mutex<String>>) {
    let mut lines = BufReader::new(stderr.take(64 << 20)).split(b'\n');
    while let Ok(Some(line)) = lines.next_segment().await {
        let text: String = String::from_utf8_lossy(&line[..line.len().min(MESSAGE_BYTES_MAX)])
            .chars()
            .map(|c| if c.is_control() { ' ' } else { c })
            .collect();
        let text = text.trim().trim_start_matches('#').trim();
        if !text.is_empty() {
            tracing::debug!(text, "Java says");
            *last.lock() = text.to_string();
        }
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use tokio::time::advance;

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn a_jvm_that_hangs_the_child_is_left_out_if_the_child_answers_others() {
        for answers_others in [true, false] {
            let (_java, mut supervisor) = java(Options { libjvm: None, program: PathBuf::new() });
            let start = |supervisor: &mut Supervisor| {
                let mut silent = tokio::process::Command::new("sleep");
                silent.arg("60").stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped());
                supervisor.watch(silent.kill_on_drop(true).spawn().unwrap()).unwrap();
            };
            let ask = |supervisor: &mut Supervisor, target: &Arc<Target>| {
                let (answer, answered) = oneshot::channel();
                let limit = Duration::from_secs(1);
                supervisor.take(Ask { target: Arc::clone(target), question: Vec::new(), limit, answer });
                answered
            };
            start(&mut supervisor);
            let hostile = Arc::new(Target::new(Vec::new()));
            let good = Arc::new(Target::new(Vec::new()));
            let hung = ask(&mut supervisor, &hostile);
            advance(Duration::from_secs(1) + GRACE).await;
            supervisor.check_timeouts();
            assert_eq!(hung.await.unwrap().unwrap_err().kind, FaultKind::TimedOut);
            if answers_others {
                supervisor.event(Event::Frame(Frame::Answer { id: PROBE, answer: vec![worker::OTHER] }));
            }
            let disturbed = ask(&mut supervisor, &good);
            advance(STUCK_AFTER).await;
            supervisor
                .child
                .as_mut()
                .unwrap()
                .waiting
                .values_mut()
                .for_each(|waiting| waiting.until += STUCK_AFTER);
            supervisor.check_timeouts();
            assert!(supervisor.child.is_none(), "it was ended");
            assert!(disturbed.await.unwrap().unwrap_err().text.contains("had to be restarted"));

            start(&mut supervisor);
            let again = ask(&mut supervisor, &hostile);
            let left_out = supervisor.child.as_ref().unwrap().waiting.is_empty();
            assert_eq!(left_out, answers_others);
            if left_out {
                let fault = again.await.unwrap().unwrap_err();
                assert!(fault.text.contains("excluded for 30 s more"), "{fault}");
            }
            let _answered = ask(&mut supervisor, &good);
            assert!(!supervisor.child.as_ref().unwrap().waiting.is_empty(), "the others are asked");
        }
    }
}
