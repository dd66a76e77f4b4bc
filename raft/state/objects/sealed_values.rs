//! The passwords and keys in objects. Those that a change has removed stay sealed in [`super::dependent_rows`], so that it can be undone.
//!
//! An edit that overwrites such a value keeps none, because people do that to get rid of one. Secrets keep theirs.

use std::sync::Arc;

use crate::State;
use rscaler_model::{Kind, Name, Object, Sealed, Spec};

/// The bit that marks a holder number as that of a kept row. The object's version can't identify the row, because different objects with
/// one name reuse the same versions.
const KEPT: u64 = 1 << 63;
/// The key id that marks an erased value. No keyring has a key with this number.
const ERASED: u32 = 0;

impl State {
    /// The present object of this name and the kept ones, if they have sealed values. Each comes with the number by which
    /// [`rscaler_command::Resealed`] refers to it.
    pub fn holders_of_sealed_values<'a>(
        &'a self,
        kind: Kind,
        name: &'a Name,
    ) -> impl Iterator<Item = (u64, &'a Arc<Object>)> {
        let present = self.object(kind, name).map(|object| (object.meta.version, object));
        let present = present.filter(|(_, object)| !object.spec.sealed(name).is_empty());
        let kept = self.kept_under(kind, name).map(|(number, kept)| (KEPT | number, &kept.object));
        present.into_iter().chain(kept.filter(move |(_, object)| has_unerased_values(name, object)))
    }

    /// The kind and the name of each object that is kept for an undo. They may repeat.
    pub fn kept_names(&self) -> impl Iterator<Item = (Kind, &Name)> {
        self.objects.kept_by_name.iter().map(|(kind, name, _)| (*kind, name))
    }

    /// Erases the sealed values in the kept earlier versions of this object.
    pub(super) fn erase_kept_values(&mut self, name: &Name, object: &Object) {
        let holders = self.holders_of_sealed_values(object.spec.kind(), name);
        let own = holders.filter(|(holder, kept)| holder & KEPT != 0 && kept.meta.uid == object.meta.uid);
        for number in Vec::from_iter(own.map(|(holder, _)| holder & !KEPT)) {
            if let Some(kept) = self.objects.kept.get_mut(&number) {
                kept.object = erased(name, &kept.object);
            }
        }
    }

    /// Replaces the sealed values of a current or a kept object. `holder` is a number from [`State::holders_of_sealed_values`].
    pub(crate) fn replace_sealed_values(&mut self, kind: Kind, name: &Name, holder: u64, values: &[Sealed]) {
        if holder & KEPT == 0 {
            self.objects.replace_sealed(&(kind, name.clone()), values.iter().cloned());
        } else if let Some(kept) = self.objects.kept.get_mut(&(holder & !KEPT)) {
            for (sealed, value) in Arc::make_mut(&mut kept.object).spec.sealed_mut().into_iter().zip(values) {
                // Replace only a value with an older key. The number may by now belong to a later row, whose values need no new key.
                if sealed.key_id < value.key_id {
                    sealed.clone_from(value);
                }
            }
        }
    }
}

/// What an edit does to the sealed values that an object had.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Loss {
    None,
    /// The edit removes a sealed value, and overwrites none.
    Removed,
    Overwritten,
}

pub(super) fn loss(name: &Name, before: &Spec, after: &Spec) -> Loss {
    let after = after.sealed(name);
    let mut lost = before.sealed(name);
    lost.retain(|value| !after.contains(value));
    if lost.is_empty() {
        Loss::None
    } else if lost.iter().any(|(path, _)| after.iter().any(|(present, _)| present == path)) {
        Loss::Overwritten
    } else {
        Loss::Removed
    }
}

pub(super) fn erased(name: &Name, object: &Arc<Object>) -> Arc<Object> {
    let mut object = Arc::clone(object);
    if !object.spec.sealed(name).is_empty() {
        for sealed in Arc::make_mut(&mut object).spec.sealed_mut() {
            *sealed = Sealed { key_id: ERASED, wrapped_key: Vec::new(), ciphertext: Vec::new() };
        }
    }
    object
}

fn has_unerased_values(name: &Name, object: &Object) -> bool {
    object.spec.sealed(name).iter().any(|(_, sealed)| sealed.key_id != ERASED)
}
