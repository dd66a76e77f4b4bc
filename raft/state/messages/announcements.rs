//! The alerts that were sent to Alertmanagers for each conversation. An Alertmanager keeps alerts only in memory and for a few minutes,
//! so a peer sends them again and again. That needs no run and no entry of the log: it reads these rows.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::alerts::{AlertRow, Phase};
use super::conversation::Conversation;
use crate::State;
use rscaler_model::{
    Action, ActionKind, Alert, Elapsed, Kind, MessageReader, Name, Notification, PeerId, Spec, Status,
    Subject, Timestamp, stored,
};

/// How long a recovery is sent again. Alertmanager's documentation asks for this.
const RECOVERY_KEPT: Duration = Duration::from_secs(300);
/// How long a recovery is sent again while deliveries to a receiver fail. The receiver may still have an alert that an earlier release sent
/// with an end time a year ahead.
const UNDELIVERED_RECOVERY_KEPT: Duration = Duration::from_secs(24 * 3600);

/// What was last sent to Alertmanagers about one conversation of a trigger.
#[stored(fields = 5)]
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Announcement {
    /// The labels of the trigger at the first message. They identify the alert, so they must not change before its end.
    pub labels: BTreeMap<String, String>,
    /// The last message.
    pub message: Notification,
    /// When the last message was composed.
    pub at: Timestamp,
    pub(crate) elapsed: Elapsed,
    pub(crate) receivers: BTreeSet<Name>,
}

/// The announcements that one action must send again.
#[derive(Clone, Debug)]
pub struct Resending {
    /// The action as it is now.
    pub action: Arc<Action>,
    /// For each trigger, the newest conversation that the action has announced.
    pub announcements: Vec<Arc<Announcement>>,
}

/// An alert in the form in which it is sent to an Alertmanager.
#[derive(Clone, Debug)]
pub struct AnnouncedAlert {
    /// The alert. If it fires, it has its present value.
    pub alert: Arc<Alert>,
    /// When it began to fire.
    pub since: Timestamp,
    /// When it has ended.
    pub ended: Option<Timestamp>,
    /// True if the alert comes from an expression, and false if it comes from a comparison of samples.
    pub is_of_expression: bool,
}

fn key_of(message: &Notification) -> (Name, u64) {
    (message.source.1.clone(), message.incident.0.cast_unsigned())
}

impl State {
    /// The action of this name, if it posts to an Alertmanager.
    fn alertmanager(&self, name: &Name) -> Option<&Arc<Action>> {
        let Spec::Action(action) = &self.object(Kind::Action, name)?.spec else { return None };
        matches!(&action.kind, ActionKind::Webhook(webhook) if webhook.properties().reader == MessageReader::Alertmanager)
            .then_some(action)
    }

    /// Records a message about an incident, so that it can be sent to Alertmanagers again. Called for each message, with all its receivers.
    pub(crate) fn announce(&mut self, message: &Notification, receivers: &BTreeSet<Name>) {
        if self.tracks_deliveries() && message.status.is_of_incident() {
            let trigger = self.object(Kind::Trigger, &message.source.1);
            let labels = trigger
                .map(|object| rscaler_model::pack_labels::without(&object.meta.labels))
                .unwrap_or_default();
            self.keep_announcement(message.clone(), receivers, labels);
        }
    }

    /// Takes over a conversation that an earlier release has announced. That release sent none of the trigger's labels.
    pub(crate) fn adopt_conversation(&mut self, trigger: &Name, conversation: &Conversation) {
        let source = (Kind::Trigger, trigger.clone());
        let mut message =
            Notification::new(source, conversation.cluster.clone(), Status::Firing, conversation.id);
        if !self.tracks_deliveries()
            || self.messages.announcements.contains(&key_of(&message))
            || !conversation.receivers.iter().any(|name| self.alertmanager(name).is_some())
        {
            return;
        }
        for (_, alert) in self.rows_of(trigger).filter(|(_, alert)| alert.reported != Phase::Ok) {
            message.firing.add(alert.detail.node.as_ref());
            if message.details.len() < Notification::DETAILS_MAX {
                message.details.push(alert.detail.clone());
            }
        }
        self.keep_announcement(message, &conversation.receivers, BTreeMap::new());
    }

    /// Stores an announcement if one of its receivers is an Alertmanager. `labels` is used only if the incident is new.
    fn keep_announcement(
        &mut self,
        message: Notification,
        receivers: &BTreeSet<Name>,
        mut labels: BTreeMap<String, String>,
    ) {
        let key = key_of(&message);
        let mut receivers = receivers.clone();
        if let Some(old) = self.messages.announcements.get(&key) {
            labels.clone_from(&old.labels);
            receivers.extend(old.receivers.iter().cloned());
        }
        receivers.retain(|name| self.alertmanager(name).is_some());
        let at = self.globals.clock.wall;
        let elapsed = self.globals.clock.elapsed;
        if receivers.is_empty() {
            self.messages.announcements.remove(&key);
        } else {
            self.messages.announcements.insert(key, Announcement { labels, message, at, elapsed, receivers });
        }
    }

    /// The incident of a trigger that has not ended.
    fn open_conversation(&self, trigger: &Name) -> Option<Timestamp> {
        Some(self.messages.alerting.get(trigger)?.conversation.as_ref()?.id)
    }

    /// Whether an announcement still describes the current state, and so must be sent again.
    fn is_current(&self, row: &Announcement) -> bool {
        let Notification { source: (_, trigger), status, incident, .. } = &row.message;
        if let Some(open) = self.open_conversation(trigger) {
            return open == *incident;
        }
        let is_undelivered = row.receivers.iter().any(|name| self.is_refusing(name));
        let kept = if is_undelivered { UNDELIVERED_RECOVERY_KEPT } else { RECOVERY_KEPT };
        let mut later =
            self.messages.announcements.range(key_of(&row.message)..=(trigger.clone(), u64::MAX)).skip(1);
        *status == Status::Recovered
            && self.globals.clock.elapsed.since(row.elapsed) < kept
            && later.next().is_none()
    }

    /// Deletes the incidents that are over, unless a message about them may still wait and need their labels.
    pub(crate) fn expire_announcements(&mut self) {
        let over = self
            .messages
            .announcements
            .iter()
            .filter(|(_, row)| !self.is_current(row) && !self.has_waiting_message(row));
        for key in over.map(|(key, _)| key.clone()).collect::<Vec<_>>() {
            self.messages.announcements.remove(&key);
        }
    }

    /// Whether a message that is not newer than this announcement still waits for one of its receivers.
    fn has_waiting_message(&self, row: &Announcement) -> bool {
        let lines = row.receivers.iter().map(|name| (row.message.source.clone(), name.clone()));
        let runs = lines.filter_map(|line| self.messages.open_runs.get(&line));
        runs.flatten().filter_map(|run| self.run(*run)).any(|run| run.created <= row.at)
    }

    /// Whether the end of a trigger's alert at the time `ended` may still have to be sent to Alertmanagers.
    pub(super) fn is_end_announced(&self, trigger: &Name, ended: Timestamp) -> bool {
        let mut announcements =
            self.messages.announcements.range((trigger.clone(), 0)..=(trigger.clone(), u64::MAX));
        self.globals.clock.wall.since(ended) < RECOVERY_KEPT && announcements.next().is_some()
    }

    /// Returns the alerts of a trigger that were sent to an Alertmanager, and those that ended recently. Returns `None` while they are
    /// still tracked in a per-alarm row from before the upgrade.
    pub fn announced_alerts(&self, trigger: &Name, receiver: &Name) -> Option<Vec<AnnouncedAlert>> {
        if !self.has_series_alerts()
            || self.rows_of(trigger).any(|(_, row)| row.series.is_none() && row.reported != Phase::Ok)
        {
            return None;
        }
        let is_further = self.is_further(receiver, &self.notify_with_defaults(trigger));
        let rows =
            self.rows_of(trigger).filter(|(_, row)| !is_further || !self.awaits_escalation(trigger, row));
        Some(rows.filter_map(|(_, row)| self.announced_alert(trigger, receiver, row)).collect())
    }

    fn awaits_escalation(&self, trigger: &Name, row: &AlertRow) -> bool {
        let paging = self.incident_of_row(trigger, row).and_then(|id| self.incident(id)?.paging);
        paging.is_some_and(|paging| !paging.is_escalated)
    }

    fn announced_alert(&self, trigger: &Name, receiver: &Name, row: &AlertRow) -> Option<AnnouncedAlert> {
        let series =
            row.series.as_ref().filter(|series| self.concerns(receiver, trigger, Some(&series.alert)))?;
        let has_just_ended =
            series.ended.is_some_and(|ended| self.globals.clock.wall.since(ended) < RECOVERY_KEPT);
        if row.reported == Phase::Ok && !has_just_ended {
            return None;
        }
        let present = if series.ended.is_none() { self.present_alert(trigger, series) } else { None };
        let alert =
            present.filter(|alert| alert.value().is_some()).unwrap_or_else(|| Arc::clone(&series.alert));
        let is_of_expression = matches!(series.subject, Subject::Result { .. });
        Some(AnnouncedAlert { alert, since: row.detail.at, ended: series.ended, is_of_expression })
    }

    /// The announcement of the conversation that a trigger's message belongs to.
    pub fn announcement_of(&self, message: &Notification) -> Option<&Arc<Announcement>> {
        self.messages.announcements.get(&key_of(message))
    }

    /// Returns the actions that have a firing alert but no peer to send it again, each with the time of its last message and the reason.
    /// Such an alert ends in Alertmanager although it still fires.
    pub(crate) fn announcements_without_sender(&self) -> impl Iterator<Item = (&Name, Timestamp, String)> {
        let rows = self.messages.announcements.iter().map(|(_, row)| row);
        rows.filter(|row| row.message.status == Status::Firing && self.is_current(row)).flat_map(move |row| {
            let unsent = move |name| {
                Some((name, row.at, self.sender_of(name, self.alertmanager(name)?).err()?.to_string()))
            };
            row.receivers.iter().filter_map(unsent)
        })
    }

    /// The webhook of the setting `heartbeat`, if it is the job of `peer` to call it.
    pub fn heartbeat_of(&self, peer: PeerId) -> Option<(Name, Arc<Action>)> {
        if self.is_plane_isolated() {
            return None;
        }
        let name = self.settings().heartbeat.as_ref()?;
        let Spec::Action(action) = &self.object(Kind::Action, name)?.spec else { return None };
        (self.sender_of(name, action) == Ok(peer)).then(|| (name.clone(), Arc::clone(action)))
    }

    /// Returns the announcements that `peer` has to send again, by action. Each action is assigned to one peer that takes work and has the
    /// action's `peer_labels`.
    pub fn resendings(&self, peer: PeerId) -> BTreeMap<Name, Resending> {
        let mut all = BTreeMap::new();
        for (_, row) in self.messages.announcements.iter().filter(|(_, row)| self.is_current(row)) {
            for name in &row.receivers {
                let Some(action) = self.alertmanager(name) else { continue };
                if self.sender_of(name, action) != Ok(peer) {
                    continue;
                }
                let resending = all
                    .entry(name.clone())
                    .or_insert_with(|| Resending { action: Arc::clone(action), announcements: Vec::new() });
                resending.announcements.push(Arc::clone(row));
            }
        }
        all
    }
}
