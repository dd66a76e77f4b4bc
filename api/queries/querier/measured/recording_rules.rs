//! Traces the series of a recording rule or a query counter back to the series from which they were computed.

use std::collections::BTreeSet;
use std::time::Duration;

use rscaler_command::RuleHealth;
use rscaler_labels::NAME;
use rscaler_model::{Counter, CounterSource, Kind, Meta, Name};
use rscaler_promql::{Input, Inputs, Query};
use rscaler_state::State;

use super::range_ms;
use crate::Querier;

/// The most nested rules through which a series is traced back.
const DEPTH_MAX: usize = 4;
/// How long a reading and the result of a rule usually take to be stored.
pub(super) const STORED_MS_MAX: i64 = 3_000;

/// The inputs of an expression, which is either the outermost one or that of a rule behind it.
pub(super) struct TracedInputs {
    pub(super) inputs: Inputs,
    /// How many rules lie between these inputs and the outermost expression.
    depth: usize,
    /// How long a sample of these inputs may take to pass through those rules.
    pub(super) lag_ms: i64,
    /// How much longer than a result of these inputs the outermost result may last, because of that lag and of the ranges over the rules.
    pub(super) outlasted_ms: i64,
    /// Whether a query counter lies between these inputs and the result, so that the result's `instance` combines several labels.
    pub(super) is_behind_query_counter: bool,
    /// When the recording rule or the query counter that has these inputs was last edited, if ever.
    pub(super) edited_ms: Option<i64>,
}

impl TracedInputs {
    pub(super) fn outermost(inputs: &Inputs) -> TracedInputs {
        TracedInputs {
            inputs: inputs.clone(),
            depth: 0,
            lag_ms: 0,
            outlasted_ms: 0,
            is_behind_query_counter: false,
            edited_ms: None,
        }
    }
}

/// When an object was last changed. Its creation does not count.
pub(super) fn edited_ms(meta: &Meta) -> Option<i64> {
    (meta.version > 1).then_some(meta.updated.0)
}

/// The metric that a selector names.
pub(super) fn metric_of(selector: &Input) -> Option<&str> {
    selector.matchers.iter().find(|matcher| matcher.name() == NAME)?.exact()
}

/// The recording rules that write the metric of a selector, even if they have no results.
pub(super) fn rules_recording(state: &State, selector: &Input) -> BTreeSet<Name> {
    let rules = state.objects_of(Kind::Counter).filter(|(_, object)| {
        let source = object.spec.get::<Counter>().map(|counter| &counter.source);
        matches!(source, Some(CounterSource::Record(record)) if Some(record.metric.as_str()) == metric_of(selector))
    });
    rules.map(|(name, _)| name.clone()).collect()
}

/// Whether the evaluations of a recording rule succeed. The log has only those that change this.
pub(super) fn is_evaluated(state: &State, rule: &Name) -> bool {
    let progress = state.rule_progress(Kind::Counter, rule);
    progress.is_some_and(|progress| matches!(progress.health, RuleHealth::Ok | RuleHealth::Unmatched(_)))
}

impl Querier {
    /// Goes one rule further back: returns the inputs of `counter`, whose series `selector` of `outer` has found. Returns `None` if the
    /// counter is neither a recording rule nor a query, or if it is nested too deeply.
    pub(super) fn trace_rule(
        &self,
        outer: &TracedInputs,
        selector: &Input,
        counter: &Name,
    ) -> Option<TracedInputs> {
        if outer.depth == DEPTH_MAX {
            return None;
        }
        let object = self.handle.read(|state| state.object(Kind::Counter, counter).cloned())?;
        let definition = object.spec.get::<Counter>()?;
        let (expr, offset, made_labels) = match &definition.source {
            CounterSource::Record(record) => {
                (&record.rule.expr, record.rule.offset, object.meta.labels.keys().cloned().collect())
            }
            CounterSource::Query(query) => (&query.query, Duration::ZERO, Vec::new()),
            _ => return None,
        };
        let mut inputs = Query::parse(expr).ok()?.inputs();
        inputs.selectors.iter_mut().for_each(|input| input.nest_in(selector));
        inputs.made_labels.extend(made_labels.into_iter().chain(outer.inputs.made_labels.iter().cloned()));
        let own_lag_ms = (definition.interval * 2 + offset).as_millis() as i64 + STORED_MS_MAX;
        let is_query_counter = matches!(definition.source, CounterSource::Query(_));
        Some(TracedInputs {
            inputs,
            depth: outer.depth + 1,
            lag_ms: outer.lag_ms + own_lag_ms,
            outlasted_ms: outer.outlasted_ms + own_lag_ms + range_ms(selector),
            is_behind_query_counter: outer.is_behind_query_counter || is_query_counter,
            edited_ms: edited_ms(&object.meta),
        })
    }
}
