//! Moves the blocks of an older version, which kept them in a database of sled, into segments.
//!
//! ```text
//! m | key            its description | crc32 u32
//! b | key | part u8  its bytes; the first part begins with five other bytes
//! puts               how many times blocks were stored
//! ```

use std::path::Path;
use std::sync::Arc;

use super::{LIST, Segments};
use crate::engine::store::checkpoint::read_puts;
use crate::engine::store::compaction::{fresh_dir, recover_dir};
use crate::engine::store::volume::{Tree, Volume};
use crate::engine::store::{BlockInfo, Error, NewBlock};

const CACHE_BYTES: u64 = 4 << 20;

/// Whether a directory with these files has the blocks of an older version.
pub(in crate::engine::store) fn are_in_sled(names: &[String]) -> bool {
    names.iter().any(|name| name == "db") && !names.iter().any(|name| name == LIST)
}

/// Converts the blocks in `dir` if they are in a database of sled. After a crash, the conversion begins again.
pub(super) fn from_sled(volume: &Arc<dyn Volume>, dir: &Path) -> Result<(), Error> {
    recover_dir(&**volume, dir)?;
    if !are_in_sled(&volume.list(dir)?) {
        return Ok(());
    }
    tracing::info!("moving the samples into files of the new format");
    copy(&*volume.database(dir, CACHE_BYTES)?.tree("blocks")?, Segments::read(volume, fresh_dir(dir))?)?;
    volume.rename(dir, &dir.with_extension("old"))?;
    volume.rename(&fresh_dir(dir), dir)?;
    recover_dir(&**volume, dir)
}

fn copy(from: &dyn Tree, mut to: Segments) -> Result<(), Error> {
    for entry in from.range(b"m", Some(b"n")) {
        let (_, value) = entry?;
        let (info, _) = value
            .split_first_chunk()
            .filter(|(info, crc)| *crc == crc32fast::hash(*info).to_be_bytes())
            .ok_or_else(|| Error::corrupt("the list of blocks", "a checksum is wrong"))?;
        let info = BlockInfo::decode(info);
        let part = |number: u8| [&b"b"[..], &info.key.0, &[number]].concat();
        let mut bytes = Vec::new();
        for entry in from.range(&part(0), Some(&part(u8::MAX))) {
            bytes.extend_from_slice(&entry?.1);
        }
        // A damaged block keeps its length and checksum, so that it is still noticed, and fetched from another peer.
        let length = (info.bytes as usize).clamp(1, NewBlock::BYTES_MAX);
        bytes.resize(5 + length, 0);
        to.add(&BlockInfo { bytes: length as u32, ..info }, bytes[5..].into())?;
    }
    to.puts = from.get(b"puts")?.map_or(Ok(0), |value| read_puts(&value))?;
    to.sync()
}
