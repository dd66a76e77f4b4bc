//! Questions of running tasks to people.
//!
//! ```text
//!  executor -- Asks ------> the log ----> shown by every peer
//!  executor <-- [Prompts::answer] <--- this peer <--- any peer <--- a person
//! ```
//!
//! The question is in the replicated state, so it can be answered through any peer. The answer goes directly to the peer that
//! runs the task, and is not stored, because it may be a password.

use std::collections::HashMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};

use parking_lot::Mutex;
use rscaler_command::Progress;
use rscaler_handle::wall_clock;
use rscaler_model::{Question, TaskId};
use tokio::sync::oneshot;
use tokio::time::{Instant, timeout_at};
use tokio_util::sync::CancellationToken;

use super::report::{ReportOutcome, Reports};
use rscaler_ssh::Secret;

/// The tasks of this peer that wait for an answer.
#[derive(Clone, Default, Debug)]
pub struct Prompts(Arc<Mutex<HashMap<TaskId, OpenQuestion>>>);

#[derive(Debug)]
struct OpenQuestion {
    number: u32,
    answer: oneshot::Sender<Answer>,
}

/// What a person answered.
#[derive(Debug)]
pub struct Answer {
    /// The answer. It may be a password.
    pub text: Secret,
    /// Who gave the answer.
    pub by: String,
}

impl Prompts {
    /// Passes an answer to the task that asked. The first answer counts.
    ///
    /// # Errors
    /// The task does not wait for an answer to this question.
    pub fn answer(&self, task: TaskId, number: u32, answer: Answer) -> Result<(), NotWaiting> {
        let mut waiting = self.0.lock();
        let is_open = waiting.get(&task).is_some_and(|question| question.number == number);
        let question = if is_open { waiting.remove(&task) } else { None };
        let question = question.ok_or(NotWaiting { task })?;
        question.answer.send(answer).map_err(|_| NotWaiting { task })
    }
}

/// An answer has come too late, or is for another question.
#[derive(Debug, PartialEq, Eq, thiserror::Error)]
#[error("task {task} no longer waits for an answer to this question")]
pub struct NotWaiting {
    task: TaskId,
}

/// Asks people on behalf of one attempt.
pub struct Asker {
    pub(super) prompts: Prompts,
    pub(super) reports: Reports,
    /// The number of the last question.
    pub(super) asked: AtomicU32,
}

impl Asker {
    /// How many questions an attempt can ask before their numbers overlap with those of the next attempt.
    pub(super) const QUESTIONS_MAX: u32 = 1_000;

    /// Asks, and waits for an answer until `until`. `None` if there was none. Call this for one question at a time. Cancel safe.
    pub async fn ask(
        &self,
        text: String,
        default: Option<String>,
        is_secret: bool,
        until: Instant,
    ) -> Option<Answer> {
        self.ask_unless(text, default, is_secret, until, &CancellationToken::new()).await
    }

    /// Works like [`Asker::ask`], but takes the question back when it is `withdrawn`.
    pub(super) async fn ask_unless(
        &self,
        text: String,
        default: Option<String>,
        is_secret: bool,
        until: Instant,
        withdrawn: &CancellationToken,
    ) -> Option<Answer> {
        let number = self.asked.fetch_add(1, Ordering::Relaxed) + 1;
        let (send, answer) = oneshot::channel();
        let task = self.reports.task;
        self.prompts.0.lock().insert(task, OpenQuestion { number, answer: send });
        let _forget = Forget { prompts: &self.prompts, task };
        let question = Question {
            number,
            text,
            default,
            is_secret,
            until: wall_clock() + until.saturating_duration_since(Instant::now()),
        };
        if self.report(Some(question)).await != ReportOutcome::Taken {
            return None;
        }
        let answer = timeout_at(until, withdrawn.run_until_cancelled(answer)).await;
        let answer = answer.ok().flatten().and_then(Result::ok);
        self.report(None).await;
        answer
    }

    async fn report(&self, question: Option<Question>) -> ReportOutcome {
        self.reports.send([Progress::Asks(question)]).await
    }
}

/// A guard that removes a question from the open questions when it is dropped, so that no answer is awaited any longer.
struct Forget<'a> {
    prompts: &'a Prompts,
    task: TaskId,
}

impl Drop for Forget<'_> {
    fn drop(&mut self) {
        self.prompts.0.lock().remove(&self.task);
    }
}
