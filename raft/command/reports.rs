//! What an executor reports about a task.

use rscaler_model::{
    MachineReport, Name, OutputChunk, Question, TaskCheckpoint, TaskFailure, TaskFile, TaskId, level, stored,
};
use serde::{Deserialize, Serialize};

/// An executor's report on a task. Refused unless it belongs to the task's current attempt and session.
#[stored(fields = 4)]
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub struct TaskReport {
    /// The task that the executor is working on.
    pub task: TaskId,
    /// Must equal the task's current [`rscaler_model::Task::attempt`].
    pub attempt: u32,
    /// The executor's session epoch.
    pub session: u64,
    /// The news about the attempt, such as output or its end.
    pub progress: Progress,
}

/// What happened to a task.
#[stored(variants = 7, fields = 2)]
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub enum Progress {
    /// The executor is about to run the task. It must not act before this report is committed and accepted.
    Started,
    /// The task printed something.
    Output {
        /// The output, in order.
        chunks: Vec<OutputChunk>,
        /// Number of bytes that the executor had to drop before these chunks.
        missed_bytes: u64,
    },
    /// The task asks a person something, or no longer waits for an answer.
    Asks(Option<Question>),
    /// A checkpoint or a list of failed hosts as text. Only old logs have it.
    Reached(String),
    /// The task stores a file. The file replaces an earlier one with the same name.
    Leaves(TaskFile),
    /// The attempt has ended.
    Finished(Ending),
    /// The task reports progress on the machine of its host.
    Machine(MachineReport),
    /// Records how far the task has come, so that the next attempt can continue from there.
    #[since(level::FACTS)]
    Checkpoint(TaskCheckpoint),
}

/// How an attempt ended.
#[stored(fields = 4)]
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Ending {
    /// Decides whether the task ends or may be tried again.
    pub result: EndingResult,
    /// Exit code, if there is one.
    pub exit_code: Option<i32>,
    /// The reason as text, if there is one; at most 1 KiB is kept.
    pub reason: Option<String>,
    /// The node that the attempt has added to the fleet.
    pub added_node: Option<Name>,
    /// Why the attempt has failed. If a failed attempt is reported without this, its texts are parsed as older peers do.
    #[since(level::FACTS)]
    pub failure: Option<TaskFailure>,
}

/// The result of an attempt.
#[stored(variants = 6)]
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum EndingResult {
    /// The action ran to its end without an error.
    Succeeded,
    /// The action reported an error, such as an exit code that is not 0.
    Failed,
    /// The executor stopped the attempt because the task was cancelled.
    Cancelled,
    /// The attempt was stopped because it exceeded its timeout.
    TimedOut,
    /// The connection broke while it ran, so its result is not known.
    Unknown,
    /// The executor did not start it, and another peer may take it. Does not count as a try for [`rscaler_model::Retry`].
    HandedBack,
    /// The receiver has permanently rejected the message. The task has failed, and is not tried again.
    #[since(level::DELIVERIES)]
    Refused,
    /// The receiver of a message asks to have it sent again later. In the first 6 hours after the task was created, such an attempt
    /// does not count toward the limit of [`rscaler_model::Retry`].
    #[since(level::DELIVERIES, fields = 1)]
    Postponed {
        /// The length of the pause. It is 0 if the receiver gives no length.
        seconds: u32,
    },
    /// The first task of the same step runs the Fabric script for this node, too. This task waits for the first task, and gets its result.
    #[since(level::FOLLOWERS)]
    Follows,
}
