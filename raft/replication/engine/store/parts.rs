//! Rows as they are stored in sled and sent in snapshots: in parts of at most 6 KiB.
//!
//! sled writes up to 17 values as one page, and puts a page above 128 KiB into a separate file, which our sync does not cover and which
//! sled does not delete reliably.
//!
//! ```text
//! key    generation u32 | length of key u16 | key | part u16
//! value  crc32 u32 | parts u16 | bytes                          the checksum covers everything except the generation
//! ```

use super::Error;

/// The maximum number of bytes of a value under one key.
pub(super) const PART_BYTES_MAX: usize = 6 << 10;

/// A key with its whole value.
pub(crate) type Row = (Vec<u8>, Vec<u8>);

/// A part of a row.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct Part<'a> {
    pub(super) key: &'a [u8],
    pub(super) part: u16,
    pub(super) parts: u16,
    pub(super) bytes: &'a [u8],
}

fn damaged(key: &[u8], detail: &str) -> Error {
    Error::corrupt("the checkpoint", format!("the row {} {detail}", key.escape_ascii()))
}

impl<'a> Part<'a> {
    fn checksum(&self) -> u32 {
        let mut hasher = crc32fast::Hasher::new();
        hasher.update(&(self.key.len() as u64).to_be_bytes());
        hasher.update(self.key);
        hasher.update(&self.part.to_be_bytes());
        hasher.update(&self.parts.to_be_bytes());
        hasher.update(self.bytes);
        hasher.finalize()
    }

    pub(super) fn stored_key(&self, generation: u32) -> Vec<u8> {
        stored_key(generation, self.key, self.part)
    }

    pub(super) fn stored_value(&self) -> Vec<u8> {
        [&self.checksum().to_be_bytes()[..], &self.parts.to_be_bytes(), self.bytes].concat()
    }

    /// Decodes and checks what [`Part::stored_key`] and [`Part::stored_value`] returned.
    pub(crate) fn read(key: &'a [u8], value: &'a [u8]) -> Result<Part<'a>, Error> {
        Part::decode(key, value).ok_or_else(|| damaged(key, "does not match its checksum"))
    }

    fn decode(key: &'a [u8], value: &'a [u8]) -> Option<Part<'a>> {
        let (len, rest) = key.get(4..)?.split_first_chunk::<2>()?;
        let (key, part) = rest.split_at_checked(usize::from(u16::from_be_bytes(*len)))?;
        let part = u16::from_be_bytes(part.try_into().ok()?);
        let (crc, rest) = value.split_first_chunk::<4>()?;
        let (parts, bytes) = rest.split_first_chunk::<2>()?;
        let found = Part { key, part, parts: u16::from_be_bytes(*parts), bytes };
        (u32::from_be_bytes(*crc) == found.checksum() && found.part < found.parts).then_some(found)
    }
}

/// The key of a part in sled. `key` must have passed [`check_size`].
pub(super) fn stored_key(generation: u32, key: &[u8], part: u16) -> Vec<u8> {
    [&generation.to_be_bytes()[..], &(key.len() as u16).to_be_bytes(), key, &part.to_be_bytes()].concat()
}

/// Refuses a row that is too large to be read again.
pub(super) fn check_size(key: &[u8], value: &[u8]) -> Result<(), Error> {
    if key.len() > usize::from(u16::MAX) {
        return Err(Error::Refused("a row's key is too long".to_string()));
    }
    if value.len() > rscaler_codec::BYTES_MAX {
        let key = key.escape_ascii();
        let bytes = value.len();
        let most = rscaler_codec::BYTES_MAX;
        return Err(Error::Refused(format!("the row {key} has {bytes} bytes; at most {most} can be stored")));
    }
    Ok(())
}

pub(super) fn split<'a>(key: &'a [u8], value: &'a [u8]) -> Result<impl Iterator<Item = Part<'a>>, Error> {
    check_size(key, value)?;
    let parts = value.len().div_ceil(PART_BYTES_MAX).max(1) as u16;
    Ok((0..parts).map(move |part| {
        let from = usize::from(part) * PART_BYTES_MAX;
        Part { key, part, parts, bytes: &value[from..value.len().min(from + PART_BYTES_MAX)] }
    }))
}

/// Joins parts into whole rows. It holds the row that is not complete yet, the number of its next part, and its total number of parts.
#[derive(Default)]
pub(crate) struct Joiner(Option<(Row, u16, u16)>);

impl Joiner {
    /// Returns the row if this was its last part.
    pub(crate) fn add(&mut self, part: Part<'_>) -> Result<Option<Row>, Error> {
        let ((key, mut value), next, parts) =
            self.0.take().unwrap_or_else(|| ((part.key.to_vec(), Vec::new()), 0, part.parts));
        if (part.key, part.part, part.parts) != (&key, next, parts) {
            return Err(damaged(&key, &format!("lacks part {next}")));
        }
        value.extend_from_slice(part.bytes);
        check_size(&key, &value)?;
        if next + 1 == parts {
            return Ok(Some((key, value)));
        }
        self.0 = Some(((key, value), next + 1, parts));
        Ok(None)
    }

    /// Fails if the last row is not complete.
    pub(crate) fn finish(&mut self) -> Result<(), Error> {
        self.0.take().map_or(Ok(()), |((key, _), next, _)| Err(damaged(&key, &format!("lacks part {next}"))))
    }
}
