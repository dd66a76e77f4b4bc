//! Holds back all work of a starting peer until the log has the feature level of the previous release. So only the replicated core needs
//! to know older levels.
//!
//! | The previous release's level is supported by | This peer |
//! | --- | --- |
//! | a majority of the voters | raises the level. If an older leader refuses that, this peer becomes the leader first |
//! | fewer voters | only replicates the log, and says why. If it is elected, it hands leadership to an older peer, which keeps working |

use std::time::Duration;

use rscaler_command::Command;
use rscaler_handle::{Handle, Member, SubmitError};
use rscaler_model::level::{FEATURE_LEVEL, PREVIOUS_RELEASE, PREVIOUS_VERSION};
use rscaler_model::{Actor, PeerId};
use rscaler_state::State;
use tokio::sync::watch;
use tokio::time::sleep;
use tracing::{debug, info, warn};

use super::systemd;

const POLL_INTERVAL: Duration = Duration::from_millis(20);
const RETRY_PAUSE: Duration = Duration::from_millis(200);
/// How often the reason for waiting is updated. A shorter wait is not logged.
const REPORT_INTERVAL: Duration = Duration::from_secs(1);

/// Returns once this peer may work. Until then, `status` has the reason why it may not. Cancel safe.
pub(super) async fn wait(handle: &Handle, status: &watch::Sender<String>) {
    if handle.read(is_open) {
        return;
    }
    let opened = async {
        while !handle.read(is_open) {
            sleep(POLL_INTERVAL).await;
        }
    };
    let raising = async {
        loop {
            if let Err(error) = try_to_open(handle).await {
                debug!(%error, "the feature level could not be raised yet");
            }
            sleep(RETRY_PAUSE).await;
        }
    };
    tokio::select! {
        biased;
        () = opened => {}
        () = report(handle, status) => {}
        () = raising => {}
    }
    info!(
        feature_level = handle.read(State::level_in_log),
        "this peer can work at the feature level of the log"
    );
}

fn is_open(state: &State) -> bool {
    state.level_in_log() >= PREVIOUS_RELEASE
}

async fn try_to_open(handle: &Handle) -> Result<(), SubmitError> {
    // A peer that is catching up would decide on the levels that the peers had long ago.
    handle.linearize().await?;
    let members = handle.members().await;
    let leadership = *handle.leadership().borrow();
    match handle.read(|state| next_step(state, &members, leadership.local)) {
        Step::Raise(level) => match handle.submit(Actor::System, Command::UseLevel(level)).await {
            Ok(_) => {}
            // The leader of an older release waits for all peers, even for a dead one.
            Err(SubmitError::Rejected(_)) => handle.transfer_leader(leadership.local).await?,
            Err(error) => return Err(error),
        },
        Step::Follow(older) if leadership.is_local() => {
            handle.transfer_leader(older).await?;
            info!(to = older.0, "leadership handed to a peer that can work");
        }
        Step::Follow(_) | Step::Wait => {}
    }
    Ok(())
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Step {
    /// Propose this feature level.
    Raise(u16),
    /// Let this older peer lead instead of the local one, which would not even advance the clock.
    Follow(PeerId),
    Wait,
}

fn next_step(state: &State, members: &[Member], local: PeerId) -> Step {
    if is_open(state) || state.peers().next().is_none() {
        return Step::Wait;
    }
    if state.check_level(FEATURE_LEVEL).is_ok() {
        return Step::Raise(FEATURE_LEVEL);
    }
    let supports =
        |member: &Member, level| state.peer(member.peer).is_some_and(|peer| peer.feature_level >= level);
    let supporters =
        members.iter().filter(|member| member.voter && supports(member, PREVIOUS_RELEASE)).count();
    // While the membership changes, this requires a majority of both the old and the new voters.
    if supporters > members.iter().filter(|member| member.is_counted).count() / 2 {
        return Step::Raise(PREVIOUS_RELEASE);
    }
    let older = members.iter().filter(|member| {
        member.voter && member.answers && member.peer != local && !supports(member, FEATURE_LEVEL)
    });
    older.max_by_key(|member| member.last_log).map_or(Step::Wait, |member| Step::Follow(member.peer))
}

/// Keeps `status` up to date, and logs each new reason. Never returns.
async fn report(handle: &Handle, status: &watch::Sender<String>) {
    let local = handle.local();
    status.send_replace(handle.read(|state| reason(state, local)));
    let mut logged = String::new();
    loop {
        sleep(REPORT_INTERVAL).await;
        let reason = handle.read(|state| reason(state, local));
        if reason != logged {
            warn!("{reason}");
            // The start must count as complete, because the other peers may be upgraded only after it.
            systemd::ready(&reason);
            status.send_replace(reason.clone());
            logged = reason;
        }
    }
}

fn reason(state: &State, local: PeerId) -> String {
    let older = state.peers().filter(|(id, peer)| *id != local && peer.feature_level < PREVIOUS_RELEASE);
    let names: Vec<&str> = older.map(|(_, peer)| peer.name.as_str()).collect();
    if names.is_empty() {
        return "this peer waits for its data, or for a majority of the peers".to_string();
    }
    format!(
        "a rolling upgrade starts only from {PREVIOUS_VERSION}, and {} last ran an older release: stop all peers that still run it, \
         and start them with this version. If they are lost for good, stop this peer and run `rscaler recover`. Until a majority is \
         upgraded, this peer does no work, and makes no backup",
        names.join(", ")
    )
}

#[cfg(test)]
#[path = "gate_test.rs"]
mod tests;
