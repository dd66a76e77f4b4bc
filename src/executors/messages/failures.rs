//! What a message says of the command that has made a run fail.

use rscaler_model::{RunId, Task, TaskState};
use rscaler_state::State;

const LINES_MAX: usize = 5;
const BYTES_MAX: usize = 600;
/// How many tasks of a run are searched for one that has failed.
const TASKS_MAX: usize = 10_000;

/// The exit status and the last lines of the first task of a run that has failed.
pub(super) fn of_run(state: &State, run: RunId) -> Option<(Option<i32>, String)> {
    let tasks =
        state.run(run)?.steps.iter().filter(|step| step.failed > 0).flat_map(|step| step.tasks.iter());
    let has_failed = |task: &&Task| matches!(task.state, TaskState::Failed | TaskState::TimedOut);
    let task = tasks.take(TASKS_MAX).filter_map(|id| state.task(id)).map(|task| &**task).find(has_failed)?;
    let printed = state.last_lines_of(task, LINES_MAX, BYTES_MAX);
    Some((
        task.exit_code,
        if printed.is_empty() && task.exit_code.is_none() {
            task.reason.clone().unwrap_or_default()
        } else {
            printed
        },
    ))
}
