//! The series of former nodes. A former node is one that was removed, or has moved to another cluster.
//!
//! Such a series takes no more samples, and stays until its retention ends. In its key, the node's name is replaced by a *place* such as
//! `web01~17`, where 17 is the number of the departure. A place is not a valid node name, so the next `web01` begins with series of its
//! own.
//!
//! One entry may remove nodes with a million series, which are too many to rename at once. So [`SeriesStore::leave`] only records an id:
//! the node's series with lower ids are former ones. Later ticks rename them. Lookups give the same results before and after the renaming.

use std::sync::Arc;

use super::store::SeriesStore;
use super::{SeriesId, SeriesKey};
use rscaler_util::work::rows_touched;

/// At most this many former series are removed to make room for one new series. Removing one may not free enough memory, because names
/// differ in length.
const GIVE_WAY_MAX: usize = 4;

/// The text that replaces the node's name in the keys of a former node's series.
pub fn former_place(node: &str, number: u64) -> String {
    format!("{node}~{number}")
}

/// The node and the number of its departure, if `place` is a [`former_place`].
pub fn split_former(place: &str) -> Option<(&str, u64)> {
    let (node, number) = place.rsplit_once('~').filter(|(node, _)| !node.is_empty())?;
    Some((node, number.parse().ok()?))
}

/// A departure whose series are not all renamed yet.
#[derive(Debug, Clone, Copy)]
pub(super) struct Leaving {
    number: u64,
    /// The departure covers the series of its node whose ids are lower than this, except those that an earlier departure
    /// covers.
    below: SeriesId,
}

/// The changes to former series that the current log entry has caused.
#[derive(Debug, Default)]
pub struct FormerChanges {
    pub renamed: Vec<SeriesId>,
    /// The places whose series are now all renamed, or that have lost their last series.
    pub settled: Vec<Arc<str>>,
    /// How many former series were removed before their retention ended, to make room.
    pub given_way: u64,
}

impl SeriesStore {
    /// The id that the next new series will get. All existing series have lower ids.
    pub fn next_id(&self) -> SeriesId {
        SeriesId(self.dictionary.next())
    }

    /// Marks the series of `node` whose ids are lower than `below` as former series. Each call must have a higher `number` than the
    /// previous one.
    pub fn leave(&mut self, node: &Arc<str>, number: u64, below: SeriesId) {
        self.leaving.entry(Arc::clone(node)).or_default().push(Leaving { number, below });
    }

    /// Whether some former series still have to be renamed.
    pub fn has_leaving(&self) -> bool {
        !self.leaving.is_empty()
    }

    /// Whether some series of this departure still have to be renamed.
    pub fn is_leaving(&self, node: &str, number: u64) -> bool {
        self.leaving.get(node).is_some_and(|all| all.iter().any(|leaving| leaving.number == number))
    }

    /// Whether a node or a place has series, not counting those that wait to be renamed.
    pub fn has_series(&self, place: &str) -> bool {
        self.dictionary.newest_of_node(place).is_some_and(|id| id >= self.first_present(place))
    }

    /// The lowest id that a series of the present node of this name can have.
    #[inline]
    pub(super) fn first_present(&self, node: &str) -> SeriesId {
        self.leaving.get(node).and_then(|all| all.last()).map_or(SeriesId(0), |leaving| leaving.below)
    }

    /// Returns the number of the departure that covers this series, if the series still waits to be renamed.
    fn leaves_with(&self, node: &str, id: SeriesId) -> Option<u64> {
        self.leaving.get(node)?.iter().find(|leaving| id < leaving.below).map(|leaving| leaving.number)
    }

    /// Whether a series is that of a former node.
    #[inline]
    pub fn is_former(&self, id: SeriesId) -> bool {
        self.series(id).is_some_and(|series| series.is_former || id < self.first_present(&series.node))
    }

    /// How many series former nodes have, not counting those that wait to be renamed.
    pub fn former_count(&self) -> usize {
        self.dictionary.former_count()
    }

    /// Returns the key of a series. If the series waits to be renamed, returns the key that it will get.
    pub(super) fn final_key(&self, id: SeriesId) -> Option<Arc<SeriesKey>> {
        let key = self.key(id)?;
        Some(match self.leaves_with(&key.node, id) {
            Some(number) => {
                Arc::new(SeriesKey { node: former_place(&key.node, number).into(), ..SeriesKey::clone(key) })
            }
            None => Arc::clone(key),
        })
    }

    /// The series of a node or a place, ascending. `find` looks a name up in the dictionary.
    pub(super) fn at_place<'a, I: Iterator<Item = SeriesId>>(
        &self,
        place: &'a str,
        find: impl Fn(&'a str) -> I,
    ) -> Vec<SeriesId> {
        let first = self.first_present(place);
        let mut ids: Vec<SeriesId> = find(place).filter(|id| *id >= first).collect();
        if self.has_leaving()
            && let Some((node, number)) = split_former(place)
        {
            ids.extend(find(node).filter(|id| self.leaves_with(node, *id) == Some(number)));
            ids.sort_unstable();
        }
        ids
    }

    /// Renames the series if it is a former series that has not been renamed yet.
    pub(super) fn rename_former(&mut self, id: SeriesId) {
        if let Some(key) = self.final_key(id) {
            self.move_series(id, &key, true);
        }
    }

    /// Gives the series of a departure back to its node. `left` limits how many are renamed, and is reduced by that number. Returns false
    /// if some remain for a later call. The node must get no new series meanwhile.
    pub fn return_some(&mut self, node: &str, number: u64, left: &mut usize) -> bool {
        // Waits until no departure of this node is being renamed. The series that are given back have low ids, so they would count as part
        // of such a departure.
        if self.leaving.contains_key(node) {
            return false;
        }
        let ids: Vec<_> = self.dictionary.of_node(&former_place(node, number)).take(*left).collect();
        *left -= ids.len();
        rows_touched(ids.len() as u64);
        for id in ids {
            let Some(key) = self.key(id) else { continue };
            let key = SeriesKey { node: node.into(), ..SeriesKey::clone(key) };
            // Stops if the key is taken, because two series never share a key. The remaining series stay with the former
            // node.
            if self.dictionary.id(key.parts()).is_some() {
                return true;
            }
            self.move_series(id, &key, false);
        }
        *left > 0
    }

    fn move_series(&mut self, id: SeriesId, key: &SeriesKey, is_former: bool) {
        self.keep_key_for_views(id);
        self.dictionary.rename(id, key.parts());
        self.renamed.insert(id);
        let place = self.dictionary.entry(id).map(|entry| Arc::clone(&entry.key.node)).unwrap_or_default();
        self.recount(id);
        if let Some(series) = self.series_mut(id) {
            (series.node, series.is_former) = (place, is_former);
        }
        self.former_changes.renamed.push(id);
    }

    /// Renames up to `max` former series that have not been renamed yet.
    pub fn rename_some(&mut self, mut max: usize) {
        while max > 0
            && let Some((node, all)) = self.leaving.first_key_value()
        {
            let node = Arc::clone(node);
            let Leaving { number, below } = all[0];
            let ids: Vec<_> = self.dictionary.of_node(&node).take_while(|id| *id < below).take(max).collect();
            ids.iter().for_each(|id| self.rename_former(*id));
            if ids.len() == max {
                return;
            }
            max -= ids.len() + 1;
            if let Some(mut first) = self.leaving.first_entry() {
                first.get_mut().remove(0);
                if first.get().is_empty() {
                    first.remove();
                }
            }
            self.former_changes.settled.push(former_place(&node, number).into());
        }
    }

    /// Removes a series of the node that has left first. Returns false if there is none.
    pub fn give_way(&mut self) -> bool {
        rows_touched(1);
        let is_removed = self.dictionary.oldest_former().is_some_and(|id| self.remove(id));
        self.former_changes.given_way += u64::from(is_removed);
        is_removed
    }

    /// Removes former series if there is no room for a new series. Former series may only use the room that present nodes leave free.
    pub(super) fn make_room(&mut self) {
        for _ in 0..GIVE_WAY_MAX {
            let is_full =
                self.dictionary.len() >= self.quotas().all || self.memory_bytes() >= self.memory_max();
            if !is_full || !self.give_way() {
                break;
            }
        }
    }

    /// Whether former series should be removed to free memory. This becomes true before [`SeriesStore::expire`] removes
    /// silent series of present nodes.
    pub fn is_short_of_memory(&self) -> bool {
        self.memory_bytes() > self.memory_max() / 8 * 7
    }

    /// Returns and clears the changes of former series. Must be called at the end of each log entry, because they are not
    /// stored.
    pub fn take_former_changes(&mut self) -> FormerChanges {
        let mut changes = std::mem::take(&mut self.former_changes);
        changes.settled.append(&mut self.dictionary.emptied);
        changes
    }
}
