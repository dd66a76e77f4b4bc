//! The alerts that a run repairs or tells of. Programs build [`rscaler_model::Run`] field by field, so they have a table of their own.

use std::sync::Arc;

use serde::{Deserialize, Serialize};

use crate::State;
use rscaler_decide::watch::AlarmKey;
use rscaler_model::{Alert, Run, RunId, Timestamp, stored};

/// The alerts of a run, as they were when it was created. A run that has ended keeps only the first.
#[stored(fields = 3)]
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub(crate) struct RunAlerts {
    /// For a repair: the alarm that has started it.
    pub(crate) unit: AlarmKey,
    /// For a message, the first of them are those of its details.
    pub(crate) alerts: Vec<RunAlert>,
    /// How many more a message is about.
    pub(crate) left_out: u32,
}

/// An alert of a run.
#[stored(fields = 3)]
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[non_exhaustive]
pub struct RunAlert {
    /// For one that is over, as it was when it was last told.
    pub alert: Arc<Alert>,
    /// When it began to fire. Only for a message.
    pub since: Option<Timestamp>,
    /// False if it is over.
    pub fires: bool,
}

impl RunAlerts {
    pub(crate) fn of_repair(unit: AlarmKey, alert: Option<Arc<Alert>>) -> RunAlerts {
        let alerts = Vec::from_iter(alert.map(|alert| RunAlert { alert, since: None, fires: true }));
        RunAlerts { unit, alerts, left_out: 0 }
    }
}

impl State {
    /// The alert that a run repairs.
    pub(crate) fn alert_of_run(&self, id: RunId) -> Option<&Alert> {
        Some(&self.runs.alerts.get(&id)?.alerts.first()?.alert)
    }

    /// The alerts that a run, or the one that it repeats, repairs or tells of, and how many of these are left out.
    #[doc(hidden)]
    pub fn alerts_of_run<'a>(&'a self, run: &'a Run) -> (&'a [RunAlert], u32) {
        self.runs.alerts.get(&self.first_run(run).id).map_or((&[], 0), |it| (&it.alerts, it.left_out))
    }

    pub(super) fn trim_alerts_of(&mut self, id: RunId) {
        if self.runs.alerts.get(&id).is_some_and(|it| it.alerts.len() > 1)
            && let Some(row) = self.runs.alerts.get_mut(&id)
        {
            row.left_out += row.alerts.drain(1..).count() as u32;
        }
    }
}
