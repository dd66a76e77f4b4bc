use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::FormerNode;

/// How several samples are combined into one value.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "kebab-case")]
pub enum Agg {
    /// The arithmetic mean of the samples.
    #[default]
    Avg,
    /// The smallest value.
    Min,
    /// The largest value.
    Max,
    /// All values added up.
    Sum,
    /// The number of samples.
    Count,
    /// The value of the sample with the latest time.
    Last,
    /// The growth per second, like `rate()` in Prometheus: a value that falls counts as a restart from zero. If a step
    /// has only one sample, the growth since the sample before it.
    Rate,
}

/// The query parameters of a request for samples.
#[serde_with::skip_serializing_none]
#[derive(Clone, PartialEq, Debug, Default, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields, default)]
pub struct SampleQuery {
    /// Start of the time range, inclusive: RFC 3339, ms since the Unix epoch, or relative to now, such as `-1h`.
    /// Default: one hour before `to`.
    pub from: Option<String>,
    /// End of the time range, exclusive. Default: now. With `step`, the range is extended to whole steps.
    pub to: Option<String>,
    /// The length of a step, such as `1m`. Steps start at multiples of this length since the Unix epoch. Without it,
    /// the answer has the samples as they are stored.
    pub step: Option<String>,
    /// How the samples of a step are combined. Default: `avg`.
    pub agg: Option<Agg>,
    /// Combines all series into one: `avg`, `min`, `max`, `sum` or `count`. Requires `step`.
    pub across: Option<Agg>,
    /// Only the series of this instance.
    pub instance: Option<String>,
}

/// The answer to a request for samples.
#[derive(Clone, PartialEq, Debug, Default, Serialize, Deserialize, ToSchema)]
pub struct SamplesAnswer {
    /// The series that have samples in the time range. Those of former hosts come last.
    pub series: Vec<SeriesPoints>,
    /// The parts of the time range for which single samples are no longer stored, oldest first.
    #[serde(default)]
    pub rolled_up: Vec<RolledUp>,
}

/// A part of the past for which only one value per interval is stored (a rollup).
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize, ToSchema)]
pub struct RolledUp {
    /// The end of this part, in ms since the Unix epoch. After it, values are stored at shorter intervals, or as single
    /// samples.
    pub before: i64,
    /// The length of the interval, in ms.
    pub every: i64,
}

/// The samples of one series.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, ToSchema)]
pub struct SeriesPoints {
    /// The name of the counter that the samples belong to.
    pub counter: String,
    /// The host; absent if several series were combined with `across`.
    pub node: Option<String>,
    /// The JVM, if the series belongs to one.
    pub jvm: Option<String>,
    /// Which of the counter's values on this host, if it has several, such as one per disk.
    pub instance: Option<String>,
    /// The unit of the values, such as `bytes`.
    pub unit: String,
    /// Pairs of time and value, oldest first: `[ms since the Unix epoch, value]`. With `step`, the time is the start of
    /// the step.
    pub points: Vec<(i64, f64)>,
    /// Set if the host was removed since, or has moved to another cluster. The series then gets no more samples.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub former: Option<FormerNode>,
}

/// A series: the values of one counter at one place.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, ToSchema)]
pub struct SeriesInfo {
    /// The name of the counter that the series belongs to.
    pub counter: String,
    /// The name of the host on which the values are measured.
    pub node: String,
    /// The JVM, if the series belongs to one.
    pub jvm: Option<String>,
    /// Which of the counter's values on this host, if it has several, such as one per disk.
    pub instance: Option<String>,
    /// The unit of the values, such as `bytes`.
    pub unit: String,
    /// The newest sample: `[ms since the Unix epoch, value]`.
    pub last: Option<(i64, f64)>,
}

/// A sample to store.
#[serde_with::skip_serializing_none]
#[derive(Clone, PartialEq, Debug, Default, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct Sample {
    /// The name of a counter of type `push`.
    pub counter: String,
    /// The host it was measured on. Either this or `cluster` is needed.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub node: String,
    /// The cluster, if the value belongs to no single host, such as the length of a shared queue.
    pub cluster: Option<String>,
    /// The JVM, if the value belongs to one: 1 to 200 bytes.
    pub jvm: Option<String>,
    /// Which of the counter's values on this host, if it has several, such as one per disk: 1 to 200 bytes.
    pub instance: Option<String>,
    /// Further labels for PromQL. Elsewhere they are the instance, written like `{shop="eu"}`, which may take 200 bytes.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub labels: BTreeMap<String, String>,
    /// When it was measured, in ms since the Unix epoch. Default: now.
    pub t: Option<i64>,
    /// The measured value, in the unit of the counter.
    pub v: f64,
}

/// A batch of samples for counters of type `push`.
#[derive(Clone, PartialEq, Debug, Default, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct Pushed {
    /// 1 to 2048 samples.
    pub samples: Vec<Sample>,
}

/// How many of the samples were stored, and why others were not.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, ToSchema)]
pub struct SamplesPushed {
    /// How many samples were stored.
    pub accepted: u32,
    /// How many samples were not stored. The other fields say why.
    pub dropped: u32,
    /// The first sample that is too far ahead of the control plane's clock, and by how much.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub too_far_ahead: Option<String>,
    /// The first sample that was dropped because it is too late or too large, or because its series already has a
    /// sample with that time, and which of these it is.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub not_kept: Option<String>,
    /// If new series could not be created: which quota is full, that of the host, the counter or the client.
    #[serde(default)]
    pub no_new_series: Option<String>,
}
