//! The results that peers report after evaluating rules.

use std::sync::Arc;

use rscaler_model::{Alert, Kind, Name, Timestamp, stored};
use serde::{Deserialize, Serialize};

/// The changes in the results of a rule. An evaluation with many changes is split into several of these.
#[stored(fields = 6)]
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub struct Evaluation {
    /// A trigger with an expression, or a counter of type `record`.
    pub rule: (Kind, Name),
    /// The uid and the version of the rule. The evaluation is ignored if the rule has changed since.
    pub version: (u64, u64),
    /// The time for which the expression was evaluated. The evaluation is ignored if a later one was already applied.
    pub at: Timestamp,
    /// Whether the expression could be evaluated.
    pub health: RuleHealth,
    /// The results that are new, have changed, or have now lasted long enough, each with its id.
    pub present: Vec<(u64, Arc<Alert>)>,
    /// The ids of alerts that have no result.
    pub absent: Vec<u64>,
}

impl Evaluation {
    /// One command may contain at most this many evaluations, and at most this many alerts in all of them together.
    pub const ROWS_MAX: usize = 250;
    /// A command gets no more alerts once they have this many bytes.
    const BYTES_MAX: usize = 256 << 10;

    /// Splits the evaluation into parts that each fit into one command. Present alerts come before absent ones, so that a host
    /// that has both does not recover in between.
    pub fn into_parts(mut self) -> Vec<Evaluation> {
        let present = std::mem::take(&mut self.present).into_iter().map(|(id, alert)| (id, Some(alert)));
        let absent = std::mem::take(&mut self.absent).into_iter().map(|id| (id, None));
        let mut parts = Vec::new();
        let mut part = self.clone();
        let mut bytes = 0;
        for (id, alert) in present.chain(absent) {
            if part.present.len() + part.absent.len() == Self::ROWS_MAX || bytes >= Self::BYTES_MAX {
                parts.push(std::mem::replace(&mut part, self.clone()));
                bytes = 0;
            }
            bytes += alert.as_ref().map_or(0, |alert| alert.bytes());
            match alert {
                Some(alert) => part.present.push((id, alert)),
                None => part.absent.push(id),
            }
        }
        parts.push(part);
        parts
    }
}

/// How the last evaluation of a rule went.
#[stored(variants = 3)]
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum RuleHealth {
    /// The rule has results, or it has none although its selectors match series.
    Ok,
    /// The rule has no result, and none of its selectors matches a series. The string is the first selector.
    Unmatched(String),
    /// The evaluation has failed for this reason. The rule's alerts do not change.
    Failed(String),
    /// The evaluation has read only a part of its time range, for this reason.
    #[since(rscaler_model::level::INCIDENTS)]
    Partial(String),
}

impl RuleHealth {
    /// The text in a `RuleHealth` may have at most this many bytes.
    pub const BYTES_MAX: usize = 512;
}
