//! A copy of one store's queue on disk, from which a restarted peer fills the queue again.
//!
//! Each request is a file: `NUMBER.open` while samples are appended to it, and then `NUMBER-SAMPLES.ready` with its compressed body. The
//! files are not synced, because most are deleted within a second. So they survive a crash of the peer, but a power failure loses the newest.

use std::fs::{self, File};
use std::io::{self, Write};
use std::os::unix::fs::DirBuilderExt;
use std::path::PathBuf;
use std::sync::Arc;

use prost::encoding::decode_varint;
use tracing::warn;

/// The first byte of each series in a request: field 1, with a length.
const SERIES_TAG: u8 = 0x0a;

/// Where a peer keeps the copies of its queues.
#[derive(Clone)]
pub struct SpoolPlace {
    /// It has a subdirectory for each store.
    pub directory: PathBuf,
    /// Whether the disk has room to spare. The copies must never take the space that the peer needs for its own data.
    pub has_room: Arc<dyn Fn() -> bool + Send + Sync>,
}

/// The files of one queue.
pub(crate) struct Spool {
    place: SpoolPlace,
    next: u64,
}

/// A file of the spool. Dropping this leaves the file, so that a stopping peer keeps it.
pub(crate) struct Spooled(PathBuf);

/// The file of a request that is being filled.
pub(crate) struct Journal {
    file: File,
    path: Spooled,
}

/// A request that an earlier process has left.
pub(crate) struct Left {
    pub(crate) body: Vec<u8>,
    pub(crate) samples: u64,
    pub(crate) file: Spooled,
}

impl Spooled {
    /// If this fails, the request is sent again after a restart, which stores tolerate.
    pub(crate) fn delete(&self) {
        let _ = fs::remove_file(&self.0);
    }
}

impl Journal {
    pub(crate) fn append(&mut self, bytes: &[u8]) -> io::Result<()> {
        self.file.write_all(bytes)
    }

    pub(crate) fn close(self) -> Spooled {
        self.path
    }
}

impl Spool {
    /// Opens the spool of a store, and returns the requests in it, oldest first.
    pub(crate) fn open(all: &SpoolPlace, store: &str) -> (Spool, Vec<Left>) {
        let place = SpoolPlace { directory: all.directory.join(store), ..all.clone() };
        let entries = fs::read_dir(&place.directory).into_iter().flatten().flatten();
        let mut paths = Vec::from_iter(entries.map(|entry| entry.path()));
        // An open request is newer than the complete ones of its series.
        paths.sort_by_key(|path| (path.extension().is_some_and(|ending| ending == "open"), path.clone()));
        let mut spool = Spool { place, next: 0 };
        let left = paths.into_iter().filter_map(|path| spool.read(Spooled(path))).collect();
        (spool, left)
    }

    fn read(&mut self, file: Spooled) -> Option<Left> {
        let name = file.0.file_stem()?.to_str()?;
        let (number, samples) =
            name.split_once('-').map_or((name, None), |(number, samples)| (number, samples.parse().ok()));
        self.next = self.next.max(number.parse::<u64>().ok()? + 1);
        let read = fs::read(&file.0).ok().and_then(|bytes| match samples {
            Some(samples) => {
                snap::raw::Decoder::new().decompress_vec(&bytes).is_ok().then_some((bytes, samples))
            }
            // The count is only for statistics, and most series have one sample.
            None => {
                let (whole, series) = whole_series(&bytes);
                snap::raw::Encoder::new()
                    .compress_vec(whole)
                    .ok()
                    .zip(Some(series).filter(|count| *count > 0))
            }
        });
        let Some((body, samples)) = read else {
            warn!(file = %file.0.display(), "samples for a remote store are lost, because their file is damaged");
            file.delete();
            return None;
        };
        Some(Left { body, samples, file })
    }

    /// Creates the file for a request that is being filled.
    pub(crate) fn begin(&mut self) -> io::Result<Journal> {
        let path = self.new_path(".open")?;
        Ok(Journal { file: File::create(&path)?, path: Spooled(path) })
    }

    /// Stores a complete request.
    pub(crate) fn store(&mut self, body: &[u8], samples: u64) -> io::Result<Spooled> {
        let file = Spooled(self.new_path(&format!("-{samples}.ready"))?);
        fs::write(&file.0, body).inspect_err(|_| file.delete())?;
        Ok(file)
    }

    fn new_path(&mut self, ending: &str) -> io::Result<PathBuf> {
        if !(self.place.has_room)() {
            return Err(io::Error::other("the disk is nearly full"));
        }
        fs::DirBuilder::new().recursive(true).mode(0o700).create(&self.place.directory)?;
        self.next += 1;
        Ok(self.place.directory.join(format!("{:020}{ending}", self.next - 1)))
    }
}

impl SpoolPlace {
    /// Deletes the spools of the stores that no longer exist.
    pub(crate) fn retain(&self, exists: impl Fn(&str) -> bool) {
        for entry in fs::read_dir(&self.directory).into_iter().flatten().flatten() {
            if !entry.file_name().to_str().is_some_and(&exists) {
                let _ = fs::remove_dir_all(entry.path());
            }
        }
    }
}

/// Returns the start of an uncompressed request without a last series that was cut off, and the number of series in it.
fn whole_series(bytes: &[u8]) -> (&[u8], u64) {
    let (mut rest, mut count) = (bytes, 0);
    while let Some(mut after) = rest.strip_prefix(&[SERIES_TAG])
        && let Some(next) =
            decode_varint(&mut after).ok().and_then(|length| after.get(usize::try_from(length).ok()?..))
    {
        (rest, count) = (next, count + 1);
    }
    (&bytes[..bytes.len() - rest.len()], count)
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;
    use crate::Batch;
    use crate::queue::Queue;
    use crate::queue::tests::store;

    fn queue_in(directory: &tempfile::TempDir, has_room: bool) -> Queue {
        let place = SpoolPlace { directory: directory.path().into(), has_room: Arc::new(move || has_room) };
        Queue::new(store("").into()).spooled(&place, "metrics")
    }

    fn drain(queue: &Queue) -> Vec<u8> {
        let mut plain = Vec::new();
        while let Some(request) = queue.pop() {
            plain.extend(snap::raw::Decoder::new().decompress_vec(&request.body).unwrap());
            queue.settle(&request, None);
        }
        plain
    }

    #[test]
    fn a_restart_finds_the_complete_and_the_open_requests_in_order_and_only_once() {
        let directory = tempfile::tempdir().unwrap();
        let batches = [1, 2, 3].map(|at| Batch::of(&["orders"], at));
        let before = queue_in(&directory, true);
        before.push(&"agents".into(), &batches[0]);
        before.seal();
        batches[1..].iter().for_each(|batch| before.push(&"agents".into(), batch));
        drop(before);
        let after = queue_in(&directory, true);
        assert_eq!(after.status().waiting, 3);
        assert_eq!(drain(&after), batches.map(|batch| batch.bytes).concat());
        assert_eq!(queue_in(&directory, true).status().waiting, 0);
    }

    #[test]
    fn a_series_that_was_cut_off_costs_no_other() {
        let bytes = Batch::of(&["a", "b"], 1).bytes;
        assert_eq!(whole_series(&bytes), (&bytes[..], 2));
        assert_eq!(whole_series(&bytes[..bytes.len() - 1]), (&bytes[..bytes.len() / 2], 1));
    }

    #[test]
    fn without_room_on_the_disk_samples_wait_in_memory_and_that_is_reported() {
        let directory = tempfile::tempdir().unwrap();
        let queue = queue_in(&directory, false);
        queue.push(&"agents".into(), &Batch::of(&["orders"], 1));
        queue.seal();
        assert_eq!(fs::read_dir(&directory).unwrap().count(), 0);
        assert!(queue.status().spool_failure.is_some());
        assert!(!drain(&queue).is_empty());
    }
}
