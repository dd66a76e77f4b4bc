//! Cancels and pauses runs. Cleanup steps still run after the first cancel; a second cancel ends them too.

use crate::history::NewFact;
use crate::{Notice, State};
use rscaler_command::{Outcome, Rejection, Reply};
use rscaler_model::{FactType, Origin, Run, RunId, RunState, StepState, TaskId, TaskState};

impl State {
    pub(crate) fn cancel_run_for(&mut self, origin: &Origin, id: RunId) -> Outcome {
        if let Some(run) = self.runs.by_id.get(&id).filter(|run| run.state == RunState::Running) {
            if run.cancel_requested {
                self.forgo_clean_up(id);
            }
            self.record(origin.clone(), NewFact::new(FactType::RunCancelRequested).run(id));
        }
        self.cancel_run(id)
    }

    /// Marks the run as aborted, so that a cancel also ends its cleanup steps.
    pub(crate) fn forgo_clean_up(&mut self, id: RunId) {
        if self.run(id).is_some_and(|run| cleans_up(run)) {
            self.runs.change_run(id, |run| run.is_aborted = true);
        }
    }

    pub(crate) fn cancel_run(&mut self, id: RunId) -> Outcome {
        let Some(run) = self.runs.by_id.get_mut(&id) else { return Err(Rejection::not_found("run", id)) };
        if run.state != RunState::Running {
            return Err(Rejection::conflict(format!("run {id} has ended already")));
        }
        run.cancel_requested = true;
        let current = run.current;
        let ends_pause = run.is_paused && cleans_up(run);
        let tasks = run.steps[current as usize].tasks;
        let waited = run.steps[current as usize].state != StepState::Running;
        self.runs.shares.stop_waiting(&run.cause.owner(), id);
        self.stop_asking(id);
        self.notify(Notice::Run(id));
        if waited {
            self.runs.held.remove(&id);
            self.start_next_step(id, current);
        } else if self.run(id).is_some_and(|run| self.is_cut_short(run, current)) {
            // Waiting tasks are cancelled first. Otherwise one of them could start when another task ends.
            let (waiting, going): (Vec<TaskId>, Vec<TaskId>) = tasks
                .iter()
                .filter(|task| self.tasks.by_id().get(task).is_some_and(|task| !task.state.is_final()))
                .partition(|task| {
                    self.tasks.by_id().get(task).is_some_and(|task| task.state == TaskState::Queued)
                });
            for task in waiting.into_iter().chain(going) {
                self.request_cancel(task);
            }
        }
        if ends_pause && self.runs.open.contains(&id) {
            self.set_paused(id, false);
        }
        self.dispatch();
        Ok(Reply::Done)
    }

    /// Whether a cancel ends the step at `index`, or keeps it from beginning.
    pub(super) fn is_cut_short(&self, run: &Run, index: u32) -> bool {
        let step = &run.steps[index as usize];
        if !run.cancel_requested {
            return false;
        }
        // A cleanup step survives the cancel only if another step has begun a task. Otherwise there is nothing to clean up, and the
        // step could disturb another run of the same job.
        let mut other_steps = run.steps.iter().filter(|other| !std::ptr::eq(*other, step));
        let cleans_up = step.when.outlasts_cancel()
            && other_steps.any(|other| other.task_count() > other.unbegun + other.past.unbegun)
            && self.run(run.id).is_none_or(|present| !present.is_aborted);
        !cleans_up
    }

    pub(crate) fn pause_run(&mut self, origin: &Origin, id: RunId, paused: bool) -> Outcome {
        let Some(run) = self.runs.by_id.get(&id) else { return Err(Rejection::not_found("run", id)) };
        if run.state != RunState::Running {
            return Err(Rejection::conflict(format!("run {id} has ended already")));
        }
        if run.is_paused == paused {
            return Ok(Reply::Done);
        }
        self.set_paused(id, paused);
        let kind = if paused { FactType::RunPaused } else { FactType::RunResumed };
        self.record(origin.clone(), NewFact::new(kind).run(id));
        self.notify(Notice::Run(id));
        self.dispatch();
        Ok(Reply::Done)
    }

    fn set_paused(&mut self, id: RunId, paused: bool) {
        let Some(run) = self.runs.by_id.get_mut(&id) else { return };
        run.is_paused = paused;
        if paused {
            self.runs.paused.insert(id);
        } else {
            self.runs.paused.remove(&id);
        }
        let step = &run.steps[run.current as usize];
        for task in step.tasks.iter().take(step.released as usize) {
            match self
                .tasks
                .by_id()
                .get(&task)
                .filter(|task| task.state == TaskState::Queued)
                .map(|task| task.not_before)
            {
                Some(_) if paused => self.unqueue(task),
                Some(not_before) => self.enqueue(task, not_before),
                None => {}
            }
        }
    }

    pub(crate) fn is_paused(&self, task: TaskId) -> bool {
        let paused = &self.runs.paused;
        !paused.is_empty() && self.tasks.by_id().get(&task).is_some_and(|task| paused.contains(&task.run))
    }
}

fn cleans_up(run: &Run) -> bool {
    run.steps.iter().any(|step| step.when.outlasts_cancel())
}
