//! A release records its inputs, so that new hosts, rollbacks and promotions get what it has installed. Its values, commit and results are in its
//! [`Release`]. This module keeps its stored files and project versions, as [`Pins`] that no job has asked for.

use std::collections::{BTreeMap, BTreeSet};

use rscaler_model::{
    Action, Argument, Arguments, File, Kind, Name, ObjectContent, OnRollback, References, Run, RunId,
    RunStep, Scope, Timestamp,
};

use super::pins::Pins;
use super::{HistoryEntry, Release, history, versioned};
use crate::limits::{COMMAND_BYTES_MAX, RECORDS_BYTES};
use crate::planned_step::Planned;
use crate::release_source::is_rollback;
use crate::runs::retries::may_read;
use crate::{State, StepPreview, releases};

/// A stored file or a project.
type Input = (Kind, Name);

/// Whether new hosts get the files and projects that a release has kept, instead of today's.
pub fn is_pinned(state: &State, release: &Release) -> bool {
    state
        .releases
        .pins
        .get(&release.run)
        .is_some_and(|pins| !pins.is_record || versioned::keeps_inputs(state, release))
}

/// Records the files that a step uses. It is called before each step. A file is recorded at its first use, because the run may have
/// waited, or an earlier step may store the file.
pub(super) fn record_files(state: &mut State, run: &Run, step: &RunStep) {
    let Some(action) = state.plan(&step.plan).filter(|action| is_recorded(step, action)) else { return };
    if state.cluster_released_by(run).is_none() || is_rollback(run) {
        return;
    }
    for (kind, name) in inputs_of(action) {
        let Some(file) = state.spec(kind, &name).and_then(|spec| spec.get::<File>()).cloned() else {
            continue;
        };
        if !state.releases.pins.get(&run.id).is_some_and(|pins| pins.files.contains_key(&name)) {
            extend(state, run.id, |pins| _ = pins.files.insert(name, file));
        }
    }
}

/// Records the project versions of a run that has ended. That includes those from Git, which may be down when they are needed.
pub(super) fn record_projects(state: &mut State, run: &Run) {
    if state.cluster_released_by(run).is_none() || is_rollback(run) {
        return;
    }
    let used = state.used_versions(run.id);
    let commits = used.iter().filter(|(_, used)| used.version.commit.is_some()).count();
    for (name, used) in used {
        if versioned::is_project_recorded(state, &used.version, commits)
            && state.pinned_project(run.id, &name).is_none()
        {
            extend(state, run.id, |pins| _ = pins.projects.insert(name, used.version.clone()));
        }
    }
}

/// Whether the inputs of a step are recorded. This holds only for steps that a rollback may repeat, so that a migration's dump does not use
/// up the space for the application's files.
fn is_recorded(step: &RunStep, action: &Action) -> bool {
    action.kind.works_on_nodes()
        && step.when.is_forward()
        && (step.target.is_many() || step.on_rollback == Some(OnRollback::Repeat))
}

pub(super) fn inputs_of(action: &Action) -> Vec<Input> {
    let mut references = References::default();
    action.refer(&mut references);
    let objects = references.found.into_iter().map(|(object, _)| object);
    objects.filter(|(kind, _)| matches!(kind, Kind::File | Kind::Project)).collect()
}

/// Adds inputs to the record of a run, if the budget allows it.
fn extend(state: &mut State, run: RunId, add: impl FnOnce(&mut Pins)) {
    let kept = state.releases.pins.get(&run).map(|pins| Pins::clone(pins));
    let mut pins = kept.unwrap_or(Pins { is_record: true, ..Pins::default() });
    let bytes_before = pins.bytes();
    add(&mut pins);
    if pins.file_bytes() <= COMMAND_BYTES_MAX && make_room(state, pins.bytes() - bytes_before) {
        // Store the new row before the old one releases its projects, so that content which both use is not deleted.
        let old = state.releases.pins.get(&run).map(|old| old.projects.clone()).unwrap_or_default();
        state.pin(run, pins);
        old.values().for_each(|version| state.release_project_content(version));
    }
}

/// Returns the pins that are only records, oldest first.
pub(super) fn records(state: &State) -> impl Iterator<Item = (RunId, &Pins)> {
    state.releases.pins.iter().filter(|(_, pins)| pins.is_record).map(|(run, pins)| (*run, &**pins))
}

/// Returns the runs whose records are never deleted to free space: open runs, and the runs of wanted releases.
fn runs_in_use(state: &State) -> BTreeSet<RunId> {
    let wanted = state.releases.by_cluster.iter().flat_map(|(_, row)| &row.last).map(|release| release.run);
    wanted.chain(state.runs.open().iter().copied()).collect()
}

/// How many more bytes could be recorded if all other records were deleted.
fn room(state: &State, in_use: &BTreeSet<RunId>) -> u64 {
    let used = records(state).filter(|(run, _)| in_use.contains(run)).map(|(_, record)| record.bytes());
    RECORDS_BYTES.saturating_sub(used.sum())
}

/// Deletes the oldest records until `bytes` more bytes fit. Returns false, and deletes nothing, if they can't fit.
pub(super) fn make_room(state: &mut State, bytes: u64) -> bool {
    let in_use = runs_in_use(state);
    if bytes > room(state, &in_use) {
        return false;
    }
    let sizes = Vec::from_iter(records(state).map(|(run, record)| (run, record.bytes())));
    let mut total = bytes + sizes.iter().map(|(_, size)| size).sum::<u64>();
    for (run, size) in sizes {
        if total > RECORDS_BYTES && !in_use.contains(&run) {
            state.unpin(run);
            total -= size;
        }
    }
    true
}

/// Returns the files and pushed projects of these steps that would not fit the budget for records if a release began now.
pub fn too_large_to_record(state: &State, steps: &[StepPreview]) -> Vec<Input> {
    let mut room = room(state, &runs_in_use(state));
    let mut room_for_files = COMMAND_BYTES_MAX as u64;
    let recorded = steps.iter().filter(|preview| is_recorded(&preview.step, &preview.action));
    let mut inputs = Vec::from_iter(recorded.flat_map(|preview| inputs_of(&preview.action)));
    // Projects are recorded last.
    inputs.sort_by_key(|(kind, _)| *kind == Kind::Project);
    let mut seen = BTreeSet::new();
    inputs.retain(|input| seen.insert(input.clone()));
    inputs.retain(|(kind, name)| {
        let file = state.spec(*kind, name).and_then(|spec| spec.get::<File>());
        let file_bytes = file.map_or(0, |file| file.content.len() as u64);
        let project =
            state.current_version(name).filter(|version| file.is_none() && version.commit.is_none());
        let bytes = project.map_or(file_bytes, |version| version.bytes);
        let fits = bytes <= room && file_bytes <= room_for_files;
        if fits {
            room -= bytes;
            room_for_files -= file_bytes;
        }
        !fits
    });
    inputs
}

/// Returns the files and pushed projects that a release uses but has not recorded.
pub fn unrecorded(state: &State, release: &Release) -> BTreeSet<Input> {
    let steps = release.steps.iter().filter(|step| step.when.is_forward());
    let mut inputs = BTreeSet::from_iter(steps.flat_map(|step| inputs_of(&step.action)));
    inputs.retain(|input| last_edit(state, input).is_some() && is_current(state, release, input).is_none());
    inputs
}

/// The files and projects of these actions that differ from those which a release of `cluster` had. `gets_record` says whether
/// the run gets the recorded versions.
pub fn changed_inputs<'a>(
    state: &State,
    cluster: &Name,
    entry: &HistoryEntry,
    actions: impl Iterator<Item = &'a Action>,
    gets_record: bool,
) -> BTreeSet<Input> {
    let original = history::original(state, cluster, entry);
    let original = &original.as_deref().unwrap_or(entry).release;
    // Compare edits with the start of the run: after an edit during the run, only the later hosts may have got the present version.
    let began = state.run(original.run).map_or(original.at, |run| run.created);
    let mut inputs = BTreeSet::from_iter(actions.flat_map(inputs_of));
    inputs.retain(|input| match is_current(state, &entry.release, input) {
        Some(is_current) => !gets_record && !is_current,
        None => last_edit(state, input) > Some(began),
    });
    inputs
}

/// Returns whether two releases had the same files and projects. If either has no record, this is judged by the times of edits.
pub(crate) fn have_same_files(state: &State, earlier: &Release, later: &Release) -> bool {
    let steps = earlier.steps.iter();
    steps.flat_map(|step| inputs_of(&step.action)).all(|input| {
        let versions = content(state, earlier.run, &input).zip(content(state, later.run, &input));
        versions.map_or_else(|| last_edit(state, &input) <= Some(earlier.at), |(one, other)| one == other)
    })
}

/// The content of a file, or the hash of a project's content, as a run has recorded it.
pub(super) fn content<'a>(state: &'a State, run: RunId, (kind, name): &Input) -> Option<&'a [u8]> {
    let pins = state.releases.pins.get(&run)?;
    match kind {
        Kind::File => Some(&pins.files.get(name)?.content),
        _ => Some(&pins.projects.get(name)?.content),
    }
}

/// Whether the recorded version of an input is today's. `None` without a record.
fn is_current(state: &State, release: &Release, input: &Input) -> Option<bool> {
    let recorded = content(state, release.run, input)?;
    let (kind, name) = input;
    Some(match state.spec(*kind, name).and_then(|spec| spec.get::<File>()) {
        Some(file) => file.content[..] == *recorded,
        None => state.current_version(name).is_some_and(|version| version.content == recorded),
    })
}

/// When a stored file or a pushed project has last changed. `None` for a project from git.
fn last_edit(state: &State, (kind, name): &Input) -> Option<Timestamp> {
    match kind {
        Kind::File => state.object(*kind, name).map(|file| file.meta.updated),
        _ => state.current_version(name).filter(|version| version.commit.is_none()).map(|version| version.at),
    }
}

/// Lets later steps get the `recorded` results instead of what these steps print. A variable's record is that of its last step.
pub(crate) fn use_results(steps: &mut [Planned], recorded: &BTreeMap<String, String>) {
    for index in 0..steps.len() {
        let action = steps[index].action();
        let Some(variable) = action.result.as_ref().filter(|variable| recorded.contains_key(*variable))
        else {
            continue;
        };
        let later = &steps[index + 1..];
        let is_last = later.iter().all(|step| step.action().result.as_ref() != Some(variable));
        let is_read =
            later.iter().any(|step| step.step.when.is_forward() && may_read(step.action(), variable));
        let is_made_anew =
            action.script.has_secret_result || steps[index].step.on_rollback == Some(OnRollback::Repeat);
        steps[index].step.has_recorded_result = is_last && is_read && !is_made_anew;
    }
}

impl State {
    /// Adds the values that a cluster keeps for the `per_cluster` parameters of a job, unless the start has `given` others.
    /// Secrets are left out, because only a person with the right to them may give them.
    pub(crate) fn add_values_of_cluster(&self, name: &Name, scope: &Scope, given: &mut Arguments) {
        let Some(job) = self.job(name) else { return };
        let cluster = job.cluster.as_ref().or(scope.cluster.as_ref());
        let Some(cluster) = cluster else { return };
        // Prefer the values of the newest open release, so that a run queued behind it does not revert a value that it sets.
        let open = releases::open_runs(self, cluster, name).filter(|run| !run.cancel_requested).last();
        let present = open.and_then(|run| Some(&run.job.as_ref()?.with));
        let present = present.or_else(|| Some(&releases::wanted(self, cluster, name)?.with));
        for (parameter, value) in present.into_iter().flatten() {
            if job.per_cluster.contains(parameter) && matches!(value, Argument::Text(_)) {
                given.entry(parameter.clone()).or_insert_with(|| value.clone());
            }
        }
    }
}
