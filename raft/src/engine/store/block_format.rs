//! Sealed blocks of samples, by id. They are immutable: two blocks with the same id and digest are the same.
//!
//! Everything is in one tree, so that one batch can write it all. `m` + id has the description of a block. `b` + id +
//! part u8 has its bytes, in parts of the same size as those of rows. The first part begins with the number of parts
//! (u8) and a CRC-32 (u32). `puts` has the number of times that blocks were stored.

use std::fmt;
use std::sync::Arc;

use super::Error;
use super::checkpoint::{COPY_BYTES, PART_BYTES_MAX, read_puts};
use super::volume::{self, Batch, Tree};
use crate::series::{BLOCK_BYTES_MAX, Block, BlockId, BlockMeta};

/// This key can't be the one of a block or of its description.
pub(super) const PUTS_KEY: &[u8] = b"puts";

/// A block's id as bytes. The keys have the same order as the ids.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct BlockKey(pub [u8; BlockKey::BYTES]);

impl BlockKey {
    /// The length of every key, in bytes.
    pub const BYTES: usize = BlockId::KEY_BYTES;
}

impl From<&BlockId> for BlockKey {
    fn from(id: &BlockId) -> BlockKey {
        BlockKey(id.key())
    }
}

impl fmt::Debug for BlockKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&hex::encode(self.0))
    }
}

/// The description of a block.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct BlockInfo {
    /// The key under which the block is stored.
    pub key: BlockKey,
    /// Time of its last sample, in ms since the Unix epoch.
    pub end: i64,
    /// The number of its samples.
    pub count: u32,
    /// The log index of the entry that sealed its newest sample.
    pub sealed_at: u64,
    /// The digest of the decoded samples. Blocks with the same digest have the same samples, even if they are encoded
    /// differently.
    pub digest: u32,
    /// The number of its bytes.
    pub bytes: u32,
    /// The CRC-32 of its bytes.
    pub crc: u32,
}

impl BlockInfo {
    /// Converts this to the type that the series store uses.
    ///
    /// # Errors
    /// [`Error::Corrupt`] if the key is not a valid block id.
    pub fn meta(&self) -> Result<BlockMeta, Error> {
        let id = BlockId::from_key(&self.key.0)
            .map_err(|error| Error::corrupt(format!("block {:?}", self.key), error.to_string()))?;
        Ok(BlockMeta {
            id,
            end: self.end,
            count: self.count,
            sealed_at: self.sealed_at,
            digest: self.digest,
            bytes: self.bytes,
        })
    }

    /// Length of its encoding.
    pub(super) const ENCODED_BYTES: usize = BlockKey::BYTES + 32;

    pub(super) fn encode(&self) -> [u8; BlockInfo::ENCODED_BYTES] {
        let mut out = [0; BlockInfo::ENCODED_BYTES];
        out[..11].copy_from_slice(&self.key.0);
        out[11..19].copy_from_slice(&self.end.to_be_bytes());
        out[19..23].copy_from_slice(&self.count.to_be_bytes());
        out[23..31].copy_from_slice(&self.sealed_at.to_be_bytes());
        out[31..35].copy_from_slice(&self.digest.to_be_bytes());
        out[35..39].copy_from_slice(&self.bytes.to_be_bytes());
        out[39..43].copy_from_slice(&self.crc.to_be_bytes());
        out
    }

    pub(super) fn decode(from: &[u8; BlockInfo::ENCODED_BYTES]) -> BlockInfo {
        fn take<const N: usize>(from: &[u8], at: usize) -> [u8; N] {
            let mut out = [0; N];
            out.copy_from_slice(&from[at..at + N]);
            out
        }
        BlockInfo {
            key: BlockKey(take(from, 0)),
            end: i64::from_be_bytes(take(from, 11)),
            count: u32::from_be_bytes(take(from, 19)),
            sealed_at: u64::from_be_bytes(take(from, 23)),
            digest: u32::from_be_bytes(take(from, 31)),
            bytes: u32::from_be_bytes(take(from, 35)),
            crc: u32::from_be_bytes(take(from, 39)),
        }
    }
}

/// A block to be stored.
#[derive(Clone, Debug)]
pub struct NewBlock {
    /// Its description. `bytes` and `crc` are computed when the block is stored.
    pub info: BlockInfo,
    /// Its content, at most [`NewBlock::BYTES_MAX`].
    pub bytes: Arc<[u8]>,
}

impl NewBlock {
    /// The maximum length of an encoded block, in bytes.
    pub const BYTES_MAX: usize = BLOCK_BYTES_MAX;
}

impl From<Block> for NewBlock {
    fn from(block: Block) -> NewBlock {
        let Block { meta, bytes } = block;
        let info = BlockInfo {
            key: BlockKey::from(&meta.id),
            end: meta.end,
            count: meta.count,
            sealed_at: meta.sealed_at,
            digest: meta.digest,
            bytes: meta.bytes,
            crc: 0,
        };
        NewBlock { info, bytes }
    }
}

fn meta_key(key: &BlockKey) -> [u8; 1 + BlockKey::BYTES] {
    let mut out = [b'm'; 1 + BlockKey::BYTES];
    out[1..].copy_from_slice(&key.0);
    out
}

pub(super) fn part_key(key: &BlockKey, part: u8) -> [u8; 2 + BlockKey::BYTES] {
    let mut out = [b'b'; 2 + BlockKey::BYTES];
    out[1..1 + BlockKey::BYTES].copy_from_slice(&key.0);
    out[1 + BlockKey::BYTES] = part;
    out
}

pub(super) fn get(tree: &dyn Tree, key: &BlockKey) -> Result<Option<Arc<[u8]>>, Error> {
    let damaged = || Error::corrupt(format!("block {key:?}"), "its checksum is wrong");
    let Some(first) = tree.get(&part_key(key, 0))? else { return Ok(None) };
    let (&[parts, c0, c1, c2, c3], beginning) = first.split_first_chunk::<5>().ok_or_else(damaged)?;
    let mut bytes = beginning.to_vec();
    for part in 1..parts {
        match tree.get(&part_key(key, part))? {
            Some(more) => bytes.extend_from_slice(&more),
            // It was deleted after its first part was read.
            None if tree.get(&meta_key(key))?.is_none() => return Ok(None),
            None => return Err(damaged()),
        }
    }
    if u32::from_be_bytes([c0, c1, c2, c3]) != crc32fast::hash(&bytes) {
        return Err(damaged());
    }
    Ok(Some(bytes.into()))
}

/// Adds the removal of a block to the batch.
pub(super) fn remove(tree: &dyn Tree, key: &BlockKey, batch: &mut Batch) -> Result<(), Error> {
    batch.remove(&meta_key(key));
    let mut prefix = [b'b'; 1 + BlockKey::BYTES];
    prefix[1..].copy_from_slice(&key.0);
    for entry in tree.scan_prefix(&prefix) {
        batch.remove(entry?.0);
    }
    Ok(())
}

/// Adds a block and its description to the batch.
pub(super) fn insert(tree: &dyn Tree, block: &NewBlock, batch: &mut Batch) -> Result<(), Error> {
    let info = BlockInfo {
        bytes: u32::try_from(block.bytes.len()).unwrap_or(u32::MAX),
        crc: crc32fast::hash(&block.bytes),
        ..block.info
    };
    // An older version of the block may have more parts.
    remove(tree, &info.key, batch)?;
    let parts = block.bytes.len().div_ceil(PART_BYTES_MAX).max(1);
    for part in 0..parts {
        let end = block.bytes.len().min((part + 1) * PART_BYTES_MAX);
        let mut value = Vec::with_capacity(5 + PART_BYTES_MAX);
        if part == 0 {
            value.push(u8::try_from(parts).unwrap_or(u8::MAX));
            value.extend_from_slice(&info.crc.to_be_bytes());
        }
        value.extend_from_slice(&block.bytes[part * PART_BYTES_MAX..end]);
        batch.insert(&part_key(&info.key, u8::try_from(part).unwrap_or(u8::MAX)), value);
    }
    let mut meta = info.encode().to_vec();
    meta.extend_from_slice(&crc32fast::hash(&meta).to_be_bytes());
    batch.insert(&meta_key(&info.key), meta);
    Ok(())
}

fn read_info(value: &[u8]) -> Result<BlockInfo, Error> {
    let damaged = || Error::corrupt("the list of blocks", "a checksum is wrong");
    let (meta, crc) = value.split_first_chunk::<{ BlockInfo::ENCODED_BYTES }>().ok_or_else(damaged)?;
    let crc: [u8; 4] = crc.try_into().map_err(|_| damaged())?;
    if u32::from_be_bytes(crc) != crc32fast::hash(meta) {
        return Err(damaged());
    }
    Ok(BlockInfo::decode(meta))
}

pub(super) fn info(tree: &dyn Tree, key: &BlockKey) -> Result<Option<BlockInfo>, Error> {
    tree.get(&meta_key(key))?.map(|value| read_info(&value)).transpose()
}

/// The descriptions of all blocks, sorted by id.
pub(super) fn infos(tree: &dyn Tree) -> impl Iterator<Item = Result<BlockInfo, Error>> + use<> {
    tree.scan_prefix(b"m").map(|entry| {
        let (_, value) = entry?;
        read_info(&value)
    })
}

/// The approximate size of all blocks in a new database.
pub(super) fn live_bytes(tree: &dyn Tree, moved: impl Fn()) -> Result<u64, Error> {
    infos(tree).try_fold(0, |sum, info| {
        moved();
        Ok(sum + u64::from(info?.bytes) + 128)
    })
}

/// How many times blocks were stored. The number is updated each time, so it reveals a database that has lost its
/// latest writes.
pub(super) fn puts(tree: &dyn Tree) -> Result<u64, Error> {
    tree.get(PUTS_KEY)?.map_or(Ok(0), |value| read_puts(&value))
}

/// Copies all blocks to another database, and syncs it.
pub(super) fn copy(from: &dyn Tree, to: &dyn volume::Database, moved: impl Fn()) -> Result<(), Error> {
    let tree = to.tree("blocks")?;
    let (mut batch, mut bytes) = (Batch::default(), 0);
    for entry in from.range(&[], None) {
        let (key, value) = entry?;
        moved();
        bytes += key.len() + value.len();
        batch.insert(key, value);
        if bytes > COPY_BYTES {
            tree.apply(std::mem::take(&mut batch))?;
            to.sync()?;
            bytes = 0;
        }
    }
    tree.apply(batch)?;
    to.sync()
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    fn key(n: u8) -> BlockKey {
        BlockKey([n; 11])
    }

    #[test]
    fn infos_are_encoded_as_they_were() {
        let info = BlockInfo { key: key(1), end: 2, count: 3, sealed_at: 4, digest: 5, bytes: 6, crc: 7 };
        let encoded = info.encode();
        assert_eq!(BlockInfo::decode(&encoded), info);
        assert_eq!(encoded[..12], [1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 0]);
        assert_eq!(
            encoded[18..],
            [2, 0, 0, 0, 3, 0, 0, 0, 0, 0, 0, 0, 4, 0, 0, 0, 5, 0, 0, 0, 6, 0, 0, 0, 7]
        );
    }
}
