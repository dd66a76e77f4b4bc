//! The alerts that a message lists.

use std::collections::BTreeMap;

use rscaler_model::{Name, RunAlert};
use rscaler_types::Time;
use serde::Serialize;

/// The text of a message shows at most this many bytes of an annotation.
const TEXT_BYTES_MAX: usize = 600;

/// One series for which a trigger fires, or has fired.
#[derive(Clone, Debug, Default, Serialize)]
pub(super) struct Alert {
    /// `firing` or `recovered`.
    pub(super) status: &'static str,
    /// The node that it is about.
    pub(super) host: Option<Name>,
    /// The cluster that it is about.
    pub(super) cluster: Option<Name>,
    /// One line for people.
    pub(super) summary: String,
    pub(super) labels: BTreeMap<String, String>,
    pub(super) annotations: BTreeMap<String, String>,
    /// Its present value, or the last one.
    pub(super) value: Option<f64>,
    /// When it began to fire.
    pub(super) since: Time,
    /// The number of its incident.
    pub(super) incident: Option<u64>,
    /// When the problem on its host began, and when it ended.
    pub(super) began: Option<Time>,
    pub(super) ended: Option<Time>,
    /// If set, the alert has had no measurement since this time. It stays open only because nothing has shown its end.
    pub(super) unmeasured_since: Option<Time>,
    /// The first lines of what was seen on its host when it fired.
    pub(super) evidence: String,
    /// The labels that distinguish it from the other alerts of its host.
    #[serde(skip)]
    own_labels: String,
}

impl Alert {
    pub(super) fn new(RunAlert { alert, since, fires, incident }: &RunAlert, now: Time) -> Alert {
        Alert {
            status: if *fires { "firing" } else { "recovered" },
            host: alert.node.clone(),
            cluster: alert.cluster.clone(),
            summary: alert.summary(),
            labels: alert.labels.clone(),
            annotations: alert.annotations.clone(),
            value: alert.value().filter(|value| value.is_finite()),
            since: since.map_or(now, Time::from),
            incident: *incident,
            began: None,
            ended: None,
            unmeasured_since: if *fires { alert.unmeasured_since.map(Time::from) } else { None },
            evidence: String::new(),
            own_labels: alert.own_labels(),
        }
    }

    /// The lines that add to the summary. Many public rules have the facts only in `description`, and some only in their labels.
    pub(super) fn further_lines(&self) -> Vec<String> {
        let description = ["description", "message"]
            .iter()
            .find_map(|name| self.annotations.get(*name))
            .map(|text| one_line(text));
        let description = description.filter(|text| !text.is_empty() && *text != self.summary);
        let shown = format!("{} {}", self.summary, description.as_deref().unwrap_or_default());
        let shows_a_label = self
            .own_labels
            .split(", ")
            .filter_map(|pair| pair.split_once('='))
            .any(|(_, value)| shown.contains(value));
        let labels = (!self.own_labels.is_empty() && !shows_a_label).then(|| self.own_labels.clone());
        let runbook = ["runbook_url", "runbook"].iter().find_map(|name| self.annotations.get(*name));
        let runbook = runbook.map(|url| format!("Runbook: {}", one_line(url)));
        description.into_iter().chain(labels).chain(runbook).map(|line| cut(&line)).collect()
    }
}

fn one_line(text: &str) -> String {
    text.split_whitespace().collect::<Vec<_>>().join(" ")
}

pub(super) fn cut(text: &str) -> String {
    cut_to(text, TEXT_BYTES_MAX)
}

pub(super) fn cut_to(text: &str, bytes_max: usize) -> String {
    let end = text.floor_char_boundary(bytes_max);
    format!("{}{}", &text[..end], if end < text.len() { "…" } else { "" })
}
