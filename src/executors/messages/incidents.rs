//! Describes the incidents of a message's alerts: their actual times, what the repair did, and who is handling them.

use std::collections::BTreeMap;
use std::time::Duration;

use rscaler_model::{
    EntryKind, Incident as Stored, IncidentEnd, IncidentEntry, Name, RunId, RunState, Timestamp,
};
use rscaler_state::State;
use rscaler_types::{Span, Time};
use serde::Serialize;

use super::alerts::cut;

/// How many of the last lines of a repair are shown.
const LINES_MAX: usize = 5;
/// How many of the first lines of evidence are shown, and how many bytes of each.
const EVIDENCE_LINES_MAX: usize = 6;
const EVIDENCE_LINE_BYTES_MAX: usize = 200;

/// One trigger's firing on one host.
#[derive(Clone, Debug, Serialize)]
pub(super) struct Incident {
    pub(super) id: u64,
    pub(super) host: Option<Name>,
    /// Since when the condition held.
    pub(super) began: Time,
    /// When it ended.
    pub(super) ended: Option<Time>,
    /// From `began` to `ended`, or to the time of the message.
    pub(super) duration: Span,
    /// What has become of its last repair, in words.
    pub(super) repair: Option<String>,
    /// The last lines that the last repair has printed.
    pub(super) output: String,
    /// Who has acknowledged or closed it, with the note.
    pub(super) remark: Option<String>,
    /// Its page, if the settings have a `public_url`.
    pub(super) url: Option<String>,
    #[serde(skip)]
    pub(super) end: Option<IncidentEnd>,
}

impl Incident {
    /// `at` is the time of the message. A later end of the incident is left out, even if the message is only sent after that.
    pub(super) fn new(
        state: &State,
        id: u64,
        stored: &Stored,
        at: Timestamp,
        url: Option<String>,
    ) -> Incident {
        let end = stored.end.filter(|(ended, _)| *ended <= at);
        let is_closed = end.is_some_and(|(_, how)| how == IncidentEnd::Closed);
        let repair = stored.entries_of(EntryKind::Repair).next_back();
        let open = repair.filter(|repair| repair.outcome.is_none()).and_then(|repair| state.run(repair.run?));
        let printed = open
            .map(|run| state.output_of_repair(run))
            .or(repair.map(|repair| repair.output.clone()))
            .unwrap_or_default();
        let lines: Vec<&str> = printed.lines().collect();
        let remark = match is_closed {
            true => stored.entries_of(EntryKind::Closed).next_back(),
            false => stored.acknowledged.as_ref().and(stored.entries_of(EntryKind::Acknowledged).next_back()),
        };
        Incident {
            id,
            host: stored.alert.node.clone(),
            began: stored.began.into(),
            ended: end.map(|(ended, _)| ended.into()),
            duration: Duration::from_secs(end.map_or(at, |(ended, _)| ended).since(stored.began).as_secs())
                .into(),
            repair: repair.map(|repair| format!("{} {}", repair.text, outcome_text(repair.outcome))),
            output: cut(&lines[lines.len().saturating_sub(LINES_MAX)..].join("\n")),
            remark: remark.map(|remark| remark.text.split_whitespace().collect::<Vec<_>>().join(" ")),
            url,
            end: end.map(|(_, how)| how),
        }
    }

    /// The lines that follow its first alert in the text of a message.
    pub(super) fn lines(&self, time_format: &str, has_own_link: bool) -> Vec<String> {
        let Incident { id, duration, .. } = self;
        let first = match self.ended {
            Some(ended) => {
                format!("Incident {id} lasted {duration}, until {}", ended.to_jiff().strftime(time_format))
            }
            None => format!("Incident {id} has lasted {duration}"),
        };
        let first = self.remark.as_ref().map_or(first.clone(), |remark| format!("{first}, {}", cut(remark)));
        let repair = self.repair.iter().map(|repair| format!("Repair: {repair}"));
        let printed = self.output.lines().map(|line| format!("| {line}"));
        let link = if has_own_link { self.url.clone() } else { None };
        [first].into_iter().chain(repair).chain(printed).chain(link).collect()
    }
}

fn outcome_text(outcome: Option<RunState>) -> &'static str {
    match outcome {
        None | Some(RunState::Running) => "is running",
        Some(RunState::Succeeded) => "has succeeded",
        Some(RunState::Failed) => "has failed",
        Some(RunState::Cancelled) => "was cancelled",
    }
}

/// The first lines of the newest evidence that was collected for the alert with these `labels`.
pub(super) fn first_lines_of_evidence(
    state: &State,
    incident: &Stored,
    labels: &BTreeMap<String, String>,
) -> String {
    let mut runs = incident.entries_of(EntryKind::Evidence).rev().filter_map(|entry| entry.run);
    let Some(run) = runs.find(|run| is_run_for_alert(state, *run, labels)) else { return String::new() };
    let entries = incident
        .entries_of(EntryKind::Evidence)
        .filter(|entry| entry.run == Some(run) && has_evidence(entry));
    let lines = entries.flat_map(|entry| entry.output.lines()).filter(|line| !line.is_empty());
    let cut = lines.take(EVIDENCE_LINES_MAX).map(|line| super::alerts::cut_to(line, EVIDENCE_LINE_BYTES_MAX));
    Vec::from_iter(cut).join("\n")
}

fn is_run_for_alert(state: &State, id: RunId, labels: &BTreeMap<String, String>) -> bool {
    let alert = state.run(id).and_then(|run| state.alerts_of_run(run).0.first());
    alert.is_some_and(|listed| listed.alert.labels == *labels)
}

/// Whether an entry has collected anything. If a step has failed and printed a single line, that line only says why it failed.
fn has_evidence(entry: &IncidentEntry) -> bool {
    entry.outcome == Some(RunState::Succeeded) || entry.output.contains('\n')
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use rscaler_command::{EndingResult, Progress};
    use rscaler_model::{OutputChunk, Stream, Target};
    use rscaler_state::testing::{Driver, expression, name, pager, sealed, step, webhook};

    use super::super::message::Message;

    #[test]
    fn a_headline_is_about_one_alert_and_starts_with_what_is_new() {
        let alerts = [("job=shop", 1.0), ("node=web01", 2.0), ("node=web02", 3.0)];
        for (receiver, after_recovery) in [
            (webhook(), "down has recovered on web02: the value is 3; 2 still fire"),
            (pager(), "down fires: the value is 1 for job=shop, and 1 more"),
        ] {
            let mut driver = Driver::with_peers(1);
            driver.fleet(&["web01", "web02"]);
            driver.put("key", rscaler_model::Spec::Secret(rscaler_model::Secret { sealed: sealed() }));
            driver.put("tell", receiver);
            driver.put("down", expression(|trigger| trigger.notify.to = Some(vec![name("tell")])));
            let mut title_after = |alerts: &[(&str, f64)]| {
                driver.evaluate("down", alerts);
                driver.pass(1000);
                let message = Message::of(&driver.state, driver.state.open_tasks().next().unwrap()).unwrap();
                driver.deliver(2);
                message.title
            };
            assert_eq!(title_after(&alerts), "down fires: the value is 1 for job=shop, and 2 more");
            assert_eq!(title_after(&alerts[..2]), after_recovery);
            assert!(title_after(&alerts).starts_with("down fires on web02: the value is 3"));
        }
    }

    #[test]
    fn a_deleted_host_and_a_closed_incident_have_not_recovered() {
        for is_deleted in [true, false] {
            let mut driver = Driver::with_peers(1);
            driver.fleet(&["web01", "web02"]);
            driver.put("tell", webhook());
            let trigger = expression(|trigger| {
                trigger.steps = Vec::new();
                trigger.notify.to = Some(vec![name("tell")]);
            });
            driver.put("down", trigger);
            driver.evaluate("down", &[("node=web01", 0.0)]);
            driver.evaluate("down", &[("node=web01", 0.0), ("node=web02", 0.0)]);
            driver.deliver(7);
            if is_deleted {
                driver.try_delete(rscaler_model::Kind::Node, "web01").unwrap();
            } else {
                driver.apply(rscaler_command::Command::CloseIncident { id: 1, note: String::new() }).unwrap();
            }
            driver.evaluate("down", &[("node=web02", 0.0)]);
            driver.pass(7000);
            let message = Message::of(&driver.state, driver.state.open_tasks().next().unwrap()).unwrap();
            let how = if is_deleted { "is no longer watched" } else { "was closed" };
            assert_eq!(message.title, format!("down {how} on web01: the value is 0; 1 still fires"));
            assert!(message.text.contains("Closed or no longer watched: web01"), "{}", message.text);
            assert!(!message.text.contains("Recovered"), "{}", message.text);
        }
    }

    #[test]
    fn an_alert_that_leaves_a_route_is_not_called_changed_or_deleted() {
        let mut driver = Driver::with_peers(1);
        driver.fleet(&["web01"]);
        driver.put("tell", webhook());
        let trigger = expression(|trigger| {
            trigger.steps = Vec::new();
            trigger.notify.to = Some(vec![name("tell")]);
        });
        driver.put("down", trigger);
        driver.evaluate("down", &[("node=web01", 0.0)]);
        driver.deliver(7);
        driver
            .change_settings(|settings| settings.routes = [(name("tell"), "team=db".parse().unwrap())].into())
            .unwrap();
        driver.pass(7000);
        let message = Message::of(&driver.state, driver.state.open_tasks().next().unwrap()).unwrap();
        assert_eq!(message.status, "recovered");
        assert_eq!(message.title, "An alert of down is no longer routed to this receiver");
    }

    #[test]
    fn each_alert_of_a_host_is_sent_with_its_own_evidence() {
        let mut driver = Driver::with_peers(1);
        driver.fleet(&["web01"]);
        driver.put("tell", webhook());
        let trigger = expression(|trigger| {
            trigger.steps = vec![step("tidy", Target::FiringNode, |options| options.is_evidence = true)];
            trigger.notify.to = Some(vec![name("tell")]);
            trigger.notify.group_wait = std::time::Duration::from_secs(8);
        });
        driver.put("full", trigger);
        driver.evaluate("full", &[("node=web01 disk=a", 99.0), ("node=web01 disk=b", 99.0)]);
        for _ in 0..2 {
            let task = driver.state.open_tasks().next().unwrap().clone();
            let run = driver.state.run(task.run).unwrap();
            let printed = format!("on {}\n", driver.state.alerts_of_run(run).0[0].alert.label("disk"));
            driver.begin(task.id.0);
            let attempt = driver.task(task.id.0).attempt;
            let chunk = OutputChunk { attempt, stream: Stream::Stdout, bytes: printed.as_bytes().into() };
            driver.report(task.id.0, Progress::Output { chunks: vec![chunk], missed_bytes: 0 });
            driver.finish(task.id.0, EndingResult::Succeeded);
            driver.pass(1000);
        }
        driver.pass(8000);
        let message = Message::of(&driver.state, driver.state.open_tasks().next().unwrap()).unwrap();
        assert_eq!(message.alerts.len(), 2);
        for alert in &message.alerts {
            assert_eq!(alert.evidence, format!("on {}", alert.labels["disk"]));
            assert!(message.text.contains(&format!("| {}", alert.evidence)), "{}", message.text);
        }
    }
}
