//! Decides when a trigger sends a message. An alert is what its receivers know about one alarm. From time to time, the alerts of a
//! trigger are compared with its alarms, and the differences become one message. `notifications` sends it.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use serde::{Deserialize, Serialize};

use crate::triggers::Around;
use crate::triggers::firing;
use crate::triggers::windows::WindowTarget;
use crate::{Notice, State};
use rscaler_command::{Outcome, Rejection, RejectionKind, Reply};
use rscaler_decide::watch::AlarmKey;
use rscaler_model::{
    Acknowledgement, Detail, Elapsed, EventKind, Held, Kind, Name, Notification, Notify, Occasion, Origin,
    Status, Timestamp, WindowPart, stored,
};

/// How often alerts are looked at without a reason. Maintenance windows end, and nodes and triggers are deleted, unannounced.
const LOOK_INTERVAL: Duration = Duration::from_secs(5);
/// Changes in this time count for flapping.
const FLAPPING_WINDOW: Duration = Duration::from_secs(3600);
/// An alarm flaps until it has not changed for this long.
const CALM: Duration = Duration::from_secs(900);
/// Once a tick has looked at this many alerts, the other triggers wait for the next one.
const LOOKED_AT_MAX: usize = if cfg!(test) { 200 } else { 10_000 };
const NOTE_BYTES_MAX: usize = 1024;

#[stored(variants = 3)]
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(crate) enum Phase {
    Ok,
    Firing,
    Flapping,
}

/// An alarm that has fired within the last hour, or whose end has not been told.
#[stored(fields = 6)]
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(crate) struct Alert {
    /// Its last firing.
    pub(crate) detail: Detail,
    pub(crate) phase: Phase,
    /// What the receivers know.
    pub(crate) told: Phase,
    /// Whether it has fired since the last message. Then they hear of it even if it is over already.
    pub(crate) has_fired: bool,
    /// Whether it is over without having recovered.
    pub(crate) is_unwatched: bool,
    /// When it last fired and recovered, oldest first.
    pub(crate) changes: Vec<Elapsed>,
}

/// How far the messages of a trigger with alerts have come.
#[stored(fields = 3)]
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub(crate) struct Alerting {
    pub(crate) next_look: Elapsed,
    /// Since when there are news.
    pub(crate) news_since: Option<Elapsed>,
    pub(crate) incident: Option<Incident>,
}

/// The time from a first message until the one that says that nothing fires any more.
#[stored(fields = 7)]
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(crate) struct Incident {
    pub(crate) id: Timestamp,
    pub(crate) cluster: Option<Name>,
    /// When it began, or began to be unacknowledged again.
    pub(crate) since: Elapsed,
    pub(crate) last_message: Elapsed,
    pub(crate) is_escalated: bool,
    pub(crate) acknowledged: Option<Acknowledgement>,
    /// All who have got a message. They hear of the end even if the trigger was changed or deleted.
    pub(crate) receivers: BTreeSet<Name>,
}

/// An alert as it is now, and whether it is kept from the receivers.
type Seen = (AlarmKey, Alert, bool);

impl Alert {
    fn change(&mut self, phase: Phase, now: Elapsed, flapping: u8) {
        self.changes.retain(|at| now.since(*at) < FLAPPING_WINDOW);
        self.changes.push(now);
        self.changes.drain(..self.changes.len().saturating_sub(usize::from(flapping.max(1))));
        let flaps = flapping > 0 && self.changes.len() >= usize::from(flapping);
        self.phase = if flaps || self.phase == Phase::Flapping { Phase::Flapping } else { phase };
    }

    fn unchanged_for(&self, now: Elapsed) -> Duration {
        self.changes.last().map_or(Duration::MAX, |at| now.since(*at))
    }

    /// What a message would say that the receivers don't know.
    fn news(&self, is_silenced: bool) -> Option<Phase> {
        match (self.told, self.phase) {
            (Phase::Ok, Phase::Ok) => self.has_fired.then_some(Phase::Ok),
            (_, Phase::Ok) => Some(Phase::Ok),
            (told, now) => (told != now && !is_silenced).then_some(now),
        }
    }
}

impl State {
    pub(crate) fn raise_alert(&mut self, name: &Name, unit: &AlarmKey, detail: Detail) {
        let Some(notify) = self.notify_of(name) else { return };
        let key = (name.clone(), unit.clone());
        let (phase, told, changes) = self
            .messages
            .alerts
            .get(&key)
            .map_or((Phase::Ok, Phase::Ok, Vec::new()), |old| (old.phase, old.told, old.changes.clone()));
        let mut alert = Alert { detail, phase, told, has_fired: true, is_unwatched: false, changes };
        alert.change(Phase::Firing, self.globals.clock.elapsed, notify.flapping);
        self.messages.alerts.insert(key, alert);
        self.look_soon(name);
    }

    pub(crate) fn lower_alert(&mut self, name: &Name, unit: &AlarmKey) {
        let flapping = self.trigger(name).map_or(0, |trigger| trigger.notify.flapping);
        if let Some(alert) = self.messages.alerts.get_mut(&(name.clone(), unit.clone())) {
            alert.change(Phase::Ok, self.globals.clock.elapsed, flapping);
            self.look_soon(name);
        }
    }

    /// `None` if the trigger has no receivers.
    fn notify_of(&self, name: &Name) -> Option<&Notify> {
        let notify = &self.trigger(name)?.notify;
        (!self.receivers(notify.to.as_deref()).is_empty() || notify.escalate.is_some()).then_some(notify)
    }

    /// Called when a trigger may have got receivers. They should hear of what fires already.
    pub(crate) fn receivers_changed(&mut self, name: &Name) {
        let has_alarms = self
            .triggers
            .alarms()
            .range((name.clone(), None)..)
            .next()
            .is_some_and(|((trigger, _), _)| trigger == name);
        if has_alarms && self.notify_of(name).is_some() {
            self.look_soon(name);
        }
    }

    fn raise_missing_alerts(&mut self, name: &Name) {
        if self.notify_of(name).is_none() || self.triggers.forgetting().get(name).is_some() {
            return;
        }
        let alarms = self
            .triggers
            .alarms()
            .range((name.clone(), None)..)
            .take_while(|((trigger, _), _)| trigger == name);
        let missing = alarms
            .filter(|(key, alarm)| alarm.raised && self.messages.alerts.get(*key).is_none())
            .map(|((_, unit), alarm)| {
                let text = "it fired before the trigger had receivers".to_string();
                Detail {
                    node: unit.clone(),
                    text,
                    at: alarm.fired.unwrap_or_default(),
                    series: None,
                    run: alarm.run,
                }
            });
        for detail in missing.collect::<Vec<_>>() {
            self.raise_alert(name, &detail.node.clone(), detail);
        }
    }

    fn look_soon(&mut self, name: &Name) {
        match self.messages.alerting.get(name).map(|row| row.news_since) {
            None => drop(self.messages.alerting.insert(name.clone(), Alerting::default())),
            // A message is being gathered, and will include this.
            Some(Some(_)) => {}
            Some(None) => {
                self.messages.alerting.get_mut(name).into_iter().for_each(|row| row.next_look = Elapsed(0))
            }
        }
    }

    pub(crate) fn acknowledge(&mut self, origin: &Origin, name: &Name, note: &str) -> Outcome {
        if note.len() > NOTE_BYTES_MAX {
            return Err(Rejection::new(RejectionKind::Invalid, "a note takes at most 1024 bytes"));
        }
        let Some(incident) = self.messages.alerting.get_mut(name).and_then(|row| row.incident.as_mut())
        else {
            return Err(match self.trigger(name) {
                Some(_) => Rejection::conflict(format!(
                    "trigger `{name}` has sent no message about anything that still fires"
                )),
                None => Rejection::not_found("trigger", name),
            });
        };
        let (by, at) = (origin.actor.clone(), self.globals.clock.wall);
        incident.acknowledged = Some(Acknowledgement { by, at, note: note.to_string() });
        let note = if note.is_empty() { String::new() } else { format!(": {note}") };
        let message = format!("trigger `{name}` was acknowledged{note}");
        self.record(origin.clone(), EventKind::TriggerAcknowledged(name.clone()), message);
        self.notify(Notice::Trigger(name.clone()));
        Ok(Reply::Done)
    }

    /// `None` if the trigger has reported nothing that still fires. Otherwise, who has acknowledged that.
    pub fn acknowledgement(&self, trigger: &Name) -> Option<Option<&Acknowledgement>> {
        Some(self.messages.alerting.get(trigger)?.incident.as_ref()?.acknowledged.as_ref())
    }

    pub(crate) fn send_alerts(&mut self) {
        let now = self.globals.clock.elapsed;
        let due = self.messages.alerting.iter().filter(|(_, row)| row.next_look <= now);
        let due: BTreeSet<_> = due.map(|(name, row)| (row.next_look, name.clone())).collect();
        let mut looked_at = 0;
        for (_, name) in due {
            if looked_at >= LOOKED_AT_MAX {
                break;
            }
            // A message costs about as much as fifty alerts.
            looked_at += 50 + self.look_at_alerts(&name);
        }
    }

    /// Returns how many alerts the trigger had.
    fn look_at_alerts(&mut self, name: &Name) -> usize {
        self.raise_missing_alerts(name);
        let Some(mut row) = self.messages.alerting.get(name).map(|row| (**row).clone()) else { return 0 };
        if let Some(incident) = &row.incident {
            self.adopt_incident(name, incident);
        }
        let now = self.globals.clock.elapsed;
        let notify = self.trigger(name).map(|trigger| trigger.notify.clone()).unwrap_or_default();
        let mut alerts = self.alerts_now(name, &notify);
        let has_news = alerts.iter().any(|(_, alert, is_silenced)| alert.news(*is_silenced).is_some());
        row.news_since = has_news.then(|| row.news_since.unwrap_or(now));
        let news_due = row.news_since.map(|since| since + notify.group_wait);
        let lasts = alerts.iter().any(|(_, alert, is_silenced)| alert.phase == Phase::Firing && !is_silenced);
        let reminder =
            row.incident.as_ref().filter(|_| lasts).and_then(|incident| incident.reminder(&notify, now));
        if let Some(occasion) = reminder.or(news_due.filter(|due| *due <= now).map(|_| Occasion::Change)) {
            self.send_alert(name, &notify, occasion, &mut row, &mut alerts);
        }
        row.next_look =
            news_due.filter(|due| *due > now).unwrap_or(now + LOOK_INTERVAL).min(now + LOOK_INTERVAL);
        let (count, mut kept) = (alerts.len(), 0);
        for (unit, alert, _) in alerts {
            let key = (name.clone(), unit);
            let is_over = alert.phase == Phase::Ok && alert.news(false).is_none();
            if is_over && (notify.flapping == 0 || alert.unchanged_for(now) >= FLAPPING_WINDOW) {
                self.messages.alerts.remove(&key);
                continue;
            }
            kept += 1;
            if self.messages.alerts.get(&key).is_none_or(|old| **old != alert) {
                self.messages.alerts.insert(key, alert);
            }
        }
        match kept {
            0 => drop(self.messages.alerting.remove(name)),
            _ => drop(self.messages.alerting.insert(name.clone(), row)),
        }
        count
    }

    fn alerts_now(&self, name: &Name, notify: &Notify) -> Vec<Seen> {
        let (now, around) = (self.globals.clock.elapsed, Around::new(self));
        let is_raised = |trigger: &Name, unit: &AlarmKey| {
            self.triggers.alarms().get(&(trigger.clone(), unit.clone())).is_some_and(|alarm| alarm.raised)
        };
        // Whoever mutes the cause does not want to hear of its effects instead.
        let explains = |trigger: &Name, unit: &AlarmKey| {
            let alarm = self.triggers.alarms().get(&(trigger.clone(), unit.clone()));
            alarm.is_some_and(|alarm| alarm.raised || matches!(alarm.held, Some(Held::Maintenance(_))))
        };
        let cluster = self.trigger(name).map(|trigger| &trigger.cluster);
        let is_explained = notify.depends_on.iter().any(|other| explains(other, &None));
        let rows = self
            .messages
            .alerts
            .range((name.clone(), None)..)
            .take_while(|((trigger, _), _)| trigger == name);
        let seen = |((_, unit), alert): (&(Name, AlarmKey), &Arc<Alert>)| {
            let mut alert = (**alert).clone();
            if alert.phase != Phase::Flapping || cluster.is_none() || alert.unchanged_for(now) >= CALM {
                if alert.phase == Phase::Flapping {
                    alert.changes.clear();
                }
                let phase = if is_raised(name, unit) { Phase::Firing } else { Phase::Ok };
                alert.is_unwatched |= (alert.phase, phase) == (Phase::Firing, Phase::Ok);
                alert.phase = phase;
            }
            let is_silenced = is_explained
                || notify.depends_on.iter().any(|other| explains(other, unit))
                || self.is_muted(name, unit, &mut alert, &around);
            alert.has_fired &= !is_silenced && alert.told == Phase::Ok;
            (unit.clone(), alert, is_silenced)
        };
        rows.map(seen).collect()
    }

    /// Whether a maintenance window keeps an alert from the receivers. If an alarm of the whole cluster began on a muted
    /// node, and fires on another one too, the alert is changed to name that one.
    fn is_muted(&self, name: &Name, unit: &AlarmKey, alert: &mut Alert, around: &Around<'_>) -> bool {
        let Some(trigger) = self.trigger(name) else { return false };
        let (windows, about) =
            (around.windows(), WindowTarget { trigger: Some(name), cluster: &trigger.cluster, node: None });
        let is_loud = |node: Option<&Name>| {
            windows.of_part(WindowPart::Messages, WindowTarget { node, ..about }).is_none()
        };
        if !is_loud(unit.as_ref()) {
            return true;
        }
        if !windows.holds_only_messages(WindowTarget { node: alert.detail.node.as_ref(), ..about }) {
            return false;
        }
        let waits = self.triggers.watched().get(name).is_none_or(|row| row.waits);
        let watch = self.triggers.watching().watches.get(name).filter(|_| !waits);
        let Some((node, evidence)) = watch.and_then(|watch| watch.first_firing(unit, is_loud, around)) else {
            return true;
        };
        alert.detail = firing::detail(trigger, node, &evidence, self.globals.clock.wall, None);
        false
    }

    /// Sends one message about all alerts of a trigger, and notes that they are told.
    fn send_alert(
        &mut self,
        name: &Name,
        notify: &Notify,
        occasion: Occasion,
        row: &mut Alerting,
        alerts: &mut [Seen],
    ) {
        let clock = self.globals.clock;
        let is_first = row.incident.is_none();
        let mut incident = row.incident.take().unwrap_or(Incident {
            id: clock.wall,
            cluster: self.trigger(name).map(|trigger| trigger.cluster.clone()),
            since: clock.elapsed,
            last_message: clock.elapsed,
            is_escalated: false,
            acknowledged: None,
            receivers: BTreeSet::new(),
        });
        let mut message = Notification::new(
            (Kind::Trigger, name.clone()),
            incident.cluster.clone(),
            Status::Firing,
            incident.id,
        );
        // Details are given of what is new, and then of what else fires.
        let (mut new, mut old) = (Vec::new(), Vec::new());
        let is_unwatched = alerts.iter().any(|(_, alert, _)| alert.is_unwatched && alert.told != Phase::Ok);
        for (_, alert, is_silenced) in alerts {
            let (node, news) = (alert.detail.node.as_ref(), alert.news(*is_silenced));
            match news {
                Some(Phase::Ok) => message.recovered.add(node),
                Some(Phase::Flapping) => message.flapping.add(node),
                // Whoever acknowledged did not know of this one.
                Some(Phase::Firing) if incident.acknowledged.take().is_some() => {
                    incident.since = clock.elapsed
                }
                Some(Phase::Firing) | None => {}
            }
            (alert.told, alert.has_fired) = (news.unwrap_or(alert.told), false);
            if alert.told != Phase::Ok {
                message.firing.add(node);
            }
            match news {
                Some(_) => new.push(&alert.detail),
                None if alert.told != Phase::Ok => old.push(&alert.detail),
                None => {}
            }
        }
        message.details = new.into_iter().chain(old).take(Notification::DETAILS_MAX).cloned().collect();
        message.occasion = match message.firing.count {
            0 if is_unwatched => Occasion::Unwatched,
            0 if is_first => Occasion::Brief,
            _ => occasion,
        };
        incident.last_message = clock.elapsed;
        incident.is_escalated |= occasion == Occasion::Escalation;
        let further =
            notify.escalate.iter().filter(|_| incident.is_escalated).flat_map(|escalation| &escalation.to);
        let mut receivers: BTreeSet<Name> =
            self.receivers(notify.to.as_deref()).iter().chain(further).cloned().collect();
        incident.receivers.retain(|action| self.object(Kind::Action, action).is_some());
        if is_first || message.firing.count > 0 {
            incident.receivers.extend(receivers.iter().cloned());
        }
        if message.firing.count == 0 {
            (message.status, receivers) = (Status::Recovered, incident.receivers);
        } else {
            row.incident = Some(incident);
        }
        row.news_since = None;
        self.send(message, &receivers);
        self.notify(Notice::Trigger(name.clone()));
    }
}

impl Incident {
    /// Why a message is due although nothing has changed.
    fn reminder(&self, notify: &Notify, now: Elapsed) -> Option<Occasion> {
        let escalates =
            notify.escalate.as_ref().is_some_and(|escalation| now.since(self.since) >= escalation.after);
        if self.acknowledged.is_some() {
            None
        } else if escalates && !self.is_escalated {
            Some(Occasion::Escalation)
        } else {
            notify.repeat.filter(|repeat| now.since(self.last_message) >= *repeat).map(|_| Occasion::Repeat)
        }
    }
}
