//! The metrics of a peer's collectors, executors and session. They are atomic integers, which the API reads for
//! `/metrics`.
//!
//! `docs/reference/metrics.md` shows each help text, followed by the comment above it that begins with `Manual`.

use std::fmt;
use std::sync::atomic::AtomicU64;

use prometheus_client::encoding::{DescriptorEncoder, EncodeMetric};
use prometheus_client::metrics::counter::Counter;

type Gauge = prometheus_client::metrics::gauge::Gauge<u64, AtomicU64>;

/// Increments a gauge while it exists, and decrements the gauge when it is dropped.
pub struct GaugeGuard<'a>(&'a Gauge);

impl<'a> GaugeGuard<'a> {
    /// Adds 1 to the gauge.
    pub fn new(gauge: &'a Gauge) -> Self {
        gauge.inc();
        GaugeGuard(gauge)
    }
}

impl Drop for GaugeGuard<'_> {
    fn drop(&mut self) {
        self.0.dec();
    }
}

/// Writes one metric without labels.
pub fn encode(
    encoder: &mut DescriptorEncoder<'_>,
    name: &str,
    help: &str,
    metric: &dyn EncodeMetric,
) -> fmt::Result {
    // The registry adds `rscaler_`, and the encoder adds `_total` to counters.
    let name = name.trim_start_matches("rscaler_").trim_end_matches("_total");
    metric.encode(encoder.encode_descriptor(name, help, None, metric.metric_type())?)
}

macro_rules! metrics {
    ($($field:ident: $type:ident, $name:literal, $help:literal;)*) => {
        /// All metrics. Shared behind an `Arc`.
        #[derive(Debug, Default)]
        pub struct Metrics {
            $(#[doc = $help] pub $field: $type,)*
        }

        impl Metrics {
            /// Returns each metric together with its name and its description.
            pub fn all(&self) -> Vec<(&'static str, &'static str, &dyn EncodeMetric)> {
                vec![$(($name, $help, &self.$field as &dyn EncodeMetric),)*]
            }
        }
    };
}

metrics! {
    nodes_collected: Gauge, "rscaler_collector_nodes", "Nodes whose counters this peer collects.";
    checks_in_flight: Gauge, "rscaler_collector_checks_in_flight", "Readings that are running.";
    checks: Counter, "rscaler_collector_checks_total", "Readings that ended, successfully or not.";
    checks_failed: Counter, "rscaler_collector_checks_failed_total", "Readings that failed.";
    // Manual: Skipped evaluations of triggers and recording rules count too.
    checks_overrun: Counter, "rscaler_collector_checks_overrun_total",
        "Readings that were skipped because the previous one was still running, or because they were late.";
    checks_shed: Counter, "rscaler_collector_checks_shed_total",
        "Readings that were skipped because too many samples waited to be committed.";
    check_ms: Counter, "rscaler_collector_check_duration_ms_total", "Total duration of readings.";
    lag_ms: Counter, "rscaler_collector_lag_ms_total",
        "Total time by which readings started late.";
    // Manual: This is the Raft log, which replicates them to the other peers.
    samples_proposed: Counter, "rscaler_collector_samples_proposed_total", "Samples sent to the log.";
    samples_refused: Counter, "rscaler_collector_samples_refused_total",
        "Samples that the control plane refused: duplicates, out of order, not finite, or from a former assignment.";
    samples_dropped: Counter, "rscaler_collector_samples_dropped_total",
        "Samples dropped here because too many waited.";
    samples_waiting: Gauge, "rscaler_collector_samples_waiting", "Samples that wait to be committed.";
    batches_failed: Counter, "rscaler_collector_batches_failed_total",
        "Batches of samples that were not committed at the first attempt.";
    attempts_running: Gauge, "rscaler_executor_attempts_running",
        "Task attempts that run or wait to start on this peer.";
    attempts: Counter, "rscaler_executor_attempts_total", "Task attempts that ended on this peer.";
    attempts_revoked: Counter, "rscaler_executor_attempts_revoked_total",
        "Task attempts that were stopped because their task no longer belonged to this peer.";
    output_missed_bytes: Counter, "rscaler_executor_output_missed_bytes_total",
        "Bytes of task output that were dropped before they reached the log.";
    reports_retried: Counter, "rscaler_executor_reports_retried_total",
        "Batches of task reports that were not committed at the first attempt.";
    // Manual: It describes the whole control plane.
    unsteady: Gauge, "rscaler_steadiness_warning",
        "Whether elections, expired leases or lost sessions repeat in the control plane.";
    elections: Counter, "rscaler_steadiness_elections_total",
        "Elections that this peer has seen, without those after a handover.";
    // Manual: The lease is its permission to start work.
    leases_expired: Counter, "rscaler_steadiness_leases_expired_total",
        "Times that this peer could not renew its lease in time.";
    // Manual: A peer loses its session if it dies, or does not answer for 40 seconds.
    sessions_lost: Counter, "rscaler_steadiness_sessions_lost_total",
        "Sessions of any peer that ended without an orderly stop.";
    // Manual: A second with less than 150 ms of delay is not counted.
    delayed_ms: Counter, "rscaler_steadiness_delayed_ms_total",
        "Total time for which this peer did not run when it should have, without short delays.";
    cpu_wait_ms: Counter, "rscaler_steadiness_cpu_wait_ms_total",
        "Total time for which the threads of the consensus and the session waited for a CPU.";
    slow_syncs: Counter, "rscaler_steadiness_slow_disk_seconds_total",
        "Seconds in which a sync of this peer's log took 150 ms or more.";
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    #[test]
    fn names_are_unique_and_described() {
        let metrics = Metrics::default();
        let mut names = BTreeSet::new();
        for (name, help, metric) in metrics.all() {
            assert!(names.insert(name), "{name}");
            assert!(name.starts_with("rscaler_") && help.ends_with('.'), "{name}");
            assert_eq!(name.ends_with("_total"), metric.metric_type().as_str() == "counter", "{name}");
        }
    }

    #[test]
    fn gauges_go_down_when_what_they_count_leaves() {
        let metrics = Metrics::default();
        {
            let _one = GaugeGuard::new(&metrics.checks_in_flight);
            let _two = GaugeGuard::new(&metrics.checks_in_flight);
            assert_eq!(metrics.checks_in_flight.get(), 2);
        }
        assert_eq!(metrics.checks_in_flight.get(), 0);
    }
}
