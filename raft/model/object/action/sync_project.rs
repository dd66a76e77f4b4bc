use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::ActionContent;
use crate::{Kind, Name, References, Summary, ValidationErrors, stored};

/// Fetches the git repository of a project, and stores a new version if the commit has changed.
#[stored(fields = 1)]
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct SyncProjectAction {
    /// A project with a repository.
    pub project: Name,
}

impl ActionContent for SyncProjectAction {
    fn type_name(&self) -> &'static str {
        "sync-project"
    }

    fn needs_node(&self) -> bool {
        false
    }

    fn is_harmless_twice(&self) -> bool {
        true
    }

    fn timeout_default(&self) -> Duration {
        Duration::from_secs(300)
    }

    fn summarize(&self, summary: &mut Summary) {
        summary.push(&format!("sync project {}", self.project));
    }

    fn refer(&self, references: &mut References) {
        references.add("/project", Kind::Project, &self.project);
    }

    fn check(&self, _timeout: Duration, _errors: &mut ValidationErrors) {}
}
