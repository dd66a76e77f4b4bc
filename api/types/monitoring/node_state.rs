use rscaler_model::Name;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::{Absence, CheckFailure, HostRelease, MachineStage, Time};

/// The health of a host, judged by the last reading of each of its counters.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, ToSchema)]
pub struct NodeState {
    /// The name of the host whose health this is.
    #[schema(value_type = String)]
    pub node: Name,
    /// `ok`: all counters can be read; `failing`: some cannot, or a Nagios plugin reports a problem; `unreachable`: the
    /// login fails, and no exporter, site or JVM of the host answers; `not-read`: there was no reading for three intervals, and for
    /// at least 90 s. If no counter is read on the host, pushed samples count as readings.
    pub state: String,
    /// Why the host is `failing` or `unreachable`: a failure that concerns the whole host, otherwise the failure of the
    /// first counter by name, otherwise the worst problem that a plugin reports.
    pub failure: Option<CheckFailure>,
    /// How many counters have been read on it.
    pub counters: u32,
    /// How many of these counters failed at their last reading.
    pub failing: u32,
    /// How many of these counters are Nagios plugins that report a problem. Absent if there are none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub plugin_alerts: Option<u32>,
    /// When the host was last heard from: the time of the newest reading that it answered, or of the newest sample that
    /// was pushed for it.
    pub last_contact: Option<Time>,
    /// The stage of the host's machine. Absent unless rscaler has made the machine.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub stage: Option<MachineStage>,
    /// Why the host is out of service. Absent while it is in service.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub out_of_service: Vec<Absence>,
    /// For a cordoned host: whether a load balancer may still send it requests, or has some open.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub in_balancer: bool,
    /// Why such a load balancer has not dropped the host. rscaler tries again.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub balancer_failure: Option<String>,
    /// What it has of each job that is a release, as far as that is known.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub releases: Vec<HostRelease>,
}
