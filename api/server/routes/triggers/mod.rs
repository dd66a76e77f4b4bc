//! Additional routes of triggers: their state, tests, and running them by hand.

pub(super) mod alerts;
mod computed_past;
pub(super) mod deliveries;
mod evaluated_past;
mod expression_past;
pub(super) mod incidents;
mod measures;
pub(super) mod replay;
mod tested;

use std::sync::Arc;

use rscaler_command::{Command, RuleHealth};
use rscaler_model::{Data, Held, Kind, Name, Per, Phase, SeriesKey, Subject, SubjectReport, TriggerReport};
use rscaler_state::State;
use utoipa::openapi::Required;

use super::endpoint::{Answer, Endpoint};
use super::reply;
use super::resources::cursor;
use super::runs::act;
use crate::request::{Request, missing};
use rscaler_access::caller::Caller;
use rscaler_access::{Access, OPERATE, VIEW};
use rscaler_types::ResourceRef;
use rscaler_types::{
    Acknowledge, Acknowledgement, ExecuteTrigger, FiringHold, Hold, HoldType, List, RunStarted, Standing,
    TestTrigger, TriggerFiring, TriggerState, TriggerSubject, TriggerTest,
};

/// A page of states ends early once it names this many nodes.
const PAGE_NODES_MAX: usize = 50_000;

pub(crate) fn endpoints() -> Vec<Endpoint> {
    vec![
        Endpoint::get("/api/v1/triggers/{name}/state", Access::VIEWER.somewhere(), "Shows the state of a trigger", state)
            .answers::<TriggerState>(200, "Its state, its last firings, and everything that it watches."),
        Endpoint::get("/api/v1/trigger-states", Access::VIEWER.somewhere(), "Lists the states of all triggers", states)
            .describe("Sorted by name. Of each trigger, only subjects that are not `ok` are included, at most 50; `more_nodes` has the hosts of the others.")
            .pages()
            .query("cluster", "Only triggers that watch this cluster.")
            .query("state", "Only triggers in this state: `firing`, `no-data`, `recovering`, `pending`, `waiting`, `ok`.")
            .answers::<List<TriggerState>>(200, "One page of the list."),
        Endpoint::post("/api/v1/triggers/{name}/execute", Access::OPERATOR.of(Kind::Trigger), "Runs the steps of a trigger now", execute)
            .describe("Regardless of its conditions, its cooldown and maintenance windows.")
            .body_as::<ExecuteTrigger>(&["application/json"], Required::False)
            .answers::<RunStarted>(202, "The run was started. `Location` is its path."),
        Endpoint::post("/api/v1/triggers/{name}/acknowledge", Access::OPERATOR.somewhere(), "Acknowledges the open incidents of a trigger", acknowledge)
            .describe("They are then neither repeated nor escalated. An operator of some hosts acknowledges those on these hosts.")
            .body_as::<Acknowledge>(&["application/json"], Required::False)
            .answers::<TriggerState>(200, "Its state."),
        Endpoint::post("/api/v1/triggers/{name}/test", Access::VIEWER.somewhere(), "Tests when a trigger would have fired", replay::test)
            .describe(
                "Evaluates stored samples in the same way as new ones. It changes nothing and runs no actions. With `trigger` in \
                 the body, you can test a definition before you save it.",
            )
            .body_as::<TestTrigger>(&["application/json"], Required::False)
            .answers::<TriggerTest>(200, "The firings, oldest first."),
        measures::endpoint(),
    ]
}

async fn execute(mut request: Request) -> Answer {
    let trigger = request.name(0, Kind::Trigger)?;
    request.query()?.finish()?;
    let body: ExecuteTrigger = request.json_or_default().await?;
    let caller = request.caller()?;
    request.ctx.handle().read(|state| caller.may_execute(state, &trigger))?;
    let reply = request.submit(0, Command::ExecuteTrigger { trigger, node: body.node }).await?;
    act::started(&request, &reply).await
}

async fn acknowledge(mut request: Request) -> Answer {
    let trigger = request.name(0, Kind::Trigger)?;
    request.query()?.finish()?;
    let Acknowledge { note } = request.json_or_default().await?;
    let caller = request.caller()?;
    let command = request.ctx.handle().read(|state| {
        let open = state.current_incidents_of(&trigger).filter(|(_, incident)| incident.end.is_none());
        let own =
            open.filter(|(_, incident)| caller.has_for_alert(state, OPERATE, &trigger, &incident.alert));
        let ids: Vec<u64> = own.map(|(id, _)| id).collect();
        match caller.need_for(state, OPERATE, &ResourceRef::Object(Kind::Trigger, trigger.clone())) {
            Ok(()) => Ok(Command::Acknowledge { trigger: trigger.clone(), note }),
            Err(refusal) if ids.is_empty() => Err(refusal),
            Err(_) => Ok(Command::AcknowledgeIncidents { ids, note }),
        }
    })?;
    request.submit(0, command).await?;
    // Wait until this peer has applied the command. An error is ignored, because the command is already committed.
    let _ = request.ctx.handle().linearize().await;
    state(request).await
}

async fn state(request: Request) -> Answer {
    let name = request.name(0, Kind::Trigger)?;
    request.query()?.finish()?;
    let caller = request.caller()?;
    request
        .ctx
        .handle()
        .read(|state| caller.need_to_see(state, &ResourceRef::Object(Kind::Trigger, name.clone())))?;
    let found =
        request.ctx.handle().read(|state| TriggerRows::of(state, caller, &name, State::trigger_state));
    let found = found.ok_or_else(|| missing(Kind::Trigger, &name))?;
    reply::ok(&show(name, found))
}

async fn states(request: Request) -> Answer {
    let mut query = request.query()?;
    let limit = query.limit()?;
    let after = cursor::<Name>(&mut query)?;
    let cluster = query.value::<Name>("cluster")?;
    let wanted = query.word::<Standing>("state")?.map(rscaler_model::Standing::from);
    query.finish()?;
    if let Some(cluster) = &cluster
        && request.ctx.handle().read(|state| state.object(Kind::Cluster, cluster).is_none())
    {
        return Err(missing(Kind::Cluster, cluster));
    }
    let caller = request.caller()?;
    let names: Vec<Name> = request.ctx.handle().read(|state| {
        let triggers = state.objects_of(Kind::Trigger).map(|(name, _)| name);
        let triggers = triggers.filter(|name| after.as_ref().is_none_or(|after| *name > after));
        let triggers =
            triggers.filter(|name| caller.sees(state, &ResourceRef::Object(Kind::Trigger, (*name).clone())));
        triggers
            .filter(|name| cluster.as_ref().is_none_or(|cluster| covers(state, name, cluster)))
            .cloned()
            .collect()
    });
    // Locks the state for each trigger separately. There may be thousands, and the state cannot change while it is
    // locked.
    let found = names.into_iter().filter_map(|name| {
        let found = request
            .ctx
            .handle()
            .read(|state| TriggerRows::of(state, caller, &name, State::trigger_summary))?;
        Some((name, found))
    });
    let found = found.filter(|(_, found)| wanted.is_none_or(|wanted| found.report.standing() == wanted));
    let mut items = Vec::new();
    let mut limit = limit;
    let mut nodes = 0;
    for (name, found) in found {
        nodes += found.report.more_nodes.len();
        items.push(show(name, found));
        if items.len() > limit {
            break;
        }
        if nodes > PAGE_NODES_MAX {
            limit = items.len();
        }
    }
    reply::page(items, limit, |last| last.trigger.to_string())
}

fn covers(state: &State, name: &Name, cluster: &Name) -> bool {
    state.trigger(name).is_some_and(|trigger| trigger.covers(cluster))
}

/// The state of a trigger, and the runs that it started if they are still stored. Collected while the state is locked,
/// converted afterwards.
struct TriggerRows {
    report: TriggerReport,
    /// One entry for each of the report's `alarms`.
    runs: Vec<Option<Arc<rscaler_model::Run>>>,
    holds: Vec<FiringHold>,
    notified: bool,
    acknowledged: Option<Acknowledgement>,
    problem: Option<String>,
    is_per_series: bool,
    step_titles: Vec<String>,
}

impl TriggerRows {
    /// Collects the state of a trigger. A caller who may not see the whole trigger gets only the part about the hosts that it may see.
    fn of(
        state: &State,
        caller: &Caller,
        name: &Name,
        read: fn(&State, &Name) -> Option<TriggerReport>,
    ) -> Option<TriggerRows> {
        let sees_all = caller.has_for(state, VIEW, &ResourceRef::Object(Kind::Trigger, name.clone()));
        let report = if sees_all {
            read(state, name)?
        } else {
            own_part(state, caller, name, state.trigger_state(name)?)
        };
        let runs = report.alarms.iter().map(|one| state.run(one.alarm.run?).cloned()).collect();
        let holds = firing_holds(state, name, &report);
        let notified = state.acknowledgement(name).is_some() && (sees_all || report.phase.is_active());
        let acknowledged = acknowledgement_for(state, caller, name).map(Into::into);
        // Hide the reason from callers with limited rights, because it may quote series that they may not see.
        let problem = problem_of(state, name)
            .map(|why| if sees_all { why } else { "its expression may miss alerts".to_string() });
        let is_per_series = state.trigger(name).is_some_and(|trigger| trigger.per == Per::Series);
        let steps =
            state.trigger(name).map(|trigger| state.steps_behind(&trigger.steps, trigger.job.as_ref()));
        let step_titles = super::runs::step_titles(state, steps.unwrap_or_default());
        Some(TriggerRows { report, runs, holds, notified, acknowledged, problem, is_per_series, step_titles })
    }
}

/// Why the expression of a trigger may miss alerts.
pub(crate) fn problem_of(state: &State, name: &Name) -> Option<String> {
    match &state.rule_progress(Kind::Trigger, name)?.health {
        RuleHealth::Ok => None,
        RuleHealth::Unmatched(what) => {
            Some(format!("its expression matches no stored series: there is no {what}"))
        }
        RuleHealth::Failed(why) => Some(format!("its expression fails: {why}")),
        RuleHealth::Partial(why) => Some(format!("its expression sees only a part of its range: {why}")),
    }
}

fn firing_holds(state: &State, trigger: &Name, report: &TriggerReport) -> Vec<FiringHold> {
    let mut holds = Vec::new();
    for (firing, alarm) in report.alarms.iter().enumerate() {
        let hold = match alarm.alarm.held {
            Some(Held::Cooldown) => {
                alarm.cooldown_until.map(|until| Hold::cooldown(alarm.node.clone(), until))
            }
            _ => rscaler_state::holds::of_alarm(state, trigger, alarm).map(Hold::from),
        };
        holds.extend(hold.map(|hold| FiringHold { firing, hold }));
    }
    holds
}

/// Removes the hosts and clusters that the caller may not see from a report.
fn own_part(state: &State, caller: &Caller, name: &Name, mut report: TriggerReport) -> TriggerReport {
    report.subjects.retain(|subject| match &subject.node {
        Some(node) => caller.sees_node(state, node),
        None => state
            .active_alert(name, &subject.subject)
            .is_some_and(|active| caller.has_for_alert(state, VIEW, name, &active.alert)),
    });
    report.alarms.retain(|alarm| alarm.node.as_ref().is_some_and(|node| caller.sees_node(state, node)));
    report.more_nodes.retain(|node, _| caller.sees_node(state, node));
    report.more = report.more_nodes.len();
    let worst = report.subjects.first();
    report.phase = worst.map_or(Phase::Ok, |subject| subject.phase);
    report.data = worst.map_or(
        if state.trigger(name).is_some_and(|trigger| trigger.conditions().is_some()) {
            Data::Awaited
        } else {
            report.data
        },
        |subject| subject.data,
    );
    report
}

fn show(trigger: Name, rows: TriggerRows) -> TriggerState {
    let TriggerRows { report, runs, holds, notified, acknowledged, problem, is_per_series, step_titles } =
        rows;
    let since = match report.subjects.first() {
        Some(subject) if report.data == Data::Missing => subject.at,
        _ => report.phase.since(),
    };
    TriggerState {
        trigger,
        enabled: report.enabled,
        state: report.standing().into(),
        since: since.map(Into::into),
        watched_from: report.from.map(Into::into),
        firings: report
            .alarms
            .into_iter()
            .zip(runs)
            .enumerate()
            .map(|(firing, (alarm, run))| {
                let hold = holds.iter().find(|held| held.firing == firing).map(|held| &held.hold);
                show_firing(alarm, run, hold, is_per_series)
            })
            .collect(),
        subjects: report.subjects.into_iter().map(subject).collect(),
        holds,
        more: report.more,
        more_nodes: report.more_nodes.into_iter().map(|(node, standing)| (node, standing.into())).collect(),
        notified,
        acknowledged,
        problem,
        step_titles,
    }
}

fn show_firing(
    report: rscaler_model::AlarmReport,
    run: Option<Arc<rscaler_model::Run>>,
    hold: Option<&Hold>,
    is_per_series: bool,
) -> TriggerFiring {
    TriggerFiring {
        // Take the host from the run if necessary. With `per: series`, an alarm that has recovered no longer records its host.
        node: match (report.node, &run) {
            (None, Some(run)) if is_per_series => run.scope.node.clone(),
            (node, _) => node,
        },
        active: report.alarm.raised,
        fired: report.alarm.fired.map(Into::into),
        run: report.alarm.run.map(|run| run.0),
        run_state: run.as_ref().map(|run| run.state.into()),
        run_reason: run.and_then(|run| run.reason.clone()),
        refused: report.alarm.refused,
        held_back: hold.map(held_back),
        cooldown_until: report.cooldown_until.map(Into::into),
    }
}

fn held_back(hold: &Hold) -> String {
    match (hold.kind, &hold.window) {
        (_, Some(window)) => format!("maintenance {window}"),
        (HoldType::Cooldown, _) => "cooldown".to_string(),
        (HoldType::Cordon, _) => "cordon".to_string(),
        (HoldType::Drain, _) => "drain".to_string(),
        (HoldType::Window | HoldType::Other, None) => hold.text.clone(),
    }
}

fn subject(report: SubjectReport) -> TriggerSubject {
    let condition = match &report.subject {
        Subject::Series { condition, .. } | Subject::Silence { condition, .. } => Some(*condition),
        Subject::Cluster { condition } => *condition,
        Subject::Place { .. } | Subject::Result { .. } => None,
    };
    let state = report.standing().into();
    let series = report.series.as_ref();
    let (jvm, instance) = match (&report.subject, series) {
        (Subject::Place { jvm, instance, .. }, _) => (jvm.clone(), instance.clone()),
        (_, Some(key)) => (key.target_labels.clone(), key.own_labels.clone()),
        _ => (None, None),
    };
    TriggerSubject {
        node: report.node,
        counter: if condition.is_some() {
            series.map(|key: &SeriesKey| key.counter.to_string())
        } else {
            None
        },
        jvm: jvm.as_deref().map(str::to_string),
        instance: instance.as_deref().map(str::to_string),
        condition,
        no_data: matches!(report.subject, Subject::Silence { .. }),
        state,
        since: if report.data == Data::Missing { report.at } else { report.phase.since() }.map(Into::into),
        held: report.held.into(),
        value: report.value,
        at: report.at.map(Into::into),
        samples: report.samples.iter().map(Into::into).collect(),
    }
}

/// The acknowledgement of the incidents of a trigger that the caller may see.
fn acknowledgement_for<'a>(
    state: &'a State,
    caller: &Caller,
    trigger: &Name,
) -> Option<&'a rscaler_model::Acknowledgement> {
    state.acknowledgement_among(trigger, |active| caller.has_for_alert(state, VIEW, trigger, &active.alert))
}
