//! Keeps this peer's session. A session tells the control plane that the peer is alive, and work is only assigned to peers
//! with a session.
//!
//! ```text
//!         opened and renewed          not renewed in time by our own clock
//!   none --------------------> held --------------------------------------> stalled
//!     ^                        |  ^------- the control plane still has it ----+ |
//!     +-- stop: closed --------+                                                |
//!     +-- the control plane has ended it, or can't be reached for too long -----+
//! ```
//!
//! While a session is stalled, the peer begins nothing new, but its work in progress goes on. It opens the session again with the
//! same boot id, and the answer tells whether it is still the same one. If the peer gives up first, it stops its work and uses a
//! new boot id, which tells the other peers so.

use std::time::Duration;

use rscaler_command::{Command, RejectionKind, Reply};
use rscaler_handle::{Handle, SubmitError};
use rscaler_model::{Actor, Capabilities};
use rscaler_state::{SESSION_TTL, State};
use tokio::time::{Instant, sleep, sleep_until};
use tokio_util::sync::CancellationToken;
use tracing::{debug, info, warn};

use rscaler_lease::awake;
use rscaler_lease::{Keeper, Moment};
use rscaler_scheduler::{WallClock, tick};

/// How long one attempt to open or renew a session may take. This is shorter than a session's lifetime, because a later answer
/// would be useless.
const TIMEOUT: Duration = Duration::from_millis(1000);
/// The pause after a failed attempt.
const RETRY_PAUSE: Duration = Duration::from_millis(100);
/// The pause after a refusal, which usually lasts longer.
const REFUSED_PAUSE: Duration = Duration::from_secs(1);
/// The loop wakes up at least this often, so that it notices a suspension of the machine.
const PULSE: Duration = Duration::from_millis(500);
/// Work without a lease ends this long before the control plane gives it to another peer.
const STALL_MARGIN: Duration = Duration::from_secs(5);
/// The minimum time for which a peer tries to resume its session, even after a long stall. If the other peers were suspended too, they
/// still have the session.
const ASK_MIN: Duration = Duration::from_secs(5);
/// How long to try to close the session.
const CLOSE_TIMEOUT: Duration = Duration::from_secs(3);

/// The facts about this peer that its session publishes, and how often the session is renewed.
#[derive(Clone, Debug)]
pub struct Options {
    /// The interval between renewals. Must be well below the usable time of the lease.
    pub renew_every: Duration,
    /// About how long it takes until a dead leader is replaced.
    pub election_timeout: Duration,
    /// What kinds of work this peer can do.
    pub capabilities: Capabilities,
    /// The URL of its API.
    pub api_url: String,
}

/// The loop that keeps this peer's session.
pub struct Session {
    handle: Handle,
    options: Options,
    keeper: Keeper,
    wall: WallClock,
    /// The upper half of the boot ids of this process. It differs from that of earlier processes of the same peer.
    process: u64,
}

/// Why a session is no longer held.
enum End {
    Stopped,
    /// The session's lease has expired. The string gives the reason.
    Lapsed(String),
}

impl Session {
    /// Creates the loop. It renews the lease of `keeper` and reports the time of the clock `wall`.
    pub fn new(handle: Handle, options: Options, keeper: Keeper, wall: WallClock) -> Session {
        Session { handle, options, keeper, wall, process: rand::random() }
    }

    /// Keeps a session open, and opens a new one if it is lost. After `drain` the session gets no new work; `stop` closes the
    /// session and ends the loop.
    pub async fn run(self, drain: CancellationToken, stop: CancellationToken) {
        while !drain.is_cancelled() {
            let boot = u128::from(self.process) << 64 | u128::from(rand::random::<u64>());
            let opened = tokio::select! {
                biased;
                () = stop.cancelled() => return,
                () = drain.cancelled() => break,
                opened = self.open(boot) => opened,
            };
            match opened {
                Some(session) => self.keep(boot, session, &drain, &stop).await,
                None => sleep(REFUSED_PAUSE).await,
            }
        }
        stop.cancelled().await;
    }

    /// Keeps the sessions of one boot id, and resumes them after stalls. Returns when the peer stops, or gives up on this boot id.
    async fn keep(&self, boot: u128, mut session: u64, drain: &CancellationToken, stop: &CancellationToken) {
        let mut valid_until = self.keeper.now();
        while let End::Lapsed(why) = self.hold(session, &mut valid_until, drain, stop).await {
            self.keeper.suspend();
            warn!(session, why, "the lease has run out: nothing new begins until it is renewed");
            let opened = tokio::select! {
                biased;
                () = stop.cancelled() => break,
                opened = self.open(boot) => opened,
                () = self.give_up(valid_until) => None,
            };
            if opened != Some(session) {
                self.keeper.lapse();
                warn!(session, why, "the session is over, all work under it stops");
            }
            let Some(opened) = opened else { return };
            session = opened;
        }
        self.keeper.lapse();
        self.close(session, false).await;
    }

    /// Waits until shortly before another peer may get the work of a session whose lease ended at `valid_until`.
    async fn give_up(&self, valid_until: Moment) {
        awake::sleep(ASK_MIN).await;
        while self.keeper.now()
            < valid_until + self.handle.read(State::stall_grace).saturating_sub(STALL_MARGIN)
        {
            sleep(PULSE).await;
        }
    }

    /// Opens a session, or resumes the one with this boot id. `None` if the control plane does not know this peer.
    async fn open(&self, boot: u128) -> Option<u64> {
        loop {
            let command = Command::OpenSession {
                peer: self.handle.local(),
                boot,
                capabilities: self.options.capabilities.clone(),
                api_url: self.options.api_url.clone(),
                wall: (self.wall)(),
            };
            match self.submit(TIMEOUT, command).await {
                Ok(Reply::Session { epoch, .. }) => {
                    info!(session = epoch, "session opened");
                    return Some(epoch);
                }
                Ok(other) => warn!(?other, "an unexpected answer to the opening of a session"),
                Err(SubmitError::Rejected(rejection)) => {
                    warn!(%rejection, "no session is opened for this peer");
                    if rejection.kind == RejectionKind::NotFound {
                        return None;
                    }
                    sleep(REFUSED_PAUSE).await;
                }
                Err(SubmitError::Engine(error)) => {
                    debug!(%error, "a session could not be opened yet");
                    sleep(RETRY_PAUSE).await;
                }
            }
        }
    }

    /// Renews a session, and notes in `valid_until` how long its lease lasts.
    async fn hold(
        &self,
        session: u64,
        valid_until: &mut Moment,
        drain: &CancellationToken,
        stop: &CancellationToken,
    ) -> End {
        // The session may have been opened by an earlier attempt, and so be older than its answer. Only a renewal tells when
        // its lifetime begins.
        let deadline = Instant::now() + SESSION_TTL * 2;
        let mut has_begun = false;
        let mut next = Instant::now();
        let mut renewal = None;
        // Whether the last renewal succeeded, with the present leader.
        let mut is_steady = false;
        let mut leadership = self.handle.leadership();
        let mut draining = std::pin::pin!(async {
            drain.cancelled().await;
            self.close(session, true).await;
            std::future::pending::<()>().await;
        });
        loop {
            let left = if has_begun {
                self.keeper.left()
            } else {
                deadline.saturating_duration_since(Instant::now())
            };
            if left.is_zero() {
                let why = if has_begun { "it could not be renewed in time" } else { "it was never renewed" };
                return End::Lapsed(why.to_string());
            }
            tokio::select! {
                biased;
                () = stop.cancelled() => return End::Stopped,
                () = sleep(left.min(PULSE)) => {}
                (sent, answer) = async { renewal.as_mut().expect("guarded by the condition").await },
                    if renewal.is_some() =>
                {
                    renewal = None;
                    next = Instant::now() + RETRY_PAUSE;
                    match answer {
                        Ok(Reply::Session { ttl_ms, .. }) => {
                            let ttl = Duration::from_millis(u64::from(ttl_ms));
                            *valid_until = sent + rscaler_lease::usable(ttl);
                            self.keeper.hold(session, *valid_until);
                            (has_begun, is_steady) = (true, true);
                            next = Instant::now() + self.pause();
                        }
                        Ok(other) => return End::Lapsed(format!("an unexpected answer: {other:?}")),
                        Err(SubmitError::Rejected(rejection)) => return End::Lapsed(rejection.message),
                        Err(SubmitError::Engine(error)) => debug!(session, %error, "not renewed"),
                    }
                }
                Ok(()) = leadership.changed() => {
                    if leadership.borrow_and_update().leader.is_some() {
                        // The lifetime counts from when the renewal was sent. A renewal that waited for this leader would have
                        // lost half of it by the time it is answered, so send a new one.
                        (renewal, is_steady) = (None, false);
                        next = Instant::now();
                    }
                }
                () = sleep_until(next), if renewal.is_none() => {
                    let peer = self.handle.local();
                    let may_wait = std::mem::take(&mut is_steady) && self.keeper.left() > self.needed();
                    // While writes are rare, the renewal may wait as long as the lease allows. A write outside the usual rhythm can
                    // make it wait for most of a long interval, and a timeout would cause a second renewal.
                    let is_quiet = self.handle.read(tick::write_interval) > tick::EVERY;
                    let spare = (self.keeper.left() + tick::LEAD * 2).saturating_sub(self.needed());
                    let wait_limit = if is_quiet { spare } else { TIMEOUT };
                    renewal = Some(Box::pin(async move {
                        let sent = self.keeper.now();
                        let command = Command::RenewSession { peer, epoch: session, wall: (self.wall)() };
                        if may_wait {
                            (sent, self.handle.submit_unhurried(wait_limit, Actor::Peer(peer), command).await)
                        } else {
                            (sent, self.submit(TIMEOUT, command).await)
                        }
                    }));
                }
                () = &mut draining => {}
            }
        }
    }

    /// How much of the lease must be left for a renewal to wait for the next write. It covers the wait for a tick, and a change of
    /// leader at the end of that wait.
    fn needed(&self) -> Duration {
        (tick::EVERY + self.options.election_timeout) * 2
    }

    /// The time from an answer to the next renewal. While the leader writes rarely, it is longer, as far as the lease allows.
    fn pause(&self) -> Duration {
        let affordable = self.keeper.left().saturating_sub(self.needed());
        let interval = self.handle.read(tick::write_interval).min(affordable);
        let is_rare = interval > tick::EVERY;
        let interval =
            if is_rare { interval.max(self.options.renew_every) } else { self.options.renew_every };
        interval.saturating_sub(tick::LEAD)
    }

    async fn close(&self, session: u64, draining: bool) {
        let deadline = Instant::now() + CLOSE_TIMEOUT;
        while Instant::now() < deadline {
            let command = Command::CloseSession { peer: self.handle.local(), epoch: session, draining };
            match self.submit(TIMEOUT, command).await {
                Ok(_) => {
                    info!(session, draining, "session closed");
                    return;
                }
                Err(SubmitError::Rejected(rejection)) => {
                    debug!(session, %rejection, "the session was over already");
                    return;
                }
                Err(SubmitError::Engine(error)) => {
                    debug!(session, %error, "the session could not be closed");
                    sleep(RETRY_PAUSE).await;
                }
            }
        }
        warn!(session, draining, "the session could not be closed: the others must wait until it expires");
    }

    async fn submit(&self, timeout: Duration, command: Command) -> Result<Reply, SubmitError> {
        let actor = Actor::Peer(self.handle.local());
        self.handle.submit_within(timeout, None, actor, command).await
    }
}

#[cfg(test)]
#[path = "session_test.rs"]
mod tests;
