//! The metric `rscaler_planned_reboot`: the hosts that have booted recently, and were in maintenance then or since.
//!
//! A mute or a drain that has ended is no longer in the state, so it is looked up in the recent events.

use std::collections::BTreeMap;
use std::time::Duration;

use rscaler_labels::{Labels, NAME};
use rscaler_model::{
    ALERT_NAME, ActionKind, Alert, CounterSource, FactType, Kind, MaintenanceWindow, Name, Revision,
    Timestamp, WindowPart, WindowScope,
};
use rscaler_promql::StorageError;
use rscaler_series::KeyRef;
use rscaler_series::labelled::{write_set, write_target};
use rscaler_state::State;
use rscaler_types::cron::Calendar;

use crate::{Owner, Querier};

/// 1 for 20 minutes after a host's boot, if a run rebooted the host, or it was muted, cordoned or drained during or after the boot.
pub(crate) const METRIC: &str = "rscaler_planned_reboot";
/// The offered trigger that reports a reboot for ten minutes.
const TRIGGER: &str = "reboot";
const RECENT: Duration = Duration::from_secs(20 * 60);
/// How long after the end of a rebooting script a boot still counts as planned. The script ends before its host has booted.
const BOOT_TIME_MAX: Duration = Duration::from_secs(300);
/// Limits how many events, runs, and tasks of a step are searched.
const SEARCHED_MAX: usize = 20_000;
const HOSTS_AT_ONCE: usize = 256;

impl Querier {
    pub(crate) fn planned_reboots(&self) -> Result<Vec<Labels>, StorageError> {
        let hosts: Vec<Name> =
            self.step(|state| state.objects_of(Kind::Node).map(|(name, _)| name.clone()).collect())?;
        let mut boots = Vec::new();
        for some in hosts.chunks(HOSTS_AT_ONCE) {
            boots.extend(self.step(|state| recent_boots(state, some))?);
        }
        if boots.is_empty() {
            return Ok(Vec::new());
        }
        let maintenance = self.step(Maintenance::recent)?;
        let mut planned = Vec::new();
        for (host, booted) in &boots {
            planned.extend(self.step(|state| {
                let cluster = &state.node(host)?.cluster;
                let is_shown = (self.sees)(state, Owner::Node(host, cluster))
                    && maintenance.covers(state, host, cluster, *booted);
                let labels = [(NAME, METRIC), ("node", host.as_str()), ("cluster", cluster.as_str())];
                is_shown.then(|| Labels::new(labels))
            })?);
        }
        Ok(planned)
    }
}

fn recent_boots(state: &State, hosts: &[Name]) -> BTreeMap<Name, Timestamp> {
    let mut boots = BTreeMap::new();
    for (counter, _) in state.objects_of(Kind::Counter) {
        if !state.counter(counter).is_some_and(|counter| matches!(counter.source, CounterSource::Linux(_))) {
            continue;
        }
        for host in hosts {
            let booted = boot_time(state, counter, host).filter(|at| state.clock().wall.since(*at) < RECENT);
            boots.extend(booted.map(|at| (host.clone(), at)));
        }
    }
    boots
}

/// Returns the host's boot time on the control plane's clock, because the host's clock may be wrong after a boot.
fn boot_time(state: &State, counter: &Name, host: &Name) -> Option<Timestamp> {
    let (at_ms, time) = last_value(state, counter, host, "node_time_seconds")?;
    let (_, booted) = last_value(state, counter, host, "node_boot_time_seconds")?;
    Some(Timestamp(at_ms.checked_sub(((time - booted) * 1000.0) as i64)?.clamp(0, at_ms.max(0))))
}

fn last_value(state: &State, counter: &Name, host: &Name, metric: &str) -> Option<(i64, f64)> {
    let mut target = String::new();
    write_target(&mut [("job", counter.as_str()), ("instance", host.as_str())], &mut target);
    let mut set = String::new();
    write_set(metric, &mut [], &mut set);
    let store = state.series();
    let id = store.id(KeyRef::labelled(counter.as_str(), host.as_str(), &target, &set))?;
    store.latest(id).filter(|(_, value)| value.is_finite())
}

/// The times until which hosts were in maintenance.
#[derive(Default)]
struct Maintenance {
    hosts: BTreeMap<Name, Timestamp>,
    windows: Vec<(WindowScope, Timestamp)>,
}

impl Maintenance {
    fn recent(state: &State) -> Maintenance {
        let now = state.clock().wall;
        let mut found = Maintenance::default();
        for (_, window) in state.maintenance_windows() {
            found.add_window(window, now);
        }
        for event in
            state.events_before(None).take(SEARCHED_MAX).take_while(|event| now.since(event.at) < RECENT)
        {
            if let Some(Revision::Object(Some(before), _)) = &event.revision
                && let Some(window) = before.spec.get::<MaintenanceWindow>()
            {
                found.add_window(window, event.at);
            }
            if let Some(fact) = &event.fact
                && matches!(fact.kind, FactType::HostUndrained | FactType::HostUncordoned)
            {
                found.add_host(fact.host.as_ref(), event.at);
            }
        }
        found.add_reboot_steps(state, now);
        found
    }

    fn add_host(&mut self, host: Option<&Name>, until: Timestamp) {
        let Some(host) = host else { return };
        let known = self.hosts.entry(host.clone()).or_insert(until);
        *known = until.max(*known);
    }

    fn add_window(&mut self, window: &MaintenanceWindow, existed_until: Timestamp) {
        if window.only != Some(WindowPart::Steps)
            && let Some(until) = last_open(window, existed_until)
        {
            self.windows.push((window.scope.clone(), until));
        }
    }

    fn add_reboot_steps(&mut self, state: &State, now: Timestamp) {
        let runs = state.runs_before(None).take(SEARCHED_MAX);
        let recent = runs.filter(|run| run.finished.is_none_or(|at| now.since(at) < RECENT));
        for step in recent.flat_map(|run| run.steps.iter()) {
            let delay = match state.plan(&step.plan) {
                Some(action) if matches!(action.kind, ActionKind::Reboot(_)) => Duration::ZERO,
                Some(action) if action.has_rebooting_script() => BOOT_TIME_MAX,
                _ => continue,
            };
            let tasks = step.all_tasks().take(SEARCHED_MAX).filter_map(|id| state.task(id));
            for task in tasks.filter(|task| task.started.is_some()) {
                self.add_host(task.node.as_ref(), task.finished.unwrap_or(now) + delay);
            }
        }
    }

    fn covers(&self, state: &State, host: &Name, cluster: &Name, booted: Timestamp) -> bool {
        let mut windows = self.windows.iter().filter(|(_, until)| *until >= booted);
        state.cordon(host).is_some()
            || state.turn_of(host).is_some()
            || self.hosts.get(host).is_some_and(|until| *until >= booted)
            || windows.any(|(scope, _)| mutes_reboot(state, scope, host, cluster))
    }
}

/// The last moment up to `until` at which a window was open.
fn last_open(window: &MaintenanceWindow, until: Timestamp) -> Option<Timestamp> {
    let mut end = window.to.min(until);
    if let Some(recurrence) = &window.recurrence {
        let calendar = Calendar::new(&recurrence.times).ok()?;
        let first = calendar.after(end - recurrence.length - RECENT).next().filter(|first| *first <= end)?;
        let last = calendar.latest(first, end, 1).pop().unwrap_or(first);
        end = end.min(last + recurrence.length);
    }
    (window.from <= end).then_some(end)
}

fn mutes_reboot(state: &State, scope: &WindowScope, host: &Name, cluster: &Name) -> bool {
    match scope {
        WindowScope::Cluster(name) => name == cluster,
        WindowScope::Node(name) => name == host,
        WindowScope::Trigger(name) => name.as_str() == TRIGGER,
        WindowScope::Labels(selector) => {
            state.object(Kind::Node, host).is_some_and(|object| selector.matches(&object.meta.labels))
        }
        WindowScope::Alerts(selector) => {
            let mut alert = Alert::new([(ALERT_NAME.to_string(), TRIGGER.to_string())].into(), None);
            alert.node = Some(host.clone());
            alert.cluster = Some(cluster.clone());
            selector.matches(&state.matched_labels(&alert))
        }
    }
}

#[cfg(test)]
mod tests {
    use rscaler_model::{Recurrence, Times};

    use super::*;

    fn minute(minutes: i64) -> Timestamp {
        Timestamp(minutes * 60_000)
    }

    #[test]
    fn a_recurring_mute_counts_until_the_end_of_a_recent_opening() {
        let hourly =
            Recurrence { times: Times::Every(Duration::from_secs(3600)), length: Duration::from_secs(600) };
        let window = MaintenanceWindow {
            scope: WindowScope::Node(Name::first()),
            from: minute(100),
            to: minute(1000),
            reason: String::new(),
            only: None,
            recurrence: Some(hourly),
        };
        for (now, expected) in [(65, None), (125, Some(125)), (140, Some(130)), (170, None)] {
            assert_eq!(last_open(&window, minute(now)), expected.map(minute), "{now}");
        }
    }
}
