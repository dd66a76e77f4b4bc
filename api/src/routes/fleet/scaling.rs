//! Scaling of clusters: their state, and changes by hand.

use std::sync::Arc;

use rscaler_command::{Command, RenewalChange};
use rscaler_decide::scale;
use rscaler_model::{ActionKind, Counter, CounterSource, Kind, Name, ScalingPolicy};
use rscaler_state::State;
use utoipa::openapi::Required;
use warp::http::StatusCode;

use crate::request::{Request, missing};
use crate::routes::endpoint::{Answer, Endpoint};
use crate::routes::reply;
use rscaler_access::Access;
use rscaler_types::{
    ClusterScaling, Desired, Forecast, Machine, MachineWait, Renewal, RenewalRequest, RenewalStep,
    ScalingTest, TestScaling, explain_scaling,
};

pub(crate) fn endpoints() -> Vec<Endpoint> {
    vec![
        Endpoint::get(
            "/api/v1/clusters/{name}/scaling",
            Access::VIEWER.of(Kind::Cluster),
            "Shows how many nodes a cluster has and should have, and why",
            show,
        )
        .answers::<ClusterScaling>(200, "Its size, its last decisions, and its machines."),
        Endpoint::post(
            "/api/v1/clusters/{name}/scale",
            Access::OPERATOR.of(Kind::Cluster),
            "Changes how many nodes a cluster should have",
            set_desired,
        )
        .describe("The cluster needs a scaling policy, which says how nodes are added and removed.")
        .body::<Desired>()
        .answers::<ClusterScaling>(202, "The cluster begins to change."),
        Endpoint::post(
            "/api/v1/clusters/{name}/renew",
            Access::OPERATOR.of(Kind::Cluster),
            "Replaces all machines of a cluster, some at a time",
            renew,
        )
        .describe(
            "Each machine is removed only when another one is in service. `pause`, `resume`, `cancel` and `undo` change a renewal that has begun.",
        )
        .body::<RenewalRequest>()
        .answers::<ClusterScaling>(202, "The renewal begins or changes."),
        Endpoint::post(
            "/api/v1/scaling-policies/{name}/test",
            Access::VIEWER.of(Kind::ScalingPolicy),
            "Finds out what a scaling policy would have done",
            super::scaling_replay::test,
        )
        .describe(
            "It replays the load that the cluster had, as if it had been spread over the nodes that there would have been. For times at \
             which the cluster had no policy, only the samples of its present nodes are known. To test a policy before it acts, store it \
             with `dry_run: true`.",
        )
        .body_as::<TestScaling>(&["application/json"], Required::False)
        .answers::<ScalingTest>(200, "Its decisions, and how long its nodes would have run."),
    ]
}

async fn show(request: Request) -> Answer {
    let cluster = request.name(0, Kind::Cluster)?;
    request.query()?.finish()?;
    let found = request.ctx.handle().read(|state| report(state, &cluster));
    reply::ok(&found.ok_or_else(|| missing(Kind::Cluster, &cluster))?)
}

async fn set_desired(mut request: Request) -> Answer {
    let cluster = request.name(0, Kind::Cluster)?;
    request.query()?.finish()?;
    let body: Desired = request.json().await?;
    changed(&request, cluster.clone(), Command::SetDesired { cluster, nodes: body.desired }).await
}

async fn renew(mut request: Request) -> Answer {
    let cluster = request.name(0, Kind::Cluster)?;
    request.query()?.finish()?;
    let body: RenewalRequest = request.json().await?;
    let change = match body.change {
        RenewalStep::Start => RenewalChange::Start { batch: body.batch },
        RenewalStep::Pause => RenewalChange::Pause,
        RenewalStep::Resume => RenewalChange::Resume,
        RenewalStep::Cancel => RenewalChange::Cancel,
        RenewalStep::Undo => RenewalChange::Undo,
    };
    changed(&request, cluster.clone(), Command::Renew { cluster, change }).await
}

async fn changed(request: &Request, cluster: Name, command: Command) -> Answer {
    request.submit(0, command).await?;
    // This peer may not have applied the change yet. If it can't catch up, the change is made all the same.
    let _ = request.ctx.handle().linearize().await;
    let found = request.ctx.handle().read(|state| report(state, &cluster));
    reply::json(StatusCode::ACCEPTED, &found.ok_or_else(|| missing(Kind::Cluster, &cluster))?)
}

/// What the task of a machine says that it waits for, or else the step of its run that is not finished.
fn waiting(state: &State, node: &Name, machine: &rscaler_model::Machine) -> Option<MachineWait> {
    if let Some(waiting) = state.machine_facts(node).and_then(|facts| facts.waiting.as_ref()) {
        return Some(MachineWait { reason: waiting.reason.clone(), since: waiting.since.into() });
    }
    let run = state.run(machine.run?)?;
    let mut tasks = state.tasks_of(run.id).into_iter().filter_map(|id| state.task(id));
    let task = tasks.find(|task| task.finished.is_none() && task.node.as_ref() == Some(node))?;
    let step = run.steps.get(task.step as usize)?.action.as_ref();
    let step = step.map_or_else(|| format!("run {}", run.id), |action| format!("step `{action}`"));
    let is_own =
        matches!(state.action_of(task.id)?.kind, ActionKind::DeployNode(_) | ActionKind::RemoveNode(_));
    let (reason, since) = match task.started {
        Some(_) if is_own => return None,
        Some(started) => (format!("{step} runs"), started),
        None => (format!("{step} waits for a peer"), task.created),
    };
    Some(MachineWait { reason, since: since.into() })
}

fn report(state: &State, cluster: &Name) -> Option<ClusterScaling> {
    state.object(Kind::Cluster, cluster)?;
    let size = state.size_of(cluster);
    let machines = state.machines_of(cluster).map(|(node, machine)| Machine {
        waiting: waiting(state, node, machine),
        ..Machine::new(node, machine)
    });
    let machines = machines.collect();
    let mut shown = ClusterScaling {
        cluster: cluster.clone(),
        policy: None,
        desired: None,
        actual: size.serving + size.replaced,
        min: None,
        max: None,
        coming: size.coming,
        leaving: size.leaving,
        in_flight: size.coming + size.leaving,
        explanation: "It has no scaling policy, so it does not grow or shrink by itself.".to_string(),
        cooldown_until: None,
        failed_run: None,
        rules: Vec::new(),
        forecast: Vec::new(),
        renewal: None,
        dry_run: false,
        decisions: Vec::new(),
        machines,
    };
    let (Some((name, policy)), Some(row)) =
        (state.policy_of(cluster), state.scaling(cluster).map(Arc::clone))
    else {
        return Some(shown);
    };
    let (verdict, inputs) = state.scaling_verdict(cluster)?;
    let clock = state.clock();
    let retry = clock.wall + row.not_before.since(clock.elapsed);
    (shown.explanation, shown.cooldown_until) = explain_scaling(size, &row, &verdict, retry);
    let avoided: Vec<&str> = state.avoided_subnets(cluster).into_iter().map(|(subnet, _)| subnet).collect();
    shown.explanation += &warnings(state, policy);
    if !avoided.is_empty() {
        shown.explanation +=
            &format!(" New machines avoid {}, where the last ones failed.", avoided.join(" and "));
    }
    let failure = row.failure.as_ref().filter(|_| size.staying() < row.desired);
    shown.failed_run = failure.and_then(|failure| failure.run).map(|run| run.0);
    let (min, max) = scale::bounds(policy, &row);
    (shown.min, shown.max, shown.desired) = (Some(min), Some(max), Some(row.desired));
    (shown.policy, shown.dry_run) = (Some(name.clone()), policy.dry_run);
    shown.rules = inputs.into_iter().map(Into::into).collect();
    shown.forecast = Forecast::next_day(&row.demand, clock.wall);
    shown.renewal = row.renewal.map(|renewal| Renewal {
        left: u32::try_from(state.left_to_renew(cluster).len()).unwrap_or(u32::MAX),
        undoing: renewal.undoes.is_some(),
        waits_for: state.renewal_waits_for(cluster).cloned(),
        batch: renewal.batch,
        paused: renewal.paused,
    });
    shown.decisions = row.decisions.iter().rev().map(Into::into).collect();
    Some(shown)
}

/// Sentences about what the numbers of a cluster hide, each after a space.
fn warnings(state: &State, policy: &ScalingPolicy) -> String {
    let machines = state.machines_of(&policy.cluster);
    let mut failing = machines.filter(|(node, machine)| machine.is_failing() && state.is_in_service(node));
    let mut text = match (failing.next(), failing.count()) {
        (None, _) => String::new(),
        (Some((node, _)), 0) => format!(" Node `{node}` does not work or can't be reached."),
        (Some((node, _)), more) => format!(" Node `{node}` and {more} more do not work or can't be reached."),
    };
    let mut counters = state.objects_of(Kind::Counter).filter_map(|(_, object)| object.spec.get::<Counter>());
    let logs_in = |counter: &Counter| {
        matches!(counter.source, CounterSource::Ssh(_) | CounterSource::Linux(_))
            && counter.covers(&policy.cluster)
    };
    if policy.replace_unreachable.is_some() && !counters.any(logs_in) {
        text += " `replace_unreachable` has no effect until the cluster has a counter of type ssh.";
    }
    text
}
