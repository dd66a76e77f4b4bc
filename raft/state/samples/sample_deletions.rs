//! Deletes the series that a person has asked to delete. The command deletes the first ones, and later ticks the rest.

use std::collections::BTreeSet;
use std::sync::Arc;

use crate::State;
use crate::history::NewFact;
use crate::text::shorten;
use rscaler_command::{Outcome, Reply};
use rscaler_model::{
    FactDetail, FactType, Name, NoData, Origin, SeriesId, SeriesKey, Subject, cluster_of_place,
};
use rscaler_series::At;

/// One row of the deletion queue holds at most this many series. Each log entry deletes the series of one row, which takes about 5 ms.
const PART: usize = if cfg!(test) { 16 } else { 1_024 };
/// The deletion queue has at most this many rows, which is enough for all series.
const PARTS_MAX: usize = (2 << 20) / PART;
/// How many bytes of the description the event keeps.
const WHAT_BYTES_MAX: usize = 512;
/// One log entry reads at most this many series to find the host and the cluster for its event.
const INSPECTED_MAX: usize = 32 * PART;

impl State {
    pub(crate) fn delete_samples(&mut self, origin: &Origin, series: &[SeriesId], what: &str) -> Outcome {
        if self.samples.deletions.len() + series.len().div_ceil(PART) > PARTS_MAX {
            return Err(State::too_many(
                "too many samples are being deleted: try again in a minute".to_string(),
            ));
        }
        let next = self.samples.deletions.iter().next_back().map_or(0, |(last, _)| last + 1);
        for (number, part) in (next..).zip(series.chunks(PART)) {
            self.samples.deletions.insert(number, part.to_vec());
        }
        let (host, cluster) = self.common_place(series);
        let fact = NewFact::new(FactType::SamplesDeleted)
            .host(host.as_ref())
            .cluster(cluster.as_ref())
            .with(FactDetail::Target(shorten(what, WHAT_BYTES_MAX)))
            .with(FactDetail::Count(series.len() as u64));
        self.record(origin.clone(), fact);
        self.delete_some_samples();
        self.settle_triggers();
        Ok(Reply::Done)
    }

    /// Returns the host that all these series have in common, and the cluster that they have in common. Each is `None` if they differ.
    fn common_place(&self, series: &[SeriesId]) -> (Option<Name>, Option<Name>) {
        if series.len() > INSPECTED_MAX {
            return (None, None);
        }
        let places: BTreeSet<&str> =
            series.iter().filter_map(|id| self.series.key(*id)).map(|key| &*key.node).collect();
        let mut owners = places.into_iter().map(|place| self.host_and_cluster_at(place));
        let (mut host, mut cluster) = owners.next().unwrap_or_default();
        for (other_host, other_cluster) in owners {
            if host != other_host {
                host = None;
            }
            if cluster != other_cluster {
                cluster = None;
            }
        }
        (host, cluster)
    }

    /// Returns the host and the cluster of `place`, which is the [`SeriesKey::node`] of a series: a host, a former host or a cluster.
    fn host_and_cluster_at(&self, place: &str) -> (Option<Name>, Option<Name>) {
        if let Some(cluster) = cluster_of_place(place) {
            return (None, Name::new(cluster).ok());
        }
        if let Some(former) = self.former_node(place) {
            return (Some(former.name.clone()), Some(former.cluster.clone()));
        }
        let host = Name::new(place).ok();
        let cluster = host.as_ref().and_then(|host| self.node(host)).map(|node| node.cluster.clone());
        (host, cluster)
    }

    /// Deletes the series of the first row. [`State::settle_triggers`] has to follow in the same entry.
    pub(crate) fn delete_some_samples(&mut self) {
        let Some(first) = self.samples.deletions.iter().next().map(|(first, _)| *first) else { return };
        let Some(part) = self.samples.deletions.remove(&first) else { return };
        let mut present = Vec::new();
        let mut gone = Vec::new();
        // No sample is sealed here, so the index is not needed.
        let at = At { index: 0, now_ms: self.globals.clock.wall.0 };
        for &id in part.iter() {
            if let Some(key) = self.series.key(id)
                && !self.series.is_former(id)
            {
                let key = Arc::clone(key);
                // If a trigger tracks the series, move its state to a new series, because deleting samples must not count as a recovery.
                match self.is_tracked(id, &key).then(|| self.series.begin_anew(at, id)).flatten() {
                    Some(successor) => self.series_replaced(id, successor, &key),
                    None => gone.push((id, Arc::clone(&key))),
                }
                present.push((id, key));
            }
            self.forget_readers(&[id]);
            self.series.remove(id);
        }
        self.series_forgotten(&gone);
        self.await_new_samples(&present);
    }

    /// Whether a trigger is pending or fires because of this series.
    fn is_tracked(&self, series: SeriesId, key: &SeriesKey) -> bool {
        self.objects.triggers_reading().get(&*key.counter).into_iter().flatten().any(|name| {
            let conditions = self.conditions_of(name).map_or(0, |trigger| trigger.when.len());
            let mut positions = (0..conditions).filter_map(|position| u8::try_from(position).ok());
            positions.any(|condition| {
                self.triggers.tracked().contains(&(name.clone(), Subject::Series { condition, series }))
            })
        })
    }

    /// Restarts the timers of the triggers that fire on missing data of these series. Otherwise hosts whose last samples were deleted would
    /// seem to have been silent for a long time.
    fn await_new_samples(&mut self, deleted: &[(SeriesId, Arc<SeriesKey>)]) {
        let read: BTreeSet<_> = deleted
            .iter()
            .filter_map(|(_, key)| Some((&*key.counter, self.cluster_of_node_in(key)?)))
            .collect();
        let mut triggers = BTreeSet::new();
        for (counter, cluster) in read {
            let readers = self.objects.triggers_reading().get(counter).into_iter().flatten().filter(|name| {
                self.conditions_of(name).is_some_and(|conditions| {
                    conditions.cluster == *cluster && matches!(conditions.no_data, NoData::FireAfter(_))
                })
            });
            triggers.extend(readers.cloned());
        }
        let now = self.globals.clock.wall;
        for name in triggers {
            self.triggers.watch_from(name, now);
        }
    }

    fn cluster_of_node_in(&self, key: &SeriesKey) -> Option<&Name> {
        Some(&self.node(&Name::new(&key.node).ok()?)?.cluster)
    }

    /// Whether series still wait to be deleted.
    pub fn is_deleting_samples(&self) -> bool {
        !self.samples.deletions.is_empty()
    }
}
