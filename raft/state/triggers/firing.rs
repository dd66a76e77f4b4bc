//! The summary of a firing: the values that were compared, and their thresholds.

use crate::State;
use crate::text::{DETAIL_BYTES_MAX, shorten};
use rscaler_model::{
    Aggregate, Condition, Conditions, Detail, Evidence, Matching, Name, RunId, Timestamp, cluster_of_place,
    rounded,
};

/// What a notification says about a firing.
pub(crate) fn detail(
    conditions: &Conditions,
    node: Option<Name>,
    evidence: &[Evidence],
    at: Timestamp,
    run: Option<RunId>,
) -> Detail {
    let text = shorten(&why(conditions, node.as_ref(), evidence, None), DETAIL_BYTES_MAX);
    Detail { node, text, at, series: evidence.first().map(|sample| sample.series.clone()), run }
}

/// Describes the values that were compared. If `state` is given, they are rounded and have the units of their counters.
pub(crate) fn why(
    conditions: &Conditions,
    node: Option<&Name>,
    evidence: &[Evidence],
    state: Option<&State>,
) -> String {
    let descriptions = compared(conditions, evidence)
        .into_iter()
        .map(|(one, condition)| describe(conditions, node, one, condition, state));
    descriptions.collect::<Vec<_>>().join(" and ")
}

/// The samples that were compared, each with its condition. With `match: all` one for each condition, otherwise only the one
/// that fired.
pub(crate) fn compared<'a>(
    conditions: &'a Conditions,
    evidence: &'a [Evidence],
) -> Vec<(&'a Evidence, Option<&'a Condition>)> {
    if conditions.matching == Matching::All && conditions.when.len() > 1 {
        let mut all = Vec::new();
        for condition in &conditions.when {
            if let Some(sample) = evidence.iter().find(|sample| is_met(condition, sample)) {
                all.push((sample, Some(condition)));
            }
        }
        if !all.is_empty() {
            return all;
        }
    }
    // In `evidence`, the samples of the series that fired come first, ordered from oldest to newest.
    let of_first_series = evidence.iter().take_while(|sample| sample.series == evidence[0].series);
    let Some(newest) = of_first_series.last() else { return Vec::new() };
    vec![(newest, conditions.when.iter().find(|condition| is_met(condition, newest)))]
}

fn is_met(condition: &Condition, one: &Evidence) -> bool {
    condition.counter.as_str() == &*one.series.counter
        && condition.instance.as_ref().is_none_or(|name| one.series.own_labels.as_deref() == Some(name))
        && one.value.is_some_and(|value| condition.op.holds(value, condition.threshold))
}

fn describe(
    conditions: &Conditions,
    node: Option<&Name>,
    one: &Evidence,
    condition: Option<&Condition>,
    state: Option<&State>,
) -> String {
    let series = &one.series;
    let place = match (&series.own_labels, node) {
        (Some(instance), _) => format!(" `{instance}`"),
        (None, None) if let Some(cluster) = cluster_of_place(&series.node) => {
            format!(" of cluster `{cluster}`")
        }
        (None, None) if !series.node.is_empty() => format!(" of `{}`", series.node),
        _ => String::new(),
    };
    let Some(value) = one.value else { return format!("{}{place} has no data", series.counter) };
    let how = match conditions.aggregate {
        Aggregate::Each => String::new(),
        _ if !series.node.is_empty() => String::new(),
        aggregate => format!("{} of ", aggregate.as_str()),
    };
    let bound = condition.map_or_else(String::new, |c| format!(", {} {}", c.op.as_str(), c.threshold));
    let value = state.map_or(value.to_string(), |state| readable(state, conditions, one, value, condition));
    format!("{how}{}{place} is {value}{bound}", series.counter)
}

fn readable(
    state: &State,
    conditions: &Conditions,
    one: &Evidence,
    value: f64,
    condition: Option<&Condition>,
) -> String {
    let short = rounded(value);
    // Use the rounded value only if it still meets the condition. Otherwise the text could read "is 90, > 90".
    let still_holds = condition.is_none_or(|condition| {
        short.parse().is_ok_and(|short| condition.op.holds(short, condition.threshold))
    });
    let number = if still_holds { short } else { value.to_string() };
    if conditions.aggregate == Aggregate::Count {
        return number;
    }
    let counter = Name::new(&one.series.counter).ok().and_then(|name| state.counter(&name));
    match counter.map(|counter| counter.unit.as_str()) {
        Some("%" | "percent") => format!("{number} %"),
        Some(unit @ ("bytes" | "s" | "ms" | "seconds")) => format!("{number} {unit}"),
        _ => number,
    }
}
