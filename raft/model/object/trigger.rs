//! Triggers: conditions on a cluster's counters, and the steps to run when they hold.

use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::{Kind, KindInfo, ObjectContent};
use crate::level::{ALERTS, FIRST};
use crate::{DAY, KIB, Name, Notify, References, Step, ValidationErrors, stored};

/// Conditions that must hold for some time, and the steps that are run then. `rscaler_decide::watch` explains how they
/// are evaluated.
#[stored(fields = 11)]
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub struct Trigger {
    /// The cluster it watches.
    pub cluster: Name,
    /// The conditions, 1 to 16 (`when`).
    pub conditions: Vec<Condition>,
    /// Whether any or all of the conditions must hold (`match`).
    pub matching: Matching,
    /// How long they must hold before it fires (`for`). Zero fires at once.
    pub hold: Duration,
    /// Whether each series is evaluated separately, or one value of the whole cluster.
    pub aggregate: Aggregate,
    /// Whether it fires once for the trigger, or separately for each node.
    pub per: Per,
    /// The minimum time between two firings.
    pub cooldown: Duration,
    /// What happens if there are no samples.
    pub no_data: NoData,
    /// A disabled trigger keeps no state and does not fire.
    pub enabled: bool,
    /// The steps that are run when it fires, in order.
    pub steps: Vec<Step>,
    /// Whom it tells.
    pub notify: Notify,
}

impl Trigger {
    /// How peers below [`crate::level::BARE_TRIGGERS`] refuse a trigger with neither steps nor receivers.
    pub const STEPS_NEEDED: &str = "give 1 to 64 steps, or `notify`";
}

impl ObjectContent for Trigger {
    fn info() -> KindInfo {
        KindInfo { names: &["trigger", "triggers"], level: FIRST, bytes_max: 64 * KIB, refers: true }
    }

    fn refer(&self, references: &mut References) {
        references.add("/cluster", Kind::Cluster, &self.cluster);
        for (position, condition) in self.conditions.iter().enumerate() {
            references.add(format!("/when/{position}/counter"), Kind::Counter, &condition.counter);
        }
        Step::refer_all(&self.steps, references);
        self.notify.refer(references);
    }

    /// `state/objects/validate/trigger.rs` validates the conditions and steps, together with their counters and actions.
    fn check(&self, errors: &mut ValidationErrors) {
        errors.require((1..=16).contains(&self.conditions.len()), "/when", "give 1 to 16 conditions");
        let notifies = self.notify.to.as_ref().is_some_and(|to| !to.is_empty());
        errors.require(!self.steps.is_empty() || notifies, "/steps", Trigger::STEPS_NEEDED);
        self.notify.check(errors);
        Step::check_all(&self.steps, errors);
        errors.duration("/for", self.hold, Duration::ZERO, DAY * 7);
        errors.duration("/cooldown", self.cooldown, Duration::ZERO, DAY * 30);
        if let NoData::FireAfter(after) = self.no_data {
            errors.duration("/no_data/fire_after", after, Duration::from_secs(1), DAY * 7);
        }
        errors.require(
            self.per == Per::Trigger || self.aggregate == Aggregate::Each,
            "/per",
            match self.per {
                Per::Series => {
                    "there is only one value over the cluster: `per: series` needs `aggregate: each`"
                }
                _ => "one value over the cluster belongs to no node: `per: node` needs `aggregate: each`",
            },
        );
    }
}

/// One comparison of a counter's value with a threshold.
#[stored(fields = 5)]
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub struct Condition {
    /// The counter whose samples are compared with `threshold`.
    pub counter: Name,
    /// The instance to compare; `None` for all.
    pub instance: Option<String>,
    /// The comparison `value op threshold`.
    pub op: Operator,
    /// The value to compare with. Finite.
    pub threshold: f64,
    /// If set, a firing trigger recovers only when `value op recover` is false as well. Finite.
    pub recover: Option<f64>,
}

/// Compares a value (on the left) with a threshold (on the right).
#[stored(variants = 6)]
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum Operator {
    /// `>`
    Greater,
    /// `>=`
    GreaterOrEqual,
    /// `<`
    Less,
    /// `<=`
    LessOrEqual,
    /// `==`
    Equal,
    /// `!=`
    NotEqual,
}

impl Operator {
    /// Evaluates `left op right`. NaN is unequal to everything.
    pub fn holds(self, left: f64, right: f64) -> bool {
        match self {
            Operator::Greater => left > right,
            Operator::GreaterOrEqual => left >= right,
            Operator::Less => left < right,
            Operator::LessOrEqual => left <= right,
            Operator::Equal => left == right,
            Operator::NotEqual => left != right,
        }
    }

    /// As written in documents.
    pub fn as_str(self) -> &'static str {
        match self {
            Operator::Greater => ">",
            Operator::GreaterOrEqual => ">=",
            Operator::Less => "<",
            Operator::LessOrEqual => "<=",
            Operator::Equal => "==",
            Operator::NotEqual => "!=",
        }
    }
}

/// How several conditions combine.
#[stored(variants = 2)]
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum Matching {
    /// One condition is enough.
    Any,
    /// All must hold at the same time, on one node or, depending on `aggregate`, over the cluster.
    All,
}

/// How the values of a cluster's series are combined before they are compared.
#[stored(variants = 6)]
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum Aggregate {
    /// They are not: each series is compared by itself.
    Each,
    /// The mean of the latest samples.
    Avg,
    /// The smallest of the latest samples.
    Min,
    /// The largest of the latest samples.
    Max,
    /// The sum of the latest samples. They are added in the order of the series, so that it is the same on all peers.
    Sum,
    /// The number of series that have data.
    Count,
}

impl Aggregate {
    /// As written in documents.
    pub fn as_str(self) -> &'static str {
        match self {
            Aggregate::Each => "each",
            Aggregate::Avg => "avg",
            Aggregate::Min => "min",
            Aggregate::Max => "max",
            Aggregate::Sum => "sum",
            Aggregate::Count => "count",
        }
    }
}

/// Whether a trigger fires once for its cluster or separately for each node.
#[stored(variants = 2)]
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum Per {
    /// The trigger fires as a whole.
    Trigger,
    /// Each node fires by itself.
    Node,
    /// Each series fires by itself.
    #[since(ALERTS)]
    Series,
}

/// What happens if a condition has no samples.
#[stored(variants = 2)]
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum NoData {
    /// Nothing: the state of the trigger does not change.
    Ignore,
    /// The trigger fires after this time without samples.
    FireAfter(Duration),
}
