//! Additional routes of jobs: their starts, their plans, and their last runs.

use rscaler_access::caller::Caller;
use rscaler_access::{Access, On, VIEW};
use rscaler_command::{Command, StartJob};
use rscaler_model::{ActionKind, Kind, Name, Parameter, RunId, Scope, SourceKind, StepPart, Target};
use rscaler_state::{State, StepPreview, job_queue};
use rscaler_types::old_wording;
use rscaler_types::{
    Arguments, JobPlan, JobRequest, JobState, LastRun, List, PlannedStep, Problem, ResourceRef, RunStarted,
    show_arguments, target_of,
};
use utoipa::openapi::Required;

use super::{act, arguments, rollout_warnings};
use crate::request::{Request, missing};
use crate::routes::endpoint::{Answer, Endpoint};
use crate::routes::reply::{self, and_more};
use crate::routes::resources::{cursor, job_review, scripts};

pub(crate) fn endpoints() -> Vec<Endpoint> {
    vec![
        Endpoint::post(
            "/api/v1/jobs/{name}/run",
            Access::OPERATOR.on(On::JobInSomeCluster),
            "Starts a job",
            run,
        )
        .describe(
            "Unless the job's `overlap` says otherwise, the run waits until its earlier runs have ended.",
        )
        .body_as::<JobRequest>(&["application/json"], Required::False)
        .answers::<RunStarted>(202, "The run was started. `Location` is its path."),
        Endpoint::post(
            "/api/v1/jobs/{name}/plan",
            Access::OPERATOR.on(On::JobInSomeCluster),
            "Shows what a job would do",
            plan,
        )
        .describe("It is refused for the same mistakes as a start, and starts nothing.")
        .body_as::<JobRequest>(&["application/json"], Required::False)
        .answers::<JobPlan>(200, "Its steps, with their hosts as they are now."),
        Endpoint::get(
            "/api/v1/job-states",
            Access::VIEWER.somewhere(),
            "Lists the last runs of all jobs",
            list,
        )
        .pages()
        .answers::<List<JobState>>(200, "One page, in the order of the names."),
    ]
}

async fn run(mut request: Request) -> Answer {
    let start = read_start(&mut request).await?;
    let warnings = check_start(&request, &start).await?;
    let reply = request.submit(0, Command::StartJob(Box::new(start.clone()))).await;
    let reply = reply.map_err(|problem| with_hosts(&request, &start, problem))?;
    Ok(reply::warning(act::started(&request, &reply).await?, &warnings))
}

/// Returns the warnings for a start, or refuses it.
pub(super) async fn check_start(request: &Request, start: &StartJob) -> Result<Vec<String>, Problem> {
    let mut warnings = scripts::check_start(request.ctx.handle(), start).await?;
    warnings.extend(
        request
            .ctx
            .handle()
            .read(|state| review(state, start, &state.preview_job(start).unwrap_or_default()))?,
    );
    super::secrecy::hide_other_jobs(request, &mut warnings);
    Ok(warnings)
}

fn review(state: &State, start: &StartJob, steps: &[StepPreview]) -> Result<Vec<String>, Problem> {
    job_review::refusals::check_start(state, start, steps)?;
    Ok(job_review::of_start(state, start, steps))
}

async fn plan(mut request: Request) -> Answer {
    let start = read_start(&mut request).await?;
    let plan = plan_of(&request, &start).await?;
    reply::ok(&plan)
}

pub(super) async fn plan_of(request: &Request, start: &StartJob) -> Result<JobPlan, Problem> {
    let mut plan = JobPlan::default();
    let steps = request.ctx.handle().read(|state| {
        plan.open_runs = job_queue::open_runs(state, start).earlier.iter().map(|run| run.0).collect();
        state.preview_job(start)
    });
    let mut steps = steps.map_err(|rejection| with_hosts(request, start, rejection.into()))?;
    // After a step that adds a host, `last-node` is the new host, which has no name yet.
    let mut adds_host = false;
    for preview in steps.iter_mut().filter(|preview| !preview.is_skipped) {
        if adds_host && preview.step.target == Target::LastNode {
            preview.nodes = Ok(Vec::new());
        }
        adds_host |= matches!(preview.action.kind, ActionKind::AddNode(_) | ActionKind::DeployNode(_));
    }
    plan.batches = steps.iter_mut().flat_map(|preview| std::mem::take(&mut preview.batches)).collect();
    plan.warnings = rollout_warnings::unknown_metrics(request.ctx.handle(), &steps).await;
    plan.warnings.extend(request.ctx.handle().read(|state| {
        let drains = state.job(&start.job)?.pace?.drains && !start.choices.check;
        // A rollback waits for no other host.
        let drains =
            drains && start.choices.source.as_ref().is_none_or(|source| source.kind == SourceKind::Promotion);
        if drains { rollout_warnings::last_server(state, &plan.batches) } else { None }
    }));
    plan.warnings.extend(scripts::check_start(request.ctx.handle(), start).await?);
    plan.warnings.extend(request.ctx.handle().read(|state| review(state, start, &steps))?);
    plan.batch_steps = (0..)
        .zip(&steps)
        .filter(|(_, planned)| planned.step.part != StepPart::Once)
        .map(|(index, _)| index)
        .collect();
    plan.steps = steps.into_iter().map(planned_step).collect();
    plan.warnings.extend(rollout_warnings::unreachable_hosts(request.ctx.handle(), &plan.steps));
    super::secrecy::conceal_plan(request, &start.job, &mut plan)?;
    Ok(plan)
}

/// If a start is refused because it lacks a host, this adds the possible hosts to the error. A person who has only a grant for the job
/// can't list them otherwise.
fn with_hosts(request: &Request, start: &StartJob, mut problem: Problem) -> Problem {
    /// The error names at most this many hosts.
    const NAMED_MAX: usize = 50;
    if start.scope.node.is_some() || problem.status != 422 || !problem.errors.is_empty() {
        return problem;
    }
    let choice = request.ctx.handle().read(|state| {
        let job = state.job(&start.job)?;
        job.steps.iter().find(|step| step.target.needs_run_node())?;
        let cluster = job.cluster.as_ref().or(start.scope.cluster.as_ref())?;
        let nodes = Vec::from_iter(state.nodes_of(cluster).map(Name::as_str));
        let named = nodes[..nodes.len().min(NAMED_MAX)].join(", ");
        let more = and_more(nodes.len().saturating_sub(NAMED_MAX));
        (!nodes.is_empty()).then(|| format!("; cluster `{cluster}` has {named}{more}"))
    });
    problem.detail.extend(choice);
    problem
}

async fn read_start(request: &mut Request) -> Result<StartJob, Problem> {
    request.query()?.finish()?;
    let job = act::existing(request, Kind::Job).await?;
    let body: JobRequest = request.json_or_default().await?;
    let choices = body.choices();
    // Catch up with the leader first, because a parameter may have just been made secret through another peer.
    let _ = request.ctx.handle().linearize().await;
    let caller = request.caller()?;
    request
        .ctx
        .handle()
        .read(|state| rscaler_access::jobs::may_choose(caller, state, &job, body.cluster.as_ref()))?;
    let with = prepare(request, &job, body.with)?;
    let scope = Scope { cluster: body.cluster, node: body.node };
    let start = StartJob { job, scope, with, choices, delivery: None };
    let checked =
        request.ctx.handle().read(|state| rscaler_access::jobs::may_run_steps(caller, state, &start));
    checked.map_err(|problem| with_hosts(request, &start, problem))?;
    Ok(start)
}

/// Checks and seals the values for the parameters of a job.
pub(super) fn prepare(
    request: &Request,
    name: &Name,
    given: Arguments,
) -> Result<rscaler_model::Arguments, Problem> {
    let parameters = request.ctx.handle().read(|state| {
        let job = state.job(name)?;
        // Check the values against the parameters of the actions now, because that is impossible after they are encrypted.
        let actions = job.steps.iter().filter_map(|step| Some((step, state.action_of_step(step)?)));
        let reached = actions.flat_map(|(step, action)| {
            let parameters = state.parameters_of(action).into_iter();
            parameters.filter(|parameter| !step.options.with.contains_key(&parameter.name))
        });
        let secret = reached.filter(|parameter| {
            parameter.secret && job.parameters.iter().any(|own| own.name == parameter.name)
        });
        Some((job.parameters.len(), job.parameters.iter().chain(secret).cloned().collect::<Vec<_>>()))
    });
    let (own, parameters) = parameters.ok_or_else(|| missing(Kind::Job, name))?;
    if let Some(unknown) =
        given.keys().find(|given| parameters.iter().all(|parameter| parameter.name != **given))
    {
        let detail = Parameter::unknown_to(Kind::Job, &Vec::from_iter(&parameters[..own]), unknown);
        return Err(Problem::field(format!("/with/{unknown}"), detail));
    }
    arguments::prepare(request, &parameters, given)
}

async fn list(request: Request) -> Answer {
    let mut query = request.query()?;
    let limit = query.limit()?;
    let after = cursor::<Name>(&mut query)?;
    query.finish()?;
    let caller = request.caller()?;
    let items: Vec<JobState> = request.ctx.handle().read(|state| {
        let last = state.last_runs_of_jobs();
        let names = state.objects_of(Kind::Job).map(|(name, _)| name);
        let names = names.filter(|name| after.as_ref().is_none_or(|after| *name > after));
        let names = names.filter(|name| caller.sees(state, &ResourceRef::Object(Kind::Job, (*name).clone())));
        names.take(limit).map(|name| job_state(state, caller, name, last.get(name).copied())).collect()
    });
    let is_full = items.len() == limit;
    let next = if is_full { items.last().map(|last| last.name.to_string()) } else { None };
    reply::ok(&List { items, next })
}

fn job_state(state: &State, caller: &Caller, name: &Name, last_run: Option<RunId>) -> JobState {
    // A caller who may start the job in some clusters sees only its runs there.
    let sees_all_runs = caller.has_for(state, VIEW, &ResourceRef::Object(Kind::Job, name.clone()));
    let is_seen = |run: &RunId| sees_all_runs || caller.sees(state, &ResourceRef::Run(*run));
    let open_runs = state.open_runs_of(name).filter(is_seen).map(|run| run.0).collect();
    let run = last_run.filter(is_seen).and_then(|run| state.run(run));
    let undone = run.and_then(|run| state.run(RunId(super::outcomes::undone_run(run)?)));
    let outcome = undone.or(run).and_then(|run| super::outcomes::of(state, run));
    let run = run.map(|run| LastRun { id: run.id.0, state: run.state.into(), created: run.created.into() });
    let titles = state.job(name).map(|job| super::step_titles(state, &job.steps));
    let mut shown = JobState::new(name.clone(), open_runs, run, titles.unwrap_or_default());
    shown.outcome = outcome;
    shown
}

fn planned_step(preview: StepPreview) -> PlannedStep {
    /// A plan names at most this many hosts for a step.
    const NODES_SHOWN_MAX: usize = 1000;
    let step = preview.step;
    let problem = preview.nodes.as_ref().err().map(|why| old_wording::reason(why));
    let nodes = preview.nodes.unwrap_or_default();
    PlannedStep {
        title: rscaler_model::step_title(step.action.as_ref(), &preview.action),
        summary: old_wording::summary(&preview.action),
        target: target_of(&step.target),
        script_chooses: step.target == rscaler_model::Target::Script,
        count: nodes.len(),
        nodes: nodes.into_iter().take(NODES_SHOWN_MAX).collect(),
        left_out: preview.left_out.iter().take(NODES_SHOWN_MAX).map(Into::into).collect(),
        with: show_arguments(&step.with),
        when: step.when.into(),
        approve: step.approval.is_some(),
        skipped: preview.is_skipped,
        action: step.action,
        problem,
    }
}
