//! Finds the times when hosts were in maintenance. Windows that were later changed or deleted are taken from the audit trail.

use std::collections::HashMap;
use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;

use rscaler_model::{
    Event, Kind, MaintenanceWindow, Name, Object, Recurrence, Revision, Timestamp, WindowScope,
};
use rscaler_promql::StorageError;
use rscaler_types::cron::Calendar;

use super::hosts::Stay;
use super::periods::Periods;
use super::series::failed;
use crate::{AT_ONCE, Querier};

/// At most this many openings of one recurring window are considered in a period.
const OPENINGS_MAX: usize = 100_000;
/// A mute that should begin at once may have a `from` up to this much before the time when it was stored, because the clock of its client
/// may be fast.
const CLOCK_MARGIN: Duration = Duration::from_secs(120);

/// The windows that were open in a period, each with those times.
pub(super) struct Maintenance(Vec<(WindowScope, Periods)>);

/// A version of a window, and the time for which it counts.
struct Version {
    object: Arc<Object>,
    counts: Range<i64>,
}

impl Maintenance {
    pub(super) fn read(querier: &Querier, period: &Range<i64>) -> Result<Maintenance, StorageError> {
        let mut windows = Vec::new();
        for Version { object, counts } in stored(querier)?.into_iter().chain(replaced(querier)?) {
            // A window that only holds back messages or steps is ignored, because triggers still fire during it.
            let Some(window) = object.spec.get::<MaintenanceWindow>().filter(|window| window.only.is_none())
            else {
                continue;
            };
            querier.check_time()?;
            let open = openings(window, counts.start.max(period.start)..counts.end.min(period.end))?;
            if open.start().is_some() {
                windows.push((window.scope.clone(), open));
            }
        }
        Ok(Maintenance(windows))
    }

    /// The times within `bounds` at which a window covered the whole host.
    pub(super) fn of(&self, node: &Name, stay: &Stay, bounds: Range<i64>) -> Vec<Range<i64>> {
        let mut of_alerts = stay.labels.clone();
        of_alerts.insert("node".to_string(), node.to_string());
        of_alerts.insert("cluster".to_string(), stay.cluster.to_string());
        let covering = self.0.iter().filter(|(scope, _)| match scope {
            WindowScope::Cluster(cluster) => *cluster == stay.cluster,
            WindowScope::Node(name) => name == node,
            WindowScope::Labels(selector) => selector.matches(&stay.labels),
            // With a condition such as `severity!=critical`, some of the host's alerts still fire.
            WindowScope::Alerts(selector) => {
                selector.0.iter().all(|(key, _)| of_alerts.contains_key(key)) && selector.matches(&of_alerts)
            }
            WindowScope::Trigger(_) => false,
        });
        covering.flat_map(|(_, open)| open.within(bounds.clone())).collect()
    }
}

/// Returns the current version of each window. It applies from its `from`, even if it was entered later. A recurring window may have no
/// `from`, or an edit may have changed its times. It then applies from the time when it was stored.
fn stored(querier: &Querier) -> Result<Vec<Version>, StorageError> {
    querier.step(|state| {
        state.objects_of(Kind::MaintenanceWindow).filter_map(|(_, object)| stored_version(object)).collect()
    })
}

fn stored_version(object: &Arc<Object>) -> Option<Version> {
    let window = object.spec.get::<MaintenanceWindow>()?;
    let names_its_past = window.recurrence.is_none() || (window.from.0 > 0 && object.meta.version == 1);
    let mut writes = [object.meta.updated, object.meta.created].into_iter();
    let begins = writes.find(|at| (window.from..=window.from + CLOCK_MARGIN).contains(at));
    let since = if names_its_past { begins.unwrap_or(window.from) } else { object.meta.updated };
    Some(Version { object: Arc::clone(object), counts: since.0..i64::MAX })
}

/// Returns the earlier versions of windows. Each applies for the time during which it was stored.
fn replaced(querier: &Querier) -> Result<Vec<Version>, StorageError> {
    let mut versions = Vec::new();
    let mut next_change = HashMap::<Name, Timestamp>::new();
    for event in changes_of_windows(querier)? {
        let Some((_, name)) = event.kind.changed_object() else { continue };
        let ended = next_change.insert(name.clone(), event.at);
        let Some(Revision::Object(before, after)) = &event.revision else { continue };
        // Use the versions both before and after the change. The trail may have lost the creation, and it has no details if rscaler has
        // deleted the window with its host.
        for (object, ended) in [(before, Some(event.at)), (after, ended)] {
            if let (Some(object), Some(ended)) = (object, ended) {
                versions.push(Version { object: Arc::clone(object), counts: object.meta.updated.0..ended.0 });
            }
        }
    }
    Ok(versions)
}

/// Returns the changes of maintenance windows from the audit trail, the newest first.
fn changes_of_windows(querier: &Querier) -> Result<Vec<Arc<Event>>, StorageError> {
    let mut changes = Vec::new();
    let mut before = None;
    loop {
        before = querier.step(|state| {
            let mut oldest = None;
            for event in state.events_before(before).take(AT_ONCE) {
                if matches!(event.kind.changed_object(), Some((Kind::MaintenanceWindow, _))) {
                    changes.push(Arc::clone(event));
                }
                oldest = Some(event.id);
            }
            oldest
        })?;
        if before.is_none() {
            return Ok(changes);
        }
    }
}

fn openings(window: &MaintenanceWindow, bounds: Range<i64>) -> Result<Periods, StorageError> {
    let bounds = bounds.start.max(window.from.0)..bounds.end.min(window.to.0);
    let Some(Recurrence { times, length }) = &window.recurrence else {
        return Ok(std::iter::once(bounds).collect());
    };
    let Ok(calendar) = Calendar::new(times) else { return Ok(Periods::default()) };
    let starts = calendar.after(Timestamp(bounds.start) - *length).take_while(|start| start.0 < bounds.end);
    let starts: Vec<Timestamp> = starts.take(OPENINGS_MAX + 1).collect();
    if starts.len() > OPENINGS_MAX {
        return Err(failed("a maintenance window opens more than 100,000 times: choose a shorter period"));
    }
    Ok(starts
        .into_iter()
        .map(|start| start.0.max(bounds.start)..(start + *length).0.min(bounds.end))
        .collect())
}
