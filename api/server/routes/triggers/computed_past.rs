//! Computes the samples that a query counter would have stored, so that a trigger on it can be tested before either is saved.

use std::sync::Arc;
use std::time::Duration;

use rscaler_decide::replay::Stay;
use rscaler_decide::rolled::Kept;
use rscaler_handle::Handle;
use rscaler_labels::Labels;
use rscaler_model::{Counter, Name, QueryCounter, QueryScope, SeriesKey, Timestamp};
use rscaler_promql::Samples;
use rscaler_querier::{Querier, results};
use rscaler_series::VALUE_MAX;
use rscaler_types::Problem;

use super::evaluated_past::{EvaluatedPast, FINE_POINTS_MAX, Steps, evaluate_past};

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

/// What a query counter would have stored.
pub(super) struct Computed {
    /// The computed series, each with the longest time between two of its evaluations.
    pub(super) series: Vec<(SeriesKey, Duration, Vec<Kept>)>,
    pub(super) coarse_before: Option<Timestamp>,
}

impl ComputedPast {
    /// Computes the series that the counter would have stored. This function blocks.
    pub(super) fn series(
        &self,
        handle: &Handle,
        querier: Querier,
        samples_max: usize,
    ) -> Result<Computed, Problem> {
        let querier = querier.without(&self.name);
        let querier =
            if self.query.scope == QueryScope::Cluster { querier.within(&self.cluster) } else { querier };
        let EvaluatedPast { steps, series: found, coarse_before, .. } = evaluate_past(
            &querier,
            &querier.options(),
            &self.query.query,
            self.counter.interval,
            self.begin,
            self.to,
        )?;
        let step_ms = if coarse_before.is_some() { steps.coarse_ms } else { steps.fine_ms };
        let step = Duration::from_millis(step_ms.unsigned_abs());
        let mut all = Vec::new();
        let mut count = 0;
        for (labels, samples) in found {
            let points = points(&samples, steps, self.to.0, self.query.default);
            count += points.len();
            if count > samples_max + FINE_POINTS_MAX {
                return Err(Problem::field(
                    "/since",
                    "the query has too many results in this time: test a shorter one",
                ));
            }
            all.extend(self.key(handle, &labels, &samples).map(|key| (key, step, Kept::pair(&points, &[]))));
        }
        Ok(Computed { series: all, coarse_before })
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
                .map(|stay| (stay.place.as_str().into(), Arc::clone(stay.node.as_arc())))?,
        };
        let (_, jvm, instance) = results::key(node, &self.cluster, labels);
        Some(SeriesKey {
            counter: Arc::clone(self.name.as_arc()),
            node: place,
            target_labels: jvm,
            own_labels: instance,
        })
    }
}

/// What would have been stored: no NaN, and `default` once whenever the series leaves the result.
fn points(samples: &Samples, steps: Steps, to: i64, default: Option<f64>) -> Vec<(i64, f64)> {
    let all = samples.times.iter().zip(&samples.values);
    let mut numbers = all.filter(|(_, value)| !value.is_nan()).peekable();
    let mut points = Vec::with_capacity(samples.times.len());
    while let Some((at, value)) = numbers.next() {
        points.push((*at, value.clamp(-VALUE_MAX, VALUE_MAX)));
        let following = steps.after(*at);
        if following <= to && numbers.peek().is_none_or(|(next, _)| **next > following) {
            points.extend(default.map(|default| (following, default)));
        }
    }
    points
}
