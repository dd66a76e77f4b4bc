//! The rows of measurements, in files that are written once.
//!
//! A large fleet changes a hundred thousand of these rows between two checkpoints, and sled would write each of them many times over.
//! So a checkpoint writes its changes to them in order, as one new *layer*. Reading merges the layers, and the newest change of a row
//! counts. The checkpoint's record in sled lists the layers; other files do not count.
//!
//! ```text
//! layer  change*                                                    by the length of the key, then by key
//! change length of key u16 | length of value u32 | key | value      a removed row has the length 0xffffffff
//! ```

use std::io;
use std::path::PathBuf;
use std::sync::Arc;

use serde::{Deserialize, Serialize};

use super::Error;
use super::parts::{Row, check_size};
use super::volume::{File, Mode, Volume};

/// The name of a layer while it is being written.
pub(super) const UNFINISHED: &str = "unfinished";
const BUFFER_BYTES: usize = 64 << 10;
const HEAD_BYTES: usize = 6;
const REMOVED: u32 = u32::MAX;

/// A key, and its value unless the row was removed.
type Change = (Vec<u8>, Option<Vec<u8>>);

/// A complete layer.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(super) struct Layer {
    pub(super) number: u32,
    pub(super) bytes: u64,
    /// The CRC-32 of the whole file.
    pub(super) crc: u32,
}

/// The directory of the layers.
#[derive(Clone)]
pub(super) struct Layers {
    volume: Arc<dyn Volume>,
    dir: PathBuf,
}

/// The order of keys in a layer. Rows in sled, and so in snapshots, have the same order.
pub(super) fn order(key: &[u8]) -> (usize, &[u8]) {
    (key.len(), key)
}

fn file_name(number: u32) -> String {
    format!("{number:08}.layer")
}

impl Layers {
    pub(super) fn open(volume: &Arc<dyn Volume>, dir: PathBuf) -> Result<Layers, Error> {
        volume.create_dir(&dir)?;
        Ok(Layers { volume: Arc::clone(volume), dir })
    }

    /// Begins a new layer, whose number differs from the numbers in `listed`.
    pub(super) fn begin(&self, listed: &[Layer]) -> Writer {
        Writer {
            layers: self.clone(),
            number: listed.last().map_or(1, |last| last.number + 1),
            file: None,
            written: 0,
            hasher: crc32fast::Hasher::new(),
            buffer: Vec::new(),
            last_key: None,
        }
    }

    /// Returns the merged rows of the `listed` layers, which must be ordered from oldest to newest. A wrong checksum is noticed only at
    /// the end of a layer, so the caller must not rely on any row before it has read the last one.
    pub(super) fn rows(&self, listed: &[Layer]) -> Result<Merged, Error> {
        let names = self.volume.list(&self.dir)?;
        let mut readers = Vec::with_capacity(listed.len());
        for layer in listed.iter().rev() {
            let mut reader = self.reader(layer, &names)?;
            readers.push((reader.next()?, reader));
        }
        Ok(Merged(readers))
    }

    /// Opens a layer, and checks its length. `names` are the files in the directory.
    fn reader(&self, layer: &Layer, names: &[String]) -> Result<Reader, Error> {
        let name = file_name(layer.number);
        if !names.contains(&name) {
            return Err(damaged(layer, "its file is missing"));
        }
        let file = self.volume.open(&self.dir.join(name), Mode::Read)?;
        if file.len().map_err(|error| Error::io("reading a layer", error))? != layer.bytes {
            return Err(damaged(layer, "it does not have the length that was written"));
        }
        Ok(Reader::new(*layer, move |buffer, at| file.read_exact_at(buffer, at)))
    }

    /// Returns the size that the `listed` layers would have if they were merged into one. This reads all of them.
    pub(super) fn merged_bytes(&self, listed: &[Layer], report_progress: impl Fn()) -> Result<u64, Error> {
        let rows = self.rows(listed)?.inspect(|_| report_progress());
        rows.map(|row| row.map(|(key, value)| (HEAD_BYTES + key.len() + value.len()) as u64)).sum()
    }

    /// Deletes all files except the `listed` layers. The checkpoint record that contains this list must already be durable.
    pub(super) fn keep_only(&self, listed: &[Layer]) -> Result<(), Error> {
        let mut names = self.volume.list(&self.dir)?;
        names.retain(|name| !listed.iter().any(|layer| file_name(layer.number) == *name));
        names.iter().try_for_each(|name| self.volume.remove_file(&self.dir.join(name)))
    }

    pub(super) fn is_empty(&self) -> Result<bool, Error> {
        Ok(self.volume.list(&self.dir)?.is_empty())
    }

    pub(super) fn free_bytes(&self) -> Result<u64, Error> {
        self.volume.free_bytes(&self.dir)
    }
}

fn damaged(layer: &Layer, detail: &str) -> Error {
    Error::corrupt(format!("layer {}", layer.number), detail)
}

/// A layer that is being written.
pub(super) struct Writer {
    layers: Layers,
    number: u32,
    file: Option<Arc<dyn File>>,
    written: u64,
    hasher: crc32fast::Hasher,
    buffer: Vec<u8>,
    last_key: Option<Vec<u8>>,
}

impl Writer {
    /// Adds a change, whose key must come after all earlier ones in [`order`].
    pub(super) fn add(&mut self, key: Vec<u8>, value: Option<&[u8]>) -> Result<(), Error> {
        check_size(&key, value.unwrap_or_default())?;
        if self.last_key.as_ref().is_some_and(|last| order(last) >= order(&key)) {
            return Err(Error::corrupt(format!("the row {}", key.escape_ascii()), "it is out of order"));
        }
        put_change(&mut self.buffer, &key, value);
        self.last_key = Some(key);
        if self.buffer.len() >= BUFFER_BYTES { self.write() } else { Ok(()) }
    }

    fn write(&mut self) -> Result<(), Error> {
        let file = match &self.file {
            Some(file) => file,
            None => self.file.insert(self.layers.volume.open(&self.unfinished(), Mode::Create)?),
        };
        file.write_all_at(&self.buffer, self.written).map_err(|error| Error::io("writing a layer", error))?;
        self.written += self.buffer.len() as u64;
        self.hasher.update(&self.buffer);
        self.buffer.clear();
        Ok(())
    }

    fn unfinished(&self) -> PathBuf {
        self.layers.dir.join(UNFINISHED)
    }

    /// Makes the layer durable. `None` if it has no changes.
    pub(super) fn finish(mut self) -> Result<Option<Layer>, Error> {
        if !self.buffer.is_empty() {
            self.write()?;
        }
        let Some(file) = &self.file else { return Ok(None) };
        file.sync().map_err(|error| Error::io("syncing a layer", error))?;
        self.layers.volume.rename(&self.unfinished(), &self.layers.dir.join(file_name(self.number)))?;
        Ok(Some(Layer { number: self.number, bytes: self.written, crc: self.hasher.finalize() }))
    }
}

fn put_change(out: &mut Vec<u8>, key: &[u8], value: Option<&[u8]>) {
    out.extend((key.len() as u16).to_be_bytes());
    out.extend(value.map_or(REMOVED, |value| value.len() as u32).to_be_bytes());
    out.extend_from_slice(key);
    out.extend_from_slice(value.unwrap_or_default());
}

/// Reads one layer from its beginning to its end.
struct Reader {
    layer: Layer,
    /// Fills a buffer from an offset of the file on.
    read_at: Box<dyn Fn(&mut [u8], u64) -> io::Result<()> + Send>,
    read: u64,
    hasher: crc32fast::Hasher,
    buffer: Vec<u8>,
    /// How much of `buffer` was returned.
    taken: usize,
}

impl Reader {
    fn new(layer: Layer, read_at: impl Fn(&mut [u8], u64) -> io::Result<()> + Send + 'static) -> Reader {
        let read_at = Box::new(read_at);
        let hasher = crc32fast::Hasher::new();
        Reader { layer, read_at, read: 0, hasher, buffer: Vec::new(), taken: 0 }
    }

    fn next(&mut self) -> Result<Option<Change>, Error> {
        if self.read == self.layer.bytes && self.taken == self.buffer.len() {
            let is_whole = self.hasher.clone().finalize() == self.layer.crc;
            return if is_whole {
                Ok(None)
            } else {
                Err(damaged(&self.layer, "it does not match its checksum"))
            };
        }
        let head = self.take(HEAD_BYTES)?;
        let key_bytes = u16::from_be_bytes([head[0], head[1]]);
        let value_bytes = u32::from_be_bytes([head[2], head[3], head[4], head[5]]);
        let key = self.take(key_bytes.into())?.to_vec();
        let value =
            if value_bytes == REMOVED { None } else { Some(self.take(value_bytes as usize)?.to_vec()) };
        Ok(Some((key, value)))
    }

    fn take(&mut self, count: usize) -> Result<&[u8], Error> {
        let buffered = self.buffer.len() - self.taken;
        if count > buffered {
            let left = usize::try_from(self.layer.bytes - self.read).unwrap_or(usize::MAX);
            if count > rscaler_codec::BYTES_MAX || count - buffered > left {
                return Err(damaged(&self.layer, "a row in it has an impossible length"));
            }
            self.buffer.drain(..std::mem::take(&mut self.taken));
            self.buffer.resize(buffered + (count - buffered).max(BUFFER_BYTES).min(left), 0);
            let more = &mut self.buffer[buffered..];
            (self.read_at)(more, self.read).map_err(|error| Error::io("reading a layer", error))?;
            self.hasher.update(more);
            self.read += more.len() as u64;
        }
        self.taken += count;
        Ok(&self.buffer[self.taken - count..self.taken])
    }
}

/// Iterates over the merged rows of several layers. It holds a reader for each layer, the newest first, together with that reader's next
/// change. The iteration ends after the first error.
pub(super) struct Merged(Vec<(Option<Change>, Reader)>);

impl Merged {
    fn row(&mut self) -> Result<Option<Row>, Error> {
        loop {
            // Finds the lowest key. If several layers have that key, the first layer wins, because it is the newest.
            let keys =
                self.0.iter().enumerate().filter_map(|(at, (next, _))| Some((order(&next.as_ref()?.0), at)));
            let Some((_, newest)) = keys.min() else { return Ok(None) };
            let (next, reader) = &mut self.0[newest];
            let Some((key, value)) = std::mem::replace(next, reader.next()?) else { return Ok(None) };
            for (next, reader) in &mut self.0[newest + 1..] {
                if next.as_ref().is_some_and(|(older, _)| *older == key) {
                    *next = reader.next()?;
                }
            }
            if let Some(value) = value {
                return Ok(Some((key, value)));
            }
        }
    }
}

impl Iterator for Merged {
    type Item = Result<Row, Error>;

    fn next(&mut self) -> Option<Self::Item> {
        self.row().inspect_err(|_| self.0.clear()).transpose()
    }
}

/// Decodes a layer that is in memory, and encodes it again.
#[cfg(any(test, feature = "fuzz"))]
pub(super) fn again(bytes: &[u8]) -> Result<Vec<u8>, Error> {
    let layer = Layer { number: 1, bytes: bytes.len() as u64, crc: crc32fast::hash(bytes) };
    let bytes = bytes.to_vec();
    let mut reader =
        Reader::new(layer, move |buffer, at| io::Read::read_exact(&mut &bytes[at as usize..], buffer));
    let mut out = Vec::new();
    while let Some((key, value)) = reader.next()? {
        put_change(&mut out, &key, value.as_deref());
    }
    Ok(out)
}

/// The golden bytes ([`crate::testing::golden`]).
#[cfg(test)]
pub(super) fn golden() -> rscaler_codec::golden::Entry {
    let mut bytes = Vec::new();
    put_change(&mut bytes, b"Ca", None);
    put_change(&mut bytes, b"Cb", Some(b"value"));
    rscaler_codec::golden::raw("layer", bytes, |bytes| again(bytes).map_err(|error| error.to_string()))
}
