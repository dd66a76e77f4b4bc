//! How stored objects differ from the packs that they were made from.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::Difference;

/// An object that was made from a pack, compared with the pack of the peer's release.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, ToSchema)]
pub struct PackObject {
    /// The name of the pack, such as `linux` or `redis`.
    pub pack: String,
    /// The kind of the object, such as `trigger`.
    pub kind: String,
    /// The name of the object.
    pub name: String,
    /// What an upgrade does to it.
    pub standing: PackStanding,
    /// Whether a person has given the trigger steps or a job. No upgrade changes such a trigger.
    pub has_own_steps: bool,
    /// JSON pointers to the fields that the pack has changed, and that nobody has edited.
    pub outdated: Vec<String>,
    /// The fields that both the pack and a person have changed. `before` is the person's value, and `after` the pack's.
    pub conflicts: Vec<Difference>,
    /// What to give to `POST /api/v1/apply` to update it. Absent if nothing would change, or if the caller may not change it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<Object>)]
    pub update: Option<serde_json::Value>,
}

/// What an upgrade does to an object of a pack.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "kebab-case")]
pub enum PackStanding {
    /// It updates each field that nobody has edited.
    Follows,
    /// It only fixes scripts that nobody has edited. Releases before 0.4.0 made such objects.
    Copy,
    /// Nothing.
    Pinned,
}

/// What an update does with a field that both the pack and a person have changed.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum PackEdits {
    /// The person's value stays, and no longer counts as a conflict.
    Keep,
    /// The pack's value replaces it.
    Replace,
}
