//! Metrics of incidents, hosts out of service and undelivered messages. They come from the replicated state, so all peers agree.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicU64, Ordering};

use prometheus_client::metrics::counter::Counter;
use prometheus_client::metrics::family::Family;
use prometheus_client::registry::Registry;
use rscaler_model::Kind;
use rscaler_state::{State, messages_given_up, messages_waiting};

use crate::absence_reasons::{REASONS, reason_of};

type Gauge = prometheus_client::metrics::gauge::Gauge<u64, AtomicU64>;
type OneLabel = [(&'static str, &'static str); 1];

#[derive(Default)]
pub(super) struct FleetMetrics {
    incidents: Family<OneLabel, Gauge>,
    out_of_service: Family<OneLabel, Gauge>,
    messages_waiting: Gauge,
    messages_given_up: Counter,
}

impl FleetMetrics {
    pub(super) fn register(registry: &mut Registry) -> FleetMetrics {
        let metrics = FleetMetrics::default();
        // Manual: The label `acknowledged` is `true` or `false`. All peers report the same value.
        registry.register("incidents_open", "Incidents that have not ended", metrics.incidents.clone());
        // Manual: The label `reason` is the first that `rscaler describe host` shows. All peers report the same value.
        registry.register(
            "hosts_out_of_service",
            "Hosts that are out of service, each under its first reason",
            metrics.out_of_service.clone(),
        );
        // Manual: Heartbeats and the messages of steps are not counted. All peers report the same value.
        registry.register(
            "messages_waiting",
            "Notifications that are queued, are being sent, or wait for a retry",
            metrics.messages_waiting.clone(),
        );
        // Manual (counter): Heartbeats and the messages of steps are not counted. All peers report the same value.
        registry.register(
            "messages_given_up",
            "Notifications that were not delivered and will not be tried again",
            metrics.messages_given_up.clone(),
        );
        metrics
    }

    pub(super) fn update(&self, state: &State) {
        for (label, is_acknowledged) in [("false", false), ("true", true)] {
            let open = state.current_incidents().filter(|(_, incident)| incident.end.is_none());
            let count =
                open.filter(|(_, incident)| incident.acknowledged.is_some() == is_acknowledged).count();
            self.incidents.get_or_create(&[("acknowledged", label)]).set(count as u64);
        }
        for (reason, count) in hosts_out_of_service(state) {
            self.out_of_service.get_or_create(&[("reason", reason)]).set(count);
        }
        self.messages_waiting.set(messages_waiting(state) as u64);
        self.messages_given_up.inner().store(messages_given_up(state), Ordering::Relaxed);
    }
}

/// The number of hosts for each reason, including zeros. A host counts only once, so that the numbers can be added up.
fn hosts_out_of_service(state: &State) -> BTreeMap<&'static str, u64> {
    let mut counts = BTreeMap::from(REASONS.map(|reason| (reason, 0)));
    for (host, _) in state.objects_of(Kind::Node) {
        if let Some(absence) = state.absences(host).first() {
            *counts.entry(reason_of(*absence)).or_default() += 1;
        }
    }
    counts
}
