//! What a message says, in the form that templates and the receivers of webhooks see.

use std::collections::BTreeMap;

use rscaler_model::{Kind, Name, Named, Notification, Occasion, Task, Timestamp};
use rscaler_state::{Announcement, State};
use rscaler_types::Time;
use serde::Serialize;

/// One message. Its fields are the variables of templates, and the body of a webhook without a preset.
#[derive(Clone, Debug, Default, Serialize)]
pub(super) struct Message {
    /// The same for each attempt to send it.
    pub(super) id: String,
    /// The same for all messages from a first firing to the recovery.
    pub(super) incident: String,
    /// The same for all messages of which a later one replaces the earlier ones. Pagers keep one alert for each.
    pub(super) key: String,
    /// `firing`, `recovered`, `failed`, or `info` if no trigger and no failure is behind it.
    pub(super) status: &'static str,
    /// `change`, `brief`, `repeat`, `escalation`, `unwatched` or `step`.
    pub(super) occasion: &'static str,
    /// One line that says the most important.
    pub(super) title: String,
    /// All the rest, in lines of plain text.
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
    /// Its labels.
    pub(super) labels: BTreeMap<String, String>,
    /// All that fires.
    pub(super) firing: Hosts,
    /// What has recovered since the last message.
    pub(super) recovered: Hosts,
    /// What has begun to flap since then.
    pub(super) flapping: Hosts,
    /// The first few firings or failures.
    pub(super) details: Vec<Detail>,
    /// The run that sends it.
    pub(super) run: u64,
    /// The page of the trigger, schedule or run, if the settings have a `public_url`.
    pub(super) url: Option<String>,
    /// The values of the action's parameters.
    pub(super) params: BTreeMap<String, String>,
    #[serde(skip)]
    pub(super) alert: AlertFacts,
}

/// What receivers that keep alerts need to know besides.
#[derive(Clone, Debug, Default)]
pub(super) struct AlertFacts {
    /// Whether a person tests the action.
    pub(super) is_test: bool,
    /// When the incident began.
    pub(super) since: Time,
    /// The labels that Alertmanagers get. They are the same for all messages of an incident.
    pub(super) labels: BTreeMap<String, String>,
    /// Whether Alertmanagers get it again while it lasts. Not before all peers are upgraded.
    pub(super) is_sent_again: bool,
}

/// Some alarms of a trigger.
#[derive(Clone, Debug, Default, Serialize)]
pub(super) struct Hosts {
    /// How many there are.
    pub(super) count: u32,
    /// The names of the first 200.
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
    /// Its instance.
    pub(super) instance: Option<String>,
    /// Its values from half an hour before, oldest first: at most 60.
    pub(super) values: Vec<f64>,
    /// The run that the firing started, or that has failed.
    pub(super) run: Option<u64>,
    /// The page of that run, or else of the host.
    pub(super) url: Option<String>,
}

impl Message {
    /// The message that a task sends, without `params`. `None` if its run is gone.
    pub(super) fn of(state: &State, task: &Task) -> Option<Message> {
        let run = state.run(task.run)?;
        // After a restore, numbers of tasks are used again.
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
            message.tell(state, &notification);
        } else {
            message.alert.is_test =
                matches!(run.cause, rscaler_model::Cause::Person(_)) && run.steps.len() == 1;
        }
        Some(message)
    }

    /// The last message of an incident, to be sent again without a run.
    pub(super) fn again(state: &State, announcement: &Announcement) -> Message {
        let mut notification = announcement.message.clone();
        // An alert has no graph.
        notification.details.iter_mut().for_each(|detail| detail.series = None);
        let mut message = Message {
            at: announcement.at.into(),
            cluster: notification.cluster.clone(),
            ..Message::default()
        };
        message.tell(state, &notification);
        message.alert.labels.clone_from(&announcement.labels);
        message
    }

    /// Writes the text anew, with at most so many names in each list of hosts.
    pub(super) fn name_at_most(&mut self, names_max: usize) {
        // Other messages have a text of their own.
        if self.status != "info" {
            self.text = self.in_lines(names_max).join("\n");
        }
    }

    fn tell(&mut self, state: &State, notification: &Notification) {
        let (kind, name) = &notification.source;
        self.incident = format!("{kind}-{name}-{}", notification.incident.0);
        self.status = match notification.status {
            rscaler_model::Status::Firing => "firing",
            rscaler_model::Status::Recovered => "recovered",
            rscaler_model::Status::Failed => "failed",
        };
        self.occasion = match notification.occasion {
            Occasion::Change => "change",
            Occasion::Brief => "brief",
            Occasion::Repeat => "repeat",
            Occasion::Escalation => "escalation",
            Occasion::Unwatched => "unwatched",
            Occasion::Step => "step",
        };
        // No recovery closes these. With the key of an alert that somebody has acknowledged, they would page nobody.
        let single = [self.status, self.occasion].into_iter().find(|word| ["failed", "step"].contains(word));
        self.key = match single {
            // The runs for hosts that fire together begin in the same millisecond, and a run may have several such steps.
            Some("step") => format!("rscaler-step-{kind}-{name}-{}", self.id),
            Some(word) => format!("rscaler-{word}-{}", self.incident),
            None => format!("rscaler-{kind}-{name}"),
        };
        self.title = notification.title();
        self.trigger = (*kind == Kind::Trigger).then(|| name.clone());
        self.schedule = (*kind == Kind::Schedule).then(|| name.clone());
        self.url = link(state, &format!("{kind}s/{name}"));
        if let Some(object) = state.object(*kind, name) {
            (self.description, self.labels) = (object.meta.description.clone(), object.meta.labels.clone());
        }
        let labels = match single {
            Some(_) => self.labels.clone(),
            None => state.announcement_of(notification).map(|told| told.labels.clone()).unwrap_or_default(),
        };
        let (since, is_sent_again) = (notification.incident.into(), state.tracks_deliveries());
        self.alert = AlertFacts { is_test: false, since, labels, is_sent_again };
        let hosts = |named: &Named| Hosts { count: named.count, hosts: named.nodes.clone() };
        self.firing = hosts(&notification.firing);
        self.recovered = hosts(&notification.recovered);
        self.flapping = hosts(&notification.flapping);
        let detail = |detail: &rscaler_model::Detail| Detail {
            host: detail.node.clone(),
            text: detail.text.clone(),
            at: detail.at.into(),
            counter: detail.series.as_ref().map(|series| series.counter.to_string()),
            instance: detail
                .series
                .as_ref()
                .and_then(|series| series.instance.as_deref())
                .map(str::to_string),
            values: detail.series.as_ref().map_or_else(Vec::new, |series| {
                // A firing may be days old, and then its end tells more than its beginning.
                let from = detail.at.0.max(self.at.0.0 - 1_800_000) - 1_800_000;
                outline(&state.samples_since(series, Timestamp(from)))
            }),
            run: detail.run.map(|run| run.0),
            url: detail
                .run
                .map(|run| format!("runs/{run}"))
                .or(detail.node.as_ref().map(|node| format!("hosts/{node}")))
                .and_then(|path| link(state, &path)),
        };
        self.details = notification.details.iter().map(detail).collect();
        self.name_at_most(usize::MAX);
    }

    fn in_lines(&self, names_max: usize) -> Vec<String> {
        let mut lines = Vec::from_iter(Some(self.description.clone()).filter(|text| !text.is_empty()));
        let flaps = "Flapping (no more messages until it is calm for 15 minutes)";
        for (label, Hosts { count, hosts }) in
            [("Firing", &self.firing), ("Recovered", &self.recovered), (flaps, &self.flapping)]
        {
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
        if self.recovered.count > 0 {
            lines.push("What was measured when it fired:".to_string());
        }
        for Detail { host, text, at, run, .. } in &self.details {
            let host = host.as_ref().map(|host| format!(" {host}")).unwrap_or_default();
            let run = run.map(|run| format!(" (run {run})")).unwrap_or_default();
            lines.push(format!("{}{host}: {text}{run}", at.to_jiff().strftime("%b %d %H:%M:%S UTC")));
        }
        lines
    }
}

/// The address of a page, if the settings have a `public_url`.
fn link(state: &State, path: &str) -> Option<String> {
    state.settings().public_url.as_ref().map(|base| format!("{}/{path}", base.trim_end_matches('/')))
}

/// At most 60 values that keep the peaks and dips of `samples`, and end with the last one.
fn outline(samples: &[(i64, f64)]) -> Vec<f64> {
    let Some(((_, last), earlier)) = samples.split_last() else { return Vec::new() };
    let mean = samples.iter().map(|(_, value)| value).sum::<f64>() / samples.len() as f64;
    let farthest = |part: &[(i64, f64)]| {
        part.iter().map(|(_, value)| *value).max_by(|a, b| (a - mean).abs().total_cmp(&(b - mean).abs()))
    };
    earlier.chunks(earlier.len().div_ceil(59).max(1)).filter_map(farthest).chain([*last]).collect()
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
