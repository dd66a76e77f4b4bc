//! Observes rules, notification routes and receivers.

use std::collections::BTreeMap;

use rscaler_model::{EntryKind, Kind, Name, RunState, Severity};
use rscaler_planners::issues::finders::triggers::{FailingReceiver, Rule, Triggers};
use rscaler_state::State;

pub(super) fn observe(state: &State) -> Triggers {
    let triggers = state.objects_of(Kind::Trigger).map(|(name, _)| name);
    let unmatched = triggers.filter(|name| {
        state.blind_since(name).is_some() && state.current_incidents_of(name).next().is_some()
    });
    let receivers = state.delivery_issues().into_iter().map(|(name, failure)| FailingReceiver {
        name,
        since: failure.since,
        why: failure.reason,
        run: failure.run,
        has_run_failed: failure
            .run
            .and_then(|run| state.run(run))
            .is_some_and(|run| run.state == RunState::Failed),
        waiting: failure.waiting,
    });
    Triggers {
        unrouted: unrouted(state),
        unmatched_conditions: unmatched.cloned().collect(),
        rules: rules(state),
        receivers: receivers.collect(),
    }
}

fn unrouted(state: &State) -> BTreeMap<Name, u64> {
    if state.settings().routes.is_empty() {
        return BTreeMap::new();
    }
    let unrouted = state.current_incidents().filter(|(_, incident)| {
        incident.end.is_none()
            && incident.alert.severity() != Severity::Info
            && incident.entries_of(EntryKind::Message).next().is_none()
            && state.reaches_receiver(&incident.trigger, &incident.alert) == Some(false)
    });
    unrouted.map(|(id, incident)| (incident.trigger.clone(), id)).collect()
}

fn rules(state: &State) -> Vec<Rule> {
    let mut rules = Vec::new();
    for kind in [Kind::Trigger, Kind::Counter] {
        for (name, object) in state.objects_of(kind) {
            let Some(progress) = rscaler_state::plans::last_evaluation(state, kind, name) else { continue };
            rules.push(Rule {
                kind,
                name: name.clone(),
                edited: object.meta.updated,
                is_current: progress.version == (object.meta.uid, object.meta.version),
                health: progress.health.clone(),
                health_since: progress.since,
                has_open_incident: kind == Kind::Trigger
                    && state.current_incidents_of(name).any(|(_, incident)| incident.end.is_none()),
            });
        }
    }
    rules
}
