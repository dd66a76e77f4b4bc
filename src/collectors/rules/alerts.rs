//! Compares the results of a trigger's expression with the alerts that the state has.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use rscaler_decide::hold::advance_result;
use rscaler_handle::Handle;
use rscaler_labels::{Labels, NAME};
use rscaler_model::{Alert, ClusterSelector, Expression, Kind, Name, Phase, Subject, Timestamp, Trigger};
use rscaler_querier::Querier;
use rscaler_querier::results::locate;
use rscaler_rules::{Context, Rule, Series};
use rscaler_state::limits::ALERTS_BYTES;
use rscaler_state::{ActiveAlert, State};

use super::evidence::Evidence;
use super::series::{ALERTS, AT_ONCE};
use crate::schedule::hash;

/// A trigger with up to this many alerts reports each change of their values.
const FEW_MAX: usize = 100;
/// Others do that this often.
pub(super) const REFRESH: Duration = Duration::from_secs(60);

/// What the state has to learn.
#[derive(Default)]
pub(super) struct News {
    pub(super) present: Vec<(u64, Arc<Alert>)>,
    pub(super) absent: Vec<u64>,
}

/// Pairs of the labels `instance` and `cluster`.
type Homes = BTreeSet<(String, String)>;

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
    (querier, context): (&Querier, &Context<'_>),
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
    let places_of = |results: &[Series]| {
        let homes = homes_of_instances(querier, rule, context, results)?;
        Ok::<_, String>(places(handle, &expression.clusters, &homes, results))
    };
    for (series, place) in results.iter().zip(places_of(results)?) {
        let Some(place) = place else { continue };
        let id = id_of(series, &place);
        let old = known.remove(&id);
        let before = old.as_ref().map_or(Phase::Ok, |it| it.phase);
        let phase = advance(before, true);
        active.push(sample(series.labels.iter(), phase));
        if phase == before && !refreshes && old.as_ref().is_none_or(|it| it.alert.unmeasured_since.is_none())
        {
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
    let evidence = Evidence { handle, querier, name, expression, rule, at };
    let unmeasured = evidence.find_unmeasured(&known, results.is_empty())?;
    // A sample may have come between the evaluation and the look at its inputs.
    let mut returned = BTreeSet::new();
    let changes = |it: &ActiveAlert| it.phase.is_active() && advance(it.phase, false) != it.phase;
    if known.iter().any(|(id, it)| changes(it) && !unmeasured.contains_key(id)) {
        let again = rule.evaluate(context, Alert::PER_TRIGGER_MAX)?.series;
        returned.extend(
            again.iter().zip(places_of(&again)?).filter_map(|(series, place)| Some(id_of(series, &place?))),
        );
    }
    let may_mark = handle.read(State::has_incidents);
    for (id, ActiveAlert { phase: before, alert, .. }) in &known {
        let since = unmeasured.get(id).copied();
        let phase = if since.is_some() || returned.contains(id) { *before } else { advance(*before, false) };
        news.absent.extend((phase != *before).then_some(*id));
        if since.is_some() && alert.unmeasured_since != since && may_mark {
            let mut marked = Alert::clone(alert);
            marked.unmeasured_since = since;
            news.present.push((*id, Arc::new(marked)));
        }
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

/// The pairs of `instance` and `cluster` in the series behind the results, if one of these names its host only by `instance`.
fn homes_of_instances(
    querier: &Querier,
    rule: &Rule,
    context: &Context<'_>,
    results: &[Series],
) -> Result<Homes, String> {
    let is_ambiguous = |it: &Series| {
        !it.labels.get("instance").is_empty()
            && ["node", "cluster"].map(|name| it.labels.get(name)) == [""; 2]
    };
    if !results.iter().any(is_ambiguous) {
        return Ok(Homes::new());
    }
    querier.clusters_of_instances(&rule.inputs(), context.at_ms).map_err(|error| error.to_string())
}

/// `None` for a result of a node that has left. A range still finds its samples for a while.
fn places(
    handle: &Handle,
    clusters: &[ClusterSelector],
    homes: &Homes,
    results: &[Series],
) -> Vec<Option<Place>> {
    let only = clusters.first().filter(|_| clusters.len() == 1).and_then(ClusterSelector::name);
    let place = |state: &State, Series { labels, .. }: &Series| {
        let instance = labels.get("instance");
        let own =
            || homes.range((instance.to_string(), String::new())..).take_while(|(it, _)| it == instance);
        // An aggregation drops the cluster of a series, which still names only its own hosts.
        let is_home = |cluster: &Name| {
            !labels.get("cluster").is_empty()
                || !labels.get("node").is_empty()
                || own().next().is_none()
                || own().any(|(_, it)| ["", cluster.as_str()].contains(&it.as_str()))
        };
        let (node, cluster) =
            locate(state, labels, |cluster| clusters.iter().any(|it| it.covers(cluster)) && is_home(cluster));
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

fn sample<'a>(labels: impl Iterator<Item = (&'a str, &'a str)>, phase: Phase) -> (Labels, f64) {
    let state = if phase.is_active() { "firing" } else { "pending" };
    (Labels::new(labels.chain([(NAME, ALERTS), ("alertstate", state)])), 1.0)
}
