//! Reads a snapshot as a sequence of parts, for backups. [`super::Incoming`] can accept them in the same order.

use std::sync::Arc;

use super::manifest::{SectionKind, read_infos};
use super::{Section, SnapshotHandle, missing_block};
use crate::engine::store::{BlockKey, Error};

/// A part of a snapshot.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum ExportedPart {
    /// A section of its file.
    Section {
        /// Its offset in the file.
        offset: u64,
        /// Its content, at most [`Section::BYTES_MAX`].
        bytes: Vec<u8>,
    },
    /// A block of samples that the snapshot refers to.
    Block {
        /// The key under which the block is stored.
        key: BlockKey,
        /// The encoded block, as it is stored.
        bytes: Arc<[u8]>,
    },
}

impl SnapshotHandle {
    /// Iterates over all parts: the sections of the file, then the blocks in the order of the sections that list them.
    /// Each step reads from disk. Keeps one section in memory.
    pub fn export(&self) -> impl Iterator<Item = Result<ExportedPart, Error>> + use<> {
        let sections = self.clone();
        let blocks = self.clone();
        let offsets: Vec<(u64, Section)> = self.manifest().offsets().collect();
        let lists: Vec<(u64, Section)> =
            offsets.iter().copied().filter(|(_, section)| section.kind == SectionKind::Blocks).collect();
        let sections = offsets.into_iter().map(move |(offset, section)| {
            Ok(ExportedPart::Section { offset, bytes: sections.section(offset, section)? })
        });
        let blocks = lists.into_iter().flat_map(move |(offset, section)| {
            let blocks = blocks.clone();
            let listed = blocks.section(offset, section).and_then(|bytes| read_infos(&bytes));
            let (infos, failed) = match listed {
                Ok(infos) => (infos, None),
                Err(error) => (Vec::new(), Some(Err(error))),
            };
            let parts = infos.into_iter().map(move |info| {
                let bytes = blocks.read_block(&info.key)?.ok_or_else(|| missing_block(&info.key))?;
                // Fails now if the block has changed, because a restore would refuse the whole backup for it.
                if crc32fast::hash(&bytes) != info.crc {
                    return Err(Error::Refused(format!(
                        "block {:?} was replaced after the snapshot was made",
                        info.key
                    )));
                }
                Ok(ExportedPart::Block { key: info.key, bytes })
            });
            parts.chain(failed)
        });
        sections.chain(blocks)
    }
}
