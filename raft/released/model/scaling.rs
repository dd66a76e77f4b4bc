//! Policies and machines as they were released.

use std::collections::{BTreeSet, VecDeque};
use std::time::Duration;

use rscaler_model::{
    self as current, Aggregate, Demand, Elapsed, MachineSource, MachineStage, Name, Operator, PeerId,
    ReplaceReason, RunId, ScalingChange, ScalingDecision, ScalingFailure, Timestamp,
};
use serde::{Deserialize, Serialize};

use crate::convert::{Released, same_bytes};

#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub struct ScalingPolicy {
    pub cluster: Name,
    pub min: u32,
    pub max: u32,
    pub deploy: Name,
    pub remove: Option<Name>,
    pub rules: Vec<ScalingRule>,
    pub cooldown_out: Duration,
    pub cooldown_in: Duration,
    pub warm_up: Duration,
    pub replace_unreachable: Option<Duration>,
    pub dry_run: bool,
}

#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub enum ScalingRule {
    Target { measure: ScalingMeasure, value: f64 },
    Step { measure: ScalingMeasure, op: Operator, threshold: f64, hold: Duration, change: ScalingChange },
    Schedule { cron: String, time_zone: String, min: Option<u32>, max: Option<u32>, desired: Option<u32> },
    Forecast { ahead: Duration, act: bool },
}

#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct ScalingMeasure {
    pub counter: Name,
    pub instance: Option<String>,
    pub aggregate: Aggregate,
}

#[derive(Clone, PartialEq, Debug, Default, Serialize, Deserialize)]
pub struct Scaling {
    pub policy: Option<Name>,
    pub desired: u32,
    pub min: Option<u32>,
    pub max: Option<u32>,
    pub grown: Option<Timestamp>,
    pub shrunk: Option<Timestamp>,
    pub holding: Vec<Option<Timestamp>>,
    pub low: Option<(Timestamp, u32)>,
    pub scheduled: Vec<Option<Timestamp>>,
    pub failures: u32,
    pub not_before: Elapsed,
    pub failure: Option<ScalingFailure>,
    pub renewal: Option<Renewal>,
    pub demand: Demand,
    pub decisions: VecDeque<ScalingDecision>,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Renewal {
    pub before: RunId,
    pub undoes: Option<RunId>,
    pub batch: u32,
    pub paused: bool,
}

#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Machine {
    pub cluster: Name,
    pub source: MachineSource,
    pub stage: MachineStage,
    pub since: Timestamp,
    pub created: Timestamp,
    pub made_by: RunId,
    pub run: Option<RunId>,
    pub token: Option<String>,
    pub instance: Option<String>,
    pub details: String,
    pub failures: u32,
    pub not_before: Elapsed,
    pub unreachable: Option<Timestamp>,
    pub unreached_by: BTreeSet<PeerId>,
    pub impaired: bool,
    pub replace: Option<ReplaceReason>,
}

same_bytes!(current: ScalingPolicy, ScalingRule, ScalingMeasure, Scaling, Renewal, Machine);

impl ScalingRule {
    pub fn measure(&self) -> Option<&ScalingMeasure> {
        match self {
            ScalingRule::Target { measure, .. } | ScalingRule::Step { measure, .. } => Some(measure),
            ScalingRule::Schedule { .. } | ScalingRule::Forecast { .. } => None,
        }
    }
}

impl Scaling {
    pub const DECISIONS_MAX: usize = current::Scaling::DECISIONS_MAX;
    pub const REASON_BYTES_MAX: usize = current::Scaling::REASON_BYTES_MAX;
}

impl Renewal {
    pub fn means(&self, machine: &Machine) -> bool {
        self.to_current().means(&machine.to_current())
    }
}

impl Machine {
    pub const TEXT_BYTES_MAX: usize = current::Machine::TEXT_BYTES_MAX;
    pub const WITNESSES: usize = current::Machine::WITNESSES;

    pub fn is_failing(&self) -> bool {
        self.to_current().is_failing()
    }

    pub fn zone(&self) -> Option<&str> {
        self.details.split(", ").nth(1)
    }
}
