use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use rscaler_model::{Name, step_title};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::documents::variants::same_variants;
use crate::old_wording;
use crate::{TaskCheckpoint, TaskFailure, Time};

/// The work of one step on one host.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, ToSchema)]
pub struct Task {
    /// The number of the task, unique across all runs.
    pub id: u64,
    /// The number of the run that the task belongs to.
    pub run: u64,
    /// The index of its step in the run, counted from 0.
    pub step: u32,
    /// The name of the action; absent if the command was part of the request.
    #[schema(value_type = Option<String>)]
    pub action: Option<Name>,
    /// The type of the action, such as `command` or `copy`.
    #[serde(rename = "type")]
    pub kind: String,
    /// What people call it: the name of its action, the comment with which its script begins, or a short first line.
    pub title: String,
    /// What the task does, in one line, such as `uptime -p` or the first line of the script. If there is more, it ends
    /// with `…`; the run has the complete text.
    pub summary: String,
    /// The host it runs on; absent if it needs none, such as a pause.
    #[schema(value_type = Option<String>)]
    pub node: Option<Name>,
    /// Whether the task waits, runs or has ended, and with which result.
    pub state: TaskState,
    /// The peer that runs it, or ran its last attempt.
    pub peer: Option<u64>,
    /// The number of the present or last attempt, counted from 1; 0 before the first.
    pub attempt: u32,
    /// The exit code of the last attempt, if it has one.
    pub exit_code: Option<i32>,
    /// Why the task ended this way, or why it is still queued. If it has succeeded, a warning.
    pub reason: Option<String>,
    /// Why the task is still queued.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub wait: Option<crate::Wait>,
    /// Why the task has failed, for programs. Present if its state is `failed`, or if a cordon has cancelled it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub failure: Option<TaskFailure>,
    /// Whether somebody asked to cancel the task.
    pub cancel_requested: bool,
    /// Whether it has a `question` that nobody has answered yet.
    pub awaiting_input: bool,
    /// The question that it waits for a person to answer.
    pub question: Option<Question>,
    /// How far it has come, if it has several stages.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub stage: Option<String>,
    /// How far the task has come, for programs.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub checkpoint: Option<TaskCheckpoint>,
    /// The host that it has added.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>)]
    pub added_node: Option<Name>,
    /// The attempts that have ended; at most the last 20.
    pub history: Vec<Attempt>,
    /// How much of its output is stored.
    pub output: TaskOutput,
    /// When it was created.
    pub created: Time,
    /// When the present or last attempt started.
    pub started: Option<Time>,
    /// When the task ended; absent until then.
    pub finished: Option<Time>,
}

/// A question of a running task, such as a prompt of a Fabric script.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, ToSchema)]
pub struct Question {
    /// The number of the question. No other question of the task has it.
    pub number: u32,
    /// The prompt to show to the person who answers.
    pub text: String,
    /// The answer if you give an empty one.
    pub default: Option<String>,
    /// Whether the answer is a secret, such as a password. It is then neither shown nor stored.
    pub secret: bool,
    /// When the task stops waiting and fails.
    pub until: Time,
}

impl From<&rscaler_model::Question> for Question {
    fn from(question: &rscaler_model::Question) -> Self {
        let rscaler_model::Question { number, text, default, is_secret, until } = question.clone();
        Question { number, text, default, secret: is_secret, until: until.into() }
    }
}

/// The answer to a [`Question`].
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct Input {
    /// The answer. Empty: the default, if the question has one.
    pub text: String,
    /// The number of the question that it answers. Without it, the answer is for the present one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub question: Option<u32>,
}

/// The state of a task:
///
/// - `queued`: waiting for a peer that can run it, or for the pause before the next attempt.
/// - `assigned`: given to a peer, which has not started it yet.
/// - `running`: a peer runs it.
/// - `succeeded`, `failed`, `cancelled`: ended.
/// - `timed-out`: took longer than the action's `timeout`, and was stopped.
/// - `lost`: the peer that ran it stopped or cannot be reached. It is not known what the task did.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "kebab-case")]
pub enum TaskState {
    /// Waiting for a peer that can run it, or for the pause before the next attempt.
    Queued,
    /// Given to a peer, which has not started it yet.
    Assigned,
    /// A peer runs it.
    Running,
    /// The last attempt succeeded.
    Succeeded,
    /// The last attempt failed, and the task is not retried.
    Failed,
    /// Somebody cancelled it, or too many other tasks of its step had failed.
    Cancelled,
    /// It took longer than the action's `timeout`, and was stopped.
    TimedOut,
    /// The peer that ran it stopped or cannot be reached. It is not known what the task did.
    Lost,
}

impl TaskState {
    /// Whether the task has ended.
    pub fn is_final(self) -> bool {
        rscaler_model::TaskState::from(self).is_final()
    }
}

/// Where a piece of output comes from: the task's standard output (`stdout`), its standard error (`stderr`), or the
/// control plane (`note`), such as a remark that a new attempt starts. `results` are the same results as data, one JSON object
/// in each line: `subject` (a resource or task), `status` (`changed`, `failed`, `unchanged`, `skipped` or `unreachable`), and
/// perhaps `node`, `place`, `message`, `diff`, `seconds`, and `count` if the line stands for several.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "kebab-case")]
pub enum Stream {
    /// Standard output.
    Stdout,
    /// Standard error.
    Stderr,
    /// A remark of the control plane, such as that a new attempt starts.
    Note,
    /// Results as data: one JSON object in each line.
    Results,
    /// What happened in a terminal. `GET /api/v1/terminal-sessions/{id}/recording` returns it.
    Recording,
}

same_variants! {
    TaskState { Queued, Assigned, Running, Succeeded, Failed, Cancelled, TimedOut, Lost }
    Stream { Stdout, Stderr, Note, Results, Recording }
}

/// An attempt that has ended.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, ToSchema)]
pub struct Attempt {
    /// The number of the attempt, counted from 1.
    pub attempt: u32,
    /// The number of the peer that had the task in this attempt.
    pub peer: u64,
    /// When it started; absent if it never did.
    pub started: Option<Time>,
    /// When the attempt ended, by the control plane's clock.
    pub finished: Time,
    /// The result of the attempt.
    pub state: TaskState,
    /// The exit code, if there is one.
    pub exit_code: Option<i32>,
    /// Why it ended this way.
    pub reason: Option<String>,
}

/// How much output a task wrote, in bytes.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize, Deserialize, ToSchema)]
pub struct TaskOutput {
    /// Stored: at most 4 MiB per task.
    pub kept: u64,
    /// Removed from the middle, because the output is longer than what is stored.
    pub cut: u64,
    /// Lost, because the output came faster than it could be stored.
    pub missed: u64,
}

/// A piece of a task's output.
#[serde_with::skip_serializing_none]
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, ToSchema)]
pub struct OutputChunk {
    /// The sequence number. If a number is missing, that piece was removed from the middle of the output.
    pub seq: u64,
    /// The number of the attempt that wrote it.
    pub attempt: u32,
    /// Where it was written.
    pub stream: Stream,
    /// The output, if it is valid UTF-8.
    pub text: Option<String>,
    /// The output in base64, if it is not valid UTF-8.
    pub base64: Option<String>,
}

impl OutputChunk {
    /// Converts a chunk from its replicated form.
    pub fn new(seq: u64, chunk: &rscaler_model::OutputChunk) -> OutputChunk {
        let (text, base64) = match std::str::from_utf8(&chunk.bytes) {
            Ok(text) => (Some(text.to_string()), None),
            Err(_) => (None, Some(STANDARD.encode(&chunk.bytes))),
        };
        OutputChunk { seq, attempt: chunk.attempt, stream: chunk.stream.into(), text, base64 }
    }

    /// The output as the task wrote it.
    pub fn bytes(&self) -> Vec<u8> {
        match (&self.text, &self.base64) {
            (Some(text), _) => text.clone().into_bytes(),
            (None, Some(base64)) => STANDARD.decode(base64).unwrap_or_default(),
            (None, None) => Vec::new(),
        }
    }
}

/// The output of a task, or a part of it. With `follow`, each line of the answer is one of these.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, ToSchema)]
pub struct Output {
    /// The number of the task that wrote this output.
    pub task: u64,
    /// The state of the task.
    pub state: TaskState,
    /// The pieces of output, in order.
    pub chunks: Vec<OutputChunk>,
    /// To continue after this part, pass this as `from`.
    pub next: u64,
    /// Whether this is the end of the output: the task has ended, and nothing more will follow.
    pub complete: bool,
    /// The size of the task's whole output.
    pub bytes: TaskOutput,
}

impl From<rscaler_model::OutputTotals> for TaskOutput {
    fn from(totals: rscaler_model::OutputTotals) -> Self {
        TaskOutput {
            kept: totals.head_bytes + totals.tail_bytes,
            cut: totals.cut_bytes,
            missed: totals.missed_bytes,
        }
    }
}

impl Task {
    /// Converts a task from its replicated form. `step` is its step of the run, `action` the action of that step.
    /// The caller adds `failure` and `checkpoint`, which are stored beside the task.
    pub fn new(
        task: &rscaler_model::Task,
        step: Option<&rscaler_model::RunStep>,
        action: Option<&rscaler_model::Action>,
    ) -> Task {
        Task {
            id: task.id.0,
            run: task.run.0,
            step: task.step,
            action: step.and_then(|step| step.action.clone()),
            kind: action.map_or("", |action| action.kind.as_str()).to_string(),
            title: action.map_or_else(String::new, |action| {
                step_title(step.and_then(|step| step.action.as_ref()), action)
            }),
            summary: action.map_or_else(String::new, old_wording::summary),
            node: task.node.clone(),
            state: task.state.into(),
            peer: task.peer().map(|peer| peer.0),
            attempt: task.attempt,
            exit_code: task.exit_code,
            reason: task.reason.as_deref().map(old_wording::reason),
            wait: None,
            cancel_requested: task.cancel_requested,
            awaiting_input: task.question.is_some(),
            question: task.question.as_ref().map(Into::into),
            stage: task.stage.clone(),
            failure: None,
            checkpoint: None,
            added_node: task.added_node.clone(),
            history: task.history.iter().map(show_attempt).collect(),
            output: task.output.into(),
            created: task.created.into(),
            started: task.started.map(Into::into),
            finished: task.finished.map(Into::into),
        }
    }
}

fn show_attempt(attempt: &rscaler_model::Attempt) -> Attempt {
    Attempt {
        attempt: attempt.attempt,
        peer: attempt.peer.0,
        started: attempt.started.map(Into::into),
        finished: attempt.finished.into(),
        state: attempt.state.into(),
        exit_code: attempt.exit_code,
        reason: attempt.reason.as_deref().map(old_wording::reason),
    }
}
