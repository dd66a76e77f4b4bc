//! Recognises a run that only waits, and so changes no host at the moment.

use crate::State;
use rscaler_model::holds::StepWait;
use rscaler_model::{ActionKind, Run, RunStep, StepState, TaskState};

/// Whether an open run waits for a person, for another run, or in a step that pauses.
pub(crate) fn only_waits(state: &State, run: &Run) -> bool {
    let Some(step) = run.steps.get(run.current as usize) else { return false };
    let is_pause = state.plan(&step.plan).is_some_and(|action| matches!(action.kind, ActionKind::Pause(_)));
    step.state == StepState::NeedsApproval
        || is_pause && step.state == StepState::Running
        || run.is_paused && !has_task_at_work(state, step)
        || matches!(state.step_wait(run.id), Some(StepWait::EarlierRun(_) | StepWait::OtherDrain(..)))
}

fn has_task_at_work(state: &State, step: &RunStep) -> bool {
    let mut tasks = step.tasks.iter().filter_map(|id| state.task(id));
    tasks.any(|task| task.state != TaskState::Queued && !task.state.is_final())
}
