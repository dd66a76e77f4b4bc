//! Decides when a trigger sends a message. Each alert has a row with what the receivers know of it. From time to time, the rows of
//! a trigger are compared with what fires, and the differences become a message: see `compose`.
//!
//! Until all peers know [`ALERTS`], there is a row for each alarm, and not for each series.

use std::cell::Cell;
use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::causes::Inhibition;
use super::conversation::Conversation;
use super::detached::{self, Detached};
use super::frozen::alarm_rows;
use super::{check, versioned};
use crate::text::{DETAIL_BYTES_MAX, shorten};
use crate::triggers::WatchEnvironment;
use crate::triggers::windows::WindowTarget;
use crate::{ActiveAlert, State};
use rscaler_decide::watch::AlarmKey;
use rscaler_model::holds::TriggerHold;
use rscaler_model::level::{ALERTS, FACTS};
use rscaler_model::{
    Alert, Detail, Elapsed, EntryKind, IncidentEntry, Kind, Name, Notify, Paging, Phase as AlertPhase,
    Silence, Subject, Timestamp, WindowPart, key_for, stored,
};

/// How often alerts are reviewed even if none has changed. Nothing signals the end of a maintenance window, or the deletion of a host or
/// trigger.
const REVIEW_INTERVAL: Duration = Duration::from_secs(5);
/// For how long a message waits for evidence.
const EVIDENCE_WAIT: Duration = Duration::from_secs(10);
/// The changes of an alert within this time are counted to detect flapping.
const FLAPPING_WINDOW: Duration = Duration::from_secs(3600);
/// An alert flaps until it has not changed for this long.
const CALM: Duration = Duration::from_secs(900);
/// Once a tick has reviewed this many alerts, the other triggers wait for the next one.
const REVIEWED_MAX: usize = if cfg!(test) { 200 } else { 10_000 };
/// Once the table has this many rows, a trigger that already has a row gets no new ones. Its receivers already know that it fires.
const ROWS_MAX: usize = 100_000;

#[stored(variants = 3)]
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(crate) enum Phase {
    Ok,
    Firing,
    Flapping,
}

/// An alert that has fired within the last hour, or whose end has not been reported yet.
#[stored(fields = 6)]
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(crate) struct AlertRow {
    /// Describes the alert's last firing.
    pub(crate) detail: Detail,
    pub(crate) phase: Phase,
    /// The phase that the latest message reports. The open runs and [`super::unsent`] show which receivers have not accepted that message
    /// yet.
    pub(crate) reported: Phase,
    /// Whether the alert has fired since the last message. If so, the receivers are notified even if it has already ended.
    pub(crate) has_fired: bool,
    /// Whether the alert has ended without a recovery, because it is no longer watched.
    pub(crate) is_unwatched: bool,
    /// The times of the alert's recent firings and recoveries, oldest first.
    pub(crate) changes: Vec<Elapsed>,
    /// The alert that this row tracks. It is `None` in a row that stands for a whole alarm.
    #[since(ALERTS)]
    pub(crate) series: Option<AlertSeries>,
    /// Set if the alert's host was renamed or dropped. The row's subject then no longer shows the state of the alert.
    #[since(FACTS)]
    pub(crate) detached: Option<Detached>,
    /// Set while another alert reports its cause, and for a short time afterwards.
    #[since(FACTS)]
    pub(crate) inhibition: Option<Inhibition>,
}

/// The subject and the alert that a row tracks.
#[stored(fields = 3)]
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(crate) struct AlertSeries {
    pub(crate) subject: Subject,
    /// The alert as it was when it fired, or as the last message reported it.
    pub(crate) alert: Arc<Alert>,
    /// When it stopped firing.
    pub(crate) ended: Option<Timestamp>,
}

/// The notification state of a trigger that has alerts.
#[stored(fields = 3)]
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub(crate) struct Alerting {
    pub(crate) next_review: Elapsed,
    /// Since when a change has been waiting to be sent. `None` if there is no such change.
    pub(crate) news_since: Option<Elapsed>,
    pub(crate) conversation: Option<Conversation>,
    /// When the trigger last lost alerts because it was changed.
    #[since(ALERTS)]
    pub(crate) edited: Option<Elapsed>,
}

/// Says whether changes wait for the trigger's `group_wait` before they are sent.
#[derive(Clone, Copy, PartialEq)]
enum Urgency {
    AfterGroupWait,
    AtOnce,
}

/// A stored row, together with the present state of its alert.
pub(crate) struct Seen {
    key: AlarmKey,
    pub(super) row: AlertRow,
    /// Whether notifications about the alert are suppressed, for example by a maintenance window or another trigger.
    pub(super) is_silenced: bool,
    /// Why notifications are suppressed. `None` if they are not, or if the alert's host was dropped.
    pub(super) silence: Option<Silence>,
    /// Whether the alert fires at this moment. This is also set while it flaps.
    pub(super) fires: bool,
    pub(super) incident: Option<u64>,
    /// The paging state of the alert's incident.
    pub(super) paging: Option<Paging>,
}

impl AlertRow {
    fn change(&mut self, phase: Phase, now: Elapsed, flapping: u8) {
        self.changes.retain(|at| now.since(*at) < FLAPPING_WINDOW);
        self.changes.push(now);
        self.changes.drain(..self.changes.len().saturating_sub(usize::from(flapping.max(1))));
        let flaps = flapping > 0 && self.changes.len() >= usize::from(flapping);
        self.phase = if flaps || self.phase == Phase::Flapping { Phase::Flapping } else { phase };
    }

    /// Sets the phase to `Firing` or `Ok`, which also ends flapping.
    fn settle_phase(&mut self, fires: bool) {
        if self.phase == Phase::Flapping {
            self.changes.clear();
        }
        // If the phase is still `Firing`, the alert has ended without a recovery, because a real recovery would have set `Ok` already.
        self.is_unwatched |= self.phase == Phase::Firing && !fires;
        self.phase = if fires { Phase::Firing } else { Phase::Ok };
    }

    fn unchanged_for(&self, now: Elapsed) -> Duration {
        self.changes.last().map_or(Duration::MAX, |at| now.since(*at))
    }

    /// Returns the phase that the next message must report, or `None` if the receivers need no update.
    pub(super) fn news(&self, is_silenced: bool) -> Option<Phase> {
        match (self.reported, self.phase) {
            (Phase::Ok, Phase::Ok) => self.has_fired.then_some(Phase::Ok),
            (_, Phase::Ok) => Some(Phase::Ok),
            (reported, now) => (reported != now && !is_silenced).then_some(now),
        }
    }

    pub(super) fn open_series(&self) -> Option<(&AlertSeries, AlertPhase)> {
        let series = self.series.as_ref().filter(|series| series.ended.is_none())?;
        Some((series, AlertPhase::Firing { held_since: self.detail.at, since: self.detail.at }))
    }

    pub(super) fn alert(&self) -> Option<&Alert> {
        self.series.as_ref().map(|series| &*series.alert)
    }
}

/// The key of a subject's row.
pub(super) fn key_of(subject: &Subject) -> AlarmKey {
    // The two common kinds of subject get their key from their ids. Only the others need a hash.
    match subject {
        Subject::Series { condition, series } => Name::new(&format!("s{condition}-{:010}", series.0)).ok(),
        Subject::Result { id, .. } => Name::new(&format!("r{id:016x}")).ok(),
        _ => Some(key_for(subject)),
    }
}

impl State {
    /// Called when a subject of a trigger has begun to fire, or has stopped.
    pub(crate) fn subject_changed(&mut self, name: &Name, subject: &Subject, fires: bool) {
        if !self.has_series_alerts() {
            return;
        }
        if fires {
            return self.raise_subject(name, subject);
        }
        let key = key_of(subject);
        let Some(row) = self.messages.alerts.get(&(name.clone(), key.clone())) else { return };
        // An alert has not recovered if its trigger was edited, its host is no longer covered, or its check was removed.
        // The next evaluation of the rows finds out what has become of it.
        if matches!(subject, Subject::Result { .. }) && self.is_first_evaluation(name) {
            self.note_edit(name);
        } else if row.detail.node.iter().all(|node| self.trigger_covers_node(name, node))
            && !row.alert().is_some_and(|alert| versioned::is_check_removed(self, name, alert))
        {
            self.lower(name, &key);
        }
    }

    fn trigger_covers_node(&self, name: &Name, node: &Name) -> bool {
        self.node(node).zip(self.trigger(name)).is_some_and(|(node, trigger)| trigger.covers(&node.cluster))
    }

    pub(super) fn raise_subject(&mut self, name: &Name, subject: &Subject) {
        let key = key_of(subject);
        let has_room = self.messages.alerts.len() < ROWS_MAX
            || self.messages.alerts.contains(&(name.clone(), key.clone()))
            || self.rows_of(name).next().is_none();
        if self.notify_of(name).is_none() || !has_room {
            return;
        }
        let Some(alert) = self.alert_of(name, subject) else { return };
        detached::reattach(self, name, &key, subject, &alert);
        let at = match self.phase_of(name, subject) {
            AlertPhase::Firing { since, .. } | AlertPhase::Recovering { since, .. } => since,
            _ => self.globals.clock.wall,
        };
        let text = shorten(&alert.summary(), DETAIL_BYTES_MAX);
        let series = self.series_of_subject(name, subject);
        let detail = Detail { node: alert.node.clone(), text, at, series, run: None };
        self.raise_alert(
            name,
            &key,
            detail,
            Some(AlertSeries { subject: subject.clone(), alert, ended: None }),
        );
    }

    pub(crate) fn raise_alert(
        &mut self,
        name: &Name,
        key: &AlarmKey,
        mut detail: Detail,
        series: Option<AlertSeries>,
    ) {
        let Some(notify) = self.notify_of(name) else { return };
        let key = (name.clone(), key.clone());
        let old = self.messages.alerts.get(&key);
        let (phase, reported, changes) = old
            .map_or((Phase::Ok, Phase::Ok, Vec::new()), |old| (old.phase, old.reported, old.changes.clone()));
        // If the alert was found again after an edit of its trigger, it keeps its start time. The receivers never saw it end.
        let unbroken = old.filter(|old| series.is_some() && old.phase == Phase::Firing);
        detail.at = unbroken.map_or(detail.at, |old| old.detail.at);
        let mut row = AlertRow {
            detail,
            phase,
            reported,
            has_fired: true,
            is_unwatched: false,
            changes,
            series,
            detached: None,
            inhibition: None,
        };
        if unbroken.is_none() {
            row.change(Phase::Firing, self.globals.clock.elapsed, notify.flapping);
            if self.has_incidents() {
                self.join_row(name, &row);
            }
        }
        self.messages.alerts.insert(key, row);
        self.review_soon(name);
    }

    /// Called when an alarm has recovered.
    pub(crate) fn lower_alert(&mut self, name: &Name, unit: &AlarmKey) {
        if self.messages.alerts.get(&(name.clone(), unit.clone())).is_some_and(|row| row.series.is_none()) {
            self.lower(name, unit);
        }
    }

    pub(super) fn lower(&mut self, name: &Name, key: &AlarmKey) {
        let clock = self.globals.clock;
        let flapping = self.trigger(name).map_or(0, |trigger| trigger.notify.flapping);
        if let Some(row) = self.messages.alerts.get_mut(&(name.clone(), key.clone())) {
            row.change(Phase::Ok, clock.elapsed, flapping);
            row.series.iter_mut().for_each(|series| series.ended = Some(clock.wall));
            let row = row.clone();
            if let Some(id) = self.incident_of_row(name, &row)
                && self.incident(id).is_some_and(|incident| incident.end.is_none())
            {
                let labels = row.alert().map(Alert::own_labels).unwrap_or_default();
                self.add_entry(
                    id,
                    IncidentEntry::new(clock.wall, EntryKind::Recovered, shorten(&labels, DETAIL_BYTES_MAX)),
                );
            }
            self.review_soon(name);
        }
    }

    /// Ends the alerts of an incident that a person has closed, and notifies at once. They fire again if their condition still holds.
    pub(crate) fn close_alerts(&mut self, name: &Name, incident: u64) {
        let own = self
            .rows_of(name)
            .filter(|(_, row)| row.phase != Phase::Ok && self.incident_of_row(name, row) == Some(incident));
        let own: Vec<_> = own
            .map(|(key, row)| (key.clone(), row.series.as_ref().map(|series| series.subject.clone())))
            .collect();
        self.forget_subjects(name, own.iter().filter_map(|(_, subject)| subject.clone()));
        let now = self.globals.clock.wall;
        for (key, _) in own {
            if let Some(row) = self.messages.alerts.get_mut(&(name.clone(), key)) {
                row.phase = Phase::Ok;
                row.changes.clear();
                row.series.iter_mut().for_each(|series| series.ended = Some(now));
            }
        }
        self.review_alerts(name, Urgency::AtOnce);
    }

    /// Whether every firing alert of an alarm existed before its trigger was edited, and already has a repair in its incident.
    pub(crate) fn was_repaired_before_edit(&self, name: &Name, unit: &AlarmKey) -> bool {
        let was_edited = self.messages.alerting.get(name).is_some_and(|alerting| alerting.edited.is_some());
        let mut subjects =
            self.triggers.watching().get(name).into_iter().flat_map(|watch| watch.active_of(unit)).peekable();
        was_edited && subjects.peek().is_some() && subjects.all(|subject| self.has_had_repair(name, subject))
    }

    /// Whether the alert of a subject has not ended, and its incident has a repair.
    fn has_had_repair(&self, name: &Name, subject: &Subject) -> bool {
        let row = self.messages.alerts.get(&(name.clone(), key_of(subject)));
        let open = row.filter(|row| row.series.as_ref().is_some_and(|series| series.ended.is_none()));
        let incident = open.and_then(|row| self.incident(self.incident_of_row(name, row)?));
        incident.is_some_and(|incident| incident.entries_of(EntryKind::Repair).next().is_some())
    }

    /// Records that a trigger has lost alerts because it was edited. The trigger gets some time to find them again.
    pub(crate) fn note_edit(&mut self, name: &Name) {
        let now = self.globals.clock.elapsed;
        if self.has_series_alerts()
            && let Some(alerting) = self.messages.alerting.get_mut(name)
        {
            alerting.edited = Some(now);
        }
    }

    /// Whether a trigger that was changed may still find the alerts that it had before.
    fn is_settling(&self, name: &Name, edited: Option<Elapsed>) -> bool {
        let Some((edited, trigger)) = edited.zip(self.trigger(name).filter(|trigger| trigger.enabled)) else {
            return false;
        };
        let counters = trigger.when().iter().filter_map(|condition| self.counter(&condition.counter));
        let interval = counters
            .map(|counter| counter.interval)
            .chain(trigger.expression().map(|expression| expression.interval))
            .max();
        let unevaluated_for = interval.unwrap_or_default() * rscaler_decide::hold::FRESH_INTERVALS;
        let time = self.globals.clock.elapsed.since(edited);
        let has_failed = trigger.expression().is_some() && !self.has_evaluated(name);
        time < unevaluated_for
            || has_failed
            || self.reads_nothing(name)
            || time < unevaluated_for + trigger.hold && self.has_pending_subject(name)
    }

    fn has_pending_subject(&self, name: &Name) -> bool {
        self.phases_of(name).any(|(_, phase)| !phase.is_active())
    }

    fn reads_nothing(&self, name: &Name) -> bool {
        self.working_watch(name).is_some_and(|watch| {
            self.has_incidents() && self.conditions_of(name).is_some() && watch.series_count() == 0
        })
    }

    /// Returns when a trigger with conditions was edited, if it has read no series since then. Such a trigger keeps its earlier incidents.
    pub fn blind_since(&self, name: &Name) -> Option<Timestamp> {
        let was_edited = self.messages.alerting.get(name)?.edited.is_some();
        if !was_edited || !self.reads_nothing(name) {
            return None;
        }
        Some(self.object(Kind::Trigger, name)?.meta.updated)
    }

    /// Returns the alerts that an edited trigger keeps while it reads no series. The trigger has forgotten their subjects, so they are
    /// read from their rows.
    pub(crate) fn kept_phases_of(
        &self,
        name: &Name,
    ) -> impl Iterator<Item = (&Subject, AlertPhase)> + use<'_> {
        let rows = self.blind_since(name).map(|_| self.rows_of(name)).into_iter().flatten();
        let open =
            rows.filter_map(|(_, row)| row.open_series().map(|(series, phase)| (&series.subject, phase)));
        let name = name.clone();
        open.filter(move |(subject, _)| self.phase_of(&name, subject) == AlertPhase::Ok)
    }

    /// Returns one of the alerts that an edited trigger keeps while it reads no series, with its last measured value.
    pub(crate) fn kept_alert(&self, name: &Name, subject: &Subject) -> Option<ActiveAlert> {
        let since = self.blind_since(name)?;
        let (series, phase) = self.messages.alerts.get(&(name.clone(), key_of(subject)))?.open_series()?;
        let mut alert = Arc::clone(&series.alert);
        Arc::make_mut(&mut alert).unmeasured_since.get_or_insert(since);
        Some(ActiveAlert { subject: subject.clone(), phase, alert })
    }

    /// Returns a trigger's notification options. Returns `None` if its alerts need no rows, because it has neither receivers nor
    /// incidents.
    fn notify_of(&self, name: &Name) -> Option<&Notify> {
        let notify = &self.trigger(name)?.notify;
        let has_receivers = !self.receivers(notify.to.as_deref()).is_empty() || notify.escalate.is_some();
        (has_receivers || self.is_built_in(name) || self.has_incidents()).then_some(notify)
    }

    pub(super) fn rows_of(&self, name: &Name) -> impl Iterator<Item = (&AlarmKey, &Arc<AlertRow>)> + use<'_> {
        let name = name.clone();
        let rows = self.messages.alerts.range((name.clone(), None)..);
        rows.take_while(move |((trigger, _), _)| *trigger == name).map(|((_, key), row)| (key, row))
    }

    /// Called when a trigger may have new receivers, so that they are notified of the alerts that already fire.
    pub(crate) fn receivers_changed(&mut self, name: &Name) {
        let first = self.triggers.alarms().range((name.clone(), None)..).next();
        if first.is_some_and(|((trigger, _), _)| trigger == name) && self.notify_of(name).is_some() {
            self.review_soon(name);
        }
    }

    fn raise_missing_alerts(&mut self, name: &Name) {
        if self.notify_of(name).is_some() && self.triggers.forgetting().get(name).is_none() {
            versioned::raise_missing_alerts(self, name);
        }
    }

    fn review_soon(&mut self, name: &Name) {
        match self.messages.alerting.get(name).map(|row| row.news_since) {
            None => drop(self.messages.alerting.insert(name.clone(), Alerting::default())),
            // A message is already being gathered, and will include this change.
            Some(Some(_)) => {}
            Some(None) => {
                self.messages.alerting.get_mut(name).into_iter().for_each(|row| row.next_review = Elapsed(0))
            }
        }
    }

    pub(crate) fn send_alerts(&mut self) {
        let now = self.globals.clock.elapsed;
        let due = self.messages.alerting.iter().filter(|(_, row)| row.next_review <= now);
        let due: BTreeSet<_> = due.map(|(name, row)| (row.next_review, name.clone())).collect();
        let mut reviewed = 0;
        for (_, name) in due {
            if reviewed >= REVIEWED_MAX {
                break;
            }
            // Add 50 for the message, because it costs about as much work as reviewing fifty alerts.
            reviewed += 50 + self.review_alerts(&name, Urgency::AfterGroupWait);
        }
    }

    /// Reviews the alerts of a trigger. Returns how many alerts it has looked at, including their possible causes.
    fn review_alerts(&mut self, name: &Name, urgency: Urgency) -> usize {
        self.raise_missing_alerts(name);
        detached::review(self, name);
        let Some(mut row) = self.messages.alerting.get(name).map(|row| (**row).clone()) else { return 0 };
        if let Some(conversation) = &row.conversation {
            self.adopt_conversation(name, conversation);
        }
        let now = self.globals.clock.elapsed;
        let notify = self.notify_with_defaults(name);
        if !self.is_settling(name, row.edited) {
            row.edited = None;
        }
        let searched = Cell::new(0);
        let mut alerts = self.alerts_now(name, &notify, row.edited.is_some(), &searched);
        self.adopt_alerts(name, row.conversation.as_ref(), &mut alerts);
        let has_news = alerts.iter().any(|seen| seen.row.news(seen.is_silenced).is_some())
            || row.conversation.as_ref().is_some_and(|conversation| {
                self.is_anybody_misinformed(name, &notify, conversation, &alerts)
            });
        row.news_since = has_news.then(|| row.news_since.unwrap_or(now));
        let news_due = row.news_since.map(|since| match urgency {
            Urgency::AtOnce => now,
            Urgency::AfterGroupWait => self.end_of_gathering(since + notify.group_wait, &alerts),
        });
        let reminder =
            row.conversation.as_ref().and_then(|conversation| self.reminder(&notify, conversation, &alerts));
        if reminder.is_some() || news_due.is_some_and(|due| due <= now) {
            self.send_alert(name, &notify, reminder.as_ref(), &mut row, &mut alerts);
        }
        if let Some(conversation) = &row.conversation {
            self.send_requested(name, &notify, conversation, &mut alerts);
        }
        self.end_incidents(name, &alerts);
        row.next_review =
            news_due.filter(|due| *due > now).unwrap_or(now + REVIEW_INTERVAL).min(now + REVIEW_INTERVAL);
        let count = alerts.len() + searched.get();
        match self.store_rows(name, &notify, alerts) {
            0 => drop(self.messages.alerting.remove(name)),
            _ => drop(self.messages.alerting.insert(name.clone(), row)),
        }
        count
    }

    /// Returns when to send the changes whose `group_wait` ends at `due`. That is a little later if evidence is still being collected.
    fn end_of_gathering(&self, due: Elapsed, alerts: &[Seen]) -> Elapsed {
        let now = self.globals.clock.elapsed;
        let mut fresh =
            alerts.iter().filter(|seen| seen.row.reported == Phase::Ok).filter_map(|seen| seen.incident);
        let waits =
            due <= now && now.since(due) < EVIDENCE_WAIT && fresh.any(|id| self.awaits_evidence_of(id));
        if waits { now + Duration::from_secs(1) } else { due }
    }

    /// The alert of a row with its present value. A trigger with conditions keeps the labels that it had at the firing, because
    /// they identify the alert in an Alertmanager.
    pub(super) fn present_alert(&self, name: &Name, series: &AlertSeries) -> Option<Arc<Alert>> {
        let mut alert = self.alert_of(name, &series.subject)?;
        if !matches!(series.subject, Subject::Result { .. }) {
            Arc::make_mut(&mut alert).labels.clone_from(&series.alert.labels);
        }
        Some(versioned::with_peak_severity(self, name, &series.alert, alert))
    }

    /// Stores the reviewed rows that are still needed, and deletes the others. Returns how many rows are kept.
    fn store_rows(&mut self, name: &Name, notify: &Notify, alerts: Vec<Seen>) -> usize {
        let now = self.globals.clock.elapsed;
        let is_crowded = alerts.len() > 2 * Alert::PER_TRIGGER_MAX && self.has_series_alerts();
        let mut kept = 0;
        for Seen { key, row, .. } in alerts {
            let key = (name.clone(), key);
            let is_over = row.phase == Phase::Ok && row.news(false).is_none();
            let may_flap = notify.flapping > 0 && row.unchanged_for(now) < FLAPPING_WINDOW;
            let ended = row.series.as_ref().and_then(|series| series.ended);
            if is_over
                && (is_crowded || !may_flap && !ended.is_some_and(|at| self.is_end_announced(name, at)))
            {
                self.messages.alerts.remove(&key);
                continue;
            }
            kept += 1;
            if self.messages.alerts.get(&key).is_none_or(|old| **old != row) {
                self.messages.alerts.insert(key, row);
            }
        }
        kept
    }

    fn alerts_now(
        &self,
        name: &Name,
        notify: &Notify,
        is_settling: bool,
        searched: &Cell<usize>,
    ) -> Vec<Seen> {
        let clock = self.globals.clock;
        let environment = WatchEnvironment::new(self);
        let is_inhibited = versioned::inhibitor(self, name, notify, searched);
        let exists = self.trigger(name).is_some();
        let mut alerts = Vec::new();
        for (key, row) in self.rows_of(name) {
            let mut row = AlertRow::clone(row);
            let fires = self.row_fires(name, key, &row) || is_settling && self.may_be_found_again(&row);
            if row.phase != Phase::Flapping || !exists || row.unchanged_for(clock.elapsed) >= CALM {
                row.settle_phase(fires);
            }
            if let Some(series) = &mut row.series {
                series.ended = if fires { None } else { series.ended.or(Some(clock.wall)) };
            }
            self.update_labels(name, &mut row);
            // A dropped host has lost its mutes, so its alerts are silenced. Only a first message that was already due is still sent.
            let is_dropped = row.detached.is_some() && !row.has_fired;
            let silence = if is_dropped {
                None
            } else if is_inhibited(key, &mut row) {
                Some(row.inhibition.as_ref().map_or(Silence::SecondOpinion, Inhibition::silence))
            } else {
                let hold = self.mute_of(name, key, &mut row, &environment);
                hold.map(|hold| check::silence_by(self, hold, row.detail.node.as_ref()))
            };
            let is_silenced = is_dropped || silence.is_some();
            row.has_fired &= !is_silenced && row.reported == Phase::Ok;
            let fires = fires && (row.phase == Phase::Firing || row.series.is_some());
            let incident = self.incident_of_row(name, &row);
            let paging = incident.and_then(|id| self.incident(id)?.paging);
            alerts.push(Seen { key: key.clone(), row, is_silenced, silence, fires, incident, paging });
        }
        alerts
    }

    fn row_fires(&self, name: &Name, key: &AlarmKey, row: &AlertRow) -> bool {
        match &row.series {
            Some(series) if row.detached.is_some() => series.ended.is_none(),
            Some(series) => self.phase_of(name, &series.subject).is_active(),
            None => {
                self.triggers.alarms().get(&(name.clone(), key.clone())).is_some_and(|alarm| alarm.raised)
            }
        }
    }

    /// Whether an edited trigger may still find the alert of this row again.
    fn may_be_found_again(&self, row: &AlertRow) -> bool {
        row.phase != Phase::Ok
            && row.series.as_ref().is_none_or(|series| series.ended.is_none())
            && (!self.has_incidents() || row.detail.node.iter().all(|node| self.node(node).is_some()))
    }

    /// Gives the row of an expression's result its current labels. The labels of the trigger may have changed, and mutes
    /// and routes match on them.
    fn update_labels(&self, name: &Name, row: &mut AlertRow) {
        let Some(series) = &mut row.series else { return };
        if !matches!(series.subject, Subject::Result { .. }) || row.detached.is_some() {
            return;
        }
        let Some(present) = self.identify(name, &series.subject) else { return };
        let present = versioned::with_peak_severity(self, name, &series.alert, present);
        if present.labels == series.alert.labels {
            return;
        }
        // A higher severity counts as a new firing, because the receivers only know the lower one.
        if self.has_incidents()
            && row.reported == Phase::Firing
            && present.severity() > series.alert.severity()
        {
            row.reported = Phase::Ok;
            row.has_fired = true;
            row.detail.at = self.globals.clock.wall;
        }
        series.alert = present;
    }

    /// The maintenance window or drain that keeps an alert from the receivers.
    fn mute_of(
        &self,
        name: &Name,
        unit: &AlarmKey,
        row: &mut AlertRow,
        environment: &WatchEnvironment<'_>,
    ) -> Option<TriggerHold> {
        match row.alert() {
            Some(alert) => {
                environment.windows().of_part(WindowPart::Messages, WindowTarget::of_alert(name, alert))
            }
            None => alarm_rows::mute_of(self, name, unit, row, environment),
        }
    }
}

/// Gives rows to the alerts that fired before their trigger had receivers.
pub(super) fn raise_missing(state: &mut State, name: &Name) {
    alarm_rows::split_rows(state, name);
    let is_missing = |subject: &Subject| !state.messages.alerts.contains(&(name.clone(), key_of(subject)));
    let firing = state.phases_of(name).filter(|(subject, phase)| phase.is_active() && is_missing(subject));
    let missing: Vec<_> = firing.take(REVIEWED_MAX).map(|(subject, _)| subject.clone()).collect();
    missing.iter().for_each(|subject| state.raise_subject(name, subject));
}
