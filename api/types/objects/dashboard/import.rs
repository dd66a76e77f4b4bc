//! The result of importing a Grafana dashboard.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

/// A dashboard of Grafana, converted.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, ToSchema)]
pub struct GrafanaImport {
    /// The document, with its `kind` and a `name`. It is not saved.
    #[schema(value_type = Object)]
    pub dashboard: serde_json::Value,
    /// How many panels it has.
    pub panels: usize,
    /// What is missing, or is drawn in another way.
    pub left_out: Vec<LeftOut>,
    /// The jobs that the queries ask for, and that have none of their metrics.
    #[serde(default)]
    pub jobs: Vec<JobOffer>,
    /// The panels that lack series when the dashboard is opened with the offered jobs, and why.
    #[serde(default)]
    pub without_samples: Vec<LeftOut>,
}

/// Something of a Grafana dashboard that was not taken over.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, ToSchema)]
pub struct LeftOut {
    /// The dashboard, or the panels or variables that had it.
    pub place: String,
    /// What it was, and what is there instead.
    pub what: String,
}

/// A job that queries ask for, but that has no series.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, ToSchema)]
pub struct JobOffer {
    /// The value of the label `job` in the queries.
    pub asked: String,
    /// The job that has at least half of their metrics, if there is one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub stored: Option<String>,
}
