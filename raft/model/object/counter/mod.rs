//! Counters: what is measured on nodes.

mod compiled;
pub(super) mod exporters;
pub(super) mod filter;
pub(super) mod jvm;
pub(super) mod logs;
pub(super) mod metadata;
pub(super) mod options;
pub(super) mod query;
pub(super) mod relabel;

use std::sync::LazyLock;
use std::time::Duration;

use serde::{Deserialize, Serialize};

use self::exporters::{LinuxCounter, RemoteWriteCounter, ScrapeCounter, Via};
use self::filter::MetricFilter;
use self::jvm::JvmCounter;
use self::query::QueryCounter;
use super::{Kind, KindInfo, Node, ObjectContent, RecordCounter};
use crate::level::{ALERTS, DASHBOARDS, FIRST, LABELS, SERVICES};
use crate::{DAY, KIB, Leveled, MIB, Name, References, ValidationErrors, Value, stored};

/// Defines a value that is measured on nodes.
#[stored(fields = 5)]
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub struct Counter {
    /// Where samples come from.
    pub source: CounterSource,
    /// How often it is read: 1 s to 1 day.
    pub interval: Duration,
    /// How long one reading may take: 100 ms to 10 min.
    pub timeout: Duration,
    /// The unit, for display: `load`, `bytes`, `%`.
    pub unit: String,
    /// The clusters on whose nodes it is collected.
    pub clusters: Vec<ClusterSelector>,
}

impl CounterSource {
    /// Returns the value of the field `type` in the counter's document.
    pub fn type_name(&self) -> &'static str {
        match self {
            CounterSource::Ssh(_) => "ssh",
            CounterSource::Push => "push",
            CounterSource::Jmx(_) => "jmx",
            CounterSource::Linux(_) => "linux",
            CounterSource::Scrape(_) => "scrape",
            CounterSource::RemoteWrite(_) => "remote-write",
            CounterSource::Query(_) => "query",
            CounterSource::Peers(_) => "peers",
            CounterSource::Jvm(_) => "jvm",
            CounterSource::Record(_) => "record",
        }
    }
}

impl Counter {
    /// Whether the node can have samples of it: the counter covers the node's cluster, and is read on the node, pushed
    /// or computed.
    pub fn is_measured_on(&self, node: &Node) -> bool {
        let needs_no_reading = matches!(
            self.source,
            CounterSource::Push
                | CounterSource::RemoteWrite(_)
                | CounterSource::Query(_)
                | CounterSource::Record(_)
        );
        self.covers(&node.cluster) && (needs_no_reading || self.is_read_on(node))
    }

    /// Whether the counter skips this host, because reading it would only report as down a host that is monitored in another way.
    /// That applies if the host has no SSH profile, and the counter either reads all hosts of all clusters or looks for a service
    /// that only some hosts have.
    pub fn passes_over(&self, node: &Node) -> bool {
        let is_named = self.clusters.iter().any(|selector| selector.name() == Some(&node.cluster));
        node.ssh_profile.is_none()
            && match &self.source {
                CounterSource::Linux(_) => !is_named,
                CounterSource::Ssh(SshCounter { script: Value::Inline(script), parse: Parse::Metrics }) => {
                    script.contains("# ABSENT")
                }
                _ => false,
            }
    }

    /// Whether rscaler has derived it from the field `health` of a cluster.
    pub fn is_derived(&self) -> bool {
        matches!(&self.source, CounterSource::Scrape(scrape) if scrape.options().is_derived)
    }

    /// Whether one of its selectors covers a cluster.
    pub fn covers(&self, cluster: &Name) -> bool {
        self.clusters.iter().any(|selector| selector.covers(cluster))
    }

    /// Returns whether the counter's series have labels. Such series can only be read with PromQL.
    pub fn is_labelled(&self) -> bool {
        self.filter().is_some()
    }

    /// Whether peers read it once for each cluster, and not on each node.
    pub fn is_read_on_clusters(&self) -> bool {
        match &self.source {
            CounterSource::Query(_) => true,
            CounterSource::Scrape(scrape) => !scrape.depends_on_node(),
            _ => false,
        }
    }

    /// Whether peers read it also on nodes that have neither an SSH profile nor JVMs.
    pub fn needs_only_hostname(&self) -> bool {
        matches!(&self.source, CounterSource::Scrape(scrape) if scrape.via == Via::Peer && scrape.depends_on_node())
    }

    /// Returns the filter that selects the metrics to store, if the counter's series have labels.
    pub fn filter(&self) -> Option<&MetricFilter> {
        static ALL: LazyLock<MetricFilter> = LazyLock::new(MetricFilter::default);
        match &self.source {
            CounterSource::Ssh(ssh) if ssh.parse == Parse::Metrics => Some(&ALL),
            CounterSource::Record(_) => Some(&ALL),
            CounterSource::Jvm(jvm) => Some(&jvm.filter),
            CounterSource::Linux(linux) => Some(&linux.filter),
            CounterSource::Scrape(scrape) => Some(&scrape.filter),
            CounterSource::RemoteWrite(sent) => Some(&sent.filter),
            CounterSource::Peers(filter) => Some(filter),
            _ => None,
        }
    }

    /// The feature level that peers need for it.
    pub fn level(&self) -> u16 {
        self.feature_level()
    }

    /// Whether peers read it on this node.
    pub fn is_read_on(&self, node: &Node) -> bool {
        match &self.source {
            CounterSource::Ssh(_) | CounterSource::Linux(_) => node.runs_scripts(),
            CounterSource::Jmx(_) => !node.jvms.is_empty(),
            CounterSource::Jvm(counter) => node.jvms.iter().any(|jvm| counter.reads(jvm)),
            CounterSource::Scrape(scrape) if scrape.via == Via::Ssh => node.ssh_profile.is_some(),
            CounterSource::Scrape(scrape) => scrape.depends_on_node(),
            CounterSource::Push
            | CounterSource::RemoteWrite(_)
            | CounterSource::Query(_)
            | CounterSource::Record(_)
            | CounterSource::Peers(_) => false,
        }
    }
}

impl ObjectContent for Counter {
    fn info() -> KindInfo {
        KindInfo {
            names: &["counter", "counters"],
            level: FIRST,
            // This leaves room for a script of 1 MiB and the names of 1000 clusters.
            bytes_max: MIB + 128 * KIB,
            refers: true,
        }
    }

    fn refer(&self, references: &mut References) {
        // A derived counter must not keep its cluster from being deleted.
        for (position, selector) in self.clusters.iter().enumerate().filter(|_| !self.is_derived()) {
            if let ClusterSelector::Named(cluster) = selector {
                references.add(format!("/clusters/{position}"), Kind::Cluster, cluster);
            }
        }
        match &self.source {
            CounterSource::Ssh(ssh) => references.value("/script", &ssh.script),
            CounterSource::Scrape(scrape) => scrape.refer(references),
            CounterSource::Jvm(jvm) => jvm.refer(references),
            _ => {}
        }
    }

    fn check(&self, errors: &mut ValidationErrors) {
        errors.duration("/interval", self.interval, Duration::from_secs(1), DAY);
        errors.duration("/timeout", self.timeout, Duration::from_millis(100), Duration::from_secs(600));
        errors.require(self.unit.len() <= 32, "/unit", "at most 32 bytes");
        errors.require(self.clusters.len() <= 1000, "/clusters", "at most 1000; `[\"*\"]` means all");
        match &self.source {
            CounterSource::Ssh(ssh) => ssh.check(errors),
            CounterSource::Jmx(jmx) => jmx.check(errors),
            CounterSource::Jvm(jvm) => jvm.check(errors),
            CounterSource::Push => {}
            CounterSource::Linux(linux) => linux.check(errors),
            CounterSource::Scrape(scrape) => scrape.check(errors),
            CounterSource::RemoteWrite(remote_write) => remote_write.filter.check(errors),
            CounterSource::Query(query) => query.check(errors),
            CounterSource::Record(record) => {
                errors.require(!self.clusters.is_empty(), "/clusters", "name a cluster; `[\"*\"]` means all");
                record.check(errors);
            }
            CounterSource::Peers(filter) => {
                errors.require(
                    self.clusters.is_empty(),
                    "/clusters",
                    "peers are in no cluster: leave this out",
                );
                filter.check(errors);
            }
        }
    }
}

/// Which clusters a counter is collected on.
#[stored(variants = 2)]
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
pub enum ClusterSelector {
    /// The counter is collected on all clusters. Documents write this as `"*"`.
    All,
    /// Only the cluster of this name.
    Named(Name),
}

impl ClusterSelector {
    /// Returns the name of the selected cluster, or `None` if all clusters are selected.
    pub fn name(&self) -> Option<&Name> {
        match self {
            ClusterSelector::All => None,
            ClusterSelector::Named(name) => Some(name),
        }
    }

    /// Whether the selector covers `cluster`.
    pub fn covers(&self, cluster: &Name) -> bool {
        match self {
            ClusterSelector::All => true,
            ClusterSelector::Named(name) => name == cluster,
        }
    }
}

/// Where a counter's samples come from.
#[stored(variants = 3)]
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub enum CounterSource {
    /// A script that runs on the node.
    Ssh(SshCounter),
    /// Clients push the samples; peers collect nothing.
    Push,
    /// An attribute of an MBean of each JVM of the node.
    Jmx(JmxCounter),
    /// The kernel's own figures, under the names of Prometheus's node exporter.
    #[since(LABELS)]
    Linux(LinuxCounter),
    /// An exporter, or any URL that is probed.
    #[since(LABELS)]
    Scrape(Box<ScrapeCounter>),
    /// Agents send the samples.
    #[since(LABELS)]
    RemoteWrite(RemoteWriteCounter),
    /// A PromQL expression over other series.
    #[since(LABELS)]
    Query(QueryCounter),
    /// Each peer stores those of its own metrics that pass this filter.
    #[since(DASHBOARDS)]
    Peers(MetricFilter),
    /// The metrics of each JVM of the node, under the names of Prometheus's JMX exporter.
    #[since(SERVICES)]
    Jvm(Box<JvmCounter>),
    /// A recording rule.
    #[since(ALERTS)]
    Record(Box<RecordCounter>),
}

/// A script whose output becomes samples.
#[stored(fields = 2)]
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub struct SshCounter {
    /// The script. Runs in the node's `sh` unless its first line names another interpreter.
    pub script: Value,
    /// How its output is parsed.
    pub parse: Parse,
}

impl SshCounter {
    fn check(&self, errors: &mut ValidationErrors) {
        errors.script("/script", &self.script);
        if let Parse::Regex(pattern) = &self.parse {
            match regex::RegexBuilder::new(pattern).size_limit(1 << 20).build() {
                Ok(regex) => errors.require(
                    regex.capture_names().flatten().next().is_some(),
                    "/parse/regex",
                    "it needs a named group, such as `(?P<value>[0-9.]+)`",
                ),
                Err(error) => errors.fail("/parse/regex", format!("not a regular expression: {error}")),
            }
        }
    }
}

/// An attribute of an MBean. Its value must be a number, a boolean or text that is a number.
#[stored(fields = 4)]
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct JmxCounter {
    /// The MBean's object name. A pattern such as `java.lang:type=GarbageCollector,name=*` yields an instance for each
    /// matching MBean.
    pub mbean: String,
    /// The attribute to read, such as `HeapMemoryUsage`.
    pub attribute: String,
    /// Selects a value in composite or tabular data: the keys from the outside in, separated by dots.
    pub key: Option<String>,
    /// Whether the value only grows. The sample is then its growth per second.
    pub rate: bool,
}

impl JmxCounter {
    fn check(&self, errors: &mut ValidationErrors) {
        errors.object_name("/mbean", &self.mbean);
        errors.word("/attribute", &self.attribute);
        if let Some(key) = &self.key {
            errors.word("/key", key);
        }
    }
}

/// How a script's output is parsed into samples.
#[stored(variants = 6)]
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum Parse {
    /// The output is one number.
    Number,
    /// Lines `name=value` or `name value`. Each one is an instance.
    Pairs,
    /// A JSON object. Each value is an instance; nested keys are joined with dots.
    Json,
    /// The output of a Nagios plugin: the performance data after `|`, and the exit code.
    Nagios,
    /// Prometheus text format. The labels are the instance.
    Prometheus,
    /// The named groups of this regular expression, in the syntax of the `regex` crate.
    Regex(String),
    /// Prometheus text format. The series keep their names and labels.
    #[since(SERVICES)]
    Metrics,
}
