//! Reads the counters of one node that are due together.
//!
//! Scripts run one after the other, so that they need only one shell on the node and do not disturb each other's measurements. But each
//! script has a deadline for its start. If the script before it is still running then, the two run in parallel.

use std::panic::AssertUnwindSafe;
use std::sync::Arc;
use std::time::Duration;

use futures::stream::FuturesUnordered;
use futures::{FutureExt, StreamExt};
use parking_lot::Mutex;
use rscaler_linux::{CpuTimes, History, ProcessTimes};
use rscaler_model::{FailureKind, Name, Timestamp};
use rscaler_ssh::survivors::SingleRun;
use tokio::sync::{Semaphore, mpsc};
use tokio::time::{Instant, timeout_at};
use tracing::{Instrument, error};

use super::exporters;
use super::exporters::jvm::Runtimes;
use super::jmx::Rates;
use super::plan::{Job, Work};
use super::read_result::{Failure, ReadResult};
use super::spans;
use super::ssh::{Reader, Visit};
use rscaler_metrics::{GaugeGuard, Metrics};

/// All scripts of a round begin within this fraction of their interval, 1 / `SPREAD`, and within [`SPREAD_MAX`].
const SPREAD: u32 = 8;
const SPREAD_MAX: Duration = Duration::from_millis(400);

/// What a counter remembers of its earlier readings on a node.
#[derive(Default)]
pub(super) struct Earlier {
    pub(super) rates: Rates,
    pub(super) cpu_times: Mutex<CpuTimes>,
    pub(super) process_times: Mutex<ProcessTimes>,
    /// The history of a `linux` counter. It is `None` until it is restored from the stored series, and while a reading is using it.
    pub(super) history: Mutex<Option<Box<History>>>,
    pub(super) runtimes: Runtimes,
    pub(super) script_run: SingleRun,
}

/// A reading that is due.
pub(super) struct Due {
    /// Distinguishes the counter from an earlier one with the same name.
    pub(super) id: u64,
    pub(super) job: Arc<Job>,
    pub(super) earlier: Arc<Earlier>,
    /// The timestamp of its samples.
    pub(super) tick: Timestamp,
    pub(super) priority: ScriptPriority,
}

/// Orders the scripts of a round. Slow scripts come last, so that they do not keep quick ones from running. Within each group, the
/// scripts that did not get to run last time come first.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Default)]
pub(super) struct ScriptPriority {
    is_slow: bool,
    has_run: bool,
}

impl ScriptPriority {
    const SLOW_MS: u32 = 100;

    /// Records how long the script ran, or that it did not.
    pub(super) fn observe(&mut self, took_ms: Option<u32>) {
        *self = ScriptPriority {
            is_slow: took_ms.map_or(self.is_slow, |ms| ms >= ScriptPriority::SLOW_MS),
            has_run: took_ms.is_some(),
        };
    }
}

/// A reading that has ended.
pub(super) struct Ended {
    pub(super) due: Due,
    /// The result of the reading, or `None` if the peer is shutting down.
    pub(super) outcome: Option<ReadResult>,
    pub(super) duration: Duration,
}

/// Receives readings that have ended, with their node. It needs no limit, because a counter has one reading at a time.
pub(super) type Results = mpsc::UnboundedSender<(Name, Vec<Ended>)>;

/// The readings of one node.
pub(super) struct Round {
    pub(super) node: Name,
    /// Limits the readings of the node that run at once, in all of its rounds.
    pub(super) permits: Arc<Semaphore>,
    pub(super) readings: Vec<Due>,
}

impl Round {
    /// Makes the readings and sends their results. Cancel safe: if the future is dropped, the scripts are killed.
    pub(super) async fn run(self, reader: &Reader, metrics: &Metrics, results: &Results) {
        let visit = &Visit::new(reader, &self.node, &self.permits);
        let read = |due: Due| {
            let span = spans::host_reading(&reader.handle, visit.node, &due.job.counter);
            measure(visit, metrics, due).instrument(span)
        };
        let (mut scripts, others): (Vec<_>, Vec<_>) = self.readings.into_iter().partition(is_script);
        scripts.sort_by_key(|due| due.priority);
        // The readings that are not scripts begin together, so that one request to a JVM reads them all.
        let mut running: FuturesUnordered<_> = others.into_iter().map(|due| Box::pin(read(due))).collect();
        let shortest = scripts.iter().map(|due| due.job.interval).min().unwrap_or_default();
        let share =
            (shortest / SPREAD).min(SPREAD_MAX) / u32::try_from(scripts.len().max(1)).unwrap_or(u32::MAX);
        let mut latest = Instant::now();
        let mut ended = Vec::with_capacity(scripts.len());
        for due in scripts {
            // Only slow readings join `running`, which wakes the runtime's other threads each time that it is polled.
            let mut reading = Box::pin(read(due));
            latest += share;
            let until_own_ends = async {
                loop {
                    tokio::select! {
                        biased;
                        own = &mut reading => return own,
                        Some(other) = running.next() => ended.push(other),
                    }
                }
            };
            match timeout_at(latest, until_own_ends).await {
                Ok(own) => ended.push(own),
                Err(_) => running.push(reading),
            }
        }
        // Sending fails only if the peer is shutting down.
        let _ = results.send((self.node.clone(), ended));
        let mut slow = running.ready_chunks(64);
        while let Some(ended) = slow.next().await {
            let _ = results.send((self.node.clone(), ended));
        }
    }
}

fn is_script(due: &Due) -> bool {
    matches!(due.job.work, Work::Ssh(_) | Work::Metrics(_) | Work::Linux(_))
}

/// Makes one reading, and prepares its result for the log.
async fn measure(visit: &Visit<'_>, metrics: &Metrics, due: Due) -> Ended {
    let _level = GaugeGuard::new(&metrics.checks_in_flight);
    let begun = Instant::now();
    // A panic is caught, because the other readings of the round would otherwise never end.
    let outcome = AssertUnwindSafe(visit.read(&due.job, due.tick, &due.earlier)).catch_unwind().await;
    let mut outcome = match outcome {
        Ok(outcome) => outcome,
        Err(_) => {
            error!(host = %visit.node, counter = %due.job.counter, "a reading panicked");
            let reason = "rscaler has a bug in this reading: see the peer's log";
            Some(ReadResult::failed(Failure::new(FailureKind::Configuration, reason)))
        }
    };
    let duration = begun.elapsed();
    if let Some(outcome) = &mut outcome {
        Box::pin(exporters::settle(visit.reader, visit.node.as_str(), &due.job, due.tick, outcome)).await;
        spans::log_end(duration, outcome.value_count(), outcome.problem());
    }
    Ended { due, outcome, duration }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn quick_scripts_come_before_slow_ones_even_if_these_got_no_permit() {
        let after = |runs: &[Option<u32>]| {
            let mut priority = ScriptPriority::default();
            runs.iter().for_each(|took_ms| priority.observe(*took_ms));
            priority
        };
        let ordered = [&[Some(5), None][..], &[Some(5)], &[Some(3000), None], &[Some(3000)]].map(after);
        assert!(ordered.is_sorted_by(|one, next| one < next), "{ordered:?}");
    }
}
