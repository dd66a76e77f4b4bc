//! Composes the message of a trigger for each of its receivers. `alerts` decides when one is due, and `notifications` sends it.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use super::alerts::{AlertRow, Alerting, Phase, Seen};
use crate::clock::in_words;
use crate::tasks::shorten;
use crate::triggers::firing::DETAIL_BYTES_MAX;
use crate::triggers::own_health::{RECEIVER_LABEL, TRIGGER_LABEL};
use crate::{Notice, State};
use rscaler_command::{Outcome, Rejection, RejectionKind, Reply};
use rscaler_model::{
    Acknowledgement, Alert, Elapsed, EventKind, Held, Kind, Name, Notification, Notify, Occasion, Origin,
    Per, RunAlert, RunAlerts, RunId, Status, Timestamp, stored,
};

const NOTE_BYTES_MAX: usize = 1024;
/// The most alerts that a message lists, and the most bytes that they take beyond those of its details.
const LISTED_MAX: usize = 100;
const LISTED_BYTES_MAX: usize = 48 << 10;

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
    /// All whose last message said that it fires. They hear of the end even if the trigger was changed or deleted.
    pub(crate) receivers: BTreeSet<Name>,
}

/// What a message says about one alert.
#[derive(Clone, Copy)]
struct Mention {
    /// Its index among the rows.
    at: usize,
    news: Option<Phase>,
    /// What the receivers knew before.
    told: Phase,
}

impl State {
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
        let by = origin.actor.clone();
        let at = self.globals.clock.wall;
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

    /// Whether a receiver gets the messages about an alert, by the setting `routes`.
    pub(super) fn is_routed(&self, receiver: &Name, alert: &Alert) -> bool {
        self.globals
            .settings
            .routes
            .get(receiver)
            .is_none_or(|route| route.matches(&self.matched_labels(alert)))
    }

    /// Whether a receiver is to hear of an alert of the trigger `name`.
    pub(super) fn concerns(&self, receiver: &Name, name: &Name, alert: Option<&Alert>) -> bool {
        let Some(alert) = alert else { return true };
        let is_own = || {
            self.settings().notify.contains(receiver) || self.receivers_of_failing(alert).contains(receiver)
        };
        let is_meant =
            !self.is_built_in(name) || is_own() && alert.label(RECEIVER_LABEL) != receiver.as_str();
        is_meant && self.is_routed(receiver, alert)
    }

    /// For the alert of a built-in trigger: the receivers of the trigger that fails.
    fn receivers_of_failing(&self, alert: &Alert) -> &[Name] {
        let trigger = Name::new(alert.label(TRIGGER_LABEL)).ok().and_then(|name| self.trigger(&name));
        trigger.and_then(|it| it.notify.to.as_deref()).unwrap_or_default()
    }

    fn present_receivers(
        &self,
        name: &Name,
        notify: &Notify,
        incident: &Incident,
        alerts: &[Seen],
    ) -> BTreeSet<Name> {
        let further = notify.escalate.iter().filter(|_| incident.is_escalated).flat_map(|it| &it.to);
        let of_built_in = alerts.iter().filter(|_| self.is_built_in(name)).filter_map(|it| it.row.alert());
        let of_failing = of_built_in.flat_map(|alert| self.receivers_of_failing(alert));
        self.receivers(notify.to.as_deref()).iter().chain(further).chain(of_failing).cloned().collect()
    }

    /// Whether receivers or routes have changed so that somebody's last message is no longer true.
    pub(super) fn is_anybody_misinformed(
        &self,
        name: &Name,
        notify: &Notify,
        incident: &Incident,
        alerts: &[Seen],
    ) -> bool {
        if !self.has_series_alerts() {
            return false;
        }
        let told = |to: &Name, counts: fn(&Seen) -> bool| {
            alerts
                .iter()
                .any(|it| it.row.told != Phase::Ok && counts(it) && self.concerns(to, name, it.row.alert()))
        };
        let present = self.present_receivers(name, notify, incident, alerts);
        present.difference(&incident.receivers).any(|to| told(to, |it| !it.is_silenced))
            || incident.receivers.iter().any(|to| !told(to, |_| true))
    }

    /// Tells each receiver what is new among the alerts of a trigger, and notes that they are told.
    pub(super) fn send_alert(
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
            cluster: self.trigger(name).and_then(|it| it.only_cluster()).cloned(),
            since: clock.elapsed,
            last_message: clock.elapsed,
            is_escalated: false,
            acknowledged: None,
            receivers: BTreeSet::new(),
        });
        let mentions = note_as_told(alerts);
        // The person who acknowledged did not know of this one.
        if mentions.iter().any(|it| it.news == Some(Phase::Firing)) && incident.acknowledged.take().is_some()
        {
            incident.since = clock.elapsed;
        }
        incident.last_message = clock.elapsed;
        incident.is_escalated |= occasion == Occasion::Escalation;
        incident.receivers.retain(|action| self.object(Kind::Action, action).is_some());
        let blank = Notification {
            occasion,
            ..Notification::new(
                (Kind::Trigger, name.clone()),
                incident.cluster.clone(),
                Status::Firing,
                incident.id,
            )
        };
        let present = self.present_receivers(name, notify, &incident, alerts);
        let mut letters = Vec::new();
        for receiver in present.union(&incident.receivers.clone()) {
            let own = mentions.iter().filter(|it| self.concerns(receiver, name, alerts[it.at].row.alert()));
            let own: Vec<Mention> = own.copied().collect();
            let knows = incident.receivers.contains(receiver);
            let fires = own.iter().any(|it| alerts[it.at].row.told != Phase::Ok);
            let is_due = if fires {
                let is_loud =
                    own.iter().any(|it| alerts[it.at].row.told != Phase::Ok && !alerts[it.at].is_silenced);
                let has_news = own.iter().any(|it| it.news.is_some());
                let is_wanted = knows && has_news || is_loud && (!knows || occasion != Occasion::Change);
                present.contains(receiver) && (is_wanted || !self.has_series_alerts())
            } else {
                knows || (is_first || self.has_series_alerts()) && own.iter().any(|it| it.told == Phase::Ok)
            };
            if is_due {
                letters.push((receiver.clone(), self.compose(&blank, &own, alerts, knows)));
                if fires {
                    incident.receivers.insert(receiver.clone())
                } else {
                    incident.receivers.remove(receiver)
                };
            }
        }
        let (whole, _) = self.compose(&blank, &mentions, alerts, !is_first);
        row.incident = (whole.status == Status::Firing).then_some(incident);
        row.news_since = None;
        self.announce(&whole, &letters.iter().map(|(receiver, _)| receiver.clone()).collect());
        for (receiver, (message, listed)) in letters {
            self.send_to(&receiver, message.into(), listed);
        }
        self.notify(Notice::Trigger(name.clone()));
    }

    /// The message about these alerts. `knows` says whether the receiver's last message said that the trigger fires.
    fn compose(
        &self,
        blank: &Notification,
        mentions: &[Mention],
        alerts: &mut [Seen],
        knows: bool,
    ) -> (Notification, Option<RunAlerts>) {
        let mut message = blank.clone();
        let hosts = |is_meant: &dyn Fn(&Mention, &AlertRow) -> bool| {
            let nodes = mentions
                .iter()
                .filter(|it| is_meant(it, &alerts[it.at].row))
                .map(|it| alerts[it.at].row.detail.node.clone());
            let mut nodes: Vec<_> = nodes.collect();
            if self.has_series_alerts() {
                nodes.sort();
                nodes.dedup();
            }
            nodes
        };
        let firing = hosts(&|_, row| row.told != Phase::Ok);
        let mut recovered = hosts(&|it, _| it.news == Some(Phase::Ok));
        recovered.retain(|node| !self.has_series_alerts() || firing.binary_search(node).is_err());
        let flapping = hosts(&|it, _| it.news == Some(Phase::Flapping));
        for (named, nodes) in [
            (&mut message.firing, firing),
            (&mut message.recovered, recovered),
            (&mut message.flapping, flapping),
        ] {
            nodes.iter().for_each(|node| named.add(node.as_ref()));
        }
        if message.firing.count == 0 {
            // Without any, its route was changed.
            let is_unwatched =
                mentions.iter().any(|it| alerts[it.at].row.is_unwatched && it.told != Phase::Ok);
            message.status = Status::Recovered;
            if is_unwatched || mentions.is_empty() && self.has_series_alerts() {
                message.occasion = Occasion::Unwatched;
            } else if !knows {
                message.occasion = Occasion::Brief;
            }
        }
        // Details are given of what is new, and then of what else fires.
        let mut order: Vec<&Mention> = mentions.iter().collect();
        order.sort_by_key(|it| {
            let row = &alerts[it.at].row;
            (it.news.is_none(), row.series.as_ref().map(|_| (row.told == Phase::Ok, row.detail.node.clone())))
        });
        let mut listed = RunAlerts { left_out: order.len() as u32, ..RunAlerts::default() };
        let mut bytes = 0;
        for (position, mention) in order.into_iter().take(LISTED_MAX).enumerate() {
            let row = &mut alerts[mention.at].row;
            self.refresh(&message.source.1, row);
            if position < Notification::DETAILS_MAX {
                message.details.push(row.detail.clone());
            } else if bytes > LISTED_BYTES_MAX {
                break;
            }
            let alert = row
                .series
                .as_ref()
                .map(|it| it.alert.clone())
                .unwrap_or_else(|| plain_alert(&message, row).into());
            bytes += alert.bytes();
            listed.alerts.push(RunAlert { alert, since: Some(row.detail.at), fires: row.told != Phase::Ok });
            listed.left_out -= 1;
        }
        (message, self.has_series_alerts().then_some(listed))
    }

    /// Gives a row the present value of its alert, and says what has become of its repair.
    fn refresh(&self, name: &Name, row: &mut AlertRow) {
        let Some(series) = row.series.as_mut().filter(|it| self.phase_of(name, &it.subject).is_active())
        else {
            return;
        };
        let Some(alert) = self.present_alert(name, series) else { return };
        row.detail.text = shorten(&alert.summary(), DETAIL_BYTES_MAX);
        series.alert = alert;
        let Some((trigger, watch)) =
            self.trigger(name).filter(|it| it.has_steps()).zip(self.working_watch(name))
        else {
            return;
        };
        let Some(alarm) = watch.alarm(&watch.unit_of(&series.subject)) else { return };
        let is_of_other = |id: RunId| {
            self.run(id).is_some_and(|run| run.created < row.detail.at)
                && self.alert_of_run(id).is_some_and(|it| it.labels != series.alert.labels)
        };
        let comes_later = trigger.per != Per::Series && alarm.run.is_some_and(is_of_other);
        row.detail.run = alarm.run.filter(|_| alarm.raised && !comes_later);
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
                format!("maintenance window `{window}` holds back its steps")
            }
            (None, Some(why)) if alarm.run.is_none() => format!("its steps have not begun: {why}"),
            (None, _) if comes_later => {
                "the steps ran for an earlier alert, and only `per: series` runs them for each".to_string()
            }
            (None, _) => return,
        };
        row.detail.text = format!("{}; {note}", row.detail.text);
    }
}

/// Notes in the rows that their news are told. Returns what a message has to mention.
fn note_as_told(alerts: &mut [Seen]) -> Vec<Mention> {
    let mention = |(at, Seen { row, is_silenced, .. }): (usize, &mut Seen)| {
        let news = row.news(*is_silenced);
        let told = row.told;
        (row.told, row.has_fired) = (news.unwrap_or(told), false);
        (news.is_some() || told != Phase::Ok).then_some(Mention { at, news, told })
    };
    alerts.iter_mut().enumerate().filter_map(mention).collect()
}

/// The alert for the row of an alarm.
fn plain_alert(message: &Notification, row: &AlertRow) -> Alert {
    let mut alert =
        Alert::new([(rscaler_model::ALERT_NAME.to_string(), message.source.1.to_string())].into(), None);
    alert.annotations.insert("summary".to_string(), row.detail.text.clone());
    alert.node.clone_from(&row.detail.node);
    alert.cluster.clone_from(&message.cluster);
    alert
}

impl Incident {
    /// Why a message is due although nothing has changed.
    pub(super) fn reminder(&self, notify: &Notify, now: Elapsed) -> Option<Occasion> {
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
