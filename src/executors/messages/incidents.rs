//! What a message says of the incidents of its alerts: true times, what the repair did, and who takes care.

use std::time::Duration;

use rscaler_model::{EntryKind, Incident as Stored, IncidentEnd, Name, RunState, Timestamp};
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
    /// The first lines of what was seen on the host at its last firing.
    pub(super) evidence: String,
    /// What has become of its last repair, in words.
    pub(super) repair: Option<String>,
    /// The last lines that this has printed.
    pub(super) output: String,
    /// Who has acknowledged or closed it, with the note.
    pub(super) remark: Option<String>,
    /// Its page, if the settings have a `public_url`.
    pub(super) url: Option<String>,
    #[serde(skip)]
    pub(super) is_closed: bool,
}

impl Incident {
    /// A message that waits for its receiver still tells how things stood `at` its time.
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
        let outcome = |outcome| match outcome {
            None | Some(RunState::Running) => "is running",
            Some(RunState::Succeeded) => "has succeeded",
            Some(RunState::Failed) => "has failed",
            Some(RunState::Cancelled) => "was cancelled",
        };
        let open = repair.filter(|it| it.outcome.is_none()).and_then(|it| state.run(it.run?));
        let printed = open
            .map(|run| state.output_of_repair(run))
            .or(repair.map(|it| it.output.clone()))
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
            evidence: first_lines_of_evidence(stored),
            repair: repair.map(|it| format!("{} {}", it.text, outcome(it.outcome))),
            output: cut(&lines[lines.len().saturating_sub(LINES_MAX)..].join("\n")),
            remark: remark.map(|it| it.text.split_whitespace().collect::<Vec<_>>().join(" ")),
            url,
            is_closed,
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
        let evidence = self.evidence.lines().filter(|_| self.ended.is_none()).map(|line| format!("| {line}"));
        let repair = self.repair.iter().map(|repair| format!("Repair: {repair}"));
        let printed = self.output.lines().map(|line| format!("| {line}"));
        [first]
            .into_iter()
            .chain(evidence)
            .chain(repair)
            .chain(printed)
            .chain(self.url.clone().filter(|_| has_own_link))
            .collect()
    }
}

fn first_lines_of_evidence(incident: &Stored) -> String {
    let all = || incident.entries_of(EntryKind::Evidence);
    let last_run = all().next_back().and_then(|entry| entry.run);
    let lines = all().filter(|entry| entry.run == last_run).flat_map(|entry| entry.output.lines());
    let lines = lines.filter(|line| !line.is_empty()).take(EVIDENCE_LINES_MAX);
    Vec::from_iter(lines.map(|line| &line[..line.floor_char_boundary(EVIDENCE_LINE_BYTES_MAX)])).join("\n")
}
