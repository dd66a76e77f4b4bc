//! Why the evaluation of a rule fails. The text is stored as the rule's health.

use rscaler_labels::Labels;
use rscaler_model::Alert;
use rscaler_promql::StorageError;
use rscaler_series::labelled::{SET_BYTES_MAX, TARGET_BYTES_MAX};
use rscaler_state::limits::ALERTS_BYTES;

#[derive(Debug, thiserror::Error)]
pub(super) enum RuleError {
    #[error("it is no rule")]
    NotARule,
    #[error(transparent)]
    Definition(#[from] rscaler_rules::DefinitionError),
    #[error(transparent)]
    Evaluation(#[from] rscaler_rules::EvaluationError),
    #[error(transparent)]
    Storage(#[from] StorageError),
    #[error("the alerts of all triggers may take {} MiB: aggregate them, or shorten the annotations", ALERTS_BYTES >> 20)]
    AllAlertsTooLarge,
    #[error("the labels and annotations of an alert may take {} KiB, and one has more", Alert::BYTES_MAX >> 10)]
    AlertTooLarge,
    #[error("a result names a host or a cluster that is not among its `clusters`: {0}")]
    ForeignResult(Labels),
    #[error(
        "the labels of a result may take {SET_BYTES_MAX} bytes, and `job` and `instance` {TARGET_BYTES_MAX}"
    )]
    LabelsTooLong,
    #[error("it has waited a minute for other rules: give the slow ones a longer `interval`")]
    WaitedTooLong,
    #[error("rscaler has a bug in this evaluation: see the peer's log")]
    Panicked,
}
