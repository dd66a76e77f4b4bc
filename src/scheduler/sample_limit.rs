//! Keeps the samples within the setting `keep_bytes`. The leader measures its own blocks and proposes the time before which all
//! peers delete samples, so they all keep the same.

use std::time::Duration;

use rscaler_command::Command;
use rscaler_handle::Handle;
use rscaler_model::{Actor, Timestamp};
use rscaler_series::DiskUse;
use tokio::time::{Instant, sleep};
use tracing::warn;

use crate::sample_share::{self, Share};

/// The shortest pause between two measurements.
const PAUSE: Duration = Duration::from_secs(5);
/// A pause is at least this many times as long as the measurement before it, which looks at all blocks.
const PAUSE_FACTOR: u32 = 100;
/// While more than this many bytes are left below the limit, a measurement is reused for [`VALID`], because samples don't grow that
/// fast.
const FAR_BYTES: u64 = 1 << 30;
const VALID: Duration = Duration::from_secs(120);

/// Runs the loop that measures the samples and proposes deletions. Never returns; cancel safe.
pub(crate) async fn run(handle: Handle) {
    let mut share = Share::default();
    let mut pause = PAUSE;
    let mut last = None::<(Instant, u64)>;
    loop {
        sleep(pause).await;
        let (keep_bytes, now) = handle.read(|state| (state.keep_limits().bytes, state.clock().wall));
        let Some(keep_bytes) = keep_bytes else {
            sample_share::report(&handle, None).await;
            continue;
        };
        if let Some((_, bytes)) =
            last.filter(|(at, bytes)| at.elapsed() < VALID && bytes + FAR_BYTES < keep_bytes)
        {
            share.follow(&handle, bytes, keep_bytes).await;
            continue;
        }
        let begun = Instant::now();
        let mut used = DiskUse::new(now.0);
        while handle.read(|state| state.series().measure(&mut used)) {
            tokio::task::yield_now().await;
        }
        pause = PAUSE.max(begun.elapsed() * PAUSE_FACTOR);
        last = Some((begun, used.bytes()));
        if !share.follow(&handle, used.bytes(), keep_bytes).await {
            continue;
        }
        let cut = used.cut_to(keep_bytes).map(Timestamp);
        let Some(before) = cut.and_then(|cut| handle.read(|state| state.effective_cut(cut))) else {
            continue;
        };
        // If this fails or is refused, it is tried again after the next measurement.
        if let Err(error) = handle.submit(Actor::System, Command::CutSamples { before, keep_bytes }).await {
            warn!(%error, "samples stay above `keep_bytes` for now");
        }
    }
}
