//! The health of all nodes, judged by the last reading of each of their counters.

use std::time::Duration;

use rscaler_labels::is_stale;
use rscaler_model::{CheckStatus, CounterSource, FailureKind, Kind, Name, Timestamp};
use rscaler_state::State;

use super::nodes::newest_sample;
use super::placements;
use crate::request::Request;
use crate::routes::endpoint::{Answer, Endpoint};
use crate::routes::reply;
use crate::routes::resources::cursor;
use rscaler_access::Access;
use rscaler_types::{CheckFailure, List, NodeState, PluginAlert};

/// Successful readings are reported at least this often.
const REPORTED_WITHIN: Duration = Duration::from_secs(90);
/// How many series of a counter are examined to find out when its readings ended.
const SERIES_EXAMINED: usize = 16;

pub(crate) fn endpoints() -> Vec<Endpoint> {
    vec![
        Endpoint::get(
            "/api/v1/node-states",
            Access::VIEWER.somewhere(),
            "Lists the health of all hosts",
            states,
        )
        .describe("For all details of a host, see `GET /api/v1/nodes/{name}/checks`.")
        .pages()
        .query("cluster", "Only hosts of this cluster.")
        .query("node", "Only this host.")
        .answers::<List<NodeState>>(200, "Sorted by name."),
    ]
}

async fn states(request: Request) -> Answer {
    let mut query = request.query()?;
    let limit = query.limit()?;
    let after = cursor::<Name>(&mut query)?;
    let cluster = query.value::<Name>("cluster")?;
    let node = query.value::<Name>("node")?;
    query.finish()?;
    let caller = request.caller()?;
    let names: Vec<Name> = request.ctx.handle().read(|state| {
        let nodes = state.objects_of(Kind::Node).map(|(name, _)| name);
        let nodes = nodes.filter(|name| after.as_ref().is_none_or(|after| *name > after));
        nodes
            .filter(|name| node.as_ref().is_none_or(|node| *name == node))
            .filter(|name| cluster.as_ref().is_none_or(|cluster| is_in_cluster(state, name, cluster)))
            .filter(|name| caller.sees_node(state, name))
            .take(limit + 1)
            .cloned()
            .collect()
    });
    // Lock the state separately for each host, because no log entry can be applied while it is locked.
    let items =
        names.into_iter().filter_map(|name| request.ctx.handle().read(|state| host_status(state, name)));
    reply::page(items.collect(), limit, |last| last.node.to_string())
}

pub(super) fn is_in_cluster(state: &State, name: &Name, cluster: &Name) -> bool {
    state.node(name).is_some_and(|node| node.cluster == *cluster)
}

pub(crate) fn host_status(state: &State, name: Name) -> Option<NodeState> {
    let node = state.node(&name)?;
    let now = state.clock().wall;
    let checks: Vec<&CheckStatus> = state.checks_of(&name).map(|(_, status)| &**status).collect();
    let failures: Vec<CheckFailure> =
        checks.iter().filter_map(|status| CheckFailure::of(status, now)).collect();
    let refused = failures.iter().find(|failure| failure.is_of_host());
    let alerts = plugin_alerts(state, &name);
    let worst = alerts.iter().min_by_key(|(_, alert)| alert.rank()).map(|(counter, alert)| CheckFailure {
        code: "plugin".to_string(),
        detail: format!("{counter} is {}: {}", alert.state, alert.text),
    });
    let health = match state.reachability(&name) {
        _ if failures.is_empty() && !is_read(state, &name, &checks) => "not-read",
        _ if failures.is_empty() && alerts.is_empty() => "ok",
        reachability if reachability.login_fails() && !reachability.application_answers => "unreachable",
        _ => "failing",
    };
    let answered = checks.iter().filter(|status| has_answered(status)).map(|status| status.last);
    // Ignore counters that are read for the whole cluster, because they have results even while the host does not answer.
    let heard = state.counters_of(&node.cluster).filter(|(_, counter)| !counter.is_read_on_clusters());
    let samples = heard.filter_map(|(counter, _)| newest_sample(state, counter, &name));
    let mut last_contact = answered.chain(samples).max();
    if refused.is_some() {
        let read = state.checks_of(&name).filter_map(|(counter, _)| last_good_reading(state, counter, &name));
        last_contact = last_contact.max(read.max());
    }
    let failure = match refused.or(failures.first()) {
        Some(failure) => Some(failure.clone()),
        None if health == "failing" => worst,
        None => None,
    };
    let is_leaving = state.cordon(&name).is_some() && state.may_get_requests(&name);
    let balancer_failure = if is_leaving {
        placements::why_not_dropped(state, &name)
    } else {
        placements::why_list_is_missed(state, &name)
    };
    let in_balancer = is_leaving || balancer_failure.is_some();
    let mut out_of_service = super::service::absences(state, &name);
    // A cordon is the first reason.
    if in_balancer && let Some(cordon) = out_of_service.first_mut() {
        cordon.detail += ", but the load balancers have not dropped it yet";
    }
    Some(NodeState {
        in_balancer,
        balancer_failure,
        state: health.to_string(),
        counters: checks.len() as u32,
        failing: failures.len() as u32,
        plugin_alerts: (!alerts.is_empty()).then_some(alerts.len() as u32),
        last_contact: last_contact.map(Into::into),
        failure,
        stage: state.machine(&name).map(|machine| machine.stage.into()),
        out_of_service,
        releases: super::service::releases(state, &node.cluster, &name),
        node: name,
    })
}

fn plugin_alerts(state: &State, node: &Name) -> Vec<(Name, PluginAlert)> {
    let mut alerts = Vec::new();
    for (counter, status) in state.checks_of(node) {
        if let Some(alert) = PluginAlert::of(state.counter(counter), status) {
            alerts.push((counter.clone(), alert));
        }
    }
    alerts
}

/// Whether any counter of the host was read within three intervals. Failures alone can't show this, because a host that no peer reads has
/// none. A host without checks is judged by the samples that are pushed for it.
fn is_read(state: &State, name: &Name, checks: &[&CheckStatus]) -> bool {
    let Some(node) = state.node(name) else { return false };
    let counters = || {
        state.counters_of(&node.cluster).filter(|(_, counter)| match checks {
            [] => matches!(counter.source, CounterSource::Push | CounterSource::RemoteWrite(_)),
            _ => counter.is_read_on(node),
        })
    };
    let shortest = counters().map(|(_, counter)| counter.interval).min().unwrap_or_default();
    let samples = counters().filter_map(|(counter, _)| newest_sample(state, counter, name));
    let newest = checks.iter().map(|status| status.last).chain(samples).max();
    // A script that has found nothing to read is asked again only after five minutes.
    let is_resting = !checks.is_empty()
        && state.checks_of(name).all(|(counter, status)| has_found_nothing(state, counter, status));
    let shortest = if is_resting { shortest.max(Duration::from_secs(300)) } else { shortest };
    newest.is_some_and(|at| state.clock().wall.since(at) <= (shortest * 3).max(REPORTED_WITHIN))
}

fn has_found_nothing(state: &State, counter: &Name, status: &CheckStatus) -> bool {
    state.counter(counter).is_some_and(|definition| rscaler_types::Check::says_absent(definition, status))
}

/// Returns the time of the last successful reading of a counter with labels that now fails. The time can be found because the first
/// failure has marked all its series as stale, except status series such as `up`.
fn last_good_reading(state: &State, counter: &Name, node: &Name) -> Option<Timestamp> {
    let definition = state
        .counter(counter)
        .filter(|definition| definition.is_labelled() && !definition.is_read_on_clusters())?;
    let store = state.series();
    let all = store.of_counter_on(counter.as_str(), node.as_str());
    let some = all.iter().step_by(all.len().div_ceil(SERIES_EXAMINED).max(1));
    let ends = some.filter_map(|id| store.latest(*id).map(|(at, value)| (at, value, *id)));
    let (ended, _, id) = ends.filter(|(_, value, _)| is_stale(*value)).max_by_key(|(at, ..)| *at)?;
    // Look only at the recent samples, because older ones would have to be read from the disk.
    let last = store.window(id, i64::MIN, ended).pop().map(|(at, _)| Timestamp(at));
    Some(last.unwrap_or(Timestamp(ended) - definition.interval))
}

/// Whether the host answered, even if the reading failed.
fn has_answered(status: &CheckStatus) -> bool {
    use FailureKind::{Exit, Missing, Parse, Threw, TooMuchOutput};
    match &status.failure {
        None => true,
        Some((kind, _)) => {
            kind.has_samples() || matches!(kind, Exit | Missing | Parse | Threw | TooMuchOutput)
        }
    }
}
