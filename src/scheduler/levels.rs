//! Turns on the behaviour of this version when the last peer is upgraded to it.

use std::time::Duration;

use rscaler_command::Command;
use rscaler_handle::Handle;
use rscaler_model::Actor;
use rscaler_model::level::FEATURE_LEVEL;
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
        }
        sleep(EVERY).await;
    }
}
