//! Chooses the release that a rollback installs if it names none. Of this module, `apply` depends only on [`has_changed_hosts`].

use std::sync::Arc;

use rscaler_command::Rejection;
use rscaler_model::{Name, Run, RunId, RunState, SourceKind, Stop};

use crate::balancing::host::Unconfirmed;
use crate::release_source::is_rollback;
use crate::releases::{self, HistoryEntry, ReleaseStatus, inputs, installed, waiting};
use crate::runs::waiting::only_waits;
use crate::{Release, State};

/// Why a person has to choose the release for a rollback.
#[derive(Debug, thiserror::Error)]
enum NoPrevious {
    #[error("run {run} is rolling cluster `{cluster}` back already")]
    AlreadyRollingBack { run: RunId, cluster: Name },
    #[error("the job of the latest release has no earlier one")]
    NoEarlierRelease,
    #[error("the hosts may have got further releases after the backup that was restored")]
    Restored,
    #[error(
        "the last rollback, run {0}, was stopped because it failed on working hosts, and another try may break more"
    )]
    LastRollbackFailed(RunId),
    #[error("the hosts have the oldest version of the job that the history knows")]
    AtOldest,
    #[error(
        "job `{job}` would go back to release {number}, but release {newer} of job `{newer_job}` is newer"
    )]
    WouldOverwrite { job: Name, number: u64, newer: u64, newer_job: Name },
    #[error("the last release is undone already")]
    AlreadyUndone,
    #[error("the last release, run {0}, has ended without changing a host")]
    NothingChanged(RunId),
}

/// The number of the release that the hosts of a cluster had before their latest change, or before the latest change by the job `only`.
///
/// # Errors
/// If there is none, or if a person has to choose.
pub fn previous_release(state: &State, cluster: &Name, only: Option<&Name>) -> Result<u64, Rejection> {
    choose(state, cluster, only).map_err(|why| {
        Rejection::conflict(format!(
            "{why}: choose a release from `rscaler releases {cluster}`, and give it with --to"
        ))
    })
}

/// Whether a rollback to `release` may overwrite the newer release `other`, such as a hotfix. Releases of the same job do not count,
/// nor do those of jobs that it comes `after`, which install something else.
pub fn may_overwrite(state: &State, release: &Release, other: &Release) -> bool {
    // This iteration terminates, because a cycle of `after` references is refused.
    let mut own_jobs = std::iter::successors(Some(&release.job), |job| state.job(job)?.after.as_ref());
    other.number > release.number && own_jobs.all(|job| *job != other.job)
}

fn choose(state: &State, cluster: &Name, only: Option<&Name>) -> Result<u64, NoPrevious> {
    let mut history = releases::history(state, cluster);
    history.retain(|entry| only.is_none_or(|job| entry.release.job == *job));
    let open = Vec::from_iter(state.open_releases(cluster).filter(|run| {
        let is_chosen = only.is_none_or(|only| job_of(run) == Some(only));
        // A rollback cancels the releases of other jobs only if they have changed hosts.
        if is_chosen { is_change(state, cluster, run) } else { has_changed_hosts(state, cluster, run) }
    }));
    if let Some(run) = open.iter().find(|run| is_rollback(run)) {
        return Err(NoPrevious::AlreadyRollingBack { run: run.id, cluster: cluster.clone() });
    }
    let at_work = open.iter().min_by_key(|run| run.id).and_then(|run| job_of(run));
    let newest = history.first().map(|newest| &newest.release.job);
    let wanted =
        only.or(at_work).into_iter().chain(newest).find_map(|job| releases::wanted(state, cluster, job));
    let wanted = wanted.ok_or(NoPrevious::NoEarlierRelease)?;
    if is_from_backup(state, cluster, wanted) {
        return Err(NoPrevious::Restored);
    }
    if let Some(run) = history.first().and_then(|newest| state.run(newest.release.run))
        && is_rollback(run)
        && run.rollout.as_ref().is_some_and(|rollout| rollout.stop == Some(Stop::Failure))
    {
        return Err(NoPrevious::LastRollbackFailed(run.id));
    }
    let previous = if at_work.is_some() || has_changed_host(state, cluster, wanted, &history) {
        wanted
    } else {
        check_is_last_change(state, cluster, only, wanted, &history)?;
        before(state, wanted, &history).ok_or(NoPrevious::AtOldest)?
    };
    match accepted(&history).find(|other| may_overwrite(state, previous, other)) {
        Some(other) => Err(NoPrevious::WouldOverwrite {
            job: previous.job.clone(),
            number: previous.number,
            newer: other.number,
            newer_job: other.job.clone(),
        }),
        None => Ok(previous.number),
    }
}

fn job_of(run: &Run) -> Option<&Name> {
    run.job.as_ref().map(|job| &job.name)
}

/// Returns whether an open release is running, or has changed a host before it began to wait.
fn is_change(state: &State, cluster: &Name, run: &Run) -> bool {
    !only_waits(state, run) || has_changed_hosts(state, cluster, run)
}

pub(in crate::releases) fn has_changed_hosts(state: &State, cluster: &Name, run: &Run) -> bool {
    state
        .nodes_of(cluster)
        .any(|host| run_has_changed(state, run, host) || waiting::is_changing(state, run, host))
}

fn run_has_changed(state: &State, run: &Run, host: &Name) -> bool {
    state.has_worked_on(run, run.steps.len() as u32, host)
        || run.rollout.is_some()
            && !installed::has_joined_during(state, run, host)
            && installed::has_reached(state, run, host)
}

/// Returns whether the job's newest run was not completed, and has left a host with a version other than the wanted release.
fn has_changed_host(state: &State, cluster: &Name, wanted: &Release, history: &[Arc<HistoryEntry>]) -> bool {
    let Some(newest) = history.iter().find(|entry| entry.release.job == wanted.job) else { return false };
    let is_unfinished_rollback = rollback_target(newest).is_some() && newest.outcome != RunState::Succeeded;
    if newest.status == ReleaseStatus::Accepted && !is_unfinished_rollback {
        return false;
    }
    state.nodes_of(cluster).filter(|host| state.is_set_up(host)).any(|host| {
        let Some(installed) = state.releases_on(host).get(&wanted.job) else { return false };
        // A different input or a skipped step does not count as a change, because another rollback would have the same difference.
        let is_exact = matches!(
            installed.unconfirmed,
            None | Some(Unconfirmed::OtherInput(_) | Unconfirmed::SkippedStep(_))
        );
        installed.run > wanted.run
            || is_unfinished_rollback && installed.run != wanted.run
            || !installed.is_whole
            || !is_exact
    })
}

/// Refuses to undo the wanted release if the caller probably means a later one, which no host has.
fn check_is_last_change(
    state: &State,
    cluster: &Name,
    only: Option<&Name>,
    wanted: &Release,
    history: &[Arc<HistoryEntry>],
) -> Result<(), NoPrevious> {
    // Two people may react to one outage, so a second rollback does not go further back by itself.
    let newest = history.iter().find(|entry| entry.release.job == wanted.job);
    if newest
        .is_some_and(|newest| newest.status != ReleaseStatus::Accepted || rollback_target(newest).is_some())
    {
        return Err(NoPrevious::AlreadyUndone);
    }
    let mut later = state.runs_before(None).take_while(|run| run.id > wanted.run);
    let ended = later.find(|run| {
        run.state != RunState::Running
            && state.cluster_released_by(run) == Some(cluster)
            && only.is_none_or(|only| job_of(run) == Some(only))
    });
    // Ignore the later runs if the newest is a rollback: it cancels waiting releases even if it is rejected afterwards.
    match ended.filter(|run| !is_rollback(run)) {
        Some(run)
            if run.state != RunState::Succeeded
                && history.iter().all(|entry| entry.release.run != run.id) =>
        {
            Err(NoPrevious::NothingChanged(run.id))
        }
        _ => Ok(()),
    }
}

/// The last release before the wanted one that differs from it.
fn before<'a>(state: &State, wanted: &Release, history: &'a [Arc<HistoryEntry>]) -> Option<&'a Release> {
    accepted(history).find(|other| {
        other.job == wanted.job && other.number < wanted.number && !is_same(state, other, wanted)
    })
}

/// Whether two releases count as one change: they have the same values, steps and files, or the later one retries the unsuccessful
/// earlier one. People often release a bad version a second time before they roll it back.
fn is_same(state: &State, earlier: &Release, later: &Release) -> bool {
    let is_continued = state.run(later.run).is_some_and(|run| {
        run.retry_of == Some(earlier.run)
            && state.run(earlier.run).is_some_and(|run| run.state != RunState::Succeeded)
    });
    is_continued
        || earlier.has_values_like(later)
            && earlier.steps == later.steps
            && inputs::have_same_files(state, earlier, later)
}

fn is_from_backup(state: &State, cluster: &Name, wanted: &Release) -> bool {
    let mut installed = state.nodes_of(cluster).filter_map(|host| state.releases_on(host).get(&wanted.job));
    installed.any(|has| has.run == wanted.run && has.unconfirmed == Some(Unconfirmed::Restored))
}

fn accepted(history: &[Arc<HistoryEntry>]) -> impl Iterator<Item = &Release> {
    history.iter().filter(|entry| entry.status == ReleaseStatus::Accepted).map(|entry| &entry.release)
}

fn rollback_target(entry: &HistoryEntry) -> Option<u64> {
    entry.source.as_ref().filter(|source| source.kind == SourceKind::Rollback).map(|source| source.number)
}
