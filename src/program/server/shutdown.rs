//! Stops a peer, in this order:
//!
//! ```text
//!  1 requests     new ones are refused; running ones are completed
//!  2 drain        the session gets no new work: nodes move to other peers at once, tasks that have not started are handed back
//!  3 leadership   moves to another voter, so that the replicated clock advances while this peer stops
//!  4 collection   stops; samples that were already read are sent
//!  5 attempts     may finish while there is time; then those are ended that no other peer can take over
//!  6 session      is closed: commands go on at their nodes, and their next attempts attach to them
//!  7 forwarding   sends what waits for remote stores
//!  8 connections  to nodes are closed
//!  9 stores       are closed with the replicated part
//! ```
//!
//! One grace period limits the whole. If most voters are gone, for example because all peers are stopped at the same time,
//! steps 2 to 6 are impossible, and the rest of them is skipped. If the replicated part of a peer has failed, the peer can't
//! inform others, and goes through the same steps in a few seconds.

use std::time::Duration;

use rscaler_handle::Handle;
use rscaler_model::{PeerId, TaskId, TaskState};
use tokio::signal::unix::{Signal, SignalKind, signal};
use tokio::time::{Instant, sleep, timeout};
use tokio_util::sync::CancellationToken;
use tracing::{info, warn};

use super::Running;
use super::services::Services;
use super::systemd;

/// The grace period of a peer that has failed.
const FAILED_GRACE: Duration = Duration::from_secs(3);
/// The part of the grace period that is reserved for ending attempts and for the steps after that.
const RESERVE: Duration = Duration::from_secs(10);
/// The minimum reserved time if the grace period is short. A script needs seconds to end, and its task is lost if its end is not
/// reported.
const RESERVE_MIN: Duration = Duration::from_secs(6);
/// The part of [`RESERVE`] that is reserved for the steps after the attempts.
const LAST_STEPS: Duration = Duration::from_secs(4);
/// The time limit for each of the short steps.
const STEP: Duration = Duration::from_secs(4);
/// How long most voters must be unreachable before they count as gone. This is longer than it takes to reconnect to
/// a live peer.
const ALONE_AFTER: Duration = Duration::from_millis(600);
const POLL_INTERVAL: Duration = Duration::from_millis(50);
/// How long running requests may take if most voters are gone.
const ALONE_STEP: Duration = Duration::from_millis(300);

/// The signals that end services, in the order in which they are sent.
#[derive(Default)]
pub(super) struct Stops {
    pub(super) requests: CancellationToken,
    pub(super) drain: CancellationToken,
    pub(super) collection: CancellationToken,
    pub(super) attempts: CancellationToken,
    pub(super) session: CancellationToken,
    pub(super) event_log: CancellationToken,
    pub(super) leadership: CancellationToken,
    pub(super) forwarding: CancellationToken,
}

impl Running {
    /// Stops the peer; see the documentation of this module.
    pub(crate) async fn end(self, has_failed: bool) {
        let Running { handle, control_plane, pool, mut services, stops, grace } = self;
        let grace = if has_failed { grace.min(FAILED_GRACE) } else { grace };
        let limits = Limits { grace, deadline: Instant::now() + grace };
        stops.requests.cancel();
        stops.drain.cancel();
        let is_alone = tokio::select! {
            biased;
            () = hand_over_work(&handle, &mut services, &stops, &limits, has_failed) => false,
            () = majority_lost(&handle), if !has_failed => true,
        };
        if is_alone {
            info!("most voters are gone: the remaining steps are skipped");
            // Scripts continue to run on their nodes. The next executor of their tasks finds out how they ended.
            services.ended("api", ALONE_STEP).await;
        }
        stops.forwarding.cancel();
        services.ended("forwarder", limits.step()).await;
        if timeout(limits.step(), pool.shutdown()).await.is_err() {
            warn!("not all connections to hosts were closed in time");
        }
        services.abort().await;
        let left = if is_alone { Duration::ZERO } else { limits.left().max(Duration::from_secs(1)) };
        control_plane.shutdown(left).await;
        info!("peer ended");
    }
}

/// The time limits of a shutdown.
struct Limits {
    grace: Duration,
    deadline: Instant,
}

impl Limits {
    fn left(&self) -> Duration {
        self.deadline.saturating_duration_since(Instant::now())
    }

    /// The time that is reserved for ending attempts and for the steps after that.
    fn reserve(&self) -> Duration {
        (self.grace / 2).clamp(RESERVE_MIN, RESERVE)
    }

    fn step(&self) -> Duration {
        STEP.min(self.left().max(Duration::from_millis(200)))
    }
}

/// Steps 2 to 6.
async fn hand_over_work(
    handle: &Handle,
    services: &mut Services,
    stops: &Stops,
    limits: &Limits,
    has_failed: bool,
) {
    if !has_failed {
        wait_drained(handle, limits.step()).await;
        if timeout(limits.step(), step_down(handle)).await.is_err() {
            warn!("leadership could not be handed on in time");
        }
    }
    stops.collection.cancel();
    services.ended("api", limits.step()).await;
    services.ended("collectors", limits.step()).await;

    let for_attempts = limits.left().saturating_sub(limits.reserve());
    announce_wait(&running_tasks(handle), for_attempts);
    // Running commands also get this time to finish, because a handover loses their result and some of their output.
    if !services.ended("executors", for_attempts).await {
        stops.attempts.cancel();
        let only_commands = async {
            while running_tasks(handle).iter().any(|task| !task.is_resumable) {
                sleep(POLL_INTERVAL).await;
            }
        };
        let for_the_last = LAST_STEPS.min(limits.grace / 4);
        if timeout(limits.left().saturating_sub(for_the_last), only_commands).await.is_err() {
            let tasks: Vec<u64> = running_tasks(handle).iter().map(|task| task.id.0).collect();
            warn!(?tasks, "not all tasks have ended in time");
        }
    }

    stops.session.cancel();
    services.ended("session", limits.step()).await;
    // The event log commits its position with a tick, so it ends before the leader's loops.
    stops.event_log.cancel();
    services.ended("event log", limits.step()).await;
    stops.leadership.cancel();
    services.ended("leadership", limits.step()).await;
}

struct RunningTask {
    id: TaskId,
    /// Whether another attempt can attach to this attempt's command and continue it.
    is_resumable: bool,
}

fn running_tasks(handle: &Handle) -> Vec<RunningTask> {
    let local = handle.local();
    handle.read(|state| {
        let running = state.open_tasks().filter(|task| task.state == TaskState::Running);
        let here = running.filter(|task| task.executor.is_some_and(|executor| executor.peer == local));
        let mut tasks = Vec::new();
        for task in here {
            let is_resumable =
                state.action_of(task.id).is_some_and(|action| action.kind.content().is_resumable());
            tasks.push(RunningTask { id: task.id, is_resumable });
        }
        tasks
    })
}

fn announce_wait(tasks: &[RunningTask], limit: Duration) {
    if tasks.is_empty() {
        return;
    }
    let tasks: Vec<String> = tasks.iter().map(describe_task).collect();
    let status = format!(
        "stopping: waiting up to {} s (setting `grace`) for tasks {}",
        limit.as_secs(),
        tasks.join(", ")
    );
    info!("{status}");
    systemd::status(&status);
}

fn describe_task(task: &RunningTask) -> String {
    format!("{} (then {})", task.id, if task.is_resumable { "handed over" } else { "ended" })
}

/// Returns when so many voters are disconnected that nothing can be committed, and this lasts for [`ALONE_AFTER`].
async fn majority_lost(handle: &Handle) {
    let mut since: Option<Instant> = None;
    loop {
        if handle.can_decide() {
            since = None;
        } else if since.get_or_insert_with(Instant::now).elapsed() >= ALONE_AFTER {
            return;
        }
        sleep(POLL_INTERVAL).await;
    }
}

/// Waits until the state says that this peer drains, so that other peers take over its nodes before it stops.
async fn wait_drained(handle: &Handle, limit: Duration) {
    let local = handle.local();
    let is_drained = || handle.read(|state| state.session(local).is_none_or(|session| session.draining));
    let mut notices = handle.subscribe();
    let wait = async {
        while !is_drained() {
            // Wait for any notice. The timeout ensures that the state is checked again even if a notice was missed.
            let _ = timeout(Duration::from_millis(200), notices.recv()).await;
        }
    };
    if timeout(limit, wait).await.is_err() {
        warn!("the others were not notified in time that this peer stops");
    }
}

/// If this peer leads, transfers leadership to the voter with the longest log.
async fn step_down(handle: &Handle) {
    if !handle.leadership().borrow().is_local() {
        return;
    }
    let local = handle.local();
    let alive: Vec<PeerId> = handle.read(|state| {
        state.sessions().filter(|(_, session)| !session.draining).map(|(peer, _)| peer).collect()
    });
    let mut voters: Vec<_> = handle.members().await;
    voters.retain(|member| member.voter && member.peer != local);
    // A voter without a session may be dead, so try it last.
    voters.sort_by_key(|member| {
        (!alive.contains(&member.peer), std::cmp::Reverse(member.last_log), member.peer)
    });
    for voter in voters {
        match handle.transfer_leader(voter.peer).await {
            Ok(()) => {
                info!(to = voter.peer.0, "leadership handed on");
                return;
            }
            Err(error) => warn!(to = voter.peer.0, %error, "leadership could not be handed on"),
        }
        sleep(Duration::from_millis(50)).await;
    }
}

/// The signals that ask a process to stop.
pub(super) struct Signals {
    terminate: Signal,
    interrupt: Signal,
}

impl Signals {
    pub(super) fn new() -> std::io::Result<Signals> {
        Ok(Signals {
            terminate: signal(SignalKind::terminate())?,
            interrupt: signal(SignalKind::interrupt())?,
        })
    }

    /// Waits for the next signal and returns its name. Cancel safe.
    pub(super) async fn next(&mut self) -> &'static str {
        tokio::select! {
            _ = self.terminate.recv() => "SIGTERM",
            _ = self.interrupt.recv() => "SIGINT",
        }
    }
}
