//! Records the runs that belong to incidents, which are repairs and messages, and their outcomes.

use super::Place;
use crate::State;
use crate::text::{DETAIL_BYTES_MAX, shorten};
use rscaler_model::{
    EntryKind, Incident, IncidentEntry, Name, Run, RunId, RunState, RunStep, Step, StepState, Stream, Target,
    Task, TaskState,
};
use rscaler_util::encodings::Undelivered;

/// An incident keeps the end of the output of this many tasks of a repair, within the two limits below.
const TASKS_KEPT: usize = 3;
const LINES_KEPT: usize = 20;
const BYTES_KEPT: usize = 1500;
/// How many tasks of a repair are searched for that output.
const TASKS_SEARCHED: usize = 200;

fn repair_key(run: &Run) -> Option<(Name, RunId)> {
    let acts_on_hosts = run.steps.iter().any(|step| step.target != Target::Nowhere);
    if run.cause.trigger().is_none() || !acts_on_hosts {
        return None;
    }
    Some((run.scope.node.clone()?, run.id))
}

impl State {
    /// Indexes a new run and adds it to its incident, if it is the run of a trigger. It is called for each new run.
    pub(crate) fn note_run_begun(&mut self, id: RunId) {
        self.incidents.repairs.extend(self.runs.by_id().get(&id).and_then(|run| repair_key(run)));
        self.add_repair(id);
    }

    /// Returns the incident for which this run is a repair or a message. Returns `None` for a message about several incidents.
    pub(crate) fn incident_of_run(&self, run: &Run) -> Option<u64> {
        if let Some(incidents) = self.incidents.awaiting.get(&run.id) {
            return if incidents.len() == 1 { incidents.first().copied() } else { None };
        }
        let id = self.incident_of_repair(run)?;
        self.incident(id)?.entries.iter().any(|entry| entry.run == Some(run.id)).then_some(id)
    }

    /// Returns the current incident at the place of a trigger's run. If there are several, the run's alert decides.
    fn incident_of_repair(&self, run: &Run) -> Option<u64> {
        let trigger = run.cause.trigger()?;
        let place = Place::of(run.scope.node.as_ref(), run.scope.cluster.as_ref());
        match self.alert_of_run(run.id) {
            Some(alert) => self.incident_among(trigger, place, alert),
            None => self.incident_at(trigger, place),
        }
    }

    /// Adds the run of a trigger to its incident, unless there is no incident or the incident already has the run.
    pub(crate) fn add_repair(&mut self, id: RunId) {
        let Some(run) = self.run(id) else { return };
        let Some(incident) = self.incident_of_repair(run) else { return };
        if self.incident(incident).is_none_or(|incident| has_run(incident, id)) {
            return;
        }
        let evidence = self.evidence_entries(run);
        let has_repair = repair_steps(run).next().is_some();
        let actions: Vec<String> = repair_steps(run).filter_map(|step| self.title_of(step)).collect();
        let what = self.job_of(id).map_or_else(|| actions.join(", "), |job| job.name.to_string());
        let mut entry = IncidentEntry::new(run.created, EntryKind::Repair, shorten(&what, DETAIL_BYTES_MAX));
        entry.run = Some(id);
        if run.finished.is_some() {
            entry.outcome = Some(run.state);
            entry.output = self.output_of_repair(run);
        }
        for entry in evidence.into_iter().chain(has_repair.then_some(entry)) {
            self.add_entry(incident, entry);
        }
    }

    /// Writes the outcome of a run into the incidents that have it.
    pub(crate) fn note_run_ended(&mut self, run: &Run) {
        repair_key(run).inspect(|key| _ = self.incidents.repairs.remove(key));
        let Some(incidents) = self.incidents.awaiting.remove(&run.id) else { return };
        let output = run.cause.trigger().map(|_| self.output_of_repair(run));
        let failure = failure_reason(run);
        let with_run = incidents
            .into_iter()
            .filter(|id| self.incident(*id).is_some_and(|incident| has_run(incident, run.id)));
        for id in Vec::from_iter(with_run) {
            self.change_incident(id, |incident| {
                for entry in &mut incident.entries {
                    if entry.run != Some(run.id) || entry.outcome.is_some() {
                        continue;
                    }
                    entry.outcome = Some(run.state);
                    match (&output, &failure) {
                        _ if entry.kind == EntryKind::Evidence => entry.outcome = Some(RunState::Cancelled),
                        (Some(output), _) => entry.output.clone_from(output),
                        (None, Some(why)) => {
                            entry.output = Undelivered { message: &entry.output, reason: why }.to_string();
                        }
                        (None, None) => {}
                    }
                }
            });
        }
    }

    /// Gives the entries of a message the time at which its receiver has accepted it.
    pub(crate) fn note_message_accepted(&mut self, run: RunId) {
        let now = self.globals.clock.wall;
        for (id, position) in self.message_entries(run) {
            self.change_incident(id, |incident| incident.entries[position].at = now.max(incident.fired));
        }
    }

    /// Adds the `later` message to the open incidents that wait for the message `run`, because the later message reports them too.
    pub(crate) fn note_message_replaced(&mut self, run: RunId, later: RunId) {
        for (id, position) in self.message_entries(run) {
            let Some(incident) = self.incident(id) else { continue };
            if incident.end.is_none() && !has_run(incident, later) {
                let entry = incident.entries[position].clone();
                self.add_entry(id, IncidentEntry { at: self.globals.clock.wall, run: Some(later), ..entry });
            }
        }
    }

    pub(crate) fn incidents_awaiting(&self, run: RunId) -> usize {
        self.incidents.awaiting.get(&run).map_or(0, |incidents| incidents.len())
    }

    /// The incidents that wait for the run of a message, each with the position of its entry.
    fn message_entries(&self, run: RunId) -> Vec<(u64, usize)> {
        let mut found = Vec::new();
        for &id in self.incidents.awaiting.get(&run).into_iter().flatten() {
            let Some(incident) = self.incident(id) else { continue };
            let position = incident
                .entries
                .iter()
                .position(|entry| entry.kind == EntryKind::Message && entry.run == Some(run));
            found.extend(position.map(|position| (id, position)));
        }
        found
    }

    /// Summarizes the output of a repair: the last lines of its last tasks, preferring failed ones, and the reason if the run did not
    /// succeed.
    pub fn output_of_repair(&self, run: &Run) -> String {
        let tasks = repair_steps(run).flat_map(|step| step.all_tasks()).take(TASKS_SEARCHED);
        let mut tasks: Vec<&Task> = tasks.filter_map(|id| self.task(id)).map(|task| &**task).collect();
        tasks.retain(|task| self.output(task.id, 0).next().is_some());
        tasks.sort_by_key(|task| matches!(task.state, TaskState::Failed | TaskState::TimedOut));
        let mut kept = tasks.split_off(tasks.len().saturating_sub(TASKS_KEPT));
        kept.sort_by_key(|task| task.id);
        let printed = kept.iter().map(|task| {
            let lines = self.last_lines_of(task, LINES_KEPT, BYTES_KEPT / kept.len());
            let action = run.steps.get(task.step as usize).and_then(|step| step.action.as_ref());
            let node = task.node.as_ref().map_or_else(String::new, |node| format!(" on {node}"));
            match action {
                Some(action) if kept.len() > 1 => format!("[{action}{node}]\n{lines}"),
                _ => lines,
            }
        });
        printed.chain(failure_reason(run)).filter(|text| !text.is_empty()).collect::<Vec<_>>().join("\n")
    }

    /// Returns the chunks of output of a task's current attempt. Secrets were masked before the output was stored.
    pub(super) fn printed_by(&self, task: &Task) -> impl DoubleEndedIterator<Item = &[u8]> {
        let attempt = task.attempt;
        let chunks = self.tasks.outputs().range((task.id, 0)..=(task.id, u64::MAX)).map(|(_, chunk)| chunk);
        chunks
            .filter(move |chunk| {
                chunk.attempt == attempt && matches!(chunk.stream, Stream::Stdout | Stream::Stderr)
            })
            .map(|chunk| &chunk.bytes[..])
    }

    /// What a task has printed last.
    pub fn last_lines_of(&self, task: &Task, lines_max: usize, bytes_max: usize) -> String {
        let mut end: Vec<u8> = self
            .printed_by(task)
            .rev()
            .flat_map(|chunk| chunk.iter().rev())
            .take(bytes_max)
            .copied()
            .collect();
        end.reverse();
        let text = String::from_utf8_lossy(&end);
        let lines: Vec<&str> =
            text.split(['\n', '\r']).map(str::trim_end).filter(|line| !line.is_empty()).collect();
        let last = lines[lines.len().saturating_sub(lines_max)..].iter();
        last.map(|line| line.replace(char::is_control, " ")).collect::<Vec<_>>().join("\n")
    }

    pub(super) fn index_repairs(&mut self) {
        let open = self.runs.open().iter().filter_map(|id| repair_key(self.runs.by_id().get(id)?));
        self.incidents.repairs = open.collect();
    }
}

/// Returns an open run on a host that a new run of this trigger must wait for: a run of the same trigger, one that uses one of its actions,
/// or one that collects evidence which the repair could destroy.
pub(crate) fn repair_at_work(state: &State, name: &Name, node: Option<&Name>) -> Option<RunId> {
    let node = node?;
    let trigger = state.trigger(name)?;
    let steps = state.steps_behind(&trigger.steps, trigger.job.as_ref());
    let open = state.incidents.repairs.range((node.clone(), RunId(0))..=(node.clone(), RunId(u64::MAX)));
    open.map(|(_, id)| *id).find(|id| {
        state.run(*id).is_some_and(|run| {
            run.cause.trigger() == Some(name)
                || trigger.has_repair() && collects_evidence(run)
                || shares_action(run, steps)
        })
    })
}

fn collects_evidence(run: &Run) -> bool {
    run.steps.iter().any(|step| step.is_evidence && step.state == StepState::Running)
}

/// Whether a run has an action that one of `steps` runs on a host.
fn shares_action(run: &Run, steps: &[Step]) -> bool {
    let mut actions = run.steps.iter().filter_map(|step| step.action.as_ref());
    actions
        .any(|action| steps.iter().any(|step| step.named() == Some(action) && step.target != Target::Nowhere))
}

fn has_run(incident: &Incident, run: RunId) -> bool {
    incident.entries.iter().any(|entry| entry.run == Some(run))
}

fn repair_steps(run: &Run) -> impl Iterator<Item = &RunStep> {
    run.steps.iter().filter(|step| !step.is_evidence)
}

/// The shortened reason of a run that has not succeeded.
fn failure_reason(run: &Run) -> Option<String> {
    if run.state == RunState::Succeeded {
        return None;
    }
    run.reason.as_deref().map(|reason| shorten(reason, DETAIL_BYTES_MAX))
}
