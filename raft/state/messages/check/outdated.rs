//! Holds back a late message whose alerts are about to resolve.

use std::time::Duration;

use rscaler_decide::observed_deliveries::LATE;
use rscaler_model::{Cause, TaskId};

use super::{is_over, reader_of};
use crate::State;
use crate::messages::causes::Reachability;
use crate::messages::send::line_of;

/// The longest pause between two attempts at a message that is probably outdated.
const HOLD_MAX: Duration = Duration::from_secs(180);
/// At most this many alerts of a message are checked. A few are enough, because hosts that have failed together usually return together.
const ALERTS_CHECKED_MAX: usize = 10;

/// Whether a task would wake people with a late message that the planner is about to withdraw. If a network returns, the receiver
/// answers at once, but the alerts about its hosts end only with their next reading and evaluation.
pub(in crate::messages) fn is_probably_outdated(state: &State, id: TaskId) -> bool {
    if state.messages.receivers.is_empty() {
        return false;
    }
    let Some(task) = state.task(id) else { return false };
    let Some(run) = state.run(task.run) else { return false };
    let Cause::Notification(message) = &run.cause else { return false };
    let Some(((_, trigger), receiver)) = line_of(run) else { return false };
    let Some(record) = state.messages.receivers.get(&receiver) else { return false };
    let clock = state.clock();
    let is_late = clock.wall.since(run.created) >= LATE
        || record.failing_since.is_some_and(|at| clock.elapsed.since(at) >= LATE);
    let waited = clock.wall.since(task.history.last().map_or(task.created, |attempt| attempt.finished));
    if !is_late || waited >= HOLD_MAX || task.stage.is_some() || reader_of(state, &receiver).is_program() {
        return false;
    }
    let reachability = Reachability::new(state, &trigger);
    let (alerts, _) = state.alerts_of_run(run);
    let mut open = alerts
        .iter()
        .filter(|listed| {
            listed.fires
                && listed
                    .incident
                    .and_then(|id| state.incident(id))
                    .is_some_and(|incident| incident.end.is_none())
        })
        .take(ALERTS_CHECKED_MAX);
    is_over(state, message, run.alerts.as_deref())
        || open.any(|listed| reachability.has_returned(&listed.alert))
}
