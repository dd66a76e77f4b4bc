//! Finds the cluster that a host was in at an earlier time.
//!
//! This reads both the former nodes and the events that removed or moved the host, because either may be gone: a former node is kept only
//! while it has series, and events are deleted from the history.

use std::collections::{BTreeMap, BTreeSet};

use rscaler_model::{Event, EventKind, Kind, Name, Node, Object, Revision, Timestamp};

use super::events_of;
use crate::State;

static NO_LABELS: BTreeMap<String, String> = BTreeMap::new();

/// A period during which a host was in one cluster.
pub struct Stay<'a> {
    /// The cluster that the host was in. It may have been deleted since.
    pub cluster: &'a Name,
    /// The last labels that the host had there. Empty if they are no longer known.
    pub labels: &'a BTreeMap<String, String>,
    /// The earliest time at which the host can have joined the cluster.
    earliest: Timestamp,
    left: Timestamp,
}

/// The stays of all hosts that have had one name. They may overlap, because only their ends are exact.
pub struct Stays<'a>(Vec<Stay<'a>>);

impl<'a> Stays<'a> {
    /// Finds the stays of a host. This reads all events of the host.
    pub fn of(state: &'a State, host: &Name) -> Stays<'a> {
        let mut stays = Vec::from_iter(present_stay(state, host));
        stays.extend(state.former_nodes_named(host).map(|former| Stay {
            cluster: &former.cluster,
            labels: &former.labels,
            earliest: former.joined,
            left: former.left,
        }));
        let mut first_seen = None;
        for event in Vec::from_iter(events_of(state, Kind::Node, host)).into_iter().rev() {
            stays.extend(stay_ended_by(event, *first_seen.get_or_insert(event.at)));
            if matches!(event.kind, EventKind::Deleted(..)) {
                first_seen = None;
            }
        }
        Stays(stays)
    }

    /// Returns the stay at a given time. In the millisecond of a move, this is the new stay.
    pub fn at(&self, at: Timestamp) -> Option<&Stay<'a>> {
        let possible = self.0.iter().filter(|stay| (stay.earliest..=stay.left).contains(&at));
        possible.min_by_key(|stay| (stay.left == at, stay.left))
    }

    /// Whether the host was in this cluster at that time.
    pub fn was_in(&self, cluster: &Name, at: Timestamp) -> bool {
        self.at(at).is_some_and(|stay| stay.cluster == cluster)
    }

    /// All clusters that the host has been in.
    pub fn clusters(&self) -> BTreeSet<&'a Name> {
        self.0.iter().map(|stay| stay.cluster).collect()
    }
}

fn present_stay<'a>(state: &'a State, host: &Name) -> Option<Stay<'a>> {
    let object = state.object(Kind::Node, host)?;
    Some(Stay {
        cluster: cluster_of(object)?,
        labels: &object.meta.labels,
        earliest: state.joined(host)?,
        left: Timestamp(i64::MAX),
    })
}

/// Returns the stay that an event has ended by moving or deleting the host. `first_seen` is the time of the host's oldest event.
fn stay_ended_by(event: &Event, first_seen: Timestamp) -> Option<Stay<'_>> {
    match (&event.kind, &event.revision) {
        (_, Some(Revision::Object(Some(before), after))) => {
            let cluster = cluster_of(before)?;
            if after.as_deref().and_then(cluster_of) == Some(cluster) {
                return None;
            }
            Some(Stay { cluster, labels: &before.meta.labels, earliest: before.meta.created, left: event.at })
        }
        // A removal by scaling or an inventory has no details.
        (EventKind::Deleted(..), _) => {
            let cluster = event.fact.as_ref()?.cluster.as_ref()?;
            Some(Stay { cluster, labels: &NO_LABELS, earliest: first_seen, left: event.at })
        }
        _ => None,
    }
}

fn cluster_of(host: &Object) -> Option<&Name> {
    host.spec.get::<Node>().map(|node| &node.cluster)
}
