//! Tables that sum up hosts and incidents.

use std::collections::BTreeMap;

use rscaler_model::Name;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::Time;

/// Columns that are computed together:
///
/// - `availability`: the share of a period in which the host was up, and the time that was down, in maintenance or unmeasured.
/// - `disks`: the days until its first disk is full, and which disk that is.
/// - `system`: kernel, operating system, processors, memory and uptime.
/// - `updates`: pending updates, and whether it needs a reboot.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "kebab-case")]
pub enum ColumnSet {
    /// The share of a period in which the host was up.
    Availability,
    /// The days until its first disk is full.
    Disks,
    /// Kernel, operating system and size.
    System,
    /// Pending updates.
    Updates,
}

/// A table with a row for each host.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, ToSchema)]
pub struct NodeSummary {
    /// When the period of the availability begins.
    pub from: Time,
    /// When it ends. That is never in the future.
    pub to: Time,
    /// In the order in which they were asked for. Later releases may add columns to a set.
    pub columns: Vec<SummaryColumn>,
    /// Sorted by name, or with `disks` the fullest first. With `availability`, they include the hosts that were removed since the period began.
    pub rows: Vec<SummaryRow>,
    /// For people: how the columns are computed, and what is missing.
    pub notes: Vec<String>,
}

/// A column of a summary.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, ToSchema)]
pub struct SummaryColumn {
    /// The key of its cells, such as `days-until-full`.
    pub name: String,
    /// For people.
    pub title: String,
    /// `percent`, `seconds`, `days`, `bytes` or `count`. Absent if the values are texts.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub unit: Option<String>,
    /// Whether the hosts that need attention have the highest values, and not the lowest.
    pub descending: bool,
}

/// The cells of one host.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, ToSchema)]
pub struct SummaryRow {
    /// The name of the host.
    #[schema(value_type = String)]
    pub node: Name,
    /// The cluster that it is in, or was in last.
    #[schema(value_type = String)]
    pub cluster: Name,
    /// When it was removed, or has left the clusters that the table covers.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub removed: Option<Time>,
    /// The labels that it has, or had then.
    pub labels: BTreeMap<String, String>,
    /// By the name of their column. A cell about which there is nothing to say is left out.
    pub cells: BTreeMap<String, SummaryCell>,
}

/// A cell of a summary.
#[derive(Clone, PartialEq, Debug, Default, Serialize, Deserialize, ToSchema)]
pub struct SummaryCell {
    /// The value in the unit of the column. Absent in a column of texts, and if `text` says why there is none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub number: Option<f64>,
    /// For people, such as `99.95%` or `unknown`. In a column of texts it is the value, and empty if that is unknown.
    pub text: String,
    /// For people: why the value is unknown, or what else they should know about it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub note: Option<String>,
}

/// The incidents of a period, by trigger.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, ToSchema)]
pub struct IncidentSummary {
    /// The trigger with the most incidents comes first.
    pub triggers: Vec<IncidentCount>,
    /// Set if the period begins before this time: incidents that have ended earlier are no longer kept, and so not counted.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub kept_since: Option<Time>,
}

/// The incidents of one trigger that were open at some time in a period.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, ToSchema)]
pub struct IncidentCount {
    /// The trigger, which may have been deleted since.
    #[schema(value_type = String)]
    pub trigger: Name,
    /// How many there were.
    pub incidents: u32,
    /// How many of them are still open.
    pub open: u32,
    /// On how many different hosts they were.
    pub hosts: u32,
    /// The sum of their durations within the period.
    pub seconds: u64,
    /// When the newest one began.
    pub last: Time,
}
