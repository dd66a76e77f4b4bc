use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

/// A counter or a trigger that most fleets want.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, ToSchema)]
pub struct Suggestion {
    /// The counters `linux`, `jvm` and `peers`, or a trigger such as `host-down`, `disk-filling` or `memory`.
    pub id: String,
    /// What it is, in a few words.
    pub title: String,
    /// What it collects, or when it fires.
    pub description: String,
    /// Whether it exists already. It has no documents then.
    pub present: bool,
    /// What to give to `POST /api/v1/apply`. No object has one of their names yet.
    #[schema(value_type = Vec<Object>)]
    pub documents: Vec<serde_json::Value>,
}
