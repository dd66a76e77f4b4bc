use rscaler_model::Name;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::LastRun;

/// The results of an action in the runs that are still kept. Only its own steps count, not the rest of a run.
#[serde_with::skip_serializing_none]
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, ToSchema)]
pub struct ActionState {
    /// The name of the action.
    #[schema(value_type = String)]
    pub name: Name,
    /// How often it has begun.
    pub runs: u32,
    /// How often it has succeeded.
    pub succeeded: u32,
    /// How often it has failed. The other runs were cancelled or have not ended.
    pub failed: u32,
    /// The median of the times from its beginning to its success or failure.
    pub median_ms: Option<u64>,
    /// The longest of these times.
    pub longest_ms: Option<u64>,
    /// The newest run in which it has begun, with the state of its own step.
    pub last_run: Option<LastRun>,
}
