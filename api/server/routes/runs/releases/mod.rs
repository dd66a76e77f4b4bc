//! The history of a cluster's releases, and the routes that install an earlier one. [`rollback`] and [`promotion`] turn a request into
//! the start of a job.

mod promotion;
mod rollback;

use std::sync::Arc;

use rscaler_access::caller::Caller;
use rscaler_access::jobs::{may_choose, may_reuse, sees_releases};
use rscaler_access::{Access, On, VIEW};
use rscaler_command::{Command, StartJob};
use rscaler_model::{Arguments, JobChoices, Kind, Name, ReleaseSource, RunId, RunState, Scope};
use rscaler_state::releases::{self, HistoryEntry, ReleaseStatus};
use rscaler_state::{State, StepPreview, job_queue, release_reuse};
use rscaler_types::{
    List, Problem, PromoteRequest, ReleaseEntry, ReleasePlan, ReleaseState, ResourceRef, RollbackRequest,
    RunStarted, show_arguments,
};
use utoipa::openapi::Required;

use super::{act, jobs};
use crate::request::{Request, missing};
use crate::routes::endpoint::{Answer, Endpoint};
use crate::routes::reply;
use crate::routes::resources::cursor;

pub(crate) fn endpoints() -> Vec<Endpoint> {
    // These routes require the right to the job. The handler checks it, because only the handler knows which job is meant.
    let of_job = Access::OPERATOR.somewhere();
    let started = "The run was started. `Location` is its path.";
    let planned = "The release, and its steps with their hosts as they are now.";
    vec![
        Endpoint::get("/api/v1/clusters/{name}/releases", Access::VIEWER.on(On::ClusterOrItsJobs), "Lists the releases of a cluster", list)
            .describe("With only a grant for a job, it lists the releases of that job.")
            .pages()
            .answers::<List<ReleaseEntry>>(200, "One page, newest first."),
        Endpoint::post("/api/v1/clusters/{name}/releases/rollback", of_job, "Rolls a cluster back to an earlier release", roll_back)
            .describe("It needs the right to start the release's job, and cancels the unfinished releases of that job, and all others that have changed hosts of the cluster.")
            .body_as::<RollbackRequest>(&["application/json"], Required::False)
            .answers::<RunStarted>(202, started),
        Endpoint::post("/api/v1/clusters/{name}/releases/rollback/plan", of_job, "Shows what a rollback would do", plan_rollback)
            .body_as::<RollbackRequest>(&["application/json"], Required::False)
            .answers::<ReleasePlan>(200, planned),
        Endpoint::post("/api/v1/clusters/{name}/releases/promote", of_job, "Gives a cluster the release of another", promote)
            .describe("It needs the right to start the release's job. The path names the destination.")
            .body_as::<PromoteRequest>(&["application/json"], Required::True)
            .answers::<RunStarted>(202, started),
        Endpoint::post("/api/v1/clusters/{name}/releases/promote/plan", of_job, "Shows what a promotion would do", plan_promotion)
            .body_as::<PromoteRequest>(&["application/json"], Required::True)
            .answers::<ReleasePlan>(200, planned),
    ]
}

/// A rollback or a promotion that a request asks for.
struct ReleaseStart {
    entry: Arc<HistoryEntry>,
    /// The cluster whose history has the release.
    source: Name,
    start: StartJob,
}

impl ReleaseStart {
    fn new(
        entry: Arc<HistoryEntry>,
        source: ReleaseSource,
        destination: Name,
        with: Arguments,
    ) -> ReleaseStart {
        let cluster = source.cluster.clone();
        let start = StartJob {
            job: entry.release.job.clone(),
            scope: Scope { cluster: Some(destination), node: None },
            with,
            choices: JobChoices { source: Some(source), ..JobChoices::default() },
            delivery: None,
        };
        ReleaseStart { entry, source: cluster, start }
    }

    /// The steps that would run, if the caller may start them. They may reach further than those that the job has now.
    fn authorized_steps(&self, state: &State, caller: &Caller) -> Result<Vec<StepPreview>, Problem> {
        let steps = state.preview_job(&self.start)?;
        may_reuse(caller, state, &self.start, &steps)?;
        Ok(steps)
    }

    async fn run(self, request: &Request) -> Answer {
        let warnings = self.plan(request).await?.plan.warnings;
        let reply = request.submit(0, Command::StartJob(Box::new(self.start))).await?;
        Ok(reply::warning(act::started(request, &reply).await?, &warnings))
    }

    async fn plan(&self, request: &Request) -> Result<ReleasePlan, Problem> {
        let ReleaseStart { entry, source, start } = self;
        let mut plan = jobs::plan_of(request, start).await?;
        let caller = request.caller()?;
        request.ctx.handle().read(|state| {
            let job = state.job(&start.job).ok_or_else(|| missing(Kind::Job, &start.job))?;
            let release = show(state, source, entry);
            let is_rollback = start.scope.cluster.as_ref() == Some(source);
            check_inputs(state, source, entry, &state.preview_job(start)?, is_rollback)?;
            let with = release_reuse::values(job, entry, start);
            let present =
                start.scope.cluster.as_ref().and_then(|cluster| present_values(state, cluster, &start.job));
            let mut not_repeated = Vec::new();
            if is_rollback {
                plan.warnings.extend(rollback::warnings(state, source, entry));
                not_repeated = release_reuse::not_repeated(state, source, entry, start.choices.is_fast);
                if entry.steps.is_empty() {
                    not_repeated.push(
                        "any `verify`, and steps on other hosts: this release has not kept them".to_string(),
                    );
                }
            } else {
                plan.warnings.extend(promotion::warnings(source, entry, &release));
                plan.warnings.extend(
                    present.as_ref().and_then(|present| promotion::carried_settings(start, &with, present)),
                );
            }
            plan.warnings.iter_mut().for_each(|warning| caller.hide_other_jobs(state, warning));
            Ok(ReleasePlan {
                release,
                with: show_arguments(&with),
                present: present.as_ref().map(show_arguments),
                plan,
                not_repeated,
                cancels: job_queue::open_runs(state, start).cancelled.iter().map(|run| run.0).collect(),
            })
        })
    }
}

async fn list(request: Request) -> Answer {
    let mut query = request.query()?;
    let limit = query.limit()?;
    let before = cursor::<u64>(&mut query)?;
    query.finish()?;
    let cluster = act::existing(&request, Kind::Cluster).await?;
    let caller = request.caller()?;
    let items: Vec<ReleaseEntry> = request.ctx.handle().read(|state| {
        let mut history = releases::history(state, &cluster);
        if !caller.has_for(state, VIEW, &ResourceRef::Object(Kind::Cluster, cluster.clone())) {
            history.retain(|entry| sees_releases(caller, state, &entry.release.job, &cluster));
        }
        let page = history
            .into_iter()
            .filter(|record| before.is_none_or(|before| record.release.number < before))
            .take(limit);
        page.map(|entry| show(state, &cluster, &entry)).collect()
    });
    let next = items.get(limit.saturating_sub(1)).map(|last| last.number.to_string());
    reply::ok(&List { items, next })
}

async fn roll_back(mut request: Request) -> Answer {
    let start = rollback::read(&mut request).await?;
    start.run(&request).await
}

async fn plan_rollback(mut request: Request) -> Answer {
    let start = rollback::read(&mut request).await?;
    let plan = start.plan(&request).await?;
    reply::ok(&plan)
}

async fn promote(mut request: Request) -> Answer {
    let start = promotion::read(&mut request).await?;
    start.run(&request).await
}

async fn plan_promotion(mut request: Request) -> Answer {
    let start = promotion::read(&mut request).await?;
    let plan = start.plan(&request).await?;
    reply::ok(&plan)
}

/// Returns the cluster in the path after catching up with the leader. This peer then knows the newest release, so a rollback can't go back
/// too far.
async fn current_cluster(request: &Request) -> Result<Name, Problem> {
    request.query()?.finish()?;
    request.ctx.handle().linearize().await?;
    act::existing(request, Kind::Cluster).await
}

/// The history of a cluster, or only that of `job`. The caller must see the cluster, or be allowed to start one of these jobs
/// in the cluster `destination`.
fn history_for(
    state: &State,
    caller: &Caller,
    cluster: &Name,
    job: Option<&Name>,
    destination: &Name,
) -> Result<Vec<Arc<HistoryEntry>>, Problem> {
    state.object(Kind::Cluster, cluster).ok_or_else(|| missing(Kind::Cluster, cluster))?;
    let mut history = releases::history(state, cluster);
    history.retain(|entry| job.is_none_or(|job| entry.release.job == *job));
    if !history.iter().any(|entry| may_choose(caller, state, &entry.release.job, Some(destination)).is_ok()) {
        let about = ResourceRef::Object(Kind::Cluster, cluster.clone());
        if !caller.has_for(state, VIEW, &about) {
            let needed = format!(" for {about}, or the right to start its release job in `{destination}`");
            return Err(caller.lacks(VIEW, &needed));
        }
    }
    if history.is_empty() {
        let of_job = job.map(|job| format!(" of job `{job}`")).unwrap_or_default();
        return Err(Problem::conflict(format!("cluster `{cluster}` has no release{of_job}")));
    }
    Ok(history)
}

fn numbered(history: &[Arc<HistoryEntry>], number: u64) -> Result<&Arc<HistoryEntry>, Problem> {
    let entry = history.iter().find(|entry| entry.release.number == number);
    entry.ok_or_else(|| Problem::not_found("release", number))
}

/// Returns the values of the release that most hosts of a cluster have. After a rollback has stopped, this differs from the release that
/// the cluster should have.
fn present_values(state: &State, cluster: &Name, job: &Name) -> Option<Arguments> {
    let wanted = releases::wanted(state, cluster, job)?;
    let history = releases::history(state, cluster);
    let most_common = history.iter().map(|entry| &entry.release).max_by_key(|release| {
        (count_hosts_with(state, cluster, job, release.run), release.number == wanted.number)
    })?;
    Some(most_common.with.clone())
}

/// Counts the hosts of a cluster on which this run has installed the job.
fn count_hosts_with(state: &State, cluster: &Name, job: &Name, run: RunId) -> usize {
    let installed = state.nodes_of(cluster).filter_map(|host| state.releases_on(host).get(job));
    installed.filter(|release| release.run == run).count()
}

/// Refuses to install a stored file or a pushed project in another version than the release had.
fn check_inputs(
    state: &State,
    source: &Name,
    entry: &HistoryEntry,
    steps: &[StepPreview],
    is_rollback: bool,
) -> Result<(), Problem> {
    let gets_record = is_rollback || releases::is_pinned(state, &entry.release);
    let changed =
        releases::changed_inputs(state, source, entry, steps.iter().map(|step| &*step.action), gets_record);
    let Some((kind, name)) = changed.first() else { return Ok(()) };
    Err(Problem::conflict(format!(
        "{kind} `{name}` has changed since release {}, which has no record of it: store the version that you want, and run job `{}`",
        entry.release.number, entry.release.job
    )))
}

fn show(state: &State, cluster: &Name, entry: &HistoryEntry) -> ReleaseEntry {
    let release = &entry.release;
    let is_wanted =
        releases::wanted(state, cluster, &release.job).is_some_and(|wanted| wanted.number == release.number);
    let mut shown = ReleaseEntry {
        number: release.number,
        job: release.job.clone(),
        run: release.run.0,
        at: release.at.into(),
        by: entry.by.as_ref().map(ToString::to_string),
        with: show_arguments(&release.with),
        reference: release.reference.clone(),
        state: match entry.status {
            _ if is_wanted => ReleaseState::Wanted,
            ReleaseStatus::Accepted => ReleaseState::Superseded,
            ReleaseStatus::Incomplete | ReleaseStatus::Abandoned => match entry.outcome {
                RunState::Failed => ReleaseState::Failed,
                RunState::Cancelled => ReleaseState::Cancelled,
                RunState::Running | RunState::Succeeded => ReleaseState::Partial,
            },
        },
        outcome: state.run(release.run).and_then(|run| super::outcomes::of(state, run)),
        unrecorded: releases::unrecorded(state, release)
            .iter()
            .map(|(kind, name)| format!("{kind} `{name}`"))
            .collect(),
        hosts: 0,
        unconfirmed: 0,
        source: entry.source.as_ref().map(Into::into),
        missing: Vec::from_iter(release_reuse::missing_parts(state, entry)),
        open_runs: Vec::new(),
    };
    if is_wanted {
        shown.open_runs.extend(releases::open_runs(state, cluster, &release.job).map(|run| run.id.0));
    }
    for host in state.nodes_of(cluster) {
        let Some(installed) =
            state.releases_on(host).get(&release.job).filter(|installed| installed.run == release.run)
        else {
            continue;
        };
        if installed.is_whole && releases::unconfirmed(state, host, &release.job).is_none() {
            shown.hosts += 1;
        } else {
            shown.unconfirmed += 1;
        }
    }
    shown
}
