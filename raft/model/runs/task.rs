//! Tasks: a step of a run on one target, which one peer executes.

use std::sync::Arc;

use serde::{Deserialize, Serialize};

use crate::{Elapsed, Name, PeerId, RunId, TaskId, Timestamp, stored};

/// One step of a run against one target.
///
/// ```text
/// queued -> assigned -> running -> succeeded | failed | cancelled | timed-out | lost
///   ^__________|___________|   (retry, after a pause; attempt grows with each assignment)
/// ```
#[stored(fields = 22)]
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Task {
    /// Unique across all runs. The tasks of one step have consecutive ids.
    pub id: TaskId,
    /// The run it belongs to.
    pub run: RunId,
    /// Index of its step in the run.
    pub step: u32,
    /// The node it acts on, if any.
    pub node: Option<Name>,
    /// Changes as the diagram at [`Task`] shows.
    pub state: TaskState,
    /// The peer that has it, while it is assigned or running.
    pub executor: Option<Executor>,
    /// Number of the current or last attempt. Increases with each assignment; reports of earlier attempts are refused.
    pub attempt: u32,
    /// How many attempts failed or timed out. [`crate::Retry::attempts`] limits them.
    pub tries: u32,
    /// How many attempts began and were lost, mostly because their executor died. After [`Task::LOSSES_MAX`] the next loss
    /// is final.
    pub losses: u32,
    /// It is not assigned before this time, because of back-off.
    pub not_before: Elapsed,
    /// When the control plane ends or reassigns it, if its executor has not reported by then.
    pub deadline: Option<Elapsed>,
    /// Whether a user or its run has cancelled it.
    pub cancel_requested: bool,
    /// The question that it waits for a person to answer.
    pub question: Option<Question>,
    /// Its [`crate::TaskCheckpoint`] or its failed hosts, as text for people; at most [`Task::STAGE_BYTES_MAX`].
    pub stage: Option<String>,
    /// The node that it has added to the fleet. Later steps of the run reach it as [`crate::Target::LastNode`].
    pub added_node: Option<Name>,
    /// Exit code of the last attempt, if it has one.
    pub exit_code: Option<i32>,
    /// Why the last attempt ended as it did.
    pub reason: Option<String>,
    /// Finished attempts, at most [`Task::HISTORY_MAX`]. If there are more, those that ran nothing on the node are dropped
    /// first.
    pub history: Vec<Attempt>,
    /// How much of its output is kept, and where.
    pub output: OutputTotals,
    /// When it was created, by the replicated wall clock.
    pub created: Timestamp,
    /// When its current or last attempt began to run.
    pub started: Option<Timestamp>,
    /// When it ended. `None` until then.
    pub finished: Option<Timestamp>,
}

impl Task {
    /// How often a task is retried after it was lost with its executor.
    pub const LOSSES_MAX: u32 = 10;
    /// A task keeps at most this many finished attempts.
    pub const HISTORY_MAX: usize = 20;
    /// Limit (Runs): The size of the output that is kept of one task, over all its attempts. If there is more, the middle is cut out.
    pub const OUTPUT_BYTES_MAX: u64 = 4 << 20;
    /// The text in which an executor records a task's progress may have at most this many bytes.
    pub const STAGE_BYTES_MAX: usize = 4 << 10;
    /// The message of a task that was cancelled while it waited.
    pub const CANCELLED_EARLY: &str = "it was cancelled before it began";

    /// Returns the latest attempt that began to run, if that attempt was lost.
    pub fn lost_attempt(&self) -> Option<&Attempt> {
        let last = self.history.iter().rfind(|attempt| attempt.started.is_some());
        last.filter(|attempt| attempt.state == TaskState::Lost)
    }

    /// Returns the reason to record if the task is cancelled before its next attempt begins.
    pub fn why_cancelled_early(&self) -> &'static str {
        match self.lost_attempt() {
            Some(_) => "it was cancelled, but what a lost attempt began may go on until its time limit",
            None => Task::CANCELLED_EARLY,
        }
    }

    /// The peer that has it or had it last.
    pub fn peer(&self) -> Option<PeerId> {
        let current = self.executor.map(|executor| executor.peer);
        current.or_else(|| self.history.last().map(|last| last.peer))
    }

    /// Whether any attempt began. The task may then have changed something.
    pub fn has_begun(&self) -> bool {
        self.started.is_some() || self.history.iter().any(|attempt| attempt.started.is_some())
    }
}

/// A question of a running task to a person. The answer goes to the task's peer and is not stored.
#[stored(fields = 5)]
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Question {
    /// No other question of the task has this number, so an answer can't reach the wrong question.
    pub number: u32,
    /// The question, at most [`Question::BYTES_MAX`].
    pub text: String,
    /// The answer if the person gives none; at most [`Question::BYTES_MAX`].
    pub default: Option<String>,
    /// Whether the answer is a secret, which must not be shown while it is typed.
    pub is_secret: bool,
    /// When the task stops waiting.
    pub until: Timestamp,
}

impl Question {
    /// The text of a question and its default answer may each have at most this many bytes.
    pub const BYTES_MAX: usize = 4 << 10;
}

/// The state of a task.
#[stored(variants = 8)]
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Hash, Serialize, Deserialize)]
pub enum TaskState {
    /// It waits for a peer, its back-off or a free slot in the step.
    Queued,
    /// A peer has it but has not begun.
    Assigned,
    /// A peer runs it.
    Running,
    /// The last attempt succeeded.
    Succeeded,
    /// The last attempt failed, and the task is not retried.
    Failed,
    /// A user or its run cancelled it.
    Cancelled,
    /// It exceeded its timeout.
    TimedOut,
    /// Its executor died or lost the connection. It is not known what the task did.
    Lost,
}

impl TaskState {
    /// Returns whether the task has ended and will not run again.
    pub fn is_final(self) -> bool {
        !matches!(self, TaskState::Queued | TaskState::Assigned | TaskState::Running)
    }
}

/// The peer that has a task.
#[stored(fields = 2)]
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Executor {
    /// Only this peer may report on the current attempt.
    pub peer: PeerId,
    /// The epoch of the session that the task was assigned to.
    pub session: u64,
}

/// An entry of [`Task::history`]: one attempt that has ended.
#[stored(fields = 7)]
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Attempt {
    /// The number of the attempt, from 1.
    pub attempt: u32,
    /// The peer that had the task.
    pub peer: PeerId,
    /// When it began to run, if it did.
    pub started: Option<Timestamp>,
    /// When it ended, by the replicated wall clock.
    pub finished: Timestamp,
    /// The result of this attempt. The task may have been retried afterwards.
    pub state: TaskState,
    /// Exit code, if there is one.
    pub exit_code: Option<i32>,
    /// Why the attempt ended with this result.
    pub reason: Option<String>,
}

impl Attempt {
    /// Whether it is certain that it ran nothing on the node.
    pub fn ran_nothing(&self) -> bool {
        let never_began = matches!(self.state, TaskState::Queued | TaskState::Lost) && self.started.is_none();
        self.exit_code.is_none() && (never_began || self.state == TaskState::Failed)
    }
}

/// Identifies one of the streams of a task's output.
#[stored(variants = 5)]
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum Stream {
    /// Standard output.
    Stdout,
    /// Standard error.
    Stderr,
    /// A remark by rscaler itself, such as that output may be missing.
    Note,
    /// Results as data: a JSON object in each line, for example for each resource of a Puppet manifest.
    Results,
    /// What happened in a person's terminal, with times: lines in the format of asciinema (asciicast v2).
    Recording,
}

/// A piece of a task's output. Stored by task and sequence number.
#[stored(fields = 3)]
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct OutputChunk {
    /// The attempt that wrote it.
    pub attempt: u32,
    /// The stream that the bytes were written to. A chunk never mixes streams.
    pub stream: Stream,
    /// The output, at most [`OutputChunk::BYTES_MAX`].
    #[serde(with = "rscaler_codec::bytes")]
    pub bytes: Arc<[u8]>,
}

impl OutputChunk {
    /// The largest chunk, in bytes.
    pub const BYTES_MAX: usize = 32 << 10;
}

/// A file that a task leaves behind, for example one that a script fetched from its node.
#[stored(fields = 2)]
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct TaskFile {
    /// Its name, or its path in the task's directory.
    pub name: String,
    /// Its content, at most [`TaskFile::BYTES_MAX`].
    #[serde(with = "rscaler_codec::bytes")]
    pub content: Arc<[u8]>,
}

impl TaskFile {
    /// Limit (Runs): The size of one file that a Fabric script or a playbook leaves behind. A larger file is not kept.
    pub const BYTES_MAX: usize = 8 << 20;
    /// The longest name, in bytes.
    pub const NAME_BYTES_MAX: usize = 255;
    /// Limit (Runs): The number of files that one task leaves behind. Further files are not kept.
    pub const PER_TASK_MAX: usize = 64;
    /// Limit (Runs): The total size of the files that one task leaves behind. Further files are not kept.
    pub const BYTES_PER_TASK_MAX: u64 = 16 << 20;
}

/// Describes which part of a task's output is kept: the beginning and the end, if it is too long.
#[stored(fields = 7)]
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct OutputTotals {
    /// The sequence number of the next chunk.
    pub next: u64,
    /// Kept bytes at the beginning, at most half of [`Task::OUTPUT_BYTES_MAX`].
    pub head_bytes: u64,
    /// Kept bytes at the end, at most the other half.
    pub tail_bytes: u64,
    /// Bytes that were cut from the middle.
    pub cut_bytes: u64,
    /// Bytes that the executor had to drop and never reported.
    pub missed_bytes: u64,
    /// The sequence number after the last chunk of the kept beginning.
    pub head_end: u64,
    /// The sequence number of the first chunk of the kept end. The chunks between the two were cut.
    pub tail_start: u64,
}

impl OutputTotals {
    /// Whether any output is kept.
    pub fn is_kept(&self) -> bool {
        self.head_bytes + self.tail_bytes > 0
    }

    /// How many chunks are kept.
    pub fn kept_chunks(&self) -> u64 {
        self.head_end + self.next - self.tail_start
    }
}
