//! The alerts that a run repairs or reports.

use std::sync::Arc;

use serde::{Deserialize, Serialize};

use crate::level::INCIDENTS;
use crate::{Alert, Name, Timestamp, stored};

/// The alerts of a run, as they were when it was created. A run that has ended keeps only the first.
#[stored(fields = 3)]
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct RunAlerts {
    /// If the run is a repair, this is the alarm that started it.
    pub unit: Option<Name>,
    /// The alerts. If the run sends a message, the first alerts correspond to the message's details.
    pub alerts: Vec<RunAlert>,
    /// The number of further alerts that the message covers, but `alerts` does not list.
    pub left_out: u32,
    /// For a message to a pager: the [key](crate::Paging::key) of its incidents.
    #[since(INCIDENTS)]
    pub key: u64,
}

/// An alert of a run.
#[stored(fields = 3)]
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct RunAlert {
    /// The alert. If it has ended, this is its state at the last notification.
    pub alert: Arc<Alert>,
    /// When the alert began to fire. It is only set if the run sends a message.
    pub since: Option<Timestamp>,
    /// Whether the alert is still firing.
    pub fires: bool,
    /// For a message: the incident that it belongs to.
    #[since(INCIDENTS)]
    pub incident: Option<u64>,
}

impl RunAlerts {
    /// Returns the alerts of a repair run, which an alarm or a person has started for this alert.
    pub fn of_repair(unit: Option<Name>, alert: Option<Arc<Alert>>) -> RunAlerts {
        let alerts =
            Vec::from_iter(alert.map(|alert| RunAlert { alert, fires: true, ..RunAlert::default() }));
        RunAlerts { unit, alerts, ..RunAlerts::default() }
    }
}
