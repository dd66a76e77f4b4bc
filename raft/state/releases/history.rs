//! The last releases of each job in a cluster, whether they have succeeded or not.

use std::collections::BTreeSet;
use std::sync::Arc;

use rscaler_model::{
    Action, Actor, Kind, Name, Pace, ReleaseSource, RunId, RunState, RunStep, SourceKind, stored,
};
use serde::{Deserialize, Serialize};

use super::Release;
use crate::limits::RELEASE_HISTORY_BYTES;
use crate::{Notice, State};

/// Limit (Releases): The number of releases that the history keeps for each job and cluster, besides the last one with other values. It
/// also keeps as many runs that don't count as a release, such as failed ones.
///
/// The two are counted separately, so that failed attempts never push out a good release.
const ENTRIES_MAX: usize = 20;

/// A release in the history of a cluster.
#[stored(fields = 9)]
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub struct HistoryEntry {
    /// The release that a new host gets while the cluster wants this entry.
    pub release: Release,
    /// Who started its run. `None` for a release from before the history was kept.
    pub by: Option<Actor>,
    /// The earlier release that this one installs again. It is set only for a rollback or a promotion.
    pub source: Option<ReleaseSource>,
    /// How its run has ended. Only a rollback gets its entry while it is running.
    pub outcome: RunState,
    /// Whether the cluster has ever wanted it.
    pub status: ReleaseStatus,
    /// All steps of its run, without their tasks. Empty if they were too large, or if the history was not kept yet.
    pub steps: Vec<(RunStep, Arc<Action>)>,
    /// The batch settings of the run, to which the rollout parts of `steps` refer.
    pub pace: Option<Pace>,
    /// Whether its run has pinned files. They may have been deleted since.
    pub was_pinned: bool,
    /// The uids of the entry's cluster and job. They keep later objects with the same names from inheriting the entry.
    pub(crate) owners: (u64, u64),
}

/// Whether a cluster has ever wanted a release.
#[stored(variants = 3)]
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum ReleaseStatus {
    /// The cluster wants this release, or wanted it earlier.
    Accepted,
    /// Some hosts lack this release. The planner accepts it if those hosts leave service before the job's next release.
    Incomplete,
    /// The release's run was stopped or undone, or was only for some hosts.
    Abandoned,
}

/// The releases of all jobs in a cluster, newest first. The wanted ones, [`State::releases_of`], are always among them.
pub fn history(state: &State, cluster: &Name) -> Vec<Arc<HistoryEntry>> {
    let mut entries: Vec<_> = stored_entries(state, cluster).cloned().collect();
    for release in state.releases_of(cluster) {
        if entries.iter().all(|entry| entry.release.number != release.number) {
            entries.push(Arc::new(bare_entry(state, cluster, release)));
        }
    }
    entries.sort_by_key(|entry| std::cmp::Reverse(entry.release.number));
    entries
}

/// The entry with this number in a cluster's history.
pub fn entry(state: &State, cluster: &Name, number: u64) -> Option<Arc<HistoryEntry>> {
    history(state, cluster).into_iter().find(|entry| entry.release.number == number)
}

/// The release of a job that a cluster wants on its hosts.
pub fn wanted<'a>(state: &'a State, cluster: &Name, job: &Name) -> Option<&'a Release> {
    state.releases_of(cluster).iter().find(|release| release.job == *job)
}

/// Whether the pinned files of an entry were deleted to make room.
pub fn has_lost_pins(state: &State, entry: &HistoryEntry) -> bool {
    entry.was_pinned && !state.releases.pins.contains(&entry.release.run)
}

/// Returns the stored history entries of a cluster, oldest first.
pub(super) fn stored_entries<'a>(
    state: &'a State,
    cluster: &'a Name,
) -> impl DoubleEndedIterator<Item = &'a Arc<HistoryEntry>> {
    let rows = state.releases.history.range((cluster.clone(), 0)..=(cluster.clone(), u64::MAX));
    rows.map(|(_, entry)| entry)
        .filter(move |entry| owners(state, cluster, &entry.release.job) == Some(entry.owners))
}

/// Returns the uids of a cluster and a job. Returns `None` if either is gone, or if the job is not a release.
fn owners(state: &State, cluster: &Name, job: &Name) -> Option<(u64, u64)> {
    if !state.job(job)?.is_release {
        return None;
    }
    Some((state.object(Kind::Cluster, cluster)?.meta.uid, state.object(Kind::Job, job)?.meta.uid))
}

/// Builds the history entry of an accepted release whose other details were not recorded.
pub(super) fn bare_entry(state: &State, cluster: &Name, release: &Release) -> HistoryEntry {
    HistoryEntry {
        release: release.clone(),
        by: None,
        source: None,
        outcome: RunState::Succeeded,
        status: ReleaseStatus::Accepted,
        steps: Vec::new(),
        pace: None,
        was_pinned: state.releases.pins.get(&release.run).is_some_and(|pins| !pins.is_record),
        owners: owners(state, cluster, &release.job).unwrap_or_default(),
    }
}

/// The releases that the planner may still accept: at most one of each job.
pub(crate) fn incomplete<'a>(state: &'a State, cluster: &'a Name) -> impl Iterator<Item = &'a Release> {
    stored_entries(state, cluster)
        .filter(|entry| entry.status == ReleaseStatus::Incomplete)
        .map(|entry| &entry.release)
}

/// Gives up the incomplete release of a job.
pub(super) fn abandon(state: &mut State, cluster: &Name, job: &Name) {
    let Some(number) =
        incomplete(state, cluster).find(|release| release.job == *job).map(|release| release.number)
    else {
        return;
    };
    if let Some(entry) = state.releases.history.get_mut(&(cluster.clone(), number)) {
        entry.status = ReleaseStatus::Abandoned;
    }
}

/// Gives an entry the next number of its cluster, stores it, and returns the number.
pub(super) fn add(state: &mut State, cluster: &Name, mut entry: HistoryEntry) -> u64 {
    let mut row = state.releases.by_cluster.get(cluster).map(|row| (**row).clone()).unwrap_or_default();
    row.count += 1;
    let number = row.count;
    entry.release.number = number;
    state.releases.by_cluster.insert(cluster.clone(), row);
    keep_newest_entries(state, cluster, &entry);
    make_room(state);
    state.releases.history.insert((cluster.clone(), number), entry);
    state.notify(Notice::Scaling(cluster.clone()));
    number
}

/// Deletes a job's oldest entries, so that at most [`ENTRIES_MAX`] count towards the same limit as `new`. It also stores the entries of
/// wanted releases that have none yet, so that they stay in the history after `new` has replaced them.
fn keep_newest_entries(state: &mut State, cluster: &Name, new: &HistoryEntry) {
    let is_accepted = new.status == ReleaseStatus::Accepted;
    let spared = super::versioned::spared_entry(state, cluster, &new.release);
    let mut counted = 1;
    for earlier in
        history(state, cluster).into_iter().filter(|earlier| earlier.release.job == new.release.job)
    {
        let key = (cluster.clone(), earlier.release.number);
        let shares_limit = (earlier.status == ReleaseStatus::Accepted) == is_accepted;
        counted += usize::from(shares_limit);
        if shares_limit && counted > ENTRIES_MAX && Some(key.1) != spared {
            state.releases.history.remove(&key);
        } else if !state.releases.history.contains(&key) {
            state.releases.history.insert_shared(key, earlier);
        }
    }
}

/// Returns the number of the newest accepted release whose values differ from those of `new`. It stays in the history, even if many runs
/// repeat the same version.
pub(super) fn last_different(state: &State, cluster: &Name, new: &Release) -> Option<u64> {
    let accepted =
        stored_entries(state, cluster).rev().filter(|entry| entry.status == ReleaseStatus::Accepted);
    let mut own = accepted.map(|entry| &entry.release).filter(|release| release.job == new.job);
    Some(own.find(|release| !release.has_values_like(new))?.number)
}

/// Follows a chain of rollbacks back to the entry that first made the release. Returns `None` if `entry` is no rollback, or if the entry
/// that it restored is gone.
pub(super) fn original(state: &State, cluster: &Name, entry: &HistoryEntry) -> Option<Arc<HistoryEntry>> {
    std::iter::successors(restored_by(state, cluster, entry), |entry| restored_by(state, cluster, entry))
        .last()
}

/// The entry that a rollback has restored.
fn restored_by(state: &State, cluster: &Name, rollback: &HistoryEntry) -> Option<Arc<HistoryEntry>> {
    let source = rollback.source.as_ref().filter(|source| source.kind == SourceKind::Rollback)?;
    entry(state, cluster, source.number)
}

/// Deletes the oldest entries of all clusters while they exceed their budget. New hosts need none of them.
fn make_room(state: &mut State) {
    let table = &mut state.releases.history;
    if table.settle() <= RELEASE_HISTORY_BYTES {
        return;
    }
    for (_, key) in BTreeSet::from_iter(table.iter().map(|(key, entry)| (entry.release.run, key.clone()))) {
        table.remove(&key);
        if table.settle() <= RELEASE_HISTORY_BYTES {
            return;
        }
    }
}

/// Deletes the entries whose job or cluster is gone, once no undo can bring back its release.
pub(super) fn delete_orphans(state: &mut State) {
    let deleted = BTreeSet::from_iter(
        state.releases.deleted.iter().map(|(_, deleted)| (deleted.cluster_uid, deleted.job_uid)),
    );
    let orphans = state.releases.history.iter().filter(|((cluster, _), entry)| {
        owners(state, cluster, &entry.release.job) != Some(entry.owners) && !deleted.contains(&entry.owners)
    });
    for key in Vec::from_iter(orphans.map(|(key, _)| key.clone())) {
        state.releases.history.remove(&key);
    }
}

/// Returns the runs whose pinned files the history keeps.
pub(super) fn pinning_runs(state: &State) -> BTreeSet<RunId> {
    let mut runs = runs_pinned_within_budget(state);
    runs.extend(runs_with_records(state));
    runs
}

/// Returns the runs whose jobs asked for pinned files, as far as these fit into the history's budget. Newer releases come first, and
/// abandoned ones last. An incomplete release is always included, because the planner may still accept it.
fn runs_pinned_within_budget(state: &State) -> BTreeSet<RunId> {
    let entries = state.releases.history.iter().map(|(_, entry)| entry).filter(|entry| entry.was_pinned);
    let mut entries: Vec<_> = entries.collect();
    entries.sort_by_key(|entry| {
        (entry.status == ReleaseStatus::Abandoned, std::cmp::Reverse(entry.release.run))
    });
    let mut bytes = 0;
    let mut runs = BTreeSet::new();
    for entry in entries {
        bytes += state.releases.pins.get(&entry.release.run).map_or(0, |pins| pins.bytes());
        if bytes <= RELEASE_HISTORY_BYTES || entry.status == ReleaseStatus::Incomplete {
            runs.insert(entry.release.run);
        }
    }
    runs
}

/// Returns the runs whose files were recorded for a rollback, although their jobs have no `pin_files`. These files have their own budget.
fn runs_with_records(state: &State) -> impl Iterator<Item = RunId> {
    let unpinned = state.releases.history.iter().filter(|(_, entry)| !entry.was_pinned);
    unpinned
        .map(|(_, entry)| entry.release.run)
        .filter(|run| state.releases.pins.get(run).is_some_and(|pins| pins.is_record))
}
