//! The history of a host.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::{RunState, Time};

/// Something that was done on a host, or a reboot. Repeats with the same result are one entry.
#[serde_with::skip_serializing_none]
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, ToSchema)]
pub struct HostChange {
    /// When it happened last.
    pub at: Time,
    /// When it happened first.
    pub first: Time,
    /// How often it happened.
    pub count: u32,
    /// `run`, `release`, `edit`, `reboot` or `kernel`. Later releases may add types.
    #[serde(rename = "type")]
    pub kind: String,
    /// Who did it: the `actor` of an event, `schedule/NAME`, `trigger/NAME`, `webhook/JOB` or `scaling/CLUSTER`.
    pub by: Option<String>,
    /// What was done, in a few words.
    pub title: String,
    /// How a run went on this host.
    pub state: Option<RunState>,
    /// Whether the run has failed before it started anything on this host, such as for lack of a connection.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub not_started: bool,
    /// Whether the run has failed, but not on this host.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub failed_elsewhere: bool,
    /// The last of the runs, if you may see all of it.
    pub run: Option<u64>,
    /// The first task of that run on this host.
    pub task: Option<u64>,
    /// All of this in one line for people.
    pub text: String,
}
