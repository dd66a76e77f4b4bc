//! Stores this peer's own metrics, for counters of type `peers`.
//!
//! No other peer can read them, so this needs neither an assignment nor a lease. The series of a peer that is down just stop.

use std::sync::Arc;
use std::time::{Duration, Instant};

use rscaler_handle::Handle;
use rscaler_metrics::Metrics;
use rscaler_model::{Counter, CounterSource, Kind, Name, Timestamp};
use rscaler_state::State;
use tokio::time::sleep;
use tracing::debug;

use super::clock::Clock;
use super::outbox::Sample;
use super::schedule::Cadence;
use super::{clusters, exporters};

/// The shortest interval of a counter.
const LOOK_EVERY: Duration = Duration::from_secs(1);

/// Stores what `render` returns in the OpenMetrics format. Runs until it is dropped. Cancel safe.
pub async fn store_own_metrics(
    handle: Handle,
    metrics: Arc<Metrics>,
    render: impl Fn() -> String + Clone + Send + 'static,
) {
    let mut clock = Clock::new(handle.clone());
    let mut last = clock.now();
    loop {
        sleep(LOOK_EVERY).await;
        let now = clock.now();
        let since = std::mem::replace(&mut last, now);
        let own_name = |state: &State| Some(state.peer(handle.local())?.name.clone());
        let Some(peer) = handle.read(own_name).filter(|_| clock.is_shared()) else { continue };
        for (name, counter, tick) in handle.read(|state| due(state, since, now)) {
            let (render, peer) = (render.clone(), peer.clone());
            let read = tokio::task::spawn_blocking(move || {
                let read = exporters::read_own(&name, &counter, &peer, Instant::now(), &render());
                read.into_measured()
                    .map(|it| (Arc::from(""), Sample::new(&name, tick, it)))
                    .collect::<Vec<_>>()
            });
            if let Some(quota) = clusters::store(&handle, &metrics, &read.await.unwrap_or_default()).await {
                debug!(quota, "some of this peer's own metrics are not stored");
            }
        }
    }
}

/// The counters whose time has come, each with that time. All peers use the same, so that their series can be compared.
fn due(state: &State, since: Timestamp, now: Timestamp) -> Vec<(Name, Counter, Timestamp)> {
    let due = state.objects_of(Kind::Counter).filter_map(|(name, object)| {
        let counter =
            object.spec.get::<Counter>().filter(|it| matches!(it.source, CounterSource::Peers(_)))?;
        let tick = Timestamp(Cadence::new(counter.interval, name.as_str()).last_due(now.0));
        (tick > since).then(|| (name.clone(), counter.clone(), tick))
    });
    due.collect()
}
