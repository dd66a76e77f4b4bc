//! Deletes expired samples while the disks are nearly full. Ticks usually do this, but they are refused then.

use std::time::Duration;

use rscaler_command::Command;
use rscaler_handle::Handle;
use rscaler_model::{Actor, Elapsed};
use rscaler_state::{KeepLimits, State};
use tokio::time::{Instant, sleep};
use tracing::debug;

const EVERY: Duration = Duration::from_millis(500);
/// The clock counts as stopped if it has not advanced for this long.
const STOPPED_AFTER: Duration = Duration::from_secs(3);
/// For how long deletion continues after the last change that may let samples expire. It must end, because its log entries also use up
/// the reserved disk space.
const LASTS: Duration = Duration::from_secs(600);

/// The values whose change may let more samples expire.
#[derive(PartialEq)]
struct Causes {
    limits: KeepLimits,
    delay: Option<Duration>,
    kept_since: i64,
}

impl Causes {
    fn of(state: &State) -> Causes {
        Causes {
            limits: state.keep_limits(),
            delay: state.deletion_delay(),
            kept_since: state.series().kept_since(),
        }
    }
}

/// Runs the loop that deletes expired samples while the clock is stopped. Never returns; cancel safe.
pub(crate) async fn run(handle: Handle) {
    let mut clock: (Elapsed, Instant) = (handle.read(|state| state.clock().elapsed), Instant::now());
    let mut causes: (Causes, Instant) = (handle.read(Causes::of), Instant::now());
    loop {
        sleep(EVERY).await;
        let elapsed = handle.read(|state| state.clock().elapsed);
        if elapsed != clock.0 {
            clock = (elapsed, Instant::now());
        }
        if clock.1.elapsed() < STOPPED_AFTER {
            continue;
        }
        let present = handle.read(Causes::of);
        if present != causes.0 || handle.read(State::is_deleting_samples) {
            causes = (present, Instant::now());
        }
        if causes.1.max(clock.1).elapsed() > LASTS {
            continue;
        }
        let delta_ms = u32::try_from(EVERY.as_millis()).unwrap_or(u32::MAX);
        if let Err(error) =
            handle.submit_within(STOPPED_AFTER, None, Actor::System, Command::FreeSpace { delta_ms }).await
        {
            debug!(%error, "expired samples could not be deleted");
        }
    }
}
