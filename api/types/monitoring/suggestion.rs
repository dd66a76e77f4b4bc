use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

/// A counter, a trigger or a pack that most fleets want.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, ToSchema)]
pub struct Suggestion {
    /// The counters `linux`, `jvm` and `peers`, a trigger such as `host-down` or `memory`, or a pack such as `redis`.
    pub id: String,
    /// What it is, in a few words.
    pub title: String,
    /// What it collects, or when it fires.
    pub description: String,
    /// Whether it is a pack: the counter, the triggers and the dashboard for one service. Try its counter on a host to see
    /// whether the service runs there.
    #[serde(default)]
    pub pack: bool,
    /// For a pack that is present: the name of its counter.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub counter: Option<String>,
    /// Whether it exists already. It has no documents then.
    pub present: bool,
    /// What to give to `POST /api/v1/apply`. No object has one of their names yet.
    #[schema(value_type = Vec<Object>)]
    pub documents: Vec<serde_json::Value>,
}
