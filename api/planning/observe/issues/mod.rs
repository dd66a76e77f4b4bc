//! The inputs of [`rscaler_planners::issues`].

pub mod backups;
mod named_servers;
pub mod objects;
mod old_alerts;
pub mod peers;
mod readings;
pub mod scaling;
mod triggers;

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use rscaler_command::built_in::BuiltIn;
use rscaler_handle::Handle;
use rscaler_model::{Alert, Kind, Name, Subject};
use rscaler_planners::issues::alerts::{Baseline, StoredAlert, objects_of};
use rscaler_planners::issues::{Found, Observed};
use rscaler_state::State;

/// Collects the inputs of all finders from the state.
pub fn observe(handle: &Handle) -> Observed {
    Observed {
        now: handle.read(|state| state.clock().wall),
        readings: readings::observe(handle),
        triggers: handle.read(triggers::observe),
        clusters: scaling::observe_all(handle),
        backups: handle.read(backups::observe),
        objects: handle.read(objects::observe),
        peers: handle.read(peers::observe),
    }
}

/// Runs `find`, and returns its issues with the baseline from before it. The baseline has only the objects that the issues
/// are about. It lacks those that were created meanwhile, so that an issue is never attributed to a later object of its name.
pub fn with_baseline(handle: &Handle, find: impl FnOnce() -> Found) -> (Baseline, Found) {
    let applied = handle.applied();
    let mut baseline = handle.read(baseline_without_objects);
    let found = find();
    let objects = BTreeSet::from_iter(found.issues.iter().flat_map(objects_of));
    handle.read(|state| {
        for (kind, name) in objects {
            let Some(object) = state.object(kind, &name) else { continue };
            // Keep only the objects that existed at the baseline. A uid is the index of the log entry that created the object. The time is
            // checked too, because an imported object has the index of another log.
            if object.meta.uid <= applied || object.meta.created < baseline.now {
                baseline.uids.insert((kind, name), object.meta.uid);
            }
        }
    });
    (baseline, found)
}

fn baseline_without_objects(state: &State) -> Baseline {
    let triggers = BuiltIn::ALL.iter().filter(|trigger| state.is_built_in(&trigger.name()));
    Baseline {
        now: state.clock().wall,
        alerts: triggers.map(|trigger| (*trigger, stored_alerts(state, *trigger))).collect(),
        uids: BTreeMap::new(),
        peers: state.peers().map(|(id, peer)| (peer.name.clone(), id)).collect(),
    }
}

fn stored_alerts(state: &State, trigger: BuiltIn) -> BTreeMap<u64, StoredAlert> {
    let mut alerts = BTreeMap::new();
    for active in state.alerts_of(&trigger.name()) {
        if let Subject::Result { id, .. } = active.subject {
            let next_reading = next_reading(state, trigger, &active.alert);
            alerts.insert(id, StoredAlert { phase: active.phase, alert: active.alert, next_reading });
        }
    }
    alerts
}

/// See [`StoredAlert::next_reading`].
fn next_reading(state: &State, trigger: BuiltIn, alert: &Alert) -> Option<Duration> {
    if trigger != BuiltIn::CheckFails {
        return None;
    }
    let counter = state.counter(&Name::new(alert.label("counter")).ok()?)?;
    let cluster = alert.cluster.as_ref()?;
    let is_read = match &alert.node {
        Some(host) => {
            let node = state.node(host)?;
            node.cluster == *cluster && state.measures(counter, node) && state.turn_of(host).is_none()
        }
        None => counter.covers(cluster) && state.object(Kind::Cluster, cluster).is_some(),
    };
    is_read.then(|| counter.interval + counter.timeout.min(counter.interval))
}
