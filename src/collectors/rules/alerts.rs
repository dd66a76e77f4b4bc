//! Compares the results of a trigger's expression with the alerts that the state has.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use rscaler_decide::hold::advance_result;
use rscaler_handle::Handle;
use rscaler_labels::{Labels, NAME};
use rscaler_model::{Alert, ClusterSelector, Expression, Kind, Name, Phase, Subject, Timestamp, Trigger};
use rscaler_promql::{Query, Value};
use rscaler_querier::results::locate;
use rscaler_rules::{Context, Rule, Series};
use rscaler_state::limits::ALERTS_BYTES;
use rscaler_state::{ActiveAlert, State};

use super::series::{ALERTS, AT_ONCE};
use crate::schedule::hash;

/// A trigger with up to this many alerts reports each change of their values.
const FEW_MAX: usize = 100;
/// Others do that this often.
pub(super) const REFRESH: Duration = Duration::from_secs(60);
/// After a stop of the control plane, no alert ends for this many intervals or this time. A rate needs two new samples.
const GRACE_INTERVALS: u32 = 8;
const GRACE_MAX: Duration = Duration::from_secs(120);

/// What the state has to learn.
#[derive(Default)]
pub(super) struct News {
    pub(super) present: Vec<(u64, Arc<Alert>)>,
    pub(super) absent: Vec<u64>,
}

/// The node and the cluster of an alert.
type Place = (Option<Name>, Option<Name>);

/// Returns the news, and the series of the metric `ALERTS` as they are afterwards.
///
/// # Errors
/// The alerts take too much room.
pub(super) fn compare(
    handle: &Handle,
    name: &Name,
    (trigger, expression): (&Trigger, &Expression),
    rule: &Rule,
    context: &Context<'_>,
    results: &[Series],
) -> Result<(News, Vec<(Labels, f64)>), String> {
    let at = Timestamp(context.at_ms);
    let (mut known, is_first, mut bytes) = handle.read(|state| {
        (known_alerts(state, name), state.rule_progress(Kind::Trigger, name).is_none(), state.alert_bytes())
    });
    let begins_minute = at.0.rem_euclid(REFRESH.as_millis() as i64) < expression.interval.as_millis() as i64;
    let refreshes = is_first || results.len() <= FEW_MAX || begins_minute;
    let advance =
        |phase, is_present| advance_result(phase, is_present, at, trigger.hold, expression.keep_firing);
    let mut news = News::default();
    let mut active = Vec::new();
    for (series, place) in results.iter().zip(places(handle, &expression.clusters, results)) {
        let Some(place) = place else { continue };
        let id = id_of(series, &place);
        let old = known.remove(&id);
        let before = old.as_ref().map_or(Phase::Ok, |it| it.phase);
        let phase = advance(before, true);
        active.push(sample(series.labels.iter(), phase));
        if phase == before && !refreshes {
            continue;
        }
        let alert = alert(rule, context, series, place)?;
        if old.is_none() {
            bytes += alert.bytes() as u64;
            if bytes > ALERTS_BYTES {
                return Err(format!(
                    "the alerts of all triggers may take {} MiB: aggregate them, or shorten the annotations",
                    ALERTS_BYTES >> 20
                ));
            }
        }
        if phase != before || old.is_none_or(|old| *old.alert != alert) {
            news.present.push((id, Arc::new(alert)));
        }
    }
    let unmeasured = unmeasured(handle, name, (trigger, expression), context, &known);
    for (id, ActiveAlert { phase: before, alert, .. }) in &known {
        let phase = if unmeasured.binary_search(id).is_ok() { *before } else { advance(*before, false) };
        news.absent.extend((phase != *before).then_some(*id));
        active.extend(
            (phase != Phase::Ok)
                .then(|| sample(alert.labels.iter().map(|(name, it)| (name.as_str(), it.as_str())), phase)),
        );
    }
    Ok((news, active))
}

fn known_alerts(state: &State, name: &Name) -> BTreeMap<u64, ActiveAlert> {
    let with_id = |alert: ActiveAlert| match alert.subject {
        Subject::Result { id, .. } => Some((id, alert)),
        _ => None,
    };
    state.alerts_of(name).filter_map(with_id).collect()
}

/// An alert stays the same if its node moves to another cluster.
fn id_of(series: &Series, (node, cluster): &Place) -> u64 {
    let is_implied =
        node.is_some() && cluster.as_ref().is_some_and(|it| it.as_str() == series.identity.get("cluster"));
    let identity = series.identity.filter(|name| name != "cluster" || !is_implied);
    hash(&format!("{}\n{}", node.as_ref().map_or("", Name::as_str), identity.packed()))
}

/// `None` for a result of a node that has left. A range still finds its samples for a while.
fn places(handle: &Handle, clusters: &[ClusterSelector], results: &[Series]) -> Vec<Option<Place>> {
    let only = clusters.first().filter(|_| clusters.len() == 1).and_then(ClusterSelector::name);
    let place = |state: &State, Series { labels, .. }: &Series| {
        let (node, cluster) = locate(state, labels, |cluster| clusters.iter().any(|it| it.covers(cluster)));
        let is_named = |cluster: &Name| ["", cluster.as_str()].contains(&labels.get("cluster"));
        let is_present = node.is_some() && cluster.as_ref().is_some_and(is_named);
        let has_left = |name: Name| state.former_nodes_named(&name).any(|it| is_named(&it.cluster));
        (is_present || !Name::new(labels.get("node")).is_ok_and(has_left))
            .then(|| (node, cluster.or_else(|| only.cloned())))
    };
    let of_some =
        |some: &[Series]| handle.read(|state| some.iter().map(|it| place(state, it)).collect::<Vec<_>>());
    results.chunks(AT_ONCE).flat_map(of_some).collect()
}

fn alert(
    rule: &Rule,
    context: &Context<'_>,
    series: &Series,
    (node, cluster): Place,
) -> Result<Alert, String> {
    let labels = series.labels.iter().map(|(name, value)| (name.to_string(), value.to_string()));
    let mut alert = Alert::new(labels.collect(), Some(series.value));
    alert.annotations = rule.annotations(context, series);
    (alert.node, alert.cluster) = (node, cluster);
    if alert.bytes() > Alert::BYTES_MAX {
        return Err(format!(
            "the labels and annotations of an alert may take {} KiB, and one has more",
            Alert::BYTES_MAX >> 10
        ));
    }
    Ok(alert)
}

/// The ids of the firing alerts that have no result only because nothing was measured, ascending.
fn unmeasured(
    handle: &Handle,
    name: &Name,
    (trigger, expression): (&Trigger, &Expression),
    context: &Context<'_>,
    gone: &BTreeMap<u64, ActiveAlert>,
) -> Vec<u64> {
    let mut firing = gone.iter().filter(|(_, it)| it.phase.is_active()).peekable();
    if firing.peek().is_none() {
        return Vec::new();
    }
    // With `depends_on`, a host or a JVM that is down sends one message, and not also the recovery of all its alerts.
    let causes = &trigger.notify.depends_on;
    let silent = if causes.is_empty() { BTreeSet::new() } else { silent_targets(context) };
    handle.read(|state| {
        let resumed = state.resumed_at();
        let is_older = state.object(Kind::Trigger, name).is_some_and(|it| it.meta.updated < resumed);
        let has_just_resumed = is_older
            && Timestamp(context.at_ms).since(resumed) < GRACE_MAX.min(expression.interval * GRACE_INTERVALS);
        let explained = state.nodes_with_causes(causes);
        let is_down = |alert: &Alert| {
            // What is read on the host itself has the name of its node as `instance`.
            let instance =
                Some(alert.label("instance")).filter(|it| !it.is_empty()).unwrap_or(alert.label("node"));
            let is_silent = silent.contains(&(alert.label("node").to_string(), instance.to_string()));
            is_silent
                || alert
                    .node
                    .as_ref()
                    .is_some_and(|node| explained.contains(node) || state.has_unreachable_check(node))
        };
        firing
            .filter(|(_, it)| has_just_resumed || !causes.is_empty() && is_down(&it.alert))
            .map(|(id, _)| *id)
            .collect()
    })
}

/// The labels `node` and `instance` of the targets whose last reading has failed.
fn silent_targets(context: &Context<'_>) -> BTreeSet<(String, String)> {
    let query = Query::parse("max by (node, instance) (up) == 0");
    let answer = query.and_then(|query| query.instant(context.storage, context.at_ms, context.options));
    let Ok(Value::Vector(_, found)) = answer.map(|it| it.value) else { return BTreeSet::new() };
    found
        .iter()
        .map(|(labels, _)| (labels.get("node").to_string(), labels.get("instance").to_string()))
        .collect()
}

fn sample<'a>(labels: impl Iterator<Item = (&'a str, &'a str)>, phase: Phase) -> (Labels, f64) {
    let state = if phase.is_active() { "firing" } else { "pending" };
    (Labels::new(labels.chain([(NAME, ALERTS), ("alertstate", state)])), 1.0)
}
