use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::ActionContent;
use crate::object::job::check_texts;
use crate::{DAY, Summary, ValidationErrors, stored};

/// Waits until a host that a rollout has changed works as well as before. No document has this action: a run gets it from the
/// [`JobChecks`] of its job.
#[stored(fields = 2)]
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct CheckAction {
    /// The patterns for the names of the checks that are left out.
    pub skipped: Vec<String>,
    /// How long a host may take to pass all its checks.
    pub timeout: Duration,
}

impl Default for CheckAction {
    fn default() -> CheckAction {
        CheckAction { skipped: Vec::new(), timeout: Duration::from_secs(120) }
    }
}

impl ActionContent for CheckAction {
    fn type_name(&self) -> &'static str {
        "check"
    }

    fn is_harmless_twice(&self) -> bool {
        true
    }

    fn timeout_default(&self) -> Duration {
        self.timeout
    }

    fn summarize(&self, summary: &mut Summary) {
        summary.push("check the host");
    }

    fn check(&self, _timeout: Duration, errors: &mut ValidationErrors) {
        check_texts(self.skipped.iter(), "/skip_checks", errors);
        errors.duration("/check_timeout", self.timeout, Duration::from_secs(1), DAY);
    }
}

/// Whether a job checks the hosts that it changes.
#[stored(variants = 3)]
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub enum JobChecks {
    /// It does not. If it [depends on defaults](crate::Job::depends_on_defaults), the upgrade has yet to give it today's.
    #[default]
    Unstated,
    /// It does not, and has today's defaults.
    Off,
    On(CheckAction),
}

impl JobChecks {
    /// The action that checks a host, if the job has one.
    pub fn action(&self) -> Option<&CheckAction> {
        if let JobChecks::On(action) = self { Some(action) } else { None }
    }
}
