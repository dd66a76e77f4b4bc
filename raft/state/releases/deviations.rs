//! Marks a host's release as unconfirmed if the host got other inputs than the release had, or did not get all steps. This keeps rscaler
//! from showing a release that differs from the installed one.

use rscaler_model::{JobRun, Name, OnRollback, Run, RunStep, SourceKind, Target};

use super::{HistoryEntry, difference, history, inputs, installed, rollbacks};
use crate::State;
use crate::balancing::host::Unconfirmed;
use crate::release_reuse::guessed_skips;
use crate::release_source::is_rollback;
use crate::runs::retries::may_read;

/// Marks the hosts whose installation differs from the release. It is called after a run of a job has ended and its hosts' releases were
/// recorded.
pub(super) fn note(state: &mut State, run: &Run) {
    let Some((cluster, job)) = run.scope.cluster.as_ref().zip(run.job.as_ref()) else { return };
    if !state.is_catch_up(run.id) && !is_rollback(run) && run.retry_of.is_none() {
        return;
    }
    let history = history::history(state, cluster);
    let Some(entry) = history.iter().find(|entry| installs(state, cluster, run, job, entry)) else { return };
    if state.is_catch_up(run.id) {
        after_catch_up(state, cluster, run, entry);
    } else if is_rollback(run) {
        after_rollback(state, cluster, run, entry);
    } else {
        after_retry(state, cluster, run, entry);
    }
}

/// Whether a run installs the release of this entry.
fn installs(state: &State, cluster: &Name, run: &Run, job: &JobRun, entry: &HistoryEntry) -> bool {
    match &job.choices.source {
        Some(source) if matches!(source.kind, SourceKind::AutomaticRollback(_)) => {
            entry.release.number == source.number
        }
        _ if state.is_catch_up(run.id) => history::wanted(state, cluster, &job.name) == Some(&entry.release),
        _ => entry.release.run == run.id,
    }
}

fn after_catch_up(state: &mut State, cluster: &Name, run: &Run, entry: &HistoryEntry) {
    let Some(Target::Named(host)) = run.steps.first().map(|step| &step.target) else { return };
    let gets_record = inputs::is_pinned(state, &entry.release);
    if !state.has_whole(host, &entry.release) {
        return;
    }
    let has_other_input = run.steps.iter().any(|step| {
        has_other_files(state, cluster, entry, step, gets_record)
            || differs_from_recorded_result(state, entry, step, host)
    });
    if has_other_input {
        installed::unconfirm(state, host, &entry.release.job, Unconfirmed::OtherInput(run.id));
    }
}

fn differs_from_recorded_result(state: &State, entry: &HistoryEntry, step: &RunStep, host: &Name) -> bool {
    let Some((variable, value)) = result_as_input(state, entry, step, host) else { return false };
    // Return false if the release has stored no value for the variable. It stores none if the value differed from host to host, and
    // such a value is probably meant to differ on a new host, too.
    entry.release.results.get(variable).is_some_and(|recorded| *recorded != value)
}

fn after_rollback(state: &mut State, cluster: &Name, run: &Run, entry: &HistoryEntry) {
    let release = &entry.release;
    let skips = guessed_skips(state, cluster, entry);
    let original = history::original(state, cluster, entry);
    let original = state.run(original.as_deref().unwrap_or(entry).release.run).cloned();
    let with_other_files =
        Vec::from_iter(run.steps.iter().filter(|step| has_other_files(state, cluster, entry, step, true)));
    let hosts = state
        .nodes_of(cluster)
        .filter(|host| state.is_set_up(host) && difference::is_for(state, release, host));
    let hosts = Vec::from_iter(hosts.filter(|host| state.start_filter(run, &Target::Cluster)(host)).cloned());
    let mut unconfirmed = Vec::new();
    for host in hosts {
        let why = if skips.iter().any(|(_, skipped)| skipped.contains(&host)) {
            Some(Unconfirmed::SkippedStep(run.id))
        } else if with_other_files.iter().any(|step| state.chooser(&step.target)(&host))
            || run
                .steps
                .iter()
                .any(|step| differs_from_original_result(state, entry, original.as_deref(), step, &host))
        {
            Some(Unconfirmed::OtherInput(run.id))
        } else {
            None
        };
        let has_release = state.has_whole(&host, release);
        if has_release && let Some(why) = why {
            installed::unconfirm(state, &host, &release.job, why);
        }
        if !has_release || why.is_some() {
            unconfirmed.push(host);
        }
    }
    rollbacks::name_unconfirmed(state, run.id, unconfirmed);
}

/// Whether a step has printed another result on a host than it did in the `original` run. If that result is not known, the
/// release's recorded result counts.
fn differs_from_original_result(
    state: &State,
    entry: &HistoryEntry,
    original: Option<&Run>,
    step: &RunStep,
    host: &Name,
) -> bool {
    let Some((variable, value)) = result_as_input(state, entry, step, host) else { return false };
    let then = original.and_then(|original| printed_then(state, original, step, host));
    then.as_ref().or(entry.release.results.get(variable)) != Some(&value)
}

/// Marks the hosts that a retry has skipped as unconfirmed, if files were edited between the two runs. A retry uses the current files, so
/// the hosts that only the first run has changed have different ones.
fn after_retry(state: &mut State, cluster: &Name, run: &Run, entry: &HistoryEntry) {
    let Some(earlier) = run.retry_of else { return };
    let mut used = entry.release.steps.iter().flat_map(|step| inputs::inputs_of(&step.action));
    let was_edited = used.any(|input| {
        let versions = inputs::content(state, earlier, &input).zip(inputs::content(state, run.id, &input));
        versions.is_some_and(|(then, now)| then != now)
    });
    if !was_edited {
        return;
    }
    let skipped = state
        .nodes_of(cluster)
        .filter(|host| state.has_whole(host, &entry.release) && !has_included(state, run, host));
    for host in Vec::from_iter(skipped.cloned()) {
        installed::unconfirm(state, &host, &entry.release.job, Unconfirmed::OtherInput(earlier));
    }
}

/// Whether a host was in a batch of a run or, if the run is no rollout, has got a task.
fn has_included(state: &State, run: &Run, host: &Name) -> bool {
    match &run.rollout {
        Some(rollout) => rollout.hosts.get(host).is_some_and(|progress| progress.batch > 0),
        None => run.steps.iter().any(|step| state.task_on(step, Some(host)).is_some()),
    }
}

fn has_other_files(
    state: &State,
    cluster: &Name,
    entry: &HistoryEntry,
    step: &RunStep,
    gets_record: bool,
) -> bool {
    let action = state.plan(&step.plan).filter(|action| step.has_tasks() && action.kind.works_on_nodes());
    !inputs::changed_inputs(state, cluster, entry, action.map(|action| &**action).into_iter(), gets_record)
        .is_empty()
}

/// Returns the variable that a step has set on a host, with its value, if that value may have affected what was installed.
fn result_as_input<'a>(
    state: &'a State,
    entry: &HistoryEntry,
    step: &RunStep,
    host: &Name,
) -> Option<(&'a String, String)> {
    let action = state.plan(&step.plan).filter(|action| !action.script.has_secret_result)?;
    let variable = action.result.as_ref()?;
    let readers =
        entry.release.steps.iter().filter(|other| {
            other.action.result.as_ref() != Some(variable) && may_read(&other.action, variable)
        });
    // Ignore a result that only clean-up steps read. It is typically the version that the host had before.
    let is_for_clean_up =
        readers.map(|reader| !reader.when.is_forward()).reduce(|one, other| one && other) == Some(true);
    if step.has_recorded_result || step.on_rollback == Some(OnRollback::Repeat) || is_for_clean_up {
        return None;
    }
    state.task_on(step, Some(host)).or(state.task_on(step, None))?;
    Some((variable, state.result_on(step, Some(host)).ok()?.ok()?))
}

/// Returns what the same step printed on a host in the `original` run of a release.
fn printed_then(state: &State, original: &Run, step: &RunStep, host: &Name) -> Option<String> {
    let same = original.steps.iter().find(|other| other.plan == step.plan && other.target == step.target)?;
    state.result_on(same, Some(host)).ok()?.ok()
}
