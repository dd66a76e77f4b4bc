//! One kept shell: started once, runs one check at a time, and is killed if its state is uncertain.

use std::pin::pin;
use std::sync::Arc;
use std::task::{Context, Poll, Wake, Waker};
use std::time::Duration;

use parking_lot::Mutex;
use tokio::runtime::Handle;
use tokio::sync::OwnedSemaphorePermit;
use tokio::time::{Instant, timeout, timeout_at};

use super::super::channel::{Event, Session, Writer};
use super::super::connection::Inner;
use super::super::error::Error;
use super::super::linger::Linger;
use super::super::quote;
use super::super::state::{Identity, Isolation, Parked, Remembered};
use super::bootstrap;
use super::frame::Frame;
use super::{CheckEnd, CheckLimits, CheckOutput, Script};

/// How long it may take until the login, including its start-up files, has started the shell.
const START_TIMEOUT: Duration = Duration::from_secs(15);
/// How many bytes start-up files may print.
const NOISE_MAX: u64 = 256 * 1024;
/// How long after a check's end the shell may take to report that no processes were left behind.
const SETTLE_TIMEOUT: Duration = Duration::from_millis(500);

pub(super) struct Kept {
    connection: Arc<Inner>,
    /// The shell's session. It is `None` only after the shell has ended.
    session: Option<Session>,
    writer: Arc<Writer>,
    pub(super) identity: Identity,
    remembered: Remembered,
    /// Whether a check is running, or may have left something behind.
    is_dirty: bool,
}

/// The result of starting a shell.
pub(super) enum Started {
    Shell(Kept),
    /// The node does not start a POSIX shell. Contains what it printed instead.
    NoShell(String),
}

/// Watches a parked shell for output or its end. It is a waker and not a spawned future, because a shell is parked after every check
/// and hardly ever prints anything then.
struct Listener {
    connection: Arc<Inner>,
    identity: Identity,
    session: Arc<Mutex<Option<Session>>>,
    runtime: Handle,
}

impl Listener {
    fn listen(self: Arc<Self>) {
        let mut parked = self.session.lock();
        let Some(session) = parked.take() else { return };
        let waker = Waker::from(Arc::clone(&self));
        *parked = if_silent(&self.connection, session, self.identity, &waker);
    }
}

impl Wake for Listener {
    fn wake(self: Arc<Self>) {
        self.runtime.clone().spawn(async move { self.listen() });
    }
}

/// Returns the session if its shell has neither ended nor printed anything. `waker` is woken when that may have changed.
fn if_silent(
    connection: &Arc<Inner>,
    mut session: Session,
    identity: Identity,
    waker: &Waker,
) -> Option<Session> {
    let polled = pin!(session.next()).poll(&mut Context::from_waker(waker));
    let Poll::Ready(event) = polled else { return Some(session) };
    let mut ended = Kept::new(connection, session, identity);
    ended.is_dirty = matches!(event, Event::Stdout(_) | Event::Stderr(_));
    None
}

/// The result of a check, and the shell if it can run another one.
pub(super) type Ran = (Result<CheckOutput, Error>, Option<Kept>);

impl Kept {
    fn new(connection: &Arc<Inner>, session: Session, identity: Identity) -> Self {
        let writer = session.writer();
        Self {
            connection: connection.clone(),
            session: Some(session),
            writer,
            identity,
            remembered: Remembered::default(),
            is_dirty: false,
        }
    }

    /// Turns the login shell on `session` into a kept shell. Takes at most [`START_TIMEOUT`].
    pub(super) async fn start(connection: &Arc<Inner>, mut session: Session) -> Result<Started, Error> {
        let nonce = quote::nonce();
        let writer = session.writer();
        let mut stdout = Frame::new(&nonce, 1024);
        let mut stderr = Frame::new(&nonce, 1024);
        let starting = async {
            writer
                .data_bytes(bootstrap::hello(&nonce))
                .await
                .map_err(|_| connection.unreachable("closed"))?;
            while stdout.value().is_none() && stdout.total() + stderr.total() <= NOISE_MAX {
                match session.next().await {
                    Event::Stdout(data) => stdout.push(&data),
                    Event::Stderr(data) => stderr.push(&data),
                    Event::Closed | Event::Failure if connection.is_ended() => {
                        return Err(connection.unreachable("closed"));
                    }
                    Event::Closed | Event::Failure => break,
                    Event::Exit(_) | Event::Signal(_) | Event::Eof => {}
                }
            }
            Ok(())
        };
        let in_time = timeout(START_TIMEOUT, starting).await.ok().transpose()?.is_some();
        if let Some(value) = stdout.value() {
            return Ok(match Identity::parse(value) {
                Some(identity) => Started::Shell(Self::new(connection, session, identity)),
                None => Started::NoShell("an invalid answer".to_owned()),
            });
        }
        let (printed, _) = if stdout.total() > 0 { stdout.finish() } else { stderr.finish() };
        if !in_time {
            let error = connection.login_hangs("a shell", &printed, START_TIMEOUT);
            connection.wait_for_hung_login(session, error.clone());
            return Err(error);
        }
        let printed: String = String::from_utf8_lossy(&printed).trim().to_owned();
        Ok(Started::NoShell(if printed.is_empty() { "nothing".to_owned() } else { printed }))
    }

    /// Lets the shell wait for its next check. Output is still read, because unread output would stall the session.
    /// Any output means that another process writes to the shell's output, so the shell can't be used again.
    pub(super) fn park(mut self) -> Parked {
        let connection = Arc::clone(&self.connection);
        let identity = self.identity;
        let session = Arc::new(Mutex::new(self.session.take()));
        Arc::new(Listener {
            connection,
            identity,
            session: Arc::clone(&session),
            runtime: Handle::current(),
        })
        .listen();
        Parked { session, identity, remembered: std::mem::take(&mut self.remembered), since: Instant::now() }
    }

    /// Returns the parked shell, unless it ended or printed something while it waited.
    pub(super) fn claim(connection: &Arc<Inner>, mut parked: Parked) -> Option<Self> {
        let session = parked.session.lock().take()?;
        let session = if_silent(connection, session, parked.identity, Waker::noop())?;
        let mut kept = Self::new(connection, session, parked.identity);
        kept.remembered = std::mem::take(&mut parked.remembered);
        Some(kept)
    }

    /// Runs one check. The `permits` are returned when it has ended, or, if it must be killed, when its processes are gone.
    pub(super) async fn run(
        mut self,
        script: Script<'_>,
        limit: Duration,
        limits: CheckLimits,
        permits: Vec<OwnedSemaphorePermit>,
    ) -> Ran {
        let Some(mut session) = self.session.take() else {
            return (Err(self.connection.lost()), None);
        };
        for permit in permits {
            session.hold(permit);
        }
        // From here on, dropping this kills the shell.
        self.is_dirty = true;
        let session = self.session.insert(session);

        let started = Instant::now();
        let deadline = started + limit;
        let nonce = quote::nonce();
        let mut stdout = Frame::new(&nonce, limits.kept_bytes);
        let mut stderr = Frame::new(&nonce, limits.kept_bytes);
        let text = bootstrap::check(script, &nonce, &mut self.remembered);
        let sent = async {
            if self.writer.data_bytes(text).await.is_err() {
                return CheckWatch::Died;
            }
            watch(session, &mut stdout, &mut stderr, limits.output_bytes_max).await
        };
        let seen = timeout_at(deadline, sent).await;
        let duration = started.elapsed();
        let end = match seen {
            Ok(CheckWatch::Ended(code)) => CheckEnd::Exited(code),
            Ok(CheckWatch::TooMuch) => CheckEnd::TooMuchOutput,
            Ok(CheckWatch::Died) if self.connection.is_ended() => return (Err(self.connection.lost()), None),
            Ok(CheckWatch::Died) => {
                let detail = "the shell ended before the check".to_owned();
                return (
                    Err(Error::ConnectionLost { host: self.connection.endpoint.address(), detail }),
                    None,
                );
            }
            Err(_) => CheckEnd::TimedOut,
        };
        let mut left_processes = false;
        if matches!(end, CheckEnd::Exited(_)) {
            let linger = Linger::new(&self.connection, SETTLE_TIMEOUT);
            let left = limit.saturating_sub(duration).max(SETTLE_TIMEOUT);
            let settled = timeout(left, settle(session, linger, &mut stdout, &mut stderr)).await;
            left_processes = !matches!(settled, Ok(true));
            self.is_dirty = left_processes
                || stdout.has_stray()
                || stderr.has_stray()
                || self.identity.isolation == Isolation::None;
        }
        let (stdout, more_stdout) = stdout.finish();
        let (stderr, more_stderr) = stderr.finish();
        let truncated = more_stdout || more_stderr;
        let output =
            CheckOutput { stdout, stderr, end, duration, truncated, left_processes, without_shell: false };
        if self.is_dirty {
            return (Ok(output), None);
        }
        session.release();
        (Ok(output), Some(self))
    }
}

enum CheckWatch {
    Ended(i32),
    TooMuch,
    Died,
}

/// Reads until the check has ended or must be ended.
async fn watch(session: &mut Session, stdout: &mut Frame, stderr: &mut Frame, max: u64) -> CheckWatch {
    loop {
        match session.next().await {
            Event::Stdout(data) => stdout.push(&data),
            Event::Stderr(data) => stderr.push(&data),
            Event::Closed | Event::Failure | Event::Exit(_) | Event::Signal(_) => return CheckWatch::Died,
            Event::Eof => {}
        }
        if let Some(value) = stdout.value() {
            let code = std::str::from_utf8(value).ok().and_then(|value| value.parse().ok());
            return code.map_or(CheckWatch::Died, CheckWatch::Ended);
        }
        if stdout.total() > max || stderr.total() > max {
            return CheckWatch::TooMuch;
        }
    }
}

/// Reads until the shell reports whether processes were left behind. Returns true if there are none.
async fn settle(session: &mut Session, mut linger: Linger, stdout: &mut Frame, stderr: &mut Frame) -> bool {
    loop {
        if let Some(value) = stderr.value() {
            return value == b"0";
        }
        match linger.next(session).await {
            Some(Event::Stdout(data)) => stdout.push(&data),
            Some(Event::Stderr(data)) => stderr.push(&data),
            Some(Event::Eof) => {}
            _ => return false,
        }
    }
}

impl Drop for Kept {
    fn drop(&mut self) {
        let (true, Some(session)) = (self.is_dirty, self.session.take()) else { return };
        // Drop the session first: remaining output is then read while the shell is being killed.
        drop(session);
        let Ok(runtime) = Handle::try_current() else { return };
        let connection = self.connection.clone();
        let identity = self.identity;
        connection.orphans.add_shell(identity);
        if connection.is_ended() || connection.orphans.hung_logins.admit().is_err() {
            return;
        }
        runtime.spawn(async move {
            if connection.run_aside(&identity.kill()).await {
                connection.orphans.remove_shell(identity);
            }
        });
    }
}
