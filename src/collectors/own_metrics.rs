//! Stores this peer's own metrics, for counters of type `peers`.
//!
//! No other peer can read them, so this needs neither an assignment nor a lease. The leader stores the readings for peers that are down.

use std::sync::Arc;
use std::time::{Duration, Instant};

use rscaler_handle::Handle;
use rscaler_labels::{STALE, is_stale};
use rscaler_metrics::Metrics;
use rscaler_model::{Counter, CounterSource, Kind, Name, Timestamp};
use rscaler_state::State;
use tokio::time::sleep;
use tracing::debug;

use super::clock::Clock;
use super::outbox::Sample;
use super::read_result::{Measured, ReadResult};
use super::schedule::Cadence;
use super::{clusters, exporters};

/// The loop polls at this interval, which is the shortest interval that a counter can have.
const POLL_INTERVAL: Duration = Duration::from_secs(1);

/// Stores what `render` returns in the OpenMetrics format. Runs until it is dropped. Cancel safe.
pub async fn store_own_metrics(
    handle: Handle,
    metrics: Arc<Metrics>,
    render: impl Fn() -> String + Clone + Send + 'static,
) {
    let mut clock = Clock::new(handle.clone());
    let mut last = clock.now();
    loop {
        sleep(POLL_INTERVAL).await;
        let now = clock.now();
        let since = std::mem::replace(&mut last, now);
        let own_name = handle.read(|state| Some(state.peer(handle.local())?.name.clone()));
        let Some(peer) = own_name else { continue };
        if !clock.is_shared() {
            continue;
        }
        for (name, counter, tick) in handle.read(|state| due(state, since, now)) {
            let leads = handle.leadership().borrow().is_local();
            let mut measured =
                if leads { handle.read(|state| of_absent(state, &name, &counter, tick)) } else { Vec::new() };
            let render = render.clone();
            let peer = peer.clone();
            let job = name.clone();
            let read = tokio::task::spawn_blocking(move || {
                exporters::read_own(&job, &counter, &peer, Instant::now(), &render())
            });
            measured.extend(read.await.into_iter().flat_map(ReadResult::into_measured));
            let rows: Vec<_> = measured
                .into_iter()
                .map(|measured| (Arc::from(""), Sample::new(&name, tick, measured)))
                .collect();
            if let Some(quota) = clusters::store(&handle, &metrics, &rows, clusters::Pace::NextTick).await {
                debug!(counter = %name, quota, "some of this peer's own metrics are not stored");
            }
        }
    }
}

/// Returns the counters that are due, each with its due time. All peers use the same times, so that their series can be compared.
fn due(state: &State, since: Timestamp, now: Timestamp) -> Vec<(Name, Counter, Timestamp)> {
    let due = state.objects_of(Kind::Counter).filter_map(|(name, object)| {
        let counter = object
            .spec
            .get::<Counter>()
            .filter(|counter| matches!(counter.source, CounterSource::Peers(_)))?;
        let tick = Timestamp(Cadence::new(counter.interval, name.as_str()).last_due(now.0));
        (tick > since).then(|| (name.clone(), counter.clone(), tick))
    });
    due.collect()
}

/// Returns `up` = 0 for each peer without a session, and end markers for series that have stopped. Without them, a dead leader would
/// appear to lead for five more minutes.
fn of_absent(state: &State, name: &Name, counter: &Counter, tick: Timestamp) -> Vec<Measured> {
    let absent = state.peers().filter(|(id, _)| state.session(*id).is_none());
    let down = absent.flat_map(|(_, peer)| exporters::read_nothing(name, &peer.name).into_measured());
    let has_stopped = |(at, value)| !is_stale(value) && tick.since(Timestamp(at)) > counter.interval * 2;
    let store = state.series();
    let stopped = store
        .of_counter_on(name.as_str(), "")
        .into_iter()
        .filter(|id| store.latest(*id).is_some_and(has_stopped));
    down.chain(stopped.map(|id| Measured { id: Some(id), value: STALE, ..Measured::default() })).collect()
}
