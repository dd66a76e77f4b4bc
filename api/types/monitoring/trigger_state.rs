//! The state of triggers, and requests to run or test them.

use std::collections::BTreeMap;

use rscaler_model::Name;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::documents::variants::same_variants;
use crate::{Evidence, FiringHold, RunState, Span, Time};

/// The state of a trigger, or of one thing that it watches. The most urgent state comes first:
///
/// - `firing`: its conditions have held for the time `for`.
/// - `no-data`: there has been no sample for three intervals of the counter, or its expression fails or finds no series.
/// - `recovering`: it fired, and its conditions no longer hold, but the value has not reached `recover` yet.
/// - `pending`: its conditions hold, but not yet for the time `for`.
/// - `waiting`: there has been no sample yet.
/// - `ok`: its conditions do not hold.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "kebab-case")]
pub enum Standing {
    /// The conditions have held for the time `for`.
    Firing,
    /// There has been no sample for three intervals of the counter.
    NoData,
    /// It fired, and the conditions no longer hold, but the value has not reached `recover` yet.
    Recovering,
    /// The conditions hold, but not yet for the time `for`.
    Pending,
    /// There has been no sample yet.
    Waiting,
    /// The conditions do not hold.
    Ok,
}

same_variants! {
    Standing { Firing, NoData, Recovering, Pending, Waiting, Ok }
}

/// The state of a trigger.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, ToSchema)]
pub struct TriggerState {
    /// The name of the trigger whose state this is.
    #[schema(value_type = String)]
    pub trigger: Name,
    /// False if the trigger is disabled and therefore does not fire.
    pub enabled: bool,
    /// The most urgent state of its subjects.
    pub state: Standing,
    /// Since when it is in this state, by the times of the samples. For `no-data`: the time of the last sample. Absent
    /// for `ok` and `waiting`.
    pub since: Option<Time>,
    /// Samples before this time are ignored, because the trigger was created, enabled or changed then.
    pub watched_from: Option<Time>,
    /// The last firing of the trigger, or with `per: node` that of each host. Only those that have fired, or would fire
    /// but for a cooldown or maintenance window.
    pub firings: Vec<TriggerFiring>,
    /// One entry for each of the `firings` that a window, a cordon, a drain or the cooldown holds back.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub holds: Vec<FiringHold>,
    /// What the trigger watches, such as a condition on one series.
    pub subjects: Vec<TriggerSubject>,
    /// How many subjects were left out of `subjects`.
    pub more: usize,
    /// The hosts of those subjects that are neither `ok` nor `waiting`, each with its most urgent state.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    #[schema(value_type = BTreeMap<String, Standing>)]
    pub more_nodes: BTreeMap<Name, Standing>,
    /// Whether it has sent a notification for an alert that still fires.
    #[serde(default)]
    pub notified: bool,
    /// Who has last acknowledged one of its open incidents, if all of them are.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub acknowledged: Option<Acknowledgement>,
    /// Why its expression may miss alerts: it fails, matches no stored series, or sees only a part of its range.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub problem: Option<String>,
    /// The title of each of its steps, or of its job's.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub step_titles: Vec<String>,
}

/// Somebody is handling a trigger's incident.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, ToSchema)]
pub struct Acknowledgement {
    /// `user/NAME` or `token/NAME`.
    pub by: String,
    /// When it was acknowledged.
    pub at: Time,
    /// What they want others to know.
    pub note: String,
}

impl From<&rscaler_model::Acknowledgement> for Acknowledgement {
    fn from(one: &rscaler_model::Acknowledgement) -> Self {
        Acknowledgement { by: one.by.to_string(), at: one.at.into(), note: one.note.clone() }
    }
}

/// A request to acknowledge a trigger's incidents, or to acknowledge or close one incident.
#[derive(Clone, PartialEq, Debug, Default, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields, default)]
pub struct Acknowledge {
    /// What others should know: at most 1024 bytes.
    pub note: String,
}

/// The last firing of a trigger, or with `per: node` that of one host.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, ToSchema)]
pub struct TriggerFiring {
    /// The host that fired. Only with `per: node`.
    #[schema(value_type = Option<String>)]
    pub node: Option<Name>,
    /// Whether it has fired and has not resolved since.
    pub active: bool,
    /// When it last fired, by the times of the samples.
    pub fired: Option<Time>,
    /// The number of the run that it started.
    pub run: Option<u64>,
    /// The state of that run; absent if the run is no longer stored.
    #[serde(default)]
    pub run_state: Option<RunState>,
    /// Why that run failed.
    #[serde(default)]
    pub run_reason: Option<String>,
    /// Why no run was started, or why it has to wait.
    pub refused: Option<String>,
    /// Why it does not fire now, although its conditions hold: `cooldown`, `cordon`, `drain`, or `maintenance NAME` with the name of a
    /// maintenance window. If it is `active`, it has fired, and only its steps are held back. The trigger's `holds` have the details.
    pub held_back: Option<String>,
    /// When the cooldown ends.
    pub cooldown_until: Option<Time>,
}

/// One thing that a trigger watches. Each has its own state.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, ToSchema)]
pub struct TriggerSubject {
    /// The host; absent if values of the whole cluster are compared.
    #[schema(value_type = Option<String>)]
    pub node: Option<Name>,
    /// The counter, if it is a single series.
    pub counter: Option<String>,
    /// The JVM, if there is one.
    pub jvm: Option<String>,
    /// The instance, if there is one.
    pub instance: Option<String>,
    /// The index of the condition in `when`, counted from 0; absent if all conditions are judged together.
    pub condition: Option<u8>,
    /// Whether it watches for missing samples (`no_data: {fire_after: ...}`).
    pub no_data: bool,
    /// The state of this subject alone. The trigger shows the most urgent state of all its subjects.
    pub state: Standing,
    /// Since when it is in this state, by the times of the samples. For `no-data`: the time of the last sample. Absent
    /// for `ok` and `waiting`.
    pub since: Option<Time>,
    /// For how long the conditions have held; the trigger fires when this reaches `for`.
    pub held: Span,
    /// The value that is compared with the threshold.
    pub value: Option<f64>,
    /// When this value was measured.
    pub at: Option<Time>,
    /// The samples from which the value was computed; at most 16.
    pub samples: Vec<Evidence>,
}

/// A request to run the steps of a trigger now.
#[derive(Clone, PartialEq, Debug, Default, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields, default)]
pub struct ExecuteTrigger {
    /// The host for steps whose target is `firing-node` or `node`. Needed only if there is such a step.
    #[schema(value_type = Option<String>)]
    pub node: Option<Name>,
}

/// A request to find out when a trigger would have fired.
#[derive(Clone, PartialEq, Debug, Default, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct TestTrigger {
    /// How far back to look, at most 366d. Default: 1d.
    pub since: Option<Span>,
    /// The definition to test, as a trigger document. Default: the stored trigger.
    #[schema(value_type = Option<Object>)]
    pub trigger: Option<serde_json::Value>,
    /// Documents of counters of type `query`, saved or not: at most 16. Their past is computed from their PromQL, in about
    /// 10,000 steps, in place of their stored samples.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schema(value_type = Vec<Object>)]
    pub counters: Vec<serde_json::Value>,
}

/// The times at which a trigger would have fired.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, ToSchema)]
pub struct TriggerTest {
    /// The name of the trigger that was tested.
    #[schema(value_type = String)]
    pub trigger: Name,
    /// The start of the tested time range.
    pub from: Time,
    /// The end of the tested time range.
    pub to: Time,
    /// How many stored samples were used.
    pub samples: u64,
    /// Before this time, firings may be missing: only rollups are stored, or a long range was evaluated in coarse steps.
    /// Absent if the whole time range was tested in full.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub rolled_up_before: Option<Time>,
    /// The firings, oldest first.
    pub firings: Vec<TestFiring>,
    /// Whether there were more firings than are listed.
    pub truncated: bool,
}

/// One time a trigger would have fired.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, ToSchema)]
pub struct TestFiring {
    /// When it would have fired, by the times of the samples.
    pub at: Time,
    /// The host that would have fired. Only with `per: node`.
    #[schema(value_type = Option<String>)]
    pub node: Option<Name>,
    /// When it would have resolved; absent if it had not by the end of the time range.
    pub recovered: Option<Time>,
    /// The samples that would have made it fire.
    pub evidence: Vec<Evidence>,
}
