//! Immutable blocks, which store the samples or rollups of one series for a range of time.
//!
//! ```text
//! value = version u8 | codec u8 | crc32 u32 | count, end - start, sealed_at (varints) | digest u32 | payload
//! ```
//! The CRC covers the block's key and everything after the CRC, so a block that is stored under another key is detected as
//! corrupt. The digest is computed from the decoded samples, so it does not depend on the codec.

use std::fmt;
use std::sync::Arc;

use super::encoding::codec::{Bad, Reader, put_varint};
use super::{Error, SeriesId};

/// Version of the block format.
pub const BLOCK_VERSION: u8 = 1;
/// The largest encoded block, in bytes.
pub const BLOCK_BYTES_MAX: usize = 64 * 1024;
/// A block holds at most this many samples or rollups.
pub const BLOCK_SAMPLES_MAX: usize = 16_384;
/// All times of samples are below this, so that they fit into the 48 bits that keys have for them.
pub(super) const TIME_MAX: i64 = 1 << 47;
const HEADER_FIXED: usize = 6;

/// The resolution of data: raw samples, or rollups of a certain length.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Resolution {
    /// Every sample with its own time and value.
    Raw,
    /// Min, max, sum and count over 5 minutes.
    FiveMinutes,
    /// Min, max, sum and count over 1 hour.
    Hour,
}

impl Resolution {
    /// All resolutions, the finest first.
    pub const ALL: [Self; 3] = [Self::Raw, Self::FiveMinutes, Self::Hour];

    /// The length of a rollup in ms; 1 for raw samples.
    pub const fn width_ms(self) -> i64 {
        match self {
            Self::Raw => 1,
            Self::FiveMinutes => 300_000,
            Self::Hour => 3_600_000,
        }
    }

    pub(super) const fn coarser(self) -> Option<Self> {
        match self {
            Self::Raw => Some(Self::FiveMinutes),
            Self::FiveMinutes => Some(Self::Hour),
            Self::Hour => None,
        }
    }

    /// Returns the time at which readers switch from a block that ends at `end` to a later block that overlaps it. This is the start of
    /// the first block's last rollup, because the later block may have more samples of that period. Blocks can overlap because peers may
    /// group the same samples differently when blocks expire, and an interrupted transfer leaves blocks of two peers.
    pub(super) const fn cut(self, end: i64) -> i64 {
        end - end.rem_euclid(self.width_ms())
    }

    pub(super) const fn index(self) -> usize {
        self as usize
    }
}

impl fmt::Display for Resolution {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Raw => "raw",
            Self::FiveMinutes => "5m",
            Self::Hour => "1h",
        })
    }
}

/// Identifies a block. Two blocks of the same series and resolution overlap if one was merged into the other, which then has a
/// higher tier, or if different peers have made them.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct BlockId {
    /// The resolution of its data.
    pub resolution: Resolution,
    /// How many times its data was merged: 0 for a block that was made from a head or is a new rollup.
    pub tier: u8,
    /// The series whose samples it holds. A block never mixes series.
    pub series: SeriesId,
    /// Time of the first sample in the block or in its rollups, in ms.
    pub start: i64,
}

impl BlockId {
    /// Length of [`Self::key`], in bytes.
    pub const KEY_BYTES: usize = 11;

    /// The block's key in storage: resolution and tier, series, start. Numbers are big-endian, so that keys sort like ids.
    pub fn key(&self) -> [u8; Self::KEY_BYTES] {
        let mut key = [0; Self::KEY_BYTES];
        key[0] = (self.resolution as u8) << 4 | (self.tier & 15);
        key[1..5].copy_from_slice(&self.series.0.to_be_bytes());
        key[5..].copy_from_slice(&self.start.to_be_bytes()[2..]);
        key
    }

    /// Decodes a key that [`Self::key`] returned.
    ///
    /// # Errors
    /// [`Error::Corrupt`] if the key has another length or an unknown resolution.
    pub fn from_key(key: &[u8]) -> Result<Self, Error> {
        let corrupt = |why| Error::corrupt(format_args!("the block key {key:02x?}"), why);
        let &[kind, a, b, c, d, ref start @ ..] = key else { return Err(corrupt("it is too short")) };
        let &[s0, s1, s2, s3, s4, s5] = start else { return Err(corrupt("it has the wrong length")) };
        let resolution = match kind >> 4 {
            0 => Resolution::Raw,
            1 => Resolution::FiveMinutes,
            2 => Resolution::Hour,
            _ => return Err(corrupt("its resolution is unknown")),
        };
        Ok(Self {
            resolution,
            tier: kind & 15,
            series: SeriesId(u32::from_be_bytes([a, b, c, d])),
            start: i64::from_be_bytes([0, 0, s0, s1, s2, s3, s4, s5]),
        })
    }
}

impl fmt::Display for BlockId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} block {} of {} (tier {})", self.resolution, self.start, self.series, self.tier)
    }
}

/// Metadata of a block.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct BlockMeta {
    /// The id of the block, which contains its series, resolution and start time.
    pub id: BlockId,
    /// Time of the last sample in the block or in its rollups, in ms.
    pub end: i64,
    /// The number of samples or rollups, 1 to [`BLOCK_SAMPLES_MAX`].
    pub count: u32,
    /// Index of the log entry whose application sealed its newest sample.
    pub sealed_at: u64,
    /// Digest of the decoded samples or rollups.
    pub digest: u32,
    /// Length of the encoded block, in bytes.
    pub bytes: u32,
}

/// An encoded block, to be stored under `meta.id.key()`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Block {
    /// Describes `bytes`, so that a query can be planned without decoding them.
    pub meta: BlockMeta,
    /// The encoded block, at most [`BLOCK_BYTES_MAX`] long.
    pub bytes: Arc<[u8]>,
}

/// The encoding of a payload. The numbers are part of the format.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Codec {
    /// A stream of [`super::encoding::pack`].
    Packed = 0,
    /// Samples as columns of times and values; see [`super::encoding::columns`].
    Columns = 1,
    /// Rollups as columns; see [`super::encoding::columns`].
    Rollups = 2,
    /// Rollups as columns, followed by their [`super::encoding::edges`].
    RollupsWithEdges = 3,
}

fn checksum(id: &BlockId, covered: &[u8]) -> u32 {
    let mut crc = crc32fast::Hasher::new();
    crc.update(&id.key());
    crc.update(covered);
    crc.finalize()
}

impl Block {
    /// Makes a block from a payload and its header. Sets `meta.bytes`.
    pub(super) fn assemble(mut meta: BlockMeta, codec: Codec, payload: &[u8]) -> Result<Self, Error> {
        let mut bytes = Vec::with_capacity(payload.len() + 32);
        bytes.extend([BLOCK_VERSION, codec as u8, 0, 0, 0, 0]);
        put_varint(&mut bytes, u64::from(meta.count));
        put_varint(&mut bytes, (meta.end - meta.id.start) as u64);
        put_varint(&mut bytes, meta.sealed_at);
        bytes.extend_from_slice(&meta.digest.to_le_bytes());
        bytes.extend_from_slice(payload);
        if bytes.len() > BLOCK_BYTES_MAX {
            return Err(Error::TooLarge { what: meta.id.to_string(), bytes: bytes.len() });
        }
        let crc = checksum(&meta.id, &bytes[HEADER_FIXED..]) ^ u32::from(codec as u8);
        bytes[2..HEADER_FIXED].copy_from_slice(&crc.to_le_bytes());
        meta.bytes = bytes.len() as u32;
        Ok(Self { meta, bytes: bytes.into() })
    }
}

#[cfg(any(test, feature = "testing"))]
impl Block {
    /// Encodes a block with a valid version and checksum from arbitrary bytes, for `rscaler_replication::testing::fuzz`.
    pub(super) fn fuzz_seal(id: &BlockId, codec: u8, covered: &[u8]) -> Vec<u8> {
        let crc = checksum(id, covered) ^ u32::from(codec);
        [&[BLOCK_VERSION, codec], &crc.to_le_bytes()[..], covered].concat()
    }
}

impl BlockMeta {
    /// Reads and checks the header of a stored block.
    ///
    /// # Errors
    /// [`Error::Corrupt`] if the bytes are damaged or belong to another id, [`Error::Version`] if they have another version.
    pub fn parse(id: BlockId, bytes: &[u8]) -> Result<Self, Error> {
        open(id, bytes).map(|opened| opened.meta)
    }
}

pub(super) struct Opened<'a> {
    pub(super) meta: BlockMeta,
    pub(super) codec: Codec,
    pub(super) payload: &'a [u8],
}

/// Checks an encoded block and splits it into its parts.
pub(super) fn open(id: BlockId, bytes: &[u8]) -> Result<Opened<'_>, Error> {
    let corrupt = |bad: Bad| Error::corrupt(id, bad.0);
    let mut reader = Reader::new(bytes);
    let version = reader.u8().map_err(corrupt)?;
    if version != BLOCK_VERSION {
        return Err(Error::Version { what: id.to_string(), found: version, known: BLOCK_VERSION });
    }
    if bytes.len() > BLOCK_BYTES_MAX {
        return Err(corrupt(Bad("it is too long")));
    }
    let codec = reader.u8().map_err(corrupt)?;
    let crc = reader.u32().map_err(corrupt)?;
    if checksum(&id, &bytes[HEADER_FIXED..]) ^ u32::from(codec) != crc {
        return Err(corrupt(Bad("its checksum does not match")));
    }
    let codec = match (codec, id.resolution) {
        (0, Resolution::Raw) => Codec::Packed,
        (1, Resolution::Raw) => Codec::Columns,
        (2, Resolution::FiveMinutes | Resolution::Hour) => Codec::Rollups,
        (3, Resolution::FiveMinutes | Resolution::Hour) => Codec::RollupsWithEdges,
        _ => return Err(corrupt(Bad("its codec is unknown or of another resolution"))),
    };
    let meta = header(id, bytes.len(), &mut reader).map_err(corrupt)?;
    Ok(Opened { meta, codec, payload: reader.take_rest() })
}

fn header(id: BlockId, bytes: usize, reader: &mut Reader<'_>) -> Result<BlockMeta, Bad> {
    let count = reader.at_most(BLOCK_SAMPLES_MAX)? as u32;
    let span = reader.at_most(TIME_MAX as usize)? as i64;
    if count == 0 || id.start + span >= TIME_MAX {
        return Err(Bad("its range is impossible"));
    }
    let sealed_at = reader.varint()?;
    let digest = reader.u32()?;
    Ok(BlockMeta { id, end: id.start + span, count, sealed_at, digest, bytes: bytes as u32 })
}

/// Storage that blocks are read from.
pub trait BlockSource: Send + Sync {
    /// Reads an encoded block. `None` if it is not stored, or was deleted.
    ///
    /// # Errors
    /// [`Error::Source`] if the storage fails.
    fn get(&self, id: &BlockId) -> Result<Option<Arc<[u8]>>, Error>;
}

/// Hash of one sample. Digests are sums of these hashes, so they do not depend on the order of samples or on how they are
/// split into blocks.
#[inline]
pub(super) fn sample_hash(time: i64, bits: u64) -> u64 {
    let mixed = u128::from((time as u64).wrapping_mul(0x9E37_79B9_7F4A_7C15) ^ bits.rotate_left(29))
        * u128::from(0xD6E8_FEB8_6659_FD93u64 ^ bits.wrapping_mul(0xA24B_AED4_963E_E407) | 1);
    mixed as u64 ^ (mixed >> 64) as u64
}

/// Folds a sum of [`sample_hash`]es to the 32 bits that blocks store.
pub(super) fn fold(hash: u64) -> u32 {
    (hash ^ hash >> 32) as u32
}
