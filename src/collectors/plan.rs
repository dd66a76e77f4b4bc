//! Reads from the state which counters this peer has to read. No I/O.

use std::collections::BTreeMap;
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use rscaler_model::{
    Counter, CounterSource, JmxCounter, Kind, Name, Node, PeerId, QueryCounter, ScrapeCounter, Value,
};
use rscaler_state::State;

use super::exporters::jvm::Jvm;
use super::exporters::linux::Linux;
use super::parse::{self, PatternError};

/// What to read on one node.
#[derive(Clone, Debug)]
pub(super) struct NodePlan {
    /// The assignment's epoch. The control plane refuses samples that were read under another epoch.
    pub(super) epoch: u64,
    /// The counters to read on the node, by name.
    pub(super) jobs: BTreeMap<Name, Arc<Job>>,
}

/// A counter, as it is read on every node that it covers.
#[derive(Debug)]
pub(super) struct Job {
    pub(super) counter: Name,
    /// The uid and version of the counter's object. A changed counter is a new job.
    origin: (u64, u64),
    pub(super) interval: Duration,
    pub(super) timeout: Duration,
    pub(super) work: Work,
    pub(super) definition: Counter,
}

/// How a counter is read.
#[derive(Debug)]
pub(super) enum Work {
    /// A script of the user runs on the node.
    Ssh(Check),
    /// One attribute is read from each JVM of the node.
    Jmx(JmxCounter),
    /// rscaler's own script reads the metrics of the Linux host.
    Linux(Box<Linux>),
    /// Many MBeans are read from each JVM of the node.
    Jvm(Box<Jvm>),
    /// A script prints metrics in the format of an exporter.
    Metrics(Check),
    /// A URL is scraped.
    Scrape(Arc<ScrapeCounter>),
    /// A query computes the values from other series.
    Query(QueryCounter),
}

/// A script, and how its output is parsed.
#[derive(Debug)]
pub(super) struct Check {
    pub(super) script: Value,
    parse: rscaler_model::Parse,
    form: OnceLock<Result<parse::Parse, PatternError>>,
}

impl Check {
    /// How to parse the output. A pattern is compiled only once.
    ///
    /// # Errors
    /// The reason why the pattern is invalid.
    pub(super) fn form(&self) -> Result<&parse::Parse, &PatternError> {
        self.form.get_or_init(|| self.compile_form()).as_ref()
    }

    fn compile_form(&self) -> Result<parse::Parse, PatternError> {
        use rscaler_model::Parse;
        Ok(match &self.parse {
            Parse::Number => parse::Parse::Number,
            Parse::Pairs => parse::Parse::Pairs,
            Parse::Json => parse::Parse::Json,
            Parse::Nagios => parse::Parse::Nagios,
            Parse::Prometheus | Parse::Metrics => parse::Parse::Prometheus,
            Parse::Regex(pattern) => parse::Parse::pattern(pattern)?,
        })
    }
}

impl Job {
    pub(super) fn interval_ms(&self) -> i64 {
        i64::try_from(self.interval.as_millis()).unwrap_or(i64::MAX).max(1)
    }

    /// Returns whether a peer that takes over a host may repeat a reading that is missing from the log. It may not for series with labels,
    /// for two reasons. Totals that are read late but get the due time give false rates, and a remote store refuses a second value for the
    /// same time.
    pub(super) fn may_be_repeated(&self) -> bool {
        !self.definition.is_labelled()
    }

    /// Creates the job for a counter. Returns `None` if peers do not read this type of counter.
    pub(super) fn new(state: &State, name: &Name, counter: &Counter) -> Option<Job> {
        let work = match &counter.source {
            CounterSource::Ssh(ssh) => {
                let check =
                    Check { script: ssh.script.clone(), parse: ssh.parse.clone(), form: OnceLock::new() };
                if counter.is_labelled() { Work::Metrics(check) } else { Work::Ssh(check) }
            }
            CounterSource::Jvm(jvm) => Work::Jvm(Box::new(Jvm::new(jvm))),
            CounterSource::Jmx(jmx) => Work::Jmx(jmx.clone()),
            CounterSource::Linux(linux) => {
                Work::Linux(Box::new(Linux::new(linux, state.is_early_counter(name))))
            }
            CounterSource::Scrape(scrape) => Work::Scrape(Arc::new((**scrape).clone())),
            CounterSource::Query(query) => Work::Query(query.clone()),
            // These counters are not read by jobs. Each has its own loop, or needs none.
            CounterSource::Push
            | CounterSource::RemoteWrite(_)
            | CounterSource::Peers(_)
            | CounterSource::Record(_) => return None,
        };
        let interval = counter.interval;
        let timeout = counter.timeout;
        let definition = counter.clone();
        Some(Job { counter: name.clone(), origin: (0, 0), interval, timeout, work, definition })
    }

    /// Whether the counter can be read on this node at all.
    fn fits(&self, state: &State, node: &Node) -> bool {
        self.definition.is_read_on(node) && state.measures(&self.definition, node)
    }

    /// Whether the counter is unchanged since this job was created.
    pub(super) fn is_current(&self, state: &State) -> bool {
        state
            .object(Kind::Counter, &self.counter)
            .is_some_and(|object| (object.meta.uid, object.meta.version) == self.origin)
    }

    /// Whether `other` is the same version of the same counter.
    pub(super) fn is_same(&self, other: &Job) -> bool {
        self.counter == other.counter && self.origin == other.origin
    }
}

/// Creates plans. It returns the same jobs again for counters that have not changed.
#[derive(Default)]
pub(super) struct Planner {
    jobs: BTreeMap<Name, Arc<Job>>,
}

impl Planner {
    /// The plans of all nodes that are assigned to `local`.
    pub(super) fn all(&mut self, state: &State, local: PeerId) -> BTreeMap<Name, NodePlan> {
        let ours = state.assignments().filter(|(_, assignment)| assignment.peer == local);
        let ours: Vec<Name> = ours.map(|(node, _)| node.clone()).collect();
        self.jobs.retain(|name, _| state.counter(name).is_some());
        // Cache the counters of each cluster, because all its nodes have the same ones and listing them is expensive.
        let mut by_cluster: BTreeMap<Name, BTreeMap<Name, Arc<Job>>> = BTreeMap::new();
        let mut plans = BTreeMap::new();
        for name in ours {
            let (Some(node), Some(assignment)) = (state.node(&name), state.assignment(&name)) else {
                continue;
            };
            if !by_cluster.contains_key(&node.cluster) {
                let jobs = self.jobs_of(state, &node.cluster);
                by_cluster.insert(node.cluster.clone(), jobs);
            }
            let mut jobs = by_cluster.get(&node.cluster).cloned().unwrap_or_default();
            jobs.retain(|_, job| job.fits(state, node));
            plans.insert(name, NodePlan { epoch: assignment.epoch, jobs });
        }
        plans
    }

    /// The plan of one node, if it is assigned to `local`.
    pub(super) fn one(&mut self, state: &State, local: PeerId, name: &Name) -> Option<NodePlan> {
        let assignment = state.assignment(name).filter(|assignment| assignment.peer == local)?;
        let node = state.node(name)?;
        let mut jobs = self.jobs_of(state, &node.cluster);
        jobs.retain(|_, job| job.fits(state, node));
        Some(NodePlan { epoch: assignment.epoch, jobs })
    }

    /// The counters that are read once for each cluster, with each of their clusters.
    pub(super) fn of_clusters(&mut self, state: &State) -> Vec<(Arc<Job>, Name)> {
        self.jobs.retain(|name, _| state.counter(name).is_some());
        let mut all = Vec::new();
        for (name, object) in state.objects_of(Kind::Counter) {
            if let Some(counter) =
                object.spec.get::<Counter>().filter(|counter| counter.is_read_on_clusters())
                && let Some(job) = self.job(state, name, counter, (object.meta.uid, object.meta.version))
            {
                let clusters = state.objects_of(Kind::Cluster).filter(|(cluster, _)| counter.covers(cluster));
                all.extend(clusters.map(|(cluster, _)| (Arc::clone(&job), cluster.clone())));
            }
        }
        all
    }

    fn jobs_of(&mut self, state: &State, cluster: &Name) -> BTreeMap<Name, Arc<Job>> {
        let mut jobs = BTreeMap::new();
        for (name, counter) in state.counters_of(cluster) {
            let origin =
                state.object(Kind::Counter, name).map(|object| (object.meta.uid, object.meta.version));
            let Some(job) = origin.and_then(|origin| self.job(state, name, counter, origin)) else {
                continue;
            };
            jobs.insert(name.clone(), job);
        }
        jobs
    }

    fn job(&mut self, state: &State, name: &Name, counter: &Counter, origin: (u64, u64)) -> Option<Arc<Job>> {
        if let Some(job) = self.jobs.get(name)
            && job.origin == origin
        {
            return Some(Arc::clone(job));
        }
        let job = Arc::new(Job { origin, ..Job::new(state, name, counter)? });
        self.jobs.insert(name.clone(), Arc::clone(&job));
        Some(job)
    }
}
