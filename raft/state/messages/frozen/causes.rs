//! Which alerts inhibited which at earlier feature levels.

use std::cell::Cell;
use std::collections::BTreeSet;

use rscaler_decide::watch::AlarmKey;
use rscaler_model::{Alert, Held, Kind, Name, Notify, Per, Timestamp};

use crate::State;
use crate::messages::alerts::{AlertRow, Seen};
use crate::messages::causes::{HOLD_MAX, Inhibition, Inhibitor, Search, host_interval, worked_at};

/// `depends_on` counts only while its trigger fires, and leaves no mark in the row.
pub(super) fn without_pending_dependencies<'a>(
    state: &'a State,
    trigger: &'a Name,
    notify: &'a Notify,
    searched: &'a Cell<usize>,
) -> Inhibitor<'a> {
    let declared = DeclaredCauses::new(state, notify);
    searched.set(declared.nodes.len());
    let search = Search::new(state, trigger, searched);
    Box::new(move |key: &AlarmKey, row: &mut AlertRow| {
        if search.is_disputed(row) || declared.explain(key, row) {
            return true;
        }
        let grace = |row: &AlertRow| {
            search.grace(row.alert().map(|alert| host_interval(state, alert)).unwrap_or_default())
        };
        row.inhibition = search.inhibition_of(row, row.inhibition.clone(), grace, true);
        row.inhibition.is_some()
    })
}

/// Whether a check needs no SSH, and has worked long after the alert of its host began.
pub(super) fn has_outlived_ssh(
    state: &State,
    node: &Name,
    name: &Name,
    effect: Option<Timestamp>,
    cause: Option<Timestamp>,
) -> bool {
    let Some(counter) = state.counter(name).filter(|counter| counter.needs_only_hostname()) else {
        return false;
    };
    let worked = worked_at(state, node, name).or(effect.map(|at| at - counter.interval));
    worked.zip(cause).is_some_and(|(worked, began)| worked > began + HOLD_MAX)
}

/// The timeline names neither a mute nor a drain.
pub(super) fn note_silence(state: &mut State, id: u64, lasting: &[&Seen]) {
    let cause = lasting.iter().find_map(|seen| seen.row.inhibition.as_ref()).map(note_of);
    if lasting.iter().all(|seen| seen.is_silenced && seen.paging.is_none()) {
        let usual = "nobody is told while it is muted, or while a pack or a trigger in `depends_on` reports its cause";
        state.note_in_incident(id, cause.as_deref().unwrap_or(usual));
    }
}

fn note_of(cause: &Inhibition) -> String {
    let place = cause.node.as_ref().map_or(String::new(), |node| format!(" on {node}"));
    match &cause.trigger {
        Some(trigger) => format!("nobody is told while `{trigger}`{place} reports its cause"),
        None => format!("nobody is told while SSH fails{place}, a jump host that is muted"),
    }
}

/// What the triggers in a `depends_on` fire for.
#[derive(Default)]
struct DeclaredCauses {
    /// One of them fires as a whole.
    is_everywhere: bool,
    nodes: BTreeSet<Name>,
    /// The labels `instance` of their alerts without a node.
    instances: BTreeSet<String>,
}

impl DeclaredCauses {
    fn new(state: &State, notify: &Notify) -> DeclaredCauses {
        let mut causes = DeclaredCauses::default();
        for name in &notify.depends_on {
            let is_whole = state.trigger(name).is_some_and(|it| it.per == Per::Trigger);
            for (subject, _) in state.phases_of(name).filter(|(_, phase)| phase.is_active()) {
                if is_whole {
                    causes.is_everywhere = true;
                    return causes;
                }
                if let Some(node) = state.node_of_subject(subject) {
                    causes.nodes.insert(node);
                } else if let Some(alert) = state.identify(name, subject) {
                    causes.instances.insert(alert.label("instance").to_string());
                }
            }
        }
        causes
    }

    fn explain(&self, key: &AlarmKey, row: &AlertRow) -> bool {
        let (node, instance) =
            row.alert().map_or((key.as_ref(), ""), |it| (it.node.as_ref(), it.label("instance")));
        self.is_everywhere
            || node.map_or_else(|| self.instances.contains(instance), |node| self.nodes.contains(node))
    }
}

/// Before plans, only `depends_on` and the units of packs inhibit alerts.
pub(super) fn inhibitor<'a>(
    state: &'a State,
    trigger: &'a Name,
    notify: &'a Notify,
    _: &'a Cell<usize>,
) -> Inhibitor<'a> {
    let declared =
        if state.has_series_alerts() { DeclaredCauses::new(state, notify) } else { of_alarms(state, notify) };
    let units = units_reported_by_packs(state, trigger, notify);
    Box::new(move |key: &AlarmKey, row: &mut AlertRow| {
        declared.explain(key, row) || row.alert().and_then(unit_of).is_some_and(|it| units.contains(&it))
    })
}

fn of_alarms(state: &State, notify: &Notify) -> DeclaredCauses {
    let mut causes = DeclaredCauses::default();
    for name in &notify.depends_on {
        let alarms = state.triggers.alarms().range((name.clone(), None)..);
        for ((_, unit), alarm) in alarms.take_while(|((of, _), _)| of == name) {
            if alarm.raised || matches!(alarm.held, Some(Held::Maintenance(_))) {
                causes.is_everywhere |= unit.is_none();
                causes.nodes.extend(unit.clone());
            }
        }
    }
    causes
}

fn units_reported_by_packs(state: &State, trigger: &Name, notify: &Notify) -> BTreeSet<(Name, String)> {
    let labels = state.object(Kind::Trigger, trigger).map(|it| &it.meta.labels);
    let is_offered = labels.is_some_and(|it| it.contains_key("suggestion") && !it.contains_key("pack"));
    let mut units = BTreeSet::new();
    if !is_offered || !state.has_evidence() {
        return units;
    }
    for (name, _) in state.objects_of(Kind::Trigger).filter(|(_, it)| it.meta.labels.contains_key("pack")) {
        if state.trigger(name).is_some_and(|it| it.notify.to == notify.to) {
            let active = state.phases_of(name).filter(|(_, phase)| phase.is_active());
            let alerts = active.filter_map(|(subject, _)| state.identify(name, subject));
            units.extend(alerts.filter_map(|it| unit_of(&it)));
        }
    }
    units
}

fn unit_of(alert: &Alert) -> Option<(Name, String)> {
    let unit = alert.labels.get("name").filter(|it| !it.is_empty())?;
    Some((alert.node.clone()?, unit.clone()))
}
