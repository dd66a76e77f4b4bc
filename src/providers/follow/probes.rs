//! Connects to hosts that may be machines which rscaler knows, so that they show their keys. The connection reports the key.

use std::time::Duration;

use futures::StreamExt;
use rscaler_handle::Handle;
use rscaler_model::Name;
use rscaler_state::identity;
use tokio::time::timeout;

use super::TICK;
use crate::Providers;
use crate::sweep::every;

const AT_ONCE: usize = 32;
const TIMEOUT: Duration = Duration::from_secs(10);

/// Probes for as long as it is polled.
pub(super) async fn run(handle: &Handle, providers: &Providers) {
    let mut ticks = every(TICK);
    loop {
        ticks.tick().await;
        let is_leader = handle.leadership().borrow().is_local();
        if is_leader {
            probe(handle, providers).await;
        }
    }
}

pub(super) async fn probe(handle: &Handle, providers: &Providers) {
    let hosts: Vec<Name> = handle.read(|state| identity::hosts_to_probe(state).cloned().collect());
    let probes = futures::stream::iter(hosts).for_each_concurrent(AT_ONCE, |host| async move {
        if handle.read(|state| identity::awaits_key(state, &host)) {
            // The host's checks report a failure, and the next round tries again.
            let _ = timeout(TIMEOUT, providers.runner().connect_anew(&host)).await;
        }
    });
    probes.await;
}
