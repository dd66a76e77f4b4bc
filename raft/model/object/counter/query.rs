//! Counters that are computed from other series.

use serde::{Deserialize, Serialize};

use crate::{ValidationErrors, stored};

/// A PromQL expression whose results are stored as ordinary samples.
#[stored(fields = 3)]
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub struct QueryCounter {
    /// The expression. The API checks its syntax: another version of the parser must not make peers disagree.
    pub query: String,
    /// Which series it sees.
    pub scope: QueryScope,
    /// The value of a series that has left the result, and of the cluster while the result is empty.
    pub default: Option<f64>,
}

/// Which series a query sees when it is evaluated for a cluster.
#[stored(variants = 2)]
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum QueryScope {
    /// Those of that cluster and its nodes.
    Cluster,
    /// All, also those without a cluster.
    All,
}

impl QueryCounter {
    pub(super) fn check(&self, errors: &mut ValidationErrors) {
        errors.require((1..=64 << 10).contains(&self.query.len()), "/query", "1 byte to 64 KiB");
        errors.require(self.default.is_none_or(f64::is_finite), "/default", "a finite number");
    }
}
