//! The rules for releases that depend on the feature level. [`super::frozen`] has their earlier versions.

use std::collections::BTreeMap;

use rscaler_model::{JobRun, Name, ProjectVersion, ReleaseConflict, Run, RunId, RunStep};

use super::catch_up::{self, CatchUp};
use super::queue::Queued;
use super::reuse::{self, automatic};
use super::{
    Release, deviations, history, inputs, installed, key_changes, results, rollbacks, tolerance, waiting,
};
use crate::planned_step::Planned;
use crate::runs::waiting::only_waits;
use crate::{State, job_queue};

crate::versioned_rules! {
    fn end_run(state: &mut State, run: &Run) = |state, run| {
        inputs::record_projects(state, run);
        results::record(state, run);
        deviations::note(state, run);
    };
    // This does nothing at the current feature level, because the planner begins the catch-up runs.
    fn each_second(state: &mut State) = |_| ();
    fn catch_up(state: &mut State, host: &Name, cluster: &Name, may_begin: bool) -> CatchUp
        = |state, host, cluster, _| catch_up::progress(state, host, cluster);
    fn note_drain(state: &mut State, host: &Name) = catch_up::note_drain;
    fn host_left(state: &mut State, cluster: &Name, host: &Name) = |_, _, _| ();
    fn job_left(state: &mut State, job: &Name) = |_, _| ();
    fn is_unreachable(state: &State, run: &Run, cluster: &Name, host: &Name) -> bool
        = |state, _, cluster, host| tolerance::is_silent_alone(state, cluster, host);
    fn before_step(state: &mut State, run: &Run, step: &RunStep) = |state, run, step| {
        job_queue::note_conflicts(state, run);
        tolerance::note_absent_hosts(state, run, step);
        inputs::record_files(state, run, step);
        rollbacks::before_step(state, run);
    };
    fn is_closing_message(state: &State, run: &Run, step: &RunStep) -> bool = tolerance::is_closing_message;
    fn compare_keys(state: &mut State, host: &Name, keys: &[String]) = key_changes::compare_keys;
    // The installed releases may have changed since the backup.
    fn after_restore(state: &mut State) = installed::unconfirm_all;
    fn spared_entry(state: &State, cluster: &Name, new: &Release) -> Option<u64> = history::last_different;
    fn has_version(state: &State, host: &Name, job: &Name) -> bool
        = |state, host, job| state.releases_on(host).contains_key(job);
    fn is_at_work(state: &State, run: &Run) -> bool = |state, run| !only_waits(state, run);
    fn release_at_work(state: &State, cluster: &Name) -> Option<RunId> = waiting::release_at_work;
    fn is_changing(state: &State, run: &Run, host: &Name) -> bool = waiting::is_changing;
    fn is_busy_with_release(state: &State, cluster: &Name, host: &Name) -> bool = waiting::is_busy_with_release;
    fn waits_for_run(state: &State, run: &Run, other: &Run, is_ahead: bool) -> bool = waiting::waits_for_run;
    fn broken_by_rollback(state: &State, run: &Run) -> Option<Name>
        = |state, run| rollbacks::broken_host(state, run, |host| state.not_back(host).is_none());
    fn stored_commit(state: &State, run: RunId, project: &Name) -> Option<ProjectVersion> = rollbacks::stored_commit;
    fn stops_at(state: &State, run: &Run, failed: &Name) -> bool = rollbacks::stops_at;
    fn passes_over_failure(state: &State, run: &Run, step: &RunStep) -> bool
        = |_, run, step| rollbacks::passes_over_failure(run, step);
    fn use_results(state: &State, steps: &mut [Planned], recorded: &BTreeMap<String, String>)
        = |_, steps, recorded| inputs::use_results(steps, recorded);
    fn hosts_to_roll_back(state: &mut State, run: &Run, cluster: &Name, job: &Name) -> Vec<Name>
        = automatic::hosts_to_roll_back;
    // Whether a release shares one queue with all other releases of its cluster.
    fn shares_queue(state: &State, job: &JobRun) -> bool = |_, _| true;
    fn overlapping_run(state: &State, own: &Queued<'_>, ignored: &[RunId]) -> Option<ReleaseConflict> = |_, _, _| None;
    // Whether the hosts that catch up with a release, and a promotion of it, get its recorded inputs.
    fn keeps_inputs(state: &State, release: &Release) -> bool = |_, _| true;
    fn is_project_recorded(state: &State, version: &ProjectVersion, commits: usize) -> bool = |_, _, _| true;
    // Whether a rollback also cancels this open release of another job.
    fn is_undone_too(state: &State, cluster: &Name, run: &Run) -> bool = reuse::has_changed_hosts;
    fn widen_as_job(state: &State, job: &Name, planned: &mut Planned) = reuse::widen_as_job;
    fn is_failure_tolerated(state: &State, run: &Run, host: &Name) -> bool = tolerance::is_failure_tolerated;
}
