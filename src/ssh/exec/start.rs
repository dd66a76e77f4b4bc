//! Starts the script of a request.

use std::future::Future;
use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::Ordering;

use tokio::sync::OwnedSemaphorePermit;
use tokio::time::{Instant, timeout_at};

use super::super::channel::{Event, Session, Writer};
use super::super::connection::{Connection, Inner};
use super::super::error::{Error, QUOTED_CHARS_MAX};
use super::super::state::Tools;
use super::super::{line_endings, quote};
use super::script::{self, Sweep, Terminal};
use super::{Request, Running, Sudo, drive, strict, unattended};
use rscaler_lease::awake;

/// How many bytes the login may print before the script is ready.
const NOISE_MAX: usize = 64 * 1024;

/// A command that waits on its node for its script. If this is dropped, nothing is started.
pub struct Prepared {
    /// Keeps the connection open, also if the pool replaces it meanwhile.
    connection: Connection,
    session: Session,
    request: Request,
    ready: Ready,
}

impl Prepared {
    /// Whether its marker is only in the node's memory. Then [`super::probe::Probe::NeverStarted`] proves nothing.
    pub fn has_volatile_marker(&self) -> bool {
        self.ready.has_volatile_marker
    }

    /// Sends the script.
    pub fn run(self) -> Running {
        drive::spawn(self.connection, self.session, self.request, self.ready)
    }
}

pub(super) async fn prepare(connection: &Connection, mut request: Request) -> Result<Prepared, Error> {
    request.validate()?;
    request.script = line_endings::to_unix(&request.script).into_owned();
    if request.is_strict {
        request.script = strict::script(&request.script);
    }
    let inner = &connection.inner;
    let deadline = Instant::now() + request.start_within;
    let place = match timeout_at(deadline, inner.commands.clone().acquire_owned()).await {
        Ok(place) => place.map_err(|_| inner.unreachable("closed"))?,
        Err(_) => {
            let what = "waiting for other commands on this host (nothing was started)";
            return Err(inner.took_too_long(what, request.start_within));
        }
    };
    let sudo = request.sudo.clone();
    let prepared = prepare_in(Arc::clone(inner), request, deadline, Some(place)).await;
    unattended::record(inner, sudo, prepared.as_ref().err());
    prepared
}

/// Starts a request that takes no place among the connection's commands.
/// Boxed because it is recursive: ending a command needs another command.
pub(super) fn begin(
    inner: Arc<Inner>,
    request: Request,
    deadline: Instant,
) -> Pin<Box<dyn Future<Output = Result<Running, Error>> + Send>> {
    Box::pin(async move { Ok(prepare_in(inner, request, deadline, None).await?.run()) })
}

async fn prepare_in(
    inner: Arc<Inner>,
    request: Request,
    deadline: Instant,
    place: Option<OwnedSemaphorePermit>,
) -> Result<Prepared, Error> {
    // For a request without a place, the deadline limits only the wait for a free session.
    let within = if place.is_some() {
        deadline.saturating_duration_since(Instant::now())
    } else {
        request.start_within
    };
    let needs_terminal = request.sudo.is_some() && inner.sudo_needs_terminal.load(Ordering::SeqCst);
    let mut terminal = if needs_terminal { Terminal::Yes } else { Terminal::No };
    let mut spare = if place.is_some() { inner.spare.take().await } else { None };
    loop {
        let mut session = match spare.take() {
            Some(session) => session,
            None => inner.open_when_free(&script::command(), deadline).await?,
        };
        let mut dialogue = Dialogue::new(&inner, &request, &session);
        let ready = match awake::timeout(within, dialogue.run(&mut session, terminal)).await {
            Ok(Err(_)) if terminal == Terminal::No && dialogue.sudo_wants_terminal() => {
                terminal = Terminal::AfterRefusal;
                continue;
            }
            Ok(ready) => ready,
            Err(_) => Err(inner.login_hangs("a command", dialogue.printed(), request.start_within)),
        };
        if let Some(place) = place {
            session.hold(place);
        }
        let ready = ready?;
        if terminal == Terminal::AfterRefusal {
            inner.sudo_needs_terminal.store(true, Ordering::SeqCst);
        }
        return Ok(Prepared { connection: Connection::from_inner(&inner), session, request, ready });
    }
}

/// The node waits for the script.
pub(super) struct Ready {
    /// The process group that must be killed to end it.
    pub(super) group: u32,
    /// The nonce of the outer program.
    pub(super) nonce: String,
    /// The inodes of the pipes for stdout and stderr, if other sessions can open them.
    pub(super) pipes: Option<[u64; 2]>,
    has_volatile_marker: bool,
}

struct Dialogue<'a> {
    inner: &'a Arc<Inner>,
    request: &'a Request,
    writer: Arc<Writer>,
    stdout: Vec<u8>,
    stderr: Vec<u8>,
}

impl<'a> Dialogue<'a> {
    fn new(inner: &'a Arc<Inner>, request: &'a Request, session: &Session) -> Self {
        Self { inner, request, writer: session.writer(), stdout: Vec::new(), stderr: Vec::new() }
    }

    /// Brings the node to the point where it waits for the script.
    async fn run(&mut self, session: &mut Session, terminal: Terminal) -> Result<Ready, Error> {
        let nonce = quote::nonce();
        let ask = quote::nonce();
        let sweep = match &self.request.fence {
            Some(_) if !self.inner.swept.swap(true, Ordering::SeqCst) => Sweep::Yes,
            _ => Sweep::No,
        };
        let tools = self.inner.tools.get();
        self.send(script::outer(self.request, &nonce, &ask, tools, sweep, terminal)).await?;
        let mut asked = false;
        let mut exit = None;
        loop {
            match session.next().await {
                Event::Stdout(data) => {
                    self.stdout.extend_from_slice(&data);
                    if let Some(answer) = find_answer(&self.stdout, nonce.as_bytes()) {
                        return self.parse_answer(&answer, nonce);
                    }
                }
                Event::Stderr(data) => {
                    self.stderr.extend_from_slice(&data);
                    if let Some(at) = find(&self.stderr, ask.as_bytes()) {
                        self.stderr.drain(..at + ask.len());
                        self.answer_sudo(asked).await?;
                        asked = true;
                    }
                }
                Event::Exit(code) => exit = Some(code),
                Event::Failure => return Err(self.inner.refused("it does not run commands")),
                Event::Closed if self.inner.is_ended() => return Err(self.inner.unreachable("closed")),
                Event::Closed => return Err(self.start_error(exit)),
                Event::Eof | Event::Signal(_) => {}
            }
            if self.stdout.len() + self.stderr.len() > NOISE_MAX {
                return Err(self.inner.refused("its login prints without end"));
            }
        }
    }

    async fn send(&self, line: String) -> Result<(), Error> {
        self.writer.data_bytes(line).await.map_err(|_| self.inner.unreachable("closed"))
    }

    /// Sends the password to sudo. If sudo asks again, the password was wrong.
    async fn answer_sudo(&self, asked: bool) -> Result<(), Error> {
        match &self.request.sudo {
            Some(Sudo { password: Some(password), .. }) if !asked => {
                self.send(format!("{}\n", password.expose())).await
            }
            _ => Err(self.inner.refused("sudo does not accept the password")),
        }
    }

    fn parse_answer(&self, answer: &str, nonce: String) -> Result<Ready, Error> {
        let words: Vec<&str> = answer.split(' ').collect();
        match (words.as_slice(), &self.request.fence) {
            // A process group of 0 or 1 is not accepted, because `kill` would treat it as a request to signal all processes.
            (["ready", group, found @ ..], _) => {
                if self.inner.tools.get().is_none()
                    && let [found, user, ..] = found
                    && let Some(tools) = Tools::read(found, user)
                {
                    // An error is ignored. It means that a concurrent command has already stored the same result.
                    let _ = self.inner.tools.set(tools);
                }
                let has_volatile_marker = found.first().is_some_and(|flags| flags.contains('v'));
                let inodes = found.get(2).and_then(|inodes| inodes.split_once(','));
                let pipes = inodes.and_then(|(stdout, stderr)| Some([stdout.parse().ok()?, stderr.parse().ok()?]));
                let group = group.parse().ok().filter(|group| *group > 1);
                group.map(|group| Ready { group, nonce, pipes, has_volatile_marker }).ok_or_else(|| {
                    let why =
                        "it does not report the process group of a command, so the command could not be ended";
                    self.inner.refused(why)
                })
            }
            (["fenced", other, state], Some(fence)) => Err(Error::Fenced {
                host: self.inner.endpoint.address(),
                token: fence.token.clone(),
                epoch: fence.epoch,
                other: other.parse().unwrap_or(fence.epoch),
                state: (*state).to_owned(),
            }),
            (["unmarked"], Some(_)) => Err(self
                .inner
                .refused("nothing was started, because the home directory, /var/tmp and /dev/shm are full or not writable")),
            _ => Err(Error::Protocol {
                host: self.inner.endpoint.address(),
                detail: "an invalid answer".into(),
            }),
        }
    }

    /// What the login or sudo has printed.
    fn printed(&self) -> &[u8] {
        if self.stderr.trim_ascii().is_empty() { &self.stdout } else { &self.stderr }
    }

    fn sudo_wants_terminal(&self) -> bool {
        self.request.sudo.is_some() && demands_terminal(&String::from_utf8_lossy(&self.stderr))
    }

    fn start_error(&self, exit: Option<u32>) -> Error {
        let printed: String =
            String::from_utf8_lossy(self.printed()).trim().chars().take(QUOTED_CHARS_MAX).collect();
        let exit = exit.map_or_else(|| "no exit code".to_owned(), |code| format!("exit code {code}"));
        let detail = match (printed.as_str(), &self.request.sudo) {
            ("", _) => format!("the command could not be started ({exit})"),
            (printed, Some(_)) => format!("sudo ({exit}): {printed}"),
            (printed, None) => format!("the command could not be started ({exit}): {printed}"),
        };
        if self.sudo_wants_terminal() || self.request.only_asks_sudo {
            // Don't mark the connection as stale: a new login would not help, and sudo's remembered answer would be lost.
            return Error::Refused { host: self.inner.endpoint.address(), detail };
        }
        self.inner.refused(detail)
    }
}

/// Whether sudo has said "sorry, you must have a tty to run sudo". Each translation of sudo 1.9.13 has one of these words.
fn demands_terminal(printed: &str) -> bool {
    let printed = printed.to_lowercase();
    let mut from_sudo = printed.lines().filter(|line| line.starts_with("sudo:"));
    from_sudo.any(|line| ["tty", "terminal", "конзол", "终端", "終端"].iter().any(|word| line.contains(word)))
}

/// Returns the rest of the line that starts with `nonce`, when the line is complete. Everything before it is ignored.
pub(super) fn find_answer(bytes: &[u8], nonce: &[u8]) -> Option<String> {
    let rest = &bytes[find(bytes, nonce)? + nonce.len()..];
    let end = rest.iter().position(|byte| *byte == b'\n')?;
    Some(String::from_utf8_lossy(&rest[..end]).trim().to_owned())
}

fn find(bytes: &[u8], what: &[u8]) -> Option<usize> {
    bytes.windows(what.len()).position(|window| window == what)
}

#[cfg(test)]
mod tests {
    use super::demands_terminal;

    #[test]
    fn the_demand_for_a_terminal_is_understood_in_other_languages() {
        for word in ["tty", "Terminal", "конзолу", "终端", "終端"] {
            assert!(demands_terminal(&format!("Welcome\nsudo: {word}\n")), "{word}");
        }
        assert!(!demands_terminal("stdin: is not a tty\nsudo: a password is required\n"));
    }
}
