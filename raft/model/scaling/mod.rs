pub mod balancers;
pub(super) mod demand;
pub mod health;
pub(super) mod load;
pub(super) mod machine;
pub(super) mod machine_facts;
pub(crate) mod service;
pub mod target_groups;

use std::collections::VecDeque;

use serde::{Deserialize, Serialize};

use super::{Demand, Elapsed, Machine, Name, RunId, Timestamp, stored};

/// The stored state of a cluster that has a [`super::ScalingPolicy`]. `rscaler_decide::scale` explains its use.
#[stored(fields = 15)]
#[derive(Clone, PartialEq, Debug, Default, Serialize, Deserialize)]
pub struct Scaling {
    /// The name of the scaling policy that this state belongs to.
    pub policy: Option<Name>,
    /// How many nodes the cluster should have.
    pub desired: u32,
    /// The `min` that a schedule has set.
    pub min: Option<u32>,
    /// The `max` that a schedule has set.
    pub max: Option<u32>,
    /// When the desired number last grew.
    pub grown: Option<Timestamp>,
    /// When the desired number last shrank.
    pub shrunk: Option<Timestamp>,
    /// For each rule, since when its condition holds.
    pub holding: Vec<Option<Timestamp>>,
    /// Since when the rules have asked for fewer nodes, and the highest number that they asked for in that time.
    pub low: Option<(Timestamp, u32)>,
    /// For each rule, the last time of its schedule that was applied.
    pub scheduled: Vec<Option<Timestamp>>,
    /// How many new nodes in a row did not come into service.
    pub failures: u32,
    /// No node is added before this time, because the last new nodes have failed.
    pub not_before: Elapsed,
    /// Why the last new node did not come into service. `None` if it did.
    pub failure: Option<ScalingFailure>,
    /// All machines are being replaced, some at a time.
    pub renewal: Option<Renewal>,
    /// The history of how many nodes the cluster has needed.
    pub demand: Demand,
    /// The last decisions, oldest first; at most [`Scaling::DECISIONS_MAX`].
    pub decisions: VecDeque<ScalingDecision>,
    /// The number of nodes that a person has set, and until when it holds.
    #[since(crate::level::ROTATION)]
    pub hold: Option<(u32, Timestamp)>,
    /// The number of nodes that the cluster should have if `hold` were not set.
    #[since(crate::level::PLANS)]
    pub size_without_hold: Option<u32>,
    /// Since when the rules have had their current measures. With `None`, the time of the policy's last edit is used.
    #[since(crate::level::PLANS)]
    pub measured_since: Option<Timestamp>,
}

impl Scaling {
    /// How many decisions are kept.
    pub const DECISIONS_MAX: usize = 50;
    /// The longest reason of a decision, in bytes.
    pub const REASON_BYTES_MAX: usize = 512;
}

/// Why a new node did not come into service.
#[stored(fields = 2)]
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct ScalingFailure {
    /// The run that should have made it; `None` if none could begin.
    pub run: Option<RunId>,
    /// The reason, in words.
    pub reason: String,
}

/// The replacement of all machines of a cluster.
#[stored(fields = 4)]
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Renewal {
    /// The renewal replaces the machines that were created by runs before this one.
    pub before: RunId,
    /// If this renewal undoes another one, this is the `before` of that renewal. Older machines are kept.
    pub undoes: Option<RunId>,
    /// How many machines are replaced at the same time.
    pub batch: u32,
    /// Whether it waits for a person to let it continue.
    pub paused: bool,
}

impl Renewal {
    /// Whether it replaces this machine.
    pub fn means(&self, machine: &Machine) -> bool {
        machine.made_by < self.before && self.undoes.is_none_or(|begun| machine.made_by >= begun)
    }
}

/// A decision about the number of a cluster's nodes.
#[stored(fields = 6)]
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub struct ScalingDecision {
    /// When it was made.
    pub at: Timestamp,
    /// The desired number before.
    pub from: u32,
    /// The desired number from then on.
    pub to: u32,
    /// The reason, in words.
    pub reason: String,
    /// What each rule measured and wanted at that time. Empty if a person or a schedule has decided.
    pub inputs: Vec<RuleInput>,
    /// Whether the decision was only recorded and not carried out, because the policy has `dry_run`.
    pub dry_run: bool,
}

/// What a rule contributes to a decision.
#[stored(fields = 3)]
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub struct RuleInput {
    /// The rule in a few words, because the policy may have other rules when somebody reads this.
    pub rule: String,
    /// The value that it has measured for the cluster.
    pub value: Option<f64>,
    /// How many nodes it wants because of that.
    pub want: Want,
}

/// How many nodes a rule wants.
#[stored(variants = 4)]
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum Want {
    /// The cluster should have this many nodes in total.
    Nodes(u32),
    /// The rule asks for no particular number.
    Nothing,
    /// It has no data, so the cluster must not shrink.
    NoData,
    /// The rule recommends this many nodes, but does not change the cluster's size.
    Advice(u32),
}

impl Want {
    /// Returns the number of nodes that the rule asks for, if there is one.
    pub fn nodes(self) -> Option<u32> {
        match self {
            Want::Nodes(nodes) => Some(nodes),
            Want::Nothing | Want::NoData | Want::Advice(_) => None,
        }
    }
}
