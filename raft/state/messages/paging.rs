//! Ties the alerts of a trigger to their incidents: which are due for a reminder, who was notified, and when one is over.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use super::alerts::{AlertRow, Phase, Seen};
use super::compose::{Mention, ThreadMessage, plain_alert};
use super::conversation::{Conversation, Reminder};
use super::{check, versioned};
use crate::incidents::{Place, server_of};
use crate::text::{DETAIL_BYTES_MAX, shorten};
use crate::triggers::window_names::hold_named;
use crate::{State, servers};
use rscaler_command::built_in::CAUSED_BY_HOST;
use rscaler_model::holds::words;
use rscaler_model::{
    Alarm, Alert, Elapsed, EntryKind, EventKind, Held, IncidentEnd, IncidentEntry, Kind, MessageReader, Name,
    Notify, Occasion, Paging, RunId, RunState, Silence, Timestamp,
};

/// The placeholder key of a check's incident that has not matched any pager's route yet. If it shared the key of the incidents that began
/// with it, a later rise in severity would only update an alert that somebody has acknowledged.
const NO_KEY: u64 = u64::MAX;
/// How many events are searched for the deletion of a counter, for each alert that ends.
const RECENT_EVENTS: usize = 50;

impl State {
    /// Whether a receiver keeps one alert for each key, which people acknowledge there.
    pub(super) fn is_pager(&self, receiver: &Name) -> bool {
        check::reader_of(self, receiver) == MessageReader::Pager
    }

    /// Returns a trigger's notification options, with defaults from the settings. A trigger with `notify: []` is meant to be silent, so it
    /// gets no defaults.
    pub(super) fn notify_with_defaults(&self, name: &Name) -> Notify {
        let mut notify = self.trigger(name).map(|trigger| trigger.notify.clone()).unwrap_or_default();
        if notify.to.as_ref().is_none_or(|to| !to.is_empty()) {
            notify.repeat = versioned::own_repeat(self, name, &notify).or(self.settings().repeat);
            notify.escalate = notify.escalate.or_else(|| self.settings().escalate.clone());
        }
        notify
    }

    pub(super) fn incident_of_row(&self, name: &Name, row: &AlertRow) -> Option<u64> {
        if let Some(alert) = row.alert() {
            return self.incident_among(
                name,
                Place::of(row.detail.node.as_ref(), alert.cluster.as_ref()),
                alert,
            );
        }
        let cluster = self.trigger(name).and_then(|trigger| trigger.only_cluster());
        self.incident_at(name, Place::of(row.detail.node.as_ref(), cluster))
    }

    /// Adds a row that has begun to fire to its incident.
    pub(super) fn join_row(&mut self, name: &Name, row: &AlertRow) -> u64 {
        let cluster = self.trigger(name).and_then(|trigger| trigger.only_cluster());
        let alert = row.alert().cloned().unwrap_or_else(|| plain_alert(name, cluster, &row.detail));
        let began = match row.series.as_ref().map(|series| self.phase_of(name, &series.subject)) {
            Some(
                rscaler_model::Phase::Firing { held_since, .. }
                | rscaler_model::Phase::Recovering { held_since, .. },
            ) => held_since,
            _ => row.detail.at,
        };
        let id = if versioned::has_own_incident(self, name, &alert) {
            self.join_incident_of_check(name, &alert, began, row.detail.at)
        } else {
            self.join_incident(name, &alert, began, row.detail.at)
        };
        // A repair may have started before the alert was stored, so add it to the incident now.
        let watch = self.triggers.watching().get(name).zip(row.series.as_ref());
        let alarm = watch.and_then(|(watch, series)| watch.alarm(&watch.unit_of(&series.subject))).cloned();
        if let Some(run) =
            alarm.as_ref().filter(|alarm| alarm.raised).and_then(|alarm| alarm.run).or(row.detail.run)
            && self.run(run).is_some_and(|run| run.finished.is_none_or(|at| at >= row.detail.at))
        {
            self.add_repair(run);
        }
        if let Some(why) = alarm.and_then(|alarm| self.why_steps_wait(name, row, alarm))
            && self.trigger(name).is_some_and(|trigger| trigger.has_repair())
        {
            self.note_in_incident(id, &why);
        }
        id
    }

    /// Explains why the steps of an alarm have not begun. `None` if nothing holds them back.
    fn why_steps_wait(&self, name: &Name, row: &AlertRow, alarm: Alarm) -> Option<String> {
        match alarm.held {
            Some(Held::Cooldown) => Some("the cooldown holds back its steps".to_string()),
            Some(Held::Maintenance(window)) => {
                let watch = self.triggers.watching().get(name)?;
                let series = row.series.as_ref()?;
                let subjects = watch.active_of(&watch.unit_of(&series.subject));
                Some(words::steps_held(&hold_named(self, name, &window, subjects)))
            }
            None if alarm.run.is_some() => None,
            None => alarm.refused.map(|why| format!("its steps have not begun: {why}")),
        }
    }

    /// Creates incidents for the alerts that fired before incidents were supported. Pagers keep these alerts under the key of the trigger.
    pub(super) fn adopt_alerts(
        &mut self,
        name: &Name,
        conversation: Option<&Conversation>,
        alerts: &mut [Seen],
    ) {
        if !self.has_incidents() {
            return;
        }
        for seen in alerts.iter_mut().filter(|seen| seen.row.phase != Phase::Ok && seen.paging.is_none()) {
            let id = seen.incident.unwrap_or_else(|| self.join_row(name, &seen.row));
            let is_new = self.incident(id).is_some_and(|incident| incident.paging.is_none());
            if let Some(old) = conversation
                && is_new
                && seen.row.reported != Phase::Ok
            {
                let Conversation { since, last_message, is_escalated, .. } = *old;
                self.set_paging(id, Paging { key: 0, since, last_message, is_escalated });
                old.acknowledged
                    .iter()
                    .for_each(|acknowledgement| self.set_acknowledged(id, acknowledgement.clone()));
            }
            seen.incident = Some(id);
        }
        self.read_paging(alerts);
    }

    fn read_paging(&self, alerts: &mut [Seen]) {
        for seen in alerts {
            seen.paging = seen.incident.and_then(|id| self.incident(id)?.paging);
        }
    }

    /// Returns the reminder for the incidents that nobody has acknowledged in time. All incidents are repeated together, so that a chat
    /// gets one message.
    pub(super) fn reminder(
        &self,
        notify: &Notify,
        conversation: &Conversation,
        alerts: &[Seen],
    ) -> Option<Reminder> {
        let now = self.globals.clock.elapsed;
        let mut lasting = alerts.iter().filter(|seen| seen.fires && !seen.is_silenced);
        if !self.has_incidents() {
            return lasting.next().and_then(|_| conversation.reminder(notify, now));
        }
        let waiting: BTreeMap<u64, Paging> = lasting
            .filter_map(|seen| seen.incident.filter(|id| self.is_unacknowledged(*id)).zip(seen.paging))
            .collect();
        let escalating: BTreeSet<u64> = waiting
            .iter()
            .filter(|(_, paging)| is_escalation_due(paging, notify, now))
            .map(|(id, _)| *id)
            .collect();
        if !escalating.is_empty() {
            return Some(Reminder { occasion: Occasion::Escalation, incidents: Some(escalating) });
        }
        let repeat = notify.repeat?;
        let is_due = waiting.values().any(|paging| now.since(paging.last_message) >= repeat);
        is_due
            .then(|| Reminder { occasion: Occasion::Repeat, incidents: Some(waiting.into_keys().collect()) })
    }

    fn is_unacknowledged(&self, id: u64) -> bool {
        self.incident(id).is_some_and(|incident| incident.acknowledged.is_none())
    }

    /// Whether the incident of an alert gets its key with this message.
    fn needs_key(&self, name: &Name, pagers: &[&Name], seen: &Seen) -> bool {
        if seen.paging.is_some_and(|paging| paging.key != NO_KEY) {
            return false;
        }
        pagers.is_empty()
            || !seen.incident.and_then(|id| self.incident(id)).is_some_and(|incident| incident.is_of_check)
            || pagers.iter().any(|pager| self.concerns(pager, name, seen.row.alert()))
    }

    /// Records in the incidents of a message that the message is sent. The incidents that reach the `pagers` for the first time share one
    /// key.
    pub(super) fn note_paging(
        &mut self,
        name: &Name,
        pagers: &[&Name],
        mentions: &[Mention],
        reminder: Option<&Reminder>,
        alerts: &mut [Seen],
    ) {
        let now = self.globals.clock.elapsed;
        let fresh = mentions
            .iter()
            .map(|mention| &alerts[mention.at])
            .filter(|seen| self.needs_key(name, pagers, seen));
        let fresh: BTreeSet<u64> = fresh.filter_map(|seen| seen.incident).collect();
        let shared_key = fresh.first().copied().unwrap_or_default();
        for id in &fresh {
            if let Some(paging) =
                self.incident(*id).and_then(|incident| incident.paging).filter(|paging| paging.key == NO_KEY)
            {
                self.set_paging(*id, Paging { key: shared_key, ..paging });
            }
        }
        for Mention { at, news, .. } in mentions {
            let seen = &alerts[*at];
            let reminder = reminder.filter(|reminder| reminder.is_about(seen));
            if news.is_none() && reminder.is_none() {
                continue;
            }
            let Some(id) = seen.incident else { continue };
            let Some(incident) = self.incident(id) else { continue };
            let key = if fresh.contains(&id) { shared_key } else { NO_KEY };
            let mut paging =
                incident.paging.unwrap_or(Paging { key, since: now, last_message: now, is_escalated: false });
            let is_unknown = incident
                .acknowledged
                .as_ref()
                .is_some_and(|acknowledgement| acknowledgement.at <= seen.row.detail.at);
            if *news == Some(Phase::Firing) && is_unknown && seen.paging.is_some() {
                paging.since = now;
                self.withdraw_acknowledgement(id);
            }
            paging.last_message = now;
            paging.is_escalated |= reminder.is_some_and(|reminder| reminder.occasion == Occasion::Escalation);
            self.set_paging(id, paging);
        }
        self.read_paging(alerts);
    }

    /// Writes a message into the incidents of these alerts.
    pub(super) fn note_message<'a>(
        &mut self,
        receiver: &Name,
        run: Option<RunId>,
        title: &str,
        about: impl Iterator<Item = &'a Seen>,
    ) {
        let mut texts: BTreeMap<u64, String> = BTreeMap::new();
        for (id, seen) in about.filter_map(|seen| Some((seen.incident?, seen))) {
            let text = texts.entry(id).or_insert_with(|| title.to_string());
            if text.len() < DETAIL_BYTES_MAX {
                *text = format!("{text}\n{}", seen.row.detail.text);
            }
        }
        let finished = run
            .and_then(|run| self.run(run))
            .map_or(Some(RunState::Failed), |run| run.finished.map(|_| run.state));
        let blank = IncidentEntry::new(self.globals.clock.wall, EntryKind::Message, receiver.as_str());
        for (id, text) in texts {
            let output = shorten(&text, 2 * DETAIL_BYTES_MAX);
            self.add_entry(id, IncidentEntry { run, outcome: finished, output, ..blank.clone() });
        }
    }

    /// Adds a note to each incident whose new alert is in none of the messages, with the reason.
    pub(super) fn note_not_notified(
        &mut self,
        name: &Name,
        mentions: &[Mention],
        thread_messages: &[ThreadMessage],
        alerts: &[Seen],
    ) {
        let reported: BTreeSet<usize> =
            thread_messages.iter().flat_map(|composed| &composed.about).copied().collect();
        let has_receivers = self
            .trigger(name)
            .is_some_and(|trigger| !self.receivers(trigger.notify.to.as_deref()).is_empty());
        let why = if has_receivers { "no route takes its alert" } else { "its trigger has no receiver" };
        let unreported = mentions
            .iter()
            .filter(|mention| mention.news == Some(Phase::Firing) && !reported.contains(&mention.at));
        for id in unreported.filter_map(|mention| alerts[mention.at].incident) {
            self.note_in_incident(id, &format!("nobody was told: {why}"));
        }
    }

    /// Ends the incidents of a trigger of which no alert fires any more.
    pub(super) fn end_incidents(&mut self, name: &Name, alerts: &[Seen]) {
        let mut rows: BTreeMap<u64, Vec<&Seen>> =
            self.current_incidents_of(name).map(|(id, _)| (id, Vec::new())).collect();
        for (id, seen) in alerts.iter().filter_map(|seen| Some((seen.incident?, seen))) {
            rows.entry(id).or_default().push(seen);
        }
        for (id, own) in rows {
            let lasting: Vec<&Seen> =
                own.iter().copied().filter(|seen| seen.row.phase != Phase::Ok).collect();
            if !lasting.is_empty() {
                let firing = Vec::from_iter(lasting.iter().filter_map(|seen| seen.row.alert()));
                let heading = versioned::next_heading(self, id, &firing);
                self.follow_alert(id, heading);
                versioned::note_silence(self, id, &lasting);
                continue;
            }
            let last = own.iter().copied().max_by_key(|seen| ended_at(seen));
            let how = if last.is_none_or(|seen| seen.row.is_unwatched) {
                IncidentEnd::Removed
            } else {
                IncidentEnd::Recovered
            };
            let at = last.and_then(ended_at).unwrap_or(self.globals.clock.wall);
            self.end_incident(id, at, how, own.iter().all(|seen| seen.row.news(false).is_none()));
        }
    }
}

/// Stores the reason for silence in an incident if all its `lasting` alerts are silenced, and adds that reason to its timeline.
pub(super) fn note_silence(state: &mut State, id: u64, lasting: &[&Seen]) {
    let silences: Option<Vec<&Silence>> = lasting.iter().map(|seen| seen.silence.as_ref()).collect();
    let silence = silences.and_then(|all| all.first().copied());
    if state.incident(id).is_none_or(|incident| incident.silence.as_ref() == silence) {
        return;
    }
    state.set_silence(id, silence.cloned());
    if let Some(silence) = silence {
        state.note_in_incident(id, &format!("no notifications are sent because of {silence}"));
    }
}

/// Returns a trigger's own reminder interval. For a built-in trigger the setting `repeat` overrides it, because nobody can edit the
/// trigger.
pub(super) fn own_repeat(state: &State, trigger: &Name, notify: &Notify) -> Option<Duration> {
    if state.is_built_in(trigger) { state.settings().repeat.or(notify.repeat) } else { notify.repeat }
}

/// In messages, an alert keeps its highest severity until it ends. Otherwise it would leave a pager's route with each fall, and
/// page again with each rise. Only an edit of the trigger's own label lowers it, or the end of a host's outage: the
/// warning that remains may last for weeks.
pub(super) fn with_peak_severity(
    state: &State,
    trigger: &Name,
    earlier: &Alert,
    mut present: Arc<Alert>,
) -> Arc<Alert> {
    let Some(peak) = earlier.labels.get("severity") else { return present };
    if present.severity() >= earlier.severity() || earlier.annotations.contains_key(CAUSED_BY_HOST) {
        return present;
    }
    let declared = state.object(Kind::Trigger, trigger).and_then(|object| object.meta.labels.get("severity"));
    if declared != present.labels.get("severity") {
        Arc::make_mut(&mut present).labels.insert("severity".to_string(), peak.clone());
    }
    present
}

/// Whether an alert is about a counter that was deleted, or a server that is no longer watched. For a built-in alert, also if the
/// counter no longer covers the alert's cluster.
pub(super) fn is_check_removed(state: &State, trigger: &Name, alert: &Alert) -> bool {
    if is_server_unwatched(state, trigger, alert) {
        return true;
    }
    if !state.is_built_in(trigger) {
        return Name::new(alert.label("job")).is_ok_and(|job| is_deleted_counter(state, job));
    }
    let Ok(counter) = Name::new(alert.label("counter")) else { return false };
    let is_read =
        state.counter(&counter).is_some_and(|spec| alert.cluster.iter().all(|cluster| spec.covers(cluster)));
    !is_read
}

fn is_server_unwatched(state: &State, trigger: &Name, alert: &Alert) -> bool {
    let counter =
        alert.labels.get("counter").or(alert.labels.get("job")).and_then(|label| Name::new(label).ok());
    let Some((node, counter)) = alert.node.as_ref().zip(counter) else { return false };
    let server = server_of(alert).map(String::as_str);
    let jvm = alert.label("instance").split_once('/').map(|(_, jvm)| jvm);
    let container = format!("{}/{}", alert.label("engine"), alert.label("name"));
    let named = servers::named_for(state, node, &counter);
    let names = [server, jvm, Some(alert.label("engine")), Some(&container)];
    // In the alert of another trigger, the label `server` may mean something else.
    let is_of_pack = state.is_built_in(trigger) || alert.labels.contains_key("pack");
    names.into_iter().any(|name| servers::is_ignored(&named, name))
        || server.is_some_and(|server| is_of_pack && servers::has_left(state, node, &counter, server))
}

/// Whether a recent event shows that the counter `job` was deleted. A missing counter is not enough, because the `job` of an agent's
/// samples names no counter either.
fn is_deleted_counter(state: &State, job: Name) -> bool {
    if state.counter(&job).is_some() {
        return false;
    }
    let deletion = EventKind::Deleted(Kind::Counter, job);
    state.events_before(None).take(RECENT_EVENTS).any(|event| event.kind == deletion)
}

fn is_escalation_due(paging: &Paging, notify: &Notify, now: Elapsed) -> bool {
    !paging.is_escalated
        && notify.escalate.as_ref().is_some_and(|escalation| now.since(paging.since) >= escalation.after)
}

/// When an alert stopped firing. `None` if it still fires, and for the row of an alarm.
fn ended_at(seen: &Seen) -> Option<Timestamp> {
    seen.row.series.as_ref()?.ended
}
