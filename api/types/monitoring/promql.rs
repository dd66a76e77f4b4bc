//! The answers to PromQL queries, in the form of Prometheus's HTTP API.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

/// The answer to a query that has succeeded.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub struct PromqlAnswer {
    /// Always `success`.
    pub status: String,
    /// The result.
    pub data: PromqlResult,
    /// Why the result may be incomplete or wrong.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub warnings: Vec<String>,
    /// Hints about the expression.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub infos: Vec<String>,
}

/// The result of a query.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
#[serde(tag = "resultType", content = "result", rename_all = "lowercase")]
pub enum PromqlResult {
    /// One number.
    Scalar(PromqlPoint),
    /// One text.
    String(PromqlPoint),
    /// One value for each series.
    Vector(Vec<PromqlValue>),
    /// Several values for each series.
    Matrix(Vec<PromqlSeries>),
}

/// A time in seconds since the Unix epoch, and a value as text, which may be `NaN`, `+Inf` or `-Inf`.
pub type PromqlPoint = (f64, String);

/// The value of a series at one time.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub struct PromqlValue {
    /// The labels of the series.
    pub metric: BTreeMap<String, String>,
    /// The time and the value.
    pub value: PromqlPoint,
}

/// The values of a series in a time range.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub struct PromqlSeries {
    /// The labels of the series.
    pub metric: BTreeMap<String, String>,
    /// The times and the values, the oldest first.
    pub values: Vec<PromqlPoint>,
}
