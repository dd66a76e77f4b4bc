//! Prints the output of a run's tasks, as it is written or afterwards.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use futures::StreamExt;
use rscaler_client::{Client, Error, ITEMS_MAX, TaskFilter};
use rscaler_types::{Attempt, Run, RunState, StepState, Stream, Task, TaskState};
use serde_json::Value;
use tokio::sync::Semaphore;
use tokio::task::JoinSet;

use super::headings::Headings;
use super::printer::{Printer, Streams, warn_of_gaps};
use super::questions::Questions;
use super::verdict::reason_of_run;
use crate::failure::{Done, Failure};
use crate::output::{cell, printable, value};

/// How often to check whether more tasks have begun, or the run has ended. Most commands are short, so the first checks follow
/// each other quickly.
const POLL_INTERVAL: Duration = Duration::from_millis(300);
const FIRST_POLL_INTERVAL: Duration = Duration::from_millis(20);
/// The output of at most this many tasks is followed at once, because a peer limits the open streams of a caller. The output of further
/// tasks is printed when others have ended.
const FOLLOWED_MAX: usize = 64;
/// How long to wait if a peer refuses another stream. No output is lost meanwhile, because peers keep it.
const STREAM_LIMIT_PAUSE: Duration = Duration::from_secs(2);
/// A run and its tasks are read in separate requests. If more than this many tasks are created in between, all tasks have to be read.
const NEWER_TASKS_MAX: usize = 32;

/// How the output of a run is printed.
#[derive(Clone, Copy, Default)]
pub(crate) struct Layout {
    /// Whether each line begins with its host.
    pub(crate) names_nodes: bool,
    pub(crate) streams: Streams,
}

impl Layout {
    pub(crate) fn with_hosts(streams: Streams) -> Layout {
        Layout { names_nodes: true, streams }
    }
}

/// Returns the pauses between polls of a run. They grow from `FIRST_POLL_INTERVAL` to `POLL_INTERVAL`.
fn pauses() -> impl Iterator<Item = Duration> {
    std::iter::successors(Some(FIRST_POLL_INTERVAL), |pause| Some((*pause * 3 / 2).min(POLL_INTERVAL)))
}

/// Prints the output of a run as it is written, until the run ends. Returns the run.
pub(crate) async fn run(client: &Client, id: u64, layout: Layout) -> Result<Run, Failure> {
    let mut followed = BTreeSet::new();
    let mut readers: JoinSet<Done> = JoinSet::new();
    let places = Arc::new(Semaphore::new(FOLLOWED_MAX));
    // This holds the first error. The output of the other tasks is still printed after it.
    let mut read = Ok(());
    let mut pauses = pauses();
    let mut questions = Questions::new(client);
    let mut held = None;
    let mut headings = Headings::default();
    let mut reported_attempts = BTreeSet::new();
    let mut ended = 0;
    loop {
        let run = client.run(id).await?;
        let over = run.state != RunState::Running;
        let tasks = tasks_after(client, &run, ended).await?;
        questions.ask_next(&tasks);
        let tasks: Vec<Task> = tasks.into_iter().rev().collect();
        for group in groups(&run, &tasks) {
            if let Some(lines) = headings.before(&run, group) {
                read = read.and(join(&mut readers, true).await?);
                lines.iter().for_each(|line| eprintln!("{line}"));
            }
            let begun =
                group.iter().filter(|task| !matches!(task.state, TaskState::Queued | TaskState::Assigned));
            for task in begun.filter(|task| followed.insert(task.id)) {
                let prefix =
                    if layout.names_nodes { task.node.as_ref().map(ToString::to_string) } else { None };
                let client = client.clone();
                let places = Arc::clone(&places);
                let task = task.id;
                readers.spawn(async move {
                    let _place = places.acquire_owned().await;
                    follow_task(&client, task, prefix.as_deref(), layout.streams).await
                });
            }
        }
        tasks.iter().for_each(|task| report_repeated_attempts(task, &mut reported_attempts));
        ended = last_ended(&run, &tasks).unwrap_or(ended);
        let is_held_anew = std::mem::replace(&mut held, why_held(&run)) != held;
        // Print the reason for a wait only after the output of the steps before it.
        let is_between_steps = is_held_anew && tasks.iter().all(|task| task.state.is_final());
        read = read.and(join(&mut readers, over || is_between_steps).await?);
        if is_held_anew && let Some(why) = &held {
            eprintln!("{why}");
        }
        if over {
            return read.map(|()| run);
        }
        tokio::time::sleep(pauses.next().unwrap_or(POLL_INTERVAL)).await;
    }
}

/// Prints a line for each attempt that has ended and is followed by a retry. `reported` holds the tasks and attempts that were already
/// printed.
fn report_repeated_attempts(task: &Task, reported: &mut BTreeSet<(u64, u32)>) {
    for attempt in &task.history {
        let is_repeated = attempt.attempt < task.attempt || !task.state.is_final();
        let has_failed = attempt.started.is_some() && attempt.state != TaskState::Succeeded;
        if is_repeated && has_failed && reported.insert((task.id, attempt.attempt)) {
            eprintln!("{}: {}", subject(task), describe_repetition(attempt));
        }
    }
}

fn describe_repetition(Attempt { attempt, state, exit_code, reason, .. }: &Attempt) -> String {
    let why = match (exit_code, reason) {
        (Some(code), _) => format!("exit code {code}"),
        (None, Some(reason)) => printable(reason),
        (None, None) => cell(state),
    };
    // A lost attempt has not failed. Its command may still run on the host, and then the next attempt only waits for the result.
    if *state == TaskState::Lost {
        format!("attempt {attempt} was interrupted ({why}), so another attempt follows")
    } else {
        format!("attempt {attempt} has failed ({why}), so it is tried again")
    }
}

/// Returns the tasks of this snapshot of a run whose numbers are above `ended`, newest first. A long rollout has too many tasks to read
/// them all each time.
async fn tasks_after(client: &Client, run: &Run, ended: u64) -> Result<Vec<Task>, Failure> {
    let wanted: BTreeSet<u64> =
        run.steps.iter().flat_map(|step| &step.tasks).copied().filter(|id| *id > ended).collect();
    let filter = TaskFilter::of_run(run.id);
    let most = wanted.len() + NEWER_TASKS_MAX;
    let mut tasks = client.tasks(&filter, most).await?;
    if tasks.len() == most && tasks.last().is_some_and(|task| task.id > ended) {
        tasks = client.tasks(&filter, ITEMS_MAX).await?;
    }
    tasks.retain(|task| wanted.contains(&task.id));
    Ok(tasks)
}

/// Splits tasks, which are sorted oldest first, into one group for each step. In a rollout, there is one group for each step of each
/// batch.
pub(super) fn groups<'a>(run: &'a Run, tasks: &'a [Task]) -> impl Iterator<Item = &'a [Task]> {
    let hosts = run.rollout.iter().flat_map(|rollout| &rollout.hosts);
    let batches: BTreeMap<_, _> = hosts.map(|host| (&host.node, host.batch)).collect();
    tasks.chunk_by(move |one, next| {
        let runs_once = run.rollout.as_ref().is_none_or(|rollout| !rollout.steps.contains(&one.step));
        // A step has at most one task without a host in each batch.
        let hosts = one.node.as_ref().zip(next.node.as_ref());
        let is_same_batch = hosts.is_some_and(|(one, next)| batches.get(one) == batches.get(next));
        one.step == next.step && (runs_once || is_same_batch)
    })
}

/// Finds the groups at the start of the list that have ended completely, and returns the number of their last task.
fn last_ended(run: &Run, tasks: &[Task]) -> Option<u64> {
    let ended = groups(run, tasks).take_while(|group| group.iter().all(|task| task.state.is_final()));
    Some(ended.last()?.last()?.id)
}

/// Collects the readers that have ended, or waits for all. Returns their first error, and fails if standard output was closed.
async fn join(readers: &mut JoinSet<Done>, waits: bool) -> Result<Done, Failure> {
    let mut read = Ok(());
    while let Some(reader) = if waits { readers.join_next().await } else { readers.try_join_next() } {
        match reader.map_err(|error| Failure::Failed(error.to_string()))? {
            Err(Failure::Status(status)) => return Err(Failure::Status(status)),
            done => read = read.and(done),
        }
    }
    Ok(read)
}

/// Names a task in messages: by its host, or by its number if it has no single host, as the task of a playbook.
pub(crate) fn subject(task: &Task) -> String {
    task.node.as_ref().map_or_else(|| format!("task {}", task.id), ToString::to_string)
}

/// Why a run waits, and what a person can do to continue it.
pub(crate) fn why_held(run: &Run) -> Option<String> {
    let id = run.id;
    if let Some(index) = run.steps.iter().position(|step| step.state == StepState::NeedsApproval) {
        return Some(format!(
            "step {} needs approval: `rscaler runs approve {id}` or `rscaler runs reject {id}`",
            index + 1
        ));
    }
    if run.paused {
        return Some(format!("it is paused: `rscaler runs resume {id}`"));
    }
    if let Some(rollout) = &run.rollout {
        // Use the rollout's `waits`, because the run's own reason may come from an earlier failure.
        return rollout.waits.as_deref().map(printable);
    }
    let waits =
        run.state == RunState::Running && run.steps.get(run.current as usize)?.state == StepState::Waiting;
    if waits { reason_of_run(run) } else { None }
}

/// Waits until a run ends, and returns it.
pub(crate) async fn end(client: &Client, id: u64) -> Result<Run, Failure> {
    let mut pauses = pauses();
    let mut questions = Questions::new(client);
    let mut ended = 0;
    loop {
        let run = client.run(id).await?;
        if run.state != RunState::Running {
            return Ok(run);
        }
        let mut tasks = tasks_after(client, &run, ended).await?;
        questions.ask_next(&tasks);
        tasks.reverse();
        ended = last_ended(&run, &tasks).unwrap_or(ended);
        tokio::time::sleep(pauses.next().unwrap_or(POLL_INTERVAL)).await;
    }
}

/// Prints the output of a task as it is written, until the task ends.
pub(crate) async fn follow_task(client: &Client, id: u64, prefix: Option<&str>, streams: Streams) -> Done {
    let mut printer = Printer::new(id, prefix, None, streams);
    let mut outputs = client.follow(id, 0);
    let mut has_warned = false;
    while let Some(output) = outputs.next().await {
        match output {
            Ok(output) => printer.print(&output)?,
            Err(Error::Problem(problem)) if problem.code == "too_many_streams" => {
                if !std::mem::replace(&mut has_warned, true) {
                    eprintln!("the output of task {id} has to wait: {problem}");
                }
                tokio::time::sleep(STREAM_LIMIT_PAUSE).await;
                outputs = client.follow(id, printer.next());
            }
            Err(error) => return Err(error.into()),
        }
    }
    printer.finish()
}

/// Prints the output that a task has written until now: with `tail`, only so many lines of its end.
pub(crate) async fn print_task(
    client: &Client,
    id: u64,
    prefix: Option<&str>,
    tail: Option<usize>,
    streams: Streams,
) -> Done {
    let mut printer = Printer::new(id, prefix, tail, streams);
    printer.print(&client.output(id, 0).await?)?;
    printer.finish()
}

/// The JSON value of a run, with its `tasks` and the `stdout` and `stderr` of each.
pub(crate) async fn with_output(client: &Client, run: &Run) -> Result<Value, Failure> {
    let mut tasks = Vec::new();
    for task in client.tasks(&TaskFilter::of_run(run.id), ITEMS_MAX).await?.iter().rev() {
        let output = client.output(task.id, 0).await?;
        let mut shown = value(task)?;
        for (name, stream) in [("stdout", Stream::Stdout), ("stderr", Stream::Stderr)] {
            let chunks = output.chunks.iter().filter(|chunk| chunk.stream == stream);
            let bytes: Vec<u8> = chunks.flat_map(|chunk| chunk.bytes()).collect();
            shown[name] = String::from_utf8_lossy(&bytes).into();
        }
        warn_of_gaps(&subject(task), output.bytes);
        tasks.push(shown);
    }
    let mut shown = value(run)?;
    shown["tasks"] = tasks.into();
    Ok(shown)
}
