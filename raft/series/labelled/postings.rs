//! An inverted index: for each value of each label, the series that have it. It is derived from the keys, and never stored.
//!
//! The labels `node` and `cluster` of a node's series are not in its key, so they are found by [`PLACE`].

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Bound;
use std::sync::Arc;

use crate::{SeriesId, SeriesKey};

/// This pseudo label indexes the series by [`SeriesKey::node`]. No real label has this name.
pub const PLACE: &str = "";

/// The series with one value of one label.
#[derive(Clone, Copy, Debug)]
pub struct PostingList {
    number: u32,
    count: u32,
}

impl PostingList {
    /// How many series the list had when it was looked up.
    pub fn count(self) -> usize {
        self.count as usize
    }
}

/// All posting lists.
#[derive(Debug, Default)]
pub struct Postings {
    labels: BTreeMap<Arc<str>, BTreeMap<Arc<str>, PostingList>>,
    /// The members of all lists, each with the number of its list. All lists share one tree, because most of them are very short.
    members: BTreeSet<(u32, SeriesId)>,
    next_number: u32,
}

/// Returns the labels under which a series is indexed. A series that was set aside is not indexed.
fn labels_of(key: &SeriesKey) -> impl Iterator<Item = (&str, &str)> {
    let is_found = !key.is_set_aside();
    let all = key.parts().labels().chain([(PLACE, &*key.node)]);
    all.filter(move |(_, value)| is_found && !value.is_empty())
}

impl Postings {
    pub(crate) fn add(&mut self, id: SeriesId, key: &SeriesKey) {
        for (label, value) in labels_of(key) {
            let number = match self.labels.get_mut(label).and_then(|values| values.get_mut(value)) {
                Some(list) => {
                    list.count += 1;
                    list.number
                }
                None => {
                    self.next_number = self.next_number.wrapping_add(1);
                    let list = PostingList { number: self.next_number, count: 1 };
                    self.labels.entry(label.into()).or_default().insert(value.into(), list);
                    list.number
                }
            };
            self.members.insert((number, id));
        }
    }

    pub(crate) fn remove(&mut self, id: SeriesId, key: &SeriesKey) {
        for (label, value) in labels_of(key) {
            let Some(values) = self.labels.get_mut(label) else { continue };
            let Some(list) = values.get_mut(value) else { continue };
            self.members.remove(&(list.number, id));
            list.count -= 1;
            if list.count == 0 {
                values.remove(value);
            }
            if values.is_empty() {
                self.labels.remove(label);
            }
        }
    }

    /// The names of the labels, ascending from `from` on.
    pub fn labels(&self, from: Bound<&str>) -> impl Iterator<Item = &Arc<str>> + use<'_> {
        self.labels.range::<str, _>((from, Bound::Unbounded)).map(|(label, _)| label)
    }

    /// How many values a label has.
    pub fn count_of_values(&self, label: &str) -> usize {
        self.labels.get(label).map_or(0, BTreeMap::len)
    }

    /// The values of a label with their lists, ascending from `from` on.
    pub fn values(
        &self,
        label: &str,
        from: Bound<&str>,
    ) -> impl Iterator<Item = (&Arc<str>, PostingList)> + use<'_> {
        let values = self.labels.get(label).map(|values| values.range::<str, _>((from, Bound::Unbounded)));
        values.into_iter().flatten().map(|(value, list)| (value, *list))
    }

    /// The list of one value.
    pub fn list(&self, label: &str, value: &str) -> Option<PostingList> {
        self.labels.get(label)?.get(value).copied()
    }

    fn members(&self, list: PostingList, from: SeriesId) -> impl Iterator<Item = SeriesId> + use<'_> {
        self.members.range((list.number, from)..=(list.number, SeriesId(u32::MAX))).map(|(_, id)| *id)
    }

    /// Appends the series from `from` on that are in `list` and in all `others`, in ascending order. Checks at most `steps` series.
    /// Returns the id at which to continue, or `None` if the end was reached.
    pub fn intersect(
        &self,
        list: PostingList,
        others: &[PostingList],
        from: SeriesId,
        steps: usize,
        out: &mut Vec<SeriesId>,
    ) -> Option<SeriesId> {
        let mut members = self.members(list, from);
        'members: for _ in 0..steps {
            let id = members.next()?;
            for other in others {
                let next = self.members(*other, id).next()?;
                if next > id {
                    members = self.members(list, next);
                    continue 'members;
                }
            }
            out.push(id);
        }
        members.next()
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use rscaler_labels::NAME;

    use super::*;

    fn key(id: u32) -> SeriesKey {
        let node = format!("web{}", id / 100);
        let instance = (id % 3).to_string();
        SeriesKey {
            counter: "load".into(),
            node: node.into(),
            target_labels: None,
            own_labels: Some(instance.into()),
        }
    }

    #[test]
    fn an_intersection_takes_steps_for_its_result_and_not_for_its_lists() {
        let mut postings = Postings::default();
        (0..10_000).for_each(|id| postings.add(SeriesId(id), &key(id)));
        postings.remove(SeriesId(5_004), &key(5_004));
        let list = |label, value| postings.list(label, value).unwrap();
        let others = [list(PLACE, "web50"), list("instance", "0")];
        let mut found = Vec::new();
        assert_eq!(postings.intersect(list(NAME, "load"), &others, SeriesId(0), 100, &mut found), None);
        let expected = (5_000..5_100).filter(|id| id % 3 == 0 && *id != 5_004);
        assert_eq!(found, expected.map(SeriesId).collect::<Vec<_>>());
    }

    #[test]
    fn nothing_is_left_of_removed_series() {
        let mut postings = Postings::default();
        (0..300).for_each(|id| postings.add(SeriesId(id), &key(id)));
        (0..300).for_each(|id| postings.remove(SeriesId(id), &key(id)));
        assert!(postings.labels.is_empty() && postings.members.is_empty());
    }
}
