//! The servers and JVMs that are watched on hosts.

use rscaler_model::Name;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::{Applied, Time};

/// One server of a pack, or one JVM, as a host sees it.
#[serde_with::skip_serializing_none]
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, ToSchema)]
pub struct ServiceStatus {
    /// The host that reads the server.
    #[schema(value_type = String)]
    pub node: Name,
    /// The cluster of that host. Its field `services` names and ignores servers.
    #[schema(value_type = String)]
    pub cluster: Name,
    /// The pack, or `jvm`.
    pub pack: String,
    /// What distinguishes it from the other servers of its pack. Absent if the pack reads the host as a whole.
    pub server: Option<String>,
    /// The counter that reads it.
    #[schema(value_type = Option<String>)]
    pub counter: Option<Name>,
    /// What the last reading says.
    pub state: ServiceState,
    /// What is wrong, or what it lacks.
    pub reason: Option<String>,
    /// Whether it has run too briefly to be reported as missing when it stops.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub temporary: bool,
    /// When its counter was last read on the host.
    pub read_at: Option<Time>,
    /// What root can run on the host to make it readable.
    pub grant: Option<ServiceGrant>,
}

/// The state of a service.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "kebab-case")]
pub enum ServiceState {
    /// It works.
    Up,
    /// It works, but some of its metrics are missing.
    Partial,
    /// It has stopped, or does not answer.
    Down,
    /// It runs, but can't be read.
    Unreadable,
    /// It can't be read, and nobody has asked for that. This fails no check.
    Found,
    /// A person has chosen not to watch it.
    Ignored,
    /// It awaits its first reading.
    Pending,
    /// Nothing reads it, or its host does not answer.
    Unknown,
}

/// A change that lets the login read a server, and nothing more.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, ToSchema)]
pub struct ServiceGrant {
    /// What it does, for people.
    pub title: String,
    /// The shell script, which needs root.
    pub script: String,
}

/// The result of naming a server.
#[serde_with::skip_serializing_none]
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, ToSchema)]
pub struct AddedService {
    /// The name under which the server is listed.
    pub server: String,
    /// When the cluster was changed. Earlier readings have not used the entry. Absent if the cluster had it already.
    pub changed_at: Option<Time>,
    /// The objects of its pack that were missing.
    pub created: Vec<Applied>,
    /// What the caller should know about the entry.
    pub warnings: Vec<String>,
}
