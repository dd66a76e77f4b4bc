//! Reading a counter once, without storing anything.

use rscaler_model::Name;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::CheckOutput;

/// Asks what a counter would yield.
#[serde_with::skip_serializing_none]
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct TryCounter {
    /// The document of a counter, which need not be saved. Give this or `name`.
    #[schema(value_type = Option<Object>)]
    pub counter: Option<serde_json::Value>,
    /// The name of a saved counter.
    #[schema(value_type = Option<String>)]
    pub name: Option<Name>,
    /// The host on which it is read. Default: the first one on which the counter can be read.
    #[schema(value_type = Option<String>)]
    pub node: Option<Name>,
    /// The cluster for which it is read. Default: the first one of the counter.
    #[schema(value_type = Option<String>)]
    pub cluster: Option<Name>,
}

/// What one reading of a counter has yielded.
#[serde_with::skip_serializing_none]
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, ToSchema)]
pub struct CounterTrial {
    /// The name of the counter.
    #[schema(value_type = String)]
    pub counter: Name,
    /// The cluster for which it was read.
    #[schema(value_type = String)]
    pub cluster: Name,
    /// The host on which it was read, unless it is read for a whole cluster.
    #[schema(value_type = Option<String>)]
    pub node: Option<Name>,
    /// How long the reading took, in ms.
    pub duration_ms: u64,
    /// Why it failed. Absent if it did not.
    pub failure: Option<String>,
    /// Whether the script has printed `# ABSENT`: the host does not have what it reads.
    #[serde(default)]
    pub absent: bool,
    /// What was wrong with a part of it.
    pub warning: Option<String>,
    /// What the script printed, for a counter of type `ssh`.
    pub output: Option<CheckOutput>,
    /// How many series it has yielded.
    pub series: usize,
    /// Their samples, as far as they fit into 512 KiB.
    pub samples: Vec<TriedSample>,
}

/// A sample that would be stored.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, ToSchema)]
pub struct TriedSample {
    /// Its series, as a selector of PromQL.
    pub series: String,
    /// Its value, as text: it may be `NaN`, `+Inf` or `-Inf`.
    pub value: String,
}

/// Asks a peer to read a counter once.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct CounterQuestion {
    /// The name of the counter.
    pub name: Name,
    /// A [`crate::Counter`].
    pub document: serde_json::Value,
    /// The cluster for which it is read.
    pub cluster: Name,
    /// The host on which it is read, unless it is read for a whole cluster.
    pub node: Option<Name>,
}
