//! The list of all problems that the control plane knows about.

use rscaler_model::Name;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::{DiagnosisStatus, JvmFault};

/// A current problem, or a recommendation.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, ToSchema)]
#[schema(as = Trouble)]
pub struct Issue {
    /// The check of `rscaler doctor` that it belongs to, such as `checks`, `receivers`, `triggers`, `scaling` or `backups`.
    pub check: String,
    /// `failed` or `warning`. With `all=true` also `ok` and `skipped`.
    pub status: DiagnosisStatus,
    /// What is wrong, for people.
    pub message: String,
    /// What to do about it.
    pub advice: String,
    /// The built-in trigger that fires if the problem lasts. Absent for a recommendation, which sends no notification.
    #[schema(value_type = Option<String>)]
    pub trigger: Option<Name>,
    /// A stored trigger that reports the same cause, in place of the built-in one.
    #[schema(value_type = Option<String>)]
    pub told_by: Option<Name>,
    /// The host that it is about.
    #[schema(value_type = Option<String>)]
    pub node: Option<Name>,
    /// The cluster that it is about.
    #[schema(value_type = Option<String>)]
    pub cluster: Option<Name>,
    /// The peer that it is about.
    pub peer: Option<String>,
    /// The object that it is about, such as `counter/load` or `action/tell-ops`.
    pub object: Option<String>,
    /// Problems of a check with the same cause can be shown as one. For a failing reading it is its code, such as `unreachable`.
    pub cause: String,
    /// The message without the beginning that only names the place.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub detail: Option<String>,
    /// For a failing reading: what it says about each JVM.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub jvms: Vec<JvmFault>,
    /// Whether a reading fails only because its host can't be reached over SSH. Another entry of the list reports that.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub caused_by_host: bool,
}
