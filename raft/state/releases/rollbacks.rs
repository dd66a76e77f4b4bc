//! A rollback changes the wanted release as soon as it is approved. It continues after failures that do not show a fault in the version
//! that it restores.

use std::collections::BTreeSet;

use rscaler_model::{
    HostState, Name, ProjectVersion, Run, RunId, RunState, RunStep, SourceKind, StepState, TaskState,
};

use super::{HistoryEntry, Release, difference, history, inputs, results};
use crate::balancing::drains::was_absent;
use crate::release_reuse::statement_of;
use crate::release_source::is_rollback;
use crate::runs::rollouts::last_host::is_serving;
use crate::{Notice, State};

/// A rollback stops once its failures on working hosts exceed its successes by this number.
const LEAD_OF_FAILURES_MAX: usize = 2;
/// A run lists at most this many hosts as unconfirmed.
const NAMED_MAX: usize = 100;

/// Whether a run is a rollback that has made its release the wanted one.
fn has_begun(state: &State, run: &Run) -> bool {
    run.scope.cluster.as_ref().is_some_and(|cluster| entry_of(state, cluster, run.id).is_some())
}

/// Whether a run is a person's rollback, and the host was in service before it.
pub fn has_served_until_rollback(state: &State, run: &Run, host: &Name) -> bool {
    has_begun(state, run) && !was_absent(state, run.id, host)
}

/// Returns the history entry that was created when an open rollback began.
pub(super) fn entry_of(state: &State, cluster: &Name, run: RunId) -> Option<HistoryEntry> {
    let mut entries = history::stored_entries(state, cluster).rev();
    entries
        .find(|entry| entry.release.run == run && entry.outcome == RunState::Running)
        .map(|entry| (**entry).clone())
}

/// Called before each step of any run, once that step is approved.
pub(super) fn before_step(state: &mut State, run: &Run) {
    let Some((cluster, job)) = state.cluster_released_by(run).zip(run.job.as_ref()) else { return };
    let Some(source) = &job.choices.source else { return };
    if !is_rollback(run) {
        return;
    }
    note_broken_hosts(state, run);
    if source.kind != SourceKind::Rollback {
        return restore(state, cluster, source.number);
    }
    let mut approvals = run.steps.iter().filter_map(|step| step.approval.as_ref());
    let is_approved = approvals.all(|approval| matches!(approval.decision, Some((_, true))));
    if !is_approved || run.cancel_requested || job.choices.narrows() || has_begun(state, run) {
        return;
    }
    // These hosts keep serving until their batch. They must not catch up by themselves while the run is paused, or after a cancel.
    let current = state.nodes_of(cluster).filter(|host| {
        state.is_set_up(host)
            && state.balancing.host(host).backlog.is_none()
            && difference::missing(state, cluster, host).is_empty()
    });
    let current = Vec::from_iter(current.filter(|host| state.machine(host).is_some()).cloned());
    let entry = results::new_entry(state, cluster, run, job);
    history::abandon(state, cluster, &job.name);
    let number = history::add(state, cluster, entry);
    difference::accept(state, cluster, number, &BTreeSet::new());
    restore(state, cluster, number);
    for host in current {
        state.change_application(&host, |application| application.release = number);
    }
    inputs::make_room(state, 0);
}

/// Lets the hosts that catch up with a wanted release get it as a rollback installs it.
pub(crate) fn restore(state: &mut State, cluster: &Name, number: u64) {
    let Some(wanted) = state.releases_of(cluster).iter().find(|release| release.number == number) else {
        return;
    };
    let mut release = Release { is_restored: true, ..wanted.clone() };
    for step in &mut release.steps {
        let title = rscaler_model::step_title(step.name.as_ref(), &step.action);
        step.on_rollback = statement_of(state, &wanted.job, &title, &step.target, step.on_rollback);
    }
    if release == *wanted {
        return;
    }
    if let Some(entry) = state.releases.history.get_mut(&(cluster.clone(), number)) {
        entry.release = release.clone();
    }
    let mut wanted = state.releases.by_cluster.get_mut(cluster).into_iter().flat_map(|row| &mut row.last);
    if let Some(wanted) = wanted.find(|wanted| wanted.number == number) {
        *wanted = release;
    }
}

/// Called when a rollback that [`has_begun`] ends. Unless it was stopped, the `lacking` hosts leave service until they have caught up.
pub(super) fn end(state: &mut State, cluster: &Name, run: &Run, release: &Release, lacking: &BTreeSet<Name>) {
    if let Some(entry) = state.releases.history.get_mut(&(cluster.clone(), release.number)) {
        entry.outcome = run.state;
    }
    state.notify(Notice::Scaling(cluster.clone()));
    let was_stopped =
        run.cancel_requested || run.rollout.as_ref().is_some_and(|rollout| rollout.stop.is_some());
    let has_witness = state.nodes_of(cluster).any(|host| difference::works_with(state, host, release));
    if !was_stopped && (has_witness || run.state == RunState::Succeeded) {
        difference::demand(state, cluster, release, lacking);
    }
}

pub(crate) fn name_unconfirmed(state: &mut State, run: RunId, mut hosts: Vec<Name>) {
    hosts.truncate(NAMED_MAX);
    state.runs.change_run(run, |run| run.unconfirmed = hosts);
}

/// Records which hosts of the batch were already broken. This happens before they are drained, because a drain clears a host's health
/// state.
fn note_broken_hosts(state: &mut State, run: &Run) {
    let batch = run.rollout.iter().flat_map(|rollout| rollout.in_batch());
    for (host, progress) in batch {
        if progress.changed.is_none()
            && !progress.was_broken
            && !state.is_drained_by_job(host)
            && !is_serving(state, host)
// A host that is unreachable over SSH may still have a working application.
&& !state.reachability(host).is_silent()
        {
            state.runs.change_run(run.id, |run| {
                let progress = run.rollout.as_mut().and_then(|rollout| rollout.hosts.get_mut(host));
                progress.into_iter().for_each(|progress| progress.was_broken = true);
            });
        }
    }
}

/// Returns whether a rollout stops because the host `failed` exceeds its `max_failures`. A rollback stops only if it breaks working hosts.
pub(crate) fn stops_at(state: &State, run: &Run, failed: &Name) -> bool {
    let Some(rollout) = &run.rollout else { return true };
    if !is_rollback(run) {
        return true;
    }
    if rollout.hosts.get(failed).is_some_and(|progress| progress.was_broken) {
        return false;
    }
    // A failed script may be the fault of its host, such as a full disk. But if the version is installed and does not work, the version is
    // at fault.
    let step = &run.steps[run.current as usize];
    if step.state != StepState::Failed
        || !state.plan(&step.plan).is_some_and(|action| action.kind.works_on_nodes())
    {
        return true;
    }
    let mut failures = 0;
    let mut successes = 0;
    for (host, progress) in &rollout.hosts {
        failures +=
            usize::from(progress.has_failed && !progress.was_broken && !was_absent(state, run.id, host));
        let has_succeeded = match progress.state {
            HostState::Done => true,
            HostState::Running => {
                state.task_on(step, Some(host)).is_some_and(|task| task.state == TaskState::Succeeded)
            }
            _ => false,
        };
        successes += usize::from(has_succeeded);
    }
    failures >= successes + LEAD_OF_FAILURES_MAX || successes == 0 && leaves_one_healthy_host(state, failed)
}

/// A host that has worked before a rollback changed it, and has failed its health check since it returned. Only the hosts that have
/// `had_time` to start count.
pub(crate) fn broken_host(state: &State, run: &Run, had_time: impl Fn(&Name) -> bool) -> Option<Name> {
    let rollout = run
        .rollout
        .as_ref()
        .filter(|rollout| is_rollback(run) && rollout.stop.is_none() && !run.cancel_requested)?;
    let (host, _) = rollout.hosts.iter().find(|(host, progress)| {
        progress.state == HostState::Done
            && !progress.was_broken
            && state.is_unhealthy(host)
            && had_time(host)
            && !state.reachability(host).is_silent()
    })?;
    Some(host.clone())
}

/// Returns the stored version of a project that has the commit of a rollback or a catch-up. With it, the run does not need the git server.
pub(crate) fn stored_commit(state: &State, id: RunId, project: &Name) -> Option<ProjectVersion> {
    let run = state.run(id)?;
    let job = run.job.as_ref()?;
    let is_restored = is_rollback(run)
        || state.is_catch_up(id)
            && history::wanted(state, run.scope.cluster.as_ref()?, &job.name)
                .is_some_and(|release| super::versioned::keeps_inputs(state, release));
    if !is_restored {
        return None;
    }
    if let Some(recorded) = state.pinned_project(id, project).filter(|version| version.commit.is_some()) {
        return Some(recorded.clone());
    }
    let hash = job.choices.reference.as_ref()?;
    let mut versions = state.project_history(project)?.versions.iter();
    versions.rfind(|version| version.commit.as_ref().is_some_and(|commit| commit.hash == *hash)).cloned()
}

/// Whether exactly one healthy host is left besides `failed`. To continue would then risk the only host that is known to work.
fn leaves_one_healthy_host(state: &State, failed: &Name) -> bool {
    let Some(cluster) = state.node(failed).map(|node| &node.cluster) else { return false };
    let healthy = state.nodes_of(cluster).filter(|host| *host != failed && is_serving(state, host));
    state.checks_health(cluster) && healthy.take(2).count() == 1
}

/// Whether a rollback without batches goes on without a host on which a step has just failed.
pub(crate) fn passes_over_failure(run: &Run, step: &RunStep) -> bool {
    let successes = (step.ended - step.failed) as usize;
    let has_reached_all = step.released == step.tasks.count;
    is_rollback(run)
        && run.rollout.is_none()
        && (has_reached_all || step.failed as usize + 1 < successes + LEAD_OF_FAILURES_MAX)
}
