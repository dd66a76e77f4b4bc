//! Tasks: reports of their executors, and how they end.
//!
//! A task is assigned to a session of a peer, with an attempt number (see `dispatch.rs`). Only reports with the current
//! attempt and session are accepted, so a peer whose session has ended can't change the task any more.

pub(super) mod dispatch;
pub mod facts;
pub(super) mod followers;
mod frozen;
pub(super) mod needs;
pub(super) mod queue;
pub(super) mod retry_pauses;
mod tables;
pub(super) mod task_files;
mod versioned;

#[cfg(test)]
mod facts_test;
#[cfg(test)]
mod needs_test;
#[cfg(test)]
mod tasks_test;

use std::sync::Arc;
use std::time::Duration;

pub(super) use tables::Tables;

use self::retry_pauses::pause_after;
use super::{Notice, State};
use crate::history::NewFact;
use crate::peers::sessions::Loss;
use crate::text::shorten;
use rscaler_command::{Ending, EndingResult, Outcome, Progress, Rejection, Reply, TaskReport};
use rscaler_model::{
    Action, Actor, Attempt, Elapsed, FactType, OnExecutorLoss, Origin, OutputChunk, OutputTotals, Question,
    RetryOn, RunId, Stream, Task, TaskId, TaskState,
};
use rscaler_util::backoff;
use rscaler_util::planted::{Bug, is_planted};

/// How long the control plane waits for an executor to end a task, after the task's timeout or after a request to cancel it.
const END_GRACE: Duration = Duration::from_secs(15);
/// The pause before a task is assigned again, after executors have twice in a row failed to begin it. The pause doubles each time.
const UNBEGUN_PAUSE: Duration = Duration::from_millis(500);
/// The pause before such a task is assigned again grows to at most this length.
const UNBEGUN_PAUSE_MAX: Duration = Duration::from_secs(30);
/// The longest pause between attempts.
const BACKOFF_MAX: Duration = Duration::from_secs(3600);
/// At most this many chunks are kept from the beginning of a task's output, and as many from its end.
const CHUNKS_KEPT_MAX: u64 = 8_192;
/// How many bytes are kept of the reason why an attempt failed. Fewer are kept for earlier attempts, because there may be
/// many.
const REASON_BYTES_MAX: usize = 1024;
const EARLIER_REASON_BYTES_MAX: usize = 128;

impl State {
    /// Takes a task from its executor, which then has room for another one. Returns the task as it was.
    fn release(&mut self, id: TaskId) -> Option<Arc<Task>> {
        let was = Arc::clone(self.tasks.by_id.get(&id)?);
        let Some(executor) = was.executor else { return Some(was) };
        if let Some(deadline) = was.deadline {
            self.tasks.deadlines.remove(&(deadline, id));
        }
        self.count_released(id, executor);
        Some(was)
    }

    pub(super) fn take_reports(&mut self, index: u64, reports: &[TaskReport]) -> Outcome {
        let taken = reports.iter().map(|report| self.take_report(index, report)).collect();
        self.trim_output();
        self.trim_task_files();
        self.dispatch();
        Ok(Reply::Reports(taken))
    }

    fn take_report(&mut self, index: u64, report: &TaskReport) -> bool {
        let current = self.tasks.by_id.get(&report.task).is_some_and(|task| {
            is_planted(Bug::AnyAttemptReports)
                || task.attempt == report.attempt
                    && task.executor.is_some_and(|executor| executor.session == report.session)
        });
        if !current {
            return false;
        }
        match &report.progress {
            Progress::Started => self.begin(report.task),
            Progress::Output { chunks, missed_bytes } => {
                self.keep_output(report.task, report.attempt, chunks, *missed_bytes);
                true
            }
            Progress::Asks(question) => {
                if let Some(task) = self.tasks.by_id.get_mut(&report.task) {
                    task.question = question.as_ref().map(shortened_question);
                }
                self.index_question(report.task);
                self.notify(Notice::Task(report.task));
                true
            }
            Progress::Checkpoint(checkpoint) => self.take_task_checkpoint(report.task, checkpoint),
            Progress::Reached(stage) => {
                self.set_task_stage(report.task, Some(stage));
                self.note_partial_delivery(report.task);
                self.notify(Notice::Task(report.task));
                true
            }
            Progress::Leaves(file) => self.keep_file(report.task, file),
            Progress::Machine(machine) => {
                let task = self.tasks.by_id.get(&report.task).map(Arc::clone);
                task.is_some_and(|task| self.take_machine_report(index, &task, machine))
            }
            Progress::Finished(ending) => {
                self.finish_attempt(report.task, ending);
                true
            }
        }
    }

    fn begin(&mut self, id: TaskId) -> bool {
        let Some(action) = self.action_of(id) else { return false };
        let deadline = self.globals.clock.elapsed + action.timeout + END_GRACE;
        let now = self.globals.clock.wall;
        let Some(task) = self.tasks.by_id.get_mut(&id) else { return false };
        if task.state != TaskState::Assigned || task.cancel_requested {
            return false;
        }
        task.state = TaskState::Running;
        task.started = Some(now);
        self.move_deadline(id, deadline);
        self.notify(Notice::Task(id));
        true
    }

    /// The action a task carries out, as it was when its run was created.
    pub fn action_of(&self, id: TaskId) -> Option<Arc<Action>> {
        let task = self.tasks.by_id.get(&id)?;
        let run = self.runs.by_id().get(&task.run)?;
        run.steps.get(task.step as usize).and_then(|step| self.plan(&step.plan)).map(Arc::clone)
    }

    fn finish_attempt(&mut self, id: TaskId, ending: &Ending) {
        let state = match ending.result {
            EndingResult::Succeeded => TaskState::Succeeded,
            EndingResult::Failed | EndingResult::Refused | EndingResult::Postponed { .. } => {
                TaskState::Failed
            }
            EndingResult::Cancelled => TaskState::Cancelled,
            EndingResult::TimedOut => TaskState::TimedOut,
            EndingResult::Unknown => TaskState::Lost,
            EndingResult::HandedBack | EndingResult::Follows => TaskState::Queued,
        };
        let reason = ending.reason.as_ref().map(|reason| shorten(reason, REASON_BYTES_MAX));
        if let Some(node) = &ending.added_node
            && let Some(task) = self.tasks.by_id.get_mut(&id)
        {
            task.added_node = Some(node.clone());
        }
        if let Some(failure) = &ending.failure {
            self.set_task_failure(id, failure);
        }
        self.end_attempt_with(id, state, Some(ending), reason, Loss::Final);
    }

    /// Ends an attempt whose executor has reported no result.
    fn end_attempt(&mut self, id: TaskId, state: TaskState, reason: Option<String>, loss: Loss) {
        self.end_attempt_with(id, state, None, reason, loss);
    }

    /// Ends an attempt. Then the task has either ended, or is queued again if the action's `retry` says so.
    fn end_attempt_with(
        &mut self,
        id: TaskId,
        state: TaskState,
        ending: Option<&Ending>,
        reason: Option<String>,
        loss: Loss,
    ) {
        let Some(was) = self.release(id) else { return };
        let Some(action) = self.action_of(id) else { return };
        let began = was.state == TaskState::Running;
        let exit_code = ending.and_then(|ending| ending.exit_code);
        let is_delivery = action.kind.content().is_message() && self.tracks_deliveries();
        let now = self.globals.clock;
        let Some(task) = self.tasks.by_id.get_mut(&id) else { return };
        if let Some(executor) = was.executor {
            if let Some(earlier) = task.history.last_mut() {
                earlier.reason = earlier.reason.take().map(|why| shorten(&why, EARLIER_REASON_BYTES_MAX));
            }
            task.history.push(Attempt {
                attempt: was.attempt,
                peer: executor.peer,
                started: was.started,
                finished: now.wall,
                state,
                exit_code,
                reason: reason.clone(),
            });
            if task.history.len() > Task::HISTORY_MAX {
                // Delete an attempt that ran nothing first, because the other attempts tell the next one what to look for on the node.
                // Keep the first attempt, because it tells when the task began.
                let idle = task.history[1..Task::HISTORY_MAX].iter().position(Attempt::ran_nothing);
                task.history.remove(idle.map_or(1, |position| position + 1));
            }
        }
        task.executor = None;
        task.deadline = None;
        task.question = None;
        task.exit_code = exit_code;
        task.reason = reason;
        let is_resumable = loss == Loss::Resumable && action.kind.content().is_resumable();
        // A cancelled task that can be resumed gets one more attempt, because nothing else would stop what it started on its host.
        let needs_ending = is_resumable && began && task.cancel_requested;
        let again = match state {
            _ if task.cancel_requested || action.kind.content().is_interactive() => None,
            // A task that never began can be assigned again at once, but with pauses if this happens again and again.
            TaskState::Queued | TaskState::Lost if !began => Some(now.elapsed + pause(&task.history)),
            TaskState::Lost => {
                task.losses += 1;
                let wanted = action.on_executor_loss == OnExecutorLoss::Retry
                    || action.retry.on.contains(&RetryOn::Lost)
                    || is_resumable;
                (wanted && task.losses <= Task::LOSSES_MAX).then_some(now.elapsed)
            }
            TaskState::Failed | TaskState::TimedOut if is_delivery => {
                let result = ending.map(|ending| ending.result);
                pause_after(task, &action.retry, state, result, now.wall).map(|pause| now.elapsed + pause)
            }
            TaskState::Failed | TaskState::TimedOut => {
                task.tries += 1;
                let wanted = action.retry.on.iter().any(|on| on.matches(state));
                (wanted && task.tries < action.retry.attempts)
                    .then(|| now.elapsed + backoff::pause(task.tries, action.retry.backoff, BACKOFF_MAX))
            }
            _ => None,
        };
        if let Some(not_before) = again {
            task.state = TaskState::Queued;
            task.not_before = not_before;
        }
        if is_delivery {
            self.note_delivery(id, state, ending.map(|ending| ending.result));
        }
        self.index_question(id);
        if ending.is_some_and(|ending| ending.result == EndingResult::Follows) && began {
            return if was.cancel_requested {
                self.end_task(id, TaskState::Cancelled)
            } else {
                self.follow(id)
            };
        }
        if needs_ending && let Some(executor) = self.any_taker(id) {
            return self.assign(id, executor);
        }
        match again {
            Some(not_before) => {
                self.enqueue(id, not_before);
                self.notify(Notice::Task(id));
            }
            None => {
                let state = match state {
                    // Only cancelled tasks and terminals come here without having begun.
                    TaskState::Queued | TaskState::Lost if !began => TaskState::Cancelled,
                    // It was handed back after it began, so the executor gave up in the middle.
                    TaskState::Queued => TaskState::Lost,
                    other => other,
                };
                self.end_task(id, state);
            }
        }
    }

    /// Ends a task for good, and continues its run.
    pub(super) fn end_task(&mut self, id: TaskId, state: TaskState) {
        let now = self.globals.clock.wall;
        let output = self.output_place(id);
        let Some(task) = self.tasks.by_id.get_mut(&id) else { return };
        task.state = state;
        task.finished = Some(now);
        task.executor = None;
        let run = task.run;
        let step = task.step;
        if state == TaskState::Lost {
            let fact = NewFact::new(FactType::TaskLost).task(id).host(&task.node);
            self.record(Actor::System, fact);
        }
        self.move_output(id, output);
        self.tasks.open.remove(&id);
        self.runs.release_task(run);
        self.unqueue(id);
        self.notify(Notice::Task(id));
        self.end_followers(id);
        self.task_ended(run, step, id, state);
    }

    /// The tasks that a session has, oldest first.
    pub(super) fn tasks_of_session(&self, session: u64) -> Vec<Arc<Task>> {
        let held = self.tasks.deadlines.iter().filter_map(|(_, id)| self.tasks.by_id.get(id));
        let mut tasks: Vec<Arc<Task>> =
            held.filter(|task| task.executor.is_some_and(|e| e.session == session)).cloned().collect();
        tasks.sort_unstable_by_key(|task| task.id);
        tasks
    }

    /// Ends the attempts of all tasks that a session had, because the session has ended.
    pub(super) fn lose_tasks(&mut self, session: u64, why: &str, loss: Loss) {
        for task in self.tasks_of_session(session) {
            if task.state == TaskState::Running {
                // More output may be missing after a stall, because the peer has not reported for much longer than a second.
                let missing = if loss == Loss::Resumable { "a part" } else { "the last second" };
                self.note(task.id, &format!("{why}; {missing} of its output may be missing"));
            }
            self.end_attempt(task.id, TaskState::Lost, Some(why.to_string()), loss);
        }
    }

    /// Takes back the tasks that a stalled session has not begun. The others don't time out before `until`, since their executor
    /// may know their results when it comes back.
    pub(super) fn suspend_tasks(&mut self, session: u64, until: Elapsed, why: &str) {
        for task in self.tasks_of_session(session) {
            if task.state != TaskState::Running {
                self.end_attempt(task.id, TaskState::Queued, Some(why.to_string()), Loss::Final);
            } else if !task.cancel_requested && task.deadline < Some(until + END_GRACE) {
                self.move_deadline(task.id, until + END_GRACE);
            }
        }
    }

    fn move_deadline(&mut self, id: TaskId, deadline: Elapsed) {
        let Some(task) = self.tasks.by_id.get_mut(&id) else { return };
        if let Some(old) = task.deadline.replace(deadline) {
            self.tasks.deadlines.remove(&(old, id));
        }
        self.tasks.deadlines.insert((deadline, id));
    }

    /// Ends tasks that their executors should have ended by now, and takes back tasks that they should have begun by now.
    pub(super) fn expire_tasks(&mut self) {
        let now = self.globals.clock.elapsed;
        while let Some((at, id)) = self.tasks.deadlines.first().copied() {
            if at > now {
                break;
            }
            let Some(task) = self.tasks.by_id.get(&id).map(Arc::clone) else {
                self.tasks.deadlines.pop_first();
                continue;
            };
            let is_stalled =
                task.executor.is_some_and(|executor| self.peers.stalled().contains(&executor.peer));
            if is_stalled
                && task.cancel_requested
                && self.action_of(id).is_some_and(|action| action.kind.content().is_resumable())
            {
                let reason = "it was cancelled while its peer did not answer".to_string();
                self.end_attempt(id, TaskState::Lost, Some(reason), Loss::Resumable);
                continue;
            }
            let (state, reason) = if task.cancel_requested {
                (TaskState::Cancelled, "it was cancelled, and its executor did not confirm")
            } else if task.state == TaskState::Assigned {
                (TaskState::Queued, "its executor did not begin in time")
            } else {
                (TaskState::TimedOut, "it exceeded its timeout, and its executor did not report that")
            };
            self.end_attempt(id, state, Some(reason.to_string()), Loss::Final);
        }
    }

    pub(super) fn cancel_task(&mut self, origin: &Origin, id: TaskId) -> Outcome {
        let Some(task) = self.tasks.by_id.get(&id) else { return Err(Rejection::not_found("task", id)) };
        if task.state.is_final() {
            return Err(Rejection::conflict(format!("task {id} has ended already")));
        }
        self.record(origin.clone(), NewFact::new(FactType::TaskCancelRequested).task(id));
        self.request_cancel(id);
        self.dispatch();
        Ok(Reply::Done)
    }

    pub(super) fn request_cancel(&mut self, id: TaskId) {
        let deadline = self.globals.clock.elapsed + END_GRACE;
        let Some(task) = self.tasks.by_id.get_mut(&id) else { return };
        if task.cancel_requested || task.state.is_final() {
            return;
        }
        task.cancel_requested = true;
        if task.state == TaskState::Queued {
            return versioned::cancel_queued(self, id);
        }
        self.move_deadline(id, deadline);
        self.notify(Notice::Task(id));
    }

    /// Adds a note of the control plane to a task's output.
    fn note(&mut self, id: TaskId, text: &str) {
        let Some(attempt) = self.tasks.by_id.get(&id).map(|task| task.attempt) else { return };
        let chunk = OutputChunk { attempt, stream: Stream::Note, bytes: text.as_bytes().into() };
        self.keep_output(id, attempt, &[chunk], 0);
    }

    fn keep_output(&mut self, id: TaskId, attempt: u32, chunks: &[OutputChunk], missed_bytes: u64) {
        let half = Task::OUTPUT_BYTES_MAX / 2;
        let before = self.output_place(id);
        let Some(task) = self.tasks.by_id.get_mut(&id) else { return };
        let mut totals = task.output;
        totals.missed_bytes += missed_bytes;
        for chunk in chunks.iter().filter(|chunk| !chunk.bytes.is_empty()) {
            let mut chunk = chunk.clone();
            chunk.attempt = attempt;
            if chunk.bytes.len() > OutputChunk::BYTES_MAX {
                chunk.bytes = chunk.bytes[..OutputChunk::BYTES_MAX].into();
            }
            let bytes = chunk.bytes.len() as u64;
            let sequence = totals.next;
            totals.next += 1;
            if totals.head_end == sequence && totals.head_bytes + bytes <= half && sequence < CHUNKS_KEPT_MAX
            {
                totals.head_bytes += bytes;
                totals.head_end = totals.next;
                totals.tail_start = totals.next;
            } else {
                totals.tail_bytes += bytes;
            }
            self.tasks.outputs.insert((id, sequence), chunk);
            while totals.tail_start < totals.next && is_tail_too_long(&totals) {
                if let Some(chunk) = self.tasks.outputs.remove(&(id, totals.tail_start)) {
                    let cut = chunk.bytes.len() as u64;
                    totals.tail_bytes -= cut;
                    totals.cut_bytes += cut;
                }
                totals.tail_start += 1;
            }
        }
        if let Some(task) = self.tasks.by_id.get_mut(&id) {
            task.output = totals;
        }
        self.move_output(id, before);
        self.notify(Notice::Output(id));
    }

    /// The task with this id; `None` if it never existed or was deleted from the history.
    pub fn task(&self, id: TaskId) -> Option<&Arc<Task>> {
        self.tasks.by_id.get(&id)
    }

    /// Tasks before `before`, or all if that is `None`; newest first.
    pub fn tasks_before(&self, before: Option<TaskId>) -> impl Iterator<Item = &Arc<Task>> {
        let end = before.map_or(std::ops::Bound::Unbounded, std::ops::Bound::Excluded);
        self.tasks.by_id.range((std::ops::Bound::Unbounded, end)).rev().map(|(_, task)| task)
    }

    /// Tasks that have not ended, oldest first.
    pub fn open_tasks(&self) -> impl Iterator<Item = &Arc<Task>> {
        self.tasks.open.iter().filter_map(|id| self.tasks.by_id.get(id))
    }

    /// A task's kept output from sequence number `from` on, in order.
    pub fn output(&self, id: TaskId, from: u64) -> impl Iterator<Item = (u64, &Arc<OutputChunk>)> {
        self.tasks.outputs.range((id, from)..=(id, u64::MAX)).map(|((_, sequence), chunk)| (*sequence, chunk))
    }

    /// How many tasks of a run wait for a person to answer.
    pub fn questions_in(&self, run: RunId) -> usize {
        self.tasks.asking.range((run, TaskId(0))..=(run, TaskId(u64::MAX))).count()
    }

    /// Tasks that wait for a person to answer, oldest run first.
    pub fn asking_tasks(&self) -> impl Iterator<Item = &Arc<Task>> {
        self.tasks.asking.iter().filter_map(|(_, id)| self.tasks.by_id.get(id))
    }

    fn index_question(&mut self, id: TaskId) {
        let Some(task) = self.tasks.by_id.get(&id) else { return };
        let key = (task.run, id);
        let has_changed = if task.question.is_some() {
            self.tasks.asking.insert(key)
        } else {
            self.tasks.asking.remove(&key)
        };
        if has_changed {
            // Lists of runs show how many tasks wait for an answer.
            self.notify(Notice::Run(key.0));
        }
    }

    /// Rebuilds the indexes of tasks that [`State::dispatch`] uses.
    pub(super) fn index_tasks(&mut self) {
        let tasks: Vec<Arc<Task>> = self.tasks.by_id.iter().map(|(_, task)| Arc::clone(task)).collect();
        for task in tasks {
            self.move_output(task.id, None);
            self.add_to_host_history(task.id);
            if task.state.is_final() {
                continue;
            }
            self.tasks.open.insert(task.id);
            self.index_question(task.id);
            self.runs.count_task(task.run);
            if let Some(executor) = task.executor {
                self.count_held(task.id, executor);
                if let Some(deadline) = task.deadline {
                    self.tasks.deadlines.insert((deadline, task.id));
                }
            } else if self.is_released(&task) {
                self.enqueue(task.id, task.not_before);
            }
        }
    }
}

/// The pause before a task that was not begun is assigned again. There is none after the first time, because a peer that is
/// about to stop hands back all that it has not begun. After that the pause doubles each time; otherwise an executor that
/// begins nothing would get the task again and again.
fn pause(history: &[Attempt]) -> Duration {
    let unbegun = history.iter().rev().take_while(|attempt| attempt.started.is_none()).count();
    match u32::try_from(unbegun.saturating_sub(1)).unwrap_or(u32::MAX) {
        0 => Duration::ZERO,
        again => backoff::pause(again, UNBEGUN_PAUSE, UNBEGUN_PAUSE_MAX),
    }
}

fn cancel_queued(state: &mut State, id: TaskId) {
    let Some(task) = state.tasks.by_id.get_mut(&id) else { return };
    task.reason = Some(task.why_cancelled_early().to_string());
    state.end_task(id, TaskState::Cancelled);
}

fn shortened_question(question: &Question) -> Question {
    Question {
        text: shorten(&question.text, Question::BYTES_MAX),
        default: question.default.as_ref().map(|default| shorten(default, Question::BYTES_MAX)),
        ..question.clone()
    }
}

fn is_tail_too_long(totals: &OutputTotals) -> bool {
    totals.tail_bytes > Task::OUTPUT_BYTES_MAX / 2 || totals.next - totals.tail_start > CHUNKS_KEPT_MAX
}
