//! Who may start a job, and who may install an earlier release of it.
//!
//! The right to a job normally needs all places that the job can reach. A job without a `cluster` can reach any, so a grant that names
//! both the job and clusters is checked against the start instead: against its cluster, and the targets of the steps that will run.

use rscaler_command::StartJob;
use rscaler_model::{Argument, Arguments, JobChoices, Kind, Name, Place, Run, matches_any};
use rscaler_state::release_reuse::{self, JobEdit, work_of};
use rscaler_state::{State, StepPreview, releases};
use rscaler_types::{Problem, ResourceRef};

use crate::caller::Caller;
use crate::places::{self, PRESENT, Site};
use crate::{OPERATE, VIEW};

/// Refuses a caller who may not start a job in this cluster, whatever its steps are. Then call [`may_run_steps`].
pub fn may_choose(caller: &Caller, state: &State, job: &Name, cluster: Option<&Name>) -> Result<(), Problem> {
    let Err(mut refusal) = caller.need_for(state, OPERATE, &job_ref(job)) else {
        return caller.may_run_job(state, job);
    };
    let granted = granted_clusters(caller, state, job);
    if cluster.is_some_and(|cluster| granted.contains(&cluster)) {
        return Ok(());
    }
    if let Some(example) = granted.first() {
        refusal.detail += &format!(". Name a cluster of that grant, such as `{example}`");
    }
    Err(refusal)
}

/// Refuses a start with a step that reaches beyond a grant for the job and a cluster, or with a ref that a grant for the job does not allow.
pub fn may_run_steps(caller: &Caller, state: &State, start: &StartJob) -> Result<(), Problem> {
    if may_choose(&caller.without_jobs(), state, &start.job, start.scope.cluster.as_ref()).is_err() {
        check_reference(state, &start.job, &start.choices)?;
    }
    if caller.has_for(state, OPERATE, &job_ref(&start.job)) {
        return Ok(());
    }
    check_targets(&with_cluster_grants(caller, &start.job), state, start, &state.preview_job(start)?)
}

/// Refuses a rollback or a promotion whose steps reach hosts or secrets that the caller has no right to. A caller who needs a grant
/// for the job is also refused a release that the job could no longer make.
pub fn may_reuse(
    caller: &Caller,
    state: &State,
    start: &StartJob,
    steps: &[StepPreview],
) -> Result<(), Problem> {
    if may_run_earlier_steps(&caller.without_jobs(), state, start, steps).is_ok() {
        return Ok(());
    }
    may_run_earlier_steps(caller, state, start, steps)?;
    let entry = start
        .choices
        .source
        .as_ref()
        .and_then(|source| releases::entry(state, &source.cluster, source.number));
    let values = match state.job(&start.job).zip(entry) {
        Some((job, entry)) => release_reuse::values(job, &entry, start),
        None => Arguments::new(),
    };
    check_earlier_release(state, &start.choices, &values)
}

/// Whether the caller may read the releases of a job in a cluster, although it may not read the cluster.
pub fn sees_releases(caller: &Caller, state: &State, job: &Name, cluster: &Name) -> bool {
    let is_for_cluster =
        state.job(job).is_some_and(|job| job.cluster.as_ref().is_none_or(|own| own == cluster));
    is_for_cluster && caller.has_at(VIEW, &place_in(state, job, cluster)) && caller.sees(state, &job_ref(job))
}

/// Whether the caller [sees the releases](sees_releases) in a cluster of any job that its grants name.
pub(crate) fn sees_any_releases(caller: &Caller, state: &State, cluster: &Name) -> bool {
    let mut jobs = caller.grants.iter().flat_map(|grant| &grant.jobs);
    jobs.any(|job| {
        state.job(job).is_some_and(|job| job.is_release) && sees_releases(caller, state, job, cluster)
    })
}

/// The clusters in which the caller may start a job that has no cluster of its own, because a grant names both.
pub(crate) fn granted_clusters<'a>(caller: &'a Caller, state: &State, job: &Name) -> Vec<&'a Name> {
    if state.job(job).is_none_or(|job| job.cluster.is_some()) {
        return Vec::new();
    }
    let mut clusters = Vec::new();
    for grant in caller.grants.iter().filter(|grant| grant.gives(OPERATE) && grant.jobs.contains(job)) {
        clusters.extend(grant.clusters.iter().filter(|cluster| grant.covers(&place_in(state, job, cluster))));
    }
    clusters
}

/// Whether grants for a job and clusters cover the whole of a run of that job.
pub(crate) fn may_repeat_in_cluster(caller: &Caller, state: &State, job: &Name, run: &Run) -> bool {
    run.scope.cluster.as_ref().is_some_and(|cluster| granted_clusters(caller, state, job).contains(&cluster))
        && with_cluster_grants(caller, job).has_in_every(OPERATE, &places::of_run(state, run, PRESENT))
}

/// Refuses to repeat a run of a job if the job could no longer make that run.
pub(crate) fn check_earlier_run(state: &State, run: &Run) -> Result<(), Problem> {
    let Some(job) = &run.job else { return Ok(()) };
    if job.choices.source.is_some() {
        return check_earlier_release(state, &job.choices, &job.with);
    }
    check_reference(state, &job.name, &job.choices)?;
    match edit_of_actions(state, run) {
        Some(edit) => Err(outdated(&format!("run {}", run.id), &edit)),
        None => Ok(()),
    }
}

/// How the stored actions of a job's run have changed since it began. A retry is refused anyway if the job itself has changed.
fn edit_of_actions(state: &State, run: &Run) -> Option<JobEdit> {
    let choices = &run.job.as_ref()?.choices;
    for step in run.steps.iter().filter(|step| !step.is_inner) {
        let Some((name, earlier)) = step.action.as_ref().zip(state.plan(&step.plan)) else { continue };
        let edited = JobEdit::Step(name.to_string());
        let Some(present) = state.action(name) else { return Some(edited) };
        let chosen = choices.applied_to(present);
        if !earlier.kind.changes_machines() && work_of(chosen.as_ref().unwrap_or(present)) != work_of(earlier)
        {
            return Some(edited);
        }
        let values = earlier.values(&step.with);
        for parameter in &present.parameters {
            if let Some(Argument::Text(value)) = values.get(&parameter.name)
                && let Err(why) = parameter.accept(value)
            {
                return Some(JobEdit::Values(format!("`{}`: {why}", parameter.name)));
            }
        }
    }
    None
}

/// Refuses a ref that the job's `refs` do not name, unless all git projects of the job have it as their own. Anybody may have written
/// the code of another ref, such as that of a pull request.
fn check_reference(state: &State, name: &Name, choices: &JobChoices) -> Result<(), Problem> {
    let Some((job, reference)) = state.job(name).zip(choices.reference.as_ref()) else { return Ok(()) };
    if matches_any(job.refs.as_deref().unwrap_or_default(), reference) {
        return Ok(());
    }
    let actions = job.steps.iter().filter_map(|step| state.action_of_step(step));
    let repositories =
        actions.filter_map(|action| state.project(&action.kind.in_project()?.project)?.git.as_ref());
    let own_refs = Vec::from_iter(repositories.map(|git| git.reference.as_ref()));
    if !own_refs.is_empty() && own_refs.iter().all(|own| *own == Some(reference)) {
        return Ok(());
    }
    Err(Problem::forbidden(format!(
        "a grant for job `{name}` runs only the project's own ref, and those in the job's `refs`: ask an admin to add `{reference:.80}` there"
    )))
}

/// Refuses a run with these choices and values if it installs an earlier release that the job could no longer make.
fn check_earlier_release(state: &State, choices: &JobChoices, values: &Arguments) -> Result<(), Problem> {
    let Some(source) = &choices.source else { return Ok(()) };
    let entry = releases::entry(state, &source.cluster, source.number);
    let entry = entry.ok_or_else(|| Problem::not_found("release", source.number))?;
    let subject = format!("release {} of cluster `{}`", source.number, source.cluster);
    if state
        .job(&entry.release.job)
        .is_some_and(|job| !crate::release_refs::allows_reference(state, job, &entry))
    {
        return Err(beyond_grant(&subject, "is not known to come from a ref that the job allows"));
    }
    release_reuse::edit_since(state, &entry, source.kind, values)
        .map_or(Ok(()), |edit| Err(outdated(&subject, &edit)))
}

fn outdated(subject: &str, edit: &JobEdit) -> Problem {
    let why = match edit {
        JobEdit::Values(detail) => format!("has a value that the job no longer allows ({detail})"),
        JobEdit::Steps => "has other steps than the job has now".to_string(),
        JobEdit::Step(title) => format!("is from before an edit of the job's step `{title}`"),
    };
    beyond_grant(subject, &why)
}

fn beyond_grant(subject: &str, why: &str) -> Problem {
    Problem::forbidden(format!(
        "{subject} {why}. A grant for a job runs only what the job could run today: start the job with the version that you want, or ask an operator"
    ))
}

fn may_run_earlier_steps(
    caller: &Caller,
    state: &State,
    start: &StartJob,
    steps: &[StepPreview],
) -> Result<(), Problem> {
    if caller.has(OPERATE) {
        return Ok(());
    }
    may_choose(caller, state, &start.job, start.scope.cluster.as_ref())?;
    if !caller.has_for(state, OPERATE, &job_ref(&start.job)) {
        return check_targets(&with_cluster_grants(caller, &start.job), state, start, steps);
    }
    check_targets(caller, state, start, steps)?;
    if !caller.is_granted(state, &start.job) {
        for StepPreview { step, action, .. } in steps {
            caller.may_use(state, OPERATE, action)?;
            caller.may_pass(state, &step.with)?;
        }
    }
    Ok(())
}

fn check_targets(
    caller: &Caller,
    state: &State,
    start: &StartJob,
    steps: &[StepPreview],
) -> Result<(), Problem> {
    let site = Site::new(state, &start.scope, PRESENT);
    for (StepPreview { step, action, .. }, number) in steps.iter().zip(1..) {
        let places = site.places(Some(action), &step.target);
        let places: Vec<_> = places.into_iter().map(|place| place.of_job(&start.job)).collect();
        if !places.is_empty() {
            caller.need_at(
                OPERATE,
                &places,
                &format!(" for all hosts that the target of step {number} can select"),
            )?;
        }
    }
    Ok(())
}

/// The same caller with only the grants that name both this job and clusters.
fn with_cluster_grants(caller: &Caller, job: &Name) -> Caller {
    let grants = caller.grants.iter().filter(|grant| grant.jobs.contains(job) && !grant.clusters.is_empty());
    Caller { grants: grants.cloned().collect(), ..caller.clone() }
}

fn place_in<'a>(state: &'a State, job: &'a Name, cluster: &'a Name) -> Place<'a> {
    places::of_cluster(state, cluster.as_str()).of_job(job)
}

fn job_ref(job: &Name) -> ResourceRef {
    ResourceRef::Object(Kind::Job, job.clone())
}
