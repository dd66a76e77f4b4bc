//! Reads the site as collectors do, and evaluates the cluster's expressions with the real querier.

use std::sync::Arc;
use std::time::Instant;

use rand::Rng;
use rscaler_command::{
    CheckBatch, CheckReport, Collected, Command, RowSeries, SampleBatch, SampleRow, SampleSource,
};
use rscaler_labels::STALE;
use rscaler_model::{DAY, FailureKind, Name, SeriesKey, cluster_place};
use rscaler_querier::Querier;
use rscaler_series::KeyRef;
use rscaler_series::labelled::{write_set, write_target};
use rscaler_state::testing::name;
use rscaler_state::{State, identity};

use super::{wall, web};
use crate::site::{Machine, Reading};
use crate::world::World;

type Values = Vec<(SeriesKey, f64)>;

impl World {
    pub(crate) fn collect(&mut self) {
        self.show_host_keys();
        let mut collected = Collected { samples: Vec::new(), checks: Vec::new() };
        let mut loads = Values::new();
        let mut delivered = Vec::new();
        self.plane.handle.clone().read(|state| {
            for host in state.nodes_of(&web()) {
                let Some(assignment) = state.assignment(host) else { continue };
                if self.random.random_ratio(self.plane.lost_readings_percent, 100) {
                    continue;
                }
                let address = &state.node(host).unwrap().hostname;
                let reading = self.reading(address);
                collected.samples.push(self.application_samples(state, host, assignment.epoch, address));
                collected.checks.extend(self.check(state, host, assignment.epoch, reading));
                if reading != Reading::Unreachable && !self.is_twin {
                    loads.push((load_key(host.as_str()), self.site.machine(address).unwrap().requests));
                }
                delivered.push((address.clone(), reading));
            }
        });
        if self.setup.scales_by_total {
            loads = vec![(load_key(&cluster_place("web")), self.site.load.into())];
        }
        self.plane.apply(Command::Collected(collected)).unwrap();
        self.plane.apply(Command::Samples(self.batch(SampleSource::Push, loads))).unwrap();
        delivered.iter().for_each(|(address, _)| self.count_bad_reading(address));
        let fails = self.random.random_ratio(self.plane.lost_readings_percent, 200);
        self.evaluate(fails);
        self.oracle.note_readings(delivered);
        if !fails {
            self.oracle.note_evaluation(&self.site);
        }
    }

    /// The twin never acts on health, because all its readings are healthy.
    fn reading(&self, address: &str) -> Reading {
        if self.is_twin { Reading::Healthy } else { self.site.read(address) }
    }

    fn show_host_keys(&self) {
        let commands: Vec<_> = self
            .plane
            .read(|state| state.nodes_of(&web()).filter_map(|node| self.key_of(state, node)).collect());
        for command in commands {
            self.plane.apply(command).unwrap();
        }
    }

    /// `None` if rscaler knows the host's key, or the machine does not answer.
    fn key_of(&self, state: &State, host: &Name) -> Option<Command> {
        let address = &state.node(host)?.hostname;
        let is_known = !identity::awaits_key(state, host) && !state.host_keys(host).is_empty();
        if is_known || self.site.read(address) == Reading::Unreachable {
            return None;
        }
        let key = format!("ssh-ed25519 {}", self.site.machine(address)?.instance);
        Some(Command::RecordHostKey { node: host.clone(), path: state.host_path(host)?, key })
    }

    /// Series that the reading lacks get a stale marker.
    fn application_samples(&self, state: &State, host: &Name, epoch: u64, address: &str) -> SampleBatch {
        let reading = self.reading(address);
        let is_read = matches!(reading, Reading::Healthy | Reading::Unhealthy);
        let mut values = vec![(metric_key(host, "up", &mut []), f64::from(is_read))];
        if is_read {
            let vanished = Machine::default();
            let machine = self.site.machine(address).unwrap_or(&vanished);
            values.extend(self.metrics(host, machine, reading == Reading::Healthy));
        }
        let store = state.series();
        for id in store.of_counter_on("app", host.as_str()) {
            let key = store.key(id).unwrap();
            if store.live_at(id).is_some() && values.iter().all(|(sampled, _)| sampled.parts() != key.parts())
            {
                values.push((key.parts().to_key(), STALE));
            }
        }
        self.batch(SampleSource::Collector { node: host.clone(), epoch }, values)
    }

    fn metrics(&self, host: &Name, machine: &Machine, is_healthy: bool) -> Values {
        let mut values = Values::new();
        if self.setup.health_check.is_some() {
            let code = if is_healthy { "200" } else { "500" };
            values.push((metric_key(host, "app_up", &mut []), f64::from(is_healthy)));
            values.push((metric_key(host, "responses", &mut [("code", code)]), 1.0));
        }
        if self.setup.verified_job.is_some() {
            values.push((metric_key(host, "requests_total", &mut []), machine.application.requests_total));
            values.push((metric_key(host, "errors_total", &mut []), machine.application.errors_total));
        }
        if self.setup.has_jobs {
            values.push((metric_key(host, "jobs", &mut []), f64::from(self.site.now < machine.busy_until)));
        }
        values
    }

    /// A collector does not report that a reading has succeeded again and again, but it reports its first one after a start.
    fn check(&self, state: &State, host: &Name, epoch: u64, reading: Reading) -> Option<CheckBatch> {
        let failure = match reading {
            Reading::Fails => Some((FailureKind::Exit, "exit code 1".to_string())),
            Reading::Unreachable => Some((FailureKind::Unreachable, "no answer".to_string())),
            _ if state
                .checks_of(host)
                .any(|(_, check)| check.failure.is_none() && check.last > state.resumed_at()) =>
            {
                return None;
            }
            _ => None,
        };
        let failures = u32::from(failure.is_some());
        let report = CheckReport {
            counter: name("app"),
            at: wall(self.site.now),
            failure,
            failures,
            output: None,
            facts: Default::default(),
        };
        Some(CheckBatch { node: host.clone(), epoch, reports: vec![report] })
    }

    fn batch(&self, source: SampleSource, values: Values) -> SampleBatch {
        let at = wall(self.site.now).0;
        let rows = (0..).zip(&values).map(|(position, (_, value))| SampleRow {
            series: RowSeries::New(position),
            at,
            value: *value,
        });
        SampleBatch { source, rows: rows.collect(), keys: values.into_iter().map(|(key, _)| key).collect() }
    }

    fn evaluate(&self, fails: bool) {
        let handle = &self.plane.handle;
        let expressions = handle.read(|state| state.expressions_of(&web()));
        let Some(expressions) = expressions.filter(|expressions| !expressions.texts.is_empty()) else {
            return;
        };
        let texts = expressions.texts.iter().map(|(purpose, text)| (*purpose, text.as_str()));
        // A cancelled query fails like one that has taken too long.
        let querier =
            || Querier::new(handle.clone(), Instant::now() + DAY, Arc::new(fails.into()), |_, _| true);
        let mut readings = rscaler_querier::policy::read(handle, &web(), texts, wall(self.site.now), querier);
        readings.version = expressions.version;
        self.plane.apply(Command::ReadPolicy(Box::new(readings))).unwrap();
    }
}

fn load_key(place: &str) -> SeriesKey {
    KeyRef { counter: "load", node: place, target_labels: None, own_labels: None }.to_key()
}

fn metric_key(host: &Name, metric: &str, labels: &mut [(&str, &str)]) -> SeriesKey {
    let mut target = String::new();
    write_target(&mut [("job", "app"), ("instance", host.as_str())], &mut target);
    let mut set = String::new();
    write_set(metric, labels, &mut set);
    KeyRef::labelled("app", host.as_str(), &target, &set).to_key()
}
