//! What peers have found by evaluating rules.

use std::sync::Arc;

use rscaler_model::{Alert, Kind, Name, Timestamp, stored};
use serde::{Deserialize, Serialize};

/// What is new in the results of a rule. An evaluation with much news comes in several of these.
#[stored(fields = 6)]
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub struct Evaluation {
    /// A trigger with an expression, or a counter of type `record`.
    pub rule: (Kind, Name),
    /// The uid and the version of that object. It is ignored if the object has changed since.
    pub version: (u64, u64),
    /// The time for which the expression was evaluated. It is ignored if a later one was applied.
    pub at: Timestamp,
    /// Whether the expression could be evaluated.
    pub health: RuleHealth,
    /// The results that are new, have changed, or have now lasted long enough, each with its id.
    pub present: Vec<(u64, Arc<Alert>)>,
    /// The ids of alerts that have no result.
    pub absent: Vec<u64>,
}

impl Evaluation {
    /// The most evaluations in one command, and the most alerts in all of them.
    pub const ROWS_MAX: usize = 250;
}

/// How the last evaluation of a rule went.
#[stored(variants = 3)]
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum RuleHealth {
    /// It has results, or it has none although there are series to look at.
    Ok,
    /// It has no result, and none of its selectors finds a series. This is the first of them.
    Unmatched(String),
    /// It has failed for this reason. Its alerts stay as they are.
    Failed(String),
}

impl RuleHealth {
    /// The longest text.
    pub const BYTES_MAX: usize = 512;
}
