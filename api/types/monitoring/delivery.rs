use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::Time;

/// A receiver whose notifications are not delivered.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, ToSchema)]
#[schema(as = DeliveryTrouble)]
pub struct DeliveryIssue {
    /// The name of the action.
    pub action: String,
    /// When the first attempt failed.
    pub since: Time,
    /// What went wrong the last time.
    pub reason: String,
    /// The run of that message. Absent if an alert was sent to an Alertmanager again, or if the run was deleted.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub run: Option<u64>,
    /// How many messages have failed and will be tried again.
    pub waiting: u32,
}
