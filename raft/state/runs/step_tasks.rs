//! Releases the tasks of a step as its spread allows, counts their results, and ends the step.

use std::sync::Arc;

use crate::task_facts::failed_hosts;
use crate::{Notice, State};
use rscaler_model::{
    Elapsed, LeftOutFor, Name, Run, RunId, RunStep, StepPart, StepState, Task, TaskId, TaskState,
};

impl State {
    /// Releases as many tasks of a step as its spread allows, in order. Gives up the rest if too many have failed, and ends
    /// the step when all have ended. `ended` and `failed` count only released tasks: if a task was cancelled before its
    /// turn, it is counted when its turn comes.
    pub(super) fn advance_step(&mut self, id: RunId, index: u32) {
        let Some(run) = self.runs.by_id.get(&id) else { return };
        let step = &run.steps[index as usize];
        let cancelled = self.is_cut_short(run, index);
        let Some(action) = self.plan(&step.plan).map(Arc::clone) else { return };
        let spread = &action.spread;
        let total = step.tasks.count;
        let is_between_groups = step.released > 0 && spread.end_of_group(step.released - 1) == step.released;
        let not_before = if is_between_groups {
            Some(self.globals.clock.elapsed + spread.pause)
        } else {
            crate::messages::receivers::busy_until(self, run)
        };
        let mut released = step.released;
        let mut ended = step.ended;
        let mut failed = step.failed;
        let mut unbegun = step.unbegun;
        let mut going = Vec::new();
        while let Some(task) = step.tasks.get(released) {
            let state = self.tasks.by_id().get(&task).map_or(TaskState::Cancelled, |task| task.state);
            let is_held = released >= spread.end_of_group(ended)
                || spread.gives_up(failed - step.excused, unbegun, released, total);
            if is_held && !cancelled {
                break;
            } else if state.is_final() {
                // The task was cancelled before it was released, so it is counted now.
                let fails = u32::from(!self.is_excused(task));
                ended += 1;
                failed += fails;
                unbegun += fails;
            } else if cancelled || spread.parallelism > 0 && released - ended >= spread.parallelism {
                break;
            } else {
                going.push(task);
            }
            released += 1;
        }
        let give_up = spread.gives_up(failed - step.excused, unbegun, released, total)
            && !cancelled
            && released < total;
        if released != step.released
            && let Some(run) = self.runs.by_id.get_mut(&id)
        {
            let step = &mut run.steps[index as usize];
            (step.released, step.ended) = (released, ended);
            (step.failed, step.unbegun) = (failed, unbegun);
        }
        for task in going {
            if let Some(not_before) = not_before {
                self.tasks.delay(task, not_before);
            }
            self.enqueue(task, not_before.unwrap_or(Elapsed(0)));
        }
        if give_up {
            self.give_up_step(id, index);
        } else if ended == total {
            self.end_step(id, index);
        }
    }

    /// Whether a task has been released by its step, so that it may be given to a peer.
    pub(crate) fn is_released(&self, task: &Task) -> bool {
        self.runs
            .by_id
            .get(&task.run)
            .and_then(|run| run.steps.get(task.step as usize))
            .is_some_and(|step| step.tasks.place(task.id).is_some_and(|at| at < step.released))
    }

    /// Counts a task that has ended, and continues its step.
    pub(crate) fn task_ended(&mut self, id: RunId, index: u32, task: TaskId, state: TaskState) {
        let fails = state != TaskState::Succeeded && !self.is_excused(task);
        let is_unbegun = fails
            && state == TaskState::Cancelled
            && self.tasks.by_id().get(&task).is_some_and(|task| !task.has_begun());
        let is_dead = self.leave_out_dead_hosts(task) && fails;
        if fails {
            self.drain_if_unverified(task);
        }
        let Some(run) = self.runs.by_id.get_mut(&id) else { return };
        let step = &mut run.steps[index as usize];
        if step.tasks.place(task).is_some_and(|at| at < step.released) {
            step.ended += 1;
            step.failed += u32::from(fails);
            step.unbegun += u32::from(is_unbegun);
            step.excused += u32::from(is_dead);
        }
        self.notify(Notice::Run(id));
        self.advance_step(id, index);
    }

    /// Cancels the tasks of a step that have not begun, because too many others have failed.
    fn give_up_step(&mut self, id: RunId, index: u32) {
        let Some(step) = self.run(id).map(|run| &run.steps[index as usize]) else { return };
        let unreleased = step.tasks.iter().skip(step.released as usize);
        let (over, waiting): (Vec<TaskId>, Vec<TaskId>) =
            unreleased.partition(|task| self.task(*task).is_none_or(|task| task.state.is_final()));
        // Tasks that have already ended were cancelled one by one, and are not counted yet.
        let failed = over.iter().filter(|task| !self.is_excused(**task)).count() as u32;
        let Some(run) = self.runs.by_id.get_mut(&id) else { return };
        let step = &mut run.steps[index as usize];
        step.released = step.tasks.count;
        step.ended += over.len() as u32;
        step.failed += failed;
        step.unbegun += failed;
        let all_ended = step.ended == step.tasks.count;
        for task in waiting {
            self.tasks.set_reason(task, "it was not begun: too many others failed");
            self.end_task(task, TaskState::Cancelled);
        }
        if all_ended {
            self.end_step(id, index);
        }
    }

    fn end_step(&mut self, id: RunId, index: u32) {
        self.free_slots(id, index);
        let Some(run) = self.run(id) else { return };
        let step = &run.steps[index as usize];
        let was_stopped = step.when.is_forward()
            && run.rollout.as_ref().is_some_and(|rollout| rollout.stop.is_some())
            && step.tasks.iter().filter_map(|task| self.task(task)).any(|task| task.cancel_requested);
        let cancelled = was_stopped || self.is_cut_short(run, index);
        // If no host has answered, none is excused, because the control plane itself is then probably cut off from the network.
        let is_cut_off = step.excused == step.tasks.count
            && self.task(step.tasks.first).is_some_and(|task| task.node.is_some());
        let Some(run) = self.runs.by_id.get_mut(&id) else { return };
        let step = &mut run.steps[index as usize];
        if is_cut_off {
            step.excused = 0;
        }
        step.state = match (step.failed, cancelled) {
            (0, _) => StepState::Succeeded,
            (_, true) => StepState::Cancelled,
            _ => StepState::Failed,
        };
        if step.is_evidence {
            self.keep_evidence(id, index, None);
        } else if step.state == StepState::Failed {
            let step = step.clone();
            let reason = self.why_failed(&step);
            let outranks_dead_hosts =
                step.has_failed() && self.run(id).is_some_and(|run| has_only_missed_dead_hosts(run, index));
            if let Some(run) = self.runs.by_id.get_mut(&id) {
                run.reason.take_if(|_| outranks_dead_hosts);
                run.reason.get_or_insert(reason);
            }
        }
        self.note_step_in_rollout(id, index);
        self.start_next_step(id, index + 1);
    }

    /// Describes what failed, and on how many nodes: "`tidy` failed on 1 of 3, was not begun on 2".
    fn why_failed(&self, step: &RunStep) -> String {
        let tasks = self
            .tasks
            .by_id()
            .range(step.tasks.first..TaskId(step.tasks.first.0 + u64::from(step.tasks.count)));
        let lost = tasks.filter(|(_, task)| task.state == TaskState::Lost).count() as u32;
        let failed = step.failed - step.unbegun - lost;
        let mut total = format!(" of {}", step.tasks.count);
        let mut how = Vec::new();
        for (count, what) in [(failed, "failed"), (lost, "was lost"), (step.unbegun, "was not begun")] {
            if count > 0 {
                how.push(format!("{what} on {count}{}", std::mem::take(&mut total)));
            }
        }
        let unknown = if lost > 0 { ": what it did there is not known" } else { "" };
        let how = how.join(", ") + unknown;
        let how = self.first_failed_host(step).map_or(how, |node| format!("failed on `{node}`"));
        let action = self.plan(&step.plan);
        let is_message = action.is_some_and(|action| action.kind.content().is_message());
        let first_task = self.tasks.by_id().get(&step.tasks.first);
        let how = match first_task.and_then(|task| task.reason.as_ref()) {
            Some(why) if is_message => format!("was not delivered: {why}"),
            _ => how,
        };
        let title = match &step.action {
            Some(name) => name.to_string(),
            None => action.map_or_else(String::new, |action| action.summary()),
        };
        format!("`{title}` {how}")
    }

    /// Returns the first host on which a step of a rollout has failed. The host is named, because a count of failures would cover only one
    /// batch.
    fn first_failed_host(&self, step: &RunStep) -> Option<Name> {
        if step.part == StepPart::Once {
            return None;
        }
        let mut tasks = step.tasks.iter().filter_map(|task| self.task(task));
        let task = tasks.find(|task| matches!(task.state, TaskState::Failed | TaskState::TimedOut))?;
        task.node.clone().or_else(|| failed_hosts(self, task)?.nodes.first().cloned())
    }
}

/// Whether the only failures before the step `index` were unreachable hosts that the run continues without.
fn has_only_missed_dead_hosts(run: &Run, index: u32) -> bool {
    let has_missed = run.left_out.iter().any(|left_out| left_out.reason == Some(LeftOutFor::Unreachable));
    match &run.rollout {
        Some(rollout) => has_missed && rollout.failures == 0 && rollout.stop.is_none(),
        None => has_missed && !run.steps[..index as usize].iter().any(RunStep::has_failed),
    }
}
