//! Stores the typed failures and checkpoints of tasks. Base decisions on these, and never on the wording of a task's `reason` or `stage`.
//!
//! They are stored in a table of their own, beside that of each [`Task`]. If a report came without a typed fact,
//! as all do below [`level::FACTS`], the queries here fall back to [`task_text`].

use std::borrow::Cow;

use rscaler_codec::size_plain;
use rscaler_model::frozen::task_text;
use rscaler_model::{Name, Task, TaskCheckpoint, TaskFailure, TaskId, TaskState, level, stored};
use serde::{Deserialize, Serialize};

use crate::text::shorten;
use crate::{Notice, State};

/// The row that is stored beside a task, and deleted with it.
#[stored(fields = 2)]
#[derive(Clone, PartialEq, Debug, Default, Serialize, Deserialize)]
pub(crate) struct TaskFacts {
    /// The newest failure, with the number of its attempt.
    pub(crate) failure: Option<(u32, TaskFailure)>,
    pub(crate) checkpoint: Option<TaskCheckpoint>,
}

/// The hosts on which a task has failed.
pub(crate) struct FailedHosts<'a> {
    pub(crate) nodes: Cow<'a, [Name]>,
    pub(crate) were_unreachable: bool,
}

/// Whether the log has reached the level of typed facts.
pub(super) fn are_stored(state: &State) -> bool {
    state.level_in_log() >= level::FACTS
}

/// Why a task has ended as failed, or was left out of its step.
pub fn failure<'a>(state: &'a State, task: &Task) -> Option<Cow<'a, TaskFailure>> {
    if !matches!(task.state, TaskState::Failed | TaskState::Cancelled) {
        return None;
    }
    let Some(failure) = stored_failure(state, task.id, task.attempt) else {
        return task_text::failure_of(task).map(Cow::Owned);
    };
    // If a task is cancelled while it waits for a retry, its last failure is not the reason for its end.
    let has_ended_task = task.state == TaskState::Failed || *failure == TaskFailure::Cordoned;
    has_ended_task.then_some(Cow::Borrowed(failure))
}

/// The failure of the last attempt that has started and ended. `None` if there is no such attempt, or if it has not failed.
pub fn earlier_failure(state: &State, task: &Task) -> Option<TaskFailure> {
    let last = task.history.iter().rfind(|attempt| attempt.started.is_some())?;
    if last.state != TaskState::Failed {
        return None;
    }
    let stored = stored_failure(state, task.id, last.attempt).cloned();
    Some(
        stored.unwrap_or_else(|| task_text::failure_of_attempt(task, last.exit_code, last.reason.as_deref())),
    )
}

/// Returns the checkpoint of a task, which records its progress.
pub fn checkpoint(state: &State, task: &Task) -> Option<TaskCheckpoint> {
    let stage = task.stage.as_deref()?;
    match stored_checkpoint(state, task.id) {
        Some(checkpoint) => Some(checkpoint.clone()),
        None => task_text::checkpoint_in_stage(stage, state.action_of(task.id)?.kind.content().type_name()),
    }
}

/// The hosts on which a task has failed, if it is known to have succeeded on all others.
pub(crate) fn failed_hosts<'a>(state: &'a State, task: &'a Task) -> Option<FailedHosts<'a>> {
    use TaskFailure::{FailedOn, Unreachable};
    if task.state != TaskState::Failed {
        return None;
    }
    let failure = failure(state, task)?;
    let were_unreachable = matches!(*failure, Unreachable(_));
    let nodes = match failure {
        _ if task.node.is_some() => Cow::Borrowed(task.node.as_slice()),
        Cow::Borrowed(Unreachable(nodes) | FailedOn(nodes)) => Cow::Borrowed(nodes.as_slice()),
        Cow::Owned(Unreachable(nodes) | FailedOn(nodes)) => Cow::Owned(nodes),
        _ => return None,
    };
    Some(FailedHosts { nodes, were_unreachable })
}

/// Whether a task has failed only because it got no connection to some of its hosts.
pub(crate) fn has_failed_to_connect(state: &State, task: &Task) -> bool {
    matches!(failure(state, task).as_deref(), Some(TaskFailure::Unreachable(_)))
}

/// The hosts that a successful task skipped because it could not connect or log in. Empty unless the task has succeeded.
pub(crate) fn missed_hosts<'a>(state: &'a State, task: &'a Task) -> Vec<&'a str> {
    let Some(stage) = &task.stage else { return Vec::new() };
    if task.state != TaskState::Succeeded {
        return Vec::new();
    }
    match stored_checkpoint(state, task.id) {
        Some(TaskCheckpoint::Missed(nodes)) => nodes.iter().map(Name::as_str).collect(),
        Some(_) => Vec::new(),
        None => task_text::missed_in_stage(stage).collect(),
    }
}

fn stored_failure(state: &State, task: TaskId, attempt: u32) -> Option<&TaskFailure> {
    let (failed_attempt, failure) = state.tasks.facts.get(&task)?.failure.as_ref()?;
    (*failed_attempt == attempt).then_some(failure)
}

fn stored_checkpoint(state: &State, task: TaskId) -> Option<&TaskCheckpoint> {
    state.tasks.facts.get(&task)?.checkpoint.as_ref()
}

impl State {
    /// Stores the failure of a task's current attempt. If its list of hosts is over the limit, all hosts count as failed.
    pub(crate) fn set_task_failure(&mut self, id: TaskId, failure: &TaskFailure) {
        let Some(task) = self.task(id) else { return };
        let attempt = task.attempt;
        if task.node.is_none()
            && let Some(stage) = task_text::stage_of_failure(failure)
        {
            self.set_task_stage(id, Some(&stage));
        }
        let fits = size_plain(failure) <= TaskFailure::BYTES_MAX;
        let failure = if fits { failure.clone() } else { TaskFailure::Other };
        self.change_task_facts(id, |facts| facts.failure = Some((attempt, failure)));
    }

    /// Takes a checkpoint from an executor. Returns false if the checkpoint is too large.
    pub(super) fn take_task_checkpoint(&mut self, id: TaskId, checkpoint: &TaskCheckpoint) -> bool {
        if size_plain(checkpoint) > TaskFailure::BYTES_MAX {
            return false;
        }
        self.set_task_checkpoint(id, checkpoint.clone());
        self.note_partial_delivery(id);
        self.notify(Notice::Task(id));
        true
    }

    pub(super) fn set_task_checkpoint(&mut self, id: TaskId, checkpoint: TaskCheckpoint) {
        self.set_task_stage(id, Some(&task_text::stage_of_checkpoint(&checkpoint)));
        self.change_task_facts(id, |facts| facts.checkpoint = Some(checkpoint));
    }

    /// Replaces a task's `stage`, and drops the checkpoint that the previous stage described.
    pub(super) fn set_task_stage(&mut self, id: TaskId, stage: Option<&str>) {
        if let Some(task) = self.tasks.by_id.get_mut(&id) {
            task.stage = stage.map(|stage| shorten(stage, Task::STAGE_BYTES_MAX));
        }
        self.change_task_facts(id, |facts| facts.checkpoint = None);
    }

    fn change_task_facts(&mut self, id: TaskId, change: impl FnOnce(&mut TaskFacts)) {
        if !are_stored(self) {
            return;
        }
        let mut facts = self.tasks.facts.get(&id).map(|facts| TaskFacts::clone(facts)).unwrap_or_default();
        change(&mut facts);
        if facts == TaskFacts::default() {
            self.tasks.facts.remove(&id);
        } else {
            self.tasks.facts.insert(id, facts);
        }
    }
}

/// Returns whether a task is a failed `verify` of a rollback that would also have failed before the rollback. It then counts like an
/// optional step.
pub(crate) fn was_false_before(state: &State, task: &Task) -> bool {
    failure(state, task).as_deref() == Some(&TaskFailure::FalseBefore)
}
