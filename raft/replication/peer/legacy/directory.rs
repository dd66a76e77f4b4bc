//! Reads a data directory of the first release. Its content stays as it is.
//!
//! ```text
//! DIR/log      as today
//! DIR/state    sled, tree `rows`: as today, but it has all rows
//! DIR/blocks   sled, tree `blocks`:  m | key            its description | crc32 u32
//!                                    b | key | part u8  its bytes; before the first part: parts u8 | crc32 u32
//! ```

use std::path::Path;
use std::sync::Arc;

use tracing::{info, warn};

use super::command::Proposal;
use crate::engine::identity;
use crate::engine::identity::{DataDir, Identity};
use crate::engine::store;
use crate::engine::store::volume::{System, Tree, Volume};
use crate::engine::store::wal::{Expected, Record, Wal, WalConfig};
use crate::engine::store::{
    Applied, BlockInfo, Blocks, Fatal, Joiner, MembershipRecord, NewBlock, Part, Row, recover_dir,
};
use crate::peer::Error;
use rscaler_codec::FormatKind;
use rscaler_model::{LogPosition, PeerId};

/// The first release used this schema for all envelopes.
pub(in crate::peer) const SCHEMA: u16 = 1;
const RECORD_KEY: &[u8] = b"\0\0\0\0checkpoint";
const CACHE_BYTES: u64 = 4 << 20;
/// How many bytes of the log or of blocks are in memory at a time.
const BATCH_BYTES: usize = 4 << 20;
/// Progress is logged after this many bytes of blocks.
const PROGRESS_BYTES: u64 = 256 << 20;

/// The identity of a directory of the first release. `None` for any other directory.
pub(in crate::peer) fn identity(data: &DataDir) -> Result<Option<Identity>, Error> {
    let Err(identity::Error::Format {
        path,
        source: rscaler_codec::Error::UnknownSchema { found: SCHEMA, .. },
    }) = data.identity()
    else {
        return Ok(None);
    };
    let bytes = std::fs::read(&path).map_err(|error| store::Error::io("reading the identity", error))?;
    Ok(Some(rscaler_codec::decode(FormatKind::Identity, SCHEMA, &bytes).map_err(store::Error::from)?))
}

/// The addresses of the peers that a new peer learned of when it joined. Its log may not have them yet.
pub(super) fn neighbours(dir: &Path) -> Vec<(PeerId, String)> {
    let bytes = std::fs::read(dir.join("neighbours")).unwrap_or_default();
    rscaler_codec::decode(FormatKind::Identity, SCHEMA, &bytes).unwrap_or_default()
}

pub(super) struct Original {
    wal: Wal,
    rows: Arc<dyn Tree>,
    blocks: Arc<dyn Tree>,
    generation: u32,
    /// The number of parts of rows.
    parts: u64,
    applied: Applied,
}

fn damaged(why: impl std::fmt::Display) -> Error {
    Error::Conversion(format!(
        "its state is damaged ({why}). Start the earlier release once more, which repairs it, or remove this peer and let it \
         join again with an empty data directory"
    ))
}

/// Opens a tree of the database in `dir`, after cleaning up an interrupted copy of that database.
fn open_tree(dir: &Path, tree: &str) -> Result<Arc<dyn Tree>, store::Error> {
    recover_dir(&System, dir)?;
    System.database(dir, CACHE_BYTES)?.tree(tree)
}

impl Original {
    pub(super) fn open(dir: &Path) -> Result<Original, Error> {
        let wal = Wal::open(&WalConfig::new(dir.join("log")), Expected::Log, Fatal::new())?;
        let rows = open_tree(&dir.join("state"), "rows")?;
        let blocks = open_tree(&dir.join("blocks"), "blocks")?;
        let (generation, parts, applied): (u32, u64, Applied) = match rows.get(RECORD_KEY)? {
            Some(record) => {
                rscaler_codec::decode(FormatKind::Checkpoint, SCHEMA, &record).map_err(damaged)?
            }
            None => (1, 0, Applied::default()),
        };
        if applied.next_index() < wal.state().first_index() {
            return Err(damaged("it is older than the log"));
        }
        Ok(Original { wal, rows, blocks, generation, parts, applied })
    }

    /// The position and the membership of the checkpoint.
    pub(super) fn applied(&self) -> &Applied {
        &self.applied
    }

    /// The last entry that this peer has.
    pub(super) fn last(&self) -> LogPosition {
        self.wal.state().last.max(self.applied.position).unwrap_or_default()
    }

    /// The rows of the checkpoint.
    pub(super) fn rows(&self) -> Result<Vec<Row>, Error> {
        let mut rows = Vec::new();
        let mut joiner = Joiner::default();
        let mut parts = 0;
        let next = self.generation.saturating_add(1).to_be_bytes();
        for entry in self.rows.range(&self.generation.to_be_bytes(), Some(&next)) {
            let (key, value) = entry?;
            rows.extend(Part::read(&key, &value).and_then(|part| joiner.add(part)).map_err(damaged)?);
            parts += 1;
        }
        joiner.finish().map_err(damaged)?;
        if parts == self.parts { Ok(rows) } else { Err(damaged("rows are missing")) }
    }

    /// Copies the blocks of the checkpoint. Later ones are left out, because the rows or the log still have their samples.
    /// Returns whether all of them were intact.
    pub(super) fn copy_blocks(&self, to: &Blocks) -> Result<bool, Error> {
        let applied = self.applied.position.unwrap_or_default().index;
        let mut copy = BlockCopy::new(to);
        let mut is_whole = true;
        for entry in self.blocks.range(b"m", Some(b"n")) {
            let (_, value) = entry?;
            let described =
                value.split_first_chunk().filter(|(info, crc)| *crc == crc32fast::hash(*info).to_be_bytes());
            let info = BlockInfo::decode(described.ok_or_else(|| damaged("the list of blocks is"))?.0);
            if info.sealed_at > applied {
                continue;
            }
            match self.block(&info)? {
                Some(bytes) => copy.add(NewBlock { info, bytes })?,
                None => {
                    warn!(block = ?info.key, "this block of samples is damaged, and is left out");
                    is_whole = false;
                }
            }
        }
        copy.finish().map(|()| is_whole)
    }

    /// Reads the bytes of a block. Returns `None` if it is damaged.
    fn block(&self, info: &BlockInfo) -> Result<Option<Arc<[u8]>>, Error> {
        let part = |number: u8| [&b"b"[..], &info.key.0, &[number]].concat();
        let mut stored = Vec::new();
        for entry in self.blocks.range(&part(0), Some(&part(u8::MAX))) {
            stored.extend_from_slice(&entry?.1);
        }
        let Some(([_, crc @ ..], bytes)) = stored.split_first_chunk::<5>() else { return Ok(None) };
        Ok((*crc == crc32fast::hash(bytes).to_be_bytes()).then(|| bytes.into()))
    }

    /// Gives each proposal after the checkpoint to `apply`, and returns the last membership.
    pub(super) fn read_log(
        &self,
        mut apply: impl FnMut(u64, Proposal) -> Result<(), Error>,
    ) -> Result<MembershipRecord, Error> {
        let mut membership = self.applied.membership.membership.clone();
        let mut next = self.applied.next_index();
        let end = self.wal.state().next_index();
        while next < end {
            let records = self.wal.read(next, end, BATCH_BYTES);
            let records = records.map_err(|error| store::Error::io("reading the log", error))?;
            let (last, _) =
                records.last().ok_or_else(|| damaged(format_args!("the log lacks entry {next}")))?;
            next = last.index + 1;
            for (position, record) in records {
                match record {
                    Record::Blank => {}
                    Record::Normal(bytes) => {
                        apply(
                            position.index,
                            rscaler_codec::decode(FormatKind::Proposal, SCHEMA, &bytes).map_err(damaged)?,
                        )?;
                    }
                    Record::Membership(bytes) => {
                        membership =
                            rscaler_codec::decode(FormatKind::Log, SCHEMA, &bytes).map_err(damaged)?;
                    }
                }
            }
        }
        Ok(membership)
    }
}

/// Stores blocks in batches, and logs the progress. For threads that may block.
pub(super) struct BlockCopy<'a> {
    to: &'a Blocks,
    batch: Vec<NewBlock>,
    batch_bytes: usize,
    copied_bytes: u64,
}

impl BlockCopy<'_> {
    pub(super) fn new(to: &Blocks) -> BlockCopy<'_> {
        BlockCopy { to, batch: Vec::new(), batch_bytes: 0, copied_bytes: 0 }
    }

    pub(super) fn add(&mut self, block: NewBlock) -> Result<(), Error> {
        self.batch_bytes += block.bytes.len();
        self.batch.push(block);
        if self.batch_bytes < BATCH_BYTES {
            return Ok(());
        }
        self.to.put_blocking(std::mem::take(&mut self.batch))?;
        let before = self.copied_bytes;
        self.copied_bytes += std::mem::take(&mut self.batch_bytes) as u64;
        if self.copied_bytes / PROGRESS_BYTES > before / PROGRESS_BYTES {
            info!(mib = self.copied_bytes >> 20, "copying samples");
        }
        Ok(())
    }

    pub(super) fn finish(self) -> Result<(), Error> {
        Ok(self.to.put_blocking(self.batch)?)
    }
}
