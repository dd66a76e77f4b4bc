//! Compares the results of a trigger's expression with the alerts that the state has.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use rscaler_decide::hold::{advance_result, paused_since, resume};
use rscaler_handle::Handle;
use rscaler_labels::{Labels, NAME};
use rscaler_model::{Alert, ClusterSelector, Expression, Kind, Name, Phase, Subject, Timestamp, Trigger};
use rscaler_planners::issues::signals;
use rscaler_querier::Querier;
use rscaler_querier::attribution::{Evaluated, Location, attribute};
use rscaler_rules::{Context, Rule, Series};
use rscaler_state::causes::Reachability;
use rscaler_state::limits::ALERTS_BYTES;
use rscaler_state::{ActiveAlert, State};

use super::error::RuleError;
use super::series::{ALERTS, AT_ONCE};
use super::unmeasured::{TriggerEvaluation, mark_unmeasured};
use crate::schedule::hash;

/// A trigger with up to this many alerts reports each change of their values.
const FEW_MAX: usize = 100;
/// A trigger with more alerts reports their values at this interval.
pub(super) const REFRESH: Duration = Duration::from_secs(60);

/// The changes to alerts that must be reported to the state.
#[derive(Default)]
pub(super) struct AlertChanges {
    pub(super) present: Vec<(u64, Arc<Alert>)>,
    pub(super) absent: Vec<u64>,
}

/// Returns the changes, and the series of the metric `ALERTS` as they are afterwards.
///
/// # Errors
/// The alerts take too much room.
pub(super) fn compare(
    handle: &Handle,
    name: &Name,
    (trigger, expression): (&Trigger, &Expression),
    rule: &Rule,
    (querier, context): (&Querier, &Context<'_>),
    results: &[Series],
) -> Result<(AlertChanges, Vec<(Labels, f64)>), RuleError> {
    let at = Timestamp(context.at_ms);
    let (mut known, is_first, mut bytes) = handle.read(|state| {
        (known_alerts(state, name), state.rule_progress(Kind::Trigger, name).is_none(), state.alert_bytes())
    });
    let disputed = handle.read(|state| disputed_alerts(state, name, &known, trigger.hold, at));
    let begins_minute = at.0.rem_euclid(REFRESH.as_millis() as i64) < expression.interval.as_millis() as i64;
    let refreshes = is_first || results.len() <= FEW_MAX || begins_minute;
    let advance =
        |phase, is_present| advance_result(phase, is_present, at, trigger.hold, expression.keep_firing);
    let mut changes = AlertChanges::default();
    let mut active = Vec::new();
    let inputs = rule.inputs();
    let signal = handle.read(|state| signals::of(&inputs, |name| state.counter(name)));
    let definition = rule.definition();
    let evaluated = Evaluated {
        expr: definition.expr.clone(),
        rule_labels: definition.labels.keys().cloned().chain(["alertname".to_string()]).collect(),
        is_recorded: false,
        clusters: expression.clusters.clone(),
        from_ms: at.0 - definition.offset_ms,
        to_ms: at.0 - definition.offset_ms,
        step_ms: 1,
    };
    for (series, place) in results.iter().zip(places(handle, querier, &evaluated, results)?) {
        let Some(place) = place else { continue };
        let id = id_of(series, &place);
        let old = known.remove(&id);
        let before = old.as_ref().map_or(Phase::Ok, |old| old.phase);
        let pause = old.as_ref().and_then(|old| paused_since(&old.alert, expression.interval));
        let phase = advance(resume(before, pause, at), true);
        if phase.is_active() && disputed.contains(&id) {
            active.push(sample(series.labels.iter(), before));
            continue;
        }
        active.push(sample(series.labels.iter(), phase));
        if phase == before
            && !refreshes
            && old.as_ref().is_none_or(|old| old.alert.unmeasured_since.is_none())
        {
            continue;
        }
        let mut alert = alert(rule, context, series, place)?;
        alert.signal.clone_from(&signal);
        if old.is_none() {
            bytes += alert.bytes() as u64;
            if bytes > ALERTS_BYTES {
                return Err(RuleError::AllAlertsTooLarge);
            }
        }
        if phase != before || old.is_none_or(|old| *old.alert != alert) {
            changes.present.push((id, Arc::new(alert)));
        }
    }
    let evaluation = TriggerEvaluation { handle, querier, name, expression, rule, at };
    let unmeasured = evaluation.find_unmeasured(&known, results.is_empty())?;
    // A sample may have arrived between the evaluation and the check of its inputs. So the rule is evaluated again before an alert
    // changes for lack of a result.
    let mut returned = BTreeSet::new();
    let would_change = known.iter().any(|(id, ActiveAlert { phase, alert, .. })| {
        (phase.is_active() || alert.unmeasured_since.is_some())
            && advance(*phase, false) != *phase
            && !unmeasured.contains_key(id)
    });
    if would_change {
        let again = rule.evaluate(context, Alert::PER_TRIGGER_MAX)?.series;
        let places = places(handle, querier, &evaluated, &again)?;
        returned.extend(again.iter().zip(places).filter_map(|(series, place)| Some(id_of(series, &place?))));
    }
    for (id, ActiveAlert { phase: before, alert, .. }) in &known {
        let gap = unmeasured.get(id);
        let phase = if gap.is_some() || returned.contains(id) { *before } else { advance(*before, false) };
        changes.absent.extend((phase != *before).then_some(*id));
        if let Some(gap) = gap
            && let Some(marked) = mark_unmeasured(alert, gap)
        {
            changes.present.push((*id, Arc::new(marked)));
        }
        active.extend((phase != Phase::Ok).then(|| {
            sample(alert.labels.iter().map(|(name, value)| (name.as_str(), value.as_str())), phase)
        }));
    }
    Ok((changes, active))
}

fn known_alerts(state: &State, name: &Name) -> BTreeMap<u64, ActiveAlert> {
    let mut known = BTreeMap::new();
    for alert in state.alerts_of(name) {
        if let Subject::Result { id, .. } = alert.subject {
            known.insert(id, alert);
        }
    }
    known
}

/// The alerts that stay pending after their `for`, because another peer gets an answer from their host or site.
fn disputed_alerts(
    state: &State,
    name: &Name,
    known: &BTreeMap<u64, ActiveAlert>,
    hold: Duration,
    at: Timestamp,
) -> BTreeSet<u64> {
    let reachability = Reachability::new(state, name);
    let mut disputed = BTreeSet::new();
    for (id, active) in known {
        if let Phase::Pending { since, .. } = active.phase
            && since + hold <= at
            && reachability.is_disputed(&active.alert, since + hold)
        {
            disputed.insert(*id);
        }
    }
    disputed
}

/// Returns the id of an alert. It stays the same if the alert's host moves to another cluster.
fn id_of(series: &Series, (node, cluster): &Location) -> u64 {
    let is_implied = node.is_some()
        && cluster.as_ref().is_some_and(|cluster| cluster.as_str() == series.identity.get("cluster"));
    let identity = series.identity.filter(|name| name != "cluster" || !is_implied);
    hash(&format!("{}\n{}", node.as_ref().map_or("", Name::as_str), identity.packed()))
}

/// Returns `None` if the result belongs to a node that has left. A range query still finds that node's samples for a while.
fn places(
    handle: &Handle,
    querier: &Querier,
    evaluated: &Evaluated,
    results: &[Series],
) -> Result<Vec<Option<Location>>, RuleError> {
    let clusters = evaluated.clusters.as_slice();
    let only = if let [only] = clusters { only.name() } else { None };
    let labels = Vec::from_iter(results.iter().map(|series| &series.labels));
    let mut locations = attribute(querier, evaluated, &labels)?.into_iter();
    let mut places = Vec::with_capacity(results.len());
    for some in labels.chunks(AT_ONCE) {
        handle.read(|state| {
            for (labels, (node, cluster)) in some.iter().zip(&mut locations) {
                let location = (node, cluster.or_else(|| only.cloned()));
                places.push((!has_left(state, clusters, labels)).then_some(location));
            }
        });
    }
    Ok(places)
}

fn has_left(state: &State, clusters: &[ClusterSelector], labels: &Labels) -> bool {
    let Ok(name) = Name::new(labels.get("node")) else { return false };
    let is_present = state.node(&name).is_some_and(|node| {
        fits_cluster(labels, &node.cluster) && clusters.iter().any(|selector| selector.covers(&node.cluster))
    });
    !is_present && state.former_nodes_named(&name).any(|former| fits_cluster(labels, &former.cluster))
}

/// Whether `labels` name this cluster, or none at all.
fn fits_cluster(labels: &Labels, cluster: &Name) -> bool {
    ["", cluster.as_str()].contains(&labels.get("cluster"))
}

fn alert(
    rule: &Rule,
    context: &Context<'_>,
    series: &Series,
    (node, cluster): Location,
) -> Result<Alert, RuleError> {
    let labels = series.labels.iter().map(|(name, value)| (name.to_string(), value.to_string()));
    let mut alert = Alert::new(labels.collect(), Some(series.value));
    alert.annotations = rule.annotations(context, series);
    alert.node = node;
    alert.cluster = cluster;
    if alert.bytes() > Alert::BYTES_MAX {
        return Err(RuleError::AlertTooLarge);
    }
    Ok(alert)
}

fn sample<'a>(labels: impl Iterator<Item = (&'a str, &'a str)>, phase: Phase) -> (Labels, f64) {
    let state = if phase.is_active() { "firing" } else { "pending" };
    (Labels::new(labels.chain([(NAME, ALERTS), ("alertstate", state)])), 1.0)
}
