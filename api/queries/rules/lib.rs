//! Evaluates alerting and recording rules as Prometheus does: an expression, and the templates of labels and annotations.
//!
//! Nothing here has a state. The peers and `rscaler trigger test` decide from the results what is pending or fires.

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

/// What a rule is evaluated with.
pub struct Context<'a> {
    /// The series that it sees.
    pub storage: &'a dyn Storage,
    /// The limits of its queries. The deadline holds for templates, too.
    pub options: &'a Options,
    /// The time of the evaluation, in ms since the Unix epoch.
    pub at_ms: i64,
    /// `$externalLabels`
    pub external_labels: &'a BTreeMap<String, String>,
    /// `$externalURL`
    pub external_url: &'a str,
}
