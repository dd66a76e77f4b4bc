use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::Time;

/// What has disturbed the control plane in the last hour, and why.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize, ToSchema)]
pub struct Steadiness {
    /// Whether the control plane needs attention: the disturbances repeat, and the last one is less than ten minutes old.
    pub unsteady: bool,
    /// How often a leader was elected, although the one before had not handed over.
    pub elections: u32,
    /// How often a peer could not renew its lease in time, and so began no new work for a while.
    pub leases_expired: u32,
    /// How often the session of a peer ended without an orderly stop, so that it could not finish its tasks.
    pub sessions_lost: u32,
    /// These numbers as a text for people.
    pub message: String,
    /// When the last disturbance ended. Absent if there was none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub last: Option<Time>,
    /// The likely causes. The one that explains the most is the first.
    pub causes: Vec<LikelyCause>,
    /// The names of the peers that did not answer just now. What only they have noticed may be missing.
    pub unanswered: Vec<String>,
}

/// The likely cause of some elections, expired leases and lost sessions.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, ToSchema)]
pub struct LikelyCause {
    /// One of `paused`, `cpu`, `cpu-limit`, `steal`, `memory`, `disk`, `network`, `silent`, `crash` and `unknown`. Later
    /// versions may know more.
    pub cause: String,
    /// The names of the peers at which it was found.
    pub peers: Vec<String>,
    /// How many of the disturbances it explains.
    pub explains: u32,
    /// What was measured, for people.
    pub message: String,
    /// What to do about it.
    pub advice: String,
}
