use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::read::read_present;

/// How documents are applied.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize)]
pub struct ApplyOptions {
    /// Report what would change, without changing anything.
    pub dry_run: bool,
    /// Delete objects that no document names. Users and tokens are never deleted; secrets only if the documents contain
    /// at least one secret.
    pub prune: bool,
    /// With `prune`: delete only objects with these labels, such as `app=web`.
    pub selector: Option<String>,
}

/// The result of applying documents, or of a dry run.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, ToSchema)]
pub struct ApplyAnswer {
    /// Whether this was a dry run, which changes nothing.
    pub dry_run: bool,
    /// One entry per document, in the order of the documents, followed by the objects that `prune` deleted.
    pub changes: Vec<Applied>,
}

/// The effect on one object.
#[derive(Clone, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct Applied {
    /// The kind of the object, such as `node`.
    pub kind: String,
    /// With `kind`, identifies the object.
    pub name: String,
    /// `created`, `updated`, `unchanged` or `deleted`.
    pub effect: String,
    /// The version of the object after the change; if it was deleted, its last version. In a dry run: the version it
    /// would have.
    pub version: u64,
    /// The fields that would change. Only in a dry run.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub diff: Vec<Difference>,
    /// The secret text of a token that was created. It is returned only once.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub token: Option<String>,
    /// Likely mistakes in the document, although it is accepted.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub warnings: Vec<String>,
}

impl std::fmt::Debug for Applied {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{} {} {} (version {})", self.kind, self.name, self.effect, self.version)
    }
}

/// A field whose value changes.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, ToSchema)]
pub struct Difference {
    /// JSON pointer to the field.
    pub pointer: String,
    /// The old value; absent if the field was not set. Secret values are shown as `***`.
    #[serde(default, deserialize_with = "read_present", skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<Value>)]
    pub before: Option<serde_json::Value>,
    /// The new value; absent if the field is removed.
    #[serde(default, deserialize_with = "read_present", skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<Value>)]
    pub after: Option<serde_json::Value>,
}
