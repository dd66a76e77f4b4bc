//! The metrics of a peer's collectors, executors and session. They are atomic integers, which the API reads for
//! `/metrics`.
//!
//! Of our crates it uses none.

use std::sync::atomic::{AtomicU64, Ordering};

/// A metric that only grows.
#[derive(Debug, Default)]
pub struct Count(AtomicU64);

impl Count {
    /// Adds 1.
    pub fn add_one(&self) {
        self.add(1);
    }

    /// Adds `by`.
    pub fn add(&self, by: u64) {
        self.0.fetch_add(by, Ordering::Relaxed);
    }

    /// The current value.
    pub fn get(&self) -> u64 {
        self.0.load(Ordering::Relaxed)
    }
}

/// A metric that can also go down.
#[derive(Debug, Default)]
pub struct Level(AtomicU64);

impl Level {
    /// Sets the value.
    pub fn set(&self, to: u64) {
        self.0.store(to, Ordering::Relaxed);
    }

    /// Adds 1 until the returned guard is dropped.
    pub fn enter(&self) -> Inside<'_> {
        self.0.fetch_add(1, Ordering::Relaxed);
        Inside(self)
    }

    /// The current value.
    pub fn get(&self) -> u64 {
        self.0.load(Ordering::Relaxed)
    }
}

/// Adds 1 to a [`Level`] until it is dropped.
pub struct Inside<'a>(&'a Level);

impl Drop for Inside<'_> {
    fn drop(&mut self) {
        self.0.0.fetch_sub(1, Ordering::Relaxed);
    }
}

/// The type of a metric.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum MetricKind {
    /// It only grows.
    Counter,
    /// It can grow and shrink.
    Gauge,
}

/// A metric and its value.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Metric {
    /// `rscaler_<area>_<what>_<unit>`.
    pub name: &'static str,
    /// The description for users.
    pub help: &'static str,
    /// Whether it can go down.
    pub kind: MetricKind,
    /// Its current value.
    pub value: u64,
}

macro_rules! metrics {
    ($($field:ident: $type:ident as $kind:ident, $name:literal, $help:literal;)*) => {
        /// All metrics. Shared behind an `Arc`.
        #[derive(Debug, Default)]
        pub struct Metrics {
            $(#[doc = $help] pub $field: $type,)*
        }

        impl Metrics {
            /// All metrics with their current values.
            pub fn read(&self) -> Vec<Metric> {
                vec![$(Metric {
                    name: $name,
                    help: $help,
                    kind: MetricKind::$kind,
                    value: self.$field.get(),
                },)*]
            }
        }
    };
}

metrics! {
    nodes_collected: Level as Gauge, "rscaler_collector_nodes", "Nodes whose counters this peer collects.";
    checks_in_flight: Level as Gauge, "rscaler_collector_checks_in_flight", "Readings that are running.";
    checks: Count as Counter, "rscaler_collector_checks_total", "Readings that ended, successfully or not.";
    checks_failed: Count as Counter, "rscaler_collector_checks_failed_total", "Readings that failed.";
    checks_overrun: Count as Counter, "rscaler_collector_checks_overrun_total",
        "Readings that were skipped because the previous one was still running, or because they were late.";
    checks_shed: Count as Counter, "rscaler_collector_checks_shed_total",
        "Readings that were skipped because too many samples waited to be committed.";
    check_ms: Count as Counter, "rscaler_collector_check_duration_ms_total", "Total duration of readings.";
    lag_ms: Count as Counter, "rscaler_collector_lag_ms_total",
        "Total time by which readings started late.";
    samples_proposed: Count as Counter, "rscaler_collector_samples_proposed_total", "Samples sent to the log.";
    samples_refused: Count as Counter, "rscaler_collector_samples_refused_total",
        "Samples that the control plane refused: duplicates, out of order, not finite, or from a former assignment.";
    samples_dropped: Count as Counter, "rscaler_collector_samples_dropped_total",
        "Samples dropped here because too many waited.";
    samples_waiting: Level as Gauge, "rscaler_collector_samples_waiting", "Samples that wait to be committed.";
    batches_failed: Count as Counter, "rscaler_collector_batches_failed_total",
        "Batches of samples that were not committed at the first attempt.";
    attempts_running: Level as Gauge, "rscaler_executor_attempts_running",
        "Task attempts that run or wait to start on this peer.";
    attempts: Count as Counter, "rscaler_executor_attempts_total", "Task attempts that ended on this peer.";
    attempts_revoked: Count as Counter, "rscaler_executor_attempts_revoked_total",
        "Task attempts that were stopped because their task no longer belonged to this peer.";
    output_missed_bytes: Count as Counter, "rscaler_executor_output_missed_bytes_total",
        "Bytes of task output that were dropped before they reached the log.";
    reports_retried: Count as Counter, "rscaler_executor_reports_retried_total",
        "Batches of task reports that were not committed at the first attempt.";
    unsteady: Level as Gauge, "rscaler_steadiness_warning",
        "Whether elections, expired leases or lost sessions repeat in the control plane.";
    elections: Count as Counter, "rscaler_steadiness_elections_total",
        "Elections that this peer has seen, without those after a handover.";
    leases_expired: Count as Counter, "rscaler_steadiness_leases_expired_total",
        "Times that this peer could not renew its lease in time.";
    sessions_lost: Count as Counter, "rscaler_steadiness_sessions_lost_total",
        "Sessions of any peer that ended without an orderly stop.";
    delayed_ms: Count as Counter, "rscaler_steadiness_delayed_ms_total",
        "Total time for which this peer did not run when it should have, without short delays.";
    cpu_wait_ms: Count as Counter, "rscaler_steadiness_cpu_wait_ms_total",
        "Total time for which the threads of the consensus and the session waited for a CPU.";
    slow_syncs: Count as Counter, "rscaler_steadiness_slow_disk_seconds_total",
        "Seconds in which a sync of this peer's log took 150 ms or more.";
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    #[test]
    fn names_are_unique_and_described() {
        let all = Metrics::default().read();
        let names: BTreeSet<_> = all.iter().map(|metric| metric.name).collect();
        assert_eq!(names.len(), all.len());
        for metric in all {
            assert!(metric.name.starts_with("rscaler_") && metric.help.ends_with('.'), "{metric:?}");
            assert_eq!(metric.name.ends_with("_total"), metric.kind == MetricKind::Counter, "{metric:?}");
        }
    }

    #[test]
    fn levels_go_down_when_what_they_count_leaves() {
        let metrics = Metrics::default();
        {
            let _one = metrics.checks_in_flight.enter();
            let _two = metrics.checks_in_flight.enter();
            assert_eq!(metrics.checks_in_flight.get(), 2);
        }
        assert_eq!(metrics.checks_in_flight.get(), 0);
    }
}
