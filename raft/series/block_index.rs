//! The stored blocks of one series. A peer has tens of millions, so each is kept in about twelve bytes.

use super::encoding::codec::{Reader, put_bytes};
use super::encoding::deltas;
use super::{BlockId, BlockMeta, Resolution, SeriesId};

/// Metadata of a stored block.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Stored {
    pub(super) start: i64,
    pub(super) end: i64,
    pub(super) sealed_at: u64,
    pub(super) digest: u32,
    pub(super) count: u16,
    pub(super) bytes: u16,
    pub(super) tier: u8,
}

impl Stored {
    pub(super) fn of(meta: &BlockMeta) -> Self {
        Self {
            start: meta.id.start,
            end: meta.end,
            sealed_at: meta.sealed_at,
            digest: meta.digest,
            count: meta.count.min(u32::from(u16::MAX)) as u16,
            bytes: meta.bytes.min(u32::from(u16::MAX)) as u16,
            tier: meta.id.tier,
        }
    }

    pub(super) fn id(&self, series: SeriesId, resolution: Resolution) -> BlockId {
        BlockId { resolution, tier: self.tier, series, start: self.start }
    }

    pub(super) fn meta(&self, series: SeriesId, resolution: Resolution) -> BlockMeta {
        BlockMeta {
            id: self.id(series, resolution),
            end: self.end,
            count: u32::from(self.count),
            sealed_at: self.sealed_at,
            digest: self.digest,
            bytes: u32::from(self.bytes),
        }
    }
}

/// The stored blocks of a series. There is one encoded list for each resolution, preceded by its length. The blocks in a list are sorted
/// by both their start and their end. They seldom overlap: see [`Resolution::cut`].
#[derive(Debug)]
pub(super) struct BlockIndex {
    lists: Box<[u8]>,
    /// The earliest end of any block. It is cached because expiry checks each series every few seconds, and usually needs only this value.
    oldest_end: i64,
}

impl Default for BlockIndex {
    fn default() -> Self {
        BlockIndex { lists: Box::default(), oldest_end: i64::MAX }
    }
}

/// The totals of a list, which can be read without decoding its blocks.
pub(super) struct Summary {
    pub(super) blocks: usize,
    pub(super) bytes: u64,
    /// The end of the last block; `i64::MIN` if there is none.
    pub(super) end: i64,
}

impl BlockIndex {
    #[inline]
    fn open(&self, resolution: Resolution) -> (Summary, &[u8]) {
        if self.lists.is_empty() {
            return (Summary { blocks: 0, bytes: 0, end: i64::MIN }, &[]);
        }
        let mut lists = Reader::new(&self.lists);
        let mut list = std::iter::from_fn(|| lists.bytes().ok()).nth(resolution.index()).unwrap_or_default();
        let mut numbers = [0; 3];
        let end = deltas::take(&mut list, &mut numbers).map_or(i64::MIN, |()| numbers[2]);
        (Summary { blocks: numbers[0] as usize, bytes: numbers[1] as u64, end }, list)
    }

    pub(super) fn summary(&self, resolution: Resolution) -> Summary {
        self.open(resolution).0
    }

    /// The blocks of a resolution, the oldest first.
    pub(super) fn of(&self, resolution: Resolution) -> impl Iterator<Item = Stored> + '_ {
        let mut rest = self.open(resolution).1;
        let mut numbers = [0; 6];
        let mut end = 0_i64;
        std::iter::from_fn(move || {
            deltas::take(&mut rest, &mut numbers)?;
            let digest = u32::from_le_bytes(rest.split_off(..4)?.try_into().ok()?);
            let [gap, span, sealed_at, count, bytes, tier] = numbers;
            let start = end.wrapping_add(gap);
            end = start.wrapping_add(span);
            let count = count as u16;
            let bytes = bytes as u16;
            let tier = tier as u8;
            Some(Stored { start, end, sealed_at: sealed_at as u64, digest, count, bytes, tier })
        })
    }

    pub(super) fn first(&self, resolution: Resolution) -> Option<Stored> {
        self.of(resolution).next()
    }

    /// Whether a block of this resolution ends before `time`.
    #[inline]
    pub(super) fn has_before(&self, resolution: Resolution, time: i64) -> bool {
        self.oldest_end < time && self.first(resolution).is_some_and(|first| first.end < time)
    }

    /// Changes the list of a resolution.
    pub(super) fn change<T>(
        &mut self,
        resolution: Resolution,
        change: impl FnOnce(&mut Vec<Stored>) -> T,
    ) -> T {
        let mut blocks = Vec::with_capacity(self.summary(resolution).blocks + 1);
        blocks.extend(self.of(resolution));
        let result = change(&mut blocks);
        let new = encode(&blocks);
        let mut old = Reader::new(&self.lists);
        let mut all = Vec::with_capacity(self.lists.len() + new.len() + 8);
        for other in Resolution::ALL {
            let list = old.bytes().unwrap_or_default();
            put_bytes(&mut all, if other == resolution { &new } else { list });
        }
        self.lists = all.as_slice().into();
        self.oldest_end = Resolution::ALL
            .iter()
            .filter_map(|resolution| self.first(*resolution))
            .fold(i64::MAX, |end, block| end.min(block.end));
        result
    }

    pub(super) fn heap_bytes(&self) -> usize {
        self.lists.len()
    }
}

fn encode(blocks: &[Stored]) -> Vec<u8> {
    let Some(last) = blocks.last() else { return Vec::new() };
    let mut out = Vec::with_capacity(blocks.len() * 16 + 32);
    let mut before = [0; 6];
    let mut end = 0;
    let bytes = blocks.iter().map(|block| i64::from(block.bytes)).sum();
    deltas::put(&mut out, &[0; 3], &[blocks.len() as i64, bytes, last.end]);
    for block in blocks {
        let gap = block.start.wrapping_sub(end);
        let span = block.end.wrapping_sub(block.start);
        let numbers =
            [gap, span, block.sealed_at as i64, block.count.into(), block.bytes.into(), block.tier.into()];
        deltas::put(&mut out, &before, &numbers);
        out.extend_from_slice(&block.digest.to_le_bytes());
        (before, end) = (numbers, block.end);
    }
    out
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    proptest! {
        #[test]
        fn each_list_comes_back_whatever_the_others_are(
            changes in prop::collection::vec((0..3_usize, prop::collection::vec(any::<(i64, i64, u64, u32, u16, u16, u8)>(), 0..6)), 0..6),
        ) {
            let mut index = BlockIndex::default();
            let mut expected = [Vec::new(), Vec::new(), Vec::new()];
            for (at, blocks) in changes {
                let block = |(start, end, sealed_at, digest, count, bytes, tier)| Stored { start, end, sealed_at, digest, count, bytes, tier };
                expected[at] = blocks.into_iter().map(block).collect();
                index.change(Resolution::ALL[at], |list| list.clone_from(&expected[at]));
                for (resolution, list) in Resolution::ALL.into_iter().zip(&expected) {
                    prop_assert_eq!(&index.of(resolution).collect::<Vec<_>>(), list);
                    let Summary { blocks, end, .. } = index.summary(resolution);
                    prop_assert_eq!((blocks, end), (list.len(), list.last().map_or(i64::MIN, |last| last.end)));
                }
            }
        }
    }
}
