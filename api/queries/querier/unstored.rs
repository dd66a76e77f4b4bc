//! Metrics that are generated from the state, to be joined with other series. They are not stored, so they show the current state for any
//! time that a query asks for. Only their exact names select them, so that they appear in no list of stored metrics.

use rscaler_labels::{Labels, Matcher, NAME};
use rscaler_model::{Counter, CounterSource, Kind, Name, Node};
use rscaler_promql::{Rollup, Samples, SeriesSet, StorageError};

use crate::{Owner, Querier, planned_reboots};

/// 1 for each host, with the host's labels. Each label's name has the prefix `label_`.
const NODE_LABELS: &str = "rscaler_node_labels";
/// 1 for each counter whose last reading on a host has failed. The label `job` is the counter's name, and `reason` says why it failed.
const CHECK_FAILURE: &str = "rscaler_check_failure";
/// 1 for each counter, with its name in the label `job`, and its type in `type`.
const COUNTER_INFO: &str = "rscaler_counter_info";
/// 1 for each log that a `linux` counter watches, with the labels `job`, `log`, `file`, `unit` and `match`. A sender of samples can't forge it.
const LOG_INFO: &str = "rscaler_log_info";
const FAILURES_MAX: usize = 20_000;
const SPACING_MS: i64 = 60_000;
/// At most this many samples are generated for a series. One rollup replaces all earlier samples.
const SAMPLES_MAX: i64 = 1440;

impl Querier {
    /// The series that match, as far as the caller may see them. `None` if the selector names no such metric.
    pub(crate) fn unstored(&self, matchers: &[Matcher]) -> Result<Option<Vec<Labels>>, StorageError> {
        let mut all = match exact_value(matchers, NAME) {
            Some(NODE_LABELS) => self.node_labels()?,
            Some(COUNTER_INFO) => self.counter_types()?,
            Some(LOG_INFO) => self.logs()?,
            Some(planned_reboots::METRIC) => self.planned_reboots()?,
            Some(CHECK_FAILURE) => {
                self.check_failures(exact_value(matchers, "node").and_then(|node| Name::new(node).ok()))?
            }
            _ => return Ok(None),
        };
        all.retain(|labels| matchers.iter().all(|matcher| matcher.matches(labels.get(matcher.name()))));
        Ok(Some(all))
    }

    fn counter_types(&self) -> Result<Vec<Labels>, StorageError> {
        self.step(|state| {
            let counters = state
                .objects_of(Kind::Counter)
                .filter_map(|(name, object)| Some((name, object.spec.get::<Counter>()?)));
            counters
                .map(|(name, counter)| {
                    Labels::new([
                        (NAME, COUNTER_INFO),
                        ("job", name.as_str()),
                        ("type", counter.source.type_name()),
                    ])
                })
                .collect()
        })
    }

    fn logs(&self) -> Result<Vec<Labels>, StorageError> {
        self.step(|state| {
            let mut all = Vec::new();
            for (name, object) in state.objects_of(Kind::Counter) {
                let Some(Counter { source: CounterSource::Linux(linux), .. }) = object.spec.get() else {
                    continue;
                };
                all.extend(linux.options().logs.iter().map(|log| {
                    Labels::new([
                        (NAME, LOG_INFO),
                        ("job", name.as_str()),
                        ("log", &log.name),
                        ("file", log.file.as_deref().unwrap_or_default()),
                        ("unit", log.unit.as_deref().unwrap_or_default()),
                        ("match", &log.pattern),
                    ])
                }));
            }
            all
        })
    }

    fn check_failures(&self, only: Option<Name>) -> Result<Vec<Labels>, StorageError> {
        self.step(|state| {
            let failures = state.troubled_checks_after(only.as_ref(), None).take(FAILURES_MAX);
            let failures = failures.filter_map(|((node, counter), status)| {
                let cluster = &state.node(node)?.cluster;
                let (_, reason) = status.failure.as_ref()?;
                let place = [("node", node), ("cluster", cluster), ("job", counter)]
                    .map(|(name, value)| (name, value.as_str()));
                let is_shown =
                    state.is_measured(node, counter) && (self.sees)(state, Owner::Node(node, cluster));
                is_shown.then(|| {
                    Labels::new(place.into_iter().chain([(NAME, CHECK_FAILURE), ("reason", reason)]))
                })
            });
            failures.collect()
        })
    }

    fn node_labels(&self) -> Result<Vec<Labels>, StorageError> {
        let names: Vec<Name> =
            self.step(|state| state.objects_of(Kind::Node).map(|(name, _)| name.clone()).collect())?;
        let mut all = Vec::new();
        for some in names.chunks(256) {
            self.step(|state| {
                let visible = some.iter().filter_map(|name| {
                    let object = state.object(Kind::Node, name)?;
                    let cluster = &object.spec.get::<Node>()?.cluster;
                    (self.sees)(state, Owner::Node(name, cluster))
                        .then(|| labels(name, cluster, &object.meta.labels))
                });
                all.extend(visible);
            })?;
        }
        Ok(all)
    }
}

fn exact_value<'a>(matchers: &'a [Matcher], name: &str) -> Option<&'a str> {
    matchers.iter().filter(|matcher| matcher.name() == name).find_map(Matcher::exact)
}

/// A node's `role` becomes `label_role`, as in kube-state-metrics.
fn labels<'a>(
    node: &Name,
    cluster: &Name,
    own: impl IntoIterator<Item = (&'a String, &'a String)>,
) -> Labels {
    let own: Vec<_> = own.into_iter().map(|(key, value)| (label_name(key), value.as_str())).collect();
    let own = own.iter().map(|(name, value)| (name.as_str(), *value));
    Labels::new(own.chain([(NAME, NODE_LABELS), ("node", node.as_str()), ("cluster", cluster.as_str())]))
}

fn label_name(key: &str) -> String {
    format!("label_{}", key.replace(|c: char| !c.is_ascii_alphanumeric(), "_"))
}

/// Series that are 1 during the whole selected time.
pub(crate) struct Constant {
    pub(crate) labels: Vec<Labels>,
    pub(crate) from_ms: i64,
    pub(crate) to_ms: i64,
}

impl SeriesSet for Constant {
    fn labels(&self) -> &[Labels] {
        &self.labels
    }

    fn read(&mut self, _: usize, out: &mut Samples) -> Result<(), StorageError> {
        let count = self.to_ms.saturating_sub(self.from_ms) / SPACING_MS + 1;
        out.times = (0..count.min(SAMPLES_MAX)).rev().map(|steps| self.time_before_end(steps)).collect();
        out.values = vec![1.0; out.times.len()];
        out.rollups.clear();
        // Limit the rollup to about fifteen years. That is enough, and prevents an overflow when times are multiplied by counts.
        if let Ok(older @ 1..) = u32::try_from((count - SAMPLES_MAX).min(1 << 23)) {
            let first = Rollup::of_sample(self.time_before_end(SAMPLES_MAX + i64::from(older) - 1), 1.0);
            out.rollups.push(Rollup {
                last_ms: self.time_before_end(SAMPLES_MAX),
                sum: older.into(),
                count: older,
                ..first
            });
        }
        Ok(())
    }
}

impl Constant {
    fn time_before_end(&self, steps: i64) -> i64 {
        self.to_ms.saturating_sub(steps.saturating_mul(SPACING_MS))
    }
}
