//! The tables and indexes of tasks. Only this folder can change them.

use std::collections::{BTreeMap, BTreeSet};

use rscaler_model::{Elapsed, OutputChunk, PeerId, RunId, RunOwner, Task, TaskFile, TaskId};

use super::facts::TaskFacts;
use super::queue::TaskQueue;
use crate::history::retention::FairRetention;
use crate::macros::tables::tables;
use crate::storage::prefix;
use crate::storage::table::Table;

tables! {
    stored {
        by_id: Table<TaskId, Task> = Table::sized(prefix::TASKS, 640),
        facts: Table<TaskId, TaskFacts> = Table::sized(prefix::TASK_FACTS, 160),
        outputs: Table<(TaskId, u64), OutputChunk> = Table::sized(prefix::OUTPUTS, 128),
        files: Table<(TaskId, u64), TaskFile> = Table::sized(prefix::TASK_FILES, 128),
    }
    derived {
        /// Tasks that have not ended.
        open: BTreeSet<TaskId>,
        /// Tasks that wait for a person to answer, with their runs.
        asking: BTreeSet<(RunId, TaskId)>,
        /// Tasks that have left files behind, by owner.
        with_files: FairRetention<RunOwner, TaskId>,
        /// Tasks that wait for a peer.
        queue: TaskQueue,
        /// Tasks that wait for their back-off to pass, by when that is.
        waiting: BTreeSet<(Elapsed, TaskId)>,
        /// The tasks that are assigned to peers, ordered by the deadline at which the control plane takes them back or ends them.
        deadlines: BTreeSet<(Elapsed, TaskId)>,
        /// How many tasks each peer has.
        by_peer: BTreeMap<PeerId, u32>,
    }
}

impl Tables {
    pub(crate) fn by_id(&self) -> &Table<TaskId, Task> {
        &self.by_id
    }

    pub(crate) fn outputs(&self) -> &Table<(TaskId, u64), OutputChunk> {
        &self.outputs
    }

    pub(crate) fn files(&self) -> &Table<(TaskId, u64), TaskFile> {
        &self.files
    }

    pub(crate) fn open(&self) -> &BTreeSet<TaskId> {
        &self.open
    }

    pub(crate) fn waiting(&self) -> &BTreeSet<(Elapsed, TaskId)> {
        &self.waiting
    }

    pub(crate) fn deadlines(&self) -> &BTreeSet<(Elapsed, TaskId)> {
        &self.deadlines
    }

    /// Adds a task that has not ended. It waits until its step releases it.
    pub(crate) fn add(&mut self, task: Task) {
        self.open.insert(task.id);
        self.by_id.insert(task.id, task);
    }

    /// Sets the earliest time at which a task may begin.
    pub(crate) fn delay(&mut self, id: TaskId, not_before: Elapsed) {
        if let Some(task) = self.by_id.get_mut(&id) {
            task.not_before = not_before;
        }
    }

    /// Stores the reason why a task is about to end.
    pub(crate) fn set_reason(&mut self, id: TaskId, reason: &str) {
        if let Some(task) = self.by_id.get_mut(&id) {
            task.reason = Some(reason.to_string());
        }
    }

    pub(crate) fn import_attempt(&mut self, id: TaskId, attempt: u32) {
        if let Some(task) = self.by_id.get_mut(&id) {
            task.attempt = attempt;
        }
    }

    /// Deletes a task that has ended, and whose output and files are already deleted.
    pub(crate) fn forget(&mut self, id: TaskId) {
        self.by_id.remove(&id);
        self.facts.remove(&id);
    }

    /// Deletes a task's output, and returns how many pieces it had. Its bytes now count as cut.
    pub(crate) fn cut_output(&mut self, id: TaskId) -> usize {
        let keys: Vec<_> = self.outputs.range((id, 0)..=(id, u64::MAX)).map(|(key, _)| *key).collect();
        if keys.is_empty() {
            return 0;
        }
        for key in &keys {
            self.outputs.remove(key);
        }
        if let Some(task) = self.by_id.get_mut(&id) {
            let totals = &mut task.output;
            totals.cut_bytes += totals.head_bytes + totals.tail_bytes;
            totals.head_bytes = 0;
            totals.tail_bytes = 0;
            totals.head_end = 0;
            totals.tail_start = totals.next;
        }
        keys.len()
    }

    /// Measures the tasks and their facts: see [`Table::settle`].
    pub(crate) fn settle_tasks(&mut self) -> u64 {
        self.by_id.settle() + self.facts.settle()
    }

    /// The size of the tasks and their facts, as last measured.
    pub(crate) fn task_bytes(&self) -> u64 {
        self.by_id.bytes() + self.facts.bytes()
    }

    /// Measures the output of all tasks: see [`Table::settle`].
    pub(crate) fn settle_outputs(&mut self) -> u64 {
        self.outputs.settle()
    }

    /// Measures the files that tasks have left behind: see [`Table::settle`].
    pub(crate) fn settle_files(&mut self) -> u64 {
        self.files.settle()
    }
}
