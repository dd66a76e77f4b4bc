//! Objects that lack a fix of their pack, because no upgrade may change them.

use rscaler_documents::packs::follow;
use rscaler_planners::issues::{Cause, Issue};
use rscaler_state::State;

use crate::routes::packs::{candidates, is_upgraded};

/// At most this many objects are compared, because the state is locked meanwhile. All packs together have about 70 objects.
const COMPARED_MAX: usize = 1000;

pub(super) fn outdated(state: &State) -> Vec<Issue> {
    let mut found = Vec::new();
    if !is_upgraded(state) {
        return found;
    }
    let older =
        candidates(state).filter(|(_, object)| follow::names_a_pack(object) && !follow::is_current(object));
    for (name, object) in older.take(COMPARED_MAX) {
        let Some(comparison) = follow::compare(name, object, None).map(Box::new) else { continue };
        if !comparison.outdated.is_empty() || !comparison.conflicts.is_empty() {
            found.push(Issue::new(Cause::PackOutdated { comparison }).about(object.spec.kind(), name));
        }
    }
    found
}
