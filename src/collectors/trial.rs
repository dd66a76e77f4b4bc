//! Reads a counter once for a person, and stores nothing.

use std::sync::Arc;
use std::time::{Duration, Instant};

use futures::future::BoxFuture;
use rscaler_handle::{Handle, wall_clock};
use rscaler_inventory::{JvmTargets, Targets};
use rscaler_jvm::Jvms;
use rscaler_labels::{Labels, is_stale};
use rscaler_model::{Counter, CounterSource, Name, QueryCounter, QueryScope};
use rscaler_ssh::Pool;
use rscaler_types::{CounterQuestion, CounterTrial, TriedSample};
use tokio::sync::Semaphore;
use tokio::time::timeout;

use super::plan::{Job, Work};
use super::read_result::{Measured, ReadResult};
use super::round::Earlier;
use super::ssh::{Reader, Visit};
use super::{clusters, exporters};

/// How long a trial may take, so that the person who waits for it gets an answer.
const TIMEOUT: Duration = Duration::from_secs(28);
/// The series in an answer take at most this many bytes.
const SHOWN_BYTES_MAX: usize = 512 << 10;

/// Reads counters once on request, without storing the results.
pub struct Trials(Reader);

impl Trials {
    /// Reads nodes through `pool`, and JVMs through `jvms`.
    pub fn new(
        handle: Handle,
        targets: Arc<Targets>,
        pool: Pool,
        jvms: (Arc<JvmTargets>, Arc<Jvms>),
    ) -> Trials {
        Trials(Reader::new(handle, targets, pool, jvms))
    }

    /// Makes one reading.
    ///
    /// # Errors
    /// If this peer can't read such a counter, or is shutting down.
    pub fn run(&self, question: CounterQuestion) -> BoxFuture<'_, Result<CounterTrial, String>> {
        Box::pin(async move {
            let CounterQuestion { name, document, cluster, node } = question;
            let document: rscaler_types::Counter =
                serde_json::from_value(document).map_err(|error| error.to_string())?;
            let job = Counter::try_from(document).ok().map(as_readable);
            let job = job.and_then(|counter| self.0.handle.read(|state| Job::new(state, &name, &counter)));
            let job = Arc::new(job.ok_or("this peer can't read such a counter")?);
            let began = Instant::now();
            let samples = Vec::new();
            let mut trial = CounterTrial {
                counter: name,
                cluster,
                node,
                duration_ms: 0,
                failure: None,
                absent: false,
                warning: None,
                output: None,
                series: 0,
                samples,
            };
            let measured = match timeout(TIMEOUT, self.read(&job, &mut trial)).await {
                Ok(measured) => measured.ok_or("this peer is shutting down")?,
                Err(_) => {
                    trial.failure =
                        Some(format!("the reading took longer than {TIMEOUT:?}, the limit of a trial"));
                    Vec::new()
                }
            };
            trial.duration_ms = began.elapsed().as_millis() as u64;
            trial.series = measured.len();
            let mut bytes = 0;
            for (place, measured) in &measured {
                let sample = show(&trial.counter, &trial.cluster, place, measured);
                bytes += sample.series.len() + sample.value.len() + 32;
                if bytes > SHOWN_BYTES_MAX {
                    break;
                }
                trial.samples.push(sample);
            }
            Ok(trial)
        })
    }

    /// Reads the counter, and returns the values with their places. All other results are recorded in `trial`.
    async fn read(&self, job: &Arc<Job>, trial: &mut CounterTrial) -> Option<Vec<(Arc<str>, Measured)>> {
        let reader = &self.0;
        let now = wall_clock();
        let read: ReadResult = match (&trial.node, &job.work) {
            (Some(node), _) => {
                let permits = Semaphore::new(1);
                let visit = Visit::new(reader, node, &permits);
                visit.end_pauses(job);
                visit.read(job, now, &Earlier::default()).await?
            }
            (None, Work::Scrape(scrape)) => {
                exporters::scrape::of_cluster(&reader.handle, job, scrape, &trial.cluster).await
            }
            (None, _) => return Some(self.query(job, trial).await),
        };
        trial.failure = read.result.as_ref().err().map(|failure| failure.reason.clone());
        trial.warning.clone_from(&read.warning);
        trial.output = read.output.as_ref().map(Into::into);
        trial.absent = read.is_absent;
        // The script reported that its reading is incomplete. That would fail its check, so it also fails the trial.
        if matches!(job.work, Work::Metrics(_)) && read.is_incomplete && trial.failure.is_none() {
            trial.failure = trial.warning.take();
        }
        let place = trial.node.as_ref().map_or_else(Arc::default, |node| Arc::clone(node.as_arc()));
        Some(read.into_measured().map(|measured| (Arc::clone(&place), measured)).collect())
    }

    async fn query(&self, job: &Arc<Job>, trial: &mut CounterTrial) -> Vec<(Arc<str>, Measured)> {
        let mut results = match clusters::evaluate(&self.0, job, &trial.cluster, wall_clock()).await {
            Ok(results) => results,
            Err(error) => {
                trial.failure = Some(error.to_string());
                return Vec::new();
            }
        };
        let unmatched = results.unmatched.take().map(|metric| {
            format!("a selector of `{metric}` finds no series; without `scope: all`, a query sees only those of its cluster")
        });
        let not_numbers = (results.not_numbers > 0)
            .then(|| format!("{} results are NaN, and are not stored", results.not_numbers));
        trial.warning = results.warning.take().or(not_numbers).or(unmatched);
        results.into_measured().filter(|(_, measured)| !is_stale(measured.value)).collect()
    }
}

/// A recording rule is tried as a query, for one of its clusters.
fn as_readable(mut counter: Counter) -> Counter {
    if let CounterSource::Record(record) = &counter.source {
        let scope = if counter.clusters.len() == 1 && counter.clusters[0].name().is_some() {
            QueryScope::Cluster
        } else {
            QueryScope::All
        };
        counter.source =
            CounterSource::Query(QueryCounter { query: record.rule.expr.clone(), default: None, scope });
    }
    counter
}

/// Converts a value to a trial sample, with the labels that PromQL would show.
fn show(counter: &Name, cluster: &Name, place: &str, measured: &Measured) -> TriedSample {
    let key = measured.key(counter.as_str(), place);
    let labels =
        key.labels().chain([("cluster", cluster.as_str()), ("node", key.owner().node().unwrap_or_default())]);
    let mut value = String::new();
    rscaler_promql::format_value(measured.value, &mut value);
    TriedSample { series: Labels::new(labels).to_string(), value }
}
