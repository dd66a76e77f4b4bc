//! Answers of the API as they were released.

use std::collections::BTreeMap;
use std::sync::Arc;

use rscaler_raft::convert::Released;
use rscaler_raft::decide::scale::Verdict;
use rscaler_raft::model::{self, CheckStatus, Clock, Timestamp};
use rscaler_raft::state::{ClusterSize, State};
use rscaler_types::{
    self as current, Acknowledgement, Approval, Argument, Arguments, Attempt, AuditLink, Cause, CheckFailure,
    CheckOutput, Difference, EventType, Evidence, Forecast, LastRun, LeftOut, MachineStage, MachineWait,
    Name, OnFailure, PeerRole, Question, Renewal, ReplaceReason, RuleWant, RunState, ScalingDecision, Size,
    Span, Standing, StepState, Target, TaskOutput, TaskState, TestedSize, Time, TriggerFiring,
    TriggerSubject, UsedProject, When,
};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::Action;
use crate::convert::{from_current, to_current};

#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, ToSchema)]
pub struct Run {
    pub id: u64,
    pub state: RunState,
    pub cause: Cause,
    #[schema(value_type = Option<String>)]
    pub cluster: Option<Name>,
    #[schema(value_type = Option<String>)]
    pub node: Option<Name>,
    pub steps: Vec<RunStep>,
    pub current: u32,
    pub asking: u32,
    pub reason: Option<String>,
    pub cancel_requested: bool,
    pub paused: bool,
    pub retry_of: Option<u64>,
    pub created: Time,
    pub finished: Option<Time>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub projects: Vec<UsedProject>,
}

#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, ToSchema)]
pub struct RunStep {
    #[schema(value_type = Option<String>)]
    pub action: Option<Name>,
    #[serde(rename = "type")]
    pub kind: String,
    pub summary: String,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(inline)]
    pub details: Option<Action>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub stdin_bytes: Option<u64>,
    pub target: Option<Target>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schema(value_type = Vec<String>)]
    pub nodes: Vec<Name>,
    pub on_failure: OnFailure,
    pub when: When,
    #[serde(default, skip_serializing_if = "Arguments::is_empty")]
    #[schema(value_type = BTreeMap<String, Argument>)]
    pub with: Arguments,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub approval: Option<Approval>,
    pub state: StepState,
    pub tasks: Vec<u64>,
    pub ended: u32,
    pub failed: u32,
    pub not_begun: u32,
}

#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, ToSchema)]
pub struct Task {
    pub id: u64,
    pub run: u64,
    pub step: u32,
    #[schema(value_type = Option<String>)]
    pub action: Option<Name>,
    #[serde(rename = "type")]
    pub kind: String,
    pub summary: String,
    #[schema(value_type = Option<String>)]
    pub node: Option<Name>,
    pub state: TaskState,
    pub peer: Option<u64>,
    pub attempt: u32,
    pub exit_code: Option<i32>,
    pub reason: Option<String>,
    pub cancel_requested: bool,
    #[serde(default)]
    #[schema(required = true)]
    pub awaiting_input: bool,
    pub question: Option<Question>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub stage: Option<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>)]
    pub added_node: Option<Name>,
    pub history: Vec<Attempt>,
    pub output: TaskOutput,
    pub created: Time,
    pub started: Option<Time>,
    pub finished: Option<Time>,
}

#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, ToSchema)]
pub struct Event {
    pub id: u64,
    pub at: Time,
    pub actor: String,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub address: Option<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>)]
    pub token: Option<Name>,
    #[serde(rename = "type")]
    pub kind: EventType,
    pub message: String,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub object: Option<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>)]
    pub name: Option<Name>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub run: Option<u64>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub task: Option<u64>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub peer: Option<u64>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub evidence: Vec<Evidence>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub changes: Vec<Difference>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub audit: Option<AuditLink>,
}

#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, ToSchema)]
pub struct Check {
    #[schema(value_type = String)]
    pub node: Name,
    #[schema(value_type = String)]
    pub counter: Name,
    pub ok: bool,
    pub last: Option<Time>,
    pub failure: Option<CheckFailure>,
    #[serde(default)]
    pub warning: Option<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub plugin: Option<PluginAlert>,
    pub failures_in_row: u32,
    pub failures_total: u64,
    pub output: Option<CheckOutput>,
    pub collector: Option<u64>,
}

#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, ToSchema)]
pub struct CounterTrial {
    #[schema(value_type = String)]
    pub counter: Name,
    #[schema(value_type = String)]
    pub cluster: Name,
    #[schema(value_type = Option<String>)]
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub node: Option<Name>,
    pub duration_ms: u64,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub failure: Option<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub warning: Option<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub output: Option<CheckOutput>,
    pub series: usize,
    pub samples: Vec<current::TriedSample>,
}

#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, ToSchema)]
pub struct Suggestion {
    pub id: String,
    pub title: String,
    pub description: String,
    pub present: bool,
    #[schema(value_type = Vec<Object>)]
    pub documents: Vec<serde_json::Value>,
}

#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, ToSchema)]
pub struct PluginAlert {
    pub state: String,
    pub text: String,
}

#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, ToSchema)]
pub struct NodeState {
    #[schema(value_type = String)]
    pub node: Name,
    pub state: String,
    pub failure: Option<CheckFailure>,
    pub counters: u32,
    pub failing: u32,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub plugin_alerts: Option<u32>,
    pub last_contact: Option<Time>,
}

#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, ToSchema)]
pub struct ScheduleState {
    #[schema(value_type = String)]
    pub name: Name,
    pub enabled: bool,
    pub times: Vec<Time>,
    pub waiting: u32,
    pub last_run: Option<LastRun>,
}

#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, ToSchema)]
pub struct TriggerState {
    #[schema(value_type = String)]
    pub trigger: Name,
    pub enabled: bool,
    pub state: Standing,
    pub since: Option<Time>,
    pub watched_from: Option<Time>,
    pub firings: Vec<TriggerFiring>,
    pub subjects: Vec<TriggerSubject>,
    pub more: usize,
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    #[schema(value_type = BTreeMap<String, Standing>)]
    pub more_nodes: BTreeMap<Name, Standing>,
    #[serde(default)]
    pub notified: bool,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub acknowledged: Option<Acknowledgement>,
}

#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, ToSchema)]
pub struct ClusterScaling {
    #[schema(value_type = String)]
    pub cluster: Name,
    #[schema(value_type = Option<String>)]
    pub policy: Option<Name>,
    pub desired: Option<u32>,
    pub actual: u32,
    pub min: Option<u32>,
    pub max: Option<u32>,
    pub coming: u32,
    pub leaving: u32,
    pub in_flight: u32,
    pub explanation: String,
    pub cooldown_until: Option<Time>,
    pub failed_run: Option<u64>,
    pub rules: Vec<RuleWant>,
    pub forecast: Vec<Forecast>,
    pub renewal: Option<Renewal>,
    pub dry_run: bool,
    pub decisions: Vec<ScalingDecision>,
    pub machines: Vec<Machine>,
}

#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, ToSchema)]
pub struct Machine {
    #[schema(value_type = String)]
    pub node: Name,
    pub stage: MachineStage,
    pub since: Time,
    pub created: Time,
    #[schema(value_type = Option<String>)]
    pub ec2_profile: Option<Name>,
    pub instance: Option<String>,
    pub details: String,
    pub run: Option<u64>,
    pub replaced_because: Option<ReplaceReason>,
    #[serde(default)]
    pub waiting: Option<MachineWait>,
}

#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, ToSchema)]
pub struct ScalingTest {
    #[schema(value_type = String)]
    pub policy: Name,
    pub from: Time,
    pub to: Time,
    pub node_hours: f64,
    pub real_node_hours: f64,
    pub sizes: Vec<TestedSize>,
    pub decisions: Vec<ScalingDecision>,
    pub forecast: Vec<Forecast>,
}

#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, ToSchema)]
pub struct GrafanaImport {
    #[schema(value_type = Object)]
    pub dashboard: serde_json::Value,
    pub panels: usize,
    pub left_out: Vec<LeftOut>,
}

#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, ToSchema)]
pub struct Peer {
    pub id: u64,
    pub name: String,
    pub api: String,
    pub peer: String,
    pub role: PeerRole,
    pub wanted_role: PeerRole,
    pub term: u64,
    pub last_log: Option<u64>,
    pub applied: Option<u64>,
    pub lag: Option<u64>,
    pub version: String,
    pub feature_level: u16,
    pub tasks: u64,
    pub nodes: u64,
    pub alive: bool,
    #[serde(default)]
    pub draining: bool,
    #[serde(default)]
    pub jmx: bool,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub clock_ahead_ms: Option<i64>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub refuses: Option<String>,
    pub has_keys: bool,
    pub joined: Time,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub as_of: Option<Time>,
}

#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, ToSchema)]
pub struct Usage {
    pub what: String,
    pub count: u64,
    pub bytes: u64,
    pub bytes_max: u64,
}

#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields, default)]
pub struct Settings {
    pub keep_raw: Span,
    pub keep_five_minutes: Span,
    pub keep_hours: Span,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub keep_bytes: Option<Size>,
    pub keep_audit: Span,
    #[schema(value_type = Vec<String>)]
    pub notify: Vec<Name>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub public_url: Option<String>,
    pub version: u64,
}

fn current_actions(actions: &[Option<Arc<model::Action>>]) -> Vec<Option<Arc<rscaler_model::Action>>> {
    actions.iter().map(|action| Some(Arc::new(action.as_ref()?.to_current()))).collect()
}

impl Run {
    pub fn new(run: &model::Run, actions: &[Option<Arc<model::Action>>], asking: u32, clock: Clock) -> Run {
        from_current(&current::Run::new(&run.to_current(), &current_actions(actions), asking, clock))
    }

    pub fn in_full(
        run: &model::Run,
        actions: &[Option<Arc<model::Action>>],
        asking: u32,
        clock: Clock,
    ) -> Run {
        from_current(&current::Run::in_full(&run.to_current(), &current_actions(actions), asking, clock))
    }
}

impl Task {
    pub fn new(task: &model::Task, step: Option<&model::RunStep>, action: Option<&model::Action>) -> Task {
        let step = step.map(Released::to_current);
        let action = action.map(Released::to_current);
        from_current(&current::Task::new(task, step.as_ref(), action.as_ref()))
    }
}

impl Event {
    pub fn fits_its_hash(&self) -> bool {
        to_current::<current::Event>(self).fits_its_hash()
    }
}

impl From<&model::Event> for Event {
    fn from(event: &model::Event) -> Event {
        from_current(&current::Event::from(&event.to_current()))
    }
}

impl Check {
    pub fn unknown(node: Name, counter: Name, collector: Option<u64>) -> Check {
        from_current(&current::Check::unknown(node, counter, collector))
    }

    pub fn new(
        node: Name,
        counter: Name,
        status: &CheckStatus,
        state: &State,
        collector: Option<u64>,
    ) -> Check {
        let definition = state.counter(&counter);
        from_current(&current::Check::new(node, counter, status, definition, state.clock().wall, collector))
    }
}

impl PluginAlert {
    pub fn of(state: &State, counter: &Name, status: &CheckStatus) -> Option<PluginAlert> {
        Some(from_current(&current::PluginAlert::of(state.counter(counter), status)?))
    }

    pub fn rank(&self) -> Option<usize> {
        to_current::<current::PluginAlert>(self).rank()
    }
}

impl Machine {
    pub fn new(node: &Name, machine: &model::Machine) -> Machine {
        from_current(&current::Machine::new(node, &machine.to_current()))
    }
}

pub fn explain_scaling(
    size: ClusterSize,
    row: &model::Scaling,
    verdict: &Verdict,
    retry: Timestamp,
) -> (String, Option<Time>) {
    rscaler_server::explain_scaling(size, &row.to_current(), &verdict.to_current(), retry)
}

impl From<rscaler_raft::state::Usage> for Usage {
    fn from(
        rscaler_raft::state::Usage { what, count, bytes, bytes_max }: rscaler_raft::state::Usage,
    ) -> Usage {
        Usage { what: what.to_string(), count: count as u64, bytes, bytes_max }
    }
}

impl Settings {
    pub fn new(settings: &model::Settings, keep_bytes: Option<u64>, version: u64) -> Settings {
        from_current(&current::Settings::of(
            &rscaler_model::Settings { keep_bytes, ..settings.to_current() },
            version,
        ))
    }
}

impl Default for Settings {
    fn default() -> Settings {
        let current::Settings {
            keep_raw,
            keep_five_minutes,
            keep_hours,
            keep_bytes,
            keep_audit,
            notify,
            public_url,
            version,
            ..
        } = current::Settings::default();
        Settings {
            keep_raw,
            keep_five_minutes,
            keep_hours,
            keep_bytes,
            keep_audit,
            notify,
            public_url,
            version,
        }
    }
}

impl From<Settings> for model::Settings {
    fn from(settings: Settings) -> model::Settings {
        model::Settings::back(&to_current::<current::Settings>(&settings).into())
    }
}
