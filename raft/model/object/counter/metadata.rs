//! The metadata that exporters publish about their metrics: type, help text and unit.

use serde::{Deserialize, Serialize};

use crate::stored;

/// The description of a family of metrics.
#[stored(fields = 4)]
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug, Default, Serialize, Deserialize)]
pub struct MetricMetadata {
    /// The name of the family.
    pub metric: String,
    /// The type of the metric, such as `counter` or `gauge`.
    pub kind: String,
    /// What it measures.
    pub help: String,
    /// The unit, such as `seconds`. It is empty for most metrics.
    pub unit: String,
}

impl MetricMetadata {
    /// One command may contain at most this many descriptions.
    pub const AT_ONCE_MAX: usize = 256;
    /// The longest name of a metric that can have a description, in bytes.
    pub const METRIC_BYTES_MAX: usize = 256;

    /// Returns a copy whose texts are truncated to the length that may be stored.
    pub fn shortened(&self) -> MetricMetadata {
        MetricMetadata {
            metric: cut(&self.metric, MetricMetadata::METRIC_BYTES_MAX),
            kind: cut(&self.kind, 32),
            help: cut(&self.help, 1024),
            unit: cut(&self.unit, 64),
        }
    }
}

/// The longest start of a text that takes at most `bytes_max` bytes and ends with a whole character.
fn cut(text: &str, bytes_max: usize) -> String {
    text[..text.floor_char_boundary(bytes_max)].to_string()
}

impl From<rscaler_labels::Metadata> for MetricMetadata {
    fn from(
        rscaler_labels::Metadata { metric, kind, help, unit }: rscaler_labels::Metadata,
    ) -> MetricMetadata {
        MetricMetadata { metric, kind, help, unit }
    }
}
