//! Applies the `metric_relabel_configs` of a counter to a request.

use std::collections::HashMap;

use rscaler_labels::{Labels, NAME};
use rscaler_model::MetricFilter;
use rscaler_series::labelled::{TARGET_LABELS, read_set, write_set};

use super::decode::{DecodedRequest, Origin, fits};

/// The names of the parts of an [`Origin`].
const ORIGIN: Origin<&str> =
    Origin { cluster: "cluster", instance: "instance", job: "job", node: "node", host: "host" };
/// The new label sets of a request may have at most this many bytes, because rules can make them much longer than they were sent.
const BYTES_MAX: usize = 64 << 20;

/// The index of an origin and a label set, or why a series can't be stored.
type Series = Result<(usize, String), &'static str>;

/// The series of a request after one counter's relabelling rules were applied.
pub(super) struct Relabelled {
    pub(super) origins: Vec<Origin<String>>,
    /// The result for each series of the request. It is `None` if the rules drop the series.
    pub(super) series: Vec<Option<Series>>,
}

impl Relabelled {
    /// Applies a counter's relabelling rules to a request. Returns `None` if the counter has no rules.
    pub(super) fn of(filter: &MetricFilter, sent: &DecodedRequest) -> Option<Relabelled> {
        filter.relabelling().rules().first()?;
        let mut splitter = Splitter::default();
        let kept: Vec<_> = sent.metrics.iter().map(|metric| filter.accepts(metric)).collect();
        let series = sent.series.iter().map(|series| {
            let (metric, others) = kept[series.metric].then(|| read_set(sent.set(series)))?;
            let values = sent.origins[series.origin].as_strs().into_array();
            let origin = ORIGIN.into_array().into_iter().zip(values);
            filter
                .relabelling()
                .apply(Labels::new(others.iter().chain(origin).chain([(NAME, metric)])))
                .map(|labels| splitter.split(&labels))
        });
        let series = series.collect();
        Some(Relabelled { origins: splitter.origins, series })
    }
}

/// Splits the labels of series into an origin and a label set, and numbers the origins.
#[derive(Default)]
struct Splitter {
    origins: Vec<Origin<String>>,
    /// The index of each origin in `origins`.
    numbers: HashMap<Origin<String>, usize>,
    /// The size of all labels so far.
    bytes: usize,
}

impl Splitter {
    fn split(&mut self, labels: &Labels) -> Series {
        let mut set = String::new();
        let origin = ORIGIN.map(|name| labels.get(name));
        let others = labels.iter().filter(|(name, _)| *name != NAME && !TARGET_LABELS.contains(name));
        write_set(labels.name(), &mut others.collect::<Vec<_>>(), &mut set);
        self.bytes += labels.packed().len();
        if labels.name().is_empty() || labels.name().contains('\0') {
            return Err("`metric_relabel_configs` leaves it no name");
        } else if !fits(&set, &origin) || self.bytes > BYTES_MAX {
            return Err("`metric_relabel_configs` makes its labels too long");
        }
        let number = self.numbers.entry(origin.map(String::from)).or_insert_with_key(|origin| {
            self.origins.push(origin.clone());
            self.origins.len() - 1
        });
        Ok((*number, set))
    }
}
