//! Reports the statistics and failures of forwarding, in `/metrics` and to `rscaler doctor`.

use std::fmt;
use std::time::Duration;

use prometheus_client::collector::Collector;
use prometheus_client::encoding::{DescriptorEncoder, EncodeMetric as _};
use prometheus_client::metrics::MetricType::{self, Counter, Gauge};
use prometheus_client::metrics::counter::ConstCounter;
use prometheus_client::metrics::gauge::ConstGauge;
use rscaler_model::Name;
use rscaler_types::DiagnosisFinding as Finding;

use crate::Forwarder;
use crate::queue::{BYTES_MAX, Status};

const CHECK: &str = "forwarding";
/// After samples were dropped, a warning is shown for this long.
const LOSS_REPORTED_FOR: Duration = Duration::from_secs(3600);

type Metric = (&'static str, &'static str, MetricType, fn(&Status) -> u64);

const METRICS: [Metric; 5] = [
    // Manual (counter): The label `store` names the store.
    ("forward_samples_sent", "Samples that a remote store has taken.", Counter, |status| status.sent),
    // Manual (counter): The label `store` names the store.
    ("forward_retries", "Requests to a remote store that had to be repeated.", Counter, |status| {
        status.retries
    }),
    // Manual: The label `store` names the store.
    ("forward_samples_waiting", "Samples in the queue for a remote store.", Gauge, |status| status.waiting),
    // Manual: Each peer has one queue for each remote store, which the label `store` names.
    ("forward_queue_bytes", "Memory of that queue.", Gauge, |status| status.bytes as u64),
    // Manual: It is the limit of `rscaler_forward_queue_bytes`.
    ("forward_queue_max_bytes", "Beyond this, the queue drops its oldest samples.", Gauge, |_| {
        BYTES_MAX as u64
    }),
];

impl Forwarder {
    /// Returns one finding for each remote store.
    pub fn findings(&self) -> Vec<Finding> {
        self.queues().iter().map(|(name, queue)| finding(name, queue.status())).collect()
    }
}

/// Judges the queue of one remote store.
///
/// - `forwarding` fails: The last request to a remote store has failed.
/// - `forwarding` warns: Samples for a remote store were dropped in the last hour.
/// - `forwarding` warns: The samples for a remote store can't be kept on disk.
/// - `forwarding` warns: The queue for a remote store is more than half full.
fn finding(name: &Name, status: Status) -> Finding {
    let Status { sent, waiting, .. } = status;
    let dropped = status.overflowed + status.refused + status.invalid;
    let counts = format!("{name}: {sent} samples sent, {waiting} waiting, {dropped} dropped");
    let advice = format!("check the store, and `rscaler get remote-store {name}`");
    match (status.failure, status.loss) {
        (Some(why), _) => Finding::failed(CHECK, format!("{counts}; {why}"), advice),
        (None, Some((at, why))) if at.elapsed() < LOSS_REPORTED_FOR => {
            Finding::warning(CHECK, format!("{counts}; {why}"), advice)
        }
        _ if let Some(why) = status.spool_failure => Finding::warning(
            CHECK,
            format!("{counts}; a restart would lose waiting samples: {why}"),
            "free space on the peer's disk",
        ),
        _ if status.bytes > BYTES_MAX / 2 => {
            Finding::warning(CHECK, format!("{counts}; the queue is over half full"), advice)
        }
        _ => Finding::ok(CHECK, counts),
    }
}

impl fmt::Debug for Forwarder {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Forwarder").finish_non_exhaustive()
    }
}

impl Collector for Forwarder {
    fn encode(&self, mut encoder: DescriptorEncoder<'_>) -> fmt::Result {
        let all: Vec<_> = self.queues().into_iter().map(|(store, queue)| (store, queue.status())).collect();
        if all.is_empty() {
            return Ok(());
        }
        for (name, help, kind, value) in METRICS {
            let mut family = encoder.encode_descriptor(name, help, None, kind)?;
            for (store, status) in &all {
                let labels = [("store", store.as_str())];
                match kind {
                    Counter => ConstCounter::new(value(status)).encode(family.encode_family(&labels)?)?,
                    _ => ConstGauge::new(value(status)).encode(family.encode_family(&labels)?)?,
                }
            }
        }
        // Manual (counter): The label `reason` is `overflow` if the queue was full, `refused` if the store refused the request, or
        // `invalid` if the labels or the timestamp can't be sent.
        let help = "Samples that were given up. A store may have kept some of a request that it refused.";
        let mut family = encoder.encode_descriptor("forward_samples_dropped", help, None, Counter)?;
        for (store, status) in &all {
            for (reason, count) in
                [("overflow", status.overflowed), ("refused", status.refused), ("invalid", status.invalid)]
            {
                ConstCounter::new(count)
                    .encode(family.encode_family(&[("store", store.as_str()), ("reason", reason)])?)?;
            }
        }
        let help = "Memory for the labels of the last readings, by which ended series are found.";
        ConstGauge::new(self.endings.bytes() as u64).encode(encoder.encode_descriptor(
            "forward_labels_bytes",
            help,
            None,
            Gauge,
        )?)
    }
}
