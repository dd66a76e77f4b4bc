pub(crate) mod exporters;
mod jvm;
pub(crate) mod query;
mod relabel;

use std::fmt;
use std::sync::Arc;

use rscaler_model::{ClusterSelector, Kind, Spec};
use serde::de::{self, MapAccess, Visitor};
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use serde_json::{Map, Value};
use utoipa::openapi::RefOr;
use utoipa::openapi::schema::{ObjectBuilder, OneOfBuilder, Schema};
use utoipa::{PartialSchema, ToSchema};

use self::exporters::{LinuxCounter, PeersCounter, RemoteWriteCounter, ScrapeCounter};
use self::jvm::JvmCounter;
use self::query::{QueryCounter, RecordCounter};
use super::rule::{cluster_selectors, show_clusters};
use crate::documents::string_schema;
use crate::documents::typed::Typed;
use crate::documents::variants::same_variants;
use crate::{Document, FieldError, Fields, Filter, Span, Text};

/// Defines what to measure, where and how often.
pub type Counter = Typed<CounterSource, CounterOptions>;

/// Where a counter's samples come from.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "kebab-case")]
pub enum CounterSource {
    /// Runs a script on each host and reads the values from its output.
    Ssh(SshCounter),
    /// Takes values that clients send with `POST /api/v1/samples`.
    Push(PushCounter),
    /// Reads an attribute of an MBean from each JVM of the host.
    Jmx(JmxCounter),
    /// Reads CPU, memory, disks, network and more from each host over SSH, under the names of Prometheus's node exporter.
    Linux(Box<LinuxCounter>),
    /// Reads memory, garbage collection, threads, Tomcat and more from each JVM of the host, under the names of Prometheus's JMX exporter.
    Jvm(Box<JvmCounter>),
    /// Reads the metrics of a Prometheus exporter, or probes a URL.
    Scrape(Box<ScrapeCounter>),
    /// Accepts all metrics that agents send by Prometheus remote write.
    RemoteWrite(RemoteWriteCounter),
    /// Computes values from other series with PromQL.
    Query(QueryCounter),
    /// A recording rule: stores the results of a PromQL expression as a metric, with all their labels.
    Record(Box<RecordCounter>),
    /// Stores the metrics of the control plane itself.
    Peers(PeersCounter),
}

/// A counter that is read by running a script.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct SshCounter {
    /// The script that runs on the host and prints the value. It is run by `sh`, unless its first line names another program, such as
    /// `#!/bin/bash`.
    pub script: Text,
    /// How to read the script's output. `number`, the default, takes output that is one number. `metrics` reads Prometheus's text format.
    /// `prometheus` joins each line's name and labels into the label `instance`, and is refused unless the counter has it already.
    #[serde(default)]
    pub parse: Parse,
}

/// A counter whose values are sent by clients.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct PushCounter {}

/// A counter that is read from an MBean attribute.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct JmxCounter {
    /// The object name of the MBean. With a pattern such as `java.lang:type=GarbageCollector,name=*` each MBean that matches is read.
    #[schema(example = "java.lang:type=Memory")]
    pub mbean: String,
    /// The attribute to read, such as `HeapMemoryUsage`.
    pub attribute: String,
    /// If the attribute has several parts: the one to read, such as `used`. Use dots for nested parts:
    /// `memoryUsageAfterGc.Metaspace.used`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub key: Option<String>,
    /// Turn this on if the value only grows, such as a count of requests. The growth per second is then recorded.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub rate: bool,
}

/// Defines what to measure, where and how often.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = Counter)]
pub struct CounterOptions {
    /// How often the counter is read: 1s to 1d, by default 10s. For `push` and `remote-write`: how often values
    /// are expected, by default 1m. If no value arrives for three intervals, triggers treat it as missing data.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub interval: Option<Span>,
    /// How long one reading may take before it counts as failed: 100ms to 10m.
    #[serde(default = "default_timeout")]
    #[schema(default = "5s")]
    pub timeout: Span,
    /// The unit to show beside the value, such as `bytes`, `%` or `load`.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub unit: String,
    /// The clusters on whose hosts the counter is read. `*` means all clusters, which is the default for `remote-write` and
    /// `record`. `peers` has none.
    pub clusters: Vec<String>,
}

fn default_timeout() -> Span {
    Span::secs(5)
}

/// How a script's output becomes samples: `number`, `pairs`, `json`, `nagios`, `prometheus`, `metrics` or `{regex: "..."}`.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub enum Parse {
    /// The output is one number.
    #[default]
    Number,
    /// Lines of the form `name=value` or `name value`. Each name becomes an instance.
    Pairs,
    /// A JSON object. Nested keys become instances, joined with dots.
    Json,
    /// Performance data of a Nagios plugin, after the `|`. The exit code becomes a series, too.
    Nagios,
    /// The Prometheus text format. Labels become the instance. Only stored counters have it.
    Prometheus,
    /// The numbers that the named groups of this regular expression match. The name of the group becomes the instance;
    /// the group `value` has none.
    Regex(String),
    /// The Prometheus text format. The series keep their names and labels, as if they had been scraped.
    Metrics,
}

const PLAIN: [(&str, Parse); 6] = [
    ("number", Parse::Number),
    ("pairs", Parse::Pairs),
    ("json", Parse::Json),
    ("nagios", Parse::Nagios),
    ("prometheus", Parse::Prometheus),
    ("metrics", Parse::Metrics),
];

impl Serialize for Parse {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        match self {
            Parse::Regex(pattern) => serializer.collect_map([("regex", pattern)]),
            plain => {
                let name = PLAIN.iter().find(|(_, parse)| parse == plain).map_or("number", |(name, _)| name);
                serializer.serialize_str(name)
            }
        }
    }
}

impl<'de> Deserialize<'de> for Parse {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Parse, D::Error> {
        struct ParseVisitor;
        impl<'de> Visitor<'de> for ParseVisitor {
            type Value = Parse;
            fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str("one of number, pairs, json, nagios, metrics, {regex: \"...\"}")
            }
            fn visit_str<E: de::Error>(self, text: &str) -> Result<Parse, E> {
                let found = PLAIN.into_iter().find(|(name, _)| *name == text).map(|(_, parse)| parse);
                found.ok_or_else(|| E::invalid_value(de::Unexpected::Str(text), &self))
            }
            fn visit_map<A: MapAccess<'de>>(self, mut map: A) -> Result<Parse, A::Error> {
                let mut pattern = None;
                while let Some(key) = map.next_key::<String>()? {
                    if key != "regex" {
                        return Err(de::Error::unknown_field(&key, &["regex"]));
                    }
                    pattern = Some(map.next_value::<String>()?);
                }
                pattern.map(Parse::Regex).ok_or_else(|| de::Error::missing_field("regex"))
            }
        }
        deserializer.deserialize_any(ParseVisitor)
    }
}

impl PartialSchema for Parse {
    fn schema() -> RefOr<Schema> {
        OneOfBuilder::new()
            .item(string_schema().enum_values(Some(PLAIN.map(|(name, _)| name))))
            .item(
                ObjectBuilder::new()
                    .property(
                        "regex",
                        string_schema().description(Some(
                            "A regular expression. The numbers that its named groups match become samples.",
                        )),
                    )
                    .required("regex"),
            )
            .default(Some(serde_json::json!("number")))
            .description(Some("How the output of the script is parsed."))
            .into()
    }
}

impl ToSchema for Parse {}

same_variants! {
    Parse { Number, Pairs, Json, Nagios, Prometheus, Metrics, Regex(pattern) }
}

impl From<CounterSource> for rscaler_model::CounterSource {
    fn from(source: CounterSource) -> Self {
        match source {
            CounterSource::Ssh(SshCounter { script, parse }) => {
                rscaler_model::CounterSource::Ssh(rscaler_model::SshCounter {
                    script: script.into(),
                    parse: parse.into(),
                })
            }
            CounterSource::Push(PushCounter {}) => rscaler_model::CounterSource::Push,
            CounterSource::Jmx(JmxCounter { mbean, attribute, key, rate }) => {
                rscaler_model::CounterSource::Jmx(rscaler_model::JmxCounter { mbean, attribute, key, rate })
            }
            CounterSource::Linux(linux) => rscaler_model::CounterSource::Linux((*linux).into()),
            CounterSource::Jvm(jvm) => rscaler_model::CounterSource::Jvm(Box::new((*jvm).into())),
            CounterSource::Scrape(scrape) => rscaler_model::CounterSource::Scrape(Box::new((*scrape).into())),
            CounterSource::RemoteWrite(sent) => rscaler_model::CounterSource::RemoteWrite(sent.into()),
            CounterSource::Query(query) => rscaler_model::CounterSource::Query(query.into()),
            CounterSource::Record(record) => rscaler_model::CounterSource::Record(Box::new((*record).into())),
            CounterSource::Peers(peers) => rscaler_model::CounterSource::Peers(peers.into()),
        }
    }
}

impl From<&rscaler_model::CounterSource> for CounterSource {
    fn from(source: &rscaler_model::CounterSource) -> Self {
        match source {
            rscaler_model::CounterSource::Ssh(ssh) => CounterSource::Ssh(SshCounter {
                script: (&ssh.script).into(),
                parse: ssh.parse.clone().into(),
            }),
            rscaler_model::CounterSource::Push => CounterSource::Push(PushCounter {}),
            rscaler_model::CounterSource::Jmx(jmx) => {
                let rscaler_model::JmxCounter { mbean, attribute, key, rate } = jmx.clone();
                CounterSource::Jmx(JmxCounter { mbean, attribute, key, rate })
            }
            rscaler_model::CounterSource::Linux(linux) => CounterSource::Linux(Box::new(linux.into())),
            rscaler_model::CounterSource::Jvm(jvm) => CounterSource::Jvm(Box::new((&**jvm).into())),
            rscaler_model::CounterSource::Scrape(scrape) => {
                CounterSource::Scrape(Box::new((&**scrape).into()))
            }
            rscaler_model::CounterSource::RemoteWrite(sent) => CounterSource::RemoteWrite(sent.into()),
            rscaler_model::CounterSource::Query(query) => CounterSource::Query(query.into()),
            rscaler_model::CounterSource::Record(record) => {
                CounterSource::Record(Box::new((&**record).into()))
            }
            rscaler_model::CounterSource::Peers(filter) => CounterSource::Peers(filter.into()),
        }
    }
}

impl Document for Counter {
    const KIND: Kind = Kind::Counter;
    const FILTERS: &'static [Filter<rscaler_model::Counter>] = &[
        ("cluster", "Only counters collected on this cluster.", |counter, _, cluster| {
            counter.clusters.iter().any(|selector| match selector {
                ClusterSelector::All => true,
                ClusterSelector::Named(name) => name.as_str() == cluster,
            })
        }),
        ("type", "Only counters of this type.", |counter, _, wanted| match counter.source {
            rscaler_model::CounterSource::Ssh(_) => wanted == "ssh",
            rscaler_model::CounterSource::Push => wanted == "push",
            rscaler_model::CounterSource::Jmx(_) => wanted == "jmx",
            rscaler_model::CounterSource::Linux(_) => wanted == "linux",
            rscaler_model::CounterSource::Jvm(_) => wanted == "jvm",
            rscaler_model::CounterSource::Scrape(_) => wanted == "scrape",
            rscaler_model::CounterSource::RemoteWrite(_) => wanted == "remote-write",
            rscaler_model::CounterSource::Query(_) => wanted == "query",
            rscaler_model::CounterSource::Record(_) => wanted == "record",
            rscaler_model::CounterSource::Peers(_) => wanted == "peers",
        }),
    ];
    type Content = rscaler_model::Counter;

    fn read(mut fields: Map<String, Value>) -> Result<Self, Vec<FieldError>> {
        if fields.get("type").is_some_and(|name| name == "remote-write" || name == "record") {
            fields.entry("clusters").or_insert_with(|| vec!["*"].into());
        }
        if fields.get("type").is_some_and(|name| name == "record") {
            fields.entry("timeout").or_insert_with(|| "30s".into());
        }
        if fields.get("type").is_some_and(|name| name == "peers") {
            fields.entry("clusters").or_insert_with(|| Value::Array(Vec::new()));
        }
        let is_jvm = fields.get("type").is_some_and(|name| name == "jvm");
        let unsupported = if is_jvm { jvm::unsupported(&fields) } else { Vec::new() };
        if unsupported.is_empty() { Typed::read(fields) } else { Err(unsupported) }
    }

    fn convert(self) -> Result<Fields, Vec<FieldError>> {
        rscaler_model::Counter::try_from(self).map(|counter| Fields::Ready(Spec::Counter(Arc::new(counter))))
    }

    fn show(counter: &rscaler_model::Counter) -> Self {
        let options = CounterOptions {
            interval: Some(counter.interval.into()),
            timeout: counter.timeout.into(),
            unit: counter.unit.clone(),
            clusters: show_clusters(&counter.clusters),
        };
        Typed { of: (&counter.source).into(), rest: options }
    }
}

impl TryFrom<Counter> for rscaler_model::Counter {
    type Error = Vec<FieldError>;

    fn try_from(counter: Counter) -> Result<Self, Self::Error> {
        let Typed { of: source, rest: options } = counter;
        let mut errors = match &source {
            CounterSource::Linux(linux) => linux.errors(),
            CounterSource::Query(query) => query.errors(),
            CounterSource::Record(record) => record.errors(),
            _ => Vec::new(),
        };
        let clusters = cluster_selectors(&options.clusters, &mut errors);
        let is_sent = matches!(source, CounterSource::Push(_) | CounterSource::RemoteWrite(_));
        let usual_interval = Span::secs(if is_sent { 60 } else { 10 });
        let counter = rscaler_model::Counter {
            source: source.into(),
            interval: options.interval.unwrap_or(usual_interval).into(),
            timeout: options.timeout.into(),
            unit: options.unit,
            clusters,
        };
        errors.append(&mut wrong_patterns(&counter));
        if errors.is_empty() { Ok(counter) } else { Err(errors) }
    }
}

/// The regular expressions that can't be compiled.
fn wrong_patterns(counter: &rscaler_model::Counter) -> Vec<FieldError> {
    let Some(filter) = counter.filter() else { return Vec::new() };
    let mut of_lists = filter.mistakes();
    let mut of_rules = filter.relabelling().mistakes();
    match &counter.source {
        rscaler_model::CounterSource::Linux(linux) => {
            of_lists.append(&mut linux.options().mistakes());
            let logs = linux.options().logs.iter().enumerate();
            of_rules.extend(logs.filter_map(|(at, log)| Some((format!("/logs/{at}/match"), log.mistake()?))));
        }
        rscaler_model::CounterSource::Jvm(jvm) if jvm.is_within_limits() => {
            of_rules.extend(rscaler_mbeans::Rules::new(jvm).err());
        }
        _ => {}
    }
    let all = of_lists.into_iter().map(|(pointer, detail)| (pointer.to_string(), detail)).chain(of_rules);
    all.map(|(pointer, detail)| FieldError::new(pointer, detail)).collect()
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    #[test]
    fn samples_that_are_pushed_are_expected_every_minute_unless_the_counter_says_otherwise() {
        for (document, seconds) in [
            (r#"{"type": "push", "clusters": []}"#, 60),
            (r#"{"type": "push", "interval": "5s", "clusters": []}"#, 5),
            (r#"{"type": "ssh", "script": "uptime", "clusters": []}"#, 10),
        ] {
            let counter: Counter = serde_json::from_str(document).unwrap();
            assert_eq!(
                rscaler_model::Counter::try_from(counter).unwrap().interval.as_secs(),
                seconds,
                "{document}"
            );
        }
    }

    fn read(document: &str) -> Result<rscaler_model::Counter, Vec<FieldError>> {
        let mut fields: Map<String, Value> = serde_norway::from_str(document).unwrap();
        fields.insert("clusters".to_string(), Value::Array(Vec::new()));
        <Counter as Document>::read(fields)?.try_into()
    }

    #[test]
    fn a_counter_reads_back_as_it_was() {
        for document in [
            "{type: linux, collect: [vmstat]}",
            "{type: linux, units: [nginx], containers: false}",
            "{type: scrape, url: 'tcp://a:1', probe: true}",
            "{type: scrape, url: 'http://a', headers: {A: b}, expect_status: [401], instance: x}",
            "{type: remote-write, metric_relabel_configs: [{target_label: a, replacement: ''}]}",
            "{type: jvm, rules: [{pattern: a, name: b, type: COUNTER}], whitelistObjectNames: ['a:*']}",
        ] {
            let stored = read(document).unwrap();
            let shown = Counter::show(&stored);
            assert_eq!(read(&serde_json::to_string(&shown).unwrap()), Ok(stored), "{document}");
        }
    }

    #[test]
    fn what_is_not_supported_is_refused_by_its_name() {
        for (document, pointer) in [
            ("{type: jvm, hostPort: 'a:1'}", "/hostPort"),
            ("{type: jvm, metricCustomizers: []}", "/metricCustomizers"),
            ("{type: jvm, rules: [{pattern: a}, {pattern: '('}]}", "/rules/1/pattern"),
            ("{type: jvm, rules: [{pattern: '(a)', name: 'b_$2'}]}", "/rules/0/name"),
            ("{type: linux, exclude_mounts: ['(']}", "/exclude_mounts"),
            (
                "{type: remote-write, metric_relabel_configs: [{regex: '('}]}",
                "/metric_relabel_configs/0/regex",
            ),
        ] {
            assert_eq!(read(document).unwrap_err()[0].pointer, pointer, "{document}");
        }
    }
}
