//! Gives a release and its automatic rollback one outcome, and says what a rollback has not achieved.

use std::collections::BTreeSet;
use std::sync::Arc;

use rscaler_model::{HostState, Name, Run, RunState, SourceKind, TaskFailure, TaskState};
use rscaler_state::{State, release_reuse, task_facts};
use rscaler_types::AutomaticRollback;

use crate::routes::reply::name_list;

/// An outcome names at most this many hosts in one list.
const NAMED_MAX: usize = 5;

/// The outcome of a run, if it says more than the run's state.
pub(super) fn of(state: &State, run: &Run) -> Option<String> {
    match release_reuse::kind_of(run) {
        Some(SourceKind::Rollback | SourceKind::AutomaticRollback(_)) => of_rollback(state, run),
        Some(SourceKind::Promotion) | None => of_release(state, run),
    }
}

/// What the automatic rollback of a failed release has done. `None` if it has none.
pub(super) fn automatic_rollback(state: &State, run: &Run) -> Option<AutomaticRollback> {
    let rollbacks = rollbacks_of(state, run);
    let first = rollbacks.first()?;
    if undone_run(run).is_some() {
        return None;
    }
    let mut hosts = Vec::from_iter(chosen_hosts(first));
    hosts.retain(|host| match &first.rollout {
        Some(rollout) => rollout.hosts.get(host).is_some_and(|progress| progress.state == HostState::Done),
        None => first.state != RunState::Running && !first.unconfirmed.contains(host),
    });
    hosts.retain(|host| !first.unconfirmed.contains(host));
    Some(AutomaticRollback { state: rollbacks.last()?.state.into(), hosts })
}

/// The failed release that an automatic rollback undoes.
pub(super) fn undone_run(run: &Run) -> Option<u64> {
    let SourceKind::AutomaticRollback(failed) = release_reuse::kind_of(run)? else { return None };
    Some(failed.0)
}

/// Returns the automatic rollback of a run, and the runs that follow it to restore the later releases of other jobs.
fn rollbacks_of<'a>(state: &'a State, run: &Run) -> Vec<&'a Arc<Run>> {
    let first = run.rollback_run.and_then(|id| state.run(id));
    std::iter::successors(first, |run| state.run(run.rollback_run?)).collect()
}

fn chosen_hosts(rollback: &Run) -> impl Iterator<Item = Name> {
    let names = rollback.job.iter().flat_map(|job| &job.choices.hosts.names);
    names.filter_map(|name| Name::new(name).ok())
}

fn of_release(state: &State, run: &Run) -> Option<String> {
    let rollbacks = rollbacks_of(state, run);
    let Some(last) = rollbacks.last() else {
        return (!run.unconfirmed.is_empty())
            .then(|| format!("failed, and not rolled back on {}", host_list(&run.unconfirmed)));
    };
    let failed = failed_hosts(state, last);
    let mut outcome = match last.state {
        RunState::Running => return Some("failed, rolling back".to_string()),
        // If the failures stayed within `max_failures`, the other hosts keep the release.
        RunState::Succeeded if run.rollout.as_ref().is_some_and(|rollout| rollout.stop.is_none()) => {
            format!("failed, rolled back on {}", host_list(&Vec::from_iter(chosen_hosts(rollbacks[0]))))
        }
        RunState::Succeeded => "failed, rolled back".to_string(),
        RunState::Failed => format!("failed, and the rollback failed{}", on(&failed)),
        RunState::Cancelled => "failed, and the rollback was cancelled".to_string(),
    };
    outcome += &unconfirmed_text(state, rollbacks[0], &run.unconfirmed, &failed);
    Some(outcome)
}

fn of_rollback(state: &State, run: &Run) -> Option<String> {
    let failed = failed_hosts(state, run);
    let result = match run.state {
        RunState::Running => return None,
        RunState::Succeeded => "succeeded".to_string(),
        RunState::Failed => format!("failed{}", on(&failed)),
        RunState::Cancelled => "cancelled".to_string(),
    };
    let unconfirmed_text = unconfirmed_text(state, run, &[], &failed);
    (!unconfirmed_text.is_empty() || !failed.is_empty()).then(|| result + &unconfirmed_text)
}

/// The hosts on which a failed run has failed.
fn failed_hosts(state: &State, run: &Run) -> Vec<Name> {
    let mut hosts = BTreeSet::new();
    if run.state != RunState::Failed {
        return Vec::new();
    }
    for (host, progress) in run.rollout.iter().flat_map(|rollout| &rollout.hosts) {
        hosts.extend(progress.has_failed.then(|| host.clone()));
    }
    for task in state.tasks_of(run.id).into_iter().filter_map(|id| state.task(id)) {
        if matches!(task.state, TaskState::Failed | TaskState::TimedOut | TaskState::Lost) {
            hosts.extend(task.node.clone());
            if let Some(TaskFailure::FailedOn(named) | TaskFailure::Unreachable(named)) =
                task_facts::failure(state, task).as_deref()
            {
                hosts.extend(named.iter().cloned());
            }
        }
    }
    Vec::from_iter(hosts)
}

/// Names the hosts that a rollback has not brought to a confirmed version, apart from the `failed` ones.
fn unconfirmed_text(state: &State, rollback: &Run, left_out: &[Name], failed: &[Name]) -> String {
    let tasks = state.tasks_of(rollback.id).into_iter().filter_map(|id| state.task(id));
    let begun = BTreeSet::from_iter(tasks.filter(|task| task.has_begun()).map(|task| task.node.as_ref()));
    let hosts = rollback.unconfirmed.iter().chain(left_out).filter(|host| !failed.contains(host));
    let (unconfirmed, unreached): (Vec<Name>, Vec<Name>) =
        hosts.cloned().partition(|host| has_reached(rollback, &begun, host));
    let mut text = String::new();
    for (words, hosts) in [("the version is unconfirmed on", unconfirmed), ("not rolled back on", unreached)]
    {
        if !hosts.is_empty() {
            text += &format!("; {words} {}", host_list(&hosts));
        }
    }
    text
}

/// Whether a rollback has begun on a host. `begun` has the host of each task that has begun; `None` stands for a task without a host.
fn has_reached(rollback: &Run, begun: &BTreeSet<Option<&Name>>, host: &Name) -> bool {
    match &rollback.rollout {
        Some(rollout) => rollout.hosts.get(host).is_some_and(|progress| progress.changed.is_some()),
        None if rollback.left_out.iter().any(|left_out| left_out.node == *host) => false,
        None => begun.contains(&Some(host)) || begun.contains(&None),
    }
}

fn on(hosts: &[Name]) -> String {
    if hosts.is_empty() { String::new() } else { format!(" on {}", host_list(hosts)) }
}

pub(super) fn host_list(hosts: &[Name]) -> String {
    name_list(hosts, NAMED_MAX)
}
