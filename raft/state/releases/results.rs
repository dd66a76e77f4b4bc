//! Records a release whose run has ended: what each host has got, and the entry in the history.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use rscaler_model::{
    HostState, JobRun, Kind, MachineStage, Name, OnFailure, PastBatches, Run, RunState, RunStep, SourceKind,
    StepPart, StepState, StepTasks, Target, When,
};

use super::tolerance::{is_message, required_steps};
use super::versions::Got;
use super::{
    HistoryEntry, Release, ReleaseStatus, STEPS_BYTES_MAX, catch_up, difference, history, installed,
    rollbacks, versioned,
};
use crate::State;
use crate::balancing::drains::was_absent;
use crate::balancing::host::Unconfirmed;

/// Records the results of a release or of a catch-up run. It is called when any run has ended, and ignores all other runs.
pub(super) fn record(state: &mut State, run: &Run) {
    let Some(job) = &run.job else { return };
    if state.is_catch_up(run.id) {
        return catch_up::record(state, run);
    }
    let Some(cluster) = state.cluster_released_by(run) else { return };
    if state.object(Kind::Cluster, cluster).is_none() {
        return;
    }
    let entry =
        rollbacks::entry_of(state, cluster, run.id).unwrap_or_else(|| new_entry(state, cluster, run, job));
    let outcomes = outcomes(state, cluster, run, &entry.release);
    // Leaving machines have no outcome, but their removal may still be cancelled.
    for host in
        Vec::from_iter(state.nodes_of(cluster).filter(|host| leaves_changed(state, run, host)).cloned())
    {
        state.note_release(&host, &entry.release, false);
    }
    // A host that is added during a rollback catches up with the release that the rollback restores.
    let early = (entry.outcome == RunState::Running).then(|| entry.release.clone());
    store(state, cluster, run, entry, &outcomes);
    for (host, got) in &outcomes {
        let has_caught_up = early.as_ref().is_some_and(|release| state.has_whole(host, release));
        if !has_caught_up
            && matches!(got, Got::Nothing | Got::Excused)
            && installed::has_joined_during(state, run, host)
        {
            installed::unconfirm(state, host, &job.name, Unconfirmed::Joined(run.id));
        }
    }
}

fn store(
    state: &mut State,
    cluster: &Name,
    run: &Run,
    mut entry: HistoryEntry,
    outcomes: &BTreeMap<Name, Got>,
) {
    let job = entry.release.job.clone();
    let undone = undone_hosts(state, run, outcomes);
    for host in &undone {
        installed::unconfirm(state, host, &job, Unconfirmed::RolledBack(run.id));
    }
    let is_wanted_already = entry.outcome == RunState::Running;
    let mut has_changed = is_wanted_already || run.state == RunState::Succeeded || !undone.is_empty();
    for (host, got) in outcomes {
        if matches!(got, Got::All | Got::Part) && !undone.contains(host) {
            state.note_release(host, &entry.release, *got == Got::All);
            has_changed = true;
        }
    }
    if !has_changed {
        return;
    }
    history::abandon(state, cluster, &job);
    // An automatic rollback has installed a release that has its entry already.
    if entry.release.run != run.id {
        return;
    }
    let first = state.first_task_on_members(run).and_then(|first| state.task(first));
    let mut lacking = outcomes.clone();
    lacking.retain(|host, _| {
        // A host that joined during the run also counts as lacking the release if it is dead or has a version of the job. A dead host may
        // only have been renamed, and another may have caught up while the run waited. Neither may keep its version.
        let was_there = first.is_none_or(|first| state.was_there_for(host, first))
            || state.machine(host).is_none()
                && (state.reachability(host).is_silent() || versioned::has_version(state, host, &job));
        was_there && !state.has_whole(host, &entry.release)
    });
    if is_wanted_already {
        return rollbacks::end(state, cluster, run, &entry.release, &lacking.into_keys().collect());
    }
    let is_undone =
        run.state != RunState::Succeeded && undone.iter().any(|host| !was_absent(state, run.id, host));
    entry.status = if is_undone {
        ReleaseStatus::Abandoned
    } else {
        status(state, run, &entry.release, outcomes, &lacking)
    };
    let is_accepted = entry.status == ReleaseStatus::Accepted;
    let number = history::add(state, cluster, entry);
    if is_accepted {
        difference::accept(state, cluster, number, &lacking.into_keys().collect());
    }
}

/// Whether a machine is being removed, and the run may have changed it before that began.
fn leaves_changed(state: &State, run: &Run, host: &Name) -> bool {
    if state.machine(host).is_none_or(|machine| machine.stage != MachineStage::Leaving) {
        return false;
    }
    let steps = run.steps.iter().filter(|step| state.is_step_for_members(step));
    let mut tasks = steps.flat_map(RunStep::all_tasks).filter_map(|id| state.task(id));
    tasks.any(|task| task.has_begun() && task.node.as_ref().is_none_or(|node| node == host))
}

pub(super) fn new_entry(state: &State, cluster: &Name, run: &Run, job: &JobRun) -> HistoryEntry {
    let mut entry = HistoryEntry {
        by: Some(run.cause.origin().actor),
        source: job.choices.source.clone(),
        outcome: run.state,
        steps: all_steps(state, state.first_run(run)),
        pace: job.pace,
        ..history::bare_entry(state, cluster, &state.release_of(run, job))
    };
    // The run of a rollback has only a part of the release's steps.
    if let Some(source) = job.choices.source.as_ref().filter(|source| source.kind != SourceKind::Promotion)
        && let Some(earlier) = history::entry(state, cluster, source.number)
    {
        let id = if source.kind == SourceKind::Rollback { run.id } else { earlier.release.run };
        entry.release = Release { run: id, at: entry.release.at, ..earlier.release.clone() };
        entry.steps.clone_from(&earlier.steps);
        entry.pace = earlier.pace;
    }
    entry
}

fn all_steps(state: &State, run: &Run) -> Vec<(RunStep, Arc<rscaler_model::Action>)> {
    let mut steps = Vec::new();
    for step in run.steps.iter().filter(|step| !step.is_inner) {
        let bare = RunStep { tasks: StepTasks::default(), past: PastBatches::default(), ..step.clone() };
        steps.extend(state.plan(&step.plan).map(|action| (bare, Arc::clone(action))));
    }
    if rscaler_codec::size_plain(&steps) > 2 * STEPS_BYTES_MAX { Vec::new() } else { steps }
}

fn outcomes(state: &State, cluster: &Name, run: &Run, release: &Release) -> BTreeMap<Name, Got> {
    let steps = state.first_run(run).steps.iter().filter(|step| state.is_step_for_members(step));
    let required =
        required_steps(state, steps.filter(|step| run.rollout.is_none() || step.part != StepPart::Once));
    let mut outcomes = match &run.rollout {
        Some(rollout) => state.outcomes_of_rollout(cluster, run, rollout, &required),
        None => state.outcomes(cluster, run, &release.job, &required),
    };
    let unbatched = state.outcomes(cluster, run, &release.job, &unbatched_work(state, state.first_run(run)));
    // The hosts that an automatic rollback leaves out may have the failed release, whose values can be the same.
    let is_narrowed =
        run.job.as_ref().is_some_and(|job| job.choices.narrows() && job.choices.source.is_none());
    for (host, got) in &mut outcomes {
        if *got == Got::Nothing && matches!(unbatched.get(host), Some(Got::All | Got::Part)) {
            *got = Got::Part;
        }
        // A host that already has these values counts as done, because people often release to some hosts first, and then to the others.
        let had_it = is_narrowed && *got == Got::Nothing && state.has_values_of(host, release);
        if was_rebuilt_during(state, run, host) {
            *got = Got::Excused;
        } else if had_it || lacks_only_optional_steps(run, &required, host) {
            *got = Got::All;
        }
    }
    outcomes
}

/// Returns the steps outside the batches that install a release, if its batches only verify it. If the batches also work on hosts, the
/// steps outside them only prepare, and the result is empty.
pub(super) fn unbatched_work<'a>(state: &State, run: &'a Run) -> Vec<&'a RunStep> {
    let mut work = Vec::from_iter(run.steps.iter().filter(|step| {
        step.when.is_forward() && state.plan(&step.plan).is_some_and(|action| action.kind.works_on_nodes())
    }));
    if run.rollout.is_none() || work.iter().any(|step| step.part != StepPart::Once) {
        return Vec::new();
    }
    work.retain(|step| state.is_step_for_members(step));
    work
}

fn lacks_only_optional_steps(run: &Run, required: &[&RunStep], host: &Name) -> bool {
    let Some(rollout) = &run.rollout else { return false };
    rollout.hosts.get(host).is_some_and(|member| member.state == HostState::Unverified && !member.has_failed)
        && rollout.stop.is_none()
        && !run.cancel_requested
        && required.iter().all(|step| step.on_failure == OnFailure::Stop)
}

/// Whether another machine has taken the name of a host since the run's first task there.
fn was_rebuilt_during(state: &State, run: &Run, host: &Name) -> bool {
    let Some(last) = state.balancing.host(host).application.serves_after else { return false };
    let steps = run.steps.iter().filter(|step| state.is_step_for_members(step));
    let tasks = steps.flat_map(|step| step.all_tasks().take_while(move |id| *id <= last));
    tasks.filter_map(|id| state.task(id)).any(|task| task.node.as_ref().is_none_or(|node| node == host))
}

/// The hosts on which the user's own rollback steps have begun. Only the user knows which version these install.
fn undone_hosts(state: &State, run: &Run, outcomes: &BTreeMap<Name, Got>) -> BTreeSet<Name> {
    let mut undone = BTreeSet::new();
    for (host, progress) in run.rollout.iter().flat_map(|rollout| &rollout.hosts) {
        if matches!(progress.state, HostState::RolledBack | HostState::RollbackFailed) {
            undone.insert(host.clone());
        }
    }
    let steps = run.steps.iter().filter(|step| {
        matches!(step.when, When::Failed | When::Cancelled)
            && step.part == StepPart::Once
            && state.is_step_for_members(step)
            && state.plan(&step.plan).is_some_and(|action| action.kind.works_on_nodes())
    });
    for step in steps {
        for task in step.tasks.iter().filter_map(|id| state.task(id)).filter(|task| task.has_begun()) {
            match &task.node {
                Some(host) => _ = undone.insert(host.clone()),
                None => {
                    undone.extend(outcomes.keys().filter(|host| state.chooser(&step.target)(host)).cloned())
                }
            }
        }
    }
    undone.retain(|host| outcomes.contains_key(host));
    undone
}

/// Decides the status of a release whose run has ended. A clear result is accepted or abandoned at once, because the next run of the job
/// and waiting machines rely on it. Any other release is incomplete, and the planner may accept it later.
fn status(
    state: &State,
    run: &Run,
    release: &Release,
    outcomes: &BTreeMap<Name, Got>,
    lacking: &BTreeMap<Name, Got>,
) -> ReleaseStatus {
    let are_excused = lacking.iter().all(|(host, got)| {
        *got == Got::Excused
            || state.is_out(host)
            || was_absent(state, run.id, host)
            || versioned::is_failure_tolerated(state, run, host)
    });
    if !are_excused && run.job.as_ref().is_some_and(|job| job.choices.narrows()) {
        return ReleaseStatus::Abandoned;
    }
    let has_reached_any = outcomes.values().any(|got| *got == Got::All);
    if run.state == RunState::Succeeded {
        // A script may have skipped every host. Accepting such a release would take all hosts out of service.
        let has_missed_all = !has_reached_any && !state.missed_in(run).is_empty();
        return if has_missed_all { ReleaseStatus::Abandoned } else { ReleaseStatus::Accepted };
    }
    // After a stop, a host that went out of service during the run is not excused, because the release itself may be the cause.
    let was_stopped =
        run.cancel_requested || run.rollout.as_ref().is_some_and(|rollout| rollout.stop.is_some());
    let was_cut_short = was_stopped
        && lacking.iter().any(|(host, got)| *got != Got::Excused && !was_absent(state, run.id, host));
    if !has_reached_any || was_cut_short || run.steps.iter().any(|step| is_veto(state, run, step)) {
        return ReleaseStatus::Abandoned;
    }
    let has_witness = outcomes.keys().any(|host| difference::works_with(state, host, release));
    // New hosts must not get the version that a person has rolled back.
    let source = run.job.as_ref().and_then(|job| job.choices.source.as_ref());
    let is_rollback = source.is_some_and(|source| source.kind == SourceKind::Rollback);
    if lacking.is_empty() || (are_excused || is_rollback) && has_witness {
        ReleaseStatus::Accepted
    } else {
        ReleaseStatus::Incomplete
    }
}

/// Whether a step has refused the release as a whole, as a failed smoke test or a denied approval does.
fn is_veto(state: &State, run: &Run, step: &RunStep) -> bool {
    let has_failed =
        step.state == StepState::Failed || run.cancel_requested && step.state != StepState::Succeeded;
    if !has_failed || !step.when.is_forward() || step.on_failure == OnFailure::Continue {
        return false;
    }
    let is_approved =
        step.approval.as_ref().is_none_or(|approval| matches!(approval.decision, Some((_, true))));
    // The steps that run on hosts are judged by the outcomes of those hosts instead.
    let is_on_hosts = match run.rollout {
        Some(_) => {
            step.part != StepPart::Once && state.is_step_for_members(step)
                || step.excused > 0 && !step.has_failed()
        }
        None => matches!(step.target, Target::These(_)) || is_on_own_hosts(state, run, step),
    };
    !(is_approved && (is_on_hosts || is_message(state, step)))
}

fn is_on_own_hosts(state: &State, run: &Run, step: &RunStep) -> bool {
    let mut hosts = run.scope.cluster.iter().flat_map(|cluster| state.nodes_of(cluster));
    state.is_step_for_members(step) && hosts.any(state.chooser(&step.target))
}
