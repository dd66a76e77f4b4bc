//! Clusters, triggers, schedules, windows and policies as they were released.

use rscaler_raft::convert::Released;
use rscaler_raft::model;
use rscaler_types::{
    self as current, Aggregate, Amount, Argument, Arguments, Condition, Escalation, FieldError, Labels,
    Match, Missed, Name, NoData, OnFailure, Operator, Overlap, Per, Retry, Role, Span, Target, Time, When,
    WindowPart,
};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::document::documents;
use crate::convert::from_current;

#[derive(Clone, PartialEq, Debug, Default, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct Cluster {
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub follow: Option<Follow>,
}

#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct Follow {
    #[schema(value_type = String)]
    pub ec2_profile: Name,
    pub tag: String,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>)]
    pub ssh_profile: Option<Name>,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct Desired {
    pub desired: u32,
}

#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct Step {
    #[schema(value_type = String)]
    pub action: Name,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub target: Option<Target>,
    #[serde(default, skip_serializing_if = "Arguments::is_empty")]
    #[schema(value_type = std::collections::BTreeMap<String, Argument>)]
    pub with: Arguments,
    #[serde(default)]
    pub on_failure: OnFailure,
    #[serde(default, skip_serializing_if = "is_default")]
    pub when: When,
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub approve: bool,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub approve_within: Option<Span>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub approve_role: Option<Role>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub timeout: Option<Span>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub retry: Option<Retry>,
}

fn is_default(when: &When) -> bool {
    *when == When::default()
}

impl From<&model::Step> for Step {
    fn from(step: &model::Step) -> Step {
        from_current(&current::Step::from(&step.to_current()))
    }
}

#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct Trigger {
    #[schema(value_type = String)]
    pub cluster: Name,
    pub when: Vec<Condition>,
    #[serde(default, rename = "match")]
    pub matching: Match,
    #[serde(default, rename = "for")]
    #[schema(default = "0s")]
    pub hold: Span,
    #[serde(default)]
    pub aggregate: Aggregate,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub per: Option<Per>,
    #[serde(default)]
    #[schema(default = "0s")]
    pub cooldown: Span,
    #[serde(default)]
    pub no_data: NoData,
    #[serde(default = "yes")]
    #[schema(default = true)]
    pub enabled: bool,
    #[serde(default)]
    pub steps: Vec<Step>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<Vec<String>>)]
    pub notify: Option<Vec<Name>>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub group_wait: Option<Span>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub repeat: Option<Span>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub escalate: Option<Escalation>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schema(value_type = Vec<String>)]
    pub depends_on: Vec<Name>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub flapping: Option<u8>,
}

#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct Schedule {
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub cron: Option<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub time_zone: Option<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub every: Option<Span>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>)]
    pub cluster: Option<Name>,
    pub steps: Vec<Step>,
    #[serde(default)]
    pub missed: Missed,
    #[serde(default)]
    pub overlap: Overlap,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<Vec<String>>)]
    pub notify: Option<Vec<Name>>,
    #[serde(default = "yes")]
    #[schema(default = true)]
    pub enabled: bool,
}

#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct MaintenanceWindow {
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>)]
    pub cluster: Option<Name>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>)]
    pub node: Option<Name>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>)]
    pub trigger: Option<Name>,
    #[serde(default, skip_serializing_if = "Labels::is_empty")]
    #[schema(value_type = String, required = false)]
    pub node_labels: Labels,
    pub from: Time,
    pub to: Time,
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub reason: String,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub only: Option<WindowPart>,
}

#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct ScalingPolicy {
    #[schema(value_type = String)]
    pub cluster: Name,
    pub min: u32,
    pub max: u32,
    #[schema(value_type = String)]
    pub deploy: Name,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>)]
    pub remove: Option<Name>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub rules: Vec<ScalingRule>,
    #[serde(default = "cooldown_out")]
    #[schema(default = "1m")]
    pub cooldown_out: Span,
    #[serde(default = "cooldown_in")]
    #[schema(default = "4m")]
    pub cooldown_in: Span,
    #[serde(default = "warm_up")]
    #[schema(default = "2m")]
    pub warm_up: Span,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub replace_unreachable: Option<Span>,
    #[serde(default)]
    pub dry_run: bool,
}

#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, ToSchema)]
#[serde(tag = "type", rename_all = "kebab-case", deny_unknown_fields)]
pub enum ScalingRule {
    Target {
        #[schema(value_type = String)]
        counter: Name,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        instance: Option<String>,
        #[serde(default = "average")]
        #[schema(default = "avg")]
        aggregate: Aggregate,
        value: f64,
    },
    Step {
        #[schema(value_type = String)]
        counter: Name,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        instance: Option<String>,
        #[serde(default = "average")]
        #[schema(default = "avg")]
        aggregate: Aggregate,
        op: Operator,
        threshold: f64,
        #[serde(default, rename = "for")]
        #[schema(default = "0s")]
        hold: Span,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        add: Option<Amount>,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        remove: Option<Amount>,
    },
    Schedule {
        cron: String,
        #[serde(default = "utc")]
        #[schema(default = "UTC")]
        time_zone: String,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        min: Option<u32>,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        max: Option<u32>,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        desired: Option<u32>,
    },
    Forecast {
        #[serde(default = "ahead")]
        #[schema(default = "15m")]
        ahead: Span,
        #[serde(default)]
        act: bool,
    },
}

documents!(Cluster, Trigger, Schedule, MaintenanceWindow, ScalingPolicy);

impl TryFrom<Trigger> for model::Trigger {
    type Error = Vec<FieldError>;

    fn try_from(trigger: Trigger) -> Result<Self, Self::Error> {
        // JSON has no infinite threshold, so this can fail.
        let trigger: current::Trigger =
            current::read(serde_json::json!(trigger)).map_err(|error| vec![error])?;
        Ok(Self::back(&trigger.try_into()?))
    }
}

impl From<&model::ScalingRule> for ScalingRule {
    fn from(rule: &model::ScalingRule) -> Self {
        from_current(&current::ScalingRule::from(&rule.to_current()))
    }
}

fn yes() -> bool {
    true
}

fn cooldown_out() -> Span {
    Span::secs(60)
}

fn cooldown_in() -> Span {
    Span::secs(240)
}

fn warm_up() -> Span {
    Span::secs(120)
}

fn ahead() -> Span {
    Span::secs(900)
}

fn average() -> Aggregate {
    Aggregate::Avg
}

fn utc() -> String {
    "UTC".to_string()
}
