//! The values that a trigger measures and their thresholds, for graphs.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

/// Something that a trigger measures.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, ToSchema)]
pub struct TriggerMeasure {
    /// A few words for people, such as `Disk`. If the peer does not know the formula, the names of its metrics.
    pub title: String,
    /// Whether the peer knows the formula, as a named measure or from a pack.
    pub named: bool,
    /// Such as `%`, `bytes` or `s`; `yes/no` for a value that is 1 or 0. Empty if it is not known.
    pub unit: String,
    /// The PromQL of all its series. For an incident on a host, those of that cluster.
    pub expr: String,
    /// For an incident: the PromQL of the series of its alert.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub own_expr: Option<String>,
    /// Empty if the trigger compares nothing.
    pub limits: Vec<MeasureLimit>,
}

/// A comparison at which a trigger fires. It has either `value` or `expr`.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, ToSchema)]
pub struct MeasureLimit {
    /// `>`, `>=`, `<`, `<=`, `==` or `!=`, with the measure on its left.
    pub op: String,
    /// The limit, if it is a number.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub value: Option<f64>,
    /// The PromQL of a limit that varies.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub expr: Option<String>,
    /// The value that the measure must pass to resolve the alert, if that is not the limit.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub recover: Option<f64>,
}

/// What has become of the condition with which an incident fired:
///
/// - `unchanged`: its trigger still has it.
/// - `changed`: its trigger has been edited or deleted since.
/// - `unknown`: it was not kept, so the incident shows the measures of today's trigger.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "kebab-case")]
pub enum ConditionSince {
    /// Its trigger still has it.
    Unchanged,
    /// Its trigger has been edited or deleted since.
    Changed,
    /// It was not kept.
    Unknown,
}
