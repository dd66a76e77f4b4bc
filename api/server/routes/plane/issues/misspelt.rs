//! Finds files and units that a counter names but no host has. They raise no alert, so a typo would look like a service without problems.

use std::collections::BTreeSet;

use rscaler_model::{Counter, CounterSource, Kind, Name, WatchedLog};
use rscaler_planners::issues::{Cause, Issue};
use rscaler_series::KeyRef;
use rscaler_series::labelled::{write_set, write_target};
use rscaler_state::State;

/// Only a host with the file has this metric.
const UNREAD_BYTES: &str = "node_log_unread_bytes";

pub(super) fn files_and_units(state: &State) -> Vec<Issue> {
    let mut found = Vec::new();
    for (name, object) in state.objects_of(Kind::Counter) {
        let Some(counter): Option<&Counter> = object.spec.get() else { continue };
        let CounterSource::Linux(linux) = &counter.source else { continue };
        let options = linux.options();
        let readings = Readings { state, counter: name.as_str() };
        let mut warn = |cause: Cause| found.push(Issue::new(cause).about(Kind::Counter, name));
        for log in &options.logs {
            if linux.filter.accepts(UNREAD_BYTES)
                && let Some(file) = &log.file
                && readings.lack_file(log, file)
            {
                warn(Cause::LogMissing { log: log.name.clone(), file: file.clone() });
            }
        }
        let of_logs = options.logs.iter().filter_map(|log| log.unit.as_ref());
        let units: BTreeSet<_> = options.units.iter().chain(of_logs).collect();
        for unit in units.into_iter().filter(|unit| readings.lack_unit(unit)) {
            warn(Cause::UnitMissing { unit: unit.clone() });
        }
    }
    found
}

/// The last readings of one counter.
struct Readings<'a> {
    state: &'a State,
    counter: &'a str,
}

impl Readings<'_> {
    fn lack_file(&self, log: &WatchedLog, file: &str) -> bool {
        let labels = [("log", log.name.as_str()), ("file", file), ("match", log.pattern.as_str())];
        let unread = label_set(UNREAD_BYTES, labels);
        self.on_all_with(&label_set("node_log_matches_total", labels), |host| !self.has(host, &unread))
    }

    fn lack_unit(&self, unit: &str) -> bool {
        let excuses = [unit.to_string(), format!("{unit}.service")].map(|name| {
            label_set("node_systemd_unit_excused", [("name", name.as_str()), ("reason", "not-found")])
        });
        let systemd = label_set("node_systemd_units", [("state", "failed")]);
        self.on_all_with(&systemd, |host| excuses.iter().any(|excuse| self.has(host, excuse)))
    }

    /// Whether some hosts have the series, and `holds` for each of them.
    fn on_all_with(&self, set: &str, holds: impl Fn(&Name) -> bool) -> bool {
        let all = self.state.objects_of(Kind::Node).map(|(host, _)| host);
        let mut hosts = all.filter(|host| self.has(host, set)).peekable();
        hosts.peek().is_some() && hosts.all(holds)
    }

    /// Whether the host has this series. Ended series of an unreachable host count too, because that host may be the only one with the
    /// file or the unit.
    fn has(&self, name: &Name, set: &str) -> bool {
        let host = name.as_str();
        let store = self.state.series();
        let mut target = String::new();
        write_target(&mut [("instance", host), ("job", self.counter)], &mut target);
        let key =
            KeyRef { counter: self.counter, node: host, target_labels: Some(&target), own_labels: Some(set) };
        store.id(key).is_some_and(|id| {
            store.live_at(id).is_some() || self.state.reachability(name).ssh_fault.is_some()
        })
    }
}

fn label_set<const N: usize>(metric: &str, mut labels: [(&str, &str); N]) -> String {
    let mut set = String::new();
    write_set(metric, &mut labels, &mut set);
    set
}
