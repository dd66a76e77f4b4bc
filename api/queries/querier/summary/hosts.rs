//! The hosts of a summary, and when they were in which cluster.

use std::collections::BTreeMap;

use rscaler_model::{Kind, Name, Node, Timestamp};
use rscaler_promql::StorageError;
use rscaler_types::SummaryCell;

use super::cells::Column;
use crate::{Owner, Querier};

const HOSTS_MAX: usize = 50_000;
/// At most this many hosts are examined each time the state is locked.
const HOSTS_AT_ONCE: usize = 256;

/// The history of one host name, which may have belonged to several hosts.
pub(super) struct Host {
    pub(super) name: Name,
    /// The host's periods in clusters, the oldest first. There is at least one.
    pub(super) stays: Vec<Stay>,
    pub(super) cells: BTreeMap<String, SummaryCell>,
}

/// The time of a host in one cluster.
pub(super) struct Stay {
    pub(super) cluster: Name,
    /// The labels that the host has now, or had when it left the cluster.
    pub(super) labels: BTreeMap<String, String>,
    pub(super) joined: Timestamp,
    pub(super) left: Option<Timestamp>,
}

impl Host {
    pub(super) fn last_stay(&self) -> &Stay {
        self.stays.last().expect("a host is made of its stays")
    }

    pub(super) fn set(&mut self, column: Column, cell: SummaryCell) {
        self.cells.insert(column.name.to_string(), cell);
    }
}

/// The present hosts that the querier sees, and those that have left since a time. Sorted by name.
pub(super) fn visible(querier: &Querier, left_since_ms: Option<i64>) -> Result<Vec<Host>, StorageError> {
    let mut stays = BTreeMap::<Name, Vec<Stay>>::new();
    let former = left_since_ms.map(|since| former_stays(querier, Timestamp(since))).transpose()?;
    for (name, stay) in former.into_iter().flatten().chain(present_stays(querier)?) {
        stays.entry(name).or_default().push(stay);
    }
    if stays.len() > HOSTS_MAX {
        return Err(StorageError::TooManySeries);
    }
    Ok(stays.into_iter().map(|(name, stays)| Host { name, stays, cells: BTreeMap::new() }).collect())
}

fn former_stays(querier: &Querier, since: Timestamp) -> Result<Vec<(Name, Stay)>, StorageError> {
    let all: Vec<_> = querier.step(|state| {
        state.former_nodes_from(&Name::first()).filter(|former| former.left > since).cloned().collect()
    })?;
    let mut stays = Vec::new();
    for some in all.chunks(HOSTS_AT_ONCE) {
        querier.step(|state| {
            for former in some.iter().filter(|former| (querier.sees)(state, Owner::Former(former))) {
                let cluster = former.cluster.clone();
                let labels = former.labels.clone();
                let stay = Stay { cluster, labels, joined: former.joined, left: Some(former.left) };
                stays.push((former.name.clone(), stay));
            }
        })?;
    }
    Ok(stays)
}

fn present_stays(querier: &Querier) -> Result<Vec<(Name, Stay)>, StorageError> {
    let names: Vec<Name> =
        querier.step(|state| state.objects_of(Kind::Node).map(|(name, _)| name.clone()).collect())?;
    let mut stays = Vec::new();
    for some in names.chunks(HOSTS_AT_ONCE) {
        querier.step(|state| {
            stays.extend(some.iter().filter_map(|name| {
                let object = state.object(Kind::Node, name)?;
                let cluster = object.spec.get::<Node>()?.cluster.clone();
                if !(querier.sees)(state, Owner::Node(name, &cluster)) {
                    return None;
                }
                let labels = object.meta.labels.clone();
                Some((name.clone(), Stay { cluster, labels, joined: state.joined(name)?, left: None }))
            }));
        })?;
    }
    Ok(stays)
}
