//! Reports the outcome of a run, its tasks and its hosts, as text and as an exit status.

use std::collections::{BTreeMap, BTreeSet};
use std::io::IsTerminal;

use rscaler_client::{Client, ITEMS_MAX, TaskFilter};
use rscaler_types::{HostState, Name, RolloutHost, Run, RunState, Task, TaskState};

use super::follow::subject;
use super::hosts;
use crate::failure::{Done, Failure};
use crate::output::{cell, coloured, printable};

/// Prints which tasks of a run failed, and the warnings of the others. Unless the run has succeeded, fails with the exit status of
/// the worst task.
pub(crate) async fn print(client: &Client, run: &Run) -> Done {
    left_out(run).for_each(|line| eprintln!("{line}"));
    let mut tasks = client.tasks(&TaskFilter::of_run(run.id), ITEMS_MAX).await?;
    if run.rollout.is_some() {
        // List the oldest task first, so that a failure is printed before that of its rollback.
        tasks.reverse();
    }
    for task in &tasks {
        match (task.state, &task.reason) {
            (TaskState::Succeeded, None) => {}
            (TaskState::Succeeded, Some(warning)) => eprintln!("{}: {}", subject(task), printable(warning)),
            _ if run.rollout.is_some() => eprintln!("{}", failure_in_step(task)),
            _ => eprintln!("{}", failure(task)),
        }
    }
    by_host(run).iter().for_each(|line| eprintln!("{line}"));
    if run.state != RunState::Succeeded {
        let reason = reason_of_run(run).map(|why| format!(": {why}"));
        eprintln!("run {} {}{}", run.id, cell(&run.state), reason.unwrap_or_default());
    } else if std::io::stderr().is_terminal() {
        let succeeded = tasks.iter().filter(|task| task.state == TaskState::Succeeded);
        let nodes: BTreeSet<&Name> = succeeded.filter_map(|task| task.node.as_ref()).collect();
        if nodes.len() > 1 {
            eprintln!("{} on {} hosts", coloured("succeeded", 32), nodes.len());
        }
    }
    match exit_status(run.state, &tasks) {
        0 => Ok(()),
        status => Err(Failure::Status(status)),
    }
}

/// Returns 0 if the run has succeeded, else the highest exit code of its failed tasks, and at least 1. A run can succeed although a task
/// has not, for example if its host was cordoned before the task could start.
fn exit_status(state: RunState, tasks: &[Task]) -> u8 {
    let failed = tasks.iter().filter(|task| task.state != TaskState::Succeeded);
    let worst = failed.filter_map(|task| u8::try_from(task.exit_code?).ok()).fold(1, u8::max);
    if state == RunState::Succeeded { 0 } else { worst }
}

/// Why a run has failed, or what it waits for.
pub(super) fn reason_of_run(run: &Run) -> Option<String> {
    run.reason.as_deref().map(printable)
}

pub(super) fn reason_of_task(task: &Task) -> Option<String> {
    task.reason.as_deref().map(printable)
}

/// The line for a task that has not succeeded.
pub(super) fn failure(task: &Task) -> String {
    let subject = subject(task);
    let state = cell(&task.state);
    let why = reason_of_task(task).unwrap_or_default();
    match task.node {
        None => format!("{subject} {state}: {why}"),
        Some(_) if std::io::stderr().is_terminal() && !why.is_empty() => {
            format!("{subject}: {state} ({why})")
        }
        // Scripts search for the state with the reason right after it.
        Some(_) => format!("{subject}: {state} {why}"),
    }
}

fn failure_in_step(task: &Task) -> String {
    let exit = task.exit_code.map(|code| format!("exit code {code}"));
    let why = reason_of_task(task).or(exit).map(|why| format!(": {why}"));
    format!("{}: {} in step {}{}", subject(task), cell(&task.state), task.step + 1, why.unwrap_or_default())
}

/// Returns a line for each host that a step has skipped, a line about the hosts that the run has not reached yet, and the run's warnings.
pub(super) fn left_out(run: &Run) -> impl Iterator<Item = String> {
    let named = run
        .left_out
        .iter()
        .map(|host| format!("step {} left out {}: {}", host.step + 1, host.node, printable(&host.reason)));
    let more = run.more_left_out.map(|more| format!("{more} more hosts were left out"));
    let warnings = run.warnings.iter().map(|warning| format!("warning: {}", printable(warning)));
    named.chain(more).chain(run.for_new_machines.as_deref().map(printable)).chain(warnings)
}

/// For a rollout, returns a line for each outcome with its hosts. The outcomes that need a person's attention come after the others,
/// followed only by the hosts that the rollout has not reached.
pub(super) fn by_host(run: &Run) -> Vec<String> {
    let Some(rollout) = &run.rollout else { return Vec::new() };
    let mut outcomes = BTreeMap::<(u8, &str), Vec<&Name>>::new();
    for host in &rollout.hosts {
        let is_rolled_back =
            run.rollback.as_ref().is_some_and(|rollback| rollback.hosts.contains(&host.node));
        let state = if is_rolled_back { HostState::RolledBack } else { host.state };
        outcomes.entry(outcome(host, state)).or_default().push(&host.node);
    }
    let is_going = run.state == RunState::Running && !rollout.stopped;
    let rest = (if is_going { "to come" } else { "not reached" }, Vec::from_iter(&rollout.to_come));
    let all = outcomes.into_iter().map(|((_, words), nodes)| (words, nodes)).chain([rest]);
    let all = all.filter(|(_, nodes)| !nodes.is_empty());
    all.map(|(words, nodes)| format!("{words}: {}", hosts::some_of(nodes))).collect()
}

/// Returns the sort order and the label of a host's outcome.
fn outcome(host: &RolloutHost, state: HostState) -> (u8, &'static str) {
    match state {
        HostState::Done if host.batch == 0 => (0, "done in an earlier run"),
        HostState::Done => (1, "done"),
        HostState::Running => (2, "running"),
        HostState::LeftOut => (3, "left out"),
        HostState::AwaitsRollback => (4, "to be rolled back"),
        HostState::RolledBack if host.failed => (6, "failed and rolled back"),
        HostState::RolledBack => (5, "rolled back"),
        HostState::Unverified => (7, "changed, but not verified"),
        HostState::Unfinished => (8, "unfinished"),
        HostState::Failed => (9, "failed"),
        HostState::RollbackFailed => (10, "rollback failed"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::runs::headings::tests::{rollout, task};

    #[test]
    fn each_host_of_a_rollout_has_one_outcome() {
        let expected =
            ["rolled back: b", "failed and rolled back: c", "rollback failed: a", "not reached: d"];
        assert_eq!(by_host(&rollout()), expected);
    }

    #[test]
    fn the_status_is_zero_exactly_if_the_run_has_succeeded() {
        let ended = |state, exit_code| [Task { state, exit_code, ..task(1, 0, "a".into()) }];
        assert_eq!(exit_status(RunState::Succeeded, &ended(TaskState::Cancelled, None)), 0);
        assert_eq!(exit_status(RunState::Failed, &ended(TaskState::Succeeded, Some(2))), 1);
        assert_eq!(exit_status(RunState::Failed, &ended(TaskState::Failed, Some(0))), 1);
        assert_eq!(exit_status(RunState::Failed, &ended(TaskState::Failed, Some(7))), 7);
    }
}
