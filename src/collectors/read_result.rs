//! The result of a reading: measured values, or the reason why there are none.

use std::sync::Arc;

use rscaler_model::{CheckOutput, FailureKind, MetricMetadata, Name, SeriesId};

use super::parse::Reading;
use rscaler_series::KeyRef;
use rscaler_ssh::mask::Secrets;
use rscaler_ssh::refusals::NextTry;

/// One value of a reading.
#[derive(Clone, PartialEq, Debug, Default)]
pub(super) struct Measured {
    /// The labels of the value's target. A plain series has at most one, `jvm`, and this field then holds that label's value.
    pub(super) target_labels: Option<Arc<str>>,
    /// The metric and the other labels. A plain series has at most one, `instance`, and this field then holds that label's value.
    pub(super) own_labels: Option<Arc<str>>,
    pub(super) value: f64,
    /// The time of the value, if the exporter gives one.
    pub(super) at: Option<i64>,
    /// The id of the series, if it was looked up and exists. The labels may then be missing.
    pub(super) id: Option<SeriesId>,
}

impl Measured {
    pub(super) fn key<'a>(&'a self, counter: &'a str, node: &'a str) -> KeyRef<'a> {
        KeyRef {
            counter,
            node,
            target_labels: self.target_labels.as_deref(),
            own_labels: self.own_labels.as_deref(),
        }
    }
}

impl From<Reading> for Measured {
    fn from(reading: Reading) -> Measured {
        Measured { own_labels: reading.instance.map(Arc::from), value: reading.value, ..Measured::default() }
    }
}

/// Why a reading failed.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) struct Failure {
    pub(super) kind: FailureKind,
    pub(super) reason: String,
    /// See [`rscaler_model::CheckFacts::failed_jump`].
    pub(super) failed_jump: Option<u8>,
}

/// The result of a reading.
#[derive(Debug)]
pub(super) struct ReadResult {
    pub(super) result: Result<Vec<Measured>, Failure>,
    /// What could not be read, if only a part could.
    pub(super) warning: Option<String>,
    /// Whether the warning means that something is not monitored, or that a probe has failed.
    pub(super) is_incomplete: bool,
    /// Whether the script reports that the service it reads does not exist on the host.
    pub(super) is_absent: bool,
    /// What the script printed, if it ran. Secrets are removed.
    pub(super) output: Option<CheckOutput>,
    /// Values that are stored even if the reading has failed, such as `up` and the end markers of series.
    pub(super) report: Vec<Measured>,
    /// The paths at which the JSON output has `null`. These values exist, but were not measured.
    pub(super) nulls: Vec<String>,
    /// The JVMs that were read completely, even if others have failed.
    pub(super) whole_jvms: Vec<Name>,
    /// What an exporter says about its metrics.
    pub(super) metadata: Vec<MetricMetadata>,
    /// The HTTP status that a probe has got.
    pub(super) http_status: Option<u16>,
}

impl ReadResult {
    pub(super) fn new(result: Result<Vec<Measured>, Failure>, warning: Option<String>) -> ReadResult {
        ReadResult {
            result,
            warning,
            is_incomplete: false,
            is_absent: false,
            output: None,
            report: Vec::new(),
            nulls: Vec::new(),
            whole_jvms: Vec::new(),
            metadata: Vec::new(),
            http_status: None,
        }
    }

    pub(super) fn failed(failure: Failure) -> ReadResult {
        ReadResult::new(Err(failure), None)
    }

    /// Returns why the reading has failed, or what was wrong with a part of it.
    pub(super) fn problem(&self) -> Option<&str> {
        self.result.as_ref().err().map(|failure| failure.reason.as_str()).or(self.warning.as_deref())
    }

    /// Adds the time of the next retry of a refused attempt to the failure reason or the warning.
    pub(super) fn with_next_try(mut self, next_try: Option<NextTry>) -> ReadResult {
        let problem = self.result.as_mut().err().map(|failure| &mut failure.reason).or(self.warning.as_mut());
        if let Some((problem, next_try)) = problem.zip(next_try) {
            *problem = next_try.before(problem);
        }
        self
    }

    pub(super) fn value_count(&self) -> usize {
        self.result.as_ref().map_or(0, Vec::len) + self.report.len()
    }

    /// All values that are to be stored.
    pub(super) fn into_measured(self) -> impl Iterator<Item = Measured> {
        self.result.into_iter().flatten().chain(self.report)
    }

    /// Removes secrets from all texts. Measured numbers are kept.
    pub(super) fn cleaned(mut self, secrets: &mut Secrets) -> ReadResult {
        match &mut self.result {
            Ok(measured) => {
                for instance in measured.iter_mut().filter_map(|one| one.own_labels.as_mut()) {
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
        Failure { kind, reason: reason.into(), failed_jump: None }
    }
}
