//! Whether a host serves, and with which release.

use rscaler_model::Name;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::{Span, Time};

/// A reason why a host is out of service.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, ToSchema)]
pub struct Absence {
    /// `cordoned`, `drained` (it is in a job's batch), `stranded` (a job has left it broken), `unhealthy`,
    /// `unproven` (it needs a healthy reading), `outdated` (it lacks a release), `setting-up` or `leaving`.
    pub reason: String,
    /// The reason as a sentence, with details.
    pub detail: String,
    /// When a cordon ends by itself.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub until: Option<Time>,
}

/// What a host has of a job that is a release.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, ToSchema)]
pub struct HostRelease {
    /// The name of the job.
    #[schema(value_type = String)]
    pub job: Name,
    /// The run of the release.
    pub run: u64,
    /// Its values and its ref, such as `version=1.4`.
    pub values: String,
    /// False if not all of its steps have succeeded on this host.
    pub whole: bool,
    /// Whether it is the release that new hosts of the cluster get.
    pub current: bool,
    /// Why the host may have another release than this one. Absent if the release is confirmed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub unconfirmed: Option<String>,
}

/// A request to take a host out of service.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields, default)]
pub struct Cordon {
    /// Why, for others to read; at most 256 bytes.
    pub reason: String,
    /// After this time it ends by itself: at most 366d. Absent: it lasts until somebody ends it.
    #[serde(rename = "for")]
    pub length: Option<Span>,
}
