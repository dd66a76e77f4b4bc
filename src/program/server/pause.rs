//! Holds back the loops that contact other systems while a restored control plane is isolated.

use std::time::Duration;

use futures::FutureExt;
use futures::future::BoxFuture;
use rscaler_handle::Handle;
use tokio::time::sleep;
use tokio_util::sync::CancellationToken;

const POLL_INTERVAL: Duration = Duration::from_millis(200);

/// Runs `work` once the control plane is not isolated, unless `stop` comes first.
pub(super) fn after(
    handle: &Handle,
    stop: &CancellationToken,
    work: BoxFuture<'static, ()>,
) -> BoxFuture<'static, ()> {
    let handle = handle.clone();
    let stop = stop.clone();
    let resumed = async move {
        // Also wait while the state is empty: a peer that has just joined does not know yet whether the control plane is paused.
        while handle.read(|state| state.peers().next().is_none() || state.is_plane_isolated()) {
            sleep(POLL_INTERVAL).await;
        }
    };
    let held_back = async move {
        if stop.run_until_cancelled(resumed).await.is_some() {
            work.await;
        }
    };
    held_back.boxed()
}
