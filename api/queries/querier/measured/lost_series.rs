//! Decides whether a result was measured if no series is found from which it could have come.
//!
//! A failed search alone proves nothing, because an expression may change the labels by which a result is traced. So a series counts as
//! lost only if something has happened that explains it: samples were deleted, or a rule was edited.

use std::collections::{BTreeMap, BTreeSet};

use rscaler_labels::{Labels, NAME};
use rscaler_model::{Counter, CounterSource, Name, Timestamp};
use rscaler_promql::Input;
use rscaler_state::{State, counters_with_deleted_series, last_deletions};

use super::recording_rules::{STORED_MS_MAX, TracedInputs};
use super::vanished::{Vanished, is_inherited};

/// What a selector has matched. Vanished results are given by their indexes.
pub(super) struct Matched<'a> {
    pub(super) input: &'a Input,
    /// Whether the selector matches any series at all.
    pub(super) has_series: bool,
    /// The results that may have come from one of those series.
    pub(super) results: BTreeSet<usize>,
    /// The same results by the counter of their series, if that counter still exists.
    pub(super) results_by_counter: BTreeMap<Name, BTreeSet<usize>>,
}

impl Matched<'_> {
    /// Adds the recording rules and query counters from whose deleted samples a result may have come, so that their inputs are checked
    /// although no series leads to them.
    pub(super) fn add_deleted_rules(
        &mut self,
        state: &State,
        traced: &TracedInputs,
        results: &BTreeSet<usize>,
        vanished: &[Vanished],
    ) {
        for (name, counter, deleted) in last_deletions(state) {
            let is_rule = matches!(counter.source, CounterSource::Query(_) | CounterSource::Record(_));
            if !is_rule || !may_select(self.input, name, counter) {
                continue;
            }
            for &at in results.difference(&self.results) {
                let result = &vanished[at];
                if deleted.0 >= inputs_seen_ms(traced, result)
                    && !excludes(self.input, traced, &result.labels)
                {
                    self.results_by_counter.entry(name.clone()).or_default().insert(at);
                }
            }
        }
    }
}

/// A time at which the inputs still yielded the result. An edit or a deletion before it can't explain why the result has vanished.
fn inputs_seen_ms(traced: &TracedInputs, result: &Vanished) -> i64 {
    result.seen_ms - traced.outlasted_ms - STORED_MS_MAX
}

/// Among the selectors that lack series, returns those that the expression can't do without. It is normal that an operand of `or` finds
/// nothing, so it counts only if no selector finds anything.
fn required<'a>(all_matched: &[Matched<'a>], lacks_series: impl Fn(&Matched<'a>) -> bool) -> Vec<&'a Input> {
    let lacks_all = all_matched.iter().all(&lacks_series);
    let lacking = all_matched.iter().filter(|matched| lacks_series(matched)).map(|matched| matched.input);
    lacking.filter(|input| lacks_all || !input.is_alternative).collect()
}

/// If the series behind the result with index `at` was lost by an edit or a deletion, returns the labels that are known of it.
pub(super) fn lost_series(
    state: &State,
    traced: &TracedInputs,
    all_matched: &[Matched<'_>],
    (at, result): (usize, &Vanished),
    now_ms: i64,
) -> Option<Labels> {
    let since_ms = inputs_seen_ms(traced, result);
    let input = lost_by_edit(traced, all_matched, since_ms, now_ms)
        .or_else(|| lost_by_deletion(state, traced, all_matched, (at, &result.labels), since_ms))?;
    let metric = input.matchers.iter().find(|matcher| matcher.name() == NAME).and_then(|name| name.exact());
    let others = result.labels.iter().filter(|(name, _)| *name != NAME);
    Some(Labels::new(others.chain(metric.map(|metric| (NAME, metric)))))
}

/// Returns a selector that matches nothing since its rule was edited. If it still matches other series, the edit has excluded the result on
/// purpose.
fn lost_by_edit<'a>(
    traced: &TracedInputs,
    all_matched: &[Matched<'a>],
    since_ms: i64,
    now_ms: i64,
) -> Option<&'a Input> {
    let edited_ms = traced.edited_ms.filter(|edited_ms| *edited_ms >= since_ms)?;
    // The edit may have corrected a typo, so wait until the new version of the rule has stored its results.
    if traced.lag_ms > 0 && now_ms - edited_ms < traced.lag_ms {
        return all_matched.first().map(|matched| matched.input);
    }
    required(all_matched, |matched| !matched.has_series).first().copied()
}

/// Returns a selector that has no series for the result, if that series may have been deleted.
fn lost_by_deletion<'a>(
    state: &State,
    traced: &TracedInputs,
    all_matched: &[Matched<'a>],
    (at, result): (usize, &Labels),
    since_ms: i64,
) -> Option<&'a Input> {
    let host = Name::new(result.get("node")).ok();
    required(all_matched, |matched| !matched.results.contains(&at)).into_iter().find(|input| {
        let mut deleted = counters_with_deleted_series(state, host.as_ref(), Timestamp(since_ms));
        !excludes(input, traced, result) && deleted.any(|(name, counter)| may_select(input, name, counter))
    })
}

/// Whether a selector may match the metric of a counter's series. Most counters with labels can have any metric.
fn may_select(input: &Input, name: &Name, counter: &Counter) -> bool {
    let metric = match &counter.source {
        CounterSource::Record(record) => &record.metric,
        _ if counter.is_labelled() => return true,
        _ => name.as_str(),
    };
    input.matchers.iter().filter(|matcher| matcher.name() == NAME).all(|matcher| matcher.matches(metric))
}

/// Whether a selector rules out a label of the result, so that it would not match the result's series even if that still existed.
fn excludes(input: &Input, traced: &TracedInputs, result: &Labels) -> bool {
    input.matchers.iter().any(|matcher| {
        let value = result.get(matcher.name());
        let is_combined = matcher.name() == "instance" && traced.is_behind_query_counter;
        !value.is_empty()
            && !is_combined
            && is_inherited(matcher.name(), input, traced)
            && !matcher.matches(value)
    })
}
