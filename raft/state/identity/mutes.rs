//! Moves the maintenance windows that name one host. They are deleted with that host, and created again for the machine's new host.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use rscaler_command::{Change, Expect};
use rscaler_model::{Kind, LabelCondition, MaintenanceWindow, Name, Object, Spec, WindowScope};

use super::Departure;
use crate::{Preview, State};

/// The name prefix of a host's mute. Clients append the host's name, and end the mute by that name.
const HOST_MUTE: &str = "mute-node-";
/// The name prefix of an incident's mute. Such a mute selects its host with the label `node`.
const INCIDENT_MUTE: &str = "mute-incident-";

/// A window with its name.
pub(super) type Mute = (Name, Arc<Object>);

/// Whether an object is deleted with the host that it names, and so does not block that deletion.
pub(crate) fn goes_with_host(_: &State, spec: &Spec) -> bool {
    spec.get::<MaintenanceWindow>().is_some_and(|window| matches!(window.scope, WindowScope::Node(_)))
}

/// Returns the maintenance windows of each host, except those that the request itself writes or deletes.
pub(super) fn by_host(state: &State, preview: &Preview) -> BTreeMap<Name, Vec<Mute>> {
    let windows = preview.changed.iter().filter(|change| change.kind == Kind::MaintenanceWindow);
    let requested: BTreeSet<&Name> = windows.map(|window| &window.name).collect();
    let mut mutes = BTreeMap::<Name, Vec<Mute>>::new();
    for (name, object) in state.objects_of(Kind::MaintenanceWindow) {
        if !requested.contains(name)
            && let Some(host) = host_of(name, object)
        {
            mutes.entry(host).or_default().push((name.clone(), Arc::clone(object)));
        }
    }
    mutes
}

fn host_of(name: &Name, window: &Object) -> Option<Name> {
    match &window.spec.get::<MaintenanceWindow>()?.scope {
        WindowScope::Node(host) => Some(host.clone()),
        WindowScope::Alerts(selector) if name.as_str().starts_with(INCIDENT_MUTE) => {
            selector.0.iter().find_map(|(label, condition)| match condition {
                LabelCondition::Is(host) if label == "node" => Name::new(host).ok(),
                _ => None,
            })
        }
        _ => None,
    }
}

/// Deletes the windows that `host` has from this departure.
pub(super) fn take(state: &mut State, departure: &Departure, host: &Name) {
    for (name, _) in &departure.mutes {
        let name = name_for(name, departure, host);
        let window = state.object(Kind::MaintenanceWindow, &name);
        if window.and_then(|window| host_of(&name, window)).as_ref() == Some(host) {
            delete(state, name);
        }
    }
}

/// Deletes the windows that `host` has inherited from this departure, except those that a person has changed since.
pub(super) fn take_unchanged(state: &mut State, departure: &Departure, host: &Name) {
    for (name, object) in &departure.mutes {
        let name = name_for(name, departure, host);
        let present = state.spec(Kind::MaintenanceWindow, &name).and_then(Spec::get::<MaintenanceWindow>);
        if present.is_some() && present == window_for(object, host).as_ref() {
            delete(state, name);
        }
    }
}

fn delete(state: &mut State, name: Name) {
    state.change_window(0, Change::Delete { kind: Kind::MaintenanceWindow, name, expect: Expect::Any });
}

/// Creates the windows of a departure for its new host. A newer window with the same name stays.
pub(super) fn give(state: &mut State, index: u64, departure: &Departure, new_host: &Name) {
    for (name, object) in &departure.mutes {
        let Some(window) = window_for(object, new_host) else { continue };
        let put = Change::Put {
            name: name_for(name, departure, new_host),
            spec: Spec::MaintenanceWindow(window),
            labels: object.meta.labels.clone(),
            description: object.meta.description.clone(),
            expect: Expect::Absent,
        };
        state.change_window(index, put);
    }
}

/// The window of a former host, changed so that it names `new_host`.
fn window_for(object: &Object, new_host: &Name) -> Option<MaintenanceWindow> {
    let mut window = object.spec.get::<MaintenanceWindow>()?.clone();
    if let WindowScope::Alerts(selector) = &mut window.scope {
        for (_, condition) in selector.0.iter_mut().filter(|(label, _)| label == "node") {
            *condition = LabelCondition::Is(new_host.to_string());
        }
    } else {
        window.scope = WindowScope::Node(new_host.clone());
    }
    Some(window)
}

fn name_for(window: &Name, departure: &Departure, new_host: &Name) -> Name {
    if window.as_str().strip_prefix(HOST_MUTE) != Some(departure.name.as_str()) {
        return window.clone();
    }
    Name::new(&format!("{HOST_MUTE}{new_host}")).unwrap_or_else(|_| window.clone())
}
