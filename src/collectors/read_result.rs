//! The result of a reading: measured values, or the reason why there are none.

use std::sync::Arc;

use rscaler_model::{CheckOutput, FailureKind, Name};

use super::parse::Reading;
use rscaler_ssh::mask::Secrets;

#[derive(Clone, PartialEq, Debug)]
pub(super) struct LabelledReading {
    /// The JVM that it comes from.
    pub(super) jvm: Option<Name>,
    pub(super) instance: Option<Arc<str>>,
    pub(super) value: f64,
}

impl From<Reading> for LabelledReading {
    fn from(reading: Reading) -> LabelledReading {
        LabelledReading { jvm: None, instance: reading.instance.map(Arc::from), value: reading.value }
    }
}

/// Why a reading failed.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) struct Failure {
    pub(super) kind: FailureKind,
    pub(super) reason: String,
}

/// The result of a reading.
#[derive(Debug)]
pub(super) struct ReadResult {
    pub(super) result: Result<Vec<LabelledReading>, Failure>,
    /// What could not be read, if only a part could.
    pub(super) warning: Option<String>,
    /// What the script printed, if it ran. Secrets are removed.
    pub(super) output: Option<CheckOutput>,
}

impl ReadResult {
    pub(super) fn failed(failure: Failure) -> ReadResult {
        ReadResult { result: Err(failure), warning: None, output: None }
    }

    /// Removes secrets from all texts. Measured numbers are kept.
    pub(super) fn cleaned(mut self, secrets: &mut Secrets) -> ReadResult {
        match &mut self.result {
            Ok(measured) => {
                for instance in measured.iter_mut().filter_map(|one| one.instance.as_mut()) {
                    *instance = secrets.clean_text(instance).into();
                }
            }
            Err(failure) => failure.reason = secrets.clean_text(&failure.reason),
        }
        self.warning = self.warning.map(|warning| secrets.clean_text(&warning));
        self
    }
}

impl Failure {
    pub(super) fn new(kind: FailureKind, reason: impl Into<String>) -> Failure {
        Failure { kind, reason: reason.into() }
    }
}
