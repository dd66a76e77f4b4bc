//! The check that each message passes before each attempt:
//!
//! 1. Is it still true?
//! 2. Is it muted, or acknowledged where that matters?
//! 3. Does another alert explain it?
//! 4. Has this receiver accepted it? [`super::unsent`] keeps the message until it has.
//!
//! A message is composed only of what passes. If it has to wait, dispatch and the planner for deliveries ask again with
//! [`Check::objection`]: dispatch holds the attempt back, and the planner withdraws the message. Programs get every composed message.

#[cfg(test)]
mod check_test;
mod outdated;
mod runs;
mod sentence;

use std::cell::OnceCell;

use rscaler_model::{
    ALERT_NAME, ActionKind, Alert, Cause, EntryKind, Incident, Kind, MaintenanceWindow, MessageReader, Name,
    Notification, Notify, Occasion, Run, RunAlert, RunAlerts, RunId, RunState, Silence, Status, StepState,
    TaskId, Timestamp, WindowPart, WindowScope, holds::TriggerHold,
};

pub(super) use self::outdated::is_probably_outdated;
use self::runs::HostOutages;
pub(super) use self::runs::{SendDecision, unreached_hosts};
pub use self::sentence::why_not_notified;
use super::schedules;
use crate::State;
use crate::triggers::windows::{OpenWindows, WindowTarget};

/// Why a composed message is not sent now.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) enum Objection {
    /// All alerts of the message are muted or explained by other alerts. The message is composed again when that ends.
    Silenced(Silence),
    /// The message is a reminder, and all its incidents are acknowledged. `is_first` is set if the receiver still lacks the first message.
    Acknowledged { is_first: bool },
    /// All failed runs in the message are muted or explained by alerts.
    RunsExplained,
}

impl Objection {
    /// Whether the receiver needs nothing in place of the message.
    pub(super) fn is_final(&self) -> bool {
        matches!(self, Objection::Acknowledged { is_first: false } | Objection::RunsExplained)
    }

    /// The reason with which the message's run is cancelled.
    pub(super) fn reason(&self) -> String {
        match self {
            Objection::Silenced(silence) => format!("it is held back because of {silence}"),
            Objection::Acknowledged { .. } => {
                "its incidents were acknowledged before it was delivered".to_string()
            }
            Objection::RunsExplained => "a mute or another alert covers these failures".to_string(),
        }
    }
}

/// Checks messages against one state, and caches the data that several checks need.
pub(super) struct Check<'a> {
    state: &'a State,
    windows: OnceCell<OpenWindows<'a>>,
    outages: OnceCell<HostOutages<'a>>,
}

impl<'a> Check<'a> {
    pub(super) fn new(state: &'a State) -> Check<'a> {
        Check { state, windows: OnceCell::new(), outages: OnceCell::new() }
    }

    /// Checks whether the message of a run is muted, acknowledged or explained by another alert. A mail that has reached some of its
    /// recipients is always completed.
    pub(super) fn objection(&self, run: &Run) -> Option<Objection> {
        let Cause::Notification(message) = &run.cause else { return None };
        let receiver = run.steps.first()?.action.as_ref()?;
        let is_partly_delivered = self.state.is_partly_delivered(run);
        if is_partly_delivered || reader_of(self.state, receiver).is_program() {
            return None;
        }
        match message.status {
            Status::Firing => self.objection_to_firing(receiver, message, run.alerts.as_deref()?),
            Status::Failed => {
                let decisions = message.details.iter().map(|detail| self.send_decision(receiver, detail.run));
                (decisions.max()? == SendDecision::Drop).then_some(Objection::RunsExplained)
            }
            Status::Recovered | Status::Waiting => None,
        }
    }

    fn objection_to_firing(
        &self,
        receiver: &Name,
        message: &Notification,
        listed: &RunAlerts,
    ) -> Option<Objection> {
        let (_, trigger) = &message.source;
        let mut firing: Vec<(&Alert, &Incident)> = Vec::new();
        for RunAlert { alert, fires, incident, .. } in &listed.alerts {
            let incident = self.state.incident((*incident)?)?;
            if *fires {
                firing.push((alert, incident));
            } else if has_accepted(receiver, incident) {
                // A message that reports the end of an alert is never held back, so that a receiver that got the firing also gets the end.
                return None;
            }
        }
        if listed.left_out > 0 {
            let current = self.state.current_incidents_of(trigger);
            firing.extend(current.map(|(_, incident)| (&incident.alert, &**incident)));
        }
        firing.retain(|(_, incident)| incident.end.is_none());
        let silences: Option<Vec<Silence>> =
            firing.iter().map(|(alert, incident)| self.silence_of(trigger, alert, Some(incident))).collect();
        if let Some(mut silences) = silences {
            return silences.pop().map(Objection::Silenced);
        }
        let is_reminder = matches!(message.occasion, Occasion::Repeat | Occasion::Escalation);
        if !is_reminder || firing.iter().any(|(_, incident)| incident.acknowledged.is_none()) {
            return None;
        }
        let is_further = self.state.is_further(receiver, &self.state.notify_with_defaults(trigger));
        let is_first = !is_further && firing.iter().any(|(_, incident)| !has_accepted(receiver, incident));
        Some(Objection::Acknowledged { is_first })
    }

    /// Returns why an alert is silenced. Mutes are looked up now, so they apply at once. Causes are read from the incident, because they
    /// are searched only every few seconds.
    fn silence_of(&self, trigger: &Name, alert: &Alert, incident: Option<&Incident>) -> Option<Silence> {
        let hold = self.windows().of_part(WindowPart::Messages, WindowTarget::of_alert(trigger, alert));
        let muted = hold.map(|hold| silence_by(self.state, hold, alert.node.as_ref()));
        muted.or_else(|| {
            incident?
                .silence
                .clone()
                .filter(|silence| !matches!(silence, Silence::Mute(_) | Silence::Drain(_)))
        })
    }

    fn windows(&self) -> &OpenWindows<'a> {
        self.windows.get_or_init(|| OpenWindows::new(self.state))
    }
}

/// Whether a task would send a message that the planner is about to withdraw.
pub(super) fn holds_attempt(state: &State, id: TaskId) -> bool {
    let run = state.task(id).and_then(|task| state.run(task.run));
    run.is_some_and(|run| Check::new(state).objection(run).is_some()) || is_probably_outdated(state, id)
}

/// Whether a receiver has accepted any message about an incident.
pub fn has_accepted(receiver: &Name, incident: &Incident) -> bool {
    let mut messages = incident.entries_of(EntryKind::Message);
    messages.any(|entry| entry.text == receiver.as_str() && entry.outcome == Some(RunState::Succeeded))
}

/// Whether a receiver is notified only of escalations, and somebody has acknowledged this incident.
pub(super) fn is_escalation_answered(
    state: &State,
    receiver: &Name,
    notify: &Notify,
    incident: Option<u64>,
) -> bool {
    let acknowledgement = incident.and_then(|id| state.incident(id)?.acknowledged.as_ref());
    acknowledgement.is_some() && state.is_further(receiver, notify)
}

/// Converts a hold into the reason for silence: the mute, or the run that drains the host. A cordon holds back no messages.
pub(super) fn silence_by(state: &State, hold: TriggerHold, host: Option<&Name>) -> Silence {
    match hold {
        TriggerHold::Window(window) => Silence::Mute(window),
        TriggerHold::Drain | TriggerHold::Cordon => Silence::Drain(host.and_then(|host| state.turn_of(host))),
    }
}

/// Who reads the messages of a receiver. People read mail.
pub(super) fn reader_of(state: &State, receiver: &Name) -> MessageReader {
    match state.action(receiver).map(|action| &action.kind) {
        Some(ActionKind::Webhook(webhook)) => webhook.properties().reader,
        _ => MessageReader::People,
    }
}

/// Whether all incidents, approvals or failures of a message have ended. False if the message does not list them all.
pub(super) fn is_over(state: &State, message: &Notification, listed: Option<&RunAlerts>) -> bool {
    if message.status == Status::Waiting {
        let mut runs = message.details.iter().filter_map(|detail| detail.run);
        return message.details.len() == message.failures as usize
            && !runs.any(|id| needs_approval(state, id));
    }
    let Some(listed) = listed else { return false };
    if listed.key == schedules::KEY {
        return message.status == Status::Failed && !schedules::fails(state, &message.source.1);
    }
    let firing = listed.alerts.iter().filter(|alert| alert.fires);
    let mut incidents = firing.map(|alert| state.incident(alert.incident?)).peekable();
    listed.left_out == 0
        && incidents.peek().is_some()
        && incidents.all(|incident| incident.is_some_and(|incident| incident.end.is_some()))
}

fn needs_approval(state: &State, id: RunId) -> bool {
    state.run(id).is_some_and(|run| run.steps.iter().any(|step| step.state == StepState::NeedsApproval))
}

/// Whether a mute that names this alert is open at `now`. A peer without a majority uses this, because its replicated clock stands still. A
/// wider mute does not count, because it would hide the only report that monitoring has stopped.
pub fn is_muted_by_name(state: &State, alert: &Alert, now: Timestamp) -> bool {
    let mut unnamed = alert.labels.clone();
    unnamed.remove(ALERT_NAME);
    state.objects_of(Kind::MaintenanceWindow).any(|(name, object)| {
        let Some(MaintenanceWindow { scope: WindowScope::Alerts(selector), only, .. }) = object.spec.get()
        else {
            return false;
        };
        let is_open = state.opening_of(name, object).is_some_and(|(from, to)| (from..to).contains(&now));
        is_open
            && *only != Some(WindowPart::Steps)
            && selector.matches(&alert.labels)
            && !selector.matches(&unnamed)
    })
}
