//! Taking back the machines of a control plane that was backed up.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::Machine;

/// What a restored control plane should do with the machines of the one that was backed up.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields, default)]
#[non_exhaustive]
pub struct Reclaim {
    /// Give them up for good, instead of taking them back. Their hosts stay, as if a person had added them.
    pub forget: bool,
    /// Only return the machines.
    pub dry_run: bool,
}

/// The machines that were taken back or given up, or would be.
#[derive(Clone, PartialEq, Debug, Default, Serialize, Deserialize, ToSchema)]
#[non_exhaustive]
pub struct Reclaimed {
    /// The ids of the control planes that have made them, as in the EC2 tag `rscaler:control-plane`. Empty if there is nothing to
    /// take back.
    pub owners: Vec<String>,
    /// The machines, as the backup had them.
    pub machines: Vec<Machine>,
}
