//! Composes the message of a trigger for each of its receivers. `alerts` decides when one is due, and `send` sends it.

use std::collections::{BTreeMap, BTreeSet};

use super::alerts::{AlertRow, Alerting, Phase, Seen};
use super::conversation::{Conversation, Reminder};
use super::{detached, unsent, versioned};
use crate::text::{DETAIL_BYTES_MAX, in_words, shorten};
use crate::triggers::built_in::{ALERT_UNTOLD, RECEIVER_LABEL, TRIGGER_LABEL};
use crate::triggers::window_names::hold_named;
use crate::{Notice, State};
use rscaler_command::plans::ThreadId;
use rscaler_model::holds::words;
use rscaler_model::{
    Alert, Detail, Held, Kind, Name, Notification, Notify, Occasion, Per, RunAlert, RunAlerts, RunId,
    Settings, Status, Timestamp,
};

/// A message lists at most `LISTED_MAX` alerts. They may take at most `LISTED_BYTES_MAX` bytes in addition to the message's details.
const LISTED_MAX: usize = 100;
const LISTED_BYTES_MAX: usize = 48 << 10;

/// What a message says about one alert.
#[derive(Clone, Copy)]
pub(super) struct Mention {
    /// The index of the alert among the rows.
    pub(super) at: usize,
    pub(super) news: Option<Phase>,
    /// The phase that the previous message reported.
    previous: Phase,
}

impl Mention {
    /// Whether `reminder` is about this alert.
    fn is_in(&self, reminder: Option<&Reminder>, alerts: &[Seen]) -> bool {
        reminder.is_some_and(|reminder| reminder.is_about(&alerts[self.at]))
    }
}

/// The next message of one thread.
pub(super) struct ThreadMessage {
    thread: ThreadId,
    message: Notification,
    listed: Option<RunAlerts>,
    /// The indexes of the rows that caused this message.
    pub(super) about: Vec<usize>,
}

impl State {
    /// Whether a receiver gets the messages about an alert, by the setting `routes`.
    pub(super) fn is_routed(&self, receiver: &Name, alert: &Alert) -> bool {
        self.globals
            .settings
            .routes
            .get(receiver)
            .is_none_or(|route| route.matches(&self.matched_labels(alert)))
    }

    /// Whether a receiver should be notified of an alert of the trigger `name`.
    pub(super) fn concerns(&self, receiver: &Name, name: &Name, alert: Option<&Alert>) -> bool {
        let Some(alert) = alert else { return true };
        if !self.is_built_in(name) {
            return self.is_routed(receiver, alert);
        }
        let is_about_receiver = alert.label(RECEIVER_LABEL) == receiver.as_str();
        if is_about_receiver || !self.is_receiver_of_built_in(receiver, alert) {
            return false;
        }
        if self.is_routed(receiver, alert) {
            return true;
        }
        // If no route takes an alert of `ALERT_UNTOLD`, ignore the routes. It warns that they drop alerts, so they must not drop it too.
        name.as_str() == ALERT_UNTOLD
            && !self.settings().notify.iter().any(|named| self.is_routed(named, alert))
    }

    /// Whether the settings name this receiver, or it belongs to the failing trigger that the alert is about.
    fn is_receiver_of_built_in(&self, receiver: &Name, alert: &Alert) -> bool {
        let Settings { notify, escalate, .. } = self.settings();
        notify.contains(receiver)
            || escalate.as_ref().is_some_and(|escalation| escalation.to.contains(receiver))
            || self.receivers_of_failing(alert).contains(receiver)
    }

    /// For the alert of a built-in trigger: the receivers of the trigger that fails.
    fn receivers_of_failing(&self, alert: &Alert) -> &[Name] {
        let trigger = Name::new(alert.label(TRIGGER_LABEL)).ok().and_then(|name| self.trigger(&name));
        trigger.and_then(|trigger| trigger.notify.to.as_deref()).unwrap_or_default()
    }

    /// Whether some receiver of a trigger gets the messages about an alert. `None` if the trigger has no receivers.
    pub fn reaches_receiver(&self, name: &Name, alert: &Alert) -> Option<bool> {
        let receivers = self.receivers(self.trigger(name)?.notify.to.as_deref());
        (!receivers.is_empty()).then(|| receivers.iter().any(|to| self.concerns(to, name, Some(alert))))
    }

    /// Whether a receiver is notified only of escalated incidents.
    pub(super) fn is_further(&self, receiver: &Name, notify: &Notify) -> bool {
        let is_named = notify.escalate.as_ref().is_some_and(|escalation| escalation.to.contains(receiver));
        is_named && self.has_incidents() && !self.receivers(notify.to.as_deref()).contains(receiver)
    }

    /// Returns the indexes of the rows of which a receiver should be notified, grouped by the key of their thread.
    fn threads_of(
        &self,
        receiver: &Name,
        (name, notify): (&Name, &Notify),
        alerts: &[Seen],
        among: impl Iterator<Item = usize>,
    ) -> BTreeMap<u64, Vec<usize>> {
        let is_pager = self.is_pager(receiver);
        let is_further = self.is_further(receiver, notify);
        let mut threads: BTreeMap<u64, Vec<usize>> = BTreeMap::new();
        for at in among.filter(|at| self.concerns(receiver, name, alerts[*at].row.alert())) {
            let paging = alerts[at].paging;
            if !is_further || paging.is_none_or(|paging| paging.is_escalated) {
                let key = match paging {
                    Some(paging) if is_pager => paging.key,
                    _ => 0,
                };
                threads.entry(key).or_default().push(at);
            }
        }
        threads
    }

    fn present_receivers(
        &self,
        name: &Name,
        notify: &Notify,
        conversation: &Conversation,
        alerts: &[Seen],
    ) -> BTreeSet<Name> {
        let mut receivers: BTreeSet<Name> = self.receivers(notify.to.as_deref()).iter().cloned().collect();
        if conversation.is_escalated
            && let Some(escalation) = &notify.escalate
        {
            receivers.extend(escalation.to.iter().cloned());
        }
        if self.is_built_in(name) {
            for alert in alerts.iter().filter_map(|seen| seen.row.alert()) {
                receivers.extend(self.receivers_of_failing(alert).iter().cloned());
            }
        }
        receivers
    }

    /// Whether a change of receivers or routes has made the last message to some receiver wrong or incomplete.
    pub(super) fn is_anybody_misinformed(
        &self,
        name: &Name,
        notify: &Notify,
        conversation: &Conversation,
        alerts: &[Seen],
    ) -> bool {
        if !self.has_series_alerts() {
            return false;
        }
        let present = self.present_receivers(name, notify, conversation, alerts);
        for receiver in present.union(&conversation.informed()) {
            let notified = (0..alerts.len()).filter(|at| alerts[*at].row.reported != Phase::Ok);
            let threads = self.threads_of(receiver, (name, notify), alerts, notified);
            let known = conversation.keys_known_to(receiver);
            let lacks_thread = present.contains(receiver)
                && threads.iter().any(|(key, rows)| {
                    !known.contains(key) && rows.iter().any(|at| !alerts[*at].is_silenced)
                });
            if lacks_thread || known.iter().any(|key| !threads.contains_key(key)) {
                return true;
            }
        }
        false
    }

    /// Sends each receiver what is new among the alerts of a trigger.
    pub(super) fn send_alert(
        &mut self,
        name: &Name,
        notify: &Notify,
        reminder: Option<&Reminder>,
        row: &mut Alerting,
        alerts: &mut [Seen],
    ) {
        let clock = self.globals.clock;
        let is_first = row.conversation.is_none();
        let cluster = self.trigger(name).and_then(|trigger| trigger.only_cluster()).cloned();
        let mut conversation = row.conversation.take().unwrap_or_else(|| Conversation::new(cluster, clock));
        let occasion = reminder.map_or(Occasion::Change, |reminder| reminder.occasion);
        let mentions = take_news(alerts);
        conversation.note_message(
            occasion,
            mentions.iter().any(|mention| mention.news == Some(Phase::Firing)),
            clock.elapsed,
        );
        conversation.retain_receivers(|action| self.object(Kind::Action, action).is_some());
        let present = self.present_receivers(name, notify, &conversation, alerts);
        let informed = conversation.informed();
        let further = notify.escalate.iter().flat_map(|escalation| &escalation.to);
        let pagers: Vec<&Name> =
            present.union(&informed).chain(further).filter(|receiver| self.is_pager(receiver)).collect();
        self.note_paging(name, &pagers, &mentions, reminder, alerts);
        let source = (Kind::Trigger, name.clone());
        let blank = Notification::new(source, conversation.cluster.clone(), Status::Firing, conversation.id);
        let by_row: BTreeMap<usize, Mention> =
            mentions.iter().map(|mention| (mention.at, *mention)).collect();
        let mut thread_messages = Vec::new();
        for receiver in present.union(&informed) {
            let mut threads = self.threads_of(receiver, (name, notify), alerts, by_row.keys().copied());
            let known = conversation.keys_known_to(receiver);
            known.iter().for_each(|key| _ = threads.entry(*key).or_default());
            for (key, own) in threads {
                let own: Vec<Mention> = own.iter().map(|at| by_row[at]).collect();
                let knows = known.contains(&key);
                let fires = own.iter().any(|mention| alerts[mention.at].row.reported != Phase::Ok);
                let reminds = own.iter().any(|mention| mention.is_in(reminder, alerts));
                let is_due = if fires {
                    let is_unsilenced = own.iter().any(|mention| {
                        alerts[mention.at].row.reported != Phase::Ok && !alerts[mention.at].is_silenced
                    });
                    let has_news = own.iter().any(|mention| mention.news.is_some());
                    let is_wanted = knows && has_news || is_unsilenced && (!knows || reminds);
                    present.contains(receiver) && (is_wanted || !self.has_series_alerts())
                } else {
                    knows
                        || (is_first || self.has_series_alerts())
                            && own.iter().any(|mention| mention.previous == Phase::Ok)
                };
                if !is_due {
                    continue;
                }
                let thread = ThreadId { trigger: name.clone(), receiver: receiver.clone(), key };
                let is_behind = !knows || self.messages.unsent.contains(&thread);
                let about = own
                    .iter()
                    .filter(|mention| is_behind || mention.news.is_some() || mention.is_in(reminder, alerts))
                    .map(|mention| mention.at)
                    .collect();
                let occasion = if reminds || !self.has_incidents() { occasion } else { Occasion::Change };
                let (message, mut listed) =
                    self.compose(&Notification { occasion, ..blank.clone() }, &own, alerts, knows);
                listed.iter_mut().for_each(|listed| listed.key = key);
                conversation.set_informed(receiver.clone(), key, fires);
                thread_messages.push(ThreadMessage { thread, message, listed, about });
            }
        }
        let (whole, _) = self.compose(&Notification { occasion, ..blank }, &mentions, alerts, !is_first);
        row.conversation = (whole.status == Status::Firing).then_some(conversation);
        row.news_since = None;
        self.announce(
            &whole,
            &thread_messages.iter().map(|composed| composed.thread.receiver.clone()).collect(),
        );
        self.note_not_notified(name, &mentions, &thread_messages, alerts);
        for composed in thread_messages {
            self.post_message(composed, alerts);
        }
        self.notify(Notice::Trigger(name.clone()));
    }

    /// Sends the alerts that still fire in the threads that a plan has requested. New changes keep waiting for their `group_wait`.
    pub(super) fn send_requested(
        &mut self,
        name: &Name,
        notify: &Notify,
        conversation: &Conversation,
        alerts: &mut [Seen],
    ) {
        if self.messages.unsent.is_empty() {
            return;
        }
        let source = (Kind::Trigger, name.clone());
        let blank = Notification::new(source, conversation.cluster.clone(), Status::Firing, conversation.id);
        let present = self.present_receivers(name, notify, conversation, alerts);
        for (receiver, keys) in unsent::requested_keys(self, name, present) {
            let lasting = (0..alerts.len())
                .filter(|at| alerts[*at].row.reported != Phase::Ok && alerts[*at].row.phase != Phase::Ok);
            let mut threads = self.threads_of(&receiver, (name, notify), alerts, lasting);
            for key in keys {
                let about = threads.remove(&key).unwrap_or_default();
                if about.iter().all(|at| self.is_left_out_of_resend(&receiver, notify, &alerts[*at])) {
                    continue;
                }
                let mentions: Vec<Mention> = about
                    .iter()
                    .map(|&at| Mention { at, news: None, previous: alerts[at].row.reported })
                    .collect();
                let (message, listed) = self.compose(&blank, &mentions, alerts, true);
                let listed = listed.map(|listed| RunAlerts { key, ..listed });
                let thread = ThreadId { trigger: name.clone(), receiver: receiver.clone(), key };
                self.post_message(ThreadMessage { thread, message, listed, about }, alerts);
            }
        }
    }

    /// Whether an alert is silenced, or its escalation to this receiver was answered.
    fn is_left_out_of_resend(&self, receiver: &Name, notify: &Notify, seen: &Seen) -> bool {
        // A dropped host gets no reminders, but this is still its first message.
        seen.is_silenced && !detached::is_dropped(self, &seen.row)
            || versioned::is_escalation_answered(self, receiver, notify, seen.incident)
    }

    fn post_message(
        &mut self,
        ThreadMessage { thread, message, listed, about }: ThreadMessage,
        alerts: &[Seen],
    ) {
        let title = message.title();
        let run = versioned::send_alert_message(self, &thread.receiver, message.into(), listed);
        // If the message could not get a run, it is added to the incidents' timelines later, when it gets one.
        if !self.messages.unsent.contains(&thread) {
            self.note_message(&thread.receiver, run, &title, about.iter().map(|at| &alerts[*at]));
        }
    }

    /// Composes the message about these alerts. `knows` is true if the receiver's last message said that the trigger fires.
    fn compose(
        &self,
        blank: &Notification,
        mentions: &[Mention],
        alerts: &mut [Seen],
        knows: bool,
    ) -> (Notification, Option<RunAlerts>) {
        let mut message = blank.clone();
        let firing = self.hosts_of(mentions, alerts, |mention| alerts[mention.at].row.reported != Phase::Ok);
        let mut recovered = self.hosts_of(mentions, alerts, |mention| mention.news == Some(Phase::Ok));
        recovered.retain(|node| !self.has_series_alerts() || firing.binary_search(node).is_err());
        let flapping = self.hosts_of(mentions, alerts, |mention| mention.news == Some(Phase::Flapping));
        for (named, nodes) in [
            (&mut message.firing, firing),
            (&mut message.recovered, recovered),
            (&mut message.flapping, flapping),
        ] {
            nodes.iter().for_each(|node| named.add(node.as_ref()));
        }
        if message.firing.count == 0 {
            // If there are no mentions, the route of the receiver was changed.
            let is_unwatched = mentions
                .iter()
                .any(|mention| alerts[mention.at].row.is_unwatched && mention.previous != Phase::Ok);
            message.status = Status::Recovered;
            if is_unwatched || mentions.is_empty() && self.has_series_alerts() {
                message.occasion = Occasion::Unwatched;
            } else if !knows {
                message.occasion = Occasion::Brief;
            }
        }
        // The details list the new alerts first, and then the other alerts that fire.
        let mut order: Vec<&Mention> = mentions.iter().collect();
        order.sort_by_key(|mention| {
            let row = &alerts[mention.at].row;
            (
                mention.news.is_none(),
                row.series.as_ref().map(|_| (row.reported == Phase::Ok, row.detail.node.clone())),
            )
        });
        let mut listed = RunAlerts { left_out: order.len() as u32, ..RunAlerts::default() };
        let mut bytes = 0;
        for (position, mention) in order.into_iter().take(LISTED_MAX).enumerate() {
            let Seen { row, incident, .. } = &mut alerts[mention.at];
            self.refresh(&message.source.1, row);
            if position < Notification::DETAILS_MAX {
                message.details.push(row.detail.clone());
            } else if bytes > LISTED_BYTES_MAX {
                break;
            }
            let alert = row.series.as_ref().map(|series| series.alert.clone()).unwrap_or_else(|| {
                plain_alert(&message.source.1, message.cluster.as_ref(), &row.detail).into()
            });
            bytes += alert.bytes();
            listed.alerts.push(RunAlert {
                alert,
                since: Some(row.detail.at),
                fires: row.reported != Phase::Ok,
                incident: *incident,
            });
            listed.left_out -= 1;
        }
        (message, self.has_series_alerts().then_some(listed))
    }

    /// The hosts of the mentions that pass `is_selected`.
    fn hosts_of(
        &self,
        mentions: &[Mention],
        alerts: &[Seen],
        is_selected: impl Fn(&Mention) -> bool,
    ) -> Vec<Option<Name>> {
        let selected = mentions.iter().filter(|mention| is_selected(mention));
        let mut nodes: Vec<_> = selected.map(|mention| alerts[mention.at].row.detail.node.clone()).collect();
        if self.has_series_alerts() {
            nodes.sort();
            nodes.dedup();
        }
        nodes
    }

    /// Gives a row the present value of its alert, and says what has become of its repair.
    fn refresh(&self, name: &Name, row: &mut AlertRow) {
        if row.detached.is_some() {
            return;
        }
        let Some(series) =
            row.series.as_mut().filter(|series| self.phase_of(name, &series.subject).is_active())
        else {
            return;
        };
        let Some(alert) = self.present_alert(name, series) else { return };
        row.detail.text = shorten(&alert.summary(), DETAIL_BYTES_MAX);
        series.alert = alert;
        let Some((trigger, watch)) =
            self.trigger(name).filter(|trigger| trigger.has_repair()).zip(self.working_watch(name))
        else {
            return;
        };
        let Some(alarm) = watch.alarm(&watch.unit_of(&series.subject)) else { return };
        let comes_later = trigger.per != Per::Series
            && alarm.run.is_some_and(|run| self.is_run_of_earlier_alert(run, &series.alert, row.detail.at));
        row.detail.run = if alarm.raised && !comes_later { alarm.run } else { None };
        let cooldown_left =
            alarm.fired.map(|fired| (fired + trigger.cooldown).since(self.globals.clock.wall));
        let note = match (&alarm.held, &alarm.refused) {
            (Some(Held::Cooldown), _) => {
                format!(
                    "the last repair did not last, and the cooldown holds back the next for {}",
                    in_words(cooldown_left.unwrap_or_default())
                )
            }
            (Some(Held::Maintenance(window)), _) => {
                let subjects = watch.active_of(&watch.unit_of(&series.subject));
                words::steps_held(&hold_named(self, name, window, subjects))
            }
            (None, Some(why)) if alarm.run.is_none() => format!("its steps have not begun: {why}"),
            (None, _) if comes_later => {
                "the steps ran for an earlier alert, and only `per: series` runs them for each".to_string()
            }
            (None, _) => return,
        };
        row.detail.text = format!("{}; {note}", row.detail.text);
    }

    /// Whether a run was created before `alert` fired, and for an alert with other labels.
    fn is_run_of_earlier_alert(&self, id: RunId, alert: &Alert, fired: Timestamp) -> bool {
        self.run(id).is_some_and(|run| run.created < fired)
            && self.alert_of_run(id).is_some_and(|other| other.labels != alert.labels)
    }
}

/// Marks the pending changes of the rows as reported, and returns the alerts that the message must mention.
fn take_news(alerts: &mut [Seen]) -> Vec<Mention> {
    let mut mentions = Vec::new();
    for (at, Seen { row, is_silenced, .. }) in alerts.iter_mut().enumerate() {
        let news = row.news(*is_silenced);
        let previous = row.reported;
        row.reported = news.unwrap_or(previous);
        row.has_fired = false;
        if news.is_some() || previous != Phase::Ok {
            mentions.push(Mention { at, news, previous });
        }
    }
    mentions
}

/// Builds an alert for a row that stands for a whole alarm, and so has no alert of its own.
pub(super) fn plain_alert(trigger: &Name, cluster: Option<&Name>, detail: &Detail) -> Alert {
    let mut alert = Alert::new([(rscaler_model::ALERT_NAME.to_string(), trigger.to_string())].into(), None);
    alert.annotations.insert("summary".to_string(), detail.text.clone());
    alert.node.clone_from(&detail.node);
    alert.cluster = cluster.cloned();
    alert
}
