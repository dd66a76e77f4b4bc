//! Labels of series, and matchers that select by them, as Prometheus has them.

mod labels;
mod matcher;

pub use labels::{Iter, Labels, LabelsRef};
pub use matcher::{BadPattern, MatchOp, Matcher, anchored, any_of, unanchored};

/// The label that holds the name of the metric.
pub const NAME: &str = "__name__";

/// The value that marks the end of a series. It is a NaN, so only [`is_stale`] finds it.
pub const STALE: f64 = f64::from_bits(0x7ff0_0000_0000_0002);

/// Whether a value is the marker [`STALE`].
#[inline]
pub fn is_stale(value: f64) -> bool {
    value.to_bits() == STALE.to_bits()
}

/// What an exporter says about a family of metrics.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug, Default)]
pub struct Metadata {
    /// The name of the family.
    pub metric: String,
    /// The metric's type, such as `counter`, `gauge`, `histogram` or `unknown`.
    pub kind: String,
    /// What it measures.
    pub help: String,
    /// The metric's unit, such as `seconds`. It is usually empty.
    pub unit: String,
}
