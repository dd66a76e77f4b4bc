use std::collections::BTreeSet;
use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::ActionContent;
use crate::{Capabilities, Kind, Name, Need, References, Summary, ValidationErrors, Value, level, stored};

const TASKS_MAX: usize = 100;
const TASK_BYTES_MAX: usize = 4096;
const FILES_MAX: usize = 100;

/// Runs tasks of a Fabric script for a node.
#[stored(fields = 4)]
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct FabricAction {
    /// The script: a file object or its text.
    pub fabfile: Value,
    /// The tasks with their arguments, as on the command line of `fab`.
    pub tasks: Vec<String>,
    /// File objects that are put next to the script, which can import or upload them.
    pub files: Vec<Name>,
    /// Whether the script may open TCP connections from the peer. Even without this, it can reach the nodes through its gateway.
    pub network: bool,
    /// Chooses between one `fab` process for all nodes and one for each node. It is `None` if the action's document does not set it.
    #[since(level::JOBS, old_form)]
    pub fab: Option<Fab>,
}

/// How many `fab` processes serve the nodes of a step.
#[stored(variants = 2)]
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum Fab {
    /// One process serves all nodes, in a single task.
    One,
    /// Each node has its own process, in its own task.
    Each,
}

impl ActionContent for FabricAction {
    fn type_name(&self) -> &'static str {
        "fabric"
    }

    fn needs(&self) -> BTreeSet<Need> {
        BTreeSet::from([Need::Label(Capabilities::PYTHON.to_string())])
    }

    fn summarize(&self, summary: &mut Summary) {
        summary.push(&format!("fab {}", self.tasks.join(" ")));
    }

    fn refer(&self, references: &mut References) {
        references.value("/fabfile", &self.fabfile);
        for (position, file) in self.files.iter().enumerate() {
            references.add(format!("/files/{position}"), Kind::File, file);
        }
    }

    fn check(&self, _timeout: Duration, errors: &mut ValidationErrors) {
        errors.script("/fabfile", &self.fabfile);
        errors.require(
            !self.tasks.is_empty() && self.tasks.len() <= TASKS_MAX,
            "/tasks",
            "1 to 100 tasks of the script, such as `deploy:version=2.5`",
        );
        for (position, task) in self.tasks.iter().enumerate() {
            errors.require(
                is_task(task),
                &format!("/tasks/{position}"),
                "a task as on the command line of `fab`, such as `deploy:version=2.5`",
            );
        }
        errors.require(self.files.len() <= FILES_MAX, "/files", "at most 100 files");
    }
}

fn is_task(task: &str) -> bool {
    !task.is_empty()
        && task.len() <= TASK_BYTES_MAX
        && !task.starts_with('-')
        && !task.contains(char::is_control)
}
