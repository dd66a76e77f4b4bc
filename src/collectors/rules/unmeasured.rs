//! Finds the alerts whose result is missing only because nothing was measured. They stay active, because only a measurement ends an
//! alert. [`rscaler_querier::measured`] decides whether their series were measured. This module adds the rules for alerts: how long
//! one may wait, and what happens after an edit of its trigger.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use rscaler_handle::Handle;
use rscaler_labels::Labels;
use rscaler_model::{
    Alert, EventKind, Expression, Kind, Name, Phase, Revision, Timestamp, Trigger, alerts_counter,
};
use rscaler_promql::{Input, Inputs, Query, StorageError};
use rscaler_querier::Querier;
use rscaler_querier::measured::Vanished;
use rscaler_rules::Rule;
use rscaler_state::{ActiveAlert, State};

/// Failed readings pause a trigger's `for` for this long, or for the length of `for` if that is longer.
const PAUSE_MAX: Duration = Duration::from_secs(900);
const METRIC_BYTES_MAX: usize = 128;

/// Describes an alert that has no result, and stays active because its series was not measured.
pub(super) struct Unmeasured {
    /// When the alert's series was last measured.
    since: Timestamp,
    /// The value for [`Alert::missing`].
    missing: Option<String>,
}

/// The times from which an evaluation derives when an alert last had a result.
struct EvaluationTimes {
    now: Timestamp,
    interval: Duration,
    hold: Duration,
    previous: Option<Timestamp>,
    edited: Timestamp,
    /// Whether this is the first evaluation since the trigger was edited.
    is_first: bool,
}

/// When an alert last had a result.
struct LastSeen {
    at: Timestamp,
    /// Whether an edit of the trigger may have left the alert without its series.
    may_be_lost: bool,
}

/// One evaluation of a trigger.
pub(super) struct TriggerEvaluation<'a> {
    pub(super) handle: &'a Handle,
    pub(super) querier: &'a Querier,
    pub(super) name: &'a Name,
    pub(super) expression: &'a Expression,
    pub(super) rule: &'a Rule,
    pub(super) at: Timestamp,
}

impl TriggerEvaluation<'_> {
    /// Among the alerts that have no result, finds those that stay active, and returns them by their ids.
    pub(super) fn find_unmeasured(
        &self,
        gone: &BTreeMap<u64, ActiveAlert>,
        has_no_results: bool,
    ) -> Result<BTreeMap<u64, Unmeasured>, StorageError> {
        let mut candidates: Vec<_> = gone.iter().collect();
        if candidates.is_empty() {
            return Ok(BTreeMap::new());
        }
        let (times, seen) = self.handle.read(|state| {
            let edited = state.object(Kind::Trigger, self.name).map_or(self.at, |object| object.meta.updated);
            let times = EvaluationTimes {
                now: self.at,
                interval: self.expression.interval,
                hold: state.trigger(self.name).map(|trigger| trigger.hold).unwrap_or_default(),
                previous: self.last_evaluation(state),
                edited,
                is_first: !state.has_evaluated(self.name),
            };
            candidates.retain(|(_, active)| {
                self.is_still_watched(state, active) && may_stay_unmeasured(active, &times)
            });
            let seen: Vec<LastSeen> =
                candidates.iter().map(|(_, active)| last_seen(active, &times)).collect();
            (times, seen)
        });
        let inputs = self.rule.inputs();
        let vanished: Vec<Vanished> =
            candidates.iter().zip(&seen).map(|((_, active), seen)| vanished(&active.alert, seen)).collect();
        let missing = self.querier.find_unmeasured(&inputs, (self.at.0, 0), &vanished)?;
        let has_unmatched_input = seen.iter().any(|last_seen| last_seen.may_be_lost)
            && self.has_unmatched_input(&inputs, has_no_results, times.is_first.then_some(times.edited))?;
        let mut kept = BTreeMap::new();
        for (((id, active), seen), series) in candidates.into_iter().zip(seen).zip(missing) {
            if let Some(series) = series {
                kept.insert(*id, Unmeasured { since: seen.at, missing: describe(&series, &active.alert) });
            } else if has_unmatched_input && seen.may_be_lost && active.phase.is_active() {
                kept.insert(*id, Unmeasured { since: times.edited, missing: None });
            }
        }
        Ok(kept)
    }

    /// Whether the expression, or a side of an `or` in it, matches nothing. `edited` is set at the first evaluation after an edit.
    fn has_unmatched_input(
        &self,
        inputs: &Inputs,
        has_no_results: bool,
        edited: Option<Timestamp>,
    ) -> Result<bool, StorageError> {
        let empty = self.querier.empty_inputs(inputs, self.at.0)?;
        // An alternative that found nothing before the edit, such as a metric of another exporter, is not a mistake of that edit.
        let earlier = edited.map(|edited| self.handle.read(|state| self.selectors_before(state, edited)));
        let is_new = |input: &&Input| match &earlier {
            Some(known) => known.as_ref().is_some_and(|known| !known.contains(&text_of(input))),
            None => true,
        };
        let alternatives = inputs.selectors.iter().filter(|selector| selector.is_alternative).count();
        let lacks_input = empty.iter().any(|selector| !selector.is_alternative)
            || alternatives > 0 && empty.len() == alternatives;
        Ok(empty.iter().filter(|selector| selector.is_alternative).any(is_new)
            || has_no_results
                && (lacks_input || self.rule.joins_nothing(self.querier, self.at.0, &self.querier.options())))
    }

    /// The selectors that the trigger had before an edit, if the audit trail has that.
    fn selectors_before(&self, state: &State, edited: Timestamp) -> Option<BTreeSet<String>> {
        let edit = EventKind::Updated(Kind::Trigger, self.name.clone());
        let mut since_edit = state.events_before(None).take_while(|event| event.at >= edited);
        let Revision::Object(Some(before), _) =
            since_edit.find(|event| event.kind == edit)?.revision.as_ref()?
        else {
            return None;
        };
        let query = Query::parse(&before.spec.get::<Trigger>()?.expression()?.rule.expr).ok()?;
        Some(query.inputs().selectors.iter().map(text_of).collect())
    }

    /// False if the host or the cluster of an alert was removed, or is no longer among the trigger's.
    fn is_still_watched(&self, state: &State, ActiveAlert { alert, .. }: &ActiveAlert) -> bool {
        alert
            .cluster
            .iter()
            .all(|cluster| self.covers(cluster) && state.object(Kind::Cluster, cluster).is_some())
            && alert
                .node
                .iter()
                .all(|node| state.node(node).map(|host| &host.cluster) == alert.cluster.as_ref())
    }

    fn covers(&self, cluster: &Name) -> bool {
        self.expression.clusters.iter().any(|selector| selector.covers(cluster))
    }

    /// Returns the time of the last evaluation, which is known because each evaluation stores the metric `ALERTS`. After a pause of the
    /// control plane, it may be long ago.
    fn last_evaluation(&self, state: &State) -> Option<Timestamp> {
        let store = state.series();
        let times =
            store.of_counter(&alerts_counter(self.name)).into_iter().filter_map(|id| store.live_at(id));
        times.max().map(|last| (Timestamp(last) + self.expression.rule.offset).min(self.at))
    }
}

fn vanished(alert: &Alert, seen: &LastSeen) -> Vanished {
    Vanished {
        labels: Labels::new(alert.labels.iter().map(|(name, value)| (name.as_str(), value.as_str()))),
        seen_ms: seen.at.0,
    }
}

fn text_of(input: &Input) -> String {
    input.matchers.iter().map(|matcher| format!("{} {},", matcher.name(), matcher.value())).collect()
}

/// Describes the missing series. Returns `None` if its metric is unknown, or if it belongs to another cluster, which the alert's viewers may
/// not be allowed to see.
fn describe(series: &Labels, alert: &Alert) -> Option<String> {
    let metric = series.name();
    if metric.is_empty() || alert.cluster.as_ref().is_some_and(|own| own.as_str() != series.get("cluster")) {
        return None;
    }
    let metric = &metric[..metric.floor_char_boundary(METRIC_BYTES_MAX)];
    Some(match Name::new(series.get("node")) {
        Ok(host) => format!("{metric} on {host}"),
        Err(_) => metric.to_string(),
    })
}

/// Returns whether an alert may stay active without a measurement. A firing alert waits for a reading without a time limit. A pending
/// alert starts over after a long pause.
fn may_stay_unmeasured(active: &ActiveAlert, times: &EvaluationTimes) -> bool {
    active.alert.unmeasured_since.is_none_or(|since| survives_gap(active.phase, since, times))
}

fn survives_gap(phase: Phase, since: Timestamp, times: &EvaluationTimes) -> bool {
    phase.is_active() || times.now.since(since) <= times.hold.max(PAUSE_MAX)
}

fn last_seen(active: &ActiveAlert, times: &EvaluationTimes) -> LastSeen {
    let at = match active.phase {
        Phase::Recovering { from, .. } => from - times.interval,
        _ => active.alert.unmeasured_since.or(times.previous).or(active.phase.since()).unwrap_or(times.now),
    };
    // If an edit has left an alert without its series, the alert is marked with exactly the time of that edit.
    LastSeen { at, may_be_lost: times.is_first || at == times.edited }
}

/// Returns a copy of the alert that is marked as not measured. Returns `None` if the alert already has that mark.
pub(super) fn mark_unmeasured(alert: &Alert, gap: &Unmeasured) -> Option<Alert> {
    if alert.unmeasured_since == Some(gap.since) && alert.missing == gap.missing {
        return None;
    }
    let mut marked = alert.clone();
    marked.unmeasured_since = Some(gap.since);
    marked.missing.clone_from(&gap.missing);
    Some(marked)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_gap_pauses_a_pending_alert_for_a_limited_time() {
        let since = Timestamp(0);
        let pending = Phase::Pending { since, gaps: Duration::ZERO };
        let firing = Phase::Firing { held_since: since, since };
        for (phase, hold, gap, stays) in [
            (pending, 300, 900, true),
            (pending, 300, 901, false),
            (pending, 3600, 3600, true),
            (pending, 3600, 3601, false),
            (firing, 300, 86_400, true),
        ] {
            let times = EvaluationTimes {
                now: since + Duration::from_secs(gap),
                interval: Duration::from_secs(30),
                hold: Duration::from_secs(hold),
                previous: None,
                edited: since,
                is_first: false,
            };
            assert_eq!(survives_gap(phase, since, &times), stays, "{phase:?} {hold} {gap}");
        }
    }
}
