//! A mute names its node, also after it has ended, and would keep it from being deleted. So it goes and returns with the node.

use std::collections::{BTreeMap, BTreeSet};

use rscaler_command::{Change, Expect};
use rscaler_model::{Kind, MaintenanceWindow, Name, Object, Timestamp, WindowScope};
use rscaler_state::State;

/// These changes, and those of the mutes of their nodes. `returning` has the uids of deleted nodes that they put again.
pub(super) fn with_mutes(state: &State, changes: &[Change], returning: &BTreeMap<Name, u64>) -> Vec<Change> {
    let mut going = BTreeSet::new();
    let mut coming = BTreeMap::new();
    for change in changes {
        match change {
            Change::Delete { name, .. } => _ = going.insert(name),
            Change::Put { name, .. } => coming.extend(returning.get_key_value(name)),
        }
    }
    let mut all = changes.to_vec();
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
