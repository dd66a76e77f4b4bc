//! Finds out whether and when the hosts of a cluster were measured for an expression. See [`Sign`].

use std::collections::{BTreeMap, BTreeSet};
use std::ops::ControlFlow;
use std::time::Duration;

use rscaler_labels::{Labels, Matcher, NAME};
use rscaler_model::{CounterSource, DAY, Name, SeriesId, Sign, Timestamp};
use rscaler_promql::{Input, Inputs, Need, StorageError};
use rscaler_state::State;

use crate::measured::reach_ms;
use crate::results::locate;
use crate::select::Selection;
use crate::{LOOKBACK_MS, Querier, bounds};

/// A node is expected to have the series that it has had within this time.
const REMEMBERED: Duration = DAY;
/// After so many intervals a sample is no longer current, and a source that fails has stopped.
const INTERVALS: u32 = 3;
/// The most nested recording rules through which samples are traced back.
const RULES_DEEP_MAX: usize = 4;
/// How many series of one reading are looked at. They are written together.
const SERIES_MAX: usize = 256;
/// How far the time of the log, which moves in ticks, may be behind that of a sample.
pub(crate) const LOG_LAG: Duration = Duration::from_secs(1);

/// Which nodes are asked about, and how strictly.
pub(crate) struct Question<'a> {
    pub(crate) cluster: &'a Name,
    pub(crate) at: Timestamp,
    pub(crate) nodes: &'a BTreeSet<Name>,
    pub(crate) freshness_rule: FreshnessRule,
}

/// What shows that a node was measured.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum FreshnessRule {
    /// Each series must be new.
    AllSeries,
    /// Like `AllSeries`, but the sample of a recording rule is as old as the start of its ranges, and a failing source stops sooner.
    Strict,
    /// A node counts as measured at the time of its newest sample.
    AnySeries,
    /// Like `AnySeries`, but if a node lacks the series, the result of its reading decides. A health check often selects series
    /// that exist only after the first error, and an application that never started has no series at all.
    Reading,
}

#[derive(Default)]
pub(crate) struct Signs {
    /// A node is missing if nothing says that it should have a series.
    pub(crate) of_nodes: BTreeMap<Name, Sign>,
    /// Since when all series of the selector that changes fastest have had a sample.
    pub(crate) sampled: Option<Timestamp>,
    /// The longest interval of the counters.
    slowest: Duration,
}

impl Signs {
    /// Merges `sign` with the one that the node already has. The weaker one stays, unless any sample is enough evidence and both are
    /// measurements: then the newer one stays.
    fn add(&mut self, node: &Name, sign: Sign, freshness_rule: FreshnessRule) {
        let known = self.of_nodes.entry(node.clone()).or_insert(sign);
        *known = match (*known, sign) {
            (Sign::Measured(one), Sign::Measured(other))
                if matches!(freshness_rule, FreshnessRule::AnySeries | FreshnessRule::Reading) =>
            {
                Sign::Measured(one.max(other))
            }
            (known, sign) => known.weaker(sign),
        };
    }
}

/// The node that some series are about, and the counter and the place that have them.
type Source = (Option<Name>, Name, String);

impl Querier {
    pub(crate) fn signs(&self, inputs: &Inputs, question: &Question<'_>) -> Result<Signs, StorageError> {
        let mut signs = self.signs_within(inputs, question, RULES_DEEP_MAX)?;
        signs.of_nodes.values_mut().for_each(|sign| *sign = on_clock_of_log(*sign));
        Ok(signs)
    }

    fn signs_within(
        &self,
        inputs: &Inputs,
        question: &Question<'_>,
        depth: usize,
    ) -> Result<Signs, StorageError> {
        let mut signs = Signs::default();
        // Ignore `ALERTS`: it has series only while an alert fires, and alerts already make their own check for missing samples before
        // they end.
        let selectors: Vec<_> = inputs
            .selectors
            .iter()
            .filter(|input| input.matchers.iter().all(|matcher| matcher.value() != "ALERTS"))
            .collect();
        if selectors.is_empty() {
            for node in question.nodes {
                signs.add(node, Sign::Measured(question.at), question.freshness_rule);
            }
        }
        let counts_readings = question.freshness_rule == FreshnessRule::Reading;
        let mut has_sources = selectors.is_empty();
        for input in selectors {
            let mut sources = self.sources(&input.matchers, question)?;
            if sources.is_empty() && counts_readings {
                sources = self.sources(&whole_metric(input), question)?;
            } else if sources.is_empty() && !input.is_alternative {
                return Ok(Signs::default());
            }
            has_sources |= !sources.is_empty();
            let mut lags = BTreeMap::new();
            for counter in sources.keys().map(|(_, counter, _)| counter).collect::<BTreeSet<_>>() {
                let interval =
                    self.step(|state| state.counter(counter).map(|definition| definition.interval))?;
                signs.slowest = signs.slowest.max(interval.unwrap_or_default());
                // The sample of a rule is younger than those from which it was computed.
                if question.freshness_rule != FreshnessRule::AnySeries
                    && depth > 0
                    && let Some((inner, mut lag_ms)) = self.inputs_of_rule(counter, (inputs, input), 0)
                {
                    let behind = self.signs_within(&inner, question, depth - 1)?;
                    for (node, sign) in &behind.of_nodes {
                        if sign.measured().is_none() {
                            signs.add(node, *sign, question.freshness_rule);
                        }
                    }
                    if question.freshness_rule == FreshnessRule::Strict {
                        lag_ms += inner.selectors.iter().map(range_ms).max().unwrap_or(0);
                    }
                    lags.insert(counter, behind.slowest + Duration::from_millis(lag_ms.unsigned_abs()));
                }
            }
            let mut oldest = None;
            let mut lacking = question.nodes.clone();
            for (source @ (node, counter, _), series) in &sources {
                if node.as_ref().is_some_and(|node| !question.nodes.contains(node)) {
                    continue;
                }
                let sign = match self.step(|state| sign_of(state, source, series, question))? {
                    Some(Sign::Measured(at)) => {
                        Sign::Measured(at - lags.get(counter).copied().unwrap_or_default())
                    }
                    Some(other) => other,
                    None => continue,
                };
                oldest = [oldest, sign.measured()].into_iter().flatten().min();
                if let Some(node) = node {
                    lacking.remove(node);
                    signs.add(node, sign, question.freshness_rule);
                }
            }
            signs.sampled = signs.sampled.max(oldest);
            // For hosts that lack the series, use the result of the counter's last reading, because a series may exist only while there
            // is work.
            let own = sources.keys().filter(|(node, ..)| node.is_some()).map(|(_, counter, _)| counter);
            for counter in own.collect::<BTreeSet<_>>() {
                for node in &lacking {
                    let sign = self.step(|state| sign_of_reading(state, counter, node, question.at))?;
                    if let Some(sign) = sign.filter(|sign| counts_readings || sign.measured().is_some()) {
                        signs.add(node, sign, question.freshness_rule);
                    }
                }
            }
        }
        if counts_readings && !has_sources {
            for node in question.nodes {
                if let Some(sign) =
                    self.step(|state| sign_without_series(state, inputs, node, question.at))?
                {
                    signs.add(node, sign, question.freshness_rule);
                }
            }
        }
        Ok(signs)
    }

    /// The first metric of an expression that has had no series lately, whatever its other labels are.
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

    /// The series that a selector has found lately. Those of nodes that have left tell only that their counter has such series.
    fn sources(
        &self,
        matchers: &[Matcher],
        question: &Question<'_>,
    ) -> Result<BTreeMap<Source, Vec<SeriesId>>, StorageError> {
        let matchers = bounds::in_both_spellings(matchers);
        let mut found = BTreeMap::<[String; 3], (Labels, Vec<SeriesId>)>::new();
        Selection::new(self, &matchers, (question.at - REMEMBERED).0, question.at.0).visit_all(
            &mut |series| {
                let (_, ids) = found
                    .entry(["node", "instance", "job"].map(|name| series.label(name).to_string()))
                    .or_insert_with(|| (Labels::new(series.labels()), Vec::new()));
                ids.push(series.id);
                Ok(ControlFlow::Continue(()))
            },
        )?;
        let mut sources = BTreeMap::<Source, Vec<SeriesId>>::new();
        for (labels, ids) in found.into_values() {
            self.step(|state| {
                let (node, _) = locate(state, &labels, |cluster| cluster == question.cluster);
                let node = node.or_else(|| Name::new(labels.get("node")).ok());
                // New series have greater ids, and old ones are the first to end.
                for id in ids.into_iter().rev().take(SERIES_MAX) {
                    let Some(key) = state.series().key(id) else { continue };
                    let Ok(counter) = Name::new(&key.counter) else { continue };
                    sources.entry((node.clone(), counter, key.node.to_string())).or_default().push(id);
                }
            })?;
        }
        Ok(sources)
    }
}

fn range_ms(input: &Input) -> i64 {
    input.kept_ms + if input.need == Need::Latest { 0 } else { reach_ms(input.need) }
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
fn sign_of_reading(state: &State, counter: &Name, node: &Name, at: Timestamp) -> Option<Sign> {
    let (_, check) = state.checks_of(node).find(|(of, _)| *of == counter)?;
    if check.failure.is_none() {
        last_reading(state, counter, node.as_str(), at).map(Sign::Measured)
    } else if check.failures_in_row == 0 {
        // Only a part of the output was wrong, and the series may have been in that part.
        None
    } else if state.has_unreachable_check(node) {
        Some(Sign::Silent)
    } else {
        Some(Sign::Stopped(check.last))
    }
}

/// Decides whether a host was measured if no host has any metric of the expression. Unless the expression names a counter, any counter
/// that reads an application could be the source, so all of them must agree.
fn sign_without_series(state: &State, inputs: &Inputs, node: &Name, at: Timestamp) -> Option<Sign> {
    let host = state.node(node)?;
    let mut signs = Vec::new();
    for (name, counter) in state.counters_of(&host.cluster) {
        let mut matchers = inputs.selectors.iter().flat_map(|input| &input.matchers);
        if matchers
            .any(|matcher| [NAME, "job"].contains(&matcher.name()) && matcher.exact() == Some(name.as_str()))
        {
            return sign_of_reading(state, name, node, at);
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
            signs.push(sign_of_reading(state, name, node, at));
        }
    }
    let signs: Vec<Sign> = signs.into_iter().collect::<Option<_>>()?;
    let good = signs.iter().filter(|sign| sign.measured().is_some()).count();
    if good > 0 && good < signs.len() {
        return None;
    }
    signs.into_iter().reduce(Sign::weaker)
}

/// Moves the time of a measurement back by `LOG_LAG`, so that a reading from just before the end of a step does not appear to follow it.
fn on_clock_of_log(sign: Sign) -> Sign {
    sign.measured().map_or(sign, |at| Sign::Measured(at - LOG_LAG))
}

/// `None` if these series are not expected any more.
fn sign_of(
    state: &State,
    (_, name, place): &Source,
    series: &[SeriesId],
    question: &Question<'_>,
) -> Option<Sign> {
    let at = question.at;
    let counter = state.counter(name)?;
    if state.former_node(place).is_some() {
        return None;
    }
    let store = state.series();
    let lookback = Duration::from_millis(if counter.is_labelled() { LOOKBACK_MS.unsigned_abs() } else { 0 });
    let current = series
        .iter()
        .filter(|id| !state.is_target_down(**id))
        .filter_map(|id| store.live_at(*id))
        .map(Timestamp);
    let current = current.filter(|last| at.since(*last) <= (counter.interval * INTERVALS).max(lookback));
    if let Some(oldest) = current.min() {
        return Some(Sign::Measured(seen_by(at, oldest, counter.interval)));
    }
    if !series.iter().any(|id| state.is_unmeasured(*id)) {
        return last_reading(state, name, place, at).map(Sign::Measured);
    }
    // A strict step waits only until a second reading has had time to arrive, because the balancers need time too.
    let max_silence = if question.freshness_rule == FreshnessRule::Strict {
        counter.interval * 3 / 2
    } else {
        counter.interval * INTERVALS
    };
    let since = at - max_silence;
    let last = series.iter().filter_map(|id| Some(Timestamp(store.latest(*id)?.0))).max()?;
    let Ok(node) = Name::new(place) else { return Some(Sign::Silent) };
    // Without a failure, it may be that no peer has tried.
    let has_failed =
        state.checks_of(&node).find(|(of, _)| *of == name).is_none_or(|(_, check)| check.failure.is_some());
    let has_stopped = last <= since && has_failed && !state.has_unreachable_check(&node);
    Some(if has_stopped { Sign::Stopped(since) } else { Sign::Silent })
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
