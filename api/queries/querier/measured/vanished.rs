//! Decides whether an alert may end. Its result has vanished, and that counts only if the series behind the result were measured.

use std::collections::{BTreeMap, BTreeSet, HashMap, VecDeque};
use std::ops::ControlFlow;

use rscaler_labels::{Labels, NAME};
use rscaler_model::{CounterSource, Kind, Name, SeriesId};
use rscaler_promql::{Input, Inputs, Need, Samples, SeriesSet, Storage, StorageError};
use rscaler_state::State;

use super::lost_series::{Matched, lost_series};
use super::reach_ms;
use super::recording_rules::{TracedInputs, edited_ms};
use super::window::{Facts, Window};
use crate::read::{Part, Selected};
use crate::select::Selection;
use crate::{Querier, bounds, instance_name};

/// A result that a query has had, and lacks now.
pub struct Vanished {
    /// The labels of the result that came from its input series.
    pub labels: Labels,
    /// The last time at which the query returned the result.
    pub seen_ms: i64,
}

/// The search for an unmeasured series behind each vanished result.
struct Search<'a> {
    vanished: &'a [Vanished],
    /// The indexes of the results, by their label `node`.
    by_node: HashMap<&'a str, Vec<usize>>,
    /// For each result, the unmeasured series that was found for it.
    missing: Vec<Option<Labels>>,
}

impl Search<'_> {
    /// Returns the indexes of the results that are not settled yet and may have come from `series`: none of their labels contradicts it.
    fn related(&self, series: &Labels, input: &Input, traced: &TracedInputs) -> Vec<usize> {
        let node = series.get("node");
        let is_related = |at: &usize| {
            self.missing[*at].is_none() && may_come_from(&self.vanished[*at].labels, series, input, traced)
        };
        if node.is_empty() || !is_inherited("node", input, traced) {
            return (0..self.vanished.len()).filter(is_related).collect();
        }
        let candidates = [node, ""].into_iter().filter_map(|name| self.by_node.get(name)).flatten();
        candidates.copied().filter(is_related).collect()
    }
}

/// Whether the series has the same value, or none, for each label that the result inherits.
fn may_come_from(result: &Labels, series: &Labels, input: &Input, traced: &TracedInputs) -> bool {
    result.iter().filter(|(name, _)| is_inherited(name, input, traced)).all(|(name, value)| {
        if name == "instance" && traced.is_behind_query_counter {
            may_be_stored_as(series, value)
        } else {
            ["", value].contains(&series.get(name))
        }
    })
}

/// Whether a query counter may store a result of `series` under this instance; see [`crate::results::key`]. That says nothing about the
/// series if its own instance only repeats its host, or if the stored instance is a selector of several labels.
fn may_be_stored_as(series: &Labels, stored: &str) -> bool {
    let own = series.get("instance");
    ["", series.get("node")].contains(&own) || stored.starts_with('{') || instance_name(own) == stored
}

/// Whether a result gets this label from the series of `input`, and not from the query itself.
pub(super) fn is_inherited(label: &str, input: &Input, traced: &TracedInputs) -> bool {
    label != NAME && !traced.inputs.made_labels.contains(label) && input.is_tied_by(label)
}

/// Whether queries stop seeing the last sample of a series because the next one is late, as for a query counter that times out. Such an end
/// counts like a marker. At feature levels without markers it doesn't, because all series of query counters end like that.
fn expires_when_late(state: &State, id: SeriesId) -> bool {
    let name = state.series().key(id).and_then(|key| Name::new(&key.counter).ok());
    let counter = name.and_then(|name| state.counter(&name));
    state.series().marks_ends()
        && counter.is_some_and(|counter| matches!(counter.source, CounterSource::Query(_)))
}

impl Querier {
    /// For each vanished result, returns an input series that lacks the samples needed to prove that the result has ended at `at_ms`, if
    /// there is one. A gap that ended less than `lag_ms` earlier still counts, because the new samples may not have reached the result
    /// yet.
    ///
    /// # Errors
    /// The store fails, or the time is up.
    pub fn find_unmeasured(
        &self,
        inputs: &Inputs,
        times: (i64, i64),
        vanished: &[Vanished],
    ) -> Result<Vec<Option<Labels>>, StorageError> {
        self.search_unmeasured(TracedInputs::outermost(inputs), times, vanished)
    }

    /// Like [`Querier::find_unmeasured`], for the query of a query counter. `vanished` has the labels of the counter's stored series.
    ///
    /// # Errors
    /// The store fails, or the time is up.
    pub fn find_unmeasured_of_counter(
        &self,
        counter: &Name,
        inputs: &Inputs,
        times: (i64, i64),
        vanished: &[Vanished],
    ) -> Result<Vec<Option<Labels>>, StorageError> {
        let mut outermost = TracedInputs::outermost(inputs);
        outermost.is_behind_query_counter = true;
        outermost.edited_ms =
            self.handle.read(|state| edited_ms(&state.object(Kind::Counter, counter)?.meta));
        self.search_unmeasured(outermost, times, vanished)
    }

    fn search_unmeasured(
        &self,
        outermost: TracedInputs,
        (at_ms, lag_ms): (i64, i64),
        vanished: &[Vanished],
    ) -> Result<Vec<Option<Labels>>, StorageError> {
        let mut by_node: HashMap<&str, Vec<usize>> = HashMap::new();
        for (at, result) in vanished.iter().enumerate() {
            by_node.entry(result.labels.get("node")).or_default().push(at);
        }
        let mut search = Search { vanished, by_node, missing: vec![None; vanished.len()] };
        // The search is breadth-first, and traces each rule only once. Each entry has the results that may have come through its inputs.
        let mut queue = VecDeque::from([(outermost, BTreeSet::from_iter(0..vanished.len()))]);
        let mut traced = BTreeSet::new();
        while let Some((outer, results)) = queue.pop_front() {
            let times = (at_ms, lag_ms + outer.lag_ms);
            let mut all_matched = Vec::new();
            for input in &outer.inputs.selectors {
                let mut matched = self.check_selector(input, &outer, times, &mut search)?;
                self.handle.read(|state| matched.add_deleted_rules(state, &outer, &results, vanished));
                for (counter, related) in &matched.results_by_counter {
                    if traced.insert(counter.clone())
                        && let Some(inner) = self.trace_rule(&outer, input, counter)
                    {
                        queue.push_back((inner, related.clone()));
                    }
                }
                all_matched.push(matched);
            }
            for at in results {
                if search.missing[at].is_none() {
                    search.missing[at] = self
                        .handle
                        .read(|state| lost_series(state, &outer, &all_matched, (at, &vanished[at]), at_ms));
                }
            }
        }
        Ok(search.missing)
    }

    /// The selectors of a query that find no series at all.
    ///
    /// # Errors
    /// The store fails, or the time is up.
    pub fn empty_inputs<'a>(&self, inputs: &'a Inputs, at_ms: i64) -> Result<Vec<&'a Input>, StorageError> {
        let mut empty = Vec::new();
        for input in &inputs.selectors {
            let end_ms = at_ms - input.offset_ms;
            match self.select_latest(&input.matchers, end_ms - reach_ms(input.need), end_ms, 0) {
                Ok(found) if found.labels().is_empty() => empty.push(input),
                Ok(_) | Err(StorageError::TooManySeries) => {}
                Err(error) => return Err(error),
            }
        }
        Ok(empty)
    }

    /// Marks the results that lack samples of one selector, and returns what the selector has matched.
    fn check_selector<'a>(
        &self,
        input: &'a Input,
        traced: &TracedInputs,
        (at_ms, lag_ms): (i64, i64),
        search: &mut Search<'_>,
    ) -> Result<Matched<'a>, StorageError> {
        let lag_ms = lag_ms + input.late_ms;
        let reach_ms = reach_ms(input.need);
        let end_ms = at_ms - input.offset_ms;
        let first_seen_ms = search.vanished.iter().map(|vanished| vanished.seen_ms).min().unwrap_or(at_ms);
        let earliest_ms = first_seen_ms - input.offset_ms - input.kept_ms - traced.outlasted_ms - reach_ms;
        let matchers = bounds::in_both_spellings(&input.matchers);
        let selection = Selection::new(self, &matchers, earliest_ms, end_ms);
        let mut selection = if input.need == Need::Latest { selection.of_latest() } else { selection };
        let mut matched = Matched {
            input,
            has_series: false,
            results: BTreeSet::new(),
            results_by_counter: BTreeMap::new(),
        };
        let mut found: Vec<(Labels, Part)> = Vec::new();
        selection.visit_all(&mut |series| {
            matched.has_series = true;
            let labels = Labels::new(series.labels());
            if !search.related(&labels, input, traced).is_empty() {
                found.push((labels, series.part()));
            }
            Ok(ControlFlow::Continue(()))
        })?;
        for (_, part) in found.iter_mut().filter(|(_, part)| part.ended_ms.is_some()) {
            if !self.handle.read(|state| expires_when_late(state, part.id)) {
                part.ended_ms = None;
            }
        }
        let mut samples = Samples::default();
        // Read twice the range if it must be complete, because a gap at its start can be detected only from the samples before it.
        let must_be_complete = matches!(input.need, Need::Whole(_) | Need::Unbroken(_));
        let from_ms = end_ms - lag_ms - if must_be_complete { 2 * reach_ms } else { reach_ms };
        for (labels, part) in &found {
            self.check_time()?;
            let related = search.related(labels, input, traced);
            matched.results.extend(&related);
            let start_ms = end_ms - reach_ms - part.longer_ms;
            self.read_series(labels, *part, (from_ms, end_ms), &mut samples)?;
            let may_follow_gap = samples.times.first().is_some_and(|first_ms| *first_ms > start_ms);
            if may_follow_gap && matches!(input.need, Need::Unbroken(_)) && earliest_ms < from_ms {
                // Only its marker proves a gap, and a long gap has begun before the samples that were read.
                self.read_series(labels, *part, (earliest_ms, end_ms), &mut samples)?;
            }
            let Some(facts) = self.handle.read(|state| Facts::of(state, part.id)) else { continue };
            let outlasted_ms = traced.outlasted_ms;
            let window = Window { samples: &samples, start_ms, end_ms, lag_ms, outlasted_ms, facts: &facts };
            for &at in &related {
                let seen_ms = search.vanished[at].seen_ms - input.offset_ms - input.kept_ms;
                search.missing[at] = window.is_unmeasured(input.need, seen_ms).then(|| labels.clone());
            }
            matched.results_by_counter.entry(facts.counter).or_default().extend(related);
        }
        Ok(matched)
    }

    fn read_series(
        &self,
        labels: &Labels,
        part: Part,
        (from_ms, to_ms): (i64, i64),
        samples: &mut Samples,
    ) -> Result<(), StorageError> {
        Selected::new(&self.handle, vec![(labels.clone(), part)], from_ms, to_ms).read(0, samples)
    }
}
