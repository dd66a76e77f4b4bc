//! What a message says of the command that has made a run fail.

use rscaler_model::{RunId, Stream, Task, TaskState};
use rscaler_state::State;

const LINES_MAX: usize = 5;
const BYTES_MAX: usize = 600;
/// How many tasks of a run are searched for one that has failed.
const TASKS_MAX: usize = 10_000;

/// The exit status and the last lines of the first task of a run that has failed. Secrets were masked before its output was stored.
pub(super) fn of_run(state: &State, run: RunId) -> Option<(Option<i32>, String)> {
    let tasks =
        state.run(run)?.steps.iter().filter(|step| step.failed > 0).flat_map(|step| step.tasks.iter());
    let has_failed = |task: &&Task| matches!(task.state, TaskState::Failed | TaskState::TimedOut);
    let task = tasks.take(TASKS_MAX).filter_map(|id| state.task(id)).map(|task| &**task).find(has_failed)?;
    let chunks = state.output(task.id, 0).map(|(_, chunk)| chunk);
    let chunks: Vec<_> = chunks
        .filter(|it| it.attempt == task.attempt && matches!(it.stream, Stream::Stdout | Stream::Stderr))
        .collect();
    let mut end: Vec<u8> =
        chunks.iter().rev().flat_map(|chunk| chunk.bytes.iter().rev()).take(BYTES_MAX).copied().collect();
    end.reverse();
    let printed = last_lines(&String::from_utf8_lossy(&end));
    Some((
        task.exit_code,
        if printed.is_empty() && task.exit_code.is_none() {
            task.reason.clone().unwrap_or_default()
        } else {
            printed
        },
    ))
}

fn last_lines(text: &str) -> String {
    let lines: Vec<&str> =
        text.split(['\n', '\r']).map(str::trim_end).filter(|line| !line.is_empty()).collect();
    let last = lines[lines.len().saturating_sub(LINES_MAX)..].iter();
    last.map(|line| line.replace(char::is_control, " ")).collect::<Vec<_>>().join("\n")
}
