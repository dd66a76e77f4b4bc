//! Incidents. An incident is the history of one trigger's firing on one host.

use std::collections::BTreeMap;

use rscaler_model::Name;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::{Acknowledgement, Alert, ConditionSince, Hold, RunState, Span, Time, TriggerMeasure};

/// One trigger's firing on one host, or else on a cluster or the control plane.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, ToSchema)]
pub struct Incident {
    /// Later incidents have greater numbers.
    pub id: u64,
    /// Its trigger. The names of the built-in ones begin with `rscaler.`.
    #[schema(value_type = String)]
    pub trigger: Name,
    /// The host that it is about.
    #[schema(value_type = Option<String>)]
    pub node: Option<Name>,
    /// The cluster that it is about, or that its host was in.
    #[schema(value_type = Option<String>)]
    pub cluster: Option<Name>,
    /// Whether it is open, or how it has ended.
    pub state: IncidentState,
    /// The label `severity` of its worst alert.
    pub severity: Option<String>,
    /// What that alert said when it fired.
    pub summary: String,
    /// The labels of that alert.
    pub labels: BTreeMap<String, String>,
    /// A selector for its alerts. A maintenance window with these `alert_labels` mutes it.
    pub selector: String,
    /// Since when the condition held.
    pub began: Time,
    /// When it had held for the trigger's `for`.
    pub fired: Time,
    /// When its last alert ended.
    pub ended: Option<Time>,
    /// The time from `began` to `ended`, or to now.
    pub duration: Span,
    /// The incident is open only because there has been no reading since this time to resolve it.
    pub unmeasured_since: Option<Time>,
    /// One of the series that have not been measured since then, such as `queue on web02`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub missing: Option<String>,
    /// Its condition has been false since this time. It is open only because it flaps, or awaits further good readings.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub calm_since: Option<Time>,
    /// The incident that reports its cause, while that suppresses its notifications.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub caused_by: Option<u64>,
    /// Who has acknowledged it.
    pub acknowledged: Option<Acknowledgement>,
    /// The mute or drain that holds back its notifications.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub hold: Option<Hold>,
    /// The receivers that were notified.
    #[schema(value_type = Vec<String>)]
    pub told: Vec<Name>,
    /// If a receiver of its trigger has no notification about it: the reason, in one sentence. The wording may change.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub why_not_notified: Option<String>,
    /// The state of its last repair.
    pub repair: Option<RunState>,
    /// What has happened, oldest first. Empty in a list.
    #[serde(default)]
    pub timeline: Vec<IncidentEntry>,
    /// Its alerts that still fire, at most 100. Empty in a list.
    #[serde(default)]
    pub alerts: Vec<Alert>,
    /// What its trigger measured when it fired, with the limits. Empty in a list.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub measures: Vec<TriggerMeasure>,
    /// Whether its trigger still has the condition with which it fired. Not in a list, and not for a built-in trigger.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub condition: Option<ConditionSince>,
}

/// Whether an incident is open, or how it has ended:
///
/// - `open`: one of its alerts fires, or flaps.
/// - `recovered`: a reading has shown that the condition is false.
/// - `closed`: a person has closed it.
/// - `removed`: its trigger, counter or host was changed or removed.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "kebab-case")]
pub enum IncidentState {
    /// One of its alerts fires, or flaps.
    Open,
    /// A reading has shown that the condition is false.
    Recovered,
    /// A person has closed it.
    Closed,
    /// Its trigger, counter or host was changed or removed.
    Removed,
}

/// One thing that has happened in an incident, or in the day before it.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, ToSchema)]
pub struct IncidentEntry {
    /// When it happened.
    pub at: Time,
    /// `release`, `edit`, `run`, `reboot`, `kernel`, `began`, `fired`, `evidence`, `repair`, `message`, `unmeasured`, `acknowledged`, `recovered`, `closed`, `removed`, or
    /// `note`. What a person has run is an `edit`. Later releases may add types.
    #[serde(rename = "type")]
    pub kind: String,
    /// One line for people.
    pub text: String,
    /// The run of a release, evidence, a repair or a message. It may have left the history since.
    pub run: Option<u64>,
    /// The state of that run.
    pub run_state: Option<RunState>,
    /// The first lines of evidence, the last lines that a repair has printed, or what a message has said.
    pub output: String,
    /// For a repair: the job or the actions that it has run.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub name: Option<String>,
    /// For a message that was not delivered: the reason.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub failure: Option<String>,
}
