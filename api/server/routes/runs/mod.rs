//! Runs and tasks.

pub(super) mod act;
pub(super) mod action_states;
pub(super) mod arguments;
pub(super) mod failures;
pub(super) mod input;
pub(super) mod jobs;
mod outcomes;
pub(super) mod output;
pub(super) mod releases;
pub(super) mod retry_plan;
pub(crate) mod rollout_warnings;
pub(super) mod run_output;
pub(super) mod schedules;
mod search;
mod secrecy;
mod sent_script;
pub(super) mod task_files;
pub(super) mod terminal_sessions;
pub(super) mod terminals;
pub(super) mod webhooks;

use std::collections::BTreeMap;
use std::sync::Arc;

use rscaler_command::{Command, Rejection, RetryRun};
use rscaler_model::{Name, Parameter, PeerId, Right, RunId, Step, Target, TaskId, step_title};
use rscaler_state::State;
use utoipa::openapi::Required;

use super::endpoint::{Answer, Endpoint};
use super::reply;
use super::resources::cursor;
use super::resources::job_review;
use crate::request::{Query, Request};
use rscaler_access::{Access, On};
use rscaler_types::Problem;
use rscaler_types::ResourceRef;
use rscaler_types::{
    Decision, List, RetryRequest, Run, RunStarted, Task, TaskState, UsedProject, Wait, read,
};

/// Maximum number of runs or tasks that are looked at for one page, because the state is locked meanwhile.
const SCANNED_MAX: usize = 20_000;

pub(crate) fn endpoints() -> Vec<Endpoint> {
    vec![
        Endpoint::get("/api/v1/runs", Access::VIEWER.somewhere(), "Lists runs, newest first", list_runs)
            .pages()
            .query("state", "`running`, `succeeded`, `failed` or `cancelled`.")
            .query("schedule", "Only runs that this schedule started.")
            .query("job", "Only runs of this job.")
            .query("messages_of", "Only runs that send a message about the trigger, schedule or cluster of this name.")
            .query("held", "`true`: only runs that are paused or wait for an approval.")
            .query("cluster", "Only runs that were started for this cluster.")
            .query("node", "Only runs that were started for this host.")
            .query("trigger", "Only runs that this trigger started.")
            .query("action", "Only runs with a step of this action.")
            .query("by", "Only runs that the user or the token of this name started.")
            .query("cause", "Only runs with one of these causes, with commas between them: `person`, `trigger`, `execute`, `schedule`, `scaling`, `notification`, `webhook`.")
            .query("text", "Only runs with this text, in any case, in a name, the reason, or the first 16 KiB of a script. Output is not searched.")
            .query("from", "Only runs that began at this time or later, in RFC 3339.")
            .query("to", "Only runs that began before this time.")
            .answers::<List<Run>>(
                200,
                "One page. It may have fewer than `limit` items although `next` is not `null`.",
            ),
        Endpoint::get("/api/v1/runs/{id}", Access::VIEWER.on(On::Run), "Shows a run", show_run)
            .answers::<Run>(200, "The run."),
        Endpoint::post(
            "/api/v1/runs/{id}/cancel",
            Access::OPERATOR.on(On::Run),
            "Cancels a run and its tasks",
            cancel_run,
        )
        .describe("Steps with `when: cancelled` or `when: finally` still run. A second cancel ends these, too.")
        .answers::<Run>(202, "It will end soon."),
        Endpoint::post(
            "/api/v1/runs/{id}/retry",
            Access::OPERATOR.on(On::Run),
            "Starts a new run with the same steps",
            retry_run,
        )
        .body_as::<RetryRequest>(&["application/json"], Required::False)
        .answers::<RunStarted>(202, "The run was started. `Location` is its path."),
        Endpoint::post("/api/v1/runs/{id}/pause", Access::OPERATOR.on(On::Run), "Pauses a run", |request| pause(request, true))
            .describe("Tasks that a peer has already taken continue. No other task begins.")
            .answers::<Run>(200, "The run."),
        Endpoint::post("/api/v1/runs/{id}/resume", Access::OPERATOR.on(On::Run), "Resumes a paused run", |request| pause(request, false))
            .answers::<Run>(200, "The run."),
        Endpoint::post("/api/v1/runs/{id}/approve", Access::OPERATOR.on(On::Run), "Approves the step that a run waits at", |request| decide(request, true))
            .describe("The step may ask for the role admin.")
            .body_as::<Decision>(&["application/json"], Required::False)
            .answers::<Run>(200, "The run."),
        Endpoint::post("/api/v1/runs/{id}/reject", Access::OPERATOR.on(On::Run), "Rejects the step that a run waits at", |request| decide(request, false))
            .describe("The step fails. It may ask for the role admin.")
            .body_as::<Decision>(&["application/json"], Required::False)
            .answers::<Run>(200, "The run."),
        Endpoint::get("/api/v1/tasks", Access::VIEWER.somewhere(), "Lists tasks, newest first", list_tasks)
            .pages()
            .query("run", "Only tasks of this run.")
            .query("state", "Only tasks in this state. `open`: all that have not ended. `asking`: those that wait for an answer.")
            .query("node", "Only tasks on this host.")
            .query("peer", "Only tasks whose present or last attempt is on this peer.")
            .query("action", "Only tasks of this action.")
            .answers::<List<Task>>(
                200,
                "One page. It may have fewer than `limit` items although `next` is not `null`.",
            ),
        Endpoint::get("/api/v1/tasks/{id}", Access::VIEWER.on(On::Task), "Shows a task", show_task)
            .answers::<Task>(200, "The task."),
        Endpoint::post("/api/v1/tasks/{id}/cancel", Access::OPERATOR.on(On::Task), "Cancels a task", cancel_task)
            .answers::<Task>(202, "It will end soon."),
    ]
}

/// The rows that were found, and the cursor for the next page.
pub(super) struct Page<T> {
    pub(super) found: Vec<T>,
    pub(super) next: Option<u64>,
}

/// Collects up to `limit` rows that pass the filter. Looks at no more than [`SCANNED_MAX`] rows.
pub(super) fn page<T>(
    rows: impl Iterator<Item = (u64, T)>,
    limit: usize,
    passes: impl Fn(&T) -> bool,
) -> Page<T> {
    let mut found = Vec::new();
    let mut last = None;
    for (scanned, (id, row)) in rows.enumerate() {
        if found.len() == limit || scanned == SCANNED_MAX {
            return Page { found, next: last };
        }
        last = Some(id);
        if passes(&row) {
            found.push(row);
        }
    }
    Page { found, next: None }
}

async fn list_runs(request: Request) -> Answer {
    let mut query = request.query()?;
    let limit = query.limit()?;
    let before = cursor::<u64>(&mut query)?.map(RunId);
    let search = search::Search::read(&mut query)?;
    query.finish()?;
    let caller = request.caller()?;
    let (found, next) = request.ctx.handle().read(|state| {
        let passes = |run: &&Arc<rscaler_model::Run>| {
            search.finds(state, run) && caller.sees(state, &ResourceRef::Run(run.id))
        };
        let page = page(state.runs_before(before).map(|run| (run.id.0, run)), limit, passes);
        (page.found.into_iter().map(|run| RunRows::new(state, run)).collect::<Vec<_>>(), page.next)
    });
    let items: Vec<Run> =
        found.into_iter().map(|found| found.show(&request, Run::new)).collect::<Result<_, _>>()?;
    reply::ok(&List { items, next: next.map(|id| id.to_string()) })
}

/// Whether a run was started for a node, alone or together with others.
pub(super) fn is_about(run: &rscaler_model::Run, node: &Name) -> bool {
    run.scope.node.as_ref() == Some(node)
        || run.steps.iter().any(|step| matches!(&step.target, Target::These(nodes) if nodes.contains(node)))
}

/// The titles of the steps of a job or a trigger.
pub(super) fn step_titles(state: &State, steps: &[Step]) -> Vec<String> {
    steps.iter().map(|step| title_of(state, step)).collect()
}

fn title_of(state: &State, step: &Step) -> String {
    match state.action_of_step(step) {
        Some(action) => step_title(step.named(), action),
        None => step.action.to_string(),
    }
}

/// A run with the actions of its steps. Collected while the state is locked, converted afterwards.
struct RunRows {
    run: Arc<rscaler_model::Run>,
    asking: u32,
    clock: rscaler_model::Clock,
    actions: Vec<Option<Arc<rscaler_model::Action>>>,
    projects: Vec<UsedProject>,
    /// The summary of the alert that the run repairs.
    alert: Option<String>,
    why_held: Option<String>,
    wait: Option<Wait>,
    for_new_machines: Option<String>,
    outcome: Option<String>,
    rollback: Option<rscaler_types::AutomaticRollback>,
}

impl RunRows {
    fn show(
        self,
        request: &Request,
        convert: fn(
            &rscaler_model::Run,
            &[Option<Arc<rscaler_model::Action>>],
            u32,
            rscaler_model::Clock,
        ) -> Run,
    ) -> Result<Run, Problem> {
        let mut run =
            Run { projects: self.projects, ..convert(&self.run, &self.actions, self.asking, self.clock) };
        run.cause.reason = run.cause.reason.or(self.alert);
        if let Some(rollout) = &mut run.rollout {
            rollout.waits.clone_from(&self.why_held);
        }
        run.reason = reason_with_title(&run).or(run.reason).or(self.why_held);
        run.wait = self.wait;
        run.for_new_machines = self.for_new_machines;
        run.outcome = self.outcome;
        run.rollback = self.rollback;
        run.undoes = outcomes::undone_run(&self.run);
        secrecy::conceal_run(request, &self.run, &mut run)?;
        Ok(run)
    }

    fn new(state: &State, run: &Arc<rscaler_model::Run>) -> RunRows {
        let actions = run.steps.iter().map(|step| state.plan(&step.plan).cloned()).collect();
        let asking = u32::try_from(state.questions_in(run.id)).unwrap_or(u32::MAX);
        let projects =
            state.used_versions(run.id).into_iter().map(|(name, used)| UsedProject::new(name, &used));
        let alert =
            run.cause.trigger().and(state.alerts_of_run(run).0.first()).map(|first| first.alert.summary());
        RunRows {
            run: Arc::clone(run),
            asking,
            clock: state.clock(),
            actions,
            projects: projects.collect(),
            alert,
            why_held: rollout_warnings::why_held(state, run),
            wait: rscaler_state::holds::of_run(state, run.id).map(Wait::from),
            for_new_machines: super::fleet::scaling_notes::for_new_machines(state, run),
            outcome: outcomes::of(state, run),
            rollback: outcomes::automatic_rollback(state, run),
        }
    }
}

/// Returns the run's failure reason with the step's title in place of the script's first line. The stored reason begins with that line,
/// but people expect the title.
fn reason_with_title(run: &Run) -> Option<String> {
    let reason = run.reason.as_ref()?;
    let mut failed =
        run.steps.iter().filter(|step| step.kind == "command" && step.failed > 0 && step.action.is_none());
    failed.find_map(|step| {
        let rest = reason.strip_prefix(&format!("`{}`", step.summary))?;
        let is_first_line = step.summary.starts_with(step.title.trim_end_matches('…'));
        (!is_first_line).then(|| format!("`{}`{rest}", step.title))
    })
}

async fn show_run(request: Request) -> Answer {
    let id: RunId = request.id(0, "run")?;
    request.query()?.finish()?;
    reply::ok(&find_run(&request, id)?)
}

fn find_run(request: &Request, id: RunId) -> Result<Run, Problem> {
    let found = request.ctx.handle().read(|state| {
        let run = state.run(id)?;
        let has_succeeded = run.state == rscaler_model::RunState::Succeeded;
        let to_come = if has_succeeded { Vec::new() } else { state.hosts_to_come(run) };
        let has_ended = run.state != rscaler_model::RunState::Running;
        let refusals = [false, true].map(|failed_only| {
            has_ended.then(|| rscaler_state::retry_refusal(state, id, failed_only)).flatten()
        });
        Some((
            RunRows::new(state, run),
            to_come,
            job_review::of_run(state, run),
            refusals,
            last_retry(state, id),
        ))
    });
    let (found, to_come, warnings, refusals, last_retry) =
        found.ok_or_else(|| Problem::not_found("run", id))?;
    let mut run = found.show(request, Run::in_full)?;
    run.warnings = warnings;
    run.last_retry = last_retry;
    [run.retry_refusal, run.retry_failed_refusal] = refusals;
    secrecy::hide_other_jobs(
        request,
        run.warnings.iter_mut().chain(&mut run.retry_refusal).chain(&mut run.retry_failed_refusal),
    );
    if let Some(rollout) = &mut run.rollout {
        rollout.to_come = to_come;
    }
    Ok(run)
}

/// The newest run that has repeated this one, or a retry of it.
fn last_retry(state: &rscaler_state::State, id: RunId) -> Option<rscaler_types::LastRun> {
    let mut later = state.runs_before(None).take_while(|run| run.id > id);
    let retry = later.find(|run| {
        std::iter::successors(run.retry_of, |earlier| state.run(*earlier)?.retry_of)
            .any(|earlier| earlier == id)
    })?;
    Some(rscaler_types::LastRun { id: retry.id.0, state: retry.state.into(), created: retry.created.into() })
}

async fn cancel_run(mut request: Request) -> Answer {
    let id: RunId = request.id(0, "run")?;
    request.query()?.finish()?;
    no_body(&mut request).await?;
    request.submit(0, Command::CancelRun(id)).await?;
    request.ctx.wait_for(|state| state.run(id).filter(|run| run.cancel_requested).map(|_| ())).await;
    let response = reply::json(warp::http::StatusCode::ACCEPTED, &find_run(&request, id)?)?;
    Ok(reply::located(response, &format!("/api/v1/runs/{id}")))
}

async fn retry_run(mut request: Request) -> Answer {
    let id: RunId = request.id(0, "run")?;
    request.query()?.finish()?;
    let RetryRequest { failed_only, with } = request.json_or_default().await?;
    let parameters = request.referred(|state| secret_parameters(state, id)).await?;
    if let Some(name) = with.keys().find(|name| parameters.iter().all(|parameter| parameter.name != **name)) {
        let detail = "only secret parameters are given again: for other values, start a new run";
        return Err(Problem::field(format!("/with/{name}"), detail));
    }
    let caller = request.caller()?;
    request.ctx.handle().read(|state| state.run(id).map_or(Ok(()), |run| caller.may_repeat(state, run)))?;
    let with = arguments::prepare(&request, &parameters, with)?;
    let conflicts = request.ctx.handle().read(|state| job_review::of_retry(state, id));
    let reply = request.submit(0, Command::RetryRun(RetryRun { run: id, failed_only, with })).await?;
    let risk = request.ctx.handle().read(|state| state.risk_of_mixed_results(state.run(id)?));
    let warning = match risk {
        Some(risk) if failed_only => Some(format!("{risk}: if it does, repeat all of that run")),
        _ => None,
    };
    let mut warnings = Vec::from_iter(warning.into_iter().chain(conflicts));
    secrecy::hide_other_jobs(&request, &mut warnings);
    Ok(reply::warning(act::started(&request, &reply).await?, &warnings))
}

fn secret_parameters(state: &State, id: RunId) -> Result<Vec<Parameter>, Problem> {
    let steps = &state.run(id).ok_or_else(|| Problem::not_found("run", id))?.steps;
    let parameters =
        steps.iter().filter_map(|step| state.plan(&step.plan)).flat_map(|action| &action.parameters);
    Ok(parameters.filter(|parameter| parameter.secret).cloned().collect())
}

async fn pause(mut request: Request, paused: bool) -> Answer {
    let id: RunId = request.id(0, "run")?;
    request.query()?.finish()?;
    no_body(&mut request).await?;
    request.submit(0, Command::PauseRun { run: id, paused }).await?;
    request
        .ctx
        .wait_for(|state| {
            let run = state.run(id)?;
            (run.is_paused == paused || run.finished.is_some()).then_some(())
        })
        .await;
    reply::ok(&find_run(&request, id)?)
}

async fn decide(mut request: Request, approved: bool) -> Answer {
    let id: RunId = request.id(0, "run")?;
    request.query()?.finish()?;
    let decision: Decision = request.json_or_default().await?;
    let (step, rule) = request.referred(|state| approval_rule(state, id, decision.step)).await?;
    let caller = request.caller()?.without_jobs();
    request
        .ctx
        .handle()
        .read(|state| caller.need_for(state, Right::Role(rule.role), &ResourceRef::Run(id)))?;
    request.submit(0, Command::DecideStep { run: id, step, approved }).await?;
    request.ctx.wait_for(|state| approval_of(state.run(id)?, step)?.decision.as_ref().map(drop)).await;
    reply::ok(&find_run(&request, id)?)
}

/// The step that a decision is about, which is the current one unless `step` is given, and the rule for its approval.
fn approval_rule(
    state: &State,
    id: RunId,
    step: Option<u32>,
) -> Result<(u32, rscaler_model::Approval), Problem> {
    let run = state.run(id).ok_or_else(|| Problem::not_found("run", id))?;
    let step = step.unwrap_or(run.current);
    let Some(approval) = approval_of(run, step) else {
        return Err(Rejection::conflict(format!("run {id} does not wait for approval")).into());
    };
    Ok((step, approval.rule))
}

fn approval_of(run: &rscaler_model::Run, step: u32) -> Option<&rscaler_model::StepApproval> {
    run.steps.get(step as usize)?.approval.as_ref()
}

/// Reads the body of a request that needs none: it may be missing or `{}`.
async fn no_body(request: &mut Request) -> Result<(), Problem> {
    #[derive(Default, serde::Deserialize)]
    #[serde(deny_unknown_fields)]
    struct Empty {}
    request.json_or_default::<Empty>().await.map(|_| ())
}

/// The filter for the state of tasks.
enum StateFilter {
    Any,
    Open,
    Asking,
    In(TaskState),
}

fn wanted_state(query: &mut Query) -> Result<StateFilter, Problem> {
    let Some(text) = query.text("state") else { return Ok(StateFilter::Any) };
    if text == "open" {
        return Ok(StateFilter::Open);
    }
    if text == "asking" {
        return Ok(StateFilter::Asking);
    }
    read(serde_json::Value::String(text))
        .map(StateFilter::In)
        .map_err(|error| Problem::malformed(format!("parameter `state`: {}, open, asking", error.detail)))
}

async fn list_tasks(request: Request) -> Answer {
    let mut query = request.query()?;
    let limit = query.limit()?;
    let before = cursor::<u64>(&mut query)?.map(TaskId);
    let run = query.value::<RunId>("run")?;
    let filter = TaskFilter {
        wanted: wanted_state(&mut query)?,
        node: query.value("node")?,
        peer: query.value::<u64>("peer")?.map(PeerId),
        action: query.value("action")?,
    };
    query.finish()?;
    let caller = request.caller()?;
    let (found, next) = request.ctx.handle().read(|state| {
        let passes = |task: &&Arc<rscaler_model::Task>| {
            filter.passes(state, task) && caller.sees(state, &ResourceRef::Task(task.id))
        };
        let earlier = |task: &TaskId| before.is_none_or(|before| *task < before);
        let page = match (run, &filter.wanted) {
            (Some(run), _) => {
                let mut tasks = state.tasks_of(run);
                tasks.sort_unstable();
                let tasks = tasks.into_iter().rev().filter(earlier).filter_map(|id| state.task(id));
                page(tasks.map(numbered), limit, passes)
            }
            (None, StateFilter::Open) => {
                let open: Vec<_> = state.open_tasks().filter(|task| earlier(&task.id)).collect();
                page(open.into_iter().rev().map(numbered), limit, passes)
            }
            (None, StateFilter::Asking) => {
                let asking: BTreeMap<_, _> = state.asking_tasks().map(numbered).collect();
                page(asking.into_iter().rev().filter(|(_, task)| earlier(&task.id)), limit, passes)
            }
            (None, _) => page(state.tasks_before(before).map(numbered), limit, passes),
        };
        (page.found.into_iter().map(|task| FoundTask::new(state, task)).collect::<Vec<_>>(), page.next)
    });
    let items: Vec<Task> = found.iter().map(FoundTask::show).collect();
    reply::ok(&List { items, next: next.map(|id| id.to_string()) })
}

/// The filters of the list of tasks.
struct TaskFilter {
    wanted: StateFilter,
    node: Option<Name>,
    peer: Option<PeerId>,
    action: Option<Name>,
}

impl TaskFilter {
    fn passes(&self, state: &State, task: &rscaler_model::Task) -> bool {
        self.node.as_ref().is_none_or(|wanted| task.node.as_ref() == Some(wanted))
            && self.peer.is_none_or(|wanted| task.peer() == Some(wanted))
            && match self.wanted {
                StateFilter::Any => true,
                StateFilter::Open => !task.state.is_final(),
                StateFilter::Asking => task.question.is_some(),
                StateFilter::In(state) => TaskState::from(task.state) == state,
            }
            && self.action.as_ref().is_none_or(|wanted| {
                let step = state.run(task.run).and_then(|run| run.steps.get(task.step as usize));
                step.is_some_and(|step| step.action.as_ref() == Some(wanted))
            })
    }
}

fn numbered(task: &Arc<rscaler_model::Task>) -> (u64, &Arc<rscaler_model::Task>) {
    (task.id.0, task)
}

/// A task with its run and action. Collected while the state is locked, converted afterwards.
struct FoundTask {
    task: Arc<rscaler_model::Task>,
    run: Option<Arc<rscaler_model::Run>>,
    action: Option<Arc<rscaler_model::Action>>,
    failure: Option<rscaler_types::TaskFailure>,
    checkpoint: Option<rscaler_types::TaskCheckpoint>,
    wait: Option<Wait>,
}

impl FoundTask {
    fn new(state: &State, task: &Arc<rscaler_model::Task>) -> FoundTask {
        let run = state.run(task.run).cloned();
        let action = state.action_of(task.id);
        let wait = rscaler_state::holds::of_task(state, task.id).map(Wait::from);
        let failure =
            rscaler_state::task_facts::failure(state, task).map(|failure| failure.into_owned().into());
        let checkpoint = rscaler_state::task_facts::checkpoint(state, task).map(Into::into);
        FoundTask { task: Arc::clone(task), run, action, failure, checkpoint, wait }
    }

    fn show(&self) -> Task {
        let step = self.run.as_ref().and_then(|run| run.steps.get(self.task.step as usize));
        let mut shown = Task::new(&self.task, step, self.action.as_deref());
        shown.failure.clone_from(&self.failure);
        shown.checkpoint.clone_from(&self.checkpoint);
        let reason = self.wait.as_ref().map(|wait| wait.text.clone()).or(shown.reason);
        Task { reason, wait: self.wait.clone(), ..shown }
    }
}

pub(crate) fn find_task(request: &Request, id: TaskId) -> Result<Task, Problem> {
    let found = request.ctx.handle().read(|state| state.task(id).map(|task| FoundTask::new(state, task)));
    found.map(|found| found.show()).ok_or_else(|| Problem::not_found("task", id))
}

async fn show_task(request: Request) -> Answer {
    let id: TaskId = request.id(0, "task")?;
    request.query()?.finish()?;
    reply::ok(&find_task(&request, id)?)
}

async fn cancel_task(mut request: Request) -> Answer {
    let id: TaskId = request.id(0, "task")?;
    request.query()?.finish()?;
    no_body(&mut request).await?;
    request.submit(0, Command::CancelTask(id)).await?;
    request.ctx.wait_for(|state| state.task(id).filter(|task| task.cancel_requested).map(|_| ())).await;
    let response = reply::json(warp::http::StatusCode::ACCEPTED, &find_task(&request, id)?)?;
    Ok(reply::located(response, &format!("/api/v1/tasks/{id}")))
}
