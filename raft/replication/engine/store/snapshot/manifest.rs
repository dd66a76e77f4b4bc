use serde::{Deserialize, Serialize};

use crate::engine::store::block_format::BlockInfo;
use crate::engine::store::parts::{PART_BYTES_MAX, Part};
use crate::engine::store::{Applied, Error};
use rscaler_codec::FormatKind;

/// Describes a snapshot. It is small, no matter how large the snapshot is: the rows and the list of blocks are sections
/// of a file, and a receiver fetches the blocks that it does not have one by one.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Manifest {
    /// The log position and membership of the snapshot.
    pub applied: Applied,
    /// The feature level of the control plane when the snapshot was created.
    pub feature_level: u32,
    /// The number of parts of rows.
    pub parts: u64,
    /// The number of blocks in the list.
    pub blocks: u64,
    /// The sections of the file, in order: first the rows, then the list of blocks.
    pub sections: Vec<Section>,
}

/// A section of the snapshot's file.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Section {
    /// The kind of its content.
    pub kind: SectionKind,
    /// Its length in bytes, at most [`Section::BYTES_MAX`].
    pub len: u32,
    /// The CRC-32 of the section's `len` bytes.
    pub crc: u32,
}

/// The content of a section.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
pub enum SectionKind {
    /// Parts of rows: `len of key u16 | part u16 | parts u16 | len u32 | key | bytes`, repeated.
    Rows,
    /// Descriptions of blocks, repeated.
    Blocks,
}

impl Section {
    /// The maximum length of a section, so that a section fits into one message.
    pub const BYTES_MAX: usize = 1 << 20;
}

impl Manifest {
    /// The only schema that this version reads and writes.
    pub const SCHEMA: u16 = 6;
    /// The feature level of this version.
    pub const FEATURE_LEVEL: u32 = 1;

    /// Identifies the snapshot: one more than the index of its last entry.
    pub fn id(&self) -> u64 {
        self.applied.next_index()
    }

    /// The length of the file.
    pub fn file_bytes(&self) -> u64 {
        self.sections.iter().map(|section| u64::from(section.len)).sum()
    }

    /// The sections with their offsets in the file.
    pub fn offsets(&self) -> impl Iterator<Item = (u64, Section)> {
        self.sections.iter().scan(0, |next, section| {
            let offset = *next;
            *next += u64::from(section.len);
            Some((offset, *section))
        })
    }

    /// Encodes the manifest in an envelope.
    ///
    /// # Errors
    /// [`rscaler_codec::Error::TooLarge`].
    pub fn encode(&self) -> Result<Vec<u8>, rscaler_codec::Error> {
        rscaler_codec::encode(FormatKind::Snapshot, Self::SCHEMA, self)
    }

    /// Decodes a manifest, which may come from another peer.
    ///
    /// # Errors
    /// [`rscaler_codec::Error`].
    pub fn decode(bytes: &[u8]) -> Result<Manifest, rscaler_codec::Error> {
        let manifest: Manifest = rscaler_codec::decode(FormatKind::Snapshot, Self::SCHEMA, bytes)?;
        let have_valid_lengths = manifest
            .sections
            .iter()
            .all(|section| (1..=Section::BYTES_MAX).contains(&(section.len as usize)));
        if !have_valid_lengths || !manifest.sections.is_sorted_by_key(|section| section.kind) {
            return Err(rscaler_codec::Error::Corrupt {
                what: "a snapshot's manifest".to_string(),
                detail: "its sections are not possible".to_string(),
            });
        }
        if manifest.feature_level > Self::FEATURE_LEVEL {
            return Err(rscaler_codec::Error::UnknownSchema {
                what: "the snapshot's feature level".to_string(),
                found: u16::try_from(manifest.feature_level).unwrap_or(u16::MAX),
                known: 1,
            });
        }
        Ok(manifest)
    }
}

/// Appends a part of a row to a section.
pub(super) fn put_part(section: &mut Vec<u8>, part: Part<'_>) -> Result<(), Error> {
    let key_len =
        u16::try_from(part.key.len()).map_err(|_| Error::corrupt("a row", "its key is too long"))?;
    let len = u32::try_from(part.bytes.len()).map_err(|_| Error::corrupt("a row", "it is too long"))?;
    section.extend_from_slice(&key_len.to_be_bytes());
    section.extend_from_slice(&part.part.to_be_bytes());
    section.extend_from_slice(&part.parts.to_be_bytes());
    section.extend_from_slice(&len.to_be_bytes());
    section.extend_from_slice(part.key);
    section.extend_from_slice(part.bytes);
    Ok(())
}

/// The parts of rows in a section.
///
/// # Errors
/// [`Error::Corrupt`].
pub(crate) fn read_parts(section: &[u8]) -> Result<Vec<Part<'_>>, Error> {
    let mut out = Vec::new();
    let mut rest = section;
    while !rest.is_empty() {
        let (head, tail) = rest.split_first_chunk::<10>().ok_or_else(damaged_rows)?;
        let key_len = u16::from_be_bytes([head[0], head[1]]);
        let part = u16::from_be_bytes([head[2], head[3]]);
        let parts = u16::from_be_bytes([head[4], head[5]]);
        let len = u32::from_be_bytes([head[6], head[7], head[8], head[9]]) as usize;
        let (key, tail) = tail.split_at_checked(usize::from(key_len)).ok_or_else(damaged_rows)?;
        let (bytes, tail) = tail.split_at_checked(len).ok_or_else(damaged_rows)?;
        if part >= parts || len > PART_BYTES_MAX {
            return Err(damaged_rows());
        }
        out.push(Part { key, part, parts, bytes });
        rest = tail;
    }
    Ok(out)
}

fn damaged_rows() -> Error {
    Error::corrupt("a snapshot's section", "its rows do not decode")
}

/// The blocks in a section.
///
/// # Errors
/// [`Error::Corrupt`].
pub(crate) fn read_infos(section: &[u8]) -> Result<Vec<BlockInfo>, Error> {
    let (whole, rest) = section.as_chunks::<{ BlockInfo::ENCODED_BYTES }>();
    if !rest.is_empty() {
        return Err(Error::corrupt("a snapshot's section", "its list of blocks does not decode"));
    }
    let infos: Vec<_> = whole.iter().map(BlockInfo::decode).collect();
    // Refuses an unsorted list. Other code walks through this list and the stored blocks side by side, so both need the same order.
    if !infos.is_sorted_by(|a: &BlockInfo, b| a.key < b.key) {
        return Err(Error::corrupt("a snapshot's section", "its list of blocks is not in order"));
    }
    Ok(infos)
}

/// The golden bytes of sections ([`crate::testing::golden`]).
#[cfg(test)]
#[allow(clippy::unwrap_used)]
pub(in crate::engine::store) fn golden() -> Vec<rscaler_codec::golden::Entry> {
    let mut section = Vec::new();
    for part in 0..2 {
        put_part(&mut section, Part { key: b"Ok", part, parts: 2, bytes: b"value" }).unwrap();
    }
    vec![rscaler_codec::golden::raw("section-of-rows", section, |bytes| {
        let mut again = Vec::new();
        for part in read_parts(bytes).map_err(|error| error.to_string())? {
            put_part(&mut again, part).unwrap();
        }
        Ok(again)
    })]
}

/// Fuzz target for [`crate::testing::fuzz`]: decodes the data as a manifest and as each kind of section.
#[cfg(any(test, feature = "fuzz"))]
#[allow(clippy::unwrap_used)]
pub(crate) fn fuzz_sections(data: &[u8]) {
    let _ = Manifest::decode(data);
    if let Ok(manifest) =
        Manifest::decode(&rscaler_codec::seal(FormatKind::Snapshot, Manifest::SCHEMA, data).unwrap())
    {
        assert_eq!(Manifest::decode(&manifest.encode().unwrap()).unwrap(), manifest);
        let ends = manifest.offsets().map(|(offset, section)| offset + u64::from(section.len)).max();
        assert_eq!(ends.unwrap_or_default(), manifest.file_bytes());
        let _ = manifest.id();
    }
    if let Ok(parts) = read_parts(data) {
        let mut again = Vec::new();
        parts.into_iter().for_each(|part| put_part(&mut again, part).unwrap());
        assert_eq!(again, data);
    }
    if let Ok(infos) = read_infos(data) {
        let again: Vec<u8> = infos.iter().flat_map(BlockInfo::encode).collect();
        assert_eq!(again, data);
        infos.iter().for_each(|info| drop(info.meta()));
    }
}
