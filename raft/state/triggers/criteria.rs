//! What a trigger watches, in the form that its incidents keep.

use crate::State;
use rscaler_model::{ClusterSelector, Criterion, CriterionTest, Name, Trigger, TriggerSource};

/// The largest criterion that an incident keeps. Each incident has its own copy, and one trigger may have thousands of incidents.
const KEPT_BYTES_MAX: usize = 4 << 10;

/// Returns what a trigger watches now. The trigger need not be stored. Returns `None` for a built-in trigger, which has no expression.
pub fn criterion_of(state: &State, trigger: &Trigger) -> Option<Criterion> {
    let (test, counters) = match &trigger.source {
        TriggerSource::Conditions(conditions) => {
            let when = conditions.when.clone();
            let counters = Vec::from_iter(when.iter().map(|condition| condition.counter.clone()));
            (CriterionTest::Thresholds { when, aggregate: conditions.aggregate }, counters)
        }
        TriggerSource::Expression(expression) if expression.rule.expr.is_empty() => return None,
        TriggerSource::Expression(expression) => {
            let expr = &expression.rule.expr;
            (CriterionTest::Expression(expr.clone()), names_in(expr).collect())
        }
    };
    let units = counters.into_iter().filter_map(|name| {
        let unit = &state.counter(&name)?.unit;
        (!unit.is_empty()).then(|| (name, unit.clone()))
    });
    let clusters = trigger
        .clusters()
        .map(|cluster| cluster.cloned().map_or(ClusterSelector::All, ClusterSelector::Named));
    Some(Criterion { test, clusters: clusters.collect(), units: units.collect() })
}

/// Returns the words of an expression that could name a counter. A false match is harmless: it only stores an unneeded unit.
fn names_in(expr: &str) -> impl Iterator<Item = Name> {
    let words = expr
        .split(|character: char| !character.is_ascii_alphanumeric() && !matches!(character, '_' | '-' | '.'));
    words.filter(|word| !word.is_empty()).filter_map(|word| Name::new(word).ok())
}

/// Returns the criterion of a trigger that a new incident stores, unless its texts are too large.
pub(super) fn unless_too_large(state: &State, trigger: &Name) -> Option<Criterion> {
    let trigger = state.trigger(trigger)?;
    if trigger.expression().is_some_and(|expression| expression.rule.expr.len() > KEPT_BYTES_MAX) {
        return None;
    }
    criterion_of(state, trigger).filter(|criterion| bytes_of_texts(criterion) <= KEPT_BYTES_MAX)
}

fn bytes_of_texts(Criterion { test, clusters, units }: &Criterion) -> usize {
    let of_test = match test {
        CriterionTest::Expression(expr) => expr.len(),
        CriterionTest::Thresholds { when, .. } => when
            .iter()
            .map(|condition| {
                condition.counter.as_str().len() + condition.instance.as_ref().map_or(0, String::len)
            })
            .sum(),
    };
    let of_clusters: usize =
        clusters.iter().filter_map(ClusterSelector::name).map(|cluster| cluster.as_str().len()).sum();
    let of_units: usize = units.iter().map(|(name, unit)| name.as_str().len() + unit.len()).sum();
    of_test + of_clusters + of_units
}
