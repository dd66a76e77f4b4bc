//! Counters that are computed from other series.

use serde::{Deserialize, Serialize};

use crate::{ValidationErrors, stored};

/// A PromQL expression whose results are stored as ordinary samples.
#[stored(fields = 3)]
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub struct QueryCounter {
    /// The PromQL expression. Only the API checks its syntax, so that peers with different versions of the parser can't disagree.
    pub query: String,
    /// Which series it sees.
    pub scope: QueryScope,
    /// This value is stored for a series that is no longer in the result, and for the cluster while the result is empty.
    pub default: Option<f64>,
}

/// Which series a query sees when it is evaluated for a cluster.
#[stored(variants = 2)]
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum QueryScope {
    /// The query sees only the series of that cluster and its nodes.
    Cluster,
    /// The query sees all series, including those that belong to no cluster.
    All,
}

impl QueryCounter {
    pub(super) fn check(&self, errors: &mut ValidationErrors) {
        errors.require((1..=64 << 10).contains(&self.query.len()), "/query", "1 byte to 64 KiB");
        errors.require(self.default.is_none_or(f64::is_finite), "/default", "a finite number");
    }
}
