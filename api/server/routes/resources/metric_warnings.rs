//! Warns if a trigger, a health check or a scaling rule would read a metric that no counter gives, whichever of the two is saved.
//!
//! A document does not list the metrics of a script or an exporter, so the stored series are checked instead. If they
//! give no clear answer, there is no warning.

use std::cell::{Cell, RefCell};
use std::collections::{BTreeMap, BTreeSet};

use rscaler_documents::packs::TRIGGER_LABEL;
use rscaler_labels::{MatchOp, NAME};
use rscaler_model::{Action, ActionKind, Counter, CounterSource, Kind, Name, Spec};
use rscaler_promql::Query;

use super::consequences::Future;
use crate::routes::reply::and_more;

/// One request examines at most this many series in total. The next constant limits the series of each counter.
const SERIES_MAX: usize = 200_000;
const SERIES_PER_COUNTER_MAX: usize = 20_000;
/// A warning names at most this many objects.
const NAMED_MAX: usize = 5;
/// The optional groups of a counter of type `linux` whose metrics begin with `node_GROUP_`.
const OPTIONAL_GROUPS: [&str; 12] = [
    "arp",
    "bonding",
    "edac",
    "entropy",
    "hwmon",
    "netstat",
    "schedstat",
    "sockstat",
    "softnet",
    "thermal_zone",
    "udp_queues",
    "vmstat",
];
/// The metrics of a counter of type `linux` that have no series while a host is idle, or its units are healthy.
const OCCASIONAL_METRICS: [&str; 4] = [
    "node_program_cpu_cores",
    "node_systemd_service_restart_total",
    "node_systemd_unit_problem",
    "node_systemd_unit_state",
];

/// Whether a counter gives a metric.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Gives {
    Yes,
    Perhaps,
    No,
}

/// Describes which metrics an object reads, and in which clusters.
struct Reader<'a> {
    expressions: Vec<&'a str>,
    /// The clusters in which the object reads metrics. An entry `None` stands for all clusters.
    clusters: Vec<Option<&'a Name>>,
}

/// A metric that an expression selects by its name.
struct Selected {
    metric: String,
    /// Whether it is one side of an `or`, and so may well be missing.
    is_alternative: bool,
}

/// The names in the stored series of one counter.
#[derive(Default)]
struct StoredMetrics<'a> {
    names: BTreeSet<&'a str>,
    is_complete: bool,
}

/// Compares the expressions and the counters of one request.
pub(super) struct MetricCheck<'a> {
    future: &'a Future<'a>,
    stored: RefCell<BTreeMap<Name, StoredMetrics<'a>>>,
    series_left: Cell<usize>,
}

impl<'a> MetricCheck<'a> {
    pub(super) fn new(future: &'a Future<'a>) -> MetricCheck<'a> {
        MetricCheck { future, stored: RefCell::default(), series_left: Cell::new(SERIES_MAX) }
    }

    /// The warning for an object that is created, edited or deleted.
    pub(super) fn warning(
        &self,
        name: &'a Name,
        before: Option<&'a Spec>,
        after: Option<&'a Spec>,
    ) -> Option<String> {
        if let Some(counter) = before.and_then(Spec::get::<Counter>)
            && let Some(warning) = self.lost_metrics(name, counter, after.and_then(Spec::get::<Counter>))
        {
            return Some(warning);
        }
        let spec = after?;
        let Some(mut reader) = Reader::of(name, spec) else {
            return self.accidental_subtraction(&Reader {
                expressions: other_expressions(spec),
                clusters: vec![None],
            });
        };
        // Skip unchanged expressions, so that an edit of another field does not repeat their warnings.
        if let Some(earlier) = before.and_then(|spec| Reader::of(name, spec))
            && earlier.clusters == reader.clusters
        {
            reader.expressions.retain(|expression| !earlier.expressions.contains(expression));
        }
        // Don't warn of a pack's triggers, because they watch for services and failures that may never appear.
        let is_shipped =
            self.future.labels(spec.kind(), name).is_some_and(|labels| labels.contains_key(TRIGGER_LABEL));
        if is_shipped {
            return None;
        }
        self.accidental_subtraction(&reader).or_else(|| self.missing_metric(&reader))
    }

    fn counters_of(&self, reader: &Reader<'_>) -> Vec<(&'a Name, &'a Counter)> {
        let mut counters = Vec::new();
        for (name, spec) in self.future.named(Kind::Counter) {
            counters.extend(
                spec.get::<Counter>().filter(|counter| reader.sees(counter)).map(|counter| (name, counter)),
            );
        }
        counters
    }

    fn accidental_subtraction(&self, reader: &Reader<'_>) -> Option<String> {
        let words =
            Vec::from_iter(reader.expressions.iter().flat_map(|expression| unquoted_words(expression)));
        if !words.iter().any(|word| word.contains('-')) {
            return None;
        }
        let counters = self.counters_of(reader);
        let (name, _) = counters.iter().find(|(name, counter)| {
            !counter.is_labelled() && name.as_str().contains('-') && words.contains(&name.as_str())
        })?;
        Some(format!(
            "PromQL reads `{name}` as a subtraction: for the counter of this name, write `{{\"{name}\"}}`"
        ))
    }

    fn missing_metric(&self, reader: &Reader<'_>) -> Option<String> {
        let counters = self.counters_of(reader);
        let is_missing = |selected: &Selected| {
            counters.iter().all(|(name, counter)| self.gives(name, counter, &selected.metric) == Gives::No)
        };
        let metric = reader.expressions.iter().find_map(|expression| {
            let metrics = metrics_of(expression);
            // One side of an `or` may well be missing, but not all of them.
            let has_none = metrics.iter().all(is_missing);
            let needed = metrics
                .into_iter()
                .find(|selected| has_none || !selected.is_alternative && is_missing(selected));
            needed.map(|selected| selected.metric)
        })?;
        let advice = optional_group(&metric)
            .map(|group| format!(": add `{group}` to `collect` in a counter of type linux"));
        Some(format!(
            "no counter of its clusters gives the metric `{metric}` at present{}",
            advice.unwrap_or_default()
        ))
    }

    fn lost_metrics(&self, name: &Name, before: &Counter, after: Option<&Counter>) -> Option<String> {
        let mut losses = Vec::new();
        for kind in [Kind::Trigger, Kind::Cluster, Kind::ScalingPolicy] {
            for (object, spec) in self.future.named(kind) {
                let Some(reader) = Reader::of(object, spec).filter(|reader| reader.sees(before)) else {
                    continue;
                };
                let successor = after.filter(|counter| reader.sees(counter));
                // Skip the check if the source is unchanged. Most edits keep all metrics, and parsing every expression is slow.
                if successor.is_some_and(|counter| counter.source == before.source) {
                    continue;
                }
                let counters = self.counters_of(&reader);
                let mut metrics = reader.expressions.iter().flat_map(|expression| metrics_of(expression));
                let lost = metrics.find(|Selected { metric, .. }| {
                    self.gives(name, before, metric) == Gives::Yes
                        && successor.is_none_or(|counter| self.gives(name, counter, metric) == Gives::No)
                        && counters
                            .iter()
                            .all(|(other, counter)| self.gives(other, counter, metric) != Gives::Yes)
                });
                losses
                    .extend(lost.map(|Selected { metric, .. }| format!("`{metric}` for {kind} `{object}`")));
            }
        }
        if losses.is_empty() {
            return None;
        }
        let more = and_more(losses.len().saturating_sub(NAMED_MAX));
        losses.truncate(NAMED_MAX);
        Some(format!("it no longer gives the metric {}{more}", losses.join(", ")))
    }

    fn gives(&self, name: &Name, counter: &Counter, metric: &str) -> Gives {
        let Some(filter) = counter.filter() else { return certainly(name.as_str() == metric) };
        // Relabelling can give a metric another name.
        if !filter.accepts(metric) && *filter.relabelling() == Default::default() {
            return Gives::No;
        }
        match (&counter.source, optional_group(metric)) {
            (CounterSource::Record(record), _) => return certainly(record.metric == metric),
            (CounterSource::Linux(linux), Some(group)) => {
                return certainly(
                    linux.collect.iter().any(|collected| collected == group || collected == "all"),
                );
            }
            _ => {}
        }
        let mut stored = self.stored.borrow_mut();
        let stored = stored.entry(name.clone()).or_insert_with(|| self.read_stored(name));
        if stored.names.contains(metric) {
            return Gives::Yes;
        }
        let is_unchanged =
            self.future.state.counter(name).is_some_and(|present| present.source == counter.source);
        let is_occasional =
            matches!(counter.source, CounterSource::Linux(_)) && OCCASIONAL_METRICS.contains(&metric);
        if is_unchanged && stored.is_complete && !is_occasional { Gives::No } else { Gives::Perhaps }
    }

    fn read_stored(&self, counter: &Name) -> StoredMetrics<'a> {
        let store = self.future.state.series();
        let limit = self.series_left.get().min(SERIES_PER_COUNTER_MAX);
        let series = store.some_of_counter(counter.as_str(), limit);
        self.series_left.set(self.series_left.get() - series.len());
        let mut stored = StoredMetrics::default();
        for key in series.iter().filter_map(|id| store.key(*id)) {
            stored.names.insert(key.parts().metric());
        }
        // A counter whose readings have all failed has only the series about its readings.
        stored.is_complete = series.len() < limit && stored.names.iter().any(|name| !is_built_in(name));
        stored
    }
}

fn certainly(does: bool) -> Gives {
    if does { Gives::Yes } else { Gives::No }
}

impl<'a> Reader<'a> {
    fn of(name: &'a Name, spec: &'a Spec) -> Option<Reader<'a>> {
        match spec {
            Spec::Trigger(trigger) if trigger.enabled => Some(Reader {
                expressions: vec![trigger.expression()?.rule.expr.as_str()],
                clusters: trigger.clusters().collect(),
            }),
            Spec::Cluster(cluster) => Some(Reader {
                expressions: vec![rscaler_types::own_unhealthy(cluster)?],
                clusters: vec![Some(name)],
            }),
            Spec::ScalingPolicy(policy) => {
                let of_rules = policy.rules.iter().filter_map(|rule| rule.measure()?.source.expression());
                let expressions = of_rules.chain(policy.service().unhealthy).collect();
                Some(Reader { expressions, clusters: vec![Some(&policy.cluster)] })
            }
            _ => None,
        }
    }

    fn sees(&self, counter: &Counter) -> bool {
        // A counter without clusters, such as one for the peers, is not ruled out.
        counter.clusters.is_empty()
            || self.clusters.iter().any(|cluster| cluster.is_none_or(|name| counter.covers(name)))
    }
}

/// Returns the PromQL expressions of objects that are not a [`Reader`]. Their metrics are not checked, because they may run in any
/// cluster, or at a later time.
fn other_expressions(spec: &Spec) -> Vec<&str> {
    match spec {
        Spec::Action(action) => conditions_of(action),
        Spec::Job(job) => {
            job.steps.iter().filter_map(|step| step.action_in(|_| None)).flat_map(conditions_of).collect()
        }
        Spec::Counter(counter) => match &counter.source {
            CounterSource::Query(query) => vec![&query.query],
            CounterSource::Record(record) => vec![&record.rule.expr],
            _ => Vec::new(),
        },
        _ => Vec::new(),
    }
}

fn conditions_of(action: &Action) -> Vec<&str> {
    match &action.kind {
        ActionKind::Verify(verify) => verify.expressions().map(String::as_str).collect(),
        _ => Vec::new(),
    }
}

/// Whether an expression of an object selects a metric by its name.
pub(crate) fn selects_metric(name: &Name, spec: &Spec, metric: &str) -> bool {
    let expressions =
        Reader::of(name, spec).map_or_else(|| other_expressions(spec), |reader| reader.expressions);
    let candidates = expressions.into_iter().filter(|expression| expression.contains(metric));
    candidates.flat_map(metrics_of).any(|selected| selected.metric == metric)
}

/// The metrics that an expression selects by name, except those that rscaler itself makes.
fn metrics_of(expression: &str) -> Vec<Selected> {
    let Ok(query) = Query::parse(expression) else { return Vec::new() };
    let mut metrics = Vec::new();
    for input in query.inputs().selectors {
        let name =
            input.matchers.iter().find(|matcher| matcher.name() == NAME && matcher.op() == MatchOp::Equal);
        if let Some(name) = name.filter(|name| !is_built_in(name.value())) {
            metrics.push(Selected { metric: name.value().to_string(), is_alternative: input.is_alternative });
        }
    }
    metrics
}

/// Whether rscaler itself makes a metric.
fn is_built_in(metric: &str) -> bool {
    metric == "up" || ["rscaler_", "scrape_", "ALERTS"].iter().any(|prefix| metric.starts_with(prefix))
}

fn optional_group(metric: &str) -> Option<&'static str> {
    let rest = metric.strip_prefix("node_")?;
    OPTIONAL_GROUPS.into_iter().find(|group| rest.starts_with(group))
}

/// The runs of characters outside strings that could be the name of a counter.
fn unquoted_words(expression: &str) -> impl Iterator<Item = &str> {
    let outside = expression.split(['"', '\'', '`']).step_by(2);
    outside.flat_map(|part| part.split(|c: char| !c.is_ascii_alphanumeric() && !"_.-".contains(c)))
}
