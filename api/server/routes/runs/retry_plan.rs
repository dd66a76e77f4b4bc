//! Says what a retry of a run would do, from the same plan that the retry uses.

use rscaler_access::{Access, On};
use rscaler_model::{HostState, Name, Run, RunId, RunStep, StepPart, Target, When, step_title};
use rscaler_state::State;
use rscaler_types::{Problem, RetryPlan, old_wording};

use crate::request::Request;
use crate::routes::endpoint::{Answer, Endpoint};
use crate::routes::reply;

/// One line of the plan names at most this many hosts.
const NAMED_MAX: usize = 8;

pub(crate) fn endpoints() -> Vec<Endpoint> {
    vec![
        Endpoint::get(
            "/api/v1/runs/{id}/retry-plan",
            Access::VIEWER.on(On::Run),
            "Shows what a retry of a run would do",
            show,
        )
        .describe("The answer is 409, with the reason, if the retry would be refused.")
        .query("failed_only", "`true`: for a retry that leaves out the steps and hosts that have succeeded.")
        .answers::<RetryPlan>(200, "The steps of the new run."),
    ]
}

async fn show(request: Request) -> Answer {
    let id: RunId = request.id(0, "run")?;
    let mut query = request.query()?;
    let failed_only = query.flag("failed_only")?;
    query.finish()?;
    reply::ok(&request.referred(|state| plan(state, id, failed_only)).await?)
}

fn plan(state: &State, id: RunId, failed_only: bool) -> Result<RetryPlan, Problem> {
    let run = state.run(id).ok_or_else(|| Problem::not_found("run", id))?;
    let mut batches = Some(batches_text(state, run, failed_only));
    let mut steps = Vec::new();
    for (step, action) in rscaler_state::retry_steps(state, id, failed_only)? {
        let place = match step.part {
            StepPart::Once => place_text(run, &step),
            _ => batches.take().unwrap_or_else(|| "runs in the same batches".to_string()),
        };
        steps.push(format!(
            "{} {place}{}",
            step_title(step.action.as_ref(), &action),
            condition_text(step.when)
        ));
    }
    Ok(RetryPlan { steps })
}

fn batches_text(state: &State, run: &Run, failed_only: bool) -> String {
    let known = run.rollout.iter().flat_map(|rollout| &rollout.hosts);
    let left = known.filter(|(_, host)| !failed_only || host.state != HostState::Done);
    let mut hosts = Vec::from_iter(left.map(|(name, _)| name.clone()));
    hosts.extend(state.hosts_to_come(run));
    if hosts.is_empty() {
        return "is left out: all hosts are done".to_string();
    }
    format!("runs batch by batch on {}", hosts_text(&hosts))
}

fn place_text(run: &Run, step: &RunStep) -> String {
    let place = match (&step.target, &run.scope.cluster, &run.scope.node) {
        (Target::These(hosts), ..) => hosts_text(hosts),
        (Target::Named(host), ..) | (Target::Node | Target::FiringNode, _, Some(host)) => host.to_string(),
        (Target::Selected(selector), ..) => old_wording::target(&selector.to_string()),
        (Target::Cluster, Some(cluster), _) => format!("all hosts of {cluster}"),
        (Target::Script, ..) => "the hosts that its script chooses".to_string(),
        _ => return "runs".to_string(),
    };
    format!("runs on {place}")
}

fn hosts_text(hosts: &[Name]) -> String {
    let list = reply::name_list(hosts, NAMED_MAX);
    if hosts.len() == 1 { list } else { format!("{} hosts: {list}", hosts.len()) }
}

fn condition_text(when: When) -> &'static str {
    match when {
        When::Succeeded => "",
        When::Failed => ", only after a failure",
        When::Always => ", also after a failure",
        When::Cancelled => ", only after a cancel",
        When::Finally => ", also after a failure or a cancel",
        When::Firing => ", only if the alert still fires",
    }
}
