//! The rules for releases at earlier feature levels. Old logs replay through them, so their results must never change.

mod backlogs;
mod candidates;

use rscaler_model::{Kind, Name, Overlap, ReleaseConflict, Run, RunId, RunState, StepState, level};

pub(crate) use self::candidates::Candidate;
use super::queue::{Queued, competitors};
use super::reuse::automatic;
use super::tolerance::{self, WITNESSES_MAX};
use super::versioned::{Rules, TODAY};
use super::{HistoryEntry, ReleaseStatus, catch_up, history};
use crate::State;
use crate::balancing::drains::was_absent;

pub(super) fn rules(level: u16) -> &'static Rules {
    match level {
        ..level::PLANS => &BEFORE_PLANS,
        level::PLANS..level::RECORDS => &BEFORE_RECORDS,
        level::RECORDS..level::SAFE_RELEASES => &BEFORE_SAFE_RELEASES,
        _ => &TODAY,
    }
}

/// The releases of two jobs may overlap. Only a rollback uses the recorded inputs, and it cancels only the releases of its own job.
/// A host that nothing logs in to counts as dead if it fails the health check. No job waits for a catch-up. A new machine
/// waits for a release even if no host serves.
const BEFORE_SAFE_RELEASES: Rules = Rules {
    shares_queue: |_, job| job.queues_by_cluster,
    overlapping_run,
    keeps_inputs: |_, release| release.is_restored,
    is_project_recorded: |_, version, commits| version.commit.is_none() || commits > 1,
    is_undone_too: |_, _, _| false,
    note_drain: |_, _| (),
    release_at_work: super::waiting::first_at_work,
    is_failure_tolerated: |_, _, _| false,
    widen_as_job: |_, _, _| (),
    is_unreachable: is_silent_or_unhealthy,
    broken_by_rollback: |state, run| super::rollbacks::broken_host(state, run, |_| true),
    ..TODAY
};

/// Whether a release leaves a host out because it seems dead.
fn is_silent_or_unhealthy(state: &State, run: &Run, cluster: &Name, host: &Name) -> bool {
    if state.reachability(host).is_silent() {
        return tolerance::is_silent_alone(state, cluster, host);
    }
    // Without a login, a failed health check is the only sign that a host has died.
    state.is_unhealthy(host)
        && state.last_login(host).is_none()
        && !state.reachability(host).application_answers
        && !may_cause_or_fix_failure(state, run, host)
        && state
            .nodes_of(cluster)
            .take(WITNESSES_MAX)
            .any(|other| state.is_in_service(other) && !state.is_unhealthy(other))
}

/// Whether a release has changed an unhealthy host, or began while that host had to serve because no better one could.
/// A fix for a fault of all hosts must not leave out the others once the first has recovered.
fn may_cause_or_fix_failure(state: &State, run: &Run, host: &Name) -> bool {
    if state.has_worked_on(run, run.steps.len() as u32, host) {
        return true;
    }
    let failed_before_run =
        state.balancing.host(host).health_gate.is_some_and(|(_, since)| since <= run.created);
    failed_before_run && tolerance::has_begun(state, run) && !was_absent(state, run.id, host)
}

fn overlapping_run(state: &State, own: &Queued<'_>, ignored: &[RunId]) -> Option<ReleaseConflict> {
    let overlapping = competitors(state, own).filter(|(run, other)| {
        let is_refused = own.job.name == other.job.name && own.job.overlap == Overlap::Skip;
        !ignored.contains(&run.id) && own.releases_beside(other) && !own.waits_for(other) && !is_refused
    });
    let (run, other) = overlapping.min_by_key(|(run, _)| run.id)?;
    Some(ReleaseConflict::Overlap(run.id, other.job.name.clone()))
}

/// A release records no files, a rollback counts when it ends, and no host catches up while a release is open.
/// A rollback is as careful as a release, and a run that waits keeps its place.
const BEFORE_RECORDS: Rules = Rules {
    end_run: super::results::record,
    before_step: |state, run, step| {
        crate::job_queue::note_conflicts(state, run);
        tolerance::note_absent_hosts(state, run, step);
    },
    spared_entry: |_, _, _| None,
    has_version: |_, _, _| false,
    is_at_work: |_, _| true,
    release_at_work: |state, cluster| {
        let run = state.open_releases(cluster).next()?;
        let asks = run.steps.iter().any(|step| step.state == StepState::NeedsApproval);
        (!run.is_paused && !asks).then_some(run.id)
    },
    is_changing: |_, _, _| true,
    is_busy_with_release: |_, _, _| false,
    waits_for_run: |_, _, _, is_ahead| is_ahead,
    broken_by_rollback: |_, _| None,
    stored_commit: |_, _, _| None,
    stops_at: |_, _, _| true,
    passes_over_failure: |_, _, _| false,
    use_results: |_, _, _| (),
    hosts_to_roll_back: |state, run, cluster, job| {
        automatic::changed_hosts(state, run, cluster, job, |other| other == run.id)
    },
    ..BEFORE_SAFE_RELEASES
};

/// A cluster remembers only the last release of each job, and `apply` decides who catches up.
const BEFORE_PLANS: Rules = Rules {
    end_run,
    each_second: |state| {
        state.count_candidates();
        state.catch_up_in_service();
    },
    catch_up: State::advance_catch_up,
    host_left: State::forget_missed,
    job_left: State::forget_candidates,
    is_unreachable: |state, _, cluster, host| is_unreachable(state, cluster, host),
    before_step: |_, _, _| (),
    is_closing_message: |_, _, _| false,
    compare_keys: |_, _, _| (),
    after_restore: |state| {
        // The marks need the new level, so an older peer must not join.
        if !state.releases.by_cluster.is_empty() {
            state.remember_level(level::PLANS);
            (BEFORE_RECORDS.after_restore)(state);
        }
    },
    ..BEFORE_RECORDS
};

fn end_run(state: &mut State, run: &Run) {
    let cluster = state.cluster_released_by(run).filter(|it| state.object(Kind::Cluster, it).is_some());
    let Some((cluster, job)) = cluster.zip(run.job.as_ref()) else { return };
    if state.has_rotation() {
        state.judge_release(cluster, run, state.release_of(run, job));
    } else if run.state == RunState::Succeeded {
        state.count_for_older_peers(cluster, run, state.release_of(run, job));
    }
}

fn is_unreachable(state: &State, cluster: &Name, node: &Name) -> bool {
    if !state.has_rotation() {
        return false;
    }
    if state.reachability(node).is_silent() {
        return tolerance::is_silent_alone(state, cluster, node);
    }
    state.is_unhealthy(node)
        && state.last_login(node).is_none()
        && state.nodes_of(cluster).take(WITNESSES_MAX).any(|other| state.is_in_service(other))
}

/// Turns candidates into entries of the history, and records the ended catch-ups that no tick has looked at yet.
pub(crate) fn upgrade(state: &mut State, before: u16) {
    if before >= level::PLANS || state.level_in_log() < level::PLANS {
        return;
    }
    for cluster in Vec::from_iter(state.releases.by_cluster.iter().map(|(cluster, _)| cluster.clone())) {
        if let Some(candidate) =
            state.releases.by_cluster.get_mut(&cluster).and_then(|row| row.candidate.take())
        {
            let entry = HistoryEntry {
                outcome: RunState::Failed,
                status: ReleaseStatus::Incomplete,
                ..history::bare_entry(state, &cluster, &candidate.release)
            };
            history::add(state, &cluster, entry);
        }
        for node in Vec::from_iter(state.nodes_of(&cluster).filter(|it| !state.is_catching_up(it)).cloned()) {
            if let Some(run) = state.application(&node).catch_up.and_then(|(id, _)| state.run(id)).cloned() {
                catch_up::record(state, &run);
            }
            state.change_application(&node, |it| it.catch_up = None);
        }
    }
}
