//! Counters of type `linux`.

use std::sync::Arc;
use std::time::{Duration, Instant};

use rscaler_handle::{Handle, wall_clock};
use rscaler_labels::{Labels, Matcher, is_stale};
use rscaler_linux::{History, Log, Needed, Options, Plan, Reading, StoredSeries, explains_unit_state};
use rscaler_model::{FailureKind, Kind, LinuxCounter, MetricFilter, SeriesId, WatchedLog};
use rscaler_promql::{Samples, Storage};
use rscaler_querier::Querier;
use rscaler_ssh::CheckEnd;
use rscaler_state::State;

use super::labelling::Keys;
use super::{Exposed, result_of_host};
use crate::plan::Job;
use crate::read_result::{Failure, ReadResult};
use crate::round::Earlier;
use crate::ssh::{LARGE_BYTES, Visit, quote};

/// The groups that start a program on the host, with their metrics. They are not read if a counter drops them all.
const COSTLY: [(&str, &[&str]); 4] = [
    ("cgroups", &["node_cgroup_cpu_seconds_total", "node_cgroup_memory_bytes"]),
    ("programs", &["node_program_cpu_cores", "node_program_memory_bytes"]),
    (
        "systemd",
        &[
            "node_systemd_unit_state",
            "node_systemd_unit_problem",
            "node_systemd_units",
            "node_systemd_service_restart_total",
        ],
    ),
    ("timex", &["node_timex_sync_status", "node_timex_offset_seconds", "node_timex_maxerror_seconds"]),
];
/// The last samples of a series are searched for in these periods before its end. The short one covers the usual case, and the long one a
/// long pause of the control plane.
const LOOKBACKS_MS: [i64; 2] = [600_000, 30 * 86_400_000];
/// About how many times larger an output gets when it is decompressed.
const COMPRESSION: usize = 4;
const RESTORE_TIMEOUT: Duration = Duration::from_secs(10);

/// A counter of type `linux`, prepared for reading.
#[derive(Debug)]
pub(crate) struct Linux {
    plan: Arc<Plan>,
    filter: MetricFilter,
}

impl Linux {
    /// `is_early` says that the counter was made by a release that could not leave out containers.
    pub(crate) fn new(counter: &LinuxCounter, is_early: bool) -> Linux {
        let given = counter.options().clone();
        let filter = counter.filter.clone();
        let unwanted =
            COSTLY.iter().filter(|(_, metrics)| !metrics.iter().any(|metric| filter.accepts(metric)));
        let logs = if filter.accepts("node_log_matches_total") {
            given.logs.into_iter().map(log).collect()
        } else {
            Vec::new()
        };
        let plan = Plan::new(Options {
            collect: counter.collect.clone(),
            without: unwanted.map(|(group, _)| *group).collect(),
            units: given.units,
            processes: given.processes,
            textfile_directory: given.textfile_directory,
            exclude_devices: given.exclude_devices,
            exclude_mounts: given.exclude_mounts,
            excludes_containers: !given.containers.unwrap_or(is_early),
            logs,
        });
        Linux { plan: Arc::new(plan), filter }
    }

    /// Returns the samples that the counter keeps, together with the samples that they depend on.
    fn filtered(&self, mut reading: Reading) -> Exposed {
        let mut needed = reading.positions;
        if self.filter.accepts("node_systemd_unit_state") {
            let explanations = reading.samples.iter().filter(|(labels, _)| explains_unit_state(labels));
            needed.extend(explanations.filter(|(labels, _)| !self.filter.accepts(labels.name())).cloned());
        }
        let mut exposed = Exposed::filtered(reading.samples, reading.warning, &self.filter);
        exposed.scraped.samples.extend(needed.into_iter().map(|(labels, value)| (labels, value, None)));
        reading.metadata.retain(|metadata| self.filter.accepts(&metadata.metric));
        exposed.scraped.metadata = reading.metadata;
        exposed
    }

    /// Reads the host. Returns `None` if the peer is shutting down.
    pub(crate) async fn read(&self, visit: &Visit<'_>, job: &Job, earlier: &Earlier) -> Option<ReadResult> {
        let began = Instant::now();
        let mut secrets = visit.secrets();
        let now_ms = wall_clock().0;
        let remembered = earlier.history.lock().take();
        let mut history = match remembered {
            Some(history) => history,
            None => restore(visit, job, now_ms).await?,
        };
        if let Some(host) = visit.reader.handle.read(|state| state.object(Kind::Node, visit.node).cloned()) {
            history.note_labels(&host.meta.labels);
        }
        let script = self.plan.next_script(&history, now_ms);
        *earlier.history.lock() = Some(history);
        let read = match visit.run_script(job, &script, rscaler_linux::OUTPUT_BYTES_MAX + 1, 0, earlier).await
        {
            // The host has answered the search for that process, so it must not count as down.
            Ok(Err(survivor)) => {
                let exposed = Exposed::filtered(Vec::new(), Some(survivor.to_string()), &self.filter);
                let read = result_of_host(visit, job, began, Ok(exposed), &mut secrets);
                return Some(ReadResult { is_incomplete: true, ..read });
            }
            Ok(Ok(output)) if output.end == CheckEnd::TimedOut => Err(Failure::new(
                FailureKind::TimedOut,
                format!("reading the host took longer than {:?}", job.timeout),
            )),
            Ok(Ok(output)) => {
                let plan = Arc::clone(&self.plan);
                let is_large = output.stdout.len() > LARGE_BYTES / COMPRESSION;
                let mut history = earlier.history.lock().take().unwrap_or_default();
                history.note_duration(output.duration);
                let parse = move || (plan.read(&output.stdout, &mut history, now_ms), history);
                let (parsed, history) =
                    if is_large { tokio::task::spawn_blocking(parse).await.ok()? } else { parse() };
                *earlier.history.lock() = Some(history);
                match parsed {
                    Ok(mut reading) => {
                        let stored = |labels: &Labels| last_stored(visit, job, labels);
                        earlier.cpu_times.lock().hide_steps_back(&mut reading.samples, stored);
                        earlier.process_times.lock().accumulate(&mut reading, stored);
                        Ok(self.filtered(reading))
                    }
                    Err(why) => Err(Failure::new(
                        FailureKind::Parse,
                        format!("{why}{}", quote(&output.stderr, &mut secrets)),
                    )),
                }
            }
            Err(failure) => Err(failure?),
        };
        Some(result_of_host(visit, job, began, read, &mut secrets))
    }
}

fn log(WatchedLog { name, file, unit, pattern }: WatchedLog) -> Log {
    Log { name, file: file.unwrap_or_default(), unit: unit.unwrap_or_default(), pattern }
}

/// Rebuilds the history of earlier readings, by any peer, from the stored series. Returns `None` if this peer is shutting down.
async fn restore(visit: &Visit<'_>, job: &Job, now_ms: i64) -> Option<Box<History>> {
    let handle = visit.reader.handle.clone();
    let newest: Vec<_> = handle.read(|state| {
        let ids = state.series().of_counter_on(job.counter.as_str(), visit.node.as_str());
        ids.into_iter().filter_map(|id| NewestSample::of(state, id)).collect()
    });
    if newest.is_empty() {
        return Some(Box::default());
    }
    let node = visit.node.clone();
    let restored = tokio::task::spawn_blocking(move || {
        let stored: Vec<_> = newest.into_iter().map(|series| series.load(&handle, node.as_str())).collect();
        Box::new(History::restored(&stored, now_ms))
    });
    restored.await.ok()
}

/// The newest sample of a stored series that the history needs.
struct NewestSample {
    labels: Labels,
    needed: Needed,
    at_ms: i64,
    value: f64,
}

impl NewestSample {
    fn of(state: &State, id: SeriesId) -> Option<NewestSample> {
        let key = state.series().key(id)?;
        let needed = History::needs(key.parts().metric())?;
        let (at_ms, value) = state.series().latest(id)?;
        Some(NewestSample { labels: Labels::new(key.parts().labels()), needed, at_ms, value })
    }

    /// Reads earlier samples from the store if this one is not enough for the history.
    fn load(self, handle: &Handle, node: &str) -> StoredSeries {
        let NewestSample { labels, needed, at_ms, value } = self;
        let is_live = !is_stale(value);
        let is_enough = needed == Needed::Time || needed == Needed::Sample && is_live;
        let earlier = if is_enough { None } else { last_samples(handle, node, &labels, at_ms) };
        let samples = match earlier {
            Some(samples) => samples,
            None if is_live || is_enough => vec![(at_ms, value)],
            None => Vec::new(),
        };
        StoredSeries { labels, is_live, samples }
    }
}

/// The last few samples of a series up to `end_ms`, which may be on disk by now.
fn last_samples(handle: &Handle, node: &str, labels: &Labels, end_ms: i64) -> Option<Vec<(i64, f64)>> {
    let querier = Querier::new(handle.clone(), Instant::now() + RESTORE_TIMEOUT, Arc::default(), |_, _| true);
    let matchers: Vec<_> =
        labels.iter().chain([("node", node)]).map(|(name, value)| Matcher::equal(name, value)).collect();
    LOOKBACKS_MS.into_iter().find_map(|lookback_ms| {
        let mut found = querier.select(&matchers, end_ms - lookback_ms, end_ms, 8).ok()?;
        // A host that has moved has series in each of its clusters.
        let mut all = Vec::new();
        let mut samples = Samples::default();
        for index in 0..found.labels().len() {
            found.read(index, &mut samples).ok()?;
            let pairs = samples.times.iter().copied().zip(samples.values.iter().copied());
            all.extend(pairs.rev().filter(|(_, value)| !is_stale(*value)).take(3));
        }
        all.sort_by_key(|(at_ms, _)| *at_ms);
        (!all.is_empty()).then_some(all)
    })
}

/// The newest value that the counter has stored with these labels.
fn last_stored(visit: &Visit<'_>, job: &Job, labels: &Labels) -> Option<f64> {
    let counter = job.counter.as_str();
    let node = visit.node.as_str();
    let measured = Keys::new(&job.counter, node).measured(labels, 0.0, None)?;
    let key = measured.key(counter, node);
    visit.reader.handle.read(|state| Some(state.series().latest(state.series().id(key)?)?.1))
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use rscaler_model::LinuxOptions;

    use super::*;

    #[test]
    fn documents_may_name_exactly_the_groups_that_are_read() {
        let read: BTreeSet<_> =
            rscaler_linux::DEFAULT_GROUPS.iter().chain(rscaler_linux::EXTRA_GROUPS).copied().collect();
        assert_eq!(rscaler_types::LINUX_GROUPS.split(' ').collect::<BTreeSet<_>>(), read);
    }

    #[test]
    fn only_early_counters_read_containers_unless_they_say_otherwise() {
        let reads_pods = |containers, is_early| {
            let counter = LinuxCounter { collect: Vec::new(), filter: MetricFilter::default() };
            let counter = counter.with_options(LinuxOptions { containers, ..LinuxOptions::default() });
            !Linux::new(&counter, is_early).plan.script().contains("kubelet/pods")
        };
        assert!(reads_pods(None, true) && reads_pods(Some(true), false));
        assert!(!reads_pods(None, false) && !reads_pods(Some(false), true));
    }
}
