//! The format of an hsperfdata file: a list of named numbers and texts. Any user of a host can forge one, so each offset is checked.
//!
//! Source: `PerfDataPrologue` and `PerfDataEntry` in OpenJDK's `src/hotspot/share/runtime/perfMemory.hpp`.

use std::collections::HashMap;

/// Limit (Services and JVMs): The size of a JVM's `hsperfdata` file.
///
/// This is the upper limit of `-XX:PerfDataMemorySize`. The usual size is 32 KiB.
pub(super) const BYTES_MAX: usize = 2 << 20;
const MAGIC: [u8; 4] = [0xca, 0xfe, 0xc0, 0xc0];
const MAJOR_VERSION: u8 = 2;
const PROLOGUE_BYTES: usize = 32;
const ENTRY_HEAD_BYTES: usize = 20;
/// Limit (Services and JVMs): The number of entries in a JVM's `hsperfdata` file.
///
/// A real JVM has some hundreds.
const ENTRIES_MAX: usize = 10_000;
/// Only texts up to this length are used. Longer ones are class paths and arguments, which are not needed.
const TEXT_BYTES_MAX: usize = 128;

/// Why a file can't be read. No message quotes it, because it has the JVM's arguments, and so perhaps passwords.
#[derive(Clone, Copy, PartialEq, Eq, Debug, thiserror::Error)]
pub(super) enum Error {
    #[error("it is not in HotSpot's format")]
    Foreign,
    #[error("it has version {0} of the format, and only version 2 is known")]
    Version(u8),
    #[error("the JVM is still starting")]
    Starting,
    #[error("it is damaged")]
    Damaged,
}

/// The entries of a file.
#[derive(Default, Debug)]
pub(super) struct Counters<'a> {
    numbers: HashMap<&'a [u8], i64>,
    texts: HashMap<&'a [u8], &'a [u8]>,
}

/// A part of the file, in the byte order of the JVM's processor.
#[derive(Clone, Copy)]
struct Part<'a> {
    bytes: &'a [u8],
    is_big_endian: bool,
}

impl<'a> Counters<'a> {
    pub(super) fn parse(bytes: &'a [u8]) -> Result<Counters<'a>, Error> {
        let Some(&[order, major, _minor, accessible]) =
            bytes.strip_prefix(&MAGIC).and_then(<[u8]>::first_chunk)
        else {
            return Err(Error::Foreign);
        };
        if major != MAJOR_VERSION {
            return Err(Error::Version(major));
        }
        if accessible == 0 {
            return Err(Error::Starting);
        }
        Counters::entries(Part { bytes, is_big_endian: order == 0 }).ok_or(Error::Damaged)
    }

    fn entries(file: Part<'a>) -> Option<Counters<'a>> {
        let mut offset = file.size(24).filter(|offset| *offset >= PROLOGUE_BYTES)?;
        let count = file.size(28).filter(|count| *count <= ENTRIES_MAX)?;
        let mut counters = Counters::default();
        for index in 0..count {
            let length = file.size(offset)?;
            // The last entry may still be empty, because the JVM counts a new entry before it writes it.
            if length == 0 && index + 1 == count {
                break;
            }
            if length < ENTRY_HEAD_BYTES {
                return None;
            }
            let end = offset.checked_add(length)?;
            counters.add(Part { bytes: file.bytes.get(offset..end)?, ..file })?;
            offset = end;
        }
        Some(counters)
    }

    fn add(&mut self, entry: Part<'a>) -> Option<()> {
        let name = until_zero(entry.bytes.get(entry.size(4)?..)?);
        let elements = entry.size(8)?;
        let data = entry.size(16)?;
        match (entry.bytes.get(12)?, elements) {
            (b'J', 0) => {
                self.numbers.insert(name, i64::from_le_bytes(entry.little_endian(data)?));
            }
            (b'B', 1..) => {
                self.texts.insert(name, until_zero(entry.bytes.get(data..)?.get(..elements)?));
            }
            _ => {}
        }
        Some(())
    }

    /// The number with this name. A negative one counts as missing, because all are sizes, counts or times.
    pub(super) fn number(&self, name: &str) -> Option<f64> {
        self.numbers.get(name.as_bytes()).filter(|number| **number >= 0).map(|number| *number as f64)
    }

    /// A short text that is safe to print.
    pub(super) fn text(&self, name: &str) -> Option<&'a str> {
        let text = std::str::from_utf8(self.texts.get(name.as_bytes())?).ok()?;
        (text.len() <= TEXT_BYTES_MAX && !text.contains(char::is_control)).then_some(text)
    }
}

impl Part<'_> {
    fn little_endian<const N: usize>(self, offset: usize) -> Option<[u8; N]> {
        let mut bytes = *self.bytes.get(offset..)?.first_chunk::<N>()?;
        if self.is_big_endian {
            bytes.reverse();
        }
        Some(bytes)
    }

    fn size(self, offset: usize) -> Option<usize> {
        usize::try_from(i32::from_le_bytes(self.little_endian(offset)?)).ok()
    }
}

fn until_zero(bytes: &[u8]) -> &[u8] {
    &bytes[..memchr::memchr(0, bytes).unwrap_or(bytes.len())]
}

/// A file with these entries, written as `name=value` with `|` between them.
#[cfg(test)]
pub(super) fn written(entries: &str, is_big_endian: bool) -> Vec<u8> {
    let ordered = |mut bytes: Vec<u8>| {
        if is_big_endian {
            bytes.reverse();
        }
        bytes
    };
    let size = |size: usize| ordered((size as u32).to_le_bytes().to_vec());
    let entries = Vec::from_iter(entries.split('|').filter_map(|entry| entry.trim().split_once('=')));
    let mut file =
        [&MAGIC[..], &[u8::from(!is_big_endian), 2, 0, 1], &[0; 16], &size(32), &size(entries.len())]
            .concat();
    for (name, value) in entries {
        let (kind, elements, data) = match value.parse::<i64>() {
            Ok(number) => (b'J', 0, ordered(number.to_le_bytes().to_vec())),
            Err(_) => (b'B', value.len() + 1, [value.as_bytes(), &[0]].concat()),
        };
        let start = ENTRY_HEAD_BYTES + name.len() + 1;
        let head = [
            size(start + data.len()),
            size(ENTRY_HEAD_BYTES),
            size(elements),
            vec![kind, 0, 0, 0],
            size(start),
        ];
        file.extend([&head.concat(), name.as_bytes(), &[0], &data].concat());
    }
    file
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    const ENTRIES: &str = "threads=7 | negative=-1 | name=Copy | escape=\u{1b}[2J";

    #[test]
    fn numbers_and_texts_are_read_in_both_byte_orders() {
        for is_big_endian in [false, true] {
            let file = written(ENTRIES, is_big_endian);
            let counters = Counters::parse(&file).unwrap();
            assert_eq!([counters.number("threads"), counters.number("negative")], [Some(7.0), None]);
            assert_eq!([counters.text("name"), counters.text("escape")], [Some("Copy"), None]);
        }
    }

    #[test]
    fn a_file_that_is_cut_or_wrong_is_refused() {
        let file = written(ENTRIES, false);
        assert!((0..file.len()).all(|length| Counters::parse(&file[..length]).is_err()));
        let with = |offset: usize, byte: u8| {
            let mut changed = file.clone();
            changed[offset] = byte;
            Counters::parse(&changed).err()
        };
        assert_eq!(with(0, b'r'), Some(Error::Foreign));
        assert_eq!(with(5, 3), Some(Error::Version(3)));
        assert_eq!(with(7, 0), Some(Error::Starting));
        // The number of entries, the length of the first one, and the offset of its value.
        for (offset, byte) in [(31, 0x7f), (32, 0), (35, 0xff), (48, 0x7f)] {
            assert_eq!(with(offset, byte), Some(Error::Damaged), "{offset}");
        }
        // No other byte makes it panic.
        for offset in 0..file.len() {
            let _ = [0, 1, 0x7f, 0xff].map(|byte| with(offset, byte));
        }
    }
}
