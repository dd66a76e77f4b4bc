//! Queries for what holds back an alert, a run or a task.
//!
//! `triggers::windows` decides which hold applies. Its host, run and end are not stored with it: they are looked up here.

pub(crate) mod frozen;
#[cfg(test)]
pub(crate) mod golden;

use crate::State;
use crate::triggers::windows::{OpenWindows, WindowTarget};
use rscaler_model::holds::{HoldReport, StepWait, StepWaitReport, TaskWait, TriggerHold};
use rscaler_model::{AlarmReport, Alert, Held, Kind, Name, RunId, Subject, TaskId, Timestamp, WindowPart};

use crate::triggers::window_names::hold_named;

/// Returns, for each of these alerts of a trigger, the hold that keeps its messages from being sent.
pub fn of_messages<'a>(
    state: &State,
    trigger: &Name,
    alerts: impl Iterator<Item = &'a Alert>,
) -> Vec<Option<HoldReport>> {
    let windows = OpenWindows::new(state);
    alerts
        .map(|alert| {
            let hold = windows.of_part(WindowPart::Messages, WindowTarget::of_alert(trigger, alert))?;
            Some(report(state, hold, alert.node.clone()))
        })
        .collect()
}

/// Returns the hold that keeps an alarm from firing or, if the alarm is raised, keeps its steps from running. Returns `None` during a
/// cooldown.
pub fn of_alarm(state: &State, trigger: &Name, alarm: &AlarmReport) -> Option<HoldReport> {
    let Some(Held::Maintenance(name)) = &alarm.alarm.held else { return None };
    let subjects = active_subjects(state, trigger)
        .filter(|subject| alarm.node.is_none() || state.node_of_subject(subject) == alarm.node);
    let hold = hold_named(state, trigger, name, subjects);
    let node = alarm.node.clone().or_else(|| first_held_host(state, trigger, &hold));
    Some(report(state, hold, node))
}

/// Why the next step or batch of a run has not begun.
pub fn of_run(state: &State, id: RunId) -> Option<StepWaitReport> {
    let wait = state.step_wait(id)?;
    let run = state.run(id)?;
    let hold = match &wait {
        StepWait::Held(hold) => Some(report(state, hold.clone(), run.scope.node.clone())),
        StepWait::HostHeld(host, hold) => Some(report(state, hold.clone(), Some(host.clone()))),
        _ => None,
    };
    Some(StepWaitReport { wait, machine: state.machine_of_step(run, run.current).cloned(), hold })
}

/// Why a queued task has no peer yet. Looks at all peers, and is not for use in `apply`.
pub fn of_task(state: &State, id: TaskId) -> Option<TaskWait> {
    state.task_wait(id)
}

fn active_subjects<'a>(state: &'a State, trigger: &'a Name) -> impl Iterator<Item = &'a Subject> {
    state.alert_phases_of(trigger).filter(|(_, phase)| phase.is_active()).map(|(subject, _)| subject)
}

/// The first firing host that is cordoned or drained, for an alarm that covers several hosts.
fn first_held_host(state: &State, trigger: &Name, hold: &TriggerHold) -> Option<Name> {
    let mut hosts = active_subjects(state, trigger).filter_map(|subject| state.node_of_subject(subject));
    match hold {
        TriggerHold::Window(_) => None,
        TriggerHold::Cordon => hosts.find(|node| state.cordon_holds_steps(node)),
        TriggerHold::Drain => hosts.find(|node| state.is_quiet(node)),
    }
}

fn report(state: &State, hold: TriggerHold, node: Option<Name>) -> HoldReport {
    let run = match (&hold, &node) {
        (TriggerHold::Drain, Some(node)) => state.turn_of(node),
        _ => None,
    };
    let until = end(state, &hold, node.as_ref());
    HoldReport { hold, node, run, until }
}

fn end(state: &State, hold: &TriggerHold, node: Option<&Name>) -> Option<Timestamp> {
    match hold {
        TriggerHold::Window(name) => {
            let (_, to) = state.opening_of(name, state.object(Kind::MaintenanceWindow, name)?)?;
            Some(to)
        }
        TriggerHold::Cordon => state.cordon_holds_steps_until(node?),
        TriggerHold::Drain => state.quiet_until(node?),
    }
}
