//! Finds out whether a series has ended in a part of a reading that succeeded, although another part has failed.
//!
//! The reading's other series, such as `up`, show which parts succeeded. If a counter drops these, its whole reading counts as failed.

use rscaler_model::{CounterSource, Name, SeriesId};
use rscaler_series::labelled::{read_set, write_set};
use rscaler_series::{KeyRef, SeriesStore};
use rscaler_state::servers::{self, Health};
use rscaler_state::{State, is_marked_unmeasured};

const DEVICE_ERROR: &str = "node_filesystem_device_error";
const FILE_TIME: &str = "node_textfile_mtime_seconds";
/// The prefixes of the Linux metrics whose series can appear and disappear, each with the collector groups that read them.
const LINUX_GROUPS: &[(&str, &[&str])] = &[
    ("node_bonding_", &["bonding"]),
    ("node_cgroup_", &["cgroups"]),
    ("node_cpu_", &["cpu", "cpufreq"]),
    ("node_disk_", &["diskstats"]),
    ("node_filesystem_", &["filesystem"]),
    ("node_hwmon_", &["hwmon"]),
    ("node_md_", &["mdadm"]),
    ("node_network_", &["netdev", "netclass"]),
    ("node_power_supply_", &["powersupplyclass"]),
    ("node_program_", &["programs"]),
    ("node_systemd_", &["systemd"]),
    ("node_thermal_zone_", &["thermal_zone"]),
];

/// Whether a series has ended, and the last reading has read the part that would contain it.
pub(super) fn has_ended_in_successful_part(state: &State, id: SeriesId) -> bool {
    let store = state.series();
    let Some(key) = store.key(id) else { return false };
    let Some((ended_ms, _)) = store.latest(id) else { return false };
    if store.live_at(id).is_some() {
        return false;
    }
    let series = EndedSeries { store, key: key.parts(), ended_ms };
    let Ok(counter) = Name::new(&key.counter) else { return false };
    match state.counter(&counter).map(|counter| &counter.source) {
        Some(CounterSource::Linux(_)) => series.was_read_on_linux(),
        Some(CounterSource::Jvm(_) | CounterSource::Ssh(_)) => series.was_server_read(state, &counter),
        // A query counter checks each missing result, so its marker is valid even if some of the host's checks fail.
        Some(CounterSource::Query(_)) => {
            key.parts().owner().node().is_some() && !is_marked_unmeasured(state, id)
        }
        _ => false,
    }
}

struct EndedSeries<'a> {
    store: &'a SeriesStore,
    key: KeyRef<'a>,
    ended_ms: i64,
}

impl EndedSeries<'_> {
    /// Returns whether the server or JVM of this series was read or is no longer watched, and the reading has failed for another server.
    fn was_server_read(&self, state: &State, counter: &Name) -> bool {
        let Ok(host) = Name::new(self.key.node) else { return false };
        let jvm = self.label("instance").and_then(|instance| Some(instance.split_once('/')?.1));
        let Some(own) = jvm.or(servers::of_series(self.key)).or(self.label("engine")) else { return false };
        let all = servers::last_read(state, &host, counter);
        let is_read = self.sibling("up", &mut []) == Some(1.0);
        all.iter().any(|part| part.health.is_failure())
            && match all.iter().find(|part| part.name == own) {
                Some(server) => is_read && server.health == Health::Up,
                // Each JVM has its own `up`, which ends with it.
                None => is_read || jvm.is_some(),
            }
    }

    fn label(&self, wanted: &str) -> Option<&str> {
        self.key.labels().find(|(label, _)| *label == wanted).map(|(_, value)| value)
    }

    fn was_read_on_linux(&self) -> bool {
        let metric = self.key.metric();
        match LINUX_GROUPS.iter().find(|(prefix, _)| metric.starts_with(*prefix)) {
            Some(("node_filesystem_", groups)) => self.have_succeeded(groups) && self.was_mount_read(),
            Some((_, groups)) => self.have_succeeded(groups),
            None if metric.starts_with("node_") || metric.starts_with("namedprocess_") => false,
            None => self.have_succeeded(&["textfile"]) && self.was_text_file_read(),
        }
    }

    /// Whether at least one of these collector groups has run, and all that ran have succeeded. Groups that the counter does not collect
    /// are ignored.
    fn have_succeeded(&self, groups: &[&str]) -> bool {
        let results: Vec<f64> = groups
            .iter()
            .filter_map(|group| self.sibling("node_scrape_collector_success", &mut [("collector", *group)]))
            .collect();
        !results.is_empty() && results.iter().all(|success| *success == 1.0)
    }

    /// Whether the series' file system was read or is unmounted. One that hangs is still reported, with an error.
    fn was_mount_read(&self) -> bool {
        let (_, labels) = read_set(self.key.label_set().unwrap_or_default());
        let error = self.sibling_id(DEVICE_ERROR, &mut Vec::from_iter(labels.iter()));
        error.is_some_and(|id| self.live_value(id) != Some(1.0))
    }

    /// Whether the text file of this series was read. A series does not name its file, so this checks that no file's own series ended at
    /// the same time, which happens when a file becomes invalid.
    fn was_text_file_read(&self) -> bool {
        if self.sibling("node_textfile_scrape_error", &mut []) == Some(0.0) {
            return true;
        }
        let mut files = self.store.of_counter_on(self.key.counter, self.key.node);
        files.retain(|id| self.store.key(*id).is_some_and(|key| key.parts().metric() == FILE_TIME));
        let ended_files = files.iter().filter(|id| self.store.live_at(**id).is_none());
        let mut ends = ended_files.filter_map(|id| self.store.latest(*id));
        !files.is_empty() && ends.all(|(at_ms, _)| at_ms != self.ended_ms)
    }

    /// The current value of another series of the same target.
    fn sibling(&self, metric: &str, labels: &mut [(&str, &str)]) -> Option<f64> {
        self.live_value(self.sibling_id(metric, labels)?)
    }

    fn sibling_id(&self, metric: &str, labels: &mut [(&str, &str)]) -> Option<SeriesId> {
        let mut set = String::new();
        write_set(metric, labels, &mut set);
        self.store.id(KeyRef::labelled(self.key.counter, self.key.node, self.key.target()?, &set))
    }

    /// Returns the current value of a series, unless it is older than `ended_ms`. A large reading is stored in several entries, so an
    /// older value may still be from the previous reading.
    fn live_value(&self, id: SeriesId) -> Option<f64> {
        self.store.live_at(id)?;
        let (at_ms, value) = self.store.latest(id)?;
        (at_ms >= self.ended_ms).then_some(value)
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use rscaler_labels::STALE;
    use rscaler_series::labelled::write_target;
    use rscaler_series::{At, Sample};

    use super::*;

    const NOW: At = At { index: 1, now_ms: 20_000 };

    /// Adds a series that was 1 in the reading before.
    fn add(store: &mut SeriesStore, metric: &str, label: (&str, &str), now: f64) -> SeriesId {
        let mut target = String::new();
        write_target(&mut [("job", "linux")], &mut target);
        let mut set = String::new();
        write_set(metric, &mut [label], &mut set);
        let series = store.intern(NOW, KeyRef::labelled("linux", "web01", &target, &set)).unwrap();
        for (t_ms, value) in [(10_000, 1.0), (NOW.now_ms, now)] {
            _ = store.append(NOW, [Sample { series, t_ms, value }]);
        }
        series
    }

    #[test]
    fn a_series_of_a_text_file_is_gone_only_if_no_file_has_failed_with_it() {
        for (success, file_time, was_read) in [(1.0, 5.0, true), (1.0, STALE, false), (0.0, 5.0, false)] {
            let mut store = SeriesStore::new();
            add(&mut store, "node_scrape_collector_success", ("collector", "textfile"), success);
            add(&mut store, FILE_TIME, ("file", "backup.prom"), file_time);
            let id = add(&mut store, "backup_failed", ("plan", "daily"), STALE);
            let series =
                EndedSeries { store: &store, key: store.key(id).unwrap().parts(), ended_ms: NOW.now_ms };
            assert_eq!(series.was_read_on_linux(), was_read, "{success} {file_time}");
        }
    }
}
