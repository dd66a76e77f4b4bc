//! Whether the nodes of a cluster were measured for an expression, and when. See [`Sign`].

use std::collections::{BTreeMap, BTreeSet};
use std::ops::ControlFlow;
use std::time::Duration;

use rscaler_labels::Labels;
use rscaler_model::{DAY, Name, SeriesId, Sign, Timestamp};
use rscaler_promql::{Input, Inputs, StorageError};
use rscaler_state::State;

use crate::results::locate;
use crate::select::Selection;
use crate::{LOOKBACK_MS, Querier, bounds};

/// A node is expected to have the series that it has had within this time.
const REMEMBERED: Duration = DAY;
/// After so many intervals a sample is no longer current, and a source that fails has stopped.
const INTERVALS: u32 = 3;
/// Through so many recording rules the samples are followed back.
const RULES_DEEP_MAX: usize = 4;
/// How many series of one reading are looked at. They are written together.
const SERIES_MAX: usize = 256;
/// How far the time of the log, which moves in ticks, may be behind that of a sample.
const LOG_LAG: Duration = Duration::from_secs(1);

/// Which nodes are asked about, and how strictly.
pub(crate) struct Question<'a> {
    pub(crate) cluster: &'a Name,
    pub(crate) at: Timestamp,
    pub(crate) nodes: &'a BTreeSet<Name>,
    /// Whether each series must be new. Otherwise a node counts as measured at the time of its newest sample.
    pub(crate) is_strict: bool,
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
        let mut add = |node: &Name, sign: Sign| {
            let known = signs.of_nodes.entry(node.clone()).or_insert(sign);
            *known = match (*known, sign) {
                (Sign::Measured(one), Sign::Measured(other)) if !question.is_strict => {
                    Sign::Measured(one.max(other))
                }
                (known, sign) => known.weaker(sign),
            };
        };
        // Alerts end only on evidence themselves, and have series only while they fire.
        let selectors: Vec<_> = inputs
            .selectors
            .iter()
            .filter(|it| it.matchers.iter().all(|it| it.value() != "ALERTS"))
            .collect();
        if selectors.is_empty() {
            question.nodes.iter().for_each(|node| add(node, Sign::Measured(question.at)));
        }
        for input in selectors {
            let sources = self.sources(input, question)?;
            if sources.is_empty() && !input.is_alternative {
                return Ok(Signs::default());
            }
            let mut lags = BTreeMap::new();
            for counter in sources.keys().map(|(_, counter, _)| counter).collect::<BTreeSet<_>>() {
                let interval = self.step(|state| state.counter(counter).map(|it| it.interval))?;
                signs.slowest = signs.slowest.max(interval.unwrap_or_default());
                // The sample of a rule is younger than those from which it was computed.
                if let Some((inner, lag_ms)) = self
                    .inputs_of_rule(counter, (inputs, input), 0)
                    .filter(|_| question.is_strict && depth > 0)
                {
                    let behind = self.signs_within(&inner, question, depth - 1)?;
                    behind
                        .of_nodes
                        .iter()
                        .filter(|(_, it)| it.measured().is_none())
                        .for_each(|(node, it)| add(node, *it));
                    lags.insert(counter, behind.slowest + Duration::from_millis(lag_ms.unsigned_abs()));
                }
            }
            let mut oldest = None;
            let mut lacking = question.nodes.clone();
            for (source @ (node, counter, _), series) in &sources {
                if node.as_ref().is_some_and(|node| !question.nodes.contains(node)) {
                    continue;
                }
                let sign = match self.step(|state| sign_of(state, source, series, question.at))? {
                    Some(Sign::Measured(at)) => {
                        Sign::Measured(at - lags.get(counter).copied().unwrap_or_default())
                    }
                    Some(other) => other,
                    None => continue,
                };
                oldest = [oldest, sign.measured()].into_iter().flatten().min();
                if let Some(node) = node {
                    lacking.remove(node);
                    add(node, sign);
                }
            }
            signs.sampled = signs.sampled.max(oldest);
            // A series may exist only while there is work.
            let own = sources.keys().filter(|(node, ..)| node.is_some()).map(|(_, counter, _)| counter);
            for counter in own.collect::<BTreeSet<_>>() {
                for node in &lacking {
                    let is_read = |state: &State| {
                        state.checks_of(node).any(|(of, check)| of == counter && check.failure.is_none())
                    };
                    let read = self.step(|state| {
                        last_reading(state, counter, node.as_str(), question.at).filter(|_| is_read(state))
                    })?;
                    read.into_iter().for_each(|at| add(node, Sign::Measured(at)));
                }
            }
        }
        Ok(signs)
    }

    /// The series that a selector has found lately. Those of nodes that have left tell only that their counter has such series.
    fn sources(
        &self,
        input: &Input,
        question: &Question<'_>,
    ) -> Result<BTreeMap<Source, Vec<SeriesId>>, StorageError> {
        let matchers = bounds::in_both_spellings(&input.matchers);
        let mut found = BTreeMap::<[String; 3], (Labels, Vec<SeriesId>)>::new();
        Selection::new(self, &matchers, (question.at - REMEMBERED).0, question.at.0).visit_all(
            &mut |series| {
                let label = |name: &str| {
                    series.labels().find(|(it, _)| *it == name).map_or("", |(_, value)| value).to_string()
                };
                let (_, ids) = found
                    .entry(["node", "instance", "job"].map(label))
                    .or_insert_with(|| (Labels::new(series.labels()), Vec::new()));
                ids.push(series.id);
                Ok(ControlFlow::Continue(()))
            },
        )?;
        let mut sources = BTreeMap::<Source, Vec<SeriesId>>::new();
        for (labels, ids) in found.into_values() {
            self.step(|state| {
                let (node, _) = locate(state, &labels, |it| it == question.cluster);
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

/// A reading from just before the end of a step must not look like one from after it.
fn on_clock_of_log(sign: Sign) -> Sign {
    sign.measured().map_or(sign, |at| Sign::Measured(at - LOG_LAG))
}

/// `None` if these series are not expected any more.
fn sign_of(state: &State, (_, name, place): &Source, series: &[SeriesId], at: Timestamp) -> Option<Sign> {
    let counter = state.counter(name).filter(|_| state.former_node(place).is_none())?;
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
    let since = at - counter.interval * INTERVALS;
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

/// An evaluation does not see a sample from after its own time, but the one before.
fn seen_by(at: Timestamp, sampled: Timestamp, interval: Duration) -> Timestamp {
    if sampled > at { at - interval * 2 } else { sampled }
}
