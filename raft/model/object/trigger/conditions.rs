//! What a trigger with `when` compares. `rscaler_decide::watch` explains how that is evaluated.

use std::time::Duration;

use serde::{Deserialize, Serialize};

use crate::{Name, stored};

/// Thresholds for the counters of a cluster.
#[stored(fields = 5)]
#[derive(Clone, PartialEq, Debug)]
pub struct Conditions {
    /// The cluster that it watches.
    pub cluster: Name,
    /// The conditions, of which there are 1 to 16.
    pub when: Vec<Condition>,
    /// Whether any or all of them must hold (`match`).
    pub matching: Matching,
    /// Whether each series is evaluated separately, or one value of the whole cluster.
    pub aggregate: Aggregate,
    /// What happens if there are no samples.
    pub no_data: NoData,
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

    /// Returns the operator as documents write it.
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
    /// The values are not combined: each series is compared separately.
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
    /// Returns the name that documents use for the aggregate.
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

/// What happens if a condition has no samples.
#[stored(variants = 2)]
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum NoData {
    /// Nothing: the state of the trigger does not change.
    Ignore,
    /// The trigger fires after this time without samples.
    FireAfter(Duration),
}
