//! An authenticated SSH connection and its sessions.

use std::ops::Deref;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use parking_lot::Mutex;
use rscaler_util::erased::Erased;
use russh::{ChannelOpenFailure, Disconnect};
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::sync::{Semaphore, oneshot, watch};
use tokio::time::{Instant, timeout_at};
use tracing::debug;

use super::ConnectFailure;
use super::channel::{Event, Session, SessionCount, SessionSlot};
use super::dial::{Dialer, Dialled};
use super::endpoint::Endpoint;
use super::error::{Error, QUOTED_CHARS_MAX};
use super::quote;
use super::state::{LastSudoAnswer, Orphans, Shells, Spare, Tools};
use rscaler_lease::awake::timeout;

/// How long the server may take to open a channel or to answer a request.
pub(super) const ANSWER_TIMEOUT: Duration = Duration::from_secs(10);
/// The maximum number of attempts to open a session if the server closes it before answering. Dropbear 2022.82 to 2024.85 closes a new
/// session whenever the program of another one ends.
const SESSION_TRIES_MAX: usize = 20;
/// How long it may take to run a script that ends another process.
const KILL_TIMEOUT: Duration = Duration::from_secs(8);

/// A kept connection to one node. Cheap to clone; all clones share the connection.
#[derive(Clone)]
pub struct Connection {
    pub(super) inner: Erased<InUse>,
}

pub(super) struct Inner {
    pub(super) endpoint: Arc<Endpoint>,
    pub(super) dialer: Arc<Dialer>,
    pub(super) dialled: Dialled,
    /// The connection to the jump host. Holding it keeps it open.
    via: Option<Connection>,
    /// The number of sessions that this peer has open on the server.
    pub(super) sessions: SessionCount,
    /// Limits the number of concurrent commands.
    pub(super) commands: Arc<Semaphore>,
    pub(super) shells: Shells,
    /// The processes that must still be ended on the node. All successive connections to the node share this list.
    pub(super) orphans: Arc<Orphans>,
    retired: AtomicBool,
    /// Whether the connection is closed when its last user is done.
    ends_unused: AtomicBool,
    uses: AtomicUsize,
    last_used: Mutex<Instant>,
    /// Whether old markers were already deleted over this connection.
    pub(super) swept: AtomicBool,
    /// What the first command found out about the node.
    pub(super) tools: OnceLock<Tools>,
    /// Whether sudo has only worked with a terminal (`requiretty`).
    pub(super) sudo_needs_terminal: AtomicBool,
    /// Whether sudo lets this login become root.
    pub(super) sudo_answer: LastSudoAnswer,
    pub(super) spare: Spare,
    /// Whether the node has no POSIX shell, but its last check succeeded. Such a node will probably never have one.
    pub(super) runs_plain_checks: AtomicBool,
}

/// Counts the users of a connection, so that one in use is not closed as idle.
pub(super) struct InUse(Arc<Inner>);

impl InUse {
    fn new(inner: &Arc<Inner>) -> Self {
        inner.uses.fetch_add(1, Ordering::SeqCst);
        *inner.last_used.lock() = Instant::now();
        Self(inner.clone())
    }
}

impl Deref for InUse {
    type Target = Arc<Inner>;

    fn deref(&self) -> &Arc<Inner> {
        &self.0
    }
}

impl Drop for InUse {
    fn drop(&mut self) {
        *self.0.last_used.lock() = Instant::now();
        let was_last = self.0.uses.fetch_sub(1, Ordering::SeqCst) == 1;
        if was_last && self.0.ends_unused.load(Ordering::SeqCst) {
            self.0.close();
        }
    }
}

/// Why no session could be opened.
pub(super) enum OpenError {
    /// The server allows no further session (MaxSessions).
    Full,
    Other(Error),
}

impl Connection {
    pub(super) fn from_inner(inner: &Arc<Inner>) -> Self {
        Self { inner: Erased::new(InUse::new(inner)) }
    }

    pub(super) fn dialled(&self) -> &Dialled {
        &self.inner.dialled
    }

    /// `host:port` of the node.
    pub fn address(&self) -> String {
        self.inner.endpoint.address()
    }

    /// Whether the connection is open, as far as this peer knows.
    pub fn is_open(&self) -> bool {
        self.inner.is_usable()
    }

    /// Closes the connection. Running work fails with [`Error::ConnectionLost`].
    pub fn close(&self) {
        self.inner.close();
    }

    /// Opens a TCP connection from the node to another host.
    ///
    /// # Errors
    /// [`Error::Unreachable`].
    pub async fn open_tcp(
        &self,
        host: &str,
        port: u16,
    ) -> Result<impl AsyncRead + AsyncWrite + Unpin + Send + 'static + use<>, Error> {
        self.inner.dialled.open_tcp(host, port).await
    }
}

impl std::fmt::Debug for Connection {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Connection").field("address", &self.address()).finish_non_exhaustive()
    }
}

impl Inner {
    pub(super) fn new(
        endpoint: Arc<Endpoint>,
        dialer: Arc<Dialer>,
        dialled: Dialled,
        via: Option<Connection>,
        orphans: Arc<Orphans>,
    ) -> Arc<Self> {
        let options = &dialer.options;
        Arc::new(Self {
            commands: Arc::new(Semaphore::new(options.commands_per_connection.max(1))),
            shells: Shells::new(options.shells_per_connection.max(1)),
            orphans,
            endpoint,
            dialled,
            via,
            sessions: watch::Sender::new(0),
            retired: AtomicBool::new(false),
            ends_unused: AtomicBool::new(false),
            uses: AtomicUsize::new(0),
            last_used: Mutex::new(Instant::now()),
            swept: AtomicBool::new(false),
            tools: OnceLock::new(),
            sudo_needs_terminal: AtomicBool::new(false),
            sudo_answer: LastSudoAnswer::default(),
            spare: Spare::default(),
            runs_plain_checks: AtomicBool::new(false),
            dialer,
        })
    }

    pub(super) fn is_usable(&self) -> bool {
        !self.retired.load(Ordering::SeqCst) && !self.dialled.handle.is_closed()
    }

    pub(super) fn is_ended(&self) -> bool {
        self.dialled.handle.is_closed()
    }

    /// How long the connection has been unused. Zero while it is in use.
    pub(super) fn idle_for(&self) -> Duration {
        if self.uses.load(Ordering::SeqCst) > 0 { Duration::ZERO } else { self.last_used.lock().elapsed() }
    }

    /// Closes the connection now, or when its last user is done.
    pub(super) fn close_when_unused(self: &Arc<Self>) {
        self.ends_unused.store(true, Ordering::SeqCst);
        if self.uses.load(Ordering::SeqCst) == 0 {
            self.close();
        }
    }

    /// Disconnects, and then cuts the TCP stream, which ends the connection in any state.
    pub(super) fn close(self: &Arc<Self>) {
        if self.retired.swap(true, Ordering::SeqCst) {
            return;
        }
        let this = self.clone();
        let Ok(runtime) = tokio::runtime::Handle::try_current() else {
            self.dialled.cut.cancel();
            return;
        };
        runtime.spawn(async move {
            this.shells.close_all();
            this.spare.close();
            let goodbye = this.dialled.handle.disconnect(Disconnect::ByApplication, "", "");
            let _ = timeout(Duration::from_secs(1), goodbye).await;
            let _ = timeout(Duration::from_secs(1), async {
                while !this.dialled.handle.is_closed() {
                    tokio::time::sleep(Duration::from_millis(20)).await;
                }
            })
            .await;
            this.dialled.cut.cancel();
        });
    }

    pub(super) fn lost(&self) -> Error {
        Error::ConnectionLost { host: self.endpoint.address(), detail: self.dialled.why("it was closed") }
    }

    /// The error for a failure before anything was started.
    pub(super) fn unreachable(&self, detail: &str) -> Error {
        Error::Unreachable {
            host: self.endpoint.address(),
            cause: ConnectFailure::Other,
            detail: self.dialled.why(detail),
        }
    }

    /// Lets the pool replace this connection by a new login, after a pause. Work that runs on it can finish.
    pub(super) fn mark_stale(&self) {
        self.dialled.is_stale.store(true, Ordering::SeqCst);
    }

    /// The error for a refusal of the node. The account may be repaired later, so this also marks the connection as stale.
    pub(super) fn refused(&self, detail: impl Into<String>) -> Error {
        self.mark_stale();
        Error::Refused { host: self.endpoint.address(), detail: detail.into() }
    }

    pub(super) fn took_too_long(&self, what: &str, after: Duration) -> Error {
        Error::Timeout { host: self.endpoint.address(), what: what.into(), after }
    }

    /// Builds the error for a login that hangs before it starts `what`. `printed` is the login's output so far.
    pub(super) fn login_hangs(&self, what: &str, printed: &[u8], after: Duration) -> Error {
        let printed: String =
            String::from_utf8_lossy(printed).trim().chars().take(QUOTED_CHARS_MAX).collect();
        let hint = match printed.as_str() {
            "" => "; the login may wait for a start-up file, or for a dead mount".to_owned(),
            printed => format!("; a start-up file may wait for input, the login printed: {printed}"),
        };
        self.took_too_long(&format!("starting {what} (nothing was started{hint})"), after)
    }

    /// Starts no further shell on the node until the login on `session` has ended, or its pause is over.
    pub(super) fn wait_for_hung_login(&self, mut session: Session, error: Error) {
        let orphans = Arc::clone(&self.orphans);
        let pause = orphans.hung_logins.record(error);
        tokio::spawn(async move {
            let ended = async {
                // Close stdin, so that the login ends as soon as it is no longer blocked.
                let _ = session.writer().eof().await;
                has_exited(&mut session).await
            };
            if timeout(pause, ended).await.is_ok() {
                orphans.hung_logins.end_pause();
            }
        });
    }

    async fn start_session(self: &Arc<Self>, command: &str) -> Result<Session, OpenError> {
        for _ in 0..SESSION_TRIES_MAX {
            let slot = SessionSlot::take(&self.sessions, self.clone());
            let channel = self.dialled.handle.channel_open_session().await.map_err(|error| match error {
                russh::Error::ChannelOpenFailure(
                    ChannelOpenFailure::ConnectFailed | ChannelOpenFailure::ResourceShortage,
                ) => OpenError::Full,
                russh::Error::ChannelOpenFailure(reason) => OpenError::Other(
                    self.refused(format!("it refused to open a session: {}", reason.description())),
                ),
                error => OpenError::Other(self.unreachable(&error.to_string())),
            })?;
            let mut session = Session::new(channel, slot);
            if session.writer().exec(true, command).await.is_err() {
                return Err(OpenError::Other(self.unreachable("the connection was closed")));
            }
            if session.is_answered().await {
                return Ok(session);
            }
        }
        Err(OpenError::Other(self.refused("it closes each session before it starts anything")))
    }

    /// Opens a session and has the login shell run `command`. Cancel safe: the session is still opened in the background, and
    /// then closed.
    pub(super) async fn open(self: &Arc<Self>, command: String) -> Result<Session, OpenError> {
        let (send, receive) = oneshot::channel();
        let this = self.clone();
        tokio::spawn(async move {
            let _ = send.send(this.start_session(&command).await);
        });
        match timeout(ANSWER_TIMEOUT, receive).await {
            Ok(Ok(result)) => result,
            Ok(Err(_)) => Err(OpenError::Other(self.unreachable("the connection was closed"))),
            Err(_) => {
                // The connection is closed, because a server that does not answer this request will not answer anything else.
                self.close();
                Err(OpenError::Other(
                    self.took_too_long("opening a session (nothing was started)", ANSWER_TIMEOUT),
                ))
            }
        }
    }

    /// Like [`Inner::open`], but if the server has no free session, waits for one until `deadline`.
    pub(super) async fn open_when_free(
        self: &Arc<Self>,
        command: &str,
        deadline: Instant,
    ) -> Result<Session, Error> {
        let started = Instant::now();
        let mut count = self.sessions.subscribe();
        loop {
            count.mark_unchanged();
            match self.open(command.to_owned()).await {
                Ok(session) => return Ok(session),
                Err(OpenError::Other(error)) => return Err(error),
                Err(OpenError::Full) => {}
            }
            // Close sessions that only wait for a command or a check. They can be opened again at any time.
            if !self.spare.close() {
                self.shells.close_one_idle();
            }
            // The server may free a session without a notice here (if its process ended late), so also try at intervals.
            let again = (Instant::now() + Duration::from_millis(250)).min(deadline);
            let _ = timeout_at(again, count.changed()).await;
            if Instant::now() >= deadline {
                return Err(self.refused(format!(
                    "no session became free within {:?} (its MaxSessions is too small for what runs there)",
                    started.elapsed()
                )));
            }
        }
    }

    /// Opens a second connection to the same node, for ending a process when this connection has no free session. The caller
    /// must close it.
    pub(super) async fn another(&self) -> Option<Arc<Self>> {
        match self.dialer.dial(&self.endpoint, self.via.as_ref().map(Connection::dialled)).await {
            Ok(dialled) => {
                let endpoint = self.endpoint.clone();
                let dialer = self.dialer.clone();
                Some(Self::new(endpoint, dialer, dialled, self.via.clone(), self.orphans.clone()))
            }
            Err(error) => {
                debug!(host = %self.endpoint.address(), %error, "no connection to end a process with");
                None
            }
        }
    }

    /// Runs a short shell script that ends processes, without waiting for other work: on this connection, or on a new one if
    /// the server allows no further session. Returns whether the script ran.
    pub(super) async fn run_aside(self: &Arc<Self>, script: &str) -> bool {
        let command = format!("exec sh -c {}", quote::word(script));
        let deadline = Instant::now() + KILL_TIMEOUT;
        let mut aside = None;
        let opening = async {
            match self.open(command.clone()).await {
                Ok(session) => return Some(session),
                Err(OpenError::Other(_)) => return None,
                Err(OpenError::Full) => {}
            }
            aside.insert(self.another().await?).open(command).await.ok()
        };
        let has_run = match timeout_at(deadline, opening).await {
            Ok(Some(session)) => self.finish_aside(session, deadline).await,
            Ok(None) => false,
            Err(_) => {
                // The node does not react at all, so this connection is useless.
                self.close();
                false
            }
        };
        if let Some(aside) = aside {
            aside.close();
        }
        has_run
    }

    async fn finish_aside(&self, mut session: Session, deadline: Instant) -> bool {
        if let Ok(has_run) = timeout_at(deadline, has_exited(&mut session)).await {
            self.orphans.hung_logins.forget();
            return has_run;
        }
        self.wait_for_hung_login(session, self.login_hangs("a shell", b"", KILL_TIMEOUT));
        false
    }
}

/// Waits until the session is closed. Returns whether its process has reported an exit code.
async fn has_exited(session: &mut Session) -> bool {
    let mut has_exited = false;
    loop {
        match session.next().await {
            Event::Exit(_) => has_exited = true,
            Event::Closed | Event::Failure => return has_exited,
            _ => {}
        }
    }
}
