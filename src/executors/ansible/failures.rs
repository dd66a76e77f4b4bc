//! Tells the control plane on which nodes a playbook has failed, if it has run to its end on all others. The task's stage says it.

use rscaler_model::{FailedNodes, Name};
use serde::Deserialize;

use crate::Work;

/// Replaces the stage of an earlier attempt.
const REPEATED: &str = "the playbook runs again";

/// What `python/rscaler_ansible/outcome.py` sends.
#[derive(Deserialize)]
struct Outcome {
    failed_nodes: Vec<Name>,
    were_unreachable: bool,
}

pub(super) struct Failures<'a> {
    work: &'a Work,
    outcome: Option<Outcome>,
}

impl<'a> Failures<'a> {
    /// Takes back what an earlier attempt has told, because this one may fail on other nodes.
    pub(super) async fn begin(work: &'a Work) -> Failures<'a> {
        if work.task.stage.is_some() {
            work.reports.reached(REPEATED.to_string()).await;
        }
        Failures { work, outcome: None }
    }

    /// Keeps a result of the playbook's process, if it is the outcome.
    pub(super) fn note(&mut self, result: &serde_json::Value) {
        if let Ok(outcome) = Outcome::deserialize(result) {
            self.outcome = Some(outcome);
        }
    }

    /// Call it only if the playbook has failed by itself.
    pub(super) async fn report(self) {
        let Some(Outcome { failed_nodes, were_unreachable }) = self.outcome else { return };
        let task = &self.work.task;
        let mut failed = FailedNodes { nodes: failed_nodes, were_unreachable };
        // An earlier attempt may have changed them, unless it has told the same.
        let is_first = task.history.iter().all(|attempt| attempt.started.is_none());
        failed.were_unreachable &= is_first || task.stage == failed.to_stage();
        if let Some(stage) = failed.to_stage() {
            self.work.reports.reached(stage).await;
        }
    }
}
