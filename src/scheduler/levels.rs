//! Turns on the behaviour of this version when the last peer is upgraded to it.

use std::time::Duration;

use rscaler_command::Command;
use rscaler_handle::Handle;
use rscaler_model::Actor;
use rscaler_model::level::{FEATURE_LEVEL, PREVIOUS_RELEASE};
use tokio::time::sleep;
use tracing::{debug, info};

/// How often the levels of the peers are looked at, while some are older.
const EVERY: Duration = Duration::from_secs(1);

/// Waits until all peers support this version's feature level, and turns it on. Returns when the level is in use. Cancel safe.
pub(crate) async fn run(handle: Handle) {
    while handle.read(|state| state.level_in_log() < FEATURE_LEVEL) {
        if handle.read(|state| state.peers().next().is_some() && state.check_level(FEATURE_LEVEL).is_ok()) {
            match handle.submit(Actor::System, Command::UseLevel(FEATURE_LEVEL)).await {
                Ok(_) => return info!(feature_level = FEATURE_LEVEL, "all peers know this feature level"),
                Err(error) => debug!(%error, "the feature level is not in use yet"),
            }
        } else {
            stop_outdated_peers(&handle).await;
        }
        sleep(EVERY).await;
    }
}

/// Repeats the entry at which a peer from before the previous release stops and asks to be upgraded. If such a peer returns late, it
/// catches up from a snapshot, and would never see the first such entry.
async fn stop_outdated_peers(handle: &Handle) {
    let members = handle.members().await;
    let is_needed = handle.read(|state| {
        let mut answering =
            members.iter().filter(|member| member.answers).filter_map(|member| state.peer(member.peer));
        state.level_in_log() >= PREVIOUS_RELEASE
            && answering.any(|peer| peer.feature_level < PREVIOUS_RELEASE)
    });
    if is_needed && let Err(error) = handle.submit(Actor::System, Command::UseLevel(PREVIOUS_RELEASE)).await {
        debug!(%error, "an outdated peer was not told to stop");
    }
}
