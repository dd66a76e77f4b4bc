//! Why a rule can't be created or evaluated.

use rscaler_labels::Labels;

use crate::SyntaxError;

/// What is wrong with the definition of a rule.
#[derive(Clone, Debug, thiserror::Error)]
pub enum DefinitionError {
    /// The expression is not valid PromQL.
    #[error(transparent)]
    Expression(#[from] rscaler_promql::Error),
    /// A label or an annotation is not a valid template.
    #[error("the {kind} `{name}`: {error}")]
    Template {
        /// `label` or `annotation`.
        kind: &'static str,
        /// The name of the label or annotation.
        name: String,
        /// What is wrong with its text.
        error: SyntaxError,
    },
}

/// Why an evaluation of a rule has no results.
#[derive(Debug, thiserror::Error)]
pub enum EvaluationError {
    /// The query has passed its deadline.
    #[error("it takes too long: let it read fewer series, or a shorter range")]
    TimedOut,
    /// The query has failed for another reason.
    #[error(transparent)]
    Query(rscaler_promql::Error),
    /// The expression gives a range or a text.
    #[error("it gives neither a number nor a value for each series")]
    WrongType,
    /// There are more results than the rule or its caller allows.
    #[error("it has {count} results, and may have {max}: aggregate them")]
    TooManyResults {
        /// The number of results.
        count: usize,
        /// The lower of the rule's limit and the caller's limit.
        max: usize,
    },
    /// Several results have these labels.
    #[error("several results have the same labels once those of the rule are set: {0}")]
    DuplicateResults(Labels),
}

impl From<rscaler_promql::Error> for EvaluationError {
    fn from(error: rscaler_promql::Error) -> EvaluationError {
        match error {
            rscaler_promql::Error::Timeout => EvaluationError::TimedOut,
            other => EvaluationError::Query(other),
        }
    }
}
