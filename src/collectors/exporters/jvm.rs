//! Counters of type `jvm`. Each JVM of a node is a target with its own `up`, and one that fails does not affect the others.

use std::collections::{HashMap, HashSet};
use std::sync::Arc;
use std::time::Instant;

use futures::future::join_all;
use parking_lot::Mutex;
use rscaler_jvm::{Fault, FaultKind};
use rscaler_labels::Labels;
use rscaler_mbeans::builtin::{self, Builtin, RUNTIME_INFO, START_TIME};
use rscaler_mbeans::{Answer, Metrics, Request, Rules};
use rscaler_model::{FailureKind, JvmCounter, Name};
use rscaler_ssh::mask::Secrets;
use rscaler_state::servers::{Health, Server};
use rscaler_util::encodings::JvmNote;
use tokio::sync::OnceCell;
use tokio::task::spawn_blocking;

use super::labelling::exported;
use super::servers::{REASON_BYTES_MAX, status};
use super::{Exposed, result};
use crate::jmx::JmxReader;
use crate::plan::Job;
use crate::read_result::{Failure, ReadResult};

/// A counter of type `jvm`, prepared for reading.
#[derive(Debug)]
pub(crate) struct Jvm {
    counter: JvmCounter,
    builtin: Builtin,
    /// The rules are compiled at the first reading, because the state is locked while this struct is created. This holds an error if
    /// another release has accepted a pattern that this release can't compile.
    rules: OnceCell<Result<Arc<Rules>, String>>,
}

/// Remembers, for each JVM of a node, its start time and the labels that identify the Java version of that process.
#[derive(Default)]
pub(crate) struct Runtimes(Mutex<HashMap<Name, (f64, Labels)>>);

/// The requests of one reading of one JVM, which share the counter's timeout.
struct Session<'a> {
    reader: &'a JmxReader,
    node: &'a Name,
    jvm: &'a Name,
    deadline: Instant,
}

impl Session<'_> {
    async fn ask(&self, request: &Request) -> Result<Answer, Fault> {
        let address = self.reader.targets.address(self.node, self.jvm);
        let address = address.map_err(|error| Fault::new(FaultKind::Invalid, error.to_string()))?;
        let left = self.deadline.saturating_duration_since(Instant::now());
        self.reader.jvms.scrape((self.node.as_str(), self.jvm.as_str()), &address, request, left).await
    }
}

impl Jvm {
    pub(crate) fn new(counter: &JvmCounter) -> Jvm {
        Jvm {
            builtin: Builtin::new(|metric| counter.filter.accepts(metric)),
            rules: OnceCell::new(),
            counter: counter.clone(),
        }
    }

    /// Reads the JVMs that are not `is_ignored`. Takes at most twice the counter's timeout. Cancel safe.
    pub(crate) async fn read(
        &self,
        reader: &JmxReader,
        node: &Name,
        job: &Job,
        runtimes: &Runtimes,
        is_ignored: impl Fn(&Name) -> bool,
    ) -> ReadResult {
        let began = Instant::now();
        let mut jvms = reader.targets.jvms(node);
        jvms.retain(|jvm| self.counter.reads(jvm) && !is_ignored(jvm));
        runtimes.0.lock().retain(|jvm, _| jvms.contains(jvm));
        let read = jvms.iter().map(|jvm| async move {
            let session = Session { reader, node, jvm, deadline: began + job.timeout };
            let read = self.metrics(&session, job, runtimes).await.map(|metrics| self.exposed(jvm, metrics));
            let read = read.map_err(|fault| failure(reader, jvm, fault));
            let instance = format!("{node}/{jvm}");
            let mut read = result(&job.counter, &instance, began, read, &mut Secrets::default());
            let server = as_server(jvm, &read);
            read.report.extend(status(&job.counter, &instance, &server));
            read
        });
        join(join_all(read).await)
    }

    async fn metrics(&self, session: &Session<'_>, job: &Job, runtimes: &Runtimes) -> Result<Metrics, Fault> {
        let mut metrics = self.builtin.metrics(&session.ask(self.builtin.request()).await?);
        if metrics.samples.is_empty() {
            return Err(Fault::no_metrics(metrics.problem));
        }
        let started =
            metrics.samples.iter().find(|(labels, _)| labels.name() == START_TIME).map(|sample| sample.1);
        if let Some(started) = started
            && self.counter.filter.accepts(RUNTIME_INFO)
        {
            metrics.samples.extend(runtimes.get(session, started).await.map(|labels| (labels, 1.0)));
        }
        match self.of_rules(session, job).await {
            Ok(mut more) => {
                // A rule may give a built-in metric other labels, and a sum would then count it twice.
                let replaced: HashSet<_> =
                    more.metadata.iter().map(|metadata| metadata.metric.as_str()).collect();
                metrics.samples.retain(|(labels, _)| !replaced.contains(labels.name()));
                metrics.samples.append(&mut more.samples);
                (metrics.metadata, metrics.problem) = (more.metadata, more.problem.or(metrics.problem));
            }
            Err(why) => metrics.problem = Some(format!("the rules yield nothing: {why}")),
        }
        Ok(metrics)
    }

    async fn of_rules(&self, session: &Session<'_>, job: &Job) -> Result<Metrics, String> {
        let rules = self.rules.get_or_init(|| self.compile_rules()).await.clone()?;
        let Some(request) = rules.request() else { return Ok(Metrics::default()) };
        if !session.reader.targets.has_jmx(session.jvm) {
            return Ok(Metrics::default());
        }
        let answer = session.ask(request).await.map_err(|fault| fault.text)?;
        let deadline = session.deadline + job.timeout;
        spawn_blocking(move || rules.metrics(&answer, deadline)).await.map_err(|error| error.to_string())
    }

    async fn compile_rules(&self) -> Result<Arc<Rules>, String> {
        let counter = self.counter.clone();
        let rules = spawn_blocking(move || Rules::new(&counter)).await.map_err(|error| error.to_string())?;
        rules.map(Arc::new).map_err(|(pointer, why)| format!("{pointer}: {why}"))
    }

    /// Converts the metrics of one JVM. If several series have the same labels, only the first is kept.
    fn exposed(&self, jvm: &Name, metrics: Metrics) -> Exposed {
        let Metrics { samples, mut metadata, problem } = metrics;
        let mut seen = HashSet::with_capacity(samples.len());
        let samples = samples.into_iter().map(|(labels, value)| (with_jvm_label(labels, jvm), value));
        let samples = samples.filter(|(labels, _)| seen.insert(labels.clone())).collect();
        let mut exposed = Exposed::filtered(
            samples,
            problem.map(|why| JvmNote::warning(jvm.as_str(), &why).to_string()),
            &self.counter.filter,
        );
        metadata.retain(|metadata| self.counter.filter.accepts(&metadata.metric));
        exposed.scraped.metadata = metadata;
        exposed
    }
}

/// Sets the label `jvm`. If the series has such a label already, that one becomes `exported_jvm`.
fn with_jvm_label(labels: Labels, jvm: &Name) -> Labels {
    let labels = if labels.get("jvm").is_empty() { labels } else { exported(&labels, &["jvm"]) };
    labels.with("jvm", jvm.as_str())
}

impl Runtimes {
    async fn get(&self, session: &Session<'_>, started: f64) -> Option<Labels> {
        let known =
            self.0.lock().get(session.jvm).filter(|(run, _)| *run == started).map(|cached| cached.1.clone());
        if known.is_some() {
            return known;
        }
        let answer =
            session.ask(&builtin::runtime_request()).await.ok().filter(|answer| answer.problem.is_none())?;
        let labels = builtin::runtime_info(&answer);
        self.0.lock().insert(session.jvm.clone(), (started, labels.clone()));
        Some(labels)
    }
}

/// Converts a fault into a failure. A single attribute that hangs only shortens a reading, so a timeout means that the JVM did not answer
/// at all.
fn failure(reader: &JmxReader, jvm: &Name, fault: Fault) -> Failure {
    if fault.kind != FaultKind::TimedOut {
        return reader.failure(jvm, &fault);
    }
    let silent = reader.failure(jvm, &Fault { kind: FaultKind::Unreachable, ..fault });
    Failure { kind: FailureKind::TimedOut, ..silent }
}

fn as_server(jvm: &Name, read: &ReadResult) -> Server {
    let health = match &read.result {
        Ok(_) if read.warning.is_none() => Health::Up,
        Ok(_) => Health::Partial,
        Err(Failure { kind: FailureKind::JvmUnreachable | FailureKind::TimedOut, .. }) => Health::Down,
        Err(_) => Health::Unreadable,
    };
    let problem = read.problem().unwrap_or_default();
    let reason = JvmNote::read_all(problem).first().map_or(problem, |note| note.reason);
    let reason = reason[..reason.floor_char_boundary(REASON_BYTES_MAX)].replace(char::is_control, " ");
    Server { name: jvm.to_string(), health, reason, grant: String::new() }
}

/// Merges the readings of all JVMs into one. The result is a failure only if all of them failed.
fn join(each: Vec<ReadResult>) -> ReadResult {
    /// How many JVMs a reason lists.
    const NAMED_MAX: usize = 3;
    let problems: Vec<_> = each.iter().filter_map(ReadResult::problem).collect();
    let more = (problems.len() > NAMED_MAX).then(|| format!("and {} more", problems.len() - NAMED_MAX));
    let problem = problems
        .iter()
        .take(NAMED_MAX)
        .copied()
        .chain(more.as_deref())
        .collect::<Vec<_>>()
        .join(JvmNote::SEPARATOR);
    let failures: Option<Vec<_>> =
        each.iter().map(|read| read.result.as_ref().err().map(|failure| failure.kind)).collect();
    let mut all = match failures.and_then(|kinds| kinds.first().copied()) {
        Some(kind) => ReadResult::failed(Failure::new(kind, problem)),
        None => ReadResult::new(Ok(Vec::new()), Some(problem).filter(|problem| !problem.is_empty())),
    };
    for mut one in each {
        all.report.append(&mut one.report);
        all.metadata.append(&mut one.metadata);
        if let (Ok(all), Ok(one)) = (&mut all.result, &mut one.result) {
            all.append(one);
        }
    }
    all
}
