//! Evaluates PromQL over floats, as Prometheus 3 does.
//!
//! `parse` turns a text into an `expr`. Then `eval` computes each series as one column over all steps, and passes it on before it reads the next one.

mod aggregate;
mod budget;
mod column;
mod condition;
mod eval;
mod expr;
mod graph;
mod histogram;
mod inputs;
mod join;
mod math;
mod memory;
pub mod outline;
mod over_time;
mod parse;
mod query;
#[cfg(test)]
mod query_test;
mod rollups;
#[cfg(test)]
mod script_test;
mod select;
mod storage;
#[cfg(test)]
mod testing;
mod text;

pub use budget::Options;
pub use condition::ConditionResult;
pub use graph::{Extremes, Graph, GraphQuery};
pub use inputs::{Input, Inputs, Need};
pub use memory::{Memory, expand_values};
pub use parse::parameters::with_values;
pub use parse::prepare::selectors;
pub use query::{Answer, Query, Value, ValueType, parse_selector};
pub use storage::{Rollup, Samples, SeriesSet, Storage, StorageError};
pub use text::{format_value, parse_duration_ms};

/// Why a query has no answer.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
pub enum Error {
    /// The query or its times are invalid, regardless of the data.
    #[error("{0}")]
    BadQuery(String),
    /// The query can't be evaluated on this data.
    #[error("{0}")]
    Execution(String),
    /// The query exceeds a resource limit.
    #[error("{0}")]
    Limit(String),
    /// [`Options::deadline`] has passed.
    #[error("query timed out in expression evaluation")]
    Timeout,
    /// [`Options::cancelled`] was set.
    #[error("query was canceled in expression evaluation")]
    Cancelled,
    /// The store failed.
    #[error("{0}")]
    Storage(String),
}

type Result<T, E = Error> = std::result::Result<T, E>;

fn bad<T>(why: impl Into<String>) -> Result<T> {
    Err(Error::BadQuery(why.into()))
}

fn experimental<T>(what: &str) -> Result<T> {
    bad(format!("{what} is experimental in Prometheus, and not supported"))
}
