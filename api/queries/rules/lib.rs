//! Evaluates alerting and recording rules as Prometheus does: an expression, and the templates of labels and annotations.
//!
//! This crate keeps no state between evaluations. The peers and `rscaler trigger test` decide from the results which alerts are pending or
//! firing.

mod error;
mod jobs;
mod rule;
mod template;

use std::collections::BTreeMap;

use rscaler_promql::{Options, Storage};

pub use error::{DefinitionError, EvaluationError};
pub use jobs::{job_names, map_job, named_jobs};
pub use rule::{Definition, Results, Rule, Series};
pub use template::{SyntaxError, Template};

/// The inputs for the evaluation of a rule.
pub struct Context<'a> {
    /// The series that the rule can read.
    pub storage: &'a dyn Storage,
    /// The limits of the rule's queries. The deadline also applies to templates.
    pub options: &'a Options,
    /// The time of the evaluation, in ms since the Unix epoch.
    pub at_ms: i64,
    /// The value of `$externalLabels` in templates.
    pub external_labels: &'a BTreeMap<String, String>,
    /// The value of `$externalURL` in templates.
    pub external_url: &'a str,
}
