//! Decides whether an alert may end. Its result has vanished, and that counts only if the series behind the result were measured.

use std::collections::{BTreeSet, HashMap, VecDeque};
use std::ops::ControlFlow;

use rscaler_labels::{Labels, NAME, is_stale};
use rscaler_model::{Name, SeriesId};
use rscaler_promql::{Input, Inputs, Need, Samples, SeriesSet, Storage, StorageError};
use rscaler_state::State;

use super::recording_rules::TracedInputs;
use super::{Coverage, Measurement, Scope, measurement_of, reach_ms};
use crate::read::{Part, Selected};
use crate::select::Selection;
use crate::{Querier, bounds, instance_name};

/// A series has a gap if this many of its intervals have no sample.
const GAP_INTERVALS: i64 = 3;
/// How long an agent or a peer may keep a sample before it is stored.
const QUEUED_MS_MAX: i64 = 60_000;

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
fn is_inherited(label: &str, input: &Input, traced: &TracedInputs) -> bool {
    label != NAME && !traced.inputs.made_labels.contains(label) && input.is_tied_by(label)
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
        inputs: &Inputs,
        times: (i64, i64),
        vanished: &[Vanished],
    ) -> Result<Vec<Option<Labels>>, StorageError> {
        let mut outermost = TracedInputs::outermost(inputs);
        outermost.is_behind_query_counter = true;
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
        // The search is breadth-first, and traces each rule only once.
        let mut queue = VecDeque::from([outermost]);
        let mut traced = BTreeSet::new();
        while let Some(outer) = queue.pop_front() {
            let times = (at_ms, lag_ms + outer.lag_ms);
            for input in &outer.inputs.selectors {
                for counter in self.check_selector(input, &outer, times, &mut search)? {
                    if traced.insert(counter.clone()) {
                        queue.extend(self.trace_rule(&outer, input, &counter));
                    }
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

    /// Marks the results that lack samples of one selector. Returns the counters of the series that it has checked.
    fn check_selector(
        &self,
        input: &Input,
        traced: &TracedInputs,
        (at_ms, lag_ms): (i64, i64),
        search: &mut Search<'_>,
    ) -> Result<BTreeSet<Name>, StorageError> {
        let lag_ms = lag_ms + input.late_ms;
        let reach_ms = reach_ms(input.need);
        let end_ms = at_ms - input.offset_ms;
        let earliest_ms = search.vanished.iter().map(|vanished| vanished.seen_ms).min().unwrap_or(at_ms)
            - input.offset_ms
            - input.kept_ms
            - traced.outlasted_ms;
        let matchers = bounds::in_both_spellings(&input.matchers);
        let selection = Selection::new(self, &matchers, earliest_ms - reach_ms, end_ms);
        let mut selection = if input.need == Need::Latest { selection.of_latest() } else { selection };
        let mut found: Vec<(Labels, Part)> = Vec::new();
        selection.visit_all(&mut |series| {
            let labels = Labels::new(series.labels());
            if !search.related(&labels, input, traced).is_empty() {
                found.push((labels, Part { ended_ms: None, ..series.part() }));
            }
            Ok(ControlFlow::Continue(()))
        })?;
        let mut counters = BTreeSet::new();
        let mut samples = Samples::default();
        // Read twice the range if it must be complete, because a gap at its start can be detected only from the samples before it.
        let must_be_complete = matches!(input.need, Need::Whole(_) | Need::Unbroken(_));
        let from_ms = end_ms - lag_ms - if must_be_complete { 2 * reach_ms } else { reach_ms };
        for (labels, part) in &found {
            self.check_time()?;
            Selected::new(&self.handle, vec![(labels.clone(), *part)], from_ms, end_ms)
                .read(0, &mut samples)?;
            let Some(facts) = self.handle.read(|state| Facts::of(state, part.id)) else { continue };
            let window = Window {
                samples: &samples,
                start_ms: end_ms - reach_ms - part.longer_ms,
                end_ms,
                lag_ms,
                outlasted_ms: traced.outlasted_ms,
                facts: &facts,
            };
            for at in search.related(labels, input, traced) {
                let seen_ms = search.vanished[at].seen_ms - input.offset_ms - input.kept_ms;
                search.missing[at] = window.is_unmeasured(input.need, seen_ms).then(|| labels.clone());
            }
            counters.insert(facts.counter);
        }
        Ok(counters)
    }
}

/// What the state knows of a series now.
struct Facts {
    counter: Name,
    interval_ms: i64,
    /// How long after its timestamp a sample or a stale marker may be stored.
    delay_ms: i64,
    /// The time of its last sample or marker.
    last_ms: i64,
    /// Whether it was measured if its samples turn out to be sufficient, and if they don't. Both are read in advance, because the samples are
    /// examined for each result while the state is not locked.
    with_samples: Measurement,
    without_samples: Measurement,
}

impl Facts {
    fn of(state: &State, id: SeriesId) -> Option<Facts> {
        let counter = Name::new(&state.series().key(id)?.counter).ok()?;
        let definition = state.counter(&counter)?;
        let interval_ms = definition.interval.as_millis() as i64;
        let delay_ms = interval_ms + definition.timeout.as_millis() as i64 + QUEUED_MS_MAX;
        let last_ms = state.series().latest(id)?.0;
        let with_samples = measurement_of(state, id, Coverage::Sufficient, Scope::EachSeries);
        let without_samples = match with_samples {
            Measurement::Current => measurement_of(state, id, Coverage::Insufficient, Scope::EachSeries),
            // The target is down, so the samples make no difference.
            Measurement::Ended | Measurement::NotMeasured => with_samples,
        };
        Some(Facts { counter, interval_ms, delay_ms, last_ms, with_samples, without_samples })
    }
}

/// The samples of a series up to the time of an evaluation, which sees those after `start_ms`.
struct Window<'a> {
    samples: &'a Samples,
    start_ms: i64,
    end_ms: i64,
    lag_ms: i64,
    /// See [`TracedInputs::outlasted_ms`].
    outlasted_ms: i64,
    facts: &'a Facts,
}

impl Window<'_> {
    /// Whether the series may have caused the result at `seen_ms`, and was not measured now.
    fn is_unmeasured(&self, need: Need, seen_ms: i64) -> bool {
        let Samples { times, values, .. } = self.samples;
        let sample_times: Vec<i64> =
            times.iter().zip(values).filter(|(_, value)| !is_stale(**value)).map(|(at, _)| *at).collect();
        if self.was_gone_at(seen_ms - self.outlasted_ms, need, &sample_times) {
            return false;
        }
        let lacks_samples = self.ends_with_marker()
            || self.has_just_resumed(seen_ms, &sample_times)
            || self.is_range_incomplete(need, seen_ms, &sample_times);
        let status = if lacks_samples { self.facts.without_samples } else { self.facts.with_samples };
        status == Measurement::NotMeasured
    }

    fn marker_times(&self) -> impl DoubleEndedIterator<Item = i64> {
        let Samples { times, values, .. } = self.samples;
        times.iter().zip(values).filter(|(_, value)| is_stale(**value)).map(|(at, _)| *at)
    }

    fn ends_with_marker(&self) -> bool {
        self.samples.values.last().is_some_and(|value| is_stale(*value))
    }

    /// Whether the selector no longer saw the series when the result was last there. If so, the result did not depend on it.
    fn was_gone_at(&self, seen_ms: i64, need: Need, sample_times: &[i64]) -> bool {
        if need == Need::Latest && self.ends_with_marker() {
            return self.samples.times.last().is_some_and(|ended| *ended < seen_ms - self.facts.delay_ms);
        }
        let last_ms = sample_times.last().copied().unwrap_or(self.facts.last_ms.min(self.end_ms));
        last_ms <= seen_ms - (self.end_ms - self.start_ms)
    }

    /// Whether the series came back after a gap so recently that its samples may not have reached the result yet.
    fn has_just_resumed(&self, seen_ms: i64, sample_times: &[i64]) -> bool {
        let resumed_ms = match self.marker_times().next_back() {
            Some(ended_ms) => sample_times.iter().find(|at| **at > ended_ms),
            None => sample_times.first().filter(|at| **at > seen_ms),
        };
        resumed_ms.is_some_and(|at| self.end_ms - at < self.lag_ms)
    }

    /// Whether the selector's range has fewer samples than its function needs.
    fn is_range_incomplete(&self, need: Need, seen_ms: i64, sample_times: &[i64]) -> bool {
        let inside = &sample_times[sample_times.partition_point(|at| *at <= self.start_ms)..];
        // Tolerate gaps of up to a tenth of the range. Otherwise a long range would never count as complete.
        let tolerated_ms = (self.end_ms - self.start_ms) / 10;
        match (need, inside) {
            (Need::Latest | Need::One(_), _) => inside.is_empty(),
            (Need::Unbroken(_), []) => true,
            (Need::Unbroken(_), _) => {
                // Only a stale marker proves a gap. A series that is pushed only when something happens has no markers.
                let gaps = self.marker_times().filter_map(|ended_ms| self.gap_after(ended_ms, sample_times));
                gaps.filter(|length| *length > 0).sum::<i64>() > tolerated_ms
            }
            (Need::Whole(_), [first, .., last]) => {
                let spacing_ms =
                    sample_times.windows(2).map(|pair| pair[1] - pair[0]).min().unwrap_or_default();
                let gap_ms = (GAP_INTERVALS * spacing_ms.max(self.facts.interval_ms)).max(tolerated_ms);
                let existed_before = sample_times.len() > inside.len() || seen_ms < *first;
                let begins_with_gap =
                    self.samples.rollups.is_empty() && existed_before && first - self.start_ms > gap_ms;
                begins_with_gap || self.end_ms - last > gap_ms
            }
            (Need::Two(_) | Need::Whole(_), _) => inside.len() < 2,
        }
    }

    /// Returns the time from a stale marker, or from the start of the window if that is later, to the next sample.
    /// Returns `None` if no sample follows.
    fn gap_after(&self, ended_ms: i64, sample_times: &[i64]) -> Option<i64> {
        let next_ms = sample_times.get(sample_times.partition_point(|at| *at < ended_ms))?;
        Some(next_ms - ended_ms.max(self.start_ms))
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use rscaler_labels::STALE;

    use super::*;

    /// Times are in seconds, and a negative one is a stale marker. The evaluation is at 1000.
    fn is_unmeasured(
        need: Need,
        times: impl IntoIterator<Item = i64>,
        seen: i64,
        may_be_unmeasured: bool,
    ) -> bool {
        is_unmeasured_with_lag(need, times, (seen, 0), may_be_unmeasured)
    }

    fn is_unmeasured_with_lag(
        need: Need,
        times: impl IntoIterator<Item = i64>,
        (seen, lag_ms): (i64, i64),
        may_be_unmeasured: bool,
    ) -> bool {
        let (times, values): (Vec<_>, _) =
            times.into_iter().map(|at| (at.abs() * 1000, if at < 0 { STALE } else { 1.0 })).unzip();
        let facts = Facts {
            counter: Name::new("c").unwrap(),
            interval_ms: 10_000,
            delay_ms: 70_000,
            last_ms: times[times.len() - 1],
            with_samples: Measurement::Current,
            without_samples: if may_be_unmeasured { Measurement::NotMeasured } else { Measurement::Ended },
        };
        let samples = Samples { times, values, rollups: Vec::new() };
        let window = Window {
            samples: &samples,
            start_ms: 1_000_000 - reach_ms(need),
            end_ms: 1_000_000,
            lag_ms,
            outlasted_ms: 0,
            facts: &facts,
        };
        window.is_unmeasured(need, seen * 1000)
    }

    #[test]
    fn a_current_sample_or_a_complete_reading_lets_a_result_end() {
        assert!(!is_unmeasured(Need::Latest, [980, 990], 985, true));
        assert!(!is_unmeasured(Need::Latest, [980, -990], 985, false));
        assert!(is_unmeasured(Need::Latest, [980, -990], 985, true), "the reading has failed");
        assert!(is_unmeasured(Need::Latest, [940, -950], 985, true), "it has failed by its timeout");
        assert!(is_unmeasured(Need::Latest, [690], 985, true), "the sender is silent");
    }

    #[test]
    fn a_series_that_the_result_has_outlived_does_not_hold_it() {
        assert!(!is_unmeasured(Need::Latest, [500], 985, true));
        assert!(!is_unmeasured(Need::Latest, [890, -900], 985, true));
    }

    #[test]
    fn a_recorded_result_gets_time_to_come_back_after_a_gap() {
        let is_held =
            |times: &[i64], seen| is_unmeasured_with_lag(Need::Latest, times.to_vec(), (seen, 20_000), true);
        assert!(is_held(&[940, -950, 990], 945) && is_held(&[990], 100));
        assert!(!is_held(&[940, -950, 970, 980, 990], 945) && !is_held(&[970, 980, 990], 985));
    }

    #[test]
    fn a_sum_needs_a_range_without_failed_readings() {
        let sum = Need::Unbroken(200_000);
        assert!(is_unmeasured(sum, [810, 820, -830, 900, 910, 990, 1000], 985, true));
        assert!(!is_unmeasured(sum, [700, 710, -720, 810, 820, 990, 1000], 985, true));
        assert!(
            is_unmeasured(sum, [700, 710, -720, 830, 840, 990, 1000], 985, true),
            "a gap is still leaving it"
        );
    }

    #[test]
    fn a_rate_needs_its_whole_range() {
        let rate = Need::Whole(200_000);
        let every_ten = |from: i64, to: i64| (from..=to).step_by(10);
        assert!(!is_unmeasured(rate, every_ten(600, 1000), 985, true));
        assert!(
            !is_unmeasured(rate, every_ten(600, 850).chain(every_ten(950, 1000)), 985, true),
            "it bridges a gap"
        );
        assert!(!is_unmeasured(rate, every_ten(900, 1000), 985, true), "it is new");
        assert!(is_unmeasured(rate, every_ten(600, 900), 985, true), "the samples have stopped");
        assert!(
            is_unmeasured(rate, every_ten(600, 700).chain(every_ten(900, 1000)), 985, true),
            "it begins in a gap"
        );
        assert!(is_unmeasured(rate, every_ten(980, 1000), 300, true), "they have just come back");
    }
}
