//! Before [`level::FACTS`], a mute blocks the deletion of its node, so the leader deletes it and puts it back. A node that was dropped
//! before the upgrade gets its mutes back in this way, too.

use std::collections::{BTreeMap, BTreeSet};

use rscaler_command::{Change, Expect};
use rscaler_model::{Kind, MaintenanceWindow, Name, Object, Timestamp, WindowScope, level};
use rscaler_state::State;

/// Whether the state keeps the facts of a machine when its host is renamed or dropped.
pub(super) fn knows_identity(state: &State) -> bool {
    state.level_in_log() >= level::FACTS
}

/// The changes of the mutes of these nodes. `uids` has the former uid of each node that returns.
pub(super) fn changes_of_mutes(state: &State, changes: &[Change], uids: &[Option<u64>]) -> Vec<Change> {
    let mut going = BTreeSet::new();
    let mut coming = BTreeMap::new();
    for (change, uid) in changes.iter().zip(uids) {
        match (change, uid) {
            (Change::Delete { name, .. }, _) if !knows_identity(state) => _ = going.insert(name),
            (Change::Put { name, .. }, Some(uid)) => _ = coming.insert(name, uid),
            _ => {}
        }
    }
    let mut all = Vec::new();
    for (name, object) in state.objects_of(Kind::MaintenanceWindow) {
        if node_of(object).is_some_and(|node| going.contains(node)) {
            let expect = Expect::Version(object.meta.version);
            all.push(Change::Delete { kind: Kind::MaintenanceWindow, name: name.clone(), expect });
        }
    }
    if coming.is_empty() {
        return all;
    }
    let gone_at: BTreeMap<&Name, Timestamp> = state
        .deleted_objects(Kind::Node)
        .filter(|(name, object, _)| coming.get(name) == Some(&&object.meta.uid))
        .map(|(name, _, at)| (name, at))
        .collect();
    let mut taken = BTreeSet::new();
    for (name, object, at) in state.deleted_objects(Kind::MaintenanceWindow) {
        let went_along = node_of(object).and_then(|node| gone_at.get(node)) == Some(&at);
        if went_along && state.object(Kind::MaintenanceWindow, name).is_none() && taken.insert(name) {
            all.push(Change::Put {
                name: name.clone(),
                spec: object.spec.clone(),
                labels: object.meta.labels.clone(),
                description: object.meta.description.clone(),
                expect: Expect::Absent,
            });
        }
    }
    all
}

fn node_of(window: &Object) -> Option<&Name> {
    match &window.spec.get::<MaintenanceWindow>()?.scope {
        WindowScope::Node(node) => Some(node),
        _ => None,
    }
}
