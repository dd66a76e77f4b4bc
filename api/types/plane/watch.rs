use rscaler_model::Name;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

/// The data of an event of `GET /api/v1/watch`. An event `changes` lists what changed. An event `reset` has no changes:
/// it means that some were missed, and that the client must read everything again.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, ToSchema)]
pub struct Changes {
    /// The log index up to which changes are reported; also the id of the event. An answer whose header
    /// `X-Rscaler-Applied` is at least this number contains these changes.
    pub index: u64,
    /// At most 1024 changes. Empty in an event `reset`.
    pub changes: Vec<Change>,
}

/// Identifies an item that changed. It does not contain the new content: read the item to get that.
#[serde_with::skip_serializing_none]
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize, ToSchema)]
pub struct Change {
    /// What changed: a kind of configuration object, such as `node`, or `run`, `task`, `output`, `assignment`,
    /// `host-keys`, `session`, `peer`, `samples`, `check`, `trigger-state`, `schedule-state`, `event`.
    pub kind: String,
    /// The name of the object, host or trigger.
    #[schema(value_type = Option<String>)]
    pub name: Option<Name>,
    /// The number of the run, task, peer or event.
    pub id: Option<u64>,
    /// The counter. Only for `check`.
    #[schema(value_type = Option<String>)]
    pub counter: Option<Name>,
}
