//! Computes the samples that a query counter would have stored, so that a trigger on it can be tested before either is saved.

use std::sync::Arc;
use std::time::Duration;

use rscaler_decide::replay::Stay;
use rscaler_decide::rolled::Kept;
use rscaler_handle::Handle;
use rscaler_labels::Labels;
use rscaler_model::{Counter, Name, QueryCounter, QueryScope, SeriesKey, Timestamp};
use rscaler_promql::{Query, Samples, Value};
use rscaler_querier::{Querier, results};
use rscaler_series::VALUE_MAX;
use rscaler_types::Problem;

use crate::routes::prometheus::problem;

/// A week has a step for each minute.
const STEPS_MAX: i64 = 10_500;

/// The results of an expression at each step of a time range.
pub(super) struct Evaluated {
    pub(super) step_ms: i64,
    pub(super) series: Vec<(Labels, Samples)>,
    pub(super) samples_read: u64,
}

/// Evaluates an expression once in each `interval`, or less often if these are too many. Blocks.
pub(super) fn evaluate_past(
    querier: &Querier,
    expr: &str,
    interval: Duration,
    begin: Timestamp,
    to: Timestamp,
) -> Result<Evaluated, Problem> {
    let query = Query::parse(expr).map_err(problem)?;
    let evaluate = |begin: i64| {
        let length = to.0 - begin;
        let step_ms = (interval.as_millis() as i64).max(length / STEPS_MAX + 1);
        // The last step is now, so that the test tells whether it would fire now.
        let answer = query
            .range(querier, begin + length % step_ms, to.0, step_ms, &querier.options())
            .map_err(problem)?;
        let series = if let Value::Matrix(found) = answer.value { found } else { Vec::new() };
        Ok(Evaluated { step_ms, series, samples_read: answer.samples_read })
    };
    let whole = evaluate(begin.0)?;
    // A young fleet has only a short past, for which finer steps are possible.
    let first = whole
        .series
        .iter()
        .filter_map(|(_, samples)| samples.times.first())
        .min()
        .map(|first| first - whole.step_ms);
    first.filter(|first| *first > begin.0.midpoint(to.0)).map_or(Ok(whole), evaluate)
}

/// A query counter in one cluster, during the time of a test.
pub(super) struct ComputedPast {
    pub(super) name: Name,
    pub(super) counter: Arc<Counter>,
    pub(super) query: QueryCounter,
    pub(super) cluster: Name,
    pub(super) stays: Vec<Stay>,
    pub(super) begin: Timestamp,
    pub(super) to: Timestamp,
}

impl ComputedPast {
    /// Its series, each with its step. Blocks.
    pub(super) fn series(
        &self,
        handle: &Handle,
        querier: Querier,
        samples_max: usize,
    ) -> Result<Vec<(SeriesKey, Duration, Vec<Kept>)>, Problem> {
        let querier = querier.without(&self.name);
        let querier =
            if self.query.scope == QueryScope::Cluster { querier.within(&self.cluster) } else { querier };
        let Evaluated { step_ms: step, series: found, .. } =
            evaluate_past(&querier, &self.query.query, self.counter.interval, self.begin, self.to)?;
        let mut all = Vec::new();
        let mut count = 0;
        for (labels, samples) in found {
            let points = points(&samples, step, self.to.0, self.query.default);
            count += points.len();
            if count > samples_max {
                return Err(Problem::field(
                    "/since",
                    "the query has too many results in this time: test a shorter one",
                ));
            }
            let step = Duration::from_millis(step.unsigned_abs());
            all.extend(self.key(handle, &labels, &samples).map(|key| (key, step, Kept::pair(&points, &[]))));
        }
        Ok(all)
    }

    fn key(&self, handle: &Handle, labels: &Labels, samples: &Samples) -> Option<SeriesKey> {
        let present = handle.read(|state| results::place(state, &self.counter, &self.cluster, labels));
        let first = Timestamp(*samples.times.first()?);
        let was_there = |stay: &&Stay| stay.node.as_str() == labels.get("node") && stay.left >= Some(first);
        let (place, node) = match present {
            Some(place) => (Arc::clone(&place), place),
            None => self
                .stays
                .iter()
                .find(was_there)
                .map(|it| (it.place.as_str().into(), Arc::clone(it.node.as_arc())))?,
        };
        let (_, jvm, instance) = results::key(node, &self.cluster, labels);
        Some(SeriesKey { counter: Arc::clone(self.name.as_arc()), node: place, jvm, instance })
    }
}

/// What would have been stored: no NaN, and `default` once whenever the series leaves the result.
fn points(samples: &Samples, step: i64, to: i64, default: Option<f64>) -> Vec<(i64, f64)> {
    let all = samples.times.iter().zip(&samples.values);
    let mut numbers = all.filter(|(_, value)| !value.is_nan()).peekable();
    let mut points = Vec::with_capacity(samples.times.len());
    while let Some((at, value)) = numbers.next() {
        points.push((*at, value.clamp(-VALUE_MAX, VALUE_MAX)));
        if at + step <= to && numbers.peek().is_none_or(|(next, _)| **next > at + step) {
            points.extend(default.map(|default| (at + step, default)));
        }
    }
    points
}
