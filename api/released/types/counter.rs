//! Counters as they were released. One of today has such a form if that holds all of it.

use std::borrow::Cow;

use rscaler_types::{
    self as current, CounterOptions, CounterSource as Source, FieldError, JmxCounter, Kind, PeersCounter,
    PushCounter, QueryCounter, SshCounter, Text, Via,
};
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};
use utoipa::openapi::{RefOr, Schema};
use utoipa::{PartialSchema, ToSchema};

use super::Typed;

pub type Counter = Typed<CounterSource, CounterOptions>;

/// Where a counter's samples come from.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
#[serde(from = "Source", into = "Source")]
pub enum CounterSource {
    Ssh(SshCounter),
    Push(PushCounter),
    Jmx(JmxCounter),
    Linux(LinuxCounter),
    Scrape(Box<ScrapeCounter>),
    RemoteWrite(RemoteWriteCounter),
    Query(QueryCounter),
    Peers(PeersCounter),
    /// It has a type or a field that came later. Read and write it as JSON.
    Later(Box<Source>),
}

/// A counter of type `linux`.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct LinuxCounter {
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub collect: Vec<String>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub keep: Vec<String>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub drop: Vec<String>,
}

/// A counter of type `remote-write`.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct RemoteWriteCounter {
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub keep: Vec<String>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub drop: Vec<String>,
}

/// A counter of type `scrape`.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct ScrapeCounter {
    pub url: String,
    #[serde(default)]
    pub via: Via,
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub probe: bool,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub keep: Vec<String>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub drop: Vec<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub username: Option<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub password: Option<Text>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub token: Option<Text>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub ca: Option<Text>,
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub insecure: bool,
}

/// Converts between a first form with these fields, its document, and its stored form.
macro_rules! first_form {
    ($first:ident { $($field:ident),* }) => {
        impl $first {
            fn of(document: &current::$first) -> $first {
                $first { $($field: Clone::clone(&document.$field)),* }
            }

            fn into_document(self) -> current::$first {
                current::$first { $($field: self.$field,)* ..current::$first::default() }
            }

            /// `None` if the document has more.
            fn of_whole(document: &current::$first) -> Option<$first> {
                Some($first::of(document)).filter(|first| first.clone().into_document() == *document)
            }
        }
    };
}

first_form!(LinuxCounter { collect, keep, drop });
first_form!(RemoteWriteCounter { keep, drop });
first_form!(ScrapeCounter { url, via, probe, keep, drop, username, password, token, ca, insecure });

impl From<LinuxCounter> for rscaler_model::LinuxCounter {
    fn from(counter: LinuxCounter) -> Self {
        counter.into_document().into()
    }
}

impl From<&rscaler_model::LinuxCounter> for LinuxCounter {
    fn from(counter: &rscaler_model::LinuxCounter) -> Self {
        LinuxCounter::of(&counter.into())
    }
}

impl From<RemoteWriteCounter> for rscaler_model::RemoteWriteCounter {
    fn from(counter: RemoteWriteCounter) -> Self {
        counter.into_document().into()
    }
}

impl From<&rscaler_model::RemoteWriteCounter> for RemoteWriteCounter {
    fn from(counter: &rscaler_model::RemoteWriteCounter) -> Self {
        RemoteWriteCounter::of(&counter.into())
    }
}

impl From<ScrapeCounter> for rscaler_model::ScrapeCounter {
    fn from(counter: ScrapeCounter) -> Self {
        counter.into_document().into()
    }
}

impl From<&rscaler_model::ScrapeCounter> for ScrapeCounter {
    fn from(counter: &rscaler_model::ScrapeCounter) -> Self {
        ScrapeCounter::of(&counter.into())
    }
}

impl From<Source> for CounterSource {
    fn from(source: Source) -> Self {
        match source {
            Source::Ssh(ssh) => CounterSource::Ssh(ssh),
            Source::Push(push) => CounterSource::Push(push),
            Source::Jmx(jmx) => CounterSource::Jmx(jmx),
            Source::Query(query) => CounterSource::Query(query),
            Source::Peers(peers) => CounterSource::Peers(peers),
            Source::Linux(linux) if let Some(first) = LinuxCounter::of_whole(&linux) => {
                CounterSource::Linux(first)
            }
            Source::Scrape(scrape) if let Some(first) = ScrapeCounter::of_whole(&scrape) => {
                CounterSource::Scrape(Box::new(first))
            }
            Source::RemoteWrite(sent) if let Some(first) = RemoteWriteCounter::of_whole(&sent) => {
                CounterSource::RemoteWrite(first)
            }
            later => CounterSource::Later(Box::new(later)),
        }
    }
}

impl From<CounterSource> for Source {
    fn from(source: CounterSource) -> Self {
        match source {
            CounterSource::Ssh(ssh) => Source::Ssh(ssh),
            CounterSource::Push(push) => Source::Push(push),
            CounterSource::Jmx(jmx) => Source::Jmx(jmx),
            CounterSource::Query(query) => Source::Query(query),
            CounterSource::Peers(peers) => Source::Peers(peers),
            CounterSource::Linux(linux) => Source::Linux(Box::new(linux.into_document())),
            CounterSource::Scrape(scrape) => Source::Scrape(Box::new(scrape.into_document())),
            CounterSource::RemoteWrite(sent) => Source::RemoteWrite(sent.into_document()),
            CounterSource::Later(later) => *later,
        }
    }
}

impl From<CounterSource> for rscaler_model::CounterSource {
    fn from(source: CounterSource) -> Self {
        Source::from(source).into()
    }
}

impl From<&rscaler_model::CounterSource> for CounterSource {
    fn from(source: &rscaler_model::CounterSource) -> Self {
        Source::from(source).into()
    }
}

impl PartialSchema for CounterSource {
    fn schema() -> RefOr<Schema> {
        Source::schema()
    }
}

impl ToSchema for CounterSource {
    fn name() -> Cow<'static, str> {
        Source::name()
    }

    fn schemas(schemas: &mut Vec<(String, RefOr<Schema>)>) {
        Source::schemas(schemas);
    }
}

impl Counter {
    fn of(counter: current::Counter) -> Counter {
        Typed { of: counter.of.into(), rest: counter.rest }
    }

    fn into_current(self) -> current::Counter {
        current::Typed { of: self.of.into(), rest: self.rest }
    }
}

impl TryFrom<Counter> for rscaler_model::Counter {
    type Error = Vec<FieldError>;

    fn try_from(counter: Counter) -> Result<Self, Self::Error> {
        counter.into_current().try_into()
    }
}

impl current::Document for Counter {
    const KIND: Kind = Kind::Counter;
    const FILTERS: &'static [current::Filter<rscaler_model::Counter>] = current::Counter::FILTERS;
    type Content = rscaler_model::Counter;

    fn read(fields: Map<String, Value>) -> Result<Self, Vec<FieldError>> {
        <current::Counter as current::Document>::read(fields).map(Counter::of)
    }

    fn convert(self) -> Result<current::Fields, Vec<FieldError>> {
        self.into_current().convert()
    }

    fn show(counter: &rscaler_model::Counter) -> Self {
        Counter::of(current::Counter::show(counter))
    }
}
