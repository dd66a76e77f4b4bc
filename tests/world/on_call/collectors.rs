//! Reads each host and the shop through the route of its peer, and gives second opinions.

use rscaler_command::{
    CheckBatch, CheckReport, Collected, Command, RowSeries, SampleBatch, SampleRow, SampleSource,
};
use rscaler_labels::STALE;
use rscaler_model::{CheckOutput, FailureKind, Name, PeerId, SeriesKey};
use rscaler_planners::opinions::{Answer, Duty, conclude, duty};
use rscaler_series::KeyRef;
use rscaler_series::labelled::{write_set, write_target};
use rscaler_state::State;
use rscaler_state::opinions::site_readers;
use rscaler_state::testing::{BEGIN, name};

use super::Shift;
use super::fleet::{BASTION, Disk, Host, Plugin};
use super::peers::PEERS;
use crate::plane::{wall, web};

type Values = Vec<(SeriesKey, f64)>;

impl Shift {
    pub(super) fn collect(&self) {
        self.peers.apply(Command::Collected(self.peers.read(|state| self.read_hosts(state))));
        let answer = self.fleet.ask_shop(self.peers.read(shop_reader));
        let failure = (answer != Answer::Success).then(|| format!("{answer:?}"));
        self.peers.apply(Command::ClusterReading { counter: name("shop"), cluster: web(), failure });
        // A peer asks in the first round, and the others answer in the second.
        for &peer in PEERS.iter().chain(PEERS) {
            self.give_opinions(peer);
        }
    }

    fn give_opinions(&self, peer: PeerId) {
        let views = self.peers.read(|state| {
            let reads_shop = shop_reader(state) == peer;
            rscaler_observe::opinions::observe(state, peer, &|_, _| reads_shop)
        });
        let mut opinions = Vec::new();
        for (route, view) in views {
            let answer = match route.counter {
                Some(_) => self.fleet.ask_shop(peer),
                None if self.fleet.reaches_host(peer, route.place.as_str()) => Answer::Success,
                None => Answer::Failure,
            };
            let opinion = match duty(&view) {
                Duty::Rest => continue,
                Duty::Report(opinion) => opinion,
                Duty::CrossCheck(pause) if !u64::from(self.fleet.now).is_multiple_of(pause.as_secs()) => {
                    continue;
                }
                Duty::Try | Duty::Retry | Duty::CrossCheck(_) => conclude(&view, answer),
            };
            if opinion != view.own {
                opinions.push((route, opinion));
            }
        }
        if !opinions.is_empty() {
            self.peers.apply(Command::NoteOpinions { peer, opinions });
        }
    }

    fn read_hosts(&self, state: &State) -> Collected {
        let mut collected = Collected { samples: Vec::new(), checks: Vec::new() };
        for (host_name, host) in &self.fleet.hosts {
            let node = name(host_name);
            let Some(assignment) = state.assignment(&node) else { continue };
            let epoch = assignment.epoch;
            let reached = self.fleet.reaches_host(assignment.peer, host_name).then_some(host);
            collected.samples.push(self.samples(state, &node, epoch, reached));
            let counters = ["linux", "raid", "updates"].map(name).into_iter();
            let reports: Vec<_> =
                counters.filter_map(|counter| self.check(state, &node, counter, reached)).collect();
            if !reports.is_empty() {
                collected.checks.push(CheckBatch { node, epoch, reports });
            }
        }
        collected
    }

    /// `None` if the counter is not due, or is calm as before. A missed reading is due when its host returns.
    fn check(
        &self,
        state: &State,
        node: &Name,
        counter: Name,
        reached: Option<&Host>,
    ) -> Option<CheckReport> {
        let last = state.checks_of(node).find(|(checked, _)| **checked == counter).map(|(_, status)| status);
        let is_missed = reached.is_some() && last.is_none_or(|status| status.failure.is_some());
        let is_due = u64::from(self.fleet.now).is_multiple_of(state.counter(&counter)?.interval.as_secs());
        let is_read = state.is_measured(node, &counter) && (is_due || is_missed);
        if !is_read {
            return None;
        }
        let (kind, plugin) = match (reached, counter.as_str()) {
            (None, _) => (Some(FailureKind::Unreachable), None),
            (Some(host), "linux") => {
                let lacks_part = host.has_invalid_text_file || host.disk == Disk::Hanging;
                (lacks_part.then_some(FailureKind::Incomplete), None)
            }
            (Some(host), "raid") => (None, Some(host.raid)),
            (Some(_), _) => (None, Some(Plugin::Ok)),
        };
        if kind.is_none()
            && plugin.unwrap_or_default() == Plugin::Ok
            && last.is_some_and(|status| status.is_calm())
        {
            return None;
        }
        let at = wall(self.fleet.now);
        let output = plugin.map(|plugin| CheckOutput {
            at,
            stdout: format!("{plugin:?}").into_bytes(),
            stderr: Vec::new(),
            exit_code: Some(plugin as i32),
            duration_ms: 1,
        });
        let failure = kind.map(|kind| (kind, format!("{kind:?}")));
        Some(CheckReport {
            counter,
            at,
            failure,
            failures: reached.is_none().into(),
            output,
            facts: Default::default(),
        })
    }

    /// Series that the reading lacks get a stale marker.
    fn samples(&self, state: &State, node: &Name, epoch: u64, reached: Option<&Host>) -> SampleBatch {
        let mut values = reached.map(|host| self.metrics(node, host)).unwrap_or_default();
        values.push((key(node, "up", &[]), f64::from(reached.is_some())));
        let store = state.series();
        for id in store.of_counter_on("linux", node.as_str()) {
            let stored = store.key(id).unwrap().parts();
            if store.live_at(id).is_some() && values.iter().all(|(key, _)| key.parts() != stored) {
                values.push((stored.to_key(), STALE));
            }
        }
        let at = wall(self.fleet.now).0;
        let rows = (0..).zip(&values).map(|(position, (_, value))| SampleRow {
            series: RowSeries::New(position),
            at,
            value: *value,
        });
        SampleBatch {
            source: SampleSource::Collector { node: node.clone(), epoch },
            rows: rows.collect(),
            keys: values.into_iter().map(|(key, _)| key).collect(),
        }
    }

    fn metrics(&self, node: &Name, host: &Host) -> Values {
        let begin = BEGIN as f64;
        let mut values = vec![
            (key(node, "node_time_seconds", &[]), begin + f64::from(self.fleet.now)),
            (key(node, "node_boot_time_seconds", &[]), begin + host.booted.map_or(-86_400.0, f64::from)),
            (key(node, "node_scrape_collector_success", &[("collector", "filesystem")]), 1.0),
        ];
        if node.as_str() == BASTION {
            values.push((key(node, "database_down", &[]), f64::from(self.fleet.shows_database_down())));
            values.push((key(node, "queue_long", &[]), f64::from(self.fleet.is_queue_long())));
        }
        let of_disk: &[(&str, f64)] = match host.disk {
            Disk::Unmounted => &[],
            Disk::Hanging => &[("device_error", 1.0)],
            Disk::Full => {
                &[("device_error", 0.0), ("size_bytes", 100.0), ("free_bytes", 6.0), ("avail_bytes", 6.0)]
            }
        };
        let labels = [("device", "/dev/sdb"), ("fstype", "ext4"), ("mountpoint", "/data")];
        for (metric, value) in of_disk {
            values.push((key(node, &format!("node_filesystem_{metric}"), &labels), *value));
        }
        values
    }
}

fn shop_reader(state: &State) -> PeerId {
    site_readers(state, &name("shop"), &web())[0]
}

fn key(node: &Name, metric: &str, labels: &[(&str, &str)]) -> SeriesKey {
    let mut target = String::new();
    write_target(&mut [("job", "linux"), ("instance", node.as_str())], &mut target);
    let mut set = String::new();
    write_set(metric, &mut labels.to_vec(), &mut set);
    KeyRef::labelled("linux", node.as_str(), &target, &set).to_key()
}
