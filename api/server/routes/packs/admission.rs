//! Updates a pack's document before it is stored. Otherwise a file in git would bring an old script back with each `apply`.
//! Fixes that only `rscaler packs update` makes are not added, so a document that takes one back gets a warning.

use rscaler_command::Change;
use rscaler_documents::packs::follow;
use rscaler_model::pack_labels::PINNED;
use rscaler_model::{Kind, Meta, Name, Object};
use rscaler_state::State;
use rscaler_types::FieldError;

use super::is_upgraded;

/// Applies a pack's automatic update to an object that is about to be stored. Returns a warning if the update has changed anything, or if
/// the result lacks a fix that the stored object has.
pub(crate) fn admit(state: &State, change: &mut Change) -> Result<Option<String>, FieldError> {
    let updated = automatic_update(state, change);
    let Change::Put { name, spec, labels, description, .. } = change else { return Ok(None) };
    let kind = spec.kind();
    if let Some(mistake) = follow::mistake_in_labels(kind, labels) {
        return Err(FieldError::new("/labels", mistake));
    }
    if !follow::KINDS.contains(&kind) {
        return Ok(None);
    }
    let was_updated = updated.is_some();
    if let Some(updated) = updated {
        *spec = updated.spec;
        *labels = updated.meta.labels;
        *description = updated.meta.description;
    }
    let meta = Meta { labels: labels.clone(), description: description.clone(), ..Meta::default() };
    let admitted = Object { meta, spec: spec.clone() };
    let stored = state.object(kind, name);
    let reverted = stored.map(|stored| follow::reverted_fields(name, stored, &admitted)).unwrap_or_default();
    Ok(if !reverted.is_empty() {
        Some(reverted_warning(name, &admitted, &reverted))
    } else if was_updated {
        Some(updated_warning(name, &admitted))
    } else {
        None
    })
}

fn reverted_warning(name: &Name, admitted: &Object, reverted: &[String]) -> String {
    let kind = admitted.spec.kind();
    let conflicts =
        follow::compare(name, admitted, None).map(|compared| compared.conflicts).unwrap_or_default();
    let edited: Vec<String> = conflicts.into_iter().map(|conflict| conflict.pointer).collect();
    let edits_to_replace =
        if edited.iter().any(|pointer| reverted.contains(pointer)) { &edited[..] } else { &[] };
    format!(
        "{kind} `{name}`: this document is from an earlier release, and takes back its pack's fix of {}: {}",
        field_list(reverted),
        update_advice(kind, name, edits_to_replace)
    )
}

fn updated_warning(name: &Name, admitted: &Object) -> String {
    let kind = admitted.spec.kind();
    let mut lacking = Vec::new();
    if let Some(compared) = follow::compare(name, admitted, None) {
        lacking = compared.outdated;
        lacking.extend(compared.conflicts.into_iter().map(|conflict| conflict.pointer));
    }
    let outcome = if lacking.is_empty() {
        format!("is stored with this release's fixes: {}", export_advice(kind, name))
    } else {
        format!(
            "stays outdated in {} after its automatic update: {}",
            field_list(&lacking),
            update_advice(kind, name, &[])
        )
    };
    format!(
        "{kind} `{name}` is from a pack of an earlier release, and {outcome}, or keep it as it is with the label `{PINNED}: \"true\"`"
    )
}

/// The advice begins with the update, so that it works both before and after the document is applied.
fn update_advice(kind: Kind, name: &Name, edits_to_replace: &[String]) -> String {
    let update = if edits_to_replace.is_empty() {
        format!("`rscaler packs update {kind}/{name}`")
    } else {
        let edits = field_list(edits_to_replace);
        format!("`rscaler packs update {kind}/{name} --edits replace`, which drops your edit of {edits}")
    };
    format!("run {update}, then {}", export_advice(kind, name))
}

/// Advises the user to export the object again without `version`. With that field, the file would be refused after the object's next
/// change.
fn export_advice(kind: Kind, name: &Name) -> String {
    format!(
        "replace the document in your file with the output of `rscaler get {kind} {name} -o yaml`, without its `version`"
    )
}

/// Writes JSON pointers as the names of fields: `/annotations/summary` becomes `annotations.summary`.
fn field_list(pointers: &[String]) -> String {
    let names: Vec<String> = pointers
        .iter()
        .map(|pointer| format!("`{}`", pointer.trim_start_matches('/').replacen('/', ".", 1)))
        .collect();
    names.join(", ")
}

/// Like [`admit`], but for an object that an undo restores. If the pack's own update is being undone, the object is pinned instead,
/// because updating it again would cancel the undo.
pub(crate) fn admit_undo(state: &State, change: &mut Change) -> Option<String> {
    let updated = automatic_update(state, change)?;
    let Change::Put { name, spec, labels, description, .. } = change else { return None };
    let kind = spec.kind();
    let undoes_update = state.object(kind, name).is_some_and(|present| {
        present.spec == updated.spec
            && present.meta.labels == updated.meta.labels
            && present.meta.description == updated.meta.description
    });
    if !undoes_update {
        *spec = updated.spec;
        *labels = updated.meta.labels;
        *description = updated.meta.description;
        return Some(format!("{kind} `{name}` comes back with the fixes that its pack has got since"));
    }
    labels.insert(PINNED.to_string(), "true".to_string());
    Some(format!(
        "{kind} `{name}` is pinned, because this version lacks fixes of its pack: `rscaler packs unpin {kind}/{name}` brings them back"
    ))
}

fn automatic_update(state: &State, change: &Change) -> Option<Object> {
    let Change::Put { name, spec, labels, description, .. } = change else { return None };
    if !is_upgraded(state) || !follow::KINDS.contains(&spec.kind()) {
        return None;
    }
    let meta = Meta { labels: labels.clone(), description: description.clone(), ..Meta::default() };
    follow::automatic_update(name, &Object { meta, spec: spec.clone() })
}
