//! The descriptions of metrics. The first description of each metric is kept as long as its counter exists. Hosts differ in their wording,
//! and would otherwise keep replacing each other's descriptions.

use std::sync::Arc;

use crate::{State, limits};
use rscaler_command::{Outcome, Reply};
use rscaler_model::{MetricMetadata, Name};

impl State {
    pub(crate) fn describe_metrics(&mut self, counter: &Name, metrics: &[MetricMetadata]) -> Outcome {
        if metrics.len() > MetricMetadata::AT_ONCE_MAX {
            return Err(State::too_many(format!("at most {} metrics at once", MetricMetadata::AT_ONCE_MAX)));
        }
        for metadata in metrics {
            if self.wants_metadata(counter, &metadata.metric) {
                self.samples
                    .metadata
                    .insert((counter.clone(), metadata.metric.clone()), metadata.shortened());
                self.samples.metadata.settle();
            }
        }
        Ok(Reply::Done)
    }

    /// Whether a description of this metric would be stored.
    pub fn wants_metadata(&self, counter: &Name, metric: &str) -> bool {
        metric.len() <= MetricMetadata::METRIC_BYTES_MAX
            && self.samples.metadata.bytes() < limits::METADATA_BYTES
            && !self.samples.metadata.contains(&(counter.clone(), metric.to_string()))
            && self.counter(counter).is_some_and(|counter| counter.is_labelled())
    }

    /// All descriptions with their counters.
    pub fn metric_metadata(&self) -> impl Iterator<Item = (&Name, &Arc<MetricMetadata>)> {
        self.samples.metadata.iter().map(|((counter, _), metadata)| (counter, metadata))
    }

    pub(crate) fn forget_metadata(&mut self, counter: &Name) {
        let own = self.samples.metadata.range((counter.clone(), String::new())..).map(|(key, _)| key);
        for key in own.take_while(|(of, _)| of == counter).cloned().collect::<Vec<_>>() {
            self.samples.metadata.remove(&key);
        }
    }
}
