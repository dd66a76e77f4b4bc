//! Tracks history items by owner, so that a busy owner never pushes out the items of others.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

/// Finished runs, outputs or events, in the order in which they ended. The owner who has the most loses its oldest item
/// first. The newest item of each owner stays as long as any owner has more than one, because the owner wants to see how it
/// went.
pub(crate) struct FairRetention<Owner, Id> {
    owners: BTreeMap<Owner, Own<Id>>,
    /// The owners, sorted by how much data they have. The oldest item of the last owner is deleted next.
    order: BTreeSet<(u64, Reverse<Id>, Owner)>,
    count: usize,
    bytes: u64,
}

struct Own<Id> {
    ids: BTreeSet<Id>,
    bytes: u64,
}

impl<Owner, Id> Default for FairRetention<Owner, Id> {
    fn default() -> Self {
        FairRetention { owners: BTreeMap::new(), order: BTreeSet::new(), count: 0, bytes: 0 }
    }
}

impl<Id: Ord + Copy> Own<Id> {
    fn place<Owner>(&self, owner: Owner) -> Option<(u64, Reverse<Id>, Owner)> {
        let oldest = *self.ids.first()?;
        Some((if self.ids.len() > 1 { self.bytes } else { 0 }, Reverse(oldest), owner))
    }
}

impl<Owner: Ord + Clone, Id: Ord + Copy> FairRetention<Owner, Id> {
    pub(crate) fn add(&mut self, owner: &Owner, id: Id, bytes: u64) {
        self.change(owner, |own| {
            own.bytes += bytes;
            own.ids.insert(id)
        });
    }

    /// `bytes` must be the same as when the item was added.
    pub(crate) fn remove(&mut self, owner: &Owner, id: Id, bytes: u64) {
        self.change(owner, |own| {
            let was_there = own.ids.remove(&id);
            own.bytes -= if was_there { bytes } else { 0 };
            was_there
        });
    }

    fn change(&mut self, owner: &Owner, change: impl FnOnce(&mut Own<Id>) -> bool) {
        let own = self.owners.entry(owner.clone()).or_insert_with(|| Own { ids: BTreeSet::new(), bytes: 0 });
        if let Some(place) = own.place(owner.clone()) {
            self.order.remove(&place);
        }
        let ids = own.ids.len();
        let bytes = own.bytes;
        change(own);
        self.count = self.count + own.ids.len() - ids;
        self.bytes = self.bytes + own.bytes - bytes;
        match own.place(owner.clone()) {
            Some(place) => _ = self.order.insert(place),
            None => _ = self.owners.remove(owner),
        }
    }

    /// The item that is to be deleted next.
    pub(crate) fn next(&self) -> Option<Id> {
        self.order.last().map(|(_, Reverse(oldest), _)| *oldest)
    }

    pub(crate) fn len(&self) -> usize {
        self.count
    }

    pub(crate) fn bytes(&self) -> u64 {
        self.bytes
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn whoever_has_most_loses_the_oldest_and_everybodys_newest_stays() {
        let mut kept = FairRetention::default();
        for (owner, id, bytes) in
            [("ada", 1, 10), ("bob", 2, 10), ("bob", 3, 10), ("eve", 4, 900), ("bob", 5, 10)]
        {
            kept.add(&owner, id, bytes);
        }
        let bytes = |id| if id == 4 { 900 } else { 10 };
        let owner = |id| ["", "ada", "bob", "bob", "eve", "bob"][id];
        let mut gone = Vec::new();
        while let Some(id) = kept.next() {
            kept.remove(&owner(id), id, bytes(id));
            gone.push(id);
            assert_eq!(kept.len(), 5 - gone.len());
        }
        assert_eq!(gone, [2, 3, 1, 4, 5]);
    }
}
