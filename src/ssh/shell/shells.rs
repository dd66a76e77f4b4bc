//! Assigns checks to shells.
//!
//! Each connection has a few shells, so that a slow check does not delay the fast ones of its node. Shells are started when
//! needed. Each runs one check at a time, in order of arrival. Scripts that are known to be slow can't use all of them.

use std::hash::{DefaultHasher, Hash, Hasher};
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use futures::future::BoxFuture;
use tokio::sync::{OwnedSemaphorePermit, oneshot};
use tokio::time::{Instant, timeout_at};
use tracing::{Instrument, debug, warn};

use super::super::connection::{Connection, Inner, OpenError};
use super::super::error::Error;
use super::super::state::Identity;
use super::super::{interpreter, line_endings};
use super::kept::{Kept, Started};
use super::{CheckEnd, CheckLimits, CheckOutput, Script, bootstrap, raw};

/// The maximum size of a check's script.
const SCRIPT_BYTES_MAX: usize = 1024 * 1024;

const SECRET_IN_FILE: &str = "a script that names its interpreter with `#!` is saved in a file on the host, so it can't get a secret. Write it for sh";
const SECRET_IN_COMMAND_LINE: &str =
    "the host has no POSIX shell, so a script would be sent as a command line, and can't get a secret";

impl Connection {
    /// Runs a counter's script in a shell that is kept open; see [`crate::shell`]. `limit` bounds the wait for a free
    /// shell and the script itself. If the script fails, hangs or prints too much, the result is `Ok` and [`CheckOutput::end`]
    /// tells what happened.
    ///
    /// # Errors
    /// [`Error::Timeout`] if no shell was free in time or none could be started, [`Error::ConnectionLost`] if the connection or
    /// the shell ended during the check, [`Error::Invalid`] if the script contains NUL or is too long.
    ///
    /// Cancel safe: if the future is dropped, the script and all its processes are killed.
    pub fn run_check<'a>(
        &'a self,
        script: &'a str,
        limit: Duration,
        limits: CheckLimits,
    ) -> BoxFuture<'a, Result<CheckOutput, Error>> {
        self.run_secret_check(script, 0, limit, limits)
    }

    /// [`Connection::run_check`] for a script whose first `secret_bytes` contain a secret. That is only in the memory of the kept
    /// shell, and only while the check runs.
    ///
    /// # Errors
    /// Also [`Error::Invalid`] if the script would become a command line or a file. Then it was not sent.
    pub fn run_secret_check<'a>(
        &'a self,
        script: &'a str,
        secret_bytes: usize,
        limit: Duration,
        limits: CheckLimits,
    ) -> BoxFuture<'a, Result<CheckOutput, Error>> {
        Box::pin(async move { Ok(run(self, Script { text: script, secret_bytes }, limit, limits).await?.0) })
    }
}

/// Runs a check. Also returns the kept shell that ran it, if the host has a POSIX shell.
pub(super) async fn run(
    connection: &Connection,
    script: Script<'_>,
    limit: Duration,
    limits: CheckLimits,
) -> Result<(CheckOutput, Option<Identity>), Error> {
    let has_secret = script.secret_bytes > 0;
    if has_secret && interpreter::wrap_check(&line_endings::to_unix(script.text)).is_some() {
        return Err(Error::Invalid(SECRET_IN_FILE.into()));
    }
    if script.text.contains('\0') {
        return Err(Error::Invalid("a script can't hold a NUL byte".into()));
    }
    if script.text.len() > SCRIPT_BYTES_MAX {
        return Err(Error::Invalid(format!("a check's script has at most {SCRIPT_BYTES_MAX} bytes")));
    }
    let inner = &connection.inner;
    let shells = &inner.shells;
    let hash = {
        let mut hasher = DefaultHasher::new();
        script.text.hash(&mut hasher);
        hasher.finish()
    };
    let (permits, way) = find(inner, hash, limit).await?;
    let mut shell = None;
    let output = match way {
        Way::Shell(kept) => {
            shell = Some(kept.identity);
            let (output, back) = kept.run(script, limit, limits, permits).await;
            if let Some(back) = back {
                park(inner, back);
            }
            output?
        }
        Way::Raw if has_secret => return Err(Error::Invalid(SECRET_IN_COMMAND_LINE.into())),
        Way::Raw => {
            let output = raw::run(inner, script.text, limit, limits, permits).await?;
            inner.runs_plain_checks.store(output.end == CheckEnd::Exited(0), Ordering::SeqCst);
            output
        }
    };
    shells.remember_pace(hash, output.duration);
    Ok((output, shell))
}

fn take_idle(inner: &Arc<Inner>) -> Option<Kept> {
    loop {
        let parked = inner.shells.idle.lock().pop()?;
        if let Some(kept) = Kept::claim(inner, parked) {
            return Some(kept);
        }
    }
}

/// Lets the shell wait for its next check, if the connection is still usable.
fn park(inner: &Inner, kept: Kept) {
    if !inner.is_usable() {
        return;
    }
    inner.shells.idle.lock().push(kept.park());
    // If the connection was closed in the meantime, nobody else would close this shell.
    if !inner.is_usable() {
        inner.shells.close_all();
    }
}

enum Way {
    Shell(Kept),
    /// There is no POSIX shell. The node gets the script unchanged.
    Raw,
}

/// Finds an idle shell or starts one. If the node has no POSIX shell, returns [`Way::Raw`].
async fn find(
    inner: &Arc<Inner>,
    script: u64,
    limit: Duration,
) -> Result<(Vec<OwnedSemaphorePermit>, Way), Error> {
    let shells = &inner.shells;
    let deadline = Instant::now() + limit;
    let mut permits = Vec::with_capacity(2);
    if shells.is_slow(script) {
        let slow = timeout_at(deadline, shells.slow_places.clone().acquire_owned())
            .await
            .map_err(|_| no_free_shell(inner, limit))?;
        permits.extend(slow.ok());
    }
    loop {
        let place = timeout_at(deadline, shells.places.clone().acquire_owned())
            .await
            .map_err(|_| no_free_shell(inner, limit))?;
        let Ok(place) = place else { return Err(inner.lost()) };
        if shells.no_shell.lock().is_some() {
            permits.push(place);
            return Ok((permits, Way::Raw));
        }
        if let Some(kept) = take_idle(inner) {
            permits.push(place);
            return Ok((permits, Way::Shell(kept)));
        }
        // Start the shell in the background: if the login is slow, this check fails at its time limit, but the next one can
        // use the shell.
        let (send, receive) = oneshot::channel();
        let starting = inner.clone();
        tokio::spawn(
            async move {
                let started = start(&starting, place, deadline).await;
                if let Err(Ok(NewShell::Shell(kept, place))) = send.send(started) {
                    park(&starting, kept);
                    drop(place);
                }
            }
            .in_current_span(),
        );
        let slow = "starting a shell (nothing was started; slow start-up files or a low MaxSessions may be the reason)";
        let started = timeout_at(deadline, receive).await.map_err(|_| inner.took_too_long(slow, limit))?;
        match started.unwrap_or_else(|_| Err(inner.lost()))? {
            NewShell::Shell(kept, place) => {
                permits.push(place);
                return Ok((permits, Way::Shell(kept)));
            }
            NewShell::Raw(place) => {
                permits.push(place);
                return Ok((permits, Way::Raw));
            }
            NewShell::OneLess => {}
        }
    }
}

/// The error of a check that has waited in vain for a shell. If logins hang, it names that as the cause.
fn no_free_shell(inner: &Inner, limit: Duration) -> Error {
    let hung_login = inner.orphans.hung_logins.error();
    hung_login.unwrap_or_else(|| inner.took_too_long("waiting for a free shell (nothing was started)", limit))
}

/// The result of starting a new shell.
enum NewShell {
    Shell(Kept, OwnedSemaphorePermit),
    /// The node has no POSIX shell.
    Raw(OwnedSemaphorePermit),
    /// The server allows no further session, so the limit of shells was reduced by one. The check waits for one of the other shells.
    OneLess,
}

async fn start(
    inner: &Arc<Inner>,
    place: OwnedSemaphorePermit,
    deadline: Instant,
) -> Result<NewShell, Error> {
    let shells = &inner.shells;
    inner.orphans.hung_logins.admit()?;
    let session = match inner.open(bootstrap::COMMAND.to_owned()).await {
        Ok(session) => session,
        Err(OpenError::Other(error)) => return Err(error),
        Err(OpenError::Full) if inner.spare.close() => {
            inner.open_when_free(bootstrap::COMMAND, deadline).await?
        }
        Err(OpenError::Full) if shells.reduce_max() => {
            debug!(host = %inner.endpoint.address(), "the server's MaxSessions allows fewer shells");
            place.forget();
            return Ok(NewShell::OneLess);
        }
        Err(OpenError::Full) => inner.open_when_free(bootstrap::COMMAND, deadline).await?,
    };
    let started = Kept::start(inner, session).await?;
    inner.orphans.hung_logins.forget();
    match started {
        Started::Shell(kept) => {
            shells.started.fetch_add(1, Ordering::Relaxed);
            Ok(NewShell::Shell(kept, place))
        }
        Started::NoShell(printed) => {
            warn!(host = %inner.endpoint.address(), said = printed, "no POSIX shell, each check gets a session of its own");
            *shells.no_shell.lock() = Some(printed);
            inner.mark_stale();
            Ok(NewShell::Raw(place))
        }
    }
}
