//! The bytes of segments and of their list.
//!
//! ```text
//! segment  frame*
//! frame    length of index u32 | length of blocks u32 | crc32(lengths, index) u32 | index | blocks
//! index    bincode: the descriptions of these blocks, each as differences to the one before; offsets of deleted earlier ones
//! list     an envelope (kind Segments): how often blocks were stored, and the number and durable length of each segment
//! ```

use serde::{Deserialize, Serialize};

use crate::engine::store::{BlockInfo, BlockKey, Error, NewBlock};
use rscaler_codec::FormatKind;

pub(super) const HEAD_BYTES: usize = 12;
const LIST_SCHEMA: u16 = 1;

/// The list of the durable segments. Files that it does not name, and bytes beyond these lengths, were written after it and
/// are ignored.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub(super) struct List {
    pub(super) puts: u64,
    pub(super) lengths: Vec<(u32, u32)>,
}

impl List {
    pub(super) fn encode(&self) -> Result<Vec<u8>, Error> {
        Ok(rscaler_codec::encode(FormatKind::Segments, LIST_SCHEMA, self)?)
    }

    pub(super) fn decode(bytes: &[u8]) -> Result<List, Error> {
        Ok(rscaler_codec::decode(FormatKind::Segments, LIST_SCHEMA, bytes)?)
    }
}

/// The index of a frame: the blocks that it adds, and those that it deletes.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub(super) struct Index {
    /// The new blocks, in the order of their bytes in the frame.
    pub(super) added: Vec<BlockInfo>,
    /// The offsets of the deleted blocks, which are in earlier frames of the same segment.
    pub(super) deleted: Vec<u32>,
}

/// Stores a [`BlockInfo`] in an index: its seven [`numbers`], its digest and its CRC. Each number is stored as the difference from
/// the same number of the previous entry, because most differences need only one byte.
type Entry = ([i64; 7], [u8; 4], [u8; 4]);

pub(super) fn numbers(info: &BlockInfo) -> [i64; 7] {
    let [kind, a, b, c, d, e, f, g, h, i, j] = info.key.0;
    let series = u32::from_be_bytes([a, b, c, d]);
    let start = i64::from_be_bytes([0, 0, e, f, g, h, i, j]);
    let span = info.end.wrapping_sub(start);
    [kind.into(), series.into(), start, span, info.count.into(), info.sealed_at as i64, info.bytes.into()]
}

pub(super) fn info(
    [kind, series, start, span, count, sealed_at, bytes]: [i64; 7],
    digest: [u8; 4],
    crc: [u8; 4],
) -> BlockInfo {
    let [a, b, c, d] = (series as u32).to_be_bytes();
    let [_, _, e, f, g, h, i, j] = start.to_be_bytes();
    BlockInfo {
        key: BlockKey([kind as u8, a, b, c, d, e, f, g, h, i, j]),
        end: start.wrapping_add(span),
        count: count as u32,
        sealed_at: sealed_at as u64,
        digest: u32::from_be_bytes(digest),
        bytes: bytes as u32,
        crc: u32::from_be_bytes(crc),
    }
}

fn checksum(lengths: &[u8], index: &[u8]) -> [u8; 4] {
    let mut hasher = crc32fast::Hasher::new();
    hasher.update(lengths);
    hasher.update(index);
    hasher.finalize().to_be_bytes()
}

/// The lengths of a frame's index and of its blocks. They can't be trusted before [`Index::decode`] has accepted them.
pub(super) fn lengths(head: &[u8; HEAD_BYTES]) -> (u32, u32) {
    let [a, b, c, d, e, f, g, h, ..] = *head;
    (u32::from_be_bytes([a, b, c, d]), u32::from_be_bytes([e, f, g, h]))
}

impl Index {
    /// Encodes the head and the index of a frame. The caller appends the blocks.
    pub(super) fn encode(&self) -> Vec<u8> {
        let mut last = [0; 7];
        let mut entries: Vec<Entry> = Vec::with_capacity(self.added.len());
        for info in &self.added {
            let before = std::mem::replace(&mut last, numbers(info));
            let differences = std::array::from_fn(|at| last[at].wrapping_sub(before[at]));
            entries.push((differences, info.digest.to_be_bytes(), info.crc.to_be_bytes()));
        }
        let index = rscaler_codec::encode_plain(&(entries, &self.deleted));
        let blocks: u32 = self.added.iter().map(|info| info.bytes).sum();
        let lengths = [(index.len() as u32).to_be_bytes(), blocks.to_be_bytes()].concat();
        [&lengths[..], &checksum(&lengths, &index), &index].concat()
    }

    /// Decodes the index of a frame. Returns `None` if it is damaged.
    pub(super) fn decode(head: &[u8; HEAD_BYTES], index: &[u8]) -> Option<Index> {
        let (counted, crc) = head.split_at(8);
        let is_whole = crc == checksum(counted, index);
        let (entries, deleted): (Vec<Entry>, Vec<u32>) =
            is_whole.then(|| rscaler_codec::decode_plain(index).ok())??;
        let mut last = [0_i64; 7];
        let mut added = Vec::with_capacity(entries.len());
        for (differences, digest, crc) in entries {
            last = std::array::from_fn(|at| last[at].wrapping_add(differences[at]));
            added.push(info(last, digest, crc));
        }
        let fits = added.iter().all(|info| (1..=NewBlock::BYTES_MAX).contains(&(info.bytes as usize)))
            && added.iter().map(|info| u64::from(info.bytes)).sum::<u64>() == u64::from(lengths(head).1);
        fits.then_some(Index { added, deleted })
    }
}

/// The golden bytes ([`crate::testing::golden`]).
#[cfg(test)]
#[allow(clippy::unwrap_used)]
pub(in crate::engine::store) fn golden(info: BlockInfo) -> Vec<rscaler_codec::golden::Entry> {
    let index = Index { added: vec![info, BlockInfo { count: 99, ..info }], deleted: vec![12] };
    let list = List { puts: 300, lengths: vec![(1, 4096)] };
    vec![
        rscaler_codec::golden::raw("segment-frame", index.encode(), |bytes| {
            let (head, index) = bytes.split_first_chunk().ok_or("it is too short")?;
            Ok(Index::decode(head, index).ok_or("it is damaged")?.encode())
        }),
        rscaler_codec::golden::raw("segment-list", list.encode().unwrap(), |bytes| {
            List::decode(bytes).and_then(|list| list.encode()).map_err(|error| error.to_string())
        }),
    ]
}

/// Fuzz target for [`crate::testing::fuzz`]: a list, and the length of blocks and an index, with the right checksum.
#[cfg(any(test, feature = "fuzz"))]
pub(crate) fn fuzz_segments(data: &[u8]) {
    let _ = List::decode(data);
    let Some((blocks, index)) = data.split_first_chunk::<4>() else { return };
    let mut head = [0; HEAD_BYTES];
    head[4..8].copy_from_slice(blocks);
    let crc = checksum(&head[..8], index);
    head[8..].copy_from_slice(&crc);
    if let Some(read) = Index::decode(&head, index) {
        let again = read.encode();
        assert_eq!(
            again.split_first_chunk().and_then(|(head, index)| Index::decode(head, index)),
            Some(read)
        );
    }
}
