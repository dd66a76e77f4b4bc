//! What a message says, in the form that templates and the receivers of webhooks see.

use std::collections::{BTreeMap, BTreeSet};

use rscaler_model::{
    IncidentEnd, Kind, Name, Named, Notification, Occasion, Run, Severity, Task, Timestamp, When,
};
use rscaler_state::{AnnouncedAlert, Announcement, SCHEDULE_KEY, State};
use rscaler_types::Time;
use serde::Serialize;

use super::alerts::{self, Alert};
use super::failures;
use super::incidents::{Incident, first_lines_of_evidence};

/// The text explains at most this many alerts or failures with more than one line.
const EXPLAINED_MAX: usize = 3;
const TIME: &str = "%b %d %H:%M:%S UTC";

/// One message. Its fields are the variables of templates, and the body of a webhook without a preset.
#[derive(Clone, Debug, Default, Serialize)]
pub(super) struct Message {
    /// Identifies the message. It is the same for each attempt to send it.
    pub(super) id: String,
    /// Identifies the incident. It is the same for all messages from the first firing to the recovery.
    pub(super) incident: String,
    /// Messages that replace each other have the same key. Pagers keep one alert for each key.
    pub(super) key: String,
    /// `firing`, `recovered`, `failed`, `waiting`, or `info` if no trigger and no failure is behind it.
    pub(super) status: &'static str,
    /// `change`, `brief`, `repeat`, `escalation`, `unwatched`, `step`, `gave-up` or `heartbeat`.
    pub(super) occasion: &'static str,
    /// A one-line summary.
    pub(super) title: String,
    /// Everything except the title, as lines of plain text.
    pub(super) text: String,
    /// When the control plane decided to send it.
    pub(super) at: Time,
    /// The trigger that it is about.
    pub(super) trigger: Option<Name>,
    /// The schedule that it is about.
    pub(super) schedule: Option<Name>,
    /// The cluster that it is about.
    pub(super) cluster: Option<Name>,
    /// The description of the trigger or schedule.
    pub(super) description: String,
    /// The labels of the trigger or schedule.
    pub(super) labels: BTreeMap<String, String>,
    /// All alarms that are firing.
    pub(super) firing: Hosts,
    /// What has recovered since the last message.
    pub(super) recovered: Hosts,
    /// The alarms that have begun to flap since the last message.
    pub(super) flapping: Hosts,
    /// The first few firings or failures.
    pub(super) details: Vec<Detail>,
    /// The first 100 alerts: those that have begun or ended, and then the others that fire.
    pub(super) alerts: Vec<Alert>,
    /// The number of alerts that did not fit into `alerts`.
    pub(super) alerts_left_out: u32,
    /// The incidents of those alerts.
    pub(super) incidents: Vec<Incident>,
    /// The highest of the alerts' labels `severity`.
    pub(super) severity: Option<Severity>,
    /// The run that sends it.
    pub(super) run: u64,
    /// The page of its incident, or else of its incidents, trigger, schedule or run, if the settings have a `public_url`.
    pub(super) url: Option<String>,
    /// The values of the action's parameters.
    pub(super) params: BTreeMap<String, String>,
    #[serde(skip)]
    pub(super) alert: AlertFacts,
}

/// Additional data for receivers that keep track of open alerts.
#[derive(Clone, Debug, Default)]
pub(super) struct AlertFacts {
    /// Whether a person tests the action.
    pub(super) is_test: bool,
    /// Whether it reports a change in an alert that its receiver has already.
    pub(super) updates_open_alert: bool,
    /// When the incident began.
    pub(super) since: Time,
    /// The labels that Alertmanagers get. They are the same for all messages of an incident.
    pub(super) labels: BTreeMap<String, String>,
    /// Whether its trigger has an expression, or is built in.
    pub(super) is_of_expression: bool,
    /// For an Alertmanager: all alerts of the trigger, also those that the message does not list.
    /// `None` if the message is one alert.
    pub(super) series: Option<Vec<AnnouncedAlert>>,
    /// The value of the setting `external_labels`.
    pub(super) external_labels: BTreeMap<String, String>,
}

/// Some alarms of a trigger.
#[derive(Clone, Debug, Default, Serialize)]
pub(super) struct Hosts {
    /// The number of alarms.
    pub(super) count: u32,
    /// The host names of the first 200 alarms.
    pub(super) hosts: Vec<Name>,
}

/// One firing, or one failed run.
#[derive(Clone, Debug, Default, Serialize)]
pub(super) struct Detail {
    /// The node that it is about.
    pub(super) host: Option<Name>,
    /// What was measured, or what has failed.
    pub(super) text: String,
    /// When that was.
    pub(super) at: Time,
    /// The counter that made the trigger fire.
    pub(super) counter: Option<String>,
    /// The instance of the counter that made the trigger fire.
    pub(super) instance: Option<String>,
    /// At most 60 values of the counter, starting half an hour before, oldest first.
    pub(super) values: Vec<f64>,
    /// The run that the firing started, or that has failed.
    pub(super) run: Option<u64>,
    /// For a run that has failed: the exit status of its command.
    pub(super) exit_status: Option<i32>,
    /// The last lines that this command has printed.
    pub(super) output: String,
    /// The page of that run, or else of the host.
    pub(super) url: Option<String>,
}

impl Message {
    /// The message that a task sends, without `params`. `None` if its run is gone.
    pub(super) fn of(state: &State, task: &Task) -> Option<Message> {
        let run = state.run(task.run)?;
        // The id includes the run's creation time, because task numbers are used again after a restore.
        let id = format!("{}-{}", run.created.0, task.id.0);
        let (title, text) = match (&run.cause, run.steps.len()) {
            (rscaler_model::Cause::Person(_), 1) => {
                ("Test message from rscaler".to_string(), "If you read this, the action works.".to_string())
            }
            _ => (
                format!("Run {} has reached step {}", run.id, task.step + 1),
                run.reason.clone().unwrap_or_default(),
            ),
        };
        let mut message = Message {
            incident: id.clone(),
            key: format!("rscaler-{id}"),
            id,
            status: "info",
            occasion: "change",
            title,
            text,
            at: run.created.into(),
            cluster: run.scope.cluster.clone(),
            schedule: run.cause.schedule().cloned(),
            run: run.id.0,
            url: link(state, &format!("runs/{}", run.id)),
            ..Message::default()
        };
        if let Some(notification) = state.notification_of(task) {
            let (listed, left_out) = state.alerts_of_run(run);
            message.alerts = listed.iter().map(|listed| Alert::new(listed, message.at)).collect();
            message.alerts_left_out = left_out;
            message.add_incidents(state);
            message.add_notification(state, &notification);
            match state.key_of_message(run) {
                0 => {}
                SCHEDULE_KEY => message.key = format!("rscaler-schedule-{}", notification.source.1),
                key => message.key = format!("{}-{key}", message.key),
            }
            let receiver = run.steps.get(task.step as usize).and_then(|step| step.action.as_ref());
            message.add_headline(state, &notification, receiver);
            let incidents = listed.iter().filter_map(|alert| state.incident(alert.incident?));
            message.alert.updates_open_alert = (message.status, message.occasion) == ("firing", "change")
                && receiver.is_some_and(|receiver| {
                    incidents.into_iter().any(|incident| rscaler_state::has_accepted(receiver, incident))
                });
        } else {
            message.alert.is_test =
                matches!(run.cause, rscaler_model::Cause::Person(_)) && run.steps.len() == 1;
            if run.steps.get(task.step as usize).is_some_and(|step| step.when == When::Failed) {
                message.describe_failure(state, run);
            }
        }
        Some(message)
    }

    /// Describes the failure, for a step that runs because an earlier one has failed.
    fn describe_failure(&mut self, state: &State, run: &Run) {
        let job = run.job.as_ref().map(|job| format!(" of job `{}`", job.name)).unwrap_or_default();
        self.status = "failed";
        self.title = format!("Run {}{job} has failed", run.id);
        let text = run.reason.clone().unwrap_or_default();
        let mut detail = Detail {
            text,
            at: state.clock().wall.into(),
            run: Some(run.id.0),
            url: self.url.clone(),
            ..Detail::default()
        };
        failures::explain(state, run.id, &mut detail);
        self.details = vec![detail];
        self.name_at_most(usize::MAX);
    }

    /// What the setting `heartbeat` sends.
    pub(super) fn heartbeat(state: &State) -> Message {
        let at = state.clock().wall;
        let working = state.sessions().count();
        let all = state.peers().count();
        Message {
            id: format!("heartbeat-{}", at.0),
            incident: "heartbeat".to_string(),
            key: "rscaler-heartbeat".to_string(),
            status: "info",
            occasion: "heartbeat",
            title: "rscaler is working".to_string(),
            text: format!("{working} of {all} peers work."),
            at: at.into(),
            url: link(state, ""),
            ..Message::default()
        }
    }

    /// Adds what the Alertmanager `receiver` has to know of the trigger.
    pub(super) fn add_series(&mut self, state: &State, receiver: &Name) {
        let is_of_incident = ["firing", "recovered"].contains(&self.status) && self.occasion != "step";
        if is_of_incident && let Some(trigger) = &self.trigger {
            self.alert.series = state.announced_alerts(trigger, receiver);
        }
        self.alert.external_labels = state.settings().external_labels.clone();
    }

    /// The last message of an incident, to be sent again without a run.
    pub(super) fn again(state: &State, announcement: &Announcement) -> Message {
        let mut notification = announcement.message.clone();
        // The series are dropped, because a resent alert has no graph.
        notification.details.iter_mut().for_each(|detail| detail.series = None);
        let mut message = Message {
            at: announcement.at.into(),
            cluster: notification.cluster.clone(),
            ..Message::default()
        };
        message.add_notification(state, &notification);
        message.alert.labels.clone_from(&announcement.labels);
        message
    }

    /// Rewrites the text with at most `names_max` alerts, and at most as many names in each list of hosts.
    pub(super) fn name_at_most(&mut self, names_max: usize) {
        // Other messages have a text of their own.
        if self.status != "info" {
            self.text = self.in_lines(names_max).join("\n");
        }
    }

    fn add_incidents(&mut self, state: &State) {
        for alert in &mut self.alerts {
            let Some((id, stored)) = alert.incident.and_then(|id| Some((id, state.incident(id)?))) else {
                continue;
            };
            if self.incidents.iter().all(|incident| incident.id != id) {
                self.incidents.push(Incident::new(
                    state,
                    id,
                    stored,
                    self.at.0,
                    link(state, &format!("incidents/{id}")),
                ));
            }
            let own = self.incidents.iter().find(|incident| incident.id == id);
            alert.evidence = first_lines_of_evidence(state, stored, &alert.labels);
            alert.began = own.map(|incident| incident.began);
            alert.ended = own.and_then(|incident| incident.ended);
        }
    }

    fn add_notification(&mut self, state: &State, notification: &Notification) {
        let (kind, name) = &notification.source;
        self.incident = format!("{kind}-{name}-{}", notification.incident.0);
        self.status = match notification.status {
            rscaler_model::Status::Firing => "firing",
            rscaler_model::Status::Recovered => "recovered",
            rscaler_model::Status::Failed => "failed",
            rscaler_model::Status::Waiting => "waiting",
        };
        self.occasion = match notification.occasion {
            Occasion::Change => "change",
            Occasion::Brief => "brief",
            Occasion::Repeat => "repeat",
            Occasion::Escalation => "escalation",
            Occasion::Unwatched => "unwatched",
            Occasion::Step => "step",
            Occasion::GaveUp => "gave-up",
        };
        // These messages get their own key. No recovery closes them, and with the key of an acknowledged alert they would page nobody.
        let single = [self.occasion, self.status]
            .into_iter()
            .find(|word| ["failed", "waiting", "gave-up", "step"].contains(word));
        self.key = match single {
            // The key includes the message's id, because the runs for hosts that fire together begin in the same millisecond, and a run
            // may have several such steps.
            Some("step") => format!("rscaler-step-{kind}-{name}-{}", self.id),
            // A failed repair lists alerts only if it belongs to the key of their incidents.
            Some(word) if self.alerts.is_empty() => format!("rscaler-{word}-{}", self.incident),
            _ => format!("rscaler-{kind}-{name}"),
        };
        self.title = self.title_of(notification);
        self.trigger = (*kind == Kind::Trigger).then(|| name.clone());
        self.schedule = (*kind == Kind::Schedule).then(|| name.clone());
        // A built-in trigger has no page of its own.
        let object = state.object(*kind, name);
        let is_built_in = object.is_none() && state.trigger(name).is_some();
        self.url = link(state, &if is_built_in { String::new() } else { format!("{kind}s/{name}") });
        match &self.incidents[..] {
            [] => {}
            [only] => self.url.clone_from(&only.url),
            _ => self.url = link(state, &format!("alerts?trigger={name}")),
        }
        if self.status == "recovered"
            && !self.incidents.is_empty()
            && self.incidents.iter().all(|incident| incident.end == Some(IncidentEnd::Closed))
        {
            self.title = self.title.replacen("has recovered", "was closed", 1);
        }
        if let Some(object) = object {
            self.description.clone_from(&object.meta.description);
            self.labels = rscaler_model::pack_labels::without(&object.meta.labels);
        }
        let labels = match single {
            Some(_) => self.labels.clone(),
            None => state
                .announcement_of(notification)
                .map(|announcement| announcement.labels.clone())
                .unwrap_or_default(),
        };
        let since = notification.incident.into();
        let is_of_expression = *kind == Kind::Trigger
            && state.trigger(name).is_some_and(|trigger| trigger.expression().is_some());
        self.alert = AlertFacts { since, labels, is_of_expression, ..AlertFacts::default() };
        self.severity = self.highest_severity();
        self.firing = hosts_of(&notification.firing);
        self.recovered = hosts_of(&notification.recovered);
        self.flapping = hosts_of(&notification.flapping);
        self.details = notification.details.iter().map(|detail| self.detail_of(state, detail)).collect();
        if self.status == "failed" {
            self.explain_failures(state, notification);
        }
        self.name_at_most(usize::MAX);
    }

    fn detail_of(&self, state: &State, detail: &rscaler_model::Detail) -> Detail {
        Detail {
            host: detail.node.clone(),
            text: detail.text.clone(),
            at: detail.at.into(),
            counter: detail.series.as_ref().map(|series| series.counter.to_string()),
            instance: detail
                .series
                .as_ref()
                .and_then(|series| series.own_labels.as_deref())
                .map(str::to_string),
            values: detail.series.as_ref().map_or_else(Vec::new, |series| {
                // Only recent samples are used. A firing may be days old, and then its end says more than its beginning.
                let from = detail.at.0.max(self.at.0.0 - 1_800_000) - 1_800_000;
                outline(&state.samples_since(series, Timestamp(from)))
            }),
            run: detail.run.map(|run| run.0),
            exit_status: None,
            output: String::new(),
            url: detail
                .run
                .map(|run| format!("runs/{run}"))
                .or(detail.node.as_ref().map(|node| format!("hosts/{node}")))
                .and_then(|path| link(state, &path)),
        }
    }

    /// Adds to each detail why its run has failed, and which alert has started that run.
    fn explain_failures(&mut self, state: &State, notification: &Notification) {
        for (shown, detail) in self.details.iter_mut().zip(&notification.details) {
            let Some(run) = detail.run else { continue };
            failures::explain(state, run, shown);
            if let Some(repaired) = state.run(run).and_then(|run| state.alerts_of_run(run).0.first()) {
                shown.text =
                    format!("{}; it ran because {}", shown.text, alerts::cut(&repaired.alert.summary()));
            }
        }
    }

    /// The highest severity of the firing alerts. If none of them has a `severity` label, the labels of the message decide.
    fn highest_severity(&self) -> Option<Severity> {
        let firing = self.alerts.iter().filter(|alert| alert.status == "firing");
        if !firing.clone().any(|alert| alert.labels.contains_key("severity")) {
            return Severity::of(&self.labels);
        }
        firing.map(|alert| Severity::of(&alert.labels).unwrap_or(Severity::Critical)).max()
    }

    /// The title names as recovered only the hosts that a reading has shown to be well.
    fn title_of(&self, notification: &Notification) -> String {
        match (&notification.source, notification.occasion) {
            _ if self.status != "recovered" => {}
            ((Kind::Schedule, name), Occasion::Unwatched) => {
                return format!("Schedule {name} was disabled or deleted");
            }
            ((Kind::Schedule, name), _) => return format!("A run of schedule {name} has succeeded"),
            _ => {}
        }
        // An alert can leave a route without any edit, for example if only a warning remains after its host's outage.
        if notification.occasion == Occasion::Unwatched && notification.recovered.count == 0 {
            let (_, trigger) = &notification.source;
            return format!("An alert of {trigger} is no longer routed to this receiver");
        }
        let (recovered, _) = self.split_ended(notification.recovered.count, &notification.recovered.nodes);
        if recovered.count == 0 && notification.firing.count == 0 {
            return notification.title();
        }
        let recovered = Named { count: recovered.count, nodes: recovered.hosts };
        Notification { recovered, ..notification.clone() }.title()
    }

    /// Splits the places whose alerts have ended into those that have recovered, and those that were closed or removed.
    fn split_ended(&self, count: u32, hosts: &[Name]) -> (Hosts, Hosts) {
        let mut dropped: BTreeSet<Option<&Name>> =
            self.incidents.iter().map(|incident| incident.host.as_ref()).collect();
        for incident in self
            .incidents
            .iter()
            .filter(|incident| matches!(incident.end, None | Some(IncidentEnd::Recovered)))
        {
            dropped.remove(&incident.host.as_ref());
        }
        let has_cluster = dropped.contains(&None) && count as usize > hosts.len();
        let (others, recovered): (Vec<Name>, Vec<Name>) =
            hosts.iter().cloned().partition(|host| dropped.contains(&Some(host)));
        let others = Hosts { count: others.len() as u32 + u32::from(has_cluster), hosts: others };
        (Hosts { count: count.saturating_sub(others.count), hosts: recovered }, others)
    }

    fn in_lines(&self, names_max: usize) -> Vec<String> {
        let mut lines = Vec::from_iter(Some(self.description.clone()).filter(|text| !text.is_empty()));
        let flaps = "Flapping (no more messages until it is calm for 15 minutes)";
        let (recovered, dropped) = self.split_ended(self.recovered.count, &self.recovered.hosts);
        for (label, Hosts { count, hosts }) in [
            ("Firing", &self.firing),
            ("Recovered", &recovered),
            ("Closed or no longer watched", &dropped),
            (flaps, &self.flapping),
        ] {
            let hosts = &hosts[..hosts.len().min(names_max)];
            let names = hosts.iter().map(Name::as_str).collect::<Vec<_>>().join(", ");
            match (*count as usize, hosts.len()) {
                (0, _) => {}
                (_, 0) => {
                    lines.extend(self.cluster.iter().map(|cluster| format!("{label}: cluster {cluster}")))
                }
                (count, named) if count > named => {
                    lines.push(format!("{label}: {names}, and {} more", count - named))
                }
                _ => lines.push(format!("{label}: {names}")),
            }
        }
        if self.status == "recovered" || self.recovered.count > 0 && self.alerts.is_empty() {
            let ended = self.incidents.iter().filter_map(|incident| incident.ended).max_by_key(|at| at.0);
            lines.push(format!(
                "Over by {}. Values when it fired:",
                ended.unwrap_or(self.at).to_jiff().strftime(TIME)
            ));
        }
        let shown = self.details.len().max(self.alerts.len().min(names_max));
        lines.extend((0..shown).flat_map(|position| self.lines_about(position)));
        let more = self.alerts.len().saturating_sub(shown) + self.alerts_left_out as usize;
        lines.extend((more > 0).then(|| format!("And {more} more alerts: see `rscaler alerts`")));
        lines
    }

    /// Returns the lines for the detail and the alert at `position`. If both lists have an entry there, the two belong together.
    fn lines_about(&self, position: usize) -> Vec<String> {
        let detail = self.details.get(position);
        let alert = self.alerts.get(position);
        let (at, host, text) = match (detail, alert) {
            (Some(detail), _) => (detail.at, &detail.host, detail.text.clone()),
            (None, Some(alert)) => (alert.since, &alert.host, alerts::cut(&alert.summary)),
            (None, None) => return Vec::new(),
        };
        let host = host.as_ref().map(|host| format!(" {host}")).unwrap_or_default();
        let is_over = self.status == "firing" && alert.is_some_and(|alert| alert.status == "recovered");
        let over = if is_over { "over: " } else { "" };
        let run = detail.and_then(|detail| detail.run).map(|run| format!(" (run {run})")).unwrap_or_default();
        let since = if alert.is_some_and(|alert| alert.status == "firing") { "Since " } else { "" };
        let incident =
            self.incidents.iter().find(|incident| self.first_alert_position(incident) == Some(position));
        // The only alert of an incident gets the incident's start time. Its condition has held since then, which is before the end of its
        // `for`.
        let at =
            incident.filter(|incident| self.has_single_alert(incident)).map_or(at, |incident| incident.began);
        let at = match alert {
            Some(alert) if is_over => alert.ended.unwrap_or(self.at),
            _ => at,
        };
        let unmeasured = alert.and_then(|alert| alert.unmeasured_since);
        let unmeasured = unmeasured
            .map(|at| format!("; not measured since {}", at.to_jiff().strftime(TIME)))
            .unwrap_or_default();
        let first = format!("{since}{}{host}: {over}{text}{run}{unmeasured}", at.to_jiff().strftime(TIME));
        if position >= EXPLAINED_MAX {
            return vec![first];
        }
        let story = incident.into_iter().flat_map(|incident| incident.lines(TIME, self.incidents.len() > 1));
        let of_alert = alert
            .filter(|alert| alert.status == "firing" && self.alert.is_of_expression)
            .map(Alert::further_lines);
        let status =
            detail.and_then(|detail| detail.exit_status).map(|status| format!("exit status {status}"));
        let evidence = alert.filter(|alert| alert.status == "firing").map(|alert| &alert.evidence);
        let printed = detail.map(|detail| &detail.output).into_iter().chain(evidence);
        let printed = printed.flat_map(|text| text.lines()).map(|line| format!("| {line}"));
        let further = of_alert.into_iter().flatten().chain(status).chain(printed).chain(story);
        [first].into_iter().chain(further.map(|line| format!("  {line}"))).collect()
    }

    fn first_alert_position(&self, incident: &Incident) -> Option<usize> {
        self.alerts.iter().position(|alert| alert.incident == Some(incident.id))
    }

    fn has_single_alert(&self, incident: &Incident) -> bool {
        self.alerts.iter().filter(|alert| alert.incident == Some(incident.id)).count() == 1
    }
}

fn hosts_of(named: &Named) -> Hosts {
    Hosts { count: named.count, hosts: named.nodes.clone() }
}

/// The address of a page, if the settings have a `public_url`.
fn link(state: &State, path: &str) -> Option<String> {
    state.settings().public_url.as_ref().map(|base| format!("{}/{path}", base.trim_end_matches('/')))
}

/// At most 60 values that keep the peaks and dips of `samples`, and end with the last one.
fn outline(samples: &[(i64, f64)]) -> Vec<f64> {
    let Some(((_, last), earlier)) = samples.split_last() else { return Vec::new() };
    let mean = samples.iter().map(|(_, value)| value).sum::<f64>() / samples.len() as f64;
    earlier
        .chunks(earlier.len().div_ceil(59).max(1))
        .filter_map(|part| farthest_from(mean, part))
        .chain([*last])
        .collect()
}

fn farthest_from(mean: f64, part: &[(i64, f64)]) -> Option<f64> {
    part.iter().map(|(_, value)| *value).max_by(|a, b| (a - mean).abs().total_cmp(&(b - mean).abs()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_graph_keeps_a_peak_and_a_dip_and_the_last_value() {
        let mut samples = vec![(0, 100.0); 500];
        (samples[7].1, samples[300].1, samples[499].1) = (900.0, 1.0, 99.0);
        let values = outline(&samples);
        assert!(
            values.len() <= 60
                && values.contains(&900.0)
                && values.contains(&1.0)
                && values.ends_with(&[99.0])
        );
    }
}
