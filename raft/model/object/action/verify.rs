use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::ActionContent;
use crate::{KIB, Summary, ValidationErrors, level, stored};

/// By default, a step waits this much longer than the time for which its condition must hold.
const DEFAULT_TIMEOUT_MARGIN: Duration = Duration::from_secs(300);
/// Limit (Jobs): The time for which the condition of a `verify` step must hold.
const HOLD_MAX: Duration = Duration::from_secs(12 * 3600);

/// Waits until a condition has held for the series of a node. This action can only be defined inline in a step.
#[stored(fields = 2)]
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct VerifyAction {
    /// The condition, in PromQL.
    pub expression: String,
    /// For how long it must hold without a break.
    pub hold: Duration,
    /// If set, only samples from after the step's start count, and the step fails at the first reading that violates the condition.
    #[since(level::PLANS)]
    pub is_strict: bool,
    /// A PromQL condition that shows that there were enough requests. The step passes only once this holds, too.
    #[since(level::PLANS)]
    pub requests: Option<String>,
    /// Whether a condition names a [measure](crate::measures::in_condition). Earlier peers could not evaluate it.
    #[since(level::SERVERS)]
    pub names_measures: bool,
    /// Whether a condition takes a [number](crate::measures::with_numbers) from a parameter. Earlier peers could not evaluate it.
    #[since(level::RECORDS)]
    pub takes_numbers: bool,
}

impl VerifyAction {
    /// Returns `expression`, and then `requests` if it is set.
    pub fn expressions(&self) -> impl Iterator<Item = &String> {
        std::iter::once(&self.expression).chain(&self.requests)
    }
}

impl ActionContent for VerifyAction {
    fn type_name(&self) -> &'static str {
        "verify"
    }

    fn is_harmless_twice(&self) -> bool {
        true
    }

    fn timeout_default(&self) -> Duration {
        self.hold.saturating_add(DEFAULT_TIMEOUT_MARGIN)
    }

    fn timeout_min(&self) -> Duration {
        self.hold.saturating_add(Duration::from_secs(1))
    }

    fn summarize(&self, summary: &mut Summary) {
        summary.push("verify ");
        summary.push(self.expression.trim());
        if !self.hold.is_zero() {
            summary.push(&format!(" for {:?}", self.hold));
        }
    }

    fn check(&self, _timeout: Duration, errors: &mut ValidationErrors) {
        errors.require((1..=8 * KIB).contains(&self.expression.len()), "/verify", "1 byte to 8 KiB");
        if let Some(requests) = &self.requests {
            errors.require((1..=8 * KIB).contains(&requests.len()), "/requests", "1 byte to 8 KiB");
            errors.require(self.is_strict, "/requests", "this does not go with `strict: false`");
        }
        errors.duration("/for", self.hold, Duration::ZERO, HOLD_MAX);
    }
}
