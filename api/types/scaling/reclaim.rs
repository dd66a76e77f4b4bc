//! Requests to take over the machines of a control plane after its backup was restored.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::Machine;
use crate::Name;

/// What a restored control plane should do with the machines of the one that was backed up.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields, default)]
pub struct Reclaim {
    /// Give them up permanently, instead of taking them back. Their hosts stay, as if a person had added them.
    pub forget: bool,
    /// Only return the machines.
    pub dry_run: bool,
}

/// The machines that were taken back or given up, or would be.
#[derive(Clone, PartialEq, Debug, Default, Serialize, Deserialize, ToSchema)]
pub struct Reclaimed {
    /// The ids of the control planes that have made them, as in the EC2 tag `rscaler:control-plane`. Empty if there is nothing to
    /// take back.
    pub owners: Vec<String>,
    /// The machines. They are those of the backup until their provider has been asked.
    pub machines: Vec<Machine>,
    /// The hosts of the `machines` that were launched since the backup.
    #[serde(default)]
    #[schema(value_type = Vec<String>)]
    pub launched_since: Vec<Name>,
    /// Why `machines` may be outdated: a provider has not answered yet, or can't be asked.
    #[serde(default)]
    pub warnings: Vec<String>,
    /// The clusters whose hosts neither a provider nor readings confirm. `POST /api/v1/resume` lets them go on.
    #[serde(default)]
    #[schema(value_type = Vec<String>)]
    pub unconfirmed_clusters: Vec<Name>,
}
