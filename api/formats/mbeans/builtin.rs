//! The metrics that need no rules: those of the JVM, of Tomcat, and of pools of JDBC connections. `builtin.txt` lists them.
//!
//! Source: the names of the JVM's are those of Prometheus's Java client 1.x, and Tomcat's those of the JMX exporter's example.

use std::collections::BTreeSet;
use std::sync::LazyLock;

use rscaler_labels::{Labels, Metadata, NAME};

use crate::{Answer, Metrics, ObjectName, Request, Selection, Value};

const DEADLOCKED: [&str; 2] = ["jvm_threads_deadlocked", "jvm_threads_deadlocked_monitor"];
const STATE: &str = "jvm_threads_state";
const STATES: [&str; 7] = ["NEW", "RUNNABLE", "BLOCKED", "WAITING", "TIMED_WAITING", "TERMINATED", "UNKNOWN"];
/// The metric whose labels say which Java it is.
pub const RUNTIME_INFO: &str = "jvm_runtime_info";
/// The metric that distinguishes one run of a JVM from the next.
pub const START_TIME: &str = "process_start_time_seconds";

/// The metrics of the MBeans that match a pattern.
struct Source {
    pattern: &'static str,
    labelling: &'static str,
    metrics: Vec<Metric>,
}

#[derive(Clone)]
struct Metric {
    attribute: &'static str,
    /// The part of the attribute, if it has parts.
    part: Option<&'static str>,
    name: &'static str,
    label: Option<(&'static str, &'static str)>,
    divisor: f64,
    help: &'static str,
}

static SOURCES: LazyLock<Vec<Source>> = LazyLock::new(|| {
    include_str!("builtin.txt").split("\n@ ").skip(1).filter_map(parse_section).flatten().collect()
});

/// Reads a section of `builtin.txt`. Its first line lists patterns of MBeans, and each pattern gets the metrics of the other lines.
fn parse_section(section: &'static str) -> Option<impl Iterator<Item = Source>> {
    let (head, lines) = section.split_once('\n')?;
    let (patterns, labelling) = head.split_once(" |")?;
    let labelling = labelling.trim();
    let metrics = lines.lines().filter_map(Metric::parse).collect::<Vec<_>>();
    Some(patterns.split(' ').map(move |pattern| Source { pattern, labelling, metrics: metrics.clone() }))
}

impl Metric {
    fn parse(line: &'static str) -> Option<Metric> {
        let [path, series, divisor, help] = line.splitn(4, ' ').collect::<Vec<_>>()[..] else { return None };
        let (attribute, part) =
            path.split_once('.').map_or((path, None), |(outer, part)| (outer, Some(part)));
        let (name, label) = series.split_once('{').unwrap_or((series, ""));
        let label = label.trim_end_matches('}').split_once('=');
        Some(Metric { attribute, part, name, label, divisor: divisor.parse().ok()?, help })
    }

    fn reads(&self, value: &Value) -> bool {
        match self.part {
            Some(part) => value.name == part && value.path == [self.attribute],
            None => value.name == self.attribute && value.path.is_empty(),
        }
    }

    /// Returns whether this value of this MBean has the meaning that the metric's name implies.
    fn is_true_of(&self, mbean: &ObjectName<'_>, number: f64) -> bool {
        if self.name.starts_with("jvm_gc_") {
            // ZGC and Shenandoah have an MBean for their pauses, and one for whole cycles.
            return self.name.starts_with("jvm_gc_cycle") == mbean.get("name").ends_with(" Cycles");
        }
        // An MBean reports -1 for an unknown value, such as the threads of a connector with a shared pool. Only memory metrics keep it.
        number >= 0.0 || self.name.starts_with("jvm_memory_")
    }
}

/// The built-in metrics that one counter collects.
#[derive(Debug)]
pub struct Builtin {
    request: Request,
    /// For each selection, its index in [`SOURCES`].
    sources: Vec<usize>,
}

impl Builtin {
    /// Builds a request for the MBeans that have a metric which `wants` accepts. The start time of the JVM is always requested.
    pub fn new(wants: impl Fn(&str) -> bool) -> Builtin {
        let finds_deadlocks = DEADLOCKED.into_iter().any(&wants);
        let counts_states = wants(STATE);
        let mut builtin = Builtin {
            request: Request { finds_deadlocks, counts_states, ..Request::default() },
            sources: Vec::new(),
        };
        for (index, source) in SOURCES.iter().enumerate() {
            let wanted =
                source.metrics.iter().filter(|metric| metric.name == START_TIME || wants(metric.name));
            let attributes: BTreeSet<_> = wanted.map(|metric| metric.attribute.to_string()).collect();
            if !attributes.is_empty() {
                let pattern = source.pattern.to_string();
                let attributes = attributes.into_iter().collect();
                builtin.request.selections.push(Selection { pattern, attributes });
                builtin.sources.push(index);
            }
        }
        builtin
    }

    /// Returns the request that reads the MBeans for these metrics.
    pub fn request(&self) -> &Request {
        &self.request
    }

    /// The metrics in the answer. [`metadata`] describes them.
    pub fn metrics(&self, answer: &Answer) -> Metrics {
        let mut samples = Vec::new();
        for mbean in &answer.mbeans {
            let Some(source) = self.sources.get(mbean.selection).map(|index| &SOURCES[*index]) else {
                continue;
            };
            let name = ObjectName::parse(&mbean.name);
            let own = labels(source.labelling, &name);
            for metric in &source.metrics {
                let number = mbean.values.iter().find(|value| metric.reads(value)).and_then(Value::number);
                if let Some(number) = number.filter(|number| metric.is_true_of(&name, *number)) {
                    let own = own.iter().map(|(label, value)| (*label, value.as_str()));
                    let labels = Labels::new(own.chain(metric.label).chain([(NAME, metric.name)]));
                    samples.push((labels, number / metric.divisor));
                }
            }
        }
        let deadlocked = DEADLOCKED.into_iter().zip(answer.deadlocked.into_iter().flatten());
        samples.extend(deadlocked.map(|(name, count)| (Labels::new([(NAME, name)]), f64::from(count))));
        if !answer.states.is_empty() {
            for state in STATES {
                let count = answer.states.get(state).copied().unwrap_or_default();
                samples.push((Labels::new([(NAME, STATE), ("state", state)]), count.into()));
            }
        }
        Metrics { samples, metadata: Vec::new(), problem: answer.problem.clone() }
    }
}

/// The labels that distinguish the MBeans of a pattern.
fn labels(labelling: &'static str, mbean: &ObjectName<'_>) -> Vec<(&'static str, String)> {
    let name = mbean.get("name");
    // The domain of a Tomcat's MBeans is the name of its engine. One JVM may run several Tomcats.
    let is_usual = matches!(mbean.domain, "Catalina" | "Tomcat");
    let domain = ("domain", if is_usual { String::new() } else { mbean.domain.to_string() });
    let application = [("host", mbean.get("host")), ("context", mbean.get("context")), domain.clone()];
    match labelling {
        "pool" | "gc" => vec![(labelling, name)],
        "executor" => vec![("name", name), domain],
        "connector" => {
            let (protocol, port) = name.rsplit_once('-').unwrap_or((&name, ""));
            let with_address = protocol.rsplit_once('-').filter(|(_, address)| address.contains(['.', ':']));
            let (protocol, address) = with_address.unwrap_or((protocol, ""));
            let own = [("protocol", protocol), ("address", address), ("port", port)];
            own.map(|(label, value)| (label, value.to_string())).into_iter().chain([domain]).collect()
        }
        "application" => application.into(),
        "data-source" => application.into_iter().chain([("pool", name)]).collect(),
        "hikari" => {
            // The name of the pool is in `type=Pool (NAME)`, unless it has a key of its own.
            let kind = mbean.get("type");
            let within = kind.split_once(" (").and_then(|(_, rest)| rest.strip_suffix(')'));
            vec![("pool", within.map_or(name, String::from))]
        }
        _ => Vec::new(),
    }
}

/// Returns the request whose answer [`runtime_info`] reads. That answer is large, and does not change while the JVM runs.
pub fn runtime_request() -> Request {
    let attributes = vec!["SystemProperties".to_string()];
    let selections = vec![Selection { pattern: "java.lang:type=Runtime".to_string(), attributes }];
    Request { selections, ..Request::default() }
}

/// The labels of [`RUNTIME_INFO`].
pub fn runtime_info(answer: &Answer) -> Labels {
    let keys =
        [("version", "java.runtime.version"), ("vendor", "java.vm.vendor"), ("runtime", "java.runtime.name")];
    Labels::new(
        keys.map(|(label, key)| (label, system_property(answer, key)))
            .into_iter()
            .chain([(NAME, RUNTIME_INFO)]),
    )
}

fn system_property<'a>(answer: &'a Answer, key: &str) -> &'a str {
    let mut values = answer.mbeans.iter().flat_map(|mbean| &mbean.values);
    // Jolokia shows a table as a map.
    let found =
        values.find(|value| value.name == key || value.row.first().is_some_and(|(_, index)| index == key));
    found.map_or("unknown", |value| value.text.as_str())
}

/// Returns the description of a built-in metric, or `None` if no built-in metric has this name.
pub fn metadata(metric: &str) -> Option<Metadata> {
    let help = match metric {
        STATE => "Threads in a state.",
        RUNTIME_INFO => "Which Java it is.",
        _ if metric == DEADLOCKED[0] => "Threads that wait for each other's monitors or locks.",
        _ if metric == DEADLOCKED[1] => "Threads that wait for each other's monitors.",
        _ => SOURCES.iter().flat_map(|source| &source.metrics).find(|known| known.name == metric)?.help,
    };
    let grows = ["_total", "_count", "_sum"].iter().any(|end| metric.ends_with(end));
    let kind = if grows { "counter" } else { "gauge" }.to_string();
    Some(Metadata { metric: metric.to_string(), kind, help: help.to_string(), unit: String::new() })
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;
    use crate::testing::{mbean, shown};

    fn read(pattern: &str, name: &str, values: &str) -> Vec<String> {
        let builtin = Builtin::new(|_| true);
        let selection = builtin
            .request()
            .selections
            .iter()
            .position(|selection| selection.pattern.contains(pattern))
            .unwrap();
        let metrics =
            builtin.metrics(&Answer { mbeans: vec![mbean(selection, name, values)], ..Answer::default() });
        assert!(metrics.samples.iter().all(|(labels, _)| metadata(labels.name()).is_some()));
        shown(&metrics)
    }

    #[test]
    fn each_line_of_the_list_is_a_metric() {
        let lines = include_str!("builtin.txt").lines().filter(|line| !line.starts_with(['#', '@']));
        lines.for_each(|line| assert!(Metric::parse(line).is_some(), "{line}"));
    }

    #[test]
    fn the_time_of_collections_is_that_of_pauses() {
        let of = |name: &str| {
            read("Garbage", &format!("java.lang:type=GarbageCollector,name={name}"), "CollectionTime=1500")
        };
        assert_eq!(of("ZGC Major Pauses"), [r#"jvm_gc_collection_seconds_sum{gc="ZGC Major Pauses"} 1.5"#]);
        assert_eq!(of("ZGC Major Cycles"), [r#"jvm_gc_cycle_seconds_sum{gc="ZGC Major Cycles"} 1.5"#]);
    }

    #[test]
    fn tomcats_of_any_domain_and_pools_of_any_library_have_their_labels() {
        let connector = r#"Tomcat:type=ThreadPool,name="https-jsse-nio-10.0.0.1-8443""#;
        assert_eq!(
            read("ThreadPool", connector, "maxThreads=-1 connectionCount=2"),
            [
                r#"tomcat_threadpool_connectioncount{address="10.0.0.1", port="8443", protocol="https-jsse-nio"} 2"#
            ]
        );
        assert_eq!(
            read("Manager", "Tomcat-1:type=Manager,host=localhost,context=/", "activeSessions=3"),
            [r#"tomcat_session_activesessions{context="/", domain="Tomcat-1", host="localhost"} 3"#]
        );
        for name in ["com.zaxxer.hikari:type=Pool (main)", "com.zaxxer.hikari:type=Pool,name=main"] {
            assert_eq!(
                read("hikari", name, "IdleConnections=4"),
                [r#"hikaricp_connections_idle{pool="main"} 4"#]
            );
        }
    }

    #[test]
    fn what_is_dropped_is_not_asked_for() {
        let Request { selections, finds_deadlocks, counts_states, .. } =
            Builtin::new(|metric| metric == STATE).request;
        assert_eq!((selections.len(), finds_deadlocks, counts_states), (1, false, true));
    }
}
