//! Jobs on blocks: encoding sealed heads, merging small blocks, computing rollups. They run in the background, not when
//! commands are applied.
//!
//! ```text
//! head --seal--> raw tier 0 --merge--> raw tier 1
//!                     \--roll up--> 5m tier 0 --merge--> 5m tier 1 --merge--> ...
//!                                        \--roll up--> 1h tier 0 --merge--> ...
//! ```
//! Blocks are merged and rolled up in the same job. If they expire before a merge is due, they are only rolled up. A job is
//! a pure function of immutable inputs, and readers see the same data before and after it. Blocks are rolled up in
//! order, so everything up to the end of the last coarser block is rolled up.

use std::sync::Arc;

use super::block::{Block, BlockMeta, BlockSource, Codec, fold, open};
use super::encoding::codec::Bad;
use super::encoding::columns::{
    Samples, decode_samples, decode_with_edges, encode_rollups, encode_samples, pack,
};
use super::encoding::edges::encode_edges;
use super::record::Sealed;
use super::rollup::{self, Rollup, edges};
use super::{BlockId, Edges, Error, Resolution, SeriesId};

/// Encodes a sealed head as a block.
#[derive(Debug, Clone)]
pub struct SealJob {
    pub(super) sealed: Arc<Sealed>,
}

impl SealJob {
    /// The id of the resulting block.
    pub fn id(&self) -> BlockId {
        self.sealed.id
    }

    /// Index of the log entry whose application sealed the head.
    pub fn sealed_at(&self) -> u64 {
        self.sealed.sealed_at
    }

    /// The number of samples.
    pub fn count(&self) -> u32 {
        self.sealed.packed.count
    }
}

/// Merges blocks of a series, computes their rollups, or both.
#[derive(Debug, Clone)]
pub struct MergeJob {
    pub(super) series: SeriesId,
    pub(super) resolution: Resolution,
    pub(super) inputs: Vec<BlockMeta>,
    /// The tier of the merged block. `None` if the blocks are only rolled up.
    pub(super) tier: Option<u8>,
    pub(super) rolls_up: bool,
    /// Whether new rollups get edges, which older peers can't read.
    pub(super) has_edges: bool,
}

/// A job for a background thread.
#[derive(Debug, Clone)]
pub enum Job {
    /// Encode a sealed head.
    Seal(SealJob),
    /// Merge or roll up blocks.
    Merge(MergeJob),
}

/// Encodes a sealed head. Takes about 30 ns for each sample.
///
/// # Errors
/// [`Error::TooLarge`], which can't happen for the jobs of a store.
pub fn encode(job: &SealJob) -> Result<Block, Error> {
    let sealed = &job.sealed;
    let mut samples = Samples::default();
    let unpacked = sealed.packed.unpack(&mut Vec::new(), &mut samples);
    unpacked.map_err(|bad| Error::corrupt(sealed.id, bad.0))?;
    let (codec, payload) = encode_samples(sealed.id.start, &samples, sealed.packed.bytes.clone());
    let meta = BlockMeta {
        id: sealed.id,
        end: sealed.end,
        count: sealed.packed.count,
        sealed_at: sealed.sealed_at,
        digest: sealed.digest,
        bytes: 0,
    };
    Block::assemble(meta, codec, &payload)
}

impl Job {
    /// The series that it works on.
    pub fn series(&self) -> SeriesId {
        match self {
            Self::Seal(job) => job.sealed.id.series,
            Self::Merge(job) => job.series,
        }
    }

    /// Runs the job. The caller must store the returned blocks in their order, and then call
    /// [`super::SeriesStore::confirm`].
    ///
    /// # Errors
    /// [`Error::Gone`] if an input is no longer stored: return the job with [`super::SeriesStore::abandon`].
    /// [`Error::Corrupt`] if an input is damaged.
    pub fn run(&self, source: &dyn BlockSource) -> Result<Vec<Block>, Error> {
        match self {
            Self::Seal(job) => encode(job).map(|block| vec![block]),
            Self::Merge(job) => job.run(source),
        }
    }
}

/// Reads the samples of raw blocks, which must be ordered by time.
fn read_samples(inputs: &[BlockMeta], source: &dyn BlockSource) -> Result<Samples, Error> {
    let mut samples = Samples::default();
    let mut scratch = Vec::new();
    for input in inputs {
        let bytes = source.get(&input.id)?.ok_or(Error::Gone(input.id))?;
        let opened = open(input.id, &bytes)?;
        let mut part = Samples::default();
        decode_samples(&opened, &mut scratch, &mut part).map_err(|bad| Error::corrupt(input.id, bad.0))?;
        check(input, &opened.meta, part.hash())?;
        let from = samples.times.last().map_or(0, |last| part.times.partition_point(|time| time <= last));
        samples.times.extend_from_slice(&part.times[from..]);
        samples.values.extend_from_slice(&part.values[from..]);
    }
    if samples.times.windows(2).all(|pair| pair[0] < pair[1]) {
        return Ok(samples);
    }
    Err(Error::corrupt(inputs[0].id, "its samples are not in order"))
}

/// Rollups, and the edges of each.
struct Rollups {
    all: Vec<Rollup>,
    edges: Vec<Option<Edges>>,
}

impl Rollups {
    fn of_samples(samples: &Samples, width: i64, has_edges: bool) -> Rollups {
        let all = rollup::of_samples(&samples.times, &samples.values, width);
        if !has_edges {
            return Rollups::without_edges(all);
        }
        Rollups { all, edges: edges::of_samples(&samples.times, &samples.values, width) }
    }

    fn without_edges(all: Vec<Rollup>) -> Rollups {
        Rollups { edges: vec![None; all.len()], all }
    }

    fn widened(&self, width: i64) -> Rollups {
        let edges = edges::of_rollups(&self.all, &self.edges, width);
        Rollups { all: rollup::of_rollups(&self.all, width), edges }
    }

    fn before(&self, time: i64) -> usize {
        self.all.partition_point(|rollup| rollup.start < time)
    }

    fn hash(&self) -> u64 {
        let hashes = self.all.iter().map(Rollup::hash).chain(self.edges.iter().flatten().map(Edges::hash));
        hashes.fold(0, u64::wrapping_add)
    }

    /// Encodes the rollups as a block with this `meta`, whose count and digest it replaces.
    fn into_block(self, meta: BlockMeta) -> Result<Block, Error> {
        let width = meta.id.resolution.width_ms();
        let meta = BlockMeta { count: self.all.len() as u32, digest: fold(self.hash()), ..meta };
        let mut payload = encode_rollups(meta.id.start, width, &self.all);
        if self.edges.iter().all(Option::is_none) {
            return Block::assemble(meta, Codec::Rollups, &payload);
        }
        encode_edges(width, &self.all, &self.edges, &mut payload);
        // Leaves out the edges if the block is too large with them, so that the job does not fail for ever. Values can
        // compress much worse together than apart, but the rollups alone always fit.
        Block::assemble(meta, Codec::RollupsWithEdges, &payload)
            .or_else(|_| Rollups::without_edges(self.all).into_block(meta))
    }
}

fn read_rollups(inputs: &[BlockMeta], source: &dyn BlockSource) -> Result<Rollups, Error> {
    let mut rollups = Rollups::without_edges(Vec::new());
    let mut end = i64::MIN;
    for input in inputs {
        let bytes = source.get(&input.id)?.ok_or(Error::Gone(input.id))?;
        let opened = open(input.id, &bytes)?;
        let (all, edges) = decode_with_edges(&opened).map_err(|bad| Error::corrupt(input.id, bad.0))?;
        let part = Rollups { all, edges };
        check(input, &opened.meta, part.hash())?;
        let mut from = 0;
        if input.id.start <= end {
            let cut = input.id.resolution.cut(end);
            rollups.all.truncate(rollups.before(cut));
            rollups.edges.truncate(rollups.all.len());
            from = part.before(cut);
        }
        rollups.all.extend_from_slice(&part.all[from..]);
        rollups.edges.extend_from_slice(&part.edges[from..]);
        end = input.end;
    }
    Ok(rollups)
}

/// Checks that a block is the expected one, and that its contents match its digest.
fn check(expected: &BlockMeta, found: &BlockMeta, hash: u64) -> Result<(), Error> {
    let bad = if found.digest != expected.digest || found.end != expected.end {
        Bad("it is not the block that was stored")
    } else if fold(hash) != found.digest {
        Bad("its samples do not match its digest")
    } else {
        return Ok(());
    };
    Err(Error::corrupt(expected.id, bad.0))
}

/// Whether `bytes` are the block that `meta` describes. Decodes the whole block.
pub fn is_block(meta: &BlockMeta, bytes: &Arc<[u8]>) -> bool {
    struct One<'a>(&'a Arc<[u8]>);
    impl BlockSource for One<'_> {
        fn get(&self, _: &BlockId) -> Result<Option<Arc<[u8]>>, Error> {
            Ok(Some(Arc::clone(self.0)))
        }
    }
    let inputs = [*meta];
    match meta.id.resolution {
        Resolution::Raw => read_samples(&inputs, &One(bytes)).is_ok(),
        _ => read_rollups(&inputs, &One(bytes)).is_ok(),
    }
}

impl MergeJob {
    /// The blocks that it reads.
    pub fn inputs(&self) -> impl Iterator<Item = BlockId> {
        self.inputs.iter().map(|input| input.id)
    }

    fn run(&self, source: &dyn BlockSource) -> Result<Vec<Block>, Error> {
        let (Some(first), Some(last)) = (self.inputs.first(), self.inputs.last()) else {
            return Ok(Vec::new());
        };
        let sealed_at = self.inputs.iter().map(|input| input.sealed_at).max().unwrap_or_default();
        let id = BlockId { resolution: self.resolution, tier: 0, series: self.series, start: first.id.start };
        let meta = BlockMeta { id, end: last.end, count: 0, sealed_at, digest: 0, bytes: 0 };
        let coarser = if self.rolls_up { self.resolution.coarser() } else { None };
        let coarser_meta = coarser.map(|resolution| BlockMeta { id: BlockId { resolution, ..id }, ..meta });
        let merged_meta = self.tier.map(|tier| BlockMeta { id: BlockId { tier, ..id }, ..meta });
        let mut blocks = Vec::new();
        // The coarser block is returned first, so it is stored first. If the peer crashes when only that block is stored, the inputs count
        // as rolled up, and no data is missing.
        if self.resolution == Resolution::Raw {
            let samples = read_samples(&self.inputs, source)?;
            if let Some(meta) = coarser_meta {
                let rollups = Rollups::of_samples(&samples, meta.id.resolution.width_ms(), self.has_edges);
                blocks.push(rollups.into_block(meta)?);
            }
            if let Some(meta) = merged_meta {
                let packed = pack(first.id.start, &samples);
                let (codec, payload) = encode_samples(first.id.start, &samples, packed);
                let meta =
                    BlockMeta { count: samples.times.len() as u32, digest: fold(samples.hash()), ..meta };
                blocks.push(Block::assemble(meta, codec, &payload)?);
            }
        } else {
            let rollups = read_rollups(&self.inputs, source)?;
            for meta in [coarser_meta, merged_meta].into_iter().flatten() {
                blocks.push(rollups.widened(meta.id.resolution.width_ms()).into_block(meta)?);
            }
        }
        Ok(blocks)
    }
}
