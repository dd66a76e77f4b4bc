//! The search for the JVMs of a host.

use rscaler_model::Name;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

/// What a search has found on a host.
#[serde_with::skip_serializing_none]
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize, ToSchema)]
pub struct FoundJvms {
    /// The JVMs that run there.
    pub jvms: Vec<FoundJvm>,
    /// Why the host could not be searched.
    pub failure: Option<String>,
}

/// A JVM that runs on a host.
#[serde_with::skip_serializing_none]
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, ToSchema)]
pub struct FoundJvm {
    /// Its process ID.
    pub pid: u32,
    /// What its profile would be called, unless that name is taken.
    pub name: String,
    /// Its main class, or the name of its JAR.
    pub main: Option<String>,
    /// Its systemd unit, or its container.
    pub unit: Option<String>,
    /// The `process` of a profile that chooses this JVM alone, also after a restart.
    pub process: Option<String>,
    /// Its port for JMX or Jolokia.
    pub port: Option<u16>,
    /// How it can be read, or why it can't.
    pub status: String,
    /// The profile by which the host reads it already.
    #[schema(value_type = Option<String>)]
    pub watched_as: Option<Name>,
    /// Whether `watch-jvm` has a way to try.
    pub is_watchable: bool,
}

/// Chooses a JVM that a search has found.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct WatchJvm {
    /// Its process ID.
    pub pid: u32,
}

/// The result of an attempt to watch a JVM.
#[serde_with::skip_serializing_none]
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize, ToSchema)]
pub struct WatchedJvm {
    /// The profile by which the host reads it now. Absent if nothing could read it.
    #[schema(value_type = Option<String>)]
    pub profile: Option<Name>,
    /// The transport of that profile.
    pub transport: Option<String>,
    /// Whether the profile is new. Equal JVMs of several hosts share one.
    pub created: bool,
    /// Why other ways have failed, and what this one lacks.
    pub notes: Vec<String>,
}
