//! Keeps finished runs, their output, and events, so that people can look them up later. Each of these has a budget ([`crate::limits`]).
//! Once a budget is used up, the oldest item of the owner with the most data is deleted. The sums are updated with each change, so that
//! checking a budget costs nothing.

pub(super) mod events;
#[cfg(test)]
pub(super) mod golden;
mod host_index;
mod incident_events;
pub(super) mod logged;
mod new_fact;
pub(super) mod old_events;
pub(super) mod retention;
pub(super) mod subjects;
mod tables;

#[cfg(test)]
mod audit_test;
#[cfg(test)]
mod facts_test;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

pub(crate) use new_fact::NewFact;
pub(super) use tables::Tables;

use super::{Notice, State};
use crate::limits;
use retention::FairRetention;
use rscaler_model::{
    Event, EventId, EventSource, OutputTotals, PlanId, Run, RunId, RunOwner, RunState, RunStep, TaskId,
    Timestamp,
};

/// Limit (History and configuration): The number of finished runs that are kept.
const FINISHED_RUNS_MAX: usize = 10_000;
/// Limit (History and configuration): The number of tasks of finished runs that are kept. The last run is kept even if it has more.
const FINISHED_TASKS_MAX: usize = if cfg!(test) { 10_000 } else { 100_000 };
/// One log entry deletes at most this many tasks and chunks of output. The next entry continues.
const FORGOTTEN_MAX: usize = if cfg!(test) { 500 } else { 6_000 };
/// At most this many events are kept outside the audit trail.
const EVENTS_MAX: usize = if cfg!(test) { 2_000 } else { Event::KEPT_MAX };
/// The part of [`limits::RUNS_BYTES`] that finished runs can always have, however much the unfinished ones take.
const FINISHED_BYTES_MIN: u64 = limits::RUNS_BYTES / 4;
/// The approximate size of the row of a run, a task or an event, without its texts.
const ROW_BYTES: u64 = 640;
/// An unfinished task takes at most this many bytes, including the reasons of its earlier failures.
const OPEN_TASK_BYTES: u64 = 1024;
/// A chunk of output takes this many bytes in addition to its content.
const CHUNK_BYTES: u64 = 128;

/// Everything that may be deleted, by owner. Derived from the tables.
#[derive(Default)]
pub(super) struct Retention {
    runs: FairRetention<RunOwner, (Timestamp, RunId)>,
    /// How many steps of an owner's finished runs use a plan. The plan's size counts only once.
    plans: BTreeMap<(RunOwner, PlanId), u32>,
    /// The run whose tasks are being deleted over several entries.
    half_forgotten: Option<RunId>,
    outputs: FairRetention<RunOwner, (Timestamp, TaskId)>,
    /// The events outside of the audit trail.
    events: FairRetention<EventSource, EventId>,
    audit: FairRetention<EventSource, EventId>,
    /// The details of the events in `audit`. An owner's large details are deleted first.
    audit_details: FairRetention<EventSource, (DetailsSize, EventId)>,
    /// The events of `audit`, oldest first.
    audit_by_age: BTreeSet<EventId>,
}

/// The position of a task's output in the history: its owner, its place among the owner's outputs, and its size.
pub(super) type OutputPlace = (RunOwner, (Timestamp, TaskId), u64);

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum DetailsSize {
    Large,
    Small,
}

/// The size of an event without its details. An event without a fact must keep the size that release 0.3.0 gave it.
fn event_bytes(event: &Event) -> u64 {
    let Event { id, at, origin, kind, message, link, revision: _, fact } = event;
    let released_bytes = rscaler_codec::size_plain(&(id, at, origin, kind, message, link));
    let fact_bytes = fact.as_ref().map_or(0, rscaler_codec::size_plain);
    (released_bytes + fact_bytes) as u64 + ROW_BYTES / 2
}

/// The position of an event's details in the history, and their size.
fn details_place(event: &Event) -> Option<((DetailsSize, EventId), u64)> {
    let bytes = rscaler_codec::size_plain(event.revision.as_ref()?) as u64;
    Some(((if bytes > 4 << 10 { DetailsSize::Large } else { DetailsSize::Small }, event.id), bytes))
}

fn output_bytes(output: &OutputTotals) -> u64 {
    output.head_bytes + output.tail_bytes + output.kept_chunks() * CHUNK_BYTES
}

fn own_bytes(run: &Run) -> u64 {
    ROW_BYTES + run.steps.iter().map(step_bytes).sum::<u64>()
}

fn step_bytes(step: &RunStep) -> u64 {
    u64::from(step.task_count()) * ROW_BYTES + rscaler_codec::size_plain(&(&step.target, &step.with)) as u64
}

/// How much of a budget is used.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Usage {
    /// One word that names the budget. It can be used as the value of a label.
    pub what: &'static str,
    /// How many items there are.
    pub count: usize,
    /// How many bytes they take, the same on every peer.
    pub bytes: u64,
    /// The budget in bytes.
    pub bytes_max: u64,
}

impl State {
    /// Deletes the history that exceeds its budget. It is called at the end of every command.
    pub(super) fn trim_history(&mut self) {
        self.trim_config();
        self.trim_runs();
        // Measure the output again, because the control plane adds its own notes to it.
        self.tasks.settle_outputs();
        while let Some(id) = self.event_to_forget() {
            self.forget_event(id);
        }
        self.trim_audit();
    }

    fn event_to_forget(&self) -> Option<EventId> {
        let events = &self.history.retention.events;
        let is_over_budget = events.len() > EVENTS_MAX || events.bytes() > limits::EVENTS_BYTES;
        if is_over_budget { events.next() } else { None }
    }

    /// Trims the audit trail to its budget. Details are deleted first, so that a few hundred large changes do not push out all earlier
    /// events of their sender.
    fn trim_audit(&mut self) {
        loop {
            let Retention { audit, audit_details: details, .. } = &self.history.retention;
            match (details.next(), audit.next()) {
                _ if audit.bytes() + details.bytes() <= limits::AUDIT_BYTES => return,
                (Some((_, id)), _) if details.bytes() > limits::AUDIT_BYTES / 4 => self.forget_details(id),
                (_, Some(id)) => self.forget_event(id),
                (_, None) => return,
            }
        }
    }

    fn forget_details(&mut self, id: EventId) {
        let Some((place, bytes)) = self.history.events.get(&id).and_then(|event| details_place(event)) else {
            return;
        };
        let Some(event) = self.history.events.get_mut(&id) else { return };
        event.revision = None;
        self.history.retention.audit_details.remove(&event.source(), place, bytes);
    }

    /// Deletes the events of the audit trail that are older than the settings say.
    pub(super) fn expire_audit(&mut self) {
        let oldest = self.globals.clock.expiry - self.keep_limits().audit;
        let is_old = |id: &&EventId| self.history.events.get(*id).is_some_and(|event| event.at < oldest);
        let old = self.history.retention.audit_by_age.iter().take(FORGOTTEN_MAX / 4).take_while(is_old);
        for id in old.copied().collect::<Vec<_>>() {
            self.forget_event(id);
        }
    }

    fn forget_event(&mut self, id: EventId) {
        let Some(event) = self.history.events.remove(&id) else { return };
        self.history.batches.remove(&id);
        self.release_event(&event);
    }

    /// Removes an event from the indexes and budgets to which [`State::keep_event`] has added it.
    fn release_event(&mut self, event: &Event) {
        self.history.incident_events.remove(event);
        self.history.by_host.remove_event(event);
        let Retention { events, audit, audit_by_age, audit_details, .. } = &mut self.history.retention;
        let kept = if audit_by_age.remove(&event.id) { audit } else { events };
        kept.remove(&event.source(), event.id, event_bytes(event));
        if let Some((place, bytes)) = details_place(event) {
            audit_details.remove(&event.source(), place, bytes);
        }
    }

    /// Deletes finished runs that are beyond the budget. If a run has more tasks than one entry may delete, the first tasks
    /// are deleted now and the rest by the next entries.
    fn trim_runs(&mut self) {
        let mut left = FORGOTTEN_MAX;
        while let Some(run) = self.history.retention.half_forgotten.take().or_else(|| self.run_to_forget()) {
            for task in self.some_tasks_of(run, left) {
                left = left.saturating_sub(1 + self.forget_output(task) + self.forget_files(task));
                self.remove_from_host_history(task);
                self.tasks.forget(task);
                if left == 0 {
                    self.history.retention.half_forgotten = Some(run);
                    return;
                }
            }
            self.forget_run(run);
        }
    }

    fn run_to_forget(&mut self) -> Option<RunId> {
        if !self.has_too_many_runs() {
            return None;
        }
        self.history.retention.runs.next().map(|(_, run)| run)
    }

    fn is_half_forgotten(&self, run: &Run) -> bool {
        let first = run.steps.iter().flat_map(RunStep::rounds).next();
        first.is_some_and(|tasks| !self.tasks.by_id().contains(&tasks.first))
    }

    /// Adds a run that has ended to the history: from now on it may be deleted.
    pub(super) fn keep_run(&mut self, id: RunId) {
        let Some(run) = self.runs.by_id().get(&id) else { return };
        let owner = run.cause.owner();
        let mut bytes = own_bytes(run);
        for step in &run.steps {
            let steps = self.history.retention.plans.entry((owner.clone(), step.plan)).or_default();
            if *steps == 0 {
                bytes += self.runs.plan_uses().bytes(step.plan);
            }
            *steps += 1;
        }
        let ended = run.finished.unwrap_or(run.created);
        self.history.retention.runs.add(&owner, (ended, id), bytes);
    }

    /// Deletes a run that has ended and whose tasks are already deleted.
    pub(super) fn forget_run(&mut self, id: RunId) {
        self.forget_used_versions(id);
        let Some(run) = self.runs.forget(id) else { return };
        let owner = run.cause.owner();
        let mut bytes = own_bytes(&run);
        for step in &run.steps {
            let key = (owner.clone(), step.plan);
            let Some(steps) = self.history.retention.plans.get_mut(&key) else { continue };
            *steps -= 1;
            if *steps == 0 {
                self.history.retention.plans.remove(&key);
                bytes += self.runs.plan_uses().bytes(step.plan);
            }
        }
        let ended = run.finished.unwrap_or(run.created);
        self.history.retention.runs.remove(&owner, (ended, id), bytes);
        self.release_plans(&run);
        self.notify(Notice::Run(id));
    }

    /// The position of a task's output in the history; `None` if it has no output. The output of unfinished tasks counts as the
    /// newest.
    pub(super) fn output_place(&self, id: TaskId) -> Option<OutputPlace> {
        let task = self.tasks.by_id().get(&id).filter(|task| task.output.is_kept())?;
        let ended = task.finished.unwrap_or(Timestamp(i64::MAX));
        Some((self.runs.by_id().get(&task.run)?.cause.owner(), (ended, id), output_bytes(&task.output)))
    }

    /// Updates the history after a task has ended or its output has changed. `before` is where the output stood until then.
    pub(super) fn move_output(&mut self, id: TaskId, before: Option<OutputPlace>) {
        let now = self.output_place(id);
        if now == before {
            return;
        }
        if let Some((owner, place, bytes)) = before {
            self.history.retention.outputs.remove(&owner, place, bytes);
        }
        if let Some((owner, place, bytes)) = now {
            self.history.retention.outputs.add(&owner, place, bytes);
        }
    }

    pub(super) fn keep_event(&mut self, event: &Event) {
        self.history.incident_events.add(event);
        self.history.by_host.add_event(event);
        let Retention { events, audit, audit_by_age, .. } = &mut self.history.retention;
        let kept = if event.link.is_some() && audit_by_age.insert(event.id) { audit } else { events };
        kept.add(&event.source(), event.id, event_bytes(event));
        if let Some((place, bytes)) = details_place(event) {
            self.history.retention.audit_details.add(&event.source(), place, bytes);
        }
    }

    /// Rebuilds what is derived from finished runs and from events. [`State::index_tasks`] does the same for output.
    pub(super) fn index_history(&mut self) {
        let ended = self.runs.by_id().iter().filter(|(_, run)| run.state != RunState::Running);
        let ended: Vec<_> = ended.map(|(id, run)| (*id, self.is_half_forgotten(run))).collect();
        for (id, is_half_forgotten) in ended {
            self.keep_run(id);
            if is_half_forgotten {
                self.history.retention.half_forgotten = Some(id);
            }
        }
        let events: Vec<_> = self.history.events.iter().map(|(_, event)| Arc::clone(event)).collect();
        for event in events {
            self.keep_event(&event);
        }
    }

    /// Up to `max` tasks of a run that are not deleted yet, in order.
    fn some_tasks_of(&self, run: RunId, max: usize) -> Vec<TaskId> {
        let steps = self.runs.by_id().get(&run).into_iter().flat_map(|run| &run.steps);
        let tasks = steps.flat_map(RunStep::rounds).flat_map(|tasks| {
            let end = TaskId(tasks.first.0 + u64::from(tasks.count));
            self.tasks.by_id().range(tasks.first..end)
        });
        tasks.take(max).map(|(id, _)| *id).collect()
    }

    /// Measures all rows that were loaded. Otherwise the first entry after a start would have to do it.
    pub(super) fn measure_history(&mut self) {
        self.objects.settle();
        self.runs.settle();
        self.tasks.settle_tasks();
        self.tasks.settle_outputs();
        self.tasks.settle_files();
        self.triggers.settle_due_runs();
    }

    /// Whether a finished run has to be deleted. The last one always stays, however large it is: the person who started it
    /// wants to see its result.
    fn has_too_many_runs(&mut self) -> bool {
        let bytes = self.runs.settle() + self.tasks.settle_tasks();
        let runs = self.history.retention.runs.len();
        let tasks = self.tasks.by_id().len() - self.tasks.open().len();
        // `open` is an upper bound for the size of unfinished runs. All other bytes belong to finished runs.
        let open = self.tasks.open().len() as u64 * OPEN_TASK_BYTES + limits::OPEN_PLANS_BYTES;
        let ended = self.history.retention.runs.bytes().max(bytes.saturating_sub(open));
        let is_too_much = bytes > limits::RUNS_BYTES && ended > FINISHED_BYTES_MIN;
        runs > FINISHED_RUNS_MAX || runs > 1 && (tasks > FINISHED_TASKS_MAX || is_too_much)
    }

    /// Deletes the oldest output after new output has exceeded the budget. It deletes a tenth of the budget at once, so that
    /// this happens rarely. If that is more than one entry may delete, the next entry with output continues.
    pub(super) fn trim_output(&mut self) {
        if self.tasks.settle_outputs() <= limits::OUTPUT_BYTES {
            return;
        }
        let mut left = FORGOTTEN_MAX;
        while left > 0 && self.tasks.settle_outputs() > limits::OUTPUT_BYTES / 10 * 9 {
            let Some((_, id)) = self.history.retention.outputs.next() else { break };
            left = left.saturating_sub(self.forget_output(id).max(1));
        }
    }

    /// Deletes a task's output, and returns how many pieces it had.
    fn forget_output(&mut self, id: TaskId) -> usize {
        let before = self.output_place(id);
        let pieces = self.tasks.cut_output(id);
        if pieces > 0 {
            self.move_output(id, before);
        }
        pieces
    }

    #[cfg(test)]
    pub(super) fn bytes_of_ended_runs(&self) -> u64 {
        self.history.retention.runs.bytes()
    }

    /// All budgets, and how much of each is used.
    pub fn usage(&self) -> [Usage; 7] {
        let usage = |what, count, bytes, bytes_max| Usage { what, count, bytes, bytes_max };
        let Retention { events, audit, audit_details, .. } = &self.history.retention;
        let runs = self.runs.by_id().bytes() + self.tasks.task_bytes() + self.runs.plans().bytes();
        let config =
            self.objects.by_name().bytes() + self.objects.file_versions().bytes() + self.project_bytes();
        let objects = self.objects.by_name().len() + self.objects.file_versions().len();
        [
            usage("configuration", objects, config, limits::CONFIG_BYTES),
            usage("runs", self.runs.by_id().len(), runs, limits::RUNS_BYTES),
            usage("output", self.tasks.outputs().len(), self.tasks.outputs().bytes(), limits::OUTPUT_BYTES),
            usage("files", self.tasks.files().len(), self.tasks.files().bytes(), limits::TASK_FILES_BYTES),
            usage("audit", audit.len(), audit.bytes() + audit_details.bytes(), limits::AUDIT_BYTES),
            usage("events", events.len(), events.bytes(), limits::EVENTS_BYTES),
            usage("requests", self.requests.by_id().len(), self.request_bytes(), limits::REQUESTS_BYTES),
        ]
    }
}
