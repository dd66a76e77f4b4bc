//! The descriptions and locations of all blocks, sorted by key. A peer has tens of millions of blocks. To save memory, their slots are
//! kept in pages, and each slot is stored as its differences from the previous one. A slot then takes about 28 bytes.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BinaryHeap};
use std::ops::Bound;

use rscaler_series::encoding::deltas;

use super::format;
use crate::engine::store::{BlockInfo, BlockKey};

/// A page with more bytes than this is split, because a lookup reads half a page on average.
const PAGE_BYTES_MAX: usize = 1024;
/// A page with fewer bytes than this is merged into the previous page.
const PAGE_BYTES_MIN: usize = PAGE_BYTES_MAX / 4;
/// When pages are built from sorted slots, each page is filled to this length. That leaves room for later slots, and a typical page stays
/// within the allocator's size class of 896 bytes.
const PAGE_BYTES_FILLED: usize = 860;
/// The average memory that the tree and the allocator need for a page, in addition to its content.
const PAGE_OVERHEAD_BYTES: usize = 112;
const LOWEST: BlockKey = BlockKey([0; BlockKey::BYTES]);

/// A block's description and its place.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) struct Slot {
    pub(super) info: BlockInfo,
    pub(super) segment: u32,
    pub(super) offset: u32,
}

/// A slot without its checksums, as integers. The first two integers sort in the same order as the block's key.
type Numbers = [i64; 8];

fn order(key: &BlockKey) -> [i64; 2] {
    let [a, b, c, d, e, f, g, h, i, j, k] = key.0;
    [i64::from_be_bytes([0, 0, 0, a, b, c, d, e]), i64::from_be_bytes([0, 0, f, g, h, i, j, k])]
}

/// Appends slots to a page. `before` holds the numbers of the page's last slot. Returns the numbers of the new last slot.
fn put(page: &mut Vec<u8>, mut before: Numbers, slots: impl IntoIterator<Item = Slot>) -> Numbers {
    for Slot { info, segment, offset } in slots {
        let [owner, start] = order(&info.key);
        let [.., span, count, sealed_at, bytes] = format::numbers(&info);
        let numbers = [owner, start, span, count, sealed_at, bytes, segment.into(), offset.into()];
        deltas::put(page, &before, &numbers);
        page.extend_from_slice([info.digest.to_be_bytes(), info.crc.to_be_bytes()].as_flattened());
        before = numbers;
    }
    before
}

/// Reads the slots of a page one after the other.
#[derive(Clone, Copy)]
struct Cursor<'a> {
    rest: &'a [u8],
    before: Numbers,
}

impl<'a> Cursor<'a> {
    fn new(page: &'a [u8]) -> Cursor<'a> {
        Cursor { rest: page, before: Numbers::default() }
    }

    /// Returns a cursor at the first slot whose key is not lower than `key`.
    fn at(page: &'a [u8], key: &BlockKey) -> Cursor<'a> {
        let mut cursor = Cursor::new(page);
        let wanted = order(key);
        let mut ahead = cursor;
        while ahead.step().is_some() && [ahead.before[0], ahead.before[1]] < wanted {
            cursor = ahead;
        }
        cursor
    }

    /// Moves past the next slot, and returns its checksums.
    #[inline]
    fn step(&mut self) -> Option<[u8; 8]> {
        deltas::take(&mut self.rest, &mut self.before)?;
        self.rest.split_off(..8)?.try_into().ok()
    }

    fn take(&mut self) -> Option<Slot> {
        let [a, b, c, d, crc @ ..] = self.step()?;
        let [owner, start, span, count, sealed_at, bytes, segment, offset] = self.before;
        let info =
            format::info([owner >> 32, owner, start, span, count, sealed_at, bytes], [a, b, c, d], crc);
        Some(Slot { info, segment: segment as u32, offset: offset as u32 })
    }

    fn slots(mut self) -> impl Iterator<Item = Slot> + use<'a> {
        std::iter::from_fn(move || self.take())
    }
}

#[derive(Default)]
pub(super) struct Slots {
    /// The pages, by the lowest key that each may have. For the first page that is [`LOWEST`].
    pages: BTreeMap<BlockKey, Box<[u8]>>,
    page_bytes: usize,
}

impl Slots {
    /// Builds the pages from slots that are sorted by key. If several slots have the same key, the last one is kept.
    pub(super) fn of_sorted(sorted: impl IntoIterator<Item = Slot>) -> Slots {
        let mut all = Slots::default();
        let mut lowest = LOWEST;
        let mut page = Vec::with_capacity(PAGE_BYTES_MAX);
        let mut before = Numbers::default();
        let mut sorted = sorted.into_iter().peekable();
        while let Some(slot) = sorted.next() {
            let next = sorted.peek().map(|next| next.info.key);
            if next == Some(slot.info.key) {
                continue;
            }
            before = put(&mut page, before, [slot]);
            if page.len() >= PAGE_BYTES_FILLED || next.is_none() {
                all.store(lowest, &page);
                page.clear();
                before = Numbers::default();
                lowest = next.unwrap_or(lowest);
            }
        }
        all
    }

    /// Joins the slots of all parts. For a key that several have, the last part counts. Each page is freed once it is read.
    pub(super) fn merge(parts: Vec<Slots>) -> Slots {
        let mut parts: Vec<_> = parts.into_iter().map(|part| part.into_sorted().peekable()).collect();
        let first_keys = parts.iter_mut().enumerate();
        let mut next_keys: BinaryHeap<_> =
            first_keys.filter_map(|(at, part)| Some(Reverse((order(&part.peek()?.info.key), at)))).collect();
        Slots::of_sorted(std::iter::from_fn(|| {
            let Reverse((_, at)) = next_keys.pop()?;
            let slot = parts[at].next();
            next_keys.extend(parts[at].peek().map(|next| Reverse((order(&next.info.key), at))));
            slot
        }))
    }

    fn into_sorted(self) -> impl Iterator<Item = Slot> {
        self.pages.into_values().flat_map(|page| Cursor::new(&page).slots().collect::<Vec<_>>())
    }

    fn page_of(&self, key: &BlockKey) -> (BlockKey, &[u8]) {
        self.pages.range(..=key).next_back().map_or((LOWEST, &[]), |(lowest, page)| (*lowest, page))
    }

    pub(super) fn get(&self, key: &BlockKey) -> Option<Slot> {
        Cursor::at(self.page_of(key).1, key).take().filter(|slot| slot.info.key == *key)
    }

    /// Iterates over the slots after `key`, or over all slots if `key` is `None`.
    pub(super) fn after(&self, key: Option<BlockKey>) -> impl Iterator<Item = Slot> + '_ {
        let from = key.map_or(Bound::Unbounded, |key| Bound::Included(self.page_of(&key).0));
        let slots =
            self.pages.range((from, Bound::Unbounded)).flat_map(|(_, page)| Cursor::new(page).slots());
        slots.skip_while(move |slot| Some(slot.info.key) <= key)
    }

    /// Adds a slot. Returns the slot with the same key that it replaces, if any.
    pub(super) fn insert(&mut self, slot: Slot) -> Option<Slot> {
        self.replace(&slot.info.key, Some(slot))
    }

    pub(super) fn remove(&mut self, key: &BlockKey) -> Option<Slot> {
        self.get(key).and_then(|_| self.replace(key, None))
    }

    fn replace(&mut self, key: &BlockKey, new: Option<Slot>) -> Option<Slot> {
        let (lowest, old) = self.page_of(key);
        let mut cursor = Cursor::at(old, key);
        let mut page = Vec::with_capacity(old.len() + 128);
        page.extend_from_slice(&old[..old.len() - cursor.rest.len()]);
        let before = cursor.before;
        let mut next = cursor.take();
        let replaced = next.take_if(|slot| slot.info.key == *key);
        // Encodes the new slot and the one after it. The later slots keep their bytes, because their predecessors are
        // unchanged.
        put(&mut page, before, new.into_iter().chain(next.or_else(|| cursor.take())));
        page.extend_from_slice(cursor.rest);
        if page.len() > PAGE_BYTES_MAX {
            self.split(lowest, &page);
        } else if new.is_none() && page.len() < PAGE_BYTES_MIN && lowest != LOWEST {
            self.page_bytes -= self.pages.remove(&lowest).map_or(0, |old| old.len());
            for slot in Cursor::new(&page).slots() {
                self.insert(slot);
            }
        } else {
            self.store(lowest, &page);
        }
        replaced
    }

    fn split(&mut self, lowest: BlockKey, page: &[u8]) {
        let slots: Vec<Slot> = Cursor::new(page).slots().collect();
        let (lower, upper) = slots.split_at(slots.len() / 2);
        for (lowest, slots) in [(lowest, lower), (upper[0].info.key, upper)] {
            let mut half = Vec::with_capacity(PAGE_BYTES_MAX);
            put(&mut half, Numbers::default(), slots.iter().copied());
            self.store(lowest, &half);
        }
    }

    fn store(&mut self, lowest: BlockKey, page: &[u8]) {
        self.page_bytes += page.len();
        self.page_bytes -= self.pages.insert(lowest, page.into()).map_or(0, |old| old.len());
    }

    pub(super) fn heap_bytes(&self) -> usize {
        self.page_bytes + self.pages.len() * PAGE_OVERHEAD_BYTES
    }
}

#[cfg(test)]
mod tests {
    use rscaler_test_support::fleet_data::Random;

    use super::*;

    fn any_key(random: &mut Random) -> BlockKey {
        BlockKey([(); 11].map(|()| [0, 255][random.next() as usize % 2]))
    }

    fn any_slot(key: BlockKey, random: &mut Random) -> Slot {
        let info = BlockInfo { key, ..BlockInfo::decode(&std::array::from_fn(|_| random.next() as u8)) };
        Slot { info, segment: random.next() as u32, offset: random.next() as u32 }
    }

    #[test]
    fn merged_parts_are_what_inserting_their_slots_gives() {
        let mut random = Random(2);
        let mut tree = BTreeMap::new();
        let parts = [300, 0, 1, 900, 40].map(|count| {
            let mut part: Vec<_> = (0..count).map(|_| any_slot(any_key(&mut random), &mut random)).collect();
            tree.extend(part.iter().map(|slot| (slot.info.key, *slot)));
            part.sort_by_key(|slot| slot.info.key);
            Slots::of_sorted(part)
        });
        let mut slots = Slots::merge(parts.into());
        assert!(slots.after(None).eq(tree.values().copied()));
        assert!(slots.pages.values().all(|page| page.len() <= PAGE_BYTES_MAX));
        for (key, slot) in tree {
            assert_eq!(slots.remove(&key), Some(slot));
        }
        assert_eq!(slots.heap_bytes(), PAGE_OVERHEAD_BYTES);
    }

    #[test]
    fn it_behaves_like_a_b_tree_while_it_grows_and_shrinks() {
        let mut random = Random(1);
        let mut slots = Slots::default();
        let mut tree = BTreeMap::new();
        let mut keys: Vec<_> = (0..400).map(|_| any_key(&mut random)).collect();
        keys.push(LOWEST);
        for share_inserted in [0.9, 0.1, 0.6, 0.0] {
            for _ in 0..4000 {
                let key = keys[random.next() as usize % keys.len()];
                let slot = any_slot(key, &mut random);
                assert_eq!(slots.get(&key), tree.get(&key).copied());
                if random.even() < share_inserted {
                    assert_eq!(slots.insert(slot), tree.insert(key, slot));
                } else {
                    assert_eq!(slots.remove(&key), tree.remove(&key));
                }
                let next = tree.range((Bound::Excluded(key), Bound::Unbounded)).next();
                assert_eq!(slots.after(Some(key)).next(), next.map(|(_, slot)| *slot));
            }
            assert!(slots.after(None).eq(tree.values().copied()));
        }
        assert_eq!(slots.heap_bytes(), PAGE_OVERHEAD_BYTES);
    }
}
