//! Finds the pack fixes that applying a document would undo. This happens if an old file from Git is applied after `rscaler packs update`.

use rscaler_model::{Name, Object};
use serde_json::Value;

use super::editions::{self, EDITIONS, Edition};
use super::fields::Field;
use super::{Lineage, copies, is_current, names_a_pack};

/// Returns the JSON pointers of the fields in which `stored` has a fix of its pack that `replacement` lacks. A new edit of the fixed value
/// does not count as undoing the fix.
pub fn reverted_fields(name: &Name, stored: &Object, replacement: &Object) -> Vec<String> {
    if !names_a_pack(stored) || is_current(replacement) {
        return Vec::new();
    }
    match editions::render(name, stored).zip(editions::render(name, replacement)) {
        Some((stored, replacement)) => reverted_in_document(&EDITIONS, &stored, &replacement),
        None => Vec::new(),
    }
}

fn reverted_in_document(editions: &[Edition], stored: &Value, replacement: &Value) -> Vec<String> {
    let Some((stored, replacement)) = Lineage::of(editions, stored).zip(Lineage::of(editions, replacement))
    else {
        return Vec::new();
    };
    if stored.member != replacement.member {
        return Vec::new();
    }
    let merge = replacement.merge();
    let behind = merge.outdated.iter().chain(&merge.conflicts);
    behind.filter(|field| is_reverted(&stored, &replacement, field)).map(Field::pointer).collect()
}

/// Returns whether `replacement` undoes a fix that `stored` has in `field`. The caller passes only fields in which `replacement` lacks
/// a change of its pack.
fn is_reverted(stored: &Lineage<'_>, replacement: &Lineage<'_>, field: &Field) -> bool {
    let stored_value = stored.own.get(field);
    match (last_edition_with_value(stored, field), last_edition_with_value(replacement, field)) {
        (Some(stored_edition), Some(new_edition)) => stored_edition > new_edition,
        // The replacement has an edit of the value that its own edition has shipped.
        (Some(stored_edition), None) => {
            let original_value = replacement.versions[replacement.base].1.get(field);
            stored_edition > replacement.base && !copies::is_copy_of(stored_value, original_value)
        }
        // The stored object was edited after its update.
        (None, Some(new_edition)) => stored_value.is_some() && stored.base > new_edition,
        (None, None) => false,
    }
}

/// The position of the newest edition that has shipped the object's value of a field. `None` if the field is edited.
fn last_edition_with_value(object: &Lineage<'_>, field: &Field) -> Option<usize> {
    object
        .versions
        .iter()
        .rposition(|(_, shipped)| copies::is_copy_of(object.own.get(field), shipped.get(field)))
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use rscaler_types::PackEdits;
    use serde_json::json;

    use super::super::{compare_document, update_document};
    use super::*;

    fn updated(document: &Value, edits: Option<PackEdits>) -> Value {
        let update = compare_document(&EDITIONS, document, edits).unwrap().update;
        editions::normalized(update.as_ref().unwrap_or(document)).unwrap()
    }

    fn old_trigger() -> Value {
        let edition = EDITIONS.iter().find(|edition| edition.version == "0.3.0").unwrap();
        edition.document("trigger", "redis-memory", "redis-memory").unwrap()
    }

    fn with(mut document: Value, field: &str, value: &str) -> Value {
        document[field] = json!(value);
        document
    }

    #[test]
    fn a_file_of_any_edition_takes_back_exactly_what_the_update_has_changed() {
        let mut reverting_documents = 0;
        for document in EDITIONS.iter().flat_map(|edition| &edition.documents) {
            let name = &document["name"];
            let admitted = update_document(&EDITIONS, document).unwrap_or_else(|| document.clone());
            let admitted = editions::normalized(&admitted).unwrap();
            let stored = updated(&admitted, None);
            let reverted = reverted_in_document(&EDITIONS, &stored, &admitted);
            assert_eq!(reverted, compare_document(&EDITIONS, &admitted, None).unwrap().outdated, "{name}");
            reverting_documents += usize::from(!reverted.is_empty());
            for (before, after) in [(&admitted, &admitted), (&admitted, &stored), (&stored, &stored)] {
                assert!(reverted_in_document(&EDITIONS, before, after).is_empty(), "{name}");
            }
        }
        assert!(reverting_documents > 0);
    }

    #[test]
    fn an_edit_takes_a_fix_back_only_if_it_is_an_edit_of_the_old_value() {
        let old = old_trigger();
        let fixed = updated(&old, None);
        let edited = with(old.clone(), "expr", "redis_up > 5");
        let kept = updated(&edited, Some(PackEdits::Keep));
        for (case, stored, replacement, is_reverted) in [
            ("another field is edited", &fixed, &with(old.clone(), "for", "7h"), true),
            ("the edit was replaced", &updated(&edited, Some(PackEdits::Replace)), &edited, true),
            ("the edit was kept", &kept, &edited, false),
            ("the kept edit changes", &kept, &with(old.clone(), "expr", "redis_up > 6"), false),
            ("the edit is undecided", &updated(&edited, None), &edited, false),
            ("the fix was edited", &with(fixed.clone(), "expr", "redis_up > 5"), &old, true),
            ("the fix is edited now", &fixed, &with(fixed.clone(), "expr", "redis_up > 5"), false),
            ("there never was a fix", &old, &edited, false),
        ] {
            let reverted = reverted_in_document(&EDITIONS, stored, replacement);
            assert_eq!(reverted.contains(&"/expr".to_string()), is_reverted, "{case}");
        }
    }
}
