//! A map whose keys are series ids. It needs less memory than a B-tree, whose nodes would stay half empty because the ids are mostly
//! consecutive.

use std::collections::BTreeMap;

use super::SeriesId;

/// Values by id, in the order of the ids.
#[derive(Debug)]
pub struct IdMap<T> {
    /// One page for each 64 ids: a bitmap of the ids that are present, and their values.
    pages: BTreeMap<u32, (u64, Vec<T>)>,
    len: usize,
}

impl<T> Default for IdMap<T> {
    fn default() -> Self {
        IdMap { pages: BTreeMap::new(), len: 0 }
    }
}

/// The position of an id's value in its page, or where it would be.
fn position(present: u64, id: SeriesId) -> Result<usize, usize> {
    let before = (present & (bit(id) - 1)).count_ones() as usize;
    if present & bit(id) == 0 { Err(before) } else { Ok(before) }
}

fn bit(id: SeriesId) -> u64 {
    1 << (id.0 % 64)
}

impl<T> IdMap<T> {
    pub fn len(&self) -> usize {
        self.len
    }

    pub fn is_empty(&self) -> bool {
        self.len == 0
    }

    pub fn get(&self, id: SeriesId) -> Option<&T> {
        let (present, values) = self.pages.get(&(id.0 / 64))?;
        values.get(position(*present, id).ok()?)
    }

    pub(super) fn get_mut(&mut self, id: SeriesId) -> Option<&mut T> {
        let (present, values) = self.pages.get_mut(&(id.0 / 64))?;
        values.get_mut(position(*present, id).ok()?)
    }

    /// Sets the value of an id, and returns the value that it had.
    pub fn insert(&mut self, id: SeriesId, value: T) -> Option<T> {
        let (present, values) = self.pages.entry(id.0 / 64).or_default();
        match position(*present, id) {
            Ok(at) => return Some(std::mem::replace(&mut values[at], value)),
            Err(at) => values.insert(at, value),
        }
        *present |= bit(id);
        self.len += 1;
        None
    }

    /// Removes the value of an id, and returns it.
    pub fn remove(&mut self, id: SeriesId) -> Option<T> {
        let (present, values) = self.pages.get_mut(&(id.0 / 64))?;
        let value = values.remove(position(*present, id).ok()?);
        *present &= !bit(id);
        values.shrink_to(values.len().next_power_of_two());
        if values.is_empty() {
            self.pages.remove(&(id.0 / 64));
        }
        self.len -= 1;
        Some(value)
    }

    /// The ids from `from` on, with their values.
    pub fn iter_from(&self, from: SeriesId) -> impl Iterator<Item = (SeriesId, &T)> {
        let all = self.pages.range(from.0 / 64..).flat_map(|(page, (present, values))| {
            (0..64)
                .map(move |low| SeriesId(page * 64 + low))
                .filter(move |id| present & bit(*id) != 0)
                .zip(values)
        });
        all.skip_while(move |(id, _)| *id < from)
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    proptest! {
        #[test]
        fn it_behaves_like_a_b_tree(steps in prop::collection::vec((0..200_u32, any::<Option<u8>>()), 0..200)) {
            let mut map = IdMap::default();
            let mut tree = BTreeMap::new();
            for (id, value) in steps.into_iter().map(|(id, value)| (SeriesId(id), value)) {
                prop_assert_eq!((map.get(id), map.len()), (tree.get(&id), tree.len()));
                match value {
                    Some(value) => prop_assert_eq!(map.insert(id, value), tree.insert(id, value)),
                    None => prop_assert_eq!(map.remove(id), tree.remove(&id)),
                }
                prop_assert!(map.iter_from(id).eq(tree.range(id..).map(|(id, value)| (*id, value))));
            }
        }
    }
}
