//! Restores the mutes of a host that an inventory dropped under release 0.3.0, which deleted them as separate changes. Today the state
//! keeps them with the host.

use std::collections::{BTreeMap, BTreeSet};

use rscaler_command::{Change, Expect};
use rscaler_model::{Kind, MaintenanceWindow, Name, Object, Timestamp, WindowScope};
use rscaler_state::State;

/// The changes that restore the mutes of returning hosts. `uids` has the former uid of each host that returns.
pub(super) fn restore(state: &State, changes: &[Change], uids: &[Option<u64>]) -> Vec<Change> {
    let mut coming = BTreeMap::new();
    for (change, uid) in changes.iter().zip(uids) {
        if let (Change::Put { name, .. }, Some(uid)) = (change, uid) {
            coming.insert(name, uid);
        }
    }
    if coming.is_empty() {
        return Vec::new();
    }
    let gone_at: BTreeMap<&Name, Timestamp> = state
        .deleted_objects(Kind::Node)
        .filter(|(name, object, _)| coming.get(name) == Some(&&object.meta.uid))
        .map(|(name, _, at)| (name, at))
        .collect();
    let mut all = Vec::new();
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
