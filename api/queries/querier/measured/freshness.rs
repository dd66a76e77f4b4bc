//! Finds out whether and when each host of a cluster was measured for an expression. The answer for a host is a [`DataStatus`].

use std::collections::{BTreeMap, BTreeSet};
use std::ops::ControlFlow;
use std::time::Duration;

use rscaler_labels::{Labels, Matcher, NAME};
use rscaler_model::{CounterSource, DAY, DataStatus, Kind, Name, SeriesId, Timestamp};
use rscaler_promql::{Input, Inputs, StorageError};
use rscaler_state::{State, is_marked_unmeasured};

use super::recording_rules::{TracedInputs, is_evaluated, metric_of, rules_recording};
use super::{Coverage, Measurement, measurement_of, range_ms};
use crate::results::locate;
use crate::select::Selection;
use crate::{LOOKBACK_MS, Querier, bounds};

/// A node is expected to have the series that it has had within this time.
const REMEMBERED: Duration = DAY;
/// After this many intervals a sample is no longer current, and a source that keeps failing counts as stopped.
const INTERVALS: u32 = 3;
/// At most this many series of one reading are examined. That is enough, because they are all written together.
const SERIES_MAX: usize = 256;
/// The time of the Raft log advances in ticks, so it may be up to this far behind the time of a sample.
pub(crate) const LOG_LAG: Duration = Duration::from_secs(1);

/// The nodes whose freshness is wanted, and the rule by which it is judged.
pub(crate) struct FreshnessQuery<'a> {
    pub(crate) cluster: &'a Name,
    pub(crate) at: Timestamp,
    pub(crate) nodes: &'a BTreeSet<Name>,
    pub(crate) rule: FreshnessRule,
}

/// What shows that a node was measured.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum FreshnessRule {
    /// A node counts as measured only if each of its series has a new sample.
    AllSeries,
    /// Like `AllSeries`, but the sample of a recording rule is as old as the start of its ranges, and a failing source stops sooner.
    Strict,
    /// A node counts as measured at the time of its newest sample.
    AnySeries,
    /// Like `AnySeries`, but if a node lacks the series, the result of its reading decides. A health check often selects series
    /// that exist only after the first error, and an application that never started has no series at all.
    Reading,
}

/// How fresh the inputs of an expression are.
#[derive(Default)]
pub(crate) struct Freshness {
    /// The freshness of each node. A node has no entry if nothing indicates that it should have a series.
    pub(crate) of_nodes: BTreeMap<Name, DataStatus>,
    /// Since when all series of the selector that changes fastest have had a sample.
    pub(crate) sampled: Option<Timestamp>,
    /// The longest interval of the counters.
    slowest: Duration,
}

impl Freshness {
    /// Merges `status` with the one that the node already has. The weaker one stays, unless any sample is enough and both are
    /// measurements: then the newer one stays.
    fn add(&mut self, node: &Name, status: DataStatus, rule: FreshnessRule) {
        let known = self.of_nodes.entry(node.clone()).or_insert(status);
        *known = match (*known, status) {
            (DataStatus::Measured(one), DataStatus::Measured(other))
                if matches!(rule, FreshnessRule::AnySeries | FreshnessRule::Reading) =>
            {
                DataStatus::Measured(one.max(other))
            }
            (known, status) => known.weaker(status),
        };
    }
}

/// What the inputs of the rules behind a selector say about their results.
#[derive(Default)]
struct RuleFreshness<'a> {
    /// How much older than a sample of each rule its inputs may be.
    lags: BTreeMap<&'a Name, Duration>,
    /// The freshness of each node if the rules have no result for it: that of their inputs.
    without_result: Vec<(Name, DataStatus)>,
}

/// Identifies series that are read together.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Source {
    /// The node that the series are about.
    node: Option<Name>,
    counter: Name,
    /// The place at which they are stored.
    place: String,
}

type Sources = BTreeMap<Source, Vec<SeriesId>>;

impl Querier {
    /// Says for each node of `query` whether and when the series that `inputs` select were measured.
    pub(crate) fn freshness(
        &self,
        inputs: &Inputs,
        query: &FreshnessQuery<'_>,
    ) -> Result<Freshness, StorageError> {
        let mut freshness = self.freshness_of(&TracedInputs::outermost(inputs), query)?;
        freshness.of_nodes.values_mut().for_each(|status| *status = on_clock_of_log(*status));
        Ok(freshness)
    }

    fn freshness_of(
        &self,
        traced: &TracedInputs,
        query: &FreshnessQuery<'_>,
    ) -> Result<Freshness, StorageError> {
        let mut freshness = Freshness::default();
        // Ignore `ALERTS`: it has series only while an alert fires, and alerts already make their own check for missing samples before
        // they end.
        let selectors: Vec<_> = traced
            .inputs
            .selectors
            .iter()
            .filter(|input| input.matchers.iter().all(|matcher| matcher.value() != "ALERTS"))
            .collect();
        if selectors.is_empty() {
            for node in query.nodes {
                freshness.add(node, DataStatus::Measured(query.at), query.rule);
            }
        }
        let counts_readings = query.rule == FreshnessRule::Reading;
        let mut has_sources = selectors.is_empty();
        for input in selectors {
            let mut sources = self.sources(&input.matchers, query)?;
            let mut counters = self.step(|state| rules_recording(state, input))?;
            if sources.is_empty() && counts_readings {
                sources = self.sources(&whole_metric(input), query)?;
            } else if sources.is_empty() && counters.is_empty() && !input.is_alternative {
                return Ok(Freshness::default());
            }
            counters.extend(sources.keys().map(|source| source.counter.clone()));
            has_sources |= !counters.is_empty();
            let rules = self.add_inputs_of_rules(&mut freshness, traced, input, &counters, query)?;
            let without_series = self.add_sources(&mut freshness, &sources, &rules.lags, query)?;
            self.add_last_readings(&mut freshness, &sources, &without_series, query)?;
            for (node, status) in
                rules.without_result.iter().filter(|(node, _)| without_series.contains(node))
            {
                freshness.add(node, *status, query.rule);
            }
        }
        if counts_readings && !has_sources {
            for node in query.nodes {
                if let Some(status) =
                    self.step(|state| freshness_without_series(state, &traced.inputs, node, query.at))?
                {
                    freshness.add(node, status, query.rule);
                }
            }
        }
        Ok(freshness)
    }

    /// Notes the intervals of the counters. For those that are rules, it adds the nodes on which their inputs were not measured.
    fn add_inputs_of_rules<'a>(
        &self,
        freshness: &mut Freshness,
        outer: &TracedInputs,
        selector: &Input,
        counters: &'a BTreeSet<Name>,
        query: &FreshnessQuery<'_>,
    ) -> Result<RuleFreshness<'a>, StorageError> {
        let mut rules = RuleFreshness::default();
        for counter in counters {
            let interval = self.step(|state| state.counter(counter).map(|definition| definition.interval))?;
            freshness.slowest = freshness.slowest.max(interval.unwrap_or_default());
            let Some(inner) = self.trace_rule(outer, selector, counter) else { continue };
            let of_inputs = self.freshness_of(&inner, query)?;
            // Only the lag of this one rule counts here.
            let mut lag_ms = inner.lag_ms - outer.lag_ms;
            if query.rule == FreshnessRule::Strict {
                lag_ms += inner.inputs.selectors.iter().map(range_ms).max().unwrap_or(0);
            }
            let lag = Duration::from_millis(lag_ms.unsigned_abs());
            let is_evaluated = self.step(|state| is_evaluated(state, counter))?;
            for (node, status) in of_inputs.of_nodes {
                match status.measured() {
                    None => freshness.add(&node, status, query.rule),
                    Some(at) if is_evaluated => {
                        rules.without_result.push((node, DataStatus::Measured(at - lag)))
                    }
                    Some(_) => {}
                }
            }
            // A scaling rule needs the time of its own samples, from which it follows the trend.
            if query.rule != FreshnessRule::AnySeries {
                rules.lags.insert(counter, of_inputs.slowest + lag);
            }
        }
        Ok(rules)
    }

    /// Adds the freshness of each source to its node. Returns the nodes for which no source has an answer.
    fn add_sources(
        &self,
        freshness: &mut Freshness,
        sources: &Sources,
        lags: &BTreeMap<&Name, Duration>,
        query: &FreshnessQuery<'_>,
    ) -> Result<BTreeSet<Name>, StorageError> {
        let mut oldest = None;
        let mut without_series = query.nodes.clone();
        for (source, series) in sources {
            if source.node.as_ref().is_some_and(|node| !query.nodes.contains(node)) {
                continue;
            }
            let status = match self.step(|state| freshness_of_source(state, source, series, query))? {
                Some(DataStatus::Measured(at)) => {
                    DataStatus::Measured(at - lags.get(&source.counter).copied().unwrap_or_default())
                }
                Some(other) => other,
                None => continue,
            };
            oldest = [oldest, status.measured()].into_iter().flatten().min();
            if let Some(node) = &source.node {
                without_series.remove(node);
                freshness.add(node, status, query.rule);
            }
        }
        freshness.sampled = freshness.sampled.max(oldest);
        Ok(without_series)
    }

    /// For nodes that lack the series, adds the result of the counter's last reading, because a series may exist only while there is
    /// work.
    fn add_last_readings(
        &self,
        freshness: &mut Freshness,
        sources: &Sources,
        nodes: &BTreeSet<Name>,
        query: &FreshnessQuery<'_>,
    ) -> Result<(), StorageError> {
        let counts_failures = query.rule == FreshnessRule::Reading;
        let of_nodes = sources.keys().filter(|source| source.node.is_some());
        for counter in of_nodes.map(|source| &source.counter).collect::<BTreeSet<_>>() {
            for node in nodes {
                let (status, has_nulls) = self.step(|state| {
                    (freshness_of_reading(state, counter, node, query.at), state.has_nulls(node, counter))
                })?;
                if has_nulls && !counts_failures {
                    freshness.add(node, DataStatus::Silent, query.rule);
                } else if let Some(status) =
                    status.filter(|status| counts_failures || status.measured().is_some())
                {
                    freshness.add(node, status, query.rule);
                }
            }
        }
        Ok(())
    }

    /// The nodes of `query` that have no series of an expression's metrics, although their counters have some on other nodes.
    pub(crate) fn nodes_without_series(
        &self,
        inputs: &Inputs,
        query: &FreshnessQuery<'_>,
    ) -> Result<BTreeSet<Name>, StorageError> {
        let mut counters = BTreeSet::new();
        let with_series = self.nodes_with_series(&TracedInputs::outermost(inputs), query, &mut counters)?;
        let mut nodes = query.nodes - &with_series;
        self.step(|state| {
            let reads = |counter, node| {
                state
                    .counter(counter)
                    .zip(state.node(node))
                    .is_some_and(|(counter, node)| counter.is_read_on(node))
            };
            nodes = nodes
                .iter()
                .filter(|node| counters.iter().any(|counter| reads(counter, node)))
                .cloned()
                .collect();
        })?;
        Ok(nodes)
    }

    /// Also adds the counters of these series to `counters`.
    fn nodes_with_series(
        &self,
        traced: &TracedInputs,
        query: &FreshnessQuery<'_>,
        counters: &mut BTreeSet<Name>,
    ) -> Result<BTreeSet<Name>, StorageError> {
        let mut nodes = BTreeSet::new();
        // Each reading has `up`, whatever it has found.
        for input in traced.inputs.selectors.iter().filter(|input| metric_of(input) != Some("up")) {
            for rule in self.step(|state| rules_recording(state, input))? {
                if let Some(inner) = self.trace_rule(traced, input, &rule) {
                    nodes.extend(self.nodes_with_series(&inner, query, counters)?);
                }
            }
            for (source, series) in self.sources(&input.matchers, query)? {
                nodes.extend(self.step(|state| present_node(state, &source, &series))?);
            }
            for (source, series) in self.sources(&whole_metric(input), query)? {
                // The `null` may stand for the very series that the selector wants.
                nodes.extend(self.step(|state| {
                    present_node(state, &source, &series)
                        .filter(|node| !state.has_nulls(node, &source.counter))
                })?);
                counters.extend(source.node.map(|_| source.counter));
            }
        }
        Ok(nodes)
    }

    /// The counters that have stored series which an expression reads.
    pub(crate) fn counters_behind(
        &self,
        inputs: &Inputs,
        query: &FreshnessQuery<'_>,
    ) -> Result<BTreeSet<Name>, StorageError> {
        let mut counters = BTreeSet::new();
        for input in &inputs.selectors {
            counters
                .extend(self.sources(&whole_metric(input), query)?.into_keys().map(|source| source.counter));
        }
        Ok(counters)
    }

    /// The first metric of an expression that has had no series for a day, whatever its other labels are.
    pub(crate) fn unknown_metric(&self, inputs: &Inputs, at: Timestamp) -> Option<String> {
        inputs.selectors.iter().find_map(|input| {
            let metric = input
                .matchers
                .iter()
                .find(|matcher| matcher.name() == NAME && matcher.value() != "ALERTS")?;
            let mut found = BTreeSet::new();
            let times = ((at - REMEMBERED).0, at.0);
            self.label_texts(&whole_metric(input), times, Some(NAME), 1, &mut found).ok()?;
            found.is_empty().then(|| metric.value().to_string())
        })
    }

    /// Finds the series that a selector matches within the last day. A series of a node that has left is used only as evidence that its
    /// counter has such series.
    fn sources(&self, matchers: &[Matcher], query: &FreshnessQuery<'_>) -> Result<Sources, StorageError> {
        let matchers = bounds::in_both_spellings(matchers);
        let mut found = BTreeMap::<[String; 3], (Labels, Vec<SeriesId>)>::new();
        Selection::new(self, &matchers, (query.at - REMEMBERED).0, query.at.0).visit_all(&mut |series| {
            let (_, ids) = found
                .entry(["node", "instance", "job"].map(|name| series.label(name).to_string()))
                .or_insert_with(|| (Labels::new(series.labels()), Vec::new()));
            ids.push(series.id);
            Ok(ControlFlow::Continue(()))
        })?;
        let mut sources = Sources::new();
        for (labels, ids) in found.into_values() {
            self.step(|state| {
                let (node, _) = locate(state, &labels, |cluster| cluster == query.cluster);
                let node = node.or_else(|| Name::new(labels.get("node")).ok());
                // New series have greater ids, and old ones are the first to end.
                for id in ids.into_iter().rev().take(SERIES_MAX) {
                    let Some(key) = state.series().key(id) else { continue };
                    let Ok(counter) = Name::new(&key.counter) else { continue };
                    let source = Source { node: node.clone(), counter, place: key.node.to_string() };
                    sources.entry(source).or_default().push(id);
                }
            })?;
        }
        Ok(sources)
    }
}

/// Widens a selector to all series of its metric and its job. A selector without a metric stays as it is.
fn whole_metric(input: &Input) -> Vec<Matcher> {
    let mut matchers = input.matchers.clone();
    if matchers.iter().any(|matcher| matcher.name() == NAME) {
        matchers.retain(|matcher| [NAME, "job"].contains(&matcher.name()));
    }
    matchers
}

/// The result of the last reading of a counter on a node. `None` if no peer has tried.
fn freshness_of_reading(state: &State, counter: &Name, node: &Name, at: Timestamp) -> Option<DataStatus> {
    let (_, check) = state.checks_of(node).find(|(of, _)| *of == counter)?;
    if check.failure.is_none() {
        last_reading(state, counter, node.as_str(), at).map(DataStatus::Measured)
    } else if check.failures_in_row == 0 {
        // The result is unknown: only a part of the output was invalid, and the series may have been in that part.
        None
    } else if state.reachability(node).ssh_fault.is_some() {
        Some(DataStatus::Silent)
    } else {
        Some(DataStatus::Stopped(check.last))
    }
}

/// Decides whether a host was measured if no host has any metric of the expression. Unless the expression names a counter, any counter
/// that reads an application could be the source, so all of them must agree.
fn freshness_without_series(
    state: &State,
    inputs: &Inputs,
    node: &Name,
    at: Timestamp,
) -> Option<DataStatus> {
    let host = state.node(node)?;
    let mut of_counters = Vec::new();
    for (name, counter) in state.counters_of(&host.cluster) {
        let mut matchers = inputs.selectors.iter().flat_map(|input| &input.matchers);
        if matchers
            .any(|matcher| [NAME, "job"].contains(&matcher.name()) && matcher.exact() == Some(name.as_str()))
        {
            return freshness_of_reading(state, name, node, at);
        }
        let reads_application = matches!(
            counter.source,
            CounterSource::Ssh(_) | CounterSource::Scrape(_) | CounterSource::Jvm(_)
        );
        if reads_application
            && counter.is_labelled()
            && !counter.is_read_on_clusters()
            && state.measures(counter, host)
        {
            of_counters.push(freshness_of_reading(state, name, node, at));
        }
    }
    let of_counters: Vec<DataStatus> = of_counters.into_iter().collect::<Option<_>>()?;
    let good = of_counters.iter().filter(|status| status.measured().is_some()).count();
    if good > 0 && good < of_counters.len() {
        return None;
    }
    of_counters.into_iter().reduce(DataStatus::weaker)
}

/// Moves the time of a measurement back by `LOG_LAG`, so that a reading from just before the end of a step does not appear to follow it.
fn on_clock_of_log(status: DataStatus) -> DataStatus {
    status.measured().map_or(status, |at| DataStatus::Measured(at - LOG_LAG))
}

/// Combines the statuses of the series of one source. Returns `None` if these series are not expected any more.
fn freshness_of_source(
    state: &State,
    Source { counter: name, place, .. }: &Source,
    series: &[SeriesId],
    query: &FreshnessQuery<'_>,
) -> Option<DataStatus> {
    let at = query.at;
    let counter = state.counter(name)?;
    if state.former_node(place).is_some() {
        return None;
    }
    let store = state.series();
    let lookback = Duration::from_millis(if counter.is_labelled() { LOOKBACK_MS.unsigned_abs() } else { 0 });
    let max_age = (counter.interval * INTERVALS).max(lookback);
    let status = |id, coverage| measurement_of(state, id, coverage);
    let current_samples = series.iter().filter_map(|id| {
        let last = Timestamp(store.live_at(*id)?);
        let is_current =
            at.since(last) <= max_age && status(*id, Coverage::Sufficient) == Measurement::Current;
        is_current.then_some(last)
    });
    // Other series say nothing about one that has no value.
    let lacks_value = series.iter().any(|id| is_marked_unmeasured(state, *id));
    if let Some(oldest) = current_samples.min().filter(|_| !lacks_value) {
        return Some(DataStatus::Measured(seen_by(at, oldest, counter.interval)));
    }
    if series.iter().all(|id| status(*id, Coverage::Insufficient) == Measurement::Ended) {
        return last_reading(state, name, place, at).map(DataStatus::Measured);
    }
    // The source was not measured. It has stopped if its readings keep failing although the host answers.
    // A strict step waits only until a second reading has had time to arrive, because the balancers need time too.
    let max_silence = if query.rule == FreshnessRule::Strict {
        counter.interval * 3 / 2
    } else {
        counter.interval * INTERVALS
    };
    let since = at - max_silence;
    let last = series.iter().filter_map(|id| Some(Timestamp(store.latest(*id)?.0))).max()?;
    let Ok(node) = Name::new(place) else { return Some(DataStatus::Silent) };
    // A source counts as stopped only if its reading has failed. Otherwise it is possible that no peer has tried to read it.
    let has_failed =
        state.checks_of(&node).find(|(of, _)| *of == name).is_none_or(|(_, check)| check.failure.is_some());
    let has_stopped = last <= since && has_failed && state.reachability(&node).ssh_fault.is_none();
    Some(if has_stopped { DataStatus::Stopped(since) } else { DataStatus::Silent })
}

/// The node of a source, unless all its series are those of an earlier host of that name.
fn present_node(state: &State, source: &Source, series: &[SeriesId]) -> Option<Name> {
    let created = state.object(Kind::Node, source.node.as_ref()?)?.meta.created;
    source.node.clone().filter(|_| series.iter().any(|id| state.series().live_at(*id) >= Some(created.0)))
}

fn last_reading(state: &State, counter: &Name, place: &str, at: Timestamp) -> Option<Timestamp> {
    let series = state.series().of_counter_on(counter.as_str(), place);
    let last = series.into_iter().filter_map(|id| state.series().live_at(id)).take(SERIES_MAX).max()?;
    Some(seen_by(at, Timestamp(last), state.counter(counter)?.interval))
}

/// Estimates the time of the newest sample that an evaluation at `at` sees. If `sampled` is later than `at`, it sees the sample before.
fn seen_by(at: Timestamp, sampled: Timestamp, interval: Duration) -> Timestamp {
    if sampled > at { at - interval * 2 } else { sampled }
}
