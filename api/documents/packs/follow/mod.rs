//! Decides how an object that was made from a pack catches up with this program's version of that pack. All of it is pure.
//!
//! Objects are stored whole, so this is a three-way merge by field: of the object, what its release shipped, and what is shipped
//! today. A field counts as edited if no release since the object's own has shipped its value.
//!
//! | Object | Changes by itself |
//! | --- | --- |
//! | with the label [`REFERENCE`] | each field that is not edited |
//! | a copy: without that label, as releases before 0.4.0 made it | only scripts that are not edited |
//! | pinned, or a trigger with a person's own steps | nothing |

mod copies;
mod editions;
mod fields;
mod reverts;
#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet};

use rscaler_model::pack_labels::{PINNED, REFERENCE};
use rscaler_model::{CounterSource, Kind, Name, Object, Spec};
use rscaler_types::{PackEdits, PackObject, PackStanding};
use serde_json::Value;

use self::editions::{EDITIONS, Edition};
use self::fields::{Field, Fields, Titles};
pub use self::reverts::reverted_fields;
use super::{FIRST_LINE, LABEL, TRIGGER_LABEL, VERSION};

/// The kinds of objects that packs have.
pub const KINDS: [Kind; 4] = [Kind::Counter, Kind::Trigger, Kind::Action, Kind::Dashboard];

/// Returns the object after the update that needs no confirmation, or `None` if the object stays unchanged.
pub fn automatic_update(name: &Name, object: &Object) -> Option<Object> {
    if is_pinned(&object.meta.labels) || !may_be_behind(object) {
        return None;
    }
    let updated = update_document(&EDITIONS, &editions::render(name, object)?)?;
    editions::read(&updated)
}

/// How an object differs from its pack, and its document after an update. `None` if it is of no shipped pack.
pub fn compare(name: &Name, object: &Object, edits: Option<PackEdits>) -> Option<PackObject> {
    compare_document(&EDITIONS, &editions::render(name, object)?, edits)
}

/// Whether the object has a label or a script by which [`compare`] may find its pack.
pub fn names_a_pack(object: &Object) -> bool {
    [REFERENCE, LABEL, TRIGGER_LABEL].iter().any(|label| object.meta.labels.contains_key(*label))
        || has_script_of_pack(object)
}

/// Whether the object has all changes that this release ships for it. This is much quicker than [`compare`].
pub fn is_current(object: &Object) -> bool {
    let reference = object.meta.labels.get(REFERENCE).and_then(|text| Reference::parse(text));
    reference.is_some_and(|reference| reference.version == VERSION)
}

/// Says what is wrong with the labels that tie an object to a pack.
pub fn mistake_in_labels(kind: Kind, labels: &BTreeMap<String, String>) -> Option<String> {
    if let Some(pinned) = labels.get(PINNED) {
        if !KINDS.contains(&kind) {
            return Some(format!("`{PINNED}`: no pack has objects of the kind {kind}"));
        }
        if pinned != "true" && pinned != "false" {
            return Some(format!("`{PINNED}`: give true or false"));
        }
    }
    let reference = Reference::parse(labels.get(REFERENCE)?);
    if reference.is_some_and(|reference| reference.is_known(kind)) {
        return None;
    }
    Some(format!(
        "`{REFERENCE}` names no {kind} that rscaler {VERSION} or an earlier release has shipped: \
         take its value from `rscaler packs show`, or remove the label"
    ))
}

/// The value of the label [`REFERENCE`].
struct Reference<'a> {
    pack: &'a str,
    member: &'a str,
    version: &'a str,
}

impl Reference<'_> {
    fn parse(text: &str) -> Option<Reference<'_>> {
        let (pack, rest) = text.split_once('/')?;
        let (member, version) = rest.split_once('@')?;
        Some(Reference { pack, member, version })
    }

    fn is_known(&self, kind: Kind) -> bool {
        pack_of(kind.as_str(), self.member) == Some(self.pack) && editions::is_known(self.version)
    }
}

fn pack_of(kind: &str, member: &str) -> Option<&'static str> {
    let is_member =
        |candidate: &super::Member| candidate.document["kind"] == kind && candidate.name() == member;
    super::shipped().find(|pack| pack.members().iter().any(is_member)).map(|pack| pack.name)
}

fn is_pinned(labels: &BTreeMap<String, String>) -> bool {
    labels.get(PINNED).is_some_and(|value| value == "true")
}

/// Checks cheaply whether the object may be outdated. Most objects then need no comparison, and most peers never parse the earlier
/// editions.
fn may_be_behind(object: &Object) -> bool {
    if object.meta.labels.contains_key(REFERENCE) {
        return !is_current(object);
    }
    match &object.spec {
        Spec::Trigger(trigger) => trigger.steps.iter().any(|step| step.inline.is_some()),
        _ => has_script_of_pack(object),
    }
}

fn has_script_of_pack(object: &Object) -> bool {
    let Spec::Counter(counter) = &object.spec else { return false };
    let CounterSource::Ssh(ssh) = &counter.source else { return false };
    matches!(&ssh.script, rscaler_model::Value::Inline(script) if script.contains(FIRST_LINE))
}

fn update_document(editions: &[Edition], document: &Value) -> Option<Value> {
    if document["labels"][REFERENCE].is_null() {
        return copies::with_fixed_scripts(editions, document);
    }
    let compared = compare_document(editions, document, None)?;
    if compared.has_own_steps || compared.outdated.is_empty() {
        return None;
    }
    compared.update
}

/// A document together with all versions of it that its pack has shipped.
struct Lineage<'a> {
    pack: &'static str,
    /// The name of the document in its pack.
    member: &'a str,
    has_reference: bool,
    has_job: bool,
    titles: Titles,
    own: Fields,
    /// The shipped versions, oldest first. The list is never empty, and the last version is that of this release.
    versions: Vec<(&'a Edition, Fields)>,
    /// The position in `versions` of the one that the document was made from, or last updated to.
    base: usize,
}

impl<'a> Lineage<'a> {
    /// Finds the shipped versions of a document. Returns `None` if the document belongs to no shipped pack.
    fn of(editions: &'a [Edition], document: &'a Value) -> Option<Lineage<'a>> {
        let kind = document["kind"].as_str()?;
        let name = document["name"].as_str()?;
        let reference = document["labels"][REFERENCE].as_str().and_then(Reference::parse);
        let member = match &reference {
            Some(reference) => reference.member,
            None => copies::member_of(document).or_else(|| copies::origin_of_script(editions, document))?,
        };
        let pack = pack_of(kind, member)?;
        let shipped: Vec<_> = editions
            .iter()
            .filter_map(|edition| Some((edition, edition.document(kind, member, name)?)))
            .collect();
        let (_, newest) = shipped.last()?;
        // The document no longer belongs to the pack if a user has changed the counter's type, or has removed the trigger's expression.
        if document["type"] != newest["type"] || document["expr"].is_null() != newest["expr"].is_null() {
            return None;
        }

        let titles: Titles = shipped
            .iter()
            .flat_map(|(_, version)| fields::titles_of_steps(version))
            .map(String::from)
            .collect();
        let own = Fields::of(document, &titles);
        let versions: Vec<_> =
            shipped.iter().map(|(edition, version)| (*edition, Fields::of(version, &titles))).collect();
        let base = match &reference {
            Some(reference) => {
                versions.iter().position(|(edition, _)| edition.version == reference.version)?
            }
            None => copies::closest_edition(&versions, &own)?,
        };
        let has_job = !document["job"].is_null();
        Some(Lineage {
            pack,
            member,
            has_reference: reference.is_some(),
            has_job,
            titles,
            own,
            versions,
            base,
        })
    }

    fn since_base(&self) -> Vec<&Fields> {
        self.versions[self.base..].iter().map(|(_, fields)| fields).collect()
    }

    fn today(&self) -> &(&'a Edition, Fields) {
        &self.versions[self.versions.len() - 1]
    }

    fn merge(&self) -> Merge {
        let mut merge = merge(&self.own, &self.since_base(), &self.today().1);
        // A trigger with a job can't have steps.
        merge.outdated.retain(|field| *field != Field::Steps || !self.has_job);
        merge
    }
}

/// Compares a document with its pack. `editions` must be ordered oldest first, and end with that of this release.
fn compare_document(editions: &[Edition], document: &Value, edits: Option<PackEdits>) -> Option<PackObject> {
    let kind = document["kind"].as_str()?;
    let name = document["name"].as_str()?;
    let lineage = Lineage::of(editions, document)?;
    let Lineage { pack, member, titles, own, versions, base, .. } = &lineage;
    let (today, wanted) = lineage.today();
    let Merge { outdated, conflicts } = lineage.merge();

    let mut update = document.clone();
    let replaced: &[Field] = if edits == Some(PackEdits::Replace) { &conflicts } else { &[] };
    for field in outdated.iter().chain(replaced) {
        field.set(&mut update, wanted.get(field), titles);
    }
    // The older version stays in the label until a person has decided about the conflicts, so that they stay known.
    let version =
        if conflicts.is_empty() || edits.is_some() { today.version } else { versions[*base].0.version };
    update["labels"][REFERENCE] = format!("{pack}/{member}@{version}").into();

    let has_edited_steps =
        own.get(&Field::Steps).is_some() && is_edited(own, &lineage.since_base(), &Field::Steps);
    let standing = if document["labels"][PINNED] == "true" {
        PackStanding::Pinned
    } else if lineage.has_reference {
        PackStanding::Follows
    } else {
        PackStanding::Copy
    };
    Some(PackObject {
        pack: pack.to_string(),
        kind: kind.to_string(),
        name: name.to_string(),
        standing,
        has_own_steps: has_edited_steps || fields::has_further_steps(document, titles),
        outdated: outdated.iter().map(Field::pointer).collect(),
        conflicts: conflicts.iter().map(|field| own.difference(wanted, field)).collect(),
        update: (update != *document).then_some(update),
    })
}

/// The fields that the pack has changed, but whose new values the object does not have yet.
#[derive(Default)]
struct Merge {
    /// The fields that nobody has edited in the object.
    outdated: Vec<Field>,
    /// The fields that a user has edited in the object, too.
    conflicts: Vec<Field>,
}

fn merge(own: &Fields, since_base: &[&Fields], wanted: &Fields) -> Merge {
    let mut merge = Merge::default();
    let shipped: BTreeSet<&Field> = since_base.iter().flat_map(|fields| fields.names()).collect();
    for field in shipped.into_iter().filter(|field| own.get(field) != wanted.get(field)) {
        let has_pack_changed = since_base.iter().any(|fields| fields.get(field) != wanted.get(field));
        if !is_edited(own, since_base, field) {
            merge.outdated.push(field.clone());
        // A field that a person has removed needs no fix.
        } else if has_pack_changed && own.get(field).is_some() {
            merge.conflicts.push(field.clone());
        }
    }
    merge
}

fn is_edited(own: &Fields, shipped: &[&Fields], field: &Field) -> bool {
    !shipped.iter().any(|fields| copies::is_copy_of(own.get(field), fields.get(field)))
}
