//! Keeps this peer's session. A session tells the control plane that the peer is alive, and work is only assigned to peers
//! with a session.
//!
//! ```text
//!            opened and renewed              renewed in time
//!   none ------------------------> held <-------------------+
//!     ^                             |  |                    |
//!     | refused, or not renewed     |  +--------------------+
//!     | in time by our own clock    |
//!     +-----------------------------+--- drain: gets no new work --- stop: closed
//! ```
//!
//! If a session expires by this peer's clock, the peer never uses it again, even if the control plane still knows it. Its work
//! was already stopped, and only a new session (with a new boot id) tells the other peers this at once.

use std::time::Duration;

use rscaler_raft::command::{Command, Reply};
use rscaler_raft::handle::{Handle, SubmitError};
use rscaler_raft::model::{Actor, Capabilities};
use tokio::time::{Instant, sleep, sleep_until};
use tokio_util::sync::CancellationToken;
use tracing::{debug, info, warn};

use crate::lease::{self, Keeper, Moment};
use crate::scheduler::{WallClock, tick};

/// How long one attempt to open or renew a session may take. This is shorter than a session's lifetime, because a later answer
/// would be useless.
const PATIENCE: Duration = Duration::from_millis(1000);
/// The pause after a failed attempt.
const RETRY_PAUSE: Duration = Duration::from_millis(100);
/// The pause after a refusal, which usually lasts longer.
const REFUSED_PAUSE: Duration = Duration::from_secs(1);
/// The longest time until a suspension of the machine is noticed.
const PULSE: Duration = Duration::from_millis(500);
/// If the machine was suspended for longer than this, the session is given up, whatever its lease says.
const SUSPENDED_MAX: Duration = Duration::from_secs(1);
/// How long to try to close the session.
const CLOSE_PATIENCE: Duration = Duration::from_secs(3);

/// What a session tells about its peer, and how often it is renewed.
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

/// Why a session ended.
enum End {
    Stopped,
    /// The session was lost, for this reason.
    Lost(String),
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
            let opened = tokio::select! {
                biased;
                () = stop.cancelled() => return,
                () = drain.cancelled() => break,
                opened = self.open() => opened,
            };
            match self.hold(opened, &drain, &stop).await {
                End::Stopped => {
                    self.keeper.lapse();
                    self.close(opened, false).await;
                    return;
                }
                End::Lost(why) => {
                    self.keeper.lapse();
                    warn!(session = opened, why, "the session is over, all work under it stops");
                }
            }
        }
        stop.cancelled().await;
    }

    /// Opens a session with a new boot id.
    async fn open(&self) -> u64 {
        let boot = u128::from(self.process) << 64 | u128::from(rand::random::<u64>());
        loop {
            let command = Command::OpenSession {
                peer: self.handle.local(),
                boot,
                capabilities: self.options.capabilities.clone(),
                api_url: self.options.api_url.clone(),
                wall: (self.wall)(),
            };
            match self.submit(PATIENCE, command).await {
                Ok(Reply::Session { epoch, .. }) => {
                    info!(session = epoch, "session opened");
                    return epoch;
                }
                Ok(other) => warn!(?other, "an unexpected answer to the opening of a session"),
                Err(SubmitError::Rejected(rejection)) => {
                    warn!(%rejection, "no session is opened for this peer");
                    sleep(REFUSED_PAUSE).await;
                }
                Err(SubmitError::Engine(error)) => {
                    debug!(%error, "a session could not be opened yet");
                    sleep(RETRY_PAUSE).await;
                }
            }
        }
    }

    async fn hold(&self, session: u64, drain: &CancellationToken, stop: &CancellationToken) -> End {
        // The session may have been opened by an earlier attempt, and so be older than its answer. Only a renewal tells when
        // its lifetime begins.
        let deadline = Instant::now() + rscaler_raft::state::SESSION_TTL * 2;
        let mut has_begun = false;
        let mut next = Instant::now();
        let mut renewal = None;
        // Whether the last renewal succeeded, with the present leader.
        let mut is_steady = false;
        let mut leadership = self.handle.leadership();
        let mut pulse = Pulse::new(self.keeper.now());
        let mut draining = std::pin::pin!(async {
            drain.cancelled().await;
            self.close(session, true).await;
            std::future::pending::<()>().await;
        });
        loop {
            if let Some(gap) = pulse.suspended(self.keeper.now(), Instant::now()) {
                return End::Lost(format!("the machine was suspended for {gap:?}"));
            }
            let left = if has_begun {
                self.keeper.left()
            } else {
                deadline.saturating_duration_since(Instant::now())
            };
            if left.is_zero() {
                let why = if has_begun { "it could not be renewed in time" } else { "it was never renewed" };
                return End::Lost(why.to_string());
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
                            self.keeper.hold(session, sent + lease::usable(ttl));
                            (has_begun, is_steady) = (true, true);
                            next = Instant::now() + self.options.renew_every.saturating_sub(tick::LEAD);
                        }
                        Ok(other) => return End::Lost(format!("an unexpected answer: {other:?}")),
                        Err(SubmitError::Rejected(rejection)) => return End::Lost(rejection.message),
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
                    // The lease must outlast the wait for a tick, and a change of leader at its end.
                    let needed = (tick::EVERY + self.options.election_timeout) * 2;
                    let may_wait = std::mem::take(&mut is_steady) && self.keeper.left() > needed;
                    renewal = Some(Box::pin(async move {
                        let sent = self.keeper.now();
                        let command = Command::RenewSession { peer, epoch: session, wall: (self.wall)() };
                        if may_wait {
                            (sent, self.handle.submit_unhurried(PATIENCE, Actor::Peer(peer), command).await)
                        } else {
                            (sent, self.submit(PATIENCE, command).await)
                        }
                    }));
                }
                () = &mut draining => {}
            }
        }
    }

    async fn close(&self, session: u64, draining: bool) {
        let deadline = Instant::now() + CLOSE_PATIENCE;
        while Instant::now() < deadline {
            let command = Command::CloseSession { peer: self.handle.local(), epoch: session, draining };
            match self.submit(PATIENCE, command).await {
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

    async fn submit(&self, patience: Duration, command: Command) -> Result<Reply, SubmitError> {
        let actor = Actor::Peer(self.handle.local());
        self.handle.submit_within(patience, None, actor, command).await
    }
}

/// Finds out whether the machine was suspended, by comparing a clock that counts suspended time with one that does not.
struct Pulse {
    moment: Moment,
    instant: Instant,
}

impl Pulse {
    fn new(moment: Moment) -> Pulse {
        Pulse { moment, instant: Instant::now() }
    }

    /// How long the machine was suspended since the last call, if that is too long.
    fn suspended(&mut self, moment: Moment, instant: Instant) -> Option<Duration> {
        let all = moment.since(self.moment);
        let awake = instant.saturating_duration_since(self.instant);
        (self.moment, self.instant) = (moment, instant);
        Some(all.saturating_sub(awake)).filter(|gap| *gap > SUSPENDED_MAX)
    }
}

#[cfg(test)]
#[path = "session_test.rs"]
mod tests;
