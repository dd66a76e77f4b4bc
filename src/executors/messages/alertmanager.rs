//! Alerts for Prometheus' Alertmanager. It judges their times by its own clock, which may differ from ours by any amount.

use std::collections::{BTreeMap, BTreeSet, HashSet};

use jiff::{SignedDuration, Timestamp};
use rscaler_state::AnnouncedAlert;
use rscaler_types::Time;
use serde_json::{Value, json};

use super::Refusal;
use super::message::Message;
use super::receiver::Receiver;

pub(super) const PATH: &str = "/api/v2/alerts";
/// Alertmanager does not resolve an alert whose end is in the future by its own clock. So the end is moved back by each of these times in
/// turn, as long as Alertmanager still lists the alert.
const MARGINS: [SignedDuration; 5] = [
    SignedDuration::from_mins(1),
    SignedDuration::from_mins(10),
    SignedDuration::from_hours(2),
    SignedDuration::from_hours(48),
    SignedDuration::from_hours(100 * 365 * 24),
];

/// The most alerts in one request.
const BATCH_MAX: usize = 500;

type Labels = BTreeMap<String, String>;

/// An alert as Alertmanager gets it.
struct Posted<'a> {
    message: &'a Message,
    labels: Labels,
    annotations: Labels,
    times: Times,
}

#[derive(Clone, Copy)]
enum Times {
    /// The alert stays open for Alertmanager's `resolve_timeout`, by Alertmanager's clock. The value is its start time, if one is sent.
    Open(Option<Timestamp>),
    Between(Timestamp, Timestamp),
    Over(Timestamp, Timestamp),
}

/// Posts the alerts of messages, and makes sure that those that have recovered are over.
pub(super) async fn send(receiver: &Receiver<'_>, id: &str, messages: &[Message]) -> Result<String, Refusal> {
    let mut all: Vec<Posted<'_>> = messages.iter().flat_map(alerts).collect();
    // An alert may have begun again while its end is still being sent.
    let open: HashSet<Labels> =
        all.iter().filter(|alert| !alert.is_over()).map(|alert| alert.labels.clone()).collect();
    all.retain(|alert| !alert.is_over() || !open.contains(&alert.labels));
    let mut answer = "it has all alerts already".to_string();
    for some in all.chunks_mut(BATCH_MAX) {
        answer = match receiver.post(PATH, id, list(some, SignedDuration::ZERO).to_string()).await {
            // Alertmanager's clock may be so far behind that the alerts would end before they begin.
            Err(Refusal::Permanent(_) | Refusal::Temporary(_))
                if some.iter().any(|alert| matches!(alert.times, Times::Open(Some(_)))) =>
            {
                some.iter_mut()
                    .filter(|alert| matches!(alert.times, Times::Open(_)))
                    .for_each(|alert| alert.times = Times::Open(None));
                receiver.post(PATH, id, list(some, SignedDuration::ZERO).to_string()).await?
            }
            answer => answer?,
        };
    }
    all.retain(Posted::is_over);
    // Also end the single alert for the whole message, which an earlier release may have left open for a year.
    let recovered = messages.iter().filter(|message| message.status == "recovered");
    all.extend(
        recovered
            .map(|message| Posted { labels: own_labels(message), ..whole(message) })
            .filter(|alert| !open.contains(&alert.labels)),
    );
    for margin in MARGINS {
        let listed = listed(receiver, &all).await;
        all.retain(|alert| listed.contains(&alert.labels));
        for some in all.chunks(BATCH_MAX) {
            receiver.post(PATH, id, list(some, margin).to_string()).await?;
        }
    }
    Ok(answer)
}

/// The labels of what Alertmanager lists under the names of these alerts.
async fn listed(receiver: &Receiver<'_>, alerts: &[Posted<'_>]) -> HashSet<Labels> {
    let names: BTreeSet<String> = alerts
        .iter()
        .filter_map(|alert| alert.labels.get("alertname"))
        .map(|name| name_pattern(name))
        .collect();
    if names.is_empty() {
        return HashSet::new();
    }
    let filter = format!("alertname=~\"{}\"", Vec::from_iter(names).join("|"));
    let listed = receiver.look_up(PATH, &[("filter", filter.as_str())]).await.unwrap_or_default();
    listed
        .as_array()
        .into_iter()
        .flatten()
        .filter_map(|alert| serde_json::from_value(alert["labels"].clone()).ok())
        .collect()
}

/// A regular expression that matches `name`. Each special character becomes `.`, so nothing has to be escaped.
fn name_pattern(name: &str) -> String {
    name.replace(|character: char| !character.is_ascii_alphanumeric(), ".")
}

/// Builds one alert for each series of a trigger. A message without series becomes a single alert.
fn alerts(message: &Message) -> Vec<Posted<'_>> {
    match &message.alert.series {
        Some(series) => series.iter().map(|announced| of_series(message, announced)).collect(),
        None => vec![whole(message)],
    }
}

fn of_series<'a>(message: &'a Message, announced: &AnnouncedAlert) -> Posted<'a> {
    let AnnouncedAlert { alert, since, ended, is_of_expression, .. } = announced;
    let mut labels = valid(message.alert.external_labels.iter().chain(&alert.labels));
    let mut annotations = valid(alert.annotations.iter());
    // The alerts of an expression keep exactly the labels and annotations that Prometheus would send.
    if !is_of_expression {
        labels.insert("key".to_string(), message.key.clone());
        let lines =
            [message.description.clone(), alert.summary()].into_iter().filter(|line| !line.is_empty());
        annotations.insert("description".to_string(), lines.collect::<Vec<_>>().join("\n"));
    }
    let since = Time::from(*since).to_jiff();
    let times = match ended {
        Some(ended) => Times::Over(since, Time::from(*ended).to_jiff()),
        None => Times::Open(Some(since)),
    };
    Posted { message, labels, annotations, times }
}

fn whole(message: &Message) -> Posted<'_> {
    let at = message.at.to_jiff();
    let times = match (message.status, message.occasion) {
        ("recovered", _) => Times::Over(message.alert.since.to_jiff(), at),
        (_, "heartbeat") => Times::Open(None),
        ("firing", occasion) if occasion != "step" => Times::Open(None),
        _ => Times::Between(at, at.saturating_add(SignedDuration::from_hours(1)).unwrap_or(at)),
    };
    let mut labels = valid(message.alert.external_labels.iter().chain(&message.alert.labels));
    labels.extend(own_labels(message));
    let annotations = [("summary", &message.title), ("description", &message.text)];
    Posted {
        message,
        labels,
        annotations: annotations.map(|(name, text)| (name.to_string(), text.clone())).into(),
        times,
    }
}

fn own_labels(message: &Message) -> Labels {
    let unnamed = if message.occasion == "heartbeat" { "Watchdog" } else { "rscaler" };
    let name = message.trigger.as_ref().or(message.schedule.as_ref()).map_or(unnamed, |name| name.as_str());
    let cluster = message.cluster.as_ref().map(|cluster| ("cluster", cluster.as_str()));
    let all = [("alertname", name), ("key", message.key.as_str())].into_iter().chain(cluster);
    all.map(|(name, value)| (name.to_string(), value.to_string())).collect()
}

/// Alertmanager refuses an alert with a label that is not named like a variable, and drops labels that are empty.
fn valid<'a>(labels: impl Iterator<Item = (&'a String, &'a String)>) -> Labels {
    labels
        .filter(|(_, value)| !value.is_empty())
        .map(|(name, value)| (valid_label_name(name), value.clone()))
        .collect()
}

fn valid_label_name(name: &str) -> String {
    let first = if name.starts_with(|first: char| first.is_ascii_digit()) { "_" } else { "" };
    format!("{first}{}", name.replace(|character: char| !character.is_ascii_alphanumeric(), "_"))
}

/// What [`send`] posts first for one message.
pub(super) fn body(message: &Message) -> Value {
    list(&alerts(message), SignedDuration::ZERO)
}

fn list(alerts: &[Posted<'_>], margin: SignedDuration) -> Value {
    alerts.iter().map(|alert| alert.to_json(margin)).collect()
}

impl Posted<'_> {
    fn is_over(&self) -> bool {
        matches!(self.times, Times::Over(..))
    }

    fn to_json(&self, margin: SignedDuration) -> Value {
        let (start, end) = match self.times {
            Times::Open(start) => (start, None),
            Times::Between(start, end) => (Some(start), Some(end)),
            Times::Over(start, end) => {
                let end = end.saturating_sub(margin).unwrap_or(end);
                (Some(start.min(end)), Some(end))
            }
        };
        let mut alert = json!({"labels": self.labels, "annotations": self.annotations});
        let optional = [
            ("startsAt", start.map(|start| start.to_string())),
            ("endsAt", end.map(|end| end.to_string())),
            ("generatorURL", self.message.url.clone()),
        ];
        for (field, value) in optional.into_iter().filter_map(|(field, value)| Some((field, value?))) {
            alert[field] = json!(value);
        }
        alert
    }
}
