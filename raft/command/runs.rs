//! The parts of commands that start runs.

use std::sync::Arc;
use std::time::Duration;

use serde::{Deserialize, Serialize};

use rscaler_model::{
    Action, Arguments, JobChoices, Name, OnFailure, RunId, Scope, Target, Timestamp, stored,
};

/// Starts a run of ordered steps.
#[stored(fields = 2)]
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub struct StartRun {
    /// The cluster or node that the steps' targets refer to.
    pub scope: Scope,
    /// The steps, 1 to 64, in order.
    pub steps: Vec<StartStep>,
}

/// One step of a [`StartRun`].
#[stored(fields = 4)]
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub struct StartStep {
    /// The action to run: stored, or given with the request.
    pub what: What,
    /// Selects the nodes on which the action runs.
    pub target: Target,
    /// Whether the next steps run if this one fails.
    pub on_failure: OnFailure,
    /// Values for the parameters of the action.
    pub with: Arguments,
}

/// The action of a step.
#[stored(variants = 2)]
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub enum What {
    /// A stored action, as it is when the command is applied.
    Named(Name),
    /// An action that the request defines itself.
    Inline(Arc<Action>),
}

/// Starts a run of a job's steps.
#[stored(fields = 5)]
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub struct StartJob {
    /// The name of the job.
    pub job: Name,
    /// The cluster or node on which the job runs, if its steps do not name one.
    pub scope: Scope,
    /// Values for the parameters of the job.
    pub with: Arguments,
    /// The Git ref, the tags and the check mode that the request has chosen.
    pub choices: JobChoices,
    /// Set if the job's webhook was called.
    pub delivery: Option<Delivery>,
}

/// A request to the webhook of a job.
#[stored(fields = 2)]
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Delivery {
    /// The ids of the events that the request reports, such as a push or each of several alerts. A request without a new id is a
    /// duplicate.
    pub ids: Vec<u128>,
    /// How long the ids are remembered.
    pub kept_for: Duration,
}

impl Delivery {
    /// Limit (Webhooks): The number of firing alerts in one request from Alertmanager.
    ///
    /// Each alert has one id.
    pub const IDS_MAX: usize = 500;
}

/// Repeats a run that has ended.
#[stored(fields = 3)]
#[derive(Clone, PartialEq, Debug, Default, Serialize, Deserialize)]
pub struct RetryRun {
    /// The run that is repeated.
    pub run: RunId,
    /// Whether steps and nodes that have succeeded are left out.
    pub failed_only: bool,
    /// Values for secret parameters, which the old run has not kept.
    pub with: Arguments,
}

/// The scheduled times of one schedule that are now due.
#[stored(fields = 3)]
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct DueTimes {
    /// The name of the schedule.
    pub schedule: Name,
    /// The id and version of the object for which the times were computed.
    pub version: (u64, u64),
    /// The due times, oldest first. If more are due, only the newest [`rscaler_model::Schedule::WAITING_MAX`] are listed.
    pub times: Vec<Timestamp>,
}

impl DueTimes {
    /// One command may report the due times of at most this many schedules.
    pub const SCHEDULES_MAX: usize = 100;
}
