//! Reads the counters that belong to a whole cluster: queries, and URLs that are the same for all nodes.
//!
//! These counters need no assignment. Each peer computes from the sessions which of them it has to read. If two peers briefly both read a
//! counter, they give their samples the same time, and the samples that arrive first are kept.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use rscaler_command::{Command, Reply, SampleBatch, SampleSource};
use rscaler_handle::Handle;
use rscaler_metrics::Metrics;
use rscaler_model::{Actor, Kind, Name, PeerId, Timestamp, cluster_place};
use rscaler_state::{State, opinions};
use tokio::task::{AbortHandle, JoinError, JoinSet};
use tokio::time::Instant;
use tracing::{Instrument, debug, error};

use super::evaluation::{NotEvaluated, Pass, ScheduledWork, responsible_peer};
use super::outbox::{Sample, encode, fitting};
use super::plan::{Job, Planner, Work};
use super::query::QueryError;
use super::read_result::Measured;
use super::schedule::Cadence;
use super::spans;
use super::ssh::Reader;
use super::{exporters, query};

pub(super) const SUBMIT_TIMEOUT: Duration = Duration::from_secs(5);

pub(super) struct Clusters {
    reader: Arc<Reader>,
    metrics: Arc<Metrics>,
    planner: Planner,
    /// The readings that this peer is responsible for, by counter and cluster.
    own: BTreeMap<(Name, Name), Scheduled>,
}

struct Scheduled {
    job: Arc<Job>,
    cadence: Cadence,
    due_ms: i64,
    /// Whether the next reading is a first reading that runs ahead of the regular schedule.
    is_early: bool,
    last: Option<AbortHandle>,
}

impl Clusters {
    pub(super) fn new(reader: Arc<Reader>, metrics: Arc<Metrics>) -> Clusters {
        Clusters { reader, metrics, planner: Planner::default(), own: BTreeMap::new() }
    }
}

impl ScheduledWork for Clusters {
    fn reset_schedule(&mut self) {
        self.own.clear();
    }

    fn replan(&mut self, Timestamp(now_ms): Timestamp) {
        let handle = &self.reader.handle;
        let own = handle.read(|state| {
            let mut all = self.planner.of_clusters(state);
            all.retain(|(job, cluster)| reader_of(state, &job.counter, cluster) == Some(handle.local()));
            all
        });
        let mut before = std::mem::take(&mut self.own);
        for (job, cluster) in own {
            let cadence = Cadence::new(job.interval, cluster.as_str());
            let key = (job.counter.clone(), cluster);
            let kept = before.remove(&key).filter(|scheduled| scheduled.job.is_same(&job));
            let scheduled = kept.unwrap_or_else(|| {
                let early = if handle.read(|state| is_taken_over(state, &key)) {
                    Some(now_ms)
                } else if handle.read(|state| is_new(state, &key, now_ms)) {
                    cadence.at_once(now_ms)
                } else {
                    None
                };
                let due_ms = early.unwrap_or(cadence.next_due(now_ms));
                Scheduled { job, cadence, due_ms, is_early: early.is_some(), last: None }
            });
            self.own.insert(key, scheduled);
        }
    }

    fn start_due(&mut self, now: Timestamp, mut tasks: Option<&mut JoinSet<()>>) {
        let now_ms = now.0;
        for ((_, cluster), scheduled) in
            self.own.iter_mut().filter(|(_, scheduled)| scheduled.due_ms <= now_ms)
        {
            let is_early = std::mem::take(&mut scheduled.is_early);
            let tick = Timestamp(if is_early { now_ms } else { scheduled.cadence.last_due(now_ms) });
            scheduled.due_ms = scheduled.cadence.next_due(now_ms);
            if scheduled.last.as_ref().is_some_and(|last| !last.is_finished()) {
                self.metrics.checks_overrun.inc();
            } else if let Some(tasks) = &mut tasks {
                let reader = Arc::clone(&self.reader);
                let metrics = Arc::clone(&self.metrics);
                let job = Arc::clone(&scheduled.job);
                let cluster = cluster.clone();
                let span = spans::cluster_reading(&cluster, &job.counter);
                let reading = async move { read_and_store(&reader, &metrics, &job, &cluster, tick).await };
                scheduled.last = Some(tasks.spawn(reading.instrument(span)));
            }
        }
    }

    fn pause(&self, pass: Pass, until_replan: Duration) -> Duration {
        let waits = self.own.values().map(|scheduled| Timestamp(scheduled.due_ms).since(pass.now));
        waits.fold(until_replan, Duration::min)
    }

    fn log_panic(error: &JoinError) {
        error!(%error, "a reading panicked");
    }
}

/// Whether a counter or its cluster was made or changed within the last minute.
fn is_new(state: &State, (counter, cluster): &(Name, Name), now_ms: i64) -> bool {
    let objects = [state.object(Kind::Counter, counter), state.object(Kind::Cluster, cluster)];
    objects
        .into_iter()
        .flatten()
        .any(|object| Timestamp(now_ms).since(object.meta.updated) < Duration::from_secs(60))
}

/// Whether a site's last reading has failed, and some peer is unfit to read it.
fn is_taken_over(state: &State, (counter, cluster): &(Name, Name)) -> bool {
    state.cluster_reading_failure(counter, cluster).is_some()
        && opinions::site_readers(state, counter, cluster).len() < state.sessions().count()
}

/// The peer that reads a counter for a cluster.
pub(super) fn reader_of(state: &State, counter: &Name, cluster: &Name) -> Option<PeerId> {
    responsible_peer(&opinions::site_readers(state, counter, cluster), &format!("{counter} {cluster}"))
}

/// Evaluates a query counter on a thread of its own, as soon as a permit is free.
pub(super) async fn evaluate(
    reader: &Reader,
    job: &Arc<Job>,
    cluster: &Name,
    tick: Timestamp,
) -> Result<query::Results, QueryError> {
    let wait_max = job.interval.max(job.timeout);
    let evaluated = reader.queries.run_blocking(Some(cluster), Some(wait_max), {
        let handle = reader.handle.clone();
        let job = Arc::clone(job);
        let cluster = cluster.clone();
        move || match &job.work {
            Work::Query(counter) => query::evaluate(&handle, &job, counter, &cluster, tick),
            _ => Ok(query::Results::default()),
        }
    });
    match evaluated.await {
        Ok(results) => results,
        Err(NotEvaluated::WaitedTooLong) => Err(QueryError::WaitedTooLong),
        Err(NotEvaluated::Panicked) => Err(QueryError::Panicked),
    }
}

async fn read_and_store(reader: &Reader, metrics: &Metrics, job: &Arc<Job>, cluster: &Name, tick: Timestamp) {
    let handle = &reader.handle;
    let begun = Instant::now();
    let (measured, problem): (Vec<(Arc<str>, Measured)>, _) = if let Work::Scrape(scrape) = &job.work {
        let place: Arc<str> = cluster_place(cluster.as_str()).into();
        let mut read = exporters::scrape::of_cluster(handle, job, scrape, cluster).await;
        exporters::settle(reader, &place, job, tick, &mut read).await;
        let problem = read.problem().map(String::from);
        (read.into_measured().map(|measured| (Arc::clone(&place), measured)).collect(), problem)
    } else {
        let (results, problem) = match evaluate(reader, job, cluster, tick).await {
            Ok(mut results) => {
                let warning = results.warning.take();
                (results, warning)
            }
            Err(error) => (query::Results::default(), Some(error.to_string())),
        };
        (results.with_endings(handle, job, cluster, tick), problem)
    };
    spans::log_end(begun.elapsed(), measured.len(), problem.as_deref());
    // Drop the result if the counter changed during the reading. Triggers have discarded its earlier values and must not get them
    // again.
    if !handle.read(|state| job.is_current(state)) {
        return;
    }
    metrics.checks.inc();
    metrics.checks_failed.inc_by(u64::from(problem.is_some()));
    let rows: Vec<_> = measured
        .into_iter()
        .map(|(place, measured)| (place, Sample::new(&job.counter, tick, measured)))
        .collect();
    let full = store(handle, metrics, &rows, Pace::NextTick).await;
    let failure = problem.or(full);
    if handle.read(|state| must_report_status(state, &job.counter, cluster, failure.is_some())) {
        let command =
            Command::ClusterReading { counter: job.counter.clone(), cluster: cluster.clone(), failure };
        // A failure is ignored, because the next reading reports the status again.
        let _ = handle.submit_unhurried(SUBMIT_TIMEOUT, Actor::Peer(handle.local()), command).await;
    }
}

fn must_report_status(state: &State, counter: &Name, cluster: &Name, fails: bool) -> bool {
    state.cluster_reading_failure(counter, cluster).is_some() != fails
        && state.may_note_failure(counter, cluster)
}

/// When samples go into the log.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Pace {
    /// The samples are written with the next tick, together with others, which saves writes to the disk.
    NextTick,
    /// The samples are written immediately, because something is waiting for them.
    AtOnce,
}

/// Stores the samples of a reading. If a quota is full, it returns that quota.
pub(super) async fn store(
    handle: &Handle,
    metrics: &Metrics,
    mut rows: &[(Arc<str>, Sample)],
    pace: Pace,
) -> Option<String> {
    let mut quota = None;
    while !rows.is_empty() {
        let mut key_bytes_left = SampleBatch::KEY_BYTES_MAX;
        let some;
        (some, rows) = rows.split_at(fitting(
            rows.iter().map(|(_, row)| row),
            SampleBatch::ROWS_MAX,
            &mut key_bytes_left,
        ));
        let batch = handle
            .read(|state| encode(state, SampleSource::Push, some.iter().map(|(place, row)| (place, row))));
        let actor = Actor::Peer(handle.local());
        let command = Command::Samples(batch);
        let answer = if rows.is_empty() && pace == Pace::NextTick {
            handle.submit_unhurried(SUBMIT_TIMEOUT, actor, command).await
        } else {
            handle.submit_within(SUBMIT_TIMEOUT, None, actor, command).await
        };
        let Ok(Reply::Samples { dropped, full, .. }) = answer else {
            debug!(?answer, "samples of a cluster could not be committed");
            metrics.samples_dropped.inc_by((some.len() + rows.len()) as u64);
            break;
        };
        metrics.samples_proposed.inc_by(some.len() as u64);
        metrics.samples_refused.inc_by(u64::from(dropped));
        quota = quota.or(full);
    }
    quota.map(|full| full.to_string())
}
