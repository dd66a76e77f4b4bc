//! Decides which job runs wait for each other. Runs are ordered by when they were started, so two runs never wait for each other.

use super::versioned;
use crate::release_source::kind_of;
use crate::{State, releases};
use rscaler_command::{Rejection, StartJob};
use rscaler_model::holds::StepWait;
use rscaler_model::{Job, JobRun, Name, Overlap, ReleaseConflict, Run, RunId, RunStep, SourceKind};

/// The unfinished runs that affect the start of a job, oldest first.
#[derive(Default)]
pub struct OpenRuns {
    /// The runs that the job's `overlap` applies to.
    pub earlier: Vec<RunId>,
    /// How a release would conflict with the others of its cluster.
    pub conflicts: Vec<ReleaseConflict>,
    /// The releases that a rollback would cancel.
    pub cancelled: Vec<RunId>,
}

/// The properties of a run, or of a start request, that decide what it waits for.
pub(crate) struct Queued<'a> {
    pub(super) job: &'a JobRun,
    cluster: Option<&'a Name>,
    is_release: bool,
    shares_queue: bool,
    /// The job of the run whose [`position`] in the queue this run takes. It can differ from `job`, because an automatic rollback may
    /// continue by reinstalling the release of another job.
    position_of: &'a Name,
}

impl<'a> Queued<'a> {
    fn of(state: &'a State, run: &'a Run) -> Option<Queued<'a>> {
        let is_release = state.cluster_released_by(run).is_some();
        let job = run.job.as_ref()?;
        let position_of = &state.job_of(position(run)).unwrap_or(job).name;
        Some(Queued {
            job,
            cluster: run.scope.cluster.as_ref(),
            is_release,
            shares_queue: versioned::shares_queue(state, job),
            position_of,
        })
    }

    pub(super) fn waits_for(&self, earlier: &Queued<'_>) -> bool {
        if self.releases_beside(earlier) && (self.shares_queue || earlier.shares_queue) {
            return true;
        }
        (self.job.name == earlier.job.name || self.job.name == *earlier.position_of)
            && self.job.overlap == Overlap::Queue
            && (!self.job.queues_by_cluster || self.cluster == earlier.cluster)
    }

    pub(super) fn releases_beside(&self, other: &Queued<'_>) -> bool {
        self.is_release && other.is_release && self.cluster == other.cluster
    }
}

/// Returns the unfinished runs that a start request would wait for, conflict with or cancel. Empty if the request would be refused.
pub fn open_runs(state: &State, start: &StartJob) -> OpenRuns {
    let mut found = OpenRuns::default();
    let Ok((scope, steps)) = state.plan_start(start) else { return found };
    let Some(job) = steps.first().and_then(|step| step.job()) else { return found };
    let is_release = !job.choices.check && state.job(&job.name).is_some_and(|job| job.is_release);
    let new = Queued {
        job,
        cluster: job.cluster.as_ref().or(scope.cluster.as_ref()),
        is_release,
        shares_queue: versioned::shares_queue(state, job),
        position_of: &job.name,
    };
    found.cancelled = state.undone_runs(start);
    for (run, open) in competitors(state, &new) {
        let is_passed = job.choices.source.as_ref().is_some_and(|source| source.kind == SourceKind::Rollback)
            && !versioned::is_at_work(state, run);
        if found.cancelled.contains(&run.id) || is_passed {
            continue;
        }
        if new.waits_for(&open) || open.job.name == job.name && !job.queues_by_cluster {
            found.earlier.push(run.id);
        }
    }
    found.earlier.sort();
    found.conflicts = conflicts(state, &new, &found.cancelled);
    found
}

/// How a run, or a retry of it, conflicts with the other releases of its cluster now.
pub fn conflicts_of(state: &State, run: &Run) -> Vec<ReleaseConflict> {
    let Some(own) = Queued::of(state, run) else { return Vec::new() };
    let waiting =
        competitors(state, &own).filter(|(_, other)| run.finished.is_none() && other.waits_for(&own));
    let ignored = Vec::from_iter(waiting.map(|(other, _)| other.id).chain([run.id]));
    conflicts(state, &own, &ignored)
}

/// Stores a release's current conflicts in its run, until a step has tasks. It is called before each step. The run keeps them because
/// nobody sees the preview of an unattended start.
pub(crate) fn note_conflicts(state: &mut State, run: &Run) {
    if state.cluster_released_by(run).is_none() || run.steps.iter().any(RunStep::has_tasks) {
        return;
    }
    let conflicts = conflicts_of(state, run);
    if conflicts != run.conflicts {
        state.runs.change_run(run.id, |run| run.conflicts = conflicts);
    }
}

/// Returns the first conflict of each type: an overlap with another release, and a change of the install order.
fn conflicts(state: &State, own: &Queued<'_>, ignored: &[RunId]) -> Vec<ReleaseConflict> {
    let Queued { cluster: Some(cluster), is_release: true, job, .. } = *own else { return Vec::new() };
    let mut found = Vec::from_iter(versioned::overlapping_run(state, own, ignored));
    // An automatic rollback gets no entry in the history, so the order stays.
    let keeps_order = job
        .choices
        .source
        .as_ref()
        .is_some_and(|source| matches!(source.kind, SourceKind::AutomaticRollback(_)));
    if !keeps_order && let Some(&other) = releases::reordered_jobs(state, cluster, &job.name).first() {
        found.push(ReleaseConflict::Order(other.clone()));
    }
    found
}

impl State {
    /// Refuses a new run of a job that can't wait for the earlier ones.
    pub(crate) fn check_overlap(&self, job: &JobRun) -> Result<(), Rejection> {
        let name = &job.name;
        let mut open = self.open_runs_of(&job.name);
        match job.overlap {
            Overlap::Skip if let Some(run) = open.next() => Err(Rejection::conflict(format!(
                "run {run} of job `{name}` has not ended, and the job has `overlap: skip`"
            ))),
            Overlap::Queue if open.count() >= Job::WAITING_MAX => {
                Err(State::too_many(format!("{} runs of job `{name}` are waiting already", Job::WAITING_MAX)))
            }
            _ => Ok(()),
        }
    }

    /// Holds a step while an earlier run in its queue has not ended. Returns whether the step was held.
    pub(crate) fn waits_for_job(&mut self, run: &Run, index: u32) -> bool {
        let Some(job) = self.earlier_job_of(run) else { return false };
        self.hold_run(run.id, index, StepWait::EarlierRun(job));
        true
    }

    /// The job of an earlier run that this one has to wait for.
    pub(crate) fn earlier_job_of(&self, run: &Run) -> Option<Name> {
        let own = Queued::of(self, run)?;
        if own.job.overlap != Overlap::Queue && !own.is_release {
            return None;
        }
        let (_, earlier) = competitors(self, &own).find(|(other, competitor)| {
            let is_ahead = position(other) < position(run) && own.waits_for(competitor);
            versioned::waits_for_run(self, run, other, is_ahead)
        })?;
        Some(earlier.job.name.clone())
    }
}

/// The open runs of the same job, and for a release those of all release jobs.
pub(super) fn competitors<'a>(
    state: &'a State,
    own: &'a Queued<'a>,
) -> impl Iterator<Item = (&'a Run, Queued<'a>)> {
    let jobs = state.runs.open_of_jobs().iter().filter(move |(name, _)| {
        **name == own.job.name || own.is_release && state.job(name).is_some_and(|job| job.is_release)
    });
    let runs = jobs.flat_map(|(_, runs)| runs).filter_map(move |id| state.run(*id));
    runs.filter_map(move |run| Some((&**run, Queued::of(state, run)?)))
}

/// Returns a run's position in the queue. An automatic rollback takes the position of the failed run: if it ran after a waiting
/// release, it would overwrite that release.
fn position(run: &Run) -> RunId {
    match kind_of(run) {
        Some(SourceKind::AutomaticRollback(failed)) => failed,
        _ => run.id,
    }
}
