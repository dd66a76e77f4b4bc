//! Scaling of clusters: their state, and changes by hand.

use std::sync::Arc;
use std::time::Duration;

use rscaler_command::{Command, RenewalChange, StartRun, StartStep, What};
use rscaler_decide::scale;
use rscaler_handle::Handle;
use rscaler_model::{
    Action, ActionKind, Arguments, Cause, DeployNodeAction, DeployPart, Kind, MachineSource, Name, OnFailure,
    RemovePart, Retry, Scope, Supply, Target,
};
use rscaler_planners::clusters::ReasonKind;
use rscaler_planners::issues::finders::scaling::Cluster;
use rscaler_state::{ClusterSize, Release, State};
use utoipa::openapi::Required;
use warp::http::StatusCode;

use super::scaling_explanation::{explain_dry_run, explain_scaling, nodes, show_reason};
use super::{scaling_notes, service};
use crate::request::{Request, missing};
use crate::routes::endpoint::{Answer, Endpoint};
use crate::routes::reply;
use crate::routes::runs::act;
use rscaler_access::{Access, OPERATE};
use rscaler_types::old_wording;
use rscaler_types::{
    CheckMachines, ClusterRelease, ClusterScaling, Desired, Forecast, Machine, MachineWait, PreviewRequest,
    Problem, Renewal, RenewalRequest, RenewalStep, ResourceRef, RunStarted, ScalingPreview, ScalingTest,
    TestScaling, show_arguments,
};

/// How long the answer to a change waits for the planner.
const PLANNING_WAIT: Duration = Duration::from_secs(1);
const ABSENT_SHOWN_MAX: usize = 100;
/// One check logs in to at most this many hosts of a pool, because each host adds two steps to the run.
const CHECKED_MAX: usize = 32;

pub(crate) fn endpoints() -> Vec<Endpoint> {
    vec![
        Endpoint::get(
            "/api/v1/clusters/{name}/scaling",
            Access::VIEWER.of(Kind::Cluster),
            "Shows how many hosts a cluster has and should have, and why",
            show,
        )
        .answers::<ClusterScaling>(200, "Its size, its last decisions, and its machines."),
        Endpoint::post(
            "/api/v1/clusters/{name}/scale",
            Access::OPERATOR.of(Kind::Cluster),
            "Changes how many hosts a cluster should have",
            set_desired,
        )
        .describe("The cluster needs a scaling policy, which says how hosts are added and removed.")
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
            "It replays the load that the cluster had, as if it had been spread over the hosts that there would have been. For times at \
             which the cluster had no policy, only the samples of its present hosts are known. To test a policy before it acts, store it \
             with `dry_run: true`.",
        )
        .body_as::<TestScaling>(&["application/json"], Required::False)
        .answers::<ScalingTest>(200, "Its decisions, how long its hosts would have run, and how long they would have been too few."),
        Endpoint::post(
            "/api/v1/scaling-preview",
            Access::VIEWER.somewhere(),
            "Finds out what a scaling policy would do if it were saved",
            super::scaling_preview::preview,
        )
        .body::<PreviewRequest>()
        .answers::<ScalingPreview>(200, "Its first decision, and what it would have done in the past."),
        Endpoint::post("/api/v1/nodes/{name}/replace", Access::OPERATOR.of(Kind::Node), "Replaces the machine of one host", replace)
            .describe("It is removed when another one is in service. Its cluster needs a scaling policy. A leaving host that waits for a sample which shows it idle is deleted without one.")
            .answers::<ClusterScaling>(202, "The replacement begins."),
        Endpoint::post(
            "/api/v1/machine-profiles/{name}/check",
            Access::OPERATOR.of(Kind::MachineProfile),
            "Checks a machine profile: makes a machine, logs in to it, and deletes it",
            check,
        )
        .describe("With `host_key: strict`, it logs in to each free host of a pool whose key is not known yet, and records that key.")
        .body::<CheckMachines>()
        .answers::<RunStarted>(202, "The run was started. `Location` is its path."),
        super::reclaim::endpoint(),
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
    let command = match body.hold.map(service::checked_length).transpose()? {
        Some(length) => Command::HoldDesired { cluster: cluster.clone(), nodes: body.desired, length },
        None => Command::SetDesired { cluster: cluster.clone(), nodes: body.desired },
    };
    changed(&request, cluster, command).await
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

async fn replace(request: Request) -> Answer {
    let node = request.name(0, Kind::Node)?;
    request.query()?.finish()?;
    let caller = request.caller()?;
    let cluster = request.ctx.handle().read(|state| {
        let cluster = state.node(&node).ok_or_else(|| missing(Kind::Node, &node))?.cluster.clone();
        caller.need_for(state, OPERATE, &ResourceRef::Object(Kind::Cluster, cluster.clone()))?;
        Ok::<_, Problem>(cluster)
    })?;
    changed(&request, cluster, Command::ReplaceNode(node)).await
}

async fn check(mut request: Request) -> Answer {
    request.query()?.finish()?;
    let profile = act::existing(&request, Kind::MachineProfile).await?;
    let CheckMachines { cluster, ssh_profile, .. } = request.json().await?;
    request.referred(|state| check_ssh_profile_exists(state, &ssh_profile)).await?;
    let hosts = request.ctx.handle().read(|state| hosts_to_check(state, &profile));
    let on_failure = if hosts.len() > 1 { OnFailure::Continue } else { OnFailure::Stop };
    let steps = Vec::from_iter(hosts.into_iter().map(|host| {
        let what = What::Inline(Arc::new(profile_check(profile.clone(), ssh_profile.clone(), host)));
        StartStep { what, target: Target::Cluster, on_failure, with: Arguments::new() }
    }));
    let start = StartRun { scope: Scope { cluster: Some(cluster), node: None }, steps };
    let caller = request.caller()?;
    request.ctx.handle().read(|state| caller.may_start(state, &start))?;
    act::started(&request, &request.submit(0, Command::StartRun(start)).await?).await
}

/// The addresses of a pool, or a single `None` for a profile that makes its machines. A pool may have more than one run can check, so
/// the free ones without recorded keys come first.
fn hosts_to_check(state: &State, profile: &Name) -> Vec<Option<String>> {
    let Some(Supply::Pool { hosts, .. }) = state.machine_profile(profile).map(|profile| &profile.supply)
    else {
        return vec![None];
    };
    let free = state.free_hosts(hosts, None);
    let mut hosts = hosts.clone();
    hosts.sort_by_key(|host| (!free.contains(&host), state.has_pool_keys(profile, host)));
    hosts.into_iter().take(CHECKED_MAX).map(Some).collect()
}

/// The action that makes a machine of a profile, logs in to it, and deletes it. As a run, it leaves no machine behind if a peer dies.
fn profile_check(profile: Name, ssh_profile: Name, pool_host: Option<String>) -> Action {
    let (jvms, labels, steps) = Default::default();
    let source = MachineSource::Profile(profile);
    let deploy =
        DeployNodeAction { source, ssh_profile, jvms, labels, steps, part: DeployPart::Check, pool_host };
    let usual = rscaler_state::default_removal(RemovePart::Terminate, None);
    Action {
        kind: ActionKind::DeployNode(deploy),
        retry: Retry { attempts: 1, ..usual.retry.clone() },
        ..usual
    }
}

fn check_ssh_profile_exists(state: &State, name: &Name) -> Result<(), Problem> {
    state.object(Kind::SshProfile, name).map(drop).ok_or_else(|| missing(Kind::SshProfile, name))
}

async fn changed(request: &Request, cluster: Name, command: Command) -> Answer {
    request.submit(0, command).await?;
    // Wait until this peer has applied the change. An error is ignored, because the change is already committed.
    let _ = request.ctx.handle().linearize().await;
    let _ = tokio::time::timeout(PLANNING_WAIT, planned(request.ctx.handle(), &cluster)).await;
    let found = request.ctx.handle().read(|state| report(state, &cluster));
    reply::json(StatusCode::ACCEPTED, &found.ok_or_else(|| missing(Kind::Cluster, &cluster))?)
}

/// Returns when the planner has begun the runs that a change needs. A client may poll until `in_flight` is zero.
async fn planned(handle: &Handle, cluster: &Name) {
    loop {
        let applied = handle.applied();
        let plan = handle.read(|state| rscaler_observe::clusters::plan_one(state, cluster));
        if plan.changes.is_empty() || !handle.wait_applied(applied + 1, PLANNING_WAIT).await {
            return;
        }
    }
}

/// Returns what a machine waits for: the reason that its task reports, or else the unfinished step of its run.
fn waiting(state: &State, node: &Name, machine: &rscaler_model::Machine) -> Option<MachineWait> {
    if let Some(waiting) = state.machine_facts(node).and_then(|facts| facts.waiting.as_ref()) {
        return Some(MachineWait {
            reason: old_wording::machine_wait(&waiting.reason),
            since: waiting.since.into(),
        });
    }
    let run = state.run(machine.run?)?;
    // In a scaling run, any task counts for this machine, because steps with a target run on other hosts.
    let is_of_one = matches!(run.cause, Cause::Scaling { .. });
    let mut tasks = state.tasks_of(run.id).into_iter().filter_map(|id| state.task(id));
    let task =
        tasks.find(|task| task.finished.is_none() && (task.node.as_ref() == Some(node) || is_of_one))?;
    let action = state.action_of(task.id)?;
    let is_own = action.kind.changes_machines();
    let step = match &run.steps.get(task.step as usize)?.action {
        Some(name) => format!("step `{name}`"),
        None if action.script.is_inline => format!("step `{}`", action.summary()),
        None => format!("run {}", run.id),
    };
    let (reason, since) = match task.started {
        Some(_) if is_own => return None,
        Some(started) => (format!("{step} runs"), started),
        None => (format!("{step} waits for a peer"), task.created),
    };
    Some(MachineWait { reason, since: since.into() })
}

fn report(state: &State, cluster: &Name) -> Option<ClusterScaling> {
    let observed = rscaler_observe::issues::scaling::observe(state, cluster);
    let mut shown = size_and_rules(state, &observed)?;
    shown.warnings = scaling_notes::warnings(state, &observed);
    // Skip reasons that need a person, because the warnings already include them.
    for reason in observed.service.reasons.iter().filter(|reason| !reason.kind.needs_person()) {
        shown.explanation += &format!(" {reason}");
    }
    for sentence in shown.warnings.iter().chain(&scaling_notes::remarks(state, cluster)) {
        shown.explanation += &format!(" {sentence}");
    }
    Some(shown)
}

fn show_release(release: &Release) -> ClusterRelease {
    ClusterRelease {
        job: release.job.clone(),
        run: release.run.0,
        at: release.at.into(),
        with: show_arguments(&release.with),
        reference: release.reference.clone(),
    }
}

fn size_and_rules(state: &State, observed: &Cluster) -> Option<ClusterScaling> {
    let cluster = &observed.name;
    state.object(Kind::Cluster, cluster)?;
    let mut size = state.size_of(cluster);
    // Nothing more happens to a kept machine until a person acts.
    size.leaving -= state.machines_of(cluster).filter(|(_, machine)| machine.is_kept()).count() as u32;
    let machines = state.machines_of(cluster).map(|(node, machine)| Machine {
        waiting: waiting(state, node, machine),
        ..Machine::new(node, machine)
    });
    let machines = machines.collect();
    let absent = state
        .nodes_of(cluster)
        .filter(|node| state.is_set_up(node))
        .map(|node| (node.clone(), service::absences(state, node)));
    let mut earlier_releases =
        Vec::from_iter(rscaler_state::releases::install_order(state, cluster).into_iter().map(show_release));
    let mut shown = ClusterScaling {
        cluster: cluster.clone(),
        policy: None,
        desired: None,
        actual: state.actual_size(cluster),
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
        reasons: observed.service.reasons.iter().map(show_reason).collect(),
        hosts: super::placements::of_cluster(state, cluster),
        machines,
        release: earlier_releases.pop(),
        earlier_releases,
        warnings: Vec::new(),
        given_up: scaling_notes::given_up(state, cluster),
        held_until: None,
        out_of_service: absent.filter(|(_, why)| !why.is_empty()).take(ABSENT_SHOWN_MAX).collect(),
        disowned: state.disowned_nodes_of(cluster).into_iter().cloned().collect(),
    };
    let (Some((name, policy)), Some(row)) =
        (state.policy_of(cluster), state.scaling(cluster).map(Arc::clone))
    else {
        return Some(shown);
    };
    let (verdict, inputs) = state.scaling_verdict(cluster)?;
    let clock = state.clock();
    let retry = clock.wall + row.not_before.since(clock.elapsed);
    // Machines that failed before they ever served are not counted as leaving. They may never have existed, and users never saw them as
    // hosts of the cluster.
    let leaving = size
        .leaving
        .saturating_sub(u32::try_from(scaling_notes::given_up(state, cluster).len()).unwrap_or(u32::MAX));
    (shown.explanation, shown.cooldown_until) =
        explain_scaling(ClusterSize { leaving, ..size }, &row, &verdict, retry);
    if size.staying() < row.desired {
        shown.failed_run = row.failure.as_ref().and_then(|failure| failure.run).map(|run| run.0);
    }
    let (min, max) = scale::bounds(policy, &row);
    (shown.min, shown.max, shown.desired) = (Some(min), Some(max), Some(row.desired));
    (shown.policy, shown.dry_run) = (Some(name.clone()), policy.dry_run);
    shown.rules = inputs.into_iter().map(Into::into).collect();
    let is_steady = size.coming == 0 && leaving == 0 && size.staying() >= row.desired;
    let is_warned = observed.is_warm() && shown.rules.iter().any(|rule| rule.no_data);
    if is_steady && is_warned && matches!(verdict.held, Some(scale::Held::NoData(_))) {
        // Give no reason here, because a warning already gives it.
        shown.explanation = "It keeps its size.".to_string();
    }
    let is_blind = state.silent_node(cluster).is_some()
        || observed.service.is_all_unhealthy
        || observed.service.balancing_failure.is_some();
    if is_steady && is_blind && verdict.held == Some(scale::Held::Fixed) {
        // Give no reason here, because a warning already gives it.
        shown.explanation = "It keeps its size.".to_string();
    }
    let is_held_back = observed
        .service
        .reasons
        .iter()
        .any(|reason| reason.kind.is_degraded() || reason.kind == ReasonKind::KeptForWorse);
    if is_steady && is_held_back && verdict.held.is_none() {
        // Give no reason here, because the planner's reasons are shown after this sentence.
        shown.explanation = format!("It should have {} in good health.", nodes(row.desired));
    }
    shown.held_until = row.hold.map(|(_, until)| until.into());
    if is_steady && row.hold.is_some() && size.serving <= row.desired {
        shown.explanation = "It keeps the size that a person has set.".to_string();
    }
    if policy.dry_run {
        shown.explanation = explain_dry_run(size.serving, &verdict, (min, max));
    }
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

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use std::collections::BTreeMap;

    use rscaler_command::plans::Plan;
    use rscaler_command::{Command, PolicyReadings};
    use rscaler_model::{Cluster, DataStatus, Purpose, Spec};
    use rscaler_state::testing::{Driver, name};
    use serde_json::json;

    use super::report;

    #[test]
    fn the_report_has_the_reasons_of_the_planner() {
        let web = name("web");
        let mut driver = Driver::with_peers(1);
        driver.fleet(&["a", "b"]);
        driver.put(
            "web",
            Spec::Cluster(Cluster { unhealthy: Some("up == 0".to_string()), ..Cluster::default() }),
        );
        assert!(report(&driver.state, &web).unwrap().reasons.is_empty());

        driver.pass(1000);
        let at = driver.state.clock().wall;
        let hosts = [Some(name("a")), Some(name("b"))];
        let values = hosts.iter().map(|host| (host.clone(), vec![0.0])).collect();
        let data_statuses = hosts.iter().map(|host| (host.clone(), DataStatus::Measured(at))).collect();
        let readings = PolicyReadings {
            cluster: web.clone(),
            version: driver.state.expressions_of(&web).unwrap().version,
            at,
            results: [(Purpose::Unhealthy, Ok(values))].into(),
            unmatched: BTreeMap::new(),
            data_statuses: [(Purpose::Unhealthy, data_statuses)].into(),
            without_series: Default::default(),
        };
        driver.apply(Command::ReadPolicy(Box::new(readings))).unwrap();
        let changes = rscaler_observe::clusters::plan(&driver.state);
        let plan = Plan { planner: name("clusters"), term: 1, revision: 0, changes };
        driver.apply(Command::Plan(plan)).unwrap();

        let shown = serde_json::to_value(report(&driver.state, &web).unwrap()).unwrap();
        let detail = "No host passes the health check.";
        assert_eq!(
            shown["reasons"],
            json!([{"reason": "all-unhealthy", "host": "a", "count": 2, "degraded": true, "detail": detail}])
        );
    }
}
