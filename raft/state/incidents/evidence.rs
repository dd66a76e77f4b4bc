//! Evidence: what the first steps of a trigger's run have seen on the host, before the repair changed it.

use crate::State;
use crate::text::{DETAIL_BYTES_MAX, shorten};
use rscaler_model::{
    Alert, EntryKind, IncidentEntry, Run, RunId, RunState, RunStep, StepState, Task, misleads,
};

/// An incident keeps at most this many bytes of the output of one step. The run has the whole output, as long as it is in the history.
const BYTES_KEPT: usize = 8 << 10;

impl State {
    /// Returns one timeline entry for each step of a run that collects evidence, in the order of the steps.
    pub(super) fn evidence_entries(&self, run: &Run) -> Vec<IncidentEntry> {
        let steps = run.steps.iter().filter(|step| step.is_evidence);
        steps.map(|step| self.evidence_entry(run, step, None)).collect()
    }

    fn evidence_entry(&self, run: &Run, step: &RunStep, why: Option<&str>) -> IncidentEntry {
        let title = self.title_of(step).unwrap_or_default();
        // An incident may have several alerts, each with its own evidence.
        let labels = self.alert_of_run(run.id).map(Alert::own_labels).filter(|labels| !labels.is_empty());
        let title = labels.map_or(title.clone(), |labels| format!("{title} ({labels})"));
        let task = step.all_tasks().next().and_then(|id| self.task(id));
        let outcome = match step.state {
            StepState::Succeeded => Some(RunState::Succeeded),
            StepState::Failed => Some(RunState::Failed),
            _ => run.finished.map(|_| RunState::Cancelled),
        };
        let why = match step.state {
            StepState::Failed => why.or(task.and_then(|task| task.reason.as_deref())),
            _ => None,
        };
        let printed = task.map(|task| self.first_lines_of(task)).filter(|text| !text.is_empty());
        let output =
            Vec::from_iter(printed.into_iter().chain(why.map(|reason| shorten(reason, DETAIL_BYTES_MAX))));
        IncidentEntry {
            run: Some(run.id),
            outcome,
            output: output.join("\n"),
            ..IncidentEntry::new(run.created, EntryKind::Evidence, shorten(&title, DETAIL_BYTES_MAX))
        }
    }

    /// Stores the result of an evidence step in the incidents that wait for it. It is called when a step has ended. `why` is the reason if
    /// the step has failed without a task.
    pub(crate) fn keep_evidence(&mut self, id: RunId, index: u32, why: Option<&str>) {
        let Some(run) = self.run(id).filter(|run| run.steps[index as usize].is_evidence) else { return };
        let collected = self.evidence_entry(run, &run.steps[index as usize], why);
        for incident in self.incidents.awaiting.get(&id).cloned().unwrap_or_default() {
            let has_room = self.has_room_for_entries();
            self.change_incident(incident, |incident| {
                if let Some(entry) = incident.entries.iter_mut().find(|entry| awaits_evidence(entry, id)) {
                    entry.outcome = collected.outcome;
                    entry.output = if has_room {
                        collected.output.clone()
                    } else {
                        format!("There is no room for it here: see run {id}")
                    };
                }
            });
        }
    }

    /// Whether evidence for an incident is still being collected.
    pub(crate) fn awaits_evidence_of(&self, incident: u64) -> bool {
        let Some(incident) = self.incident(incident) else { return false };
        incident.entries_of(EntryKind::Evidence).any(|entry| entry.outcome.is_none())
    }

    fn first_lines_of(&self, task: &Task) -> String {
        let bytes: Vec<u8> = self.printed_by(task).flatten().take(BYTES_KEPT + 1).copied().collect();
        let printed = String::from_utf8_lossy(&bytes);
        let mut text =
            Vec::from_iter(printed.trim_matches(['\n', '\r']).lines().map(printable_line)).join("\n");
        if bytes.len().max(text.len()) > BYTES_KEPT {
            text.truncate(text.floor_char_boundary(BYTES_KEPT));
            text.push_str(&format!("\n… the rest is in run {}", task.run));
        }
        text
    }
}

fn awaits_evidence(entry: &IncidentEntry, run: RunId) -> bool {
    entry.kind == EntryKind::Evidence && entry.run == Some(run) && entry.outcome.is_none()
}

fn printable_line(line: &str) -> String {
    line.trim_end().replace('\t', "    ").replace(misleads, " ")
}
