//! Looks up the alerts that a run repairs or sends notifications about.

use std::sync::Arc;

use crate::State;
use rscaler_model::{Alert, Run, RunAlert, RunId};

impl State {
    /// The alert that a run repairs.
    pub(crate) fn alert_of_run(&self, id: RunId) -> Option<&Alert> {
        Some(&self.run(id)?.alerts.as_ref()?.alerts.first()?.alert)
    }

    /// Returns the alerts that a run repairs or sends notifications about, and the number of further alerts that are not stored. A
    /// retry uses the alerts of the original run.
    pub fn alerts_of_run<'a>(&'a self, run: &'a Run) -> (&'a [RunAlert], u32) {
        self.first_run(run)
            .alerts
            .as_ref()
            .map_or((&[], 0), |delivered| (&delivered.alerts, delivered.left_out))
    }

    /// Returns the [key](rscaler_model::Paging::key) of the message that a run sends. A retry uses the key of the original run.
    pub fn key_of_message(&self, run: &Run) -> u64 {
        self.first_run(run).alerts.as_ref().map_or(0, |delivered| delivered.key)
    }

    pub(super) fn trim_alerts_of(&mut self, id: RunId) {
        if self
            .run(id)
            .and_then(|run| run.alerts.as_ref())
            .is_none_or(|delivered| delivered.alerts.len() <= 1)
        {
            return;
        }
        self.runs.change_run(id, |run| {
            if let Some(all) = run.alerts.as_mut().map(Arc::make_mut) {
                all.left_out += all.alerts.drain(1..).count() as u32;
            }
        });
    }
}
