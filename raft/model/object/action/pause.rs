use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::ActionContent;
use crate::{Summary, ValidationErrors, stored};

/// Limit (Jobs): The length of a `pause`.
const TIME_MAX: Duration = Duration::from_secs(12 * 3600);
/// How much longer than its time a pause may take before it counts as timed out.
const SLACK: Duration = Duration::from_secs(60);

/// Waits between two steps, for example until a restarted program is ready. A pause of zero can mark how far a run has come.
#[stored(fields = 1)]
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct PauseAction {
    /// How long it waits, at most 12 h.
    pub time: Duration,
}

impl ActionContent for PauseAction {
    fn type_name(&self) -> &'static str {
        "pause"
    }

    fn needs_node(&self) -> bool {
        false
    }

    fn is_harmless_twice(&self) -> bool {
        true
    }

    fn timeout_min(&self) -> Duration {
        self.time.saturating_add(SLACK)
    }

    fn summarize(&self, summary: &mut Summary) {
        summary.push(&format!("pause of {:?}", self.time));
    }

    fn check(&self, timeout: Duration, errors: &mut ValidationErrors) {
        errors.duration("/for", self.time, Duration::ZERO, TIME_MAX);
        errors.require(self.time < timeout, "/timeout", "longer than the pause");
    }
}
