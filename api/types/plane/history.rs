use rscaler_model::{Event, EventId, EventKind, Revision};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::{Difference, Name, Time};

/// One change of one object.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, ToSchema)]
pub struct HistoryEntry {
    /// The id of its event.
    pub event: u64,
    /// The same for all objects that one request has changed.
    pub change: u64,
    /// When the object was changed.
    pub at: Time,
    /// Who changed it, such as `user/ada`.
    pub actor: String,
    /// The kind of the object, such as `node`. Or `settings`, or `samples` for their deletion.
    pub kind: String,
    /// With `kind`, identifies the object. Empty for settings and samples.
    pub name: String,
    /// `created`, `updated` or `deleted`.
    pub effect: String,
    /// The version of the object after the change; if it was deleted, its last version. Absent if the fields are not kept.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub version: Option<u64>,
    /// The fields that have changed.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub diff: Vec<Difference>,
}

impl HistoryEntry {
    /// Converts an event to a history entry without its `diff`. Returns `None` if the event is not about a change.
    pub fn of(event: &Event, change: EventId) -> Option<HistoryEntry> {
        let (effect, kind, name) = match &event.kind {
            EventKind::Created(kind, name) => ("created", kind.as_str(), name.as_str()),
            EventKind::Updated(kind, name) => ("updated", kind.as_str(), name.as_str()),
            EventKind::Deleted(kind, name) => ("deleted", kind.as_str(), name.as_str()),
            EventKind::SettingsChanged if event.revision.is_some() => ("updated", "settings", ""),
            EventKind::SamplesDeleted => ("deleted", "samples", ""),
            _ => return None,
        };
        let object = match &event.revision {
            Some(Revision::Object(before, after)) => after.as_ref().or(before.as_ref()),
            _ => None,
        };
        Some(HistoryEntry {
            event: event.id.0,
            change: change.0,
            at: Time(event.at),
            actor: event.origin.actor.to_string(),
            kind: kind.to_string(),
            name: name.to_string(),
            effect: effect.to_string(),
            version: object.map(|object| object.meta.version),
            diff: Vec::new(),
        })
    }
}

/// What is to be undone: either a `change`, or an object with `kind` and `name`.
#[serde_with::skip_serializing_none]
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields, default)]
pub struct Undo {
    /// Undo all that one request has created, changed or deleted. This is the id of any of its events. With
    /// `version`: the change that has made it, which is needed if several objects have had the name.
    pub change: Option<u64>,
    /// The kind of the object, such as `node`.
    pub kind: Option<String>,
    /// The name of the object.
    #[schema(value_type = Option<String>)]
    pub name: Option<Name>,
    /// The version of the object to bring back. Absent: undo its last change.
    pub version: Option<u64>,
    /// Only return what would change.
    pub dry_run: bool,
}
