//! Fills the input of the planner for deliveries. Not for use in `apply`.

use std::collections::{BTreeMap, BTreeSet};

use super::check::{self, Check};
use super::deliveries::is_failure;
use super::send::Line;
use super::{unsent, versioned};
use crate::State;
use rscaler_decide::observed_deliveries::{Content, Outage, QueuedMessage, Receiver, UnsentThread};
use rscaler_model::{Cause, Kind, Name, Run, RunId, Status};

/// Returns the receivers that have not accepted all their messages. The list is empty until all peers support plans.
pub fn observe_receivers(state: &State) -> Vec<Receiver> {
    versioned::planned_receivers(state)
}

pub(super) fn receivers(state: &State) -> Vec<Receiver> {
    let mut all = BTreeMap::<&Name, Receiver>::new();
    let check = Check::new(state);
    for (line, runs) in &state.messages.open_runs {
        let (_, name) = line;
        all.entry(name)
            .or_insert_with(|| receiver(state, name))
            .queues
            .push(queue(state, &check, line, runs));
    }
    for (id, row) in state.messages.unsent.iter().filter(|(_, row)| row.since <= state.clock().elapsed) {
        if unsent::awaits_correction(state, id, row) {
            continue;
        }
        let thread = UnsentThread {
            id: id.clone(),
            content: row
                .composed
                .as_ref()
                .map_or(Content::Firing, |composed| content_of(composed.message.status)),
            // A thread that is no longer wanted counts as not requested, so that the planner requests it again. That request deletes it.
            is_requested: row.is_requested && unsent::is_wanted(state, id, row),
            age: state.clock().elapsed.since(row.since),
        };
        all.entry(&id.receiver).or_insert_with(|| receiver(state, &id.receiver)).unsent.push(thread);
    }
    all.into_values().collect()
}

fn receiver(state: &State, name: &Name) -> Receiver {
    let now = state.clock().elapsed;
    let mut receiver = Receiver {
        needs_each_message: check::reader_of(state, name).is_program(),
        has_own_retry: state.action(name).is_some_and(|action| action.retry.attempts > 1),
        ..Receiver::default()
    };
    if let Some(record) = state.messages.receivers.get(name) {
        receiver.is_busy = record.busy_until > now;
        receiver.outage = record.failing_since.map(|first| Outage {
            since_first_failure: now.since(first),
            since_last_failure: now.since(record.last_failure),
        });
    }
    receiver
}

fn queue(
    state: &State,
    check: &Check<'_>,
    ((_, source), receiver): &Line,
    runs: &BTreeSet<RunId>,
) -> Vec<QueuedMessage> {
    let clock = state.clock();
    let edited = state.object(Kind::Action, receiver).map(|object| object.meta.updated);
    let is_all_over = state.current_incidents_of(source).all(|(_, incident)| incident.end.is_some());
    let mut later_keys = BTreeSet::new();
    let mut queue = Vec::new();
    for run in runs.iter().rev().filter_map(|id| state.run(*id)) {
        let Cause::Notification(message) = &run.cause else { continue };
        let content = content_of(message.status);
        let is_replaced = unsent::thread_of(state, run)
            .is_some_and(|thread| !later_keys.insert(thread.key) || state.messages.unsent.contains(&thread));
        let task = state.task_of_message(run);
        let failure = task.and_then(|task| task.history.iter().rfind(|attempt| is_failure(attempt.state)));
        let used = task.and_then(|task| state.action_of(task.id));
        let differs =
            used.zip(state.action(receiver)).is_some_and(|(used, present)| used.kind != present.kind);
        queue.push(QueuedMessage {
            run: run.id,
            content,
            age: clock.wall.since(run.created),
            is_over: content == Content::Firing && is_all_over
                || check::is_over(state, message, run.alerts.as_deref()),
            is_replaced,
            objection: check.objection(run).map(|objection| objection.reason()),
            is_action_edited: differs && edited.is_some_and(|at| at > run.created),
            is_stranded: is_stranded(state, receiver, run),
            is_in_flight: task.is_some_and(|task| task.executor.is_some()),
            since_last_failure: failure.map(|attempt| clock.wall.since(attempt.finished)),
            next_attempt_in: task.map(|task| task.not_before.since(clock.elapsed)).unwrap_or_default(),
        });
    }
    queue.reverse();
    queue
}

fn content_of(status: Status) -> Content {
    match status {
        Status::Firing => Content::Firing,
        Status::Recovered => Content::Recovery,
        Status::Failed | Status::Waiting => Content::Event,
    }
}

fn is_stranded(state: &State, receiver: &Name, run: &Run) -> bool {
    let Some(own) = run.steps.first().and_then(|step| state.plan(&step.plan)) else { return false };
    let Some(present) = state.action(receiver) else { return false };
    own.peer_labels != present.peer_labels
        && state.sender_of(receiver, own).is_err()
        && state.sender_of(receiver, present).is_ok()
}
