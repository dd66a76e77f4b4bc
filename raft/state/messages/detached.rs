//! The alerts of a host that was renamed, or dropped by an inventory. Neither shows that the fault is over, so their rows are
//! *detached* from the trigger's subjects, and go on firing without reminders.
//!
//! | Then | The alert |
//! | --- | --- |
//! | the trigger finds the same fault on the host | continues, with its incident and acknowledgement |
//! | the host is read for a while, and the trigger finds nothing | has recovered |
//! | a day passes, or the trigger no longer applies | ends as no longer watched |

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use rscaler_decide::hold::FRESH_INTERVALS;
use rscaler_decide::watch::AlarmKey;
use rscaler_model::{Alert, Elapsed, Name, Subject, Timestamp, Trigger, key_for, stored};
use serde::{Deserialize, Serialize};

use super::alerts::{AlertRow, Phase};
use crate::State;
use crate::incidents::set_host;
use crate::limits::KEPT_FOR;

/// The longest wait for new readings before a detached alert of an expression recovers. The state can't tell which counters an expression
/// reads, so it waits for several readings of every counter.
const READINGS_WAIT_MAX: Duration = Duration::from_secs(300);

#[stored(fields = 2)]
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(crate) struct Detached {
    pub(crate) since: Elapsed,
    /// Since when the host has had readings again, without any pending alert.
    pub(crate) clear_since: Option<Elapsed>,
}

/// Returns the key of a detached row. The key is derived from the alert's labels, because a host that returns may get other subjects.
fn key_of(subject: &Subject, alert: &Alert) -> AlarmKey {
    let condition = match subject {
        Subject::Series { condition, .. } | Subject::Silence { condition, .. } => Some(*condition),
        _ => None,
    };
    Some(key_for(&("detached", &alert.node, condition, alert.label("job"), alert.own_labels())))
}

/// Whether a row's host was dropped, and has not returned under any name.
pub(super) fn is_dropped(state: &State, row: &AlertRow) -> bool {
    row.detached.is_some() && row.detail.node.as_ref().is_some_and(|node| state.node(node).is_none())
}

/// Removes the firing rows that `is_wanted` chooses, and returns each with its trigger.
fn take_rows(state: &mut State, is_wanted: impl Fn(&Name, &AlertRow) -> bool) -> Vec<(Name, AlertRow)> {
    let mut keys = Vec::new();
    for (key, row) in state.messages.alerts.iter() {
        if row.open_series().is_some() && row.detail.node.as_ref().is_some_and(|node| is_wanted(node, row)) {
            keys.push(key.clone());
        }
    }
    let rows = keys.into_iter().filter_map(|key| Some((state.messages.alerts.remove(&key)?, key.0)));
    rows.map(|(row, trigger)| (trigger, Arc::unwrap_or_clone(row))).collect()
}

/// Detaches the firing alerts of these hosts.
pub(crate) fn detach(state: &mut State, hosts: &BTreeSet<Name>) {
    if hosts.is_empty() {
        return;
    }
    let mut subjects = BTreeMap::<Name, Vec<Subject>>::new();
    for (trigger, mut row) in take_rows(state, |node, row| hosts.contains(node) && row.detached.is_none()) {
        row.detached = Some(Detached { since: state.globals.clock.elapsed, clear_since: None });
        let Some(series) = &row.series else { continue };
        subjects.entry(trigger.clone()).or_default().push(series.subject.clone());
        state.messages.alerts.insert((trigger, key_of(&series.subject, &series.alert)), row);
    }
    for (trigger, mut subjects) in subjects {
        subjects.retain(|subject| state.phase_of(&trigger, subject).is_active());
        if !subjects.is_empty() {
            state.forget_subjects(&trigger, subjects.into_iter());
        }
    }
}

/// Moves detached alerts and their incidents from the old names of hosts to the new ones.
pub(crate) fn rename(state: &mut State, names: &BTreeMap<Name, Name>) {
    if names.iter().all(|(old, new)| old == new) {
        return;
    }
    let mut incidents = BTreeMap::new();
    for (trigger, mut row) in take_rows(state, |node, row| names.contains_key(node) && row.detached.is_some())
    {
        let Some(new) = row.detail.node.as_ref().and_then(|old| names.get(old)) else { continue };
        incidents.extend(state.incident_of_row(&trigger, &row).map(|id| (id, new.clone())));
        row.detail.node = Some(new.clone());
        let Some(series) = &mut row.series else { continue };
        set_host(Arc::make_mut(&mut series.alert), new);
        let key = key_of(&series.subject, &series.alert);
        state.messages.alerts.insert((trigger, key), row);
    }
    state.move_incidents(&incidents);
}

/// Ends the detached alerts of a host as no longer watched.
pub(crate) fn end(state: &mut State, host: &Name) {
    for (trigger, mut row) in take_rows(state, |node, row| node == host && row.detached.is_some()) {
        mark_unwatched(&mut row, state.globals.clock.wall);
        let Some(series) = &row.series else { continue };
        state.messages.alerts.insert((trigger, key_of(&series.subject, &series.alert)), row);
    }
}

fn mark_unwatched(row: &mut AlertRow, now: Timestamp) {
    row.phase = Phase::Ok;
    row.is_unwatched = true;
    row.series.iter_mut().for_each(|series| series.ended = Some(now));
}

/// Moves a subject's detached row to `key`, so that the alert is not reported as new. Called before the alert is stored under `key`.
pub(super) fn reattach(state: &mut State, trigger: &Name, key: &AlarmKey, subject: &Subject, alert: &Alert) {
    // Return early if the alert has no incident, because every detached alert has one and this lookup is cheaper than the hash.
    if state.incident_of_alert(trigger, alert).is_none() {
        return;
    }
    let old = (trigger.clone(), key_of(subject, alert));
    if let Some(row) = state.messages.alerts.get(&old).cloned() {
        state.messages.alerts.remove(&old);
        state.messages.alerts.insert_shared((trigger.clone(), key.clone()), row);
    }
}

/// Ends the detached alerts of a trigger that have recovered, or are no longer watched.
pub(super) fn review(state: &mut State, name: &Name) {
    let open = state.rows_of(name).filter(|(_, row)| row.open_series().is_some());
    let rows: Vec<_> =
        open.filter_map(|(key, row)| Some((row.detached?, key.clone(), Arc::clone(row)))).collect();
    if rows.is_empty() {
        return;
    }
    let clock = state.globals.clock;
    let pending = state.phases_of(name).filter(|(_, phase)| !phase.is_active());
    let pending: BTreeSet<Name> = pending.filter_map(|(subject, _)| state.node_of_subject(subject)).collect();
    for (detached, key, row) in rows {
        let Some(node) = &row.detail.node else { continue };
        let row_key = (name.clone(), key);
        let wait = match state.trigger(name).filter(|trigger| still_applies(state, trigger, node)) {
            Some(trigger) if clock.elapsed.since(detached.since) < KEPT_FOR => {
                time_to_find(state, trigger, node)
            }
            _ => {
                if let Some(row) = state.messages.alerts.get_mut(&row_key) {
                    mark_unwatched(row, clock.wall);
                }
                continue;
            }
        };
        let is_clear = wait.is_some() && !pending.contains(node);
        let clear_since = is_clear.then(|| detached.clear_since.unwrap_or(clock.elapsed));
        if clear_since.zip(wait).is_some_and(|(since, wait)| clock.elapsed.since(since) >= wait) {
            state.lower(name, &row_key.1);
        } else if clear_since != detached.clear_since
            && let Some(row) = state.messages.alerts.get_mut(&row_key)
        {
            row.detached = Some(Detached { clear_since, ..detached });
        }
        if state.node(node).is_none()
            && let Some(id) = state.incident_of_row(name, &row)
            && row.reported != Phase::Ok
        {
            let note = "its inventory no longer lists the host. The incident stays open for a day, unless the host recovers or you close it";
            state.note_in_incident(id, note);
        }
    }
}

/// Whether a trigger is enabled and covers the host. A host that no longer exists counts as covered.
fn still_applies(state: &State, trigger: &Trigger, node: &Name) -> bool {
    trigger.enabled && state.node(node).is_none_or(|host| trigger.covers(&host.cluster))
}

/// How long a trigger may need to find a fault on a host. `None` while the host lacks the readings for that.
fn time_to_find(state: &State, trigger: &Trigger, node: &Name) -> Option<Duration> {
    let host = state.node(node)?;
    let Some(expression) = trigger.expression() else {
        let now = state.globals.clock.wall.0;
        let mut longest = Duration::ZERO;
        for condition in trigger.when() {
            let fresh_for = state.counter(&condition.counter)?.interval * FRESH_INTERVALS;
            let series = state.series.of_counter_on(condition.counter.as_str(), node.as_str());
            let latest = series.into_iter().filter_map(|id| state.series.live_at(id)).max()?;
            if now - latest >= fresh_for.as_millis() as i64 {
                return None;
            }
            longest = longest.max(fresh_for);
        }
        return Some(longest);
    };
    let mut longest = Duration::ZERO;
    for (name, counter) in state.counters_of(&host.cluster) {
        let is_good = state.checks_of(node).any(|(of, check)| of == name && check.failure.is_none());
        if counter.is_read_on(host) && !is_good {
            return None;
        }
        longest = longest.max(counter.interval);
    }
    Some((longest * FRESH_INTERVALS).min(READINGS_WAIT_MAX) + expression.interval * FRESH_INTERVALS)
}
