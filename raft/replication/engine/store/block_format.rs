//! Sealed blocks of samples, by id. They are immutable: two blocks with the same id and digest are the same.
//! `segments` stores them.

use std::fmt;
use std::sync::Arc;

use super::Error;
use rscaler_series::{BLOCK_BYTES_MAX, Block, BlockId, BlockMeta};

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

    pub(crate) fn decode(from: &[u8; BlockInfo::ENCODED_BYTES]) -> BlockInfo {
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
    /// The description of the block. Its fields `bytes` and `crc` are computed when the block is stored.
    pub info: BlockInfo,
    /// The encoded block. It has at most [`NewBlock::BYTES_MAX`] bytes.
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
