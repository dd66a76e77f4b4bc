//! What some runs have besides the fields of [`rscaler_model::Run`]. Programs build that field by field, so this has a table of its own.

use std::collections::BTreeMap;
use std::sync::Arc;

use serde::{Deserialize, Serialize};

use crate::State;
use rscaler_model::{JobRun, MachineStage, Name, RunId, level, stored};

/// The most nodes that a run names as left out.
const LEFT_OUT_MAX: usize = 100;

/// The further fields of a run.
#[stored(fields = 4)]
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[non_exhaustive]
pub struct RunExtras {
    /// The job whose steps it has.
    pub job: Option<Arc<JobRun>>,
    /// Whether it was cancelled twice. Then its steps that clean up don't run either.
    pub is_aborted: bool,
    /// Nodes that fit the target of a step, but were not in service.
    pub left_out: Vec<LeftOut>,
    /// How many more there were.
    pub more_left_out: u32,
    /// For a machine that catches up with a release: the results of that run.
    #[since(level::SCALING)]
    pub(crate) results: BTreeMap<String, String>,
    /// If the run has chosen tags: the tags that each of its playbooks had itself, by the name of its action.
    #[since(level::SCALING)]
    pub(crate) own_tags: BTreeMap<Name, OwnTags>,
}

/// The `tags` and `skip_tags` of an action that runs a playbook.
#[stored(fields = 2)]
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(crate) struct OwnTags {
    pub(crate) tags: Vec<String>,
    pub(crate) skip_tags: Vec<String>,
}

/// A node on which a step has not run.
#[stored(fields = 3)]
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[non_exhaustive]
pub struct LeftOut {
    /// The index of the step.
    pub step: u32,
    /// The name of the node.
    pub node: Name,
    /// What was happening to its machine.
    pub stage: MachineStage,
}

impl State {
    /// Whether all peers know jobs, and the changes that came with them.
    #[doc(hidden)]
    pub fn has_jobs(&self) -> bool {
        self.level_in_log() >= level::JOBS
    }

    /// `None` if the run has none.
    #[doc(hidden)]
    pub fn extras_of(&self, id: RunId) -> Option<&Arc<RunExtras>> {
        self.runs.extras.get(&id)
    }

    /// The job whose steps a run has.
    #[doc(hidden)]
    pub fn job_of(&self, id: RunId) -> Option<&Arc<JobRun>> {
        self.runs.extras.get(&id)?.job.as_ref()
    }

    pub(super) fn change_extras(&mut self, id: RunId, change: impl FnOnce(&mut RunExtras)) {
        let mut extras = self.runs.extras.remove(&id).map(Arc::unwrap_or_clone).unwrap_or_default();
        change(&mut extras);
        self.runs.extras.insert(id, extras);
    }

    pub(super) fn note_left_out(&mut self, id: RunId, mut nodes: Vec<LeftOut>) {
        if nodes.is_empty() || !self.has_jobs() {
            return;
        }
        self.change_extras(id, |extras| {
            extras.left_out.append(&mut nodes);
            extras.more_left_out += extras.left_out.len().saturating_sub(LEFT_OUT_MAX) as u32;
            extras.left_out.truncate(LEFT_OUT_MAX);
        });
    }
}
